//! The progress of redrives in one partition of a dead-letter topic.
//!
//! The committed offset is that of the first unfinished dead letter, so a reader that ignores the metadata skips nothing.
//! The metadata lists the finished ranges above it:
//!
//! ```text
//! offset 10, "redrive1 3 10 2 5 1 4"    leader epoch 3; 10 finished, 2 unfinished, 5 finished, 1 unfinished, 4 finished
//! ```

use std::ops::Range;

use client::admin::NewOffset;
use types::Offset;

const FORMAT: &str = "redrive1 ";
/// A little less than the default of `offset.metadata.max.bytes`, because numbers can gain digits.
const METADATA_BYTES_MAX: usize = 4000;
/// What one more range adds to the metadata.
const RANGE_BYTES_MAX: usize = 24;

/// The finished dead letters of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RedriveProgress {
    /// Ascending, with gaps between them. The first begins at 0, and may be empty.
    finished: Vec<Range<Offset>>,
    /// The highest leader epoch of a dead letter that has been read.
    leader_epoch: i32,
}

impl RedriveProgress {
    /// All dead letters below the offset are finished, and no others.
    pub(super) fn at(offset: Offset) -> Self {
        Self {
            finished: std::iter::once(0..offset).collect(),
            leader_epoch: -1,
        }
    }

    /// `None` if the metadata is malformed or was written for another offset, as after a mirror has translated the offset.
    pub(super) fn decode(offset: Offset, metadata: &str) -> Option<Self> {
        let mut progress = Self::at(offset);
        let Some(numbers) = metadata.strip_prefix(FORMAT) else {
            return Some(progress);
        };
        let mut numbers = numbers.split(' ');
        progress.leader_epoch = numbers.next()?.parse().ok()?;
        let after = |offset: Offset, count: &str| offset.checked_add_unsigned(count.parse().ok()?);
        let mut end = after(0, numbers.next()?).filter(|end| *end == offset)?;
        while let Some(gap) = numbers.next() {
            let start = after(end, gap)?;
            end = after(start, numbers.next()?)?;
            progress.finish(start..end);
        }
        Some(progress)
    }

    pub(super) fn encode(&self) -> NewOffset {
        let mut encoded = NewOffset::from(self.start());
        if self.finished.len() > 1 {
            encoded.metadata = format!("{FORMAT}{} {}", self.leader_epoch, self.start());
            for (previous, range) in self.finished.iter().zip(&self.finished[1..]) {
                encoded.metadata += &format!(
                    " {} {}",
                    range.start - previous.end,
                    range.end - range.start
                );
            }
        }
        encoded
    }

    /// The offset of the first unfinished dead letter.
    pub(super) fn start(&self) -> Offset {
        self.finished.first().map_or(0, |range| range.end)
    }

    /// No dead letter from this offset on is finished.
    pub(super) fn end(&self) -> Offset {
        self.finished.last().map_or(0, |range| range.end)
    }

    pub(super) fn is_finished(&self, offset: Offset) -> bool {
        let index = self.finished.partition_point(|range| range.end <= offset);
        self.finished
            .get(index)
            .is_some_and(|range| range.contains(&offset))
    }

    /// How many more dead letters can be finished, wherever they are, before the metadata may become too long.
    pub(super) fn capacity(&self) -> usize {
        METADATA_BYTES_MAX.saturating_sub(self.encode().metadata.len()) / RANGE_BYTES_MAX
    }

    pub(super) fn finish(&mut self, mut span: Range<Offset>) {
        let first = self
            .finished
            .partition_point(|range| range.end < span.start);
        let end = self
            .finished
            .partition_point(|range| range.start <= span.end);
        for joined in self.finished.drain(first..end) {
            span = span.start.min(joined.start)..span.end.max(joined.end);
        }
        self.finished.insert(first, span);
    }

    /// Makes all dead letters from this offset on unfinished.
    pub(super) fn truncate(&mut self, end: Offset) {
        self.finished.retain_mut(|range| {
            range.end = range.end.min(end);
            range.start == 0 || range.start < range.end
        });
    }

    /// Must be called for each record that is read. One of a newer leader epoch is new even at a finished offset: the log has
    /// lost its tail, as in a restore.
    pub(super) fn on_read(&mut self, offset: Offset, leader_epoch: i32) {
        if offset >= self.start() && leader_epoch > self.leader_epoch {
            self.leader_epoch = leader_epoch;
            self.truncate(offset);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const METADATA: &str = "redrive1 3 10 2 5 1 4";

    #[test]
    fn the_committed_offset_never_passes_an_unfinished_dead_letter() {
        let mut progress = RedriveProgress::at(10);
        progress.on_read(10, 3);
        for span in [18..22, 12..13, 13..17] {
            progress.finish(span);
        }
        let encoded = progress.encode();
        assert_eq!((encoded.offset, &*encoded.metadata), (10, METADATA));
        assert_eq!(
            RedriveProgress::decode(10, METADATA),
            Some(progress.clone())
        );
        progress.finish(17..18);
        progress.finish(10..12);
        assert_eq!(progress.encode(), NewOffset::from(22));
    }

    #[test]
    fn finished_ranges_do_not_apply_to_another_log() {
        assert_eq!(RedriveProgress::decode(7, METADATA), None);
        assert_eq!(RedriveProgress::decode(10, "redrive1 3 10 -2 5"), None);
        let mut progress = RedriveProgress::decode(10, METADATA).expect("valid");
        progress.on_read(13, 3);
        progress.on_read(14, 4);
        assert_eq!(
            [9, 10, 13, 14, 18].map(|offset| progress.is_finished(offset)),
            [true, false, true, false, false]
        );
    }
}
