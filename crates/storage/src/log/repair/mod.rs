//! Rebuilds damaged and lost segments, one at a time, from their own intact batches and those of other replicas.
//!
//! ```text
//!  this replica   [ 0 1 ✗ 3 4 ]          old segment, in use until the swap
//!  another one    [ ✗ 1 2 ][ 3 4 5 ]
//!  result         [ 0 1 2 3 4 ]          written beside the log, and swapped in like a compacted segment
//! ```
//!
//! The log's end never moves, so a repair needs nothing from replication. Truncation and retention cancel it.

mod installation;
mod lost_markers;
mod producers;
mod rebuilt_segment;
mod source;

use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;
use types::Offset;

use self::rebuilt_segment::RebuiltSegment;
use self::source::read_own;
pub use self::source::{RepairPiece, RepairRequest, read_for_repair};
use super::{CleaningReservation, Log, SegmentGroup};
use crate::cleaner_throttler::CleaningAborted;
use crate::segment::LogSegment;
use crate::{Error, free_space};

/// What a repair needs from the broker.
pub trait RepairContext {
    /// The result of [`read_for_repair`] on a replica that has the batches, or else the lowest `until` of all replicas.
    fn fetch(&mut self, request: RepairRequest) -> RepairPiece;

    /// Whether the repair has to end early.
    fn is_stopped(&self) -> bool;
}

/// Repairs as many of the [missing](Log::integrity) offsets as the replicas can supply, and closes those whose loss is accepted. Blocks for the disk and for them. A repeated call
/// costs little while they cannot supply the rest.
///
/// # Errors
/// The first error of any segment. That segment is as it was, and the others have been tried.
pub fn repair(log: &Mutex<Log>, context: &mut dyn RepairContext) -> Result<(), CleaningAborted> {
    let mut repair = Repair { log, context };
    let (mut offset, mut result) = (0, Ok(()));
    loop {
        let Some((start, target)) = log.lock().next_repair_target(offset) else {
            break;
        };
        offset = match repair.try_target(start, &target) {
            Ok(next) => next,
            Err(error) => {
                result = result.and(Err(error));
                target.end_offset
            }
        };
    }
    result.and_then(|()| producers::replay_restored(log, context))
}

struct Repair<'a> {
    log: &'a Mutex<Log>,
    context: &'a mut dyn RepairContext,
}

impl Repair<'_> {
    /// `start` is the first missing offset to try. Returns a later one at which to continue.
    fn try_target(
        &mut self,
        start: Offset,
        target: &SegmentGroup,
    ) -> Result<Offset, CleaningAborted> {
        // Nothing is written unless the decisive batch is available.
        let damaged = target.segments.first().filter(|old| old.damage.is_found());
        let decisive = damaged.map_or(Some(start), |old| {
            let blocked_at = old.damage.blocked_at();
            blocked_at.filter(|offset| !self.log.lock().is_dispensable(*offset))
        });
        if let Some(offset) = decisive.filter(|offset| {
            self.log
                .lock()
                .damage
                .accepted
                .containing(*offset)
                .is_none()
        }) && let (RepairPiece::Unavailable { until }, _) =
            self.read(offset..target.end_offset)?
        {
            return Ok(damaged.map_or(until, |_| target.end_offset));
        }
        let target = self.log.lock().begin_repair(start)?;
        let _reservation = CleaningReservation::new(self.log);
        self.rebuild(target)
    }

    fn rebuild(&mut self, target: SegmentGroup) -> Result<Offset, CleaningAborted> {
        let (mut offset, end) = (target.base_offset, target.end_offset);
        let old = target.segments.first().cloned();
        let mut rebuilt = RebuiltSegment::new(self.log, target);
        while offset < end && !rebuilt.is_full() {
            let until = match self.read(offset..end)? {
                (RepairPiece::Batches { bytes, next_offset }, is_fetched) => {
                    rebuilt.append(offset..next_offset, bytes, is_fetched)?;
                    offset = next_offset;
                    continue;
                }
                (RepairPiece::Unavailable { until }, _) => until,
            };
            let accepted = self.log.lock().damage.accepted.containing(offset);
            if let Some(accepted) = accepted {
                let until = until.min(accepted.end);
                rebuilt.give_up(offset..until)?;
                offset = until;
                continue;
            }
            let Some(old) = &old else {
                break;
            };
            let log = self.log.lock();
            if log.lost().containing(offset).is_some() {
                offset = until;
            } else if !log.is_dispensable(offset) {
                old.damage.set_blocked_at(offset);
                return Ok(end);
            } else if offset < log.log_start_offset {
                offset = log.log_start_offset;
            } else {
                rebuilt.abandoned = Some(offset..end);
                offset = end;
            }
        }

        rebuilt.install()?;
        Ok(offset)
    }

    /// The next piece, and whether it is from another replica. It ends within `offsets`, after their start.
    fn read(&mut self, offsets: Range<Offset>) -> Result<(RepairPiece, bool), CleaningAborted> {
        if self.context.is_stopped() {
            return Err(CleaningAborted::Asked);
        }
        let request = self
            .log
            .lock()
            .repair_request(offsets.clone())
            .ok_or(CleaningAborted::Changed)?;
        let own_until = match read_own(self.log, request).ok_or(CleaningAborted::Changed)? {
            RepairPiece::Unavailable { until } => until,
            batches @ RepairPiece::Batches { .. } => return Ok((batches, false)),
        };
        let piece = match self.fetch(request, offsets.end) {
            // Some replicas may not have been asked.
            RepairPiece::Unavailable { .. } if self.context.is_stopped() => {
                return Err(CleaningAborted::Asked);
            }
            RepairPiece::Unavailable { until } => RepairPiece::Unavailable {
                until: until
                    .min(own_until)
                    .clamp(request.offset + 1, request.end_offset),
            },
            RepairPiece::Batches { next_offset, .. }
                if next_offset <= request.offset || next_offset > request.end_offset =>
            {
                let reason = format!("the response to {request:?} ends at offset {next_offset}");
                return Err(Error::Invalid(reason).into());
            }
            batches @ RepairPiece::Batches { .. } => batches,
        };
        Ok((piece, true))
    }

    /// A checkpoint that was rebuilt from truncated segments lacks epochs. So the epoch at the segment's end is tried first,
    /// and the next one last. Other replicas may not have those, because they can be uncommitted.
    fn fetch(&mut self, request: RepairRequest, segment_end: Offset) -> RepairPiece {
        let log = self.log.lock();
        let at_end = log.epoch_at(segment_end).max(request.epoch);
        let mut epochs = vec![at_end, request.epoch];
        let known = log.epochs().iter().map(|(epoch, _)| *epoch);
        epochs.extend(known.filter(|epoch| *epoch > at_end).take(1));
        epochs.dedup();
        let mut requests: Vec<_> = epochs
            .into_iter()
            .map(|epoch| RepairRequest { epoch, ..request })
            .collect();
        // Before records are given up, a replica that lacks the later epochs is asked for those of the first one.
        let first = log.epoch_at(request.offset);
        if first < request.epoch
            && log.damage.accepted.containing(request.offset).is_some()
            && let Some(end) = log.end_of_epoch(first).filter(|end| *end > request.offset)
        {
            requests.push(RepairRequest {
                epoch: first,
                end_offset: end.min(request.end_offset),
                ..request
            });
        }
        drop(log);
        let mut lowest = Offset::MAX;
        for request in requests {
            match self.context.fetch(request) {
                RepairPiece::Unavailable { until } => lowest = lowest.min(until),
                batches @ RepairPiece::Batches { .. } => return batches,
            }
        }
        RepairPiece::Unavailable { until: lowest }
    }
}

