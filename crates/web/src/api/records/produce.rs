//! Writes records.

use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::{Extension, Json};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use client::metadata::Topic;
use client::producer::{Receipt, Record, RecordHeader};
use client::{Admin, IsolationLevel, OffsetSpec, Producer, ProducerConfig, partitioner};
use inspect::bytes_text::from_hex;
use inspect::schema_records::{RecordSide, SchemaEncoder, on_worker};
use inspect::survey::ClusterSurvey;
use inspect::topics::{chosen, keys};
use rand::seq::IteratorRandom as _;
use security::acl::{Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use types::PartitionIndex;
use utoipa::ToSchema;

use super::original::{CopiedRecordPart, OriginalRecord, RecordCopySource};
use super::payload::RecordPayload;
use super::permits::RecordReadPermits;
use crate::changes::{CHANGE_WITHIN, carry_out, refuse_if_all_failed};
use crate::json_body::{at_most, read_json};
use crate::records::{ParsedSchemaCache, UserSchemaSource, offsets, size_bytes};
use crate::{ApiError, AppState, RequestUser, Result};

const REPEAT_MAX: usize = 10_000;
const HEADER_COUNT_MAX: usize = 1000;
/// Of all records of one request.
const BYTES_MAX: usize = 16 << 20;
/// What a header counts besides its bytes, so that a request has a bounded number of empty ones.
const HEADER_COST_BYTES: usize = 16;
/// What the producer may buffer besides one record, however often the record is repeated.
const BUFFER_BYTES: usize = 256 << 10;

/// A record to produce.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[schema(as = Produce)]
pub(super) struct ProduceRecordRequest {
    key: Option<RecordPayload>,
    /// Null produces a tombstone, which deletes the key in a compacted topic.
    value: Option<RecordPayload>,
    /// A subject of the schema registry. The key is then read as JSON, and written with the subject's latest schema.
    key_subject: Option<String>,
    /// A subject of the schema registry. The value is then read as JSON, and written with the subject's latest schema.
    value_subject: Option<String>,
    /// At most 1000 headers.
    #[serde(default, deserialize_with = "at_most::<_, _, HEADER_COUNT_MAX>")]
    headers: Vec<ProduceRecordHeader>,
    /// By default the key determines the partition, as in the Java producer. Without a key, any partition whose leader
    /// responds is used.
    partition: Option<i32>,
    /// How many times to produce the record, all to one partition: 1 to 10,000 times, and at most 16 MB in total.
    repeat: Option<usize>,
    /// Resends a stored record. The request must omit the parts that are copied.
    copy_from: Option<RecordCopySource>,
}

/// A header of a record to produce.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewHeader)]
struct ProduceRecordHeader {
    name: String,
    value: Option<RecordPayload>,
}

/// The last record that was produced. All in-sync replicas have acknowledged it.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Produced)]
pub(super) struct ProduceRecordResponse {
    partition: i32,
    offset: i64,
    timestamp: i64,
    /// The number of records that were produced.
    count: usize,
}

/// Produces a new record or resends a stored one, once or several times.
#[utoipa::path(
    post, path = "/topics/{topic}/records", params(("topic" = String, Path)), request_body = ProduceRecordRequest,
    responses((status = OK, body = ProduceRecordResponse))
)]
pub(super) async fn produce_records(
    State(app): State<AppState>,
    user: RequestUser,
    Extension(permits): Extension<RecordReadPermits>,
    Extension(cache): Extension<ParsedSchemaCache>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Json<ProduceRecordResponse>> {
    let rights = user.rights()?;
    rights.authorize(Operation::Write, ResourceKind::Topic, &name)?;
    let (mut produce, _reservation) =
        read_json::<ProduceRecordRequest>(&user, request, BYTES_MAX).await?;
    produce.check_copied_parts()?;
    // The permit is taken after the upload, so that slow uploads keep no other request for records
    // out.
    let _permit = permits.brief().await?;
    let topic_name = name.clone();
    let schemas = UserSchemaSource::new(&user, cache);
    let keys = encoder(&schemas, produce.key_subject.as_deref()).await?;
    let values = encoder(&schemas, produce.value_subject.as_deref()).await?;
    let original = match produce.copy_from.take() {
        Some(source) => Some(Box::pin(source.read(&user, &schemas)).await?),
        None => None,
    };
    let build = move || produce.into_record(&topic_name, keys.as_ref(), values.as_ref(), original);
    let (mut record, count) = on_worker(build).await??;
    let (mut survey, topic) = ClusterSurvey::of_topic(user.admin(), &name).await?;
    let now_ms = app.clock().wall_ms();
    record.partition = Some(partition(&mut survey, &topic, &record).await?);
    record.timestamp_ms = Some(now_ms);
    let receipt = carry_out(&user, |admin| write(admin, record, count)).await?;
    Ok(Json(ProduceRecordResponse {
        partition: receipt.partition,
        offset: receipt.offset,
        timestamp: Some(receipt.append_time_ms)
            .filter(|ms| *ms >= 0)
            .unwrap_or(now_ms),
        count,
    }))
}

impl ProduceRecordRequest {
    fn check_copied_parts(&self) -> Result<()> {
        let is_given = |part: &CopiedRecordPart| match part {
            CopiedRecordPart::Key => self.key.is_some() || self.key_subject.is_some(),
            CopiedRecordPart::Value => self.value.is_some() || self.value_subject.is_some(),
            CopiedRecordPart::Headers => !self.headers.is_empty(),
            CopiedRecordPart::KeySchema => self.key_subject.is_some(),
            CopiedRecordPart::ValueSchema => self.value_subject.is_some(),
        };
        let mut parts = self.copy_from.iter().flat_map(|source| &source.parts);
        if parts.any(is_given) {
            let message = "a part that is listed in copyFrom.parts cannot also be given";
            return Err(ApiError::bad_input(message));
        }
        Ok(())
    }

    /// The record, and how often to write it.
    fn into_record(
        self,
        topic: &str,
        keys: Option<&SchemaEncoder>,
        values: Option<&SchemaEncoder>,
        original: Option<OriginalRecord>,
    ) -> Result<(Record, usize)> {
        let count = self.repeat.unwrap_or(1);
        if !(1..=REPEAT_MAX).contains(&count) {
            return Err(ApiError::bad_input(format!(
                "repeat must be between 1 and {REPEAT_MAX}"
            )));
        }
        let headers = self.headers.into_iter();
        let headers = headers.map(|it| Ok(RecordHeader::new(&*it.name, bytes(it.value)?)));
        let mut record = Record {
            topic: Arc::from(topic),
            partition: self.partition,
            key: encode(RecordSide::Key, keys, bytes(self.key)?)?,
            value: encode(RecordSide::Value, values, bytes(self.value)?)?,
            headers: headers.collect::<Result<_>>()?,
            timestamp_ms: None,
        };
        if let Some(original) = original {
            original.copy_into(&mut record)?;
        }
        // A schema ID in a header would take precedence over the one that an encoder has written.
        for (side, encoder) in [(RecordSide::Key, keys), (RecordSide::Value, values)] {
            if encoder.is_some() {
                let name = side.header_name();
                record.headers.retain(|header| &*header.key != name);
            }
        }
        let size = size_bytes(&record.key, &record.value, &record.headers);
        if (size + record.headers.len() * HEADER_COST_BYTES) * count > BYTES_MAX {
            let message = format!("one request can produce at most {} MB", BYTES_MAX >> 20);
            return Err(ApiError::bad_input(message).hint("kcli produce has no such limit"));
        }
        Ok((record, count))
    }
}

async fn encoder(
    schemas: &UserSchemaSource,
    subject: Option<&str>,
) -> Result<Option<SchemaEncoder>> {
    match subject {
        Some(subject) => Box::pin(schemas.encoder(subject)).await.map(Some),
        None => Ok(None),
    }
}

/// Null stays null, so that tombstones can be written to a topic with a schema.
fn encode(
    side: RecordSide,
    encoder: Option<&SchemaEncoder>,
    text: Option<Bytes>,
) -> Result<Option<Bytes>> {
    let (Some(encoder), Some(json)) = (encoder, &text) else {
        return Ok(text);
    };
    let invalid = |reason| ApiError::bad_input(format!("invalid {side}: {reason}"));
    encoder.encode_text(json).map(Some).map_err(invalid)
}

fn bytes(payload: Option<RecordPayload>) -> Result<Option<Bytes>> {
    let (bytes, form) = match payload {
        None => return Ok(None),
        Some(RecordPayload::Text(text)) => return Ok(Some(text.into())),
        Some(RecordPayload::Base64 { base64 }) => (STANDARD.decode(base64).ok(), "base64"),
        Some(RecordPayload::Hex { hex }) => (from_hex(&hex), "pairs of hexadecimal digits"),
    };
    let bytes = bytes.ok_or_else(|| ApiError::bad_input(format!("the bytes are not {form}")))?;
    Ok(Some(bytes.into()))
}

/// The record's partition. Its leader has just answered, so a leader that hangs is refused before anything is sent.
async fn partition(
    survey: &mut ClusterSurvey,
    topic: &Topic,
    record: &Record,
) -> Result<PartitionIndex> {
    let by_key = |key| partitioner::for_key(key, topic.partitions.len());
    let fixed = record.partition.or(record.key.as_deref().map(by_key));
    let candidates = keys(
        topic,
        &chosen(topic, fixed.as_ref().map(std::slice::from_ref))?,
    );
    let any = IsolationLevel::ReadUncommitted;
    let ends = offsets(survey, &candidates, OffsetSpec::Latest, any).await?;
    refuse_if_all_failed(ends.values())?;
    let answered = ends.iter().filter(|(_, end)| end.is_ok());
    Ok(answered
        .choose(&mut rand::rng())
        .map_or(0, |(key, _)| key.partition))
}

/// Returns the receipt of the last record, once all are written.
async fn write(admin: Admin, record: Record, count: usize) -> client::Result<Receipt> {
    let room_bytes = size_bytes(&record.key, &record.value, &record.headers) + BUFFER_BYTES;
    let config = ProducerConfig {
        buffer_bytes: room_bytes,
        request_bytes_max: room_bytes,
        delivery_timeout: CHANGE_WITHIN,
        may_create_topics: false,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(admin.client().clone(), config)?;
    let mut earlier = Vec::with_capacity(count);
    for _ in 1..count {
        earlier.push(producer.send(&record).await?);
    }
    let last = producer.send(&record).await?;
    producer.close().await;
    for delivery in earlier {
        delivery.wait().await?;
    }
    last.wait().await
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn record(body: Value) -> Result<(Record, usize), String> {
        let produce: ProduceRecordRequest =
            serde_json::from_value(body).map_err(|it| it.to_string())?;
        produce
            .check_copied_parts()
            .and_then(|()| produce.into_record("t", None, None, None))
            .map_err(|it| it.detail.message)
    }

    #[test]
    fn bytes_are_given_in_three_ways_and_null_is_not_empty() {
        let headers = json!([{"name": "a", "value": ""}, {"name": "a"}]);
        let body = json!({"key": {"hex": "00fF"}, "value": {"base64": "AP8="}, "headers": headers});
        let (record, count) = record(body).expect("valid");
        assert_eq!(record.key.as_deref(), Some(&[0, 255][..]));
        assert_eq!((&record.value, count), (&record.key, 1));
        let values: Vec<_> = record.headers.into_iter().map(|it| it.value).collect();
        assert_eq!(values, [Some(Bytes::new()), None]);
    }

    #[test]
    fn a_part_cannot_be_both_copied_and_given() {
        for (part, field, given) in [
            ("key", "key", json!("")),
            ("value", "valueSubject", json!("s")),
            ("keySchema", "keySubject", json!("s")),
            ("headers", "headers", json!([{"name": "a"}])),
        ] {
            let source = json!({"topic": "t", "partition": 0, "offset": 0, "parts": [part]});
            let mut body = json!({"copyFrom": source});
            assert!(record(body.clone()).is_ok(), "{body}");
            body[field] = given;
            assert!(record(body.clone()).is_err(), "{body}");
        }
    }

    #[test]
    fn what_is_malformed_or_too_much_is_refused() {
        for body in [
            json!({"value": {"hex": "0"}}),
            json!({"value": {"hex": "+f"}}),
            json!({"value": {"base64": "!"}}),
            json!({"value": {"city": "Lima"}}),
            json!({"valeu": "Lima"}),
            json!({"repeat": 0}),
            json!({"repeat": 10_001}),
            json!({"repeat": 10_000, "value": "x".repeat(2000)}),
            json!({"repeat": 10_000, "headers": vec![json!({"name": ""}); 1000]}),
        ] {
            assert!(record(body.clone()).is_err(), "{body}");
        }
    }
}
