//! Replays a position topic within fixed limits, and derives the state of its flow and topics.
//!
//! Anyone with `Write` on the topic can choose its records, and a broker replays them for the console.

use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::records::RecordHeader;
use types::{TimestampMs, TopicPartition, Uuid};

use super::{
    CopyLinks, FlowMembership, InboundFlow, InboundFlowHealth, InboundLag, InboundPartition,
    InboundTopic, InboundTopicState,
};
use crate::flow_state::FLOW_SUBJECT;
use crate::formats::{self, CopyPosition};
use crate::mirror_topic::LinkState;
use crate::settings::OwnTopics;
use crate::status::{FlowRunner, reported_problems};
use crate::{Error, Result};

/// Four segments of a position topic. Compaction normally leaves little more than one.
const TOPIC_BYTES_MAX: usize = 64 * 1024 * 1024;
const RECORD_BYTES_MAX: usize = 1024 * 1024;
/// Charged for each record, so that [`TOPIC_BYTES_MAX`] also limits the number of records.
const RECORD_OVERHEAD_BYTES: usize = 64;
const LISTED_PARTITIONS_MAX: usize = 1000;
/// Also limits the topics whose config is described.
const LISTED_TOPICS_MAX: usize = 1000;
const TEXT_BYTES_MAX: usize = 500;

/// The newest records of a position topic.
#[derive(Debug, Default)]
pub(super) struct StoredFlowState {
    read_bytes: usize,
    /// If set, the records of other aliases are ignored.
    only_alias: Option<String>,
    source_alias: Option<String>,
    partitions: BTreeMap<TopicPartition, StoredPosition>,
    /// The group that the status record names.
    group: Option<String>,
    reported_at_ms: Option<TimestampMs>,
    /// `None` without a status record, or if the mirror withdrew it when it stopped.
    problems: Option<BTreeMap<String, String>>,
}

#[derive(Debug)]
struct StoredPosition {
    shown: InboundPartition,
    preserves_offsets: bool,
    target_id: Option<Uuid>,
}

impl StoredPosition {
    fn new(partition: &TopicPartition, position: &CopyPosition, at_ms: TimestampMs) -> Self {
        let copied_end = position.copied_end();
        let lag = position
            .source_end
            .map(|end| end.saturating_sub(copied_end).max(0));
        let mut shown = InboundPartition {
            partition: TopicPartition::new(clip(&partition.topic), partition.partition),
            copied_end,
            stored_at_ms: at_ms,
            lag,
            is_dropped: false,
            trouble: position.trouble.as_deref().map(clip),
        };
        if position.is_dropped {
            shown.mark_dropped();
        }
        Self {
            shown,
            preserves_offsets: position.preserves_offsets,
            target_id: position.target_id.as_ref().and_then(|id| id.parse().ok()),
        }
    }
}

impl InboundPartition {
    fn mark_dropped(&mut self) {
        (self.is_dropped, self.lag, self.trouble) = (true, None, None);
    }
}

impl InboundLag {
    fn of<'p>(partitions: impl Iterator<Item = &'p InboundPartition>) -> Self {
        let mut sum = Self::default();
        for partition in partitions.filter(|partition| !partition.is_dropped) {
            match partition.lag {
                Some(lag) => sum.known = Some(sum.known.unwrap_or(0).saturating_add(lag)),
                None => sum.unknown_count += 1,
            }
        }
        sum
    }
}

impl StoredFlowState {
    pub(super) fn new(only_alias: Option<&str>) -> Self {
        Self {
            only_alias: only_alias.map(str::to_owned),
            ..Self::default()
        }
    }

