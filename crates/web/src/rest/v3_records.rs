//! Writes records, as version 3 has it: the body is one record after another, for as long as the client likes, and each gets
//! its answer as soon as it is acknowledged.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::body::{Body, BodyDataStream};
use axum::extract::{Path, Request, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use bytes::{Bytes, BytesMut};
use client::producer::{Delivery, Record, RecordHeader};
use futures_util::{StreamExt as _, stream};
use jiff::Timestamp;
use schemas::Budget;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::timeout;
use utoipa::ToSchema;

use super::body::parse;
use super::embedded::{Embedding, Encoder, Schemas};
use super::v3::{AtTopic, Cluster};
use crate::peer::Peer;
use crate::service::{Held, Refusal, Result, Room};
use crate::{App, guard};

/// Of the JSON of one record.
const RECORD_BYTES_MAX: usize = 2 << 20;
/// Records of a stream that are sent and not answered yet.
const IN_FLIGHT_MAX: usize = 1000;
/// A stream ends whose client has sent nothing for so long.
const SILENT_MAX: Duration = Duration::from_mins(1);
/// Ways to name a schema that a stream remembers.
const CHOICES_MAX: usize = 8;

/// Streams have room of their own, since they stay for hours.
#[derive(Clone, Debug, Default)]
pub(super) struct Streams(Room);

/// A record to write.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct StreamedRecord {
    partition_id: Option<i32>,
    headers: Option<Vec<NewHeader>>,
    key: Option<Data>,
    value: Option<Data>,
    /// As in `2026-01-31T12:00:00Z`.
    timestamp: Option<String>,
}

/// A header.
#[derive(Debug, Deserialize, ToSchema)]
struct NewHeader {
    name: String,
    /// Base64.
    #[serde(default)]
    value: Value,
}

/// A key or value.
#[derive(Debug, Deserialize, ToSchema)]
struct Data {
    #[serde(flatten)]
    choice: Choice,
    #[serde(default)]
    data: Value,
}

/// How a key or value is written. With none of these, it is by the latest schema of the subject.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Deserialize, ToSchema)]
struct Choice {
    /// `BINARY`, `STRING` or `JSON`; with a schema `AVRO`, `JSONSCHEMA`, `PROTOBUF` or `XML`.
    r#type: Option<String>,
    /// `TOPIC-key` or `TOPIC-value`, unless it is given.
    subject: Option<String>,
    /// Only `TOPIC_NAME`: for the others, give the subject.
    subject_name_strategy: Option<String>,
    schema_id: Option<i64>,
    schema_version: Option<i32>,
    /// It is registered under the subject.
    schema: Option<String>,
}

/// Writes one record, or many that follow each other in the body. Each has an answer with its own `error_code`.
#[utoipa::path(post, path = "/v3/clusters/{cluster}/topics/{topic}/records", params(AtTopic),
    request_body = StreamedRecord, responses((status = OK, body = Object)))]
pub(super) async fn produce_records(
    State(app): State<App>,
    Extension(streams): Extension<Streams>,
    schemas: Schemas,
    cluster: Cluster,
    peer: Peer,
    Path(at): Path<AtTopic>,
    request: Request,
) -> Response {
    let Cluster { id, headers, .. } = cluster;
    let writer = Writer {
        // Each counts for a large record, not for the largest.
        _held: streams.0.hold(&headers, RECORD_BYTES_MAX / 8).await,
        objects: Objects::new(request.into_body().into_data_stream()),
        schemas,
        chosen: HashMap::new(),
        head: json!({ "error_code": 200, "cluster_id": id, "topic_name": at.topic }),
        topic: at.topic.into(),
        app: app.clone(),
    };
    let sent = stream::unfold(writer, |mut writer| async move {
        let object = writer.objects.next().await?;
        let sent = Box::pin(async { writer.send(parse(&object?)?).await }).await;
        Some((answer(sent), writer))
    });
    let answers = sent.buffered(IN_FLIGHT_MAX).map(Ok::<_, Infallible>);
    let answers = answers.take_until(guard::until_out(app, peer, headers));
    (
        [(CONTENT_TYPE, "application/json")],
        Body::from_stream(answers),
    )
        .into_response()
}

