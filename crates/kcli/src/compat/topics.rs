//! `kafka-topics`.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fmt::Write as _;

use clap::{Args, Parser};
use client::Admin;
use client::admin::{
    ConfigEntry, ConfigSource, DescribedBroker, NewTopic, PartitionDetail, Reassignment, Resource,
    TopicDetail,
};
use client::metadata::Topic;
use inspect::survey::{ANSWER_WITHIN, within};
use types::{ErrorCode, TopicPartition, Uuid};

use super::cluster::CompatConnectionArgs;
use super::message::{refused, report_on_stdout};
use super::topic_filter::TopicRegexFilter;
use super::{node, options};
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;
use crate::partial;
use crate::topics::{key_value, wait_until};

/// Create, list, describe, alter and delete topics.
#[derive(Debug, Parser)]
#[command(name = "kafka-topics")]
struct Options {
    #[command(flatten)]
    cluster: CompatConnectionArgs,
    #[command(flatten)]
    action: Action,
    /// The topic name; except with --create, a regular expression or names separated by commas
    #[arg(long, required_if_eq_any = [("create", "true"), ("alter", "true"), ("delete", "true")])]
    topic: Option<String>,
    /// With --describe, the topic ID instead of the name
    #[arg(long, value_name = "ID", requires = "describe")]
    topic_id: Option<String>,
    /// The number of partitions; with --alter, the new total
    #[arg(long, value_name = "N", required_if_eq("alter", "true"), conflicts_with_all = ["list", "describe", "delete"])]
    partitions: Option<i32>,
    /// The replication factor
    #[arg(long, value_name = "N", requires = "create")]
    replication_factor: Option<i32>,
    /// A manual replica assignment: 1:2,2:3 gives the brokers of two partitions
    #[arg(long, value_name = "IDS", requires = "create", conflicts_with_all = ["partitions", "replication_factor"])]
    replica_assignment: Option<String>,
    /// A config of the new topic; may be repeated
    #[arg(long, value_name = "KEY=VALUE", requires = "create")]
    config: Vec<String>,
    /// Do not fail if the topic does not exist
    #[arg(long, conflicts_with_all = ["create", "list"])]
    if_exists: bool,
    /// Do not fail if the topic already exists
    #[arg(long, requires = "create")]
    if_not_exists: bool,
    /// Exclude internal topics
    #[arg(long, conflicts_with_all = ["create", "alter", "delete"])]
    exclude_internal: bool,
    #[command(flatten)]
    only: Only,
    /// Accepted and ignored: all pages of partitions are always requested
    #[arg(long, value_name = "N")]
    partition_size_limit_per_response: Option<i32>,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Action {
    /// Create a topic
    #[arg(long)]
    create: bool,
    /// Increase the number of partitions
    #[arg(long)]
    alter: bool,
    /// Delete topics and all their records
    #[arg(long)]
    delete: bool,
    /// Show the partitions and configs of topics
    #[arg(long)]
    describe: bool,
    /// List topics
    #[arg(long)]
    list: bool,
}

/// Which partitions or topics `--describe` shows.
#[derive(Debug, Args)]
struct Only {
    /// Show only under-replicated partitions
    #[arg(long, requires = "describe")]
    under_replicated_partitions: bool,
    /// Show only partitions without a leader
    #[arg(long, requires = "describe")]
    unavailable_partitions: bool,
    /// Show only partitions whose ISR is smaller than min.insync.replicas
    #[arg(long, requires = "describe")]
    under_min_isr_partitions: bool,
    /// Show only partitions whose ISR size equals min.insync.replicas
    #[arg(long, requires = "describe")]
    at_min_isr_partitions: bool,
    /// Show only topics with overridden configs, without their partitions
    #[arg(long, requires = "describe", conflicts_with_all =
        ["under_replicated_partitions", "unavailable_partitions", "under_min_isr_partitions", "at_min_isr_partitions"])]
    topics_with_overrides: bool,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    let outcome = options
        .cluster
        .work(async |admin| options.carry_out(admin).await);
    // Kafka's tool tells failures on standard output, where scripts look for them.
    match outcome {
        Err(failure) if !failure.is_reported && failure.exit != ExitReason::Usage => {
            Err(report_on_stdout("topic command :", &failure)?)
        }
        outcome => outcome,
    }
}

