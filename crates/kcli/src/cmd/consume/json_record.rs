//! An event as JSON, in the form that `produce --json-lines` reads.

use bytes::Bytes;
use client::consumer::{ConsumerRecord, RecordOutcome};
use inspect::schema_records::{DecodedField, DecodedRecord};
use schemas::wire::SchemaId;
use serde_json::{Map, Value, json};

use crate::bytes_text::base64;

/// The field that marks a record which is not known to be committed. The console's export writes it too.
pub(crate) const TRANSACTION_OUTCOME: &str = "transactionOutcome";
pub(crate) const ABORTED: &str = "aborted";

/// The JSON object of an event. Bytes that are not UTF-8 are written as base64, with a field that says so.
pub(crate) fn json(record: &ConsumerRecord) -> Value {
    let mut object = Map::new();
    object.insert("topic".to_owned(), json!(&*record.topic));
    object.insert("partition".to_owned(), json!(record.partition));
    object.insert("offset".to_owned(), json!(record.offset));
    object.insert("timestamp".to_owned(), json!(record.timestamp_ms));
    insert_bytes(&mut object, "key", record.key.as_ref());
    insert_bytes(&mut object, "value", record.value.as_ref());
    let headers = record.headers.iter().map(|header| {
        let mut object = Map::new();
        object.insert("key".to_owned(), json!(&*header.key));
        insert_bytes(&mut object, "value", header.value.as_ref());
        Value::Object(object)
    });
    object.insert("headers".to_owned(), headers.collect());
    Value::Object(object)
}

/// Marks a record that `produce --json-lines` must not write, because it would then be committed.
pub(super) fn insert_outcome(json: &mut Value, outcome: RecordOutcome) {
    json[TRANSACTION_OUTCOME] = match outcome {
        RecordOutcome::Committed => return,
        RecordOutcome::Aborted => ABORTED.into(),
        RecordOutcome::Unknown => "unknown".into(),
    };
}

/// The text of a record's JSON object, with the key and value that were decoded with a schema. They are inserted as text,
/// because a `Value` would round their numbers.
pub(super) fn with_decoded(json: &Value, decoded: &DecodedRecord) -> String {
    let mut members = Vec::new();
    for (name, value) in json.as_object().into_iter().flatten() {
        let field = match name.as_str() {
            "key" => decoded.key.as_ref(),
            "value" => decoded.value.as_ref(),
            _ => None,
        };
        let Some(DecodedField {
            schema_id, json, ..
        }) = field
        else {
            members.push(format!(r#""{name}":{value}"#));
            continue;
        };
        let id = match schema_id {
            SchemaId::Number(number) => json!(number),
            SchemaId::Guid(_) => json!(schema_id.to_string()),
        };
        members.push(match json {
            Ok(json) => format!(r#""{name}":{json},"{name}Encoding":"json""#),
            Err(reason) => format!(r#""{name}":{value},"{name}DecodeError":{}"#, json!(reason)),
        });
        members.push(format!(r#""{name}SchemaId":{id}"#));
    }
    format!("{{{}}}", members.join(","))
}

fn insert_bytes(object: &mut Map<String, Value>, name: &str, bytes: Option<&Bytes>) {
    let text = bytes.map(|bytes| std::str::from_utf8(bytes));
    let (value, is_base64) = match (text, bytes) {
        (Some(Ok(text)), _) => (json!(text), false),
        (Some(Err(_)), Some(bytes)) => (json!(base64(bytes)), true),
        _ => (Value::Null, false),
    };
    object.insert(name.to_owned(), value);
    if is_base64 {
        object.insert(format!("{name}Encoding"), json!("base64"));
    }
}

#[cfg(test)]
mod tests {
    use client::producer::RecordHeader;
    use proptest::prelude::*;

    use super::*;
    use crate::cmd::produce::parse_json_line;

    fn nullable() -> impl Strategy<Value = Option<Bytes>> {
        let bytes = prop_oneof![
            ".{0,12}".prop_map(Bytes::from),
            proptest::collection::vec(any::<u8>(), 0..12).prop_map(Bytes::from),
        ];
        proptest::option::of(bytes)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(128))]

        #[test]
        fn what_is_printed_is_read_back_as_it_was(
            key in nullable(),
            value in nullable(),
            headers in proptest::collection::vec((".{0,6}", nullable()), 0..4),
            partition in 0..100,
            timestamp_ms in 0_i64..2_000_000_000_000,
        ) {
            let headers: Vec<_> =
                headers.into_iter().map(|(name, value)| RecordHeader::new(name, value)).collect();
            let record = ConsumerRecord {
                topic: "t".into(),
                partition,
                offset: 7,
                leader_epoch: 0,
                timestamp_ms,
                is_log_append_time: false,
                is_transactional: false,
                key: key.clone(),
                value: value.clone(),
                headers: headers.clone(),
                producer_id: -1,
                producer_epoch: -1,
            };
            let parsed = parse_json_line(json(&record).to_string().as_bytes());
            let parsed = parsed.expect("our own output");
            prop_assert_eq!((parsed.key, parsed.value), (key, value));
            prop_assert_eq!(parsed.headers, headers);
            prop_assert_eq!(parsed.partition, Some(partition));
            prop_assert_eq!(parsed.timestamp_ms, Some(timestamp_ms));
        }
    }
}
