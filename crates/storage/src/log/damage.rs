//! The offsets that a log lacks: those without a file, and those of damaged segments. They stay unknown until a
//! [repair](super::repair()) has restored them, or has closed them because their loss was accepted (ADR 40).
//!
//! A damaged segment stays in the log. Its intact batches are served, and reads fail at the damage.

use std::ops::Range;

use types::{LeaderEpoch, Offset};

use super::Log;
use super::truncate::find_cut;
use crate::error::{Error, ReadError};
use crate::integrity::{IntegrityState, LogIntegrity};
use crate::manifest::{LogManifest, SegmentEntry};
use crate::offset_ranges::OffsetRanges;
use crate::segment::LogSegment;

/// What a log knows of its damage, besides the marks of its segments. [`LogManifest`] describes the fields.
#[derive(Debug, Default)]
pub(super) struct LogDamageState {
    pub(super) lost: OffsetRanges,
    pub(super) accepted: OffsetRanges,
    pub(super) unreplayed_from: Option<Offset>,
    pub(super) is_end_unknown: bool,
    pub(super) accepted_loss_epoch: Option<LeaderEpoch>,
    /// The offsets that a truncation could not remove because of damage, and the log's latest epoch at that time.
    blocked_truncation: Option<Box<(Range<Offset>, LeaderEpoch)>>,
}

impl LogDamageState {
    pub(super) fn of(manifest: &LogManifest) -> Self {
        Self {
            lost: manifest.lost.clone(),
            accepted: manifest.accepted.clone(),
            unreplayed_from: manifest.state.unreplayed_from,
            is_end_unknown: manifest.state.is_end_unknown,
            accepted_loss_epoch: manifest.state.accepted_loss_epoch.map(LeaderEpoch),
            blocked_truncation: None,
        }
    }

    /// The producer state has not seen the batches from this offset on.
    pub(super) fn note_unreplayed(&mut self, from: Offset) {
        self.unreplayed_from = Some(
            self.unreplayed_from
                .map_or(from, |earlier| earlier.min(from)),
        );
    }

    /// Forgets the damage from `end` on, which was truncated.
    pub(super) fn truncate(&mut self, end: Offset) {
        self.lost.remove(end..Offset::MAX);
        self.accepted.remove(end..Offset::MAX);
        self.unreplayed_from = self.unreplayed_from.filter(|from| *from < end);
    }
}

impl Log {
    /// The state of the log, and the offsets that it lacks. Does not access the disk.
    #[must_use]
    pub fn integrity(&self) -> LogIntegrity {
        let missing = self.missing();
        let state = match self.state_without_segments() {
            IntegrityState::Complete if !missing.is_empty() => IntegrityState::Damaged,
            state => state,
        };
        LogIntegrity {
            state: if self.is_offline() {
                IntegrityState::Unavailable
            } else {
                state
            },
            missing,
        }
    }

    /// The state, except that a log which is only damaged or offline counts as complete. It costs nothing to compute.
    #[must_use]
    pub fn state_without_segments(&self) -> IntegrityState {
        if self.damage.is_end_unknown {
            IntegrityState::EndUnknown
        } else if self.damage.unreplayed_from.is_some() {
            IntegrityState::ProducersUnknown
        } else {
            IntegrityState::Complete
        }
    }

    pub(super) fn missing(&self) -> OffsetRanges {
        let mut missing = self.damage.lost.clone();
        for (index, segment) in self.segments.iter().enumerate() {
            if segment.damage.is_found() {
                missing.insert(segment.base_offset()..self.end_of(index));
            }
        }
        missing.remove(0..self.log_start_offset);
        missing
    }

    /// The missing offsets that no file has. A read would pass them as it passes a gap, so callers must check them.
    #[must_use]
    pub fn lost(&self) -> OffsetRanges {
        let mut lost = self.damage.lost.clone();
        lost.remove(0..self.log_start_offset);
        lost
    }

    /// Whether reads have found another damaged segment since the last call. The manifest then gets it within a round of
    /// housekeeping. Does not access the disk.
    #[must_use]
    pub fn take_unreported_damage(&mut self) -> bool {
        let mut is_new = false;
        for segment in self.segments.iter() {
            is_new |= segment.damage.take_unreported();
        }
        if is_new {
            self.note_chores();
        }
        is_new
    }