async fn answer(sent: Result<(Delivery, Value)>) -> String {
    let written = async {
        let (delivery, mut shown) = sent?;
        let receipt = delivery.wait().await?;
        (shown["partition_id"], shown["offset"]) =
            (receipt.partition.into(), receipt.offset.into());
        Ok(shown)
    };
    let refused = |it: Refusal| json!({ "error_code": it.code, "message": it.message });
    format!("{}\r\n", written.await.unwrap_or_else(refused))
}

struct Writer {
    app: App,
    topic: Arc<str>,
    /// What all answers begin with.
    head: Value,
    objects: Objects,
    schemas: Schemas,
    /// Each with what an answer says about it.
    chosen: HashMap<(&'static str, Choice), (Encoder, Value)>,
    _held: Held,
}

impl Writer {
    async fn send(&mut self, new: StreamedRecord) -> Result<(Delivery, Value)> {
        let (mut shown, mut budget) =
            (self.head.clone(), Budget::for_records(RECORD_BYTES_MAX / 8));
        let now = Timestamp::from_millisecond(self.app.clock().wall_ms());
        let timestamp = new
            .timestamp
            .map_or(now, |it| it.parse())
            .map_err(|it| Refusal::new(400, it))?;
        shown["timestamp"] = timestamp.to_string().into();
        let mut record = Record {
            topic: Arc::clone(&self.topic),
            partition: new.partition_id,
            timestamp_ms: Some(timestamp.as_millisecond()),
            ..Record::default()
        };
        for header in new.headers.into_iter().flatten() {
            let value = Encoder::Binary.encode(&header.value, &mut budget);
            let value =
                value.map_err(|reason| Refusal::new(400, format_args!("A header: {reason}")))?;
            record.headers.push(RecordHeader::new(header.name, value));
        }
        for (side, data, bytes) in [
            ("key", new.key, &mut record.key),
            ("value", new.value, &mut record.value),
        ] {
            let Some(Data { choice, data }) = data.filter(|it| !it.data.is_null()) else {
                continue;
            };
            let (encoder, mut about) = self.choose(side, choice).await?;
            let encoded = encoder.encode(&data, &mut budget);
            *bytes = encoded
                .map_err(|reason| Refusal::new(400, format_args!("The {side}: {reason}")))?;
            about["size"] = bytes.as_ref().map(Bytes::len).into();
            shown[side] = about;
        }
        Ok((
            self.schemas.viewer.producer().await?.send(&record).await?,
            shown,
        ))
    }

    async fn choose(&mut self, side: &'static str, choice: Choice) -> Result<(Encoder, Value)> {
        let key = (side, choice);
        if let Some(chosen) = self.chosen.get(&key) {
            return Ok(chosen.clone());
        }
        let chosen = self.look_up(side, &key.1).await?;
        if self.chosen.len() >= CHOICES_MAX {
            self.chosen.clear();
        }
        self.chosen.insert(key, chosen.clone());
        Ok(chosen)
    }

