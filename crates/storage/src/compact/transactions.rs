//! Decides what compaction does with the batches of transactions. Touches no files.
//!
//! | batch | round 1 | round 2 | after the delete horizon |
//! |---|---|---|---|
//! | aborted records | removed, and replace no key | | |
//! | committed records | lose their transactional flag | like any other records | |
//! | marker, and its entry in the index | stay while a batch of the transaction is met | entry removed, horizon set | removed |
//!
//! A replica that had transactional records and missed their marker would take the producer's next marker for the end of
//! that transaction, or hold it open. But a log has no transactional records below its clean offset. So below
//! [`super::CleanOptions::common_clean_offset`], no replica has any, and no copy needs a marker, whichever leaders it is
//! made from. For consumers that are reading, a marker stays for another `delete.retention.ms`.

use std::collections::{BTreeMap, HashSet};

use protocol::records::BatchHeader;
use types::{Offset, ProducerId, TimestampMs};

use crate::AbortedTransaction;

/// What becomes of a marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MarkerFate {
    /// A batch of its transaction was met. It stays, with its entry in the index.
    Needed,
    /// Nothing of its transaction is left. It gets a delete horizon if it has none, and loses its entry.
    Spent,
    /// It was spent, and its delete horizon has passed. It is removed, unless it is the last batch of its producer or
    /// of its segment, or the first one of its leader epoch.
    Expired,
}

/// Follows the transactions of a log through one pass over its batches, below the last stable offset.
#[derive(Debug, Clone, Default)]
pub struct CleanedTransactions {
    /// By producer and marker.
    aborted: BTreeMap<(ProducerId, Offset), AbortedTransaction>,
    /// Producers with a batch since their last marker.
    met: HashSet<ProducerId>,
}

impl CleanedTransactions {
    /// Sets the aborted transactions that overlap the batches that come next.
    pub fn set_aborted(&mut self, aborted: impl IntoIterator<Item = AbortedTransaction>) {
        let by_marker = |it: AbortedTransaction| ((it.producer_id, it.last_offset), it);
        self.aborted = aborted.into_iter().map(by_marker).collect();
    }

    /// Notes a batch of records, also an empty one. Returns whether it was aborted.
    pub fn on_batch(&mut self, header: &BatchHeader) -> bool {
        if !header.is_transactional() {
            return false;
        }
        let id = header.producer_id;
        self.met.insert(id);
        let mut later = self
            .aborted
            .range((id, header.base_offset)..=(id, Offset::MAX));
        later
            .next()
            .is_some_and(|(_, aborted)| aborted.first_offset <= header.last_offset())
    }

    /// The transaction that this marker aborts.
    #[must_use]
    pub fn aborted_by(&self, marker: &BatchHeader) -> Option<AbortedTransaction> {
        let key = (marker.producer_id, marker.last_offset());
        self.aborted.get(&key).copied()
    }

    /// Decides on a marker. The pass must have begun at the log's first batch.
    pub fn on_marker(&mut self, header: &BatchHeader, now_ms: TimestampMs) -> MarkerFate {
        match header.delete_horizon_ms() {
            _ if self.met.remove(&header.producer_id) => MarkerFate::Needed,
            Some(horizon_ms) if horizon_ms <= now_ms => MarkerFate::Expired,
            _ => MarkerFate::Spent,
        }
    }
}
