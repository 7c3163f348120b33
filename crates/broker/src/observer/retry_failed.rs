//! Retries failed partitions: see [`crate::partition::failed_partitions`].

use std::sync::Arc;
use std::time::Duration;

use metadata::feature::RaudalVersion;
use metadata::{MetadataImage, TopicImage};
use replication::PartitionKey;
use storage::{IntegrityState, LogIntegrity, ReplicaDuty};
use types::PartitionIndex;

use super::apply::ReplicaOpenContext;
use crate::broker_core::damage_of;
use crate::partition::failed_partitions::RetryState;
use crate::partition::{EpochWrite, Partition};
use crate::replica::ChangedPartitions;
use crate::state::BrokerState;

impl BrokerState {
    /// Tries again to open and lead the failed partitions. Where that fails for five seconds, the controller is asked
    /// for another leader. To be called about once a second; may wait for the disk.
    pub(crate) fn retry_failed_partitions(&self) {
        self.list_discarded();
        if self.core.failed_partitions.is_empty() {
            return;
        }
        let _applying = self.core.applying.lock();
        // An image taken before that lock could be outdated by now.
        let image = self.core.image();
        let now = self.core.clock.monotonic();
        let mut touched = ChangedPartitions::default();
        let failed = self.core.failed_partitions.take();
        for (&partition, &(mut retry)) in &failed {
            let (topic_id, index) = partition;
            let Some(topic) = image.topic_by_id(topic_id) else {
                continue;
            };
            let registration = topic.partition(index);
            let Some(known) = registration.filter(|it| it.replicas.contains(&self.core.node_id()))
            else {
                continue;
            };
            if self.retry_partition(&image, topic, index, &mut retry, now, &mut touched) {
                continue;
            }
            let replica = self.core.partitions.get(topic_id, index);
            let leads = known.leader == Some(self.core.node_id());
            let integrity = replica
                .as_deref()
                .map_or_else(LogIntegrity::unavailable, Partition::integrity);
            let gives_up = match (&replica, integrity.state) {
                _ if !leads => {
                    retry.on_other_leader();
                    if let Some(replica) = &replica
                        && self.core.must_repair_before_following(replica)
                    {
                        replica.reject_leader_session();
                    }
                    false
                }
                (None, _) | (_, IntegrityState::Complete | IntegrityState::Unavailable) => {
                    retry.is_overdue(now)
                }
                (_, state) if !state.allows(ReplicaDuty::Lead) => true,
                (Some(replica), _) if !replica.is_fit() => retry.is_overdue(now),
                // Consumers wait at the damage, which justifies a short pause of writes. Uncommitted damage stops them anyway.
                (Some(replica), _) => {
                    (replica.may_be_repairable(&integrity.missing)
                        || integrity
                            .missing
                            .first_from(replica.high_watermark())
                            .is_some())
                        && self.core.other_healthy_in_sync_count(&image, known) > 0
                        && retry.may_hand_over(now)
                }
            };
            if let Some(replica) = &replica {
                self.core.report_damage(replica);
            }
            if gives_up {
                self.replication.isr.give_up(partition);
            }
            if !matches!(
                integrity.state,
                IntegrityState::Complete | IntegrityState::Unavailable
            ) {
                self.core.failed_partitions.request_repair(partition);
            }
            self.core.failed_partitions.put_back(partition, retry);
        }
        for key @ (topic_id, index) in failed.into_keys() {
            let replica = self.core.partitions.get(topic_id, index);
            if !self.core.failed_partitions.has(key) {
                self.core.failed_partitions.set_damage(key, None);
            } else if let Some(replica) = replica {
                self.core
                    .failed_partitions
                    .set_damage(key, damage_of(replica.integrity().state));
            }
        }
        touched.notify_senders(&self.replication.followers);
    }

    /// Lets heartbeats name the partitions of which this broker keeps discarded records, so that their loss can be accepted.
    fn list_discarded(&self) {
        if RaudalVersion::of(&self.core.image()).protects_replicas()
            && let Ok(notes) = self.core.log_dirs.discarded()
        {
            self.core.failed_partitions.set_discarded(
                notes
                    .iter()
                    .map(|note| (note.topic_id, note.partition))
                    .collect(),
            );
        }
    }

    /// Forgets the discarded records of the partitions whose loss an operator has accepted since `before`.
    pub(super) fn forget_accepted_losses(&self, before: &MetadataImage, image: &MetadataImage) {
        // An earlier process has acted on what precedes the registration.
        if before.offset() < self.core.broker_epoch().0 {
            return;
        }
        for (topic_id, index) in self.core.failed_partitions.discarded() {
            if let Some((old, new)) = before
                .partition(topic_id, index)
                .zip(image.partition(topic_id, index))
                && old.accepted_loss_epoch != new.accepted_loss_epoch
                && old.leader == new.leader
            {
                self.core.log_dirs.remove_discarded(topic_id, index);
            }
        }
    }

    /// Finds and reports the files that a log has lost while it is in use. Waits for the disk.
    pub(crate) fn find_lost_files(self: &Arc<Self>, partition: &Partition) {
        let before = partition.integrity().missing;
        storage::find_lost_files(partition.log());
        if partition.take_unreported_damage() || partition.integrity().missing != before {
            self.core.report_integrity(partition);
            // Consumers wait for what is missing, so another leader or a repair is requested at once. If all workers are busy,
            // the next round of housekeeping does it.
            let state = Arc::clone(self);
            drop(
                self.core
                    .workers
                    .run(move || state.retry_failed_partitions()),
            );
        }
    }

    /// Applies the partition's current assignment once more, after its log was repaired. May wait for the disk.
    pub(crate) fn assign_again(&self, (topic_id, index): PartitionKey) {
        let _applying = self.core.applying.lock();
        let (image, mut touched) = (self.core.image(), ChangedPartitions::default());
        if let Some(topic) = image.topic_by_id(topic_id) {
            self.repeat_assignment(&image, topic, index, &mut touched);
        }
        touched.notify_senders(&self.replication.followers);
    }

    fn repeat_assignment(
        &self,
        image: &MetadataImage,
        topic: &TopicImage,
        index: PartitionIndex,
        touched: &mut ChangedPartitions,
    ) {
        let taking_up = ReplicaOpenContext {
            settings: &|| self.core.topic_settings(image, topic.name()),
            epoch_write: EpochWrite::AtOnce,
        };
        self.assign_partition(image, topic, index, taking_up, touched);
        if let Some(remote) = &self.remote.manager {
            remote.scheduler.add([(topic.id(), index)]);
        }
    }

    /// Returns whether the partition needs no further retry.
    fn retry_partition(
        &self,
        image: &MetadataImage,
        topic: &TopicImage,
        index: PartitionIndex,
        retry: &mut RetryState,
        now: Duration,
        touched: &mut ChangedPartitions,
    ) -> bool {
        let partition = || self.core.partitions.get(topic.id(), index);
        let tries = match partition() {
            None => retry.may_open(now),
            Some(it) if self.core.is_on_failed_disk(&it) => return true,
            // While another leader may be there already, this one must not begin.
            Some(it) => it.is_waiting_to_lead() && !it.is_leadership_suspended(),
        };
        if tries {
            self.repeat_assignment(image, topic, index, touched);
        }
        match partition() {
            Some(it) => it.check_health(),
            // If its disk has failed, the controller knows that already.
            None => tries && !self.core.failed_partitions.has((topic.id(), index)),
        }
    }
}
