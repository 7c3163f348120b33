//! A schema of any format.

use serde_json::Value;

use crate::dependency::Dependency;
use crate::findings::Findings;
use crate::wire::Payload;
use crate::{Budget, Error, Incompatibility, Result, avro, json, protobuf, xml};

/// JSON, XML and all that is decoded become trees in memory, which may be 50 times as large as the record.
const TREE_BYTES_MAX: usize = 8 << 20;

/// The language of a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Apache Avro.
    Avro,
    /// JSON Schema, drafts 4 to 2020-12.
    Json,
    /// Protocol Buffers, proto2 and proto3.
    Protobuf,
    /// XML Schema 1.0.
    Xml,
}

impl Format {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Avro, Self::Json, Self::Protobuf, Self::Xml];

    /// The registry's `schemaType`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Json => "JSON",
            Self::Protobuf => "PROTOBUF",
            Self::Xml => "XML",
        }
    }

    /// The format of that name, in any case.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|format| format.name().eq_ignore_ascii_case(name))
    }
}

/// A valid schema with all that it refers to.
#[derive(Debug)]
pub struct Schema {
    parsed: Parsed,
    text_bytes: usize,
}

#[derive(Debug)]
enum Parsed {
    Avro(avro::Schema),
    Json(json::Schema),
    Protobuf(protobuf::Schema),
    Xml(xml::Schema),
}

impl Schema {
    /// Parses a text. Each dependency comes after those that it refers to. Protobuf may also be a file descriptor in
    /// Base64, as clients other than Java's send it.
    ///
    /// # Errors
    /// The text or a dependency is no schema, or refers to something that is not given.
    pub fn parse(format: Format, text: &str, dependencies: &[Dependency]) -> Result<Self> {
        // Editors on Windows begin a file with a byte order mark.
        let text = text.trim_start_matches('\u{feff}').trim();
        let parsed = match format {
            Format::Avro => Parsed::Avro(avro::parse(text, dependencies)?),
            Format::Json => Parsed::Json(json::parse(text, dependencies)?),
            Format::Protobuf => Parsed::Protobuf(protobuf::Schema::parse(text, dependencies)?),
            Format::Xml => Parsed::Xml(xml::parse(text, dependencies)?),
        };
        let text_bytes = text.len() + dependencies.iter().map(|it| it.text.len()).sum::<usize>();
        Ok(Self { parsed, text_bytes })
    }

    /// The language.
    #[must_use]
    pub const fn format(&self) -> Format {
        match self.parsed {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Json(_) => Format::Json,
            Parsed::Protobuf(_) => Format::Protobuf,
            Parsed::Xml(_) => Format::Xml,
        }
    }

    /// The text that a registry stores. Normalised, it is also the same for orders that mean nothing: of keys,
    /// attributes, imports and Protobuf's fields.
    #[must_use]
    pub fn canonical(&self, is_normalised: bool) -> String {
        match &self.parsed {
            Parsed::Avro(schema) => schema.canonical(is_normalised),
            Parsed::Json(schema) => schema.canonical(is_normalised),
            Parsed::Protobuf(schema) => schema.canonical(is_normalised),
            Parsed::Xml(schema) => schema.canonical(is_normalised),
        }
    }

    /// Protobuf's file descriptor in Base64; `None` for other formats.
    #[must_use]
    pub fn serialized(&self) -> Option<String> {
        match &self.parsed {
            Parsed::Protobuf(schema) => Some(schema.serialized()),
            _ => None,
        }
    }

