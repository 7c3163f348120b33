//! The results of checking a batch's records.

use types::TimestampMs;

use super::{BatchValidationError, BatchValidationRules, RECORD_ERRORS_MAX, RecordValidationError};
use crate::records::batch::Batch;
use crate::records::compression;
use crate::records::error::BatchError;
use crate::records::header::{BatchHeader, NO_TIMESTAMP, TimestampType};
use crate::records::scan::scan;
use crate::records::walk::RecordShape;

/// Larger batches are not decompressed into memory to check their format. Producers send a megabyte or less by default,
/// and other requests wait meanwhile. If the topic's rules need the records, they are read in constant memory.
pub(super) const SCANNED_BYTES_MAX: usize = 16 << 20;

pub(super) struct RecordCheckResults {
    errors: Vec<RecordValidationError>,
    has_bad_timestamp: bool,
    /// The largest timestamp of the records, which may differ from the header's.
    pub(super) max_timestamp: TimestampMs,
    /// Whether the offsets count up from 0 without gaps.
    pub(super) is_counted: bool,
    largest_record_bytes: usize,
}

impl RecordCheckResults {
    /// Checks all records, because clients expect a list of all invalid ones.
    pub(super) fn collect(
        batch: &Batch,
        rules: &BatchValidationRules,
    ) -> Result<Self, BatchValidationError> {
        let mut findings = Self {
            errors: Vec::new(),
            has_bad_timestamp: false,
            max_timestamp: NO_TIMESTAMP,
            is_counted: true,
            largest_record_bytes: 0,
        };
        let header = &batch.header;
        let codec = header
            .compression()
            .map_err(BatchValidationError::Records)?;
        let limit_bytes = rules.unpacked_bytes_max(batch).min(SCANNED_BYTES_MAX);
        match compression::decompress(codec, &batch.payload(), limit_bytes) {
            Ok(records) => scan(&records, header.record_count, |shape| {
                findings.add(shape, header, rules);
            }),
            // The topic's rules need the records, so they are read in constant memory.
            Err(BatchError::DecompressedTooLarge { .. }) if rules.needs_record_contents(header) => {
                findings.walk(batch, rules)
            }
            Err(BatchError::DecompressedTooLarge { .. }) => {
                findings.max_timestamp = header.max_timestamp;
                Ok(())
            }
            Err(error) => Err(error),
        }
        .map_err(BatchValidationError::Records)?;
        let size_bytes = findings.largest_record_bytes;
        if rules.limits_records(header) && size_bytes > rules.record_bytes_max {
            return Err(BatchValidationError::RecordTooLarge {
                size_bytes,
                max_bytes: rules.record_bytes_max,
            });
        }
        findings.into_result()
    }

    /// Checks the records in constant memory.
    fn walk(&mut self, batch: &Batch, rules: &BatchValidationRules) -> Result<(), BatchError> {
        for shape in batch.walk(rules.unpacked_bytes_max(batch))? {
            self.add(&shape?, &batch.header, rules);
        }
        Ok(())
    }

    fn add(&mut self, shape: &RecordShape, header: &BatchHeader, rules: &BatchValidationRules) {
        let index = shape.index;
        self.is_counted &= shape.offset_delta == index;
        self.largest_record_bytes = self.largest_record_bytes.max(shape.size_bytes);
        let timestamp = header.timestamp_at(shape.timestamp_delta);
        self.max_timestamp = self.max_timestamp.max(timestamp);
        if rules.is_compacted && !shape.has_key {
            self.add_error(|| RecordValidationError::null_key(index));
        } else if rules.timestamp_type == TimestampType::CreateTime
            && !rules.is_in_window(timestamp)
        {
            self.has_bad_timestamp = true;
            self.add_error(|| RecordValidationError::timestamp(index, timestamp));
        }
    }

    fn add_error(&mut self, error: impl FnOnce() -> RecordValidationError) {
        if self.errors.len() < RECORD_ERRORS_MAX {
            self.errors.push(error());
        }
    }

    /// Returns an error if a record is invalid.
    fn into_result(self) -> Result<Self, BatchValidationError> {
        if self.errors.is_empty() {
            return Ok(self);
        }
        let records = self.errors;
        Err(match self.has_bad_timestamp {
            true => BatchValidationError::Timestamps { records },
            false => BatchValidationError::NullKeys { records },
        })
    }
}
