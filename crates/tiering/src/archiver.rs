//! Decides what a partition's leader uploads, commits and deletes.
//!
//! ```text
//!  Upload ─► WriteManifest ─► Propose ─► (committed) ─┬─► TrimLocal
//!                                                     └─► … delete delay … ─► Delete
//! ```
//!
//! The archiver learns of a commit only from the metadata, never from a response. It repeats a proposal until the
//! metadata show it, so lost responses and concurrent `DeleteRecords` requests need no handling of their own.

mod collector;
mod lost_segments;
mod retention;

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use metadata::{RemoteObjectId, TieredState, TieringMode};
use types::{ExponentialBackoff, LeaderEpoch, Offset, TimestampMs, TopicId};

use crate::{
    LocalLogView, LocalSegment, RemoteManifest, RemoteObject, RemoteSegment, RetentionLimits,
    TieringPolicy, UploadedSegment,
};
use collector::GarbageCollector;
use lost_segments::LostSegments;

/// What the archiver decides from.
#[derive(Clone, Copy, Debug)]
pub struct ArchiverInput<'a> {
    /// The committed state, from metadata in which this broker leads in the archiver's epoch.
    pub state: Option<&'a TieredState>,
    /// The leader's log.
    pub log: &'a LocalLogView,
    /// The settings.
    pub policy: &'a TieringPolicy,
    /// Whether objects of earlier generations may be deleted (`kcli remote take-over`).
    pub owns_ancestors: bool,
    /// The wall clock. It affects only when something happens.
    pub now_ms: TimestampMs,
}

/// One remote segment to write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentUpload {
    /// The ID of its objects.
    pub id: RemoteObjectId,
    /// Its offsets. Those below the local start offset have no records.
    pub offsets: Range<Offset>,
    /// See [`RemoteSegment::newest_ms`](crate::RemoteSegment::newest_ms).
    pub newest_ms: TimestampMs,
}

/// The archiver's next step. The caller reports a request to the bucket with the named method or with
/// [`PartitionArchiver::on_failed`], before it asks for another step. It may also skip a step and ask again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ArchiverAction {
    /// Propose this state to the controller, and wait for newer metadata.
    Propose(TieredState),
    /// Close the active segment.
    Roll,
    /// Raise the local start offset. Followers adopt it through replication.
    TrimLocal(Offset),
    /// Read this manifest, then call [`PartitionArchiver::on_manifest_loaded`].
    LoadManifest(RemoteObjectId),
    /// Write these segments from the snapshot of the log that the input described, then call
    /// [`PartitionArchiver::on_uploaded`].
    Upload(Vec<SegmentUpload>),
    /// Write these objects in order, then call [`PartitionArchiver::on_manifest_written`].
    WriteManifest(Vec<(RemoteObject, Bytes)>),
    /// List the partition's objects, then call [`PartitionArchiver::on_listed`].
    List,
    /// Delete these objects, then call [`PartitionArchiver::on_deleted`].
    Delete(Vec<RemoteObject>),
}

impl ArchiverAction {
    /// Whether the step sends requests to the bucket.
    #[must_use]
    pub const fn needs_bucket(&self) -> bool {
        !matches!(self, Self::Propose(_) | Self::Roll | Self::TrimLocal(_))
    }
}

/// A manifest that is not committed yet.
#[derive(Clone, Debug)]
struct PendingManifest {
    manifest: RemoteManifest,
    is_written: bool,
}

