//! Deletes expired offsets and the offsets of deleted topics.
//!
//! A sweep looks at every group of the shard, a few at a time, so that no step is long and no batch large:
//! every `offsets.retention.check.interval.ms`, and from the beginning as soon as a topic was deleted.
//!
//! [`super::expiry`] has the rules. An offset of an open transaction never expires, and an empty group of which no offset
//! is left goes with the last.
//!
//! Offsets whose expiry is deferred need log start offsets. A periodic sweep ends by requesting them for the next one.
//! Groups that remain only because of such offsets are *idle*. Beyond `raudal.offsets.idle.groups.max` of them, those that
//! have been idle longest are evicted. A group counts only once one of its offsets is known to be within the log, so an
//! unknown log start offset evicts neither that group nor another.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

use metadata::{ChangeKind, MetadataDelta, MetadataImage};
use types::{PartitionIndex, TimestampMs, TopicId};

use super::OffsetMetadataManager;
use super::delete::{tombstone, tombstone_bytes};
use super::expiry::{OffsetExpiry, OffsetExpiryRules};
use crate::env::{GroupEnvironment, GroupShardAction, IdleGroupEviction};
use crate::group::CoordinatedGroup;
use crate::record::GroupId;
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// Offsets looked at in one step, beyond which no further group is begun.
const LOOKED_AT_MAX: usize = 4096;
/// Between two steps of a sweep.
const PAUSE: Duration = Duration::from_millis(1);
/// Records written in one step, beyond which the rest of a group is left for the next sweep.
const TOMBSTONES_MAX: usize = 4096;

/// What the sweep that is under way has found so far.
#[derive(Debug, Default)]
pub(super) struct SweepProgress {
    /// The sweep resumes with the first group after this one.
    last_group: Option<GroupId>,
    /// The idle groups that stay, each with the time at which it was last active.
    idle_groups: BTreeSet<(TimestampMs, GroupId)>,
    /// The partitions of the offsets whose expiry is deferred.
    deferred: BTreeSet<(TopicId, PartitionIndex)>,
}

impl OffsetMetadataManager {
    /// Sweeps a part of the groups and arms its timer again: at once if there is more.
    pub(crate) fn sweep(
        &mut self,
        groups: &BTreeMap<GroupId, CoordinatedGroup>,
        env: &mut GroupEnvironment<'_>,
    ) {
        let now = env.now.monotonic;
        let is_periodic = now >= self.periodic_sweep_at;
        let group_of = |id: &GroupId| groups.get(id).unwrap_or(&CoordinatedGroup::Absent);
        let idle_groups_max = env.settings.idle_groups_max.unwrap_or(usize::MAX);
        let mut progress = std::mem::take(&mut self.sweep);
        let mut looked_at = 0;
        let mut room = Room::of_a_step(env);
        while let Some(id) = self.next_after(progress.last_group.as_ref(), groups) {
            if looked_at >= LOOKED_AT_MAX || room.is_full {
                self.sweep = progress;
                // Not within this step, whose other timers are due as well.
                return env.timers.arm(timer(), now + PAUSE);
            }
            let (topics, group) = (self.groups.get(&id), group_of(&id));
            looked_at += 1 + topics.map_or(0, |topics| topics.values().map(BTreeMap::len).sum());
            let is_any_left = self.sweep_group(&id, group, &mut progress, &mut room, env);
            if is_periodic && !is_any_left && group.validate_delete_group().is_ok() {
                group.delete(&id, env.out);
            }
            if progress.idle_groups.len() > idle_groups_max
                && let Some((since, oldest)) = progress.idle_groups.pop_first()
            {
                self.evict(&oldest, group_of(&oldest), since, &mut room, env);
            }
            progress.last_group = Some(id);
        }
        if is_periodic {
            self.periodic_sweep_at = now + env.settings.offsets_retention_check_interval;
            // A recovery can lower a log start offset, so they are not kept for a later sweep.
            self.log_starts.clear();
            if !progress.deferred.is_empty() {
                let action = GroupShardAction::FetchLogStartOffsets(progress.deferred);
                env.out.actions.push(action);
            }
        }
        env.timers.arm(timer(), self.periodic_sweep_at);
    }

