use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use client::consumer::ConsumerRecord;
use client::producer::RecordHeader;
use config::Properties;
use schemas::wire::{SchemaId, VALUE_HEADER};
use schemas::{ParsedSchema, SchemaFormat, WorkBudget};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::*;

const AVRO: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "total", "type": ["null", "double"]},
    {"name": "code", "type": ["int", "long"]},
    {"name": "counts", "type": {"type": "array", "items": "int"}}]}"#;
const PROTOBUF: &str =
    r#"syntax = "proto3"; message Order { int64 id = 1; repeated int32 counts = 2; }"#;
const JSON: &str = r#"{"properties": {"counts": {"items": {"type": "integer"}}}}"#;
const DECIMALS: &str = r#"{"type": "record", "name": "Sale", "fields": [
    {"name": "total", "type": ["null", {"type": "bytes", "logicalType": "decimal", "precision": 50, "scale": 2}]},
    {"name": "tax", "default": "\u0000\u0007",
     "type": {"type": "fixed", "name": "Tax", "size": 2, "logicalType": "decimal", "precision": 4}}]}"#;

fn encoder(id: i32) -> Option<SchemaEncoder> {
    let (format, text) = match id {
        1 => (SchemaFormat::Avro, AVRO),
        2 => (SchemaFormat::Protobuf, PROTOBUF),
        3 => (SchemaFormat::Json, JSON),
        4 => (SchemaFormat::Avro, r#""string""#),
        5 => (SchemaFormat::Avro, DECIMALS),
        _ => return None,
    };
    let schema = Arc::new(ParsedSchema::parse(format, text, &[]).unwrap());
    Some(SchemaEncoder { id, schema })
}

fn encode(id: i32, text: &str) -> Result<Bytes, String> {
    encoder(id).unwrap().encode_text(text.as_bytes())
}

/// Has the schemas of [`encoder`], and counts the lookups.
#[derive(Default)]
struct CountingSource(Arc<AtomicUsize>);

impl SchemaSource for CountingSource {
    type Error = Infallible;

    async fn schema(&self, id: SchemaId, _subject: &str) -> Result<SchemaLookupResult, Infallible> {
        self.0.fetch_add(1, Ordering::Relaxed);
        let found = match id {
            SchemaId::Number(number) => encoder(number),
            SchemaId::Guid(_) => encoder(4),
        };
        Ok(found.map(|found| found.schema).ok_or("unknown".to_owned()))
    }
}

fn record(value: impl Into<Bytes>) -> ConsumerRecord {
    ConsumerRecord {
        topic: "t".into(),
        partition: 0,
        offset: 0,
        leader_epoch: 0,
        timestamp_ms: 0,
        is_log_append_time: false,
        is_transactional: false,
        key: None,
        value: Some(value.into()),
        headers: Vec::new(),
        producer_id: -1,
        producer_epoch: -1,
    }
}

async fn decoded_value(record: &ConsumerRecord) -> Option<Result<String, String>> {
    let mut decoder = RecordDecoder::new(CountingSource::default());
    let Ok(decoded) = decoder.decode(record).await;
    decoded.value.map(|field| field.json)
}

#[tokio::test]
async fn what_is_encoded_is_decoded_in_every_format_and_size() {
    let large = format!("\"{}\"", "x".repeat(100_000));
    for (id, json) in [
        (1, r#"{"total":19.5,"code":{"long":7},"counts":[1]}"#),
        (2, r#"{"id":"9007199254740993","counts":[1]}"#),
        (3, r#"{"total":19.90}"#),
        (4, r#""ab""#),
        (4, large.as_str()),
    ] {
        let record = record(encode(id, json).unwrap());
        assert_eq!(decoded_value(&record).await, Some(Ok(json.to_owned())));
    }
    assert_eq!(encode(4, "Lima"), encode(4, r#""Lima""#));
    let pretty = record(&b"\0\0\0\0\x03{\n \"a\": 1\n}"[..]);
    assert_eq!(decoded_value(&pretty).await.unwrap().unwrap(), r#"{"a":1}"#);
}

#[test]
fn a_mismatch_names_the_field_and_the_item() {
    for (id, json) in [
        (1, r#"{"total": null, "code": 1, "counts": [1, "x"]}"#),
        (2, r#"{"counts": [1, "x"]}"#),
        (3, r#"{"counts": [1, "x"]}"#),
    ] {
        let error = encode(id, json).unwrap_err();
        assert!(error.contains(&format!("{id}: counts: 1: ")), "{error}");
    }
    assert!(encode(4, "{").unwrap_err().contains("not valid JSON"));
}

#[tokio::test]
async fn only_plausible_schema_ids_are_decoded() {
    let timestamp = 1_700_000_000_000_i64.to_be_bytes().to_vec();
    for other in [b"text".to_vec(), vec![0; 20], vec![1; 20], timestamp] {
        assert_eq!(decoded_value(&record(other)).await, None);
    }
    let with_header = ConsumerRecord {
        headers: vec![RecordHeader::new(VALUE_HEADER, Some(vec![1; 17].into()))],
        ..record("\x02a")
    };
    let json = decoded_value(&with_header).await;
    assert_eq!(json, Some(Ok(r#""a""#.to_owned())));
}

#[tokio::test]
async fn a_record_that_cannot_be_decoded_keeps_its_bytes_and_has_a_reason() {
    let source = CountingSource::default();
    let lookup_count = Arc::clone(&source.0);
    let mut decoder = RecordDecoder::new(source);
    let cases = [
        ("\0\0\0\0\x09a", "unknown"),
        ("\0\0\0\0\x04\x08a", "the record ends early"),
    ];
    for (bytes, reason) in cases.repeat(2) {
        let record = record(bytes);
        let Ok(decoded) = decoder.decode(&record).await;
        assert_eq!(decoded.failure(), Some((RecordSide::Value, reason)));
        assert_eq!(decoded.apply(&record).value, record.value);
    }
    assert_eq!(lookup_count.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn lookups_of_long_keys_end_after_a_few_failures_until_the_decoder_expires() {
    let source = CountingSource::default();
    let lookup_count = Arc::clone(&source.0);
    let mut decoder = RecordDecoder::new(source);
    // Each round looks up five of the keys and the schema of the values, unless they are remembered.
    for (age_max, expected_count) in [(Duration::MAX, 6), (Duration::MAX, 6), (Duration::ZERO, 12)]
    {
        decoder.expire(age_max);
        for number in 100..200_i64 {
            let record = ConsumerRecord {
                key: Some((number << 24).to_be_bytes().to_vec().into()),
                ..record("\0\0\0\0\x04\x04ab")
            };
            let Ok(decoded) = decoder.decode(&record).await;
            assert!(decoded.key.is_none());
            assert_eq!(decoded.value.unwrap().json.unwrap(), r#""ab""#);
        }
        assert_eq!(lookup_count.load(Ordering::Relaxed), expected_count);
    }
}

#[tokio::test]
async fn avro_decimals_are_numbers_except_in_the_rest_proxy() {
    let stored = encode(5, r#"{"total": 100.5}"#).unwrap();
    assert_eq!(stored[5..], [2, 4, 0x27, 0x42, 0, 7]);
    let json = decoded_value(&record(stored.clone()))
        .await
        .unwrap()
        .unwrap();
    assert_eq!(json, r#"{"total":100.50,"tax":7}"#);
    assert!(matches("value.total > 100", &record(json)));
    let large = format!("{}.99", "9".repeat(48));
    for (total, tax) in [("-0.05", "-1"), ("0.00", "0"), (large.as_str(), "128")] {
        let json = format!(r#"{{"total":{total},"tax":{tax}}}"#);
        let record = record(encode(5, &json).unwrap());
        assert_eq!(decoded_value(&record).await, Some(Ok(json)));
    }
    for total in ["0.001", "1e48", "1e999999999", r#""19.90""#] {
        let error = encode(5, &format!(r#"{{"total":{total}}}"#)).unwrap_err();
        assert!(
            error.contains("total: ") && error.contains("decimal"),
            "{error}"
        );
    }

    let (proxy, mut budget) = (encoder(5).unwrap(), WorkBudget::new(10_000));
    let json = proxy
        .schema
        .decode(stored[5..].into(), &mut budget)
        .unwrap();
    assert_eq!(
        json.get(),
        r#"{"total":{"bytes":"'B"},"tax":"\u0000\u0007"}"#
    );
    assert_eq!(proxy.encode(&json, &mut budget), Ok(stored.to_vec()));
}

fn matches(condition: &str, record: &ConsumerRecord) -> bool {
    let parsed: FieldCondition = condition.parse().expect(condition);
    parsed.matches(record)
}

#[test]
fn conditions_compare_fields_by_their_type() {
    let order = ConsumerRecord {
        key: Some("order-7".into()),
        ..record(
            r#" {"total": 100.50, "id": "9007199254740993", "paid": true, "note": null, "a.b": {"c": 1},
            "city": "San José", "items": [{"sku": "x"}, {"sku": "y", "sizes": [1, 2]}]}"#,
        )
    };
    let true_ones = r#"value.total > 100; value.total==100.5; value.total <= 1e3; value.total >= 100.5;
        value.id > 9007199254740992; value.paid = true; value.note = null; value.items != null;
        value."a.b".c < 2; value.city = "San José"; value.city ~ JOSÉ; value.city > Quito; value.city != 5;
        value.items.sku = y; value.items[0].sku = x; value.items.sizes = 2; key = order-7"#;
    for condition in true_ones.split(';') {
        assert!(matches(condition, &order), "{condition}");
    }
    let false_ones = r#"value.total > 100.5; value.total < 99; value.id = 9007199254740992; value.paid != true;
        value.missing != 1; value.missing = null; value.note < 1; value.note ~ null; value.city > 5;
        value.city = "san josé"; value.items[0].sku = y; value.items[2].sku != y; value.sku = x; key.a = order-7"#;
    for condition in false_ones.split(';') {
        assert!(!matches(condition, &order), "{condition}");
    }
    assert!(matches("key = null", &record("1")));
    assert!(matches("value.a = 1", &record("\0\0\0\0\x09{\"a\":1}")));
    let nested = format!("{}1{}", "[".repeat(100_000), "]".repeat(100_000));
    assert!(!matches("value = 1", &record(nested)));
}

#[test]
fn malformed_conditions_are_refused() {
    let malformed = r#"total > 1; values = 1; value.total; value. = 1; value[x] = 1; value.a =; value.a => 1;
        value.a > null; value.a = 1 and value.b = 2; value.a = "open; value.a = 'x'"#;
    let long = format!("value{} = 1", ".a".repeat(17));
    for condition in malformed.split(';').chain([long.as_str()]) {
        assert!(condition.parse::<FieldCondition>().is_err(), "{condition}");
    }
}

/// A server that responds to one request. The task returns that request in lower case.
async fn serve_once(status: u16) -> (String, JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/base/", listener.local_addr().unwrap());
    let task = tokio::spawn(async move {
        let mut socket = BufReader::new(listener.accept().await.unwrap().0);
        let mut request = String::new();
        while socket.read_line(&mut request).await.unwrap() > 2 {}
        let response = format!("HTTP/1.1 {status} X\r\nContent-Length: 3\r\n\r\n[1]");
        socket.write_all(response.as_bytes()).await.unwrap();
        request.to_lowercase()
    });
    (url, task)
}

#[tokio::test]
async fn an_http_registry_sends_its_credentials_and_tries_the_next_url() {
    let ((failing, _), (working, request)) = (serve_once(503).await, serve_once(200).await);
    let properties = Properties::parse("basic.auth.user.info=a:b").unwrap();
    let new = |urls: &str| HttpSchemaRegistry::new(urls, &properties, Duration::from_secs(60));
    let registry = new(&format!("{failing}, {working}")).unwrap();
    let response = registry.get(&["subjects", "a/b"], &[("q", "c&d")]).await;
    assert_eq!(response, Ok((200, serde_json::json!([1]))));
    let request = request.await.unwrap();
    assert!(
        request.starts_with("get /base/subjects/a%2fb?q=c%26d "),
        "{request}"
    );
    assert!(request.contains("authorization: basic ytpi"), "{request}");
    for url in ["localhost:8081", "http://a:secret@localhost"] {
        assert!(!new(url).unwrap_err().contains("secret"));
    }
}
