//! The flags of `kcli produce`, Kafka's own spellings among them.

use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use clap::Args;
use clap_complete::ArgValueCompleter;
use client::producer::{Compression, Record, RecordHeader};
use client::{Acks, ProducerConfig};

use super::line::{LineFormat, Parsed};
use super::reader::Reader;
use super::transaction_args::TransactionArgs;
use crate::context::Context;
use crate::failure::{Failure, Result};
use crate::topics::{key_value, property};
use crate::{complete, numbers, when};

// Each paragraph is one line: clap wraps it at the terminal's width.
const FILES: &str = "\
Files are checked to their last line before the first event is written, however large they are, and so \
is what `< FILE` gives. Pipes are read once: if a line is wrong there, those before it are written, and \
the message says where to go on. With --dry-run nothing is written.

A byte-order mark at the beginning is left out, and UTF-16 (PowerShell's >) is written as UTF-8; all \
other bytes stay as they are. With -K and --json-lines blank lines are skipped, otherwise they are empty \
events.

With --transaction all events count or none: a wrong line, a refused event and Ctrl-C abort, and \
consumers with --isolation-level read_committed never see them. A pipe whose writer fails looks like one \
that has ended, and is committed. Each of the other options about transactions implies \
--transaction.

Examples:
  kcli produce cities a.txt b.txt               each line is an event
  kcli produce cities -K: < pairs.txt           key:value
  kcli produce cities events.jsonl              JSON of your own: the line is the event, too
  kcli produce cities --json-lines dump.jsonl   what `kcli consume -o jsonl` wrote
  kcli produce cities --transaction a.txt       all lines or none
  kcli produce cities --commit-every 10000 big  after a failure it says exactly where to go on";

/// Write events: one line, one event.
#[derive(Debug, Args)]
#[command(after_help = FILES)]
pub(crate) struct Produce {
    /// Where to
    #[arg(value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    pub(super) topic: String,
    /// Files to read; standard input if none is given, or for -
    #[arg(value_name = "FILE")]
    pub(super) files: Vec<PathBuf>,
    /// What stands before this is the key
    #[arg(short = 'K', long, value_name = "SEPARATOR")]
    key_separator: Option<String>,
    /// One key for all events
    #[arg(
        short = 'k',
        long,
        value_name = "KEY",
        conflicts_with = "key_separator"
    )]
    key: Option<String>,
    /// A header for all events, as often as needed
    #[arg(short = 'H', long = "header", value_name = "NAME=VALUE", value_parser = key_value)]
    headers: Vec<(String, String)>,
    /// The partition, instead of letting the key decide
    #[arg(short = 'p', long, value_name = "N", value_parser = numbers::partition)]
    partition: Option<i32>,
    /// An empty key or value is null
    #[arg(short = 'Z', long)]
    empty_is_null: bool,
    /// A key or value like this is null
    #[arg(long, value_name = "TEXT")]
    null_marker: Option<String>,
    /// What ends an event, instead of a line break: \0, \r, \t, \xHH or any text
    #[arg(short = 'D', long, value_name = "DELIMITER")]
    delimiter: Option<String>,
    /// none, gzip, snappy, lz4 or zstd
    #[arg(short = 'z', long, visible_alias = "compression-codec", value_name = "CODEC", value_parser = codec)]
    compression: Option<Compression>,
    /// Which replicas must have an event: all in sync, the leader (1), or none (0)
    #[arg(long, visible_alias = "request-required-acks", value_name = "all|1|0", value_parser = acks)]
    acks: Option<Acks>,
    /// Without sequence numbers: a retry may write an event twice
    #[arg(long)]
    no_idempotence: bool,
    /// With sequence numbers (this is the default)
    #[arg(long, hide = true)]
    idempotent: bool,
    #[command(flatten)]
    pub(super) transaction: TransactionArgs,
    /// Each line is an object with value and perhaps key, headers, partition, timestamp
    #[arg(long, conflicts_with_all = ["key_separator", "null_marker"])]
    json_lines: bool,
    /// Time of all events: a number as after @, 2026-01-31 or 2026-01-31T12:00:00Z
    #[arg(long, value_name = "TIME", value_parser = when::timestamp)]
    timestamp: Option<i64>,
    /// At most so many events a second
    #[arg(long, value_name = "N", value_parser = rate)]
    pub(super) rate: Option<f64>,
    /// Print where each event went: partition and offset
    #[arg(long)]
    pub(super) print_offsets: bool,
    /// Kafka's console producer properties: parse.key, parse.headers, key.separator, null.marker and others
    #[arg(long = "reader-property", alias = "property", value_name = "KEY=VALUE", value_parser = property)]
    properties: Vec<(String, String)>,
}

impl Produce {
    pub(super) fn reads_stdin(&self) -> bool {
        self.files.is_empty() || self.files.iter().any(|path| path.as_os_str() == "-")
    }

    pub(super) fn line_format(&self) -> Result<LineFormat> {
        if self.json_lines {
            return Ok(LineFormat::Json);
        }
        let mut reader = Reader::default();
        for (key, value) in &self.properties {
            reader.set(key, value)?;
        }
        let key_separator = reader.key_separator().or(self.key_separator.clone());
        if key_separator.as_deref() == Some("") {
            return Err(Failure::usage("-K: the separator is empty"));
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
            Some(text) if text.is_empty() => Err(Failure::usage("-D: the delimiter is empty")),
            Some(text) => unescaped(text),
        }
    }

    pub(super) fn producer_config(&self, context: &Context) -> Result<ProducerConfig> {
        let mut config = context.settings.producer.clone();
        config.compression = self.compression.unwrap_or(config.compression);
        config.acks = self.acks.unwrap_or(config.acks);
        config.is_idempotent &= !self.no_idempotence;
        config.may_create_topics &= !context.is_dry_run;
        if let Some(timeout) = context.timeout_given {
            config.delivery_timeout = timeout;
            config.block_max = timeout;
        }
        Ok(config)
    }

    /// The record for a parsed line, with headers, key, partition and time from the options.
    pub(super) fn complete(&self, parsed: Parsed, topic: &Arc<str>) -> Record {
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
    Compression::from_name(text).ok_or("know none, gzip, snappy, lz4 and zstd".to_owned())
}

pub(crate) fn acks(text: &str) -> Result<Acks, String> {
    match text {
        "all" | "-1" => Ok(Acks::All),
        "1" => Ok(Acks::Leader),
        "0" => Ok(Acks::None),
        _ => Err("know all, 1 and 0".to_owned()),
    }
}

/// Parses `100` or `100/s`.
pub(crate) fn rate(text: &str) -> Result<f64, String> {
    let number = text.strip_suffix("/s").unwrap_or(text);
    match number.parse::<f64>() {
        Ok(rate) if rate > 0.0 && rate.is_finite() => Ok(rate),
        _ => Err("write events a second, for example 500 or 500/s".to_owned()),
    }
}

/// Replaces C escapes, as templates do.
pub(super) fn unescaped(text: &str) -> Result<Vec<u8>> {
    crate::template::literal(text).map_err(Failure::usage)
}
