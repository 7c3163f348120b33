//! Starts new segments, and maintains the index of the active one.

use std::sync::Arc;

use protocol::records::NO_TIMESTAMP;
use types::{Offset, TimestampMs};

use super::reserve::BlockReservation;
use super::{Active, Log};
use crate::files::names::{self, LogFileKind};
use crate::producers::snapshot;
use crate::segment::index::{OffsetEntry, TimeEntry};
use crate::segment::scan::ScanStopReason;
use crate::segment::{IndexBuilder, LogSegment};
use crate::{Error, roll_reserve};

/// Size of an entry of each index.
const OFFSET_ENTRY_BYTES: u64 = 8;
const TIME_ENTRY_BYTES: u64 = 12;

impl Log {
    /// Rolls a non-empty active segment that is older than `segment.ms`. Returns whether it did.
    ///
    /// # Errors
    /// If the new segment cannot be created.
    pub fn maybe_roll(&mut self, now_ms: TimestampMs) -> Result<bool, Error> {
        self.check_online()?;
        if self.active_segment().is_empty() {
            return Ok(false);
        }
        // A time in the future comes from a wrong clock, and would keep the segment open until then.
        self.active.created_ms = self.active.created_ms.min(now_ms);
        let first_ms = self
            .first_timestamp()?
            .filter(|ms| (0..=now_ms).contains(ms));
        let first_ms = first_ms.unwrap_or(self.active.created_ms);
        if now_ms.saturating_sub(first_ms) <= self.segment_ms_max() {
            return Ok(false);
        }
        self.roll(self.log_end_offset)
            .map_err(|error| self.dir_state.on_error(error))?;
        Ok(true)
    }

    /// Rolls before an append if the batches do not fit into the active segment any more, by size, offset or age.
    /// `base_offset` is that of the first batch.
    pub(super) fn roll_before(
        &mut self,
        size_bytes: u64,
        max_timestamp: TimestampMs,
        last_offset: Offset,
        base_offset: Offset,
    ) -> Result<(), Error> {
        let active = Arc::clone(self.active_segment());
        let is_in_reach = last_offset - active.base_offset() <= i64::from(i32::MAX);
        if active.is_empty() && is_in_reach {
            return Ok(());
        }
        let is_too_large = active.size_bytes() + size_bytes > self.segment_bytes_max();
        if is_too_large || !is_in_reach || self.is_index_full() || self.is_too_old(max_timestamp)? {
            // A follower's batches may begin beyond the log's end if compaction has left a gap. The new segment begins
            // at the log's end nevertheless, so that recovery can detect lost records there; unless its offsets would
            // not reach the batches then.
            let is_gap_in_reach = last_offset - self.log_end_offset <= i64::from(i32::MAX);
            let base = if is_gap_in_reach {
                self.log_end_offset
            } else {
                base_offset
            };
            self.roll(base)?;
        }
        Ok(())
    }

    /// `segment.ms` is compared with timestamps of records, so that a copied log rolls where its original did. For
    /// records without timestamps the clock is used.
    fn is_too_old(&mut self, max_timestamp: TimestampMs) -> Result<bool, Error> {
        let (from, to) = match self.first_timestamp()? {
            Some(first) if first >= 0 => (first, max_timestamp),
            _ => (self.active.created_ms, self.now_ms()),
        };
        Ok(to.saturating_sub(from) > self.segment_ms_max())
    }

    fn is_index_full(&self) -> bool {
        let indexes = self.active_segment().indexes.read();
        let bytes = self.config.segment_index_bytes;
        let offsets_max = (bytes / OFFSET_ENTRY_BYTES).max(1);
        // One entry is left for the last timestamp, which is written when the segment is sealed.
        let times_max = (bytes / TIME_ENTRY_BYTES).saturating_sub(1).max(1);
        indexes.offsets.len() >= offsets_max || indexes.times.len() >= times_max
    }

    /// The largest age of an active segment. In a compacted topic also limited by `max.compaction.lag.ms`, because only
    /// sealed segments are compacted.
    fn segment_ms_max(&self) -> i64 {
        let segment_ms = self.jittered_segment_ms();
        if self.config.compact && self.config.max_compaction_lag_ms > 0 {
            return segment_ms.min(self.config.max_compaction_lag_ms);
        }
        segment_ms
    }

    /// `segment.ms` minus this segment's part of `segment.jitter.ms`.
    fn jittered_segment_ms(&self) -> i64 {
        let jitter_max = self
            .config
            .segment_jitter_ms
            .min(self.config.segment_ms)
            .max(0);
        if jitter_max == 0 {
            return self.config.segment_ms;
        }
        let seed = (&self.topic_partition, self.active_segment().base_offset());
        let spread = fnv(format!("{seed:?}").as_bytes()) % jitter_max.unsigned_abs();
        self.config.segment_ms - i64::try_from(spread).unwrap_or(0)
    }

