//! The transactions of one log, by the product's rules: [`ProducerStateManager`] is shown the header that each record would have.

use storage::producers::{AbortedSearch, AbortedTransaction, ProducerStateManager};
use types::{Offset, TimestampMs};

use super::record::{SimRecord, TransactionRole};

/// The transaction state of one log.
#[derive(Clone, Debug, Default)]
pub struct LogTransactions {
    /// The transactional producers.
    pub producers: ProducerStateManager,
    /// The entries of the `.txnindex` files, in the order of their markers.
    pub(super) aborted: Vec<AbortedTransaction>,
}

impl LogTransactions {
    pub(super) fn note(&mut self, record: &SimRecord, offset: Offset, seen_ms: TimestampMs) {
        match record.part {
            _ if record.cleaned.is_gone => {}
            TransactionRole::Plain => {}
            TransactionRole::Of(_) => self.producers.on_batch(&record.header(offset), seen_ms),
            TransactionRole::Marker(_, end) => {
                let header = record.header(offset);
                let aborted = self.producers.on_marker(&header, end, seen_ms);
                self.aborted.extend(aborted);
            }
        }
    }

    /// The aborted transactions that a fetch from `from` to `end` (exclusive) names.
    #[must_use]
    pub fn aborted_between(&self, from: Offset, end: Offset) -> Vec<AbortedTransaction> {
        let mut search = AbortedSearch::new(from, end);
        search.look_at(self.aborted.iter().copied());
        search.finish()
    }
}
