//! Reads and writes JSON as text, without a tree, so that numbers keep their digits and memory stays proportional to the
//! input.

use std::iter::from_fn;

use serde::Deserialize;
use serde_json::value::RawValue;

/// The items of an array, or the keys and values of an object in turn. `None` unless the text begins with `opening`.
#[must_use]
pub fn parts(json: &RawValue, opening: char) -> Option<impl Iterator<Item = &RawValue>> {
    let mut rest = json.get().strip_prefix(opening)?;
    Some(from_fn(move || {
        // A `RawValue` is valid JSON, so the separators need no check.
        rest = rest.trim_start_matches([',', ':', ' ', '\t', '\r', '\n']);
        let part = first_value(rest)?;
        rest = &rest[part.get().len()..];
        Some(part)
    }))
}

/// The JSON value with which a text begins.
pub(super) fn first_value(text: &str) -> Option<&RawValue> {
    Deserialize::deserialize(&mut serde_json::Deserializer::from_str(text)).ok()
}

/// Appends a value without white space and needless escapes, as Jackson writes it, so that equal keys reach the same
/// partition however a client formats them. Numbers are copied digit by digit.
pub fn write_compact(json: &RawValue, out: &mut Vec<u8>) {
    let mut rest = json.get();
    loop {
        let (plain, quoted) = rest.split_at(rest.find('"').unwrap_or(rest.len()));
        out.extend(plain.bytes().filter(|byte| !byte.is_ascii_whitespace()));
        let Some(string) = first_value(quoted).map(RawValue::get) else {
            return;
        };
        // A string with an unpaired surrogate cannot be decoded, and keeps its escapes.
        let rewritten = string.contains('\\').then(|| {
            serde_json::from_str::<String>(string).and_then(|text| serde_json::to_string(&text))
        });
        let rewritten = rewritten.and_then(Result::ok);
        out.extend_from_slice(rewritten.as_deref().unwrap_or(string).as_bytes());
        rest = &quoted[string.len()..];
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compact_json_keeps_the_digits_of_numbers_and_the_content_of_strings() {
        let json = r#"{ "a b" : [ 19.90, -0, 1E400, 123456789012345678901234567890 ],
            "caf\u00e9\/": "\" \\", "": "\ud800 " }"#;
        let mut out = Vec::new();
        write_compact(serde_json::from_str(json).unwrap(), &mut out);
        assert_eq!(
            String::from_utf8(out).unwrap(),
            r#"{"a b":[19.90,-0,1E400,123456789012345678901234567890],"café/":"\" \\","":"\ud800 "}"#
        );
    }
}
