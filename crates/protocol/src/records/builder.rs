//! Builds batches, for producers and for the broker's transaction markers.

use std::io;

use bytes::Bytes;
use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, TimestampMs};

use super::batch::Batch;
use super::compression::{self, Compression, CompressionLevels};
use super::crc;
use super::header::{BatchHeader, HEADER_LEN, LOG_OVERHEAD, MAGIC, NO_TIMESTAMP, TimestampType};
use super::record::RecordHeader;
use super::varint;

/// Upper limit for the size of a record's fixed fields: five varints, a varlong, the attributes.
const RECORD_OVERHEAD_MAX: usize = 36;
/// Upper limit for the size of a header's lengths.
const HEADER_OVERHEAD_MAX: usize = 10;

/// Collects records and builds a batch from them. Records are encoded when they are added, and compressed together at
/// the end.
///
/// The sequence number may be set last, just before the batch is sent.
#[derive(Clone, Debug)]
pub struct BatchBuilder {
    compression: Compression,
    header: BatchHeader,
    /// Space for the header, then the records.
    buffer: Vec<u8>,
    /// The record being encoded.
    record: Vec<u8>,
}

/// Why a batch cannot be built.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    /// It has no records.
    #[error("a batch needs at least one record")]
    Empty,
    /// A length does not fit into its field.
    #[error("a batch cannot hold more than 2 GiB")]
    TooLarge,
    /// The difference from the first record's timestamp does not fit into its field.
    #[error("timestamp {timestamp} is too far from {base_timestamp}, the batch's first")]
    Timestamp {
        /// The record's timestamp.
        timestamp: TimestampMs,
        /// The first record's timestamp.
        base_timestamp: TimestampMs,
    },
    /// The codec failed.
    #[error("{compression} failed")]
    Compress {
        /// The codec.
        compression: Compression,
        /// Its error.
        source: io::Error,
    },
}

impl BatchBuilder {
    /// An empty batch without producer.
    #[must_use]
    pub fn new(compression: Compression) -> Self {
        Self::with_capacity(compression, 0)
    }

    /// An empty batch with space for this many bytes of records.
    #[must_use]
    pub fn with_capacity(compression: Compression, bytes: usize) -> Self {
        let mut header = BatchHeader {
            base_offset: 0,
            batch_length: 0,
            partition_leader_epoch: LeaderEpoch::NONE,
            magic: MAGIC,
            crc: 0,
            attributes: 0,
            last_offset_delta: -1,
            base_timestamp: NO_TIMESTAMP,
            max_timestamp: NO_TIMESTAMP,
            producer_id: ProducerId::NONE,
            producer_epoch: ProducerEpoch::NONE,
            base_sequence: -1,
            record_count: 0,
        };
        header.set_compression(compression);
        let mut buffer = Vec::with_capacity(HEADER_LEN + bytes);
        buffer.resize(HEADER_LEN, 0);
        Self {
            compression,
            header,
            buffer,
            record: Vec::new(),
        }
    }

    /// Sets the first record's offset. Producers send 0.
    pub fn set_base_offset(&mut self, base_offset: Offset) -> &mut Self {
        self.header.base_offset = base_offset;
        self
    }

    /// Sets the leader epoch. Producers send none.
    pub fn set_leader_epoch(&mut self, leader_epoch: LeaderEpoch) -> &mut Self {
        self.header.partition_leader_epoch = leader_epoch;
        self
    }

    /// Sets the idempotent producer.
    pub fn set_producer(
        &mut self,
        producer_id: ProducerId,
        producer_epoch: ProducerEpoch,
        base_sequence: i32,
    ) -> &mut Self {
        self.header.producer_id = producer_id;
        self.header.producer_epoch = producer_epoch;
        self.header.base_sequence = base_sequence;
        self
    }

    /// Makes the records part of the producer's transaction.
    pub fn set_transactional(&mut self, transactional: bool) -> &mut Self {
        self.header.set_transactional(transactional);
        self
    }

    /// Makes this a control batch.
    pub fn set_control(&mut self, control: bool) -> &mut Self {
        self.header.set_control(control);
        self
    }

    /// Sets the clock from which the timestamps come.
    pub(super) fn set_timestamp_type(&mut self, timestamp_type: TimestampType) {
        self.header.set_timestamp_type(timestamp_type);
    }

    /// Adds a record, and returns its number in the batch, beginning with 0. An error leaves the batch unchanged.
    pub fn append(
        &mut self,
        timestamp: TimestampMs,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[RecordHeader],
    ) -> Result<i32, BuildError> {
        self.append_at(self.header.record_count, timestamp, key, value, headers)
    }

