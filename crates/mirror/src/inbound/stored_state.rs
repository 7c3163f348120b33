//! Replays a position topic within fixed limits, and derives the health of its flow.
//!
//! Anyone with `Write` on the topic can choose its records, and a broker replays them for the console.

use std::collections::{BTreeMap, BTreeSet};

use types::{TimestampMs, TopicPartition};

use super::{FlowMembership, InboundFlow, InboundFlowHealth, InboundPartition};
use crate::formats::{self, CopyPosition};
use crate::settings::OwnTopics;
use crate::status::{FlowRunner, reported_problems};
use crate::{Error, Result};

/// Four segments of a position topic. Compaction normally leaves little more than one.
const TOPIC_BYTES_MAX: usize = 64 * 1024 * 1024;
const RECORD_BYTES_MAX: usize = 1024 * 1024;
/// Charged for each record, so that [`TOPIC_BYTES_MAX`] also limits the number of records.
const RECORD_OVERHEAD_BYTES: usize = 64;
const LISTED_PARTITIONS_MAX: usize = 1000;
const TEXT_BYTES_MAX: usize = 500;

/// The newest records of a position topic.
#[derive(Debug, Default)]
pub(super) struct StoredFlowState {
    read_bytes: usize,
    source_alias: Option<String>,
    partitions: BTreeMap<TopicPartition, InboundPartition>,
    reported_at_ms: Option<TimestampMs>,
    /// `None` without a status record, or if the mirror withdrew it when it stopped.
    problems: Option<BTreeMap<String, String>>,
}

impl StoredFlowState {
    /// Applies the next record. Fails if the record or the topic exceeds its size limit.
    pub(super) fn apply(&mut self, key: &[u8], value: &[u8], at_ms: TimestampMs) -> Result<()> {
        let size = key.len() + value.len();
        self.read_bytes += size + RECORD_OVERHEAD_BYTES;
        if size > RECORD_BYTES_MAX {
            return Err(Error::State("a record is larger than 1 MiB".to_owned()));
        }
        if self.read_bytes > TOPIC_BYTES_MAX {
            return Err(Error::State("the topic is larger than 64 MiB".to_owned()));
        }
        if let Some((alias, partition)) = CopyPosition::decode_key(key) {
            self.set_alias(alias);
            match CopyPosition::decode(value) {
                Some(position) => {
                    let stored = InboundPartition {
                        partition: TopicPartition::new(clip(&partition.topic), partition.partition),
                        copied_end: position.copied_end(),
                        stored_at_ms: at_ms,
                        trouble: position.trouble.as_deref().map(clip),
                    };
                    self.partitions.insert(partition, stored)
                }
                None => self.partitions.remove(&partition),
            };
        } else if let Some(alias) = formats::decode_status_key(key) {
            self.set_alias(alias);
            self.reported_at_ms = Some(at_ms);
            self.problems = formats::decode_status(value);
        }
        Ok(())
    }

    /// A flow whose alias has changed keeps its topic, but ignores the records of its former alias.
    fn set_alias(&mut self, alias: String) {
        if self.source_alias.as_ref() != Some(&alias) {
            *self = Self {
                read_bytes: self.read_bytes,
                source_alias: Some(alias),
                ..Self::default()
            };
        }
    }

    /// Whether the topic had neither a position nor a status record.
    pub(super) const fn is_empty(&self) -> bool {
        self.source_alias.is_none()
    }

    /// `name` is the source's name in `clusters`.
    pub(super) fn into_flow(
        self,
        name: &str,
        membership: FlowMembership,
        now_ms: TimestampMs,
    ) -> InboundFlow {
        let runner = match membership {
            FlowMembership::Member(runner) => Some(runner),
            FlowMembership::Empty => None,
            // An expired record must be reported even if the group is not visible.
            FlowMembership::Unknown => Some(FlowRunner::Raudal),
        };
        let record = self.problems.zip(self.reported_at_ms);
        let has_record = record.is_some();
        let (problems, expiry) = reported_problems(record, runner, now_ms);

        let topics = self.partitions.keys().map(|partition| &partition.topic);
        let topic_count = topics.collect::<BTreeSet<_>>().len();
        let partition_count = self.partitions.len();
        let (stalled, others): (Vec<_>, Vec<_>) = self
            .partitions
            .into_values()
            .partition(|stored| stored.trouble.is_some());

        let health = if membership == FlowMembership::Empty {
            InboundFlowHealth::Stopped
        } else if expiry.is_some() {
            InboundFlowHealth::Unresponsive
        } else if !problems.is_empty() || !stalled.is_empty() {
            InboundFlowHealth::Failing
        } else if has_record && membership == FlowMembership::Member(FlowRunner::Raudal) {
            // Membership alone proves nothing: the process of a disabled flow also joins the group.
            InboundFlowHealth::Running
        } else {
            InboundFlowHealth::Unknown
        };
        let problems = problems.iter().take(formats::STATUS_PROBLEMS_MAX);
        let partitions = stalled.into_iter().chain(others);
        let own = OwnTopics::of(name);
        InboundFlow {
            source: clip(self.source_alias.as_deref().unwrap_or(name)),
            position_topic: own.positions,
            group: own.group,
            membership,
            health,
            reported_at_ms: self
                .reported_at_ms
                .filter(|_| runner != Some(FlowRunner::MirrorMaker)),
            problems: problems
                .map(|(task, error)| clip(&format!("{task}: {error}")))
                .collect(),
            partitions: partitions.take(LISTED_PARTITIONS_MAX).collect(),
            partition_count,
            topic_count,
            read_error: None,
        }
    }
}

fn clip(text: &str) -> String {
    if text.len() <= TEXT_BYTES_MAX {
        text.to_owned()
    } else {
        format!("{}…", &text[..text.floor_char_boundary(TEXT_BYTES_MAX)])
    }
}
