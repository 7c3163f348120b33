//! The idempotent and transactional producers of a log. Their state shows whether a batch is a retry, the next one in
//! sequence, or comes after a gap; and where the oldest open transaction starts.
//!
//! ```text
//!              window of five batches                 next sequence expected
//!   producer 7   [0‥4] [5‥5] [6‥9] [10‥10] [11‥14]    15   (after 2³¹-1 comes 0)
//!                  └ a batch equal to one of these is a retry: same offsets, no write
//! ```
//!
//! The state can always be rebuilt from the log. A [`snapshot`] only makes that faster; after a truncation the state is
//! read from a snapshot at or below the new end.
//!
//! Nothing here touches a file or a clock, so tests can run these rules without a log.

mod aborted;
mod check;
mod entry;
mod expiry;
pub(crate) mod snapshot;
#[cfg(test)]
mod tests;
mod unstable_transactions;
mod unverified_producers;

use std::collections::HashMap;

use protocol::records::{BatchHeader, EndTxnMarker, Outcome};
use types::{Offset, ProducerEpoch, ProducerId, TimestampMs};

pub use aborted::{AbortedSearch, AbortedTransaction};
pub(crate) use check::producer_of;
pub use check::{AppendDecision, AppendOrigin, ProducerStatus, TxnVerification};
pub use entry::BatchMeta;
pub(crate) use entry::ProducerStateEntry;
use expiry::ExpiryProgress;
pub(crate) use expiry::ProducerExpiryFilter;
pub use snapshot::describe_snapshot;
use unstable_transactions::UnstableTransactions;
use unverified_producers::UnverifiedProducers;

/// A producer's state for `DescribeProducers`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerDescription {
    /// Its id.
    pub producer_id: ProducerId,
    /// Its epoch.
    pub producer_epoch: ProducerEpoch,
    /// Sequence of its last record, -1 if this epoch has written none.
    pub last_sequence: i32,
    /// Largest timestamp of its last batch.
    pub last_timestamp: TimestampMs,
    /// Epoch of the coordinator that last ended one of its transactions, -1 if there is none.
    pub coordinator_epoch: i32,
    /// First offset of its open transaction, if there is one.
    pub transaction_start_offset: Option<Offset>,
}

/// Each producer's epoch, and the last offset (inclusive) of its last batch of records in that epoch.
#[derive(Debug, Clone, Default)]
pub struct LastBatches(HashMap<ProducerId, (ProducerEpoch, Option<Offset>)>);

impl LastBatches {
    /// Whether this batch holds its producer's state: it is the last one with records, or a marker of an epoch that has
    /// no records.
    #[must_use]
    pub fn contains(&self, header: &BatchHeader) -> bool {
        match self.0.get(&header.producer_id) {
            Some((_, Some(last_offset))) => *last_offset == header.last_offset(),
            Some((epoch, None)) => header.is_control() && header.producer_epoch == *epoch,
            None => false,
        }
    }
}

/// The producers of one log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProducerStateManager {
    by_id: HashMap<ProducerId, ProducerStateEntry>,
    unstable: UnstableTransactions,
    unverified: UnverifiedProducers,
    /// The markers of producers that have expired lie below this offset.
    forgotten_markers_end: Offset,
    expiry: ExpiryProgress,
}

impl ProducerStateManager {
    /// The number of known producers.
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    /// The ids of the known producers, in no order.
    pub(crate) fn ids(&self) -> impl Iterator<Item = ProducerId> {
        self.by_id.keys().copied()
    }

    pub(crate) fn get(&self, id: ProducerId) -> Option<&ProducerStateEntry> {
        self.by_id.get(&id)
    }

    /// All producers, in no order.
    #[must_use]
    pub fn describe(&self) -> Vec<ProducerDescription> {
        let describe = |(id, producer): (&ProducerId, &ProducerStateEntry)| ProducerDescription {
            producer_id: *id,
            producer_epoch: producer.epoch,
            last_sequence: producer.last_sequence(),
            last_timestamp: producer.last_timestamp,
            coordinator_epoch: producer.coordinator_epoch,
            transaction_start_offset: producer.transaction_start,
        };
        self.by_id.iter().map(describe).collect()
    }

    /// The batches that compaction keeps for the producers' sake.
    #[must_use]
    pub fn last_batches(&self) -> LastBatches {
        let last = |(id, producer): (&ProducerId, &ProducerStateEntry)| {
            let last_offset = producer.batches().last().map(|batch| batch.last_offset);
            (*id, (producer.epoch, last_offset))
        };
        LastBatches(self.by_id.iter().map(last).collect())
    }