    /// Applies the next record. Fails if the record or the topic exceeds its size limit.
    pub(super) fn apply(
        &mut self,
        key: &[u8],
        value: &[u8],
        headers: &[RecordHeader],
        at_ms: TimestampMs,
    ) -> Result<()> {
        let group = formats::status_group(headers);
        let size = key.len() + value.len() + group.map_or(0, str::len);
        self.read_bytes += size + RECORD_OVERHEAD_BYTES;
        if size > RECORD_BYTES_MAX {
            return Err(Error::State("a record is larger than 1 MiB".to_owned()));
        }
        if self.read_bytes > TOPIC_BYTES_MAX {
            return Err(Error::State("the topic is larger than 64 MiB".to_owned()));
        }
        if let Some((alias, partition)) = CopyPosition::decode_key(key)
            && self.select_alias(alias)
        {
            match CopyPosition::decode(value) {
                Some(position) => {
                    let stored = StoredPosition::new(&partition, &position, at_ms);
                    self.partitions.insert(partition, stored)
                }
                None => self.partitions.remove(&partition),
            };
        } else if let Some(alias) = formats::decode_status_key(key)
            && self.select_alias(alias)
        {
            self.group = group.map(str::to_owned);
            self.reported_at_ms = Some(at_ms);
            self.problems = formats::decode_status(value);
        }
        Ok(())
    }

    /// Returns whether a record with this alias belongs to the flow. A flow whose alias has changed keeps its topic, but
    /// ignores the records of its former alias.
    fn select_alias(&mut self, alias: String) -> bool {
        if self.only_alias.as_ref().is_some_and(|only| *only != alias) {
            return false;
        }
        if self.source_alias.as_ref() != Some(&alias) {
            *self = Self {
                read_bytes: self.read_bytes,
                only_alias: self.only_alias.take(),
                source_alias: Some(alias),
                ..Self::default()
            };
        }
        true
    }

    /// Whether the topic had neither a position nor a status record.
    pub(super) const fn is_empty(&self) -> bool {
        self.source_alias.is_none()
    }

    pub(super) fn group(&self) -> Option<&str> {
        self.group.as_deref()
    }

    /// Whether the status record is of an older mirror, and is neither withdrawn nor expired.
    pub(super) fn has_recent_status_without_group(&self, now_ms: TimestampMs) -> bool {
        let record = self.problems.clone().zip(self.reported_at_ms);
        let has_record = record.is_some();
        let (_problems, expiry) = reported_problems(record, Some(FlowRunner::Raudal), now_ms);
        self.group.is_none() && has_record && expiry.is_none()
    }

    /// The listed topics whose copy has the source's offsets and still exists. `id_of` finds a topic in the target.
    ///
    /// A topic that was recreated in the target is omitted: it lacks `raudal.mirror.source` without having been promoted.
    pub(super) fn preserved_copies(&self, id_of: impl Fn(&str) -> Option<Uuid>) -> Vec<String> {
        let (mut names, _count) = self.listed_topics();
        names.retain(|name| {
            id_of(name).is_some_and(|id| {
                self.positions_of(name).any(|stored| {
                    stored.preserves_offsets
                        && stored.target_id.is_none_or(|stored_id| stored_id == id)
                })
            })
        });
        names.iter().map(ToString::to_string).collect()
    }

    /// The topics to list, which include the stalled ones if they fit, and the number of all topics.
    fn listed_topics(&self) -> (Vec<Arc<str>>, usize) {
        let mut are_stalled = BTreeMap::<&Arc<str>, bool>::new();
        for (partition, stored) in &self.partitions {
            *are_stalled.entry(&partition.topic).or_default() |= stored.shown.trouble.is_some();
        }
        let stalled = are_stalled.iter().filter(|(_, is_stalled)| **is_stalled);
        let others = are_stalled.iter().filter(|(_, is_stalled)| !**is_stalled);
        let names = stalled.chain(others).map(|(name, _)| Arc::clone(name));
        (names.take(LISTED_TOPICS_MAX).collect(), are_stalled.len())
    }

    fn positions_of(&self, topic: &Arc<str>) -> impl Iterator<Item = &StoredPosition> {
        let [first, last] =
            [i32::MIN, i32::MAX].map(|index| TopicPartition::new(Arc::clone(topic), index));
        self.partitions
            .range(first..=last)
            .map(|(_, stored)| stored)
    }