impl Options {
    async fn carry_out(&self, admin: &Admin) -> Result {
        match &self.action {
            Action { create: true, .. } => self.create(admin).await,
            Action { alter: true, .. } => self.alter(admin).await,
            Action { delete: true, .. } => self.delete(admin).await,
            Action { describe: true, .. } => self.describe(admin).await,
            _ => {
                let names = self.chosen(admin).await?;
                print_text(&format!("{}\n", names.join("\n")))
            }
        }
    }

    /// The name of the topic to be made.
    fn topic(&self) -> &str {
        self.topic.as_deref().unwrap_or_default()
    }

    async fn create(&self, admin: &Admin) -> Result {
        let name = self.topic();
        let topic = self.new_topic()?;
        if name.contains(['.', '_']) {
            print_text(
                "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could \
                collide. To avoid issues it is best to use either, but not both.\n",
            )?;
        }
        for (_, created) in admin
            .create_topics(&[topic], false)
            .await
            .map_err(refused)?
        {
            match created {
                Ok(_) => {}
                Err(error)
                    if self.if_not_exists
                        && error.code() == Some(ErrorCode::TopicAlreadyExists) =>
                {
                    return Ok(());
                }
                Err(error) => return Err(refused(error)),
            }
        }
        let has_leaders = |topic: Option<&Topic>| {
            topic.is_some_and(|it| it.partitions.iter().all(|p| p.has_leader()))
        };
        wait_until(admin.client(), name, has_leaders).await;
        print_text(&format!("Created topic {name}.\n"))
    }

    fn new_topic(&self) -> Result<NewTopic> {
        if self.partitions.is_some_and(|count| count < 1) {
            return Err(CommandFailure::failed(
                "The partitions must be greater than 0",
            ));
        }
        let factor = self.replication_factor.map(i16::try_from).transpose();
        let factor = factor
            .ok()
            .filter(|factor| factor.is_none_or(|factor| factor >= 1));
        let factor = factor.ok_or_else(|| {
            CommandFailure::failed(format!(
                "The replication factor must be between 1 and {} inclusive",
                i16::MAX
            ))
        })?;
        let configs = self.config.iter().map(|pair| {
            key_value(pair).map_err(|_of_kcli| {
                CommandFailure::failed(
                    "requirement failed: Invalid topic config: all configs to be added must be in the format \"key=val\".",
                )
            })
        });
        Ok(NewTopic {
            name: self.topic().to_owned(),
            partition_count: self.partitions,
            replication_factor: factor,
            assignment: self
                .replica_assignment
                .as_deref()
                .map(assignment)
                .transpose()?
                .unwrap_or_default(),
            configs: configs.collect::<Result<_>>()?,
        })
    }

    /// The names of the topics that the options are about, in order.
    async fn chosen(&self, admin: &Admin) -> Result<Vec<String>> {
        let filter = self
            .topic
            .as_deref()
            .map(TopicRegexFilter::parse)
            .transpose()?;
        let cluster = admin.client().all_topics().await.map_err(refused)?;
        let topics = cluster.topics.values().filter(|topic| {
            let is_named = filter
                .as_ref()
                .is_none_or(|filter| filter.matches(&topic.name));
            is_named && !(self.exclude_internal && topic.is_internal)
        });
        let mut names: Vec<_> = topics.map(|topic| topic.name.to_string()).collect();
        names.sort();
        Ok(names)
    }

    /// As [`Self::chosen`]; that a topic was named and is not there is a failure, unless it may be so.
    async fn chosen_and_there(&self, admin: &Admin) -> Result<Vec<String>> {
        let names = self.chosen(admin).await?;
        match &self.topic {
            Some(name) if names.is_empty() && !name.is_empty() && !self.if_exists => Err(
                CommandFailure::failed(format!("Topic '{name}' does not exist as expected")),
            ),
            _ => Ok(names),
        }
    }

