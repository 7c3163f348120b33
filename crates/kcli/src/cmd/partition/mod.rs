//! `kcli partition`: lists partitions, changes their leaders, and moves their replicas.

mod cancel;
mod elect;
mod elect_unclean;
mod list;
mod r#move;
pub(crate) mod moves;
pub(crate) mod names;
pub(crate) mod rebalance;
mod replication_factor;
mod status;
pub(crate) mod throttle;
mod transfer;
mod unpin;
pub(crate) mod unthrottle;

use clap::Subcommand;
pub(crate) use inspect::reassignments::{placement, plan};

pub(crate) use self::r#move::PartitionMoveArgs;
use crate::context::CommandContext;
use crate::failure::Result;

/// Verbs on partitions.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List partitions with their leader, replicas and state
    #[command(visible_alias = "ls", after_help = list::EXAMPLES)]
    List(list::PartitionListArgs),
    /// Reassign partitions to other brokers and wait until the reassignment completes
    #[command(visible_alias = "reassign", after_help = r#move::EXAMPLES)]
    Move(PartitionMoveArgs),
    /// Increase or decrease the replication factor of topics
    #[command(after_help = replication_factor::EXAMPLES)]
    SetReplicationFactor(replication_factor::SetReplicationFactorArgs),
    /// Transfer partition leadership to another in-sync replica
    #[command(after_help = transfer::EXAMPLES)]
    Transfer(transfer::PartitionTransferArgs),
    /// Run a preferred leader election: return leadership to the first replica of each partition
    #[command(after_help = elect::EXAMPLES)]
    ElectPreferred(elect::ElectPreferredArgs),
    /// Run an unclean leader election: accept the loss of records in offline or damaged partitions
    ElectUnclean(elect_unclean::ElectUncleanArgs),
    /// Balance replicas and leaders across brokers and racks, after a preview and a confirmation
    #[command(after_help = rebalance::EXAMPLES)]
    Rebalance(rebalance::PartitionRebalanceArgs),
    /// Show the progress of partition reassignments
    Status(status::PartitionStatusArgs),
    /// Cancel partition reassignments, keep the original replicas, and remove their throttles
    Cancel(cancel::PartitionCancelArgs),
    /// Allow the balancer to move partitions that were assigned manually
    #[command(after_help = unpin::EXAMPLES)]
    Unpin(unpin::PartitionUnpinArgs),
    /// Remove replication throttles that an interrupted reassignment left behind
    Unthrottle,
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::List(list) => list::run(list, context).await,
        Command::Move(command) => r#move::run(command, context).await,
        Command::SetReplicationFactor(set) => replication_factor::run(set, context).await,
        Command::Transfer(transfer) => transfer::run(transfer, context).await,
        Command::ElectPreferred(elect) => elect::preferred(elect, context).await,
        Command::ElectUnclean(elect) => elect_unclean::run(elect, context).await,
        Command::Rebalance(rebalance) => rebalance::run(rebalance, context).await,
        Command::Status(status) => status::run(status, context).await,
        Command::Cancel(cancel) => cancel::run(cancel, context).await,
        Command::Unpin(args) => unpin::run(args, context).await,
        Command::Unthrottle => unthrottle::run(context).await,
    }
}
