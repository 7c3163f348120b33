//! `kcli partition set-replication-factor`.

use std::num::NonZeroUsize;

use clap::Args;
use clap_complete::ArgValueCompleter;

use super::moves::{self, MoveOptions};
use super::names;
use super::placement::PlacementSnapshot;
use super::{rebalance, throttle};
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::{complete, items};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli partition set-replication-factor cities --to 3 --dry-run         show the plan only
  kcli partition set-replication-factor cities --to 3 --throttle 10MB/s
  kcli partition set-replication-factor cities rivers --to 2 -y

New replicas are placed on racks without a replica, and then on the least loaded brokers. \
A decrease removes out-of-sync replicas first, and asks for confirmation.";

/// Increase or decrease the replication factor of topics.
#[derive(Debug, Args)]
pub(crate) struct SetReplicationFactorArgs {
    /// A topic, or one of its partitions
    #[arg(required = true, value_name = "TOPIC[/N]", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::partitions))]
    names: Vec<PartitionSelector>,
    /// The new number of replicas of each partition
    #[arg(long, value_name = "N")]
    to: NonZeroUsize,
    /// Throttle replication to this many bytes per second per broker, such as 10MB/s
    #[arg(long, value_name = "RATE", value_parser = throttle::rate)]
    throttle: Option<u64>,
    /// Return as soon as the reassignments have started
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    disk_limit: rebalance::DiskLimitArgs,
}

/// Plans the reassignments and carries them out.
pub(crate) async fn run(set: SetReplicationFactorArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let (_, partitions) = names::resolve(&admin, &set.names).await?;
    let cluster = admin.describe_cluster().await?;
    let brokers = rebalance::brokers(&admin, &cluster, &[]).await;
    let now = PlacementSnapshot::snapshot(&admin).await?;
    let plan = now
        .resize(&partitions, &brokers, set.to)
        .map_err(CommandFailure::failed)?;
    set.disk_limit.check(&plan, &brokers)?;
    rebalance::print_notes(context, &plan, &brokers);
    let changes = &plan.changes;
    if changes.is_empty() {
        context.remark(&format!("the replication factor is already {}", set.to));
        return items::finish(context, "PARTITION", &[]);
    }
    if context.is_dry_run {
        return context
            .output
            .print(&moves::explained(&plan).report(changes));
    }
    if changes.iter().any(|change| !change.removing().is_empty()) {
        rebalance::show(context, &plan)?;
        let question = format!("reduce the replication factor to {}", set.to);
        context.confirm(&question).await?;
    }
    let options = MoveOptions {
        throttle: set.throttle,
        is_waiting: !set.no_wait,
        replaces_moves: false,
        pins: false,
    };
    context.defer_interrupts()?;
    let items = moves::carry_out(context, &admin, changes, options).await?;
    items::finish(context, "PARTITION", &items)
}
