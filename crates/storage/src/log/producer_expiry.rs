//! Expires the producers of a log, and stores what a rebuild needs to [leave them out](crate::producers).
//!
//! The file `producer-expiry` is a cache, and is not synced. Kafka and older versions of Raudal ignore it, and may
//! truncate the log without updating it. So it names the leader epoch of the last record, and counts only as far as the
//! log still has that epoch.
//!
//! ```text
//!  | crc 4 | version 2 = 0 | leader epoch 4 | log end offset 8 | expiry offset 8 | write time 16 | write time 16 | …
//!          `------------------------------------- CRC-32C covers -------------------------------------
//!  write time: end offset 8, time 8
//! ```

use bytes::{Buf, BufMut};
use protocol::records::crc32c;
use types::{LeaderEpoch, Offset, TimestampMs};

use super::Log;
use crate::producers::{ProducerExpiryFilter, snapshot};

pub(super) const NAME: &str = "producer-expiry";
const VERSION: i16 = 0;
const FILE_BYTES_MAX: u64 = 64 << 10;

/// A log with no more producers stores nothing until one expires. A start then dates them by their segments.
const UNSTORED_PRODUCERS_MAX: usize = 16;

/// Longer than the retries of a producer with the default `delivery.timeout.ms`.
const RESTORE_GRACE_MS: i64 = 600_000;

impl Log {
    /// Removes producers that have been silent for `producer.id.expiration.ms`, and transactions whose end is below the
    /// high watermark. Returns whether the [expiry offset](Self::producer_expiry_offset) has moved.
    pub fn expire_producers(&mut self, now_ms: TimestampMs, high_watermark: Offset) -> bool {
        let before = self.producer_expiry_offset();
        self.on_high_watermark(high_watermark);
        self.producers
            .expire(now_ms, self.config.producer_id_expiration_ms);
        // The batches that a repair restores may be those of live producers.
        let has_seen_all = || self.damage.unreplayed_from.is_none();
        if self.producers.len() == 0 && has_seen_all() {
            let end = high_watermark.min(self.log_end_offset);
            self.producers.raise_expiry_offset(end);
        }
        self.count_producers();
        self.producer_expiry_offset() > before
    }

    /// Producers whose writes all lie below this offset have expired, unless they have an open transaction.
    #[must_use]
    pub fn producer_expiry_offset(&self) -> Offset {
        self.producers.expiry_offset().min(self.log_end_offset)
    }

    /// Takes over the leader's [expiry offset](Self::producer_expiry_offset), if it is higher. The log must be a prefix of
    /// the leader's.
    pub fn raise_producer_expiry_offset(&mut self, offset: Offset) {
        if offset > self.producers.expiry_offset() {
            self.producers.raise_expiry_offset(offset);
            self.count_producers();
        }
    }

    /// Call this before the log is continued by another leader, whose records may differ from the last one's.
    pub fn limit_producer_expiry_offset(&mut self) {
        self.producers.limit_expiry_offset(self.log_end_offset);
    }

    /// Call this when the log was restored up to the end of a segment in the bucket. Forgets the producers that the
    /// segment's snapshot lacks. An empty or malformed snapshot shows nothing.
    ///
    /// The bucket does not say when a producer wrote. Those with expired timestamps get ten minutes to retry.
    pub fn on_segment_restored(&mut self, snapshot: &[u8]) {
        if let Ok(known) = snapshot::decode(snapshot, Offset::MAX) {
            self.producers.retain_those_of(&known);
        }
        let expiration_ms = self.config.producer_id_expiration_ms;
        let age_max_ms = expiration_ms.saturating_sub(RESTORE_GRACE_MS).max(0);
        let earliest_ms = self.now_ms().saturating_sub(age_max_ms);
        self.producers.backdate_to_timestamps(earliest_ms);
        self.count_producers();
    }

    /// Updates the broker's number of producers.
    pub(super) fn count_producers(&mut self) {
        let count = self.producers.len();
        if count < self.counted_producers.get() {
            self.snapshot_due_bytes = 0;
        }
        self.counted_producers.set(count);
    }

