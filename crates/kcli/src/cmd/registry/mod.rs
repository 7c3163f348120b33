//! `kcli registry`: the schema registry of a Raudal cluster. It is asked through a broker, with kcli's usual login.

mod files;
mod registry_client;
pub(crate) mod schema;
mod schema_reader;
mod settings;
mod subject;

use clap::Subcommand;

pub(crate) use schema_reader::{RegistryLocationArgs, SchemaReader};

use crate::context::CommandContext;
use crate::failure::Result;

/// What the registry has.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List, describe and delete subjects, the names under which schema versions are registered
    #[command(subcommand)]
    Subject(subject::Command),
    /// Register, show, check and compare schemas
    #[command(subcommand)]
    Schema(schema::Command),
    /// Show or set the schema compatibility level
    Config(settings::Config),
    /// Show or set the registry mode: read-write, read-only or import
    Mode(settings::RegistryModeArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Subject(command) => subject::run(command, context).await,
        Command::Schema(command) => schema::run(command, context).await,
        Command::Config(config) => settings::config(config, context).await,
        Command::Mode(mode) => settings::mode(mode, context).await,
    }
}
