//! Sends requests to the right broker and repeats them while that may help, for `default.api.timeout.ms` at most.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use protocol::Request;
use tokio::time::{Instant, Sleep, timeout_at};
use types::ErrorCode;

use crate::backoff::JitteredBackoff;
use crate::connection::BrokerConnection;
use crate::coordinator::CoordinatorKeyType;
use crate::{Client, Error, Result};

/// How often metadata may lack the requested broker before the call fails.
const UNKNOWN_MAX: u32 = 2;
/// The pause after `CONCURRENT_TRANSACTIONS`, as in Kafka's producer. The markers of the previous transaction take a
/// few milliseconds, and `retry.backoff.ms` would be added to every transaction.
pub(crate) const MARKERS_PAUSE: Duration = Duration::from_millis(20);

/// The broker to send a request to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RequestTarget<'a> {
    /// Any broker.
    Any,
    /// The controller. In KRaft any broker forwards the request.
    Controller,
    /// This broker.
    Node(i32),
    /// The coordinator of this group.
    Coordinator(&'a str),
    /// The coordinator of this transactional id.
    Transaction(&'a str),
    /// The coordinator of this group, for the offsets of a transaction.
    PendingOffsets(&'a str),
}

impl RequestTarget<'_> {
    /// This broker, or any.
    pub(crate) fn node_or_any(node_id: Option<i32>) -> Self {
        node_id.map_or(Self::Any, Self::Node)
    }
}

/// The response to a request that changes something.
#[derive(Debug)]
pub(crate) struct MutationResponse<T> {
    pub(crate) response: T,
    /// Whether an earlier try may have been carried out although its response was lost.
    pub(crate) is_repeated: bool,
}

impl<T> MutationResponse<T> {
    /// Whether this code only means that an earlier try has succeeded.
    pub(crate) fn was_done_before(&self, code: i16, error: ErrorCode) -> bool {
        self.is_repeated && code == error.to_wire()
    }

    /// The code, or 0 if it only means that an earlier try has succeeded.
    pub(crate) fn code(&self, code: i16, error: ErrorCode) -> i16 {
        match self.was_done_before(code, error) {
            true => 0,
            false => code,
        }
    }
}

impl Client {
    /// Sends a request and repeats it on errors that may pass. `make` makes the request for the version that the
    /// broker speaks; `check` returns an error in the response if a retry may help. Returns the version and the
    /// response.
    pub(crate) async fn request<R: Request>(
        &self,
        target: RequestTarget<'_>,
        make: impl Fn(i16) -> R,
        check: impl Fn(&R::Response) -> Result<()>,
    ) -> Result<(i16, R::Response)> {
        self.request_up_to(i16::MAX, target, make, check).await
    }

    /// As [`Client::request`], in a version not above `cap`.
    pub(crate) async fn request_up_to<R: Request>(
        &self,
        cap: i16,
        target: RequestTarget<'_>,
        make: impl Fn(i16) -> R,
        check: impl Fn(&R::Response) -> Result<()>,
    ) -> Result<(i16, R::Response)> {
        let (version, answered) = self
            .request_noting_retries(cap, target, make, check)
            .await?;
        Ok((version, answered.response))
    }

    /// As [`Client::request_up_to`]. The result also tells whether an earlier try may have been carried out.
    pub(crate) async fn request_noting_retries<R: Request>(
        &self,
        cap: i16,
        target: RequestTarget<'_>,
        make: impl Fn(i16) -> R,
        check: impl Fn(&R::Response) -> Result<()>,
    ) -> Result<(i16, MutationResponse<R::Response>)> {
        let mut retry = RequestRetry::new(self, R::KEY.name());
        let (mut unknown_count, mut is_repeated) = (0, false);
        loop {
            let attempt = timeout_at(retry.deadline, self.request_once(cap, target, &make)).await;
            let error = match attempt {
                Err(_elapsed) => return Err(retry.timed_out()),
                Ok(Err(error)) => error,
                Ok(Ok((version, response))) => match check(&response) {
                    Err(error) if error.is_retriable() => error,
                    _ => {
                        let answered = MutationResponse {
                            response,
                            is_repeated,
                        };
                        return Ok((version, answered));
                    }
                },
            };
            is_repeated |= may_have_arrived(&error);
            // Metadata was refreshed before each retry and still lacks the broker.
            if matches!(
                (target, &error),
                (RequestTarget::Node(_), Error::UnknownBroker { .. })
            ) {
                unknown_count += 1;
                if unknown_count > UNKNOWN_MAX {
                    return Err(error);
                }
            }
            if error.code() == Some(ErrorCode::ConcurrentTransactions) {
                retry.pause(error, MARKERS_PAUSE)?.await;
                continue;
            }
            match target {
                RequestTarget::Coordinator(group) | RequestTarget::PendingOffsets(group) => {
                    self.forget_coordinator(group);
                }
                RequestTarget::Transaction(id) => {
                    self.forget_coordinator_of(CoordinatorKeyType::Transaction, id);
                }
                RequestTarget::Any | RequestTarget::Controller | RequestTarget::Node(_) => {}
            }
            retry.on_error(error).await?;
        }
    }

    async fn request_once<R: Request>(
        &self,
        cap: i16,
        target: RequestTarget<'_>,
        make: &impl Fn(i16) -> R,
    ) -> Result<(i16, R::Response)> {
        let connection = self.connection(target).await?;
        let address = &connection.address;
        let version = connection.versions.choose_up_to(R::KEY, cap, address)?;
        let response = connection.request_version(&make(version), version).await?;
        Ok((version, response))
    }

    /// The connection to the target, opened if there is none.
    pub(crate) fn connection<'a>(
        &'a self,
        target: RequestTarget<'a>,
    ) -> BoxFuture<'a, Result<Arc<BrokerConnection>>> {
        Box::pin(async move {
            match target {
                // Kafka's controllers do not forward requests to the active one.
                RequestTarget::Any if self.is_to_controllers() => self.controller().await,
                RequestTarget::Any => self.any_broker().await,
                RequestTarget::Controller => self.controller().await,
                RequestTarget::Node(id) => self.broker(id).await,
                RequestTarget::Coordinator(group) => self.coordinator(group).await,
                RequestTarget::Transaction(id) => {
                    self.coordinator_for_transactions(CoordinatorKeyType::Transaction, id)
                        .await
                }
                RequestTarget::PendingOffsets(group) => {
                    self.coordinator_for_transactions(CoordinatorKeyType::Group, group)
                        .await
                }
            }
        })
    }
}

