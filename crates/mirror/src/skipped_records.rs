//! Counts the unread records that a group skips when it moves to the other cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use client::admin::CommittedOffset;
use client::{IsolationLevel, OffsetSpec};
use types::{Offset, TimestampMs, TopicPartition};

use crate::anchors::OffsetAnchor;
use crate::copy::MirrorProducerIds;
use crate::formats::{CopyPosition, GroupCheckpoint};
use crate::logs::PartitionLogs;
use crate::range_reader::LogRangeReader;
use crate::record_multiset::RecordMultiset;
use crate::records::{PositionedRecord, RecordCursor};
use crate::topics::{self, TopicToCopy, configs};
use crate::{AliasedCluster, ClusterPair, Result, groups};

/// After this many records, offsets are counted instead, which include markers and compacted records.
const COUNTED_MAX: i64 = 1000;
/// The offsets at the start of a copy in which a group's next record is looked for.
const HEAD_OFFSETS: i64 = 65_536;
/// The unread records of one partition that a failback compares, in about 20 MB for each producer kind.
const COMPARED_MAX: usize = 500_000;
/// Keeps `status` quick when all groups are affected.
const REPORTED_MAX: usize = 20;

/// The sentence with which all commands report skipped records.
pub(crate) fn describe(group: &str, count: i64, partition: &TopicPartition, why: &str) -> String {
    let noun = if count == 1 { "record" } else { "records" };
    format!("group {group} skips {count} unread {noun} of {partition} in a failover: {why}")
}

pub(crate) fn deleted_in(side: &AliasedCluster) -> String {
    format!("{} has deleted the copies", side.alias)
}

/// Whether a group with this offset in a copy has read the records before its start. The mirror commits no leader epoch, so
/// an offset at the start that has none may have been raised to it.
pub(crate) fn has_reached(committed: Option<&CommittedOffset>, start: Offset) -> bool {
    committed
        .is_some_and(|had| had.offset > start || (had.offset == start && had.leader_epoch >= 0))
}

/// The committed records of a partition from an offset on.
pub(crate) async fn count_unread(
    side: &AliasedCluster,
    partition: &TopicPartition,
    offset: Offset,
) -> Result<i64> {
    let bounds = side
        .bounds(partition, IsolationLevel::ReadCommitted)
        .await?;
    let unread = offset.max(bounds.start)..bounds.end;
    let records = LogRangeReader::committed(side, partition, unread).records();
    count(records, bounds.end, |_record| false).await
}

async fn count(
    mut records: RecordCursor<LogRangeReader>,
    end: Offset,
    is_end: impl Fn(&PositionedRecord) -> bool,
) -> Result<i64> {
    let mut count = 0;
    while let Some(record) = records.next().await?.filter(|record| !is_end(record)) {
        if count == COUNTED_MAX {
            return Ok(count + end - record.offset);
        }
        count += 1;
    }
    Ok(count)
}

/// Corrects a translated offset at or before the start of the copy. The result lies before that start by the number of
/// unread records that only the source has, so that a checkpoint still shows them when the source is lost.
pub(crate) async fn with_deleted_copies(
    logs: &PartitionLogs<'_>,
    offsets: OffsetAnchor,
    copied: Option<OffsetAnchor>,
) -> Result<Offset> {
    let start = logs.there.start;
    if start == 0 || offsets.downstream > start {
        return Ok(offsets.downstream);
    }
    let count = Box::pin(count_deleted_copies(logs, offsets.upstream, copied)).await?;
    Ok((start - count).max(0))
}

