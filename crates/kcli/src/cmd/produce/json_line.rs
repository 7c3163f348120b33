//! Parses a line of `--json-lines`, the format that `consume -o jsonl` prints.

use std::fmt;
use std::str::FromStr;

use bytes::Bytes;
use client::producer::RecordHeader;
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::line::ParsedLine;
use crate::bytes_text::from_base64;
use crate::cmd::consume::json_record::{ABORTED, TRANSACTION_OUTCOME};
use crate::failure::{CommandFailure, Result};
use crate::nearest::mistyped;

const BASE64: &str = "base64";
/// The encoding of what `consume --decode schemas` has decoded: the field's JSON text, in which a string keeps its quotes.
const JSON: &str = "json";
/// Names for plain text as an encoding, in upper or lower case.
const PLAIN_TEXT: [&str; 3] = ["utf-8", "utf8", "text"];

/// The fields that `consume -o jsonl` prints. `topic` and `offset` are ignored.
const FIELDS: [&str; 9] = [
    "topic",
    "partition",
    "offset",
    "timestamp",
    "key",
    "keyEncoding",
    "value",
    "valueEncoding",
    "headers",
];
const HEADER_FIELDS: [&str; 3] = ["key", "value", "valueEncoding"];

/// The flags with which the console's export marks a record that it does not have whole.
const INCOMPLETE: [(&str, &str); 5] = [
    ("keyIsCut", "the key is truncated"),
    ("valueIsCut", "the value is truncated"),
    ("headersAreCut", "headers are missing"),
    ("keyIsDecoded", "the key is not the stored bytes"),
    ("valueIsDecoded", "the value is not the stored bytes"),
];

const EXPORT_WHOLE: &str = "export whole records with: kcli consume TOPIC --from-beginning --exit-at-end \
                            --isolation-level read_committed -o jsonl";

const AS_IT_IS: &str = "to produce each line unchanged as a record value, omit --json-lines";

const OF_KCAT: &str = "rename its fields: jq -c '{key, value: .payload, timestamp: .ts}' FILE | \
                       kcli produce TOPIC --json-lines";

/// A JSON object whose values keep their text, so that numbers of any length stay exact.
#[derive(Debug, Default)]
struct Fields<'a>(Vec<(String, &'a RawValue)>);

impl<'a> Fields<'a> {
    /// The value of a field. If the field occurs twice, the last value.
    fn get(&self, name: &str) -> Option<&'a RawValue> {
        let found = self.0.iter().rev().find(|(known, _)| known == name);
        found.map(|(_, value)| *value)
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, _)| name.as_str())
    }
}

impl<'de> Deserialize<'de> for Fields<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Object;
        impl<'de> Visitor<'de> for Object {
            type Value = Fields<'de>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut fields = Vec::new();
                while let Some(field) = map.next_entry()? {
                    fields.push(field);
                }
                Ok(Fields(fields))
            }
        }
        deserializer.deserialize_map(Object)
    }
}

/// Parses a line. A missing value is refused, and so is a field whose name looks mistyped: in a compacted topic, an
/// event without a value deletes its key. Unknown fields are ignored.
pub(crate) fn parse(line: &[u8]) -> Result<ParsedLine> {
    let json: &RawValue = serde_json::from_slice(line).map_err(|error| no_json(line, &error))?;
    let fields: Fields<'_> = serde_json::from_str(json.get())
        .map_err(|_error| CommandFailure::failed("not a JSON object").hint(AS_IT_IS))?;
    check_names(&fields)?;
    check_whole(&fields)?;
    Ok(ParsedLine {
        is_aborted: is_aborted(&fields)?,
        ..fields_of(&fields).map_err(CommandFailure::failed)?
    })
}

