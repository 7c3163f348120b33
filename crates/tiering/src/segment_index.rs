//! The `.aux` object beside each remote segment.

use std::ops::Range;

use bytes::{Buf as _, BufMut as _, Bytes, TryGetError};
use types::{Offset, ProducerId, TimestampMs};

use crate::RemoteSegment;
use crate::codec::{self, ObjectFormatError, get_list, put_list};

const MAGIC: [u8; 4] = *b"RDSI";

/// A chunk ends with the first batch that brings it to this size.
pub const CHUNK_BYTES: u64 = 4 << 20;

/// Consecutive whole batches of a segment, which are downloaded with one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteChunk {
    /// Their bytes within the `.log` object.
    pub positions: Range<u64>,
    /// The exclusive end of their offsets.
    pub end_offset: Offset,
    /// Their largest timestamp.
    pub max_timestamp: TimestampMs,
}

/// A transaction that overlaps a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RemoteTransaction {
    /// Its producer.
    pub producer_id: ProducerId,
    /// The offset of its first record, which may lie before the segment.
    pub first_offset: Offset,
    /// The offset of its marker, which may lie after the segment.
    pub last_offset: Offset,
}

/// Everything besides its batches that is needed to read a segment, or to start a log at its end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemoteSegmentIndex {
    /// The chunks in order, which serve as offset index and time index.
    pub chunks: Vec<RemoteChunk>,
    /// Every aborted transaction that overlaps the segment. All others were committed, because only records below the
    /// last stable offset are uploaded.
    pub aborted: Vec<RemoteTransaction>,
    /// The producer snapshot at the segment's end in Kafka's format; empty if it is unknown.
    pub producers: Bytes,
}

impl RemoteSegmentIndex {
    /// Adds the next batch of the segment.
    pub fn push_batch(&mut self, bytes: u64, end_offset: Offset, max_timestamp: TimestampMs) {
        let position = self.log_bytes();
        match self.chunks.last_mut() {
            Some(chunk) if position - chunk.positions.start < CHUNK_BYTES => {
                chunk.positions.end += bytes;
                chunk.end_offset = end_offset;
                chunk.max_timestamp = chunk.max_timestamp.max(max_timestamp);
            }
            _ => self.chunks.push(RemoteChunk {
                positions: position..position + bytes,
                end_offset,
                max_timestamp,
            }),
        }
    }

    /// The size of the `.log` object.
    #[must_use]
    pub fn log_bytes(&self) -> u64 {
        self.chunks.last().map_or(0, |chunk| chunk.positions.end)
    }

    /// Whether this is the index of `segment`. Another segment's has a correct checksum too, and would make readers skip records.
    #[must_use]
    pub fn describes(&self, segment: &RemoteSegment) -> bool {
        let is_within = |chunk: &RemoteChunk| {
            segment.base_offset < chunk.end_offset && chunk.end_offset <= segment.end_offset
        };
        self.log_bytes() == segment.bytes && self.chunks.iter().all(is_within)
    }

    /// The chunks that have records at or after `offset`.
    #[must_use]
    pub fn chunks_from(&self, offset: Offset) -> &[RemoteChunk] {
        let first = self
            .chunks
            .partition_point(|chunk| chunk.end_offset <= offset);
        &self.chunks[first..]
    }

    /// The aborted transactions that overlap these offsets.
    pub fn aborted_in(&self, offsets: Range<Offset>) -> impl Iterator<Item = &RemoteTransaction> {
        self.aborted.iter().filter(move |aborted| {
            aborted.first_offset < offsets.end && aborted.last_offset >= offsets.start
        })
    }

    /// Whether the transaction that this producer has open at the segment's end was aborted.
    #[must_use]
    pub fn is_aborted_after(&self, producer_id: ProducerId, end_offset: Offset) -> bool {
        self.aborted_in(end_offset..end_offset)
            .any(|aborted| aborted.producer_id == producer_id)
    }

    /// The object's bytes.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        codec::seal(MAGIC, |out| {
            put_list(out, &self.chunks, |chunk, out| {
                out.put_u64(chunk.positions.start);
                out.put_u64(chunk.positions.end);
                out.put_i64(chunk.end_offset);
                out.put_i64(chunk.max_timestamp);
            });
            put_list(out, &self.aborted, |aborted, out| {
                out.put_i64(aborted.producer_id.0);
                out.put_i64(aborted.first_offset);
                out.put_i64(aborted.last_offset);
            });
            out.put_slice(&self.producers);
        })
    }

    /// Decodes an object.
    ///
    /// # Errors
    /// See [`ObjectFormatError`].
    pub fn decode(object: &[u8]) -> Result<Self, ObjectFormatError> {
        let mut input = codec::open(MAGIC, object)?;
        let index = Self {
            chunks: get_list(&mut input, get_chunk)?,
            aborted: get_list(&mut input, get_transaction)?,
            producers: Bytes::copy_from_slice(input),
        };
        let is_valid = index.chunks.iter().all(|chunk| !chunk.positions.is_empty())
            && index.chunks.is_sorted_by(|a, b| {
                a.positions.end == b.positions.start && a.end_offset < b.end_offset
            });
        is_valid.then_some(index).ok_or(ObjectFormatError::Corrupt)
    }
}

fn get_chunk(input: &mut &[u8]) -> Result<RemoteChunk, TryGetError> {
    Ok(RemoteChunk {
        positions: input.try_get_u64()?..input.try_get_u64()?,
        end_offset: input.try_get_i64()?,
        max_timestamp: input.try_get_i64()?,
    })
}

fn get_transaction(input: &mut &[u8]) -> Result<RemoteTransaction, TryGetError> {
    Ok(RemoteTransaction {
        producer_id: ProducerId(input.try_get_i64()?),
        first_offset: input.try_get_i64()?,
        last_offset: input.try_get_i64()?,
    })
}
