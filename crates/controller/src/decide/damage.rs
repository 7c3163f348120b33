//! What follows from the damaged replicas that heartbeats report (ADR 35).

use std::collections::BTreeMap;

use metadata::derive::{ReplicaLoss, after_loss};
use metadata::{MetadataImage, MetadataRecord, PartitionRegistration};
use rpc::{BrokerHealthReport, ReplicaDamage};
use types::{NodeId, PartitionIndex, TopicId};

use super::partition_change::change;
use super::upkeep::ROUND_MAX;

pub(crate) type PartitionKey = (TopicId, PartitionIndex);

/// The replicas that lack records which another replica may have.
#[derive(Clone, Debug, Default)]
pub struct DamagedReplicas<'a> {
    /// The last report of each broker.
    pub(crate) reported: BTreeMap<NodeId, &'a BTreeMap<PartitionKey, ReplicaDamage>>,
    /// The live brokers whose first heartbeat to this controller is still due.
    pub(crate) unheard: Vec<NodeId>,
}

impl DamagedReplicas<'_> {
    /// Whether the completion of the reassignment could delete the last intact replica.
    pub(crate) fn delay_completion(
        &self,
        image: &MetadataImage,
        key: PartitionKey,
        partition: &PartitionRegistration,
    ) -> bool {
        let removing = &partition.removing_replicas;
        let remains = |node: &&NodeId| !removing.contains(node);
        let may_be_damaged =
            |node: &NodeId| self.contains(*node, key) || self.unheard.contains(node);
        removing.iter().any(|node| image.broker(*node).is_some())
            && partition
                .replicas
                .iter()
                .filter(remains)
                .any(may_be_damaged)
            && partition.isr.iter().filter(remains).all(may_be_damaged)
    }

    /// An added replica that has caught up, and that `next` drops although it keeps only damaged ones.
    pub(super) fn dropped_source(
        &self,
        key: PartitionKey,
        before: &PartitionRegistration,
        next: &PartitionRegistration,
    ) -> Option<NodeId> {
        let mut dropped =
            (before.isr.iter().chain(&before.elr)).filter(|node| !next.replicas.contains(node));
        let source = *dropped.find(|node| !self.contains(**node, key))?;
        let mut kept = next.isr.iter().chain(&next.elr);
        kept.all(|node| self.contains(*node, key)).then_some(source)
    }

    /// Whether the partition has a leader, and a loss that an operator can accept.
    pub(super) fn has_loss(&self, key: PartitionKey, partition: &PartitionRegistration) -> bool {
        let has_discarded =
            |node: &NodeId| self.damage(*node, key) == Some(ReplicaDamage::DiscardedRecords);
        partition.leader.is_some_and(|leader| {
            self.contains(leader, key) || self.reported.keys().any(has_discarded)
        })
    }

    /// Whether the leader is damaged, and no successor would do better.
    pub(super) fn keeps_leader(
        &self,
        image: &MetadataImage,
        key: PartitionKey,
        partition: &PartitionRegistration,
        leader: NodeId,
    ) -> bool {
        let is_better = |node: &NodeId| {
            image.is_replica_live(partition, *node)
                && self.damage(*node, key) < self.damage(leader, key)
        };
        self.contains(leader, key) && !partition.isr.iter().chain(&partition.elr).any(is_better)
    }

    /// Whether the replica's own log is damaged.
    fn contains(&self, broker: NodeId, key: PartitionKey) -> bool {
        self.damage(broker, key) > Some(ReplicaDamage::DiscardedRecords)
    }

    fn damage(&self, broker: NodeId, key: PartitionKey) -> Option<ReplicaDamage> {
        self.reported.get(&broker)?.get(&key).copied()
    }
}

/// Removes the broker's unopenable replicas from the ELRs of partitions that have a leader. Only then may the broker
/// replicate them again, without which the ISR may never regain its minimum size.
pub(crate) fn disqualify_unopenable(
    image: &MetadataImage,
    broker: NodeId,
    report: &BrokerHealthReport,
) -> Vec<MetadataRecord> {
    (report.damaged_replicas.iter())
        .filter(|(_, damage)| **damage == ReplicaDamage::Unopenable)
        .filter_map(|(&(topic_id, index), _)| {
            let partition = (image.partition(topic_id, index))
                .filter(|known| known.is_online() && known.elr.contains(&broker))?;
            let next = after_loss(partition, broker, ReplicaLoss::Everything)?;
            change(topic_id, index, partition, &next)
        })
        .take(ROUND_MAX)
        .collect()
}
