//! Remembers how the transaction of each exported batch has ended, between the two passes of `dump-log --events`.
//!
//! A log can have any number of transactions, so the outcomes are in a temporary file with one slot for each batch. The
//! slot of a transaction's first batch has the outcome, and the slots of its other batches have the number of that slot.
//! Only the transactions that are open at the current offset are in memory.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use protocol::records::Outcome;
use types::ProducerId;

use crate::failure::{CommandFailure, Result};

const SLOT_BYTES: u64 = 8;
const OPEN: u64 = u64::MAX;
const COMMITTED: u64 = u64::MAX - 1;
const ABORTED: u64 = u64::MAX - 2;

/// The outcomes of transactional batches, which are read in the order in which the batches were added.
#[derive(Debug, Default)]
pub(super) struct TransactionOutcomes {
    /// Created for the first transaction.
    file: Option<File>,
    added_count: u64,
    read_count: u64,
    /// The first slot of each transaction in the current log whose marker has not been seen.
    undecided: HashMap<ProducerId, u64>,
}

impl TransactionOutcomes {
    /// Adds a batch to the producer's current transaction.
    pub(super) fn add_batch(&mut self, producer: ProducerId) -> Result {
        let slot = self.added_count;
        self.added_count += 1;
        let first = *self.undecided.entry(producer).or_insert(slot);
        self.write(slot, if first == slot { OPEN } else { first })
    }

    /// Ends the producer's current transaction.
    pub(super) fn add_marker(&mut self, producer: ProducerId, outcome: Outcome) -> Result {
        match (self.undecided.remove(&producer), outcome) {
            (Some(slot), Outcome::Commit) => self.write(slot, COMMITTED),
            (Some(slot), Outcome::Abort) => self.write(slot, ABORTED),
            (None, _) => Ok(()),
        }
    }

    /// Whether a batch of the current log still waits for its marker.
    pub(super) fn has_undecided(&self) -> bool {
        !self.undecided.is_empty()
    }

    /// Ends the current log. Its undecided transactions stay open, whatever markers other logs have.
    pub(super) fn end_log(&mut self) {
        self.undecided.clear();
    }

    /// The outcome for the next batch; `None` if its transaction is open.
    pub(super) fn next_outcome(&mut self) -> Result<Option<Outcome>> {
        let mut value = self.read(self.read_count)?;
        self.read_count += 1;
        if value < ABORTED {
            value = self.read(value)?;
        }
        Ok(match value {
            COMMITTED => Some(Outcome::Commit),
            ABORTED => Some(Outcome::Abort),
            _ => None,
        })
    }

    fn write(&mut self, slot: u64, value: u64) -> Result {
        let bytes = value.to_le_bytes();
        self.with_file(|file| file.write_all_at(&bytes, slot * SLOT_BYTES))
    }

    fn read(&mut self, slot: u64) -> Result<u64> {
        let mut bytes = OPEN.to_le_bytes();
        self.with_file(|file| file.read_exact_at(&mut bytes, slot * SLOT_BYTES))?;
        Ok(u64::from_le_bytes(bytes))
    }

    fn with_file(&mut self, access: impl FnOnce(&File) -> io::Result<()>) -> Result {
        let file = self.file.take().map_or_else(tempfile::tempfile, Ok);
        let accessed = file.and_then(|file| access(self.file.insert(file)));
        accessed.map_err(|error| {
            CommandFailure::failed(format!("cannot use a temporary file: {error}"))
                .hint("set TMPDIR to a directory that is writable and has free space")
        })
    }
}
