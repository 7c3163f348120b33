//! Producers whose first batch was rejected because the transaction coordinator did not verify it.
//!
//! An unknown producer may start with any sequence number. If its second batch were accepted while
//! the first is being retried, the first would be out of order permanently.

use std::collections::BTreeMap;

use types::{ProducerEpoch, ProducerId, ProducerIdAndEpoch, TimestampMs};

/// Producers remembered in one log. Beyond that, the one that was turned away first is forgotten.
const UNVERIFIED_COUNT_MAX: usize = 1024;

/// The batch that has to come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct First {
    epoch: ProducerEpoch,
    base_sequence: i32,
    since_ms: TimestampMs,
}

/// The rejected first batch of each unverified producer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct UnverifiedProducers(BTreeMap<ProducerId, First>);

impl UnverifiedProducers {
    pub(super) fn note(
        &mut self,
        producer: ProducerIdAndEpoch,
        base_sequence: i32,
        now_ms: TimestampMs,
    ) {
        let new = First {
            epoch: producer.epoch,
            base_sequence,
            since_ms: now_ms,
        };
        let first = self.0.entry(producer.id).or_insert(new);
        if new.epoch > first.epoch
            || (new.epoch == first.epoch && base_sequence < first.base_sequence)
        {
            *first = new;
        }
        if self.0.len() > UNVERIFIED_COUNT_MAX
            && let Some((&oldest, _)) = self.0.iter().min_by_key(|(_, first)| first.since_ms)
        {
            self.0.remove(&oldest);
        }
    }

    /// Whether a batch before this one is still to come.
    pub(super) fn is_ahead(&self, producer: ProducerIdAndEpoch, base_sequence: i32) -> bool {
        let first = self.0.get(&producer.id);
        first.is_some_and(|it| it.epoch == producer.epoch && it.base_sequence < base_sequence)
    }

    pub(super) fn forget(&mut self, id: ProducerId) {
        self.0.remove(&id);
    }

    pub(super) fn expire(&mut self, now_ms: TimestampMs, expiration_ms: i64) {
        self.0
            .retain(|_, first| now_ms.saturating_sub(first.since_ms) < expiration_ms);
    }
}
