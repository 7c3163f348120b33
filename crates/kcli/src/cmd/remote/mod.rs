//! `kcli remote`: tiered storage. Only the brokers connect to the bucket.

pub(super) mod brokers;
mod check;
mod flush;
mod status;
mod take_over;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

/// Verbs on tiered storage.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Test that every broker can write, read, list and delete objects in the same bucket
    #[command(after_help = check::NOTES)]
    Check,
    /// Upload all records and the metadata now, and wait until a restore would have them
    #[command(after_help = flush::NOTES)]
    Flush(flush::RemoteFlushArgs),
    /// Show the local and remote size, the offsets and the upload lag of topics
    #[command(after_help = status::EXAMPLES)]
    Status(status::RemoteStatusArgs),
    /// Make this cluster the only owner of its objects in the bucket, for example after a restore
    #[command(after_help = take_over::NOTES)]
    TakeOver(take_over::TakeOverArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Check => check::run(context).await,
        Command::Flush(args) => flush::run(&args, context).await,
        Command::Status(status) => status::run(&status, context).await,
        Command::TakeOver(args) => take_over::run(&args, context).await,
    }
}
