//! Writes records with version 3. The body of `records` is one record after another, for as long as the client likes, and
//! each gets its response as soon as it is acknowledged. `records:batch` has one response for a list of records.

use std::collections::{HashMap, HashSet};
use std::convert::Infallible;
use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::extract::{FromRequest as _, Path, Request, State};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use client::producer::{Delivery, Record, RecordHeader};
use futures_util::{StreamExt as _, stream};
use inspect::schema_records::RecordSide;
use jiff::Timestamp;
use schemas::WorkBudget;
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;
use tokio::task::coop::consume_budget;
use utoipa::ToSchema;

use super::body::{
    self, INLINE_BYTES_MAX, authorize_write, compute, json_response, parse, parse_timestamp,
};
use super::embedded::{EmbeddedEncoder, EmbeddedFormat, SchemaResolver};
use super::json::{children, read};
use super::json_stream::{JsonObjectStream, RECORD_BYTES_MAX};
use super::v3::{RestCluster, TopicPathParams};
use crate::body_budget::BodyBudget;
use crate::peer::HttpPeer;
use crate::service::{RestError, Result};
use crate::{AppState, browser_security};

/// Records of a stream that are sent and not answered yet, and entries of a batch.
const IN_FLIGHT_MAX: usize = 1000;
/// Ways to name a schema that a stream remembers.
const CHOICES_MAX: usize = 8;
/// As in Confluent's proxy.
const ENTRY_ID_CHARS_MAX: usize = 80;

/// The memory budget of streamed bodies. It is separate because streams stay open for hours.
#[derive(Clone, Debug, Default)]
pub(super) struct StreamBodyBudget(BodyBudget);

/// A record to produce.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct StreamedRecord {
    /// Only in a batch, where it is required: 1 to 80 characters that identify the entry in the response.
    id: Option<String>,
    partition_id: Option<i32>,
    headers: Option<Vec<StreamedRecordHeader>>,
    key: Option<StreamedRecordData>,
    value: Option<StreamedRecordData>,
    /// A timestamp such as `2026-01-31T12:00:00Z`, or seconds since the Unix epoch.
    timestamp: Option<String>,
}

/// Records to produce with one request.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct ProduceBatchRequest {
    /// 1 to 1,000 records, each with an `id` of its own.
    #[schema(value_type = Vec<StreamedRecord>)]
    entries: Box<RawValue>,
}

/// A header.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = NewHeader)]
struct StreamedRecordHeader {
    name: String,
    /// Base64.
    #[schema(value_type = Option<String>)]
    value: Option<Box<RawValue>>,
}

/// A key or value. Without a type or schema, it is written with the latest schema of the subject.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = Data)]
struct StreamedRecordData {
    /// `BINARY`, `STRING` or `JSON`; with a schema `AVRO`, `JSONSCHEMA`, `PROTOBUF` or `XML`.
    r#type: Option<String>,
    /// The subject. The default is `TOPIC-key` or `TOPIC-value`.
    subject: Option<String>,
    /// Only `TOPIC_NAME`: for the others, give the subject.
    subject_name_strategy: Option<String>,
    /// It must be registered under the subject.
    schema_id: Option<i64>,
    schema_version: Option<i32>,
    /// It is registered under the subject.
    schema: Option<String>,
    #[schema(value_type = Value, required = false)]
    data: Option<Box<RawValue>>,
}

/// The fields of a [`StreamedRecordData`] that select its [`EmbeddedEncoder`].
#[derive(Debug, PartialEq, Eq, Hash)]
struct EncoderChoice {
    side: RecordSide,
    r#type: Option<String>,
    subject: Option<String>,
    subject_name_strategy: Option<String>,
    schema_id: Option<i64>,
    schema_version: Option<i32>,
    schema: Option<String>,
}

/// How a key or value was written.
#[derive(Clone, Debug, Default, Serialize)]
struct ProducedData {
    r#type: &'static str,
    #[serde(flatten)]
    schema: Option<ProducedSchema>,
    size: usize,
}

#[derive(Clone, Debug, Serialize)]
struct ProducedSchema {
    subject: String,
    schema_id: Option<i64>,
    schema_version: Option<i64>,
}

