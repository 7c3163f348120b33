//! A measurement of consumer lag, and the choice of its groups and offsets: those of the highest [`Priority`], up to the limits.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use coordinator::{GroupId, GroupOffsetPosition, GroupSummary};
use metadata::MetadataImage;
use types::{NodeId, Offset, PartitionIndex, TimestampMs, TopicId};

use super::shares::{MeasuredShareLag, ShareGroupPartitions};
use crate::broker_metrics::limit;
use crate::state::BrokerState;

/// The groups of this broker at one moment.
#[derive(Debug, Default)]
pub(crate) struct LagMeasurement {
    /// When the measurement finished, on the monotonic clock.
    pub(crate) finished: Duration,
    pub(crate) at_ms: TimestampMs,
    /// Ordered by group id.
    pub(crate) groups: Vec<MeasuredGroup>,
    /// The share groups whose lag is yet to be measured, in the order of their priority.
    pub(super) share_groups: Vec<ShareGroupPartitions>,
    pub(super) share_lags: Vec<MeasuredShareLag>,
    /// The number of groups in each state, including the groups that are left out.
    pub(crate) states: BTreeMap<&'static str, usize>,
    /// Shards whose groups are not known yet.
    pub(crate) loading_count: usize,
    pub(crate) groups_left_out: usize,
    pub(crate) offsets_left_out: usize,
}

/// One group in a measurement.
#[derive(Debug)]
pub(crate) struct MeasuredGroup {
    pub(crate) id: GroupId,
    pub(crate) member_count: usize,
    /// By topic and partition.
    pub(crate) offsets: Vec<MeasuredPartitionLag>,
    /// The number of partitions with an offset or share state in each topic, including those that are left out.
    pub(super) partition_counts: Vec<(Arc<str>, usize)>,
    /// Whether none of its offsets is left out.
    pub(crate) is_whole: bool,
}

/// A committed offset, and the response of the partition's leader for it.
#[derive(Debug)]
pub(crate) struct MeasuredPartitionLag {
    pub(crate) position: GroupOffsetPosition,
    pub(crate) leader: Option<NodeId>,
    pub(crate) high_watermark: Option<Offset>,
    /// The timestamp of the first batch that the group has not consumed.
    pub(crate) timestamp_ms: Option<TimestampMs>,
}

impl MeasuredPartitionLag {
    /// Returns `None` if the leader did not respond. A group may commit an offset beyond the end.
    pub(crate) fn lag(&self) -> Option<i64> {
        Some(
            self.high_watermark?
                .saturating_sub(self.position.offset)
                .max(0),
        )
    }

    /// The timestamp of the oldest record that waits for the group, if one does and it is known.
    pub(crate) fn waiting_since_ms(&self) -> Option<TimestampMs> {
        self.timestamp_ms
            .filter(|ms| *ms >= 0 && self.lag() > Some(0))
    }
}

/// The lag in seconds at `at_ms`. A producer's clock may be ahead.
pub(crate) fn lag_seconds(
    lag: i64,
    waiting_since_ms: Option<TimestampMs>,
    at_ms: TimestampMs,
) -> Option<f64> {
    if lag == 0 {
        return Some(0.0);
    }
    let age_ms = u64::try_from(at_ms.saturating_sub(waiting_since_ms?)).unwrap_or(0);
    Some(metrics::real(age_ms) / 1000.0)
}

impl LagMeasurement {
    pub(crate) fn group(&self, id: &str) -> Option<&MeasuredGroup> {
        let found = self.groups.binary_search_by(|group| (*group.id).cmp(id));
        self.groups.get(found.ok()?)
    }
}

/// The limit for a group id, which is a label of all its series and may have 32,767 bytes.
pub(in crate::broker_metrics) const ID_BYTES_MAX: usize = 255;

/// The order in which groups get their part of the limits. The group ID breaks ties.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    /// Commits do not count here: a stalled consumer has the oldest, and its lag matters most.
    HasMembers,
    /// Consumers that assign partitions themselves are no members, but commit.
    LastCommit(Reverse<Option<TimestampMs>>),
}

impl Priority {
    fn of(summary: GroupSummary<'_>) -> Self {
        match summary.member_count {
            0 => Self::LastCommit(Reverse(summary.last_commit_ms())),
            _ => Self::HasMembers,
        }
    }
}

