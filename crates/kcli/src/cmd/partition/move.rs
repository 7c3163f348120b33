//! `kcli partition move`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::Reassignment;
use types::TopicPartition;

use super::list::text;
use super::moves::{self, MoveOptions};
use super::names;
use super::placement::{PlacementSnapshot, ids};
use super::plan::PlannedReassignment;
use super::throttle;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::notation::{PartitionSelector, node_id};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli partition move cities/0 1,2,3            replicas on 1, 2 and 3; 1 is the preferred leader
  kcli partition move cities/0 1,2 cities/1 2,3 several partitions at once
  kcli partition move cities 4,5,6 --spread     a whole topic, with leaders spread over the three brokers
  kcli partition move cities/0 4,5 --throttle 10MB/s
  kcli partition move cities/0 4,5 --no-wait    follow the progress with `kcli partition status`";

/// Reassign partitions to other brokers and wait until the reassignment completes.
#[derive(Debug, Args)]
pub(crate) struct PartitionMoveArgs {
    /// A partition and the brokers for its replicas, preferred leader first; the pair may be repeated
    #[arg(required = true, num_args = 2.., value_name = "TOPIC/N BROKERS", add = ArgValueCompleter::new(complete::partitions))]
    words: Vec<String>,
    /// Rotate the broker list for each partition to spread the leaders. Without this option, every partition gets
    /// the list as written, so the first broker leads the whole topic
    #[arg(long)]
    spread: bool,
    /// Throttle replication to this many bytes per second per broker, such as 10MB/s
    #[arg(long, value_name = "RATE", value_parser = throttle::rate)]
    throttle: Option<u64>,
    /// Return as soon as the reassignment has started
    #[arg(long)]
    no_wait: bool,
}

/// Moves them.
pub(crate) async fn run(command: PartitionMoveArgs, context: &CommandContext) -> Result {
    let orders = orders(&command.words)?;
    let admin = context.admin().await?;
    let now = PlacementSnapshot::snapshot(&admin).await?;
    let mut changes = Vec::new();
    let mut items = Vec::new();
    for (name, brokers) in orders {
        let (_, partitions) = names::resolve(&admin, &[name]).await?;
        for partition in partitions {
            let to = replicas(&brokers, partition.partition, command.spread);
            let moving = now.moving(&partition);
            let from = match moving {
                Some(moving) => moving.origin(),
                None => now.replicas(&partition).unwrap_or_default().to_vec(),
            };
            if let Some(other) = moving.map(Reassignment::target).filter(|it| *it != to) {
                context.remark(&format!(
                    "note: {} is being reassigned to {}; this replaces that reassignment",
                    text(&partition),
                    ids(&other)
                ));
            }
            match moving.is_none() && from == to {
                true => items.push(there(&partition)),
                false => changes.push(PlannedReassignment {
                    partition,
                    from,
                    to,
                }),
            }
        }
    }
    warn_about_absent(&admin, &changes, context).await?;
    if context.is_dry_run {
        return context.output.print(&moves::plan().report(&changes));
    }
    warn_about_fewer(&changes, context);
    if !changes.is_empty() {
        let manner = MoveOptions {
            throttle: command.throttle,
            is_waiting: !command.no_wait,
            replaces_moves: true,
            pins: true,
        };
        context.defer_interrupts()?;
        items.extend(moves::carry_out(context, &admin, &changes, manner).await?);
    }
    items::finish(context, "PARTITION", &items)
}

/// The replicas of one partition, preferred leader first: the brokers as given, or rotated for each partition.
fn replicas(brokers: &[i32], partition: i32, is_spread: bool) -> Vec<i32> {
    let mut replicas = brokers.to_vec();
    if is_spread && !replicas.is_empty() {
        let first = usize::try_from(partition).unwrap_or(0) % replicas.len();
        replicas.rotate_left(first);
    }
    replicas
}

