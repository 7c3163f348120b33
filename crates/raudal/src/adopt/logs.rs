//! Reads all logs of the node, one thread for each directory, and compares them with the metadata.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::thread;

use config::server::ServerConfig;
use metadata::{MetadataImage, ResourceKind};
use storage::LogDeps;
use storage::adoption::{Ending, FoundBatch, KafkaDir, LogSurvey, survey_log};
use types::{NodeId, TopicPartition};

use super::coordinators::{Coordinators, Summary};
use super::findings::Findings;
use super::identity::Identities;
use super::kraft::MetadataLog;
use super::progress::{Progress, size};
use super::translate::REMOTE_STORAGE;
use crate::data::KAFKA_METADATA;
use crate::failure::Failure;

/// For the quorum's store with its reserve, checkpoints and indexes.
const SPARE_BYTES: u64 = 32 << 20;

/// The logs of the node.
pub(super) struct Logs {
    pub(super) dirs: Vec<Dir>,
    pub(super) coordinators: Summary,
}

/// A log directory, and those of its logs that can be read.
pub(super) struct Dir {
    pub(super) kafka: KafkaDir,
    pub(super) logs: Vec<(TopicPartition, LogSurvey)>,
}

/// What the threads share.
struct Surveyor<'a> {
    node_id: NodeId,
    metadata: &'a MetadataLog,
    image: &'a MetadataImage,
    deps: &'a LogDeps,
    progress: Progress,
}

impl Logs {
    /// Verifies every checksum, and changes nothing.
    pub(super) fn survey(
        config: &ServerConfig,
        identities: &Identities,
        metadata: &MetadataLog,
        image: &MetadataImage,
        deps: &LogDeps,
        findings: &mut Findings,
    ) -> Result<Self, Failure> {
        let paths = identities.all.iter().map(|(path, _)| path);
        let paths = paths.filter(|path| config.roles.broker && config.log_dirs.contains(path));
        let dirs = paths.map(|path| KafkaDir::read(&deps.disk, path, metadata.crash));
        let dirs: Result<Vec<_>, _> = dirs.collect();
        let dirs = dirs.map_err(|error| Failure::Data(error.to_string()))?;
        let total_bytes = dirs.iter().map(|dir| segment_bytes(dir, deps)).sum();
        let surveyor = &Surveyor {
            node_id: config.node_id,
            metadata,
            image,
            deps,
            progress: Progress::begin("verified", total_bytes, Arc::clone(&deps.clock)),
        };
        let mut logs = Self {
            dirs: Vec::new(),
            coordinators: Summary::default(),
        };
        thread::scope(|scope| {
            let begin = |dir| scope.spawn(move || surveyor.survey_dir(dir));
            for thread in dirs.into_iter().map(begin).collect::<Vec<_>>() {
                let died = |_panic| Failure::Other("a thread of the check has died".to_owned());
                let (dir, summary, found) = thread.join().map_err(died)?;
                logs.dirs.push(dir);
                logs.coordinators.extend(summary);
                findings.extend(found);
            }
            Ok::<_, Failure>(())
        })?;
        logs.look_for_missing(config.node_id, image, findings);
        logs.judge_coordinators(findings);
        Ok(logs)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &(TopicPartition, LogSurvey)> {
        self.dirs.iter().flat_map(|dir| &dir.logs)
    }

    /// A replica that may lead and has lost its folder would make the others cut their logs.
    fn look_for_missing(&self, node_id: NodeId, image: &MetadataImage, findings: &mut Findings) {
        let dirs = || self.dirs.iter().map(|dir| &dir.kafka);
        let folders: BTreeSet<&String> = dirs().flat_map(|dir| &dir.folders).collect();
        for (topic, index, partition) in image.partitions_of(node_id) {
            let name = TopicPartition::new(Arc::clone(topic.name()), index);
            let had_records = |dir: &KafkaDir| dir.recovery_points.get(&name) > Some(&0);
            if partition.elr.contains(&node_id)
                && !folders.contains(&name.to_string())
                && dirs().any(had_records)
            {
                let text = format!("the folder {name} is gone, and Kafka had records in it");
                findings.obstacles.push(text);
            }
        }
    }

    fn judge_coordinators(&self, findings: &mut Findings) {
        let (foreign, unreadable) = (
            self.coordinators.foreign_count,
            self.coordinators.unreadable_count,
        );
        if foreign > 0 {
            findings.left_behind.push(format!(
                "share groups and the members of streams groups: {foreign} records; committed offsets come along"
            ));
        }
        if unreadable > 0 {
            findings.obstacles.push(format!(
                "{unreadable} records of groups or transactions are not as Kafka 4.4 writes them"
            ));
        }
    }
}

impl Surveyor<'_> {
    fn survey_dir(&self, kafka: KafkaDir) -> (Dir, Summary, Findings) {
        let (mut logs, mut summary) = (Vec::new(), Summary::default());
        let mut findings = Findings::default();
        for folder in kafka.folders.iter().filter(|it| *it != KAFKA_METADATA) {
            let path = kafka.path.join(folder);
            let Some(name) = TopicPartition::from_dir_name(folder) else {
                judge_other_folder(&path, folder, &mut findings);
                continue;
            };
            let mut coordinators = Coordinators::default();
            let mut read = |found: &FoundBatch| {
                self.progress.add(found.stored_bytes);
                coordinators.read(&name.topic, &found.batch);
            };
            let durable = kafka.recovery_points.get(&name).copied().unwrap_or(0);
            match survey_log(&self.deps.disk, &path, kafka.ending, durable, &mut read) {
                Ok(log) => {
                    self.judge_log(&kafka, &name, &log, &mut findings);
                    coordinators.add_to(&mut summary);
                    logs.push((name, log));
                }
                Err(error) => findings.obstacles.push(match (&error, kafka.ending) {
                    (storage::Error::Io { .. }, _) => error.to_string(),
                    (storage::Error::Corrupt { .. }, Ending::Clean { .. }) => {
                        format!("{error}; repair this replica in Kafka, from one that leads")
                    }
                    _ => format!("{error}; start Kafka, let it recover, and stop it"),
                }),
            }
        }
        let dir = Dir { kafka, logs };
        self.judge_dir(&dir, &mut findings);
        (dir, summary, findings)
    }

