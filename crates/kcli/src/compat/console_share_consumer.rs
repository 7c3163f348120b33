//! `kafka-console-share-consumer`: `kcli consume --share-group` with Kafka's options.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;

use super::console_consumer::{FormatterOptions, wait_for_topic};
use super::{client_settings, cluster, options};
use crate::cmd::consume::{self, ConsumeArgs};
use crate::failure::{CommandFailure, Result};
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
    let own = client_settings::own::<ConsumeArgs>(options.to_words()?)?;
    let idle_max = Duration::from_millis(options.idle_max_ms());
    with_context(&own.global, async |context| {
        let admin = cluster::admin(context, idle_max).await?;
        if !wait_for_topic(&options.topic, admin.client(), idle_max).await? {
            note("Processed a total of 0 messages");
            return Ok(());
        }
        let run = async || consume::run(own.command, context).await;
        until_interrupted(run, true, context).await
    })
}

impl Options {
    fn idle_max_ms(&self) -> u64 {
        self.timeout_ms.unwrap_or(u64::MAX)
    }

    /// The arguments of `kcli consume` that do the same.
    fn to_words(&self) -> Result<Vec<OsString>> {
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
        let mut words =
            client_settings::connection_args(&self.bootstrap_server, self.command_config.as_ref());
        let mut others = self.command_property.clone();
        others.retain(|config| {
            [GROUP_KEY, ACQUIRE_MODE_KEY]
                .iter()
                .all(|key| value_of(config, key).is_none())
        });
        words.extend(client_settings::words(&others, &[])?);
        let decision = self
            .reject
            .then_some("reject")
            .or(self.release.then_some("release"));
        let max_messages = self.max_messages.filter(|count| *count >= 0);
        let flags = [
            ("share-group", Some(group.to_owned())),
            ("acknowledge", decision.map(str::to_owned)),
            (
                "acquire-mode",
                values(ACQUIRE_MODE_KEY).next_back().map(str::to_lowercase),
            ),
            ("max-messages", max_messages.map(|count| count.to_string())),
            ("timeout-ms", Some(self.idle_max_ms().to_string())),
        ];
        for (name, value) in flags {
            words.extend(value.map(|value| OsString::from(format!("--{name}={value}"))));
        }
        words.extend(self.formatter.to_words()?);
        words.extend(["--".into(), (&self.topic).into()]);
        Ok(words)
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

    fn words(line: &str) -> Result<Vec<OsString>> {
        let line = format!("--bootstrap-server a:1 --topic t {line}");
        let words: Vec<_> = line.split_whitespace().map(OsString::from).collect();
        options::parse::<Options>(&words)?.to_words()
    }

    #[test]
    fn the_group_comes_from_the_option_or_the_config_and_both_must_agree() {
        let has = |line: &str, word: &str| words(line).expect(line).contains(&word.into());
        assert!(has("", "--share-group=console-share-consumer"));
        assert!(has("--consumer-property group.id=g", "--share-group=g"));
        assert!(has(
            "--group g --command-property group.id=g",
            "--share-group=g"
        ));
        assert!(words("--group g --command-property group.id=h").is_err());
    }

    #[test]
    fn kcli_accepts_the_translated_options() {
        let line = "--reject --max-messages 3 --command-property share.acquire.mode=record_limit \
                    --property print.delivery=true";
        let words = words(line).expect("valid");
        for word in [
            "--acknowledge=reject",
            "--acquire-mode=record_limit",
            "--formatter-property=print.delivery=true",
        ] {
            assert!(words.contains(&word.into()), "{word}");
        }
        assert!(client_settings::own::<ConsumeArgs>(words).is_ok());
    }
}
