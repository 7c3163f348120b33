//! Counts the elections and fencings in one entry of the metadata log.

use std::collections::HashSet;

use metadata::{Kind, MetadataDelta, MetadataImage, MetadataRecord};
use types::{NodeId, TopicId, Uuid};

/// The decisions in one entry that are counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct DecisionCounts {
    pub(super) elections: usize,
    pub(super) unclean_elections: usize,
    pub(super) fencings: usize,
}

impl DecisionCounts {
    /// What the records alone tell. Every node derives clean elections from a fencing, but an unclean one is always a record.
    pub(super) fn of_records(before: &MetadataImage, records: &[MetadataRecord]) -> Self {
        let mut outcome = Self::default();
        // A replica may join the ISR and be elected within one entry.
        let mut joined = HashSet::new();
        for record in records {
            let Some(Kind::PartitionChange(change)) = &record.kind else {
                continue;
            };
            let Ok(id) = <[u8; 16]>::try_from(&change.topic_id[..]) else {
                continue;
            };
            let partition = before.partition(TopicId(Uuid::from_bytes(id)), change.index);
            let leader = change.leader.map(NodeId).filter(|it| *it != NodeId::NONE);
            // The last step of a reassignment takes a replica into the ISR and elects it in one record.
            if let (Some(partition), Some(leader), None) = (partition, leader, &change.replicas) {
                let is_complete = partition.isr.contains(&leader)
                    || partition.elr.contains(&leader)
                    || joined.contains(&(id, change.index, leader.0));
                outcome.unclean_elections += usize::from(!is_complete);
            }
            let isr = change.isr.iter().flat_map(|isr| &isr.nodes);
            joined.extend(isr.map(|node| (id, change.index, *node)));
        }
        outcome
    }

    /// Adds what the images before and after the entry tell.
    pub(super) fn with_images(mut self, before: &MetadataImage, after: &MetadataImage) -> Self {
        let delta = MetadataDelta::between(before, after);
        for (topic_id, index) in delta.partitions() {
            let leader = |image: &MetadataImage| Some(image.partition(topic_id, index)?.leader);
            if let (Some(former), Some(Some(leader))) = (leader(before), leader(after)) {
                self.elections += usize::from(former != Some(leader));
            }
        }
        for id in delta.brokers.keys() {
            let is_fenced = |image: &MetadataImage| image.broker(*id).map(|it| it.fenced);
            self.fencings +=
                usize::from((is_fenced(before), is_fenced(after)) == (Some(false), Some(true)));
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use metadata::{replay, v1};

    use super::*;

    const ID: [u8; 16] = [7; 16];

    /// Replicas 1, 2 and 3; 1 leads, 2 is in sync. Each change is an ISR and a leader.
    fn outcome(changes: &[(&[i32], Option<i32>)]) -> (usize, usize) {
        let topic = v1::Topic {
            name: "t".to_owned(),
            topic_id: ID.to_vec().into(),
            ..v1::Topic::default()
        };
        let partition = v1::Partition {
            topic_id: ID.to_vec().into(),
            replicas: vec![1, 2, 3],
            isr: vec![1, 2],
            leader: Some(1),
            ..v1::Partition::default()
        };
        let first = [topic.into(), partition.into()];
        let (before, _) = replay(&MetadataImage::empty(), 1, &first).unwrap();
        let change = |(partition_epoch, (isr, leader)): (i32, &(&[i32], Option<i32>))| {
            let nodes = isr.to_vec();
            MetadataRecord::from(v1::PartitionChange {
                topic_id: ID.to_vec().into(),
                partition_epoch,
                isr: Some(v1::NodeList { nodes }),
                leader: *leader,
                ..v1::PartitionChange::default()
            })
        };
        let records: Vec<_> = (1..).zip(changes).map(change).collect();
        let (after, _) = replay(&before, 2, &records).unwrap();
        let outcome = DecisionCounts::of_records(&before, &records).with_images(&before, &after);
        (outcome.elections, outcome.unclean_elections)
    }

    #[test]
    fn an_election_is_unclean_if_the_leader_was_not_in_sync_just_before() {
        assert_eq!(outcome(&[(&[1], None)]), (0, 0));
        assert_eq!(outcome(&[(&[2], Some(2))]), (1, 0));
        assert_eq!(outcome(&[(&[3], Some(3))]), (1, 1));
        assert_eq!(outcome(&[(&[1, 2, 3], None), (&[3], Some(3))]), (1, 0));
    }
}
