//! `--decode offsets`: prints a record's decoded key and value instead of its bytes.

use bytes::Bytes;
use client::consumer::ConsumerRecord;
use inspect::group_records::{self, DecodedInternalRecord};
use serde_json::Value;

/// The decoded key and value of a record.
#[derive(Debug)]
pub(super) struct DecodedKeyValue(DecodedInternalRecord);

impl DecodedKeyValue {
    /// Decodes a record of `__consumer_offsets`. `None` if it is another record or cannot be decoded; then its bytes
    /// are printed.
    pub(super) fn of(record: &ConsumerRecord) -> Option<Self> {
        let key = record.key.as_ref()?;
        let decoded = group_records::decode(key, record.value.as_ref());
        decoded.ok().flatten().map(Self)
    }

    /// The record with decoded text as key and value. A tombstone keeps its null value.
    pub(super) fn in_words(&self, record: &ConsumerRecord) -> ConsumerRecord {
        let value = group_records::value_text(&self.0.value);
        ConsumerRecord {
            key: Some(Bytes::from(group_records::key_text(&self.0.key))),
            value: record.value.as_ref().map(|_| Bytes::from(value)),
            ..record.clone()
        }
    }

    /// Puts the decoded objects into the event's JSON.
    pub(super) fn put_into(&self, json: &mut Value) {
        json["key"] = self.0.key.clone();
        json["value"] = self.0.value.clone();
    }
}
