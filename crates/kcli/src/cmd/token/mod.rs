//! `kcli token`: delegation tokens.

mod create;
mod delete;
mod find;
mod list;
mod renew;
mod words;

use clap::Subcommand;

use crate::context::Context;
use crate::failure::Result;

/// Verbs on tokens.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create a delegation token and print its secret once
    Create(create::Create),
    /// List delegation tokens
    #[command(visible_alias = "ls")]
    List(list::List),
    /// Renew delegation tokens to extend their expiry time
    Renew(renew::Renew),
    /// Expire delegation tokens immediately
    #[command(visible_alias = "rm")]
    Delete(delete::Delete),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &Context) -> Result {
    match command {
        Command::Create(create) => create::run(create, context).await,
        Command::List(list) => list::run(list, context).await,
        Command::Renew(renew) => renew::run(renew, context).await,
        Command::Delete(delete) => delete::run(delete, context).await,
    }
}
