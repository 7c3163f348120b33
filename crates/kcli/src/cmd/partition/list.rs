//! `kcli partition list`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::metadata::Partition;
use inspect::PartitionHealth;
use inspect::min_isr;
use inspect::reassignments::placement;
use types::TopicPartition;

use super::names;
use crate::complete;
use crate::context::CommandContext;
use crate::controllers::CorrectedTopics;
use crate::failure::Result;
use crate::notation::PartitionSelector;
use crate::output::{RowFields, TableCell, TableColumn, fact};
use crate::partial;
use crate::replicas::{self, leader, offline};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli partition list                      all partitions
  kcli partition list cities/0 colores     one partition, and all of another topic
  kcli partition list --leader 2           partitions that broker 2 leads
  kcli partition list --unhealthy          under-replicated and offline partitions";

/// List partitions with their leader, replicas and state.
#[derive(Debug, Args)]
pub(crate) struct PartitionListArgs {
    /// The topics or partitions to list [default: all]
    #[arg(value_name = "TOPIC[/N]", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::partitions))]
    names: Vec<PartitionSelector>,
    /// List only partitions that this broker leads
    #[arg(long, value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    leader: Option<i32>,
    /// List only partitions with a replica on this broker
    #[arg(long, value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    broker: Option<i32>,
    /// List only partitions that are under-replicated, under min ISR or offline
    #[arg(long)]
    unhealthy: bool,
    /// List only partitions whose leader is not the preferred (first) replica
    #[arg(long)]
    not_preferred: bool,
}

/// Lists them.
pub(crate) async fn run(list: PartitionListArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let (cluster, wanted) = names::resolve(&admin, &list.names).await?;
    for id in [list.leader, list.broker].into_iter().flatten() {
        // A broker that has been unregistered may still have replicas.
        if inspect::brokers::replicas(&cluster, id) == 0 {
            crate::cmd::broker::find(&admin, id).await?;
        }
    }
    let mut topics: Vec<String> = wanted.iter().map(|p| p.topic.to_string()).collect();
    topics.dedup();
    let min_isrs = min_isr::of_topics(&admin, &topics).await;
    let CorrectedTopics {
        cluster, regular, ..
    } = CorrectedTopics::of(&admin, cluster).await;
    let mut shown = Vec::new();
    for name in &wanted {
        let topic = cluster.topics.get(&name.topic);
        let Some(partition) = topic.and_then(|topic| topic.partition(name.partition)) else {
            continue;
        };
        let min = min_isrs.get(&*name.topic).copied();
        let expected = placement::replicas(&regular, name).unwrap_or(&partition.replicas);
        let min = min.map(|min| min.min(expected.len()));
        let listed = Listed {
            name,
            partition,
            min_isr: min,
            state: PartitionHealth::of(partition.leader, expected, &partition.isr, min),
        };
        if list.shows(&listed) {
            shown.push(listed);
        }
    }
    context.output.print(&rows().report(&shown))
}

/// A partition with its state.
struct Listed<'a> {
    name: &'a TopicPartition,
    partition: &'a Partition,
    /// `min.insync.replicas`, at most the number of replicas.
    min_isr: Option<usize>,
    state: PartitionHealth,
}

impl Listed<'_> {
    fn is_preferred(&self) -> bool {
        self.partition.replicas.first() == Some(&self.partition.leader)
    }
}

impl PartitionListArgs {
    fn shows(&self, listed: &Listed<'_>) -> bool {
        let Listed { partition, .. } = listed;
        self.leader.is_none_or(|id| partition.leader == id)
            && self
                .broker
                .is_none_or(|id| partition.replicas.contains(&id))
            && (!self.unhealthy || listed.state != PartitionHealth::Ok)
            && (!self.not_preferred || !listed.is_preferred())
    }
}

fn rows<'a>() -> RowFields<'a, Listed<'a>> {
    RowFields::new(|it: &Listed<'_>| text(it.name))
        .json_only("topic", |it| fact(&*it.name.topic))
        .json_only("partition", |it| fact(it.name.partition))
        .column_only(TableColumn::new("PARTITION"), |it| {
            TableCell::from(text(it.name))
        })
        .number("LEADER", "leader", |it| leader(it.partition.leader))
        .json_only("isPreferredLeader", |it| fact(it.is_preferred()))
        .text("REPLICAS", "replicas", |it| fact(&it.partition.replicas))
        .text("IN SYNC", "inSyncReplicas", |it| fact(&it.partition.isr))
        .text("OFFLINE", "offlineReplicas", |it| {
            offline(&it.partition.offline_replicas)
        })
        .json_only("minInSyncReplicas", |it| fact(it.min_isr))
        .text("STATE", "state", |it| replicas::state(it.state))
        .wide("EPOCH", "leaderEpoch", |it| fact(it.partition.leader_epoch))
}

/// The partition as it is written on the command line: `topic/0`.
pub(super) fn text(partition: &TopicPartition) -> String {
    format!("{}/{}", partition.topic, partition.partition)
}
