//! Repairs the log of an elected replica from the bucket: see [`tiering::LogRepair`]. After a crash at any point,
//! [`tiering::log_repair`] finds that the repair is incomplete.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use metadata::{TieredState, TieringMode};
use protocol::records::{Batch, BatchError, split_batches};
use storage::Log;
use storage::producers::describe_snapshot;
use tiering::{LogRepair, RemoteManifest};
use tokio::time::sleep;
use tracing::{info, warn};
use types::Offset;

use super::archive::{ArchiveError, ArchiveTurn};
use crate::partition::Partition;

impl ArchiveTurn<'_> {
    /// Retries until the replica leads, or is no longer elected.
    pub(super) async fn repair(self) -> Result<(), ArchiveError> {
        self.led.status.lock().is_repairing = true;
        let (epoch, mut backoff) = (self.led.epoch, self.remote.config.retry_backoff);
        loop {
            self.report("repair the log from the bucket", self.try_repair().await);
            let state = Arc::clone(self.state);
            let awaits_repair = self.on_disk(move |partition| {
                // A broker that shuts down has retired the partition, which must not lead again.
                if partition.awaits_repair(epoch) {
                    state.assign_again(partition.key());
                }
                partition.awaits_repair(epoch)
            });
            if !awaits_repair.await? {
                self.led.status.lock().is_repairing = false;
                return Ok(());
            }
            sleep(backoff).await;
            backoff = backoff
                .saturating_mul(2)
                .min(self.remote.config.retry_backoff_max);
        }
    }

    async fn try_repair(self) -> Result<(), ArchiveError> {
        let (Some(pointer), _) = self.committed()? else {
            return Ok(());
        };
        // Switching tiering off is the way out if the bucket is lost for good.
        let off = TieringMode::Disabled;
        if self.led.partition.settings().tiering_mode == Some(off) && pointer.mode != off {
            return self
                .propose(TieredState::empty_after(
                    Some(&pointer),
                    pointer.folder,
                    off,
                    0,
                ))
                .await;
        }
        let Some(repair) = self.on_disk(Partition::needed_repair).await?? else {
            return Ok(());
        };
        let (partition, tiered_end) = (self.led.partition.topic_partition(), pointer.end_offset);
        let local = self.on_disk(|partition| {
            let log = partition.log().lock();
            log.log_start_offset()..log.log_end_offset()
        });
        let local = local.await?;
        if local.is_empty() {
            info!(%partition, tiered_end, ?repair, "restoring the log from the bucket before leading");
        } else {
            warn!(%partition, ?local, tiered_end, ?repair, "the log lacks committed records; repairing it from the bucket before leading");
        }
        let Some(id) = pointer.manifest.filter(|_| !pointer.is_empty()) else {
            return self
                .change_log(&pointer, move |log| {
                    log.start_at_with_producers(tiered_end, &[])
                })
                .await;
        };
        let scheduler = &self.remote.scheduler;
        let download_count = u32::from(repair == LogRepair::Download);
        let _download_permit = scheduler
            .download_permits
            .acquire_many(download_count)
            .await;
        let _permit = scheduler.repair_permits.acquire().await;
        let manifest = self
            .remote
            .bucket
            .manifest(&self.folder(&pointer), id)
            .await?;
        match repair {
            LogRepair::StartAtTieredEnd => self.start_at_tiered_end(&pointer, &manifest).await?,
            LogRepair::Download => {
                if !local.is_empty() {
                    self.check_copy(&pointer, &manifest).await?;
                }
                self.download(&pointer, &manifest).await?;
            }
            LogRepair::EndTransactions => {}
        }
        self.end_transactions(&pointer, &manifest).await
    }

    async fn start_at_tiered_end(
        self,
        pointer: &TieredState,
        manifest: &RemoteManifest,
    ) -> Result<(), ArchiveError> {
        let producers = match manifest.segments.last() {
            Some(last) => {
                self.remote
                    .bucket
                    .segment_index(&self.folder(pointer), last)
                    .await?
                    .producers
            }
            None => Bytes::new(),
        };
        let end_offset = pointer.end_offset;
        self.change_log(pointer, move |log| {
            log.start_at_with_producers(end_offset, &producers)
        })
        .await
    }

    /// Reads the whole copy, so that a damaged one does not replace the records that the log still has.
    async fn check_copy(
        self,
        pointer: &TieredState,
        manifest: &RemoteManifest,
    ) -> Result<(), ArchiveError> {
        let (bucket, folder) = (&self.remote.bucket, self.folder(pointer));
        for segment in manifest.segments_from(pointer.start_offset) {
            let index = bucket.segment_index(&folder, segment).await?;
            let name = folder.name(segment.log());
            for chunk in index.chunks_from(pointer.start_offset) {
                let batches = bucket.get_range(&name, chunk.positions.clone()).await?;
                split_batches(batches).try_for_each(|batch| batch?.check_crc())?;
            }
        }
        Ok(())
    }

    async fn download(
        self,
        pointer: &TieredState,
        manifest: &RemoteManifest,
    ) -> Result<(), ArchiveError> {
        let (bucket, folder) = (&self.remote.bucket, self.folder(pointer));
        let (start_offset, end_offset) = (pointer.start_offset, pointer.end_offset);
        self.change_log(pointer, move |log| {
            log.start_at_with_producers(start_offset, &[])
        })
        .await?;
        for segment in manifest.segments_from(start_offset) {
            let index = bucket.segment_index(&folder, segment).await?;
            for chunk in index.chunks_from(start_offset) {
                let name = folder.name(segment.log());
                let mut batches = bucket.get_range(&name, chunk.positions.clone()).await?;
                skip_deleted(&mut batches, start_offset)?;
                let append = move |log: &mut Log| match log.append_as_follower(batches) {
                    Ok(_) => Ok(()),
                    Err(storage::AppendError::Storage(error)) => Err(error),
                    Err(error) => Err(storage::Error::Invalid(format!("{name}: {error}"))),
                };
                self.change_log(pointer, append).await?;
            }
        }
        self.change_log(pointer, move |log| log.skip_to(end_offset))
            .await
    }

    async fn end_transactions(
        self,
        pointer: &TieredState,
        manifest: &RemoteManifest,
    ) -> Result<(), ArchiveError> {
        let (epoch, end_offset) = (self.led.epoch, pointer.end_offset);
        let oldest = self.on_disk(|partition| partition.log().lock().first_open_transaction());
        let Some(first_offset) = oldest.await?.filter(|first| *first < end_offset) else {
            return Ok(());
        };
        // Only a segment with records of a transaction is certain to list its abort.
        let (mut aborted, mut snapshot) = (BTreeSet::new(), Bytes::new());
        for segment in manifest.segments_from(first_offset) {
            let index = self
                .remote
                .bucket
                .segment_index(&self.folder(pointer), segment)
                .await?;
            let open_at_end = index.aborted_in(end_offset..end_offset);
            aborted.extend(open_at_end.map(|transaction| transaction.producer_id));
            snapshot = index.producers;
        }
        // If the bucket does not have a transaction as open, compaction has removed all its records, so they must not return.
        let mut committed = BTreeSet::new();
        if !snapshot.is_empty() {
            let producers = describe_snapshot(&snapshot, end_offset)?.into_iter();
            let open = producers.filter(|producer| producer.transaction_start_offset.is_some());
            committed = &open
                .map(|producer| producer.producer_id)
                .collect::<BTreeSet<_>>()
                - &aborted;
        }
        self.change_log(pointer, move |log| {
            log.end_transactions_below(end_offset, epoch, &|producer| {
                !committed.contains(&producer)
            })
        })
        .await
    }

    async fn change_log(
        self,
        pointer: &TieredState,
        change: impl FnOnce(&mut Log) -> Result<(), storage::Error> + Send + 'static,
    ) -> Result<(), ArchiveError> {
        let (epoch, tiered_end) = (self.led.epoch, pointer.end_offset);
        Ok(self
            .on_disk(move |partition| partition.repair(epoch, tiered_end, change))
            .await??)
    }
}

/// Removes the batches that end at or below `start_offset`.
fn skip_deleted(batches: &mut Bytes, start_offset: Offset) -> Result<(), BatchError> {
    loop {
        let first = Batch::parse(batches)?;
        if first.header.next_offset() > start_offset {
            return Ok(());
        }
        *batches = batches.slice(first.bytes.len()..);
    }
}
