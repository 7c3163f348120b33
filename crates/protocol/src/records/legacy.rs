//! Messages in the formats v0 and v1, which Kafka wrote before 0.11 and still serves. They are only ever converted.
//!
//! ```text
//!  0        8        12    16      17           18
//!  | offset | length | crc | magic | attributes | timestamp (v1) | key | value |
//!                          `------- covered by the CRC-32 --------------------'
//! ```
//!
//! A compressed message is a wrapper: its value has further messages, and its offset is that of the last of them. In v0
//! these have their own offsets, in v1 offsets that are relative to each other. Compaction leaves gaps in both.
//!
//! One message or wrapper becomes one batch, with the same offsets and codec. So replicas of a log that are converted
//! apart from each other have equal batches, wherever their segments begin and end.

use bytes::{Buf, Bytes};
use crc_fast::CrcAlgorithm::Crc32IsoHdlc;
use twox_hash::XxHash32;
use types::{LeaderEpoch, Offset, TimestampMs};

use super::batch::Batch;
use super::builder::BatchBuilder;
use super::compression::{self, Compression, CompressionLevels};
use super::crc::low_half;
use super::error::BatchError;
use super::header::{LOG_OVERHEAD, NO_TIMESTAMP, TimestampType};

/// Where all formats have their magic byte.
const MAGIC_AT: usize = 16;
/// The length of a v0 message without key and value.
const LENGTH_MIN: usize = 14;
const COMPRESSION_MASK: u8 = 0b111;
const LOG_APPEND_TIME: u8 = 1 << 3;

/// Whether `bytes` begin with a message in format v0 or v1.
#[must_use]
pub fn is_legacy(bytes: &[u8]) -> bool {
    matches!(bytes.get(MAGIC_AT), Some(0 | 1))
}

/// The size of the message or batch at the start of `bytes`, in any format. Only its first twelve bytes have to be there.
pub fn size_of_first(bytes: &[u8]) -> Result<usize, BatchError> {
    let Some(mut length) = bytes.get(8..LOG_OVERHEAD) else {
        return Err(incomplete(LOG_OVERHEAD, bytes));
    };
    let batch_length = length.get_i32();
    match usize::try_from(batch_length) {
        Ok(length) if length >= LENGTH_MIN => Ok(LOG_OVERHEAD + length),
        _ => Err(BatchError::Length { batch_length }),
    }
}

/// The v0 or v1 message at the start of `bytes` as a batch of that leader epoch; more bytes may follow. All checksums are
/// verified, and no more than `limit_bytes` are decompressed.
pub fn upgrade_message(
    bytes: &Bytes,
    leader_epoch: LeaderEpoch,
    levels: CompressionLevels,
    limit_bytes: usize,
) -> Result<Batch, BatchError> {
    let outer = Message::take(&mut bytes.clone(), 0)?;
    let compression = outer.compression()?;
    let mut builder = BatchBuilder::new(compression);
    builder.set_leader_epoch(leader_epoch);
    if outer.has_append_time() {
        builder.set_timestamp_type(TimestampType::LogAppendTime);
    }
    if compression == Compression::None {
        builder.set_base_offset(outer.offset);
        outer.append_to(&mut builder, 0, outer.timestamp)?;
    } else {
        unwrap(&outer, compression, limit_bytes, &mut builder)?;
    }
    let built = builder.build_at(levels);
    built.map_err(|_too_large| fault(0, "does not fit into a batch"))
}

/// A fetched record set with nothing but batches of format v2. One that has no old message is returned as it is.
///
/// The result ends before an old message that is cut off or damaged. The damage is an error only if nothing comes before
/// it, so that a consumer gets all records up to there.
pub fn upgrade_set(set: Bytes, limit_bytes: usize) -> Result<Bytes, BatchError> {
    let mut at = end_of_batches(&set);
    if !is_legacy(&set[at..]) {
        return Ok(set);
    }
    let mut upgraded = set[..at].to_vec();
    while is_legacy(&set[at..]) {
        let rest = set.slice(at..);
        match upgrade_message(
            &rest,
            LeaderEpoch::NONE,
            CompressionLevels::DEFAULT,
            limit_bytes,
        ) {
            Ok(batch) => upgraded.extend_from_slice(&batch.bytes),
            Err(BatchError::Incomplete { .. }) => break,
            Err(error) if upgraded.is_empty() => return Err(error),
            Err(_at_the_next_fetch) => break,
        }
        at += size_of_first(&rest)?;
        let end = at + end_of_batches(&set[at..]);
        upgraded.extend_from_slice(&set[at..end]);
        at = end;
    }
    Ok(upgraded.into())
}

/// Where the whole batches at the start of `bytes` end. Reads two fields of each.
fn end_of_batches(bytes: &[u8]) -> usize {
    let mut rest = bytes;
    while !is_legacy(rest)
        && let Some(next) = size_of_first(rest).ok().and_then(|size| rest.get(size..))
    {
        rest = next;
    }
    bytes.len() - rest.len()
}