/// The response for a record that was written.
#[derive(Debug, Default, Serialize)]
struct ProducedRecord {
    /// 200 in a stream.
    #[serde(skip_serializing_if = "Option::is_none")]
    error_code: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    cluster_id: String,
    topic_name: String,
    timestamp: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<ProducedData>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<ProducedData>,
    partition_id: i32,
    offset: i64,
}

/// The response for a record that was not written.
#[derive(Debug, Serialize)]
struct RejectedRecord {
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    error_code: u16,
    message: String,
}

#[derive(Debug, Default, Serialize)]
struct ProduceBatchResponse {
    successes: Vec<ProducedRecord>,
    failures: Vec<RejectedRecord>,
}

/// A record that the producer has taken, and its response without partition and offset.
type PendingRecord = (Delivery, Box<ProducedRecord>);

/// Produces one record, or a stream of records in the body. Each has a response with its own `error_code`.
#[utoipa::path(post, path = "/v3/clusters/{cluster}/topics/{topic}/records", params(TopicPathParams),
    request_body = StreamedRecord, responses((status = OK, body = Object)))]
pub(super) async fn produce_records(
    State(app): State<AppState>,
    Extension(streams): Extension<StreamBodyBudget>,
    schemas: SchemaResolver,
    cluster: RestCluster,
    peer: HttpPeer,
    Path(at): Path<TopicPathParams>,
    request: Request,
) -> Response {
    let RestCluster { id, headers, .. } = cluster;
    let reservation = streams.0.reservation(schemas.user.user());
    let length = headers
        .get(CONTENT_LENGTH)
        .and_then(|length| length.to_str().ok()?.parse().ok());
    let mut objects =
        JsonObjectStream::new(request.into_body().into_data_stream(), length, reservation);
    let mut writer = Writer::new(app.clone(), id, at.topic, schemas);
    // A client that streams may wait for the response's headers before it sends a record. Any other can be told by
    // the status that its only record is invalid.
    let mut first = None;
    if length.is_some() {
        first = writer.send_next(&mut objects).await;
    }
    let status = match &first {
        Some(Err(error)) if error.code == 422 && objects.is_finished() => {
            StatusCode::UNPROCESSABLE_ENTITY
        }
        _ => StatusCode::OK,
    };
    let rest = stream::unfold((writer, objects), |(mut writer, mut objects)| async move {
        let pending = writer.send_next(&mut objects).await?;
        Some((pending, (writer, objects)))
    });
    let lines = stream::iter(first).chain(rest).map(response_line);
    let lines = lines.buffered(IN_FLIGHT_MAX).map(Ok::<_, Infallible>);
    let body = Body::from_stream(lines.take_until(browser_security::until_out(app, peer, headers)));
    (status, [(CONTENT_TYPE, "application/json")], body).into_response()
}

/// Produces a batch of records. Each succeeds or fails on its own, but none is produced if the body is invalid.
#[utoipa::path(post, path = "/v3/clusters/{cluster}/topics/{topic}/records:batch", params(TopicPathParams),
    request_body = ProduceBatchRequest, responses((status = MULTI_STATUS, body = Object)))]
pub(super) async fn produce_batch(
    State(app): State<AppState>,
    schemas: SchemaResolver,
    cluster: RestCluster,
    Path(at): Path<TopicPathParams>,
    request: Request,
) -> Result<Response> {
    authorize_write(&schemas.user, &at.topic)?;
    let body::RestBody(batch, held) =
        body::RestBody::<ProduceBatchRequest>::from_request(request, &()).await?;
    let is_costly = batch.entries.get().len() > INLINE_BYTES_MAX;
    let (entries, _held) = compute(is_costly, move || Ok((batch.entries()?, held))).await?;
    let mut writer = Writer::new(app, cluster.id, at.topic, schemas);
    let mut pending = Vec::with_capacity(entries.len());
    for mut entry in entries {
        pending.push((entry.id.take(), Box::pin(writer.send(entry)).await));
    }
    let mut response = ProduceBatchResponse::default();
    for (id, pending) in pending {
        match acknowledged(id, pending).await {
            Ok(record) => response.successes.push(record),
            Err(record) => response.failures.push(record),
        }
    }
    let response = json_response(&response, "application/json");
    Ok((StatusCode::MULTI_STATUS, response).into_response())
}

