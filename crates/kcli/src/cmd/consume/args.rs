//! The flags of `kcli consume`, Kafka's own spellings among them.

use std::time::Duration;

use clap::{ArgAction, Args};
use clap_complete::ArgValueCompleter;
use client::share::{AcknowledgeType, ShareAcquireMode};
use client::{IsolationLevel, Reset, Settings};
use inspect::schema_records::FieldCondition;
use regex::Regex;

use super::formatter::ConsoleFormatter;
use super::grep::GrepCondition;
use crate::cmd::registry::RegistryLocationArgs;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::offset_spec::{self, LogPoint, OffsetRangeSpec};
use crate::output::OutputFormat;
use crate::template::RecordTemplate;
use crate::topics::property;

/// How long the group's coordinator may take to answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(30);

/// The values of `consume --decode`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum DecodeFormat {
    /// Committed offsets and group metadata.
    #[value(alias = "groups")]
    Offsets,
    /// Avro, Protobuf and JSON Schema, in the wire format of schema registries.
    Schemas,
}

/// The arguments of `kcli consume`.
#[derive(Debug, Default, Args)]
pub(crate) struct ConsumeArgs {
    /// The topics to consume or, without a group, partitions as TOPIC/N
    #[arg(value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    pub(crate) topics: Vec<String>,
    /// Also consume the topics in whose name this regular expression finds a match
    #[arg(long, visible_alias = "include", value_name = "RE")]
    pub(crate) regex: Option<Regex>,
    /// Start at the earliest available record
    #[arg(long, conflicts_with = "offset")]
    pub(crate) from_beginning: bool,
    /// The start offset or range: start, end, 42, -10, +10, @TIME, 10:20, :end (see: kcli help offsets)
    #[arg(
        long,
        value_name = "WORD",
        allow_hyphen_values = true,
        add = ArgValueCompleter::new(complete::offsets)
    )]
    pub(crate) offset: Option<String>,
    /// Start at the last N records of each partition; same as --offset -N
    #[arg(long, value_name = "N", conflicts_with_all = ["offset", "from_beginning"])]
    tail: Option<u32>,
    /// Consume only these comma-separated partitions
    #[arg(
        short = 'p',
        long = "partition",
        value_name = "N",
        value_delimiter = ','
    )]
    pub(crate) partitions: Option<Vec<i32>>,
    /// Exit after this many records
    #[arg(short = 'n', long, value_name = "N")]
    pub(crate) max_messages: Option<u64>,
    /// Exit at the current end of each partition
    #[arg(short = 'e', long)]
    pub(super) exit_at_end: bool,
    /// Exit if no record arrives for this many milliseconds; same as --timeout
    #[arg(long, value_name = "MS")]
    pub(crate) timeout_ms: Option<u64>,
    /// The output template for each record: %k %v %t %p %o %h{..} %d{..} (see: kcli help format)
    #[arg(short = 'f', long, value_name = "TEMPLATE", value_parser = RecordTemplate::parse)]
    format: Option<RecordTemplate>,
    /// Print only matching records: RE matches the value, k:RE the key, and h:NAME=RE a header
    #[arg(long, value_name = "RE", value_parser = GrepCondition::parse)]
    pub(super) grep: Vec<GrepCondition>,
    /// Print only records with a matching JSON field, such as 'value.total > 100'; the operators are = != < <= > >= and ~ (contains); may be repeated
    #[arg(long = "where", value_name = "CONDITION")]
    pub(super) conditions: Vec<FieldCondition>,
    /// Also print each record's key
    #[arg(long)]
    print_key: bool,
    /// Also print each record's headers
    #[arg(long)]
    print_headers: bool,
    /// Also print each record's timestamp
    #[arg(long)]
    print_timestamp: bool,
    /// Also print each record's partition
    #[arg(long)]
    print_partition: bool,
    /// Also print each record's offset
    #[arg(long)]
    print_offset: bool,
    /// Decode keys and values: schemas for records with a schema ID, or offsets for `__consumer_offsets`
    #[arg(long, value_enum, value_name = "WHAT")]
    decode: Option<DecodeFormat>,
    #[command(flatten)]
    pub(super) registry: RegistryLocationArgs,
    /// The isolation level; `read_committed` skips aborted transactions and waits for open ones [default: `read_uncommitted`]
    #[arg(long, value_name = "LEVEL", value_parser = isolation_level)]
    pub(crate) isolation_level: Option<IsolationLevel>,
    /// Kafka's console consumer properties: print.key, key.separator, line.separator, null.literal, value.deserializer
    #[arg(long = "formatter-property", alias = "property", value_name = "KEY=VALUE", value_parser = property)]
    pub(crate) properties: Vec<(String, String)>,
    /// Join this consumer group: share the partitions with its members, resume from its committed offsets, and commit offsets
    #[arg(short = 'g', long, value_name = "GROUP")]
    pub(crate) group: Option<String>,
    /// With --group: whether to commit the offsets of printed records
    #[arg(long, value_name = "BOOL", default_value_t = true, action = ArgAction::Set,
          num_args = 0..=1, default_missing_value = "true", require_equals = true)]
    pub(crate) commit: bool,
    /// With --group: the rebalance protocol, classic or consumer (broker-side assignment, KIP-848)
    #[arg(long, value_name = "NAME")]
    pub(crate) group_protocol: Option<String>,
    /// With --group: the instance ID for static membership, which avoids a rebalance on restart
    #[arg(long, value_name = "ID")]
    group_instance_id: Option<String>,
    /// Join this share group: share the records with its members as in a queue, and acknowledge each record after it is printed
    #[arg(long, value_name = "GROUP")]
    pub(crate) share_group: Option<String>,
    /// With --share-group: how printed records are acknowledged: accept, release or reject [default: accept]
    #[arg(long, value_name = "HOW", requires = "share_group", value_parser = acknowledge_type)]
    pub(crate) acknowledge: Option<AcknowledgeType>,
    /// With --share-group: `batch_optimized` acquires whole batches, `record_limit` no more records than requested [default: `record_limit` with -n, else `batch_optimized`]
    #[arg(long, value_name = "MODE", requires = "share_group", value_parser = acquire_mode)]
    pub(crate) acquire_mode: Option<ShareAcquireMode>,
    /// With --share-group: also print each record's delivery count
    #[arg(long, requires = "share_group")]
    print_delivery: bool,
}

