//! `kcli txn`: transactional ids, the producers of partitions, and transactions that hang.

mod abort;
mod describe;
mod format;
mod list;
mod producers;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

/// Verbs on transactions.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List transactional IDs and their transaction state
    #[command(visible_alias = "ls")]
    List(list::TxnListArgs),
    /// Show the latest transaction of each given transactional ID
    Describe(describe::TxnDescribeArgs),
    /// Show the producers of partitions and find hanging transactions
    Producers(producers::TxnProducersArgs),
    /// Abort an open or hanging transaction
    Abort(abort::TxnAbortArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::List(list) => list::run(list, context).await,
        Command::Describe(describe) => describe::run(describe, context).await,
        Command::Producers(producers) => producers::run(producers, context).await,
        Command::Abort(abort) => abort::run(abort, context).await,
    }
}
