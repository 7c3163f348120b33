//! Reads the outcomes of transactions from the log's index as a compaction pass reaches them.

use parking_lot::Mutex;
use protocol::records::BatchHeader;
use types::{Offset, TimestampMs};

use super::{CleanedTransactions, CleaningAborted, MarkerFate};
use crate::log::aborted_for_cleaning;
use crate::{AbortedTransaction, Log, ReadError};

/// Offsets whose aborted transactions are in memory at a time: a few megabytes at most.
const WINDOW_OFFSETS: Offset = 1 << 16;

/// [`CleanedTransactions`] over a log. It reads nothing until it meets a transactional batch.
pub(super) struct TxnOutcomeReader<'a> {
    log: &'a Mutex<Log>,
    transactions: CleanedTransactions,
    /// End of the offsets whose aborted transactions are known. Exclusive.
    window_end: Offset,
}

impl<'a> TxnOutcomeReader<'a> {
    pub(super) fn new(log: &'a Mutex<Log>) -> Self {
        Self {
            log,
            transactions: CleanedTransactions::default(),
            window_end: 0,
        }
    }

    /// Notes a batch of records. Returns whether it was aborted.
    pub(super) fn is_aborted(&mut self, header: &BatchHeader) -> Result<bool, CleaningAborted> {
        self.reach(header)?;
        Ok(self.transactions.on_batch(header))
    }

    pub(super) fn on_marker(&mut self, header: &BatchHeader, now_ms: TimestampMs) -> MarkerFate {
        self.transactions.on_marker(header, now_ms)
    }

    pub(super) fn aborted_by(
        &mut self,
        marker: &BatchHeader,
    ) -> Result<Option<AbortedTransaction>, CleaningAborted> {
        self.reach(marker)?;
        Ok(self.transactions.aborted_by(marker))
    }

    fn reach(&mut self, header: &BatchHeader) -> Result<(), CleaningAborted> {
        if !header.is_transactional() || header.base_offset < self.window_end {
            return Ok(());
        }
        self.window_end = header.base_offset.saturating_add(WINDOW_OFFSETS);
        match aborted_for_cleaning(self.log, header.base_offset, self.window_end) {
            Ok(aborted) => self.transactions.set_aborted(aborted),
            Err(ReadError::Storage(error)) => return Err(error.into()),
            Err(_) => return Err(CleaningAborted::Changed),
        }
        Ok(())
    }
}
