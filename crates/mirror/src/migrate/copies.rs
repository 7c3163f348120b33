//! Makes the copies equal to the source. The flow only appends, so a copy may hold what the source has deleted since:
//! topics, records below the log start offset, the records of a former topic of the same name, and keys whose tombstone was
//! compacted away before it was copied.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;
use std::time::Duration;

use client::admin::NewTopic;
use client::metadata::Topic;
use client::{IsolationLevel, OffsetSpec};
use protocol::mirror_batch;
use tokio::time::sleep;
use types::{Offset, TopicPartition, Uuid};

use super::snapshot::{PartitionOffsets, SourceSnapshot, ids};
use crate::copy::MirrorProducerIds;
use crate::flow_state::FlowState;
use crate::formats::CopyPosition;
use crate::groups;
use crate::hand_over::ledger::{self, MigrationLedger};
use crate::hand_over::{HandOver, TopicsToRecopy, write_block};
use crate::mirror_topic::{self, MirrorLink};
use crate::offset_ledger::OffsetLedger;
use crate::offset_translator::OffsetTranslator;
use crate::pair::{is_same_topic, partitions_of};
use crate::range_reader::LogRangeReader;
use crate::records::BatchSource as _;
use crate::settings::NameFilter;
use crate::topics::{self, TopicToCopy, configs};
use crate::{ClusterPair, Error, Result, journal};

/// The pause between two reads of a state that is about to change.
const POLL_EVERY: Duration = Duration::from_millis(200);

/// The name under which log start offsets are translated.
const NO_GROUP: &str = "";

pub(super) type CopyPositions = BTreeMap<TopicPartition, CopyPosition>;

/// Compares and repairs the copies during one cut-over. A topic is read again only if it has changed since.
#[derive(Debug, Default)]
pub(super) struct CopyReconciler {
    /// Without it only compacted topics are compared, once: nothing else reveals a missed tombstone.
    compares_all: bool,
    /// The copies whose deletion the operator has confirmed.
    deletable: Vec<String>,
    translator: OffsetTranslator,
    compared: HashMap<String, ComparedTopic>,
    recreated: HashSet<String>,
}

/// A topic whose copy had no difference.
#[derive(Debug)]
struct ComparedTopic {
    ids: (Uuid, Option<Uuid>),
    /// The high watermarks of the source; `None` if the copy was behind them.
    ends: Option<PartitionOffsets>,
    same_count: u64,
}

impl CopyReconciler {
    pub(super) fn new(compares_all: bool, deletable: Vec<String>) -> Self {
        Self {
            compares_all,
            deletable,
            ..Self::default()
        }
    }

    /// Deletes from the target what the source has deleted, and compares the rest. The flow must have resumed all partitions.
    pub(super) async fn reconcile(
        &mut self,
        hand_over: &HandOver<'_>,
        snapshot: &SourceSnapshot,
        progress: impl Fn(usize, usize),
    ) -> Result<TopicsToRecopy> {
        let (pair, flow_state) = (hand_over.pair, &**hand_over.flow_state);
        let positions = stored_positions(pair, flow_state, snapshot).await?;
        let ledger = MigrationLedger::read(pair).await?;
        let (deleted, _kept) = orphans(pair, &ledger, &positions, &snapshot.listed).await?;
        // A broker that has just started may list no topics at all, so one response is no ground for a deletion.
        if let Some(name) = deleted.iter().find(|name| !self.deletable.contains(name)) {
            return Err(Error::State(format!(
                "the source no longer lists {name}; run the cut-over again to see which target \
                 topics it will delete"
            )));
        }
        delete(pair, &deleted).await?;
        for name in deleted {
            flow_state.notify(format!("deleted {name}, which was deleted in the source"));
        }
        let mut differences = TopicsToRecopy::new();
        if !pair.rules.preserves_offsets {
            differences = self.trim((pair, flow_state), snapshot).await?;
        }
        let is_due = |topic: &TopicToCopy, is_compacted| {
            (self.compares_all || is_compacted)
                && !differences.contains_key(&topic.remote)
                && self.comparison(snapshot, topic).is_none()
        };
        let comparison = Box::pin(hand_over.compare(&snapshot.listed, is_due, progress)).await?;
        for topic in &snapshot.listed {
            if let Some(&(same_count, lag)) = comparison.totals.get(&topic.remote) {
                let compared = ComparedTopic {
                    ids: ids(topic),
                    ends: (lag == 0).then(|| snapshot.ends_of(&topic.remote).to_vec()),
                    same_count,
                };
                self.compared.insert(topic.remote.clone(), compared);
            }
        }
        differences.extend(comparison.differences);
        Ok(differences)
    }

