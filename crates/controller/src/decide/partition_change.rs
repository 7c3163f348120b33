//! Makes the record for a change of a partition.

use metadata::MetadataImage;
use metadata::feature::RaudalVersion;
use metadata::{MetadataRecord, PartitionRegistration, v1};
use types::{NodeId, PartitionIndex, TopicId};

use super::fields::{id_bytes, node_list};

/// Whether the change starts a new leader epoch: if the leader changes, a loss is accepted, or a replica is removed.
///
/// The broker of a removed replica deletes its log some time later. If the replica were added again in the same
/// epoch, the leader would count the records in the old log, and the replica might be elected after that log was
/// deleted.
pub(super) fn ends_leader_epoch(
    before: &PartitionRegistration,
    after: &PartitionRegistration,
) -> bool {
    let leaves = |node: &NodeId| !after.replicas.contains(node);
    let loses_replica = before.replicas.iter().any(leaves);
    before.leader != after.leader
        || loses_replica
        || before.accepted_loss_epoch != after.accepted_loss_epoch
}

/// The partition after an election that may lose records, with that loss accepted in its next leader epoch.
pub(super) fn with_accepted_loss(
    image: &MetadataImage,
    mut elected: PartitionRegistration,
) -> PartitionRegistration {
    if RaudalVersion::of(image).protects_replicas() {
        elected.accepted_loss_epoch = Some(elected.leader_epoch.next());
    }
    elected
}

/// The record that turns `before` into `after`; `None` if they are equal. The epochs in `after` are ignored: the
/// partition epoch grows by one, the leader epoch according to [`ends_leader_epoch`].
///
/// # Panics
/// The leader in `after` was neither in sync nor eligible in `before`, so acknowledged records would be lost.
pub(super) fn change(
    topic_id: TopicId,
    index: PartitionIndex,
    before: &PartitionRegistration,
    after: &PartitionRegistration,
) -> Option<MetadataRecord> {
    change_by(topic_id, index, before, before, after)
}

/// As [`change`], for an ISR that the leader has proposed and the controller has `accepted`. Its members are as
/// complete as the leader, so the last step of a reassignment may make one of them the leader.
pub(super) fn change_by(
    topic_id: TopicId,
    index: PartitionIndex,
    before: &PartitionRegistration,
    accepted: &PartitionRegistration,
    after: &PartitionRegistration,
) -> Option<MetadataRecord> {
    let is_complete = |node: &NodeId| accepted.isr.contains(node) || accepted.elr.contains(node);
    assert!(
        after.leader == before.leader || after.leader.as_ref().is_none_or(is_complete),
        "no replica outside of isr and elr is elected: {accepted:?} would become {after:?}"
    );
    unclean_change(topic_id, index, before, after)
}

/// As [`change`], for an unclean election, which may lose records.
pub(super) fn unclean_change(
    topic_id: TopicId,
    index: PartitionIndex,
    before: &PartitionRegistration,
    after: &PartitionRegistration,
) -> Option<MetadataRecord> {
    let list = |before: &[NodeId], after: &[NodeId]| (before != after).then(|| node_list(after));
    let change = v1::PartitionChange {
        topic_id: id_bytes(topic_id.0),
        index,
        partition_epoch: before.partition_epoch.next().0,
        replicas: list(&before.replicas, &after.replicas),
        isr: list(&before.isr, &after.isr),
        leader: ends_leader_epoch(before, after)
            .then(|| after.leader.map_or(NodeId::NONE.0, |leader| leader.0)),
        directories: (before.directories != after.directories).then(|| v1::DirectoryList {
            directories: after.directories.iter().map(|id| id_bytes(id.0)).collect(),
        }),
        adding_replicas: list(&before.adding_replicas, &after.adding_replicas),
        removing_replicas: list(&before.removing_replicas, &after.removing_replicas),
        elr: list(&before.elr, &after.elr),
        last_known_elr: list(&before.last_known_elr, &after.last_known_elr),
        fallback_replica: (after.fallback_replica)
            .filter(|_| before.lacks_complete_replica() && after.leader.is_some())
            .map(|node| node.0),
        accepts_loss: before.accepted_loss_epoch != after.accepted_loss_epoch,
        pinned: (before.is_pinned != after.is_pinned).then_some(after.is_pinned),
        moved_by_balancer: (before.is_moved_by_balancer != after.is_moved_by_balancer)
            .then_some(after.is_moved_by_balancer),
        restored_ends: (after.restored_ends.iter().skip(before.restored_ends.len()))
            .map(Into::into)
            .collect(),
    };
    let is_same = PartitionRegistration {
        leader_epoch: before.leader_epoch,
        partition_epoch: before.partition_epoch,
        ..after.clone()
    } == *before;
    (!is_same).then(|| change.into())
}
