//! The checks of a leader before it appends batches that a mirror has copied from another log.
//!
//! Such a batch may be compacted or empty, and is stored unchanged. The source has applied its own limits of sizes and
//! timestamps, so only the form is checked.

use bytes::Bytes;
use types::Offset;

use super::BatchValidationRules;
use super::findings::SCANNED_BYTES_MAX;
use crate::records::batch::{Batch, split_batches};
use crate::records::compression::{self, Compression};
use crate::records::error::BatchError;
use crate::records::scan::scan;
use crate::records::walk::RecordShape;

/// The highest log end offset that a mirror may create. It leaves room for the producers of a promoted topic.
const END_OFFSET_MAX: Offset = 1 << 62;

/// Why a mirror's batches must not be appended.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MirroredBatchError {
    /// The length, the checksum or the magic byte is wrong (`CORRUPT_MESSAGE`).
    #[error("a record batch is corrupt: {0}")]
    Corrupt(#[source] BatchError),
    /// The header or the records are not valid in a mirror topic (`INVALID_RECORD`).
    #[error("the record batch at offset {base_offset} is invalid: {reason}")]
    Invalid {
        /// The header's base offset.
        base_offset: Offset,
        /// What is wrong.
        reason: String,
    },
}

/// Splits and checks the batches that are to follow `log_end_offset`. The results are slices of `records`.
///
/// Of `rules`, only the limits of decompression apply, as in [`validate_for_append`](super::validate_for_append).
pub fn validate_mirrored(
    records: Bytes,
    log_end_offset: Offset,
    rules: &BatchValidationRules,
) -> Result<Vec<Batch>, MirroredBatchError> {
    let mut batches: Vec<Batch> = Vec::new();
    for batch in split_batches(records) {
        let batch = batch.map_err(MirroredBatchError::Corrupt)?;
        batch.check_crc().map_err(MirroredBatchError::Corrupt)?;
        let previous_end = batches
            .last()
            .map_or(log_end_offset.max(0), |last| last.header.next_offset());
        check_header(&batch, previous_end)
            .map_err(str::to_owned)
            .and_then(|()| check_records(&batch, rules))
            .map_err(|reason| MirroredBatchError::Invalid {
                base_offset: batch.header.base_offset,
                reason,
            })?;
        batches.push(batch);
    }
    Ok(batches)
}

fn check_header(batch: &Batch, previous_end: Offset) -> Result<(), &'static str> {
    let header = &batch.header;
    if header.is_control() || header.is_transactional() || header.has_producer() {
        return Err("it is a control batch, is transactional, or has a producer ID");
    }
    if !(0..i32::MAX).contains(&header.last_offset_delta)
        || !(0..=header.last_offset_delta + 1).contains(&header.record_count)
    {
        return Err("its record count does not fit its last offset delta");
    }
    if header.base_offset < previous_end {
        return Err("it begins below the expected log end or the end of the previous batch");
    }
    if header.next_offset() > END_OFFSET_MAX {
        return Err("its offsets are too large");
    }
    Ok(())
}

fn check_records(batch: &Batch, rules: &BatchValidationRules) -> Result<(), String> {
    let header = &batch.header;
    let codec = header.compression().map_err(|error| error.to_string())?;
    if codec != Compression::None && !rules.checks_compressed && !rules.is_compacted {
        return Ok(());
    }
    let (mut previous_delta, mut is_ordered) = (-1, true);
    let mut see = |shape: &RecordShape| {
        let delta = shape.offset_delta;
        is_ordered &= previous_delta < delta && delta <= header.last_offset_delta;
        previous_delta = delta;
    };
    let limit_bytes = rules.unpacked_bytes_max(batch);
    match compression::decompress(codec, &batch.payload(), limit_bytes.min(SCANNED_BYTES_MAX)) {
        Ok(records) => scan(&records, header.record_count, &mut see),
        // The cleaner has to be able to read every batch.
        Err(BatchError::DecompressedTooLarge { .. }) if rules.is_compacted => batch
            .walk(limit_bytes)
            .and_then(|mut shapes| shapes.try_for_each(|shape| shape.map(|shape| see(&shape)))),
        Err(BatchError::DecompressedTooLarge { .. }) => Ok(()),
        Err(error) => Err(error),
    }
    .map_err(|error| error.to_string())?;
    if is_ordered {
        Ok(())
    } else {
        Err("the offsets of its records do not increase, or exceed its last offset".to_owned())
    }
}