fn there(partition: &TopicPartition) -> ItemResult {
    ItemResult::done(text(partition), "is there")
}

/// Parses pairs of a partition and its brokers.
fn orders(words: &[String]) -> Result<Vec<(PartitionSelector, Vec<i32>)>> {
    let pairs = words.chunks(2).map(|pair| match pair {
        [name, brokers] => {
            let name = PartitionSelector::parse(name).map_err(CommandFailure::usage)?;
            Ok((
                name,
                brokers
                    .split(',')
                    .map(node_id)
                    .collect::<Result<_, _>>()
                    .map_err(CommandFailure::usage)?,
            ))
        }
        _ => Err(
            CommandFailure::usage("a partition is specified without brokers").hint(
                "specify pairs of a partition and its brokers: kcli partition move cities/0 1,2,3 \
                 cities/1 2,3,1",
            ),
        ),
    });
    pairs.collect()
}

/// Warns about partitions that get fewer replicas than they have, as a broker may have been forgotten.
fn warn_about_fewer(changes: &[PlannedReassignment], context: &CommandContext) {
    let mut fewer = changes.iter().filter(|it| it.to.len() < it.from.len());
    let Some(first) = fewer.next() else {
        return;
    };
    let others = match fewer.count() {
        0 => String::new(),
        count => format!(", and {count} more will also have fewer"),
    };
    context.remark(&format!(
        "note: {0} will have {1} replicas instead of {2}{others}; `kcli partition cancel {0}` \
         cancels the reassignment",
        text(&first.partition),
        first.to.len(),
        first.from.len()
    ));
}

/// Warns about brokers that are down: a move to them does not end. The cluster itself refuses unknown brokers.
async fn warn_about_absent(
    admin: &Admin,
    changes: &[PlannedReassignment],
    context: &CommandContext,
) -> Result {
    let cluster = admin.describe_cluster().await?;
    let mut fenced = cluster.brokers.iter().filter(|b| b.is_fenced == Some(true));
    let is_needed = |id: i32| changes.iter().any(|change| change.adding().contains(&id));
    if let Some(broker) = fenced.find(|broker| is_needed(broker.broker.id)) {
        context.remark(&format!(
            "note: broker {} is fenced; the reassignment waits until it is back",
            broker.broker.id
        ));
    }
    let known = |id: &i32| cluster.brokers.iter().any(|b| b.broker.id == *id);
    let unknown = changes
        .iter()
        .flat_map(PlannedReassignment::adding)
        .find(|id| !known(id));
    match unknown {
        None => Ok(()),
        Some(id) => {
            let ids: Vec<_> = cluster
                .brokers
                .iter()
                .map(|b| b.broker.id.to_string())
                .collect();
            Err(CommandFailure::failed(format!("there is no broker {id}"))
                .hint(format!("available brokers: {}", ids.join(", "))))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_partition_of_a_topic_gets_the_brokers_in_the_order_they_are_written() {
        let all: Vec<_> = (0..4).map(|it| replicas(&[4, 5, 6], it, false)).collect();
        assert_eq!(all, [[4, 5, 6]; 4]);
    }

    #[test]
    fn the_leaders_of_a_topic_are_spread_if_asked_for() {
        let all: Vec<_> = (0..4).map(|it| replicas(&[4, 5, 6], it, true)).collect();
        assert_eq!(all, [[4, 5, 6], [5, 6, 4], [6, 4, 5], [4, 5, 6]]);
        assert!(replicas(&[], 3, true).is_empty());
    }

    #[test]
    fn orders_are_pairs() {
        let words = ["a/0", "1,2", "b", "3"].map(ToOwned::to_owned);
        let orders = orders(&words).expect("pairs");
        assert_eq!(
            (orders[0].1.clone(), orders[1].1.clone()),
            (vec![1, 2], vec![3])
        );
        assert!(super::orders(&words[..3]).is_err());
    }
}