/// Whether the request may have been carried out despite this error.
fn may_have_arrived(error: &Error) -> bool {
    matches!(error, Error::Disconnected { .. } | Error::TimedOut { .. })
        || error.code() == Some(ErrorCode::RequestTimedOut)
}

/// The deadline and the retry backoff of one call.
#[derive(Debug)]
pub(crate) struct RequestRetry<'a> {
    client: &'a Client,
    what: String,
    pub(crate) deadline: Instant,
    /// No retry begins after this time. It is the deadline, unless the client accepts partial results.
    retry_deadline: Instant,
    backoff: JitteredBackoff,
    last: Option<Error>,
}

impl<'a> RequestRetry<'a> {
    pub(crate) fn new(client: &'a Client, what: &str) -> Self {
        let (config, now) = (client.config(), Instant::now());
        Self {
            client,
            what: what.to_owned(),
            deadline: now + config.api_timeout,
            retry_deadline: now + client.retry_timeout(),
            backoff: JitteredBackoff::new(config.retry_backoff, config.retry_backoff_max),
            last: None,
        }
    }

    /// Pauses before another try, then refreshes the list of brokers.
    ///
    /// # Errors
    /// The error itself if a retry would not help; a timeout if no time is left.
    pub(crate) async fn on_error(&mut self, error: Error) -> Result<()> {
        if !error.is_retriable() || self.client.has_given_up(&error) {
            return Err(error);
        }
        if self.client.has_left(&error) {
            // Its successors get their own wait.
            let renewed = Instant::now() + self.client.retry_timeout();
            self.retry_deadline = self.deadline.min(renewed);
        }
        let pause = self.backoff.next_pause();
        self.pause(error, pause)?.await;
        self.client.rotate_metadata_source();
        if let Ok(Err(error)) = timeout_at(self.deadline, self.client.refresh(&[], false)).await {
            self.last = Some(error);
        }
        Ok(())
    }

    fn pause(&mut self, error: Error, pause: Duration) -> Result<Sleep> {
        tracing::debug!(what = self.what, %error, "request failed; retrying");
        self.last = Some(error);
        if Instant::now() + pause >= self.retry_deadline {
            return Err(self.timed_out_after(self.client.retry_timeout()));
        }
        Ok(tokio::time::sleep(pause))
    }

    /// The error for a call that has run out of time.
    pub(crate) fn timed_out(&mut self) -> Error {
        self.timed_out_after(self.client.config().api_timeout)
    }

    fn timed_out_after(&mut self, after: Duration) -> Error {
        Error::TimedOut {
            what: self.what.clone(),
            after,
            last: self.last.take().map(Arc::new),
        }
    }
}

/// The error for one item of a call that has ended with `end`. A timeout names the item's own last error.
pub(crate) fn error_of_item(end: &Error, last: Option<Error>) -> Error {
    match (end, last) {
        (Error::TimedOut { what, after, .. }, Some(last)) => Error::TimedOut {
            what: what.clone(),
            after: *after,
            last: Some(Arc::new(last)),
        },
        (_, last) => last.unwrap_or_else(|| end.clone()),
    }
}
