//! `kcli cluster`.

mod checks;
mod control;
mod doctor;
mod features;
mod grow;
mod health;
mod info;
mod members;
mod replace;
mod roll;
mod settings;
pub(crate) mod upgrade;
mod whole;

use clap::Subcommand;
use serde_json::json;

use crate::context::Context;
use crate::failure::Result;
use crate::output::Report;

/// Verbs on the cluster.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Its id, controller, brokers and topics
    Info,
    /// Is all well? Exit code 10 if not
    #[command(after_help = health::EXAMPLES)]
    Health(health::Health),
    /// What is wrong or will be, and what to do about it
    #[command(after_help = doctor::EXAMPLES)]
    Doctor(doctor::Doctor),
    /// Its id alone
    Id,
    /// Features in force, and what the brokers support
    Features,
    /// Switch on what a new version brings, once all nodes run it
    #[command(after_help = upgrade::EXAMPLES)]
    Upgrade,
    /// Restart or upgrade every node, one after the other, without interruption
    #[command(after_help = roll::EXAMPLES)]
    Roll(Box<roll::Roll>),
    /// Add a node, a voter or a disk
    #[command(subcommand, after_help = grow::EXAMPLES)]
    Grow(Box<grow::Grow>),
    /// Give a node that lost its machine or its disk an empty one
    #[command(subcommand, after_help = replace::EXAMPLES)]
    Replace(Box<replace::Replace>),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &Context) -> Result {
    match command {
        Command::Info => info::run(context).await,
        Command::Health(health) => health::run(&health, context).await,
        Command::Doctor(doctor) => doctor::run(&doctor, context).await,
        Command::Features => features::run(context).await,
        Command::Upgrade => upgrade::run(context).await,
        Command::Roll(roll) => Box::pin(roll::run(*roll, context)).await,
        Command::Grow(grow) => Box::pin(grow::run(*grow, context)).await,
        Command::Replace(replace) => Box::pin(replace::run(*replace, context)).await,
        Command::Id => {
            let cluster = context.client().await?.cluster();
            let id = cluster.cluster_id.clone().unwrap_or_default();
            let page = format!("{id}\n");
            context
                .output
                .print(&Report::new(&json!({ "clusterId": id }), page))
        }
    }
}
