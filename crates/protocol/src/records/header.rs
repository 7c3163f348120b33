//! The batch header: the 61 bytes in front of the records.

use bytes::{Buf, BufMut};
use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, TimestampMs};

use super::compression::Compression;
use super::error::BatchError;

/// Size of the batch header, including the base offset and the length.
pub const HEADER_LEN: usize = 61;
/// Size of the fields that the length does not include: the base offset and the length itself.
pub const LOG_OVERHEAD: usize = 12;
/// The only supported format.
pub const MAGIC: i8 = 2;
/// Stands for "no timestamp" in a record or a header.
pub const NO_TIMESTAMP: TimestampMs = -1;

/// Bytes up to and including the magic byte.
const PREFIX_LEN: usize = 17;
/// The smallest length in any format, which is that of an empty v0 message. Smaller ones are zeros or garbage.
const ANY_FORMAT_LENGTH_MIN: i32 = 14;
/// The smallest length in format v2.
const LENGTH_MIN: i32 = 49;

const COMPRESSION_MASK: i16 = 0b111;
const LOG_APPEND_TIME: i16 = 1 << 3;
const TRANSACTIONAL: i16 = 1 << 4;
const CONTROL: i16 = 1 << 5;
const DELETE_HORIZON: i16 = 1 << 6;

/// The clock from which a batch's timestamps come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TimestampType {
    /// The producer, record by record.
    #[default]
    CreateTime,
    /// The leader at append: every record has the header's maximum timestamp.
    LogAppendTime,
}

/// The header of a v2 batch. Only what [`BatchHeader::parse`] mentions is checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchHeader {
    /// Offset of the first record, also after compaction has removed that record. Not covered by the CRC.
    pub base_offset: Offset,
    /// Size of the batch after this field, in bytes.
    pub batch_length: i32,
    /// Epoch of the leader that appended the batch. Not covered by the CRC.
    pub partition_leader_epoch: LeaderEpoch,
    /// Format, always [`MAGIC`].
    pub magic: i8,
    /// CRC-32C of all bytes after it.
    pub crc: u32,
    /// Codec and flags.
    pub attributes: i16,
    /// Offset of the last record, minus the base offset.
    pub last_offset_delta: i32,
    /// Timestamp of the first record. The records contain the differences from it.
    pub base_timestamp: TimestampMs,
    /// The largest timestamp of the records, or the append time.
    pub max_timestamp: TimestampMs,
    /// The idempotent producer, if there is one.
    pub producer_id: ProducerId,
    /// The producer's epoch.
    pub producer_epoch: ProducerEpoch,
    /// Sequence number of the first record; -1 without a producer.
    pub base_sequence: i32,
    /// The number of records.
    pub record_count: i32,
}

impl BatchHeader {
    /// Parses the header at the start of `bytes`. More bytes may follow, and the records need not be there.
    ///
    /// The result has magic 2 and a `batch_length` that covers at least the header. The checksum, the counts and the
    /// attributes are not checked.
    pub fn parse(bytes: &[u8]) -> Result<Self, BatchError> {
        let incomplete = BatchError::Incomplete {
            needed: HEADER_LEN,
            available: bytes.len(),
        };
        let Some(mut prefix) = bytes.get(..PREFIX_LEN) else {
            return Err(incomplete);
        };
        let base_offset = prefix.get_i64();
        let batch_length = prefix.get_i32();
        let partition_leader_epoch = LeaderEpoch(prefix.get_i32());
        let magic = prefix.get_i8();
        if batch_length < ANY_FORMAT_LENGTH_MIN {
            return Err(BatchError::Length { batch_length });
        }
        if magic != MAGIC {
            return Err(BatchError::Magic { magic });
        }
        if batch_length < LENGTH_MIN {
            return Err(BatchError::Length { batch_length });
        }
        let Some(mut rest) = bytes.get(PREFIX_LEN..HEADER_LEN) else {
            return Err(incomplete);
        };
        Ok(Self {
            base_offset,
            batch_length,
            partition_leader_epoch,
            magic,
            crc: rest.get_u32(),
            attributes: rest.get_i16(),
            last_offset_delta: rest.get_i32(),
            base_timestamp: rest.get_i64(),
            max_timestamp: rest.get_i64(),
            producer_id: ProducerId(rest.get_i64()),
            producer_epoch: ProducerEpoch(rest.get_i16()),
            base_sequence: rest.get_i32(),
            record_count: rest.get_i32(),
        })
    }