impl ProduceBatchRequest {
    fn entries(&self) -> Result<Vec<StreamedRecord>> {
        let list = children(&self.entries).map_err(|error| error.within(".entries"))?;
        let list: Vec<_> = list.take(IN_FLIGHT_MAX + 1).collect();
        if !(1..=IN_FLIGHT_MAX).contains(&list.len()) {
            let message = format_args!("A batch must have 1 to {IN_FLIGHT_MAX} entries");
            return Err(RestError::new(42208, message));
        }
        let (mut entries, mut ids) = (Vec::with_capacity(list.len()), HashSet::new());
        for (index, entry) in list.into_iter().enumerate() {
            let entry: StreamedRecord =
                read(entry).map_err(|error| error.within(format_args!(".entries[{index}]")))?;
            let id = entry.id.clone().unwrap_or_default();
            if !(1..=ENTRY_ID_CHARS_MAX).contains(&id.chars().count()) || !ids.insert(id) {
                let message = format_args!(
                    "Invalid field `entries[{index}].id`: each entry needs a distinct id of 1 to {ENTRY_ID_CHARS_MAX} characters"
                );
                return Err(RestError::new(42208, message));
            }
            entries.push(entry);
        }
        Ok(entries)
    }
}

async fn acknowledged(
    id: Option<String>,
    pending: Result<PendingRecord>,
) -> Result<ProducedRecord, RejectedRecord> {
    let written = async {
        let (delivery, record) = pending?;
        Ok::<_, RestError>((delivery.wait().await?, record))
    };
    match written.await {
        Ok((receipt, record)) => Ok(ProducedRecord {
            error_code: id.is_none().then_some(200),
            id,
            partition_id: receipt.partition,
            offset: receipt.offset,
            ..*record
        }),
        Err(error) => Err(RejectedRecord {
            id,
            error_code: error.code,
            message: error.message,
        }),
    }
}

async fn response_line(pending: Result<PendingRecord>) -> String {
    let response = match acknowledged(None, pending).await {
        Ok(record) => json!(record),
        Err(record) => json!(record),
    };
    format!("{response}\r\n")
}

fn parse_streamed(json: &[u8]) -> Result<StreamedRecord> {
    let record: StreamedRecord = parse(json)?;
    if record.id.is_some() {
        let message = "Invalid field `id`: only the entries of records:batch have one";
        return Err(RestError::new(422, message));
    }
    Ok(record)
}

struct Writer {
    app: AppState,
    cluster_id: String,
    topic: Arc<str>,
    schemas: SchemaResolver,
    /// Each with what a response says about it.
    chosen: HashMap<EncoderChoice, (EmbeddedEncoder, ProducedData)>,
}

impl Writer {
    fn new(app: AppState, cluster_id: String, topic: String, schemas: SchemaResolver) -> Self {
        Self {
            app,
            cluster_id,
            topic: topic.into(),
            schemas,
            chosen: HashMap::new(),
        }
    }

    /// Sends the next record of a stream. `None` at its end.
    async fn send_next(&mut self, objects: &mut JsonObjectStream) -> Option<Result<PendingRecord>> {
        let object = objects.next().await?;
        let send = async {
            // For each record, because ACLs may change while a stream is open.
            authorize_write(&self.schemas.user, &self.topic)?;
            let json = object?;
            let record = compute(json.len() > INLINE_BYTES_MAX, move || parse_streamed(&json));
            self.send(record.await?).await
        };
        Some(Box::pin(send).await)
    }

