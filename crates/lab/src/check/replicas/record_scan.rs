//! Fetches the records of a compacted partition from all replicas at once, for a [`CompactedComparison`].

use std::collections::VecDeque;

use protocol::records::{Batch, BatchError, ControlRecord};
use types::Offset;

use super::compacted::{
    CompactedComparison, ComparedRecord, ComparedRecordKind, REPLICAS_MAX, RecordDifference,
};
use super::difference::{self, ReplicaDifference};
use super::fetch::{ReplicaFetchClient, summary};
use super::partition::{AuditProgress, PartitionAudit};
use super::source::{DigestRange, ReplicaAuditError};

/// The most keys of one partition. They need about 700 MB.
const ENTRIES_MAX: usize = 14_000_000;
/// The largest batch after decompression.
const BATCH_BYTES_MAX: usize = 256 << 20;
/// How many responses may lie beyond the compared range. Producers could otherwise keep a scan from ending.
const LATER_FETCHES_MAX: u32 = 10_000;
const PROGRESS_OFFSETS: Offset = 10_000;

/// The error names the broker whose replica was not compared.
type Result<T> = std::result::Result<T, (i32, ReplicaAuditError)>;

/// The first difference that compaction does not explain. Requires at least one replica.
pub(super) async fn compare(
    replicas: &[ReplicaFetchClient],
    span: DigestRange,
    bar: &dyn AuditProgress,
    audited: &mut PartitionAudit,
) -> Result<Option<ReplicaDifference>> {
    let mut found = scan(replicas, span, bar, audited).await?;
    if let Some(RecordDifference::Missing(_)) = found {
        // Compaction may have removed a tombstone or a marker after the scan had read the records before it.
        let repeated = scan(replicas, span, bar, audited).await?;
        if repeated.is_some() && repeated != found {
            return Err((replicas[0].broker, ReplicaAuditError::changed()));
        }
        found = repeated;
    }
    match found {
        Some(found) => describe(replicas, found).await.map(Some),
        None => Ok(None),
    }
}

async fn scan(
    replicas: &[ReplicaFetchClient],
    span: DigestRange,
    bar: &dyn AuditProgress,
    audited: &mut PartitionAudit,
) -> Result<Option<RecordDifference>> {
    let too_many = |count: usize, what: &str| {
        let why = format!("a compacted partition with more than {count} {what} cannot be audited");
        Err((replicas[0].broker, ReplicaAuditError::new(why)))
    };
    if replicas.len() > REPLICAS_MAX {
        return too_many(REPLICAS_MAX, "replicas");
    }
    let mut comparison = CompactedComparison::new(replicas.len(), span.end);
    let mut cursors: Vec<_> = replicas
        .iter()
        .map(|replica| RecordCursor::new(replica, span))
        .collect();
    let (mut records, mut shown_offset) = (Vec::new(), span.from);
    loop {
        for cursor in &mut cursors {
            let filled = cursor.fill().await;
            filled.map_err(|error| (cursor.replica.broker, error))?;
        }
        let next = cursors.iter().filter_map(|cursor| cursor.records.front());
        let Some(offset) = next.map(|record| record.offset).min() else {
            break;
        };
        records.clear();
        records.extend(cursors.iter_mut().map(|cursor| {
            cursor
                .records
                .pop_front_if(|record| record.offset == offset)
        }));
        comparison.on_offset(&records);
        if comparison.entry_count() > ENTRIES_MAX {
            return too_many(ENTRIES_MAX, "keys");
        }
        if offset - shown_offset >= PROGRESS_OFFSETS {
            shown_offset = offset;
            bar.at(offset.min(span.end));
        }
    }
    (audited.batches, audited.bytes) = (cursors[0].batch_count, cursors[0].size_bytes);
    Ok(comparison.finish())
}

