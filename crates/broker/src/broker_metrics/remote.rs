//! The metrics of tiered storage, and the decision whether it is failing.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bucket::BucketStats;
use events::EventCode;
use metrics::names::remote as names;
use metrics::{MetricsPage, SampleSubject, SampleWindow, real};
use parking_lot::Mutex;
use tiering::queries::RemoteBrokerStatus;
use tokio::sync::Semaphore;
use tracing::{error, info};

use crate::local_events;
use crate::partition::Partition;
use crate::remote::{ArchiveStatus, RemoteLogManager, steward};
use crate::state::BrokerState;

/// Errors are reported once they have lasted this long, so that one failed attempt is not an outage.
const FAILING_AFTER: Duration = Duration::from_secs(5);
/// Failed requests that nobody repeats are forgotten after this time. An idle broker would never see a success.
const FORGOTTEN_AFTER: Duration = Duration::from_mins(2);
/// The number of checks and audit steps that run at once. Each holds one chunk in memory.
const QUERIES_MAX: usize = 4;

/// Observes tiered storage for the sampler, for scrapes and for `kcli`. Its locks are held only for arithmetic.
#[derive(Debug)]
pub(crate) struct RemoteStorageMonitor {
    pub(crate) query_permits: Semaphore,
    failures: Mutex<FailureDetector>,
    appended_bytes: OnceLock<SampleWindow<u64>>,
}

impl RemoteStorageMonitor {
    pub(super) fn new() -> Self {
        Self {
            query_permits: Semaphore::new(QUERIES_MAX),
            failures: Mutex::default(),
            appended_bytes: OnceLock::new(),
        }
    }

    /// The current status. Records an event if it has begun or ceased to fail. Queries the file systems.
    pub(crate) fn status(
        &self,
        state: &BrokerState,
        remote: &RemoteLogManager,
        partitions: &[(Arc<Partition>, ArchiveStatus)],
    ) -> RemoteBrokerStatus {
        let archives = || partitions.iter().map(|(_, archive)| archive);
        let errors = || archives().filter_map(|archive| archive.error.as_deref());
        let (backup, image) = (remote.backup_status(), Arc::clone(&state.core.image()));
        let generation = image.remote_generation();
        let lockout = remote.lockout(&image).filter(|_| generation.is_some());
        let is_certain = lockout
            .as_ref()
            .is_some_and(|lockout| !lockout.may_be_transient());
        let lockout = lockout.map(|lockout| lockout.to_string());
        let claim_error = remote.claim_error.lock().clone();
        let other_error = backup
            .error
            .or_else(|| remote.reader.error())
            .or_else(|| remote.backfills.error());
        // A lockout explains the errors that follow from it.
        let task_error = (claim_error.as_deref().or(lockout.as_deref()))
            .or_else(|| errors().next())
            .or(other_error.as_deref());
        let times = archives().map(|archive| archive.restorable_at);
        let now_ms = state.core.cluster_clock.now_ms();
        let backed_up_at = backup.outdated_after.unwrap_or(now_ms);
        let restorable_at = times.chain([Some(backed_up_at)]).min().flatten();
        let certain_error = lockout.as_deref().filter(|_| is_certain);
        RemoteBrokerStatus {
            bucket: Some(remote.config.bucket.url.to_string()),
            generation: generation.map(|generation| generation.current),
            is_take_over_pending: generation.is_some_and(|generation| {
                !generation.ancestors.is_empty() && !generation.owns_ancestors
            }),
            restorable_at: restorable_at.filter(|_| lockout.is_none() && generation.is_some()),
            is_steward: steward(&image) == Some(state.core.node_id()),
            is_locked_out: lockout.is_some(),
            backup_at: backup.last.map(|(_, at)| at),
            error: self.observe(state, certain_error, task_error, &remote.bucket.stats()),
            replication_error: state
                .replication
                .objects
                .as_ref()
                .and_then(|objects| objects.error()),
            lag_bytes: archives().map(|archive| archive.lag_bytes).sum(),
            failing_count: errors().count(),
            repairing_count: archives().filter(|archive| archive.is_repairing).count(),
            disk_full_in_s: self.disk_full_in_s(state),
        }
    }

