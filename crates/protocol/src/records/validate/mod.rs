//! The checks of a leader before it appends a producer's batch.
//!
//! ```text
//! one batch? → magic → codec → base offset 0 → size → CRC → counts, flags → records ──→ append as it is
//!                                                                              └→ append, rewritten
//! ```
//!
//! The checks are done in Kafka's order, so that a batch with two errors gets the same answer. There are differences
//! from Kafka 4.3.1:
//!
//! - Compressed records are not checked if the topic's rules do not need their contents, and
//!   [`BatchValidationRules::checks_compressed`] is off or they take more than 16 MiB.
//! - Bytes after the batch are refused, not ignored.
//! - Stored records always have offsets that count up from 0, also without compression.
//! - An unknown codec is an invalid record, not an unknown server error.

mod findings;
mod mirrored;
#[cfg(test)]
mod tests;
mod validation_error;

use bytes::Bytes;
use types::TimestampMs;

use super::batch::{Batch, split_batches};
use super::compression::{Compression, CompressionLevels};
use super::error::BatchError;
use super::header::{BatchHeader, TimestampType};
use super::rewrite::{self, RecompressError};
use findings::RecordCheckResults;
pub use mirrored::{MirroredBatchError, validate_mirrored};
pub use validation_error::{BatchValidationError, RECORD_ERRORS_MAX, RecordValidationError};

/// The codec with which a topic stores its batches.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TopicCompression {
    /// The producer's codec.
    #[default]
    Producer,
    /// Always this codec.
    Fixed(Compression),
}

/// The largest possible record, which is Kafka's default of `max.decompressed.message.bytes`.
const RECORD_BYTES_MAX: usize = 2_147_483_639;

/// Upper limit for decompressed records, however large their batch is: other requests wait meanwhile, and records that
/// are compressed again are held in memory.
const UNPACKED_BYTES_MAX: usize = 512 << 20;

/// A topic's rules for batches, and the current time.
#[derive(Clone, Debug)]
pub struct BatchValidationRules {
    /// `max.message.bytes`: the largest batch, compressed, header included.
    pub message_bytes_max: usize,
    /// `segment.bytes`: a batch must fit into a segment.
    pub segment_bytes: usize,
    /// Whether `cleanup.policy` contains `compact`, so that every record needs a key.
    pub is_compacted: bool,
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`; `i64::MAX` is no limit.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`.
    pub timestamp_after_max_ms: i64,
    /// `compression.type`.
    pub compression: TopicCompression,
    /// The levels at which a batch is compressed if it has to be rewritten.
    pub compression_levels: CompressionLevels,
    /// Whether the request's version may carry zstd (Produce v7 and later).
    pub is_zstd_allowed: bool,
    /// Whether compressed records are checked even if no other rule needs their contents.
    pub checks_compressed: bool,
    /// `max.decompressed.message.bytes`: the largest record of a compressed batch, after decompression.
    pub record_bytes_max: usize,
    /// How many bytes all records of a batch together may have after decompression, if they are checked. A large batch
    /// may have more, but not in a compacted topic, because a batch that compaction has to rewrite could be as large.
    pub decompressed_bytes_max: usize,
    /// The current time, which becomes the append time.
    pub now_ms: TimestampMs,
}

impl BatchValidationRules {
    /// How many bytes this batch's records may have after decompression: ten times the batch's size, if that is more.
    fn unpacked_bytes_max(&self, batch: &Batch) -> usize {
        let most = UNPACKED_BYTES_MAX.max(self.decompressed_bytes_max);
        match self.is_compacted {
            true => self.decompressed_bytes_max,
            false => (10 * batch.bytes.len()).clamp(self.decompressed_bytes_max, most),
        }
    }

    /// Whether the topic's rules need the contents of the records.
    fn needs_record_contents(&self, header: &BatchHeader) -> bool {
        self.is_compacted
            || self.limits_records(header)
            || self.recompression(header).is_some()
            || self.needs_timestamps(header)
    }

