//! Deletes old segments.
//!
//! ```text
//!  delete_old_segments ─▶ [persist the log start offset] ─▶ remove_retired: rename to ….deleted
//!                   … file.delete.delay.ms … ─▶ take_due_removals ─▶ unlink, without the log's lock
//! ```

use std::path::PathBuf;
use std::sync::Arc;

use types::{Offset, TimestampMs};

use super::Log;
use crate::Error;
use crate::files::names::{self, LogFileKind};
use crate::integrity::ReplicaDuty;
use crate::segment::LogSegment;

/// A record's timestamp may be this far ahead of the clock and still counts as right. It is the default of
/// `message.timestamp.after.max.ms`.
const CLOCKS_DIFFER_MS: i64 = 3_600_000;

/// The times from which a segment's age is computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentTimes {
    /// The largest timestamp of its records; `None` if it has no timestamps.
    pub largest_timestamp: Option<TimestampMs>,
    /// When its file was last written, by this machine's clock.
    pub modified: TimestampMs,
}

/// The current time, where this machine's clock and the cluster time may disagree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionTime {
    /// Ages are measured up to this time, which is the earlier of the two.
    pub expiry_ms: TimestampMs,
    /// Only this time shows that a timestamp is in the future. To a clock that is behind, correct timestamps are too.
    pub cluster_ms: TimestampMs,
}

impl From<TimestampMs> for RetentionTime {
    fn from(now_ms: TimestampMs) -> Self {
        Self {
            expiry_ms: now_ms,
            cluster_ms: now_ms,
        }
    }
}

impl SegmentTimes {
    pub(super) fn of(segment: &LogSegment) -> Result<Self, Error> {
        Ok(Self {
            largest_timestamp: segment.max_timestamp()?,
            modified: segment.modified_ms(),
        })
    }

    /// Whether all its records are older than `retention.ms`.
    #[must_use]
    pub fn are_older_than(self, retention_ms: i64, now: RetentionTime) -> bool {
        now.expiry_ms.saturating_sub(self.newest(now.cluster_ms)) > retention_ms
    }

    /// The same times, if no record counts as older than its write.
    #[must_use]
    pub fn aged_from_write(self) -> Self {
        Self {
            largest_timestamp: self.largest_timestamp.max(Some(self.modified)),
            ..self
        }
    }

    /// The largest timestamp. If that is far in the future, the time of the last write instead, because a single such
    /// record must not keep the segment for ever (KAFKA-18929). Otherwise the timestamp counts, because the clock may
    /// have been behind at the last write.
    #[must_use]
    pub fn newest(self, now: TimestampMs) -> TimestampMs {
        let latest = now.saturating_add(CLOCKS_DIFFER_MS);
        let largest = self.largest_timestamp.filter(|largest| *largest <= latest);
        largest.unwrap_or(self.modified)
    }
}

/// A segment that was taken out of the log but still has its files. Make the new log start offset durable first, then
/// pass the segment to [`Log::remove_retired`].
#[derive(Debug)]
#[must_use = "the files stay until they are removed"]
pub struct RetiredSegment {
    /// Base offset.
    pub base_offset: Offset,
    /// Size of the log file.
    pub size_bytes: u64,
    segment: Arc<LogSegment>,
}

impl Log {
    /// Takes segments out of the log that have expired by time, by size, or by the log start offset, but never records
    /// above `high_watermark`. Moves the log start offset. The files are still there: make the log start offset
    /// durable, then call [`Log::remove_retired`].
    ///
    /// # Errors
    /// If the log is offline or an index cannot be read.
    pub fn delete_old_segments(
        &mut self,
        high_watermark: Offset,
        now: impl Into<RetentionTime>,
    ) -> Result<Vec<RetiredSegment>, Error> {
        self.check_online()?;
        let count = self
            .count_below_log_start()
            .max(self.count_beyond_size(high_watermark))
            .max(self.count_too_old(high_watermark, now.into())?);
        if count == self.segments.len() {
            // The active segment expires as well, if a new one can be created.
            if let Err(error) = self.roll_for_deletion() {
                tracing::warn!(
                    partition = %self.topic_partition,
                    %error,
                    "cannot roll a new segment"
                );
            }
        }
        let count = count.min(self.segments.len() - 1);
        if count == 0 {
            return Ok(Vec::new());
        }
        let retire = |segment: Arc<LogSegment>| RetiredSegment {
            base_offset: segment.base_offset(),
            size_bytes: segment.size_bytes(),
            segment,
        };
        self.cancel_swap()?;
        let start = self.segments.get(count).map_or(0, |s| s.base_offset());
        self.maybe_snapshot_before_deletion(start);
        self.move_log_start(start.max(self.log_start_offset));
        let mut retired = Vec::new();
        self.change_segments(|segments| retired.extend(segments.drain(..count).map(retire)));
        Ok(retired)
    }

