//! Splits a line into the parts of a record.

use bytes::Bytes;
use client::producer::RecordHeader;

use super::json_line;
use crate::failure::{CommandFailure, Result};

/// The format of a line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum LineFormat {
    /// Text, with headers and a key in front if there are separators for them.
    Text {
        headers: Option<HeadersFormat>,
        key_separator: Option<Vec<u8>>,
        /// Whether a line without the key's separator is a mistake. Otherwise it is a value.
        needs_key: bool,
        null_marker: Option<Vec<u8>>,
        empty_is_null: bool,
    },
    /// A JSON object.
    Json,
}

/// How headers stand in front of a line: `name:value,name:value` and a tab, if it is as Kafka's tool has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct HeadersFormat {
    /// What stands between the headers and the rest.
    pub(super) delimiter: Vec<u8>,
    /// What stands between two headers.
    pub(super) separator: Vec<u8>,
    /// What stands between a header's name and its value.
    pub(super) key_separator: Vec<u8>,
}

/// The parts of a record that a line contains.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ParsedLine {
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
    pub(crate) headers: Vec<RecordHeader>,
    pub(crate) partition: Option<i32>,
    pub(crate) timestamp_ms: Option<i64>,
    /// Whether the key is JSON from `consume --decode schemas`, and not the bytes that were stored.
    pub(crate) is_key_decoded: bool,
    /// The same for the value.
    pub(crate) is_value_decoded: bool,
    /// Whether the export has marked the record as one of an aborted transaction.
    pub(crate) is_aborted: bool,
}

impl LineFormat {
    /// Parses a line without its delimiter. Blank lines are skipped if lines are objects or have keys.
    pub(super) fn parse(&self, line: Bytes) -> Result<Option<ParsedLine>> {
        let is_blank = line.trim_ascii().is_empty();
        let Self::Text {
            headers,
            key_separator,
            needs_key,
            null_marker,
            empty_is_null,
        } = self
        else {
            return match is_blank {
                true => Ok(None),
                false => json_line::parse(&line).map(Some),
            };
        };
        let nullable = |part: Bytes| {
            let is_null = (*empty_is_null && part.is_empty())
                || null_marker
                    .as_deref()
                    .is_some_and(|marker| *marker == *part);
            (!is_null).then_some(part)
        };
        let missing = |what: &str, separator: &[u8]| {
            let shown = String::from_utf8_lossy(separator);
            CommandFailure::failed(format!("no {what} separator {shown:?} in the line"))
        };
        let mut parsed = ParsedLine::default();
        let mut rest = line;
        if let Some(format) = headers {
            match split(&rest, &format.delimiter) {
                Some((front, behind)) => {
                    parsed.headers = format.parse(&front, nullable)?;
                    rest = behind;
                }
                None if !needs_key => {}
                None if is_blank => return Ok(None),
                None => return Err(missing("headers", &format.delimiter)),
            }
        }
        if let Some(separator) = key_separator {
            match split(&rest, separator) {
                Some((key, value)) => {
                    parsed.key = nullable(key);
                    rest = value;
                }
                None if !needs_key => {}
                None if is_blank => return Ok(None),
                None => return Err(missing("key", separator)),
            }
        }
        parsed.value = nullable(rest);
        Ok(Some(parsed))
    }
}

impl HeadersFormat {
    fn parse(
        &self,
        headers: &Bytes,
        nullable: impl Fn(Bytes) -> Option<Bytes>,
    ) -> Result<Vec<RecordHeader>> {
        let mut rest = Some(headers.clone()).filter(|headers| !headers.is_empty());
        let mut parsed = Vec::new();
        while let Some(text) = rest {
            let (header, behind) = match split(&text, &self.separator) {
                Some((header, behind)) => (header, Some(behind)),
                None => (text, None),
            };
            let Some((name, value)) = split(&header, &self.key_separator) else {
                let (shown, between) = (
                    String::from_utf8_lossy(&header),
                    String::from_utf8_lossy(&self.key_separator),
                );
                return Err(CommandFailure::failed(format!(
                    "no {between:?} between name and value of the header {shown:?}"
                )));
            };
            let name = std::str::from_utf8(&name);
            let name =
                name.map_err(|_e| CommandFailure::failed("a header name is not valid UTF-8"))?;
            parsed.push(RecordHeader::new(name, nullable(value)));
            rest = behind;
        }
        Ok(parsed)
    }
}

