//! Reads one partition's records for a fetch, and the aborted transactions among them.

use protocol::RecordSet;
use protocol::messages::fetch::AbortedTransaction;
use storage::{LogReader, ReadError, ReadResult};
use types::Offset;

use crate::partition::Partition;
use crate::state::BrokerState;

/// Whether a read may block on the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FetchReadMode {
    /// Reads only from the page cache.
    Cached,
    /// Waits for the disk if necessary.
    Blocking,
}

/// The bounds of a read from one partition.
#[derive(Clone, Copy)]
pub(super) struct FetchReadParams {
    pub(super) offset: Offset,
    pub(super) max_bytes: usize,
    /// Exclusive.
    pub(super) up_to: Offset,
    /// The response has no records yet, so one batch is returned whatever its size.
    pub(super) is_first: bool,
    /// `read_committed`: the consumer leaves out the records of the transactions that are named.
    pub(super) is_committed_only: bool,
}

/// What a read from one partition has found.
pub(super) struct FetchedRecords {
    pub(super) records: RecordSet,
    /// Where to continue reading.
    pub(super) next_offset: Offset,
    pub(super) aborted: Vec<AbortedTransaction>,
    pub(super) may_have_empty_batch: bool,
    /// The high watermark to report, if the client cannot reach the real one.
    pub(super) apparent_end: Option<Offset>,
}

impl FetchedRecords {
    pub(super) fn none(offset: Offset) -> Self {
        Self {
            records: RecordSet::new(),
            next_offset: offset,
            aborted: Vec::new(),
            may_have_empty_batch: false,
            apparent_end: None,
        }
    }

    /// Charges the batches to the broker's budget for responses.
    pub(super) fn in_memory(
        state: &BrokerState,
        read: ReadResult,
        aborted: Vec<AbortedTransaction>,
    ) -> Self {
        Self {
            records: state.response_budget.charge(read.bytes),
            aborted,
            may_have_empty_batch: read.may_have_empty_batch,
            ..Self::none(read.next_offset)
        }
    }
}

impl FetchReadParams {
    /// `reader` is one of the partition's log.
    pub(super) fn run(
        self,
        reader: &LogReader,
        partition: &Partition,
        reading: FetchReadMode,
    ) -> Result<(ReadResult, Vec<AbortedTransaction>), ReadError> {
        let (offset, max_bytes, up_to) = (self.offset, self.max_bytes, self.up_to);
        let read = match reading {
            FetchReadMode::Cached => {
                reader.try_read_cached(offset, max_bytes, up_to, self.is_first)?
            }
            FetchReadMode::Blocking => reader.read(offset, max_bytes, up_to, self.is_first)?,
        };
        let aborted = match reading {
            _ if !self.is_committed_only => Vec::new(),
            FetchReadMode::Cached => reader.try_aborted_cached(&read)?,
            FetchReadMode::Blocking => reader.aborted_in(&read, partition.log())?,
        };
        Ok((read, to_wire(aborted)))
    }

    /// The records as a region of the page cache. `None` if they have to be read.
    pub(super) fn find_region(self, reader: &LogReader) -> Option<FetchedRecords> {
        let found = reader.try_find_region(self.offset, self.max_bytes, self.up_to)?;
        let aborted = if self.is_committed_only {
            to_wire(reader.try_aborted_in_region(&found)?)
        } else {
            Vec::new()
        };
        Some(FetchedRecords {
            records: found.region.into(),
            aborted,
            ..FetchedRecords::none(found.next_offset)
        })
    }
}

fn to_wire(aborted: Vec<storage::AbortedTransaction>) -> Vec<AbortedTransaction> {
    let to_wire = |transaction: storage::AbortedTransaction| AbortedTransaction {
        producer_id: transaction.producer_id.0,
        first_offset: transaction.first_offset,
    };
    aborted.into_iter().map(to_wire).collect()
}
