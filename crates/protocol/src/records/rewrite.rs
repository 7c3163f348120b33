//! The changes that a leader may make to a batch: append time, another codec, and corrections of wrong values. And the
//! one that a mirror makes: another producer.

use bytes::{Bytes, BytesMut};
use types::{LeaderEpoch, ProducerIdAndEpoch, TimestampMs};

use super::batch::Batch;
use super::builder::{self, BuildError};
use super::compression::{self, Compression, CompressionLevels};
use super::crc;
use super::error::BatchError;
use super::header::{BatchHeader, HEADER_LEN, LOG_OVERHEAD, TimestampType};
use super::scan;

/// Why a batch cannot be compressed again.
#[derive(Debug, thiserror::Error)]
pub enum RecompressError {
    /// The batch cannot be read.
    #[error(transparent)]
    Read(#[from] BatchError),
    /// The new batch cannot be written.
    #[error(transparent)]
    Write(#[from] BuildError),
}

/// Sets the timestamp of every record to `now_ms`. The batch's CRC must be right.
#[must_use]
pub fn with_log_append_time(batch: &Batch, now_ms: TimestampMs) -> Batch {
    let mut header = batch.header;
    header.set_timestamp_type(TimestampType::LogAppendTime);
    header.max_timestamp = now_ms;
    with_header(batch, header)
}

/// The header with which another producer sends the batch's records as they are, outside of any transaction. The
/// batch's CRC must be right.
#[must_use]
pub fn header_for_producer(
    batch: &Batch,
    producer: ProducerIdAndEpoch,
    base_sequence: i32,
) -> BatchHeader {
    let mut header = BatchHeader {
        base_offset: 0,
        partition_leader_epoch: LeaderEpoch::NONE,
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        base_sequence,
        ..batch.header
    };
    header.set_transactional(false);
    crc::seal(&mut header, batch.payload_slice());
    header
}

/// Changes the batch back to its records' own timestamps. Their maximum stays as the header has it. The batch's CRC
/// must be right.
pub(super) fn with_create_time(batch: &Batch) -> Batch {
    let mut header = batch.header;
    header.set_timestamp_type(TimestampType::CreateTime);
    with_header(batch, header)
}

/// Sets the largest timestamp in the header. The batch's CRC must be right.
pub(super) fn with_max_timestamp(batch: &Batch, max_timestamp: TimestampMs) -> Batch {
    let mut header = batch.header;
    header.max_timestamp = max_timestamp;
    with_header(batch, header)
}

/// Renumbers the records' offsets from 0 and changes nothing else. The records must be valid.
pub(super) fn with_counted_offsets(
    batch: &Batch,
    levels: CompressionLevels,
    limit_bytes: usize,
) -> Result<Batch, RecompressError> {
    let compression = batch.header.compression()?;
    let records = compression::decompress(compression, &batch.payload(), limit_bytes)?;
    let counted = scan::counted(&records, batch.header.record_count)?;
    sealed(batch.header, compression, levels, counted.into())
}

/// Compresses the records with another codec. The records themselves are not checked.
pub fn recompress(
    batch: &Batch,
    compression: Compression,
    levels: CompressionLevels,
    limit_bytes: usize,
) -> Result<Batch, RecompressError> {
    let from = batch.header.compression()?;
    let records = compression::decompress(from, &batch.payload(), limit_bytes)?;
    sealed(batch.header, compression, levels, records)
}

/// Builds a batch from a header and uncompressed records.
fn sealed(
    mut header: BatchHeader,
    compression: Compression,
    levels: CompressionLevels,
    records: Bytes,
) -> Result<Batch, RecompressError> {
    let payload = match compression {
        Compression::None => records,
        _ => Bytes::from(builder::compress(compression, levels, &records)?),
    };
    header.set_compression(compression);
    header.batch_length = i32::try_from(HEADER_LEN - LOG_OVERHEAD + payload.len())
        .map_err(|_too_large| BuildError::TooLarge)?;
    crc::seal(&mut header, &payload);
    Ok(join(header, &payload))
}

fn with_header(batch: &Batch, mut header: BatchHeader) -> Batch {
    crc::reseal(&batch.header, &mut header);
    join(header, batch.payload_slice())
}

fn join(header: BatchHeader, payload: &[u8]) -> Batch {
    let mut bytes = BytesMut::with_capacity(HEADER_LEN + payload.len());
    bytes.extend_from_slice(&header.encode());
    bytes.extend_from_slice(payload);
    Batch {
        header,
        bytes: bytes.freeze(),
    }
}
