//! The groups and offsets to measure: the first in the order of their names, up to the limits.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use coordinator::{GroupId, Position, Standing};
use metadata::MetadataImage;
use types::{Offset, PartitionIndex, TimestampMs, TopicId};

use crate::broker_metrics::lag::{Behind, Group, Measurement};
use crate::broker_metrics::limit;
use crate::state::BrokerState;

/// A group's id stands in every one of its series, and may have 32,767 bytes. This is a little more than a topic's name.
const ID_BYTES_MAX: usize = 255;

/// A measurement in which no leader has been asked yet. It has the timestamps that `before` knew. Takes each shard's lock
/// twice.
pub(super) fn gather(state: &BrokerState, before: Option<&Measurement>) -> Measurement {
    let image = Arc::clone(&state.image());
    let mut measurement = Measurement::default();
    let chosen = choose(state, &image, &mut measurement);
    let timestamps = before.map(timestamps).unwrap_or_default();
    let behind = |position: Position| {
        let partition = image.partition(position.topic_id, position.partition);
        Behind {
            leader: partition.and_then(|it| it.leader),
            high_watermark: None,
            timestamp_ms: timestamps.get(&key(&position)).copied(),
            position,
        }
    };
    let mut groups = BTreeMap::new();
    state.groups.for_each(|standing| {
        let Some(count) = chosen.get(standing.id) else {
            return;
        };
        let mut positions = standing.positions(&image);
        let group = Group {
            id: Arc::clone(standing.id),
            member_count: standing.member_count,
            offsets: positions.by_ref().take(*count).map(behind).collect(),
            is_whole: positions.next().is_none(),
        };
        groups.insert(Arc::clone(standing.id), group);
    });
    measurement.groups = groups.into_values().collect();
    measurement
}

/// The groups to measure, each with the number of its offsets to measure. Counts what there is, and what is left out.
fn choose(
    state: &BrokerState,
    image: &MetadataImage,
    measurement: &mut Measurement,
) -> BTreeMap<GroupId, usize> {
    let groups_max = limit(state.config.metrics.groups_max);
    let mut chosen = BTreeMap::<GroupId, usize>::new();
    let states = &mut measurement.states;
    measurement.loading_count = state.groups.for_each(|standing: Standing<'_>| {
        *states.entry(standing.state).or_default() += 1;
        let is_earlier = chosen
            .last_key_value()
            .is_some_and(|(last, _)| standing.id < last);
        if standing.id.len() <= ID_BYTES_MAX && (chosen.len() < groups_max || is_earlier) {
            chosen.insert(Arc::clone(standing.id), standing.positions(image).count());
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

fn key(position: &Position) -> Key {
    (position.topic_id, position.partition, position.offset)
}

fn timestamps(measurement: &Measurement) -> HashMap<Key, TimestampMs> {
    let offsets = measurement.groups.iter().flat_map(|group| &group.offsets);
    let known = offsets.filter_map(|it| Some((key(&it.position), it.timestamp_ms?)));
    known.collect()
}