    /// Adds a batch of records that is in the log: appended just now, copied from the leader, or read again. `seen_ms`
    /// is the time for expiry.
    pub fn on_batch(&mut self, header: &BatchHeader, seen_ms: TimestampMs) {
        if !header.has_producer() || header.is_control() {
            return;
        }
        let producer = self.entry(header.producer_id);
        producer.start_epoch(header.producer_epoch);
        producer.push(BatchMeta::of(header));
        producer.last_seen_ms = seen_ms;
        // Compaction empties only batches of completed transactions, and another leader may have removed the marker.
        let has_records = header.record_count > 0;
        if header.is_transactional() && has_records && producer.transaction_start.is_none() {
            producer.transaction_start = Some(header.base_offset);
            self.unstable.on_begin(header.base_offset, seen_ms);
        }
    }

    /// The leader has appended the producer's last marker, which has not bumped the epoch. The log does not say that.
    pub fn on_marker_of_same_epoch(&mut self, id: ProducerId) {
        if let Some(producer) = self.by_id.get_mut(&id) {
            producer.same_epoch_markers_end = producer.markers_end;
        }
    }

    /// Adds a marker that is in the log. Returns the transaction that it aborts, if one was open.
    pub fn on_marker(
        &mut self,
        header: &BatchHeader,
        marker: EndTxnMarker,
        seen_ms: TimestampMs,
    ) -> Option<AbortedTransaction> {
        if !header.has_producer() {
            return None;
        }
        let producer = self.entry(header.producer_id);
        producer.start_epoch(header.producer_epoch);
        producer.coordinator_epoch = marker.coordinator_epoch;
        producer.last_timestamp = header.max_timestamp;
        producer.last_seen_ms = seen_ms;
        producer.markers_end = header.next_offset();
        producer.is_markers_end_exact = true;
        let first_offset = producer.transaction_start.take()?;
        let last_offset = header.last_offset();
        let last_stable_offset = self.unstable.on_end(first_offset, last_offset);
        (marker.outcome == Outcome::Abort).then_some(AbortedTransaction {
            producer_id: header.producer_id,
            first_offset,
            last_offset,
            last_stable_offset,
        })
    }

    fn entry(&mut self, id: ProducerId) -> &mut ProducerStateEntry {
        self.by_id.entry(id).or_insert_with(|| {
            self.unverified.forget(id);
            ProducerStateEntry::new(self.forgotten_markers_end)
        })
    }

    /// First offset of the oldest transaction whose outcome is unknown to a consumer at `high_watermark`: it is still
    /// open, or its marker is not replicated yet.
    #[must_use]
    pub fn first_unstable_offset(&self, high_watermark: Offset) -> Option<Offset> {
        self.unstable.first_offset(high_watermark)
    }

    /// End of the records that a `read_committed` consumer may read. Exclusive.
    #[must_use]
    pub fn last_stable_offset(&self, log_start_offset: Offset, high_watermark: Offset) -> Offset {
        let unstable = self.first_unstable_offset(high_watermark);
        unstable.map_or(high_watermark, |offset| {
            offset.max(log_start_offset).min(high_watermark)
        })
    }

    /// When the oldest open transaction began; for one that began below a snapshot, when it last wrote before that.
    #[must_use]
    pub fn oldest_transaction_ms(&self) -> Option<TimestampMs> {
        self.unstable.oldest_began_ms()
    }

    /// Forgets ended transactions whose marker is below `high_watermark`.
    pub fn on_high_watermark(&mut self, high_watermark: Offset) {
        self.unstable.on_high_watermark(high_watermark);
    }

    /// Whether a producer has an open transaction, or has had a marker.
    pub(crate) fn has_transactions(&self) -> bool {
        let mut producers = self.by_id.values();
        producers.any(|it| it.transaction_start.is_some() || it.coordinator_epoch >= 0)
    }

    /// First offset of the oldest open transaction.
    pub(crate) fn first_open_offset(&self) -> Option<Offset> {
        self.unstable.first_open_offset()
    }

    /// Takes over from another state of the same log the transactions that ended below `end`. This one knows only of
    /// those from there on.
    pub(crate) fn recall_ended(&mut self, other: &Self, end: Offset) {
        self.unstable.recall(&other.unstable, end);
    }

    /// Forgets all transactions, and keeps the sequences.
    pub(crate) fn forget_transactions(&mut self) {
        self.unstable = UnstableTransactions::default();
        for producer in self.by_id.values_mut() {
            producer.transaction_start = None;
        }
    }

    /// Forgets all producers.
    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }
}
