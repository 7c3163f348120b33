//! Copies parts of a stored record into a new one. The bytes never pass through the browser, so they stay exact.

use std::sync::Arc;

use bytes::Bytes;
use client::consumer::ConsumerRecord;
use client::producer::Record;
use inspect::schema_records::{RecordSide, SchemaSource as _};
use inspect::survey::ClusterSurvey;
use schemas::wire::SchemaPayload;
use schemas::{ParsedSchema, SchemaFormat, WorkBudget};
use serde::Deserialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::json_body::at_most;
use crate::records::{UserSchemaSource, read_one};
use crate::{ApiError, RequestUser, Result};

/// The message indexes of the first message in a Protobuf schema.
const FIRST_MESSAGE: &[u8] = &[0];

/// A stored record, and the parts to copy from it. Requires Read on its topic.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct RecordCopySource {
    topic: String,
    partition: i32,
    offset: i64,
    #[serde(deserialize_with = "at_most::<_, _, 5>")]
    pub parts: Vec<CopiedRecordPart>,
}

/// `key`, `value` and `headers` are copied byte for byte. With `keySchema` or `valueSchema`, the request's key or value
/// is read as JSON, and written with the schema that the stored one has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) enum CopiedRecordPart {
    Key,
    Value,
    Headers,
    KeySchema,
    ValueSchema,
}

/// A stored record that has been read, with the schemas that are copied.
pub(super) struct OriginalRecord {
    record: ConsumerRecord,
    parts: Vec<CopiedRecordPart>,
    schemas: Vec<(RecordSide, Arc<ParsedSchema>)>,
}

impl RecordCopySource {
    pub(super) async fn read(
        self,
        user: &RequestUser,
        registry: &UserSchemaSource,
    ) -> Result<OriginalRecord> {
        let (survey, topic) = ClusterSurvey::of_topic(user.admin(), &self.topic).await?;
        let record = read_one(&survey, &topic, self.partition, self.offset).await?;
        let mut schemas = Vec::new();
        for (side, part) in [
            (RecordSide::Key, CopiedRecordPart::KeySchema),
            (RecordSide::Value, CopiedRecordPart::ValueSchema),
        ] {
            if !self.parts.contains(&part) {
                continue;
            }
            let id = side.plausible_schema_id(&record).ok_or_else(|| {
                ApiError::bad_input(format!("the original {side} has no schema ID"))
            })?;
            let subject = format!("{}-{side}", self.topic);
            let Ok(schema) = registry.schema(id, &subject).await;
            schemas.push((side, schema.map_err(ApiError::bad_input)?));
        }
        Ok(OriginalRecord {
            record,
            parts: self.parts,
            schemas,
        })
    }
}

impl OriginalRecord {
    /// Encoding is costly, so this runs on a worker thread.
    pub(super) fn copy_into(self, new: &mut Record) -> Result<()> {
        for (side, schema) in &self.schemas {
            let field = match side {
                RecordSide::Key => &mut new.key,
                RecordSide::Value => &mut new.value,
            };
            if let Some(json) = field {
                *json = encode_like(&self.record, *side, schema, json)
                    .map_err(|reason| ApiError::bad_input(format!("invalid {side}: {reason}")))?;
            }
        }
        if self.parts.contains(&CopiedRecordPart::Key) {
            new.key = self.record.key;
        }
        if self.parts.contains(&CopiedRecordPart::Value) {
            new.value = self.record.value;
        }
        if self.parts.contains(&CopiedRecordPart::Headers) {
            new.headers = self.record.headers;
            return Ok(());
        }
        // An encoded side has its schema ID where the original has it.
        for (side, _) in &self.schemas {
            let name = side.header_name();
            let mut stored = self.record.headers.iter();
            let stored = stored.rfind(|header| &*header.key == name);
            let current = new.headers.iter().rfind(|header| &*header.key == name);
            if current.map(|header| &header.value) != stored.map(|header| &header.value) {
                new.headers.retain(|header| &*header.key != name);
                new.headers.extend(stored.cloned());
            }
        }
        Ok(())
    }
}

/// Encodes JSON with the original's schema ID in the same place: in the first bytes, or only in a header.
fn encode_like(
    original: &ConsumerRecord,
    side: RecordSide,
    schema: &ParsedSchema,
    json: &[u8],
) -> Result<Bytes, String> {
    let (Some(stored), Some((id, payload))) = (side.bytes(original), side.payload(original)) else {
        return Err("the original has no schema ID".to_owned());
    };
    if schema.record_name(payload) != schema.record_name(SchemaPayload::from(FIRST_MESSAGE)) {
        return Err(format!(
            "only the first message of schema {id} can be encoded, and the original is another one"
        ));
    }
    let value: &RawValue =
        serde_json::from_slice(json).map_err(|error| format!("it is not valid JSON: {error}"))?;
    let prefix = &stored[..stored.len() - payload.size_bytes()];
    let mut bytes = prefix.to_vec();
    schema
        .encode_from_display(value, &mut bytes, &mut WorkBudget::for_record(json.len()))
        .map_err(|error| format!("it does not match schema {id}: {error}"))?;
    // A header with the schema ID also has the message indexes.
    if prefix.is_empty() && schema.format() == SchemaFormat::Protobuf {
        bytes.drain(..FIRST_MESSAGE.len());
    }
    Ok(bytes.into())
}
