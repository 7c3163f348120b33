//! What tiered storage needs from a log (`docs/adr/0028-tiered-storage.md`).
//!
//! The log start offset of a tiered log is its local start offset. Producers and transactions that began below it are
//! still in use, and only the snapshot at the first segment's base offset has them. So that snapshot is synced like
//! records, while in other logs it is a cache.

use bytes::Bytes;
use parking_lot::Mutex;
use protocol::records::{BatchBuilder, Compression, EndTxnMarker, Outcome, empty_batch};
use types::{LeaderEpoch, Offset, ProducerId, TimestampMs};

use super::{Log, SegmentTimes, ValidatedBatch};
use crate::files::names::{self, LogFileKind};
use crate::{AppendError, AppendOrigin, Error, ReadError};

/// The offsets, size and age of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentSummary {
    /// Its base offset, which may be below the log start offset.
    pub base_offset: Offset,
    /// The exclusive end of its offsets.
    pub end_offset: Offset,
    /// The size of its log file.
    pub bytes: u64,
    /// The times from which its age is computed.
    pub times: SegmentTimes,
}

impl Log {
    /// All segments in order; the last one is active. A segment's time index is read at most once after a start.
    ///
    /// # Errors
    /// If the log is offline, or an index cannot be read.
    pub fn segment_summaries(&self) -> Result<Vec<SegmentSummary>, Error> {
        self.check_online()?;
        let mut summaries = Vec::with_capacity(self.segments.len());
        for (index, segment) in self.segments.iter().enumerate() {
            summaries.push(SegmentSummary {
                base_offset: segment.base_offset(),
                end_offset: self.end_of(index),
                bytes: segment.size_bytes(),
                times: SegmentTimes::of(segment)?,
            });
        }
        Ok(summaries)
    }

    /// Closes the active segment, unless it is empty.
    ///
    /// # Errors
    /// If the new segment cannot be created.
    pub fn roll_active(&mut self) -> Result<(), Error> {
        self.check_online()?;
        self.roll_for_deletion()
            .map_err(|error| self.dir_state.on_error(error))
    }

    /// The first offset of the oldest transaction that has no marker in the log. It may be below the log start offset.
    #[must_use]
    pub fn first_open_transaction(&self) -> Option<Offset> {
        self.producers.first_open_offset()
    }

    /// Raises the log end offset to `offset` if it is lower, and flushes the log.
    ///
    /// The gap ends with a batch without records, as compaction leaves it. Without that batch, recovery would take the
    /// gap for lost records, and followers could never reach the log end offset.
    ///
    /// # Errors
    /// If the disk returns an error.
    pub fn skip_to(&mut self, offset: Offset) -> Result<(), Error> {
        if offset > self.log_end_offset {
            let epoch = self.latest_epoch().max(LeaderEpoch(0));
            let timestamp = self.active.builder.max_timestamp();
            let timestamp = timestamp.unwrap_or_else(|| self.now_ms());
            self.append_as_follower(gap_batch(offset, epoch, timestamp)?)
                .map_err(append_failure)?;
        }
        self.flush()
    }

    /// Appends a marker for each open transaction that began below `offset`. The markers have the producer epoch and
    /// the coordinator epoch that the log already knows, so they fence neither. They are not flushed.
    ///
    /// # Errors
    /// If the disk returns an error, or the log has a later leader epoch. Some markers may have been appended.
    pub fn end_transactions_below(
        &mut self,
        offset: Offset,
        leader_epoch: LeaderEpoch,
        is_aborted: &dyn Fn(ProducerId) -> bool,
    ) -> Result<(), Error> {
        let mut open = self.producers();
        open.retain(|producer| {
            let first_offset = producer.transaction_start_offset;
            first_offset.is_some_and(|first| first < offset)
        });
        open.sort_unstable_by_key(|producer| producer.transaction_start_offset);
        for producer in open {
            let id = producer.producer_id;
            let marker = EndTxnMarker {
                outcome: if is_aborted(id) {
                    Outcome::Abort
                } else {
                    Outcome::Commit
                },
                coordinator_epoch: producer.coordinator_epoch.max(0),
            };
            let batch = marker.to_batch(id, producer.producer_epoch, self.now_ms());
            let batch = ValidatedBatch {
                batch: batch.map_err(invalid)?,
                origin: AppendOrigin::Marker { bumps_epoch: false },
            };
            self.append_as_leader(&[batch], leader_epoch)
                .map_err(append_failure)?;
        }
        Ok(())
    }

    /// Whether a tiered log has a segment to delete or to roll, because its start offset has moved.
    pub(crate) fn is_trim_due(&self) -> bool {
        self.config.is_tiered
            && (self.starts_in_active_segment() || self.segment_of(self.log_start_offset) > 0)
    }

    fn starts_in_active_segment(&self) -> bool {
        self.log_start_offset > self.active_segment().base_offset()
    }
}

/// Prepares the deletion of the segments below a tiered log's start offset. After the next flush, the first segment
/// that stays has a durable producer snapshot. Blocks for the disk.
pub(crate) fn prepare_trim(shared: &Mutex<Log>) -> Result<(), Error> {
    let mut log = shared.lock();
    // A follower does not roll when its leader does, and would keep these records until its segment is full.
    if log.starts_in_active_segment() {
        log.roll_active()?;
    }
    log.check_online()?;
    let base_offset = log.segments[log.segment_of(log.log_start_offset)].base_offset();
    if log.snapshots.contains(&base_offset) {
        let path = names::path(&log.dir, base_offset, LogFileKind::Snapshot);
        log.unsynced.files.insert(path);
        return Ok(());
    }
    let (job, truncation_count) = (log.producer_snapshot_job(base_offset), log.truncation_count);
    drop(log);
    let snapshot = job.run();
    let mut log = shared.lock();
    log.check_online()?;
    match snapshot {
        Ok(bytes) if log.truncation_count == truncation_count => {
            log.write_snapshot_file(base_offset, &bytes, false)
        }
        Err(ReadError::Storage(error)) => Err(error),
        _ => Ok(()),
    }
}

/// A batch without records that ends at `end_offset`.
pub(super) fn gap_batch(
    end_offset: Offset,
    epoch: LeaderEpoch,
    timestamp: TimestampMs,
) -> Result<Bytes, Error> {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_base_offset(end_offset - 1);
    builder.set_leader_epoch(epoch);
    builder
        .append(timestamp, None, None, &[])
        .map_err(invalid)?;
    let (_, bytes) = empty_batch(&builder.build().map_err(invalid)?.header);
    Ok(Bytes::copy_from_slice(&bytes))
}

fn append_failure(error: AppendError) -> Error {
    match error {
        AppendError::Storage(error) => error,
        error => invalid(error),
    }
}

pub(super) fn invalid(error: impl std::fmt::Display) -> Error {
    Error::Invalid(error.to_string())
}
