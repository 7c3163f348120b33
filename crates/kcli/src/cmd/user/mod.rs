//! `kcli user`: users who log in with SCRAM.

mod create;
mod delete;
mod list;
mod mechanism;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

pub(crate) use mechanism::{name as mechanism_name, parse as parse_mechanism};

/// Verbs on users.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create a SASL/SCRAM user, or change a user's password
    Create(create::UserCreateArgs),
    /// List SASL/SCRAM users
    #[command(visible_alias = "ls")]
    List(list::UserListArgs),
    /// Delete SASL/SCRAM users, so that they can no longer authenticate
    #[command(visible_alias = "rm")]
    Delete(delete::UserDeleteArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Create(create) => create::run(create, context).await,
        Command::List(list) => list::run(list, context).await,
        Command::Delete(delete) => delete::run(delete, context).await,
    }
}
