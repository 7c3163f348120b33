//! The transactions that hold back the last stable offset: open ones, and those whose marker is not replicated yet.
//!
//! ```text
//!  offset   10   11   12       13   14       15
//!           A    B    A ends   C    C ends   B ends
//!  ended    (first 10, marker 12)  (first 11, marker 15)      C ended while B, which is older, was open
//! ```

use std::collections::{BTreeMap, VecDeque};

use types::{Offset, TimestampMs};

/// A transaction that was the oldest open one when it ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Ended {
    first_offset: Offset,
    marker_offset: Offset,
}

/// The transactions that hold back a log's last stable offset.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct UnstableTransactions {
    /// When each open transaction began, by first offset.
    open: BTreeMap<Offset, TimestampMs>,
    /// Ascending in both offsets. It has at most one entry for each marker above the high watermark.
    ended: VecDeque<Ended>,
}

impl UnstableTransactions {
    pub(super) fn on_begin(&mut self, first_offset: Offset, began_ms: TimestampMs) {
        self.open.insert(first_offset, began_ms);
    }

    /// Returns the last stable offset as it will be when the high watermark has just passed this marker.
    pub(super) fn on_end(&mut self, first_offset: Offset, marker_offset: Offset) -> Offset {
        self.open.remove(&first_offset);
        let oldest = self.first_open_offset();
        if oldest.is_none_or(|oldest| first_offset < oldest) {
            self.ended.push_back(Ended {
                first_offset,
                marker_offset,
            });
        }
        oldest.unwrap_or(marker_offset.saturating_add(1))
    }

    pub(super) fn first_open_offset(&self) -> Option<Offset> {
        self.open.first_key_value().map(|(offset, _)| *offset)
    }

    pub(super) fn oldest_began_ms(&self) -> Option<TimestampMs> {
        self.open.first_key_value().map(|(_, began_ms)| *began_ms)
    }

    pub(super) fn first_offset(&self, high_watermark: Offset) -> Option<Offset> {
        let decided = self
            .ended
            .partition_point(|it| it.marker_offset < high_watermark);
        let undecided = self.ended.get(decided).map(|it| it.first_offset);
        undecided.or_else(|| self.first_open_offset())
    }

    pub(super) fn on_high_watermark(&mut self, high_watermark: Offset) {
        while (self.ended.front()).is_some_and(|it| it.marker_offset < high_watermark) {
            self.ended.pop_front();
        }
    }

    pub(super) fn recall(&mut self, other: &Self, end: Offset) {
        self.on_high_watermark(end);
        for ended in other.ended.iter().rev().filter(|it| it.marker_offset < end) {
            self.ended.push_front(*ended);
        }
    }

    /// Frees the memory that a replay or a stalled high watermark has taken.
    pub(super) fn shrink(&mut self) {
        self.ended.shrink_to_fit();
    }

    #[cfg(test)]
    pub(super) fn ended_count(&self) -> usize {
        self.ended.len()
    }
}