    /// The number of records that both clusters have; `None` unless all topics were compared up to this snapshot.
    pub(super) fn same_count(&self, snapshot: &SourceSnapshot) -> Option<u64> {
        let count = |topic| Some(self.comparison(snapshot, topic)?.same_count);
        let counts = snapshot.listed.iter().map(count);
        counts.sum::<Option<u64>>().filter(|_| self.compares_all)
    }

    /// The comparison of a topic, if it still holds.
    fn comparison(&self, snapshot: &SourceSnapshot, topic: &TopicToCopy) -> Option<&ComparedTopic> {
        let compared = self.compared.get(&topic.remote)?;
        let is_unchanged = compared.ends.as_deref() == Some(snapshot.ends_of(&topic.remote));
        (compared.ids == ids(topic) && (is_unchanged || !self.compares_all)).then_some(compared)
    }

    /// Deletes the records of each copy that precede the source's first record. Returns the copies for which that cannot be
    /// done.
    async fn trim(
        &mut self,
        (pair, flow_state): (&ClusterPair, &FlowState),
        snapshot: &SourceSnapshot,
    ) -> Result<TopicsToRecopy> {
        let here =
            write_block::describe(&pair.source, topics::source_names(&snapshot.listed)).await?;
        let compacted = here
            .iter()
            .filter(|(_, entries)| configs::is_compacted(entries));
        let compacted: HashSet<&str> = compacted.map(|(name, _)| name.as_str()).collect();

        let partitions: Vec<_> = snapshot.ends.iter().map(|(key, _)| key.clone()).collect();
        let (earliest, all) = (OffsetSpec::Earliest, IsolationLevel::ReadUncommitted);
        let mut source_starts = pair.source.offsets(&partitions, earliest, all).await?;
        let mut copy_starts = pair.target.offsets(&partitions, earliest, all).await?;
        let there =
            write_block::describe(&pair.target, topics::remote_names(&snapshot.listed)).await?;
        let (mut differences, mut cuts) = (TopicsToRecopy::new(), Vec::new());
        for (topic, (name, copy_configs)) in snapshot.listed.iter().zip(there) {
            // Brokers reject `DeleteRecords` for a topic that is only compacted.
            let is_trimmable =
                configs::is_expiring(&copy_configs) || !configs::is_compacted(&copy_configs);
            for partition in partitions_of(&topic.source) {
                let source_start = source_starts.remove(&partition).transpose()?.unwrap_or(0);
                let copy_start = copy_starts.remove(&partition).transpose()?.unwrap_or(0);
                let is_compacted = compacted.contains(name.as_str());
                let starts = (source_start, copy_start);
                match self
                    .first_copy((pair, flow_state), &partition, starts, is_compacted)
                    .await?
                {
                    Some(first) if first <= copy_start => {}
                    Some(first) if is_trimmable => {
                        if has_foreign_records(pair, &partition, 0..first, false).await? {
                            let why =
                                format!("the copy of {partition} begins with different records");
                            differences.insert(name.clone(), why);
                        } else {
                            cuts.push((partition, first));
                        }
                    }
                    // The comparison finds the keys that were deleted with these records.
                    Some(_) if source_start > 0 => {}
                    Some(_) => {
                        let why = format!(
                            "the copy of {partition} has records of an earlier topic with that \
                             name"
                        );
                        differences.insert(name.clone(), why);
                    }
                    None => {
                        let why = format!(
                            "the first record of {partition} is at the wrong offset in the copy"
                        );
                        differences.insert(name.clone(), why);
                    }
                }
            }
        }
        if !cuts.is_empty() {
            let target = &pair.target;
            let deleted = target.admin.delete_records(&cuts).await;
            for result in deleted.map_err(target.blame())?.into_values() {
                result.map_err(target.blame())?;
            }
            let count = cuts.len();
            flow_state.notify(format!(
                "partitions trimmed to the log start offset of the source: {count}"
            ));
        }
        Ok(differences)
    }

