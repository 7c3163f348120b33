//! Writes records, as version 2 has it. All records of a request are converted before the first is sent.

use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::{FromRequest as _, Path, Request};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use client::producer::{Delivery, Record};
use futures_util::{StreamExt as _, stream};
use inspect::schema_records::RecordSide;
use schemas::WorkBudget;
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;
use tokio::task::coop::consume_budget;
use utoipa::ToSchema;

use super::body::{INLINE_BYTES_MAX, RestBody, V2_MEDIA_TYPE, authorize_write, compute};
use super::embedded::{EmbeddedEncoder, EmbeddedFormat, SchemaResolver};
use super::json::{children, read};
use crate::RequestUser;
use crate::service::{RestError, Result};

/// Each takes memory until all are acknowledged.
const RECORDS_MAX: usize = 100_000;
/// A response for more records is sent in chunks, because it may be twenty times as large as its request.
const OUTCOMES_PER_CHUNK: usize = 1000;
/// Avro's defaults add bytes that a request does not have. Its encoded records may be this many times its size,
/// plus [`ALLOWANCE_BYTES`].
const EXPANSION_MAX: usize = 8;
/// The size that even the smallest request may have after encoding, and for which it gets a [`WorkBudget`].
const ALLOWANCE_BYTES: usize = 1 << 20;

/// Records to produce. With a schema format, keys and values each need a schema or a schema ID.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = NewRecords)]
pub(super) struct RestProduceRequest {
    /// It is registered under `TOPIC-key`.
    key_schema: Option<String>,
    key_schema_id: Option<i64>,
    /// It is registered under `TOPIC-value`.
    value_schema: Option<String>,
    value_schema_id: Option<i64>,
    #[schema(value_type = Vec<RestProduceRecord>)]
    records: Box<RawValue>,
}

/// A record to produce.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = NewRecord)]
struct RestProduceRecord {
    #[schema(value_type = Value, required = false)]
    key: Option<Box<RawValue>>,
    #[schema(value_type = Value, required = false)]
    value: Option<Box<RawValue>>,
    /// By default the key determines the partition, as in the Java producer.
    partition: Option<i32>,
}

/// A record that is ready for the producer.
#[derive(Debug, Default, PartialEq)]
struct EncodedRecord {
    key: Option<Bytes>,
    value: Option<Bytes>,
    partition: Option<i32>,
}

/// `None` stands for `{}`, whose three bytes in the request are too few to pay for an [`EncodedRecord`].
type EncodedRecords = Vec<Option<Box<EncodedRecord>>>;

/// A record that the producer has taken, or the reason why it has not.
type SendResult = Result<Delivery, Box<RestError>>;

/// The result of each record, in the order of the request.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Written)]
pub(super) struct RestProduceResponse {
    offsets: Vec<RestProduceResult>,
    key_schema_id: Option<i32>,
    value_schema_id: Option<i32>,
}

/// The partition and offset of a record that all in-sync replicas have acknowledged, or its error.
#[derive(Debug, Default, Serialize, ToSchema)]
#[schema(as = Outcome)]
struct RestProduceResult {
    partition: Option<i32>,
    offset: Option<i64>,
    /// 50003 if the error is retriable.
    error_code: Option<u16>,
    error: Option<String>,
}

/// Produces records to a topic.
#[utoipa::path(post, path = "/topics/{topic}", params(("topic" = String, Path)),
    request_body(content = RestProduceRequest, content_type = "application/vnd.kafka.json.v2+json"),
    responses((status = OK, body = RestProduceResponse)))]
pub(super) async fn produce(
    schemas: SchemaResolver,
    Path(topic): Path<String>,
    request: Request,
) -> Result<Response> {
    Box::pin(write(schemas, &topic, None, request)).await
}

/// Produces records to one partition.
#[utoipa::path(post, path = "/topics/{topic}/partitions/{partition}",
    params(("topic" = String, Path), ("partition" = i32, Path)),
    request_body(content = RestProduceRequest, content_type = "application/vnd.kafka.json.v2+json"),
    responses((status = OK, body = RestProduceResponse)))]
pub(super) async fn produce_to_partition(
    schemas: SchemaResolver,
    Path((topic, partition)): Path<(String, i32)>,
    request: Request,
) -> Result<Response> {
    Box::pin(write(schemas, &topic, Some(partition), request)).await
}

