//! What an unclean election gives up in a partition whose replicas report lost records. Sends no requests.

use std::collections::BTreeSet;
use std::ops::Range;

use client::metadata::Partition;
use types::{Offset, TopicPartition};

use crate::data_loss::{ClusterDataLoss, ReplicaDataLoss};

/// The loss that an unclean election would accept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LossPreview {
    /// The offsets that the leader lacks, and that no live in-sync replica is known to have. They are given up unless
    /// another live replica supplies them. Empty if there is no leader.
    pub missing: Vec<Range<Offset>>,
    /// The records that replicas have discarded, and that the leader lacks.
    pub discarded: Vec<ReplicaDataLoss>,
    /// The replicas that are down or have not reported, and may still have the records.
    pub unavailable: Vec<i32>,
}

impl LossPreview {
    /// `None` if no replica reports missing or discarded records. `live` has the brokers that are not fenced.
    #[must_use]
    pub fn of(
        name: &TopicPartition,
        partition: &Partition,
        loss: &ClusterDataLoss,
        live: &BTreeSet<i32>,
    ) -> Option<Self> {
        let (missing, discarded) = (
            of_partition(&loss.missing, name),
            of_partition(&loss.discarded, name),
        );
        if missing.is_empty() && discarded.is_empty() {
            return None;
        }
        let is_available = |id: &i32| {
            live.contains(id)
                && !partition.offline_replicas.contains(id)
                && loss
                    .unchecked_brokers
                    .iter()
                    .all(|report| report.broker != *id)
                && loss
                    .offline
                    .get(id)
                    .is_none_or(|offline| !offline.contains(name))
        };
        let missing_on = |id: i32| {
            let own = missing.iter().filter(move |range| range.broker == id);
            own.map(|range| range.from_offset..range.end_offset)
        };
        let mut everywhere: Vec<_> = missing_on(partition.leader).collect();
        for id in partition.isr.iter().filter(|id| is_available(id)) {
            let overlaps = everywhere.iter().flat_map(|one| {
                missing_on(*id).map(|other| one.start.max(other.start)..one.end.min(other.end))
            });
            everywhere = overlaps.filter(|range| !range.is_empty()).collect();
        }
        let replicas = partition.replicas.iter().copied();
        Some(Self {
            missing: everywhere,
            discarded: discarded.to_vec(),
            unavailable: replicas.filter(|id| !is_available(id)).collect(),
        })
    }
}

/// Requires ranges in the order of their partitions.
fn of_partition<'a>(all: &'a [ReplicaDataLoss], name: &TopicPartition) -> &'a [ReplicaDataLoss] {
    let start = all.partition_point(|range| range.partition < *name);
    &all[start..all.partition_point(|range| range.partition <= *name)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{UncheckedReport, testing};

    fn range(index: i32, broker: i32, offsets: Range<Offset>) -> ReplicaDataLoss {
        ReplicaDataLoss {
            partition: TopicPartition::new("t", index),
            broker,
            from_offset: offsets.start,
            end_offset: offsets.end,
        }
    }

    /// Broker 1 leads, broker 2 is in sync, broker 3 is behind, and broker 4 is down.
    fn preview(loss: &ClusterDataLoss) -> Option<LossPreview> {
        let topic = testing::topic("t", &[(&[1, 2, 3, 4], &[1, 2])]);
        let name = TopicPartition::new("t", 0);
        LossPreview::of(
            &name,
            &topic.partitions[0],
            loss,
            &BTreeSet::from([1, 2, 3]),
        )
    }

    #[test]
    fn only_offsets_that_all_available_in_sync_replicas_lack_are_given_up() {
        let mut loss = ClusterDataLoss {
            missing: vec![
                range(0, 1, 0..10),
                range(0, 1, 20..30),
                range(0, 2, 5..25),
                range(1, 2, 0..99),
            ],
            ..ClusterDataLoss::default()
        };
        let found = preview(&loss).expect("a loss");
        assert_eq!(
            (found.missing, found.unavailable),
            (vec![5..10, 20..25], vec![4])
        );

        loss.missing.retain(|range| range.broker == 1);
        assert_eq!(preview(&loss).expect("a loss").missing, []);

        loss.unchecked_brokers = vec![UncheckedReport::new(2, "lost records", "late")];
        let found = preview(&loss).expect("a loss");
        assert_eq!(
            (found.missing, found.unavailable),
            (vec![0..10, 20..30], vec![2, 4])
        );
    }

    #[test]
    fn discarded_records_select_only_their_own_partition() {
        let discarding = |index| ClusterDataLoss {
            discarded: vec![range(index, 3, 7..9)],
            ..ClusterDataLoss::default()
        };
        assert_eq!(preview(&discarding(1)), None);
        assert_eq!(
            preview(&discarding(0)).expect("a loss").discarded,
            [range(0, 3, 7..9)]
        );
    }
}
