//! `kafka-console-consumer`: `kcli consume` with Kafka's options.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser};
use client::{Admin, Client, IsolationLevel};
use protocol::ApiKey;
use regex::Regex;
use tokio::time::Instant;
use types::ErrorCode;

use super::{client_settings, cluster, options};
use crate::cmd::consume::{self, ConsumeArgs, FORMATTER_KEYS};
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::output::note;
use crate::session::{until_interrupted, with_context};

/// The default formatter, and its name in Kafka 2 and 3.
const FORMATTERS: [&str; 2] = [
    "org.apache.kafka.tools.consumer.DefaultMessageFormatter",
    "kafka.tools.DefaultMessageFormatter",
];
/// The feature with which brokers take members of the newer protocol.
const GROUP_FEATURE: &str = "group.version";
/// How often to look whether a topic is there now.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Consume records and print them to standard output.
#[derive(Debug, Parser)]
#[command(name = "kafka-console-consumer")]
struct Options {
    /// The bootstrap servers, separated by commas
    #[arg(long, value_name = "HOST:PORT", required = true)]
    bootstrap_server: String,
    /// The topic to consume
    #[arg(long, required_unless_present = "include", conflicts_with = "include")]
    topic: Option<String>,
    /// Consume all topics whose whole name matches this regular expression
    #[arg(long, visible_alias = "whitelist", value_name = "RE")]
    include: Option<String>,
    /// Start at the earliest record if the group has no committed offset
    #[arg(long, conflicts_with = "offset")]
    from_beginning: bool,
    /// Consume only this partition
    #[arg(long, value_name = "N", conflicts_with_all = ["group", "include"])]
    partition: Option<i32>,
    /// With --partition, the start offset: earliest, latest or a number
    #[arg(long, requires = "partition")]
    offset: Option<String>,
    /// The consumer group; by default, a temporary group that commits no offsets
    #[arg(long)]
    group: Option<String>,
    /// Exit after this many records
    #[arg(long, value_name = "N")]
    max_messages: Option<i64>,
    /// Exit when no record has arrived for this many milliseconds
    #[arg(long, value_name = "MS")]
    timeout_ms: Option<u64>,
    /// The isolation level: `read_committed` or `read_uncommitted`
    #[arg(long, value_name = "LEVEL", value_parser = consume::isolation_level)]
    isolation_level: Option<IsolationLevel>,
    /// A properties file with consumer configs
    #[arg(long, visible_alias = "consumer.config", value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// A consumer config; may be repeated
    #[arg(long, visible_alias = "consumer-property", value_name = "KEY=VALUE")]
    command_property: Vec<String>,
    #[command(flatten)]
    formatter: FormatterOptions,
    /// Accepted and ignored: a record that cannot be deserialized is printed unchanged
    #[arg(long)]
    skip_message_on_error: bool,
}

// The options that both console consumers have. A doc comment would replace the description of the tool in its help.
#[derive(Debug, Args)]
pub(super) struct FormatterOptions {
    /// A formatter property: print.key=true, print.timestamp=true, key.separator=:,
    /// value.deserializer=LongDeserializer
    #[arg(long, visible_alias = "property", value_name = "KEY=VALUE")]
    formatter_property: Vec<String>,
    /// A file with formatter properties
    #[arg(long, value_name = "FILE")]
    formatter_config: Option<PathBuf>,
    /// The formatter class; only Kafka's default formatter is supported
    #[arg(long, value_name = "CLASS")]
    formatter: Option<String>,
    /// The key deserializer: the name of one of Kafka's built-in deserializers
    #[arg(long, value_name = "CLASS")]
    key_deserializer: Option<String>,
    /// The value deserializer: the name of one of Kafka's built-in deserializers
    #[arg(long, value_name = "CLASS")]
    value_deserializer: Option<String>,
}

impl FormatterOptions {
    /// The arguments of `kcli consume` with this formatter and these limits, as both console consumers need them.
    pub(super) fn consume_args(
        &self,
        max_messages: Option<i64>,
        idle_max_ms: u64,
    ) -> Result<ConsumeArgs> {
        if let Some(class) = self
            .formatter
            .as_deref()
            .filter(|class| !FORMATTERS.contains(class))
        {
            let failure =
                CommandFailure::usage(format!("--formatter {class}: kcli cannot run Java classes"));
            return Err(failure.hint("`kcli consume __consumer_offsets --decode offsets` shows what groups have committed"));
        }
        let mut args = ConsumeArgs::default();
        args.commit = true;
        args.max_messages = max_messages.and_then(|count| u64::try_from(count).ok());
        args.timeout_ms = Some(idle_max_ms);
        for (of, class) in [
            ("key", &self.key_deserializer),
            ("value", &self.value_deserializer),
        ] {
            if let Some(class) = class {
                args.properties
                    .push((format!("{of}.deserializer"), class.clone()));
            }
        }
        args.properties.extend(client_settings::line_properties(
            "formatter-property",
            self.formatter_config.as_deref(),
            &self.formatter_property,
            FORMATTER_KEYS,
        )?);
        Ok(args)
    }
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    let (global, mut args) = options.to_args()?;
    let idle_max = Duration::from_millis(options.idle_max_ms());
    with_context(&global, async |context| {
        let admin = cluster::admin(context, idle_max).await?;
        if let Some(topic) = &options.topic
            && !wait_for_topic(topic, admin.client(), idle_max).await?
        {
            note("Processed a total of 0 messages");
            return Ok(());
        }
        if options.partition.is_none() && context.settings.group.group_id.is_empty() {
            use_temporary_group(&mut args, &admin).await?;
        }
        let run = async || consume::run(args, context).await;
        until_interrupted(run, true, context).await
    })
}