    fn judge_log(&self, dir: &KafkaDir, name: &TopicPartition, log: &LogSurvey, to: &mut Findings) {
        if !is_replica(self.image, self.node_id, name, log) {
            to.left_behind.push(format!(
                "{}: no replica of this node, as far as it knows; the first start renames it to {name}-stray",
                log.path.display()
            ));
            return;
        }
        if log.torn_bytes > 0 {
            let (torn, end) = (size(log.torn_bytes), log.end_offset);
            let text =
                format!("{name}: {torn} that Kafka had not finished writing, at offset {end}");
            to.left_behind.push(text);
        }
        let topic = (ResourceKind::Topic.to_wire(), (*name.topic).into());
        let configs = self.metadata.state.configs.get(&topic);
        let remote = configs.and_then(|configs| configs.get(REMOTE_STORAGE));
        let start = dir.log_start_offsets.get(name).copied().unwrap_or(0);
        if remote.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
            && start < log.first_offset
        {
            to.obstacles.push(format!(
                "{name}: the records from offset {start} to {} are only in tiered storage; move the running cluster \
                 with: kcli migrate run",
                log.first_offset
            ));
        }
    }

    fn judge_dir(&self, dir: &Dir, findings: &mut Findings) {
        let place = dir.kafka.path.display();
        if dir.kafka.ending == Ending::MachineDown {
            findings.notes.push(format!(
                "{place}: the machine went down while Kafka ran, so its replicas may lack records and follow others; \
                 where none is complete, run: kcli partition elect-unclean"
            ));
        }
        let old = || dir.logs.iter().flat_map(|(_, log)| log.old_segments());
        let growth: u64 = old().map(|(now, then)| then.saturating_sub(now)).sum();
        // One segment at a time is there twice.
        let needed = growth + old().map(|(now, _)| now).max().unwrap_or(0) + SPARE_BYTES;
        if let Ok(space) = self.deps.disk.space(&dir.kafka.path)
            && space.usable_bytes < needed
        {
            let (free, needed) = (size(space.usable_bytes), size(needed));
            let text = format!("{place} has {free} free, and the adoption needs {needed}");
            findings.obstacles.push(text);
        }
    }
}

/// Whether the metadata give that log to the node.
pub(super) fn is_replica(
    image: &MetadataImage,
    node_id: NodeId,
    name: &TopicPartition,
    log: &LogSurvey,
) -> bool {
    let topic = image.topic(&name.topic);
    let topic = topic.filter(|topic| log.topic_id.is_none_or(|id| id == topic.id()));
    let partition = topic.and_then(|topic| topic.partition(name.partition));
    partition.is_some_and(|it| it.replicas.contains(&node_id))
}

fn judge_other_folder(path: &Path, name: &str, findings: &mut Findings) {
    let what = match name.rsplit('-').next() {
        Some("future") => "a copy for a move between disks that Kafka has not finished",
        Some("stray") => "a log that Kafka has set aside",
        _ => return,
    };
    let text = format!("{}: {what}; it can be removed", path.display());
    findings.left_behind.push(text);
}

/// How much there is to read. What cannot be listed is reported when its turn comes.
fn segment_bytes(dir: &KafkaDir, deps: &LogDeps) -> u64 {
    let is_log =
        |it: &&String| *it != KAFKA_METADATA && TopicPartition::from_dir_name(it).is_some();
    let folders = dir.folders.iter().filter(is_log);
    let files = folders.flat_map(|it| deps.disk.list(&dir.path.join(it)).unwrap_or_default());
    let segments = files.filter(|file| file.name.ends_with(".log"));
    segments.map(|file| file.size_bytes).sum()
}
