//! Finds the committed segments whose objects the bucket has lost, so that they are uploaded again while the disk has them.

use std::collections::BTreeSet;

use metadata::{RemoteObjectId, TieredState};
use types::TimestampMs;

use super::ArchiverInput;
use crate::{RemoteManifest, RemoteObject, RemoteSegment};

/// A partition is listed once in each such period of the wall clock, whichever broker leads.
const CHECK_PERIOD_MS: i64 = 24 * 60 * 60 * 1000;

#[derive(Clone, Debug, Default)]
pub(super) struct LostSegments {
    /// In the order of their offsets.
    segments: Vec<RemoteSegment>,
    /// Those of which the log has turned out to lack records.
    irreplaceable: BTreeSet<RemoteObjectId>,
    /// When the next listing is due.
    due_ms: Option<TimestampMs>,
}

impl LostSegments {
    /// Forgets the segments whose records were deleted.
    pub(super) fn observe(&mut self, state: &TieredState, now_ms: TimestampMs) {
        self.due_ms.get_or_insert_with(|| next_period(now_ms));
        self.segments
            .retain(|segment| !state.is_empty() && segment.end_offset > state.start_offset);
    }

    pub(super) fn is_check_due(&self, state: &TieredState, now_ms: TimestampMs) -> bool {
        !state.is_empty() && self.due_ms.is_some_and(|due_ms| due_ms <= now_ms)
    }

    pub(super) const fn check_at(&mut self, due_ms: TimestampMs) {
        self.due_ms = Some(due_ms);
    }

    /// A listing has failed, and is not repeated before `until_ms`.
    pub(super) fn postpone(&mut self, until_ms: TimestampMs) {
        self.due_ms = self.due_ms.max(Some(until_ms));
    }

    /// `objects` include those of earlier generations only if this `generation` owns them.
    pub(super) fn on_listed(
        &mut self,
        objects: &[RemoteObject],
        committed: &RemoteManifest,
        generation: i64,
        input: &ArchiverInput<'_>,
    ) {
        let listed: BTreeSet<_> = objects.iter().collect();
        let is_lost = |segment: &&RemoteSegment| {
            let has_log = segment.bytes == 0 || listed.contains(&segment.log());
            (input.owns_ancestors || segment.id.generation == generation)
                && !(has_log && listed.contains(&segment.index()))
        };
        self.segments = committed.segments.iter().filter(is_lost).copied().collect();
        self.due_ms = Some(if self.segments.is_empty() {
            next_period(input.now_ms)
        } else {
            // The operator may recover the objects.
            input.now_ms.saturating_add(input.policy.retention_check_ms)
        });
    }

    pub(super) fn on_committed(&mut self, committed: &RemoteManifest) {
        self.segments
            .retain(|lost| committed.segments_from(lost.base_offset).first() == Some(lost));
    }

    /// Whether `uploaded` has all records of the lost segment at its offsets. With fewer, consumers would skip the others.
    pub(super) fn accept_replacement(&mut self, uploaded: &RemoteSegment, has_gaps: bool) -> bool {
        let mut segments = self.segments.iter();
        let Some(lost) = segments.find(|lost| lost.base_offset == uploaded.base_offset) else {
            return false;
        };
        let is_complete = !has_gaps || uploaded.bytes == lost.bytes;
        if !is_complete {
            self.irreplaceable.insert(lost.id);
        }
        is_complete
    }

    pub(super) fn all(&self) -> &[RemoteSegment] {
        &self.segments
    }

    /// The first lost segment whose records are still on the disk.
    pub(super) fn first_local(
        &self,
        state: &TieredState,
        input: &ArchiverInput<'_>,
    ) -> Option<&RemoteSegment> {
        self.segments.iter().find(|lost| {
            input.log.start_offset <= lost.base_offset.max(state.start_offset)
                && !self.irreplaceable.contains(&lost.id)
        })
    }
}

const fn next_period(now_ms: TimestampMs) -> TimestampMs {
    (now_ms / CHECK_PERIOD_MS + 1).saturating_mul(CHECK_PERIOD_MS)
}
