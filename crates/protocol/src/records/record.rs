//! Records, as clients read them.

use bytes::{Buf, Bytes};

use super::compression::{self, Compression};
use super::error::{BatchError, RecordReadError};
use super::header::BatchHeader;
use super::varint;
use super::walk::RecordOutline;
use crate::Str;

/// A record of a batch. [`BatchHeader::offset_at`] and [`BatchHeader::timestamp_at`] convert the differences.
///
/// [`BatchHeader::offset_at`]: super::BatchHeader::offset_at
/// [`BatchHeader::timestamp_at`]: super::BatchHeader::timestamp_at
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// Offset, minus the batch's base offset.
    pub offset_delta: i32,
    /// Timestamp, minus the batch's base timestamp.
    pub timestamp_delta: i64,
    /// The key.
    pub key: Option<Bytes>,
    /// The value. `None` deletes the key in a compacted topic.
    pub value: Option<Bytes>,
    /// Headers, in the sender's order. Names may occur more than once.
    pub headers: Vec<RecordHeader>,
}

/// A header of a record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordHeader {
    /// Its name. Bytes that are not UTF-8 become replacement characters, as in Kafka's clients, because one faulty
    /// producer must not make a partition unreadable.
    pub key: Str,
    /// Its value.
    pub value: Option<Bytes>,
}

impl RecordHeader {
    /// A header with this name and value.
    pub fn new(key: impl Into<Str>, value: Option<Bytes>) -> Self {
        Self {
            key: key.into(),
            value,
        }
    }
}

/// Iterates over the records of a batch. An error ends the iteration.
///
/// Returns an error at the end, unless the batch has exactly as many records as the header says, and no further bytes.
#[derive(Clone, Debug)]
pub struct RecordIter {
    rest: Bytes,
    record_count: i32,
    index: i32,
    is_done: bool,
    /// `None` keeps all headers.
    kept_headers: KeptHeaders,
}

type KeptHeaders = Option<&'static [&'static [u8]]>;

impl RecordIter {
    /// `payload` is what follows the header.
    pub(super) fn new(
        header: &BatchHeader,
        payload: &Bytes,
        limit_bytes: usize,
    ) -> Result<Self, BatchError> {
        let compression = header.compression()?;
        Ok(Self {
            rest: compression::decompress(compression, payload, limit_bytes)?,
            record_count: header.record_count,
            index: 0,
            is_done: false,
            kept_headers: None,
        })
    }

    /// Keeps only the last header with each of these names. An empty header has 2 bytes in a batch and 64 in a
    /// [`Record`], so a broker must not collect all headers of a client's record.
    #[must_use]
    pub fn keeping_headers(mut self, names: &'static [&'static [u8]]) -> Self {
        self.kept_headers = Some(names);
        self
    }

    /// The size of the records that have not been read yet, decompressed.
    #[must_use]
    pub fn remaining_bytes(&self) -> usize {
        self.rest.len()
    }

    fn read_record(&mut self) -> Result<Record, RecordReadError> {
        let size = read_len(&mut self.rest)?;
        let size =
            usize::try_from(size).map_err(|_negative| RecordReadError::Record("negative size"))?;
        if size > self.rest.len() {
            return Err(RecordReadError::Record("ends early"));
        }
        read_body(&mut self.rest.split_to(size), self.kept_headers)
    }
}

impl Iterator for RecordIter {
    type Item = Result<Record, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.is_done {
            return None;
        }
        if self.index >= self.record_count {
            self.is_done = true;
            let record_count = self.record_count;
            return (!self.rest.is_empty())
                .then_some(Err(BatchError::TrailingBytes { record_count }));
        }
        let record = self
            .read_record()
            .map_err(|fault| fault.at(self.index, Compression::None));
        self.is_done = record.is_err();
        self.index += 1;
        Some(record)
    }
}

fn read_body(body: &mut Bytes, kept_headers: KeptHeaders) -> Result<Record, RecordReadError> {
    let mut slice = &body[..];
    let outline = RecordOutline::read(&mut slice)?;
    body.advance(body.len() - slice.len());
    let key = take_nullable(body, outline.key_len)?;
    let value_len = read_len(body)?;
    let value = take_nullable(body, value_len)?;
    let headers = read_headers(body, kept_headers)?;
    if !body.is_empty() {
        return Err(RecordReadError::Record("bytes remain after the headers"));
    }
    Ok(Record {
        offset_delta: outline.offset_delta,
        timestamp_delta: outline.timestamp_delta,
        key,
        value,
        headers,
    })
}

fn read_headers(body: &mut Bytes, kept: KeptHeaders) -> Result<Vec<RecordHeader>, RecordReadError> {
    let count = read_len(body)?;
    let count =
        usize::try_from(count).map_err(|_negative| RecordReadError::Record("negative count"))?;
    // A header takes at least two bytes, so a larger count is wrong, and no memory is allocated for it.
    if count > body.len() / 2 {
        return Err(RecordReadError::Record("more headers than bytes"));
    }
    let mut headers: Vec<RecordHeader> = Vec::with_capacity(kept.map_or(count, |_| 0));
    for _ in 0..count {
        let key_len = read_len(body)?;
        let key =
            take_nullable(body, key_len)?.ok_or(RecordReadError::Record("header without name"))?;
        let value_len = read_len(body)?;
        let value = take_nullable(body, value_len)?;
        if let Some(names) = kept {
            if !names.contains(&&key[..]) {
                continue;
            }
            headers.retain(|earlier| earlier.key.as_bytes() != &key[..]);
        }
        headers.push(RecordHeader {
            key: lossy(key),
            value,
        });
    }
    Ok(headers)
}

fn read_len(from: &mut Bytes) -> Result<i32, RecordReadError> {
    let mut slice = &from[..];
    let len = varint::read_i32(&mut slice)?;
    from.advance(from.len() - slice.len());
    Ok(len)
}

/// As in Kafka, any negative length means null.
fn take_nullable(from: &mut Bytes, len: i32) -> Result<Option<Bytes>, RecordReadError> {
    let Ok(len) = usize::try_from(len) else {
        return Ok(None);
    };
    if len > from.len() {
        return Err(RecordReadError::Record("a field does not fit"));
    }
    Ok(Some(from.split_to(len)))
}

fn lossy(bytes: Bytes) -> Str {
    Str::try_from(bytes.clone())
        .unwrap_or_else(|_not_utf8| String::from_utf8_lossy(&bytes).into_owned().into())
}
