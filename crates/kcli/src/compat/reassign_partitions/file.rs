//! The JSON files of `kafka-reassign-partitions`, and the lists in its output.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Deserialize;
use serde_json::json;
use types::TopicPartition;

use crate::compat::partition_file::read_json;
use crate::failure::{CommandFailure, Result};

/// The log directory of a replica whose broker chooses.
const ANY_LOG_DIR: &str = "any";

/// The replicas of partitions, preferred leader first.
pub(super) type ReplicaAssignment = BTreeMap<TopicPartition, Vec<i32>>;

/// The contents of `--reassignment-json-file`.
#[derive(Debug, Default)]
pub(super) struct ReassignmentPlan {
    pub(super) replicas: ReplicaAssignment,
    /// The log directories that the plan names, by broker and partition.
    pub(super) log_dirs: BTreeMap<(i32, TopicPartition), String>,
}

#[derive(Debug, Deserialize)]
struct PlanFile {
    version: Option<i32>,
    partitions: Vec<PlanEntry>,
}

#[derive(Debug, Deserialize)]
struct PlanEntry {
    topic: String,
    partition: i32,
    replicas: Vec<i32>,
    log_dirs: Option<Vec<String>>,
}

#[derive(Debug, Deserialize)]
struct TopicsFile {
    version: Option<i32>,
    topics: Vec<TopicEntry>,
}

#[derive(Debug, Deserialize)]
struct TopicEntry {
    topic: String,
}

impl ReassignmentPlan {
    /// Reads and validates a plan.
    pub(super) fn read(path: &Path) -> Result<Self> {
        Self::new(read_json(path)?).map_err(CommandFailure::failed)
    }

    fn new(file: PlanFile) -> Result<Self, String> {
        check_version(file.version)?;
        if file.partitions.is_empty() {
            return Err("Partition reassignment list cannot be empty".to_owned());
        }
        let mut plan = Self::default();
        for entry in file.partitions {
            let partition = TopicPartition::new(entry.topic.as_str(), entry.partition);
            if entry.replicas.is_empty() {
                return Err("Partition replica list cannot be empty".to_owned());
            }
            if let Some(id) = duplicate(&entry.replicas) {
                return Err(format!(
                    "Partition replica lists may not contain duplicate entries: {partition} contains multiple entries for {id}"
                ));
            }
            if let Some(dirs) = entry.log_dirs {
                if dirs.len() != entry.replicas.len() {
                    return Err(format!(
                        "{partition} needs one entry in log_dirs for each replica"
                    ));
                }
                let named = entry
                    .replicas
                    .iter()
                    .zip(dirs)
                    .filter(|(_, dir)| dir != ANY_LOG_DIR);
                plan.log_dirs
                    .extend(named.map(|(id, dir)| ((*id, partition.clone()), dir)));
            }
            if plan
                .replicas
                .insert(partition.clone(), entry.replicas)
                .is_some()
            {
                return Err(format!(
                    "Partition reassignment contains duplicate topic partitions: {partition}"
                ));
            }
        }
        Ok(plan)
    }

    /// The topics of the plan's partitions.
    pub(super) fn topics(&self) -> BTreeSet<&str> {
        self.replicas
            .keys()
            .map(|partition| &*partition.topic)
            .collect()
    }
}

/// Reads `--topics-to-move-json-file`.
pub(super) fn read_topics(path: &Path) -> Result<Vec<String>> {
    let file: TopicsFile = read_json(path)?;
    check_version(file.version).map_err(CommandFailure::failed)?;
    let topics: Vec<_> = file.topics.into_iter().map(|entry| entry.topic).collect();
    if let Some(topic) = duplicate(&topics) {
        return Err(CommandFailure::failed(format!(
            "List of topics to reassign contains duplicate entries: [{topic}]"
        )));
    }
    Ok(topics)
}

fn check_version(version: Option<i32>) -> Result<(), String> {
    match version {
        None | Some(1) => Ok(()),
        Some(other) => Err(format!("Not supported version field value {other}")),
    }
}

/// An assignment as a plan. It names no log directories, so that it can always be executed as a rollback.
pub(super) fn plan_json(assignment: &ReplicaAssignment) -> String {
    let partitions = assignment.iter().map(|(partition, replicas)| {
        json!({
            "topic": &*partition.topic,
            "partition": partition.partition,
            "replicas": replicas,
            "log_dirs": vec![ANY_LOG_DIR; replicas.len()],
        })
    });
    json!({ "version": 1, "partitions": partitions.collect::<Vec<_>>() }).to_string()
}

/// The first item that occurs twice.
pub(super) fn duplicate<T: Ord>(items: &[T]) -> Option<&T> {
    let mut seen = BTreeSet::new();
    items.iter().find(|item| !seen.insert(*item))
}

/// The items, separated by commas.
pub(super) fn joined(items: impl IntoIterator<Item: ToString>) -> String {
    let items: Vec<_> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(",")
}

/// The ending of a noun for so many items.
pub(super) fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(entries: &str) -> Result<ReassignmentPlan, String> {
        let file = serde_json::from_str(&format!(r#"{{"partitions": [{entries}]}}"#));
        ReassignmentPlan::new(file.expect("JSON"))
    }

    #[test]
    fn a_plan_keeps_the_order_of_replicas_and_the_named_directories() {
        let entry = r#"{"topic":"t","partition":0,"replicas":[3,1],"log_dirs":["any","/b"]}"#;
        let (plan, partition) = (plan(entry).expect("valid"), TopicPartition::new("t", 0));
        assert_eq!(plan.replicas[&partition], [3, 1]);
        assert_eq!(plan.log_dirs, [((1, partition), "/b".to_owned())].into());
    }

    #[test]
    fn an_ambiguous_plan_is_rejected() {
        let entry = |rest: &str| format!(r#"{{"topic":"t","partition":0,"replicas":{rest}}}"#);
        for (entries, reason) in [
            (String::new(), "reassignment list cannot be empty"),
            (entry("[]"), "replica list cannot be empty"),
            (entry("[1,1]"), "multiple entries for 1"),
            (entry(r#"[1,2],"log_dirs":["any"]"#), "log_dirs"),
            (
                [entry("[1]"), entry("[2]")].join(","),
                "duplicate topic partitions: t-0",
            ),
        ] {
            let error = plan(&entries).expect_err(reason);
            assert!(error.contains(reason), "{error}");
        }
    }
}
