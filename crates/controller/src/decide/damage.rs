//! What follows from the damaged replicas that heartbeats report (ADR 35).

use std::collections::BTreeMap;

use metadata::derive::{ReplicaLoss, after_loss};
use metadata::{MetadataImage, MetadataRecord, PartitionRegistration};
use rpc::{BrokerHealthReport, ReplicaDamage};
use types::{NodeId, PartitionIndex, TopicId};

use super::partition_change::change;
use super::reassignments::without;
use super::upkeep::ROUND_MAX;

/// The replicas on each broker that lack records which another replica may have.
pub type DamagedReplicas<'a> =
    BTreeMap<NodeId, &'a BTreeMap<(TopicId, PartitionIndex), ReplicaDamage>>;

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

/// A replica that `next` deletes, now or at its completion, although it keeps only damaged copies.
pub(super) fn endangered_repair_source(
    image: &MetadataImage,
    partition: &PartitionRegistration,
    next: &PartitionRegistration,
    is_damaged: impl Fn(NodeId) -> bool,
) -> Option<NodeId> {
    let are_damaged =
        |nodes: &[NodeId]| !nodes.is_empty() && nodes.iter().copied().all(&is_damaged);
    let targets = without(&next.replicas, &next.removing_replicas);
    let kept = if are_damaged(&targets) {
        &targets
    } else if are_damaged(&[&next.isr[..], &next.elr].concat()) {
        &next.replicas
    } else {
        return None;
    };
    let mut deleted = without(&partition.replicas, kept).into_iter();
    deleted.find(|node| image.broker(*node).is_some())
}