    async fn alter(&self, admin: &Admin) -> Result {
        let total = self.partitions.unwrap_or_default();
        for name in self.chosen_and_there(admin).await? {
            admin
                .create_partitions(&name, total, false)
                .await
                .map_err(refused)?;
            let has_grown = |topic: Option<&Topic>| {
                topic.is_some_and(|it| it.partitions.len() >= as_size(total))
            };
            wait_until(admin.client(), &name, has_grown).await;
        }
        Ok(())
    }

    async fn delete(&self, admin: &Admin) -> Result {
        let names = self.chosen_and_there(admin).await?;
        if names.is_empty() {
            return Ok(());
        }
        for (name, deleted) in admin.delete_topics(&names).await.map_err(refused)? {
            deleted.map_err(refused)?;
            wait_until(admin.client(), &name, |topic| topic.is_none()).await;
        }
        Ok(())
    }

    async fn describe(&self, admin: &Admin) -> Result {
        let names = match self
            .topic_id
            .as_deref()
            .filter(|id| *id != Uuid::ZERO.to_string())
        {
            Some(id) => self.with_id(admin, id).await?,
            None => self.chosen_and_there(admin).await?,
        };
        if names.is_empty() {
            return Ok(());
        }
        let live: BTreeSet<i32> = admin.client().cluster().brokers.keys().copied().collect();
        // Without a quorum the request waits, so it gets a connection of its own.
        let reader = partial::reader(admin);
        let moves = within(
            ANSWER_WITHIN,
            "list reassignments",
            reader.list_reassignments(None),
        );
        let moves = moves.await.unwrap_or_default();
        let brokers = admin.describe_cluster().await.map_err(refused)?.brokers;
        let mut text = String::new();
        for (name, topic) in admin.describe_topics(&names).await.map_err(refused)? {
            let resource = Resource::topic(&name);
            let configs = admin
                .describe_configs(&resource, false)
                .await
                .map_err(refused)?;
            let described = Described {
                topic: topic.map_err(refused)?,
                configs,
                moves: &moves,
            };
            if !self.only.is_about_partitions() {
                described.tell_topic(self.only.topics_with_overrides, &mut text);
            }
            if !self.only.topics_with_overrides {
                let partitions = described.topic.partitions.iter();
                let wanted =
                    partitions.filter(|partition| self.only.shows(partition, &described, &live));
                wanted.for_each(|partition| described.tell(partition, &brokers, &mut text));
            }
        }
        print_text(&text)
    }

    async fn with_id(&self, admin: &Admin, id: &str) -> Result<Vec<String>> {
        let cluster = admin.client().all_topics().await.map_err(refused)?;
        let mut topics = cluster.topics.values();
        match topics.find(|topic| {
            topic.id.to_string() == id && !(self.exclude_internal && topic.is_internal)
        }) {
            Some(topic) => Ok(vec![topic.name.to_string()]),
            None if self.if_exists => Ok(Vec::new()),
            None => Err(CommandFailure::failed(format!(
                "TopicId '{id}' does not exist as expected"
            ))),
        }
    }
}

fn as_size(count: i32) -> usize {
    usize::try_from(count).unwrap_or_default()
}

/// `1:2,2:3`: the brokers of each partition.
fn assignment(text: &str) -> Result<Vec<Vec<i32>>> {
    let mut partitions: Vec<Vec<i32>> = Vec::new();
    for (index, part) in text.split(',').enumerate() {
        let id = |id: &str| {
            id.trim()
                .parse()
                .map_err(|_e| CommandFailure::failed(format!("{id:?} is not a broker id")))
        };
        let ids = part.split(':').map(id).collect::<Result<Vec<i32>>>()?;
        let twice: BTreeSet<_> = ids
            .iter()
            .filter(|id| ids.iter().filter(|it| it == id).count() > 1)
            .collect();
        if !twice.is_empty() {
            let twice: Vec<_> = twice.iter().map(ToString::to_string).collect();
            let message = format!(
                "Partition replica lists may not contain duplicate entries: {}",
                twice.join(",")
            );
            return Err(CommandFailure::failed(message));
        }
        if partitions
            .first()
            .is_some_and(|first| first.len() != ids.len())
        {
            let message = format!("Partition {index} has different replication factor: {ids:?}");
            return Err(CommandFailure::failed(message));
        }
        partitions.push(ids);
    }
    Ok(partitions)
}

