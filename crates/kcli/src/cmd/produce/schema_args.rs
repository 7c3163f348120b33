//! `--key-schema` and `--value-schema`: writes JSON in the wire format of schema registries.

use clap::Args;
use client::producer::Record;
use inspect::schema_records::{RecordSide, SchemaEncoder};

use super::line::ParsedLine;
use crate::cmd::registry::{RegistryLocationArgs, SchemaReader};
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};

/// The options that select the schemas of keys and values.
#[derive(Debug, Default, Args)]
pub(super) struct ProduceSchemaArgs {
    /// Read each value as JSON, and write it with this subject's Avro, Protobuf or JSON schema
    #[arg(long, value_name = "SUBJECT")]
    value_schema: Option<String>,
    /// The version of --value-schema [default: the latest]
    #[arg(long, value_name = "N", requires = "value_schema")]
    value_schema_version: Option<u32>,
    /// Read each key as JSON, and write it with this subject's schema
    #[arg(long, value_name = "SUBJECT")]
    key_schema: Option<String>,
    /// The version of --key-schema [default: the latest]
    #[arg(long, value_name = "N", requires = "key_schema")]
    key_schema_version: Option<u32>,
    #[command(flatten)]
    registry: RegistryLocationArgs,
}

/// The schemas with which keys and values are written. A side without one is sent unchanged.
#[derive(Debug, Default)]
pub(super) struct RecordEncoders {
    key: Option<SchemaEncoder>,
    value: Option<SchemaEncoder>,
}

impl ProduceSchemaArgs {
    /// Fetches the schemas, if any are named.
    pub(super) async fn encoders(&self, context: &CommandContext) -> Result<RecordEncoders> {
        let mut encoders = RecordEncoders::default();
        if self.key_schema.is_none() && self.value_schema.is_none() {
            self.registry
                .refuse_without("--value-schema or --key-schema")?;
            return Ok(encoders);
        }
        let reader = SchemaReader::connect(&self.registry, context).await?;
        if let Some(subject) = &self.key_schema {
            encoders.key = Some(reader.encoder(subject, self.key_schema_version).await?);
        }
        if let Some(subject) = &self.value_schema {
            encoders.value = Some(reader.encoder(subject, self.value_schema_version).await?);
        }
        Ok(encoders)
    }
}

impl RecordEncoders {
    /// Refuses a decoded key or value that has no encoder, because consumers of the topic could not read its JSON text.
    pub(super) fn check(&self, line: &ParsedLine) -> Result {
        let side = if line.is_key_decoded && self.key.is_none() {
            RecordSide::Key
        } else if line.is_value_decoded && self.value.is_none() {
            RecordSide::Value
        } else {
            return Ok(());
        };
        let message = format!("{side}Encoding \"json\" requires --{side}-schema SUBJECT");
        Err(CommandFailure::failed(message)
            .hint("to copy the stored bytes, consume without --decode schemas")
            .hint(format!(
                "to produce the JSON text itself, remove the field {side}Encoding"
            )))
    }

    /// Whether the line has a value that does not match the value's schema.
    pub(super) fn rejects_value(&self, line: &ParsedLine) -> bool {
        let both = self.value.as_ref().zip(line.value.as_ref());
        both.is_some_and(|(encoder, value)| encoder.encode_text(value).is_err())
    }

    /// Null stays null, so that tombstones can be written to a topic with a schema.
    pub(super) fn encode(&self, mut record: Record) -> Result<Record> {
        let sides = [
            (RecordSide::Key, &self.key, &mut record.key),
            (RecordSide::Value, &self.value, &mut record.value),
        ];
        for (side, encoder, bytes) in sides {
            if let (Some(encoder), Some(bytes)) = (encoder, bytes) {
                let invalid = |reason| CommandFailure::failed(format!("invalid {side}: {reason}"));
                *bytes = encoder.encode_text(bytes).map_err(invalid)?;
                // Consumers would prefer the ID in the header to the one that now precedes the payload.
                record
                    .headers
                    .retain(|header| &*header.key != side.header_name());
            }
        }
        Ok(record)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use clap::{Command, FromArgMatches as _};
    use client::producer::RecordHeader;
    use schemas::{ParsedSchema, SchemaFormat};

    use super::*;
    use crate::cmd::produce::args::ProduceArgs;
    use crate::cmd::produce::expiry::TimestampExpiry;
    use crate::cmd::produce::line::LineFormat;
    use crate::cmd::produce::parse_json_line;
    use crate::cmd::produce::record_builder::LineRecordBuilder;

    fn value_encoder() -> RecordEncoders {
        encoders_of(r#""int""#)
    }

    fn encoders_of(value_schema: &str) -> RecordEncoders {
        let schema = ParsedSchema::parse(SchemaFormat::Avro, value_schema, &[]);
        let schema = Arc::new(schema.expect("a schema"));
        RecordEncoders {
            key: None,
            value: Some(SchemaEncoder { id: 1, schema }),
        }
    }

    #[test]
    fn a_decoded_key_or_value_requires_its_schema() {
        let value = parse_json_line(br#"{"value":1,"valueEncoding":"json"}"#).expect("a line");
        value_encoder().check(&value).expect("it has an encoder");
        let refused = RecordEncoders::default()
            .check(&value)
            .expect_err("no encoder");
        assert!(refused.message.contains("--value-schema"), "{refused}");
        let key = parse_json_line(br#"{"key":1,"keyEncoding":"json","value":1}"#).expect("a line");
        let refused = value_encoder().check(&key).expect_err("no encoder");
        assert!(refused.message.contains("--key-schema"), "{refused}");
    }

    #[test]
    fn encoding_removes_the_schema_id_header_of_its_side() {
        let header = |name: &str| RecordHeader::new(name, None);
        let record = Record {
            topic: "t".into(),
            partition: None,
            key: None,
            value: Some("1".into()),
            headers: vec![header("__key_schema_id"), header("__value_schema_id")],
            timestamp_ms: None,
        };
        let record = value_encoder().encode(record).expect("an int");
        assert_eq!(record.headers, [header("__key_schema_id")]);
    }

    #[test]
    fn a_blank_line_is_skipped_unless_it_is_a_valid_value_or_a_tombstone() {
        for (schema, empty_is_null, line, is_record) in [
            (r#""int""#, false, "", Some(false)),
            (r#""int""#, false, " \t\r", Some(false)),
            (r#""int""#, false, "x", None),
            (r#""int""#, true, "", Some(true)),
            (r#""string""#, false, "", Some(true)),
        ] {
            let matches = ProduceArgs::augment_args(Command::new("produce"))
                .get_matches_from(["produce", "t"]);
            let builder = LineRecordBuilder {
                produce: ProduceArgs::from_arg_matches(&matches).expect("valid"),
                topic: "t".into(),
                format: LineFormat::Text {
                    headers: None,
                    key_separator: None,
                    needs_key: false,
                    null_marker: None,
                    empty_is_null,
                },
                encoders: encoders_of(schema),
                partition_count: 1,
                request_bytes_max: 1000,
                expiry: TimestampExpiry::Never,
                aborted_count: 0.into(),
            };
            let record = builder.record(line.into()).ok();
            assert_eq!(
                record.map(|record| record.is_some()),
                is_record,
                "{schema} {line:?}"
            );
        }
    }
}