/// The archiver of one partition in one leader epoch. There must never be a second one for the same epoch, because it
/// would use the same object names.
#[derive(Clone, Debug)]
pub struct PartitionArchiver {
    topic_id: TopicId,
    last_id: RemoteObjectId,
    /// The committed manifest, once it was needed.
    manifest: Option<RemoteManifest>,
    /// The mode, start offset and end offset of the committed manifest, while it is released from memory.
    released: Option<(TieringMode, Offset, Offset)>,
    /// Whether a new manifest is due although nothing has changed.
    must_rewrite: bool,
    pending: Option<PendingManifest>,
    collector: GarbageCollector,
    lost: LostSegments,
    /// Whether the cleaner has passed the end of a copy, so that the copy cannot be continued.
    must_replace: bool,
    /// Whether the bucket has lost the committed manifest, so that the whole log is uploaded again.
    is_manifest_lost: bool,
    /// The log end offset when this leader began. Earlier cleaners, also on other replicas, may have removed a value in
    /// favour of any record below it, so a new copy that ended earlier could lack that key altogether.
    inherited_end: Option<Offset>,
    /// The base offset of the active segment, and since when it has had records that are not in the bucket.
    waiting_since: Option<(Offset, TimestampMs)>,
    /// The last period of [`TieringPolicy::erasure_ms`] in which a copy had no records that compaction had removed.
    /// Periods follow the wall clock, so a new leader does not start a new one.
    clean_period: Option<i64>,
    /// The base offset of the last active segment that retention wanted closed, and when.
    expired_at: Option<(Offset, TimestampMs)>,
    /// The time of the last failure and the pause after it, until the next commit.
    backoff: Option<(TimestampMs, Duration)>,
}

impl PartitionArchiver {
    /// The archiver of a leader whose log needs no [repair](crate::log_repair).
    #[must_use]
    pub fn new(topic_id: TopicId, generation: i64, leader_epoch: LeaderEpoch) -> Self {
        Self {
            topic_id,
            last_id: RemoteObjectId {
                generation,
                leader_epoch,
                number: 0,
            },
            manifest: None,
            released: None,
            must_rewrite: false,
            pending: None,
            collector: GarbageCollector::default(),
            lost: LostSegments::default(),
            must_replace: false,
            is_manifest_lost: false,
            inherited_end: None,
            waiting_since: None,
            clean_period: None,
            expired_at: None,
            backoff: None,
        }
    }

    /// The next step; `None` if nothing is due. Steps that need no bucket come first, so they continue during an outage.
    pub fn next_action(&mut self, input: &ArchiverInput<'_>) -> Option<ArchiverAction> {
        let log_end = input.log.segments.last().map(|active| active.end_offset);
        self.inherited_end = self.inherited_end.or(log_end);
        if let Some(state) = input.state {
            self.observe(state, input);
            // This precedes a change of mode, after which the pointer no longer hides the deleted records.
            let mut local_start = retention::local_start_offset(state, input);
            if self.is_unverified(state, input) || self.is_manifest_lost {
                local_start = local_start.min(state.start_offset);
            }
            if let Some(lost) = self.lost.first_local(state, input) {
                local_start = local_start.min(lost.base_offset.max(state.start_offset));
            }
            if local_start > input.log.start_offset {
                return Some(ArchiverAction::TrimLocal(local_start));
            }
        }
        if let Some(next) = self.mode_change(input) {
            return Some(ArchiverAction::Propose(next));
        }
        let state = input.state?;
        if let Some(pending) = self.pending.as_ref().filter(|pending| pending.is_written) {
            return Some(ArchiverAction::Propose(pending.manifest.state_after(state)));
        }
        let start_offset = retention::start_offset(state, self.manifest.as_ref(), input);
        if start_offset > state.start_offset {
            return Some(ArchiverAction::Propose(state.starting_at(start_offset)));
        }
        if self.is_roll_due(state, input) {
            return Some(ArchiverAction::Roll);
        }
        self.bucket_action(state, input)
    }

    /// How long requests to the bucket still pause after a failure.
    #[must_use]
    pub fn backoff_left_ms(&self, now_ms: TimestampMs) -> Option<i64> {
        let (failed_ms, pause) = self.backoff?;
        let pause_ms = i64::try_from(pause.as_millis()).unwrap_or(i64::MAX);
        // If the clock was set back, the pause ends.
        let elapsed = now_ms.saturating_sub(failed_ms);
        (0..pause_ms).contains(&elapsed).then(|| pause_ms - elapsed)
    }

    /// The committed manifest was read.
    pub fn on_manifest_loaded(&mut self, manifest: RemoteManifest) {
        (self.manifest, self.released) = (Some(manifest), None);
    }