    /// Call this when the producers have been replaced.
    pub(super) fn on_producers_loaded(&mut self) {
        for id in self.producers.ids() {
            self.dir_state.producer_limit().note_established(id);
        }
        self.count_producers();
    }

    fn expiry_clock(&self) -> Option<(TimestampMs, i64)> {
        let now_ms = self.dir_state.producer_limit().expiry_ms()?;
        Some((now_ms, self.config.producer_id_expiration_ms))
    }

    /// The filter for a rebuild of the producers that are in memory.
    pub(super) fn current_expiry_filter(&self) -> ProducerExpiryFilter {
        self.complete_filter(ProducerExpiryFilter {
            write_times: self.producers.write_times(),
            ..ProducerExpiryFilter::below(self.producer_expiry_offset())
        })
    }

    /// The filter for a log that is being opened, and whose epochs are known.
    pub(super) fn stored_expiry_filter(&self, has_file: bool) -> ProducerExpiryFilter {
        let read = || self.disk().read(&self.dir.join(NAME), FILE_BYTES_MAX).ok();
        let bytes = has_file.then(read).flatten();
        let stored = bytes.and_then(|bytes| self.decode_expiry(&bytes));
        self.complete_filter(stored.unwrap_or_default())
    }

    fn complete_filter(&self, filter: ProducerExpiryFilter) -> ProducerExpiryFilter {
        let segments = self.segments.iter().enumerate();
        let segment_times = segments.map(|(i, segment)| (self.end_of(i), segment.modified_ms()));
        ProducerExpiryFilter {
            segment_times: segment_times.collect(),
            clock: self.expiry_clock(),
            ..filter
        }
    }

    fn decode_expiry(&self, mut bytes: &[u8]) -> Option<ProducerExpiryFilter> {
        let crc = bytes.try_get_u32().ok()?;
        if crc != crc32c(bytes) || bytes.try_get_i16().ok()? != VERSION {
            return None;
        }
        let epoch = LeaderEpoch(bytes.try_get_i32().ok()?);
        let (found, epoch_end) = self.end_offset_for_epoch(epoch);
        if !found.is_known() || found != epoch {
            return None;
        }
        let valid_end = epoch_end.min(bytes.try_get_i64().ok()?);
        let mut filter = ProducerExpiryFilter::below(valid_end.min(bytes.try_get_i64().ok()?));
        while bytes.has_remaining() {
            let (end, time) = (bytes.try_get_i64().ok()?, bytes.try_get_i64().ok()?);
            filter.write_times.push((end.min(valid_end), time));
        }
        Some(filter)
    }

    /// Writes the file if producers have come or gone. After an error, the next call tries again.
    pub(crate) fn store_producer_expiry(&mut self) {
        let has_expired = self.producers.take_unstored_expiry();
        let has_added = self.has_new_producers && self.producers.len() > UNSTORED_PRODUCERS_MAX;
        self.is_expiry_due |= has_expired || has_added;
        if !self.is_expiry_due || self.is_in_memory || self.is_offline() {
            return;
        }
        let mut body = Vec::new();
        body.put_i16(VERSION);
        // If all records were deleted, only the epoch at the log start is left.
        let last_offset = (self.log_end_offset - 1).max(self.log_start_offset);
        body.put_i32(self.epoch_at(last_offset).0);
        body.put_i64(self.log_end_offset);
        body.put_i64(self.producer_expiry_offset());
        for (end, time) in self.producers.write_times() {
            body.put_i64(end);
            body.put_i64(time);
        }
        let bytes = [&crc32c(&body).to_be_bytes()[..], &body].concat();
        let path = self.dir.join(NAME);
        match self.disk().replace(&path, &bytes, false) {
            Ok(()) => {
                (self.is_expiry_due, self.has_new_producers) = (false, false);
                self.is_summarized = false;
            }
            Err(error) => {
                tracing::debug!(path = %path.display(), %error, "cannot store the expiry of producers");
            }
        }
    }
}
