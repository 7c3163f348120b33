//! What the bytes of a key, a value or a header are.

use inspect::bytes_text::hex;
use inspect::schema_records::DecodedField;
use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use utoipa::ToSchema;

/// The most bytes that are shown as hexadecimal digits. More are better downloaded.
const BINARY_BYTES_MAX: usize = 1 << 20;
/// Registries count their ids from 1 or from 100001. Larger numbers are rather other bytes that begin with a zero.
const SCHEMA_ID_END: u32 = 1 << 24;

/// A key, a value or the value of a header.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RecordField {
    pub kind: FieldKind,
    /// The bytes, in the encoding that `kind` specifies.
    pub text: String,
    /// The size in the log, before compression.
    pub size_bytes: usize,
    /// Whether `text` is truncated.
    pub is_cut: bool,
    /// The schema ID that schema registry serializers write after the magic byte 0. `text` contains the bytes after the
    /// ID.
    #[schema(required)]
    pub schema_id: Option<u32>,
    /// The type that was decoded, such as `OffsetCommit` or `int64`.
    #[serde(rename = "as")]
    #[schema(required)]
    pub decoded_as: Option<String>,
    /// The content as its schema describes it. Only a key or value with a schema ID has this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decoded: Option<SchemaContentView>,
}

/// A key or value that was decoded with its schema. Either `json` or `error` is null.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SchemaContentView {
    /// The schema's ID, or its GUID if a header of the record names the schema.
    pub schema_id: String,
    /// `AVRO`, `JSON`, `PROTOBUF` or `XML`; null if the schema is not available.
    #[schema(required)]
    pub schema_type: Option<String>,
    /// The content as JSON text.
    #[schema(required)]
    pub json: Option<String>,
    /// Whether `json` is truncated.
    pub is_cut: bool,
    /// Why the bytes cannot be decoded.
    #[schema(required)]
    pub error: Option<String>,
}

impl SchemaContentView {
    /// The view of a field, with a text of at most `room` bytes.
    pub(super) fn new(field: &DecodedField, room: usize) -> Self {
        let json = field.json.as_deref().ok();
        Self {
            schema_id: field.schema_id.to_string(),
            schema_type: field.format.map(|format| format.name().to_owned()),
            json: json.map(|json| beginning(json, room).to_owned()),
            is_cut: json.is_some_and(|json| json.len() > room),
            error: field.json.as_ref().err().cloned(),
        }
    }
}

/// The encoding of `text`: UTF-8, JSON as it was produced, hexadecimal digits, a big-endian number, or JSON that
/// describes a record of an internal topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) enum FieldKind {
    Text,
    Json,
    Binary,
    Number,
    Decoded,
}

impl RecordField {
    /// A key or a value, with a text of at most `room` bytes.
    pub(super) fn of_payload(bytes: &[u8], room: usize) -> Self {
        let Some((id, payload)) = registered(bytes) else {
            return Self::of_bytes(bytes, room);
        };
        let inner = Self::plain(payload, room);
        // Eight bytes that begin with a zero are more often a Java long than three bytes of Avro.
        if bytes.len() == 8 && inner.kind != FieldKind::Json {
            return Self::of_bytes(bytes, room);
        }
        // Avro and Protobuf may happen to be valid UTF-8, and are no text then.
        let inner = match inner.kind {
            FieldKind::Text if !is_whole_json(payload) => Self::binary(payload, room),
            FieldKind::Text => Self {
                kind: FieldKind::Json,
                ..inner
            },
            _ => inner,
        };
        Self {
            size_bytes: bytes.len(),
            schema_id: Some(id),
            ..inner
        }
    }

    /// Bytes that have no schema, with a text of at most `room` bytes.
    pub(super) fn of_bytes(bytes: &[u8], room: usize) -> Self {
        let (number, name) = match (bytes.first(), bytes.try_into(), bytes.try_into()) {
            (Some(0), Ok(four), _) => (i64::from(i32::from_be_bytes(four)), "int32"),
            (Some(0), _, Ok(eight)) => (i64::from_be_bytes(eight), "int64"),
            _ => return Self::plain(bytes, room),
        };
        Self {
            decoded_as: Some(name.to_owned()),
            ..Self::new(FieldKind::Number, number.to_string(), bytes.len(), false)
        }
    }

    /// A field of `size_bytes` that means this.
    pub(super) fn decoded(meaning: &Value, name: &str, size_bytes: usize, room: usize) -> Self {
        let whole = meaning.to_string();
        let text = beginning(&whole, room).to_owned();
        let is_cut = text.len() < whole.len();
        Self {
            decoded_as: Some(name.to_owned()),
            ..Self::new(FieldKind::Decoded, text, size_bytes, is_cut)
        }
    }

    /// Only the part that is shown is looked at.
    fn plain(bytes: &[u8], room: usize) -> Self {
        let is_cut = bytes.len() > room;
        let Some(text) = text_of(&bytes[..bytes.len().min(room)], is_cut) else {
            return Self::binary(bytes, room);
        };
        let kind = match is_json(text, is_cut) {
            true => FieldKind::Json,
            false => FieldKind::Text,
        };
        Self::new(kind, text.to_owned(), bytes.len(), is_cut)
    }

