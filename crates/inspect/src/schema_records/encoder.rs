//! Converts JSON to the wire format of schema registries.

use std::sync::Arc;

use bytes::Bytes;
use schemas::wire::SchemaId;
use schemas::{ParsedSchema, SchemaFormat, WorkBudget};
use serde_json::value::{RawValue, to_raw_value};

use super::raw_json::write_compact;

/// A registered schema, with which keys or values are written.
#[derive(Clone, Debug)]
pub struct SchemaEncoder {
    /// The schema's ID in the registry.
    pub id: i32,
    /// The schema.
    pub schema: Arc<ParsedSchema>,
}

impl SchemaEncoder {
    /// Returns the magic byte, the schema ID and the payload.
    ///
    /// # Errors
    /// The value does not match the schema. The message has the path of the field.
    pub fn encode(&self, value: &RawValue, budget: &mut WorkBudget) -> Result<Vec<u8>, String> {
        self.encode_with(value, |bytes| self.schema.encode(value, bytes, budget))
    }

    fn encode_with(
        &self,
        value: &RawValue,
        append_payload: impl FnOnce(&mut Vec<u8>) -> schemas::Result<()>,
    ) -> Result<Vec<u8>, String> {
        let id = self.id;
        let mut bytes = SchemaId::prefix(id);
        let prefix_bytes = bytes.len();
        let encoded = append_payload(&mut bytes);
        encoded.map_err(|error| format!("it does not match schema {id}: {error}"))?;
        if self.schema.format() == SchemaFormat::Json {
            bytes.truncate(prefix_bytes);
            write_compact(value, &mut bytes);
        }
        Ok(bytes)
    }

    /// Encodes what a person has typed. A text that is not JSON and does not begin like JSON is taken as a string, so that
    /// string keys and XML documents need no quotes. An Avro decimal is a number.
    ///
    /// # Errors
    /// The text is malformed, or does not match the schema.
    pub fn encode_text(&self, text: &[u8]) -> Result<Bytes, String> {
        let text = str::from_utf8(text).map_err(|_other| "it is not JSON in UTF-8")?;
        let value = match serde_json::from_str::<Box<RawValue>>(text) {
            Err(_) if !text.trim_start().starts_with(['{', '[', '"']) => to_raw_value(text),
            parsed => parsed,
        };
        let value = value.map_err(|error| format!("it is not valid JSON: {error}"))?;
        let mut budget = WorkBudget::for_record(text.len());
        let encoded = self.encode_with(&value, |bytes| {
            self.schema.encode_from_display(&value, bytes, &mut budget)
        });
        encoded.map(Bytes::from)
    }
}