    /// Makes a listing and a new manifest due, in case the bucket has lost objects.
    pub const fn rewrite_manifest(&mut self) {
        self.must_rewrite = true;
        self.lost.check_at(TimestampMs::MIN);
    }

    /// The committed segments that lacked an object at the last listing, and have not been uploaded again.
    #[must_use]
    pub fn lost_segments(&self) -> &[RemoteSegment] {
        self.lost.all()
    }

    /// Whether the manifest that [`PartitionArchiver::rewrite_manifest`] has asked for is not committed yet.
    #[must_use]
    pub const fn is_rewriting(&self) -> bool {
        self.must_rewrite
    }

    /// The memory that [`PartitionArchiver::release_manifest`] would free.
    #[must_use]
    pub fn manifest_bytes(&self) -> usize {
        self.manifest
            .as_ref()
            .map_or(0, |manifest| size_of_val(&*manifest.segments))
    }

    /// Drops the committed manifest from memory, unless a commit is under way. It is loaded again when it is needed.
    pub fn release_manifest(&mut self) {
        if self.pending.is_none() && self.manifest_bytes() > 0 {
            self.released = self.manifest.take().as_ref().map(extent);
        }
    }

    /// The committed manifest does not exist. Returns whether the log still has all records, so that they can be uploaded again.
    pub fn on_manifest_lost(&mut self, input: &ArchiverInput<'_>) -> bool {
        self.is_manifest_lost = input
            .state
            .is_some_and(|state| can_upload_again(state, input));
        if self.is_manifest_lost && self.released.take().is_some() {
            self.collector.on_abandoned();
        }
        self.is_manifest_lost
    }

    /// The committed manifest does not exist, but this later one does, as after a rollback to a disk snapshot. Returns
    /// whether it has the committed segments, which the next manifest then names.
    pub fn on_later_manifest(&mut self, later: RemoteManifest, input: &ArchiverInput<'_>) -> bool {
        let Some((state, rewound)) = input
            .state
            .and_then(|state| Some((state, later.rewound_to(state)?)))
        else {
            return false;
        };
        self.manifest = Some(rewound);
        self.prepare_manifest(state, true, &[], input.policy);
        // It stands for the committed manifest only as the base of the next one.
        self.manifest = None;
        true
    }

    /// All segments of an upload are complete. `input` is the one that led to the upload.
    pub fn on_uploaded(&mut self, uploaded: &[UploadedSegment], input: &ArchiverInput<'_>) {
        let (Some(state), Some(first)) = (input.state, uploaded.first()) else {
            return;
        };
        let is_replacement = state.mode == TieringMode::Tiered
            && !self.is_manifest_lost
            && first.segment.base_offset < state.end_offset;
        if is_replacement {
            if self.lost.accept_replacement(&first.segment, first.has_gaps) {
                self.prepare_manifest(state, true, uploaded, input.policy);
            } else {
                self.collector.discard(&first.segment, input.now_ms);
            }
            return;
        }
        let is_whole_log = first.segment.base_offset <= state.start_offset;
        if is_whole_log {
            self.clean_period = Some(input.now_ms / input.policy.erasure_ms);
        }
        // The cleaner may have removed a tombstone or a marker whose records the copy still has.
        self.must_replace = state.mode == TieringMode::Copied && !is_whole_log && first.has_gaps;
        if self.must_replace {
            self.collector.discard(&first.segment, input.now_ms);
        } else {
            self.prepare_manifest(state, !is_whole_log, uploaded, input.policy);
        }
    }

    /// The objects of the manifest are complete.
    pub fn on_manifest_written(&mut self) {
        if let Some(pending) = &mut self.pending {
            pending.is_written = true;
        }
    }

    /// The bucket has these objects of the partition.
    pub fn on_listed(&mut self, objects: &[RemoteObject], input: &ArchiverInput<'_>) {
        if let Some(manifest) = &self.manifest {
            self.collector.on_listed(objects, manifest, input);
            let generation = self.last_id.generation;
            self.lost.on_listed(objects, manifest, generation, input);
        }
    }