    /// Largest timestamp of the active segment's first batch.
    ///
    /// # Errors
    /// If that batch cannot be read.
    pub fn first_timestamp(&mut self) -> Result<Option<TimestampMs>, Error> {
        if self.active.first_timestamp.is_some() || self.active_segment().is_empty() {
            return Ok(self.active.first_timestamp);
        }
        let segment = Arc::clone(self.active_segment());
        let scan = segment.scan(0, segment.base_offset());
        let mut scan = scan.map_err(|e| segment.corrupt(e.into()))?;
        self.active.first_timestamp = match scan.next() {
            Ok(first) => first.map(|scanned| scanned.header.max_timestamp),
            Err(ScanStopReason::Bad { .. }) => {
                segment.damage.mark_found();
                Some(NO_TIMESTAMP)
            }
            Err(stop) => return Err(segment.corrupt(stop)),
        };
        Ok(self.active.first_timestamp)
    }

    /// Seals the active segment as Kafka would, and starts a new one at `base_offset`. Nothing is synced here, because
    /// that would delay an append; the next flush does it.
    pub(super) fn roll(&mut self, base_offset: Offset) -> Result<(), Error> {
        if self.active_segment().is_empty() && self.active_segment().base_offset() == base_offset {
            return Ok(());
        }
        self.create_folder()?;
        self.undo_write()?;
        if self.seal_active_indexes()? {
            let sealed = Arc::clone(self.active_segment());
            self.unsynced.sealed.push(sealed);
        }
        // Before the next segment exists, because recovery frees reserved blocks only in the active segment.
        let (segment, reservation) = self.reserved();
        reservation.give_back(segment);
        if self.is_snapshot_worthwhile() || self.is_segment_worth_a_snapshot() {
            self.write_producer_snapshot(base_offset)?;
        }
        let now_ms = self.now_ms();
        let segment = LogSegment::create(self.disk(), &self.dir, base_offset, now_ms)?;

        self.change_segments(|segments| segments.push(Arc::new(segment)));
        self.log_end_offset = base_offset;
        self.mark_names();
        self.start_active(base_offset, now_ms);

        Ok(())
    }

    /// Rolls so that the active segment can be deleted. On a full disk, this uses the directory's reserve.
    pub(super) fn roll_for_deletion(&mut self) -> Result<(), Error> {
        let rolled = self.roll(self.log_end_offset);
        if rolled.as_ref().is_err_and(Error::is_disk_full)
            && roll_reserve::release(&**self.disk(), self.dir_state.path())
        {
            return self.roll(self.log_end_offset);
        }
        rolled
    }

    pub(super) fn start_active(&mut self, base_offset: Offset, now_ms: TimestampMs) {
        self.active = Active {
            builder: IndexBuilder::new(base_offset, self.config.index_interval_bytes),
            first_timestamp: None,
            created_ms: now_ms,
            reservation: BlockReservation::default(),
            is_torn: false,
            completed_at: None,
        };
    }

    pub(super) fn push_index_entries(&mut self, offset: OffsetEntry, time: Option<TimeEntry>) {
        let segment = self.active_segment();
        let mut indexes = segment.indexes.write();
        let mut is_due = indexes.offsets.push(offset);
        if let Some(time) = time {
            is_due |= indexes.times.push(time);
        }
        if is_due && let Err(error) = indexes.write() {
            // The entries stay in memory. The next flush or roll writes them, or reports the error.
            tracing::warn!(partition = %self.topic_partition, %error, "cannot write an index");
        }
    }

    /// Writes the missing entries of the active segment's index files, with the last timestamp, and trims the files.
    /// Returns whether that changed them.
    pub(super) fn seal_active_indexes(&self) -> Result<bool, Error> {
        let segment = self.active_segment();
        let mut indexes = segment.indexes.write();
        if let Some(max) = self.active.builder.max() {
            indexes.times.push(max);
        }
        let result = indexes.seal();
        result.map_err(|e| Error::io(&segment.path(LogFileKind::OffsetIndex), e))
    }

    /// Writes a snapshot of the producers as of the log's end, from which recovery can start. Not synced here,
    /// because it can be rebuilt from the log.
    pub(super) fn write_producer_snapshot(&mut self, offset: Offset) -> Result<(), Error> {
        self.vouch_for_aborts(offset);
        self.write_snapshot_file(offset, &snapshot::encode(&self.producers), false)
    }

    /// In a tiered log, the next flush syncs a file that is not durable at once.
    pub(super) fn write_snapshot_file(
        &mut self,
        offset: Offset,
        bytes: &[u8],
        is_durable: bool,
    ) -> Result<(), Error> {
        let path = names::path(&self.dir, offset, LogFileKind::Snapshot);
        let result = self.disk().replace(&path, bytes, is_durable);
        result.map_err(|e| Error::io(&path, e))?;
        if self.config.is_tiered && !is_durable {
            self.unsynced.files.insert(path);
        }
        self.snapshots.insert(offset);
        self.mark_names();
        Ok(())
    }
}

/// FNV-1a: spreads segments evenly, with the same result at every run.
fn fnv(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
