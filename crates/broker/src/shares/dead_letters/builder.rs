//! Builds the batches of dead letters.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use delivery::{DeadLetterCause, DeadLetterRange};
use protocol::Str;
use protocol::records::{BatchBuilder, Compression, HEADER_LEN, RecordHeader};
use types::{Offset, TimestampMs};

use super::DeadLetterError;
use super::source::{OriginalReader, OriginalRecord, SourceLookup};
use crate::shares::SharePartitionManager;
use crate::shares::led_partition::LedSharePartition;

/// A batch is closed at this size, even if the topic takes larger ones.
const BATCH_BYTES: usize = 1024 * 1024;
/// Says that the dead letter has a complete copy of its record, or why it has none.
const COPY_HEADER: &str = "__dlq.errors.copy";

/// Turns ranges of offsets into batches of dead letters. It reads the log, so it runs on a worker.
pub(super) struct DeadLetterBuilder {
    pub(super) state: Arc<SharePartitionManager>,
    pub(super) share: Arc<LedSharePartition>,
    /// What is left, in ascending order.
    pub(super) ranges: VecDeque<DeadLetterRange>,
    pub(super) copies_records: bool,
    /// Whether a DENY ACL on the source overrides `copies_records`.
    pub(super) is_copy_denied: bool,
    /// The target's `max.message.bytes`.
    pub(super) max_bytes: usize,
    pub(super) now_ms: TimestampMs,
    pub(super) kept_timestamps: RangeInclusive<TimestampMs>,
    /// `None` if the source is not read.
    pub(super) originals: Option<OriginalReader>,
}

#[derive(Default)]
pub(super) struct DeadLetterBatch {
    pub(super) bytes: Bytes,
    pub(super) record_count: i32,
    /// How many of its records the source no longer has.
    pub(super) lost_count: i64,
    pub(super) lacks_key: bool,
}

struct DeadLetterRecord {
    timestamp: TimestampMs,
    key: Option<Bytes>,
    value: Option<Bytes>,
    headers: Vec<RecordHeader>,
}

impl DeadLetterBuilder {
    /// `None` if none of the remaining offsets needs a dead letter.
    pub(super) fn next_batch(&mut self) -> Result<Option<DeadLetterBatch>, DeadLetterError> {
        let (mut batch, mut built) = (
            BatchBuilder::new(Compression::None),
            DeadLetterBatch::default(),
        );
        while let Some(range) = self.ranges.front().copied() {
            let source = match self.look_up(range.first_offset) {
                Err(_) if !batch.is_empty() => break,
                source => source?,
            };
            // Whole batches are acquired, so a member that crashes takes their gaps to the delivery limit too.
            if !matches!(
                (&source, range.cause),
                (SourceLookup::Compacted, DeadLetterCause::DeliveryLimit)
            ) {
                let is_lost = matches!(source, SourceLookup::Deleted | SourceLookup::Compacted);
                let letter = self.letter(&range, source);
                let (key, value) = (letter.key.as_deref(), letter.value.as_deref());
                let size = BatchBuilder::record_size_max(key, value, &letter.headers);
                if !batch.is_empty()
                    && batch.size_in_bytes() + size > self.max_bytes.min(BATCH_BYTES)
                {
                    break;
                }
                let appended = batch.append(letter.timestamp, key, value, &letter.headers);
                appended.ok().ok_or(DeadLetterError::Unreadable)?;
                built.lost_count += i64::from(is_lost);
                built.lacks_key |= key.is_none();
            }
            match self.ranges.front_mut() {
                Some(range) if range.first_offset < range.last_offset => range.first_offset += 1,
                _ => drop(self.ranges.pop_front()),
            }
        }
        if batch.is_empty() {
            return Ok(None);
        }
        built.record_count = batch.record_count();
        built.bytes = batch.build().ok().ok_or(DeadLetterError::Unreadable)?.bytes;
        Ok(Some(built))
    }

    fn look_up(&mut self, offset: Offset) -> Result<SourceLookup, DeadLetterError> {
        match &mut self.originals {
            Some(originals) => originals.get(&self.state, &self.share.partition, offset),
            None => Ok(SourceLookup::Unreadable),
        }
    }

    /// The dead letter for the first offset of the range.
    fn letter(&self, range: &DeadLetterRange, source: SourceLookup) -> DeadLetterRecord {
        let mut letter = DeadLetterRecord {
            timestamp: self.now_ms,
            key: None,
            value: None,
            headers: self.headers(range),
        };
        if let SourceLookup::Found(original) = &source {
            letter.headers.extend([
                header(
                    "__dlq.errors.leader.epoch",
                    original.leader_epoch.0.to_string(),
                ),
                header("__dlq.errors.transaction", original.transaction),
            ]);
        }
        let copy = match source {
            SourceLookup::Deleted | SourceLookup::Compacted => "deleted",
            _ if !self.copies_records => "disabled",
            _ if self.is_copy_denied => "denied",
            SourceLookup::Unreadable => "unreadable",
            SourceLookup::Found(original) => self.copy(original, &mut letter),
        };
        letter.headers.push(header(COPY_HEADER, copy));
        letter
    }

    /// Copies the record, and returns the value of [`COPY_HEADER`]. A record that is too large for the target goes without its
    /// value, or else without anything of its own.
    fn copy(&self, original: OriginalRecord, letter: &mut DeadLetterRecord) -> &'static str {
        const TOO_LARGE: &str = "too-large";
        if self.kept_timestamps.contains(&original.timestamp) {
            letter.timestamp = original.timestamp;
        }
        let record = original.record;
        let headers = [
            &record.headers[..],
            &letter.headers,
            &[header(COPY_HEADER, TOO_LARGE)],
        ]
        .concat();
        let [key_fits, value_fits] = [None, record.value.as_deref()].map(|value| {
            HEADER_LEN + BatchBuilder::record_size_max(record.key.as_deref(), value, &headers)
                <= self.max_bytes
        });
        if key_fits {
            letter.key = record.key;
            letter.headers.splice(..0, record.headers);
        }
        letter.value = record.value.filter(|_| value_fits);
        if value_fits { "complete" } else { TOO_LARGE }
    }

    /// The headers that do not depend on the record. The first and the last are Raudal's additions. The names, order and texts
    /// of the other six are those of Kafka 4.4.0. New headers must follow these six: that is how a redrive distinguishes them
    /// from the record's own.
    fn headers(&self, range: &DeadLetterRange) -> Vec<RecordHeader> {
        let (key, source) = (&self.share.key, self.share.partition.topic_partition());
        let message = match range.cause {
            DeadLetterCause::Rejected => "Offset rejected by client.",
            DeadLetterCause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        };
        [
            ("__dlq.errors.topic.id", key.topic_id.to_string()),
            ("__dlq.errors.topic", source.topic.to_string()),
            ("__dlq.errors.partition", key.partition.to_string()),
            ("__dlq.errors.offset", range.first_offset.to_string()),
            ("__dlq.errors.group", key.group.to_string()),
            (
                "__dlq.errors.delivery.count",
                range.delivery_count.to_string(),
            ),
            ("__dlq.errors.message", message.to_owned()),
            ("__dlq.errors.timestamp", self.now_ms.to_string()),
        ]
        .map(|(name, text)| header(name, text))
        .into()
    }
}

fn header(name: &'static str, text: impl Into<Bytes>) -> RecordHeader {
    RecordHeader::new(Str::from_static(name), Some(text.into()))
}
