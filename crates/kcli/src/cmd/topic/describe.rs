//! `kcli topic describe`.

use std::collections::BTreeMap;

use clap::{Args, ValueEnum};
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::{ConfigEntry, ConfigSource, PartitionDetail, Resource, TopicDetail};
use futures_util::future::{OptionFuture, join};
use inspect::PartitionHealth;
use inspect::controllers::ControllerAvailability;
use inspect::survey::{ANSWER_WITHIN, within};
use serde_json::{Value, json};
use types::TimestampMs;

use super::groups::{self, TopicConsumerGroup};
use super::history::{self, HistoricalTopic};
use crate::cmd::events::parse;
use crate::context::CommandContext;
use crate::controllers;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    CommandReport, ObjectFields, ReportPage, RowFields, TableCell, TableColumn, fact,
};
use crate::partial;
use crate::replicas::{self, leader, offline};
use crate::{complete, topics};

const EXAMPLES: &str = "\
Examples:
  kcli topic describe cities                    describe one topic
  kcli topic describe --under-replicated        under-replicated partitions of all topics
  kcli topic describe --unavailable             offline partitions, which have no leader
  kcli topic describe cities --under-min-isr    partitions that reject writes with acks=all
  kcli topic describe cities --section groups   the groups that consume the topic
  kcli topic describe cities --at @-2h          the topic two hours ago, even if since deleted

ELR lists the eligible leader replicas, which have left the ISR but have every acknowledged record. LAST \
ELR lists replicas that may have them all. OFFLINE lists replicas on brokers or disks that are down. \
EPOCH is the leader epoch.";

/// Show the partitions, leaders, replicas, ISR and configs of topics.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TopicDescribeArgs {
    /// The topics to describe. With a partition filter, the default is all topics
    #[arg(value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    topics: Vec<String>,
    /// Show only these sections
    #[arg(long, value_name = "PART", value_delimiter = ',', default_values = ["summary", "partitions", "configs"])]
    section: Vec<Part>,
    /// Show the topic and its config overrides as they were at this time, such as @-2h or @2026-01-31T03:12
    #[arg(long, value_name = "@TIME", value_parser = parse::moment, allow_hyphen_values = true, requires = "topics")]
    at: Option<TimestampMs>,
    #[command(flatten)]
    filter: Filter,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
    Summary,
    Partitions,
    Configs,
    /// The groups that consume the topic. Not shown by default, because it queries every group.
    Groups,
}

#[derive(Debug, Args)]
#[group(multiple = false)]
struct Filter {
    /// Show only under-replicated partitions, which have replicas outside the ISR
    #[arg(long, visible_alias = "under-replicated-partitions")]
    under_replicated: bool,
    /// Show only offline partitions, which have no leader
    #[arg(long, visible_alias = "unavailable-partitions")]
    unavailable: bool,
    /// Show only partitions whose ISR is smaller than min.insync.replicas
    #[arg(long, visible_alias = "under-min-isr-partitions")]
    under_min_isr: bool,
    /// Show only partitions whose ISR size equals min.insync.replicas
    #[arg(long, visible_alias = "at-min-isr-partitions")]
    at_min_isr: bool,
}

impl Filter {
    fn is_set(&self) -> bool {
        self.under_replicated || self.unavailable || self.under_min_isr || self.at_min_isr
    }

    fn shows(&self, partition: &PartitionDetail, expected: &[i32], min_isr: Option<usize>) -> bool {
        let in_sync = partition.isr.len();
        if self.under_replicated {
            return expected.iter().any(|id| !partition.isr.contains(id));
        }
        if self.unavailable {
            return partition.leader < 0;
        }
        if self.under_min_isr {
            return min_isr.is_some_and(|min| in_sync < min);
        }
        !self.at_min_isr || min_isr == Some(in_sync)
    }
}

/// A topic with its configs and moves.
struct Described {
    topic: TopicDetail,
    configs: Vec<ConfigEntry>,
    /// Replicas that moves are adding: they need not be in sync yet.
    adding: BTreeMap<i32, Vec<i32>>,
    /// The groups that read it, if asked for.
    readers: Option<Vec<TopicConsumerGroup>>,
    /// `min.insync.replicas`, if the user may describe configs.
    min_isr: Option<usize>,
    /// Whether it is from the history, which does not know which replicas were offline.
    is_past: bool,
}

