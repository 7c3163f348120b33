//! Segments in which a read has found damage.
//!
//! All offsets of such a segment count as [missing](Log::missing), until it is [repaired](super::repair()). Unlike a lost
//! file, it stays in the log: its intact batches are served, and reads fail at the damage instead of skipping it.

use std::ops::Range;

use types::Offset;

use super::Log;
use super::replay::replay;
use super::truncate::{CutPosition, find_cut};
use crate::files::names::LogFileKind;
use crate::producers::{ProducerExpiryFilter, ProducerStateManager};
use crate::segment::LogSegment;
use crate::{Error, ReadError};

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

    /// Finds where to truncate. If damage prevents the truncation, it has to wait for a repair. Cutting before the damage
    /// instead would remove committed records from a replica that may be elected.
    pub(super) fn find_intact_cut(
        &mut self,
        segment: &LogSegment,
        offset: Offset,
    ) -> Result<CutPosition, Error> {
        let cut = find_cut(segment, offset).and_then(|cut| {
            if cut.position == segment.size_bytes() && cut.position > 0 {
                // The cut discards the segment's known end, which is all that can show a raised offset in its last batch.
                let (reader, end) = (self.reader().for_repair().without_crc(), cut.end_offset);
                let last = reader.read(end - 1, 1, end, false);
                if let Err(ReadError::Storage(error @ Error::Corrupt { .. })) = last {
                    return Err(error);
                }
            }
            if self.is_damaged() {
                // The truncation replays these batches, and would take the log offline if that failed.
                let snapshot = self.snapshots.range(..=cut.end_offset).next_back();
                let offsets = snapshot.copied().unwrap_or(0)..cut.end_offset;
                replay(
                    &self.segments,
                    offsets,
                    &mut ProducerStateManager::default(),
                    &ProducerExpiryFilter::open_transactions(),
                    |_, _| {},
                )?;
            }
            Ok(cut)
        });
        self.missing.blocked_truncation = None;
        if let Err(Error::Corrupt { path, .. }) = &cut {
            let damaged = self
                .segments
                .iter()
                .filter(|segment| segment.path(LogFileKind::Log) == *path);
            damaged.for_each(|segment| segment.damage.mark_found());
            self.missing.blocked_truncation =
                Some(Box::new((offset..self.log_end_offset, self.latest_epoch())));
        }
        cut
    }

    /// The offset of the truncation that waits for a repair, unless the replica has led or appended since.
    pub(super) fn blocked_truncation(&self) -> Option<Offset> {
        let (offsets, epoch) = self.missing.blocked_truncation.as_deref()?;
        (offsets.end == self.log_end_offset && *epoch == self.latest_epoch())
            .then_some(offsets.start)
    }
}
