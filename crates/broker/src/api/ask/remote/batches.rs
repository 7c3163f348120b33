//! Verifies the batches of a downloaded chunk, and compares them with the leader's log.

use std::ops::Range;

use bytes::Bytes;
use protocol::records::{Batch, split_batches};
use storage::ReadError;
use tiering::RemoteManifest;
use types::Offset;

use super::storage_error;
use crate::api::ask::Refused;
use crate::partition::PartitionReadView;

/// The bytes read from the log at once. A larger batch is read alone.
const READ_BYTES: usize = 1 << 20;
/// The records of a compacted batch are compared only up to this uncompressed size.
const RECORDS_BYTES_MAX: usize = 32 << 20;

/// Why a step of an audit ends early.
#[derive(Debug)]
pub(super) enum AuditStop {
    /// An object is missing or damaged, or differs from the log.
    Finding(String),
    /// The local segment was deleted or replaced during the read, so the next step repeats it.
    LogChanged,
    /// The bucket or the log could not be read.
    Failed(Refused),
}

impl AuditStop {
    fn at(offset: Offset, what: &str) -> Self {
        Self::Finding(format!("the batch at offset {offset} {what}"))
    }

    pub(super) fn in_object(self, name: &str) -> Self {
        match self {
            Self::Finding(finding) => Self::Finding(format!("{name}: {finding}")),
            other => other,
        }
    }
}

impl From<bucket::Error> for AuditStop {
    fn from(error: bucket::Error) -> Self {
        if matches!(
            error,
            bucket::Error::NotFound(_) | bucket::Error::Corrupt(_)
        ) {
            Self::Finding(error.to_string())
        } else {
            Self::Failed(storage_error(error))
        }
    }
}

/// The batches of a chunk that ends at `end_offset`. The checksum covers neither the base offset nor the leader epoch, so
/// these are checked against the order, the index and the manifest.
pub(super) fn verify(
    bytes: Bytes,
    end_offset: Offset,
    manifest: &RemoteManifest,
) -> Result<Vec<Batch>, AuditStop> {
    let (mut batches, mut next_offset) = (Vec::new(), 0);
    for batch in split_batches(bytes) {
        let batch = batch.map_err(|error| AuditStop::Finding(error.to_string()))?;
        let (offset, epoch) = (
            batch.header.base_offset,
            batch.header.partition_leader_epoch,
        );
        if batch.check_crc().is_err() {
            return Err(AuditStop::at(offset, "has a wrong checksum"));
        }
        if !(next_offset..end_offset).contains(&offset) {
            return Err(AuditStop::at(offset, "is out of order"));
        }
        let expected = manifest.epoch_at(offset);
        if expected.is_known() && epoch != types::LeaderEpoch::NONE && epoch != expected {
            return Err(AuditStop::at(offset, "has a wrong leader epoch"));
        }
        next_offset = batch.header.next_offset();
        batches.push(batch);
    }
    if next_offset != end_offset {
        let finding = format!("a chunk ends at offset {next_offset} instead of {end_offset}");
        return Err(AuditStop::Finding(finding));
    }
    Ok(batches)
}

/// Compares those of `offsets` that the log still has, and returns the number of compared batches. Blocks for the disk.
///
/// In a compacted log, either side may lack records: the copy can be older than the last cleaning, or come from a former
/// leader that had cleaned more.
pub(super) fn compare(
    remote: &[Batch],
    view: &PartitionReadView,
    offsets: Range<Offset>,
    is_compacted: bool,
) -> Result<u64, AuditStop> {
    let from = offsets.start.max(view.reader.log_start_offset());
    let (mut offset, mut compared_count) = (from, 0);
    while offset < offsets.end.min(view.log_end_offset) {
        let read = match view.reader.read(offset, READ_BYTES, offsets.end, true) {
            Ok(read) if read.bytes.is_empty() => break,
            Ok(read) => read,
            Err(ReadError::Storage(error)) => return Err(AuditStop::Failed(storage_error(error))),
            Err(_) => return Err(AuditStop::LogChanged),
        };
        for local in split_batches(read.bytes) {
            let local = local.map_err(|error| AuditStop::Failed(storage_error(error)))?;
            compared_count += u64::from(compare_batch(remote, &local, is_compacted)?);
        }
        offset = read.next_offset;
    }
    let expected = remote
        .iter()
        .filter(|batch| batch.header.next_offset() > from);
    if !is_compacted && expected.count() as u64 > compared_count {
        let finding = format!(
            "the leader's log lacks batches between offsets {from} and {}",
            offsets.end
        );
        return Err(AuditStop::Finding(finding));
    }
    Ok(compared_count)
}