/// Describes them.
pub(crate) async fn run(mut describe: TopicDescribeArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    if describe.topics.is_empty() {
        if !describe.filter.is_set() {
            return Err(CommandFailure::usage("no topic specified").hint("see `kcli topic list`"));
        }
        let cluster = admin.client().all_topics().await?;
        describe.topics = cluster.topics.keys().map(ToString::to_string).collect();
        describe.topics.sort();
    }
    let has_groups = describe.section.contains(&Part::Groups);
    if has_groups && describe.at.is_some() {
        return Err(CommandFailure::usage(
            "no history is kept for groups: omit --at or the groups section",
        ));
    }
    let (mut page, mut json, mut failures) = (ReportPage::default(), Vec::new(), Vec::new());
    let mut all = match describe.at {
        Some(at) => as_they_were(&admin, &describe.topics, at).await,
        None => as_they_are(&admin, &describe.topics).await?,
    };
    let found = all.iter().filter_map(|(_, result)| result.as_ref().ok());
    let found: Vec<_> = found
        .map(|Described { topic, .. }| (topic.name.clone(), topic.partitions.len()))
        .collect();
    let mut missing_groups = Vec::new();
    let group_lags = has_groups.then_some(groups::of_topics(&admin, &found, &mut missing_groups));
    let current = all.iter_mut().flat_map(|(_, result)| result);
    let corrected = correct(&admin, current.filter(|described| !described.is_past));
    // At the same time, because both wait for a quorum that is down.
    let (group_lags, ()) = join(
        Box::pin(OptionFuture::from(group_lags)),
        Box::pin(corrected),
    )
    .await;
    let group_lags = group_lags.transpose()?;
    for (name, result) in all {
        match result {
            Ok(mut described) => {
                described.readers = group_lags.as_ref().map(|all| groups::readers(&name, all));
                if describe.has_something(&described) {
                    page = page.followed_by(describe.page(&described));
                    json.push(to_json(&described, &describe.filter, &missing_groups));
                }
            }
            Err(failure) => {
                json.push(json!({ "name": name, "error": failure.to_json() }));
                failures.push(failure);
            }
        }
    }
    if let ([failure], [_]) = (failures.as_slice(), describe.topics.as_slice()) {
        return Err(failure.clone());
    }
    context.output.print(&CommandReport::new(&json, page))?;
    failures.extend(missing_groups);
    // Released versions exit with 1 even if all topics were denied.
    partial::finish(failures).map_err(|_reported| CommandFailure::reported(ExitReason::Failed))
}

async fn as_they_are(admin: &Admin, names: &[String]) -> Result<Vec<(String, Result<Described>)>> {
    let mut all = Vec::new();
    for (name, result) in admin.describe_topics(names).await? {
        let result = match result {
            Ok(topic) => Ok(described(admin, topic).await?),
            Err(error) => Err(topics::explain(admin.client(), &name, error).await),
        };
        all.push((name, result));
    }
    Ok(all)
}

async fn as_they_were(
    admin: &Admin,
    names: &[String],
    at: TimestampMs,
) -> Vec<(String, Result<Described>)> {
    let mut all = Vec::new();
    for name in names {
        let described = history::topic(admin, name, at)
            .await
            .map(|past: HistoricalTopic| Described {
                topic: past.topic,
                configs: past.configs,
                adding: past.adding,
                readers: None,
                min_isr: past.min_isr,
                is_past: true,
            });
        all.push((name.clone(), described));
    }
    all
}

/// Adds the replicas that reassignments are adding. If the controllers have no majority, it corrects the partitions
/// instead, because brokers then still show leaders that have died.
async fn correct(admin: &Admin, all: impl Iterator<Item = &mut Described>) {
    let mut all: Vec<_> = all.collect();
    if all.is_empty() {
        return;
    }
    let mut partitions = all
        .iter_mut()
        .flat_map(|described| &mut described.topic.partitions);
    if let ControllerAvailability::Silent(silent) = controllers::availability(admin).await {
        return partitions.for_each(|partition| silent.correct(partition));
    }
    if partitions.all(|partition| partition.isr.len() >= partition.replicas.len()) {
        return;
    }
    let moving = within(
        ANSWER_WITHIN,
        "list reassignments",
        admin.list_reassignments(None),
    );
    let moving = moving.await.unwrap_or_default();
    for described in all {
        let own = moving
            .iter()
            .filter(|moved| *moved.partition.topic == described.topic.name);
        let own = own.map(|moved| (moved.partition.partition, moved.adding.clone()));
        described.adding = own.collect();
    }
}

async fn described(admin: &Admin, topic: TopicDetail) -> Result<Described> {
    let resource = Resource::topic(&topic.name);
    // Partitions are described even if the user may not describe configs.
    let configs = match admin.describe_configs(&resource, false).await {
        Err(client::Error::Refused(_)) => Vec::new(),
        configs => configs?,
    };
    let min_isr = configs.iter().find(|c| c.name == "min.insync.replicas");
    Ok(Described {
        min_isr: min_isr.and_then(|entry| entry.value.as_deref()?.parse().ok()),
        is_past: false,
        adding: BTreeMap::new(),
        readers: None,
        topic,
        configs,
    })
}

impl Described {
    /// `min.insync.replicas`, at most the number of replicas.
    fn min_isr(&self) -> Option<usize> {
        Some(self.min_isr?.min(self.replication_factor()))
    }

    fn state(&self, partition: &PartitionDetail) -> PartitionHealth {
        let expected = self.expected(partition);
        PartitionHealth::of(partition.leader, &expected, &partition.isr, self.min_isr())
    }