async fn write(
    schemas: SchemaResolver,
    topic: &str,
    partition: Option<i32>,
    request: Request,
) -> Result<Response> {
    let types =
        "The Content-Type must specify the format, as in application/vnd.kafka.json.v2+json";
    let embedding = EmbeddedFormat::in_header(request.headers(), CONTENT_TYPE)
        .ok_or_else(|| RestError::new(415, types))?;
    authorize_write(&schemas.user, topic)?;
    let body = RestBody::<RestProduceRequest>::from_request(request, &()).await?;
    let size_bytes = body.0.records.get().len();
    let (body, keys, values) = match EmbeddedEncoder::plain(embedding) {
        Some(encoder) => {
            body.0.check_has_no_schema()?;
            (body, encoder.clone(), encoder)
        }
        None => {
            // The records are checked first, so that an invalid request registers no schema.
            let scan = move || Ok((body.0.sides_in_use()?, body));
            let ([has_keys, has_values], body) =
                compute(size_bytes > INLINE_BYTES_MAX, scan).await?;
            let new = &body.0;
            let key = (has_keys, new.key_schema_id, new.key_schema.as_deref());
            let keys = encoder(&schemas, topic, embedding, RecordSide::Key, key).await?;
            let value = (has_values, new.value_schema_id, new.value_schema.as_deref());
            let values = encoder(&schemas, topic, embedding, RecordSide::Value, value).await?;
            (body, keys, values)
        }
    };
    let written = RestProduceResponse {
        offsets: Vec::new(),
        key_schema_id: keys.schema_id(),
        value_schema_id: values.schema_id(),
    };
    let is_costly = keys.is_costly(size_bytes) || values.is_costly(size_bytes);
    let RestBody(new, held) = body;
    let encode = move || Ok((new.encode(&keys, &values, partition)?, held));
    let (records, _held) = compute(is_costly, encode).await?;
    let results = send(&schemas.user, topic, partition, records).await?;
    Ok(respond(&written, results).await)
}

impl RestProduceRequest {
    /// A format without schemas would ignore one, and the client would believe that its records were checked.
    fn check_has_no_schema(&self) -> Result<()> {
        let fields = [
            ("key_schema", self.key_schema.is_some()),
            ("key_schema_id", self.key_schema_id.is_some()),
            ("value_schema", self.value_schema.is_some()),
            ("value_schema_id", self.value_schema_id.is_some()),
        ];
        let Some((field, _)) = fields.iter().find(|(_, is_given)| *is_given) else {
            return Ok(());
        };
        let message = format_args!(
            "Invalid field `{field}`: the Content-Type names a format that has no schemas"
        );
        Err(RestError::new(422, message))
    }

    /// Parses one record at a time, after their number has been checked.
    fn records(&self) -> Result<impl ExactSizeIterator<Item = Result<RestProduceRecord>>> {
        let list = || children(&self.records).map_err(|error| error.within(".records"));
        let count = list()?.take(RECORDS_MAX + 1).count();
        if !(1..=RECORDS_MAX).contains(&count) {
            return Err(RestError::new(
                422,
                format_args!("A request must have 1 to {RECORDS_MAX} records"),
            ));
        }
        let mut records = list()?;
        Ok((0..count).map(move |index| {
            let record = records.next().unwrap_or(RawValue::NULL);
            read(record).map_err(|error| error.within(format_args!(".records[{index}]")).into())
        }))
    }

    /// Whether any record has a key, and whether any has a value.
    fn sides_in_use(&self) -> Result<[bool; 2]> {
        self.records()?
            .try_fold([false; 2], |[keys, values], record| {
                let record = record?;
                Ok([
                    keys || record.key.is_some(),
                    values || record.value.is_some(),
                ])
            })
    }

