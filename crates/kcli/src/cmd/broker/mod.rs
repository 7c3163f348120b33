//! `kcli broker`.

mod connections;
mod decommission;
mod describe;
pub(crate) mod drain;
pub(crate) mod draining;
mod find;
mod host_maintenance;
mod leaving;
pub(crate) mod list;
mod logdirs;
mod maintenance;

use clap::{Args, Subcommand};
use clap_complete::ArgValueCompleter;

use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;

use client::admin::Resource;
use find::BrokerIdArgs;
pub(crate) use find::find;

/// Verbs on brokers.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List brokers
    #[command(visible_alias = "ls")]
    List,
    /// Show a broker's address, partitions and log directories
    Describe(BrokerIdArgs),
    /// Transfer a broker's leaderships to other brokers, so that it can be stopped without downtime
    #[command(after_help = drain::EXAMPLES)]
    Drain(drain::BrokerDrainArgs),
    /// Drain a broker for a time and take it out of the ISRs, so that pausing it delays no write
    #[command(after_help = maintenance::EXAMPLES)]
    Maintenance(maintenance::BrokerMaintenanceArgs),
    /// Allow a drained broker to lead partitions again, and end its maintenance or decommissioning
    Resume(drain::BrokerResumeArgs),
    /// Reassign all replicas of a broker, then unregister it
    #[command(after_help = decommission::EXAMPLES)]
    Decommission(decommission::BrokerDecommissionArgs),
    /// Show the log directories of brokers, with their contents and disk usage
    Logdirs(logdirs::BrokerLogDirsArgs),
    /// Show a broker's configs; same as `kcli config describe broker/ID`
    Config(BrokerConfigArgs),
    /// List client connections with principal, client ID, software and rates, busiest first
    #[command(after_help = connections::EXAMPLES)]
    Connections(connections::BrokerConnectionsArgs),
}

/// The subcommands of `kcli cluster maintenance`, which are other names for `drain` and `resume`.
#[derive(Debug, Subcommand)]
pub(crate) enum MaintenanceCommand {
    /// Transfer a broker's leaderships to other brokers (alias of `kcli broker drain`)
    Enable(drain::BrokerDrainArgs),
    /// Allow a drained broker to lead partitions again (alias of `kcli broker resume`)
    Disable(drain::BrokerResumeArgs),
}

impl From<MaintenanceCommand> for Command {
    fn from(command: MaintenanceCommand) -> Self {
        match command {
            MaintenanceCommand::Enable(drain) => Self::Drain(drain),
            MaintenanceCommand::Disable(resume) => Self::Resume(resume),
        }
    }
}

/// Show a broker's configs.
#[derive(Debug, Args)]
pub(crate) struct BrokerConfigArgs {
    /// The broker ID
    #[arg(value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    id: i32,
    /// Include configs that have their default value
    #[arg(long)]
    all: bool,
    /// Show the documentation of each config
    #[arg(long)]
    docs: bool,
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::List => list::run(context).await,
        Command::Describe(one) => describe::run(&one, context).await,
        Command::Drain(command) => drain::drain(&command, context).await,
        Command::Maintenance(command) => maintenance::begin(&command, context).await,
        Command::Resume(command) => drain::resume(&command, context).await,
        Command::Decommission(command) => decommission::run(&command, context).await,
        Command::Logdirs(log_dirs) => logdirs::run(log_dirs, context).await,
        Command::Connections(command) => connections::run(&command, context).await,
        Command::Config(config) => {
            let describe = super::config::ConfigDescribeArgs {
                resource: super::config::ConfigTarget::Resource(Resource::broker(config.id)),
                all: config.all,
                docs: config.docs,
            };
            super::config::describe(describe, context).await
        }
    }
}
