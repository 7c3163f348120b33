//! `kafka-console-share-consumer`: `kcli consume --share-group` with Kafka's options.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;
use client::share::AcknowledgeType;

use super::console_consumer::{FormatterOptions, wait_for_topic};
use super::{client_settings, cluster, options};
use crate::cmd::consume::{self, ConsumeArgs};
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::output::note;
use crate::session::{until_interrupted, with_context};

/// Kafka's default for the share group.
const DEFAULT_GROUP: &str = "console-share-consumer";
const GROUP_KEY: &str = "group.id";
const ACQUIRE_MODE_KEY: &str = "share.acquire.mode";

/// Consume records as a member of a share group and print them to standard output.
#[derive(Debug, Parser)]
#[command(name = "kafka-console-share-consumer")]
struct Options {
    /// The bootstrap servers, separated by commas
    #[arg(long, value_name = "HOST:PORT", required = true)]
    bootstrap_server: String,
    /// The topic to consume
    #[arg(long, required = true)]
    topic: String,
    /// The share group [default: console-share-consumer]
    #[arg(long)]
    group: Option<String>,
    /// Exit after this many records
    #[arg(long, value_name = "N")]
    max_messages: Option<i64>,
    /// Exit when no record has arrived for this many milliseconds
    #[arg(long, value_name = "MS")]
    timeout_ms: Option<u64>,
    /// Reject the records instead of accepting them
    #[arg(long, conflicts_with = "release")]
    reject: bool,
    /// Release the records instead of accepting them
    #[arg(long)]
    release: bool,
    /// A properties file with consumer configs
    #[arg(long, visible_alias = "consumer-config", value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// A consumer config; may be repeated
    #[arg(long, visible_alias = "consumer-property", value_name = "KEY=VALUE")]
    command_property: Vec<String>,
    #[command(flatten)]
    formatter: FormatterOptions,
    /// Accepted and ignored: a record that cannot be deserialized is printed unchanged
    #[arg(long)]
    reject_message_on_error: bool,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    let (global, args) = options.to_args()?;
    let idle_max = Duration::from_millis(options.idle_max_ms());
    with_context(&global, async |context| {
        let admin = cluster::admin(context, idle_max).await?;
        if !wait_for_topic(&options.topic, admin.client(), idle_max).await? {
            note("Processed a total of 0 messages");
            return Ok(());
        }
        let run = async || consume::run(args, context).await;
        until_interrupted(run, true, context).await
    })
}

impl Options {
    fn idle_max_ms(&self) -> u64 {
        self.timeout_ms.unwrap_or(u64::MAX)
    }

    /// The arguments of `kcli consume` that do the same.
    fn to_args(&self) -> Result<(GlobalArgs, ConsumeArgs)> {
        let mut configs = client_settings::of_file(self.command_config.as_deref())?;
        configs.extend(self.command_property.iter().cloned());
        let values = |key| {
            configs
                .iter()
                .filter_map(move |config| value_of(config, key))
        };
        let mut groups = values(GROUP_KEY).chain(self.group.as_deref());
        let group = groups.next().unwrap_or(DEFAULT_GROUP);
        if let Some(other) = groups.find(|other| *other != group) {
            return Err(CommandFailure::usage(format!(
                "--group and group.id name different share groups: {group} and {other}"
            )));
        }
        let mut others = self.command_property.clone();
        others.retain(|config| {
            [GROUP_KEY, ACQUIRE_MODE_KEY]
                .iter()
                .all(|key| value_of(config, key).is_none())
        });
        let global = client_settings::global_args(
            Some(self.bootstrap_server.clone()),
            self.command_config.clone(),
            &others,
            &[],
        )?;
        let mut args = self
            .formatter
            .consume_args(self.max_messages, self.idle_max_ms())?;
        args.topics.push(self.topic.clone());
        args.share_group = Some(group.to_owned());
        args.acknowledge = self
            .reject
            .then_some(AcknowledgeType::Reject)
            .or(self.release.then_some(AcknowledgeType::Release));
        if let Some(mode) = values(ACQUIRE_MODE_KEY).next_back() {
            let invalid =
                |error| CommandFailure::usage(format!("{ACQUIRE_MODE_KEY}={mode}: {error}"));
            args.acquire_mode = Some(consume::acquire_mode(&mode.to_lowercase()).map_err(invalid)?);
        }
        Ok((global, args))
    }
}

/// The value of `KEY=VALUE`, if it has this key.
fn value_of<'a>(config: &'a str, key: &str) -> Option<&'a str> {
    let (name, value) = config.split_once('=')?;
    (name.trim() == key).then_some(value.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(line: &str) -> Result<ConsumeArgs> {
        let line = format!("--bootstrap-server a:1 --topic t {line}");
        let words: Vec<_> = line.split_whitespace().map(OsString::from).collect();
        Ok(options::parse::<Options>(&words)?.to_args()?.1)
    }

    #[test]
    fn the_group_comes_from_the_option_or_the_config_and_both_must_agree() {
        for (line, group) in [
            ("", "console-share-consumer"),
            ("--consumer-property group.id=g", "g"),
            ("--group g --command-property group.id=g", "g"),
        ] {
            assert_eq!(args(line).expect(line).share_group.as_deref(), Some(group));
        }
        assert!(args("--group g --command-property group.id=h").is_err());
    }

    #[test]
    fn the_options_become_those_of_kcli_consume() {
        let line = "--reject --max-messages 3 --command-property share.acquire.mode=RECORD_LIMIT \
                    --property print.delivery=true";
        let args = args(line).expect("valid");
        assert_eq!(args.acknowledge, Some(AcknowledgeType::Reject));
        assert_eq!(args.max_messages, Some(3));
        assert_eq!(
            args.acquire_mode,
            consume::acquire_mode("record_limit").ok()
        );
        assert_eq!(
            args.properties,
            [("print.delivery".to_owned(), "true".to_owned())]
        );
    }
}
