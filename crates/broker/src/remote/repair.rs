//! Repairs the log of an elected replica from the bucket: see [`tiering::LogRepair`]. After a crash at any point,
//! [`tiering::log_repair`] finds that the repair is incomplete.
//!
//! A damaged object stops the repair. Its segment is skipped only if a restore with `--accept-data-loss` has chosen the manifest.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use metadata::{TieredState, TieringMode};
use protocol::records::{
    Batch, BatchBuilder, BatchError, BatchHeader, Compression, empty_batch, header_for_producer,
    split_batches,
};
use storage::Log;
use storage::producers::describe_snapshot;
use tiering::{LogRepair, RemoteManifest, RemoteSegment, RemoteSegmentIndex};
use tokio::time::sleep;
use tracing::{info, warn};
use types::{Offset, ProducerIdAndEpoch};

use super::archive::{ArchiveError, ArchiveTurn};
use crate::partition::Partition;

fn corrupt(object: &str, error: &BatchError) -> bucket::Error {
    bucket::Error::Corrupt(format!("{object}: {error}"))
}

impl ArchiveTurn<'_> {
    /// Retries until the replica leads, or is no longer elected.
    pub(super) async fn repair(self) -> Result<(), ArchiveError> {
        self.led.status.lock().is_repairing = true;
        let (epoch, mut backoff) = (self.led.epoch, self.remote.config.retry_backoff);
        loop {
            self.report("repair the log from the bucket", self.try_repair().await);
            let on_repaired = Arc::clone(self.on_repaired);
            let awaits_repair = self.on_disk(move |partition| {
                // A broker that shuts down has retired the partition, which must not lead again.
                if partition.awaits_repair(epoch) {
                    on_repaired(partition.key());
                }
                partition.awaits_repair(epoch)
            });
            if !awaits_repair.await? {
                self.led.status.lock().is_repairing = false;
                return Ok(());
            }
            sleep(backoff).await;
            backoff = self.remote.config.backoff().after(backoff);
        }
    }

    async fn try_repair(self) -> Result<(), ArchiveError> {
        let (Some(pointer), _) = self.committed()? else {
            return Ok(());
        };
        // Switching tiering off is the way out if the bucket is lost for good.
        let off = TieringMode::Disabled;
        let is_wanted = self.led.partition.settings().tiering_mode == Some(off);
        if is_wanted && pointer.mode != off && self.led.partition.backfill_pointer().is_none() {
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
            let offsets = log.log_start_offset()..log.log_end_offset();
            if log.lost().covers(&offsets) {
                0..0
            } else {
                offsets
            }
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
                let intact = self.intact_segments(&pointer, &manifest).await?;
                if !local.is_empty() {
                    self.check_copy(&pointer, &intact).await?;
                }
                let is_damaged = intact.len() < manifest.segments_from(pointer.start_offset).len();
                self.download(&pointer, &intact, is_damaged).await?;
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
        let mut producers = Bytes::new();
        if let Some(last) = manifest.segments.last() {
            match self.index_unless_lost(pointer, last).await? {
                Some(index) => producers = index.producers,
                None => self.give_up(pointer, last).await?,
            }
        }
        let end_offset = pointer.end_offset;
        self.change_log(pointer, move |log| {
            log.start_at_with_producers(end_offset, &producers)?;
            log.on_segment_restored(&producers);
            Ok(())
        })
        .await
    }

    /// Whether the pointer still names the manifest that a restore with `--accept-data-loss` has chosen.
    fn is_loss_accepted(self, pointer: &TieredState) -> bool {
        let image = self.state.core.image();
        let generation = image.remote_generation();
        (pointer
            .manifest
            .zip(generation.filter(|own| own.accepts_data_loss)))
        .is_some_and(|(id, generation)| generation.ancestors.contains(&id.generation))
    }

    /// Fails unless the manifest is still readable. In a wrong or unmounted bucket, every object seems to be missing.
    async fn require_manifest(self, pointer: &TieredState) -> Result<(), ArchiveError> {
        if let Some(id) = pointer.manifest {
            self.remote
                .bucket
                .manifest(&self.folder(pointer), id)
                .await?;
        }
        Ok(())
    }

    /// `None` if the index is missing or corrupt, and that loss is accepted.
    async fn index_unless_lost(
        self,
        pointer: &TieredState,
        segment: &RemoteSegment,
    ) -> Result<Option<RemoteSegmentIndex>, ArchiveError> {
        match self
            .remote
            .bucket
            .segment_index(&self.folder(pointer), segment)
            .await
        {
            Err(bucket::Error::NotFound(_) | bucket::Error::Corrupt(_))
                if self.is_loss_accepted(pointer) =>
            {
                self.require_manifest(pointer).await?;
                Ok(None)
            }
            index => Ok(Some(index?)),
        }
    }

    /// The segments of a copy, without those whose loss is accepted.
    async fn intact_segments(
        self,
        pointer: &TieredState,
        manifest: &RemoteManifest,
    ) -> Result<Vec<RemoteSegment>, ArchiveError> {
        let segments = manifest.segments_from(pointer.start_offset);
        if !self.is_loss_accepted(pointer) {
            return Ok(segments.to_vec());
        }
        let (bucket, folder) = (&self.remote.bucket, self.folder(pointer));
        let sizes = bucket.object_sizes(&folder, segments).await?;
        self.require_manifest(pointer).await?;
        let (mut intact, mut problems) = (Vec::new(), Vec::new());
        for segment in segments {
            // Only the index tells which records of a segment were aborted.
            let index = bucket.intact_index(&folder, segment, &sizes, &mut problems);
            if index.await?.is_some() {
                intact.push(*segment);
            } else {
                self.require_manifest(pointer).await?;
                self.give_up(pointer, segment).await?;
            }
        }
        Ok(intact)
    }

    /// Logs the loss of a segment. Fails if the log, which is about to be dropped, has any of its records.
    async fn give_up(
        self,
        pointer: &TieredState,
        segment: &RemoteSegment,
    ) -> Result<(), ArchiveError> {
        let offsets = segment.base_offset.max(pointer.start_offset)..segment.end_offset;
        let (first, last) = (offsets.start, offsets.end - 1);
        let is_on_disk = self.on_disk(move |partition| {
            let log = partition.log().lock();
            let (from, log_end) = (first.max(log.log_start_offset()), log.log_end_offset());
            if from > last || from >= log_end {
                return Ok(false);
            }
            let read = log.reader().read(from, 0, log_end, true)?;
            Ok::<_, ArchiveError>(
                BatchHeader::parse(&read.bytes).is_ok_and(|header| header.base_offset <= last),
            )
        });
        let object = self.folder(pointer).name(segment.log());
        if is_on_disk.await?? {
            return Err(bucket::Error::Corrupt(format!(
                "{object} or its .aux is missing or damaged, and only this replica has records of \
                 its offsets {first} to {last}; recover the object, or remove the replica's \
                 directory to give them up"
            ))
            .into());
        }
        let partition = self.led.partition.topic_partition();
        warn!(%partition, ?offsets, object, "a segment is missing or damaged in the bucket; restoring the log without its records");
        Ok(())
    }

    /// Reads the whole copy, so that a damaged one does not replace the records that the log still has.
    async fn check_copy(
        self,
        pointer: &TieredState,
        segments: &[RemoteSegment],
    ) -> Result<(), ArchiveError> {
        let (bucket, folder) = (&self.remote.bucket, self.folder(pointer));
        for segment in segments {
            let index = bucket.segment_index(&folder, segment).await?;
            let name = folder.name(segment.log());
            for chunk in index.chunks_from(pointer.start_offset) {
                let batches = bucket.get_range(&name, chunk.positions.clone()).await?;
                let checked = split_batches(batches).try_for_each(|batch| batch?.check_crc());
                checked.map_err(|error| corrupt(&name, &error))?;
            }
        }
        Ok(())
    }

    async fn download(
        self,
        pointer: &TieredState,
        segments: &[RemoteSegment],
        is_damaged: bool,
    ) -> Result<(), ArchiveError> {
        let (bucket, folder) = (&self.remote.bucket, self.folder(pointer));
        let start_offset = pointer.start_offset;
        self.change_log(pointer, move |log| {
            log.start_at_with_producers(start_offset, &[])
        })
        .await?;
        for segment in segments {
            let index = bucket.segment_index(&folder, segment).await?;
            for chunk in index.chunks_from(start_offset) {
                let name = folder.name(segment.log());
                let mut batches = bucket.get_range(&name, chunk.positions.clone()).await?;
                skip_deleted(&mut batches, start_offset).map_err(|error| corrupt(&name, &error))?;
                if is_damaged {
                    batches = resolve_transactions(batches, &index)
                        .map_err(|error| corrupt(&name, &error))?;
                }
                let append = move |log: &mut Log| match log.append_as_follower(batches) {
                    Ok(_) => Ok(()),
                    Err(storage::AppendError::Storage(error)) => Err(error),
                    Err(error) => Err(storage::Error::Invalid(format!("{name}: {error}"))),
                };
                self.change_log(pointer, append).await?;
            }
            let on_restored = move |log: &mut Log| {
                log.on_segment_restored(&index.producers);
                Ok(())
            };
            self.change_log(pointer, on_restored).await?;
        }
        let pointer_at_end = *pointer;
        self.change_log(pointer, move |log| skip_to_tiered_end(log, &pointer_at_end))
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
            let Some(index) = self.index_unless_lost(pointer, segment).await? else {
                // The outcomes are unknown, so all open transactions are aborted.
                snapshot.clear();
                break;
            };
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

/// As [`Log::skip_to`], but in the epoch of the bucket's last batch. If that batch is lost, a log that ended in an earlier
/// epoch would need the same repair again.
fn skip_to_tiered_end(log: &mut Log, pointer: &TieredState) -> Result<(), storage::Error> {
    if log.log_end_offset() < pointer.end_offset && log.latest_epoch() < pointer.last_epoch {
        let invalid = |error: &dyn std::fmt::Display| storage::Error::Invalid(error.to_string());
        let mut builder = BatchBuilder::new(Compression::None);
        builder.set_base_offset(pointer.end_offset - 1);
        builder.set_leader_epoch(pointer.last_epoch);
        builder
            .append(pointer.newest_ms, None, None, &[])
            .map_err(|error| invalid(&error))?;
        let (_, batch) = empty_batch(&builder.build().map_err(|error| invalid(&error))?.header);
        match log.append_as_follower(Bytes::copy_from_slice(&batch)) {
            Ok(_) => {}
            Err(storage::AppendError::Storage(error)) => return Err(error),
            Err(error) => return Err(invalid(&error)),
        }
    }
    log.skip_to(pointer.end_offset)
}

/// Empties the batches of aborted transactions, and makes all batches but the markers non-transactional. A lost segment
/// may have had a transaction's marker, and the producer's next marker would then decide the outcome.
fn resolve_transactions(batches: Bytes, index: &RemoteSegmentIndex) -> Result<Bytes, BatchError> {
    let mut resolved = Vec::with_capacity(batches.len());
    for batch in split_batches(batches) {
        let batch = batch?;
        let mut header = batch.header;
        if !header.is_transactional() || header.is_control() {
            resolved.extend_from_slice(&batch.bytes);
            continue;
        }
        batch.check_crc()?;
        header.set_transactional(false);
        let mut aborted = index.aborted_in(header.base_offset..header.next_offset());
        if aborted.any(|transaction| transaction.producer_id == header.producer_id) {
            resolved.extend_from_slice(&empty_batch(&header).1);
        } else {
            let producer = ProducerIdAndEpoch {
                id: header.producer_id,
                epoch: header.producer_epoch,
            };
            header.crc = header_for_producer(&batch, producer, header.base_sequence).crc;
            resolved.extend_from_slice(&header.encode());
            resolved.extend_from_slice(&batch.payload());
        }
    }
    Ok(resolved.into())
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
