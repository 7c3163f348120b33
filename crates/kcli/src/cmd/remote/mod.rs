//! `kcli remote`: tiered storage. Only the brokers connect to the bucket.

pub(super) mod brokers;
mod check;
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
    /// Show the local and remote size, the offsets and the upload lag of topics
    #[command(after_help = status::EXAMPLES)]
    Status(status::RemoteStatusArgs),
    /// Let a restored cluster delete the original cluster's objects in the bucket
    #[command(after_help = take_over::NOTES)]
    TakeOver,
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Check => check::run(context).await,
        Command::Status(status) => status::run(&status, context).await,
        Command::TakeOver => take_over::run(context).await,
    }
}
