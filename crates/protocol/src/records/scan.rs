//! Checks the format of records: every length, and that nothing is missing or left over.
//!
//! This is done for every produced batch, so it must be fast. It takes about 10 ns per record, because the records are
//! in memory, and most of their numbers have one byte.

use super::error::{BatchError, RecordReadError};
use super::varint;
use super::walk::RecordShape;

type Reason = &'static str;

/// Passes the outline of each record to `see`, in order, up to the first invalid one.
pub(super) fn scan(
    mut records: &[u8],
    record_count: i32,
    mut see: impl FnMut(&RecordShape),
) -> Result<(), BatchError> {
    for index in 0..record_count {
        let shape = record(&mut records, index);
        see(&shape.map_err(|reason| BatchError::Record { index, reason })?);
    }
    match records.is_empty() {
        true => Ok(()),
        false => Err(BatchError::TrailingBytes { record_count }),
    }
}

/// The same records, with offsets renumbered from 0.
pub(super) fn counted(mut records: &[u8], record_count: i32) -> Result<Vec<u8>, BatchError> {
    let mut out = Vec::with_capacity(records.len());
    for index in 0..record_count {
        recount(&mut records, index, &mut out)
            .map_err(|reason| BatchError::Record { index, reason })?;
    }
    Ok(out)
}

fn recount(records: &mut &[u8], index: i32, out: &mut Vec<u8>) -> Result<(), Reason> {
    let body = sized(records)?;
    let mut rest = body;
    let _attributes = take(&mut rest, 1)?;
    timestamp(&mut rest)?;
    let (before, _) = body.split_at(body.len() - rest.len());
    let _wrong = number(&mut rest)?;
    let size_bytes = before.len() + varint::encoded_len(i64::from(index)) + rest.len();
    varint::write_i32(
        out,
        i32::try_from(size_bytes).map_err(|_large| "too large")?,
    );
    out.extend_from_slice(before);
    varint::write_i32(out, index);
    out.extend_from_slice(rest);
    Ok(())
}

fn record(records: &mut &[u8], index: i32) -> Result<RecordShape, Reason> {
    let mut body = sized(records)?;
    let size_bytes = body.len();
    let _attributes = take(&mut body, 1)?;
    let timestamp_delta = timestamp(&mut body)?;
    let offset_delta = number(&mut body)?;
    let has_key = field(&mut body)?;
    field(&mut body)?;
    let header_count = number(&mut body)?;
    if header_count != 0 {
        headers(&mut body, header_count)?;
    }
    if !body.is_empty() {
        return Err("bytes remain after the headers");
    }
    Ok(RecordShape {
        index,
        offset_delta,
        timestamp_delta,
        has_key,
        size_bytes,
    })
}

fn headers(body: &mut &[u8], count: i32) -> Result<(), Reason> {
    if count < 0 {
        return Err("negative count");
    }
    // With a wrong count the record ends early, which is an error.
    for _ in 0..count {
        if !field(body)? {
            return Err("header without name");
        }
        field(body)?;
    }
    Ok(())
}

/// Skips a field. Returns whether it is there: a negative length means null.
fn field(body: &mut &[u8]) -> Result<bool, Reason> {
    let Ok(len) = usize::try_from(number(body)?) else {
        return Ok(false);
    };
    take(body, len)?;
    Ok(true)
}

fn take<'a>(from: &mut &'a [u8], len: usize) -> Result<&'a [u8], Reason> {
    let (taken, rest) = from.split_at_checked(len).ok_or("ends early")?;
    *from = rest;
    Ok(taken)
}

/// A record's bytes, after its size field.
fn sized<'a>(records: &mut &'a [u8]) -> Result<&'a [u8], Reason> {
    let size_bytes = usize::try_from(number(records)?).map_err(|_negative| "negative size")?;
    take(records, size_bytes)
}

/// Reads the timestamp, the only number with 64 bits.
fn timestamp(from: &mut &[u8]) -> Result<i64, Reason> {
    match *from {
        [byte, rest @ ..] if *byte < 0x80 => {
            *from = rest;
            Ok(i64::from(small(*byte)))
        }
        _ => varint::read_i64(from).map_err(reason),
    }
}

fn number(from: &mut &[u8]) -> Result<i32, Reason> {
    match *from {
        [byte, rest @ ..] if *byte < 0x80 => {
            *from = rest;
            Ok(small(*byte))
        }
        _ => varint::read_i32(from).map_err(reason),
    }
}

/// Decodes a number of one byte.
const fn small(byte: u8) -> i32 {
    let raw = byte as i32;
    (raw >> 1) ^ -(raw & 1)
}

fn reason(fault: RecordReadError) -> Reason {
    match fault {
        RecordReadError::Record(reason) => reason,
        // Reading from memory fails only at its end.
        RecordReadError::Io(_) => "ends early",
    }
}