    /// `partition` is the one in the request's path, which no record may contradict.
    fn encode(
        &self,
        keys: &EmbeddedEncoder,
        values: &EmbeddedEncoder,
        partition: Option<i32>,
    ) -> Result<EncodedRecords> {
        let size_bytes = self.records.get().len();
        let mut budget = WorkBudget::for_records(size_bytes + ALLOWANCE_BYTES);
        let (bytes_max, mut total_bytes) = (EXPANSION_MAX * size_bytes + ALLOWANCE_BYTES, 0);
        let given = self.records()?;
        let mut records = Vec::with_capacity(given.len());
        for (index, new) in given.enumerate() {
            let mut encode = |side, encoder: &EmbeddedEncoder, json: Option<Box<RawValue>>| {
                let bytes = encoder
                    .encode(json.as_deref(), &mut budget)
                    .map_err(|reason| {
                        RestError::new(
                            42203,
                            format_args!("The {side} of record {index}: {reason}"),
                        )
                    })?;
                total_bytes += bytes.as_ref().map_or(0, Bytes::len);
                if total_bytes > bytes_max {
                    let message = format_args!(
                        "The schema's defaults expand the records to more than {bytes_max} bytes: send fewer at a time"
                    );
                    return Err(RestError::new(413, message));
                }
                Ok(bytes)
            };
            let new = new?;
            if let Some((own, of_path)) = new.partition.zip(partition)
                && own != of_path
            {
                let message = format_args!(
                    "Invalid field `records[{index}].partition`: the path names partition {of_path}"
                );
                return Err(RestError::new(422, message));
            }
            let record = EncodedRecord {
                key: encode(RecordSide::Key, keys, new.key)?,
                value: encode(RecordSide::Value, values, new.value)?,
                partition: new.partition,
            };
            records.push((record != EncodedRecord::default()).then(|| Box::new(record)));
        }
        Ok(records)
    }
}

/// The encoder of one side, for a format that has schemas.
async fn encoder(
    schemas: &SchemaResolver,
    topic: &str,
    embedding: EmbeddedFormat,
    side: RecordSide,
    (is_needed, id, text): (bool, Option<i64>, Option<&str>),
) -> Result<EmbeddedEncoder> {
    let subject = format!("{topic}-{side}");
    let id = match (embedding, id, text) {
        (_, Some(id), _) => Some(id),
        (EmbeddedFormat::Schema(format), None, Some(text)) => {
            schemas.register(&subject, format, text).await?["id"].as_i64()
        }
        _ if is_needed => {
            let code = if side == RecordSide::Key {
                42201
            } else {
                42202
            };
            return Err(RestError::new(
                code,
                format_args!("Request includes {side}s but does not include {side} schema"),
            ));
        }
        _ => return Ok(EmbeddedEncoder::Binary),
    };
    schemas.encoder(id, &subject).await
}

/// Returns when all records are acknowledged or have failed. The request fails as a whole only if nothing was written,
/// and no record is to blame.
async fn send(
    user: &RequestUser,
    topic: &str,
    partition: Option<i32>,
    records: EncodedRecords,
) -> Result<Vec<SendResult>> {
    let (producer, topic) = (user.producer().await?, Arc::<str>::from(topic));
    let mut results = Vec::with_capacity(records.len());
    for encoded in records {
        let encoded = encoded.map(|boxed| *boxed).unwrap_or_default();
        let record = Record {
            topic: Arc::clone(&topic),
            partition: partition.or(encoded.partition),
            key: encoded.key,
            value: encoded.value,
            ..Record::default()
        };
        match producer.send(&record).await {
            Err(error) if results.is_empty() => return Err(error.into()),
            result => results.push(result.map_err(|error| Box::new(error.into()))),
        }
        // Neither sending nor waiting yields by itself while it can proceed.
        consume_budget().await;
    }
    let (mut is_denied, mut message) = (true, None);
    for result in &results {
        let outcome = outcome(result).await;
        is_denied &= outcome.error_code == Some(40301);
        message = outcome.error;
        consume_budget().await;
    }
    match message {
        Some(message) if is_denied => Err(RestError::new(40301, message)),
        _ => Ok(results),
    }
}

async fn outcome(result: &SendResult) -> RestProduceResult {
    let receipt = match result {
        Ok(delivery) => delivery.wait().await.map_err(RestError::from),
        Err(refusal) => Err(RestError::clone(refusal)),
    };
    match receipt {
        Ok(receipt) => RestProduceResult {
            partition: Some(receipt.partition),
            offset: Some(receipt.offset),
            ..RestProduceResult::default()
        },
        Err(refusal) => RestProduceResult {
            error_code: Some(if refusal.code < 1000 {
                50002
            } else {
                refusal.code
            }),
            error: Some(refusal.message),
            ..RestProduceResult::default()
        },
    }
}

/// Serializes `written` with the outcomes in the place of its empty `offsets`.
async fn respond(written: &RestProduceResponse, results: Vec<SendResult>) -> Response {
    let is_short = results.len() <= OUTCOMES_PER_CHUNK;
    let frame = json!(written).to_string();
    let (head, tail) = frame.split_at(frame.find(']').unwrap_or_default());
    let outcomes =
        stream::iter(results.into_iter().enumerate()).then(|(index, result)| async move {
            consume_budget().await;
            let text = serde_json::to_string(&outcome(&result).await).unwrap_or_default();
            if index == 0 { text } else { format!(",{text}") }
        });
    let pieces = stream::iter([head.to_owned()])
        .chain(outcomes)
        .chain(stream::iter([tail.to_owned()]));
    let body = if is_short {
        axum::body::Body::from(pieces.collect::<String>().await)
    } else {
        let chunks = pieces.chunks(OUTCOMES_PER_CHUNK);
        axum::body::Body::from_stream(chunks.map(|chunk| Ok::<_, Infallible>(chunk.concat())))
    };
    ([(CONTENT_TYPE, V2_MEDIA_TYPE)], body).into_response()
}

