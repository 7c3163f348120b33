//! `kcli token`: delegation tokens.

mod create;
mod delete;
mod find;
mod list;
mod parse;
mod renew;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

/// Verbs on tokens.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create a delegation token and print its secret once
    Create(create::TokenCreateArgs),
    /// List delegation tokens
    #[command(visible_alias = "ls")]
    List(list::TokenListArgs),
    /// Renew delegation tokens to extend their expiry time
    Renew(renew::TokenRenewArgs),
    /// Expire delegation tokens immediately
    #[command(visible_alias = "rm")]
    Delete(delete::TokenDeleteArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Create(create) => create::run(create, context).await,
        Command::List(list) => list::run(list, context).await,
        Command::Renew(renew) => renew::run(renew, context).await,
        Command::Delete(delete) => delete::run(delete, context).await,
    }
}
