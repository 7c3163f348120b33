//! `kcli partition transfer`: makes another replica the leader. Kafka's protocol can only elect the first replica, so
//! the replica is put first, which copies no data, and then elected.

use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::{Election, Reassignment};
use client::metadata::Partition;
use tokio::time::Instant;
use types::{ErrorCode, TopicPartition};

use super::list::text;
use super::names;
use super::placement::{PlacementSnapshot, ids as list};
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::notation::PartitionSelector;

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli partition transfer cities/0 --to 2       make broker 2 the leader and the preferred leader
  kcli partition transfer cities --to 2         all partitions of the topic with a replica on broker 2";

const LEADS_NOT: &str = "the broker may have failed in the meantime: see `kcli partition list`";
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// How long a new leader may take to show in the metadata.
const SHOWN_WITHIN: Duration = Duration::from_secs(10);

/// Transfer partition leadership to another in-sync replica.
#[derive(Debug, Args)]
pub(crate) struct PartitionTransferArgs {
    /// A partition, or a topic for all its partitions
    #[arg(required = true, value_name = "TOPIC[/N]", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::partitions))]
    names: Vec<PartitionSelector>,
    /// The broker that becomes the leader; it must be in the ISR
    #[arg(long, value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    to: i32,
}

/// Transfers it.
pub(crate) async fn run(transfer: PartitionTransferArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let now = PlacementSnapshot::snapshot(&admin).await?;
    let (cluster, partitions) = names::resolve(&admin, &transfer.names).await?;
    let mut items = Vec::new();
    let mut orders = Vec::new();
    for name in partitions {
        let topic = names::find(&cluster, &name.topic)?;
        let Some(partition) = topic.partition(name.partition) else {
            continue;
        };
        if partition.leader == transfer.to && partition.replicas.first() == Some(&transfer.to) {
            items.push(ItemResult::done(text(&name), "leads already").with("LEADER", transfer.to));
            continue;
        }
        match may_lead(partition, now.moving(&name), transfer.to) {
            Err(reason) => items.push(ItemResult::failed(
                text(&name),
                CommandFailure::failed(format!("{}: {reason}", text(&name))),
            )),
            Ok(()) if context.is_dry_run => {
                let item = ItemResult::done(text(&name), "would be transferred");
                items.push(
                    item.with("FROM", partition.leader)
                        .with("LEADER", transfer.to),
                );
            }
            Ok(()) => orders.push((
                name,
                partition.leader,
                first(&partition.replicas, transfer.to),
            )),
        }
    }
    if !orders.is_empty() {
        items.extend(carry_out(&admin, &orders, transfer.to).await?);
    }
    items::finish(context, "PARTITION", &items)
}

fn may_lead(partition: &Partition, moving: Option<&Reassignment>, to: i32) -> Result<(), String> {
    if let Some(moving) = moving {
        // Reordering the replicas would cancel that move.
        return Err(format!(
            "the partition is being reassigned to {}; wait for the reassignment, or cancel it",
            list(&moving.target())
        ));
    }
    if !partition.replicas.contains(&to) {
        let replicas = list(&partition.replicas);
        return Err(format!(
            "broker {to} has no replica of the partition (replicas: {replicas}); reassign the \
             partition first"
        ));
    }
    if !partition.isr.contains(&to) {
        return Err(format!(
            "broker {to} is not in sync (ISR: {})",
            list(&partition.isr)
        ));
    }
    Ok(())
}

fn first(replicas: &[i32], id: i32) -> Vec<i32> {
    let others = replicas.iter().filter(|other| **other != id);
    std::iter::once(&id).chain(others).copied().collect()
}

type Order = (TopicPartition, i32, Vec<i32>);

async fn carry_out(admin: &Admin, orders: &[Order], to: i32) -> Result<Vec<ItemResult>> {
    let reorders = orders
        .iter()
        .map(|(name, _, replicas)| (name.clone(), Some(replicas.clone())));
    let mut failed: Vec<(TopicPartition, CommandFailure)> = Vec::new();
    for (name, result) in admin
        .alter_reassignments_keeping_factor(&reorders.collect::<Vec<_>>())
        .await?
    {
        failed.extend(
            result
                .err()
                .map(|error| (name, CommandFailure::from(error))),
        );
    }
    let is_open = |name: &TopicPartition, failed: &[(TopicPartition, CommandFailure)]| {
        !failed.iter().any(|(other, _)| other == name)
    };
    let open: Vec<_> = orders
        .iter()
        .map(|(name, ..)| name.clone())
        .filter(|name| is_open(name, &failed))
        .collect();
    wait_until_settled(admin).await?;
    for (name, result) in admin
        .elect_leaders(Election::Preferred, Some(&open))
        .await?
    {
        match result {
            Err(error) if error.code() != Some(ErrorCode::ElectionNotNeeded) => {
                failed.push((name, error.into()));
            }
            _ => {}
        }
    }
    let mut items = Vec::new();
    for (name, from, _) in orders {
        let failure = failed.iter().find(|(other, _)| other == name);
        items.push(match failure {
            Some((_, failure)) => ItemResult::failed(text(name), failure.clone()),
            None if wait_until_leads(admin, name, to).await => {
                ItemResult::done(text(name), "transferred")
                    .with("FROM", *from)
                    .with("LEADER", to)
            }
            None => {
                let message = format!(
                    "{}: broker {to} was elected but is not the leader",
                    text(name)
                );
                ItemResult::failed(text(name), CommandFailure::failed(message).hint(LEADS_NOT))
            }
        });
    }
    Ok(items)
}

/// Waits until the new order of replicas is no longer listed as a reassignment. It copies no data, so this takes a
/// moment at most.
async fn wait_until_settled(admin: &Admin) -> Result {
    let until = Instant::now() + SHOWN_WITHIN;
    while Instant::now() < until {
        let moving = admin.list_reassignments(None).await?;
        if moving
            .iter()
            .all(|m| !m.adding.is_empty() || !m.removing.is_empty())
        {
            break;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Ok(())
}

/// Waits until a broker shows the new leader, so that the next command sees it. `false` if none does in time.
async fn wait_until_leads(admin: &Admin, name: &TopicPartition, leader: i32) -> bool {
    let leads = |topic: Option<&client::metadata::Topic>| {
        let partition = topic.and_then(|topic| topic.partition(name.partition));
        partition.is_some_and(|partition| partition.leader == leader)
    };
    crate::topics::wait_until(admin.client(), &Arc::clone(&name.topic), leads).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replica_in_sync_of_a_partition_that_stays_may_lead() {
        let partition = Partition {
            index: 0,
            leader: 1,
            leader_epoch: 0,
            replicas: vec![1, 3, 2],
            isr: vec![1, 2],
            offline_replicas: vec![],
        };
        assert_eq!(may_lead(&partition, None, 2), Ok(()));
        assert!(may_lead(&partition, None, 3).is_err_and(|why| why.contains("not in sync")));
        assert!(may_lead(&partition, None, 4).is_err_and(|why| why.contains("no replica")));
        let moving = Reassignment {
            partition: TopicPartition::new("t", 0),
            replicas: vec![1, 3, 2],
            adding: vec![3],
            removing: vec![2],
        };
        let refused = may_lead(&partition, Some(&moving), 2).expect_err("it moves");
        assert!(refused.contains("being reassigned to 1,3"), "{refused}");
    }
}