/// How records are printed.
#[derive(Debug, Clone)]
pub(super) enum RecordPrintStyle {
    /// Field by field, as Kafka's console consumer does.
    Layout(ConsoleFormatter),
    /// By a template.
    Template(RecordTemplate),
    /// One JSON object per line.
    JsonLines,
    /// One array of objects.
    Json,
    /// Comma-separated.
    Csv,
}

impl ConsumeArgs {
    /// Checks combinations of options, before any request is sent.
    pub(super) fn check(&self) -> Result {
        if self.topics.is_empty() && self.regex.is_none() {
            return Err(CommandFailure::usage("no topic specified").hint("see `kcli topic list`"));
        }
        if self.decodes_offsets() && (self.format.is_some() || !self.conditions.is_empty()) {
            let message = "--decode offsets cannot be used with --format or --where";
            return Err(CommandFailure::usage(message));
        }
        if !self.decodes_schemas() {
            self.registry.refuse_without("--decode schemas")?;
        }
        match &self.share_group {
            Some(group) => self.check_share_group(group),
            None => Ok(()),
        }
    }

    /// Refuses the options that have no meaning in a share group.
    fn check_share_group(&self, group: &str) -> Result {
        if group.is_empty() {
            return Err(CommandFailure::usage("--share-group: the name is empty"));
        }
        let config = |setting| {
            format!("this is a config of the group: `kcli config set group/{group} {setting}`")
        };
        let (earliest, isolation) = (
            config("share.auto.offset.reset=earliest"),
            config("share.isolation.level=read_committed"),
        );
        let position = "the group decides which records a member receives";
        let filter = "records that do not match would be acknowledged without being printed";
        let other_kind = "it applies to consumer groups";
        let options = [
            (self.from_beginning, "--from-beginning", earliest.as_str()),
            (
                self.isolation_level.is_some(),
                "--isolation-level",
                &isolation,
            ),
            (self.offset.is_some(), "--offset", position),
            (self.tail.is_some(), "--tail", position),
            (self.partitions.is_some(), "--partition", position),
            (
                self.exit_at_end,
                "--exit-at-end",
                "use --timeout to exit when no more records arrive",
            ),
            (
                self.regex.is_some(),
                "--regex",
                "a share group subscribes to topic names only",
            ),
            (!self.grep.is_empty(), "--grep", filter),
            (!self.conditions.is_empty(), "--where", filter),
            (
                !self.commit,
                "--commit",
                "use --acknowledge release to leave the records to other members",
            ),
            (self.group.is_some(), "--group", other_kind),
            (
                self.group_protocol.is_some(),
                "--group-protocol",
                other_kind,
            ),
            (
                self.group_instance_id.is_some(),
                "--group-instance-id",
                other_kind,
            ),
        ];
        match options.into_iter().find(|(is_given, ..)| *is_given) {
            Some((_, name, hint)) => Err(CommandFailure::usage(format!(
                "{name} cannot be used with --share-group"
            ))
            .hint(hint)),
            None => Ok(()),
        }
    }