    /// These objects are deleted.
    pub fn on_deleted(&mut self, objects: &[RemoteObject]) {
        self.collector.on_deleted(objects);
    }

    /// Nothing is deleted before this time. Uploads continue.
    pub fn postpone_deletions(&mut self, until_ms: TimestampMs) {
        self.collector.postpone(until_ms);
    }

    /// A request to the bucket has failed. It may still take effect.
    pub fn on_failed(
        &mut self,
        action: &ArchiverAction,
        policy: &TieringPolicy,
        now_ms: TimestampMs,
    ) {
        match action {
            // A missing permission to list or delete must not hold up uploads.
            ArchiverAction::List | ArchiverAction::Delete(_) => {
                let until_ms = now_ms.saturating_add(policy.backoff_ms_max);
                if *action == ArchiverAction::List {
                    self.lost.postpone(until_ms);
                }
                return self.collector.postpone(until_ms);
            }
            ArchiverAction::Upload(_) => self.collector.on_abandoned(),
            _ => {}
        }
        let [initial, max] = [policy.backoff_ms, policy.backoff_ms_max].map(i64::unsigned_abs);
        let (_, previous) = self.backoff.unwrap_or_default();
        self.backoff = Some((
            now_ms,
            ExponentialBackoff::from_millis(initial, max).after(previous),
        ));
    }

    fn observe(&mut self, state: &TieredState, input: &ArchiverInput<'_>) {
        self.collector.observe(input);
        self.lost.observe(state, input.now_ms);
        self.must_rewrite &= !state.is_empty();
        let Some(pending) = self.pending.take_if(|pending| {
            state.manifest == Some(pending.manifest.id) || state.mode != pending.manifest.mode
        }) else {
            return;
        };
        if state.manifest == Some(pending.manifest.id) {
            self.collector
                .on_committed(self.manifest.as_ref(), &pending.manifest, input);
            self.lost.on_committed(&pending.manifest);
            (self.manifest, self.released) = (Some(pending.manifest), None);
            (self.backoff, self.is_manifest_lost) = (None, false);
            self.must_rewrite &= self.lost.first_local(state, input).is_some();
        } else {
            self.collector.on_abandoned();
        }
    }

    /// Whether the manifest is from before a take-over and has not been read. The bucket may have been lost, or changed by
    /// another history of the cluster, so the disks may have the last copy.
    fn is_unverified(&self, state: &TieredState, input: &ArchiverInput<'_>) -> bool {
        input.owns_ancestors
            && self.manifest.is_none()
            && self.released.is_none()
            && state
                .manifest
                .is_some_and(|id| id.generation != self.last_id.generation)
    }

    fn mode_change(&self, input: &ArchiverInput<'_>) -> Option<TieredState> {
        let (log, wanted) = (input.log, input.policy.mode?);
        let empty = |offset| TieredState::empty_after(input.state, self.topic_id, wanted, offset);
        let Some(state) = input
            .state
            .filter(|state| state.mode != TieringMode::Disabled)
        else {
            // A partition without records costs no metadata.
            let begins = wanted != TieringMode::Disabled && log.high_watermark > 0;
            return begins.then(|| empty(log.start_offset));
        };
        match (state.mode, wanted) {
            // A new leader's high watermark may still be too low to trim the deleted records.
            (TieringMode::Tiered, _) if log.start_offset < state.start_offset => None,
            (_, TieringMode::Disabled) => Some(empty(0)),
            // The copy may have keys whose tombstones the log has lost, so it is not reused.
            (TieringMode::Copied, TieringMode::Tiered) => {
                Some(empty(log.start_offset.max(state.start_offset)))
            }
            // A tiered partition never becomes a copy, because the disks lack its old records.
            _ => None,
        }
    }

