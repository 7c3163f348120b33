//! `kcli topic create`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::{CreatedTopic, NewTopic};
use client::metadata::Topic;
use client::{Admin, Error};
use config::ConfigKeyScope;
use types::ErrorCode;

use crate::cmd::config::warnings::of_new_local_retention;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::nearest::with_key_hints;
use crate::output::note;
use crate::topics::{self, config_value};

const EXAMPLES: &str = "\
Examples:
  kcli topic create cities -p 6 -r 3                        six partitions, replication factor 3
  kcli topic create cities -p 6 -r 3 -c min.insync.replicas=2
  kcli topic create cities --replica-assignment 1:2:3,2:3:1 two partitions, assigned manually
  kcli topic create cities -p 6 -r 3 --if-not-exists --dry-run";

/// Create topics.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TopicCreateArgs {
    /// The names of the topics to create
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// The number of partitions [default: the broker's num.partitions]
    #[arg(short = 'p', long, value_name = "N")]
    partitions: Option<i32>,
    /// The number of replicas of each partition [default: the broker's default.replication.factor]
    #[arg(short = 'r', long, value_name = "N")]
    replication_factor: Option<i16>,
    /// Set a topic config; may be repeated
    #[arg(
        short = 'c',
        long,
        value_name = "KEY=VALUE",
        value_parser = config_value,
        add = ArgValueCompleter::new(complete::topic_settings)
    )]
    config: Vec<(String, String)>,
    /// The broker IDs for each partition, preferred leader first. For example, 1:2,2:3 creates two partitions
    #[arg(
        long,
        value_name = "IDS",
        value_parser = assignment,
        conflicts_with_all = ["partitions", "replication_factor"]
    )]
    replica_assignment: Option<Assignment>,
    /// Do not fail if a topic already exists
    #[arg(long)]
    if_not_exists: bool,
    /// Return as soon as the topic is created, without waiting for its leaders to be elected
    #[arg(long)]
    no_wait: bool,
    /// Wait until every partition has a leader (the default)
    #[arg(long, hide = true)]
    wait: bool,
}

type Assignment = Vec<Vec<i32>>;

/// Creates them.
pub(crate) async fn run(create: TopicCreateArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let topics: Vec<NewTopic> = create
        .topics
        .iter()
        .map(|name| create.topic(name))
        .collect();
    let results = admin.create_topics(&topics, context.is_dry_run).await?;
    let mut items = Vec::new();
    for (name, result) in results {
        items.push(match result {
            Ok(created) => {
                if !context.is_dry_run && !create.no_wait {
                    topics::wait_until(admin.client(), &name, has_leaders).await;
                    create.warn_about_absent(&admin, &name, context).await;
                    create.warn_about_single(&admin, &created, context);
                }
                let configs = create.config.iter().cloned().collect();
                for warning in Box::pin(of_new_local_retention(&admin, &name, configs)).await {
                    note(&warning);
                }
                item(&created, context.is_dry_run)
            }
            Err(error) if create.accepts(&error) => ItemResult::done(name, "exists"),
            Err(error) => ItemResult::failed(name, create.explain(&admin, error).await),
        });
    }
    items::finish(context, "TOPIC", &items)
}

fn item(created: &CreatedTopic, is_dry_run: bool) -> ItemResult {
    let result = if is_dry_run {
        "would be created"
    } else {
        "created"
    };
    let count = |n: i32| (n >= 0).then_some(n);
    ItemResult::done(created.name.as_str(), result)
        .with("PARTITIONS", count(created.partition_count))
        .with("REPLICAS", count(created.replication_factor.into()))
        .with(
            "ID",
            (!created.id.is_zero()).then(|| created.id.to_string()),
        )
}

impl TopicCreateArgs {
    fn topic(&self, name: &str) -> NewTopic {
        NewTopic {
            name: name.to_owned(),
            partition_count: self.partitions,
            replication_factor: self.replication_factor,
            assignment: self.replica_assignment.clone().unwrap_or_default(),
            configs: self.config.iter().cloned().collect(),
        }
    }

    fn accepts(&self, error: &Error) -> bool {
        self.if_not_exists && error.code() == Some(ErrorCode::TopicAlreadyExists)
    }

    async fn explain(&self, admin: &Admin, error: Error) -> CommandFailure {
        let mut failure = CommandFailure::from(error);
        match failure.code() {
            Some(ErrorCode::InvalidReplicationFactor | ErrorCode::InvalidReplicaAssignment) => {
                failure.hints.extend(self.replication_hint(admin).await);
            }
            Some(ErrorCode::InvalidConfig) => {
                let keys = self.config.iter().map(|(key, _)| key.as_str());
                return with_key_hints(failure, ConfigKeyScope::Topic, keys);
            }
            _ => {}
        }
        failure
    }

    async fn replication_hint(&self, admin: &Admin) -> Option<String> {
        let cluster = admin.describe_cluster().await.ok()?;
        let fenced: Vec<_> = cluster
            .brokers
            .iter()
            .filter(|broker| broker.is_fenced == Some(true))
            .map(|broker| broker.broker.id.to_string())
            .collect();
        let alive = cluster.brokers.len() - fenced.len();
        let asked = self.replication_factor.map_or(String::new(), |n| {
            format!("the replication factor is {n}, and ")
        });
        let brokers = match alive {
            1 => "broker is",
            _ => "brokers are",
        };
        let fenced = match fenced.as_slice() {
            [] => String::new(),
            [one] => format!(" (1 is fenced: broker {one})"),
            several => format!(
                " ({} are fenced: brokers {})",
                several.len(),
                several.join(", ")
            ),
        };
        Some(format!("{asked}{alive} {brokers} alive{fenced}"))
    }

    /// Warns about replicas on brokers that are down: the topic is created all the same.
    async fn warn_about_absent(&self, admin: &Admin, name: &str, context: &CommandContext) {
        let Ok(topic) = admin.client().topic(name).await else {
            return;
        };
        let all = topic.partitions.iter();
        let short = all.filter(|p| p.isr.len() < p.replicas.len()).count();
        if short > 0
            && let Some(alive) = self.replication_hint(admin).await
        {
            context.remark(&format!(
                "note: {short} partitions of {name} start under-replicated: {alive}"
            ));
        }
    }

    /// Warns if the topic has one replica by default, though there are more brokers.
    fn warn_about_single(&self, admin: &Admin, created: &CreatedTopic, context: &CommandContext) {
        let brokers = admin.client().cluster().brokers.len().min(3);
        let is_asked = self.replication_factor.is_some() || self.replica_assignment.is_some();
        if !is_asked && created.replication_factor == 1 && brokers > 1 {
            context.remark(&format!(
                "note: {} has one replica, so it is offline whenever its broker is down; -r \
                 {brokers} sets a higher replication factor",
                created.name
            ));
        }
    }
}

fn has_leaders(topic: Option<&Topic>) -> bool {
    topic.is_some_and(|topic| topic.partitions.iter().all(|p| p.has_leader()))
}

fn assignment(text: &str) -> Result<Assignment, String> {
    let partition = |part: &str| {
        let ids = part.split(':').map(str::trim);
        ids.map(|id| {
            id.parse::<i32>()
                .map_err(|_e| format!("{id:?} is not a broker id"))
        })
        .collect()
    };
    text.split(',').map(partition).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_assignment_names_brokers_by_partition() {
        assert_eq!(assignment("1:2,2:3"), Ok(vec![vec![1, 2], vec![2, 3]]));
        assert!(assignment("1:x").is_err());
    }
}
