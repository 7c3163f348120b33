//! The flags of `kcli produce`, Kafka's own spellings among them.

use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use clap::Args;
use clap_complete::ArgValueCompleter;
use client::producer::{Compression, Record, RecordHeader};
use client::{Acks, ProducerConfig};

use super::line::{LineFormat, ParsedLine};
use super::reader::LineReaderProperties;
use super::schema_args::ProduceSchemaArgs;
use super::transaction_args::TransactionArgs;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::topics::{key_value, property};
use crate::{complete, numbers, time_spec};

// Each paragraph is one line: clap wraps it at the terminal's width.
const FILES: &str = "\
Files of any size, including input redirected with `< FILE`, are validated completely before the first \
record is produced. A pipe is read only once: if a line is invalid, the lines before it are produced, \
and the error message says where to resume. With --dry-run, nothing is produced.

A leading byte-order mark is removed, and UTF-16 (as written by PowerShell's >) is converted to UTF-8. \
All other bytes are unchanged. Blank lines are skipped with -K, with --json-lines, and if they do not \
match --value-schema; otherwise they become empty records.

With --transaction, either all records are committed or none. An invalid line, a rejected record or \
Ctrl-C aborts the transaction, and consumers with --isolation-level read_committed never see its \
records. If the program that writes to a pipe fails, kcli sees a normal end of input and commits. The \
other transaction options imply --transaction.

Examples:
  kcli produce cities a.txt b.txt               each line is a record
  kcli produce cities -K: < pairs.txt           key:value
  kcli produce cities events.jsonl              your own JSON: each line is a record value
  kcli produce cities --json-lines dump.jsonl   the output of `kcli consume -o jsonl`
  kcli produce cities --value-schema cities-value   JSON lines as Avro, Protobuf or JSON Schema
  kcli produce cities --transaction a.txt       all lines or none
  kcli produce cities --commit-every 10000 big  after a failure, report exactly where to resume";

/// Produce records to a topic, one record per input line.
#[derive(Debug, Default, Args)]
#[command(after_help = FILES)]
pub(crate) struct ProduceArgs {
    /// The topic to produce to, or a partition as TOPIC/N
    #[arg(value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    pub(crate) topic: String,
    /// The files to read, or - for standard input [default: standard input]
    #[arg(value_name = "FILE")]
    pub(super) files: Vec<PathBuf>,
    /// Split each line into key and value at this separator
    #[arg(short = 'K', long, value_name = "SEPARATOR")]
    key_separator: Option<String>,
    /// Use this key for all records
    #[arg(
        short = 'k',
        long,
        value_name = "KEY",
        conflicts_with = "key_separator"
    )]
    key: Option<String>,
    /// Add this header to all records; may be repeated
    #[arg(short = 'H', long = "header", value_name = "NAME=VALUE", value_parser = key_value)]
    headers: Vec<(String, String)>,
    /// Produce to this partition instead of partitioning by key
    #[arg(short = 'p', long, value_name = "N", value_parser = numbers::partition)]
    partition: Option<i32>,
    /// Send an empty key or value as null
    #[arg(short = 'Z', long)]
    empty_is_null: bool,
    /// Send a key or value that equals this text as null
    #[arg(long, value_name = "TEXT")]
    null_marker: Option<String>,
    /// The record delimiter to use instead of a line break: \0, \r, \t, \xHH or any text
    #[arg(short = 'D', long, value_name = "DELIMITER")]
    delimiter: Option<String>,
    /// The compression codec: none, gzip, snappy, lz4 or zstd
    #[arg(short = 'z', long, visible_alias = "compression-codec", value_name = "CODEC", value_parser = codec)]
    compression: Option<Compression>,
    /// The acknowledgements to wait for: all in-sync replicas (all), the leader (1) or none (0)
    #[arg(long, visible_alias = "request-required-acks", value_name = "all|1|0", value_parser = acks)]
    acks: Option<Acks>,
    /// Disable the idempotent producer; a retry may then write a record twice
    #[arg(long)]
    no_idempotence: bool,
    /// Enable the idempotent producer (the default)
    #[arg(long, hide = true)]
    idempotent: bool,
    #[command(flatten)]
    pub(super) transaction: TransactionArgs,
    #[command(flatten)]
    pub(super) schemas: ProduceSchemaArgs,
    /// Read each line as a JSON object with the field value and, optionally, key, headers, partition and timestamp
    #[arg(long, conflicts_with_all = ["key_separator", "null_marker"])]
    json_lines: bool,
    /// The timestamp of all records: a number as in @TIME (see `kcli help offsets`), 2026-01-31 or
    /// 2026-01-31T12:00:00Z
    #[arg(long, value_name = "TIME", value_parser = time_spec::timestamp)]
    timestamp: Option<i64>,
    /// Also write records whose timestamps are older than the topic's retention, although the broker may delete them within minutes
    #[arg(long)]
    allow_expired: bool,
    /// Produce at most this many records per second
    #[arg(long, value_name = "N", value_parser = rate)]
    pub(super) rate: Option<f64>,
    /// Print the partition and offset of each record
    #[arg(long)]
    pub(super) print_offsets: bool,
    /// A property of Kafka's console producer, such as parse.key, parse.headers, key.separator or null.marker
    #[arg(long = "reader-property", alias = "property", value_name = "KEY=VALUE", value_parser = property)]
    pub(crate) properties: Vec<(String, String)>,
}