    fn is_roll_due(&mut self, state: &TieredState, input: &ArchiverInput<'_>) -> bool {
        let (log, policy, now_ms) = (input.log, input.policy, input.now_ms);
        let Some(active) = log.segments.last().filter(|active| active.bytes > 0) else {
            return false;
        };
        let is_too_soon = self.expired_at.is_some_and(|(base, at_ms)| {
            base != active.base_offset
                && (0..policy.retention_check_ms).contains(&now_ms.saturating_sub(at_ms))
        });
        if !is_too_soon && retention::has_expired(active, state, input) {
            self.expired_at = Some((active.base_offset, now_ms));
            return true;
        }
        if state.mode == TieringMode::Disabled
            || !policy.uploads
            || active.end_offset <= state.end_offset.max(log.start_offset)
        {
            return false;
        }
        self.waiting_since
            .take_if(|(base, _)| *base != active.base_offset);
        // Records from a former leader have waited since they were produced, not since the last write.
        let is_inherited =
            self.last_id.leader_epoch.0 > 0 && Some(active.base_offset) < self.inherited_end;
        let first_ms = log.first_ms.filter(|_| is_inherited).unwrap_or(now_ms);
        let first_seen = (
            active.base_offset,
            first_ms.min(log.modified_ms).min(now_ms),
        );
        let (_, since_ms) = *self.waiting_since.get_or_insert(first_seen);
        now_ms.saturating_sub(since_ms) >= policy.roll_ms
    }

    fn bucket_action(
        &mut self,
        state: &TieredState,
        input: &ArchiverInput<'_>,
    ) -> Option<ArchiverAction> {
        if self.backoff_left_ms(input.now_ms).is_some() {
            return None;
        }
        if let Some(pending) = &self.pending {
            return Some(ArchiverAction::WriteManifest(pending.manifest.encode()));
        }
        if self.released.take_if(|_| state.is_empty()).is_some() {
            // A listing finds the objects of the released manifest.
            self.collector.on_abandoned();
        }
        let is_check_due = !self.is_manifest_lost && self.lost.is_check_due(state, input.now_ms);
        let check = is_check_due.then_some(ArchiverAction::List);
        match self.collector.next_action(input.now_ms).or(check) {
            Some(ArchiverAction::List) if self.manifest.is_none() => {
                return state.manifest.map(ArchiverAction::LoadManifest);
            }
            Some(action) => return Some(action),
            None => {}
        }
        self.is_manifest_lost &= can_upload_again(state, input);
        let uploads = self.plan_uploads(state, input);
        if self.is_manifest_lost {
            return (!uploads.is_empty()).then_some(ArchiverAction::Upload(uploads));
        }
        let written = self.manifest.as_ref().map(extent).or(self.released);
        let is_outdated = self.must_rewrite
            || self.collector.needs_manifest(state)
            || written.is_some_and(|written| {
                written != (state.mode, state.start_offset, state.end_offset)
            });
        let has_work = !uploads.is_empty()
            || is_outdated
            || self.is_unverified(state, input)
            || retention::is_due(state, input);
        if has_work && self.manifest.is_none() && !state.is_empty() {
            return state.manifest.map(ArchiverAction::LoadManifest);
        }
        if !uploads.is_empty() {
            return Some(ArchiverAction::Upload(uploads));
        }
        if is_outdated {
            self.prepare_manifest(state, !state.is_empty(), &[], input.policy);
            return self.bucket_action(state, input);
        }
        let cleaned = TieredState {
            sequence: state.sequence + 1,
            needs_cleanup: false,
            ..*state
        };
        (state.needs_cleanup && self.collector.is_done())
            .then_some(ArchiverAction::Propose(cleaned))
    }