    async fn look_up(&mut self, side: &str, choice: &Choice) -> Result<(Encoder, Value)> {
        let embedding = choice.r#type.as_deref().map(Embedding::named).transpose();
        let embedding = embedding.map_err(|reason| Refusal::new(400, reason))?;
        if let Some(encoder) = embedding.and_then(Encoder::plain) {
            return Ok((encoder, json!({ "type": embedding.map(Embedding::name) })));
        }
        let subject = match (&choice.subject, choice.subject_name_strategy.as_deref()) {
            (Some(subject), _) => subject.clone(),
            (None, None | Some("TOPIC_NAME")) => format!("{}-{side}", self.topic),
            (None, Some(_)) => {
                return Err(Refusal::new(
                    400,
                    "With this subject_name_strategy, give the subject",
                ));
            }
        };
        let version = match (choice.schema_id, &choice.schema, embedding) {
            (Some(id), ..) => json!({ "id": id }),
            (None, Some(text), Some(Embedding::Schema(format))) => {
                self.schemas.register(&subject, format, text).await?
            }
            (None, Some(_), _) => return Err(Refusal::new(400, "A schema needs its type")),
            (None, None, _) => {
                self.schemas
                    .version(&subject, choice.schema_version)
                    .await?
            }
        };
        let encoder = self
            .schemas
            .encoder(version["id"].as_i64(), &subject)
            .await?;
        let kind = match &encoder {
            Encoder::Schema(_, schema) => Some(Embedding::Schema(schema.format()).name()),
            _ => None,
        };
        let about = json!({ "type": kind, "subject": subject, "schema_id": version["id"], "schema_version": version["version"] });
        Ok((encoder, about))
    }
}

/// Cuts a body into its JSON objects. It looks at each byte once, however the chunks fall.
struct Objects {
    /// `None` after its end, or an error.
    body: Option<BodyDataStream>,
    buffer: BytesMut,
    /// How much of the buffer has been looked at, and what is open there.
    seen: usize,
    depth: usize,
    is_in_string: bool,
}

impl Objects {
    fn new(body: BodyDataStream) -> Self {
        Self {
            body: Some(body),
            buffer: BytesMut::new(),
            seen: 0,
            depth: 0,
            is_in_string: false,
        }
    }

    async fn next(&mut self) -> Option<Result<Bytes>> {
        loop {
            if let Some(object) = self.cut() {
                return Some(Ok(object));
            }
            let body = self.body.as_mut()?;
            if self.buffer.len() > RECORD_BYTES_MAX {
                self.body = None;
                return Some(Err(Refusal::new(
                    413,
                    format_args!("A record has {} MiB at most", RECORD_BYTES_MAX >> 20),
                )));
            }
            let Ok(Some(Ok(chunk))) = timeout(SILENT_MAX, body.next()).await else {
                self.body = None;
                let is_cut_off = !self.buffer.trim_ascii().is_empty();
                return is_cut_off.then(|| {
                    Err(Refusal::new(
                        400,
                        "The body ends within a record, or is no JSON",
                    ))
                });
            };
            self.buffer.extend_from_slice(&chunk);
        }
    }

    fn cut(&mut self) -> Option<Bytes> {
        while let Some(byte) = self.buffer.get(self.seen) {
            self.seen += 1;
            match (byte, self.is_in_string) {
                (b'\\', true) => self.seen += 1,
                (b'"', _) => self.is_in_string = !self.is_in_string,
                (b'{', false) => self.depth += 1,
                (b'}', false) if self.depth > 1 => self.depth -= 1,
                (b'}', false) => {
                    self.depth = 0;
                    return Some(
                        self.buffer
                            .split_to(std::mem::take(&mut self.seen))
                            .freeze(),
                    );
                }
                _ => {}
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn objects_are_found_however_the_chunks_fall() {
        let text = r#"{"a":"}\"{"} {"b":{"c":"\\"}}{"d""#;
        for size in 1..text.len() {
            let chunks = text.as_bytes().chunks(size).map(Ok::<_, Infallible>);
            let mut objects =
                Objects::new(Body::from_stream(stream::iter(chunks)).into_data_stream());
            for key in ["a", "b"] {
                let object: Value = parse(&objects.next().await.unwrap().unwrap()).unwrap();
                assert!(object.get(key).is_some(), "chunks of {size}");
            }
            assert_eq!(objects.next().await.unwrap().unwrap_err().code, 400);
            assert!(objects.next().await.is_none());
        }
    }
}
