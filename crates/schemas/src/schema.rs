//! A schema of any format.

use serde_json::value::RawValue;

use crate::dependency::SchemaDependency;
use crate::findings::CompatibilityFindings;
use crate::pattern::PatternReport;
use crate::wire::SchemaPayload;
use crate::{Error, Incompatibility, Result, WorkBudget, avro, json, json_text, protobuf, xml};

/// The largest JSON or XML record that is checked, and the largest record of any format that is decoded.
const RECORD_BYTES_MAX: usize = 8 << 20;

/// The language of a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SchemaFormat {
    /// Apache Avro.
    Avro,
    /// JSON Schema, drafts 4 to 2020-12.
    Json,
    /// Protocol Buffers, proto2, proto3, and the editions 2023 and 2024.
    Protobuf,
    /// XML Schema 1.0.
    Xml,
}

impl SchemaFormat {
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
pub struct ParsedSchema {
    parsed: Parsed,
    text_bytes: usize,
}

#[derive(Debug)]
enum Parsed {
    Avro(avro::AvroSchema),
    Json(json::JsonSchema),
    Protobuf(protobuf::ProtobufSchema),
    Xml(xml::XmlSchema),
}

impl ParsedSchema {
    /// Parses a text. Each dependency comes after those that it refers to. Protobuf may also be a file descriptor in
    /// Base64, as clients other than Java's send it.
    ///
    /// # Errors
    /// The text or a dependency is no schema, or refers to something that is not given.
    pub fn parse(
        format: SchemaFormat,
        text: &str,
        dependencies: &[SchemaDependency],
    ) -> Result<Self> {
        // Editors on Windows begin a file with a byte order mark.
        let text = text.trim_start_matches('\u{feff}').trim();
        let parsed = match format {
            SchemaFormat::Avro => Parsed::Avro(avro::parse(text, dependencies)?),
            SchemaFormat::Json => Parsed::Json(json::parse(text, dependencies)?),
            SchemaFormat::Protobuf => {
                Parsed::Protobuf(protobuf::ProtobufSchema::parse(text, dependencies)?)
            }
            SchemaFormat::Xml => Parsed::Xml(xml::parse(text, dependencies)?),
        };
        let text_bytes = text.len() + dependencies.iter().map(|it| it.text.len()).sum::<usize>();
        Ok(Self { parsed, text_bytes })
    }

    /// The language.
    #[must_use]
    pub const fn format(&self) -> SchemaFormat {
        match self.parsed {
            Parsed::Avro(_) => SchemaFormat::Avro,
            Parsed::Json(_) => SchemaFormat::Json,
            Parsed::Protobuf(_) => SchemaFormat::Protobuf,
            Parsed::Xml(_) => SchemaFormat::Xml,
        }
    }

    /// The text that a registry stores. Normalised, it is also the same for orders that mean nothing: of keys,
    /// attributes, imports, and Protobuf's fields and options. Numbers are spelled as in the original text.
    #[must_use]
    pub fn canonical(&self, is_normalised: bool) -> String {
        match &self.parsed {
            Parsed::Avro(schema) => schema.canonical(is_normalised),
            Parsed::Json(schema) => schema.canonical(is_normalised),
            Parsed::Protobuf(schema) => schema.canonical(is_normalised),
            Parsed::Xml(schema) => schema.canonical(is_normalised),
        }
    }