    /// The next segment after the tiered end, else a lost one, or all segments of a copy that is replaced.
    fn plan_uploads(
        &mut self,
        state: &TieredState,
        input: &ArchiverInput<'_>,
    ) -> Vec<SegmentUpload> {
        let (log, policy) = (input.log, input.policy);
        if state.mode == TieringMode::Disabled || !policy.uploads {
            return Vec::new();
        }
        let stable = |limits, from| log.due_for_upload(limits, from, input.now_ms);
        if state.end_offset < log.start_offset && log.start_offset <= log.stable_offset {
            // These records were deleted before tiering began. An empty segment lets readers pass.
            let offsets = state.end_offset..log.start_offset;
            return vec![SegmentUpload {
                id: self.next_id(),
                offsets,
                newest_ms: state.newest_ms,
            }];
        }
        let mut due = stable(policy.copy_lag, state.end_offset);
        let local_bytes = log.bytes_from(0) - log.bytes_from(state.end_offset);
        let period = input.now_ms / policy.erasure_ms;
        let is_erasure_due = period > *self.clean_period.get_or_insert(period);
        // A segment that is not uploaded completely could hide that the log has shrunk.
        if local_bytes >= state.bytes && due.is_empty() {
            self.clean_period = Some(period);
        }
        let is_replaced = state.mode == TieringMode::Copied
            && (self.must_replace
                // Compaction may have removed tombstones from a lost segment, whose keys earlier segments still have.
                || !self.lost.all().is_empty()
                || (state.is_empty() && !due.is_empty())
                || local_bytes < state.bytes / 4 * 3
                || (local_bytes < state.bytes && is_erasure_due));
        if !is_replaced && !self.is_manifest_lost {
            let next = self.take_upload(state.end_offset, &mut due, policy);
            return Vec::from_iter(next.or_else(|| self.upload_again(state, input)));
        }
        let (mut from, mut uploads) = (state.start_offset, Vec::new());
        let mut all = stable(RetentionLimits::ZERO, from);
        while let Some(upload) = self.take_upload(from, &mut all, policy) {
            from = upload.offsets.end;
            uploads.push(upload);
        }
        if !state.is_empty() && from < state.end_offset.max(self.inherited_end.unwrap_or(0)) {
            uploads.clear();
        }
        uploads
    }

    fn upload_again(
        &mut self,
        state: &TieredState,
        input: &ArchiverInput<'_>,
    ) -> Option<SegmentUpload> {
        let lost = *self.lost.first_local(state, input)?;
        (lost.end_offset <= input.log.stable_offset).then(|| SegmentUpload {
            id: self.next_id(),
            offsets: lost.base_offset..lost.end_offset,
            newest_ms: lost.newest_ms,
        })
    }

    /// Takes as many of `segments` as make up one remote segment.
    fn take_upload(
        &mut self,
        from: Offset,
        segments: &mut &[LocalSegment],
        policy: &TieringPolicy,
    ) -> Option<SegmentUpload> {
        let mut merged = *segments.split_off_first()?;
        while let Some((next, rest)) = segments.split_first()
            && merged.bytes + next.bytes <= policy.merged_bytes_max
            // A download turns it into one local segment, whose offsets have 31 bits.
            && next.end_offset - merged.base_offset <= i64::from(i32::MAX)
        {
            merged.bytes += next.bytes;
            merged.end_offset = next.end_offset;
            merged.newest_ms = merged.newest_ms.max(next.newest_ms);
            *segments = rest;
        }
        Some(SegmentUpload {
            id: self.next_id(),
            offsets: from..merged.end_offset,
            newest_ms: merged.newest_ms,
        })
    }

    fn prepare_manifest(
        &mut self,
        state: &TieredState,
        keeps_segments: bool,
        uploaded: &[UploadedSegment],
        policy: &TieringPolicy,
    ) {
        let id = self.next_id();
        let base = self.manifest.as_ref().filter(|_| keeps_segments);
        self.pending = Some(PendingManifest {
            manifest: RemoteManifest::derive(id, base, state, uploaded, policy.page_segments),
            is_written: false,
        });
    }

    fn next_id(&mut self) -> RemoteObjectId {
        self.last_id.number += 1;
        self.last_id
    }
}

fn extent(manifest: &RemoteManifest) -> (TieringMode, Offset, Offset) {
    (manifest.mode, manifest.start_offset, manifest.end_offset())
}

/// Whether the closed segments of the log have every record that counts in the bucket.
fn can_upload_again(state: &TieredState, input: &ArchiverInput<'_>) -> bool {
    let (log, policy) = (input.log, input.policy);
    let closed_end = log.segments.last().map_or(0, |active| active.base_offset);
    policy.uploads
        && !state.is_empty()
        && log.start_offset <= state.start_offset
        && state.end_offset <= closed_end.min(log.stable_offset)
}