impl Log {
    /// Whether [`repair`] has work. Does not access the disk.
    #[must_use]
    pub fn wants_repair(&self) -> bool {
        !self.missing().is_empty() || self.damage.unreplayed_from.is_some()
    }

    /// The first missing offset from `from` on, and the segment that contains it. The group has no segment if the offset
    /// lies between two files.
    fn next_repair_target(&self, from: Offset) -> Option<(Offset, SegmentGroup)> {
        let missing = self.missing().first_from(from)?;
        let start = missing.start.max(from);
        let next_index = self
            .segments
            .partition_point(|segment| segment.base_offset() <= start);
        let next_base =
            (self.segments.get(next_index)).map_or(self.log_end_offset, |next| next.base_offset());
        // Lost offsets behind a segment's last batch get a segment of their own.
        let is_lost = |offset| self.damage.lost.containing(offset).is_some();
        let end_before_lost = |old: &LogSegment| old.known_end().filter(|end| is_lost(*end));
        let old = self.segments[..next_index]
            .last()
            .filter(|old| end_before_lost(old).is_none_or(|end| end > start));
        let end_offset = old
            .and_then(|old| end_before_lost(old))
            .unwrap_or(next_base);
        let target = SegmentGroup {
            segments: old.map(Arc::clone).into_iter().collect(),
            base_offset: old.map_or(start, |old| old.base_offset()),
            end_offset: old.map_or(end_offset.min(missing.end), |_| end_offset),
        };
        (start < target.end_offset && !self.is_offline()).then_some((start, target))
    }

    /// Closes the segment with this missing offset, and keeps the cleaner away until [`end_cleaning`](Self::end_cleaning).
    fn begin_repair(&mut self, start: Offset) -> Result<SegmentGroup, CleaningAborted> {
        let (_, target) = self
            .next_repair_target(start)
            .ok_or(CleaningAborted::Changed)?;
        let size_bytes = target.segments.first().map_or(0, |old| old.size_bytes());
        free_space::check_for_move(&**self.disk(), &self.dir, size_bytes)?;
        if target.end_offset > self.active_segment().base_offset() {
            self.roll(self.log_end_offset)
                .map_err(|error| self.dir_state.on_error(error))?;
        }
        if !self.reserve_cleaning() {
            return Err(CleaningAborted::Changed);
        }
        self.dir_state.request_checkpoint();
        // The source may still have values that this log has compacted away. Their tombstones must outlive them.
        self.lower_clean_offset(target.base_offset);
        Ok(target)
    }

    /// Whether the record at `offset` was deleted, or is about to be truncated. A tiered log may lower its start again.
    fn is_dispensable(&self, offset: Offset) -> bool {
        (offset < self.log_start_offset && !self.config.is_tiered)
            || self.blocked_truncation().is_some_and(|cut| cut <= offset)
    }
}
