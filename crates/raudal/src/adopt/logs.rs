//! Reads all logs of the node, one thread for each directory, and compares them with the metadata.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::thread;

use config::server::ServerConfig;
use metadata::{ConfigResourceType, MetadataImage};
use storage::LogDeps;
use storage::adoption::{FoundBatch, KafkaDir, KafkaShutdown, LogSurvey, survey_log};
use types::{NodeId, TimestampMs, TopicPartition};

use super::coordinators::{CoordinatorLogState, CoordinatorLogSummary};
use super::dynamic;
use super::findings::AdoptionFindings;
use super::identity::KafkaDirectories;
use super::kraft::KraftMetadataLog;
use super::progress::{AdoptionProgress, size};
use super::translate::REMOTE_STORAGE;
use crate::data::KAFKA_METADATA;
use crate::failure::FatalError;

/// For the quorum's store with its reserve, checkpoints and indexes.
const SPARE_BYTES: u64 = 32 << 20;

/// Retention takes a later timestamp for wrong.
const FUTURE_MS: TimestampMs = 3_600_000;

/// The logs of the node.
pub(super) struct KafkaNodeLogs {
    pub(super) dirs: Vec<KafkaLogDir>,
    pub(super) coordinators: CoordinatorLogSummary,
}

/// A log directory, and those of its logs that can be read.
pub(super) struct KafkaLogDir {
    pub(super) kafka: KafkaDir,
    pub(super) logs: Vec<(TopicPartition, LogSurvey)>,
}

/// What the threads share.
struct Surveyor<'a> {
    config: &'a ServerConfig,
    metadata: &'a KraftMetadataLog,
    image: &'a MetadataImage,
    deps: &'a LogDeps,
    progress: AdoptionProgress,
}

impl KafkaNodeLogs {
    /// Verifies every checksum, and changes nothing.
    pub(super) fn survey(
        config: &ServerConfig,
        identities: &KafkaDirectories,
        metadata: &KraftMetadataLog,
        image: &MetadataImage,
        deps: &LogDeps,
        findings: &mut AdoptionFindings,
    ) -> Result<Self, FatalError> {
        let paths = identities.all.iter().map(|(path, _)| path);
        let paths = paths.filter(|path| config.roles.broker && config.log_dirs.contains(path));
        let dirs = paths.map(|path| KafkaDir::read(&deps.disk, path, metadata.crash));
        let dirs: Result<Vec<_>, _> = dirs.collect();
        let dirs = dirs.map_err(|error| FatalError::Data(error.to_string()))?;
        let total_bytes = dirs.iter().map(|dir| segment_bytes(dir, deps)).sum();
        let surveyor = &Surveyor {
            config,
            metadata,
            image,
            deps,
            progress: AdoptionProgress::begin("verified", total_bytes, Arc::clone(&deps.clock)),
        };
        let mut logs = Self {
            dirs: Vec::new(),
            coordinators: CoordinatorLogSummary::default(),
        };
        thread::scope(|scope| {
            let begin = |dir| scope.spawn(move || surveyor.survey_dir(dir));
            for thread in dirs.into_iter().map(begin).collect::<Vec<_>>() {
                let died =
                    |_panic| FatalError::Other("a log verification thread panicked".to_owned());
                let (dir, summary, found) = thread.join().map_err(died)?;
                logs.dirs.push(dir);
                logs.coordinators.extend(summary);
                findings.extend(found);
            }
            Ok::<_, FatalError>(())
        })?;
        logs.look_for_missing(config.node_id, image, findings);
        logs.judge_coordinators(findings);
        Ok(logs)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &(TopicPartition, LogSurvey)> {
        self.dirs.iter().flat_map(|dir| &dir.logs)
    }

    /// A replica that may lead and has lost its folder would make the others cut their logs.
    fn look_for_missing(
        &self,
        node_id: NodeId,
        image: &MetadataImage,
        findings: &mut AdoptionFindings,
    ) {
        let dirs = || self.dirs.iter().map(|dir| &dir.kafka);
        let folders: BTreeSet<&String> = dirs().flat_map(|dir| &dir.folders).collect();
        for (topic, index, partition) in image.partitions_of(node_id) {
            let name = TopicPartition::new(Arc::clone(topic.name()), index);
            // Kafka makes the folder with the replica. Before 3.7 nothing else tells that a disk is missing.
            if partition.elr.contains(&node_id) && !folders.contains(&name.to_string()) {
                findings.obstacles.push(format!(
                    "the directory {name} is missing; mount its disk, or start Kafka, let it \
                     recover, and stop it"
                ));
            }
        }
    }

    fn judge_coordinators(&self, findings: &mut AdoptionFindings) {
        let (foreign, unreadable) = (
            self.coordinators.foreign_count,
            self.coordinators.unreadable_count,
        );
        if foreign > 0 {
            findings.left_behind.push(format!(
                "group records of types that Kafka 4.4 does not write: {foreign}"
            ));
        }
        if unreadable > 0 {
            findings.obstacles.push(format!(
                "{unreadable} group or transaction records are not in the format of Kafka 4.4"
            ));
        }
    }
}

impl Surveyor<'_> {
    fn survey_dir(
        &self,
        kafka: KafkaDir,
    ) -> (KafkaLogDir, CoordinatorLogSummary, AdoptionFindings) {
        let (mut logs, mut summary) = (Vec::new(), CoordinatorLogSummary::default());
        let mut findings = AdoptionFindings::default();
        for folder in kafka.folders.iter().filter(|it| *it != KAFKA_METADATA) {
            let path = kafka.path.join(folder);
            let Some(name) = TopicPartition::from_dir_name(folder) else {
                judge_other_folder(&path, folder, &mut findings);
                continue;
            };
            let mut coordinators = CoordinatorLogState::default();
            let mut largest_ms = 0;
            let mut read = |found: &FoundBatch| {
                largest_ms = largest_ms.max(found.batch.header.max_timestamp);
                self.progress.add(found.stored_bytes);
                coordinators.read(&name.topic, &found.batch);
            };
            let durable = kafka.recovery_points.get(&name).copied().unwrap_or(0);
            let levels = dynamic::compression_levels(&self.metadata.state, &name.topic);
            match survey_log(
                &self.deps.disk,
                &path,
                kafka.ending,
                durable,
                levels,
                &mut read,
            ) {
                Ok(log) => {
                    self.judge_log(&kafka, &name, &log, &mut findings);
                    self.judge_retention(&name, &log, largest_ms, &mut findings);
                    coordinators.add_to(&mut summary);
                    logs.push((name, log));
                }
                Err(error) => findings.obstacles.push(match (&error, kafka.ending) {
                    (storage::Error::Io { .. }, _) => error.to_string(),
                    (storage::Error::Corrupt { .. }, KafkaShutdown::Clean { .. }) => {
                        format!("{error}; repair this replica in Kafka from the partition's leader")
                    }
                    _ => format!("{error}; start Kafka, let it recover, and stop it"),
                }),
            }
        }
        let dir = KafkaLogDir { kafka, logs };
        self.judge_dir(&dir, &mut findings);
        (dir, summary, findings)
    }

