//! The result of one read for a share fetch, from which the batches of a response are selected.

use std::hash::{DefaultHasher, Hasher};
use std::ops::Range;
use std::sync::OnceLock;

use bytes::Bytes;
use delivery::{AbortedRange, AcquiredRange, LogBatch, LogBatchKind};
use protocol::records::{BatchHeader, split_batches};
use storage::AbortedTransaction;
use types::Offset;

use crate::partition::DECOMPRESSED_BYTES_MAX;

/// Consecutive committed batches of a log, with their parsed headers.
#[derive(Debug)]
pub(crate) struct LogChunk {
    /// The log has no batches in this range other than these.
    pub(super) offsets: Range<Offset>,
    pub(super) bytes: Bytes,
    pub(super) batches: Vec<LogBatch>,
    /// The position of each batch in `bytes`, and then their end.
    positions: Vec<usize>,
    /// `None` unless the read was for `read_committed`.
    aborted: Option<Vec<AbortedTransaction>>,
    /// The offsets and key hashes of the records, once a worker has computed them.
    keys: OnceLock<Vec<(Offset, u64)>>,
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
    /// Parses the result of a read from the start of `visible`.
    pub(super) fn new(
        visible: Range<Offset>,
        bytes: Bytes,
        aborted: Option<Vec<AbortedTransaction>>,
    ) -> Self {
        let (mut batches, mut positions, mut position) = (Vec::new(), vec![0], 0);
        while let Some(Ok(header)) = bytes.get(position..).map(BatchHeader::parse)
            && position + header.size_in_bytes() <= bytes.len()
        {
            position += header.size_in_bytes();
            positions.push(position);
            batches.push(describe(&header));
        }
        let end = match batches.last() {
            Some(last) => last.last_offset + 1,
            // Compaction has removed all that was left.
            None if bytes.is_empty() => visible.end,
            None => visible.start,
        };
        Self {
            offsets: visible.start..end,
            bytes,
            batches,
            positions,
            aborted,
            keys: OnceLock::new(),
        }
    }

    /// Whether it can replace a read from the start of `visible`.
    pub(super) fn serves(&self, visible: Range<Offset>, is_read_committed: bool) -> bool {
        self.offsets.contains(&visible.start)
            && self.aborted.is_some() == is_read_committed
            && (!self.batches.is_empty() || self.offsets.end >= visible.end)
    }

    /// The key hashes from `offset` on, if [`Self::hash_keys`] was called.
    pub(super) fn keys_from(&self, offset: Offset) -> Option<&[(Offset, u64)]> {
        let keys = self.keys.get()?;
        Some(&keys[keys.partition_point(|(keyed, _)| *keyed < offset)..])
    }

    /// Records that cannot be decoded count as having no key. They are delivered, and the member reports them.
    pub(super) fn hash_keys(&self) {
        let mut keys = Vec::new();
        let batches = split_batches(self.bytes.clone()).map_while(Result::ok);
        for batch in batches.filter(|batch| !batch.header.is_control()) {
            let records = batch.records(DECOMPRESSED_BYTES_MAX).into_iter();
            for record in
                records.flat_map(|records| records.keeping_headers(&[]).map_while(Result::ok))
            {
                if let Some(key) = record.key {
                    let mut hasher = DefaultHasher::new();
                    hasher.write(&key);
                    keys.push((batch.header.offset_at(record.offset_delta), hasher.finish()));
                }
            }
        }
        self.keys.get_or_init(|| keys);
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
            .flatten()
            .filter(|aborted| aborted.last_offset >= offset);
        open.map(|aborted| AbortedRange {
            producer_id: aborted.producer_id,
            first_offset: aborted.first_offset,
        })
        .collect()
    }

    /// The batches of `window` that overlap the ascending ranges, each once, with neighbours joined.
    pub(super) fn slices(&self, window: &Range<usize>, ranges: &[AcquiredRange]) -> Vec<Bytes> {
        let batches = &self.batches[window.clone()];
        let (Some(head), Some(tail)) = (batches.first(), batches.last()) else {
            return Vec::new();
        };
        let ranges =
            &ranges[ranges.partition_point(|range| range.last_offset < head.first_offset)..];
        let mut runs: Vec<Range<usize>> = Vec::new();
        for range in ranges
            .iter()
            .take_while(|range| range.first_offset <= tail.last_offset)
        {
            let first = window.start
                + batches.partition_point(|batch| batch.last_offset < range.first_offset);
            let end = window.start
                + batches.partition_point(|batch| batch.first_offset <= range.last_offset);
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
