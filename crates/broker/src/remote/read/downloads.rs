//! Starts the queued downloads within the limits of memory, concurrency and rate.

use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::{RemoteCacheKey, RemoteLogReader, setting};
use crate::remote::RemoteDeps;

/// How often a blocked queue is checked, because time alone ends the rate limit and the protection of cached entries.
const RECHECK_INTERVAL: Duration = Duration::from_millis(10);
const LOG_INTERVAL: Duration = Duration::from_secs(10);
/// Readers retry at least every 5 seconds, so a failure is over once no download has failed for this long.
const FAILURE_EXPIRY: Duration = Duration::from_secs(15);
/// Downloads that fail within this time may have a single, brief cause.
const FAILURE_DURATION_MIN: Duration = Duration::from_secs(2);

/// Runs on the bucket's runtime. It sets no timer while nothing is queued.
///
/// # Cancel safety
/// The running downloads are aborted, and remote reads make no further progress.
pub(in crate::remote) async fn run(state: &RemoteDeps) {
    let Some(reader) = state.manager.as_ref().map(|remote| &remote.reader) else {
        return;
    };
    let mut running = JoinSet::new();
    let mut rate = DownloadRate::default();
    let mut failures = FailureLog::default();
    loop {
        let [running_max, bytes_per_second] = [
            "remote.log.reader.threads",
            "remote.log.manager.fetch.max.bytes.per.second",
        ]
        .map(|key| setting(&state.core.config, &state.core.image(), key));
        while (running.len() as u64) < running_max {
            if let Some(download) = reader.indexes.admit().or_else(|| reader.manifests.admit()) {
                running.spawn(download.run);
            } else if rate.allows(bytes_per_second, state.core.clock.monotonic())
                && let Some(download) = reader.chunks.admit()
            {
                rate.debt_bytes += metrics::real(download.bytes as u64);
                running.spawn(download.run);
            } else {
                break;
            }
        }
        let is_blocked = (running.len() as u64) < running_max
            && (reader.chunks.has_queued()
                || reader.indexes.has_queued()
                || reader.manifests.has_queued());
        tokio::select! {
            () = reader.work.notified() => {}
            () = sleep(RECHECK_INTERVAL), if is_blocked => {}
            Some(ended) = running.join_next() => if let Ok(Err((key, error))) = ended {
                failures.record(state, key, &error);
                reader.on_failure(error);
            }
        }
    }
}

/// A series of failed downloads.
pub(super) struct DownloadFailure {
    first_at: Instant,
    last_at: Instant,
    error: bucket::Error,
}

impl RemoteLogReader {
    /// Why readers are stuck, if downloads keep failing. Other requests to the bucket may succeed meanwhile.
    pub(crate) fn error(&self) -> Option<String> {
        let failure = self.failure.lock();
        let failure = failure.as_ref()?;
        let is_lasting = failure.last_at >= failure.first_at + FAILURE_DURATION_MIN;
        (is_lasting && failure.last_at.elapsed() < FAILURE_EXPIRY)
            .then(|| failure.error.to_string())
    }

    fn on_failure(&self, error: bucket::Error) {
        let (mut failure, now) = (self.failure.lock(), Instant::now());
        let earlier = failure.take_if(|earlier| now < earlier.last_at + FAILURE_EXPIRY);
        *failure = Some(DownloadFailure {
            first_at: earlier.map_or(now, |earlier| earlier.first_at),
            last_at: now,
            error,
        });
    }
}

/// Downloaded bytes are a debt, which decreases at the allowed rate.
#[derive(Default)]
struct DownloadRate {
    debt_bytes: f64,
    updated_at: Duration,
}

impl DownloadRate {
    /// A burst of one second is allowed.
    fn allows(&mut self, bytes_per_second: u64, now: Duration) -> bool {
        let rate = metrics::real(bytes_per_second);
        let paid = now.saturating_sub(self.updated_at).as_secs_f64() * rate;
        (self.debt_bytes, self.updated_at) = ((self.debt_bytes - paid).max(0.0), now);
        self.debt_bytes < rate
    }
}

#[derive(Default)]
struct FailureLog {
    logged_at: Option<Instant>,
    unlogged_count: u64,
}

impl FailureLog {
    fn record(&mut self, state: &RemoteDeps, key: RemoteCacheKey, error: &bucket::Error) {
        self.unlogged_count += 1;
        if self.logged_at.is_some_and(|at| at.elapsed() < LOG_INTERVAL) {
            return;
        }
        self.logged_at = Some(Instant::now());
        let failure_count = std::mem::take(&mut self.unlogged_count);
        let image = state.core.image();
        let topic = image
            .topic_by_id(key.folder)
            .map(|topic| topic.name().to_string());
        warn!(topic, partition = key.partition, failure_count, %error, "records cannot be read from the bucket");
    }
}
