//! `kafka-get-offsets`.

use std::collections::BTreeMap;
use std::ffi::OsString;

use clap::Parser;
use client::admin::{FoundOffset, TieredOffsetSpec};
use client::{Admin, IsolationLevel, OffsetSpec};
use types::TopicPartition;

use super::cluster::CompatConnectionArgs;
use super::topic_filter::TopicRegexFilter;
use super::{message, options};
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{note, print_text};
use crate::partial;

/// Show an offset of each partition, by default the latest.
#[derive(Debug, Parser)]
#[command(name = "kafka-get-offsets")]
struct Options {
    #[command(flatten)]
    cluster: CompatConnectionArgs,
    /// A regular expression for topics, or topic names separated by commas
    #[arg(long)]
    topic: Option<String>,
    /// Only these partitions, separated by commas
    #[arg(long, value_name = "N", value_delimiter = ',')]
    partitions: Vec<i32>,
    /// Topics with partitions: cities:0,people:1-3,pets:2-
    #[arg(long, value_name = "PATTERNS", conflicts_with_all = ["topic", "partitions"])]
    topic_partitions: Option<String>,
    /// latest, earliest, max-timestamp, earliest-local, latest-tiered, earliest-pending-upload, or a timestamp in milliseconds
    #[arg(long, default_value = "latest")]
    time: String,
    /// Exclude internal topics
    #[arg(long)]
    exclude_internal_topics: bool,
    /// Accepted for Kafka 2 scripts: the number of offsets per partition, which is always 1
    #[arg(long, value_name = "N", value_parser = ["1"])]
    offsets: Option<String>,
}

/// Topics with the partitions that are meant: from one up to, but not including, another.
#[derive(Debug)]
struct Rule {
    topics: TopicRegexFilter,
    from: i32,
    to: i32,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    let lookup = parse_offset_spec(&options.time)?;
    let rules = options.rules()?;
    options.cluster.work(async |admin| {
        let asked = options.meant(&rules, admin).await?;
        if asked.is_empty() {
            return Err(CommandFailure::failed(
                "Could not match any topic-partitions with the specified filters",
            ));
        }
        // In the order of Kafka's tool: 10 stands before 2.
        let mut lines = BTreeMap::new();
        let found = look_up(&partial::reader(admin), asked, lookup).await?;
        let is_complete = !found
            .values()
            .any(|found| found.as_ref().is_err_and(client::Error::is_unavailable));
        for (partition, found) in found {
            match found {
                Ok(found) if found.offset >= 0 => {
                    let line = format!(
                        "{}:{}:{}\n",
                        partition.topic, partition.partition, found.offset
                    );
                    lines.insert(partition.to_string(), line);
                }
                Ok(_) => {}
                Err(error) => {
                    let why = message::of(&error);
                    note(&format!(
                        "Skip getting offsets for topic-partition {partition} due to error: {why}"
                    ));
                }
            }
        }
        print_text(&lines.into_values().collect::<String>())?;
        if is_complete {
            Ok(())
        } else {
            Err(CommandFailure::reported(ExitReason::Failed))
        }
    })
}

/// The value of `--time`.
#[derive(Clone, Copy, Debug)]
enum Lookup {
    Log(OffsetSpec),
    Tiered(TieredOffsetSpec),
}

async fn look_up(
    admin: &Admin,
    partitions: Vec<TopicPartition>,
    lookup: Lookup,
) -> client::Result<BTreeMap<TopicPartition, client::Result<FoundOffset>>> {
    let spec = match lookup {
        Lookup::Log(spec) => spec,
        Lookup::Tiered(spec) => match admin.list_tiered_offsets(&partitions, spec).await? {
            Some(found) => return Ok(found),
            None if spec == TieredOffsetSpec::EarliestLocal => OffsetSpec::Earliest,
            None => {
                note("note: the brokers are too old to report this offset of tiered storage");
                return Ok(BTreeMap::new());
            }
        },
    };
    let asked: Vec<_> = partitions.into_iter().map(|key| (key, spec)).collect();
    admin
        .list_offsets(&asked, IsolationLevel::ReadUncommitted)
        .await
}