    /// Replicas that should be in sync.
    fn expected(&self, partition: &PartitionDetail) -> Vec<i32> {
        let adding = self.adding.get(&partition.index);
        let is_new = |id: &i32| adding.is_some_and(|adding| adding.contains(id));
        let expected = partition.replicas.iter().filter(|id| !is_new(id));
        expected.copied().collect()
    }

    fn replication_factor(&self) -> usize {
        self.topic
            .partitions
            .iter()
            .map(|p| self.expected(p).len())
            .max()
            .unwrap_or(0)
    }

    fn overrides(&self) -> impl Iterator<Item = &ConfigEntry> {
        self.configs
            .iter()
            .filter(|config| config.source == ConfigSource::Topic)
    }

    fn partitions<'a>(&'a self, filter: &'a Filter) -> impl Iterator<Item = &'a PartitionDetail> {
        let min_isr = self.min_isr();
        self.topic
            .partitions
            .iter()
            .filter(move |p| filter.shows(p, &self.expected(p), min_isr))
    }
}

impl TopicDescribeArgs {
    fn has_something(&self, described: &Described) -> bool {
        !self.filter.is_set() || described.partitions(&self.filter).next().is_some()
    }

    fn page(&self, described: &Described) -> ReportPage {
        let topic = &described.topic;
        let mut page = ReportPage::default();
        let shows = |part| self.section.contains(&part) && !self.filter.is_set();
        if shows(Part::Summary) {
            let title = format!("topic {}", topic.name);
            page = page.title(title).facts(facts(described).into_parts().1);
        }
        if self.section.contains(&Part::Partitions) || self.filter.is_set() {
            let shown = described.partitions(&self.filter);
            page = page.table(partitions(described).table(shown));
        }
        if shows(Part::Configs) && described.overrides().next().is_some() {
            page = page.table(configs().table(described.overrides()));
        }
        if let Some(readers) = described.readers.as_ref().filter(|_| !self.filter.is_set()) {
            page = page.table(groups::table(&topic.name, readers));
        }
        page
    }
}

/// The fields of a partition's row.
fn partitions(described: &Described) -> RowFields<'_, PartitionDetail> {
    let topic = described.topic.name.as_str();
    let elr = |replicas: &Option<Vec<i32>>| {
        fact(replicas).shown(TableCell::list(replicas.as_deref().unwrap_or_default()))
    };
    let rows = RowFields::new(move |it: &PartitionDetail| format!("{topic}-{}", it.index))
        .column_only(TableColumn::new("TOPIC"), move |_| TableCell::from(topic))
        .number("PARTITION", "partition", |it| fact(it.index))
        .number("LEADER", "leader", |it| leader(it.leader))
        .number("EPOCH", "leaderEpoch", |it| fact(it.leader_epoch))
        .text("REPLICAS", "replicas", |it| fact(&it.replicas))
        .text("IN SYNC", "inSyncReplicas", |it| fact(&it.isr))
        .text("ELR", "eligibleLeaderReplicas", move |it| elr(&it.elr))
        .text("LAST ELR", "lastKnownEligibleLeaderReplicas", move |it| {
            elr(&it.last_known_elr)
        });
    let rows = match described.is_past {
        true => rows,
        false => rows.text("OFFLINE", "offlineReplicas", |it| {
            offline(&it.offline_replicas)
        }),
    };
    rows.text("STATE", "state", |it| replicas::state(described.state(it)))
}

/// The fields of a config's row.
fn configs<'a>() -> RowFields<'a, ConfigEntry> {
    RowFields::new(|config: &ConfigEntry| config.name.clone())
        .text("CONFIG", "name", |config| fact(&config.name))
        .text("VALUE", "value", |config| {
            fact(&config.value).shown(TableCell::config(&config.name, config.value.as_deref()))
        })
        .json_only("source", |config| fact(config.source.name()))
}

/// The summary of a topic.
fn facts(described: &Described) -> ObjectFields {
    let topic = &described.topic;
    let is_internal = if topic.is_internal { "yes" } else { "no" };
    ObjectFields::default()
        .json_only("name", fact(&*topic.name))
        .with("id", "id", fact(topic.id.to_string()))
        .shown_only("partitions", topic.partitions.len().to_string())
        .with(
            "replicas",
            "replicationFactor",
            fact(described.replication_factor()),
        )
        .with(
            "min in sync",
            "minInSyncReplicas",
            fact(described.min_isr()),
        )
        .with(
            "internal",
            "isInternal",
            fact(topic.is_internal).shown(is_internal),
        )
}

fn to_json(described: &Described, filter: &Filter, missing_groups: &[CommandFailure]) -> Value {
    let shown = described.partitions(filter);
    let facts = facts(described)
        .json_only("partitions", fact(partitions(described).objects(shown)))
        .json_only("configs", fact(configs().objects(&described.configs)));
    let name = &described.topic.name;
    let facts = match &described.readers {
        Some(readers) => {
            let mut groups = groups::json(name, readers);
            let missing = missing_groups.iter();
            groups.extend(missing.map(|failure| json!({ "error": failure.to_json() })));
            facts.json_only("groups", fact(groups))
        }
        None => facts,
    };
    facts.into_parts().0
}