/// Lists the batch that each replica has at the offset of the difference.
async fn describe(
    replicas: &[ReplicaFetchClient],
    found: RecordDifference,
) -> Result<ReplicaDifference> {
    let (offset, mut all) = (found.offset(), Vec::new());
    for replica in replicas {
        let fetched = replica.read(offset).await;
        let (batches, _) = fetched.map_err(|error| (replica.broker, error.into()))?;
        let batch = batches
            .first()
            .filter(|batch| batch.header.base_offset <= offset);
        all.push((replica.broker, Vec::from_iter(batch.map(summary))));
    }
    let difference = difference::first(&all);
    let difference =
        difference.ok_or_else(|| (replicas[0].broker, ReplicaAuditError::changed()))?;
    Ok(ReplicaDifference {
        offset,
        record_fault: Some(match found {
            RecordDifference::Conflict(_) => "record",
            RecordDifference::Missing(_) => "record missing without compaction",
        }),
        ..difference
    })
}

/// Reads one replica from the start of a range until it has caught up with the high watermark.
#[derive(Debug)]
struct RecordCursor<'a> {
    replica: &'a ReplicaFetchClient,
    span: DigestRange,
    /// `None` once the last response has arrived.
    fetch_offset: Option<Offset>,
    later_fetch_count: u32,
    batches: VecDeque<Batch>,
    records: VecDeque<ComparedRecord>,
    /// The number and size of the batches within the range.
    batch_count: u64,
    size_bytes: u64,
}

impl<'a> RecordCursor<'a> {
    const fn new(replica: &'a ReplicaFetchClient, span: DigestRange) -> Self {
        Self {
            replica,
            span,
            fetch_offset: Some(span.from),
            later_fetch_count: 0,
            batches: VecDeque::new(),
            records: VecDeque::new(),
            batch_count: 0,
            size_bytes: 0,
        }
    }

    /// Leaves `records` empty only at the end of the log.
    async fn fill(&mut self) -> std::result::Result<(), ReplicaAuditError> {
        while self.records.is_empty() {
            if let Some(batch) = self.batches.pop_front() {
                self.decode(&batch).map_err(|error| ReplicaAuditError {
                    why: format!("the batch at offset {}: {error}", batch.header.base_offset),
                    is_damage: true,
                })?;
                continue;
            }
            let Some(offset) = self.fetch_offset else {
                break;
            };
            self.later_fetch_count += u32::from(offset >= self.span.end);
            if self.later_fetch_count > LATER_FETCHES_MAX {
                return Err(ReplicaAuditError::new(
                    "the log grows faster than it is read",
                ));
            }
            let (batches, high_watermark) = self.replica.read(offset).await?;
            let next = batches
                .last()
                .map(|batch| batch.header.next_offset().max(offset + 1));
            self.fetch_offset = next.filter(|next| *next < high_watermark);
            self.batches = batches.into();
        }
        Ok(())
    }

    fn decode(&mut self, batch: &Batch) -> std::result::Result<(), BatchError> {
        batch.check_crc()?;
        let header = &batch.header;
        if header.base_offset < self.span.end {
            self.batch_count += 1;
            self.size_bytes += batch.bytes.len() as u64;
        }
        let kind = match batch.control_record()? {
            Some(ControlRecord::EndTxn(marker)) => ComparedRecordKind::Marker(marker.outcome),
            _ if header.is_control() => return Ok(()),
            _ if header.is_transactional() => ComparedRecordKind::Transactional,
            _ => ComparedRecordKind::Plain,
        };
        for record in batch.records(BATCH_BYTES_MAX)? {
            let record = record?;
            let offset = header
                .base_offset
                .saturating_add(record.offset_delta.into());
            if offset >= self.span.from {
                self.records.push_back(ComparedRecord {
                    offset,
                    leader_epoch: header.partition_leader_epoch,
                    producer_id: header.producer_id,
                    kind,
                    timestamp_ms: header.timestamp_at(record.timestamp_delta),
                    key: record.key,
                    value: record.value,
                    headers: record.headers,
                });
            }
        }
        Ok(())
    }
}
