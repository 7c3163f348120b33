//! Runs a channel's connection attempts in tasks, so that they outlive the calls that began them.
//!
//! A tonic channel polls its connector only while a call is waiting. Without a task, an attempt stalls when its call
//! times out, and then fails the next call however healthy the peer is. Heartbeats and votes have short timeouts, so
//! they could miss a controller again and again.

use std::io;
use std::time::Duration;

use hyper_util::rt::TokioIo;
use tokio::time::{Instant, timeout};
use tonic::transport::{Channel, Endpoint, Uri};
use tower::service_fn;

use super::RpcConnection;

/// How long an unused connection stays usable. A caller can try all other controllers in this time. Later the peer may
/// be gone, because keepalives begin only with the first call.
const CONNECTION_AGE_MAX: Duration = Duration::from_secs(3);
/// An error that no call has received in this time belongs to a cancelled call.
const ERROR_AGE_MAX: Duration = Duration::from_millis(100);

/// A channel that calls `connect` whenever it needs a connection.
pub(super) fn lazy_channel<F>(
    endpoint: &Endpoint,
    connect_timeout: Duration,
    connect: impl Fn() -> F + Clone + Send + 'static,
) -> Channel
where
    F: Future<Output = io::Result<RpcConnection>> + Send + 'static,
{
    endpoint.connect_with_connector_lazy(service_fn(move |_: Uri| {
        let connect = connect.clone();
        async move {
            loop {
                let attempt = timeout(connect_timeout, connect());
                let task = tokio::spawn(async { (attempt.await, Instant::now()) });
                let (result, finished) = task.await?;
                let result = result.unwrap_or_else(|elapsed| Err(elapsed.into()));
                let age_max = if result.is_ok() {
                    CONNECTION_AGE_MAX
                } else {
                    ERROR_AGE_MAX
                };
                if finished.elapsed() <= age_max {
                    return result.map(TokioIo::new);
                }
            }
        }
    }))
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::time::sleep;
    use tonic::body::Body;
    use tonic::codegen::http::Request;
    use tower::ServiceExt as _;

    use super::*;
    use crate::transport::{Routes, TransportConfig, in_process, serve};

    const SECOND: Duration = Duration::from_secs(1);

    /// A channel whose first DNS lookup takes `lookup`, and the number of its attempts.
    fn slow_channel(lookup: Duration) -> (Channel, Arc<AtomicUsize>) {
        let (connector, incoming) = in_process();
        tokio::spawn(async {
            serve(
                Routes::default(),
                incoming,
                &TransportConfig::default(),
                pending(),
            )
            .await
        });
        let attempts = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&attempts);
        let connect = move || {
            let is_first = counter.fetch_add(1, Ordering::Relaxed) == 0;
            let connector = connector.clone();
            async move {
                if is_first {
                    sleep(lookup).await;
                }
                // The TCP handshake begins only after the lookup.
                sleep(SECOND / 100).await;
                connector.connect().await
            }
        };
        let endpoint = Endpoint::from_static("http://raudal.invalid");
        (lazy_channel(&endpoint, SECOND, connect), attempts)
    }

    /// Cancels a call while it connects. The next call must succeed; returns the attempts of both.
    async fn attempts_after_cancelled_call(lookup: Duration, pause: Duration) -> usize {
        let (channel, attempts) = slow_channel(lookup);
        let call = || {
            timeout(
                SECOND / 4,
                channel.clone().oneshot(Request::new(Body::empty())),
            )
        };
        call().await.expect_err("the lookup takes longer");
        sleep(pause).await;
        call().await.expect("no timeout").expect("a response");
        attempts.load(Ordering::Relaxed)
    }

    #[tokio::test(start_paused = true)]
    async fn the_next_call_uses_the_connection_that_a_cancelled_call_began() {
        assert_eq!(attempts_after_cancelled_call(SECOND / 2, SECOND).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn the_next_call_does_not_inherit_a_connect_timeout() {
        assert_eq!(attempts_after_cancelled_call(SECOND * 5, SECOND).await, 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_that_was_long_unused_is_replaced() {
        assert_eq!(
            attempts_after_cancelled_call(SECOND / 2, SECOND * 60).await,
            2
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_waiting_call_fails_at_the_connect_timeout() {
        let (channel, attempts) = slow_channel(SECOND * 5);
        let response = channel.oneshot(Request::new(Body::empty())).await;
        response.expect_err("the attempt times out");
        assert_eq!(attempts.load(Ordering::Relaxed), 1);
    }
}
