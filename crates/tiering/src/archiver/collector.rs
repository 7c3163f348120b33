//! Finds the objects that may be deleted.
//!
//! An object is garbage if a committed manifest has a greater ID and does not name it. Every later manifest derives from
//! that one and adds only greater IDs, so this holds even if the leader has been deposed since.

use std::collections::BTreeMap;

use metadata::TieredState;
use types::TimestampMs;

use super::{ArchiverAction, ArchiverInput};
use crate::{RemoteManifest, RemoteObject, RemoteSegment};

/// S3's limit for one request.
const DELETED_AT_ONCE_MAX: usize = 1000;

/// The search by listing for objects that former leaders and failed uploads have left.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Sweep {
    /// It follows this leader's first commit, if there is one.
    #[default]
    AfterFirstCommit,
    /// Objects were abandoned, and become garbage with the next commit.
    NeedsCommit,
    Due(TimestampMs),
    Done,
}

#[derive(Clone, Debug, Default)]
pub(super) struct GarbageCollector {
    /// Each object with the time from which it may be deleted.
    garbage: BTreeMap<RemoteObject, TimestampMs>,
    sweep: Sweep,
    postponed_until_ms: TimestampMs,
    owns_ancestors: Option<bool>,
}

impl GarbageCollector {
    pub(super) fn observe(&mut self, input: &ArchiverInput<'_>) {
        let before = self.owns_ancestors.replace(input.owns_ancestors);
        if input.owns_ancestors && before == Some(false) {
            self.on_abandoned();
        }
    }

    pub(super) fn next_action(&self, now_ms: TimestampMs) -> Option<ArchiverAction> {
        if now_ms < self.postponed_until_ms {
            return None;
        }
        let due = self.garbage.iter().filter(|(_, due_ms)| **due_ms <= now_ms);
        let due: Vec<_> = due
            .map(|(object, _)| *object)
            .take(DELETED_AT_ONCE_MAX)
            .collect();
        if !due.is_empty() {
            return Some(ArchiverAction::Delete(due));
        }
        self.is_sweep_due(now_ms).then_some(ArchiverAction::List)
    }

    const fn is_sweep_due(&self, now_ms: TimestampMs) -> bool {
        matches!(self.sweep, Sweep::Due(due_ms) if due_ms <= now_ms)
    }

    /// Whether a manifest has to be committed even if there is nothing to upload.
    pub(super) fn needs_manifest(&self, state: &TieredState) -> bool {
        self.sweep == Sweep::NeedsCommit
            || (self.sweep == Sweep::AfterFirstCommit && state.needs_cleanup)
    }

    pub(super) fn is_done(&self) -> bool {
        self.sweep == Sweep::Done && self.garbage.is_empty()
    }

    pub(super) fn on_abandoned(&mut self) {
        self.sweep = Sweep::NeedsCommit;
    }

    /// Deletes a complete segment that no manifest will name.
    pub(super) fn discard(&mut self, segment: &RemoteSegment, now_ms: TimestampMs) {
        self.garbage
            .extend([(segment.log(), now_ms), (segment.index(), now_ms)]);
    }

    pub(super) fn on_committed(
        &mut self,
        former: Option<&RemoteManifest>,
        committed: &RemoteManifest,
        input: &ArchiverInput<'_>,
    ) {
        let due_ms = input.now_ms.saturating_add(input.policy.delete_delay_ms);
        let candidates = former.into_iter().flat_map(RemoteManifest::objects);
        self.collect(candidates, committed, due_ms);
        if matches!(self.sweep, Sweep::AfterFirstCommit | Sweep::NeedsCommit) {
            self.sweep = Sweep::Due(due_ms);
        }
    }

    pub(super) fn on_listed(
        &mut self,
        objects: &[RemoteObject],
        committed: &RemoteManifest,
        input: &ArchiverInput<'_>,
    ) {
        // An earlier listing has objects that readers may still need.
        if self.is_sweep_due(input.now_ms) {
            self.collect(objects.iter().copied(), committed, input.now_ms);
            self.sweep = Sweep::Done;
        }
    }

    pub(super) fn on_deleted(&mut self, objects: &[RemoteObject]) {
        for object in objects {
            self.garbage.remove(object);
        }
    }

    pub(super) fn postpone(&mut self, until_ms: TimestampMs) {
        self.postponed_until_ms = until_ms;
    }

    fn collect(
        &mut self,
        candidates: impl Iterator<Item = RemoteObject>,
        committed: &RemoteManifest,
        due_ms: TimestampMs,
    ) {
        let named = committed.objects();
        for object in candidates {
            let is_own = object.id().generation == committed.id.generation
                || self.owns_ancestors == Some(true);
            if is_own && object.id() < committed.id && !named.contains(&object) {
                self.garbage.entry(object).or_insert(due_ms);
            }
        }
    }
}