    /// Whether a record of the batch may be larger than the topic allows. Uncompressed records are limited by the size
    /// of the batch.
    fn limits_records(&self, header: &BatchHeader) -> bool {
        self.record_bytes_max < RECORD_BYTES_MAX && header.compression() != Ok(Compression::None)
    }

    /// Whether every record's timestamp has to be checked. The header has the largest one, so that is necessary only if
    /// there is a limit for old timestamps, or to list the records whose timestamps are out of range.
    fn needs_timestamps(&self, header: &BatchHeader) -> bool {
        self.timestamp_type == TimestampType::CreateTime
            && (self.timestamp_before_max_ms != i64::MAX
                || !self.is_in_window(header.base_timestamp)
                || !self.is_in_window(header.max_timestamp))
    }

    /// Whether a record may have this timestamp. Records without a timestamp are always accepted.
    fn is_in_window(&self, timestamp: TimestampMs) -> bool {
        let age_ms = self.now_ms.saturating_sub(timestamp);
        timestamp == super::NO_TIMESTAMP
            || (age_ms <= self.timestamp_before_max_ms
                && age_ms.saturating_neg() <= self.timestamp_after_max_ms)
    }

    /// The topic's codec, if the batch has another one.
    fn recompression(&self, header: &BatchHeader) -> Option<Compression> {
        match self.compression {
            TopicCompression::Producer => None,
            TopicCompression::Fixed(codec) => (header.compression() != Ok(codec)).then_some(codec),
        }
    }
}

/// A batch that may be appended: write [`patched_prefix`](super::patched_prefix), then the batch's bytes after the
/// first 16.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcceptedBatch {
    /// The batch as it has to be stored. It is a slice of the request, unless something was changed.
    pub batch: Batch,
    /// The timestamp of all records, with `LogAppendTime`.
    pub log_append_time_ms: Option<TimestampMs>,
}

/// Checks a partition's record set in a produce request.
///
/// This reads all bytes for the CRC, and then each record. For that, compressed records are decompressed into memory up
/// to 16 MiB; up to `unpacked_bytes_max` if they get another codec or new offsets.
pub fn validate_for_append(
    records: &Bytes,
    rules: &BatchValidationRules,
) -> Result<AcceptedBatch, BatchValidationError> {
    let batch = only_batch(records)?;
    check_header(&batch.header, rules)?;
    batch.check_crc().map_err(BatchValidationError::Corrupt)?;
    check_claims(&batch.header)?;
    let batch = check_records(as_create_time(batch), rules)?;
    if rules.timestamp_type == TimestampType::LogAppendTime {
        return Ok(AcceptedBatch {
            batch: rewrite::with_log_append_time(&batch, rules.now_ms),
            log_append_time_ms: Some(rules.now_ms),
        });
    }
    Ok(AcceptedBatch {
        batch,
        log_append_time_ms: None,
    })
}

fn only_batch(records: &Bytes) -> Result<Batch, BatchValidationError> {
    let mut batches = split_batches(records.clone());
    let batch = match batches.next() {
        None => return Err(BatchValidationError::NoBatch),
        // As in Kafka, an incomplete batch counts as none. Clients would retry a corrupt batch, and cut it in the same
        // way again.
        Some(Err(BatchError::Incomplete { .. })) => return Err(BatchValidationError::NoBatch),
        Some(Err(BatchError::Magic {
            magic: magic @ 0..=1,
        })) => {
            return Err(BatchValidationError::OldMagic { magic });
        }
        Some(Err(error)) => return Err(BatchValidationError::Corrupt(error)),
        Some(Ok(batch)) => batch,
    };
    match batches.next() {
        None => Ok(batch),
        Some(_) => Err(BatchValidationError::MoreThanOneBatch),
    }
}

