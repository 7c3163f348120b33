//! Decides when a call has stalled, and for how long its requests are retried.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use net::http_client::RequestProgress;
use object_store::{BackoffConfig, RetryConfig};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use crate::Error;
use crate::stats::{BucketOperation, BucketStatsRecorder};

/// Google documents an exponential backoff with jitter between these two values.
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(32);

tokio::task_local! {
    /// Connects a call with the HTTP transport, which alone sees its requests and their retries.
    pub(crate) static CURRENT_CALL: Arc<BucketCall>;
}

/// The backoff of `object_store`. [`RetryPolicy`] usually ends the retries before the library's own limits do.
pub(crate) fn retry_config(timeout: Duration) -> RetryConfig {
    RetryConfig {
        backoff: BackoffConfig {
            init_backoff: first_backoff(timeout),
            // A longer backoff would look like a stall.
            max_backoff: BACKOFF_MAX.min(timeout / 2),
            // The library draws each backoff at random up to this multiple of the last one, so 2 would hardly grow.
            base: 3.0,
        },
        ..RetryConfig::default()
    }
}

/// Shrinks with a timeout below the default of 30 seconds.
fn first_backoff(timeout: Duration) -> Duration {
    BACKOFF_MIN.min(timeout / 30)
}

/// For how long after the first failure a request is retried.
#[derive(Clone, Copy, Debug)]
pub(crate) enum RetryPolicy {
    /// Two retries. The caller can repeat the call at no extra cost, and learns promptly that the bucket is failing.
    Brief,
    /// For the request timeout, because the failure of a multipart upload discards all of its parts.
    Persistent,
}

/// The state of one call, which can consist of several requests.
pub(crate) struct BucketCall {
    stats: BucketStatsRecorder,
    operation: BucketOperation,
    timeout: Duration,
    retry_time: Duration,
    progress: Mutex<CallProgress>,
}

struct CallProgress {
    latest_at: Instant,
    /// The connection of the latest request, until a response arrives and the pool can give it to another call.
    connection: Option<RequestProgress>,
    failing_since: Option<Instant>,
}

impl BucketCall {
    pub(crate) fn new(
        stats: BucketStatsRecorder,
        operation: BucketOperation,
        timeout: Duration,
        policy: RetryPolicy,
    ) -> Arc<Self> {
        Arc::new(Self {
            stats,
            operation,
            timeout,
            retry_time: match policy {
                RetryPolicy::Brief => 2 * first_backoff(timeout),
                RetryPolicy::Persistent => timeout,
            },
            progress: Mutex::new(CallProgress {
                latest_at: Instant::now(),
                connection: None,
                failing_since: None,
            }),
        })
    }

    /// Runs the call until it ends, or until it has neither sent nor received anything for the timeout.
    pub(crate) async fn run<T>(
        self: Arc<Self>,
        request: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let mut request = pin!(CURRENT_CALL.scope(Arc::clone(&self), request));
        loop {
            if let Ok(outcome) = timeout_at(self.deadline(), &mut request).await {
                return outcome;
            }
            if self.deadline() <= Instant::now() {
                let progress = self.progress.lock();
                let route = progress
                    .connection
                    .as_ref()
                    .map_or("", RequestProgress::route);
                return Err(Error::Timeout(format!(
                    "the request timed out after {:?} without progress{route}",
                    self.timeout
                )));
            }
        }
    }

    fn deadline(&self) -> Instant {
        let progress = self.progress.lock();
        let written_at = progress
            .connection
            .as_ref()
            .and_then(RequestProgress::written_at);
        written_at.map_or(progress.latest_at, |at| at.max(progress.latest_at)) + self.timeout
    }

    pub(crate) fn on_request(&self, connection: RequestProgress) {
        self.stats.on_request(self.operation);
        let mut progress = self.progress.lock();
        progress.latest_at = Instant::now();
        progress.connection = Some(connection);
    }

    /// Records the response to a request, or the loss of its connection. Returns whether the retries are exhausted.
    pub(crate) fn on_response(&self, is_retriable: bool) -> bool {
        let (mut progress, now) = (self.progress.lock(), Instant::now());
        let since = progress.failing_since.unwrap_or(now);
        *progress = CallProgress {
            latest_at: now,
            connection: None,
            failing_since: is_retriable.then_some(since),
        };
        is_retriable && now >= since + self.retry_time
    }

    pub(crate) fn on_received(&self) {
        self.progress.lock().latest_at = Instant::now();
    }
}
