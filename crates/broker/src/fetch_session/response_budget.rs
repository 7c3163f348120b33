//! Backpressure for consumers: a budget for the record bytes in fetch responses that are not sent yet.
//!
//! Slow consumers cannot exhaust the memory, because every response is small while the budget is used up. Records
//! that are sent from the page cache take no memory and do not count. The backpressure on requests is in [`net::server`].

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use bytes::Bytes;
use protocol::RecordSet;

/// Fewer bytes than this are not worth counting.
const SMALLEST_BYTES: usize = 16 * 1024;

/// A response may always have this much, so that readers that have paused do not starve the others. The socket's send
/// buffer takes it whole, and a client that has not read it does not ask for more.
const ALLOWED_BYTES_MIN: usize = 256 * 1024;

/// A response gets a quarter of the remaining budget, since four threads read from each disk.
const SHARE: usize = 4;

/// The budget of one broker. Shared by all connections.
#[derive(Debug)]
pub(crate) struct ResponseBudget {
    limit_bytes: usize,
    used_bytes: AtomicUsize,
    cut_short_count: AtomicU64,
}

impl ResponseBudget {
    pub(crate) fn new(limit_bytes: usize) -> Arc<Self> {
        Arc::new(Self {
            limit_bytes,
            used_bytes: AtomicUsize::new(0),
            cut_short_count: AtomicU64::new(0),
        })
    }

    /// How large a response may become that is read now. Ask right before reading: others may have read meanwhile.
    /// One response gets a quarter of what is left, so that those that are read at the same time fit together.
    pub(crate) fn allowed_bytes(&self) -> usize {
        (self.left_bytes() / SHARE).max(ALLOWED_BYTES_MIN)
    }

    /// A response has fewer records than it could have had.
    pub(crate) fn on_cut_short(&self) {
        self.cut_short_count.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn cut_short_count(&self) -> u64 {
        self.cut_short_count.load(Ordering::Relaxed)
    }

    fn left_bytes(&self) -> usize {
        self.limit_bytes
            .saturating_sub(self.used_bytes.load(Ordering::Relaxed))
    }

    pub(crate) fn used_and_limit_bytes(&self) -> (usize, usize) {
        (self.used_bytes.load(Ordering::Relaxed), self.limit_bytes)
    }

    /// Counts the records until their last reference is gone.
    pub(crate) fn charge(self: &Arc<Self>, records: Bytes) -> RecordSet {
        if records.len() < SMALLEST_BYTES {
            return records.into();
        }
        self.used_bytes.fetch_add(records.len(), Ordering::Relaxed);
        let charged = Charged {
            records,
            budget: Arc::clone(self),
        };
        Bytes::from_owner(charged).into()
    }
}

/// Records that count towards the budget until they are dropped.
struct Charged {
    records: Bytes,
    budget: Arc<ResponseBudget>,
}

impl AsRef<[u8]> for Charged {
    fn as_ref(&self) -> &[u8] {
        &self.records
    }
}

impl Drop for Charged {
    fn drop(&mut self) {
        self.budget
            .used_bytes
            .fetch_sub(self.records.len(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_count_until_the_last_reference_is_gone() {
        let budget = ResponseBudget::new(100_000);
        let records = budget.charge(Bytes::from(vec![0; 60_000]));
        let slice = records.to_bytes().slice(1..2);
        assert_eq!(budget.left_bytes(), 40_000);
        drop(records);
        assert_eq!(budget.left_bytes(), 40_000);
        drop(slice);
        assert_eq!(budget.left_bytes(), 100_000);
    }

    #[test]
    fn a_spent_budget_still_allows_a_small_response() {
        let budget = ResponseBudget::new(10);
        let _records = budget.charge(Bytes::from(vec![0; 60_000]));
        assert_eq!(budget.left_bytes(), 0);
        assert_eq!(budget.allowed_bytes(), ALLOWED_BYTES_MIN);
    }
}
