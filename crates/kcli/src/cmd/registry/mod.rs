//! `kcli registry`: the schema registry of a Raudal cluster. It is asked through a broker, with kcli's usual login.

mod ask;
mod files;
pub(crate) mod schema;
mod settings;
mod subject;

use clap::Subcommand;

use crate::context::Context;
use crate::failure::Result;

/// What the registry has.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Subjects: the names under which versions of a schema are kept, such as TOPIC-value
    #[command(subcommand)]
    Subject(subject::Command),
    /// Register, show, test and compare schemas
    #[command(subcommand)]
    Schema(schema::Command),
    /// Show or set how a new version has to fit the earlier ones
    Config(settings::Config),
    /// Show or set whether changes are taken
    Mode(settings::Mode),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &Context) -> Result {
    match command {
        Command::Subject(command) => subject::run(command, context).await,
        Command::Schema(command) => schema::run(command, context).await,
        Command::Config(config) => settings::config(config, context).await,
        Command::Mode(mode) => settings::mode(mode, context).await,
    }
}
