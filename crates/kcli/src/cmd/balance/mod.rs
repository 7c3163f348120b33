//! `kcli balance`: shows what the controller's balancer does, and makes it replace dead brokers.

mod heal;
mod plan;
mod status;
mod summary;

use clap::Subcommand;
use client::Admin;

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};

/// Verbs on the balancer.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show the balancer's mode, the load and disk usage of each broker, and ongoing moves
    #[command(after_help = status::EXAMPLES)]
    Status,
    /// Show the steps that would balance the cluster, with their reasons; also works with Apache Kafka
    Plan,
    /// Recreate the replicas of failed brokers and disks on other brokers, now and in any mode
    #[command(after_help = heal::EXAMPLES)]
    Heal(heal::BalanceHealArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Status => status::run(context).await,
        Command::Plan => plan::run(context).await,
        Command::Heal(args) => heal::run(args, context).await,
    }
}

/// Fails unless the cluster has a balancer.
pub(crate) async fn require(admin: &Admin) -> Result {
    if inspect::balancer::is_supported(admin).await? {
        return Ok(());
    }
    let failure = CommandFailure::failed(
        "this command needs Raudal's balancer, and the cluster does not run Raudal",
    );
    Err(failure.hint("`kcli balance plan` and `kcli partition rebalance` work with any cluster"))
}