    /// The offset in the copy below which all records are older than the source's first one; `None` if that record is not
    /// where it should be.
    async fn first_copy(
        &mut self,
        (pair, flow_state): (&ClusterPair, &FlowState),
        partition: &TopicPartition,
        (source_start, copy_start): (Offset, Offset),
        is_compacted: bool,
    ) -> Result<Option<Offset>> {
        let position = flow_state.resumed(partition, |position, _anchors| position.anchor());
        let translated =
            self.translator
                .offset(pair, flow_state, NO_GROUP, (partition, source_start));
        let (Some(Some(end)), Some(translated)) = (position, translated.await?) else {
            return Ok(Some(copy_start));
        };
        // A translation may be too early. Each offset of the source has taken at most one offset of the copy.
        let counted = end.downstream - (end.upstream - source_start).max(0);
        let from = translated.max(counted);
        if from <= copy_start {
            return Ok(Some(copy_start));
        }
        let mut originals =
            LogRangeReader::of_source(pair, partition, source_start..end.upstream).records();
        let Some(first) = originals.next().await? else {
            return Ok(Some(end.downstream));
        };
        let mut copies = LogRangeReader::of_copy(pair, partition, from..end.downstream).records();
        while let Some(copy) = copies.next().await? {
            if copy.is_copy_of(&first) {
                return Ok(Some(copy.offset));
            }
        }
        // Compaction may have removed the record from the copy, or retention in the meantime.
        if is_compacted {
            return Ok(Some(translated));
        }
        let start = pair.copy_bounds(partition).await?.start;
        Ok((start > from).then_some(copy_start))
    }

    /// Replaces these copies by empty topics with the same settings, which the flow fills again. The flow must be stopped.
    pub(super) async fn recreate(
        &mut self,
        (pair, flow_state): (&ClusterPair, &FlowState),
        differences: TopicsToRecopy,
    ) -> Result<()> {
        let positions = journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
        for topic in topics::list(pair).await? {
            let name = &topic.remote;
            let (Some(why), Some(copy)) = (differences.get(name), &topic.target) else {
                continue;
            };
            if !self.recreated.insert(name.clone()) {
                return Err(Error::State(format!(
                    "{name} still differs after it was copied again: {why}; leave it out with --exclude-topics"
                )));
            }
            if is_shared(pair, &positions, copy).await? {
                return Err(Error::State(format!(
                    "{name} differs, and other producers have written to it in the target: {why}; delete it there, or \
                     leave it out with --exclude-topics"
                )));
            }
            if let Some(group) = group_with_own_offsets(pair, name).await? {
                return Err(Error::State(format!(
                    "{name} differs, and group {group} has read it in the target: {why}; delete the group's offsets or the \
                     topic there, or leave it out with --exclude-topics"
                )));
            }
            flow_state.warn(format!("{name} is copied again: {why}"));
            partitions_of(copy).for_each(|partition| flow_state.on_route_changed(&partition));
            let described = write_block::describe(&pair.target, vec![name.clone()]).await?;
            let own = described
                .iter()
                .flat_map(|(_, entries)| configs::own(entries));
            let replica_counts = copy
                .partitions
                .iter()
                .map(|partition| partition.replicas.len());
            let empty = NewTopic {
                name: name.clone(),
                partition_count: i32::try_from(topic.source.partitions.len()).ok(),
                replication_factor: replica_counts
                    .min()
                    .and_then(|count| i16::try_from(count).ok()),
                assignment: Vec::new(),
                configs: own
                    .map(|(key, value)| (key.to_owned(), value.to_owned()))
                    .chain(topic.link_config(pair))
                    .collect(),
            };
            // This checks only the permission, because the name is in use. The ledger covers other failures.
            let mut errors =
                topics::create(&pair.target, std::slice::from_ref(&empty), true).await?;
            errors.remove(name).map_or(Ok(()), Err)?;
            ledger::write(pair, vec![ledger::recreating(name, Some(&empty))]).await?;
            delete(pair, std::slice::from_ref(name)).await?;
            create_again(pair, &empty).await?;
            while pair
                .target
                .topic(name)
                .await?
                .is_some_and(|seen| seen.id == copy.id)
            {
                sleep(POLL_EVERY).await;
            }
        }
        Ok(())
    }
}

