//! Keys and values inside JSON: as Base64, as text, as JSON, or by a schema of the registry.

use std::collections::HashMap;
use std::sync::Arc;

use axum::Extension;
use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::header::HeaderName;
use axum::http::request::Parts;
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use client::consumer::ConsumerRecord;
use parking_lot::Mutex;
use registry::{Bundle, Call};
use schemas::wire::{self, KEY_HEADER, SchemaId, VALUE_HEADER};
use schemas::{Budget, Format, Schema};
use serde::Serialize;
use serde_json::{Value, json};
use utoipa::ToSchema;

use crate::service::{Refusal, Result};
use crate::{ApiError, Viewer};

/// Of all parsed schemas. Beyond it all are forgotten.
const PARSED_BYTES_MAX: usize = 64 << 20;
/// Of the keys and values of one answer.
const ANSWER_BYTES_MAX: usize = 4 << 20;

/// How keys and values are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Embedding {
    Binary,
    Text,
    Json,
    Schema(Format),
}

/// With its name and its media type.
#[rustfmt::skip] // One format, one line.
const EMBEDDINGS: [(Embedding, &str, &str); 7] = [
    (Embedding::Binary, "BINARY", "application/vnd.kafka.binary.v2+json"),
    (Embedding::Text, "STRING", "application/vnd.kafka.string.v2+json"),
    (Embedding::Json, "JSON", "application/vnd.kafka.json.v2+json"),
    (Embedding::Schema(Format::Avro), "AVRO", "application/vnd.kafka.avro.v2+json"),
    (Embedding::Schema(Format::Json), "JSONSCHEMA", "application/vnd.kafka.jsonschema.v2+json"),
    (Embedding::Schema(Format::Protobuf), "PROTOBUF", "application/vnd.kafka.protobuf.v2+json"),
    (Embedding::Schema(Format::Xml), "XML", "application/vnd.kafka.xml.v2+json"),
];

impl Embedding {
    pub(super) fn named(name: &str) -> Result<Self, String> {
        let found = EMBEDDINGS.iter().find(|it| it.1.eq_ignore_ascii_case(name));
        let names = || EMBEDDINGS.map(|it| it.1).join(", ");
        found
            .map(|it| it.0)
            .ok_or_else(|| format!("the format is none of {}", names()))
    }

    /// The one that `Content-Type` or `Accept` names, if any.
    pub(super) fn in_header(headers: &HeaderMap, name: HeaderName) -> Option<Self> {
        let value = headers.get(name)?.to_str().ok()?.to_ascii_lowercase();
        EMBEDDINGS
            .iter()
            .find(|it| value.contains(it.2))
            .map(|it| it.0)
    }

    pub(super) fn name(self) -> &'static str {
        EMBEDDINGS
            .iter()
            .find(|it| it.0 == self)
            .map_or("", |it| it.1)
    }

    pub(super) fn media_type(self) -> &'static str {
        EMBEDDINGS
            .iter()
            .find(|it| it.0 == self)
            .map_or("", |it| it.2)
    }
}

/// Turns JSON into the bytes of keys or of values.
#[derive(Clone, Debug)]
pub(super) enum Encoder {
    Binary,
    Text,
    Json,
    Schema(i32, Arc<Schema>),
}

impl Encoder {
    /// `None` for those that need a schema.
    pub(super) fn plain(embedding: Embedding) -> Option<Self> {
        match embedding {
            Embedding::Binary => Some(Self::Binary),
            Embedding::Text => Some(Self::Text),
            Embedding::Json => Some(Self::Json),
            Embedding::Schema(_) => None,
        }
    }

    pub(super) fn schema_id(&self) -> Option<i32> {
        match self {
            Self::Schema(id, _) => Some(*id),
            _ => None,
        }
    }