    /// About how much memory it takes.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        let more = match &self.parsed {
            Parsed::Avro(_) => 0,
            Parsed::Json(schema) => schema.size_bytes(),
            // Its own copy of `descriptor.proto`, if it has options.
            Parsed::Protobuf(_) => 256 << 10,
            Parsed::Xml(schema) => schema.size_bytes,
        };
        more + 20 * self.text_bytes
    }

    /// Why a reader with this schema cannot read every record of a writer with that one. Empty if it can.
    ///
    /// # Errors
    /// [`Error::TooCostly`].
    pub fn cannot_read(&self, writer: &Self, budget: &mut Budget) -> Result<Vec<Incompatibility>> {
        let mut findings = Findings::new(budget);
        match (&self.parsed, &writer.parsed) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => {
                avro::compare(reader, writer, &mut findings)?;
            }
            (Parsed::Json(reader), Parsed::Json(writer)) => {
                json::compare(reader, writer, &mut findings)?;
            }
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => {
                protobuf::compare(&reader.file, &writer.file, &mut findings)?;
            }
            (Parsed::Xml(reader), Parsed::Xml(writer)) => {
                xml::compare(reader, writer, &mut findings)?;
            }
            _ => {
                let (own, other) = (self.format().name(), writer.format().name());
                let description = format_args!("{own} cannot read {other}");
                findings.add("SCHEMA_TYPE_CHANGED", description);
            }
        }
        Ok(findings.finish())
    }

    /// Checks that a payload is one record of this schema, and nothing more.
    ///
    /// # Errors
    /// Where it differs, or [`Error::TooCostly`].
    pub fn check(&self, payload: Payload<'_>, budget: &mut Budget) -> Result<()> {
        match &self.parsed {
            Parsed::Avro(schema) => avro::check(schema, payload.bytes, budget),
            Parsed::Json(schema) => json::check(schema, &json_tree(payload, budget)?, budget),
            Parsed::Protobuf(schema) => schema.check(payload, budget),
            Parsed::Xml(schema) => xml::check(schema, xml_text(payload, budget)?, budget),
        }
    }

    /// A payload as JSON: in Avro's or Protobuf's encoding for JSON, and XML as a string.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn decode(&self, payload: Payload<'_>, budget: &mut Budget) -> Result<Value> {
        match &self.parsed {
            Parsed::Avro(schema) => avro::decode(schema, for_tree(payload, budget)?.bytes, budget),
            Parsed::Json(_) => json_tree(payload, budget),
            Parsed::Protobuf(schema) => schema.decode(for_tree(payload, budget)?, budget),
            Parsed::Xml(_) => xml_text(payload, budget).map(Value::from),
        }
    }

    /// The reverse of [`Schema::decode`]: appends what follows the schema's id. For Protobuf it is the first message.
    ///
    /// # Errors
    /// The value does not match.
    pub fn encode(&self, value: &Value, out: &mut Vec<u8>, budget: &mut Budget) -> Result<()> {
        match &self.parsed {
            Parsed::Avro(schema) => avro::encode(schema, value, out, budget),
            Parsed::Json(schema) => {
                json::check(schema, value, budget)?;
                serde_json::to_writer(out, value).map_err(Error::invalid)
            }
            Parsed::Protobuf(schema) => schema.encode(value, out),
            Parsed::Xml(_) => {
                let text = value.as_str();
                let text = text.ok_or_else(|| Error::invalid("XML is given as a string"))?;
                self.check(Payload::from(text.as_bytes()), budget)?;
                out.extend(text.as_bytes());
                Ok(())
            }
        }
    }

    /// The name by which `RecordNameStrategy` finds the subject: the record's or message's full name, JSON Schema's
    /// title, or the first element of an XML schema.
    #[must_use]
    pub fn record_name(&self, payload: Payload<'_>) -> Option<String> {
        match &self.parsed {
            Parsed::Avro(schema) => Some(schema.name_of(schema.root).to_owned()),
            Parsed::Json(schema) => schema.title().map(str::to_owned),
            Parsed::Protobuf(schema) => schema.message_name(payload),
            Parsed::Xml(schema) => schema.root_name().map(str::to_owned),
        }
    }
}

/// Pays for making a tree of a payload.
fn for_tree<'p>(payload: Payload<'p>, budget: &mut Budget) -> Result<Payload<'p>> {
    if payload.bytes.len() > TREE_BYTES_MAX {
        let megabytes = TREE_BYTES_MAX >> 20;
        return Err(Error::invalid(format_args!(
            "it is larger than {megabytes} MiB"
        )));
    }
    budget.spend(payload.bytes.len() / 4 + 1)?;
    Ok(payload)
}

fn json_tree(payload: Payload<'_>, budget: &mut Budget) -> Result<Value> {
    let tree = serde_json::from_slice(for_tree(payload, budget)?.bytes);
    tree.map_err(|error| Error::invalid(format_args!("it is no JSON: {error}")))
}

fn xml_text<'p>(payload: Payload<'p>, budget: &mut Budget) -> Result<&'p str> {
    let text = str::from_utf8(for_tree(payload, budget)?.bytes);
    text.map_err(|error| Error::invalid(format_args!("it is no XML in UTF-8: {error}")))
}