    /// `certain_error` is reported at once, because no retry ends it.
    fn observe(
        &self,
        state: &BrokerState,
        certain_error: Option<&str>,
        task_error: Option<&str>,
        requests: &BucketStats,
    ) -> Option<String> {
        let mut failures = self.failures.lock();
        let was_failing = failures.is_failing;
        let lasting = failures.observe(state.core.clock.monotonic(), task_error, requests);
        let error = certain_error.or(lasting);
        failures.is_failing = error.is_some();
        drop(failures);
        if was_failing != error.is_some() {
            if let Some(error) = error {
                error!(error, event = %EventCode::BucketFailing, "tiered storage is failing");
            } else {
                info!(event = %EventCode::BucketRecovered, "tiered storage has recovered");
            }
            state
                .core
                .events
                .record(local_events::bucket(state.core.node_id(), error));
        }
        error.map(str::to_owned)
    }

    /// A lower bound at a steady rate: it assumes that all writes go to the fullest disk, and that nothing is deleted.
    fn disk_full_in_s(&self, state: &BrokerState) -> Option<u64> {
        let (now, total) = (
            state.core.clock.monotonic(),
            state.core.partitions.traffic().appended_bytes(),
        );
        let window = self
            .appended_bytes
            .get_or_init(|| SampleWindow::new(now, total));
        let (span, earlier) = window.earlier(now, &total);
        let written = Some(total.saturating_sub(earlier)).filter(|bytes| *bytes > 0)?;
        let spaces = state
            .core
            .log_dirs
            .spaces()
            .into_iter()
            .filter_map(|(_, space)| space);
        let free = spaces
            .map(|space| space.usable_bytes.saturating_sub(space.kept_bytes()))
            .min()?;
        (u128::from(free) * span.as_millis() / u128::from(written) / 1000)
            .try_into()
            .ok()
    }
}

/// Tells lasting failures from single ones. Its times are monotonic.
#[derive(Debug, Default)]
struct FailureDetector {
    tasks_failing_since: Option<Duration>,
    /// The number of failed requests, and when it was last seen to grow.
    failed_requests: (u64, Duration),
    /// Whether requests were still failing [`FAILING_AFTER`] after the first one.
    has_repeated_failure: bool,
    is_failing: bool,
}

impl FailureDetector {
    /// The error to report. `task_error` is that of an upload, a repair or a backup that is waiting for its retry.
    fn observe<'a>(
        &mut self,
        now: Duration,
        task_error: Option<&'a str>,
        stats: &'a BucketStats,
    ) -> Option<&'a str> {
        let since = self.tasks_failing_since.unwrap_or(now);
        self.tasks_failing_since = task_error.map(|_| since);
        let of_tasks = task_error.filter(|_| now.saturating_sub(since) >= FAILING_AFTER);

        let count = stats.put.errors + stats.get.errors + stats.list.errors + stats.delete.errors;
        let has_lasted = stats.failing_for >= Some(FAILING_AFTER);
        if count > self.failed_requests.0 {
            self.failed_requests = (count, now);
            self.has_repeated_failure = has_lasted;
        }
        let is_recent = now.saturating_sub(self.failed_requests.1) < FORGOTTEN_AFTER;
        self.has_repeated_failure &= has_lasted && is_recent;
        let of_requests = stats
            .last_error
            .as_deref()
            .filter(|_| self.has_repeated_failure);

        of_tasks.or(of_requests)
    }
}

/// Records the events, and keeps the write rate recent, also while nobody scrapes.
pub(super) fn sample(state: &BrokerState) {
    if let Some(remote) = &state.remote.manager {
        state
            .metrics
            .remote
            .status(state, remote, &remote.partition_status());
    }
}

