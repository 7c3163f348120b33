//! `kcli txn`: transactional ids, the producers of partitions, and transactions that hang.

mod abort;
mod describe;
mod list;
mod producers;
mod words;

use clap::Subcommand;

use crate::context::Context;
use crate::failure::Result;

/// Verbs on transactions.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List transactional IDs and their transaction state
    #[command(visible_alias = "ls")]
    List(list::List),
    /// Show the latest transaction of each given transactional ID
    Describe(describe::Describe),
    /// Show the producers of partitions and find hanging transactions
    Producers(producers::Producers),
    /// Abort an open or hanging transaction
    Abort(abort::Abort),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &Context) -> Result {
    match command {
        Command::List(list) => list::run(list, context).await,
        Command::Describe(describe) => describe::run(describe, context).await,
        Command::Producers(producers) => producers::run(producers, context).await,
        Command::Abort(abort) => abort::run(abort, context).await,
    }
}
