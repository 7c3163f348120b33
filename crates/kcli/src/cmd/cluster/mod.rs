//! `kcli cluster`.

mod admission;
mod checks;
mod control;
mod cost;
mod doctor;
mod features;
mod grow;
mod health;
mod info;
mod members;
mod new_node;
mod recovery;
mod replace;
mod roll;
mod settings;
pub(crate) mod upgrade;

use clap::Subcommand;
use serde_json::json;

use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::CommandReport;

/// Verbs on the cluster.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show the cluster's ID, controller, brokers and topics
    Info,
    /// Check the cluster's health; exit with 10 if it is unhealthy
    #[command(after_help = health::EXAMPLES)]
    Health(health::ClusterHealthArgs),
    /// Diagnose problems and risks in the cluster, and suggest remedies
    #[command(after_help = doctor::EXAMPLES)]
    Doctor(doctor::ClusterDoctorArgs),
    /// Estimate the monthly cloud bill, and name the settings that would lower it
    #[command(after_help = cost::EXAMPLES)]
    Cost(cost::ClusterCostArgs),
    /// Print the cluster ID
    Id,
    /// Show the finalized feature levels and the levels that the brokers support
    Features,
    /// Finalize an upgrade: enable the features of a new version once all nodes run it
    #[command(after_help = upgrade::EXAMPLES)]
    Upgrade,
    /// Perform a rolling restart or rolling upgrade of all nodes, without downtime
    #[command(after_help = roll::EXAMPLES)]
    Roll(Box<roll::ClusterRollArgs>),
    /// Add a broker, a controller or a disk to the cluster
    #[command(subcommand, after_help = grow::EXAMPLES)]
    Grow(Box<grow::ClusterGrowCommand>),
    /// Replace a failed node or disk
    #[command(subcommand, after_help = replace::EXAMPLES)]
    Replace(Box<replace::ClusterReplaceCommand>),
    /// Show and change configs (alias of `kcli config`)
    #[command(subcommand)]
    Config(super::config::Command),
    /// Drain or resume a broker (alias of `kcli broker drain` and `resume`)
    #[command(subcommand)]
    Maintenance(super::broker::MaintenanceCommand),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Info => info::run(context).await,
        Command::Health(health) => health::run(&health, context).await,
        Command::Doctor(doctor) => doctor::run(&doctor, context).await,
        Command::Cost(cost) => cost::run(&cost, context).await,
        Command::Features => features::run(context).await,
        Command::Upgrade => upgrade::run(context).await,
        Command::Roll(roll) => Box::pin(roll::run(*roll, context)).await,
        Command::Grow(grow) => Box::pin(grow::run(*grow, context)).await,
        Command::Replace(replace) => Box::pin(replace::run(*replace, context)).await,
        Command::Config(config) => super::config::run(config, context).await,
        Command::Maintenance(command) => {
            Box::pin(super::broker::run(command.into(), context)).await
        }
        Command::Id => {
            let cluster = context.client().await?.cluster();
            let id = cluster.cluster_id.clone().unwrap_or_default();
            let page = format!("{id}\n");
            context
                .output
                .print(&CommandReport::new(&json!({ "clusterId": id }), page))
        }
    }
}
