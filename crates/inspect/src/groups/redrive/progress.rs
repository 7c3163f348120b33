//! The progress of redrives in one partition of a dead-letter topic.
//!
//! The committed offset is that of the first unfinished dead letter, so a reader that ignores the metadata skips nothing.
//! The metadata lists the finished ranges above it:
//!
//! ```text
//! offset 10, "redrive1 3 10 2 5 1 4"    leader epoch 3; 10 finished, 2 unfinished, 5 finished, 1 unfinished, 4 finished
//! ```
//!
//! While a batch is being sent, the metadata ends with its description:
//!
//! ```text
//! ";77 2 500 10 1 6"    producer ID 77, epoch 2; at source offset 500 or later; the dead letters at offsets 10, 11 and 17
//! ```

use std::ops::Range;

use client::admin::NewOffset;
use types::{Offset, ProducerIdAndEpoch};

const FORMAT: &str = "redrive1 ";
/// A little less than the default of `offset.metadata.max.bytes`, because numbers can gain digits, and a pending
/// batch has a header.
const METADATA_BYTES_MAX: usize = 3900;
/// What one more range, or one more dead letter of a pending batch, adds to the metadata.
const RANGE_BYTES_MAX: usize = 24;

/// The finished dead letters of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RedriveProgress {
    /// Ascending, with gaps between them. The first begins at 0, and may be empty.
    finished: Vec<Range<Offset>>,
    /// The highest leader epoch of a dead letter that has been read.
    leader_epoch: i32,
    pub(super) pending: Option<PendingRedrive>,
}

/// A batch that may or may not have been written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PendingRedrive {
    /// No other batch has this ID and epoch.
    pub(super) producer: ProducerIdAndEpoch,
    /// The end of the source partition at some time before the batch was sent.
    pub(super) source_end: Offset,
    /// The offsets of its dead letters, ascending.
    pub(super) offsets: Vec<Offset>,
}

impl PendingRedrive {
    fn decode(text: &str) -> Option<Self> {
        let mut numbers = text.split(' ');
        let mut pending = Self {
            producer: ProducerIdAndEpoch::new(
                numbers.next()?.parse().ok()?,
                numbers.next()?.parse().ok()?,
            ),
            source_end: numbers.next()?.parse().ok()?,
            offsets: Vec::new(),
        };
        let mut offset: Offset = 0;
        for delta in numbers {
            offset = offset.checked_add_unsigned(delta.parse().ok()?)?;
            pending.offsets.push(offset);
        }
        Some(pending)
    }

    fn encode(&self) -> String {
        let mut text = format!(
            ";{} {} {}",
            self.producer.id.0, self.producer.epoch.0, self.source_end
        );
        let mut previous = 0;
        for offset in &self.offsets {
            text += &format!(" {}", offset - previous);
            previous = *offset;
        }
        text
    }

    fn end(&self) -> Offset {
        self.offsets.last().map_or(0, |last| last.saturating_add(1))
    }
}

impl RedriveProgress {
    /// All dead letters below the offset are finished, and no others.
    pub(super) fn at(offset: Offset) -> Self {
        Self {
            finished: std::iter::once(0..offset).collect(),
            leader_epoch: -1,
            pending: None,
        }
    }

    /// `None` if the metadata is malformed or was written for another offset, as after a mirror has translated the offset.
    pub(super) fn decode(offset: Offset, metadata: &str) -> Option<Self> {
        let mut progress = Self::at(offset);
        let Some(mut numbers) = metadata.strip_prefix(FORMAT) else {
            return Some(progress);
        };
        if let Some((finished, pending)) = numbers.split_once(';') {
            progress.pending = Some(PendingRedrive::decode(pending)?);
            numbers = finished;
        }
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
        if self.finished.len() > 1 || self.pending.is_some() {
            encoded.metadata = format!("{FORMAT}{} {}", self.leader_epoch, self.start());
            for (previous, range) in self.finished.iter().zip(&self.finished[1..]) {
                encoded.metadata += &format!(
                    " {} {}",
                    range.start - previous.end,
                    range.end - range.start
                );
            }
            encoded
                .metadata
                .extend(self.pending.as_ref().map(PendingRedrive::encode));
        }
        encoded
    }

    /// The offset of the first unfinished dead letter.
    pub(super) fn start(&self) -> Offset {
        self.finished.first().map_or(0, |range| range.end)
    }

    /// No dead letter from this offset on is finished or pending.
    pub(super) fn end(&self) -> Offset {
        let finished_end = self.finished.last().map_or(0, |range| range.end);
        finished_end.max(self.pending.as_ref().map_or(0, PendingRedrive::end))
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
        self.pending.take_if(|pending| pending.end() > end);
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
    fn a_pending_batch_is_kept_until_its_dead_letters_are_replaced() {
        let metadata = "redrive1 3 10;77 2 500 10 1 6";
        let mut progress = RedriveProgress::decode(10, metadata).expect("valid");
        assert_eq!(
            (progress.end(), &*progress.encode().metadata),
            (18, metadata)
        );
        progress.on_read(17, 4);
        assert_eq!(progress.encode(), NewOffset::from(10));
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