/// The records of the source from `upstream` on that precede the start of the copy. `copied` is the mirror's position.
async fn count_deleted_copies(
    logs: &PartitionLogs<'_>,
    upstream: Offset,
    copied: Option<OffsetAnchor>,
) -> Result<i64> {
    let Range { start, end } = logs.there;
    let Some(copied) = copied else {
        // Only a record that both logs have shows that those before it were copied.
        let shared = logs
            .comparison_start(OffsetAnchor::new(upstream, 0))
            .await?;
        return count(logs.originals(upstream..shared), shared, |_record| false).await;
    };
    let Some(first) = logs.originals(upstream..copied.upstream).next().await? else {
        return Ok(0);
    };
    // Gaps in the source make this too late, and records of other producers in the copy make it too early.
    let deleted_end = copied.upstream - (copied.downstream - start).max(0);
    let head = start..end.min(start + HEAD_OFFSETS);
    if (head.end < end && deleted_end <= first.offset)
        || logs.has_copy(&first, head.clone()).await?
    {
        return Ok(0);
    }
    let (oldest, deleted_end) = (
        logs.copies(head).next().await?,
        deleted_end.max(first.offset + 1),
    );
    let is_retained = |original: &PositionedRecord| {
        oldest
            .as_ref()
            .is_some_and(|copy| copy.is_copy_of(original))
    };
    let originals = logs.originals(first.offset..deleted_end);
    count(originals, deleted_end, is_retained).await
}

/// The unread records of a copy that its original lacks, for a consumer group that fails back with these offsets.
/// MirrorMaker 2 has written the records before `takeover_end`.
pub(crate) async fn count_lacking_originals(
    logs: &PartitionLogs<'_>,
    offsets: OffsetAnchor,
    takeover_end: Offset,
) -> Result<i64> {
    let source = &logs.pair.source;
    let mirror = MirrorProducerIds::of(&source.alias);
    let (mut copied, mut foreign) = (RecordMultiset::default(), RecordMultiset::default());
    let mut copies = logs.copies(offsets.downstream..logs.there.end);
    while let Some(copy) = copies.next().await? {
        let is_foreign = copy.offset >= takeover_end && !mirror.has(copy.producer_id);
        let unread = if is_foreign {
            &mut foreign
        } else {
            &mut copied
        };
        if unread.distinct_count() < COMPARED_MAX && (is_foreign || !copy.is_stamped) {
            unread.add(&copy);
        }
    }
    let mut originals = logs.originals(offsets.upstream..logs.here.end);
    while !(copied.is_empty() && foreign.is_empty())
        && let Some(original) = originals.next().await?
    {
        copied.remove_all(&original);
        foreign.remove_all(&original);
    }
    let mut count = foreign.total();
    if !copied.is_empty() {
        // A compacted original lacks the records that later ones have replaced.
        for entries in topics::describe(source, vec![logs.partition.topic.to_string()]).await? {
            if !configs::is_compacted(&entries?) {
                count += copied.total();
            }
        }
    }
    Ok(i64::try_from(count).unwrap_or(i64::MAX))
}

