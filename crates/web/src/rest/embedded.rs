//! Keys and values inside JSON: as Base64, as text, as JSON, or by a schema of the registry.

use std::sync::Arc;

use axum::Extension;
use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::header::HeaderName;
use axum::http::request::Parts;
use axum::response::Response;
use base64::Engine as _;
use base64::engine::DecodePaddingMode;
use base64::engine::general_purpose::{GeneralPurpose, PAD};
use bytes::Bytes;
use client::consumer::ConsumerRecord;
use inspect::schema_records::raw_json::write_compact;
use inspect::schema_records::{RecordSide, SchemaEncoder};
use registry::{RegistryRequest, SchemaBundle};
use schemas::wire::SchemaId;
use schemas::{ParsedSchema, SchemaFormat, WorkBudget};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use utoipa::ToSchema;

use super::body::{INLINE_BYTES_MAX, compute};
use super::json::read;
use crate::RequestUser;
use crate::records::ParsedSchemaCache;
use crate::service::{RestError, Result};

/// Of the keys and values of one answer.
const ANSWER_BYTES_MAX: usize = 4 << 20;
/// A response ends with the record that brings its keys and values to this much JSON. Field names come from the schema,
/// so the size of the stored records does not limit it.
const RESPONSE_JSON_BYTES_MAX: usize = 2 * ANSWER_BYTES_MAX;
/// Writes padding, and like Java's decoder does not require it.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    PAD.with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// The encoding of keys and values in a JSON body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EmbeddedFormat {
    Binary,
    Text,
    Json,
    Schema(SchemaFormat),
}

/// With its name and its media type.
#[rustfmt::skip] // One format, one line.
const EMBEDDINGS: [(EmbeddedFormat, &str, &str); 7] = [
    (EmbeddedFormat::Binary, "BINARY", "application/vnd.kafka.binary.v2+json"),
    (EmbeddedFormat::Text, "STRING", "application/vnd.kafka.string.v2+json"),
    (EmbeddedFormat::Json, "JSON", "application/vnd.kafka.json.v2+json"),
    (EmbeddedFormat::Schema(SchemaFormat::Avro), "AVRO", "application/vnd.kafka.avro.v2+json"),
    (EmbeddedFormat::Schema(SchemaFormat::Json), "JSONSCHEMA", "application/vnd.kafka.jsonschema.v2+json"),
    (EmbeddedFormat::Schema(SchemaFormat::Protobuf), "PROTOBUF", "application/vnd.kafka.protobuf.v2+json"),
    (EmbeddedFormat::Schema(SchemaFormat::Xml), "XML", "application/vnd.kafka.xml.v2+json"),
];

