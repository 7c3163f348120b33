//! Reads consecutive batches for a share fetch, and selects those that a response needs.

use std::hash::{DefaultHasher, Hasher};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use delivery::{AbortedRange, AcquiredRange, LogBatch, LogBatchKind, ShareFetchPlan};
use protocol::records::{BatchHeader, split_batches};
use storage::{AbortedTransaction, ReadError, ReadResult};
use types::{ErrorCode, Offset};

use crate::partition::{DECOMPRESSED_BYTES_MAX, Partition, PartitionReadView};
use crate::remote::read::{self as remote_read, RemoteCacheMiss, RemoteReadParams, RemoteRecords};
use crate::state::BrokerState;

/// A smaller read is not cheaper, and the rest of it serves the next fetches.
const READ_BYTES_MIN: usize = 32 * 1024;

/// Consecutive committed batches of a log, with their parsed headers.
#[derive(Debug)]
pub(crate) struct LogChunk {
    /// The log has no batches in this range other than these.
    pub(super) offsets: Range<Offset>,
    pub(super) bytes: Bytes,
    pub(super) batches: Vec<LogBatch>,
    /// The position of each batch in `bytes`, and then their end.
    positions: Vec<usize>,
    aborted: Vec<AbortedTransaction>,
    is_read_committed: bool,
    /// The key hashes of the records from `keys_from` on.
    pub(super) keys: Vec<(Offset, u64)>,
    keys_from: Offset,
}

/// The parameters of a read.
#[derive(Debug)]
pub(crate) struct ChunkRead {
    pub(super) partition: Arc<Partition>,
    pub(super) view: PartitionReadView,
    /// The batches, if they are from the bucket.
    pub(super) remote: Option<RemoteRecords>,
    pub(super) plan: ShareFetchPlan,
    /// The read should reach this offset.
    pub(super) wanted_end: Offset,
    pub(super) visible_end: Offset,
    pub(super) is_read_committed: bool,
    /// An estimate, or 0.
    pub(super) bytes_per_offset: usize,
    /// The first batch is read whatever its size.
    pub(super) max_bytes: usize,
}

impl ChunkRead {
    /// Takes the batches from the remote cache if they are below the local start offset. Must precede the read.
    pub(super) fn prepare(&mut self, state: &BrokerState) -> Result<(), RemoteCacheMiss> {
        if self.view.is_remote(self.plan.offset) {
            let is_size_known = self.bytes_per_offset > 0;
            let params = RemoteReadParams {
                offset: self.plan.offset,
                max_bytes: if is_size_known {
                    self.estimated_bytes()
                } else {
                    self.max_bytes
                },
                up_to: self.visible_end,
                min_one_batch: true,
            };
            self.remote = remote_read::records(state, &self.partition, &self.view, params)?;
            let finished = self.remote.iter().filter(|remote| remote.ends_chunk);
            remote_read::release(state, finished.map(|remote| remote.chunk));
        }
        Ok(())
    }

    /// Reads from the page cache. `None` if the read needs a worker, for the disk or for keys.
    pub(super) fn try_cached(&self, state: &BrokerState) -> Result<Option<LogChunk>, ErrorCode> {
        if self
            .plan
            .keys_from
            .is_some_and(|from| from < self.wanted_end)
        {
            return Ok(None);
        }
        match self.read(false) {
            Ok(chunk) => Ok(Some(chunk).filter(|chunk| chunk.has_keys_for(self.plan))),
            Err(ReadError::WouldBlock) => Ok(None),
            Err(error) => self.on_error(state, &error),
        }
    }

    /// Reads on a thread that may block. `None` if the log has changed, and the read has to be planned again.
    pub(crate) fn run_blocking(&self, state: &BrokerState) -> Result<Option<LogChunk>, ErrorCode> {
        match self.read(true) {
            Ok(mut chunk) => {
                if let Some(from) = self.plan.keys_from {
                    chunk.hash_keys(from);
                }
                Ok(Some(chunk))
            }
            Err(error) => self.on_error(state, &error),
        }
    }

    fn on_error(
        &self,
        state: &BrokerState,
        error: &ReadError,
    ) -> Result<Option<LogChunk>, ErrorCode> {
        let ReadError::Storage(error) = error else {
            return Ok(None);
        };
        Err(state.on_failed_fetch(&self.partition, error))
    }

    fn estimated_bytes(&self) -> usize {
        let wanted_count = usize::try_from(self.wanted_end - self.plan.offset).unwrap_or(0);
        let estimate = wanted_count.saturating_mul(self.bytes_per_offset);
        estimate.saturating_add(READ_BYTES_MIN).min(self.max_bytes)
    }

    fn read(&self, may_block: bool) -> Result<LogChunk, ReadError> {
        if let Some(remote) = &self.remote {
            let aborted = remote.aborted.iter().filter(|_| self.is_read_committed);
            let aborted = aborted.map(|transaction| AbortedTransaction {
                producer_id: transaction.producer_id,
                first_offset: transaction.first_offset,
                last_offset: transaction.last_offset,
                last_stable_offset: 0,
            });
            return Ok(self.parse(remote.read.clone(), aborted.collect()));
        }
        // If the plan is below the local start offset, the bucket has no record between the two.
        let offset = self.plan.offset.max(self.view.local_start_offset());
        let (reader, mut size) = (&self.view.reader, self.estimated_bytes());
        let mut reached = offset;
        let read = loop {
            let read = if may_block {
                reader.read(offset, size, self.visible_end, true)?
            } else {
                reader.try_read_cached(offset, size, self.visible_end, true)?
            };
            // A read that does not grow has reached the end of its segment, or a very large batch.
            if read.next_offset >= self.wanted_end
                || size >= self.max_bytes
                || read.next_offset <= reached
            {
                break read;
            }
            reached = read.next_offset;
            size = size
                .max(read.bytes.len())
                .saturating_mul(4)
                .min(self.max_bytes);
        };
        let aborted = match (self.is_read_committed, may_block) {
            (false, _) => Vec::new(),
            (true, false) => reader.try_aborted_cached(&read)?,
            (true, true) => reader.aborted_in(&read, self.partition.log())?,
        };
        Ok(self.parse(read, aborted))
    }