    /// Deletes the group's expired offsets. Returns whether it has any left.
    fn sweep_group(
        &self,
        id: &GroupId,
        group: &CoordinatedGroup,
        progress: &mut SweepProgress,
        room: &mut Room,
        env: &mut GroupEnvironment<'_>,
    ) -> bool {
        let rules = OffsetExpiryRules::new(id, group, &self.log_starts, env);
        let mut is_any_left = self.pending.has_any(id);
        let mut is_any_within_log = false;
        for (topic, partitions) in self.groups.get(id).into_iter().flatten() {
            for (partition, expiry) in rules.of_topic(topic, partitions) {
                if let OffsetExpiry::Deferred {
                    topic_id,
                    is_log_start_known,
                } = expiry
                {
                    progress.deferred.insert((topic_id, partition));
                    is_any_within_log |= is_log_start_known;
                }
                // A tombstone would end the offset of the open transaction as well.
                if expiry == OffsetExpiry::Expired
                    && !self.pending.has(id, topic, partition)
                    && room.take(tombstone_bytes(id, topic))
                {
                    tombstone(id, topic, partition, env.out);
                } else {
                    is_any_left = true;
                }
            }
        }
        if is_any_within_log && let Some(since) = self.idle_since(id, &rules) {
            progress.idle_groups.insert((since, Arc::clone(id)));
        }
        is_any_left
    }

    /// Deletes the deferred offsets of a group, unless it has been active since an earlier step found it idle.
    fn evict(
        &self,
        id: &GroupId,
        group: &CoordinatedGroup,
        idle_since_ms: TimestampMs,
        room: &mut Room,
        env: &mut GroupEnvironment<'_>,
    ) {
        let rules = OffsetExpiryRules::new(id, group, &self.log_starts, env);
        if self.idle_since(id, &rules) != Some(idle_since_ms) {
            return;
        }
        let mut offset_count = 0;
        for (topic, partitions) in self.groups.get(id).into_iter().flatten() {
            for (partition, expiry) in rules.of_topic(topic, partitions) {
                if matches!(expiry, OffsetExpiry::Deferred { .. })
                    && room.take(tombstone_bytes(id, topic))
                {
                    tombstone(id, topic, partition, env.out);
                    offset_count += 1;
                }
            }
        }
        if offset_count > 0 {
            let eviction = IdleGroupEviction {
                group: Arc::clone(id),
                idle_since_ms,
                offset_count,
            };
            (env.out.actions).push(GroupShardAction::ReportEviction(eviction));
        }
    }

    fn idle_since(&self, id: &GroupId, rules: &OffsetExpiryRules<'_>) -> Option<TimestampMs> {
        let since = rules.idle_since(self.last_commit_ms(id)?);
        since.filter(|_| !self.pending.has_any(id))
    }

    /// Marks the offsets of partitions that their topic does not have.
    pub(crate) fn find_orphans(&mut self, image: &MetadataImage) {
        for (name, partitions) in self.groups.values_mut().flatten() {
            let Some(topic) = image.topic(name) else {
                continue;
            };
            for (index, committed) in partitions {
                committed.is_orphaned = topic.partition(*index).is_none();
            }
        }
    }

    pub(crate) fn has_orphans(&self) -> bool {
        let topics = self.groups.values().flat_map(BTreeMap::values);
        topics
            .flat_map(BTreeMap::values)
            .any(|committed| committed.is_orphaned)
    }

    /// Topics changed: offsets of those that are gone go too, in a sweep that begins now.
    pub(crate) fn on_topics(&mut self, delta: &MetadataDelta, env: &mut GroupEnvironment<'_>) {
        let mut changes = delta.topics.values();
        if changes.any(|topic| topic.change == ChangeKind::Removed) {
            self.sweep = SweepProgress::default();
            env.timers.arm(timer(), env.now.monotonic);
        }
    }

    /// The next group or group id with offsets.
    fn next_after(
        &self,
        last: Option<&GroupId>,
        groups: &BTreeMap<GroupId, CoordinatedGroup>,
    ) -> Option<GroupId> {
        let from = last.map_or(Bound::Unbounded, Bound::Excluded);
        let range = (from, Bound::Unbounded);
        let with_offsets = self.groups.range::<GroupId, _>(range).next();
        let group = groups.range::<GroupId, _>(range).next();
        let ids = with_offsets.map(|(id, _)| id).into_iter();
        ids.chain(group.map(|(id, _)| id)).min().map(Arc::clone)
    }
}

/// The timer of the sweep, which is no group's.
pub(crate) fn timer() -> GroupTimerKey {
    GroupTimerKey::group(&Arc::from(""), GroupTimerKind::Expiration)
}

/// What a step may still write: no batch becomes large, neither by many records nor by long names.
struct Room {
    records: usize,
    bytes: usize,
    /// Something did not find room.
    is_full: bool,
}

impl Room {
    fn of_a_step(env: &GroupEnvironment<'_>) -> Self {
        Self {
            records: TOMBSTONES_MAX.saturating_sub(env.out.records.len()),
            bytes: env.settings.batch_bytes_max,
            is_full: false,
        }
    }

    fn take(&mut self, bytes: usize) -> bool {
        self.is_full |= self.records == 0 || self.bytes < bytes;
        if !self.is_full {
            self.records -= 1;
            self.bytes -= bytes;
        }
        !self.is_full
    }
}
