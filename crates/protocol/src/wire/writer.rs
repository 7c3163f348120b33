//! Encodes messages into as few pieces of memory as possible.

use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use smallvec::SmallVec;
use types::Uuid;

use super::record_set::COPIED_PIECE_BYTES_MAX;
use super::{ARRAY_ELEMENTS_MAX, EncodeError, FileRegion, RecordSet, STRING_BYTES_MAX, Segments};
use crate::Str;

/// Collects a message in one buffer. Only record sets stay in their own memory, between slices of the buffer.
#[derive(Debug, Default)]
#[doc(alias = "Writable")]
pub struct Writer {
    buffer: BytesMut,
    /// Record sets, each with the position in `buffer` before which it belongs, ascending.
    inserts: SmallVec<[(usize, Insert); 4]>,
    inserted_bytes: usize,
    flexible: bool,
    shortens_arrays: bool,
    left_out: usize,
    first_error_code: i16,
}

#[derive(Debug)]
enum Insert {
    Memory(Bytes),
    File(Arc<dyn FileRegion>),
}

/// The tagged fields of a struct while it is written.
#[derive(Debug)]
#[must_use]
pub struct Tags {
    count_at: usize,
}

impl Writer {
    /// A writer with space for `capacity` bytes, without record sets.
    #[must_use]
    pub fn with_capacity(capacity: usize) -> Self {
        Self {
            buffer: BytesMut::with_capacity(capacity),
            ..Self::default()
        }
    }

    /// The number of bytes written, including record sets.
    #[must_use]
    pub fn len(&self) -> usize {
        self.buffer.len() + self.inserted_bytes
    }

    /// Whether nothing has been written.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The encoded message.
    #[must_use]
    pub fn finish(self) -> Segments {
        let whole = self.buffer.freeze();
        let mut segments = Segments::with_capacity(2 * self.inserts.len() + 1);
        segments.left_out = self.left_out;
        segments.first_error_code = self.first_error_code;
        let mut start = 0;
        for (at, records) in self.inserts {
            segments.push(whole.slice(start..at));
            match records {
                Insert::Memory(bytes) => segments.push(bytes),
                Insert::File(region) => segments.push_region(region),
            }
            start = at;
        }
        segments.push(whole.slice(start..));
        segments
    }

    /// The encoded frame. Its first four bytes, which the caller has reserved, get the size of the rest.
    pub fn finish_frame(mut self) -> Result<Segments, EncodeError> {
        let size = int32(self.len().saturating_sub(size_of::<i32>()))?;
        if let Some(prefix) = self.buffer.first_chunk_mut() {
            *prefix = size.to_be_bytes();
        }
        Ok(self.finish())
    }

    /// From now on, only the first 1,000,000 elements of an array are written, because Kafka's clients accept no more.
    pub fn shorten_arrays(&mut self) {
        self.shortens_arrays = true;
    }

    /// Sets whether the following values have compact lengths and tagged fields.
    pub fn set_flexible(&mut self, flexible: bool) {
        self.flexible = flexible;
    }

    /// Begins a message: checks that the version exists, and stores whether it is flexible.
    pub fn begin(
        &mut self,
        message: &'static str,
        version: i16,
        versions: RangeInclusive<i16>,
        flexible: bool,
    ) -> Result<(), EncodeError> {
        if !versions.contains(&version) {
            return Err(EncodeError::UnsupportedVersion { message, version });
        }
        self.flexible = flexible;
        Ok(())
    }

    /// Fails if a field that this version does not have is not at its default. Not called for ignorable fields.
    #[inline]
    pub fn absent(
        &mut self,
        is_default: bool,
        field: &'static str,
        version: i16,
    ) -> Result<(), EncodeError> {
        if is_default {
            return Ok(());
        }
        Err(EncodeError::FieldNotInVersion { field, version })
    }

    /// Fails if a field is null although the version does not allow that.
    #[inline]
    pub fn null_if<T>(
        &mut self,
        allowed: bool,
        value: &Option<T>,
        field: &'static str,
        version: i16,
    ) -> Result<(), EncodeError> {
        if allowed || value.is_some() {
            return Ok(());
        }
        Err(EncodeError::NullNotAllowed { field, version })
    }

    /// One byte.
    pub fn bool(&mut self, value: bool) {
        self.buffer.put_u8(u8::from(value));
    }

    /// One byte.
    pub fn i8(&mut self, value: i8) {
        self.buffer.put_i8(value);
    }

    /// Two bytes.
    pub fn i16(&mut self, value: i16) {
        self.buffer.put_i16(value);
    }

    /// An error code: two bytes. See [`Segments::first_error_code`].
    pub fn error_code(&mut self, code: i16) {
        if self.first_error_code == 0 {
            self.first_error_code = code;
        }
        self.buffer.put_i16(code);
    }

    /// Two bytes, unsigned.
    pub fn u16(&mut self, value: u16) {
        self.buffer.put_u16(value);
    }

    /// Four bytes.
    pub fn i32(&mut self, value: i32) {
        self.buffer.put_i32(value);
    }

    /// Eight bytes.
    pub fn i64(&mut self, value: i64) {
        self.buffer.put_i64(value);
    }

    /// Eight bytes of IEEE 754.
    pub fn f64(&mut self, value: f64) {
        self.buffer.put_f64(value);
    }

    /// Sixteen bytes.
    pub fn uuid(&mut self, value: Uuid) {
        self.buffer.put_slice(value.as_bytes());
    }