impl EmbeddedFormat {
    pub(super) fn named(name: &str) -> Result<Self, String> {
        let found = EMBEDDINGS.iter().find(|it| it.1.eq_ignore_ascii_case(name));
        let names = || EMBEDDINGS.map(|it| it.1).join(", ");
        found
            .map(|it| it.0)
            .ok_or_else(|| format!("the format must be one of {}", names()))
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
pub(super) enum EmbeddedEncoder {
    Binary,
    Text,
    Json,
    Schema(SchemaEncoder),
}

impl EmbeddedEncoder {
    /// `None` for those that need a schema.
    pub(super) fn plain(embedding: EmbeddedFormat) -> Option<Self> {
        match embedding {
            EmbeddedFormat::Binary => Some(Self::Binary),
            EmbeddedFormat::Text => Some(Self::Text),
            EmbeddedFormat::Json => Some(Self::Json),
            EmbeddedFormat::Schema(_) => None,
        }
    }

    pub(super) fn schema_id(&self) -> Option<i32> {
        match self {
            Self::Schema(encoder) => Some(encoder.id),
            _ => None,
        }
    }

    /// Whether encoding this much JSON may take long. With a schema, even a short record may.
    pub(super) fn is_costly(&self, size_bytes: usize) -> bool {
        self.schema_id().is_some() || size_bytes > INLINE_BYTES_MAX
    }

    /// Null stays null.
    pub(super) fn encode(
        &self,
        value: Option<&RawValue>,
        budget: &mut WorkBudget,
    ) -> Result<Option<Bytes>, String> {
        let Some(value) = value else {
            return Ok(None);
        };
        let not_text = "a string of valid Unicode is expected";
        let mut bytes = Vec::new();
        match self {
            Self::Binary => {
                let text: String = serde_json::from_str(value.get()).map_err(|_other| not_text)?;
                let decoded = BASE64.decode_vec(text, &mut bytes);
                decoded.map_err(|error| format!("it is not Base64: {error}"))?;
            }
            Self::Text => bytes = read::<String>(value).map_err(|_other| not_text)?.into(),
            Self::Json => write_compact(value, &mut bytes),
            Self::Schema(encoder) => bytes = encoder.encode(value, budget)?,
        }
        // Without spare capacity, `Bytes` needs no second allocation.
        Ok(Some(bytes.into_boxed_slice().into()))
    }
}

/// Resolves schemas in the registry on behalf of one user's request.
#[derive(Debug)]
pub(super) struct SchemaResolver {
    pub(super) user: RequestUser,
    parsed: ParsedSchemaCache,
    /// The schemas and subjects used in one response, so that the registry is not queried for each
    /// record.
    recent: Vec<(SchemaId, String, Arc<ParsedSchema>)>,
}

/// A consumed record.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ConsumedRecord {
    topic: String,
    #[schema(value_type = Value)]
    key: Box<RawValue>,
    #[schema(value_type = Value)]
    value: Box<RawValue>,
    partition: i32,
    offset: i64,
}

impl<S: Send + Sync> FromRequestParts<S> for SchemaResolver {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let (Extension(user), Extension(parsed)) = <(
            Extension<RequestUser>,
            Extension<ParsedSchemaCache>,
        )>::from_request_parts(parts, state)
        .await?;
        let recent = Vec::new();
        Ok(Self {
            user,
            parsed,
            recent,
        })
    }
}

impl SchemaResolver {
    /// A response ends when its records have this many schemas, because it keeps them all in memory.
    const RECENT_MAX: usize = 16;

    /// Registers a schema unless the subject has it, and returns its version as the registry shows it.
    pub(super) async fn register(
        &self,
        subject: &str,
        format: SchemaFormat,
        text: &str,
    ) -> Result<Value> {
        let call = RegistryRequest {
            body: json!({ "schemaType": format.name(), "schema": text }).to_string(),
            ..RegistryRequest::new("POST", &["subjects", subject, "versions"])
        };
        self.ask(call).await
    }

    /// A version as the registry shows it; the latest unless a number is given.
    pub(super) async fn version(&self, subject: &str, number: Option<i32>) -> Result<Value> {
        let number = number.unwrap_or(-1).to_string();
        self.ask(RegistryRequest::new(
            "GET",
            &["subjects", subject, "versions", &number],
        ))
        .await
    }

    /// Returns the encoder for a schema id, which must be registered under the subject. Any other schema would bypass
    /// the subject's compatibility level.
    pub(super) async fn encoder(&self, id: Option<i64>, subject: &str) -> Result<EmbeddedEncoder> {
        let id = id.and_then(|id| i32::try_from(id).ok()).unwrap_or(-1);
        let bundle = self.bundle(SchemaId::Number(id), subject).await?;
        // A bundle lists aliases and associations, but only the subjects of the default context.
        if !bundle.subjects.contains(subject)
            && self.version_of(id.into(), subject).await?.is_none()
        {
            return Err(RestError::new(
                42205,
                format_args!("Schema {id} is not registered under the subject {subject}"),
            ));
        }
        let schema = self.parse(SchemaId::Number(id), bundle).await?;
        Ok(EmbeddedEncoder::Schema(SchemaEncoder { id, schema }))
    }

    /// The version of the subject that has this schema id, in the context that the registry finds for the two.
    pub(super) async fn version_of(&self, id: i64, subject: &str) -> Result<Option<i64>> {
        let call = RegistryRequest::new("GET", &["schemas", "ids", &id.to_string(), "versions"]);
        let versions = self.ask(call.with("subject", subject)).await?;
        let mut versions = versions.as_array().into_iter().flatten();
        let found = versions.rfind(|version| {
            version["subject"].as_str().map(without_context) == Some(without_context(subject))
        });
        Ok(found.and_then(|version| version["version"].as_i64()))
    }

