//! Request metrics by API: counts, latencies and errors. Kafka: `RequestMetrics`.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use metrics::names::requests as names;
use metrics::{Counter, DurationHistogram, HistogramSnapshot, MetricsPage, SampleWindow, real};
use protocol::ApiKey;
use tokio::time::Instant;
use types::ErrorCode;

/// The quantiles that Kafka has, as the JMX exporter spells them.
const QUANTILES: [(&str, f64); 6] = [
    ("0.50", 0.5),
    ("0.75", 0.75),
    ("0.95", 0.95),
    ("0.98", 0.98),
    ("0.99", 0.99),
    ("0.999", 0.999),
];

/// The errors with which Produce and Fetch requests fail during a failover. They are exported with 0 from the start,
/// because Prometheus' `rate()` does not count the first sample of a series, and a failover often ends within one scrape.
const FAILOVER_ERRORS: [(ApiKey, ErrorCode); 9] = [
    (ApiKey::Produce, ErrorCode::NotLeaderOrFollower),
    (ApiKey::Produce, ErrorCode::NotEnoughReplicas),
    (ApiKey::Produce, ErrorCode::RequestTimedOut),
    (ApiKey::Produce, ErrorCode::KafkaStorageError),
    (ApiKey::Fetch, ErrorCode::NotLeaderOrFollower),
    (ApiKey::Fetch, ErrorCode::FencedLeaderEpoch),
    (ApiKey::Fetch, ErrorCode::UnknownLeaderEpoch),
    (ApiKey::Fetch, ErrorCode::OffsetNotAvailable),
    (ApiKey::Fetch, ErrorCode::KafkaStorageError),
];

/// The metrics of all APIs, indexed by API key. An API's 3 KB of counters are allocated on its first request.
#[derive(Debug)]
pub(crate) struct RequestMetrics(Box<[OnceLock<Arc<Api>>]>);

#[derive(Debug)]
struct Api {
    key: ApiKey,
    by_version: Box<[Counter]>,
    /// Indexed by the error code plus one, since the lowest code is -1.
    by_error: Box<[Counter]>,
    total: DurationHistogram,
    /// The latencies of fetches without their wait for records, whose length the consumer chooses.
    without_wait: DurationHistogram,
    lately: SampleWindow<HistogramSnapshot>,
    throttled: Counter,
    throttled_ms: Counter,
}

/// Times one request from its arrival to its response.
#[derive(Clone, Debug)]
pub(crate) struct RequestTimer {
    api: Arc<Api>,
    arrived: Instant,
    woken: Instant,
}

fn slots<T: Default>(last: Option<i16>) -> Box<[T]> {
    (0..=last.unwrap_or(0)).map(|_| T::default()).collect()
}

fn slot<T>(slots: &[T], number: i16) -> Option<&T> {
    slots.get(usize::try_from(number).ok()?)
}

impl Default for RequestMetrics {
    fn default() -> Self {
        Self(slots(ApiKey::ALL.iter().map(|key| key.to_wire()).max()))
    }
}

impl RequestMetrics {
    /// Counts a request that has just arrived.
    pub(crate) fn begin(&self, key: ApiKey, version: i16) -> RequestTimer {
        let api = slot(&self.0, key.to_wire()).expect("every API has a slot");
        let api = api.get_or_init(|| Arc::new(Api::new(key)));
        if let Some(count) = slot(&api.by_version, version) {
            count.increment();
        }
        let arrived = Instant::now();
        RequestTimer {
            api: Arc::clone(api),
            arrived,
            woken: arrived,
        }
    }

    /// How many requests have arrived.
    pub(crate) fn count(&self) -> u64 {
        let counts = self.used().flat_map(|api| &api.by_version);
        counts.map(Counter::get).sum()
    }

    /// How long requests took, without a fetch's wait for records.
    pub(crate) fn durations(&self, key: ApiKey) -> HistogramSnapshot {
        let api = slot(&self.0, key.to_wire()).and_then(OnceLock::get);
        api.map(|api| api.durations()).unwrap_or_default()
    }

    fn used(&self) -> impl Iterator<Item = &Api> {
        self.0.iter().filter_map(OnceLock::get).map(Arc::as_ref)
    }