    /// The client settings with all options applied.
    pub(super) fn settings(&self, context: &CommandContext) -> Result<Settings> {
        let mut settings = context.settings.clone();
        let chooses = self.offset.is_some() || self.tail.is_some() || self.partitions.is_some();
        if let (None, Some(origin), true) = (&self.group, &context.group_origin, chooses) {
            // Offsets and partitions were given, which a group would decide itself. So events are read without the
            // configured group.
            settings.group.group_id.clear();
            context.remark(&format!(
                "consuming without the group that is set in {origin}"
            ));
        }
        let flags = [
            ("group.id", &self.group),
            ("group.protocol", &self.group_protocol),
            ("group.instance.id", &self.group_instance_id),
        ];
        for (key, value) in flags {
            if let Some(value) = value {
                settings.set(key, value)?;
            }
        }
        let consumer = &mut settings.consumer;
        consumer.isolation_level = self.isolation_level.unwrap_or(consumer.isolation_level);
        settings.group.is_auto_commit &= self.commit;
        if !settings.group.group_id.is_empty() || self.share_group.is_some() {
            self.check_group()?;
            // Here `--timeout` limits the wait for events, not requests to the coordinator.
            let shared = &mut settings.client;
            shared.api_timeout = shared.api_timeout.max(ANSWER_WITHIN);
            shared.request_timeout = shared.request_timeout.max(ANSWER_WITHIN);
            if self.from_beginning {
                settings.consumer.reset = Some(Reset::Earliest);
            }
        }
        Ok(settings)
    }

    /// Refuses options for what a group decides itself.
    fn check_group(&self) -> Result {
        if self.partitions.is_some() {
            return Err(CommandFailure::usage(
                "-p cannot be used with a group, which assigns partitions to its members",
            )
            .hint("omit --group to consume a specific partition"));
        }
        if self.offset.is_some() || self.tail.is_some() {
            return Err(CommandFailure::usage(
                "--offset cannot be used with a group, which resumes at its committed offsets",
            )
            .hint("`kcli group reset GROUP --to WORD` changes the committed offsets")
            .hint("--from-beginning applies to partitions without a committed offset"));
        }
        if self.regex.is_some() && !self.topics.is_empty() {
            return Err(CommandFailure::usage(
                "--regex: a group subscribes either to topic names or to a pattern, not both",
            )
            .hint("specify one pattern that matches all the topics"));
        }
        Ok(())
    }