/// Turns the topics that the operator has prepared, or that a cut-over has opened, into mirror topics. The plan has checked
/// that nobody has written to them.
pub(super) async fn adopt(pair: &ClusterPair) -> Result<()> {
    if !pair.rules.preserves_offsets {
        return Ok(());
    }
    let listed = topics::list(pair).await?;
    let links = mirror_topic::links(&pair.target, &topics::remote_names(&listed)).await?;
    let positions = journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
    let mut changes = Vec::new();
    for topic in &listed {
        if let (Some(copy), Some(None)) = (&topic.target, links.get(&topic.remote)) {
            let mut link = MirrorLink::to(&pair.source, &topic.source);
            // The source may have been recreated since the topic was filled.
            let first = TopicPartition::new(topic.remote.as_str(), 0);
            let position = position_in(&positions, copy, &first);
            if let Some(id) = position.and_then(|it| it.source_id.as_ref()?.parse().ok()) {
                link.topic_id = id;
            }
            changes.push((topic.remote.clone(), Some(link)));
        }
    }
    mirror_topic::set_links(&pair.target, changes).await
}

/// The mirror topics that have outlived their originals. No later cut-over would open them.
pub(super) async fn outliving(
    pair: &ClusterPair,
    snapshot: &SourceSnapshot,
) -> Result<BTreeMap<String, MirrorLink>> {
    let mut links = BTreeMap::new();
    let positions = journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
    let others = positions
        .keys()
        .filter(|key| key.partition == 0 && snapshot.topic(&key.topic).is_none());
    let others = Vec::from_iter(others.map(|key| key.topic.to_string()));
    for (name, link) in mirror_topic::links(&pair.target, &others).await? {
        if let Some(link) = link.filter(|link| link.is_to(&pair.source))
            && matches!(pair.source.topic(&name).await, Ok(None))
        {
            links.insert(name, link);
        }
    }
    Ok(links)
}

/// Creates a copy that was deleted to be recreated, unless it exists.
pub(super) async fn create_again(pair: &ClusterPair, empty: &NewTopic) -> Result<()> {
    let mut errors = topics::create(&pair.target, std::slice::from_ref(empty), false).await?;
    errors.remove(&empty.name).map_or(Ok(()), Err)?;
    ledger::write(pair, vec![ledger::recreating(&empty.name, None)]).await
}

/// Waits until the topic of positions has what the flow has copied by now, because a comparison reads only that far.
async fn stored_positions(
    pair: &ClusterPair,
    flow_state: &FlowState,
    snapshot: &SourceSnapshot,
) -> Result<CopyPositions> {
    loop {
        let stored = journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
        let is_stored = |(partition, end): &(TopicPartition, Offset)| {
            let is_reached = |live: &CopyPosition, _: &_| {
                stored.get(partition).is_some_and(|stored| {
                    (&stored.source_id, &stored.target_id) == (&live.source_id, &live.target_id)
                        && stored.copied_end() >= live.copied_end().min(*end)
                })
            };
            flow_state.resumed(partition, is_reached).unwrap_or(true)
        };
        if snapshot.ends.iter().all(is_stored) {
            return Ok(stored);
        }
        sleep(POLL_EVERY).await;
    }
}

