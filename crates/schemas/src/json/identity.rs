//! Equality of JSON values, for `enum`, `const` and `uniqueItems`.

use std::fmt::Write as _;

use serde_json::{Number, Value};

use crate::json_document::{JsonDocument, JsonValue};
use crate::{Error, Result};

/// Beyond every 64-bit integer.
const INTEGER_LIMIT: f64 = 2e19;

/// Returns the identity of a value in a schema. That of an integer is its digits.
pub(super) fn identity(value: &Value) -> String {
    let (text, mut identity) = (value.to_string(), String::new());
    let written = JsonDocument::parse(&text)
        .and_then(|document| push_identity(document.root(), &mut identity));
    written.map_or(text, |()| identity)
}

/// Appends a text that is the same for values that JSON Schema calls equal, such as 1 and 1.0.
pub(super) fn push_identity(value: JsonValue<'_>, out: &mut String) -> Result<()> {
    match value {
        JsonValue::Null => out.push_str("null"),
        JsonValue::Bool(value) => out.push_str(if value { "true" } else { "false" }),
        JsonValue::Number(text) => {
            let number = parse_number(text)?;
            let written = match number.as_f64().filter(|_| number.is_f64()) {
                None => write!(out, "{number}"),
                // Adding zero turns -0 into 0.
                Some(double) if double.fract() == 0.0 && double.abs() < INTEGER_LIMIT => {
                    write!(out, "{:.0}", double + 0.0)
                }
                Some(double) => write!(out, "{double:e}"),
            };
            written.map_err(Error::invalid)?;
        }
        JsonValue::String(text) => {
            write!(out, "\"{}:{text}", text.len()).map_err(Error::invalid)?;
        }
        JsonValue::Array(array) => {
            out.push('[');
            for item in array.items() {
                push_identity(item, out)?;
                out.push(',');
            }
            out.push(']');
        }
        JsonValue::Object(object) => {
            out.push('{');
            for (name, value) in object.sorted_members() {
                push_identity(JsonValue::String(name), out)?;
                push_identity(value, out)?;
                out.push(',');
            }
            out.push('}');
        }
    }
    Ok(())
}

/// Reads a number of a record like those of its schema: a 64-bit integer exactly, and any other as a double.
pub(super) fn parse_number(text: &str) -> Result<Number> {
    text.parse()
        .map_err(|_large| Error::invalid("a number is out of the range of a double"))
}