    async fn bundle(&self, id: SchemaId, subject: &str) -> Result<SchemaBundle> {
        let call = RegistryRequest::new("GET", &["v1", "bundles", &id.to_string()])
            .with("subject", subject);
        serde_json::from_value(self.ask(call).await?).map_err(|error| RestError::new(500, error))
    }

    async fn parse(&self, id: SchemaId, bundle: SchemaBundle) -> Result<Arc<ParsedSchema>> {
        let parsed = self.parsed.parse(id, bundle).await?;
        parsed.map_err(|error| RestError::new(42205, format_args!("Invalid schema: {error}")))
    }

    async fn ask(&self, call: RegistryRequest) -> Result<Value> {
        if !self.user.has_registry() {
            return Err(RestError::new(
                42206,
                "The schema registry is not enabled on this broker: set schema.registry.listeners",
            ));
        }
        let reply = self.user.ask_registry(call).await?;
        let code = match reply.status {
            200 => return Ok(reply.body),
            403 => 40301,
            409 => 409,
            500.. => 50003,
            _ => 42205,
        };
        Err(RestError::new(code, reply.message()))
    }

    /// The first of these records, as many as `bytes_max` allows and one at least. They end before a record that is not in
    /// this format; if that is the first, it is the error.
    pub(super) async fn show<'r>(
        &mut self,
        records: impl Iterator<Item = &'r ConsumerRecord>,
        embedding: EmbeddedFormat,
        bytes_max: Option<i64>,
    ) -> Result<Vec<ConsumedRecord>> {
        let bytes_max = bytes_max
            .and_then(|bytes| usize::try_from(bytes).ok())
            .map_or(ANSWER_BYTES_MAX, |bytes| bytes.min(ANSWER_BYTES_MAX));
        let (mut selected, mut size_bytes) = (Vec::new(), 0);
        for record in records {
            let sides = [&record.key, &record.value].into_iter().flatten();
            size_bytes += 64 + sides.map(Bytes::len).sum::<usize>();
            let is_full = size_bytes > bytes_max || self.recent.len() >= Self::RECENT_MAX;
            if is_full && !selected.is_empty() {
                break;
            }
            let key = self.schema_of(record, RecordSide::Key, embedding).await;
            let value = self.schema_of(record, RecordSide::Value, embedding).await;
            match (key, value) {
                (Ok(key), Ok(value)) => selected.push((record.clone(), key, value)),
                (Err(error), _) | (_, Err(error)) if selected.is_empty() => {
                    return Err(error);
                }
                _ => break,
            }
        }
        let is_costly = !self.recent.is_empty() || size_bytes > INLINE_BYTES_MAX;
        compute(is_costly, move || decode_records(selected, embedding)).await
    }

    /// The schema that a key or value names, if the format has schemas.
    async fn schema_of(
        &mut self,
        record: &ConsumerRecord,
        side: RecordSide,
        embedding: EmbeddedFormat,
    ) -> Result<Option<Arc<ParsedSchema>>> {
        let (EmbeddedFormat::Schema(_), Some((id, _))) = (embedding, side.payload(record)) else {
            return Ok(None);
        };
        let subject = format!("{}-{side}", record.topic);
        let mut recent = self.recent.iter();
        if let Some((_, _, schema)) = recent.find(|known| known.0 == id && known.1 == subject) {
            return Ok(Some(Arc::clone(schema)));
        }
        let schema = self.parse(id, self.bundle(id, &subject).await?).await?;
        self.recent.push((id, subject, Arc::clone(&schema)));
        Ok(Some(schema))
    }
}

/// A record with the schemas of its key and of its value.
type RecordWithSchemas = (
    ConsumerRecord,
    Option<Arc<ParsedSchema>>,
    Option<Arc<ParsedSchema>>,
);