    /// Continues at `end`, because the leader cannot supply the records below it. They count as lost here too. Durable on return.
    ///
    /// # Errors
    /// If the disk returns an error.
    pub fn skip_damaged(&mut self, end: Offset) -> Result<(), Error> {
        self.check_online()?;
        let skipped = self.log_end_offset..end;
        if skipped.is_empty() {
            return Ok(());
        }
        let (former, mut epochs) = (self.epochs.clone(), self.epochs.clone());
        self.copy_leader_epochs(&mut epochs, LeaderEpoch(i32::MAX), end);
        self.create_folder()
            .map_err(|error| self.dir_state.on_error(error))?;
        // A start that finds the new segment needs the epochs before it.
        let mut description = self.describe();
        description.epochs = epochs.entries().to_vec();
        self.write_fence(&description)?;
        if let Err(error) = self.set_epochs(epochs).and_then(|()| self.roll(end)) {
            self.epochs = former;
            self.defer_epochs_file();
            return Err(self.dir_state.on_error(error));
        }
        self.damage.note_unreplayed(skipped.start);
        self.damage.lost.insert(skipped);
        self.flush()
    }

    /// Another replica has committed records beyond this log's end.
    pub fn mark_end_unknown(&mut self) {
        self.damage.is_end_unknown = true;
        self.note_chores();
    }

    /// The log has reached the end that its leader had, so it lacks nothing beyond its own end.
    pub fn confirm_end(&mut self) {
        if std::mem::take(&mut self.damage.is_end_unknown) {
            self.note_chores();
        }
    }

    /// The leader epoch of the last accepted loss that this log has been reconciled with.
    #[must_use]
    pub fn accepted_loss_epoch(&self) -> Option<LeaderEpoch> {
        self.damage.accepted_loss_epoch
    }

    /// The log is part of the history that began with the loss that was accepted in this epoch.
    pub fn on_reconciled(&mut self, accepted_loss_epoch: Option<LeaderEpoch>) {
        if accepted_loss_epoch > self.damage.accepted_loss_epoch {
            self.damage.accepted_loss_epoch = accepted_loss_epoch;
            self.note_chores();
        }
    }

    /// Gives up whatever the log lacks now, unless a repair finds it first. Does nothing for an epoch that the log knows.
    pub fn accept_loss(&mut self, epoch: LeaderEpoch) {
        if Some(epoch) > self.damage.accepted_loss_epoch {
            self.damage.accepted = self.missing();
            self.damage.is_end_unknown = false;
            self.on_reconciled(Some(epoch));
        }
    }

    /// Finds where to truncate. If damage prevents the truncation, it has to wait for a repair. Cutting before the damage
    /// instead would remove committed records from a replica that may be elected.
    pub(super) fn find_intact_cut(
        &mut self,
        segment: &LogSegment,
        offset: Offset,
    ) -> Result<SegmentEntry, Error> {
        let cut = find_cut(segment, offset).and_then(|cut| {
            let end = cut.end_offset;
            if cut.size_bytes == segment.size_bytes() && !segment.is_empty() {
                // The cut discards the segment's known end, which is all that can show a raised offset in its last batch.
                let last = self
                    .reader()
                    .for_repair()
                    .without_crc()
                    .read(end - 1, 1, end, false);
                if let Err(ReadError::Storage(error @ Error::Corrupt { .. })) = last {
                    return Err(error);
                }
            }
            Ok(cut)
        });
        self.damage.blocked_truncation = None;
        if let Err(Error::Corrupt { .. }) = &cut {
            segment.damage.mark_found();
            self.damage.blocked_truncation =
                Some(Box::new((offset..self.log_end_offset, self.latest_epoch())));
        }
        cut
    }

    /// The offset of the truncation that waits for a repair, unless the replica has led or appended since.
    pub(super) fn blocked_truncation(&self) -> Option<Offset> {
        let (offsets, epoch) = self.damage.blocked_truncation.as_deref()?;
        (offsets.end == self.log_end_offset && *epoch == self.latest_epoch())
            .then_some(offsets.start)
    }
}
