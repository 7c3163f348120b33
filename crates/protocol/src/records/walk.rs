//! Reads the outlines of records without storing them.
//!
//! ```text
//! | size | attributes | timestamp delta | offset delta | key length | key … value … headers … |
//!          `------------------- outline ------------------'          `------ skipped ------'
//! ```
//!
//! This needs constant memory: the records are decompressed into a small buffer, bit by bit.

use std::io::{self, BufRead, Read};

use types::{Offset, TimestampMs};

use super::compression::{self, Compression};
use super::error::{BatchError, RecordReadError};
use super::header::{BatchHeader, TimestampType};
use super::varint;

/// The outline of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordShape {
    /// Its number in the batch, beginning with 0.
    pub index: i32,
    /// Offset, minus the batch's base offset.
    pub offset_delta: i32,
    /// Timestamp, minus the batch's base timestamp.
    pub timestamp_delta: i64,
    /// Whether it has a key, which may be empty.
    pub has_key: bool,
    /// Size of the record in bytes, without its size field.
    pub size_bytes: usize,
}

/// The result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundRecord {
    /// Its offset.
    pub offset: Offset,
    /// Its timestamp.
    pub timestamp: TimestampMs,
}

/// Iterates over the outlines of a batch's records. An error ends the iteration.
///
/// Returns an error at the end, unless the batch has exactly as many records as the header says, and no further bytes.
#[expect(missing_debug_implementations, reason = "holds a decompressor")]
pub struct RecordWalk<'a> {
    reader: Box<dyn BufRead + 'a>,
    compression: Compression,
    record_count: i32,
    index: i32,
    is_done: bool,
}

impl<'a> RecordWalk<'a> {
    /// `payload` is what follows the header.
    pub(super) fn new(
        header: &BatchHeader,
        payload: &'a [u8],
        limit_bytes: usize,
    ) -> Result<Self, BatchError> {
        let compression = header.compression()?;
        Ok(Self {
            reader: compression::stream(compression, payload, limit_bytes)?,
            compression,
            record_count: header.record_count,
            index: 0,
            is_done: false,
        })
    }

    fn read_shape(&mut self) -> Result<RecordShape, RecordReadError> {
        let size = varint::read_i32(&mut *self.reader)?;
        let size =
            u32::try_from(size).map_err(|_negative| RecordReadError::Record("negative size"))?;
        let mut body = (&mut *self.reader).take(u64::from(size));
        let outline = RecordOutline::read(&mut body)?;
        if i64::from(outline.key_len) > body.limit().cast_signed() {
            return Err(RecordReadError::Record("the key does not fit"));
        }
        skip_rest(&mut body)?;
        Ok(RecordShape {
            index: self.index,
            offset_delta: outline.offset_delta,
            timestamp_delta: outline.timestamp_delta,
            has_key: outline.key_len >= 0,
            size_bytes: size as usize,
        })
    }

    fn check_end(&mut self) -> Result<(), BatchError> {
        match self.reader.fill_buf() {
            Ok([]) => Ok(()),
            Ok(_) => Err(BatchError::TrailingBytes {
                record_count: self.record_count,
            }),
            Err(error) => Err(RecordReadError::from(error).at(self.index, self.compression)),
        }
    }
}

impl Iterator for RecordWalk<'_> {
    type Item = Result<RecordShape, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.is_done {
            return None;
        }
        if self.index >= self.record_count {
            self.is_done = true;
            return self.check_end().err().map(Err);
        }
        let shape = self
            .read_shape()
            .map_err(|fault| fault.at(self.index, self.compression));
        self.is_done = shape.is_err();
        self.index += 1;
        Some(shape)
    }
}

/// The first fields of a record. A negative key length means that there is no key.
pub(super) struct RecordOutline {
    pub(super) timestamp_delta: i64,
    pub(super) offset_delta: i32,
    pub(super) key_len: i32,
}

impl RecordOutline {
    pub(super) fn read<R: BufRead>(from: &mut R) -> Result<Self, RecordReadError> {
        let _attributes = varint::read_byte(from)?;
        Ok(Self {
            timestamp_delta: varint::read_i64(from)?,
            offset_delta: varint::read_i32(from)?,
            key_len: varint::read_i32(from)?,
        })
    }
}

fn skip_rest<R: BufRead>(body: &mut io::Take<R>) -> io::Result<()> {
    while body.limit() > 0 {
        let count = body.fill_buf()?.len();
        if count == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        body.consume(count);
    }
    Ok(())
}

pub(super) fn first_at_or_after(
    header: &BatchHeader,
    records: RecordWalk<'_>,
    target: TimestampMs,
) -> Result<Option<FoundRecord>, BatchError> {
    for shape in records {
        let found = header.locate(&shape?);
        if found.timestamp >= target {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

pub(super) fn with_max_timestamp(
    header: &BatchHeader,
    records: RecordWalk<'_>,
) -> Result<Option<FoundRecord>, BatchError> {
    let mut best: Option<FoundRecord> = None;
    for shape in records {
        let found = header.locate(&shape?);
        if best.is_none_or(|best| best.timestamp < found.timestamp) {
            best = Some(found);
        }
    }
    Ok(best)
}

impl BatchHeader {
    /// The timestamp of a record with this difference. Saturates, because a damaged record could make it overflow.
    #[must_use]
    pub fn timestamp_at(&self, timestamp_delta: i64) -> TimestampMs {
        match self.timestamp_type() {
            TimestampType::LogAppendTime => self.max_timestamp,
            TimestampType::CreateTime => self.base_timestamp.saturating_add(timestamp_delta),
        }
    }

    /// The offset of a record with this difference.
    #[must_use]
    pub fn offset_at(&self, offset_delta: i32) -> Offset {
        self.base_offset.saturating_add(i64::from(offset_delta))
    }

    fn locate(&self, shape: &RecordShape) -> FoundRecord {
        FoundRecord {
            offset: self.offset_at(shape.offset_delta),
            timestamp: self.timestamp_at(shape.timestamp_delta),
        }
    }
}
