//! Requests that cannot be decided yet: the transaction before is not complete, or the broker has no producer id at hand.
//!
//! Kafka refuses them, and the producer or its leader asks again after 20 to 100 ms. That pause would be most of the time
//! that a small transaction takes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::request::Request;
use super::state::TransactionalId;

/// How long a request waits. Then it is refused as in Kafka: the requests behind it on its connection wait, too.
pub(super) const WAIT_MAX: Duration = Duration::from_secs(1);
/// How often waiting requests are decided again at most, apart from when their transaction is complete.
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(10);
/// Requests that wait for one id: one from each leader of a transaction's partitions.
const REQUESTS_MAX: usize = 256;

/// A request and its client.
#[derive(Debug)]
pub(super) struct Asked<C> {
    pub(super) id: TransactionalId,
    pub(super) request: Request,
    pub(super) client: C,
    /// When it stops waiting. Monotonic.
    pub(super) until: Duration,
}

/// The requests that wait, for each id in the order in which they came.
#[derive(Debug)]
pub(super) struct Waiting<C> {
    by_id: BTreeMap<TransactionalId, Vec<Asked<C>>>,
    look_at: Option<Duration>,
}

impl<C> Waiting<C> {
    pub(super) const fn new() -> Self {
        Self {
            by_id: BTreeMap::new(),
            look_at: None,
        }
    }

    /// Whether one more request may wait for the id.
    pub(super) fn has_room(&self, id: &str) -> bool {
        self.by_id.get(id).is_none_or(|it| it.len() < REQUESTS_MAX)
    }

    /// The request is decided again at `look_at`, or earlier.
    pub(super) fn push(&mut self, asked: Asked<C>, look_at: Duration) {
        self.look_at = Some(self.next_deadline().map_or(look_at, |at| at.min(look_at)));
        let queue = self.by_id.entry(Arc::clone(&asked.id));
        queue.or_default().push(asked);
    }

    pub(super) fn take(&mut self, id: &str) -> Vec<Asked<C>> {
        self.by_id.remove(id).unwrap_or_default()
    }

    pub(super) fn take_all(&mut self) -> impl Iterator<Item = Asked<C>> + use<C> {
        std::mem::take(&mut self.by_id).into_values().flatten()
    }

    /// When all are to be decided again. Monotonic.
    pub(super) fn next_deadline(&self) -> Option<Duration> {
        self.look_at.filter(|_| !self.by_id.is_empty())
    }
}
