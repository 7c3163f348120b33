//! Decides which records of a batch stay. Touches no files.
//!
//! | record | stays |
//! |---|---|
//! | at or beyond the end of this round | yes |
//! | without key | no |
//! | a later record has the same key | no |
//! | it has a value | yes |
//! | tombstone | until the delete horizon, which the first round that meets it writes into the batch, and until all replicas have compacted it |
//!
//! A batch that loses all records is removed, except in three cases. The last batch of an active producer stays, because
//! it holds the producer's sequence number. The last batch of a group stays, so that every segment still ends where the
//! next one begins, and consumers and followers reach the end of the log. The first batch of a leader epoch stays, so
//! that a replica that copies the log learns where the epoch before it ends, and can have its followers truncate there.
//!
//! What happens to aborted records and to markers stands in [`transactions`](super::transactions).

use protocol::records::{BatchHeader, KeyedRecord};
use types::{Offset, TimestampMs};

use super::offset_map::OffsetMap;

/// The inputs from which a compaction round decides which records to retain.
#[derive(Debug)]
pub(super) struct CleaningRound {
    pub(super) keys: OffsetMap,
    /// The exclusive end of the offsets that `keys` covers.
    pub(super) end_offset: Offset,
    pub(super) now_ms: TimestampMs,
    /// See [`super::CleanOptions::common_clean_offset`].
    pub(super) common_clean_offset: Offset,
    pub(super) delete_retention_ms: i64,
}

impl CleaningRound {
    /// Whether a record stays that was not aborted.
    pub(super) fn keeps(&self, header: &BatchHeader, record: &KeyedRecord<'_>) -> bool {
        if record.offset >= self.end_offset {
            return true;
        }
        let Some(key) = record.key else {
            return false;
        };
        if self.keys.get(key).is_some_and(|last| last > record.offset) {
            return false;
        }
        record.has_value
            || record.offset >= self.common_clean_offset
            || header
                .delete_horizon_ms()
                .is_none_or(|horizon| self.now_ms < horizon)
    }

    /// Whether a record that stays is a tombstone that will be removed after the delete horizon.
    pub(super) fn waits(&self, record: &KeyedRecord<'_>) -> bool {
        !record.has_value && record.offset < self.end_offset
    }

    /// The delete horizon for a batch with such tombstones, or for a spent marker, if it has none yet.
    pub(super) fn new_horizon(&self, header: &BatchHeader) -> Option<TimestampMs> {
        let is_new = !header.has_delete_horizon();
        is_new.then(|| self.now_ms.saturating_add(self.delete_retention_ms))
    }
}
