//! The transactions of one log, by the product's rules: [`Producers`] is shown the header that each record would have.

use storage::producers::{AbortedSearch, AbortedTransaction, Producers};
use types::{Offset, TimestampMs};

use super::record::{Part, Record};

/// What a log knows of its transactions.
#[derive(Clone, Debug, Default)]
pub struct Transactions {
    /// The transactional producers.
    pub producers: Producers,
    /// The entries of the `.txnindex` files, in the order of their markers.
    pub(super) aborted: Vec<AbortedTransaction>,
}

impl Transactions {
    pub(super) fn note(&mut self, record: &Record, offset: Offset, seen_ms: TimestampMs) {
        match record.part {
            _ if record.cleaned.is_gone => {}
            Part::Plain => {}
            Part::Of(_) => self.producers.on_batch(&record.header(offset), seen_ms),
            Part::Marker(_, end) => {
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