    /// The canonical text with each floating-point number as the nearest double, and with Protobuf's options in their
    /// compiled form. A serializer that has parsed the schema sends this much of it, so registries compare this text.
    #[must_use]
    pub fn rounded(&self, is_normalised: bool) -> String {
        match &self.parsed {
            Parsed::Avro(_) | Parsed::Json(_) => json_text::rounded(&self.canonical(is_normalised)),
            Parsed::Protobuf(schema) => schema.rounded(is_normalised),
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

    /// What became of its regular expressions. `None` for Avro and Protobuf, which have none.
    #[must_use]
    pub const fn patterns(&self) -> Option<&PatternReport> {
        match &self.parsed {
            Parsed::Json(schema) => Some(&schema.patterns),
            Parsed::Xml(schema) => Some(&schema.patterns),
            Parsed::Avro(_) | Parsed::Protobuf(_) => None,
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
    pub fn cannot_read(
        &self,
        writer: &Self,
        budget: &mut WorkBudget,
    ) -> Result<Vec<Incompatibility>> {
        let mut findings = CompatibilityFindings::new(budget);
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
    pub fn check(&self, payload: SchemaPayload<'_>, budget: &mut WorkBudget) -> Result<()> {
        match &self.parsed {
            Parsed::Avro(schema) => avro::check(schema, payload.bytes, budget),
            Parsed::Json(schema) => json::check(schema, utf8(payload, "JSON", budget)?, budget),
            Parsed::Protobuf(schema) => schema.check(payload, budget),
            Parsed::Xml(schema) => xml::check(schema, utf8(payload, "XML", budget)?, budget),
        }
    }

    /// Converts a payload to JSON text: Avro's or Protobuf's JSON encoding, a JSON Schema record as it is, and XML as a
    /// string. Pass the text on as it is. A `serde_json::Value` of it takes up to 70 times its size and rounds numbers.
    ///
    /// # Errors
    /// The payload is malformed or exceeds a limit.
    pub fn decode(
        &self,
        payload: SchemaPayload<'_>,
        budget: &mut WorkBudget,
    ) -> Result<Box<RawValue>> {
        self.to_json(payload, false, budget)
    }

    /// Like [`ParsedSchema::decode`], but an Avro decimal is written as a number, and an optional Avro field as `5`
    /// instead of `{"int": 5}`. A union with several branches besides null keeps the name of the branch, so that
    /// [`ParsedSchema::encode_from_display`] chooses it again.
    ///
    /// # Errors
    /// The payload is malformed or exceeds a limit.
    pub fn decode_for_display(
        &self,
        payload: SchemaPayload<'_>,
        budget: &mut WorkBudget,
    ) -> Result<Box<RawValue>> {
        self.to_json(payload, true, budget)
    }

    fn to_json(
        &self,
        payload: SchemaPayload<'_>,
        is_for_display: bool,
        budget: &mut WorkBudget,
    ) -> Result<Box<RawValue>> {
        let (bytes, mut json) = (within_limit(payload)?, Vec::new());
        match &self.parsed {
            Parsed::Avro(schema) => {
                avro::decode(schema, bytes, &mut json, is_for_display, budget)?;
            }
            Parsed::Json(_) => json.extend(utf8(payload, "JSON", budget)?.as_bytes()),
            Parsed::Protobuf(schema) => schema.decode(payload, &mut json, budget)?,
            Parsed::Xml(_) => {
                let text = utf8(payload, "XML", budget)?;
                serde_json::to_writer(&mut json, text).map_err(Error::invalid)?;
            }
        }
        let json = String::from_utf8(json).map_err(Error::not_json)?;
        RawValue::from_string(json).map_err(Error::not_json)
    }

    /// The reverse of [`ParsedSchema::decode`]: appends what follows the schema's id. Protobuf uses
    /// the first message of the schema. The value is taken as text, so that no number is rounded
    /// before its type is known.
    ///
    /// # Errors
    /// The value does not match or exceeds a limit.
    pub fn encode(
        &self,
        value: &RawValue,
        out: &mut Vec<u8>,
        budget: &mut WorkBudget,
    ) -> Result<()> {
        let json = value.get();
        match &self.parsed {
            Parsed::Avro(schema) => avro::encode(schema, json, out, false, budget),
            Parsed::Json(_) => {
                self.check(SchemaPayload::from(json.as_bytes()), budget)?;
                out.extend(json.as_bytes());
                Ok(())
            }
            Parsed::Protobuf(schema) => schema.encode(json, out, budget),
            Parsed::Xml(_) => {
                let text: String = serde_json::from_str(json)
                    .map_err(|_other| Error::invalid("XML must be given as a string"))?;
                self.check(SchemaPayload::from(text.as_bytes()), budget)?;
                out.extend(text.as_bytes());
                Ok(())
            }
        }
    }

    /// The reverse of [`ParsedSchema::decode_for_display`]: like [`ParsedSchema::encode`], but an Avro decimal is a number.
    ///
    /// # Errors
    /// The value does not match or exceeds a limit.
    pub fn encode_from_display(
        &self,
        value: &RawValue,
        out: &mut Vec<u8>,
        budget: &mut WorkBudget,
    ) -> Result<()> {
        match &self.parsed {
            Parsed::Avro(schema) => avro::encode(schema, value.get(), out, true, budget),
            _ => self.encode(value, out, budget),
        }
    }

    /// The name by which `RecordNameStrategy` finds the subject: the record's or message's full name, JSON Schema's
    /// title, or the first element of an XML schema.
    #[must_use]
    pub fn record_name(&self, payload: SchemaPayload<'_>) -> Option<String> {
        match &self.parsed {
            Parsed::Avro(schema) => Some(schema.name_of(schema.root).to_owned()),
            Parsed::Json(schema) => schema.title().map(str::to_owned),
            Parsed::Protobuf(schema) => schema.message_name(payload),
            Parsed::Xml(schema) => schema.root_name().map(str::to_owned),
        }
    }
}

fn within_limit(payload: SchemaPayload<'_>) -> Result<&[u8]> {
    if payload.bytes.len() > RECORD_BYTES_MAX {
        let megabytes = RECORD_BYTES_MAX >> 20;
        return Err(Error::invalid(format_args!(
            "it is larger than {megabytes} MiB"
        )));
    }
    Ok(payload.bytes)
}

/// Returns the text of a JSON or XML payload, and pays for parsing it.
fn utf8<'p>(
    payload: SchemaPayload<'p>,
    language: &str,
    budget: &mut WorkBudget,
) -> Result<&'p str> {
    let bytes = within_limit(payload)?;
    budget.spend(bytes.len() / 4 + 1)?;
    str::from_utf8(bytes)
        .map_err(|error| Error::invalid(format_args!("it is not {language} in UTF-8: {error}")))
}