    /// `now` is monotonic.
    pub(crate) fn write(&self, page: &mut MetricsPage<'_>, now: Duration) {
        self.write_counts(page);
        self.write_errors(page);
        let mut samples = page.family(&names::TOTAL_TIME);
        for api in self.used() {
            let total = api.total.get();
            let lately = total.since(&api.lately.earlier(now, &total).1);
            for name in api.names() {
                for (quantile, share) in QUANTILES {
                    let ms = lately.quantile_ms(share).unwrap_or(0.0);
                    samples.add(&[name.into(), quantile.into()], ms);
                }
            }
        }
        let mut samples = page.family(&names::DURATION);
        for api in self.used() {
            samples.add_durations(&[api.key.name().into()], &api.durations());
        }
        let mut samples = page.family(&names::THROTTLED);
        for api in self.used() {
            samples.add(&[api.key.name().into()], api.throttled.get());
        }
        let mut samples = page.family(&names::THROTTLE_TIME);
        for api in self.used() {
            let seconds = real(api.throttled_ms.get()) / 1000.0;
            samples.add(&[api.key.name().into()], seconds);
        }
    }

    fn write_counts(&self, page: &mut MetricsPage<'_>) {
        let named = || {
            self.used()
                .flat_map(|api| api.names().map(move |name| (name, api)))
        };
        let mut samples = page.family(&names::COUNT);
        for (name, api) in named() {
            let counts = (0..).zip(api.by_version.iter().map(Counter::get));
            for (version, count) in counts.filter(|(_, count)| *count > 0) {
                samples.add(&[name.into(), i32::into(version)], count);
            }
        }
        let mut samples = page.family(&names::TOTAL_TIME_COUNT);
        for (name, api) in named() {
            samples.add(&[name.into()], api.total.get().count());
        }
    }

    fn write_errors(&self, page: &mut MetricsPage<'_>) {
        let zeros = FAILOVER_ERRORS.map(|(key, error)| ((key.name(), error.name()), 0));
        let mut errors = BTreeMap::from(zeros);
        for api in self.used() {
            let counts = (-1..).zip(api.by_error.iter().map(Counter::get));
            for (code, count) in counts.filter(|(_, count)| *count > 0) {
                if let Some(error) = ErrorCode::from_wire(code) {
                    errors.insert((api.key.name(), error.name()), count);
                }
            }
        }
        let mut samples = page.family(&names::ERRORS);
        for ((request, error), count) in errors {
            samples.add(&[request.into(), error.into()], count);
        }
    }
}

impl Api {
    fn new(key: ApiKey) -> Self {
        Self {
            key,
            by_version: slots(Some(*key.versions().end())),
            by_error: slots(ErrorCode::ALL.last().map(|code| code.to_wire() + 1)),
            total: DurationHistogram::new(),
            without_wait: DurationHistogram::new(),
            lately: SampleWindow::new(Duration::ZERO, HistogramSnapshot::default()),
            throttled: Counter::default(),
            throttled_ms: Counter::default(),
        }
    }

    /// Kafka also reports consumer fetches under a second name, which most dashboards query.
    fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        let second = (self.key == ApiKey::Fetch).then_some("FetchConsumer");
        [self.key.name()].into_iter().chain(second)
    }

    fn durations(&self) -> HistogramSnapshot {
        match self.key {
            ApiKey::Fetch => self.without_wait.get(),
            _ => self.total.get(),
        }
    }
}

impl RequestTimer {
    /// A fetch has waited for records until now.
    pub(crate) fn on_woken(&mut self) {
        self.woken = Instant::now();
    }

    /// Called when the response is ready. `first_error_code` is `None` if it is not known.
    pub(crate) fn finish(&self, first_error_code: Option<i16>, throttle_time: Duration) {
        let (api, now) = (&*self.api, Instant::now());
        api.total.record(now - self.arrived);
        if api.key == ApiKey::Fetch {
            api.without_wait.record(now - self.woken);
        }
        let by_error = |code: i16| slot(&api.by_error, code.saturating_add(1));
        if let Some(count) = first_error_code.and_then(by_error) {
            count.increment();
        }
        if !throttle_time.is_zero() {
            api.throttled.increment();
            api.throttled_ms
                .add(throttle_time.as_millis().try_into().unwrap_or(0));
        }
    }
}