    fn parse(&self, read: ReadResult, aborted: Vec<AbortedTransaction>) -> LogChunk {
        let (mut batches, mut positions, mut position) = (Vec::new(), vec![0], 0);
        while let Some(Ok(header)) = read.bytes.get(position..).map(BatchHeader::parse)
            && position + header.size_in_bytes() <= read.bytes.len()
        {
            position += header.size_in_bytes();
            positions.push(position);
            batches.push(describe(&header));
        }
        let end = match batches.last() {
            Some(last) => last.last_offset + 1,
            // Compaction has removed all that was left.
            None if read.bytes.is_empty() => self.visible_end,
            None => self.plan.offset,
        };
        LogChunk {
            offsets: self.plan.offset..end,
            bytes: read.bytes,
            batches,
            positions,
            aborted,
            is_read_committed: self.is_read_committed,
            keys: Vec::new(),
            keys_from: end,
        }
    }
}

fn describe(header: &BatchHeader) -> LogBatch {
    let kind = if header.is_control() {
        LogBatchKind::Control(header.producer_id)
    } else if header.record_count == 0 {
        LogBatchKind::Empty
    } else if header.is_transactional() {
        LogBatchKind::Transactional(header.producer_id)
    } else {
        LogBatchKind::Plain
    };
    LogBatch {
        first_offset: header.base_offset,
        last_offset: header.last_offset(),
        max_timestamp: header.max_timestamp,
        kind,
    }
}

impl LogChunk {
    /// Whether records can be acquired from it according to the plan.
    pub(super) fn serves(&self, plan: ShareFetchPlan, is_read_committed: bool) -> bool {
        self.offsets.contains(&plan.offset)
            && self.is_read_committed == is_read_committed
            && self.has_keys_for(plan)
    }

    fn has_keys_for(&self, plan: ShareFetchPlan) -> bool {
        plan.keys_from.is_none_or(|from| from >= self.keys_from)
    }

    /// Records that cannot be decoded count as having no key. They are delivered, and the member reports them.
    fn hash_keys(&mut self, from: Offset) {
        let batches = split_batches(self.bytes.clone()).map_while(Result::ok);
        for batch in
            batches.filter(|batch| !batch.header.is_control() && batch.header.last_offset() >= from)
        {
            let records = batch.records(DECOMPRESSED_BYTES_MAX).into_iter();
            for record in
                records.flat_map(|records| records.keeping_headers(&[]).map_while(Result::ok))
            {
                let offset = batch.header.offset_at(record.offset_delta);
                if let Some(key) = record.key.filter(|_| offset >= from) {
                    let mut hasher = DefaultHasher::new();
                    hasher.write(&key);
                    self.keys.push((offset, hasher.finish()));
                }
            }
        }
        self.keys_from = self.keys_from.min(from);
    }

    /// The indexes of the batches from `offset` on that fit into `max_bytes`, but at least one if there is any.
    pub(super) fn window(&self, offset: Offset, max_bytes: usize) -> Range<usize> {
        let first = self
            .batches
            .partition_point(|batch| batch.last_offset < offset);
        let limit = self.positions[first].saturating_add(max_bytes);
        let end = self
            .positions
            .partition_point(|position| *position <= limit)
            - 1;
        first..end.max(first + 1).min(self.batches.len())
    }

    pub(super) fn size_of(&self, batches: &Range<usize>) -> usize {
        self.positions[batches.end] - self.positions[batches.start]
    }

    /// The aborted transactions whose markers are at `offset` or later.
    pub(super) fn aborted_from(&self, offset: Offset) -> Vec<AbortedRange> {
        let open = self
            .aborted
            .iter()
            .filter(|aborted| aborted.last_offset >= offset);
        open.map(|aborted| AbortedRange {
            producer_id: aborted.producer_id,
            first_offset: aborted.first_offset,
        })
        .collect()
    }

    /// The batches that overlap the ascending ranges, each once, with neighbours joined.
    pub(super) fn slices(&self, ranges: &[AcquiredRange]) -> Vec<Bytes> {
        let mut runs: Vec<Range<usize>> = Vec::new();
        for range in ranges {
            let first = self
                .batches
                .partition_point(|batch| batch.last_offset < range.first_offset);
            let end = self
                .batches
                .partition_point(|batch| batch.first_offset <= range.last_offset);
            match runs.last_mut() {
                Some(run) if first <= run.end => run.end = end.max(run.end),
                _ => runs.push(first..end),
            }
        }
        let slice = |run: Range<usize>| {
            self.bytes
                .slice(self.positions[run.start]..self.positions[run.end])
        };
        runs.into_iter().map(slice).collect()
    }
}