/// A sentence for each group and partition in which the target has deleted records that the group has yet to read in the
/// source. It leaves out groups that are out of range in the source too, which are usually abandoned.
pub(crate) async fn of_checkpoints(
    pair: &ClusterPair,
    listed: &[TopicToCopy],
    positions: &BTreeMap<TopicPartition, CopyPosition>,
    checkpoints: Vec<(GroupCheckpoint, TimestampMs)>,
) -> Result<Vec<String>> {
    let (source, target) = (&pair.source, &pair.target);
    let overtaken = overtaken_checkpoints(pair, listed, checkpoints).await?;
    if overtaken.is_empty() {
        return Ok(Vec::new());
    }
    let names = overtaken
        .iter()
        .map(|found| (found.checkpoint.group.clone(), found.checkpoint.is_share));
    let names = Vec::from_iter(names.collect::<BTreeSet<_>>());
    let in_source = groups::fetch_offsets(source, &names).await?;
    let in_target = groups::fetch_offsets(target, &names).await?;
    let originals = || overtaken.iter().map(|found| &found.original);
    let starts = offsets(source, originals(), OffsetSpec::Earliest).await?;
    let ends = offsets(source, originals(), OffsetSpec::Latest).await?;
    let active = groups::list(target)
        .await?
        .into_iter()
        .filter(groups::has_members);
    let active: BTreeSet<String> = active.map(|group| group.group_id).collect();
    let mut sentences = Vec::new();
    for found in &overtaken {
        let (group, copy, original) = (
            &found.checkpoint.group,
            &found.checkpoint.partition,
            &found.original,
        );
        let committed = |all: &BTreeMap<String, Result<groups::GroupOffsets>>, partition| {
            let offsets = all.get(group).map(|offsets| offsets.as_ref()).transpose();
            let offsets = offsets.map_err(Clone::clone)?;
            Ok(offsets.and_then(|offsets| offsets.get(partition).cloned()))
        };
        let bounds = starts.get(original).zip(ends.get(original));
        let upstream = committed(&in_source, original)?.map(|had| had.offset);
        let is_unread =
            |offset: &Offset| bounds.is_some_and(|(start, end)| (start..end).contains(&offset));
        let Some(upstream) = upstream.filter(is_unread) else {
            continue;
        };
        // The group has failed over already.
        if active.contains(group)
            || has_reached(committed(&in_target, copy)?.as_ref(), found.copy_start)
        {
            continue;
        }
        let logs = PartitionLogs::open(pair, original).await?;
        let position = positions
            .get(original)
            .filter(|stored| found.topic.has(stored));
        let copied = position.map(|stored| stored.anchor_or(logs.there.end));
        let count = if pair.rules.preserves_offsets {
            // A former source may have deleted more than the topic that it now copies.
            let start = found.copy_start;
            count(logs.originals(upstream..start), start, |_record| false).await?
        } else {
            Box::pin(count_deleted_copies(&logs, upstream, copied)).await?
        };
        if count > 0 {
            sentences.push(describe(group, count, copy, &deleted_in(target)));
        }
        if sentences.len() == REPORTED_MAX {
            sentences.push("further groups were not checked for skipped records".to_owned());
            break;
        }
    }
    Ok(sentences)
}

/// A checkpoint that precedes the start of its copy.
struct OvertakenCheckpoint<'t> {
    checkpoint: GroupCheckpoint,
    topic: &'t TopicToCopy,
    original: TopicPartition,
    copy_start: Offset,
}

async fn overtaken_checkpoints<'t>(
    pair: &ClusterPair,
    listed: &'t [TopicToCopy],
    all: Vec<(GroupCheckpoint, TimestampMs)>,
) -> Result<Vec<OvertakenCheckpoint<'t>>> {
    let (target, rules) = (&pair.target, &pair.rules);
    let by_copy = listed.iter().map(|topic| (topic.remote.as_str(), topic));
    let by_copy: BTreeMap<_, _> = by_copy.collect();
    let all = all.into_iter().filter_map(|(checkpoint, _at_ms)| {
        let topic = *by_copy.get(&*checkpoint.partition.topic)?;
        let index = checkpoint.partition.partition;
        let is_copied = topic.has_partition(index) && topic.is_copy_online(index);
        (is_copied && rules.groups.has_group(&checkpoint.group)).then_some((checkpoint, topic))
    });
    let all = Vec::from_iter(all);
    let copies = all.iter().map(|(checkpoint, _)| &checkpoint.partition);
    let starts = offsets(target, copies, OffsetSpec::Earliest).await?;
    let overtaken = all.into_iter().filter_map(|(checkpoint, topic)| {
        let copy_start = *starts.get(&checkpoint.partition)?;
        let is_overtaken = (0..copy_start).contains(&checkpoint.offsets.downstream);
        is_overtaken.then(|| OvertakenCheckpoint {
            original: TopicPartition::new(
                topic.source.name.clone(),
                checkpoint.partition.partition,
            ),
            checkpoint,
            topic,
            copy_start,
        })
    });
    Ok(overtaken.collect())
}

/// The same offset of partitions that may be listed several times.
async fn offsets(
    side: &AliasedCluster,
    partitions: impl Iterator<Item = &TopicPartition>,
    spec: OffsetSpec,
) -> Result<BTreeMap<TopicPartition, Offset>> {
    let partitions = Vec::from_iter(partitions.cloned().collect::<BTreeSet<_>>());
    let found = side
        .offsets(&partitions, spec, IsolationLevel::ReadUncommitted)
        .await?;
    found
        .into_iter()
        .map(|(partition, offset)| Ok((partition, offset?)))
        .collect()
}
