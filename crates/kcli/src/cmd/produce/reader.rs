//! The properties of Kafka's console producer that say how a line is read.

use super::args::unescaped;
use super::line::HeadersFormat;
use crate::failure::{CommandFailure, Result};

/// The properties that are known.
pub(crate) const KEYS: &[&str] = &[
    "parse.key",
    "key.separator",
    "parse.headers",
    "headers.delimiter",
    "headers.separator",
    "headers.key.separator",
    "null.marker",
    "ignore.error",
];

/// The properties, with Kafka's defaults.
#[derive(Debug)]
pub(super) struct LineReaderProperties {
    parses_key: bool,
    key_separator: String,
    parses_headers: bool,
    headers_delimiter: String,
    headers_separator: String,
    headers_key_separator: String,
    pub(super) null_marker: Option<String>,
    /// Whether a line without a key separator is a value without a key.
    pub(super) ignores_errors: bool,
}

impl Default for LineReaderProperties {
    fn default() -> Self {
        Self {
            parses_key: false,
            key_separator: "\t".to_owned(),
            parses_headers: false,
            headers_delimiter: "\t".to_owned(),
            headers_separator: ",".to_owned(),
            headers_key_separator: ":".to_owned(),
            null_marker: None,
            ignores_errors: false,
        }
    }
}

impl LineReaderProperties {
    pub(super) fn set(&mut self, key: &str, value: &str) -> Result {
        let is_true = value.trim().eq_ignore_ascii_case("true");
        let text = value.to_owned();
        match key {
            "parse.key" => self.parses_key = is_true,
            "key.separator" => self.key_separator = text,
            "parse.headers" => self.parses_headers = is_true,
            "headers.delimiter" => self.headers_delimiter = text,
            "headers.separator" => self.headers_separator = text,
            "headers.key.separator" => self.headers_key_separator = text,
            "null.marker" => self.null_marker = Some(text),
            "ignore.error" => self.ignores_errors = is_true,
            _ => {
                let message = format!("--reader-property {key}: not supported");
                return Err(
                    CommandFailure::usage(message).hint(format!("available: {}", KEYS.join(", ")))
                );
            }
        }
        Ok(())
    }

    /// What stands between key and value, if lines have keys.
    pub(super) fn key_separator(&self) -> Option<String> {
        self.parses_key.then(|| self.key_separator.clone())
    }

    /// How headers stand before key and value, if lines have headers.
    pub(super) fn headers(&self) -> Result<Option<HeadersFormat>> {
        if !self.parses_headers {
            return Ok(None);
        }
        let bytes = |name: &str, text: &str| match text {
            "" => Err(CommandFailure::usage(format!(
                "--reader-property {name}: the separator is empty"
            ))),
            _ => unescaped(text),
        };
        Ok(Some(HeadersFormat {
            delimiter: bytes("headers.delimiter", &self.headers_delimiter)?,
            separator: bytes("headers.separator", &self.headers_separator)?,
            key_separator: bytes("headers.key.separator", &self.headers_key_separator)?,
        }))
    }
}