    /// Null stays null.
    pub(super) fn encode(
        &self,
        value: &Value,
        budget: &mut Budget,
    ) -> Result<Option<Bytes>, String> {
        let text = || value.as_str().ok_or("a string is expected");
        let bytes = match self {
            _ if value.is_null() => return Ok(None),
            Self::Binary => STANDARD
                .decode(text()?)
                .map_err(|error| format!("it is no Base64: {error}"))?,
            Self::Text => text()?.into(),
            Self::Json => value.to_string().into_bytes(),
            Self::Schema(id, schema) => {
                let mut bytes = SchemaId::prefix(*id);
                let encoded = schema.encode(value, &mut bytes, budget);
                encoded.map_err(|error| format!("it does not match schema {id}: {error}"))?;
                bytes
            }
        };
        Ok(Some(bytes.into()))
    }
}

/// The schemas that were parsed for any user. The registry is asked all the same, since it checks who may read them.
#[derive(Clone, Debug, Default)]
pub(super) struct Parsed(Arc<Mutex<HashMap<SchemaId, Arc<Entry>>>>);

type Entry = (Bundle, Arc<Schema>);

/// The schema registry, as one user's request sees it.
#[derive(Debug)]
pub(super) struct Schemas {
    pub(super) viewer: Viewer,
    parsed: Parsed,
    /// Those of the last records with their subjects, so that the registry is not asked for each.
    recent: Vec<(SchemaId, String, Arc<Schema>)>,
}

/// A record as consumers get it.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ConsumedRecord {
    topic: String,
    key: Value,
    value: Value,
    partition: i32,
    offset: i64,
}

impl<S: Send + Sync> FromRequestParts<S> for Schemas {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let (Extension(viewer), Extension(parsed)) =
            <(Extension<Viewer>, Extension<Parsed>)>::from_request_parts(parts, state).await?;
        let recent = Vec::new();
        Ok(Self {
            viewer,
            parsed,
            recent,
        })
    }
}

impl Schemas {
    const RECENT_MAX: usize = 16;

    /// Registers a schema unless the subject has it, and returns its version as the registry shows it.
    pub(super) async fn register(
        &self,
        subject: &str,
        format: Format,
        text: &str,
    ) -> Result<Value> {
        let call = Call {
            body: json!({ "schemaType": format.name(), "schema": text }).to_string(),
            ..Call::new("POST", &["subjects", subject, "versions"])
        };
        self.ask(call).await
    }

    /// A version as the registry shows it; the latest unless a number is given.
    pub(super) async fn version(&self, subject: &str, number: Option<i32>) -> Result<Value> {
        let number = number.unwrap_or(-1).to_string();
        self.ask(Call::new(
            "GET",
            &["subjects", subject, "versions", &number],
        ))
        .await
    }

    /// For the schema with this id. The subject tells its context.
    pub(super) async fn encoder(&mut self, id: Option<i64>, subject: &str) -> Result<Encoder> {
        let id = id.and_then(|it| i32::try_from(it).ok()).unwrap_or(-1);
        Ok(Encoder::Schema(
            id,
            self.get(SchemaId::Number(id), subject).await?,
        ))
    }

    async fn get(&mut self, id: SchemaId, subject: &str) -> Result<Arc<Schema>> {
        let call = Call::new("GET", &["v1", "bundles", &id.to_string()]).with("subject", subject);
        let bundle: Bundle =
            serde_json::from_value(self.ask(call).await?).map_err(|it| Refusal::new(500, it))?;
        let known = self.parsed.0.lock().get(&id).cloned();
        if let Some(known) = known.filter(|it| it.0.has_schema_of(&bundle)) {
            return Ok(Arc::clone(&known.1));
        }
        let parsing = tokio::task::spawn_blocking(move || (bundle.parse(), bundle));
        let (schema, bundle) = parsing.await.map_err(ApiError::from)?;
        let schema = Arc::new(
            schema.map_err(|error| Refusal::new(42205, format_args!("Invalid schema: {error}")))?,
        );
        let mut parsed = self.parsed.0.lock();
        if parsed
            .values()
            .map(|it| it.1.size_bytes() + 4096)
            .sum::<usize>()
            > PARSED_BYTES_MAX
        {
            parsed.clear();
        }
        parsed.insert(id, Arc::new((bundle, Arc::clone(&schema))));
        Ok(schema)
    }

