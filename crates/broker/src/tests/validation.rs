//! Schema validation: a result depends on the record alone.

use protocol::records::RecordHeader;
use serde_json::{Value, json};

use super::*;
use crate::schema_registry::validation::{self, BatchToValidate, SchemaValidationError};

/// What begins a value of schema 1.
const PREFIX: &str = "\0\0\0\0\x01";

/// A broker whose topic `t` validates values, and that knows this JSON schema under the id 1.
async fn validating(schema: &Value) -> TestBroker {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    broker
        .set_topic_config("t", "confluent.value.schema.validation", "true")
        .await;
    let bundle = json!({
        "schemaType": "JSON", "schema": schema.to_string(), "dependencies": [], "subjects": ["t-value"], "isEncoded": false,
    });
    let (bundle, now) = (
        serde_json::from_value(bundle).unwrap(),
        broker.state.core.clock.monotonic(),
    );
    broker.state.validator.remember(1, bundle, now);
    broker
}

fn sent(broker: &TestBroker, records: Bytes) -> BatchToValidate {
    let partition = broker.state.core.partitions.get_by_name("t", 0).unwrap();
    BatchToValidate {
        topic: "t".into(),
        settings: Arc::clone(&partition.settings()),
        records,
    }
}

#[tokio::test]
async fn costly_records_are_valid_in_a_batch_of_any_size_and_compression() {
    // Each record takes half a million steps, and little time.
    let broker = validating(&json!({ "allOf": vec![json!({ "minLength": 1 }); 1000] })).await;
    let client = broker.client().await;
    let (valid, invalid) = (
        format!("{PREFIX}\"{}\"", "a".repeat(8000)),
        format!("{PREFIX}\"\""),
    );
    let mut values = vec![valid.as_str(); 80];
    for codec in [Compression::None, Compression::Zstd] {
        let response = client.produce("t", compressed(codec, &values)).await;
        assert_code(response.error_code, ErrorCode::None);
    }
    values.push(&invalid);
    let response = client.produce("t", batch(&values)).await;
    assert_code(response.error_code, ErrorCode::InvalidRecord);
    assert_eq!(response.record_errors[0].batch_index, 80);
}

#[tokio::test]
async fn a_record_that_exceeds_its_own_limit_is_refused_whatever_its_neighbours_are() {
    let twice = json!({ "items": { "$ref": "#" } });
    let broker = validating(&json!({ "allOf": [twice, twice] })).await;
    let large = format!("{PREFIX}\"{}\"", "a".repeat(100_000));
    let nested = format!("{PREFIX}{}{}", "[".repeat(30), "]".repeat(30));
    let response = broker
        .client()
        .await
        .produce("t", batch(&[&large, &nested]))
        .await;
    assert_code(response.error_code, ErrorCode::InvalidRecord);
    assert_eq!(response.record_errors[0].batch_index, 1);
}

#[tokio::test]
async fn a_batch_that_is_not_checked_in_time_is_neither_appended_nor_called_invalid() {
    let broker = validating(&json!({})).await;
    let sent = sent(&broker, batch(&[&format!("{PREFIX}1")]));
    let now = broker.state.core.clock.monotonic();
    let result = validation::in_full(&broker.state, sent, &mut true, now).await;
    assert!(
        matches!(result, Err(SchemaValidationError::TimedOut)),
        "{result:?}"
    );
}

#[tokio::test]
async fn a_new_producers_second_batch_does_not_overtake_a_first_that_is_retried() {
    let broker = validating(&json!({})).await;
    let client = broker.client().await;
    let large = format!("{PREFIX}\"{}\"", "a".repeat(300_000));
    let first = sequenced(7, 0, 0, &[&large]);
    let second = sequenced(7, 0, 1, &[&format!("{PREFIX}1")]);
    // A change of the topic's validation while the batch waits ends in a retriable error, as a timeout does.
    let request = client.produce_request("t", 0, 1, Some(first.clone()));
    let mut reply = broker.dispatch(frame_of(&request, 13), None);
    broker
        .set_topic_config("t", "confluent.key.schema.validation", "true")
        .await;
    while let ServiceReply::Deferred(rest) = reply {
        reply = rest.await;
    }
    for (records, code) in [
        (second.clone(), ErrorCode::OutOfOrderSequenceNumber),
        (first, ErrorCode::None),
        (second, ErrorCode::None),
    ] {
        assert_code(client.produce("t", records).await.error_code, code);
    }
}

#[tokio::test]
async fn only_the_last_header_that_names_a_schema_is_kept() {
    const NAME: &str = "__value_schema_id";
    let header =
        |name: &'static str, value: &'static str| RecordHeader::new(name, Some(value.into()));
    let mut headers = vec![header("", ""); 1000];
    headers.extend([
        header(NAME, "wrong"),
        header(NAME, PREFIX),
        header("other", ""),
    ]);
    let mut builder = BatchBuilder::new(Compression::None);
    builder
        .append(START_MS, None, Some(b"1"), &headers)
        .unwrap();
    let built = builder.build().unwrap();
    let mut records = built
        .records(1 << 20)
        .unwrap()
        .keeping_headers(&[b"__value_schema_id"]);
    assert_eq!(
        records.next().unwrap().unwrap().headers,
        [header(NAME, PREFIX)]
    );
    let broker = validating(&json!({ "const": 1 })).await;
    let response = broker.client().await.produce("t", built.bytes).await;
    assert_code(response.error_code, ErrorCode::None);
}

#[tokio::test]
async fn a_batch_that_waits_while_validation_is_turned_on_is_not_appended_unchecked() {
    let without_validation = TestBroker::start().await;
    without_validation.create_topic("t", 1).await;
    for broker in [without_validation, validating(&json!({})).await] {
        // The request waits for its recompression, or for the validation of its value.
        broker
            .set_topic_config("t", "compression.type", "gzip")
            .await;
        broker
            .set_topic_config("t", "compression.gzip.level", "1")
            .await;
        let value = format!("{PREFIX}\"{}\"", "a".repeat(300_000));
        let mut builder = BatchBuilder::new(Compression::None);
        builder
            .append(START_MS, Some(b"no schema"), Some(value.as_bytes()), &[])
            .unwrap();
        let client = broker.client().await;
        let request = client.produce_request("t", 0, 1, Some(builder.build().unwrap().bytes));
        let mut reply = broker.dispatch(frame_of(&request, 13), None);
        assert!(matches!(reply, ServiceReply::Deferred(_)), "{reply:?}");
        broker
            .set_topic_config("t", "confluent.key.schema.validation", "true")
            .await;
        while let ServiceReply::Deferred(rest) = reply {
            reply = rest.await;
        }
        assert_eq!(client.read_all("t").await, []);
    }
}
