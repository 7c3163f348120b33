//! Reads verified batches for a repair, from the log under repair or for another replica.

use std::ops::Range;

use bytes::Bytes;
use parking_lot::Mutex;
use protocol::records::split_batches;
use types::{LeaderEpoch, Offset};

use crate::{Error, Log, ReadError};

/// The batches that a repair needs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RepairRequest {
    /// The first offset.
    pub offset: Offset,
    /// The exclusive end, which is a batch boundary.
    pub end_offset: Offset,
    /// An epoch that reaches `end_offset` in the log under repair. Two logs with this epoch have the same history up to
    /// where it ends in either, so a replica that has diverged supplies nothing wrong.
    pub epoch: LeaderEpoch,
}

/// The response to a [`RepairRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepairPiece {
    /// All batches from the requested offset up to `next_offset`. Any gaps were left by compaction.
    Batches {
        /// About 1 MiB at most, or one larger batch.
        bytes: Bytes,
        /// Exclusive.
        next_offset: Offset,
    },
    /// The replica cannot supply the requested offset.
    Unavailable {
        /// The next offset that is worth a request.
        until: Offset,
    },
}

impl RepairPiece {
    /// The replica can supply no later offset either.
    pub const NOTHING: Self = Self::Unavailable { until: Offset::MAX };
}

impl Log {
    /// The request for the first of these offsets, which crosses no edge of a gap. `None` if the log was truncated.
    pub(super) fn repair_request(&self, offsets: Range<Offset>) -> Option<RepairRequest> {
        let offset = offsets.start;
        let (anchor, end) = match self.lost().into_iter().find(|gap| gap.end > offset) {
            // The log may not know the epochs that began in a gap.
            Some(gap) if gap.start <= offset => (gap.end.min(self.log_end_offset - 1), gap.end),
            later => (offset, later.map_or(offsets.end, |gap| gap.start)),
        };
        let epoch = self.epoch_at(anchor.max(self.log_start_offset));
        let end_offset = self.end_of_epoch(epoch)?.min(end).min(offsets.end);
        (offset < end_offset).then_some(RepairRequest {
            offset,
            end_offset,
            epoch,
        })
    }

    /// `None` if the log lacks the epoch. Records without an epoch end where the first epoch begins.
    fn end_of_epoch(&self, epoch: LeaderEpoch) -> Option<Offset> {
        let entries = self.epochs.entries();
        let next = entries.iter().find(|(other, _)| *other > epoch);
        let has_epoch = !epoch.is_known() || entries.iter().any(|(other, _)| *other == epoch);
        has_epoch.then(|| next.map_or(self.log_end_offset, |(_, start)| *start))
    }

    /// Whether the log is compacted, or was under an earlier `cleanup.policy`.
    pub(super) fn may_be_compacted(&self) -> bool {
        self.config.compact || self.clean_offset().is_some()
    }
}

/// Reads for the repair of another replica, whatever the role of this one. Damage that it finds counts as
/// [missing](Log::missing). Blocks for the disk, without the log's lock.
///
/// `None` if the log may have the records, but cannot be read now.
pub fn read_for_repair(log: &Mutex<Log>, request: RepairRequest) -> Option<RepairPiece> {
    read(log, request, false).filter(|_| !log.lock().is_offline())
}

/// Reads what the log under repair still has. Unlike another replica, it may pass on a gap that it cannot explain.
pub(super) fn read_own(log: &Mutex<Log>, request: RepairRequest) -> RepairPiece {
    read(log, request, true).unwrap_or(RepairPiece::NOTHING)
}

