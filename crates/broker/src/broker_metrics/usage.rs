//! Keeps a day of the counters from which `kcli cluster cost` derives rates.

use std::collections::VecDeque;
use std::time::Duration;

use balance::usage::UsageCounters;
use parking_lot::Mutex;

use crate::state::BrokerState;

const READING_INTERVAL: Duration = Duration::from_mins(1);
const READINGS_MAX: usize = 24 * 60 + 1;

/// Readings with their monotonic times, oldest first.
#[derive(Debug, Default)]
pub(crate) struct UsageHistory(Mutex<VecDeque<(Duration, UsageCounters)>>);

impl UsageHistory {
    /// Takes a reading if one is due.
    pub(super) fn sample(&self, state: &BrokerState) {
        self.add(state.core.clock.monotonic(), read_counters(state));
    }

    fn add(&self, now: Duration, counters: UsageCounters) {
        let mut readings = self.0.lock();
        if readings
            .back()
            .is_none_or(|(at, _)| now >= *at + READING_INTERVAL)
        {
            if readings.len() == READINGS_MAX {
                readings.pop_front();
            }
            readings.push_back((now, counters));
        }
    }

    /// The growth of the counters over at least `window`, or over the whole history, with the time that it covers.
    pub(crate) fn recent(
        &self,
        state: &BrokerState,
        window: Duration,
    ) -> (Duration, UsageCounters) {
        let (age, earlier) = self.earlier(state.core.clock.monotonic(), window);
        (age, read_counters(state).since(&earlier))
    }

    fn earlier(&self, now: Duration, window: Duration) -> (Duration, UsageCounters) {
        let readings = self.0.lock();
        let old_enough = readings
            .iter()
            .rfind(|(at, _)| now.saturating_sub(*at) >= window);
        let reading = old_enough.or(readings.front());
        reading.map_or_else(Default::default, |(at, counters)| {
            (now.saturating_sub(*at), *counters)
        })
    }
}

fn read_counters(state: &BrokerState) -> UsageCounters {
    let traffic = &state.core.zones.traffic;
    let requests = state
        .remote
        .manager
        .as_ref()
        .map(|remote| remote.bucket.stats());
    let requests = requests.unwrap_or_default();
    UsageCounters {
        produce: traffic.produce.bytes(),
        fetch: traffic.fetch.bytes(),
        fetch_not_redirected: traffic.fetch_not_redirected.bytes(),
        replication: traffic.replication.bytes(),
        bucket_writes: requests.put.requests + requests.list.requests,
        bucket_reads: requests.get.requests,
        uploaded_bytes: requests.put.bytes,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_begins_at_the_newest_reading_that_is_old_enough_and_at_most_a_day_ago() {
        let (history, end) = (UsageHistory::default(), Duration::from_hours(30));
        for second in (0..=end.as_secs()).step_by(5) {
            history.add(Duration::from_secs(second), UsageCounters::default());
        }
        let ages = [1, 60, 61, 3600, u64::MAX].map(|window| {
            history
                .earlier(end, Duration::from_secs(window))
                .0
                .as_secs()
        });
        assert_eq!(ages, [60, 60, 120, 3600, 86_400]);
    }
}
