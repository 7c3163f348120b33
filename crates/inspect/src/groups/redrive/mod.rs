//! Produces the dead letters of a share group to their source partitions again.

mod committer;
mod counts;
mod dead_letter;
mod error;
mod pass;
mod progress;
mod reader;
mod sender;
mod source;

use std::fmt::Debug;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use client::admin::{Resource, ResourceKind};
use client::{Admin, ConsumerConfig, ProducerConfig};
use types::{ErrorCode, Offset, TopicPartition};

use self::committer::ProgressCommitter;
pub use self::counts::{ForeignRecords, RedriveCounts, RedriveReport};
pub use self::error::RedriveError;
use self::error::Result;
use self::pass::RedrivePass;
use self::progress::RedriveProgress;
use self::reader::log_range;
use super::committed;
use crate::RAUDAL_VERSION;
use crate::topics::chosen;

/// The group config that names a share group's dead-letter topic.
pub const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
/// A share group's ID with this suffix names the group whose offsets are the progress of its redrives. The group
/// coordinator does not expire them.
pub const REDRIVE_GROUP_SUFFIX: &str = ".redrive";
/// The producer IDs of redriven records, by which a failback recognizes them. They lie just below the IDs of mirrors, where no
/// cluster hands any out.
pub const REDRIVE_PRODUCER_IDS: Range<i64> = (1 << 61)..(1 << 62);

/// The program that runs a redrive.
pub trait RedriveCaller: Debug + Sync {
    /// Receives a warning about the run as a whole.
    fn warn(&self, warning: String);

    /// Whether the run must stop before it produces another record.
    fn is_interrupted(&self) -> bool {
        false
    }
}

/// The configs of a redrive, and the checks that its user has waived.
#[derive(Debug, Default)]
pub struct RedriveOptions {
    /// Reads dead letters and source records.
    pub consumer: ConsumerConfig,
    /// Only its compression and its delivery timeout are used.
    pub producer: ProducerConfig,
    /// By default, there are none.
    pub limits: RedriveLimits,
    /// Gives up rejected records instead of keeping them for the next run.
    pub skip_rejected: bool,
    /// Produces a record to a compacted topic even if its key has since been changed or deleted.
    pub overwrite_keys: bool,
    /// Produces a transactional record whose outcome is unknown.
    pub assume_committed: bool,
    /// Trusts the offset in a dead letter that may have been mirrored.
    pub assume_same_offsets: bool,
    /// Trusts dead letters that a user who is denied their source topic may have written.
    pub assume_genuine: bool,
}

/// Bounds the time and the memory of a run.
#[derive(Debug)]
pub struct RedriveLimits {
    /// The records that are produced.
    pub records_max: usize,
    /// The time after which no further dead letter is read.
    pub duration_max: Duration,
    /// The source partitions that are reported.
    pub sources_max: usize,
    /// The source partitions that keep their latest reads in memory.
    pub cached_sources_max: usize,
    /// The dead letters, including those of earlier runs, and the keys of compacted topics that are held in memory.
    pub entries_max: usize,
}

impl Default for RedriveLimits {
    fn default() -> Self {
        Self {
            records_max: usize::MAX,
            duration_max: Duration::MAX,
            sources_max: usize::MAX,
            cached_sources_max: 64,
            entries_max: usize::MAX,
        }
    }
}

/// The dead letters of one share group in one dead-letter topic.
///
/// Its futures may be dropped at any time: as after a killed process, the next run neither loses nor repeats a record.
#[derive(Debug)]
pub struct Redrive<'a> {
    admin: &'a Admin,
    caller: &'a dyn RedriveCaller,
    group: &'a str,
    topic: &'a str,
    /// The group whose committed offsets in the dead-letter topic record the progress.
    progress_group: String,
    partitions: Vec<DeadLetterPartition>,
    /// Whether the copy in a dead letter includes the record's headers. Apache Kafka omits them.
    copies_have_headers: bool,
    /// The prefix of a remote dead-letter topic, such as `A.`, which its source topics have too. Otherwise empty.
    remote_prefix: String,
    /// Whether topic names show that a mirror has written to this cluster.
    is_mirror_target: bool,
    options: RedriveOptions,
    /// What the current pass has used of [`RedriveLimits::entries_max`].
    entry_count: AtomicUsize,
}

/// A partition of a dead-letter topic.
#[derive(Debug, Clone)]
struct DeadLetterPartition {
    partition: TopicPartition,
    /// The log when the redrive was opened. A record that fails again lands beyond it, and waits for the next run.
    log: Range<Offset>,
    progress: RedriveProgress,
    /// Whether an earlier run has stored its progress.
    has_progress: bool,
    /// Whether the stored progress was written for other offsets, so that its metadata is ignored.
    is_translated: bool,
}

impl DeadLetterPartition {
    fn is_finished(&self) -> bool {
        self.progress.start() >= self.log.end
    }
}

