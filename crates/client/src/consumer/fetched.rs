//! The records of one partition in a fetch response, returned piece by piece.

use std::collections::HashSet;

use protocol::messages::fetch::AbortedTransaction;
use protocol::records::{
    Batch, BatchError, BatchHeader, BatchIter, ControlRecord, EndTxnMarker, Outcome, RecordIter,
    split_batches,
};
use types::{Offset, TopicPartition};

use super::position::PartitionFetchState;
use super::record::ConsumerRecord;
use super::wire::PartitionFetchResult;
use crate::{ConsumerConfig, Error, IsolationLevel, Result};

/// The fetched batches of one partition, and how far they have been returned.
#[derive(Debug)]
pub(super) struct CompletedFetch {
    pub(super) partition: TopicPartition,
    batches: BatchIter,
    current: Option<(BatchHeader, RecordIter)>,
    aborted: AbortedFilter,
    is_done: bool,
    /// What was skipped since the caller last took this count.
    pub(super) skipped: SkippedAborts,
}

/// What a consumer has skipped because transactions were aborted.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct SkippedAborts {
    /// Records of aborted transactions. Only `read_committed` skips them.
    pub record_count: u64,
    /// Abort markers, of which an aborted transaction has one in each of its partitions.
    pub marker_count: u64,
}

impl CompletedFetch {
    pub(super) fn new(partition: TopicPartition, answer: PartitionFetchResult) -> Self {
        Self {
            partition,
            batches: split_batches(answer.records),
            current: None,
            aborted: AbortedFilter::new(answer.aborted),
            is_done: false,
            skipped: SkippedAborts::default(),
        }
    }

    /// Whether all records have been returned.
    pub(super) fn is_empty(&self) -> bool {
        self.is_done
    }

    /// Moves up to `room` records to `records`, and advances the position.
    pub(super) fn take(
        &mut self,
        records: &mut Vec<ConsumerRecord>,
        room: usize,
        position: &mut PartitionFetchState,
        config: &ConsumerConfig,
    ) -> Result<()> {
        let until = records.len().saturating_add(room);
        while records.len() < until {
            let Some((header, iter)) = &mut self.current else {
                if !self.next_batch(position, config)? {
                    self.is_done = true;
                    return Ok(());
                }
                continue;
            };
            match iter.next() {
                None => {
                    // Compaction may have removed the last records of the batch.
                    position.advance(header.next_offset(), header.partition_leader_epoch);
                    self.current = None;
                }
                Some(record) => {
                    let record = record.map_err(|e| damaged(&self.partition, header, &e))?;
                    let offset = header.offset_at(record.offset_delta);
                    // A fetch returns whole batches, including records below the requested offset.
                    if offset >= position.next_offset {
                        position.advance(offset + 1, header.partition_leader_epoch);
                        records.push(ConsumerRecord::of(&self.partition, header, record));
                    }
                }
            }
        }
        Ok(())
    }

    /// Goes to the next batch with records for the application.
    fn next_batch(
        &mut self,
        position: &mut PartitionFetchState,
        config: &ConsumerConfig,
    ) -> Result<bool> {
        while let Some(batch) = self.batches.next() {
            let batch = match batch {
                Ok(batch) => batch,
                // Brokers may cut off the last batch. It is fetched again.
                Err(BatchError::Incomplete { .. }) => break,
                Err(error) => return Err(malformed(&self.partition, position.next_offset, &error)),
            };
            let header = batch.header;
            if config.checks_crc {
                batch
                    .check_crc()
                    .map_err(|e| damaged(&self.partition, &header, &e))?;
            }
            let is_committed = config.isolation_level == IsolationLevel::ReadCommitted;
            let is_hidden = is_committed && self.aborted.hides(&batch);
            if header.is_control() || is_hidden || header.next_offset() <= position.next_offset {
                self.count_skipped(&batch, position.next_offset);
                position.advance(header.next_offset(), header.partition_leader_epoch);
                continue;
            }
            let records = batch.records(config.decompressed_bytes_max);
            let records = records.map_err(|e| damaged(&self.partition, &header, &e))?;
            self.current = Some((header, records));
            return Ok(true);
        }
        Ok(false)
    }

    /// Counts a skipped batch, as far as it lies at or after the offset `from`.
    fn count_skipped(&mut self, batch: &Batch, from: Offset) {
        let ahead = batch.header.next_offset().saturating_sub(from);
        let count = u64::try_from(ahead.min(batch.header.record_count.into())).unwrap_or(0);
        if !batch.header.is_control() {
            self.skipped.record_count += count;
        } else if is_abort_marker(batch) {
            self.skipped.marker_count += count;
        }
    }
}

fn is_abort_marker(batch: &Batch) -> bool {
    matches!(
        batch.control_record(),
        Ok(Some(ControlRecord::EndTxn(EndTxnMarker {
            outcome: Outcome::Abort,
            ..
        })))
    )
}

pub(crate) fn damaged(
    partition: &TopicPartition,
    header: &BatchHeader,
    error: &BatchError,
) -> Error {
    Error::Malformed {
        what: format!(
            "batch at offset {} of {partition}, which ends before offset {}",
            header.base_offset,
            header.next_offset()
        ),
        reason: error.to_string(),
    }
}

pub(crate) fn malformed(partition: &TopicPartition, offset: Offset, error: &BatchError) -> Error {
    Error::Malformed {
        what: format!("batch at offset {offset} of {partition}"),
        reason: error.to_string(),
    }
}

/// Finds the batches of aborted transactions.
#[derive(Debug, Default)]
pub(super) struct AbortedFilter {
    /// Sorted by first offset, the last one first.
    upcoming: Vec<AbortedTransaction>,
    /// Producers whose current transaction was aborted.
    active: HashSet<i64>,
}

impl AbortedFilter {
    pub(super) fn new(mut aborted: Vec<AbortedTransaction>) -> Self {
        aborted.sort_by_key(|transaction| std::cmp::Reverse(transaction.first_offset));
        Self {
            upcoming: aborted,
            active: HashSet::new(),
        }
    }

    /// Whether the batch is hidden from the application. Call it for each batch in order.
    pub(super) fn hides(&mut self, batch: &Batch) -> bool {
        let header = &batch.header;
        while self
            .upcoming
            .last()
            .is_some_and(|t| t.first_offset <= header.last_offset())
        {
            let transaction = self.upcoming.pop();
            self.active.extend(transaction.map(|t| t.producer_id));
        }
        if header.is_control() {
            if is_abort_marker(batch) {
                self.active.remove(&header.producer_id.0);
            }
            return true;
        }
        header.is_transactional() && self.active.contains(&header.producer_id.0)
    }
}

#[cfg(test)]
#[path = "fetched_tests.rs"]
mod tests;