    /// Without a snapshot at `start`, a restart or a truncation would miss the batches that are about to be deleted. A later
    /// snapshot is not enough, because a truncation can remove it. An error does not prevent the deletion, because the disk
    /// may be full.
    fn maybe_snapshot_before_deletion(&mut self, start: Offset) {
        if start <= self.first_base_offset() || self.snapshots.contains(&start) {
            return;
        }
        let computed = (self.producers.len() > 0).then(|| self.producer_snapshot_job(start).run());
        let written = match computed {
            Some(Ok(bytes)) => self.write_snapshot_file(start, &bytes, true),
            _ if self.snapshots.last() >= Some(&start) => Ok(()),
            _ => self.write_producer_snapshot(self.log_end_offset),
        };
        if let Err(error) = written {
            tracing::warn!(
                partition = %self.topic_partition,
                %error,
                "cannot write an index or producer snapshot"
            );
            // An older one has outdated sequences, by which the next batches would be rejected.
            drop(self.remove_snapshots_up_to(start));
        }
    }

    /// Raises the log start offset, after `DeleteRecords` or because the leader did. Does nothing if it is not higher.
    /// [`LogDirs::checkpoint_log_starts`](crate::LogDirs::checkpoint_log_starts) makes it durable. Returns whether it
    /// changed.
    ///
    /// # Errors
    /// [`Error::Invalid`] if `offset` is beyond the end of the log.
    pub fn increment_log_start(&mut self, offset: Offset) -> Result<bool, Error> {
        self.check_online()?;
        if offset > self.log_end_offset {
            let end = self.log_end_offset;
            return Err(Error::Invalid(format!(
                "offset {offset} is beyond the log end {end}"
            )));
        }
        if offset <= self.log_start_offset {
            return Ok(false);
        }
        // A start removes the segments below the offset without reading them.
        self.maybe_snapshot_before_deletion(self.segments[self.segment_of(offset)].base_offset());
        self.move_log_start(offset);

        Ok(true)
    }

    fn move_log_start(&mut self, offset: Offset) {
        self.log_start_offset = offset;
        self.damage
            .lost
            .remove(0..offset.min(self.first_base_offset()));
        self.damage.accepted.remove(0..offset);
        self.note_chores();
        let mut epochs = self.epochs.clone();
        if !epochs.truncate_start(offset) {
            return;
        }
        // A failure to write the epochs must not keep old segments from being deleted. The next start corrects the
        // epochs by the log start offset.
        if let Err(error) = self.set_epochs_or_wait(epochs.clone()) {
            tracing::warn!(
                partition = %self.topic_partition,
                %error,
                "cannot write the leader epoch checkpoint"
            );
            self.epochs = epochs;
        }
    }

    /// The end offset of a segment, exclusive.
    pub(super) fn end_of(&self, index: usize) -> Offset {
        let next = self.segments.get(index + 1);
        next.map_or(self.log_end_offset, |next| next.base_offset())
    }

    /// Counts the segments that may be deleted, from the oldest on. An empty active segment never may.
    fn count_while(&self, mut may_go: impl FnMut(usize, &LogSegment) -> bool) -> usize {
        let is_empty_active = |index: usize, segment: &LogSegment| {
            index + 1 == self.segments.len() && segment.is_empty()
        };
        let mut segments = self.segments.iter().enumerate();
        segments
            .position(|(i, segment)| is_empty_active(i, segment) || !may_go(i, segment))
            .unwrap_or(self.segments.len())
    }

    fn count_below_log_start(&self) -> usize {
        let last = self.segments.len() - 1;
        self.count_while(|i, _| i < last && self.end_of(i) <= self.log_start_offset)
    }

    fn applies_retention(&self) -> bool {
        self.config.delete
            && !self.config.is_tiered
            && self.state_without_segments().allows(ReplicaDuty::Delete)
    }

    fn count_beyond_size(&self, high_watermark: Offset) -> usize {
        let Some(limit) = self
            .config
            .retention_bytes
            .filter(|_| self.applies_retention())
        else {
            return 0;
        };
        let mut surplus = self.size_bytes().saturating_sub(limit);
        self.count_while(|i, segment| {
            let size = segment.size_bytes();
            let may_go = size <= surplus && surplus > 0 && self.end_of(i) <= high_watermark;
            surplus = surplus.saturating_sub(size);
            may_go
        })
    }