    async fn ask(&self, call: Call) -> Result<Value> {
        if !self.viewer.has_registry() {
            return Err(Refusal::new(
                42206,
                "Schemas need schema.registry.listeners on this broker",
            ));
        }
        let reply = self.viewer.ask_registry(call).await?;
        let code = match reply.status {
            200 => return Ok(reply.body),
            403 => 40301,
            409 => 409,
            500.. => 50003,
            _ => 42205,
        };
        Err(Refusal::new(code, reply.message()))
    }

    /// The first of these records, as many as `bytes_max` allows and one at least. They end before a record that is not in
    /// this format; if that is the first, it is the error.
    pub(super) async fn show<'r>(
        &mut self,
        records: impl Iterator<Item = &'r ConsumerRecord>,
        embedding: Embedding,
        bytes_max: Option<i64>,
    ) -> Result<Vec<ConsumedRecord>> {
        let (mut shown, mut size_bytes) = (Vec::new(), 0);
        let bytes_max = bytes_max
            .and_then(|it| usize::try_from(it).ok())
            .unwrap_or(usize::MAX);
        // One for the whole answer: a record of few bytes may become much JSON.
        let mut budget = Budget::new(8 * ANSWER_BYTES_MAX);
        for record in records {
            size_bytes += 64
                + [&record.key, &record.value]
                    .into_iter()
                    .flatten()
                    .map(Bytes::len)
                    .sum::<usize>();
            if size_bytes > bytes_max.min(ANSWER_BYTES_MAX) && !shown.is_empty() {
                break;
            }
            let key = self.decode(record, "key", embedding, &mut budget).await;
            let value = self.decode(record, "value", embedding, &mut budget).await;
            match (key, value) {
                (Ok(key), Ok(value)) => shown.push(ConsumedRecord {
                    topic: record.topic.to_string(),
                    key,
                    value,
                    partition: record.partition,
                    offset: record.offset,
                }),
                (Err(refusal), _) | (_, Err(refusal)) if shown.is_empty() => return Err(refusal),
                _ => break,
            }
        }
        Ok(shown)
    }

    async fn decode(
        &mut self,
        record: &ConsumerRecord,
        side: &str,
        embedding: Embedding,
        budget: &mut Budget,
    ) -> Result<Value> {
        let (bytes, header) = match side {
            "key" => (&record.key, KEY_HEADER),
            _ => (&record.value, VALUE_HEADER),
        };
        let Some(bytes) = bytes else {
            return Ok(Value::Null);
        };
        let header = record
            .headers
            .iter()
            .rfind(|it| &*it.key == header)
            .and_then(|it| it.value.as_deref());
        let decoded = match (embedding, wire::split(bytes, header)) {
            (Embedding::Binary, _) => Ok(STANDARD.encode(bytes).into()),
            (Embedding::Json, _) => serde_json::from_slice(bytes).map_err(|it| it.to_string()),
            (Embedding::Schema(_), Some((id, payload))) => {
                let schema = self
                    .of_record(id, &format!("{}-{side}", record.topic))
                    .await?;
                schema.decode(payload, budget).map_err(|it| it.to_string())
            }
            (Embedding::Schema(_), None) if side == "value" => Err("it names no schema".to_owned()),
            // Values with a schema most often have plain keys.
            _ => str::from_utf8(bytes)
                .map(Value::from)
                .map_err(|it| it.to_string()),
        };
        decoded.map_err(|reason| {
            let ConsumerRecord {
                topic,
                partition,
                offset,
                ..
            } = record;
            let format = embedding.name();
            Refusal::new(
                50002,
                format_args!(
                    "The {side} at offset {offset} of {topic}-{partition} is no {format}: {reason}"
                ),
            )
        })
    }

    async fn of_record(&mut self, id: SchemaId, subject: &str) -> Result<Arc<Schema>> {
        if let Some((_, _, schema)) = self.recent.iter().find(|it| it.0 == id && it.1 == subject) {
            return Ok(Arc::clone(schema));
        }
        let schema = self.get(id, subject).await?;
        self.recent.truncate(Self::RECENT_MAX);
        self.recent
            .insert(0, (id, subject.to_owned(), Arc::clone(&schema)));
        Ok(schema)
    }
}