fn read(log: &Mutex<Log>, request: RepairRequest, is_own: bool) -> Option<RepairPiece> {
    let (log, offset) = (log.lock(), request.offset);
    let end = (log.end_of_epoch(request.epoch)).map_or(offset, |end| end.min(request.end_offset));
    if log.is_offline() || offset >= end {
        return Some(RepairPiece::NOTHING);
    }
    let start = log
        .first_base_offset()
        .max(if is_own { 0 } else { log.log_start_offset });
    if offset < start {
        return Some(RepairPiece::Unavailable { until: start });
    }
    let index = log.segment_of(offset);
    let (segment, segment_end) = (log.segments.get(index).cloned()?, log.end_of(index));
    let (reader, epochs) = (log.reader().for_repair(), log.epochs.clone());
    let (lost, is_compacted) = (log.lost(), log.may_be_compacted());
    drop(log);

    let was_damaged = segment.damage.is_found();
    let bytes = match reader.read_verified(offset, &epochs) {
        Ok((_, bytes)) => bytes,
        Err(_) if is_own => return Some(RepairPiece::Unavailable { until: segment_end }),
        Err(ReadError::Storage(Error::Corrupt { .. } | Error::Invalid(_))) => {
            // Each read beyond the end of a truncated file would scan all of it.
            let file_end = match segment.check_end(segment_end) {
                Err(ReadError::Storage(Error::Corrupt { offset, .. })) => offset,
                _ => segment_end,
            };
            let is_readable = |offset| reader.read_verified(offset, &epochs).is_ok();
            let until = end_of_damage(offset..file_end, is_readable).unwrap_or(segment_end);
            return Some(RepairPiece::Unavailable { until });
        }
        Err(error) => {
            // A disk may fail only once.
            let is_damaged =
                was_damaged && matches!(error, ReadError::Storage(cause) if cause.is_media_error());
            return (is_damaged || lost.iter().any(|gap| gap.contains(&offset)))
                .then_some(RepairPiece::Unavailable { until: segment_end });
        }
    };
    // A damaged length makes a search skip batches. So a gap counts only if the batch before it is intact.
    let follows_intact_batch = || {
        !segment.damage.is_found()
            || offset == segment.base_offset()
            || reader
                .read(offset - 1, 1, offset, true)
                .is_ok_and(|before| !before.bytes.is_empty())
    };
    let is_empty = |gap: Range<Offset>| {
        lost.iter()
            .all(|lost| lost.end <= gap.start || gap.end <= lost.start)
            && (gap.start > offset || follows_intact_batch())
    };
    let (mut length, mut next_offset, mut until) = (0, offset, segment_end);
    // Nothing distinguishes a gap between two segments from a file that was lost unnoticed.
    if bytes.is_empty() && is_own && is_empty(offset..segment_end.min(end)) {
        next_offset = segment_end.min(end);
    }
    for batch in split_batches(bytes.clone()).map_while(Result::ok) {
        let gap = next_offset..batch.header.base_offset.min(end);
        if !gap.is_empty() {
            let is_explained = is_own || is_compacted || batch.header.record_count == 0;
            if !is_explained || !is_empty(gap.clone()) {
                until = gap.end;
                break;
            }
            next_offset = gap.end;
        }
        if batch.header.next_offset() > end {
            break;
        }
        length += batch.bytes.len();
        next_offset = batch.header.next_offset();
    }
    Some(if next_offset > offset {
        RepairPiece::Batches {
            bytes: bytes.slice(..length),
            next_offset,
        }
    } else {
        RepairPiece::Unavailable { until }
    })
}

/// The offset at which reads succeed again after failing at the first of `offsets`. The search takes
/// growing steps, because the rest of the segment may be unreadable. So it can miss batches between two damaged ones.
fn end_of_damage(offsets: Range<Offset>, is_readable: impl Fn(Offset) -> bool) -> Option<Offset> {
    let (mut damaged, mut readable) = (offsets.start, offsets.end);
    while damaged + 1 < readable {
        let probe = damaged + (damaged - offsets.start + 1).min((readable - damaged) / 2);
        if is_readable(probe) {
            readable = probe;
        } else {
            damaged = probe;
        }
    }
    (readable < offsets.end).then_some(readable)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn the_end_of_damage_is_found_with_few_reads() {
        for end in [11, 12, 13, 500, 999_999, 1_000_000] {
            let read_count = Cell::new(0);
            let found = end_of_damage(10..1_000_000, |offset| {
                read_count.set(read_count.get() + 1);
                offset >= end
            });
            assert_eq!(found, (end < 1_000_000).then_some(end));
            assert!(read_count.get() <= 40);
        }
        assert_eq!(end_of_damage(10..10, |_| true), None);
    }
}
