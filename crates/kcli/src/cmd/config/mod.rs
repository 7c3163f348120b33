//! `kcli config`.

mod alter;
mod describe;
mod get;
mod resource;
mod target;
pub(super) mod warnings;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

pub(crate) use describe::{ConfigDescribeArgs, describe};
pub(crate) use target::ConfigTarget;

/// Verbs on settings.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show the values of the named configs
    Get(get::ConfigGetArgs),
    /// Show the configs that are set, or all configs with --all
    Describe(ConfigDescribeArgs),
    /// Set configs
    Set(alter::Set),
    /// Reset configs to their defaults
    Unset(alter::ConfigUnsetArgs),
    /// Append values to list configs
    Append(alter::Append),
    /// Remove values from list configs
    Remove(alter::Remove),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Get(get) => get::run(get, context).await,
        Command::Describe(command) => describe(command, context).await,
        Command::Set(set) => alter::run(set.into(), context).await,
        Command::Unset(unset) => alter::run(unset.into(), context).await,
        Command::Append(append) => alter::run(append.into(), context).await,
        Command::Remove(remove) => alter::run(remove.into(), context).await,
    }
}