    fn count_too_old(&self, high_watermark: Offset, now: RetentionTime) -> Result<usize, Error> {
        let Some(limit_ms) = self
            .config
            .retention_ms
            .filter(|_| self.applies_retention())
        else {
            return Ok(0);
        };
        // The age of lost records is unknown, and followers would delete their copies with this log's.
        let lost_from = self
            .lost()
            .first_from(0)
            .map_or(Offset::MAX, |lost| lost.start);
        let mut failed = None;
        let count = self.count_while(|i, segment| match SegmentTimes::of(segment) {
            Ok(mut times) => {
                if self.config.ages_from_write {
                    times = times.aged_from_write();
                }
                times.are_older_than(limit_ms, now)
                    && self.end_of(i) <= high_watermark.min(lost_from)
            }
            Err(error) => {
                failed = Some(error);
                false
            }
        });
        failed.map_or(Ok(count), Err)
    }

    /// Renames the files of retired segments to `….deleted`; they are removed after `file.delete.delay.ms`. The log
    /// start offset must be durable by now. Does nothing if the log was closed or deleted, because another log may have
    /// files of the same names.
    ///
    /// # Errors
    /// If the disk returns an error. Files that remain are removed when the log is next opened.
    pub fn remove_retired(
        &mut self,
        retired: Vec<RetiredSegment>,
        now_ms: TimestampMs,
    ) -> Result<(), Error> {
        if self.offline.is_some() {
            return Ok(());
        }
        for retired in retired {
            self.rename_away(&retired.segment, now_ms)?;
        }
        self.remove_snapshots_below_log_start()
    }

    pub(super) fn rename_away(
        &mut self,
        segment: &LogSegment,
        now_ms: TimestampMs,
    ) -> Result<(), Error> {
        segment.mark_changed();
        let mut paths = Vec::new();
        for kind in [
            LogFileKind::Log,
            LogFileKind::OffsetIndex,
            LogFileKind::TimeIndex,
            LogFileKind::TransactionIndex,
        ] {
            let from = segment.path(kind);
            let mut to = from.clone().into_os_string();
            to.push(names::DELETED);
            let to = PathBuf::from(to);
            match self.disk().rename(&from, &to) {
                Ok(()) => paths.push((to, kind)),
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                Err(error) => return Err(Error::io(&from, error)),
            }
        }
        segment.mark_retired();
        self.mark_names();
        let due_ms = now_ms.saturating_add(self.config.file_delete_delay_ms);
        for (path, kind) in paths {
            let is_log = kind == LogFileKind::Log;
            let size_bytes = if is_log { segment.size_bytes() } else { 0 };
            self.removals.add_sized(due_ms, path, size_bytes);
        }
        Ok(())
    }

    /// The size of the deleted segments whose files wait for their removal.
    #[must_use]
    pub fn deleted_bytes(&self) -> u64 {
        self.removals.size_bytes()
    }

    /// The renamed files whose delay is over. The caller removes them without the log's lock, because removing large
    /// files takes long. Empty if the log is offline.
    pub(crate) fn take_due_removals(&mut self, now_ms: TimestampMs) -> Vec<PathBuf> {
        if self.offline.is_some() {
            return Vec::new();
        }
        self.removals.take_due(now_ms)
    }

    /// Takes back files that could not be removed, for the next round.
    pub(crate) fn put_back_removals(&mut self, paths: Vec<PathBuf>, due_ms: TimestampMs) {
        self.removals.add(due_ms, paths);
    }

    /// Removes producer snapshots below the log start offset, except for the newest snapshot.
    fn remove_snapshots_below_log_start(&mut self) -> Result<(), Error> {
        let first = self.first_base_offset();
        let newest = self.snapshots.last().copied().unwrap_or(0);
        let gone: Vec<_> = self.snapshots.range(..first.min(newest)).copied().collect();
        gone.into_iter()
            .try_for_each(|offset| self.remove_snapshot(offset))
    }

    /// Closes files that were not used since the last call; they are opened again when needed. Frees reserved blocks if
    /// the log is idle.
    pub(crate) fn close_unused_files(&mut self) {
        // If the log is offline, its files may belong to another log by now.
        if !self.is_offline() {
            let now_ms = self.now_ms();
            let (segment, reservation) = self.reserved();
            reservation.give_back_if_idle(segment, now_ms);
        }
        for segment in self.segments.iter() {
            segment.close_if_unused();
        }
    }
}
