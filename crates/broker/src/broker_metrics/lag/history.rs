//! The last hour of each group's lag. A lag that stays the same takes no further memory; one that changes takes 15 KB.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use coordinator::GroupId;
use types::TimestampMs;

use super::gather::{LagMeasurement, MeasuredGroup, MeasuredPartitionLag, lag_seconds};

/// The interval between two points.
pub(crate) const EVERY_MS: i64 = 10_000;
const KEPT_MS: i64 = 3_600_000;

/// The groups of the newest measurement.
#[derive(Debug, Default)]
pub(super) struct GroupLagHistory(BTreeMap<GroupId, VecDeque<Run>>);

/// Consecutive measurements with the same result.
#[derive(Clone, Copy, Debug)]
struct Run {
    from_ms: TimestampMs,
    /// Inclusive.
    until_ms: TimestampMs,
    total: Total,
}

/// The lag of a group in all its partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Total {
    lag: i64,
    waiting_since_ms: Option<TimestampMs>,
}

/// A group's lag at one time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct GroupLagSample {
    pub(crate) at_ms: TimestampMs,
    pub(crate) lag: i64,
    /// The largest of its partitions; `None` if none is known.
    pub(crate) lag_seconds: Option<f64>,
}

impl Total {
    /// Returns `None` if a partition is missing, because the smaller sum would look like progress.
    fn of(group: &MeasuredGroup) -> Option<Self> {
        let mut lags = group.offsets.iter().map(MeasuredPartitionLag::lag);
        let lag = lags.try_fold(0_i64, |sum, lag| Some(sum.saturating_add(lag?)))?;
        let waiting = group
            .offsets
            .iter()
            .filter_map(MeasuredPartitionLag::waiting_since_ms);
        let waiting_since_ms = waiting.min();
        group.is_whole.then_some(Self {
            lag,
            waiting_since_ms,
        })
    }
}

impl GroupLagHistory {
    /// Adds a measurement, and forgets the groups that it does not have. Returns whether a lag has changed.
    pub(super) fn add(&mut self, measurement: &LagMeasurement) -> bool {
        self.0.retain(|id, _| measurement.group(id).is_some());
        let mut has_changed = false;
        for group in &measurement.groups {
            if let Some(total) = Total::of(group) {
                let runs = self.0.entry(Arc::clone(&group.id)).or_default();
                has_changed |= add(runs, measurement.at_ms, total);
            }
        }
        has_changed
    }

    /// Oldest first.
    pub(super) fn points(&self, group: &str, since_ms: TimestampMs) -> Vec<GroupLagSample> {
        let runs = self.0.get(group).into_iter().flatten();
        runs.flat_map(Run::points)
            .filter(|it| it.at_ms >= since_ms)
            .collect()
    }
}

/// Returns whether the lag differs from the last one.
fn add(runs: &mut VecDeque<Run>, at_ms: TimestampMs, total: Total) -> bool {
    // The wall clock may have been set back.
    runs.retain(|run| (at_ms - KEPT_MS..=at_ms).contains(&run.until_ms));
    if let Some(first) = runs.front_mut() {
        first.from_ms = first.from_ms.max(at_ms - KEPT_MS);
    }
    if let Some(last) = runs.back_mut().filter(|last| last.total == total) {
        last.until_ms = at_ms;
        return false;
    }
    // However often it is measured, the last run within each 10 s is enough.
    if runs
        .back()
        .is_some_and(|last| last.from_ms / EVERY_MS == at_ms / EVERY_MS)
    {
        runs.pop_back();
    }
    runs.push_back(Run {
        from_ms: at_ms,
        until_ms: at_ms,
        total,
    });
    true
}

impl Run {
    fn points(&self) -> impl Iterator<Item = GroupLagSample> {
        let times = (0..).map(|step| self.from_ms + step * EVERY_MS);
        let times = times.take_while(|at_ms| *at_ms < self.until_ms);
        times.chain([self.until_ms]).map(|at_ms| GroupLagSample {
            at_ms,
            lag: self.total.lag,
            lag_seconds: lag_seconds(self.total.lag, self.total.waiting_since_ms, at_ms),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn total(lag: i64) -> Total {
        Total {
            lag,
            waiting_since_ms: Some(0),
        }
    }

    #[test]
    fn a_group_that_stands_still_grows_older_and_takes_no_memory() {
        let mut runs = VecDeque::new();
        assert!(add(&mut runs, 1000, total(7)));
        assert!(!add(&mut runs, 25_000, total(7)));
        assert_eq!(runs.len(), 1);
        let seconds: Vec<_> = runs[0].points().filter_map(|it| it.lag_seconds).collect();
        assert_eq!(seconds, [1.0, 11.0, 21.0, 25.0]);
        assert!(!add(&mut runs, 25_000 + KEPT_MS, total(7)));
        assert_eq!(runs[0].points().count(), 361);
    }

    #[test]
    fn frequent_measurements_and_a_clock_that_is_set_back_do_not_add_up() {
        let mut runs = VecDeque::new();
        for second in 0..8000 {
            add(&mut runs, second * 1000, total(second));
        }
        assert_eq!((runs.len(), runs[360].total.lag), (361, 7999));
        add(&mut runs, 0, total(1));
        assert_eq!(runs.len(), 1);
    }
}
