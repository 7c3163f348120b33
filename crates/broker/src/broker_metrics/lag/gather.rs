//! A measurement of consumer lag, and the choice of its groups and offsets: the first by name, up to the limits.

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
    /// The share groups whose lag is yet to be measured.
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

/// Collects the committed offsets, and reuses the timestamps of `before`. Takes each shard's lock twice.
pub(super) fn gather(state: &BrokerState, before: Option<&LagMeasurement>) -> LagMeasurement {
    let image = Arc::clone(&state.image());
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
    let mut groups = BTreeMap::new();
    state.groups.for_each(|summary| {
        let Some(count) = chosen.get(summary.id) else {
            return;
        };
        let mut positions = summary.positions(&image);
        let group = MeasuredGroup {
            id: Arc::clone(summary.id),
            member_count: summary.member_count,
            offsets: positions.by_ref().take(*count).map(behind).collect(),
            is_whole: positions.next().is_none(),
        };
        groups.insert(Arc::clone(summary.id), group);
        let share_partitions: Vec<_> = summary.share_partitions().take(*count).collect();
        if !share_partitions.is_empty() {
            measurement
                .share_groups
                .push((Arc::clone(summary.id), share_partitions));
        }
    });
    measurement.groups = groups.into_values().collect();
    measurement
}

/// The groups to measure, each with the number of its offsets to measure. Counts what there is, and what is left out.
fn choose(
    state: &BrokerState,
    image: &MetadataImage,
    measurement: &mut LagMeasurement,
) -> BTreeMap<GroupId, usize> {
    let groups_max = limit(state.config.metrics.groups_max);
    let mut chosen = BTreeMap::<GroupId, usize>::new();
    let states = &mut measurement.states;
    measurement.loading_count = state.groups.for_each(|summary: GroupSummary<'_>| {
        *states.entry(summary.state).or_default() += 1;
        let is_earlier = chosen
            .last_key_value()
            .is_some_and(|(last, _)| summary.id < last);
        if summary.id.len() <= ID_BYTES_MAX && (chosen.len() < groups_max || is_earlier) {
            let count = summary.positions(image).count() + summary.share_partitions().count();
            chosen.insert(Arc::clone(summary.id), count);
        }
        if chosen.len() > groups_max {
            chosen.pop_last();
        }
    });
    measurement.groups_left_out = measurement.states.values().sum::<usize>() - chosen.len();
    let mut room = limit(state.config.metrics.offsets_max);
    for count in chosen.values_mut() {
        measurement.offsets_left_out += count.saturating_sub(room);
        *count = room.min(*count);
        room -= *count;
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
