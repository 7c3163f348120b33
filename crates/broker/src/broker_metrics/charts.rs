//! One hour of samples for the console's charts, in about 100 KB of memory.

use std::collections::VecDeque;

use parking_lot::Mutex;
use types::TimestampMs;

/// The sampling interval. Sample times are multiples of it, so that the samples of all brokers can be summed.
pub(crate) const EVERY_MS: i64 = 5000;
/// Older samples are dropped.
const KEPT_MS: i64 = 3_600_000;

/// The names and units that the console knows, in the order of a sample's values.
pub(crate) const FIGURES: [(&str, &str); 13] = [
    ("bytesIn", "bytes/s"),
    ("bytesOut", "bytes/s"),
    ("recordsIn", "records/s"),
    ("requests", "requests/s"),
    ("isrShrinks", "events/s"),
    ("elections", "events/s"),
    ("produceP99", "ms"),
    ("fetchP99", "ms"),
    ("partitionsUnderReplicated", "partitions"),
    ("connections", "connections"),
    ("diskUsed", "bytes"),
    ("memory", "bytes"),
    ("cpu", "percent"),
];

/// One value for each of [`FIGURES`]; NaN where there is none, as for the time of requests without any.
pub(crate) type ChartSampleValues = [f64; FIGURES.len()];

/// The samples. Shared; the housekeeping thread writes.
#[derive(Debug, Default)]
pub(crate) struct ChartHistory {
    samples: Mutex<VecDeque<(TimestampMs, ChartSampleValues)>>,
}

impl ChartHistory {
    /// `at_ms` is a multiple of [`EVERY_MS`].
    pub(crate) fn add(&self, at_ms: TimestampMs, values: ChartSampleValues) {
        let mut samples = self.samples.lock();
        // The wall clock may have been set back.
        while samples.pop_back_if(|(then, _)| *then >= at_ms).is_some() {}
        while samples
            .pop_front_if(|(then, _)| *then <= at_ms - KEPT_MS)
            .is_some()
        {}
        samples.push_back((at_ms, values));
    }

    /// The samples from `since_ms` on, oldest first. Where the broker has missed one, it has no values.
    pub(crate) fn since(&self, since_ms: TimestampMs) -> Vec<(TimestampMs, ChartSampleValues)> {
        let mut found: Vec<(TimestampMs, ChartSampleValues)> = Vec::new();
        let samples = self.samples.lock();
        for (at_ms, values) in samples.iter().filter(|(at_ms, _)| *at_ms >= since_ms) {
            while let Some(missed) = found
                .last()
                .map(|it| it.0 + EVERY_MS)
                .filter(|it| it < at_ms)
            {
                found.push((missed, [f64::NAN; FIGURES.len()]));
            }
            found.push((*at_ms, *values));
        }
        found
    }
}