    async fn send(&mut self, new: StreamedRecord) -> Result<PendingRecord> {
        let timestamp = match &new.timestamp {
            Some(text) => parse_timestamp(text),
            None => Timestamp::from_millisecond(self.app.clock().wall_ms())
                .map_err(|error| error.to_string()),
        };
        let timestamp = timestamp.map_err(|reason| RestError::new(400, reason))?;
        let mut headers = Vec::new();
        for header in new.headers.into_iter().flatten() {
            let value =
                EmbeddedEncoder::Binary.encode(header.value.as_deref(), &mut WorkBudget::new(0));
            let value = value
                .map_err(|reason| RestError::new(400, format_args!("Invalid header: {reason}")))?;
            headers.push(RecordHeader::new(header.name, value));
        }
        let (key, produced_key) = self.encode(RecordSide::Key, new.key).await?.unzip();
        let (value, produced_value) = self.encode(RecordSide::Value, new.value).await?.unzip();
        let record = Record {
            topic: Arc::clone(&self.topic),
            partition: new.partition_id,
            key,
            value,
            headers,
            timestamp_ms: Some(timestamp.as_millisecond()),
        };
        let delivery = self.schemas.user.producer().await?.send(&record).await?;
        let produced = ProducedRecord {
            cluster_id: self.cluster_id.clone(),
            topic_name: self.topic.to_string(),
            timestamp: timestamp.to_string(),
            key: produced_key,
            value: produced_value,
            ..ProducedRecord::default()
        };
        consume_budget().await;
        Ok((delivery, Box::new(produced)))
    }

    /// `None` for a null key or value.
    async fn encode(
        &mut self,
        side: RecordSide,
        data: Option<StreamedRecordData>,
    ) -> Result<Option<(Bytes, ProducedData)>> {
        let Some((choice, json)) = data.map_or(Ok(None), |data| data.split(side))? else {
            return Ok(None);
        };
        let (encoder, mut produced) = self.choose(choice).await?;
        let encoded = compute(encoder.is_costly(json.get().len()), move || {
            let mut budget = WorkBudget::for_records(json.get().len().max(RECORD_BYTES_MAX / 8));
            let encoded = encoder.encode(Some(&json), &mut budget);
            encoded.map_err(|reason| RestError::new(400, format_args!("The {side}: {reason}")))
        });
        let bytes = encoded.await?.unwrap_or_default();
        produced.size = bytes.len();
        Ok(Some((bytes, produced)))
    }

    async fn choose(&mut self, choice: EncoderChoice) -> Result<(EmbeddedEncoder, ProducedData)> {
        if let Some(chosen) = self.chosen.get(&choice) {
            return Ok(chosen.clone());
        }
        let chosen = Box::pin(self.look_up(&choice)).await?;
        if self.chosen.len() >= CHOICES_MAX {
            self.chosen.clear();
        }
        self.chosen.insert(choice, chosen.clone());
        Ok(chosen)
    }

    async fn look_up(&self, choice: &EncoderChoice) -> Result<(EmbeddedEncoder, ProducedData)> {
        let embedding = choice.embedding()?;
        if let Some(embedding) = embedding
            && let Some(encoder) = EmbeddedEncoder::plain(embedding)
        {
            let produced = ProducedData {
                r#type: embedding.name(),
                ..ProducedData::default()
            };
            return Ok((encoder, produced));
        }
        let subject = match (&choice.subject, choice.subject_name_strategy.as_deref()) {
            (Some(subject), _) => subject.clone(),
            (None, None | Some("TOPIC_NAME")) => format!("{}-{}", self.topic, choice.side),
            (None, Some(_)) => {
                return Err(RestError::new(
                    400,
                    "This subject_name_strategy requires a subject",
                ));
            }
        };
        let schemas = &self.schemas;
        let version = match (choice.schema_id, &choice.schema, embedding) {
            (Some(id), ..) => {
                json!({ "id": id, "version": schemas.version_of(id, &subject).await? })
            }
            (None, Some(text), Some(EmbeddedFormat::Schema(format))) => {
                schemas.register(&subject, format, text).await?
            }
            (None, Some(_), _) => return Err(RestError::new(400, "A schema requires a type")),
            (None, None, _) => schemas.version(&subject, choice.schema_version).await?,
        };
        let encoder = schemas.encoder(version["id"].as_i64(), &subject).await?;
        let produced = ProducedData {
            r#type: match &encoder {
                EmbeddedEncoder::Schema(encoder) => {
                    EmbeddedFormat::Schema(encoder.schema.format()).name()
                }
                _ => "",
            },
            schema: Some(ProducedSchema {
                subject,
                schema_id: version["id"].as_i64(),
                schema_version: version["version"].as_i64(),
            }),
            size: 0,
        };
        Ok((encoder, produced))
    }
}