/// Decodes records until one fails or their JSON reaches [`RESPONSE_JSON_BYTES_MAX`]. Only the first one's failure is an
/// error.
fn decode_records(
    records: Vec<RecordWithSchemas>,
    embedding: EmbeddedFormat,
) -> Result<Vec<ConsumedRecord>> {
    // One budget for the whole response, because a short record may become much JSON.
    let mut budget = WorkBudget::new(8 * ANSWER_BYTES_MAX);
    let (mut decoded, mut json_bytes) = (Vec::new(), 0);
    for (record, key, value) in records {
        let key = decode_side(RecordSide::Key, &record, embedding, key, &mut budget);
        let value = decode_side(RecordSide::Value, &record, embedding, value, &mut budget);
        let (key, value) = match (key, value) {
            (Ok(key), Ok(value)) => (key, value),
            (Err(error), _) | (_, Err(error)) if decoded.is_empty() => return Err(error),
            _ => break,
        };
        json_bytes += key.get().len() + value.get().len();
        decoded.push(ConsumedRecord {
            topic: record.topic.to_string(),
            key,
            value,
            partition: record.partition,
            offset: record.offset,
        });
        if json_bytes >= RESPONSE_JSON_BYTES_MAX {
            break;
        }
    }
    Ok(decoded)
}

/// Removes the `:.context:` with which a subject may begin.
fn without_context(subject: &str) -> &str {
    let qualified = subject
        .strip_prefix(":.")
        .and_then(|rest| rest.split_once(':'));
    qualified.map_or(subject, |(_context, name)| name)
}

fn decode_side(
    side: RecordSide,
    record: &ConsumerRecord,
    embedding: EmbeddedFormat,
    schema: Option<Arc<ParsedSchema>>,
    budget: &mut WorkBudget,
) -> Result<Box<RawValue>> {
    let Some(bytes) = side.bytes(record) else {
        return Ok(RawValue::NULL.to_owned());
    };
    let quoted = |text: &str| to_raw_value(text).map_err(|error| error.to_string());
    let decoded = match (embedding, schema.zip(side.payload(record))) {
        (_, Some((schema, (_, payload)))) => {
            let decoded = schema.decode(payload, budget);
            decoded.map_err(|error| error.to_string())
        }
        (EmbeddedFormat::Binary, _) => quoted(&BASE64.encode(bytes)),
        (EmbeddedFormat::Json, _) => {
            serde_json::from_slice(bytes).map_err(|error| error.to_string())
        }
        (EmbeddedFormat::Schema(_), _) if side == RecordSide::Value => {
            Err("it has no schema ID".to_owned())
        }
        // Values with a schema most often have plain keys.
        _ => str::from_utf8(bytes)
            .map_err(|error| error.to_string())
            .and_then(quoted),
    };
    decoded.map_err(|reason| {
        let ConsumerRecord {
            topic,
            partition,
            offset,
            ..
        } = record;
        let format = embedding.name();
        RestError::new(
            50002,
            format_args!(
                "The {side} at offset {offset} of {topic}-{partition} is not {format}: {reason}"
            ),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_ends_when_small_records_have_become_much_json() {
        let field = json!({ "name": "f".repeat(RESPONSE_JSON_BYTES_MAX / 64), "type": "null" });
        let schema = json!({ "type": "record", "name": "R", "fields": [field] });
        let schema =
            Arc::new(ParsedSchema::parse(SchemaFormat::Avro, &schema.to_string(), &[]).unwrap());
        let record = ConsumerRecord {
            topic: "t".into(),
            partition: 0,
            offset: 0,
            leader_epoch: 0,
            timestamp_ms: 0,
            is_log_append_time: false,
            is_transactional: false,
            key: None,
            value: Some(SchemaId::prefix(1).into()),
            headers: Vec::new(),
            producer_id: -1,
            producer_epoch: -1,
        };
        let records = vec![(record, None, Some(schema)); 100];
        let decoded = decode_records(records, EmbeddedFormat::Schema(SchemaFormat::Avro));
        assert_eq!(decoded.ok().map(|records| records.len()), Some(64));
    }
}