/// Selects a group that no other consumer is in, so that new partitions and topics are read, too. Brokers that can
/// assign partitions themselves do it at once, the others after a few seconds.
async fn use_temporary_group(args: &mut ConsumeArgs, admin: &Admin) -> Result {
    let id = rand::random_range(0..100_000);
    args.group = Some(format!("console-consumer-{id}"));
    args.commit = false;
    let versions = admin.api_versions(None).await?;
    let assigns = versions
        .finalized_features
        .get(GROUP_FEATURE)
        .is_some_and(|level| *level > 0);
    if assigns
        && versions
            .ranges
            .contains_key(&ApiKey::ConsumerGroupHeartbeat.to_wire())
    {
        args.group_protocol = Some("consumer".to_owned());
    }
    Ok(())
}

/// Waits for the topic, which brokers may make when a consumer asks for it. `false` if the time is up.
pub(super) async fn wait_for_topic(
    topic: &str,
    client: &Client,
    timeout: Duration,
) -> Result<bool> {
    let begun = Instant::now();
    let mut is_told = false;
    loop {
        let Err(error) = client.topic_or_create(topic, true).await else {
            return Ok(true);
        };
        if error.code() != Some(ErrorCode::UnknownTopicOrPartition) {
            return Err(error.into());
        }
        if begun.elapsed() >= timeout {
            return Ok(false);
        }
        if !std::mem::replace(&mut is_told, true) {
            note(&format!("there is no topic {topic} yet: waiting for it"));
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

impl Options {
    /// How long to wait for something to read, in milliseconds. Without an end, whatever kcli's own settings say.
    fn idle_max_ms(&self) -> u64 {
        self.timeout_ms.unwrap_or(u64::MAX)
    }

    /// The arguments of `kcli consume` that do the same.
    fn to_args(&self) -> Result<(GlobalArgs, ConsumeArgs)> {
        let global = client_settings::global_args(
            Some(self.bootstrap_server.clone()),
            self.command_config.clone(),
            &self.command_property,
            &[("group.id", self.group.clone())],
        )?;
        let mut args = self
            .formatter
            .consume_args(self.max_messages, self.idle_max_ms())?;
        args.topics.extend(self.topic.clone());
        args.partitions = self.partition.map(|index| vec![index]);
        args.offset = self.offset.as_deref().map(offset).transpose()?;
        args.from_beginning = self.from_beginning;
        if let Some(pattern) = &self.include {
            let regex = Regex::new(&whole_name_pattern(pattern));
            args.regex = Some(regex.map_err(|error| {
                CommandFailure::usage(format!("invalid --include {pattern}: {error}"))
            })?);
        }
        args.isolation_level = self.isolation_level;
        Ok((global, args))
    }
}

/// Kafka's pattern matches whole names. Before 4.0 a comma in it separated alternatives; no topic name has one.
fn whole_name_pattern(pattern: &str) -> String {
    // A comma within a repetition or a class keeps its meaning.
    let (mut alternatives, mut depth) = (String::new(), 0_usize);
    for character in pattern.chars() {
        match character {
            '{' | '[' => depth += 1,
            '}' | ']' => depth = depth.saturating_sub(1),
            _ => {}
        }
        match (character, depth) {
            (',', 0) => alternatives.push('|'),
            (' ', 0) => {}
            _ => alternatives.push(character),
        }
    }
    format!("^(?:{alternatives})$")
}

/// kcli's word for Kafka's.
fn offset(text: &str) -> Result<String> {
    let is_number = text.parse::<u64>().is_ok();
    match text.to_lowercase().as_str() {
        "earliest" => Ok("start".to_owned()),
        "latest" => Ok("end".to_owned()),
        number if is_number => Ok(number.to_owned()),
        _ => Err(CommandFailure::usage(format!(
            "The provided offset value '{text}' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long."
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(line: &str) -> String {
        let words: Vec<_> = line.split(' ').map(OsString::from).collect();
        let options: Options = options::parse(&words).expect(line);
        format!("{:?}", options.to_args().expect(line))
    }

    #[test]
    fn the_spellings_of_kafka_2_and_3_mean_the_same() {
        assert_eq!(
            args(
                "--broker-list a:1 --whitelist x,y.* --formatter kafka.tools.DefaultMessageFormatter"
            ),
            args("--bootstrap-server a:1 --include x|y.*")
        );
        assert_eq!(
            whole_name_pattern("x{1,2}, [,-.],y"),
            "^(?:x{1,2}|[,-.]|y)$"
        );
    }
}
