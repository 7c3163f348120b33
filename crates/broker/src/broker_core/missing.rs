//! Replicas that lack records because files were removed or are damaged: see [`storage::IntegrityState`].

use events::EventCode;
use metadata::{MetadataImage, PartitionRegistration};
use rpc::ReplicaDamage;
use storage::{IntegrityState, ReplicaDuty};
use tracing::{error, warn};
use types::{ErrorCode, NodeId};

use super::BrokerCore;
use crate::local_events;
use crate::partition::Partition;

/// How heartbeats report a replica in this state.
pub(crate) const fn damage_of(state: IntegrityState) -> Option<ReplicaDamage> {
    match state {
        IntegrityState::Complete => None,
        IntegrityState::Damaged | IntegrityState::Unavailable => {
            Some(ReplicaDamage::MissingRecords)
        }
        IntegrityState::ProducersUnknown => Some(ReplicaDamage::ProducersUnknown),
        IntegrityState::EndUnknown => Some(ReplicaDamage::EndUnknown),
    }
}

impl BrokerCore {
    /// Reports what a replica lacks, if anything. The next retry of failed partitions then asks for another leader, or for a
    /// repair.
    pub(crate) fn report_integrity(&self, partition: &Partition) {
        let integrity = partition.integrity();
        let (name, missing, event) = (
            partition.topic_partition(),
            integrity.missing.as_slice(),
            EventCode::RecordsMissing,
        );
        if integrity.allows(ReplicaDuty::CountAsComplete) {
            return;
        }
        if !missing.is_empty() && integrity.state != IntegrityState::Unavailable {
            error!(partition = %name, ?missing, %event, "files of this replica are gone or damaged; the records at these offsets have to be copied from another replica");
            self.events.record(local_events::missing(name, missing));
        }
        if integrity.state == IntegrityState::EndUnknown {
            error!(partition = %name, %event, "this replica may have lost its newest records; it cannot lead until it has caught up with another one, or `kcli partition elect-unclean` accepts the loss");
        }
        self.failed_partitions
            .set_damage(partition.key(), damage_of(integrity.state));
        self.failed_partitions.add(partition.key());
    }

    /// Reports the damaged segments that reads have found, once.
    pub(crate) fn report_damage(&self, partition: &Partition) {
        if partition.take_unreported_damage() {
            self.report_integrity(partition);
        }
    }

    /// Reports a consumer's failed read, and returns its error code. Java's consumers throw `CORRUPT_MESSAGE`, so it is
    /// used only if no other replica can take over.
    pub(crate) fn on_failed_fetch(
        &self,
        partition: &Partition,
        error: &storage::Error,
    ) -> ErrorCode {
        warn!(partition = %partition.topic_partition(), %error, "records cannot be read");
        partition.traffic().on_failed_fetch();
        self.report_damage(partition);
        if matches!(error, storage::Error::Corrupt { .. }) && !self.has_substitute(partition) {
            ErrorCode::CorruptMessage
        } else {
            ErrorCode::KafkaStorageError
        }
    }

    /// Whether another replica is in sync, and could lead instead of this one.
    fn has_substitute(&self, partition: &Partition) -> bool {
        let (image, (topic_id, index)) = (self.image(), partition.key());
        let known = image.partition(topic_id, index);
        known.is_some_and(|known| self.other_in_sync_replicas(&image, known).next().is_some())
    }

    /// Whether this follower must stay out of the ISR until it is repaired. Reassignments, elections and rolling restarts
    /// assume that an in-sync replica has all records.
    pub(crate) fn must_repair_before_following(&self, partition: &Partition) -> bool {
        let (image, (topic_id, index)) = (self.image(), partition.key());
        let Some(known) = image.partition(topic_id, index) else {
            return false;
        };
        let is_dispensable = || {
            let topic = &partition.topic_partition().topic;
            let min_isr = image.min_insync_replicas(topic, known.replication_factor());
            // A member stays, because the others that it would rely on may be about to leave for the same reason.
            !known.isr.contains(&self.node_id())
                && self.other_healthy_in_sync_count(&image, known) >= min_isr.max(1)
        };
        let integrity = partition.integrity();
        !integrity.allows(ReplicaDuty::JoinAnyIsr)
            && partition.may_be_repairable(&integrity.missing)
            && is_dispensable()
    }

    /// Whether this replica may start again with an empty log: another broker leads, and it cannot be elected. Metadata
    /// from before this process registered prove neither.
    pub(crate) fn may_rebuild(&self, image: &MetadataImage, known: &PartitionRegistration) -> bool {
        let local = self.node_id();
        known.leader.is_some()
            && !known.isr.contains(&local)
            && !known.elr.contains(&local)
            && image
                .broker(local)
                .is_some_and(|own| own.epoch == self.broker_epoch())
            && self.lease.is_valid(&*self.clock, &self.metadata_cache)
    }

    /// The other in-sync replicas that can do this one's work. A sick one may be in the ISR only for lack of a replacement.
    pub(crate) fn other_healthy_in_sync_count(
        &self,
        image: &MetadataImage,
        known: &PartitionRegistration,
    ) -> usize {
        self.other_in_sync_replicas(image, known)
            .filter(|node| !image.is_sick(*node))
            .count()
    }

    fn other_in_sync_replicas(
        &self,
        image: &MetadataImage,
        known: &PartitionRegistration,
    ) -> impl Iterator<Item = NodeId> {
        let members = known.isr.iter().copied();
        members.filter(|node| *node != self.node_id() && image.is_replica_live(known, *node))
    }
}
