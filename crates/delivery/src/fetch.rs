//! The inputs and outputs of an acquisition.

use std::collections::BTreeSet;

use types::{Offset, ProducerId, TimestampMs};

/// `ShareAcquireMode` of a `ShareFetch` request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcquireMode {
    /// The limit is exceeded to reach the end of a batch.
    BatchOptimized,
    /// The limit is exact.
    RecordLimit,
}

/// What a fetch wants from one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcquireRequest {
    /// Whether `max_records` is exact.
    pub mode: AcquireMode,
    /// `MaxRecords`, less what the fetch has acquired from other partitions.
    pub max_records: i64,
    /// `BatchSize`: new records are reported in ranges of at least this size, cut between batches.
    pub batch_size: i64,
}

/// Where a read of the log starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareFetchPlan {
    /// The read starts with the batch that contains this offset, or else with the next one.
    pub offset: Offset,
    /// Set if the group orders by key. The keys of all records that are read from this offset on are needed.
    pub keys_from: Option<Offset>,
}

/// What a batch contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogBatchKind {
    /// Records outside of transactions.
    Plain,
    /// Records of a transaction of this producer.
    Transactional(ProducerId),
    /// A transaction marker of this producer, or another control record.
    Control(ProducerId),
    /// No records, because compaction has left only the header.
    Empty,
}

/// The header of a record batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogBatch {
    /// The base offset.
    pub first_offset: Offset,
    /// The last offset, inclusive.
    pub last_offset: Offset,
    /// The largest timestamp.
    pub max_timestamp: TimestampMs,
    /// What the batch contains.
    pub kind: LogBatchKind,
}

/// An aborted transaction as a `Fetch` response lists it. It extends to the producer's next marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedRange {
    /// The transaction's producer.
    pub producer_id: ProducerId,
    /// The transaction's first offset.
    pub first_offset: Offset,
}

/// The result of reading the log according to a plan.
#[derive(Clone, Copy, Debug)]
pub struct ShareLogRead<'a> {
    /// The plan that was followed. It may be out of date.
    pub plan: ShareFetchPlan,
    /// Consecutive batches of the log. Offsets from the plan's offset on that lie before or between them count as
    /// removed by compaction, and are archived.
    pub batches: &'a [LogBatch],
    /// The high watermark, or the last stable offset under `read_committed`, from before the read.
    pub visible_end: Offset,
    /// Whether the log is known to have no further batch below `visible_end`. If in doubt, `false`.
    pub exhausted: bool,
    /// Under `read_committed`, the aborted transactions that overlap the read, in any order. Otherwise empty.
    pub aborted: &'a [AbortedRange],
    /// The offsets and key hashes that the plan asks for, in ascending order. Records with a null key are left out.
    pub keys: &'a [(Offset, u64)],
}

/// Records that a member has acquired: `AcquiredRecords` of a `ShareFetch` response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcquiredRange {
    /// The first offset.
    pub first_offset: Offset,
    /// The last offset, inclusive.
    pub last_offset: Offset,
    /// The number of this delivery, from 1.
    pub delivery_count: i16,
}

impl AcquiredRange {
    /// The number of offsets.
    #[must_use]
    pub fn count(&self) -> i64 {
        self.last_offset - self.first_offset + 1
    }
}

impl ShareLogRead<'_> {
    /// The batches below `visible_end`, each with whether its records are for delivery.
    pub(crate) fn visible_batches(&self) -> impl Iterator<Item = (&LogBatch, bool)> {
        let mut upcoming = self.aborted.to_vec();
        upcoming.sort_unstable_by_key(|aborted| std::cmp::Reverse(aborted.first_offset));
        let mut aborting = BTreeSet::new();
        self.batches
            .iter()
            .take_while(|batch| batch.last_offset < self.visible_end)
            .map(move |batch| {
                while let Some(aborted) =
                    upcoming.pop_if(|next| next.first_offset <= batch.last_offset)
                {
                    aborting.insert(aborted.producer_id);
                }
                let deliverable = match batch.kind {
                    LogBatchKind::Plain => true,
                    LogBatchKind::Transactional(producer) => !aborting.contains(&producer),
                    LogBatchKind::Control(producer) => {
                        aborting.remove(&producer);
                        false
                    }
                    LogBatchKind::Empty => false,
                };
                (batch, deliverable)
            })
    }
}
