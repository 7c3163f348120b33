//! Deletes expired offsets and the offsets of deleted topics.
//!
//! A sweep looks at every group of the shard, a few at a time, so that no step is long and no batch large:
//! every `offsets.retention.check.interval.ms`, and from the beginning as soon as a topic was deleted.
//!
//! ```text
//!  an open transaction has one       never, as long as it is open
//!  the consumer said until when      then
//!  the topic is gone                 now
//!  the partition is gone (restore)   now
//!  members read the topic            never
//!  it is the progress of a redrive   never
//!  members are joining               never, as long as they do
//!  the group is empty                offsets.retention.minutes after it became empty
//!  otherwise                         offsets.retention.minutes after the commit
//! ```
//!
//! An empty group of which no offset is left goes with the last.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

use metadata::{ChangeKind, MetadataDelta, MetadataImage};
use types::TimestampMs;

use super::delete::{tombstone, tombstone_bytes};
use super::pending::PendingTxnOffsets;
use super::{OffsetAndMetadata, OffsetMetadataManager, Topic, Topics};
use crate::env::GroupEnvironment;
use crate::group::{CoordinatedGroup, GroupEmptiness};
use crate::record::GroupId;
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// Offsets looked at in one step, beyond which no further group is begun.
const LOOKED_AT_MAX: usize = 4096;
/// Between two steps of a sweep.
const PAUSE: Duration = Duration::from_millis(1);
/// Records written in one step, beyond which the rest of a group is left for the next sweep.
const TOMBSTONES_MAX: usize = 4096;
/// `kcli group redrive` stores its progress in a group with this suffix, which no member joins. If those offsets expired,
/// the next run would produce all dead letters again.
const REDRIVE_GROUP_SUFFIX: &str = ".redrive";

impl OffsetMetadataManager {
    /// Sweeps a part of the groups and arms its timer again: at once if there is more.
    pub(crate) fn sweep(
        &mut self,
        groups: &BTreeMap<GroupId, CoordinatedGroup>,
        env: &mut GroupEnvironment<'_>,
    ) {
        let now = env.now.monotonic;
        let is_periodic = now >= self.periodic_sweep_at;
        let mut looked_at = 0;
        let mut room = Room::of_a_step(env);
        let is_more = loop {
            let Some(id) = self.next_after(groups) else {
                self.swept = None;
                break false;
            };
            if looked_at >= LOOKED_AT_MAX || room.is_full {
                break true;
            }
            let topics = self.groups.get(&id);
            let group = groups.get(&id).unwrap_or(&CoordinatedGroup::Absent);
            looked_at += 1 + topics.map_or(0, |topics| topics.values().map(BTreeMap::len).sum());
            let is_any_left = sweep_group(&id, group, topics, &self.pending, &mut room, env);
            if is_periodic && !is_any_left && group.validate_delete_group().is_ok() {
                group.delete(&id, env.out);
            }
            self.swept = Some(id);
        };
        if is_more {
            // Not within this step, whose other timers are due as well.
            return env.timers.arm(timer(), now + PAUSE);
        }
        if is_periodic {
            self.periodic_sweep_at = now + env.settings.offsets_retention_check_interval;
        }
        env.timers.arm(timer(), self.periodic_sweep_at);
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
            self.swept = None;
            env.timers.arm(timer(), env.now.monotonic);
        }
    }

    /// The next group or group id with offsets.
    fn next_after(&self, groups: &BTreeMap<GroupId, CoordinatedGroup>) -> Option<GroupId> {
        let from = match &self.swept {
            Some(id) => Bound::Excluded(id),
            None => Bound::Unbounded,
        };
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

/// Deletes the group's expired offsets. Returns whether it has any left.
fn sweep_group(
    id: &GroupId,
    group: &CoordinatedGroup,
    topics: Option<&Topics>,
    pending: &PendingTxnOffsets,
    room: &mut Room,
    env: &mut GroupEnvironment<'_>,
) -> bool {
    let emptiness = group.empty_since();
    let is_redrive =
        matches!(emptiness, GroupEmptiness::NoGroup) && id.ends_with(REDRIVE_GROUP_SUFFIX);
    let mut is_any_left = pending.has_any(id);
    for (topic, partitions) in topics.into_iter().flatten() {
        let is_read = is_redrive || group.is_subscribed(topic);
        for (partition, committed) in partitions {
            let is_gone = Topic::of(committed, topic, env.image) != Topic::Same;
            let is_over = is_gone || (!is_read && is_expired(committed, emptiness, env));
            // A tombstone would end the offset of the open transaction as well.
            if is_over
                && !pending.has(id, topic, *partition)
                && room.take(tombstone_bytes(id, topic))
            {
                tombstone(id, topic, *partition, env.out);
            } else {
                is_any_left = true;
            }
        }
    }
    is_any_left
}

fn is_expired(
    committed: &OffsetAndMetadata,
    emptiness: GroupEmptiness,
    env: &GroupEnvironment<'_>,
) -> bool {
    let since: TimestampMs = match emptiness {
        GroupEmptiness::Joining => return false,
        // A commit from outside an empty group does not make it younger, as in Kafka.
        GroupEmptiness::Since(since) => since,
        GroupEmptiness::Occupied | GroupEmptiness::NoGroup => committed.commit_timestamp,
    };
    let now = env.now.wall_ms;
    if let Some(expire_timestamp) = committed.expire_timestamp {
        return now >= expire_timestamp;
    }
    let retention = env.settings.offsets_retention.as_millis();
    let age = u128::try_from(now.saturating_sub(since)).unwrap_or(0);
    age >= retention
}
