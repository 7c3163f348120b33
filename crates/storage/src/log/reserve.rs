//! Reserves blocks for the next appends, in steps.
//!
//! ```text
//!   0          1 MiB        size                 reserved
//!   │ nothing    │ ▓▓▓▓▓▓▓▓▓▓ │ ░░░░░░░░░░░░░░░░░░░ │       ≤ as much as is written, ≤ 4 MiB, ≤ segment.bytes
//! ```
//!
//! A file that grows into reserved blocks costs a third less CPU than one for which the file system has to find a block
//! for every page. The file's size does not change, so readers and recovery see no difference. Unused blocks are freed
//! when the segment is rolled, when the log is closed or recovered, and after a minute without a write. Reserving is
//! optional: if the file system refuses, appends still succeed, and it is not tried again before the next segment.
//!
//! Blocks are reserved only for busy logs that are synced in large steps. If batches of 16 KiB are synced one by one,
//! as with `flush.messages=1`, reserving makes them rather slower (`docs/adr/0004-log-on-disk.md`).

use std::ops::Range;

use types::TimestampMs;

use crate::dir_state::DirState;
use crate::segment::LogSegment;

/// Nothing is reserved for smaller segments: most logs are idle, and would only occupy the disk.
const WRITTEN_MIN_BYTES: u64 = 1 << 20;
/// At most this much is reserved beyond the end. Larger steps were not any cheaper.
const STEP_MAX_BYTES: u64 = 4 << 20;
/// Nothing is reserved if a flush has fewer bytes to sync on average.
const FLUSHED_MIN_BYTES: u64 = 256 << 10;
/// A log without a write for this long frees its unused blocks.
const IDLE_MS: i64 = 60_000;

/// The reserved blocks of the active segment.
#[derive(Debug, Default)]
pub(super) struct BlockReservation {
    /// The end of the reserved blocks, as a position in the file. Exclusive.
    end: u64,
    /// Nothing is reserved before the segment grows beyond this position.
    next: u64,
    /// The segment's size at the last check, and the flushes since then.
    looked_at: u64,
    flush_count: u64,
    is_refused: bool,
}

impl BlockReservation {
    /// For a segment whose file system has refused: it is not asked again.
    pub(super) fn refused() -> Self {
        Self {
            is_refused: true,
            ..Self::default()
        }
    }

    pub(super) fn on_flush(&mut self) {
        self.flush_count += 1;
    }

    /// Whether flushes were large on average since the last call.
    fn look(&mut self, written_bytes: u64) -> bool {
        let bytes = written_bytes - std::mem::replace(&mut self.looked_at, written_bytes);
        bytes >= FLUSHED_MIN_BYTES * std::mem::take(&mut self.flush_count)
    }

    /// Whether all blocks up to this position in the file are reserved.
    pub(super) fn has(&self, end: u64) -> bool {
        end <= self.end
    }

    /// Reserves blocks if `size_bytes` more in the active segment would exceed the reserved ones.
    pub(super) fn reserve(
        &mut self,
        segment: &LogSegment,
        dir_state: &DirState,
        size_bytes: u64,
        segment_bytes_max: u64,
    ) {
        let written_bytes = segment.size_bytes();
        let Some(due) = self.due(written_bytes, size_bytes, segment_bytes_max) else {
            return;
        };
        self.next = due.end;
        let has_room = || dir_state.reserve_space(&**segment.disk(), due.end - due.start);
        if !self.look(written_bytes) || has_room().is_err() {
            return;
        }
        self.end = due.end;
        if let Err(error) = segment.reserve(&due) {
            tracing::debug!(
                dir = %segment.dir().display(),
                %error,
                "cannot preallocate disk space"
            );
            // Some blocks may have been reserved.
            self.give_back(segment);
            *self = Self::refused();
        }
    }

    /// Frees the reserved blocks that are not used.
    pub(super) fn give_back(&mut self, segment: &LogSegment) {
        if self.end <= segment.size_bytes() {
            return;
        }
        self.end = 0;
        self.next = 0;
        give_back(segment);
    }

    /// Frees them if the segment had no write for a minute.
    pub(super) fn give_back_if_idle(&mut self, segment: &LogSegment, now_ms: TimestampMs) {
        if now_ms.saturating_sub(segment.modified_ms()) >= IDLE_MS {
            self.give_back(segment);
        }
    }

    /// The range to reserve before `size_bytes` are written to a segment of `written_bytes`.
    fn due(
        &self,
        written_bytes: u64,
        size_bytes: u64,
        segment_bytes_max: u64,
    ) -> Option<Range<u64>> {
        let next_end = written_bytes + size_bytes;
        if self.is_refused || next_end <= self.next || written_bytes < WRITTEN_MIN_BYTES {
            return None;
        }
        let start = written_bytes.max(self.end);
        let step = written_bytes.min(STEP_MAX_BYTES);
        let end = (next_end + step).min(segment_bytes_max);
        (end > next_end).then_some(start..end)
    }
}

/// Frees the blocks that a killed process had reserved in its active segment. Their number is unknown, so this is done
/// for each segment that is large enough.
pub(super) fn give_back_after_crash(segment: &LogSegment) {
    if segment.size_bytes() >= WRITTEN_MIN_BYTES {
        give_back(segment);
    }
}

fn give_back(segment: &LogSegment) {
    if let Err(error) = segment.give_back() {
        tracing::debug!(
            dir = %segment.dir().display(),
            %error,
            "cannot release preallocated disk space"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn a_reservation_is_as_large_as_the_segment_and_at_most_four_mebibytes() {
        let none = BlockReservation::default();
        assert_eq!(none.due(MIB - 1, 100 * MIB, 1 << 30), None);
        assert_eq!(none.due(MIB, 100, 1 << 30), Some(MIB..2 * MIB + 100));
        assert_eq!(none.due(3 * MIB, 0, 1 << 30), Some(3 * MIB..6 * MIB));
        let some = BlockReservation {
            end: 50 * MIB,
            next: 50 * MIB,
            ..BlockReservation::default()
        };
        assert_eq!(some.due(49 * MIB, MIB, 1 << 30), None);
        assert_eq!(
            some.due(49 * MIB, MIB + 1, 1 << 30),
            Some(50 * MIB..54 * MIB + 1)
        );
        assert_eq!(some.due(60 * MIB, 0, 1 << 30), Some(60 * MIB..64 * MIB));
        assert_eq!(BlockReservation::refused().due(9 * MIB, MIB, 1 << 30), None);
    }

    #[test]
    fn blocks_are_reserved_only_if_recent_flushes_were_large() {
        let mut reservation = BlockReservation::default();
        assert!(reservation.look(MIB));
        (0..4).for_each(|_| reservation.on_flush());
        assert!(reservation.look(2 * MIB));
        (0..5).for_each(|_| reservation.on_flush());
        assert!(!reservation.look(3 * MIB));
        assert!(reservation.look(3 * MIB));
    }

    #[test]
    fn nothing_is_reserved_beyond_the_segments_end() {
        let none = BlockReservation::default();
        assert_eq!(none.due(9 * MIB, MIB, 11 * MIB), Some(9 * MIB..11 * MIB));
        assert_eq!(none.due(9 * MIB, 2 * MIB, 11 * MIB), None);
        // A single batch may be larger than the limit, if `segment.bytes` was lowered meanwhile.
        assert_eq!(none.due(9 * MIB, 3 * MIB, 11 * MIB), None);
    }
}