/// Writes nothing if the broker has no bucket.
pub(super) fn write(state: &BrokerState, page: &mut MetricsPage<'_>, topics_max: usize) {
    let Some(remote) = &state.remote.manager else {
        return;
    };
    let partitions = remote.partition_status();
    write_topics(page, &partitions, topics_max);
    let requests = remote.bucket.stats();
    for (family, value) in [
        (&names::COPY_REQUESTS, requests.put.requests),
        (&names::COPY_ERRORS, requests.put.errors),
        (&names::COPY_BYTES, requests.put.bytes),
        (&names::FETCH_REQUESTS, requests.get.requests),
        (&names::FETCH_ERRORS, requests.get.errors),
        (&names::FETCH_BYTES, requests.get.bytes),
        (&names::DELETE_REQUESTS, requests.delete.requests),
        (&names::DELETE_ERRORS, requests.delete.errors),
        (&names::LIST_REQUESTS, requests.list.requests),
        (&names::LIST_ERRORS, requests.list.errors),
    ] {
        page.one(family, value);
    }
    let status = state.metrics.remote.status(state, remote, &partitions);
    page.one(&names::FAILING, status.error.is_some());
    if let Some(objects) = &state.replication.objects {
        page.one(&names::REPLICATED_BYTES, objects.referenced_bytes.get());
        page.one(&names::REPLICATION_FALLBACKS, objects.fallback_count.get());
        page.one(
            &names::REPLICATION_FAILING,
            status.replication_error.is_some(),
        );
    }
    page.one(&names::FAILING_PARTITIONS, status.failing_count);
    page.one(&names::REPAIRING_PARTITIONS, status.repairing_count);
    let now_ms = state.core.cluster_clock.now_ms();
    let age_ms = status
        .restorable_at
        .map(|at| now_ms.saturating_sub(at).max(0).unsigned_abs());
    page.one(
        &names::RESTORABLE_AGE,
        age_ms.map_or(f64::INFINITY, |ms| real(ms / 1000)),
    );
    page.one(&names::CACHE, remote.reader.cache_bytes());
    page.one(
        &names::DISK_FULL_IN,
        status.disk_full_in_s.map_or(f64::INFINITY, real),
    );
}

fn write_topics(
    page: &mut MetricsPage<'_>,
    partitions: &[(Arc<Partition>, ArchiveStatus)],
    topics_max: usize,
) {
    let mut topics: BTreeMap<&str, [u64; 3]> = BTreeMap::new();
    for (partition, archive) in partitions {
        let [lag_bytes, lag_segments, bytes] = topics
            .entry(&partition.topic_partition().topic)
            .or_default();
        *lag_bytes += archive.lag_bytes;
        *lag_segments += archive.lag_segments;
        *bytes += partition.tiered_state().map_or(0, |pointer| pointer.bytes);
    }
    let shown = topics.iter().take(topics_max);
    let shown: Vec<_> = shown
        .filter(|(name, _)| page.may_see(SampleSubject::Topic(name)))
        .collect();
    let families = [
        &names::COPY_LAG_BYTES,
        &names::COPY_LAG_SEGMENTS,
        &names::LOG_SIZE,
    ];
    for (index, family) in families.into_iter().enumerate() {
        let mut samples = page.family(family);
        samples.add(&[], topics.values().map(|sums| sums[index]).sum::<u64>());
        for &(&name, sums) in &shown {
            samples.add(&[name.into()], sums[index]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_of_a_task_is_reported_while_it_lasts() {
        let (mut detector, stats) = (FailureDetector::default(), BucketStats::default());
        for (second, error, expected) in [
            (0, Some("a"), None),
            (5, Some("b"), Some("b")),
            (900, Some("b"), Some("b")),
            (901, None, None),
            (902, Some("c"), None),
        ] {
            assert_eq!(
                detector.observe(Duration::from_secs(second), error, &stats),
                expected
            );
        }
    }

    #[test]
    fn failed_requests_are_reported_only_while_they_are_repeated() {
        let mut detector = FailureDetector::default();
        for (second, errors, failing_s, expected) in [
            (1, 1, Some(1), false),
            (10, 1, Some(10), false),
            (15, 2, Some(15), true),
            (60, 2, Some(60), true),
            (200, 2, Some(200), false),
            (205, 3, Some(205), true),
            (210, 3, None, false),
        ] {
            let mut stats = BucketStats::default();
            stats.get.errors = errors;
            stats.last_error = Some("denied".to_owned());
            stats.failing_for = failing_s.map(Duration::from_secs);
            let error = detector.observe(Duration::from_secs(second), None, &stats);
            assert_eq!(error.is_some(), expected, "at {second} s");
        }
    }
}