/// Collects the committed offsets, and reuses the timestamps of `before`. Takes each shard's lock twice.
pub(super) fn gather(state: &BrokerState, before: Option<&LagMeasurement>) -> LagMeasurement {
    let image = Arc::clone(&state.core.image());
    let mut measurement = LagMeasurement::default();
    let chosen = choose(state, &image, &mut measurement);
    let timestamps = before.map(timestamps).unwrap_or_default();
    let behind = |position: GroupOffsetPosition| {
        let partition = image.partition(position.topic_id, position.partition);
        MeasuredPartitionLag {
            leader: partition.and_then(|it| it.leader),
            high_watermark: None,
            timestamp_ms: timestamps.get(&key(&position)).copied(),
            position,
        }
    };
    let (mut groups, mut share_groups) = (BTreeMap::new(), BTreeMap::new());
    state.coordinators.groups.for_each(|summary| {
        let Some((priority, count)) = chosen.get(summary.id) else {
            return;
        };
        let mut positions = summary.positions(&image);
        let group = MeasuredGroup {
            id: Arc::clone(summary.id),
            member_count: summary.member_count,
            offsets: positions.by_ref().take(*count).map(behind).collect(),
            partition_counts: partition_counts(summary, &image),
            is_whole: positions.next().is_none(),
        };
        groups.insert(Arc::clone(summary.id), group);
        let share_partitions: Vec<_> = summary.share_partitions().take(*count).collect();
        if !share_partitions.is_empty() {
            share_groups.insert((*priority, Arc::clone(summary.id)), share_partitions);
        }
    });
    measurement.groups = groups.into_values().collect();
    measurement.share_groups = (share_groups.into_iter())
        .map(|((_, id), partitions)| (id, partitions))
        .collect();
    measurement
}

fn partition_counts(summary: GroupSummary<'_>, image: &MetadataImage) -> Vec<(Arc<str>, usize)> {
    let shared = summary.share_partitions();
    let shared = shared.filter_map(|(id, _)| Some(Arc::clone(image.topic_by_id(id)?.name())));
    let mut counts = Vec::<(Arc<str>, usize)>::new();
    for topic in summary.positions(image).map(|it| it.topic).chain(shared) {
        match counts.last_mut().filter(|(last, _)| *last == topic) {
            Some((_, count)) => *count += 1,
            None => counts.push((topic, 1)),
        }
    }
    counts
}

/// The groups to measure, each with the number of its offsets to measure. Counts what there is, and what is left out.
fn choose(
    state: &BrokerState,
    image: &MetadataImage,
    measurement: &mut LagMeasurement,
) -> BTreeMap<GroupId, (Priority, usize)> {
    let groups_max = limit(state.core.config.metrics.groups_max);
    let mut ranked = BTreeMap::<(Priority, GroupId), usize>::new();
    let states = &mut measurement.states;
    measurement.loading_count = state
        .coordinators
        .groups
        .for_each(|summary: GroupSummary<'_>| {
            *states.entry(summary.state).or_default() += 1;
            let rank = (Priority::of(summary), Arc::clone(summary.id));
            let is_earlier = ranked
                .last_key_value()
                .is_some_and(|(last, _)| rank < *last);
            if summary.id.len() <= ID_BYTES_MAX && (ranked.len() < groups_max || is_earlier) {
                let count = summary.positions(image).count() + summary.share_partitions().count();
                ranked.insert(rank, count);
            }
            if ranked.len() > groups_max {
                ranked.pop_last();
            }
        });
    measurement.groups_left_out = measurement.states.values().sum::<usize>() - ranked.len();
    let mut room = limit(state.core.config.metrics.offsets_max);
    let mut chosen = BTreeMap::new();
    for ((priority, id), count) in ranked {
        let measured_count = room.min(count);
        measurement.offsets_left_out += count - measured_count;
        room -= measured_count;
        chosen.insert(id, (priority, measured_count));
    }
    chosen
}

type Key = (TopicId, PartitionIndex, Offset);

fn key(position: &GroupOffsetPosition) -> Key {
    (position.topic_id, position.partition, position.offset)
}

fn timestamps(measurement: &LagMeasurement) -> HashMap<Key, TimestampMs> {
    let offsets = measurement.groups.iter().flat_map(|group| &group.offsets);
    let known = offsets.filter_map(|it| Some((key(&it.position), it.timestamp_ms?)));
    known.collect()
}