impl StreamedRecordData {
    /// `None` if `data` is null. The other fields are checked even then, because a payload that was sent without its
    /// wrapper, such as `{"type": "order"}`, must not become a tombstone.
    fn split(self, side: RecordSide) -> Result<Option<(EncoderChoice, Box<RawValue>)>> {
        let choice = EncoderChoice {
            side,
            r#type: self.r#type,
            subject: self.subject,
            subject_name_strategy: self.subject_name_strategy,
            schema_id: self.schema_id,
            schema_version: self.schema_version,
            schema: self.schema,
        };
        choice.embedding()?;
        Ok(self.data.map(|data| (choice, data)))
    }
}

impl EncoderChoice {
    /// The format that `type` names. Rejects a field that another would override, as Confluent's proxy does.
    fn embedding(&self) -> Result<Option<EmbeddedFormat>> {
        let embedding = self
            .r#type
            .as_deref()
            .map(EmbeddedFormat::named)
            .transpose();
        let side = self.side;
        let embedding = embedding.map_err(|reason| {
            RestError::new(422, format_args!("Invalid field `{side}.type`: {reason}"))
        })?;
        let is_plain = embedding.and_then(EmbeddedEncoder::plain).is_some();
        let selectors = [
            ("type", is_plain),
            ("schema_id", self.schema_id.is_some()),
            ("schema_version", self.schema_version.is_some()),
            ("schema", self.schema.is_some()),
            ("subject", is_plain && self.subject.is_some()),
            (
                "subject_name_strategy",
                is_plain && self.subject_name_strategy.is_some(),
            ),
        ];
        let mut given = selectors.iter().filter(|(_, is_given)| *is_given);
        if let (Some((first, _)), Some((second, _))) = (given.next(), given.next()) {
            let message = format_args!(
                "Invalid field `{side}.{second}`: it cannot be used with this `{first}`"
            );
            return Err(RestError::new(422, message));
        }
        Ok(embedding)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_and_conflicting_fields_are_rejected_by_name() {
        let check = |json: &str| {
            let data = parse_streamed(json.as_bytes())?.value.unwrap();
            data.split(RecordSide::Value)?.unwrap().0.embedding()
        };
        for (json, field) in [
            (r#"{"records": [{"value": 1}]}"#, "`records`"),
            (r#"{"value": {"age": 25}}"#, "`value.age`"),
            (
                r#"{"headers": [{"name": "a", "data": ""}]}"#,
                "`headers[0].data`",
            ),
            (r#"{"id": "a"}"#, "`id`"),
            (r#"{"value": {"type": "order"}}"#, "`value.type`"),
            (
                r#"{"value": {"type": "JSON", "subject": "a"}}"#,
                "`value.subject`",
            ),
            (
                r#"{"value": {"type": "JSON", "schema_id": 1, "data": 1}}"#,
                "`value.schema_id`",
            ),
            (
                r#"{"value": {"schema_id": 1, "schema_version": 1, "data": 1}}"#,
                "`value.schema_version`",
            ),
        ] {
            let refusal = check(json).unwrap_err();
            assert_eq!(refusal.code, 422);
            assert!(refusal.message.contains(field), "{refusal:?}");
        }
        let quoted = r#"{"partition_id": "0", "timestamp": 1, "value": {"schema_id": "1", "subject": "s", "data": 1}}"#;
        assert_eq!(check(quoted).unwrap(), None);
    }

    #[test]
    fn a_batch_needs_entries_with_distinct_ids() {
        let entries = |list: &str| {
            let body = format!(r#"{{"entries": [{list}]}}"#);
            parse::<ProduceBatchRequest>(body.as_bytes())?.entries()
        };
        let too_many = "{},".repeat(IN_FLIGHT_MAX) + "{}";
        for list in ["", "{}", r#"{"id": "a"}, {"id": "a"}"#, &too_many] {
            assert_eq!(entries(list).unwrap_err().code, 42208);
        }
        assert_eq!(entries(r#"{"id": "a"}, {"id": "b"}"#).unwrap().len(), 2);
    }
}
