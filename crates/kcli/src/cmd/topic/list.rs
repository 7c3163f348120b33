//! `kcli topic list`.

use std::cmp::Reverse;
use std::time::Duration;

use clap::{Args, ValueEnum};
use client::metadata::Topic;
use inspect::time_spec;
use inspect::topics::{leaderless, replication_factor, under_replicated};
use regex::Regex;

use super::load::TopicLoad;
use crate::context::CommandContext;
use crate::controllers::CorrectedTopics;
use crate::failure::{CommandFailure, Result};
use crate::nearest::no_match;
use crate::output::{ColorTone, RowFields, TableCell, TableColumn, fact};
use crate::partial;

const EXAMPLES: &str = "\
Examples:
  kcli topic list --sort size                      find the topics that fill the disks
  kcli topic list --sort traffic --interval 30s    find the topics that are written to most

Bytes are those of one replica of each partition, after compression. RECORDS counts offsets, so a compacted topic \
has fewer records. Traffic is the growth of end offsets and log sizes during the interval, and does not include reads. \
If retention or compaction removes data meanwhile, BYTES/S is estimated from the average record size. RECORDS includes \
tiered storage, and BYTES does not; see `kcli remote status`.";

const INTERVAL_DEFAULT: Duration = Duration::from_secs(5);
/// In a shorter interval, the duration of the requests would dominate the rates.
const INTERVAL_MIN: Duration = Duration::from_millis(100);

/// List topics.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TopicListArgs {
    /// Include internal topics
    #[arg(long)]
    internal: bool,
    /// List only topics whose names match this regular expression
    #[arg(long, value_name = "RE")]
    regex: Option<Regex>,
    /// Show more columns (the same as -o wide)
    #[arg(long)]
    detail: bool,
    /// Add columns for the size or the traffic, and list the largest first
    #[arg(long, value_name = "BY")]
    sort: Option<TopicOrder>,
    /// How long --sort traffic measures, at least 100ms [default: 5s]
    #[arg(long, value_name = "TIME", value_parser = time_spec::duration)]
    interval: Option<Duration>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum TopicOrder {
    Size,
    Traffic,
}

impl TopicListArgs {
    /// How long to measure the traffic; `None` if it is not wanted.
    fn traffic_interval(&self) -> Result<Option<Duration>> {
        match (self.sort, self.interval) {
            (Some(TopicOrder::Traffic), Some(interval)) if interval < INTERVAL_MIN => {
                Err(CommandFailure::usage("--interval must be at least 100ms"))
            }
            (Some(TopicOrder::Traffic), interval) => Ok(interval.or(Some(INTERVAL_DEFAULT))),
            (_, Some(_)) => Err(CommandFailure::usage("--interval requires --sort traffic")),
            (_, None) => Ok(None),
        }
    }
}

/// Lists them.
pub(crate) async fn run(list: TopicListArgs, context: &CommandContext) -> Result {
    let interval = list.traffic_interval()?;
    let admin = partial::admin(context).await?;
    let shown = admin.client().all_topics().await?;
    let cluster = CorrectedTopics::of(&admin, shown).await.regular;
    let is_wanted = |topic: &&Topic| {
        let matches = list
            .regex
            .as_ref()
            .is_none_or(|re| re.is_match(&topic.name));
        matches && (list.internal || !topic.is_internal)
    };
    let topics = cluster.topics.values().map(|topic| &**topic);
    let mut topics: Vec<&Topic> = topics.filter(is_wanted).collect();
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    if let Some(regex) = list.regex.as_ref().filter(|_| topics.is_empty()) {
        let known = cluster.topics.keys().map(AsRef::as_ref);
        context.remark(&no_match("no listed topic matches", regex.as_str(), known));
    }
    let load = match list.sort {
        Some(_) => Some(TopicLoad::measure(&admin, &topics, interval, context).await?),
        None => None,
    };
    let optional = if list.detail {
        TableColumn::new
    } else {
        TableColumn::wide
    };
    let rows = RowFields::new(|topic: &&Topic| topic.name.to_string())
        .text("TOPIC", "name", |topic| fact(&*topic.name))
        .number("PARTITIONS", "partitions", |topic| {
            fact(topic.partitions.len())
        })
        .number("REPLICAS", "replicationFactor", |topic| {
            fact(replication_factor(topic))
        })
        .json_only("leaderless", |topic| fact(leaderless(topic)))
        .json_only("underReplicated", |topic| fact(under_replicated(topic)))
        .column_only(TableColumn::new("HEALTH"), |topic| health(topic))
        .field(optional("ID"), "id", |topic| fact(topic.id.to_string()))
        .field(optional("INTERNAL"), "isInternal", |topic| {
            fact(topic.is_internal)
        });
    let Some(load) = &load else {
        return context.output.print(&rows.report(&topics));
    };
    topics.sort_by_key(|topic| Reverse(load.of(topic)));
    let report = load.with_fields(rows).report(&topics);
    context.output.print(&report)?;
    load.check_complete()
}

fn health(topic: &Topic) -> TableCell {
    match (leaderless(topic), under_replicated(topic)) {
        (0, 0) => TableCell::toned("ok", ColorTone::Good),
        (0, n) => TableCell::toned(format!("{n} under-replicated"), ColorTone::Warn),
        (n, _) => TableCell::toned(format!("{n} without leader"), ColorTone::Bad),
    }
}