    /// Adds a record whose offset may leave a gap, as compaction does. The caller sees to it that offsets grow.
    #[inline]
    pub(super) fn append_at(
        &mut self,
        offset_delta: i32,
        timestamp: TimestampMs,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[RecordHeader],
    ) -> Result<i32, BuildError> {
        let index = self.header.record_count;
        let is_first = index == 0;
        let base_timestamp = if is_first {
            timestamp
        } else {
            self.header.base_timestamp
        };
        let timestamp_delta =
            timestamp
                .checked_sub(base_timestamp)
                .ok_or(BuildError::Timestamp {
                    timestamp,
                    base_timestamp,
                })?;
        self.encode_record(timestamp_delta, offset_delta, key, value, headers)?;
        self.push_record(index)?;
        self.header.base_timestamp = base_timestamp;
        self.header.max_timestamp = self.header.max_timestamp.max(timestamp);
        self.header.last_offset_delta = offset_delta;
        self.header.record_count = index + 1;
        Ok(index)
    }

    /// The number of records so far.
    #[must_use]
    pub fn record_count(&self) -> i32 {
        self.header.record_count
    }

    /// Whether there are no records yet.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.header.record_count == 0
    }

    /// Size of the batch so far, including the header, before compression.
    #[must_use]
    pub fn size_in_bytes(&self) -> usize {
        self.buffer.len()
    }

    /// Upper limit for the bytes that a record adds to the batch, before compression.
    #[must_use]
    pub fn record_size_max(
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[RecordHeader],
    ) -> usize {
        let headers: usize = headers
            .iter()
            .map(|h| HEADER_OVERHEAD_MAX + h.key.len() + h.value.as_ref().map_or(0, Bytes::len))
            .sum();
        RECORD_OVERHEAD_MAX + key.map_or(0, <[u8]>::len) + value.map_or(0, <[u8]>::len) + headers
    }

    /// Compresses the records, and sets the counts and the checksum.
    pub fn build(self) -> Result<Batch, BuildError> {
        self.build_at(CompressionLevels::DEFAULT)
    }

    /// As [`build`](Self::build), at the level that `levels` has for the batch's codec.
    pub fn build_at(mut self, levels: CompressionLevels) -> Result<Batch, BuildError> {
        if self.is_empty() {
            return Err(BuildError::Empty);
        }
        if self.compression != Compression::None {
            let records = &self.buffer[HEADER_LEN..];
            let compressed = compress(self.compression, levels, records)?;
            self.buffer.truncate(HEADER_LEN);
            self.buffer.extend_from_slice(&compressed);
        }
        self.header.batch_length = i32::try_from(self.buffer.len() - LOG_OVERHEAD)
            .map_err(|_too_large| BuildError::TooLarge)?;
        crc::seal(&mut self.header, &self.buffer[HEADER_LEN..]);
        self.buffer[..HEADER_LEN].copy_from_slice(&self.header.encode());
        Ok(Batch {
            header: self.header,
            bytes: self.buffer.into(),
        })
    }

    fn encode_record(
        &mut self,
        timestamp_delta: i64,
        offset_delta: i32,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[RecordHeader],
    ) -> Result<(), BuildError> {
        let out = &mut self.record;
        out.clear();
        out.push(0); // attributes, unused
        varint::write_i64(out, timestamp_delta);
        varint::write_i32(out, offset_delta);
        write_nullable(out, key)?;
        write_nullable(out, value)?;
        varint::write_i32(out, len_field(headers.len())?);
        for header in headers {
            write_nullable(out, Some(header.key.as_bytes()))?;
            write_nullable(out, header.value.as_deref())?;
        }
        Ok(())
    }

    fn push_record(&mut self, index: i32) -> Result<(), BuildError> {
        let size = len_field(self.record.len())?;
        let grown = self.buffer.len() + varint::encoded_len(i64::from(size)) + self.record.len();
        if i32::try_from(grown).is_err() || index == i32::MAX {
            return Err(BuildError::TooLarge);
        }
        varint::write_i32(&mut self.buffer, size);
        self.buffer.extend_from_slice(&self.record);
        Ok(())
    }
}

/// Compresses the records. The error names the codec.
pub(super) fn compress(
    compression: Compression,
    levels: CompressionLevels,
    records: &[u8],
) -> Result<Vec<u8>, BuildError> {
    compression::compress_at(compression, levels, records).map_err(|source| BuildError::Compress {
        compression,
        source,
    })
}

fn write_nullable(out: &mut Vec<u8>, field: Option<&[u8]>) -> Result<(), BuildError> {
    match field {
        None => varint::write_i32(out, -1),
        Some(bytes) => {
            varint::write_i32(out, len_field(bytes.len())?);
            out.extend_from_slice(bytes);
        }
    }
    Ok(())
}

fn len_field(len: usize) -> Result<i32, BuildError> {
    i32::try_from(len).map_err(|_too_large| BuildError::TooLarge)
}
