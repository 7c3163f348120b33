//! The time up to which the bucket has all committed records of a partition.

use std::collections::BTreeMap;

use metadata::TieredState;
use types::{Offset, TimestampMs};

use crate::LocalLogView;

/// Derives that time from a leader's observations of its log, because record timestamps may be arbitrary.
#[derive(Clone, Debug, Default)]
pub struct RestorePointTracker {
    restorable_at: Option<TimestampMs>,
    /// For each segment, the last log end offset that was seen while it was active, and when.
    observations: BTreeMap<Offset, (Offset, TimestampMs)>,
}

impl RestorePointTracker {
    /// The time, after one more observation that began at `now_ms`. `None` if the partition has waiting records and no upload.
    pub fn observe(
        &mut self,
        state: Option<&TieredState>,
        log: &LocalLogView,
        now_ms: TimestampMs,
    ) -> Option<TimestampMs> {
        let active = log.segments.last()?;
        let uploaded_end = state
            .map_or(0, |state| state.end_offset)
            .max(log.start_offset);
        if self.restorable_at.is_none() {
            // A new leader knows only the timestamps of the records.
            self.restorable_at = if uploaded_end >= active.base_offset {
                log.first_ms.map(|ms| ms.min(now_ms))
            } else {
                let uploaded = state.filter(|state| !state.is_empty());
                uploaded.map(|state| state.newest_ms.min(now_ms))
            };
        }
        // A new leader's high watermark may be too low, so the log end offset counts.
        self.observations
            .insert(active.base_offset, (active.end_offset, now_ms));
        while let Some(oldest) = self.observations.first_entry()
            && oldest.get().0 <= uploaded_end
        {
            self.restorable_at = self.restorable_at.max(Some(oldest.remove().1));
        }
        self.restorable_at
    }
}
