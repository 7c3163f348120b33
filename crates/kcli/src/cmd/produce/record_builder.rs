//! Turns lines into records, with the additions from the options.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use client::producer::Record;
use protocol::records::BatchBuilder;

use super::args::ProduceArgs;
use super::expiry::TimestampExpiry;
use super::line::{LineFormat, ParsedLine};
use super::schema_args::RecordEncoders;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};

/// What is needed to turn a line into a record.
#[derive(Debug)]
pub(super) struct LineRecordBuilder {
    pub(super) produce: ProduceArgs,
    pub(super) topic: Arc<str>,
    pub(super) format: LineFormat,
    pub(super) encoders: RecordEncoders,
    /// The number of the topic's partitions.
    pub(super) partition_count: usize,
    /// `max.request.size`.
    pub(super) request_bytes_max: usize,
    pub(super) expiry: TimestampExpiry,
    /// The number of records that were skipped because their transactions were aborted.
    pub(super) aborted_count: AtomicU64,
}

impl LineRecordBuilder {
    /// The record of a line; `None` if the line is skipped.
    pub(super) fn record(&self, line: Bytes) -> Result<Option<Record>> {
        match self.parse(line)? {
            Some(parsed) if parsed.is_aborted => {
                self.aborted_count.fetch_add(1, Ordering::Relaxed);
                Ok(None)
            }
            parsed => parsed.map(|parsed| self.build(parsed)).transpose(),
        }
    }

    /// A blank line is skipped unless the value's schema accepts it.
    fn parse(&self, line: Bytes) -> Result<Option<ParsedLine>> {
        let is_blank = line.trim_ascii().is_empty();
        let parsed = self.format.parse(line)?;
        Ok(parsed.filter(|parsed| !(is_blank && self.encoders.rejects_value(parsed))))
    }

    fn build(&self, parsed: ParsedLine) -> Result<Record> {
        self.encoders.check(&parsed)?;
        let record = self.produce.complete(parsed, &self.topic);
        if let Some(timestamp_ms) = record.timestamp_ms {
            self.expiry.check(&self.topic, timestamp_ms)?;
        }
        self.encoders.encode(record)
    }

    /// Says how many records of aborted transactions were skipped, if any.
    pub(super) fn remark_on_aborted(&self, context: &CommandContext) {
        let count = self.aborted_count.load(Ordering::Relaxed);
        if count > 0 {
            context.remark(&format!(
                "records left out: {count} of aborted transactions"
            ));
        }
    }

    /// Checks that a line can be sent, as far as possible without sending it.
    pub(super) fn check(&self, line: Bytes) -> Result {
        let Some(parsed) = self.parse(line)?.filter(|parsed| !parsed.is_aborted) else {
            return Ok(());
        };
        let record = self.build(parsed)?;
        let count = self.partition_count;
        let is_there = |index: i32| usize::try_from(index).is_ok_and(|index| index < count);
        if let Some(index) = record.partition.filter(|index| !is_there(*index)) {
            let message = format!(
                "topic {} has no partition {index}: it has {count}",
                self.topic
            );
            return Err(CommandFailure::failed(message)
                .hint("to partition by key, omit the \"partition\" field and -p"));
        }
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        let size_bytes = BatchBuilder::record_size_max(key, value, &record.headers);
        if size_bytes > self.request_bytes_max {
            return Err(too_large(client::Error::RecordTooLarge {
                size_bytes,
                limit_bytes: self.request_bytes_max,
            }));
        }
        Ok(())
    }
}

/// The failure for a record that does not fit into a request, with hints.
pub(super) fn too_large(error: client::Error) -> CommandFailure {
    CommandFailure::from(error).hint(
        "raise the limit with -X max.request.size=BYTES, and raise the topic's max.message.bytes",
    )
}
