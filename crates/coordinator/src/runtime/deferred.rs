//! Defers responses until the records that they depend on are committed, like Kafka's `DeferredEventQueue`.
//!
//! ```text
//!  log of the shard   ────────────┬──────────┬───────────┬──▶
//!                                HW          │           │
//!  key a was written up to        │          ●           │      its responses wait for that high watermark
//!  key b was written up to        │                      ●
//!  key c                          │  has nothing above the HW:  its responses are ready at once
//! ```
//!
//! Reads wait like writes, so an offset that a client has fetched is never lost (G2 in `docs/promises.md`).

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use types::Offset;

/// The responses of one shard that have not been sent yet.
#[derive(Debug)]
pub(super) struct DeferredResponses<R> {
    high_watermark: Offset,
    /// The end offset (exclusive) of each key's last batch, if that is above the high watermark.
    written: HashMap<Arc<str>, Offset>,
    /// Responses with their monotonic deadlines, by the high watermark that releases them and then by arrival.
    deferred: BTreeMap<(Offset, u64), (R, Duration)>,
    count: u64,
    /// A lower bound of all deadlines. Every event asks for it, so it is not recomputed when a response is released.
    deadline: Option<Duration>,
    ready: Vec<R>,
}

impl<R> Default for DeferredResponses<R> {
    fn default() -> Self {
        Self {
            high_watermark: 0,
            written: HashMap::new(),
            deferred: BTreeMap::new(),
            count: 0,
            deadline: None,
            ready: Vec::new(),
        }
    }
}

impl<R> DeferredResponses<R> {
    pub(super) fn on_written(&mut self, key: &Arc<str>, end_offset: Offset) {
        if end_offset > self.high_watermark {
            self.written.insert(Arc::clone(key), end_offset);
        }
    }

    /// Holds the response until the key's records are committed or the deadline has passed.
    pub(super) fn defer(&mut self, key: &str, response: R, deadline: Duration) {
        let required = self.written.get(key).copied();
        let Some(offset) = required.filter(|offset| *offset > self.high_watermark) else {
            return self.ready.push(response);
        };
        let known = self.next_deadline();
        self.deadline = Some(known.map_or(deadline, |known| known.min(deadline)));
        (self.deferred).insert((offset, self.count), (response, deadline));
        self.count += 1;
    }

    pub(super) fn complete_now(&mut self, response: R) {
        self.ready.push(response);
    }

    pub(super) fn on_high_watermark(&mut self, high_watermark: Offset) {
        if high_watermark <= self.high_watermark {
            return;
        }
        self.high_watermark = high_watermark;
        while let Some(entry) = self.deferred.first_entry()
            && entry.key().0 <= high_watermark
        {
            self.ready.push(entry.remove().0);
        }
        self.written.retain(|_, end| *end > high_watermark);
    }

    /// Releases the responses whose deadline has passed, after `fail` has turned them into errors.
    pub(super) fn expire(&mut self, now: Duration, fail: impl Fn(R) -> R) {
        if self.next_deadline().is_none_or(|deadline| deadline > now) {
            return;
        }
        let expired = self.deferred.extract_if(.., |_, (_, due)| *due <= now);
        (self.ready).extend(expired.map(|(_, (response, _))| fail(response)));
        self.deadline = self.deferred.values().map(|(_, due)| *due).min();
    }

    pub(super) fn next_deadline(&self) -> Option<Duration> {
        self.deadline.filter(|_| !self.deferred.is_empty())
    }

    pub(super) fn drain_ready(&mut self) -> impl Iterator<Item = R> {
        self.ready.drain(..)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEADLINE: Duration = Duration::from_millis(100);

    fn ready(responses: &mut DeferredResponses<i64>) -> Vec<i64> {
        responses.drain_ready().collect()
    }

    #[test]
    fn responses_wait_for_the_records_of_their_own_key() {
        let mut responses = DeferredResponses::default();
        responses.on_high_watermark(10);
        responses.on_written(&"a".into(), 12);
        responses.defer("a", 1, DEADLINE);
        responses.defer("b", 2, DEADLINE);
        assert_eq!(ready(&mut responses), [2]);
        responses.on_written(&"b".into(), 13);
        responses.defer("b", 3, DEADLINE);
        responses.defer("a", 4, DEADLINE);
        responses.on_high_watermark(11);
        assert!(ready(&mut responses).is_empty());
        responses.on_high_watermark(12);
        assert_eq!(ready(&mut responses), [1, 4]);
        responses.on_high_watermark(13);
        assert_eq!(ready(&mut responses), [3]);
        assert!(responses.written.is_empty());
    }

    #[test]
    fn a_response_that_waits_too_long_fails_and_is_not_sent_again() {
        let mut responses = DeferredResponses::default();
        responses.on_written(&"a".into(), 1);
        responses.defer("a", 1, DEADLINE);
        assert_eq!(responses.next_deadline(), Some(DEADLINE));
        responses.expire(Duration::from_millis(99), |response| -response);
        assert!(ready(&mut responses).is_empty());
        responses.expire(DEADLINE, |response| -response);
        assert_eq!(ready(&mut responses), [-1]);
        assert_eq!(responses.next_deadline(), None);
        responses.on_high_watermark(1);
        assert!(ready(&mut responses).is_empty());
    }
}
