//! Segments in which a read has found damage.
//!
//! All offsets of such a segment count as [missing](Log::missing), so that it is copied again as a whole. Unlike a lost
//! file, it stays in the log: its intact batches are served, and reads fail at the damage instead of skipping it.

use std::ops::Range;

use types::Offset;

use super::Log;

impl Log {
    /// The offsets of the damaged segments, ascending. They may begin below the log start offset.
    pub(super) fn damaged(&self) -> impl Iterator<Item = Range<Offset>> {
        let bases = self.segments.iter().map(|segment| segment.base_offset());
        let ends = bases.skip(1).chain([self.log_end_offset]);
        let segments = self.segments.iter().zip(ends);
        segments
            .filter(|(segment, end)| segment.damage.is_found() && *end > self.log_start_offset)
            .map(|(segment, end)| segment.base_offset()..end)
    }

    /// Whether reads have found a damaged segment. Does not access the disk.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.damaged().next().is_some()
    }

    /// Whether reads have found another damaged segment since the last call. Does not access the disk.
    #[must_use]
    pub fn take_unreported_damage(&self) -> bool {
        let mut is_new = false;
        for segment in self.segments.iter() {
            is_new |= segment.damage.take_unreported();
        }
        is_new
    }

    /// Where to truncate in order to copy the records from `offset` on again. A damaged segment is removed as a whole,
    /// because its batch boundaries are unreliable.
    #[must_use]
    pub fn repair_offset(&self, offset: Offset) -> Offset {
        let damaged = self.damaged().find(|range| range.contains(&offset));
        damaged.map_or(offset, |range| range.start)
    }
}