#[cfg(test)]
mod tests {
    use schemas::{ParsedSchema, SchemaFormat};

    use super::*;
    use crate::rest::body::parse;

    fn encode(body: &str, values: &EmbeddedEncoder) -> Result<EncodedRecords> {
        parse::<RestProduceRequest>(body.as_bytes())?.encode(&EmbeddedEncoder::Json, values, None)
    }

    #[test]
    fn a_misplaced_payload_is_rejected_by_name_and_a_tombstone_is_accepted() {
        for (body, field) in [
            (r#"{"records": [{"name": "ana"}]}"#, "`records[0].name`"),
            (r#"{"records": [{}, {"Value": 1}]}"#, "`records[1].Value`"),
            (r#"{"records": [{"headers": []}]}"#, "`records[0].headers`"),
            (r#"{"records": [["k", "v", 0]]}"#, "`records[0]`"),
            (r#"{"records": [null]}"#, "`records[0]`"),
            (r#"{"records": {"value": 1}}"#, "`records`"),
            (r#"{"records": [{}], "value": 1}"#, "`value`"),
        ] {
            let refusal = encode(body, &EmbeddedEncoder::Json).unwrap_err();
            assert_eq!(refusal.code, 422);
            assert!(refusal.message.contains(field), "{refusal:?}");
        }
        let body = r#"{"value_schema_id": "1", "records": [{"key": 1.0, "value": null, "partition": "2"}]}"#;
        let tombstone = EncodedRecord {
            key: Some("1.0".into()),
            value: None,
            partition: Some(2),
        };
        assert_eq!(
            encode(body, &EmbeddedEncoder::Json).unwrap(),
            [Some(Box::new(tombstone))]
        );
    }

    #[test]
    fn a_field_that_would_be_ignored_is_rejected_by_name() {
        let body =
            br#"{"key_schema": null, "value_schema_id": 1, "records": [{}, {"partition": 2}]}"#;
        let new: RestProduceRequest = parse(body).unwrap();
        let refusal = new.check_has_no_schema().unwrap_err();
        assert!(refusal.message.contains("`value_schema_id`"), "{refusal:?}");
        let encode = |partition| {
            new.encode(
                &EmbeddedEncoder::Json,
                &EmbeddedEncoder::Json,
                Some(partition),
            )
        };
        assert!(encode(2).is_ok());
        let refusal = encode(0).unwrap_err();
        assert!(
            refusal.message.contains("`records[1].partition`"),
            "{refusal:?}"
        );
    }

    #[test]
    fn base64_needs_no_padding() {
        let body = r#"{"records": [{"value": "YQ"}, {"value": "YQ=="}]}"#;
        for record in encode(body, &EmbeddedEncoder::Binary).unwrap() {
            assert_eq!(record.unwrap().value.unwrap(), "a");
        }
    }

    #[test]
    fn the_number_of_records_is_checked_before_any_is_parsed() {
        let body = format!(r#"{{"records": [{}0]}}"#, "0,".repeat(RECORDS_MAX));
        let error = encode(&body, &EmbeddedEncoder::Json).unwrap_err();
        assert_eq!(error.message, "A request must have 1 to 100000 records");
    }

    #[test]
    fn defaults_cannot_expand_a_request_without_limit() {
        let field = json!({ "name": "a", "type": "string", "default": "x".repeat(100_000) });
        let schema = json!({ "type": "record", "name": "R", "fields": [field] });
        let schema = ParsedSchema::parse(SchemaFormat::Avro, &schema.to_string(), &[]).unwrap();
        let encoder = EmbeddedEncoder::Schema(inspect::schema_records::SchemaEncoder {
            id: 1,
            schema: Arc::new(schema),
        });
        let body = |count| json!({ "records": vec![json!({ "value": {} }); count] }).to_string();
        assert_eq!(encode(&body(5), &encoder).unwrap().len(), 5);
        assert_eq!(encode(&body(20), &encoder).unwrap_err().code, 413);
    }
}