/// Appends the messages in a wrapper.
fn unwrap(
    wrapper: &Message,
    compression: Compression,
    limit_bytes: usize,
    builder: &mut BatchBuilder,
) -> Result<(), BatchError> {
    let value = wrapper.value.clone();
    let value = value.ok_or(fault(0, "a wrapper has no value"))?;
    let value = match (compression, wrapper.magic) {
        (Compression::Lz4, 0) => with_right_frame_checksum(&value),
        _ => value,
    };
    let mut rest = compression::decompress(compression, &value, limit_bytes)?;
    let mut span: Option<(Offset, Offset)> = None;
    while !rest.is_empty() {
        let index = builder.record_count();
        let inner = Message::take(&mut rest, index).map_err(|error| match error {
            // Not to be taken for the end of a fetch response.
            BatchError::Incomplete { .. } => fault(index, "ends early"),
            other => other,
        })?;
        if inner.magic != wrapper.magic || inner.compression()? != Compression::None {
            return Err(fault(
                index,
                "has a magic value that its wrapper does not allow",
            ));
        }
        if inner.offset < 0 || span.is_some_and(|(_, last)| inner.offset <= last) {
            return Err(fault(index, "offsets do not increase"));
        }
        let first = span.map_or(inner.offset, |(first, _)| first);
        let delta = i32::try_from(inner.offset - first);
        let delta = delta.map_err(|_too_large| fault(index, "offsets are too far apart"))?;
        let timestamp = match wrapper.has_append_time() {
            true => wrapper.timestamp,
            false => inner.timestamp,
        };
        inner.append_to(builder, delta, timestamp)?;
        span = Some((first, inner.offset));
    }
    let (first, last) = span.ok_or(fault(0, "a wrapper has no messages"))?;
    // Kafka takes the inner offsets as they are in a wrapper with offset 0, which some producers sent.
    let base_offset = match (wrapper.magic, wrapper.offset) {
        (0, _) | (_, 0) => first,
        (_, offset) if offset >= last => offset - (last - first),
        _ => {
            return Err(fault(
                0,
                "a wrapper's offset is lower than its inner offsets",
            ));
        }
    };
    builder.set_base_offset(base_offset);
    Ok(())
}

/// In v0, Kafka computed the checksum of an LZ4 frame's header over the magic number as well, and does not check it.
fn with_right_frame_checksum(frame: &[u8]) -> Bytes {
    const FLAGS_AT: usize = 4;
    const HAS_CONTENT_SIZE: u8 = 1 << 3;
    let mut frame = frame.to_vec();
    let flags = frame.get(FLAGS_AT).copied().unwrap_or_default();
    let checksum_at = FLAGS_AT + if flags & HAS_CONTENT_SIZE == 0 { 2 } else { 10 };
    if checksum_at < frame.len() {
        frame[checksum_at] = XxHash32::oneshot(0, &frame[FLAGS_AT..checksum_at]).to_le_bytes()[1];
    }
    frame.into()
}

struct Message {
    offset: Offset,
    magic: u8,
    attributes: u8,
    timestamp: TimestampMs,
    key: Option<Bytes>,
    value: Option<Bytes>,
}

impl Message {
    /// Takes the first message off `from`, and verifies its checksum. `index` is its number in a wrapper.
    fn take(from: &mut Bytes, index: i32) -> Result<Self, BatchError> {
        let size = size_of_first(from)?;
        if from.len() < size {
            return Err(incomplete(size, from));
        }
        let mut bytes = from.split_to(size);
        let (offset, _length, stored) = (bytes.get_i64(), bytes.get_i32(), bytes.get_u32());
        let computed = low_half(crc_fast::checksum(Crc32IsoHdlc, &bytes));
        if stored != computed {
            return Err(BatchError::Crc { stored, computed });
        }
        let (magic, attributes) = (bytes.get_u8(), bytes.get_u8());
        let timestamp = match magic {
            0 => NO_TIMESTAMP,
            1 => bytes.get_i64(),
            _ => return Err(fault(index, "has an unknown format")),
        };
        let mut field = || take_field(&mut bytes).ok_or(fault(index, "a field does not fit"));
        let (key, value) = (field()?.into(), field()?.into());
        if !bytes.is_empty() {
            return Err(fault(index, "bytes remain after the value"));
        }
        Ok(Self {
            offset,
            magic,
            attributes,
            timestamp,
            key,
            value,
        })
    }

    /// Zstandard came after these formats.
    fn compression(&self) -> Result<Compression, BatchError> {
        let id = self.attributes & COMPRESSION_MASK;
        let known = Compression::from_id(id).filter(|codec| *codec != Compression::Zstd);
        known.ok_or(BatchError::UnknownCompression { id })
    }

    const fn has_append_time(&self) -> bool {
        self.magic == 1 && self.attributes & LOG_APPEND_TIME != 0
    }

    fn append_to(
        &self,
        builder: &mut BatchBuilder,
        offset_delta: i32,
        timestamp: TimestampMs,
    ) -> Result<(), BatchError> {
        let index = builder.record_count();
        let (key, value) = (self.key.as_deref(), self.value.as_deref());
        match builder.append_at(offset_delta, timestamp, key, value, &[]) {
            Ok(_index) => Ok(()),
            Err(_too_large) => Err(fault(index, "does not fit into a batch")),
        }
    }
}

/// A key or a value.
enum Field {
    Null,
    Bytes(Bytes),
}

impl From<Field> for Option<Bytes> {
    fn from(field: Field) -> Self {
        match field {
            Field::Null => None,
            Field::Bytes(bytes) => Some(bytes),
        }
    }
}

/// `None` if it does not fit. As in Kafka, any negative length means null.
fn take_field(from: &mut Bytes) -> Option<Field> {
    match usize::try_from(from.try_get_i32().ok()?) {
        Ok(len) => (len <= from.len()).then(|| Field::Bytes(from.split_to(len))),
        Err(_negative) => Some(Field::Null),
    }
}

const fn incomplete(needed: usize, bytes: &[u8]) -> BatchError {
    let available = bytes.len();
    BatchError::Incomplete { needed, available }
}

const fn fault(index: i32, reason: &'static str) -> BatchError {
    BatchError::Record { index, reason }
}