impl ProduceArgs {
    /// Turns `TOPIC/N` into the topic and `--partition`.
    pub(super) fn split_partition(&mut self) -> Result {
        // The broker explains a name that is neither a topic nor a partition.
        let Ok(selector) = PartitionSelector::parse(&self.topic) else {
            return Ok(());
        };
        self.partition =
            match selector.or_option(self.partition.as_ref().map(std::slice::from_ref))? {
                None => None,
                Some([index]) => Some(*index),
                Some(_) => return Err(CommandFailure::usage("specify a single partition")),
            };
        self.topic = selector.topic;
        Ok(())
    }

    pub(super) fn reads_stdin(&self) -> bool {
        self.files.is_empty() || self.files.iter().any(|path| path.as_os_str() == "-")
    }

    /// Whether records can have timestamps that must be compared with the topic's retention.
    pub(super) fn checks_expiry(&self) -> bool {
        (self.json_lines || self.timestamp.is_some()) && !self.allow_expired
    }

    pub(super) fn line_format(&self) -> Result<LineFormat> {
        if self.json_lines {
            return Ok(LineFormat::Json);
        }
        let mut reader = LineReaderProperties::default();
        for (key, value) in &self.properties {
            reader.set(key, value)?;
        }
        let key_separator = reader.key_separator().or(self.key_separator.clone());
        if key_separator.as_deref() == Some("") {
            return Err(CommandFailure::usage("-K: the separator is empty"));
        }
        let null_marker = reader.null_marker.clone().or(self.null_marker.clone());
        Ok(LineFormat::Text {
            headers: reader.headers()?,
            key_separator: key_separator.map(|text| unescaped(&text)).transpose()?,
            needs_key: !reader.ignores_errors,
            null_marker: null_marker.map(String::into_bytes),
            empty_is_null: self.empty_is_null,
        })
    }

    pub(super) fn delimiter_bytes(&self) -> Result<Vec<u8>> {
        match &self.delimiter {
            None => Ok(b"\n".to_vec()),
            Some(text) if text.is_empty() => {
                Err(CommandFailure::usage("-D: the delimiter is empty"))
            }
            Some(text) => unescaped(text),
        }
    }

    pub(super) fn producer_config(&self, context: &CommandContext) -> Result<ProducerConfig> {
        let mut config = context.producer_config();
        config.compression = self.compression.unwrap_or(config.compression);
        config.acks = self.acks.unwrap_or(config.acks);
        config.is_idempotent &= !self.no_idempotence;
        config.may_create_topics &= !context.is_dry_run;
        Ok(config)
    }

    /// The record for a parsed line, with headers, key, partition and time from the options.
    pub(super) fn complete(&self, parsed: ParsedLine, topic: &Arc<str>) -> Record {
        let flags = self.headers.iter().map(|(name, value)| {
            RecordHeader::new(name.as_str(), Some(Bytes::from(value.clone())))
        });
        let fixed_key = || self.key.clone().map(Bytes::from);
        Record {
            topic: Arc::clone(topic),
            partition: self.partition.or(parsed.partition),
            key: parsed.key.or_else(fixed_key),
            value: parsed.value,
            headers: parsed.headers.into_iter().chain(flags).collect(),
            timestamp_ms: self.timestamp.or(parsed.timestamp_ms),
        }
    }
}

pub(crate) fn codec(text: &str) -> Result<Compression, String> {
    Compression::from_name(text).ok_or("expected none, gzip, snappy, lz4 or zstd".to_owned())
}

pub(crate) fn acks(text: &str) -> Result<Acks, String> {
    match text {
        "all" | "-1" => Ok(Acks::All),
        "1" => Ok(Acks::Leader),
        "0" => Ok(Acks::None),
        _ => Err("expected all, 1 or 0".to_owned()),
    }
}

/// Parses `100` or `100/s`.
pub(crate) fn rate(text: &str) -> Result<f64, String> {
    let number = text.strip_suffix("/s").unwrap_or(text);
    match number.parse::<f64>() {
        Ok(rate) if rate > 0.0 && rate.is_finite() => Ok(rate),
        _ => Err("expected records per second, for example 500 or 500/s".to_owned()),
    }
}

/// Replaces C escapes, as templates do.
pub(super) fn unescaped(text: &str) -> Result<Vec<u8>> {
    crate::template::literal(text).map_err(CommandFailure::usage)
}
