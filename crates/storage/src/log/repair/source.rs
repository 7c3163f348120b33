//! Reads verified batches for a repair, from the log under repair or for another replica.

use std::ops::Range;

use bytes::Bytes;
use parking_lot::Mutex;
use protocol::records::split_batches;
use types::{LeaderEpoch, Offset};

use crate::segment::survey::SurveyedPiece;
use crate::{Error, Log};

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
        let (anchor, end) = match self.lost().first_from(offset) {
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
    pub(super) fn end_of_epoch(&self, epoch: LeaderEpoch) -> Option<Offset> {
        let entries = self.epochs.entries();
        let next = entries.iter().find(|(other, _)| *other > epoch);
        let has_epoch = !epoch.is_known() || entries.iter().any(|(other, _)| *other == epoch);
        has_epoch.then(|| next.map_or(self.log_end_offset, |(_, start)| *start))
    }

    /// Whether the log is compacted, or was under an earlier `cleanup.policy`.
    pub(in crate::log) fn may_be_compacted(&self) -> bool {
        self.config.compact || self.clean_offset().is_some()
    }
}

/// Reads for the repair of another replica, whatever the role of this one. Damage that it finds counts as
/// [missing](Log::integrity). Blocks for the disk, without the log's lock.
///
/// `None` if the log may have the records, but cannot be read now.
pub fn read_for_repair(log: &Mutex<Log>, request: RepairRequest) -> Option<RepairPiece> {
    read(log, request, false).filter(|_| !log.lock().is_offline())
}

/// Reads what the log under repair still has, including the deleted records in its first segment.
pub(super) fn read_own(log: &Mutex<Log>, request: RepairRequest) -> Option<RepairPiece> {
    read(log, request, true)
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
    let next_lost = log
        .damage
        .lost
        .first_from(offset)
        .unwrap_or(Offset::MAX..Offset::MAX);
    if offset < start || next_lost.start <= offset {
        return Some(RepairPiece::Unavailable {
            until: if offset < start { start } else { next_lost.end },
        });
    }
    let index = log.segment_of(offset);
    let (segment, segment_end) = (log.segments.get(index).cloned()?, log.end_of(index));
    let (reader, epochs) = (log.reader().for_repair(), log.epochs.clone());
    let accepts_doubt = is_own && log.damage.accepted.containing(offset).is_some();
    drop(log);
    let end = end.min(segment_end).min(next_lost.start);
    if !segment.damage.is_found() {
        match reader.read_verified(offset) {
            Ok((_, bytes)) if bytes.is_empty() => {
                return Some(RepairPiece::Batches {
                    bytes,
                    next_offset: end,
                });
            }
            Ok((_, bytes)) => return Some(batches_within(bytes, offset, end)),
            Err(_) if segment.damage.is_found() => {}
            Err(_) => return None,
        }
    }
    match segment.check_headers() {
        Err(Error::Corrupt { .. }) if accepts_doubt => {}
        Err(Error::Corrupt { .. }) => return Some(RepairPiece::Unavailable { until: segment_end }),
        checked => checked.ok()?,
    }
    if segment
        .known_end()
        .is_some_and(|known_end| known_end <= offset)
    {
        return Some(RepairPiece::Batches {
            bytes: Bytes::new(),
            next_offset: end,
        });
    }
    let piece = segment
        .read_intact(offset, segment_end, &epochs)
        .ok()
        .filter(|_| !segment.is_changed())?;
    Some(match piece {
        SurveyedPiece::Batches(bytes) => batches_within(bytes, offset, end),
        SurveyedPiece::Unreadable { until } => RepairPiece::Unavailable { until },
    })
}

/// The piece from `offset` up to `end` at most, from batches that cover all offsets from `offset` to their end.
fn batches_within(bytes: Bytes, offset: Offset, end: Offset) -> RepairPiece {
    let (mut length, mut next_offset) = (0, offset);
    for batch in split_batches(bytes.clone()).map_while(Result::ok) {
        next_offset = next_offset.max(batch.header.base_offset.min(end));
        if batch.header.next_offset() > end {
            break;
        }
        length += batch.bytes.len();
        next_offset = batch.header.next_offset();
    }
    if next_offset > offset {
        RepairPiece::Batches {
            bytes: bytes.slice(..length),
            next_offset,
        }
    } else {
        RepairPiece::Unavailable { until: end }
    }
}