/// Fails for a record that may be either committed or aborted.
fn is_aborted(fields: &Fields<'_>) -> Result<bool> {
    match read(fields.get(TRANSACTION_OUTCOME), TRANSACTION_OUTCOME) {
        Ok(Field::Null) => Ok(false),
        Ok(Field::Text(outcome)) if outcome == ABORTED => Ok(true),
        _ => Err(CommandFailure::failed(format!(
            "the record was not known to be committed when it was exported ({TRANSACTION_OUTCOME})"
        ))
        .hint("export only committed records, with kcli consume --isolation-level read_committed")
        .hint(format!(
            "to import the rest of this export: jq -c 'select(.{TRANSACTION_OUTCOME} == null)' FILE | \
             kcli produce TOPIC --json-lines"
        ))),
    }
}

fn no_json(line: &[u8], error: &serde_json::Error) -> CommandFailure {
    let failure = CommandFailure::failed(format!("invalid JSON: {error}"));
    // The line may be the beginning of a list, or of an object that spans several lines.
    let is_begun = error.is_eof() && matches!(line.trim_ascii_start().first(), Some(b'[' | b'{'));
    failure.hint_if(is_begun.then(|| {
        "each record must be on one line, as -o jsonl writes it; `jq -c '.[]'` converts an array \
         to lines"
            .to_owned()
    }))
}

fn check_names(fields: &Fields<'_>) -> Result {
    let has_value = fields.get("value").is_some();
    let failure = match slip(fields, &FIELDS) {
        Some((name, meant)) => CommandFailure::failed(format!("unknown field {name:?}"))
            .hint(format!("did you mean {meant}?")),
        None if has_value => return Ok(()),
        None if fields.get("payload").is_some() => {
            let message = "no field \"value\", but \"payload\", as kcat writes it";
            return Err(CommandFailure::failed(message).hint(OF_KCAT));
        }
        None => {
            let is_ours = fields.names().all(|name| FIELDS.contains(&name));
            let delete = "a tombstone is written as \"value\":null";
            CommandFailure::failed("no field \"value\"").hint_if(is_ours.then(|| delete.to_owned()))
        }
    };
    Err(match has_value {
        true => failure,
        false => failure.hint(AS_IT_IS),
    })
}

/// Refuses a record of which the line has only a part.
fn check_whole(fields: &Fields<'_>) -> Result {
    let list = fields.get("headers").map(RawValue::get);
    let list = list.and_then(|text| serde_json::from_str::<Vec<Fields<'_>>>(text).ok());
    let of_header = || list.iter().flatten().find_map(incompleteness);
    let reason = incompleteness(fields).or_else(|| Some(format!("headers: {}", of_header()?)));
    reason.map_or(Ok(()), |reason| {
        Err(CommandFailure::failed(reason).hint(EXPORT_WHOLE))
    })
}

fn incompleteness(fields: &Fields<'_>) -> Option<String> {
    let is_set = |flag| {
        fields
            .get(flag)
            .is_some_and(|value| !matches!(value.get(), "false" | "null"))
    };
    let (flag, meaning) = INCOMPLETE.into_iter().find(|(flag, _)| is_set(*flag))?;
    Some(format!("{meaning} ({flag})"))
}

/// A field whose name looks like a mistyped known one, and the known name.
fn slip<'a>(fields: &'a Fields<'_>, known: &[&'static str]) -> Option<(&'a str, &'static str)> {
    let mut names = fields.names();
    names.find_map(|name| Some((name, mistyped(name, known)?)))
}

/// The value of a field.
enum Field<'a> {
    /// The field is missing or null.
    Null,
    Text(String),
    /// The text of any other JSON value.
    Other(&'a str),
}

fn read<'a>(raw: Option<&'a RawValue>, what: &str) -> Result<Field<'a>, String> {
    match raw.map(RawValue::get) {
        None | Some("null") => Ok(Field::Null),
        Some(text) if text.starts_with('"') => match serde_json::from_str(text) {
            Ok(text) => Ok(Field::Text(text)),
            Err(error) => Err(format!("{what}: {error}")),
        },
        Some(other) => Ok(Field::Other(other)),
    }
}

fn number<T: FromStr>(raw: Option<&RawValue>, error: &str) -> Result<Option<T>, String> {
    match read(raw, error)? {
        Field::Null => Ok(None),
        Field::Text(_) => Err(error.to_owned()),
        Field::Other(text) => match text.parse() {
            Ok(number) => Ok(Some(number)),
            Err(_) => Err(error.to_owned()),
        },
    }
}