    /// Whether the batch is only a header. A corrupt record count alone does not make it so.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.record_count == 0 && self.size_in_bytes() == HEADER_LEN
    }

    /// Encodes the header. `crc` is written as it is.
    #[must_use]
    pub fn encode(&self) -> [u8; HEADER_LEN] {
        let mut bytes = [0; HEADER_LEN];
        let mut out = &mut bytes[..];
        out.put_i64(self.base_offset);
        out.put_i32(self.batch_length);
        out.put_i32(self.partition_leader_epoch.0);
        out.put_i8(self.magic);
        out.put_u32(self.crc);
        out.put_i16(self.attributes);
        out.put_i32(self.last_offset_delta);
        out.put_i64(self.base_timestamp);
        out.put_i64(self.max_timestamp);
        out.put_i64(self.producer_id.0);
        out.put_i16(self.producer_epoch.0);
        out.put_i32(self.base_sequence);
        out.put_i32(self.record_count);
        bytes
    }

    /// Size of the whole batch in bytes, including the header.
    #[must_use]
    pub fn size_in_bytes(&self) -> usize {
        LOG_OVERHEAD + usize::try_from(self.batch_length).unwrap_or(0)
    }

    /// Offset of the last record. Inclusive.
    #[must_use]
    pub fn last_offset(&self) -> Offset {
        self.base_offset
            .saturating_add(i64::from(self.last_offset_delta))
    }

    /// The offset after the last record, where the next batch begins. Exclusive.
    #[must_use]
    pub fn next_offset(&self) -> Offset {
        self.last_offset().saturating_add(1)
    }

    /// The codec of the records.
    pub fn compression(&self) -> Result<Compression, BatchError> {
        let id = (self.attributes & COMPRESSION_MASK).to_le_bytes()[0];
        Compression::from_id(id).ok_or(BatchError::UnknownCompression { id })
    }

    /// Sets the codec in the attributes.
    pub fn set_compression(&mut self, compression: Compression) {
        self.attributes = self.attributes & !COMPRESSION_MASK | i16::from(compression.id());
    }

    /// The clock from which the timestamps come.
    #[must_use]
    pub fn timestamp_type(&self) -> TimestampType {
        if self.has(LOG_APPEND_TIME) {
            TimestampType::LogAppendTime
        } else {
            TimestampType::CreateTime
        }
    }

    /// Sets the clock from which the timestamps come.
    pub fn set_timestamp_type(&mut self, timestamp_type: TimestampType) {
        self.set(
            LOG_APPEND_TIME,
            timestamp_type == TimestampType::LogAppendTime,
        );
    }

    /// Whether the records belong to a transaction.
    #[must_use]
    pub fn is_transactional(&self) -> bool {
        self.has(TRANSACTIONAL)
    }

    /// Sets whether the records belong to a transaction.
    pub fn set_transactional(&mut self, transactional: bool) {
        self.set(TRANSACTIONAL, transactional);
    }

    /// Whether this is a control batch, which applications do not see.
    #[must_use]
    pub fn is_control(&self) -> bool {
        self.has(CONTROL)
    }

    /// Sets whether this is a control batch.
    pub fn set_control(&mut self, control: bool) {
        self.set(CONTROL, control);
    }

    /// Whether `base_timestamp` is also the time after which tombstones may be removed (KIP-534).
    #[must_use]
    pub fn has_delete_horizon(&self) -> bool {
        self.has(DELETE_HORIZON)
    }

    /// When the batch's tombstones may be removed, in milliseconds since 1970; `None` if compaction has not set that
    /// yet.
    #[must_use]
    pub fn delete_horizon_ms(&self) -> Option<TimestampMs> {
        self.has_delete_horizon().then_some(self.base_timestamp)
    }

    /// Sets when the batch's tombstones may be removed. That also becomes the base timestamp of the records.
    pub fn set_delete_horizon(&mut self, horizon_ms: TimestampMs) {
        self.set(DELETE_HORIZON, true);
        self.base_timestamp = horizon_ms;
    }

    /// Removes that time. The caller has to set a new base timestamp.
    pub fn clear_delete_horizon(&mut self) {
        self.set(DELETE_HORIZON, false);
    }

    /// Whether an idempotent producer wrote the batch.
    #[must_use]
    pub fn has_producer(&self) -> bool {
        self.producer_id.is_known()
    }

    /// Sequence number of the last record; -1 without a producer. After `i32::MAX` sequence numbers continue with 0.
    #[must_use]
    pub fn last_sequence(&self) -> i32 {
        if self.base_sequence < 0 {
            return -1;
        }
        add_to_sequence(self.base_sequence, self.last_offset_delta)
    }

    fn has(&self, flag: i16) -> bool {
        self.attributes & flag != 0
    }

    fn set(&mut self, flag: i16, on: bool) {
        self.attributes = if on {
            self.attributes | flag
        } else {
            self.attributes & !flag
        };
    }
}

/// The sequence number after `sequence`. `i32::MAX` is followed by 0.
#[must_use]
pub fn next_sequence(sequence: i32) -> i32 {
    add_to_sequence(sequence, 1)
}

/// `sequence + delta` modulo 2³¹. A negative delta, which only a damaged header has, counts as 0.
fn add_to_sequence(sequence: i32, delta: i32) -> i32 {
    let sum = i64::from(sequence) + i64::from(delta.max(0));
    i32::try_from(sum & i64::from(i32::MAX)).unwrap_or(0)
}

/// The first 16 bytes of a batch as the leader appends them: base offset, length and leader epoch.
///
/// The rest of the batch is written directly from the request. So nothing is copied, and the CRC stays valid, because
/// it does not cover these bytes.
#[must_use]
pub fn patched_prefix(
    header: &BatchHeader,
    base_offset: Offset,
    leader_epoch: LeaderEpoch,
) -> [u8; 16] {
    let mut bytes = [0; 16];
    let mut out = &mut bytes[..];
    out.put_i64(base_offset);
    out.put_i32(header.batch_length);
    out.put_i32(leader_epoch.0);
    bytes
}