/// Returns whether the batch could be compared.
fn compare_batch(remote: &[Batch], local: &Batch, is_compacted: bool) -> Result<bool, AuditStop> {
    let offset = local.header.base_offset;
    let is_equal = match remote.binary_search_by_key(&offset, |batch| batch.header.base_offset) {
        Ok(index) if remote[index].bytes == local.bytes => Some(true),
        Ok(index) if is_compacted => has_same_records(&remote[index], local),
        Ok(_) => Some(false),
        Err(_) if is_compacted => None,
        Err(_) => return Err(AuditStop::at(offset, "is only in the leader's log")),
    };
    if is_equal == Some(false) {
        return Err(AuditStop::at(offset, "differs from the leader's log"));
    }
    Ok(is_equal.is_some())
}

/// Whether the records at the offsets that both batches have are equal; `None` if they cannot be decompressed.
fn has_same_records(remote: &Batch, local: &Batch) -> Option<bool> {
    let records =
        |batch: &Batch| Some(batch.records(RECORDS_BYTES_MAX).ok()?.map_while(Result::ok));
    let mut copies = records(remote)?.peekable();
    Some(records(local)?.all(|record| {
        while copies
            .next_if(|copy| copy.offset_delta < record.offset_delta)
            .is_some()
        {}
        let copy = copies.next_if(|copy| copy.offset_delta == record.offset_delta);
        copy.is_none_or(|copy| {
            (copy.key, copy.value, copy.headers) == (record.key, record.value, record.headers)
        })
    }))
}

#[cfg(test)]
mod tests {
    use protocol::records::{BatchBuilder, Compression};
    use types::LeaderEpoch;

    use super::*;

    fn batch(base_offset: Offset, values: &[&str]) -> Batch {
        let mut builder = BatchBuilder::new(Compression::None);
        builder
            .set_base_offset(base_offset)
            .set_leader_epoch(LeaderEpoch(0));
        for value in values {
            builder
                .append(0, None, Some(value.as_bytes()), &[])
                .unwrap();
        }
        builder.build().unwrap()
    }

    #[test]
    fn verify_finds_a_change_in_any_byte() {
        let bytes = [batch(0, &["a", "b"]).bytes, batch(2, &["c"]).bytes].concat();
        let mut manifest = RemoteManifest::default();
        manifest.epochs.push((LeaderEpoch(0), 0));
        assert_eq!(verify(bytes.clone().into(), 3, &manifest).unwrap().len(), 2);
        for position in 0..bytes.len() {
            for bit in [1, 128] {
                let mut changed = bytes.clone();
                changed[position] ^= bit;
                assert!(
                    verify(changed.into(), 3, &manifest).is_err(),
                    "byte {position}"
                );
            }
        }
    }

    #[test]
    fn compaction_explains_missing_records_but_not_different_ones() {
        let remote = [batch(0, &["a", "b"])];
        for (local, if_deleted, if_compacted) in [
            (batch(0, &["a", "b"]), Some(true), Some(true)),
            (batch(0, &["a"]), None, Some(true)),
            (batch(0, &["a", "x"]), None, None),
            (batch(2, &["c"]), None, Some(false)),
        ] {
            assert_eq!(compare_batch(&remote, &local, false).ok(), if_deleted);
            assert_eq!(compare_batch(&remote, &local, true).ok(), if_compacted);
        }
    }
}