    /// The range of offsets to read, and whether the user gave its start.
    pub(super) fn range(&self, context: &CommandContext) -> Result<(OffsetRangeSpec, bool)> {
        let plain = |from| OffsetRangeSpec { from, to: None };
        let mut range = match (&self.offset, self.tail, self.from_beginning) {
            (Some(text), ..) => {
                offset_spec::parse(text, context.now_ms()).map_err(CommandFailure::usage)?
            }
            (None, Some(count), _) => plain(LogPoint::BeforeEnd(count.into())),
            (None, None, true) => plain(LogPoint::Start),
            (None, None, false) => plain(LogPoint::End),
        };
        if self.exit_at_end && range.to.is_none() {
            range.to = Some(LogPoint::End);
        }
        let is_start_given = self.offset.is_some() || self.tail.is_some() || self.from_beginning;
        Ok((range, is_start_given))
    }

    /// Whether records of `__consumer_offsets` are decoded.
    pub(super) fn decodes_offsets(&self) -> bool {
        self.decode == Some(DecodeFormat::Offsets)
    }

    /// Whether keys and values with a schema ID are decoded.
    pub(super) fn decodes_schemas(&self) -> bool {
        self.decode == Some(DecodeFormat::Schemas)
    }

    /// How long to wait for another event.
    pub(super) fn idle_max(&self, context: &CommandContext) -> Option<Duration> {
        self.timeout_ms
            .map(Duration::from_millis)
            .or(context.timeout_given)
    }

    pub(super) fn style(&self, format: OutputFormat) -> Result<RecordPrintStyle> {
        match (format, &self.format) {
            (OutputFormat::Jsonl, None) => Ok(RecordPrintStyle::JsonLines),
            (OutputFormat::Json, None) => Ok(RecordPrintStyle::Json),
            (OutputFormat::Csv, None) => Ok(RecordPrintStyle::Csv),
            (OutputFormat::Table, Some(template)) => {
                Ok(RecordPrintStyle::Template(template.clone()))
            }
            (OutputFormat::Table, None) => Ok(RecordPrintStyle::Layout(self.layout()?)),
            (OutputFormat::Wide, None) => {
                let mut layout = ConsoleFormatter::everything();
                layout.has_delivery = self.share_group.is_some();
                Ok(RecordPrintStyle::Layout(layout))
            }
            (OutputFormat::Yaml | OutputFormat::Name, _) => Err(CommandFailure::usage(
                "records cannot be printed in this format: use -o json, jsonl, csv or wide",
            )),
            (_, Some(_)) => Err(CommandFailure::usage(
                "-f and -o cannot be combined: both set the output format of records",
            )),
        }
    }

    fn layout(&self) -> Result<ConsoleFormatter> {
        let mut layout = ConsoleFormatter::default();
        layout.has_key = self.print_key || self.decodes_offsets();
        layout.has_headers = self.print_headers;
        layout.has_timestamp = self.print_timestamp;
        layout.has_partition = self.print_partition;
        layout.has_offset = self.print_offset;
        layout.has_delivery = self.print_delivery;
        for (key, value) in &self.properties {
            layout.set(key, value).map_err(CommandFailure::usage)?;
        }
        Ok(layout)
    }
}

pub(crate) fn isolation_level(text: &str) -> Result<IsolationLevel, String> {
    match text {
        "read_uncommitted" => Ok(IsolationLevel::ReadUncommitted),
        "read_committed" => Ok(IsolationLevel::ReadCommitted),
        _ => Err("expected read_uncommitted or read_committed".to_owned()),
    }
}

fn acknowledge_type(text: &str) -> Result<AcknowledgeType, String> {
    match text {
        "accept" => Ok(AcknowledgeType::Accept),
        "release" => Ok(AcknowledgeType::Release),
        "reject" => Ok(AcknowledgeType::Reject),
        _ => Err("expected accept, release or reject".to_owned()),
    }
}

pub(crate) fn acquire_mode(text: &str) -> Result<ShareAcquireMode, String> {
    match text {
        "batch_optimized" => Ok(ShareAcquireMode::BatchOptimized),
        "record_limit" => Ok(ShareAcquireMode::RecordLimit),
        _ => Err("expected batch_optimized or record_limit".to_owned()),
    }
}