impl<'a> Redrive<'a> {
    /// Reads the bounds of the dead-letter topic and the stored progress. Changes nothing.
    ///
    /// # Errors
    /// The topic does not exist, one of its partitions is offline, or the progress cannot be read.
    pub async fn open(
        admin: &'a Admin,
        caller: &'a dyn RedriveCaller,
        group: &'a str,
        topic: &'a str,
        options: RedriveOptions,
    ) -> Result<Self> {
        let progress_group = format!("{group}{REDRIVE_GROUP_SUFFIX}");
        let partitions = Box::pin(partitions(admin, &progress_group, topic)).await?;
        for part in partitions.iter().filter(|part| part.is_translated) {
            caller.warn(format!(
                "the progress in {} was stored for other offsets, as before a failover or a restore; dead letters \
                 from offset {} on may have been redriven already",
                part.partition,
                part.progress.start()
            ));
        }
        let features = admin.api_versions(None).await?.finalized_features;
        let configured = match dead_letter_topic(admin, group).await {
            Err(error) if error.code() == Some(ErrorCode::GroupAuthorizationFailed) => {
                caller.warn(format!(
                    "{topic} is treated as a local topic, not a mirrored one, because you may not describe the \
                     configs of group {group}"
                ));
                None
            }
            configured => configured?,
        };
        let remote_prefix = configured.and_then(|configured| topic.strip_suffix(&configured));
        let remote_prefix = remote_prefix.unwrap_or_default().to_owned();
        let all = admin.client().all_topics().await?;
        let has_checkpoints = all
            .topics
            .keys()
            .any(|name| name.ends_with("checkpoints.internal"));
        Ok(Self {
            admin,
            caller,
            group,
            topic,
            progress_group,
            partitions,
            copies_have_headers: features.contains_key(RAUDAL_VERSION),
            is_mirror_target: has_checkpoints || !remote_prefix.is_empty(),
            remote_prefix,
            options,
            entry_count: AtomicUsize::new(0),
        })
    }

    /// Whether this group's dead letters in this topic have been redriven before.
    pub fn has_progress(&self) -> bool {
        self.partitions.iter().any(|part| part.has_progress)
    }

    /// Counts what [`Self::run`] would do. Changes nothing.
    pub async fn preview(&self) -> RedriveReport {
        Box::pin(RedrivePass::new(self, None).run()).await
    }

    /// Fences other runs, and produces the records. Those that the report counts as redriven are on all in-sync replicas.
    ///
    /// # Errors
    /// The progress cannot be read. Later errors are in the report.
    pub async fn run(mut self) -> Result<RedriveReport> {
        let committer =
            ProgressCommitter::take_over(self.admin, &self.progress_group, self.caller).await;
        // Another run may have advanced the progress until it was fenced.
        let current = Box::pin(partitions(self.admin, &self.progress_group, self.topic)).await?;
        for (part, mut current) in self.partitions.iter_mut().zip(current) {
            current.log.end = current
                .log
                .end
                .min(part.log.end)
                .max(current.progress.end());
            *part = current;
        }
        Ok(Box::pin(RedrivePass::new(&self, Some(committer)).run()).await)
    }

    /// Counts one more dead letter or key in memory.
    fn add_entry(&self) -> Result {
        if self.entry_count.fetch_add(1, Ordering::Relaxed) >= self.options.limits.entries_max {
            return Err(RedriveError::TooLarge);
        }
        Ok(())
    }
}

/// The dead-letter topic in a share group's configs, if it has one.
///
/// # Errors
/// The group's configs cannot be described.
pub async fn dead_letter_topic(admin: &Admin, group: &str) -> client::Result<Option<String>> {
    let topic = config_value(admin, ResourceKind::Group, group, DEAD_LETTER_TOPIC).await?;
    Ok((!topic.is_empty()).then_some(topic))
}

/// The value of a config; empty if it is not set.
async fn config_value(
    admin: &Admin,
    kind: ResourceKind,
    name: &str,
    key: &str,
) -> client::Result<String> {
    let resource = Resource {
        kind,
        name: name.to_owned(),
    };
    let mut configs = admin.describe_configs(&resource, false).await?.into_iter();
    let config = configs.find(|config| config.name == key);
    Ok(config.and_then(|config| config.value).unwrap_or_default())
}

/// The partitions of a dead-letter topic with their stored progress.
async fn partitions(
    admin: &Admin,
    progress_group: &str,
    topic: &str,
) -> Result<Vec<DeadLetterPartition>> {
    let topic = admin.client().topic(topic).await?;
    let offsets = committed(admin, &[progress_group])
        .await?
        .remove(progress_group);
    let offsets = offsets.transpose()?.unwrap_or_default();
    let mut partitions = Vec::new();
    for index in chosen(&topic, None)? {
        let partition = TopicPartition::new(&*topic.name, index);
        let log = log_range(admin, &partition).await?.unwrap_or_default();
        let stored = offsets.get(&partition);
        let (offset, metadata) = stored.map_or((0, ""), |stored| (stored.offset, &stored.metadata));
        let decoded = RedriveProgress::decode(offset, metadata);
        let is_translated = decoded.is_none();
        let mut progress = decoded.unwrap_or_else(|| RedriveProgress::at(offset));
        progress.truncate(log.end);
        progress.finish(0..log.start);
        partitions.push(DeadLetterPartition {
            partition,
            log,
            progress,
            has_progress: stored.is_some(),
            is_translated,
        });
    }
    Ok(partitions)
}