fn parse_offset_spec(text: &str) -> Result<Lookup> {
    Ok(match text {
        "latest" | "-1" => Lookup::Log(OffsetSpec::Latest),
        "earliest" | "-2" => Lookup::Log(OffsetSpec::Earliest),
        "max-timestamp" | "-3" => Lookup::Log(OffsetSpec::MaxTimestamp),
        "earliest-local" | "-4" => Lookup::Tiered(TieredOffsetSpec::EarliestLocal),
        "latest-tiered" | "-5" => Lookup::Tiered(TieredOffsetSpec::LatestTiered),
        "earliest-pending-upload" | "-6" => Lookup::Tiered(TieredOffsetSpec::EarliestPendingUpload),
        _ => match text.parse() {
            Ok(ms) => Lookup::Log(OffsetSpec::Timestamp(ms)),
            Err(_) => {
                return Err(
                    CommandFailure::usage(format!("Malformed time argument {text}."))
                        .hint("expected latest, earliest, max-timestamp or a time in milliseconds"),
                );
            }
        },
    })
}

impl Options {
    fn rules(&self) -> Result<Vec<Rule>> {
        if let Some(patterns) = &self.topic_partitions {
            return patterns.split(',').map(rule).collect();
        }
        let topics = || TopicRegexFilter::parse(self.topic.as_deref().unwrap_or(".*"));
        if self.partitions.is_empty() {
            return Ok(vec![Rule {
                topics: topics()?,
                from: 0,
                to: i32::MAX,
            }]);
        }
        let one = |index: &i32| {
            Ok(Rule {
                topics: topics()?,
                from: *index,
                to: index.saturating_add(1),
            })
        };
        self.partitions.iter().map(one).collect()
    }

    async fn meant(&self, rules: &[Rule], admin: &Admin) -> Result<Vec<TopicPartition>> {
        let cluster = admin.client().all_topics().await?;
        let topics = cluster
            .topics
            .values()
            .filter(|topic| !(self.exclude_internal_topics && topic.is_internal));
        let meant = topics.flat_map(|topic| {
            let partitions = topic.partitions.iter().map(|partition| partition.index);
            let is_meant =
                |index: &i32| rules.iter().any(|rule| rule.includes(&topic.name, *index));
            partitions
                .filter(is_meant)
                .map(|index| TopicPartition::new(topic.name.clone(), index))
        });
        Ok(meant.collect())
    }
}

impl Rule {
    fn includes(&self, topic: &str, partition: i32) -> bool {
        (self.from..self.to).contains(&partition) && self.topics.matches(topic)
    }
}

/// `TOPIC`, `TOPIC:N`, `TOPIC:N-M`, `TOPIC:N-`, `TOPIC:-M`; without a topic, of all.
fn rule(text: &str) -> Result<Rule> {
    let (topic, range) = text.split_once(':').unwrap_or((text, ""));
    let number = |digits: &str, none: i32| match digits {
        "" => Ok(none),
        _ => digits
            .parse()
            .map_err(|_e| CommandFailure::usage(format!("Invalid rule specification: {text}"))),
    };
    let (from, to) = match range.split_once('-') {
        Some((from, to)) => (number(from, 0)?, number(to, i32::MAX)?),
        None if range.is_empty() => (0, i32::MAX),
        None => (number(range, 0)?, number(range, 0)?.saturating_add(1)),
    };
    let topics = TopicRegexFilter::parse(if topic.is_empty() { ".*" } else { topic })?;
    Ok(Rule { topics, from, to })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_names_topics_and_a_range_of_partitions() {
        for (text, topic, included) in [
            ("a", "a", vec![0, 1, 2, 3]),
            ("a:1", "a", vec![1]),
            ("a:1-3", "a", vec![1, 2]),
            ("a:2-", "a", vec![2, 3]),
            ("a:-2", "a", vec![0, 1]),
            (":0", "b", vec![0]),
            ("a:0", "b", vec![]),
        ] {
            let rule = rule(text).expect(text);
            let found: Vec<i32> = (0..4)
                .filter(|index| rule.includes(topic, *index))
                .collect();
            assert_eq!(found, included, "{text}");
        }
        assert!(rule("a:x").is_err());
    }
}