    /// An unsigned integer of seven bits per byte, lowest first.
    pub fn uvarint(&mut self, value: u32) {
        let (bytes, length) = uvarint(value);
        self.buffer.put_slice(bytes.get(..length).unwrap_or(&bytes));
    }

    /// A string.
    pub fn string(&mut self, value: &Str) -> Result<(), EncodeError> {
        self.nullable_string(Some(value))
    }

    /// A string or null.
    pub fn nullable_string(&mut self, value: Option<&Str>) -> Result<(), EncodeError> {
        let length = value.map(|text| text.len());
        if let Some(length) = length.filter(|length| *length > STRING_BYTES_MAX) {
            return Err(EncodeError::StringTooLong { length });
        }
        if self.flexible {
            self.long_length(length)?;
        } else {
            let length = length.map_or(Ok(-1), i16::try_from);
            self.i16(length.unwrap_or(i16::MAX));
        }
        if let Some(text) = value {
            self.buffer.put_slice(text.as_bytes());
        }
        Ok(())
    }

    /// A byte string.
    pub fn bytes(&mut self, value: &Bytes) -> Result<(), EncodeError> {
        self.nullable_bytes(Some(value))
    }

    /// A byte string or null.
    pub fn nullable_bytes(&mut self, value: Option<&Bytes>) -> Result<(), EncodeError> {
        self.long_length(value.map(Bytes::len))?;
        if let Some(bytes) = value {
            self.buffer.put_slice(bytes);
        }
        Ok(())
    }

    /// A record set, without copying it.
    pub fn records(&mut self, value: &RecordSet) -> Result<(), EncodeError> {
        self.nullable_records(Some(value))
    }

    /// A record set or null, without copying it.
    pub fn nullable_records(&mut self, value: Option<&RecordSet>) -> Result<(), EncodeError> {
        self.long_length(value.map(RecordSet::len))?;
        value
            .into_iter()
            .flat_map(RecordSet::pieces)
            .for_each(|piece| self.insert(piece));
        if let Some(region) = value.and_then(|records| records.region.clone()) {
            self.inserted_bytes += region.size_bytes();
            self.inserts.push((self.buffer.len(), Insert::File(region)));
        }
        Ok(())
    }

    /// Raw bytes. They are copied only if they are few.
    pub fn insert(&mut self, piece: &Bytes) {
        if piece.len() <= COPIED_PIECE_BYTES_MAX {
            self.buffer.put_slice(piece);
        } else {
            self.inserted_bytes += piece.len();
            self.inserts
                .push((self.buffer.len(), Insert::Memory(piece.clone())));
        }
    }

    /// The elements that are written: all of them, unless the array is to be shortened.
    #[inline]
    pub(super) fn writable<'a, T>(&mut self, items: &'a [T]) -> &'a [T] {
        match items.get(..ARRAY_ELEMENTS_MAX) {
            Some(first) if self.shortens_arrays => {
                self.left_out += items.len() - first.len();
                first
            }
            _ => items,
        }
    }

    /// Begins the tagged fields of a struct. Call it only in flexible versions.
    pub fn begin_tags(&mut self) -> Tags {
        let count_at = self.buffer.len();
        self.buffer.put_u8(0);
        Tags { count_at }
    }

    /// Writes a tagged field. Tags must ascend, and there may be at most 127.
    pub fn tag(
        &mut self,
        tags: &mut Tags,
        tag: u32,
        write: impl FnOnce(&mut Self) -> Result<(), EncodeError>,
    ) -> Result<(), EncodeError> {
        self.uvarint(tag);
        let start = self.buffer.len();
        write(self)?;
        self.prefix_size(start)?;
        if let Some(count) = self.buffer.get_mut(tags.count_at) {
            *count += 1;
        }
        Ok(())
    }

    /// Ends a struct without known tagged fields.
    #[inline]
    pub fn no_tags(&mut self) {
        if self.flexible {
            self.buffer.put_u8(0);
        }
    }

    /// Inserts the size of what was written since `start` in front of it.
    fn prefix_size(&mut self, start: usize) -> Result<(), EncodeError> {
        debug_assert!(
            self.inserts.last().is_none_or(|(at, _)| *at < start),
            "no record set inside a tagged field"
        );
        let size = int32(self.buffer.len() - start)?;
        let end = self.buffer.len();
        self.uvarint(size.cast_unsigned());
        let length = self.buffer.len() - end;
        if let Some(value) = self.buffer.get_mut(start..) {
            value.rotate_right(length);
        }
        Ok(())
    }

    /// The length of a byte string, or the number of elements of an array.
    pub(super) fn long_length(&mut self, length: Option<usize>) -> Result<(), EncodeError> {
        let length = length.map_or(Ok(-1), int32)?;
        if self.flexible {
            // The length is less than 2³¹, so as an unsigned number it cannot overflow.
            self.uvarint((length.wrapping_add(1)).cast_unsigned());
        } else {
            self.i32(length);
        }
        Ok(())
    }
}

/// The bytes of a variable-length integer, and their number.
fn uvarint(mut value: u32) -> ([u8; 5], usize) {
    let mut bytes = [0; 5];
    for (i, byte) in bytes.iter_mut().enumerate() {
        let [low, ..] = value.to_le_bytes();
        value >>= 7;
        if value == 0 {
            *byte = low & 0x7f;
            return (bytes, i + 1);
        }
        *byte = low | 0x80;
    }
    (bytes, 5)
}

fn int32(length: usize) -> Result<i32, EncodeError> {
    i32::try_from(length).or(Err(EncodeError::TooLong { length }))
}
