//! A schema in a file, with its type and its references.

use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use schemas::json_text::without_comments;
use serde_json::{Value, json};

use crate::failure::{CommandFailure, Result};
use crate::text_file::{self, NonUnicodePolicy};

/// The largest schema in UTF-16.
const FILE_BYTES_MAX: u64 = 2_000_000;
const LATIN_1_NAMES: [&str; 5] = [
    "iso-8859-1",
    "iso_8859-1",
    "latin1",
    "windows-1252",
    "cp1252",
];

/// A subject, and a schema for it.
#[derive(Debug, Args)]
pub(crate) struct SchemaFile {
    /// The subject. The subject for a topic's record values is TOPIC-value
    pub(super) subject: String,
    /// The schema file, or - for standard input
    file: PathBuf,
    /// The schema type, if it cannot be detected from the file
    #[arg(long, value_name = "TYPE", ignore_case = true)]
    r#type: Option<Type>,
    /// A schema reference: the name used in the schema, and the subject and version (by default the latest) that it
    /// refers to; may be repeated
    #[arg(long = "reference", value_name = "NAME=SUBJECT[@VERSION]", value_parser = reference)]
    references: Vec<Value>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Type {
    Avro,
    Json,
    Protobuf,
    Xml,
}

impl SchemaFile {
    /// The body of a request with this schema.
    pub(super) fn body(&self) -> Result<Value> {
        let text = read(&self.file).map_err(|reason| {
            CommandFailure::usage(format!("{}: {reason}", self.file.display()))
        })?;
        let kind = self.r#type.unwrap_or_else(|| guess(&self.file, &text));
        Ok(
            json!({ "schemaType": format!("{kind:?}").to_uppercase(), "schema": text, "references": self.references }),
        )
    }
}

fn read(path: &Path) -> Result<String, String> {
    let mut bytes = Vec::new();
    let read = match path == Path::new("-") {
        true => std::io::stdin()
            .take(FILE_BYTES_MAX)
            .read_to_end(&mut bytes),
        false => {
            text_file::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes))
        }
    };
    if read.map_err(|error| error.to_string())? as u64 == FILE_BYTES_MAX {
        return Err("a schema must be smaller than 1,000,000 bytes".to_owned());
    }
    let text = decode(&bytes)?;
    // The registry would take an empty schema for the latest one.
    Some(text)
        .filter(|it| !it.trim().is_empty())
        .ok_or_else(|| "the schema is empty".to_owned())
}

/// An XML file that declares Latin-1 is converted, and then declares UTF-8.
fn decode(bytes: &[u8]) -> Result<String, String> {
    let unicode = text_file::decode(bytes, NonUnicodePolicy::Refuse);
    // Windows-1252 differs from Latin-1 only in these bytes.
    if unicode.is_ok() || bytes.iter().any(|byte| (0x80..0xa0).contains(byte)) {
        return unicode;
    }
    let text = text_file::decode(bytes, NonUnicodePolicy::ReadAsLatin1)?;
    let declaration = text.split_once("?>").map(|(declaration, _)| declaration);
    let declaration = declaration.filter(|declaration| declaration.starts_with("<?xml"));
    let encoding = declaration.and_then(|declaration| {
        let (_, rest) = declaration.split_once("encoding")?;
        rest.split(['"', '\'']).nth(1)
    });
    match encoding.filter(|name| LATIN_1_NAMES.contains(&name.to_ascii_lowercase().as_str())) {
        Some(name) => Ok(text.replacen(name, "UTF-8", 1)),
        None => unicode,
    }
}

/// By the file's ending, else by its text. Files of Avro and of JSON Schema may both end with `.json`.
fn guess(path: &Path, text: &str) -> Type {
    let ending = path.extension().unwrap_or_default().to_ascii_lowercase();
    let text = without_comments(text);
    let json = serde_json::from_str::<Value>(&text).unwrap_or_default();
    let is_avro = !json.is_object()
        || ["record", "enum", "fixed", "map"]
            .iter()
            .any(|it| json["type"] == *it);
    match (ending.to_str(), text.trim_start().chars().next()) {
        (Some("avsc"), _) => Type::Avro,
        (Some("proto"), _) => Type::Protobuf,
        (Some("xsd"), _) | (_, Some('<')) => Type::Xml,
        (_, Some('{' | '[' | '"')) if is_avro => Type::Avro,
        (_, Some('{')) => Type::Json,
        _ => Type::Protobuf,
    }
}

fn reference(text: &str) -> Result<Value, String> {
    let (name, rest) = text
        .rsplit_once('=')
        .ok_or("expected NAME=SUBJECT or NAME=SUBJECT@VERSION")?;
    let numbered = rest
        .rsplit_once('@')
        .and_then(|(subject, number)| Some((subject, number.parse::<i32>().ok()?)));
    let (subject, version) = numbered.unwrap_or((rest, -1));
    Ok(json!({ "name": name, "subject": subject, "version": version }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_xml_file_is_read_in_the_encoding_that_it_declares() {
        let text = decode(b"<?xml version='1.0' encoding='ISO-8859-1'?><a>\xf1</a>");
        assert_eq!(
            text.unwrap(),
            "<?xml version='1.0' encoding='UTF-8'?><a>ñ</a>"
        );
        for refused in [
            &b"<?xml version='1.0' encoding='ISO-8859-2'?><a>\xf1</a>"[..],
            b"<a>\xf1</a>",
        ] {
            assert!(
                decode(refused)
                    .unwrap_err()
                    .contains("save the file as UTF-8")
            );
        }
    }

    #[test]
    fn the_type_is_told_from_the_ending_or_the_text() {
        for (name, text, expected) in [
            ("a.AVSC", r#"{"type":"string"}"#, Type::Avro),
            ("a.json", r#"{"type":"record"}"#, Type::Avro),
            ("a.json", r#"{"type":"object"}"#, Type::Json),
            ("a.json", "// A comment.\n{\"type\":\"object\"}", Type::Json),
            ("-", "/* A licence. */ {\"type\":\"record\"}", Type::Avro),
            ("-", "\n<xs:schema/>", Type::Xml),
            (
                "a.txt",
                "// A comment.\nsyntax = \"proto3\";",
                Type::Protobuf,
            ),
        ] {
            assert_eq!(guess(Path::new(name), text), expected, "{name}: {text}");
        }
    }
}
