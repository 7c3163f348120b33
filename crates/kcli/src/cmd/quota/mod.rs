//! `kcli quota`: how much a user, a client or an address may ask of each broker.
//!
//! ```text
//! whom, limit (what can be typed) ─▶ create, list, delete ─▶ the cluster's quotas
//!                                └─▶ explain ─▶ precedence: which of them holds
//! ```

mod create;
mod delete;
mod entity;
mod explain;
mod limit;
mod list;
mod precedence;
mod rows;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

/// Verbs on quotas.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create or change the quotas of a user, client ID or IP address
    #[command(visible_alias = "set")]
    Create(create::QuotaCreateArgs),
    /// List quotas
    #[command(visible_alias = "ls")]
    List(list::QuotaListArgs),
    /// Delete quotas, after a preview and a confirmation
    #[command(visible_alias = "rm")]
    Delete(delete::QuotaDeleteArgs),
    /// Show which quotas apply to a client, and for which entity each is defined
    Explain(explain::QuotaExplainArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Create(create) => create::run(create, context).await,
        Command::List(list) => list::run(list, context).await,
        Command::Delete(delete) => delete::run(delete, context).await,
        Command::Explain(explain) => explain::run(explain, context).await,
    }
}
