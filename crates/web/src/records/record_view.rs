//! The representation of a record in the console's API.

use bytes::Bytes;
use client::consumer::ConsumerRecord;
use inspect::group_records::{self, DecodedInternalRecord};
use inspect::schema_records::{DecodedField, DecodedRecord};
use serde::Serialize;
use types::OFFSETS_TOPIC;
use utoipa::ToSchema;

use super::field::{RecordField, SchemaContentView, beginning};

/// One record.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = KafkaRecord)]
pub(crate) struct RecordView {
    pub partition: i32,
    pub offset: i64,
    /// Milliseconds since the Unix epoch; -1 if the record has no timestamp.
    pub timestamp: i64,
    pub timestamp_type: TimestampTypeView,
    #[schema(required)]
    pub key: Option<RecordField>,
    /// Null for a tombstone, which deletes its key in a compacted topic. An empty value is not null.
    #[schema(required)]
    pub value: Option<RecordField>,
    pub headers: Vec<RecordHeaderView>,
    /// The number of headers in the record. It exceeds the length of `headers` if that list is truncated.
    pub header_count: usize,
}

/// Whether the producer (`create`) or the broker (`append`) set the timestamp.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = TimestampType)]
pub(crate) enum TimestampTypeView {
    Create,
    Append,
}

/// A header of a record.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = RecordHeader)]
pub(crate) struct RecordHeaderView {
    pub name: String,
    #[schema(required)]
    pub value: Option<RecordField>,
}

/// Limits on how much of a record is displayed. Sizes are in bytes of text.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DisplayLimits {
    field_bytes: usize,
    record_bytes: usize,
    header_count: usize,
}

impl DisplayLimits {
    /// In a list: 1000 records are 12 MB at most, and 20 MB with their decoded keys and values.
    pub(crate) const SHORT: Self = Self {
        field_bytes: 4 << 10,
        record_bytes: 12 << 10,
        header_count: 100,
    };
    /// On its own.
    pub(crate) const WHOLE: Self = Self {
        field_bytes: 16 << 20,
        record_bytes: 17 << 20,
        header_count: 10_000,
    };
}

impl RecordView {
    pub(crate) fn new(
        record: &ConsumerRecord,
        decoded: &DecodedRecord,
        length: DisplayLimits,
    ) -> Self {
        let mut room = Room {
            left_bytes: length.record_bytes,
            field_bytes: length.field_bytes,
        };
        let (key, value) = (record.key.as_ref(), record.value.as_ref());
        let (key, value) = match meaning(record) {
            Some(it) => {
                let name = it.key["type"].as_str().unwrap_or_default();
                let of = |json| {
                    move |bytes: &[u8], room| RecordField::decoded(json, name, bytes.len(), room)
                };
                (room.take(key, of(&it.key)), room.take(value, of(&it.value)))
            }
            None => (
                room.take(key, RecordField::of_payload),
                room.take(value, RecordField::of_payload),
            ),
        };
        let with_content = |field: Option<RecordField>, content: Option<&DecodedField>| {
            let decoded =
                content.map(|content| SchemaContentView::new(content, length.field_bytes));
            field.map(|field| RecordField { decoded, ..field })
        };
        let mut headers = Vec::new();
        for header in record.headers.iter().take(length.header_count) {
            let name = beginning(&header.key, room.next_bytes());
            if name.len() < header.key.len() {
                break;
            }
            room.left_bytes -= name.len();
            headers.push(RecordHeaderView {
                name: name.to_owned(),
                value: room.take(header.value.as_ref(), RecordField::of_bytes),
            });
        }
        Self {
            partition: record.partition,
            offset: record.offset,
            timestamp: record.timestamp_ms,
            timestamp_type: match record.is_log_append_time {
                true => TimestampTypeView::Append,
                false => TimestampTypeView::Create,
            },
            key: with_content(key, decoded.key.as_ref()),
            value: with_content(value, decoded.value.as_ref()),
            headers,
            header_count: record.headers.len(),
        }
    }
}

/// What a record of an internal topic means; `None` for other records, and for those that cannot be decoded.
pub(super) fn meaning(record: &ConsumerRecord) -> Option<DecodedInternalRecord> {
    if *record.topic != *OFFSETS_TOPIC {
        return None;
    }
    group_records::decode(record.key.as_ref()?, record.value.as_ref()).ok()?
}

/// The text that the rest of a record may have.
struct Room {
    left_bytes: usize,
    field_bytes: usize,
}

impl Room {
    fn next_bytes(&self) -> usize {
        self.left_bytes.min(self.field_bytes)
    }

    fn take(
        &mut self,
        bytes: Option<&Bytes>,
        tell: impl FnOnce(&[u8], usize) -> RecordField,
    ) -> Option<RecordField> {
        let field = tell(bytes?, self.next_bytes());
        self.left_bytes = self.left_bytes.saturating_sub(field.text.len());
        Some(field)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use client::producer::RecordHeader;

    use super::super::field::FieldKind;
    use super::*;

    pub(in crate::records) fn record(topic: &str, key: &'static [u8]) -> ConsumerRecord {
        ConsumerRecord {
            topic: topic.into(),
            partition: 0,
            offset: 0,
            leader_epoch: 0,
            timestamp_ms: 1000,
            is_log_append_time: false,
            is_transactional: false,
            key: Some(Bytes::from_static(key)),
            value: None,
            headers: Vec::new(),
            producer_id: -1,
            producer_epoch: -1,
        }
    }

    /// The key of an offset of group `g` in partition 2 of topic `t`.
    pub(in crate::records) const COMMIT: &[u8] = b"\0\x01\0\x01g\0\x01t\0\0\0\x02";

    #[test]
    fn many_large_headers_are_short_in_a_list_and_whole_on_their_own() {
        let header = RecordHeader::new("trace", Some(Bytes::from(vec![b'x'; 5000])));
        let record = ConsumerRecord {
            headers: vec![header; 300],
            ..record("t", b"k")
        };
        let short = RecordView::new(&record, &DecodedRecord::default(), DisplayLimits::SHORT);
        let json = serde_json::to_string(&short).expect("JSON");
        assert!(json.len() < 14 << 10, "{}", json.len());
        assert_eq!((short.headers.len(), short.header_count), (3, 300));
        assert_eq!(
            RecordView::new(&record, &DecodedRecord::default(), DisplayLimits::WHOLE)
                .headers
                .len(),
            300
        );
    }

    #[test]
    fn only_records_of_the_coordinators_topic_are_decoded() {
        let plain = DecodedRecord::default();
        let key = |topic| RecordView::new(&record(topic, COMMIT), &plain, DisplayLimits::SHORT).key;
        let decoded = key(OFFSETS_TOPIC).expect("a key");
        let wanted = r#"{"type":"OffsetCommit","group":"g","topic":"t","partition":2}"#;
        assert_eq!((decoded.kind, &*decoded.text), (FieldKind::Decoded, wanted));
        assert_eq!(key("t").expect("a key").kind, FieldKind::Binary);
    }
}