impl Only {
    fn is_about_partitions(&self) -> bool {
        self.under_replicated_partitions
            || self.unavailable_partitions
            || self.under_min_isr_partitions
            || self.at_min_isr_partitions
    }

    fn shows(
        &self,
        partition: &PartitionDetail,
        topic: &Described<'_>,
        live: &BTreeSet<i32>,
    ) -> bool {
        let in_sync = partition.isr.len();
        let min = topic.min_isr();
        !self.is_about_partitions()
            || (self.under_replicated_partitions && in_sync < topic.replication_factor(partition))
            || (self.unavailable_partitions && !live.contains(&partition.leader))
            || (self.under_min_isr_partitions
                && (partition.leader < 0 || min.is_some_and(|min| in_sync < min)))
            || (self.at_min_isr_partitions && min == Some(in_sync))
    }
}

/// A topic with what is told about it.
struct Described<'a> {
    topic: TopicDetail,
    configs: Vec<ConfigEntry>,
    /// The moves under way in the cluster.
    moves: &'a [Reassignment],
}

impl Described<'_> {
    fn min_isr(&self) -> Option<usize> {
        let mut configs = self.configs.iter();
        let config = configs.find(|config| config.name == "min.insync.replicas")?;
        config.value.as_deref()?.parse().ok()
    }

    fn move_of(&self, partition: &PartitionDetail) -> Option<&Reassignment> {
        let is_it =
            |of: &TopicPartition| *of.topic == *self.topic.name && of.partition == partition.index;
        self.moves.iter().find(|it| is_it(&it.partition))
    }

    /// How many replicas there are but for those that a move adds.
    fn replication_factor(&self, partition: &PartitionDetail) -> usize {
        let adding = self.move_of(partition).map_or(0, |it| it.adding.len());
        partition.replicas.len() - adding.min(partition.replicas.len())
    }

    fn tell_topic(&self, only_with_overrides: bool, text: &mut String) {
        let own = self
            .configs
            .iter()
            .filter(|config| config.source != ConfigSource::Default);
        let own: Vec<_> = own
            .map(|it| format!("{}={}", it.name, it.value.as_deref().unwrap_or("null")))
            .collect();
        if only_with_overrides && own.is_empty() {
            return;
        }
        let TopicDetail {
            name,
            id,
            partitions,
            ..
        } = &self.topic;
        let id = if id.is_zero() {
            String::new()
        } else {
            format!("\tTopicId: {id}")
        };
        let factor = partitions
            .first()
            .map_or(0, |first| self.replication_factor(first));
        let (count, configs) = (partitions.len(), own.join(","));
        let told = writeln!(
            text,
            "Topic: {name}{id}\tPartitionCount: {count}\tReplicationFactor: {factor}\tConfigs: {configs}"
        );
        told.expect("a string takes all");
    }

    fn tell(&self, partition: &PartitionDetail, brokers: &[DescribedBroker], text: &mut String) {
        let ids = |ids: &[i32]| {
            ids.iter()
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(",")
        };
        let known = |known: &Option<Vec<i32>>| known.as_deref().map_or("N/A".to_owned(), ids);
        let leader = match partition.leader {
            none if none < 0 => "none".to_owned(),
            id => id.to_string(),
        };
        let moving = self.move_of(partition).map_or(String::new(), |it| {
            let nodes = |ids: &[i32]| {
                ids.iter()
                    .map(|id| node::named(*id, brokers))
                    .collect::<Vec<_>>()
                    .join(",")
            };
            format!(
                "\tAdding Replicas: {}\tRemoving Replicas: {}",
                nodes(&it.adding),
                nodes(&it.removing)
            )
        });
        let told = writeln!(
            text,
            "\tTopic: {}\tPartition: {}\tLeader: {leader}\tReplicas: {}\tIsr: {}{moving}\tElr: {}\tLastKnownElr: {}",
            self.topic.name,
            partition.index,
            ids(&partition.replicas),
            ids(&partition.isr),
            known(&partition.elr),
            known(&partition.last_known_elr),
        );
        told.expect("a string takes all");
    }
}