    fn judge_log(
        &self,
        dir: &KafkaDir,
        name: &TopicPartition,
        log: &LogSurvey,
        to: &mut AdoptionFindings,
    ) {
        if !is_replica(self.image, self.config.node_id, name, log) {
            to.left_behind.push(format!(
                "{}: not a replica of this node according to its metadata; the first start \
                 renames it to {name}-stray",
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
        let topic = (ConfigResourceType::Topic.to_wire(), (*name.topic).into());
        let configs = self.metadata.state.configs.get(&topic);
        let remote = configs.and_then(|configs| configs.get(REMOTE_STORAGE));
        let start = dir.log_start_offsets.get(name).copied().unwrap_or(0);
        if remote.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
            && start < log.first_offset
        {
            to.obstacles.push(format!(
                "{name}: the records from offset {start} to {} are only in tiered storage, and \
                 the remote segments that Kafka wrote cannot be read; migrate the running cluster \
                 with: kcli migrate run",
                log.first_offset
            ));
        }
    }

    /// Looks for records that the first round of retention would delete, and Kafka would have kept.
    fn judge_retention(
        &self,
        name: &TopicPartition,
        log: &LogSurvey,
        largest_ms: TimestampMs,
        to: &mut AdoptionFindings,
    ) {
        let setting =
            |keys| dynamic::of_topic((self.config, &self.metadata.state), &name.topic, keys);
        if setting(("cleanup.policy", "log.cleanup.policy"))
            .is_some_and(|it| !it.contains("delete"))
        {
            return;
        }
        let limit = setting(("retention.bytes", "log.retention.bytes"));
        let growth = log.growth_bytes();
        let converted_bytes = log.size_bytes + growth;
        if growth > 0
            && limit
                .and_then(|it| it.parse::<u64>().ok())
                .is_some_and(|limit| converted_bytes > limit)
        {
            to.obstacles.push(format!(
                "{name} grows to {} in format v2, and retention.bytes would delete its oldest records; raise it in Kafka",
                size(converted_bytes)
            ));
        }
        let is_for_ever = setting(("retention.ms", "log.retention.ms")) == Some("-1");
        if largest_ms > self.deps.clock.wall_ms() + FUTURE_MS && !is_for_ever {
            to.notes.push(format!(
                "{name} has timestamps in the future. Kafka keeps their segments; Raudal deletes them by the time of \
                 their last write, unless retention.ms is -1"
            ));
        }
    }

    fn judge_dir(&self, dir: &KafkaLogDir, findings: &mut AdoptionFindings) {
        let place = dir.kafka.path.display();
        if dir.kafka.ending == KafkaShutdown::MachineDown {
            findings.notes.push(format!(
                "{place}: Kafka did not shut down cleanly. If its machine went down, its \
                 replicas may lack records, so they start as followers; for partitions with no \
                 complete replica, run: kcli partition elect-unclean. If only its process was \
                 killed, on this machine, adopt with: raudal adopt --killed"
            ));
        }
        let old = dir.logs.iter().flat_map(|(_, log)| log.old_segments());
        let growth: u64 = dir.logs.iter().map(|(_, log)| log.growth_bytes()).sum();
        // One segment at a time is there twice.
        let needed = growth + old.map(|(now, _)| now).max().unwrap_or(0) + SPARE_BYTES;
        // A conversion that was killed has left its copy, which the next one overwrites.
        let with_old = dir
            .logs
            .iter()
            .filter(|(_, log)| log.old_segments().next().is_some());
        let files =
            with_old.flat_map(|(_, log)| self.deps.disk.list(&log.path).unwrap_or_default());
        let left = files.filter(|file| file.name.ends_with(".log.cleaned"));
        let needed = needed.saturating_sub(left.map(|file| file.size_bytes).sum());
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

fn judge_other_folder(path: &Path, name: &str, findings: &mut AdoptionFindings) {
    let what = match name.rsplit('-').next() {
        Some("future") => {
            "a future replica of a move between log directories that Kafka did not finish"
        }
        Some("stray") => "a log that Kafka set aside as stray",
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
