//! The limit on the memory for checking or converting one record, and the output buffer that keeps to it.

use std::fmt::Display;
use std::io::{self, Write as _};

use crate::{Error, Result};

/// The part of the 1 MiB that is left for allocations that are too small to count.
const UNCOUNTED_BYTES: usize = 64 << 10;
/// A smaller record may take as much memory to decode as one of this size.
pub(crate) const DECODED_RECORD_BYTES_MIN: usize = 2 << 20;
const EXCEEDED: &str = "it needs more memory than 16 times its size plus 1 MiB";

/// The memory that the work on one record may still take. Memory is taken from it before it is allocated.
#[derive(Debug)]
pub(crate) struct MemoryAllowance {
    left_bytes: usize,
}

impl MemoryAllowance {
    /// 16 times the size of the record plus 1 MiB.
    pub(crate) const fn for_record(size_bytes: usize) -> Self {
        let left_bytes = size_bytes.saturating_mul(16);
        Self {
            left_bytes: left_bytes.saturating_add((1 << 20) - UNCOUNTED_BYTES),
        }
    }

    pub(crate) const fn unlimited() -> Self {
        Self::for_record(usize::MAX)
    }

    pub(crate) fn take(&mut self, bytes: usize) -> Result<()> {
        self.left_bytes = self.left_bytes.checked_sub(bytes).ok_or_else(exceeded)?;
        Ok(())
    }

    pub(crate) const fn release(&mut self, bytes: usize) {
        self.left_bytes += bytes;
    }
}

fn exceeded() -> Error {
    Error::invalid(EXCEEDED)
}

/// Whether the allowance has run out, in which case no other branch of a union may be tried.
pub(crate) fn is_exceeded(error: &Error) -> bool {
    matches!(error, Error::Invalid(reason) if reason.ends_with(EXCEEDED))
}

/// Appends the result of a conversion to a buffer, and pays for the buffer's capacity from an allowance.
///
/// A few bytes can stand for much more: field names, defaults and arrays of nulls come from the schema.
#[derive(Debug)]
pub(crate) struct BoundedOutput<'a> {
    bytes: &'a mut Vec<u8>,
    memory: MemoryAllowance,
}

impl<'a> BoundedOutput<'a> {
    pub(crate) const fn new(bytes: &'a mut Vec<u8>, record_bytes: usize) -> Self {
        let memory = MemoryAllowance::for_record(record_bytes);
        Self { bytes, memory }
    }

    /// For the JSON of a stored record, which a consumer cannot get past if it is refused. Ordinary records exceed 16
    /// times their size: an unset field takes at most one byte, and its JSON has the field's name.
    pub(crate) fn for_decoding(json: &'a mut Vec<u8>, record_bytes: usize) -> Self {
        Self::new(json, record_bytes.max(DECODED_RECORD_BYTES_MIN))
    }

    pub(crate) fn as_slice(&self) -> &[u8] {
        self.bytes
    }

    pub(crate) const fn len(&self) -> usize {
        self.bytes.len()
    }

    pub(crate) fn truncate(&mut self, length: usize) {
        self.bytes.truncate(length);
    }

    /// Takes memory for something other than the output. Spare capacity of the buffer is given up if necessary.
    pub(crate) fn take_memory(&mut self, bytes: usize) -> Result<()> {
        if bytes > self.memory.left_bytes {
            let capacity = self.bytes.capacity();
            self.bytes.shrink_to_fit();
            self.memory.release(capacity - self.bytes.capacity());
        }
        self.memory.take(bytes)
    }

    pub(crate) const fn release_memory(&mut self, bytes: usize) {
        self.memory.release(bytes);
    }

    pub(crate) fn push(&mut self, bytes: &[u8]) -> Result<()> {
        let capacity = self.bytes.capacity();
        if let Some(missing @ 1..) = (self.len() + bytes.len()).checked_sub(capacity) {
            // Half of the allowance stays free, so that `take_memory` rarely has to shrink the buffer again.
            let growth = missing.max(capacity.max(64).min(self.memory.left_bytes / 2));
            self.memory.take(growth)?;
            self.bytes.reserve_exact(capacity + growth - self.len());
        }
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    pub(crate) fn insert(&mut self, position: usize, bytes: &[u8]) -> Result<()> {
        self.push(bytes)?;
        self.bytes[position..].rotate_right(bytes.len());
        Ok(())
    }

    pub(crate) fn push_varint(&mut self, number: u64) -> Result<()> {
        self.insert_varint(self.len(), number)
    }

    pub(crate) fn insert_varint(&mut self, position: usize, mut number: u64) -> Result<()> {
        let (mut bytes, mut last) = ([0; 10], 0);
        while number >= 0x80 {
            bytes[last] = number.to_le_bytes()[0] | 0x80;
            (number, last) = (number >> 7, last + 1);
        }
        bytes[last] = number.to_le_bytes()[0];
        self.insert(position, &bytes[..=last])
    }

    /// Appends text that needs no escaping in JSON.
    pub(crate) fn push_text(&mut self, text: impl Display) -> Result<()> {
        write!(self, "{text}").map_err(|_full| exceeded())
    }

    pub(crate) fn push_json_string(&mut self, text: &str) -> Result<()> {
        serde_json::to_writer(self, text).map_err(|_full| exceeded())
    }

    /// Appends a comma, unless an array or an object has just been opened.
    pub(crate) fn push_json_separator(&mut self) -> Result<()> {
        match self.bytes.last() {
            Some(b'[' | b'{') => Ok(()),
            _ => self.push(b","),
        }
    }

    /// Begins the next member of an object.
    pub(crate) fn push_json_name(&mut self, name: &str) -> Result<()> {
        self.push_json_separator()?;
        self.push_json_string(name)?;
        self.push(b":")
    }

    /// Appends the shortest text that is read as the same float: 0.1 rather than 0.10000000149011612.
    pub(crate) fn push_json_float(&mut self, number: f32) -> Result<()> {
        if number.is_finite() {
            serde_json::to_writer(self, &number).map_err(|_full| exceeded())
        } else {
            self.push_json_double(number.into())
        }
    }

    /// JSON has no numbers for NaN and the infinities. Avro and Protobuf both use these strings.
    pub(crate) fn push_json_double(&mut self, number: f64) -> Result<()> {
        match number {
            f64::INFINITY => self.push_json_string("Infinity"),
            f64::NEG_INFINITY => self.push_json_string("-Infinity"),
            _ if number.is_nan() => self.push_json_string("NaN"),
            _ => serde_json::to_writer(self, &number).map_err(|_full| exceeded()),
        }
    }
}

impl io::Write for BoundedOutput<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.push(bytes).map_err(io::Error::other)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