    fn binary(bytes: &[u8], room: usize) -> Self {
        let shown = &bytes[..bytes.len().min(room / 2).min(BINARY_BYTES_MAX)];
        let is_cut = shown.len() < bytes.len();
        Self::new(FieldKind::Binary, hex(shown), bytes.len(), is_cut)
    }

    fn new(kind: FieldKind, text: String, size_bytes: usize, is_cut: bool) -> Self {
        Self {
            kind,
            text,
            size_bytes,
            is_cut,
            schema_id: None,
            decoded_as: None,
            decoded: None,
        }
    }
}

/// At most `room` bytes of a text.
pub(super) fn beginning(text: &str, room: usize) -> &str {
    &text[..text.floor_char_boundary(room)]
}

/// The schema id and the payload.
fn registered(bytes: &[u8]) -> Option<(u32, &[u8])> {
    let ([0, id @ ..], payload) = bytes.split_first_chunk::<5>()? else {
        return None;
    };
    let id = u32::from_be_bytes(*id);
    (1..SCHEMA_ID_END).contains(&id).then_some((id, payload))
}

/// The bytes as text, unless they are no UTF-8 or have control characters that no text has.
fn text_of(bytes: &[u8], is_cut: bool) -> Option<&str> {
    let text = match std::str::from_utf8(bytes) {
        Ok(text) => text,
        // The cut went through a character.
        Err(error) if is_cut && error.error_len().is_none() => {
            std::str::from_utf8(&bytes[..error.valid_up_to()]).ok()?
        }
        Err(_) => return None,
    };
    let is_odd = |byte: &u8| *byte < b' ' && !matches!(byte, b'\t' | b'\n' | b'\r' | 0x1b);
    (!bytes.iter().any(is_odd)).then_some(text)
}

/// Whether the text is a JSON object or array, or the beginning of one if it is cut.
fn is_json(text: &str, is_cut: bool) -> bool {
    text.trim_start().starts_with(['{', '['])
        && match serde_json::from_str::<IgnoredAny>(text) {
            Ok(_) => true,
            Err(error) => is_cut && error.is_eof(),
        }
}

/// A JSON Schema may describe a string or a number, too.
fn is_whole_json(bytes: &[u8]) -> bool {
    serde_json::from_slice::<IgnoredAny>(bytes).is_ok()
}

#[cfg(test)]
mod tests {
    use super::FieldKind::{Binary, Json, Number, Text};
    use super::*;

    fn told(bytes: &[u8], room: usize) -> (FieldKind, String, bool, Option<u32>) {
        let field = RecordField::of_payload(bytes, room);
        assert_eq!(field.size_bytes, bytes.len());
        (field.kind, field.text, field.is_cut, field.schema_id)
    }

    #[test]
    fn bytes_are_told_as_what_they_are() {
        let all: [(&[u8], _, _); 9] = [
            (b"", Text, ""),
            ("Bogotá\n".as_bytes(), Text, "Bogotá\n"),
            (b"42", Text, "42"),
            (b" {\"a\": 1.10}", Json, " {\"a\": 1.10}"),
            (b"{\"a\":", Text, "{\"a\":"),
            (b"\xff\xfe", Binary, "fffe"),
            (b"\x08\x01", Binary, "0801"),
            (&[0, 0, 1, 0], Number, "256"),
            (
                &1_700_000_000_000_i64.to_be_bytes(),
                Number,
                "1700000000000",
            ),
        ];
        for (bytes, kind, text) in all {
            assert_eq!(told(bytes, 100), (kind, text.to_owned(), false, None));
        }
    }

    #[test]
    fn what_is_cut_keeps_its_kind_and_whole_characters() {
        let cut = |kind, text: &str| (kind, text.to_owned(), true, None);
        assert_eq!(told("aá".as_bytes(), 2), cut(Text, "a"));
        assert_eq!(
            told(b"{\"name\":\"Quito\"}", 11),
            cut(Json, "{\"name\":\"Qu")
        );
        assert_eq!(told(b"\xff\xfe\xfd", 4), cut(Binary, "fffe"));
        assert_eq!(told(b"abc", 0), cut(Text, ""));
    }

    #[test]
    fn the_registrys_format_is_told_with_its_schema_id() {
        let of = |kind, text: &str| (kind, text.to_owned(), false, Some(7));
        assert_eq!(told(b"\0\0\0\0\x07{\"a\":1}", 100), of(Json, "{\"a\":1}"));
        assert_eq!(told(b"\0\0\0\0\x07\"Lima\"", 100), of(Json, "\"Lima\""));
        assert_eq!(told(b"\0\0\0\0\x07\x08Lima", 100), of(Binary, "084c696d61"));
        assert_eq!(told(b"\0\0\0\0\x07Tx", 100), of(Binary, "5478"));
        assert_eq!(told(b"\0\0\0\0\0ab", 100).3, None);
    }
}
