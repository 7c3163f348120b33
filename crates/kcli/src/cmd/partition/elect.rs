//! `kcli partition elect-preferred`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::Election;
use types::{ErrorCode, TopicPartition};

use super::list::text;
use super::names;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::notation::PartitionSelector;

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli partition elect-preferred                all partitions not led by their preferred replica
  kcli partition elect-preferred cities/0       one partition
  kcli partition list --not-preferred           list the partitions that would change";

/// Run a preferred leader election: return leadership to the first replica of each partition.
#[derive(Debug, Args)]
pub(crate) struct ElectPreferredArgs {
    /// The topics or partitions to hold the election for [default: all]
    #[arg(value_name = "TOPIC[/N]", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::partitions))]
    names: Vec<PartitionSelector>,
}

/// Elects preferred leaders.
pub(crate) async fn preferred(elect: ElectPreferredArgs, context: &CommandContext) -> Result {
    let (admin, names) = (context.admin().await?, elect.names.as_slice());
    let (cluster, partitions) = names::resolve(&admin, names).await?;
    let needs_it = |name: &TopicPartition| {
        let topic = cluster.topics.get(&name.topic);
        let partition = topic.and_then(|topic| topic.partition(name.partition));
        partition.is_some_and(|p| p.replicas.first() != Some(&p.leader))
    };
    if context.is_dry_run {
        let would = partitions.iter().filter(|name| needs_it(name));
        let items = would.map(|name| ItemResult::done(text(name), "would be elected"));
        return items::finish(context, "PARTITION", &items.collect::<Vec<_>>());
    }
    let named: Vec<_> = match names {
        [] => partitions.into_iter().filter(needs_it).collect(),
        _ => partitions,
    };
    if named.is_empty() {
        context.remark("every partition is led by its preferred replica");
        return items::finish(context, "PARTITION", &[]);
    }
    let mut items = Vec::new();
    for (name, result) in admin
        .elect_leaders(Election::Preferred, Some(&named))
        .await?
    {
        items.push(match result {
            Ok(()) => ItemResult::done(text(&name), "elected"),
            Err(error) => match error.code() {
                Some(ErrorCode::ElectionNotNeeded) => ItemResult::done(text(&name), "not needed"),
                Some(ErrorCode::PreferredLeaderNotAvailable) => {
                    let failure = CommandFailure::from(error)
                        .hint("its preferred replica is down, out of sync or draining");
                    ItemResult::failed(text(&name), failure)
                }
                _ => ItemResult::failed(text(&name), error.into()),
            },
        });
    }
    items::finish(context, "PARTITION", &items)
}