fn fields_of(fields: &Fields<'_>) -> Result<ParsedLine, String> {
    let timestamp_ms = number(
        fields.get("timestamp"),
        "timestamp: expected a number of milliseconds",
    )?;
    let is_json = |name: &str| matches!(read(fields.get(name), name), Ok(Field::Text(encoding)) if encoding == JSON);
    Ok(ParsedLine {
        key: bytes(fields.get("key"), fields.get("keyEncoding"), "key")?,
        value: bytes(fields.get("value"), fields.get("valueEncoding"), "value")?,
        headers: headers(fields.get("headers"))?,
        partition: number(
            fields.get("partition"),
            "partition: expected a partition number",
        )?,
        timestamp_ms: timestamp_ms.filter(|ms| *ms >= 0),
        is_key_decoded: is_json("keyEncoding"),
        is_value_decoded: is_json("valueEncoding"),
        is_aborted: false,
    })
}

/// JSON without whitespace between tokens, and with as few escapes as possible. Numbers keep their text: for a
/// consumer that reads decimals, `19.90` is not `19.9`.
fn compact(json: &str) -> Result<String, serde_json::Error> {
    let (mut out, mut rest) = (String::with_capacity(json.len()), json);
    while let Some(first) = rest.chars().next() {
        if first == '"' {
            let mut strings = serde_json::Deserializer::from_str(rest).into_iter::<String>();
            let text = strings.next().transpose()?.unwrap_or_default();
            out.push_str(&serde_json::to_string(&text)?);
            rest = &rest[strings.byte_offset()..];
            continue;
        }
        if !first.is_ascii_whitespace() {
            out.push(first);
        }
        rest = &rest[first.len_utf8()..];
    }
    Ok(out)
}

/// The bytes of a field: the content of a string, or the compact text of other JSON.
fn bytes(
    value: Option<&RawValue>,
    encoding: Option<&RawValue>,
    what: &str,
) -> Result<Option<Bytes>, String> {
    let unknown =
        |encoding: &str| format!("{what}: unknown encoding {encoding}; expected {BASE64:?}");
    let mut field = read(value, what)?;
    let is_base64 = match read(encoding, what)? {
        Field::Null => false,
        Field::Text(name) if name == JSON => {
            if let (Field::Text(_), Some(quoted)) = (&field, value) {
                field = Field::Other(quoted.get());
            }
            false
        }
        Field::Text(name) if name == BASE64 => true,
        Field::Text(name) if PLAIN_TEXT.iter().any(|t| t.eq_ignore_ascii_case(&name)) => false,
        Field::Text(name) => return Err(unknown(&format!("{name:?}"))),
        Field::Other(other) => return Err(unknown(other)),
    };
    match field {
        Field::Null => Ok(None),
        Field::Text(text) if is_base64 => match from_base64(&text) {
            Some(bytes) => Ok(Some(bytes.into())),
            None => Err(format!("{what}: invalid base64")),
        },
        Field::Text(text) => Ok(Some(Bytes::from(text))),
        Field::Other(json) => match compact(json) {
            Ok(text) => Ok(Some(Bytes::from(text))),
            Err(error) => Err(format!("{what}: {error}")),
        },
    }
}

/// Headers as a list of `{"key","value"}`, or as an object with names and values.
fn headers(value: Option<&RawValue>) -> Result<Vec<RecordHeader>, String> {
    let Some(text) = value.map(RawValue::get).filter(|text| *text != "null") else {
        return Ok(Vec::new());
    };
    if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(text) {
        return items.into_iter().map(header).collect();
    }
    let fields: Fields<'_> = serde_json::from_str(text)
        .map_err(|_error| "headers: expected an array or an object".to_owned())?;
    let fields = fields.0.into_iter().map(|(name, value)| {
        let value = bytes(Some(value), None, &name)?;
        Ok(RecordHeader::new(name.as_str(), value))
    });
    fields.collect()
}

