//! `kcli partition unpin`.

use clap::Args;
use clap_complete::ArgValueCompleter;

use super::list::text;
use super::names;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::items::{self, ItemResult};
use crate::notation::PartitionSelector;

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli partition unpin cities/0 rivers
  kcli partition unpin --all --dry-run          list the pinned partitions

A manual assignment pins a partition: the balancer then moves it only off dead or leaving brokers.
This command does not change the topic config raudal.balance.enable.";

/// Allow the balancer to move partitions that were assigned manually.
#[derive(Debug, Args)]
pub(crate) struct PartitionUnpinArgs {
    /// The topics or partitions
    #[arg(required_unless_present = "all", value_name = "TOPIC[/N]", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::partitions))]
    names: Vec<PartitionSelector>,
    /// Unpin the partitions of all topics
    #[arg(long, conflicts_with = "names")]
    all: bool,
}

/// Unpins the partitions, and lists those that were pinned.
pub(super) async fn run(args: PartitionUnpinArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    crate::cmd::balance::require(&admin).await?;
    let (_, partitions) = names::resolve(&admin, &args.names).await?;
    if args.all && !context.is_dry_run {
        context
            .confirm("unpin the partitions of all topics")
            .await?;
    }
    let partitions = partitions.into_iter().collect();
    let pinned = inspect::reassignments::unpin(&admin, &partitions, context.is_dry_run).await?;
    if pinned.is_empty() {
        context.remark("none of these partitions is pinned");
    }
    let result = if context.is_dry_run {
        "would be unpinned"
    } else {
        "unpinned"
    };
    let items = pinned
        .iter()
        .map(|name| ItemResult::done(text(name), result));
    items::finish(context, "PARTITION", &items.collect::<Vec<_>>())
}