/// Checks that are done before the CRC.
fn check_header(
    header: &BatchHeader,
    rules: &BatchValidationRules,
) -> Result<(), BatchValidationError> {
    let is_zstd = header.compression() == Ok(Compression::Zstd);
    if is_zstd && !rules.is_zstd_allowed {
        return Err(BatchValidationError::ZstdNotAllowed);
    }
    if header.base_offset != 0 {
        return Err(BatchValidationError::BaseOffset {
            base_offset: header.base_offset,
        });
    }
    check_size(header.size_in_bytes(), rules)
}

fn check_size(size_bytes: usize, rules: &BatchValidationRules) -> Result<(), BatchValidationError> {
    if size_bytes > rules.message_bytes_max {
        return Err(BatchValidationError::TooLarge {
            size_bytes,
            max_bytes: rules.message_bytes_max,
        });
    }
    if size_bytes > rules.segment_bytes {
        return Err(BatchValidationError::LargerThanSegment {
            size_bytes,
            segment_bytes: rules.segment_bytes,
        });
    }
    Ok(())
}

/// Checks the header's counts, flags and producer, once its CRC is known to be right.
fn check_claims(header: &BatchHeader) -> Result<(), BatchValidationError> {
    let BatchHeader {
        record_count,
        last_offset_delta,
        base_sequence,
        ..
    } = *header;
    if record_count <= 0 || last_offset_delta != record_count - 1 {
        return Err(BatchValidationError::Count {
            record_count,
            last_offset_delta,
        });
    }
    if header.is_control() {
        return Err(BatchValidationError::Control);
    }
    if header.has_producer() && base_sequence < 0 {
        return Err(BatchValidationError::Sequence { base_sequence });
    }
    if header.is_transactional() && !header.has_producer() {
        return Err(BatchValidationError::TransactionWithoutProducer);
    }
    header
        .compression()
        .map_err(BatchValidationError::Records)?;
    Ok(())
}

/// Only leaders set append times. If a producer did, its batch is changed back, as in Kafka.
fn as_create_time(batch: Batch) -> Batch {
    match batch.header.timestamp_type() {
        TimestampType::CreateTime => batch,
        TimestampType::LogAppendTime => rewrite::with_create_time(&batch),
    }
}

/// Checks the records, and rewrites the batch if necessary.
fn check_records(
    batch: Batch,
    rules: &BatchValidationRules,
) -> Result<Batch, BatchValidationError> {
    let is_compressed = batch.header.compression() != Ok(Compression::None);
    if is_compressed && !rules.checks_compressed && !rules.needs_record_contents(&batch.header) {
        return Ok(batch);
    }
    let limit_bytes = rules.unpacked_bytes_max(&batch);
    let levels = rules.compression_levels;
    let findings = RecordCheckResults::collect(&batch, rules)?;
    let batch = match findings.is_counted {
        true => batch,
        false => resized(
            rewrite::with_counted_offsets(&batch, levels, limit_bytes),
            rules,
        )?,
    };
    let batch = match findings.max_timestamp == batch.header.max_timestamp {
        true => batch,
        false => rewrite::with_max_timestamp(&batch, findings.max_timestamp),
    };
    match rules.recompression(&batch.header) {
        Some(codec) => resized(
            rewrite::recompress(&batch, codec, levels, limit_bytes),
            rules,
        ),
        None => Ok(batch),
    }
}

/// Checks the size of a batch that was rewritten.
fn resized(
    batch: Result<Batch, RecompressError>,
    rules: &BatchValidationRules,
) -> Result<Batch, BatchValidationError> {
    let batch = batch.map_err(|error| match error {
        RecompressError::Read(error) => BatchValidationError::Records(error),
        RecompressError::Write(error) => BatchValidationError::Recompress {
            reason: error.to_string(),
        },
    })?;
    check_size(batch.header.size_in_bytes(), rules)?;
    Ok(batch)
}