fn header(item: &RawValue) -> Result<RecordHeader, String> {
    let fields: Fields<'_> =
        serde_json::from_str(item.get()).map_err(|_error| "headers: an entry has no key")?;
    if let Some((name, meant)) = slip(&fields, &HEADER_FIELDS) {
        return Err(format!(
            "headers: unknown field {name:?}, did you mean {meant}?"
        ));
    }
    let Field::Text(name) = read(fields.get("key"), "headers")? else {
        return Err("headers: an entry has no key".to_owned());
    };
    // A header may have no value, but a field with another name was probably meant to be its value.
    if fields.get("value").is_none()
        && let Some(name) = fields.names().find(|name| !HEADER_FIELDS.contains(name))
    {
        return Err(format!("headers: unknown field {name:?}, and no value"));
    }
    let value = bytes(fields.get("value"), fields.get("valueEncoding"), "header")?;
    Ok(RecordHeader::new(name.as_str(), value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_parts_of_a_record_can_be_written() {
        let line = r#"{"key":"k","value":{"a":1},"headers":[{"key":"h","value":"AA==",
            "valueEncoding":"base64"}],"partition":3,"timestamp":5,"offset":9,"topic":"x"}"#;
        let parsed = parse(line.as_bytes()).expect("parses");
        assert_eq!(parsed.key, Some("k".into()));
        assert_eq!(parsed.value, Some(r#"{"a":1}"#.into()));
        assert_eq!(
            parsed.headers,
            [RecordHeader::new("h", Some(Bytes::from_static(&[0])))]
        );
        assert_eq!((parsed.partition, parsed.timestamp_ms), (Some(3), Some(5)));
    }

    #[test]
    fn a_value_that_is_json_keeps_its_numbers_and_no_blank() {
        let value = r#"{"id": 12345678901234567890123, "a":1.10,"d":1e2,"n":"\u00e1"}"#;
        let line = format!(
            r#"{{"key":0.12345678901234567890,"value":{value},"headers":{{"b":1.0,"a":[1.50]}}}}"#
        );
        let parsed = parse(line.as_bytes()).expect("parses");
        let short = r#"{"id":12345678901234567890123,"a":1.10,"d":1e2,"n":"á"}"#;
        assert_eq!(parsed.value, Some(short.into()));
        assert_eq!(parsed.key, Some("0.12345678901234567890".into()));
        let expected = [
            RecordHeader::new("b", Some("1.0".into())),
            RecordHeader::new("a", Some("[1.50]".into())),
        ];
        assert_eq!(parsed.headers, expected);
    }

    #[test]
    fn a_key_is_the_same_however_it_was_written() {
        let python = parse(br#"{"key": {"id": 7, "a b": ["x, y", "\u00e1"]}, "value": null}"#);
        let short = parse(r#"{"key":{"id":7,"a b":["x, y","á"]},"value":null}"#.as_bytes());
        assert_eq!(python.expect("parses"), short.expect("parses"));
    }

    #[test]
    fn what_cannot_be_read_does_not_become_null() {
        let parsed = parse(br#"{"value":1e999}"#).expect("a number, if a large one");
        assert_eq!(parsed.value, Some("1e999".into()));
        let refused = parse(br#"{"value":"\ud800"}"#).expect_err("half a character");
        assert!(refused.message.starts_with("value: "), "{refused}");
    }

    #[test]
    fn null_is_null_and_a_missing_value_a_mistake() {
        let parsed = parse(br#"{"value":null,"timestamp":-1}"#).expect("parses");
        assert_eq!(parsed, ParsedLine::default());
        let refused = parse(br#"{"key":"a"}"#).expect_err("no value");
        assert!(refused.message.contains("no field \"value\""), "{refused}");
        assert!(refused.hints[0].contains("null"), "{refused:?}");
    }

    #[test]
    fn an_event_of_ones_own_is_not_taken_for_an_empty_one() {
        for line in [
            r#"{"id":1,"nombre":"Ana"}"#,
            r#"{"key":"pan","price":2}"#,
            r#"["a"]"#,
            "17",
        ] {
            let refused = parse(line.as_bytes()).expect_err(line);
            let hints = refused.hints.join("\n");
            assert!(hints.contains("omit --json-lines"), "{line}: {hints}");
        }
        let refused = parse(br#"{"key":"pan","Value":"1,35"}"#).expect_err("a capital letter");
        assert_eq!(refused.message, "unknown field \"Value\"");
        assert_eq!(refused.hints[0], "did you mean value?");
        let refused = parse(br#"{"key":null,"payload":"x","tstype":"create","ts":1}"#);
        let refused = refused.expect_err("kcat's");
        assert!(refused.hints[0].contains("value: .payload"), "{refused:?}");
        let refused = parse(br#"{"value":"x","topics":"t"}"#).expect_err("unknown");
        assert_eq!(refused.hints, ["did you mean topic?"]);
    }

    #[test]
    fn fields_of_others_are_ignored_beside_a_value_and_mistyped_ones_refused() {
        let ours = parse(br#"{"key":"a","value":"b","headers":[{"key":"h","value":"x"}]}"#);
        let ours = ours.expect("parses");
        let more = br#"{"key":"a","value":"b","source":"x","id":7,"_ts":1,
            "headers":[{"key":"h","value":"x","type":"string"}]}"#;
        assert_eq!(parse(more).expect("parses"), ours);
        for (line, hint) in [
            (r#"{"Key":"a","value":"b"}"#, "did you mean key?"),
            (r#"{"value":"b","vlaue":"c"}"#, "did you mean value?"),
            (r#"{"value":"b","header":{}}"#, "did you mean headers?"),
            (
                r#"{"value":"b","value_encoding":"base64"}"#,
                "did you mean valueEncoding?",
            ),
        ] {
            let refused = parse(line.as_bytes()).expect_err(line);
            assert_eq!(refused.hints, [hint], "{line}");
        }
        let header = br#"{"value":"b","headers":[{"key":"h","value":"x","Value":"y"}]}"#;
        let refused = parse(header).expect_err("a capital letter");
        assert!(refused.message.contains("did you mean value"), "{refused}");
    }

    #[test]
    fn an_encoding_may_be_plain_text_by_any_of_its_names() {
        for name in ["utf-8", "UTF-8", "utf8", "Text"] {
            let line = format!(
                r#"{{"key":"a","keyEncoding":"{name}","value":"b","valueEncoding":"{name}"}}"#
            );
            let parsed = parse(line.as_bytes()).expect("parses");
            assert_eq!(
                (parsed.key, parsed.value),
                (Some("a".into()), Some("b".into()))
            );
        }
    }

    #[test]
    fn headers_may_be_an_object() {
        let parsed = parse(br#"{"value":"","headers":{"a":"1","b":null}}"#).expect("parses");
        let expected = [
            RecordHeader::new("a", Some("1".into())),
            RecordHeader::new("b", None),
        ];
        assert_eq!(parsed.headers, expected);
    }

    #[test]
    fn nonsense_is_named() {
        for (line, part) in [
            ("nope", "invalid JSON"),
            ("[]", "not a JSON object"),
            (r#"{"value":1,"partition":"x"}"#, "partition"),
            (r#"{"value":1,"partition":2147483648}"#, "partition"),
            (r#"{"value":"!","valueEncoding":"base64"}"#, "base64"),
            (
                r#"{"value":"ff","valueEncoding":"hex"}"#,
                "encoding \"hex\"",
            ),
            (r#"{"value":1,"headers":[{}]}"#, "has no key"),
            (
                r#"{"value":1,"headers":[{"key":"a","val":"b"}]}"#,
                "unknown field \"val\"",
            ),
        ] {
            let refused = parse(line.as_bytes()).expect_err(line);
            assert!(refused.message.contains(part), "{refused}");
        }
        for line in ["[", "{", r#"[{"value":1},"#] {
            let refused = parse(line.as_bytes()).expect_err(line);
            assert!(refused.hints[0].contains("one line"), "{refused:?}");
        }
    }
}
