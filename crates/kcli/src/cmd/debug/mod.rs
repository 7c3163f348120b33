//! `kcli debug`.

mod api_versions;
mod bundle;
mod dump_aborts;
mod dump_log;
pub(crate) mod dump_segment;
mod error;
mod events;
mod export_check;
mod export_files;
mod listeners;
mod transaction_outcomes;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

/// Commands that show protocol and storage details.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Look up Kafka error codes by number or name
    Error(error::ErrorLookupArgs),
    /// Test the connection from this machine to every advertised listener
    Listeners,
    /// List the APIs and versions that a broker supports
    ApiVersions(api_versions::DebugApiVersionsArgs),
    /// Print the record batches of log segment files, without a broker
    DumpLog(dump_log::DumpLogArgs),
    /// Collect a support bundle of diagnostic information, without secrets
    #[command(after_help = bundle::EXAMPLES)]
    Bundle(bundle::DebugBundleArgs),
}

/// Runs it.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Error(lookup) => error::run(&lookup, context),
        Command::Listeners => listeners::run(context).await,
        Command::ApiVersions(command) => api_versions::run(&command, context).await,
        Command::DumpLog(command) => dump_log::run(&command, context),
        Command::Bundle(command) => bundle::run(&command, context).await,
    }
}
