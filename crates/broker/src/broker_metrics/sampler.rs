//! Takes the samples of the console's charts.

use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataOffset;
use metrics::{HistogramSnapshot, real};
use protocol::ApiKey;
use types::TimestampMs;

use super::charts::{ChartSampleValues, EVERY_MS};
use super::process::ProcessUsage;
use super::replicas::is_under_replicated;
use crate::state::BrokerState;

/// The shortest interval between two sums of the log sizes, which take the lock of every log.
const SIZES_AGE_MIN: Duration = Duration::from_secs(30);
/// The longest such interval, because retention shrinks logs without notice, by default every 5 minutes.
const SIZES_AGE_MAX: Duration = Duration::from_mins(5);

/// Takes the samples. The housekeeping thread owns it.
#[derive(Debug, Default)]
pub(crate) struct ChartSampler {
    last: Option<Reading>,
}

/// The counters at one moment.
#[derive(Debug)]
struct Reading {
    at_ms: TimestampMs,
    monotonic: Duration,
    /// The counters behind the first six figures.
    counts: [u64; 6],
    produces: HistogramSnapshot,
    fetches: HistogramSnapshot,
    usage: Option<ProcessUsage>,
    replicas: Replicas,
}

/// The figures that need a scan of all replicas. They are cached while nothing changes.
#[derive(Clone, Copy, Debug)]
struct Replicas {
    /// The image in which they were counted.
    offset: MetadataOffset,
    under_replicated_count: usize,
    sizes: Sizes,
}

#[derive(Clone, Copy, Debug)]
struct Sizes {
    added_at: Duration,
    /// The metadata offset and the appended bytes when the sizes were summed.
    of: (MetadataOffset, u64),
    log_bytes: u64,
}

impl ChartSampler {
    /// To be called about once a second. Takes a sample and has lag measured, if they are due. May wait for the locks of
    /// partitions, 200 ms for each.
    pub(crate) fn on_second(&mut self, state: &BrokerState) {
        let (measured, traffic) = (&state.metrics, state.core.partitions.traffic());
        measured
            .lags
            .maybe_wake(state.core.clock.monotonic(), traffic.appended_bytes());
        let at_ms = state.core.clock.wall_ms() / EVERY_MS * EVERY_MS;
        let last = self.last.as_ref();
        if last.is_some_and(|last| last.at_ms == at_ms) {
            return;
        }
        super::remote::sample(state);
        measured.usage.sample(state);
        let reading = Reading::take(state, at_ms, last.map(|it| it.replicas));
        if let Some(last) = last {
            let values = reading.since(last, measured.listeners.connection_count());
            measured.charts.add(at_ms, values);
        }
        self.last = Some(reading);
    }
}

impl Reading {
    fn take(state: &BrokerState, at_ms: TimestampMs, replicas: Option<Replicas>) -> Self {
        let (measured, traffic) = (&state.metrics, &state.core.partitions.traffic().clients);
        let monotonic = state.core.clock.monotonic();
        Self {
            at_ms,
            monotonic,
            counts: [
                traffic.bytes_in.get(),
                traffic.bytes_out.get(),
                traffic.records_in.get(),
                measured.requests.count(),
                measured.leaderships.isr_shrinks.get(),
                measured.leaderships.elected.get(),
            ],
            produces: measured.requests.durations(ApiKey::Produce),
            fetches: measured.requests.durations(ApiKey::Fetch),
            usage: ProcessUsage::read(),
            replicas: Replicas::renew(replicas, state, monotonic),
        }
    }

    fn since(&self, last: &Self, connection_count: u64) -> ChartSampleValues {
        let span_s = self.monotonic.saturating_sub(last.monotonic).as_secs_f64();
        let rate = |i: usize| real(self.counts[i].saturating_sub(last.counts[i])) / span_s;
        let p99 =
            |now: &HistogramSnapshot, then| now.since(then).quantile_ms(0.99).unwrap_or(f64::NAN);
        let cpu_s = self
            .usage
            .zip(last.usage)
            .map(|(now, then)| now.cpu_s - then.cpu_s);
        [
            rate(0),
            rate(1),
            rate(2),
            rate(3),
            rate(4),
            rate(5),
            p99(&self.produces, &last.produces),
            p99(&self.fetches, &last.fetches),
            real(self.replicas.under_replicated_count as u64),
            real(connection_count),
            real(self.replicas.sizes.log_bytes),
            self.usage.map_or(f64::NAN, |it| real(it.resident_bytes)),
            cpu_s.map_or(f64::NAN, |cpu_s| 100.0 * cpu_s / span_s),
        ]
    }
}

impl Replicas {
    fn renew(known: Option<Self>, state: &BrokerState, now: Duration) -> Self {
        let image = Arc::clone(&state.core.image());
        let (offset, local) = (image.offset(), Some(state.core.node_id()));
        let under_replicated_count = match known {
            Some(known) if known.offset == offset => known.under_replicated_count,
            _ => {
                let own = image.partitions_of(state.core.node_id());
                own.filter(|(_, _, it)| it.leader == local && is_under_replicated(it))
                    .count()
            }
        };
        let of = (offset, state.core.partitions.traffic().appended_bytes());
        let holds = |sizes: &Sizes| match now.saturating_sub(sizes.added_at) {
            age if sizes.of == of => age < SIZES_AGE_MAX,
            age => age < SIZES_AGE_MIN,
        };
        let sizes = known
            .map(|it| it.sizes)
            .filter(holds)
            .unwrap_or_else(|| Sizes {
                added_at: now,
                of,
                log_bytes: log_bytes(state),
            });
        Self {
            offset,
            under_replicated_count,
            sizes,
        }
    }
}

fn log_bytes(state: &BrokerState) -> u64 {
    let all = state.core.partitions.all().into_iter();
    let online = all.filter(|partition| !state.core.is_on_failed_disk(partition));
    let logs = online.filter_map(|partition| partition.log_stats());
    logs.map(|log| log.size_bytes).sum()
}
