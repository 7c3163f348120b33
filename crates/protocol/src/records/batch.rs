//! Complete batches, and record sets that are split into batches.

use bytes::Bytes;

use super::crc;
use super::error::BatchError;
use super::header::{BatchHeader, HEADER_LEN};
use super::record::RecordIter;
use super::walk::{self, FoundRecord, RecordWalk};

/// A batch: its header, and its bytes including the header. The bytes are a slice of the record set, which stays in
/// memory as long as the batch does.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(alias = "RecordBatch")]
pub struct Batch {
    /// The header, parsed.
    pub header: BatchHeader,
    /// `header.size_in_bytes()` bytes.
    pub bytes: Bytes,
}

impl Batch {
    /// Parses the batch at the start of `bytes`; more bytes may follow. Checks lengths, but not the CRC.
    pub fn parse(bytes: &Bytes) -> Result<Self, BatchError> {
        let header = BatchHeader::parse(bytes)?;
        let size = header.size_in_bytes();
        if bytes.len() < size {
            return Err(BatchError::Incomplete {
                needed: size,
                available: bytes.len(),
            });
        }
        Ok(Self {
            header,
            bytes: bytes.slice(..size),
        })
    }

    /// Verifies the checksum.
    pub fn check_crc(&self) -> Result<(), BatchError> {
        crc::check(&self.header, &self.bytes)
    }

    /// The bytes after the header: the records, compressed as the header says.
    #[must_use]
    pub fn payload(&self) -> Bytes {
        self.bytes.slice(HEADER_LEN..)
    }

    pub(super) fn payload_slice(&self) -> &[u8] {
        &self.bytes[HEADER_LEN..]
    }

    /// Decodes the records. They are decompressed as a whole, into at most `limit_bytes`; keys and values are slices of
    /// that memory.
    pub fn records(&self, limit_bytes: usize) -> Result<RecordIter, BatchError> {
        RecordIter::new(&self.header, &self.payload(), limit_bytes)
    }

    /// Reads the records' outlines in constant memory, however large the records are. More than `limit_bytes` of
    /// records is an error.
    pub fn walk(&self, limit_bytes: usize) -> Result<RecordWalk<'_>, BatchError> {
        RecordWalk::new(&self.header, self.payload_slice(), limit_bytes)
    }

    /// The first record with a timestamp of `target` or later.
    pub fn first_record_at_or_after(
        &self,
        target: types::TimestampMs,
        limit_bytes: usize,
    ) -> Result<Option<FoundRecord>, BatchError> {
        if self.header.max_timestamp < target {
            return Ok(None);
        }
        walk::first_at_or_after(&self.header, self.walk(limit_bytes)?, target)
    }

    /// The record with the largest timestamp; the first one if there are several. `None` if the batch has no records.
    pub fn record_with_max_timestamp(
        &self,
        limit_bytes: usize,
    ) -> Result<Option<FoundRecord>, BatchError> {
        walk::with_max_timestamp(&self.header, self.walk(limit_bytes)?)
    }
}

/// Splits a record set into its batches, without copying, and without reading the records.
///
/// The iteration ends after the first error. [`BatchError::Incomplete`] means that the last batch was cut off.
#[must_use]
pub fn split_batches(bytes: Bytes) -> BatchIter {
    BatchIter { rest: bytes }
}

/// An iterator over the batches of a record set. See [`split_batches`].
#[derive(Clone, Debug)]
pub struct BatchIter {
    rest: Bytes,
}

impl BatchIter {
    /// The bytes that were not split yet.
    #[must_use]
    pub fn rest(&self) -> &Bytes {
        &self.rest
    }
}

impl Iterator for BatchIter {
    type Item = Result<Batch, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let batch = Batch::parse(&self.rest);
        match &batch {
            Ok(batch) => self.rest = self.rest.slice(batch.bytes.len()..),
            Err(_) => self.rest = Bytes::new(),
        }
        Some(batch)
    }
}

impl std::iter::FusedIterator for BatchIter {}