/// Whether a partition of the target has records at these offsets that this migration has not written.
async fn has_foreign_records(
    pair: &ClusterPair,
    partition: &TopicPartition,
    offsets: Range<Offset>,
    owns_mirrored: bool,
) -> Result<bool> {
    let (target, all) = (&pair.target, IsolationLevel::ReadUncommitted);
    let bounds = target.bounds(partition, all).await?;
    let offsets = bounds.start.max(offsets.start)..bounds.end.min(offsets.end);
    let mut batches = LogRangeReader::new(target, partition, offsets, all);
    let family = MirrorProducerIds::of(&pair.source.alias);
    while let Some(batch) = batches.next_batch().await? {
        let is_mirrored = mirror_batch::source_epoch(&batch.header).is_some();
        if !(family.has(batch.header.producer_id) || (is_mirrored && owns_mirrored)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The position of a partition, if it is about this copy and not about a former topic of the same name.
pub(super) fn position_in<'p>(
    positions: &'p CopyPositions,
    copy: &Topic,
    partition: &TopicPartition,
) -> Option<&'p CopyPosition> {
    let position = positions.get(partition)?;
    is_same_topic(copy, position.target_id.as_ref())?.then_some(position)
}

/// Whether other producers have written to a copy after the last record that the migration has copied.
pub(super) async fn is_in_use(
    pair: &ClusterPair,
    positions: &CopyPositions,
    copy: &Topic,
) -> Result<bool> {
    has_other_writers(pair, positions, copy, |position| position.target_end).await
}

/// Searches each partition for foreign records, from the offset that `start` finds in its position.
async fn has_other_writers(
    pair: &ClusterPair,
    positions: &CopyPositions,
    copy: &Topic,
    start: fn(&CopyPosition) -> Option<Offset>,
) -> Result<bool> {
    // A mirrored batch does not name its source.
    let mut links = mirror_topic::links(&pair.target, &[copy.name.to_string()]).await?;
    let is_linked = links
        .pop_first()
        .and_then(|(_, link)| link)
        .map(|link| link.is_to(&pair.source));
    if is_linked == Some(false) {
        return Ok(true);
    }
    for partition in partitions_of(copy) {
        let position = position_in(positions, copy, &partition);
        let offsets = position.and_then(start).unwrap_or(0)..Offset::MAX;
        let owns_mirrored = is_linked.is_some() || position.is_some();
        if has_foreign_records(pair, &partition, offsets, owns_mirrored).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A group of the target that has committed offsets for a copy itself. Recreating the copy would delete them.
async fn group_with_own_offsets(pair: &ClusterPair, topic: &str) -> Result<Option<String>> {
    let ledger = Box::pin(OffsetLedger::read(
        &pair.target,
        &pair.source.alias,
        &pair.rules,
    ))
    .await?;
    let all = groups::read(&pair.target, &NameFilter::all()).await?;
    let found = all.into_iter().find(|group| {
        group.offsets.iter().any(|(partition, committed)| {
            *partition.topic == *topic && ledger.origin(&group.name, partition, committed).is_none()
        })
    });
    Ok(found.map(|group| group.name))
}

/// Whether other producers have written any record of a copy.
async fn is_shared(pair: &ClusterPair, positions: &CopyPositions, copy: &Topic) -> Result<bool> {
    has_other_writers(pair, positions, copy, |_| None).await
}

/// The copies whose topic was deleted in the source: those that the cut-over deletes, and those that it keeps because
/// applications have used them.
pub(super) async fn orphans(
    pair: &ClusterPair,
    ledger: &MigrationLedger,
    positions: &CopyPositions,
    listed: &[TopicToCopy],
) -> Result<(Vec<String>, Vec<String>)> {
    let target = &pair.target;
    let there = target.all_topics().await?;
    let existing: HashSet<&str> = listed.iter().map(|topic| topic.remote.as_str()).collect();
    let (mut deleted, mut kept) = (Vec::new(), Vec::new());
    for partition in positions.keys().filter(|key| key.partition == 0) {
        let name = &*partition.topic;
        let copy = there.topics.get(name);
        let Some(copy) = copy.filter(|copy| position_in(positions, copy, partition).is_some())
        else {
            continue;
        };
        // The request by name fails for a topic that exists and may not be described.
        if existing.contains(name)
            || !topics::is_chosen(pair, name)
            || pair.source.topic(name).await?.is_some()
        {
            continue;
        }
        if ledger.moved.contains_key(name) || is_shared(pair, positions, copy).await? {
            kept.push(name.to_owned());
        } else {
            deleted.push(name.to_owned());
        }
    }
    Ok((deleted, kept))
}

async fn delete(pair: &ClusterPair, names: &[String]) -> Result<()> {
    let errors = topics::delete(&pair.target, names).await?;
    errors.into_iter().next().map_or(Ok(()), Err)
}
