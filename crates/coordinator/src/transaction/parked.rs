//! Requests that cannot be decided yet, because the previous transaction is not complete or the broker has run out of
//! producer ids.
//!
//! Kafka rejects them, and the producer or its leader retries after 20 to 100 ms. That backoff would be most of the time
//! that a small transaction takes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::request::{TransactionRequest, TransactionResponse};
use super::state::TransactionalId;
use crate::runtime::RequestId;

/// How long a request stays parked before it is rejected as in Kafka. It blocks the later requests of its connection.
pub(super) const PARK_MAX: Duration = Duration::from_secs(1);
/// The shortest interval between retries. The completion of a transaction retries its requests at once.
pub(super) const RETRY_MIN: Duration = Duration::from_millis(10);
/// The most parked requests for one id. Each leader of a transaction's partitions sends one.
const REQUESTS_MAX: usize = 256;

/// A request that has no response yet.
#[derive(Debug)]
pub(super) struct UndecidedRequest {
    pub(super) id: TransactionalId,
    pub(super) request_id: RequestId,
    pub(super) request: TransactionRequest,
    /// The monotonic time after which it is not parked again.
    pub(super) until: Duration,
    /// Whether it has aborted the open transaction of another producer.
    pub(super) has_aborted: bool,
}

impl UndecidedRequest {
    /// Wraps the response in [`TransactionResponse::AfterAbort`] if that applies.
    pub(super) fn annotate(&self, response: TransactionResponse) -> TransactionResponse {
        if self.has_aborted {
            TransactionResponse::AfterAbort(Box::new(response))
        } else {
            response
        }
    }
}

/// The parked requests of each id, in the order of their arrival.
#[derive(Debug, Default)]
pub(super) struct ParkedRequests {
    by_id: BTreeMap<TransactionalId, Vec<UndecidedRequest>>,
    retry_at: Option<Duration>,
}

impl ParkedRequests {
    pub(super) fn has_room(&self, id: &str) -> bool {
        (self.by_id.get(id)).is_none_or(|parked| parked.len() < REQUESTS_MAX)
    }

    /// Parks a request until `retry_at` at the latest.
    pub(super) fn push(&mut self, request: UndecidedRequest, retry_at: Duration) {
        self.retry_at = Some(self.next_deadline().map_or(retry_at, |at| at.min(retry_at)));
        let queue = self.by_id.entry(Arc::clone(&request.id));
        queue.or_default().push(request);
    }

    pub(super) fn take(&mut self, id: &str) -> Vec<UndecidedRequest> {
        self.by_id.remove(id).unwrap_or_default()
    }

    pub(super) fn take_all(&mut self) -> impl Iterator<Item = UndecidedRequest> + use<> {
        std::mem::take(&mut self.by_id).into_values().flatten()
    }

    /// The monotonic time at which all requests are retried.
    pub(super) fn next_deadline(&self) -> Option<Duration> {
        self.retry_at.filter(|_| !self.by_id.is_empty())
    }
}
