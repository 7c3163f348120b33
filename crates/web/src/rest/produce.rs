//! Writes records, as version 2 has it. All records of a request are converted before the first is sent.

use std::sync::Arc;

use axum::extract::Path;
use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;
use client::producer::Record;
use schemas::Budget;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::body::{Body, V2};
use super::embedded::{Embedding, Encoder, Schemas};
use crate::Viewer;
use crate::service::{Refusal, Result};

/// Each takes memory until all are acknowledged.
const RECORDS_MAX: usize = 100_000;
/// For the schemas of one request: four for each byte of the largest body.
const STEPS: usize = 32 << 20;

/// Records to write. With a schema format, keys and values each need a schema or the id of one.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct NewRecords {
    /// It is registered under `TOPIC-key`.
    key_schema: Option<String>,
    key_schema_id: Option<i64>,
    /// It is registered under `TOPIC-value`.
    value_schema: Option<String>,
    value_schema_id: Option<i64>,
    records: Vec<NewRecord>,
}

/// A record to write.
#[derive(Debug, Deserialize, ToSchema)]
struct NewRecord {
    #[serde(default)]
    key: Value,
    #[serde(default)]
    value: Value,
    /// Unless it is given, the key decides as in Java's producer.
    partition: Option<i32>,
}

/// What became of each record, in their order.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Written {
    offsets: Vec<Outcome>,
    key_schema_id: Option<i32>,
    value_schema_id: Option<i32>,
}

/// Where all in-sync replicas have a record, or why it was not written.
#[derive(Debug, Default, Serialize, ToSchema)]
struct Outcome {
    partition: Option<i32>,
    offset: Option<i64>,
    /// 50003 if another attempt may succeed.
    error_code: Option<u16>,
    error: Option<String>,
}

/// Writes records into a topic.
#[utoipa::path(post, path = "/topics/{topic}", params(("topic" = String, Path)),
    request_body(content = NewRecords, content_type = "application/vnd.kafka.json.v2+json"),
    responses((status = OK, body = Written)))]
pub(super) async fn produce(
    schemas: Schemas,
    Path(topic): Path<String>,
    headers: HeaderMap,
    Body(new, _held): Body<NewRecords>,
) -> Result<V2<Written>> {
    Box::pin(write(schemas, &topic, &headers, new)).await
}

/// Writes records into one partition.
#[utoipa::path(post, path = "/topics/{topic}/partitions/{partition}",
    params(("topic" = String, Path), ("partition" = i32, Path)),
    request_body(content = NewRecords, content_type = "application/vnd.kafka.json.v2+json"),
    responses((status = OK, body = Written)))]
pub(super) async fn produce_to_partition(
    schemas: Schemas,
    Path((topic, partition)): Path<(String, i32)>,
    headers: HeaderMap,
    Body(mut new, _held): Body<NewRecords>,
) -> Result<V2<Written>> {
    new.records
        .iter_mut()
        .for_each(|it| it.partition = Some(partition));
    Box::pin(write(schemas, &topic, &headers, new)).await
}

async fn write(
    mut schemas: Schemas,
    topic: &str,
    headers: &HeaderMap,
    new: NewRecords,
) -> Result<V2<Written>> {
    let types = "The Content-Type names the format, as in application/vnd.kafka.json.v2+json";
    let embedding =
        Embedding::in_header(headers, CONTENT_TYPE).ok_or_else(|| Refusal::new(415, types))?;
    if !(1..=RECORDS_MAX).contains(&new.records.len()) {
        return Err(Refusal::new(
            422,
            format_args!("A request has 1 to {RECORDS_MAX} records"),
        ));
    }
    let (has_keys, has_values) = (
        new.records.iter().any(|it| !it.key.is_null()),
        new.records.iter().any(|it| !it.value.is_null()),
    );
    let of_keys = ("key", has_keys, new.key_schema_id, new.key_schema);
    let keys = encoder(&mut schemas, topic, embedding, of_keys).await?;
    let of_values = ("value", has_values, new.value_schema_id, new.value_schema);
    let values = encoder(&mut schemas, topic, embedding, of_values).await?;
    let (topic, mut budget) = (Arc::<str>::from(topic), Budget::new(STEPS));
    let mut records = Vec::with_capacity(new.records.len());
    for (index, new) in new.records.into_iter().enumerate() {
        let refusal = |side, reason| {
            Refusal::new(
                42203,
                format_args!("The {side} of record {index}: {reason}"),
            )
        };
        records.push(Record {
            topic: Arc::clone(&topic),
            partition: new.partition,
            key: keys
                .encode(&new.key, &mut budget)
                .map_err(|it| refusal("key", it))?,
            value: values
                .encode(&new.value, &mut budget)
                .map_err(|it| refusal("value", it))?,
            ..Record::default()
        });
    }
    Ok(V2(Written {
        offsets: send(&schemas.viewer, &records).await?,
        key_schema_id: keys.schema_id(),
        value_schema_id: values.schema_id(),
    }))
}

async fn encoder(
    schemas: &mut Schemas,
    topic: &str,
    embedding: Embedding,
    (side, is_needed, id, text): (&str, bool, Option<i64>, Option<String>),
) -> Result<Encoder> {
    let subject = format!("{topic}-{side}");
    let id = match (embedding, id, text) {
        (Embedding::Schema(_), Some(id), _) => Some(id),
        (Embedding::Schema(format), None, Some(text)) => {
            schemas.register(&subject, format, &text).await?["id"].as_i64()
        }
        (Embedding::Schema(_), None, None) if is_needed => {
            let code = if side == "key" { 42201 } else { 42202 };
            return Err(Refusal::new(
                code,
                format_args!("Request includes {side}s but does not include {side} schema"),
            ));
        }
        _ => return Ok(Encoder::plain(embedding).unwrap_or(Encoder::Binary)),
    };
    schemas.encoder(id, &subject).await
}

/// The request fails as a whole only if nothing was written, and no record is to blame.
async fn send(viewer: &Viewer, records: &[Record]) -> Result<Vec<Outcome>> {
    let producer = viewer.producer().await?;
    let mut deliveries = Vec::with_capacity(records.len());
    for record in records {
        match producer.send(record).await {
            Err(error) if deliveries.is_empty() => return Err(error.into()),
            sent => deliveries.push(sent),
        }
    }
    let mut outcomes = Vec::with_capacity(records.len());
    for delivery in deliveries {
        let receipt = async { delivery?.wait().await }.await;
        outcomes.push(match receipt.map_err(Refusal::from) {
            Ok(receipt) => Outcome {
                partition: Some(receipt.partition),
                offset: Some(receipt.offset),
                ..Outcome::default()
            },
            Err(refusal) => Outcome {
                error_code: Some(if refusal.code < 1000 {
                    50002
                } else {
                    refusal.code
                }),
                error: Some(refusal.message),
                ..Outcome::default()
            },
        });
    }
    match &outcomes[..] {
        [
            Outcome {
                error: Some(message),
                ..
            },
            ..,
        ] if outcomes.iter().all(|it| it.error_code == Some(40301)) => {
            Err(Refusal::new(40301, message))
        }
        _ => Ok(outcomes),
    }
}
