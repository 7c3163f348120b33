//! Reads the parts of a record from JSON, in no more memory than their text takes.
//!
//! serde's `untagged` would first build a tree of the whole value: 256 MB for 16 MB of `[0,0,…]`.

use std::fmt;

use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

/// Bytes: text in UTF-8, base64 with padding, or hexadecimal digits.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
#[schema(as = Payload)]
pub(super) enum RecordPayload {
    Text(String),
    Base64 { base64: String },
    Hex { hex: String },
}

impl<'de> Deserialize<'de> for RecordPayload {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(PayloadVisitor)
    }
}

struct PayloadVisitor;

impl<'de> Visitor<'de> for PayloadVisitor {
    type Value = RecordPayload;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string, {\"base64\": …}, {\"hex\": …} or null")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<RecordPayload, E> {
        Ok(RecordPayload::Text(text.to_owned()))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<RecordPayload, A::Error> {
        const FIELDS: &[&str] = &["base64", "hex"];
        let payload = match map.next_key::<String>()?.as_deref() {
            Some("base64") => map
                .next_value()
                .map(|base64| RecordPayload::Base64 { base64 })?,
            Some("hex") => map.next_value().map(|hex| RecordPayload::Hex { hex })?,
            Some(other) => return Err(Error::unknown_field(other, FIELDS)),
            None => return Err(Error::invalid_length(0, &self)),
        };
        match map.next_key::<String>()? {
            Some(other) => Err(Error::custom(format_args!("unexpected field `{other}`"))),
            None => Ok(payload),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_too_much_is_refused_before_its_end_is_read() {
        let refusal = serde_json::from_str::<RecordPayload>("[0,0,").expect_err("a list");
        assert!(
            refusal.to_string().contains("expected a string"),
            "{refusal}"
        );
        for body in [r#"{"text":[0,"#, r#"{"hex":"00","text":[0,"#] {
            let error = serde_json::from_str::<RecordPayload>(body).expect_err("an unknown field");
            assert!(error.to_string().contains("field `text`"), "{error}");
        }
    }
}
