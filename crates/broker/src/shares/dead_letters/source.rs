//! Reads the records that dead letters stand for.

use std::collections::VecDeque;

use protocol::records::{BatchHeader, Record, split_batches};
use types::{LeaderEpoch, Offset, TimestampMs};

use super::DeadLetterError;
use crate::partition::{DECOMPRESSED_BYTES_MAX, Partition};
use crate::remote::read::{self as remote_read, RemoteReadParams};
use crate::shares::SharePartitionManager;

/// What the source partition has at an offset.
#[derive(Debug)]
pub(super) enum SourceLookup {
    Found(OriginalRecord),
    /// The offset is below the log start offset.
    Deleted,
    /// The offset is within the log, but has no record.
    Compacted,
    /// The batch cannot be read or decoded.
    Unreadable,
}

/// A record with the properties of its batch.
#[derive(Debug, Clone)]
pub(super) struct OriginalRecord {
    offset: Offset,
    pub(super) timestamp: TimestampMs,
    pub(super) leader_epoch: LeaderEpoch,
    /// `none`, `open`, `committed` or `aborted`.
    pub(super) transaction: &'static str,
    pub(super) record: Record,
}

/// Looks up ascending offsets. It may block for the disk.
#[derive(Debug, Default)]
pub(super) struct OriginalReader {
    /// The records of the latest batch that may still be needed.
    records: VecDeque<OriginalRecord>,
    /// The exclusive end of that batch.
    read_end: Offset,
    is_damaged: bool,
}

impl OriginalReader {
    pub(super) fn get(
        &mut self,
        state: &SharePartitionManager,
        partition: &Partition,
        offset: Offset,
    ) -> Result<SourceLookup, DeadLetterError> {
        if offset >= self.read_end
            && let Some(absent) = self.read_batch(state, partition, offset)?
        {
            return Ok(absent);
        }
        while self
            .records
            .pop_front_if(|earlier| earlier.offset < offset)
            .is_some()
        {}
        Ok(match self.records.front() {
            Some(found) if found.offset == offset => SourceLookup::Found(found.clone()),
            _ if self.is_damaged => SourceLookup::Unreadable,
            _ => SourceLookup::Compacted,
        })
    }

    /// Loads the batch at or after the offset, or returns why there is none.
    fn read_batch(
        &mut self,
        state: &SharePartitionManager,
        partition: &Partition,
        offset: Offset,
    ) -> Result<Option<SourceLookup>, DeadLetterError> {
        let view = partition.inspect().ok_or(DeadLetterError::Unreadable)?;
        let up_to = view.log_end_offset;
        if offset < view.log_start_offset {
            return Ok(Some(SourceLookup::Deleted));
        }
        view.gaps.check(offset, offset)?;
        let remote = if view.is_remote(offset) {
            let params = RemoteReadParams {
                offset,
                max_bytes: 1,
                up_to,
                min_one_batch: true,
            };
            let found = remote_read::records(&state.remote, partition, &view, params);
            let Some(found) = found.map_err(DeadLetterError::NotDownloaded)? else {
                return Ok(Some(SourceLookup::Compacted));
            };
            Some(found)
        } else {
            None
        };
        let reader = view.reader.without_crc();
        let read = match &remote {
            Some(remote) => remote.read.clone(),
            None => reader.read(offset, 1, up_to, true)?,
        };
        let batch = match split_batches(read.bytes.clone()).next() {
            None => return Ok(Some(SourceLookup::Compacted)),
            Some(batch) => batch.ok().filter(|batch| batch.check_crc().is_ok()),
        };
        let transaction_of = |header: &BatchHeader| {
            if !header.is_transactional() {
                return Ok("none");
            }
            if header.last_offset() >= view.last_stable_offset {
                return Ok("open");
            }
            let covers = |producer_id, first, last| {
                producer_id == header.producer_id && (first..=last).contains(&header.base_offset)
            };
            let is_aborted = match &remote {
                Some(remote) => (remote.aborted.iter())
                    .any(|txn| covers(txn.producer_id, txn.first_offset, txn.last_offset)),
                None => (reader.aborted_in(&read, partition.log())?.iter())
                    .any(|txn| covers(txn.producer_id, txn.first_offset, txn.last_offset)),
            };
            Ok::<_, DeadLetterError>(if is_aborted { "aborted" } else { "committed" })
        };
        self.records.clear();
        self.is_damaged = true;
        if let Some(batch) = batch
            && let Ok(records) = batch.records(DECOMPRESSED_BYTES_MAX)
        {
            let (header, transaction) = (&batch.header, transaction_of(&batch.header)?);
            self.records
                .extend(records.map_while(Result::ok).map(|record| OriginalRecord {
                    offset: header.offset_at(record.offset_delta),
                    timestamp: header.timestamp_at(record.timestamp_delta),
                    leader_epoch: header.partition_leader_epoch,
                    transaction,
                    record,
                }));
            self.is_damaged = i32::try_from(self.records.len()) != Ok(header.record_count);
        }
        self.read_end = read.next_offset;
        Ok(None)
    }
}