/// What stands before and behind the first separator.
fn split(text: &Bytes, separator: &[u8]) -> Option<(Bytes, Bytes)> {
    let at = find(text, separator)?;
    Some((text.slice(..at), text.slice(at + separator.len()..)))
}

/// The position of `needle`, which must not be empty.
pub(super) fn find(haystack: &[u8], needle: &[u8]) -> Option<usize> {
    match needle {
        [byte] => haystack.iter().position(|b| b == byte),
        _ => haystack
            .windows(needle.len())
            .position(|window| window == needle),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(separator: Option<&str>) -> LineFormat {
        LineFormat::Text {
            headers: None,
            key_separator: separator.map(|s| s.as_bytes().to_vec()),
            needs_key: true,
            null_marker: Some(b"NULL".to_vec()),
            empty_is_null: false,
        }
    }

    fn parts(format: &LineFormat, line: &'static str) -> (Option<Bytes>, Option<Bytes>) {
        let parsed = format.parse(Bytes::from_static(line.as_bytes()));
        let parsed = parsed.expect("parses").expect("an event");
        (parsed.key, parsed.value)
    }

    #[test]
    fn the_first_separator_divides_key_and_value() {
        let format = text(Some(":"));
        assert_eq!(
            parts(&format, "k:a:b"),
            (Some("k".into()), Some("a:b".into()))
        );
        assert_eq!(parts(&format, ":v"), (Some("".into()), Some("v".into())));
        assert_eq!(parts(&format, "k:NULL"), (Some("k".into()), None));
        assert!(format.parse(Bytes::from_static(b"no key")).is_err());
        assert_eq!(
            parts(&text(Some("=>")), "a=>b"),
            (Some("a".into()), Some("b".into()))
        );
    }

    #[test]
    fn a_blank_line_is_an_event_only_where_a_line_is_a_value() {
        for format in [text(Some(":")), LineFormat::Json] {
            for blank in ["", " ", "\t\r"] {
                let parsed = format.parse(Bytes::from_static(blank.as_bytes()));
                assert_eq!(parsed.expect("nothing wrong"), None, "{format:?}");
            }
        }
        assert_eq!(
            parts(&text(Some("\t")), "\t"),
            (Some("".into()), Some("".into()))
        );
    }

    #[test]
    fn headers_stand_in_front_as_kafkas_tool_has_them() {
        let format = |needs_key| LineFormat::Text {
            headers: Some(HeadersFormat {
                delimiter: b"\t".to_vec(),
                separator: b",".to_vec(),
                key_separator: b":".to_vec(),
            }),
            key_separator: Some(b"\t".to_vec()),
            needs_key,
            null_marker: Some(b"NULL".to_vec()),
            empty_is_null: false,
        };
        let parsed = format(true).parse(Bytes::from_static(b"a:1,b:x:y,c:NULL\tkey\tvalue"));
        let parsed = parsed.expect("parses").expect("an event");
        let header = |name: &str, value: Option<&'static str>| {
            RecordHeader::new(name, value.map(Bytes::from))
        };
        assert_eq!(
            parsed.headers,
            [
                header("a", Some("1")),
                header("b", Some("x:y")),
                header("c", None)
            ]
        );
        assert_eq!(
            (parsed.key, parsed.value),
            (Some("key".into()), Some("value".into()))
        );
        for wrong in ["value", "a:1\tvalue", "a\tkey\tvalue"] {
            assert!(format(true).parse(Bytes::from(wrong)).is_err(), "{wrong}");
        }
        assert_eq!(parts(&format(false), "value"), (None, Some("value".into())));
    }

    #[test]
    fn an_empty_line_is_an_empty_event_unless_it_shall_be_null() {
        assert_eq!(parts(&text(None), ""), (None, Some("".into())));
        let null = LineFormat::Text {
            headers: None,
            key_separator: Some(b":".to_vec()),
            needs_key: true,
            null_marker: None,
            empty_is_null: true,
        };
        assert_eq!(parts(&null, "k:"), (Some("k".into()), None));
        assert_eq!(parts(&null, ":"), (None, None));
    }
}
