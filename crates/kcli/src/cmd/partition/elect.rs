//! `kcli partition elect-preferred` and `elect-unclean`.

use std::collections::BTreeMap;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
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

/// Run an unclean leader election for offline partitions, which can lose records.
#[derive(Debug, Args)]
pub(crate) struct ElectUncleanArgs {
    /// The topics or partitions to hold the election for
    #[arg(required = true, value_name = "TOPIC[/N]", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::partitions))]
    names: Vec<PartitionSelector>,
}

/// Elects preferred leaders.
pub(crate) async fn preferred(elect: ElectPreferredArgs, context: &CommandContext) -> Result {
    run(&elect.names, Election::Preferred, context).await
}

/// Asks, and elects a live replica, even if it is not in sync.
pub(crate) async fn unclean(elect: ElectUncleanArgs, context: &CommandContext) -> Result {
    if !context.is_dry_run {
        let all = elect.names.iter().map(|name| match &name.partitions {
            Some(indexes) => {
                let indexes: Vec<String> = indexes.iter().map(ToString::to_string).collect();
                format!("{}/{}", name.topic, indexes.join(","))
            }
            None => name.topic.clone(),
        });
        let all: Vec<String> = all.collect();
        context
            .confirm(&format!(
                "run an unclean leader election for {}, which can LOSE ACKNOWLEDGED RECORDS; the \
                 available replica with the most records becomes leader",
                all.join(", ")
            ))
            .await?;
    }
    run(&elect.names, Election::Unclean, context).await
}

async fn run(names: &[PartitionSelector], election: Election, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    if matches!(election, Election::Unclean) {
        // This can lose records, so a missing topic `orders-2` must not select a partition of `orders`.
        for name in names {
            crate::topics::find(admin.client(), &name.topic).await?;
        }
    }
    let (cluster, partitions) = names::resolve(&admin, names).await?;
    let needs_it = |name: &TopicPartition| {
        let topic = cluster.topics.get(&name.topic);
        let partition = topic.and_then(|topic| topic.partition(name.partition));
        partition.is_some_and(|p| match election {
            Election::Preferred => p.replicas.first() != Some(&p.leader),
            Election::Unclean => !p.has_leader(),
        })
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
    for (name, result) in admin.elect_leaders(election, Some(&named)).await? {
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
    if matches!(election, Election::Unclean) {
        say_who_leads(&admin, &named, context).await;
    }
    items::finish(context, "PARTITION", &items)
}

/// Says which brokers lead now, and how many of the partitions.
async fn say_who_leads(admin: &Admin, named: &[TopicPartition], context: &CommandContext) {
    let Ok(cluster) = admin.client().all_topics().await else {
        return;
    };
    let mut counts = BTreeMap::new();
    for name in named {
        let topic = cluster.topics.get(&name.topic);
        let partition = topic.and_then(|topic| topic.partition(name.partition));
        if let Some(partition) = partition.filter(|it| it.has_leader()) {
            *counts.entry(partition.leader).or_insert(0) += 1;
        }
    }
    for (broker, count) in counts {
        context.remark(&format!("broker {broker} leads {count} of them"));
    }
}