    /// `usual_state` applies to a topic that is in the same state as its flow.
    fn topic(
        &self,
        name: &Arc<str>,
        links: &CopyLinks,
        usual_state: InboundTopicState,
    ) -> InboundTopic {
        let partitions = || self.positions_of(name).map(|stored| &stored.shown);
        let trouble = partitions().find_map(|partition| partition.trouble.clone());
        let state = match links.get(&**name) {
            Some(None) => InboundTopicState::Promoted,
            Some(Some(link)) if link.state != LinkState::Active => InboundTopicState::Frozen,
            _ if partitions().all(|partition| partition.is_dropped) => InboundTopicState::Dropped,
            _ if trouble.is_some() => InboundTopicState::Stalled,
            _ => usual_state,
        };
        InboundTopic {
            name: clip(name).into(),
            state,
            trouble,
            preserves_offsets: self
                .positions_of(name)
                .any(|stored| stored.preserves_offsets),
            partition_count: partitions().count(),
            lag: InboundLag::of(partitions()),
        }
    }

    /// `name` is the source's name in `clusters`. `links` describes the topics of [`Self::preserved_copies`].
    pub(super) fn into_flow(
        mut self,
        name: &str,
        position_topic: &str,
        membership: FlowMembership,
        links: &CopyLinks,
        now_ms: TimestampMs,
    ) -> InboundFlow {
        let runner = match membership {
            FlowMembership::Member(runner) => Some(runner),
            FlowMembership::Empty => None,
            // An expired record must be reported even if the group is not visible.
            FlowMembership::Unknown => Some(FlowRunner::Raudal),
        };
        let record = self.problems.take().zip(self.reported_at_ms);
        let has_record = record.is_some();
        let (problems, expiry) = reported_problems(record, runner, now_ms);

        // Membership alone proves nothing: the process of a disabled flow also joins the group.
        let is_reporting = has_record
            && expiry.is_none()
            && membership == FlowMembership::Member(FlowRunner::Raudal);
        let usual_state =
            if membership == FlowMembership::Empty || problems.contains_key(FLOW_SUBJECT) {
                InboundTopicState::Stopped
            } else if is_reporting {
                InboundTopicState::Copying
            } else {
                InboundTopicState::Unknown
            };

        let (names, topic_count) = self.listed_topics();
        // A mirror that is down during a promotion does not update the positions.
        for (partition, stored) in &mut self.partitions {
            if links.get(&*partition.topic) == Some(&None) {
                stored.shown.mark_dropped();
            }
        }
        let mut topics = Vec::from_iter(
            names
                .iter()
                .map(|name| self.topic(name, links, usual_state)),
        );
        topics.sort_by_key(|topic| (topic.trouble.is_none(), Arc::clone(&topic.name)));
        let lag = InboundLag::of(self.partitions.values().map(|stored| &stored.shown));
        let partition_count = self.partitions.len();
        let (stalled, others): (Vec<_>, Vec<_>) = self
            .partitions
            .into_values()
            .map(|stored| stored.shown)
            .partition(|stored| stored.trouble.is_some());

        let health = if membership == FlowMembership::Empty {
            InboundFlowHealth::Stopped
        } else if expiry.is_some() {
            InboundFlowHealth::Unresponsive
        } else if !problems.is_empty() || !stalled.is_empty() {
            InboundFlowHealth::Failing
        } else if is_reporting {
            InboundFlowHealth::Running
        } else {
            InboundFlowHealth::Unknown
        };
        let problems = problems.iter().take(formats::STATUS_PROBLEMS_MAX);
        let partitions = stalled.into_iter().chain(others);
        let own = OwnTopics::of(name);
        InboundFlow {
            source: clip(self.source_alias.as_deref().unwrap_or(name)),
            position_topic: position_topic.to_owned(),
            group: self.group.as_deref().map_or(own.group, clip),
            membership,
            health,
            reported_at_ms: self
                .reported_at_ms
                .filter(|_| runner != Some(FlowRunner::MirrorMaker)),
            problems: problems
                .map(|(task, error)| clip(&format!("{task}: {error}")))
                .collect(),
            lag,
            topics,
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
