//! What one measurement of lag has found.

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator::{GroupId, Position};
use types::{NodeId, Offset, TimestampMs};

/// The groups of this broker at one moment.
#[derive(Debug, Default)]
pub(crate) struct Measurement {
    /// When it was complete. Monotonic.
    pub(crate) finished: Duration,
    pub(crate) at_ms: TimestampMs,
    /// In the order of their ids.
    pub(crate) groups: Vec<Group>,
    /// How many groups are in which state, also of those that are left out.
    pub(crate) states: BTreeMap<&'static str, usize>,
    /// Shards whose groups are not known yet.
    pub(crate) loading_count: usize,
    pub(crate) groups_left_out: usize,
    pub(crate) offsets_left_out: usize,
}

/// One group in a measurement.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) id: GroupId,
    pub(crate) member_count: usize,
    /// By topic and partition.
    pub(crate) offsets: Vec<Behind>,
    /// Whether none of its offsets is left out.
    pub(crate) is_whole: bool,
}

/// One committed offset, and what the partition's leader said.
#[derive(Debug)]
pub(crate) struct Behind {
    pub(crate) position: Position,
    pub(crate) leader: Option<NodeId>,
    pub(crate) high_watermark: Option<Offset>,
    /// Of the first batch that is not committed.
    pub(crate) timestamp_ms: Option<TimestampMs>,
}

impl Behind {
    /// `None` if the leader did not tell. A group may commit an offset beyond the end.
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

impl Measurement {
    pub(crate) fn group(&self, id: &str) -> Option<&Group> {
        let found = self.groups.binary_search_by(|group| (*group.id).cmp(id));
        self.groups.get(found.ok()?)
    }
}
