//! Keeps reading the metadata log while a change waits for the disk, so that clients can leave a broker whose disk hangs.
//!
//! Almost any change may wait for a sync, or for a lock that is held during one. Meanwhile, only what needs no disk is
//! done: clients are told the current leaders, replicas follow them, and new ACLs, credentials, quotas and listener configs
//! take effect. The image is not published, so the broker neither reports its offset nor renews its lease with it.
//! Afterwards, all changes that were read are applied at once.

use std::sync::Arc;
use std::time::Duration;

use metadata::{ChangeKind, MetadataDelta, MetadataImage};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use super::BrokerMetadataObserver;
use crate::error::BrokerError;
use crate::executor::workers::run_blocking;
use crate::partition::{EpochWrite, LocalPartitionAssignment};
use crate::replica::ChangedPartitions;
use crate::state::BrokerState;

/// Reading ahead begins when a change has taken this long. Replicas learn of new leaders at the same interval.
const INTERVAL: Duration = Duration::from_millis(500);

impl BrokerMetadataObserver {
    /// Runs until `applying` is `done`, and returns the later changes that it has read.
    ///
    /// # Cancel safety
    /// Not cancel-safe: those changes would be lost.
    pub(super) async fn read_ahead(
        &mut self,
        applying: &MetadataDelta,
        done: &CancellationToken,
    ) -> Result<Option<MetadataDelta>, BrokerError> {
        if timeout(INTERVAL, done.cancelled()).await.is_ok() {
            return Ok(None);
        }
        let older = Arc::new(self.image.clone());
        let mut unapplied: Option<MetadataDelta> = None;
        let mut due = Instant::now();
        loop {
            let image = Arc::new(self.image.clone());
            self.state
                .core
                .metadata_cache
                .set_read_ahead(Some(Arc::clone(&image)));
            if due <= Instant::now() {
                let (state, older) = (Arc::clone(&self.state), Arc::clone(&older));
                let deltas = [applying.clone(), unapplied.clone().unwrap_or_default()];
                run_blocking(move || state.follow_new_leaders(&older, &image, &deltas)).await?;
                due = Instant::now() + INTERVAL;
            }
            let event = tokio::select! {
                () = done.cancelled() => return Ok(unapplied),
                () = sleep_until(due) => continue,
                event = self.tail.next() => event,
            };
            if let Some(delta) = self.replay_event(event).await? {
                self.state.check_registration(&self.image)?;
                unapplied.get_or_insert_default().merge(delta);
            }
        }
    }
}

impl BrokerState {
    /// Runs concurrently with the [`apply`](Self::apply) of the `older` image, whose leader epochs the replicas then ignore.
    fn follow_new_leaders(
        &self,
        older: &MetadataImage,
        image: &MetadataImage,
        deltas: &[MetadataDelta],
    ) {
        let (local, mut touched) = (self.core.node_id(), ChangedPartitions::default());
        for (&topic_id, topic) in deltas.iter().flat_map(|delta| &delta.topics) {
            let removed = (topic.change == ChangeKind::Removed)
                .then(|| self.core.partitions.indexes_of(&topic.name, topic_id));
            for index in removed
                .unwrap_or_default()
                .chain(topic.partitions.iter().copied())
            {
                let partition = self.core.partitions.get(topic_id, index);
                let Some(partition) = partition
                    .filter(|found| !self.core.is_on_failed_disk(found) && !found.is_blocked())
                else {
                    continue;
                };
                // A replica whose log is about to be deleted must not follow: it could join the ISR first.
                let stays = [older, image].iter().all(|image| {
                    let registration = image.partition(topic_id, index);
                    registration.is_some_and(|registration| registration.replicas.contains(&local))
                });
                let followers = match image.partition(topic_id, index).filter(|_| stays) {
                    None => Ok(partition.retire()),
                    // A new leader has to write its epoch.
                    Some(registration) if registration.leader == Some(local) => continue,
                    Some(registration) => partition.assign(LocalPartitionAssignment {
                        local,
                        registration,
                        min_isr: image
                            .min_insync_replicas(&topic.name, registration.replication_factor()),
                        epoch_write: EpochWrite::WithFirstRecords,
                    }),
                };
                if let Ok(followers) = followers {
                    touched.add(local, &followers, &partition);
                    self.tell_coordinators(&partition);
                }
            }
        }
        touched.notify_senders(&self.replication.followers);
        // The streams of the new leaders wait for these epochs, and the listeners for their configs.
        self.core.metadata_cache.wake_watchers();
    }
}
