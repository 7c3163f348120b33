//! Keeps a group's offset in the target from passing an unread record that the source lacks.
//!
//! A record of a copy is foreign if it lacks the mirror's producer ID: a redrive, an application or MirrorMaker 2 wrote it.
//! The group may pass it only if it has finished the same record in the source, or if a failback has carried the record back
//! and the copy has it again. In doubt the group stops, so that records are repeated and not skipped.
//!
//! The next check and a failback compare the logs only from the new start offset on. A group must therefore not stop where
//! they could take the original of a passed record for that of an identical, unfinished one.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use client::IsolationLevel;
use protocol::records::BatchHeader;
use types::{Offset, TopicPartition};

use crate::anchors::{OffsetAnchor, OffsetAnchors};
use crate::copy::MirrorProducerIds;
use crate::failback::is_redriven;
use crate::flow_state::FlowState;
use crate::formats::{CopyPosition, GroupCheckpoint};
use crate::groups::GroupOffsets;
use crate::logs::PartitionLogs;
use crate::range_reader::LogRangeReader;
use crate::record_multiset::{RecordFingerprint, RecordMultiset};
use crate::records::{BatchSource as _, PositionedRecords, RecordCursor};
use crate::settings::FlowPolicy;
use crate::{AliasedCluster, ClusterPair, Result, journal, translate};

/// An open transaction may still commit, and by default a share group receives aborted records too.
const ISOLATION_LEVEL: IsolationLevel = IsolationLevel::ReadUncommitted;

/// The records at which one group was last stopped, by partition of the target.
pub(crate) type BlockingRecords = HashMap<TopicPartition, BlockingRecord>;

/// A foreign record that a group must not pass.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BlockingRecord {
    offset: Offset,
    /// The record that the source lacks: this one, or a later one.
    lacking: RecordFingerprint,
    /// Whether `lacking` was redriven.
    is_redriven: bool,
    /// How far both logs have been searched for `lacking`. They are compared again only when it appears after that.
    searched: OffsetAnchor,
}

/// Where the foreign records of one partition are looked for.
struct PartitionSearch<'a> {
    original: &'a TopicPartition,
    copy: &'a TopicPartition,
    /// The group's start offset in the source, and the end of the copy. Both are exclusive.
    end: OffsetAnchor,
}

/// Tells which offsets of a copy the mirror has written itself, so that they need not be read.
#[derive(Clone, Copy)]
pub(crate) enum CopyProgress<'a> {
    Running(&'a FlowState),
    Stored(&'a BTreeMap<TopicPartition, CopyPosition>),
}

impl CopyProgress<'_> {
    /// The part of these offsets that has to be checked. For a consumer group, that leaves out what MirrorMaker 2 has
    /// written, because its duplicates would stop the group for good.
    fn unverified(
        self,
        original: &TopicPartition,
        offsets: Range<Offset>,
        is_share: bool,
    ) -> Range<Offset> {
        let start = match self {
            Self::Running(state) if state.has_written(original, &offsets) => None,
            _ if is_share => Some(0),
            Self::Running(state) => state
                .resumed(original, |at, _| at.unverified_start())
                .flatten(),
            Self::Stored(all) => all.get(original).and_then(CopyPosition::unverified_start),
        };
        start.map_or(offsets.end, |start| start.max(offsets.start))..offsets.end
    }
}

/// Checks the checkpoints of groups, during one failover or one round of the offset sync.
pub(crate) struct ForeignRecordCheck<'a> {
    pub(crate) source_alias: &'a str,
    pub(crate) target: &'a AliasedCluster,
    pub(crate) rules: &'a FlowPolicy,
    /// `None` if the source is down.
    pub(crate) pair: Option<&'a ClusterPair>,
    pub(crate) progress: CopyProgress<'a>,
    /// The offset syncs; `None` until they are needed.
    pub(crate) anchors: Option<HashMap<TopicPartition, OffsetAnchors>>,
}

impl ForeignRecordCheck<'_> {
    /// Lowers each checkpoint of a group to the first record that it must not pass. `starts` has its offsets in
    /// the target. Returns a warning for each record that is new in `blocking`.
    pub(crate) async fn limit(
        &mut self,
        checkpoints: &mut [GroupCheckpoint],
        starts: &GroupOffsets,
        blocking: &mut BlockingRecords,
    ) -> Result<Vec<String>> {
        let (mut warnings, mut found) = (Vec::new(), BlockingRecords::new());
        for checkpoint in checkpoints {
            let (copy, wanted) = (&checkpoint.partition, checkpoint.offsets.downstream);
            let start = starts.get(copy).map_or(0, |had| had.offset.max(0));
            let earlier = blocking.get(copy);
            let first = Box::pin(self.first_blocking(checkpoint, start, earlier));
            let Some(record) = first.await? else { continue };
            if earlier.is_none_or(|earlier| earlier.offset != record.offset) {
                warnings.push(format!(
                    "group {} stops at offset {} of {copy} instead of {wanted}, because {} may lack that unread \
                     record; the records after it are delivered again, unless you skip them with `kcli group reset`",
                    checkpoint.group, record.offset, self.source_alias
                ));
            }
            found.insert(copy.clone(), record);
            checkpoint.offsets.downstream = record.offset;
        }
        *blocking = found;
        Ok(warnings)
    }

    async fn first_blocking(
        &mut self,
        checkpoint: &GroupCheckpoint,
        start: Offset,
        earlier: Option<&BlockingRecord>,
    ) -> Result<Option<BlockingRecord>> {
        let (target, copy, end) = (self.target, &checkpoint.partition, checkpoint.offsets);
        let original = self
            .rules
            .naming
            .original_partition(self.source_alias, copy);
        let Some(original) = original.filter(|_| start < end.downstream) else {
            return Ok(None);
        };
        let unverified =
            self.progress
                .unverified(&original, start..end.downstream, checkpoint.is_share);
        if unverified.is_empty() {
            return Ok(None);
        }
        let bounds = target.bounds(copy, ISOLATION_LEVEL).await?;
        let read = |offsets| LogRangeReader::new(target, copy, offsets, ISOLATION_LEVEL);
        let passed = unverified.start.max(bounds.start)..end.downstream.min(bounds.end);
        if passed.is_empty() {
            return Ok(None);
        }
        let mirror = MirrorProducerIds::of(self.source_alias);
        let last = read(passed.end - 1..passed.end).next_batch().await?;
        let mut batches = read(passed.clone());
        let searched = OffsetAnchor::new(end.upstream, bounds.end);
        let search = PartitionSearch {
            original: &original,
            copy,
            end: searched,
        };
        let (mut originals, mut first_out_of_order) = (None, None);
        let mut lacking_redriven: Option<RecordMultiset> = None;
        while let Some(batch) = batches.next_batch().await? {
            if mirror.has(batch.header.producer_id) {
                match &last {
                    Some(last) if is_uninterrupted(&batch.header, &last.header) => break,
                    _ => continue,
                }
            }
            for record in PositionedRecords::of(&batch)? {
                let record = record?;
                let (offset, fingerprint) = (record.offset, RecordFingerprint::of(&record));
                if !passed.contains(&offset) {
                    continue;
                }
                if let Some(earlier) =
                    earlier.filter(|earlier| earlier.offset == offset && offset == start)
                    && !Box::pin(self.has_appeared(&search, earlier)).await?
                {
                    return Ok(Some(BlockingRecord {
                        searched,
                        ..*earlier
                    }));
                }
                let is_redriven = is_redriven(&record);
                let is_lacking = if is_redriven {
                    let lacking = match &mut lacking_redriven {
                        Some(lacking) => lacking,
                        unread => {
                            unread.insert(Box::pin(self.lacking_redriven(&search, offset)).await?)
                        }
                    };
                    lacking.contains(fingerprint)
                } else {
                    // MirrorMaker 2 may have written the whole log, so these records are compared in order and not counted.
                    if originals.is_none() {
                        originals =
                            Box::pin(self.originals(&original, 0..end.upstream, offset)).await?;
                    }
                    let skipped_count = find(originals.as_mut(), fingerprint).await?;
                    // Offset translation stops at a skipped original, so the next check would find this one again.
                    if skipped_count.is_some_and(|count| count > 0) {
                        first_out_of_order.get_or_insert(offset);
                    }
                    skipped_count.is_none()
                };
                if is_lacking {
                    return Ok(Some(BlockingRecord {
                        offset: first_out_of_order.unwrap_or(offset),
                        lacking: fingerprint,
                        is_redriven,
                        searched,
                    }));
                }
            }
        }
        Ok(None)
    }

    /// The redriven records from `start` on, except those that are carried back or finished as often as they occur.
    async fn lacking_redriven(
        &mut self,
        search: &PartitionSearch<'_>,
        start: Offset,
    ) -> Result<RecordMultiset> {
        let mirror = MirrorProducerIds::of(self.source_alias);
        let (mut lacking, mut uncopied) = (RecordMultiset::default(), RecordMultiset::default());
        let mut copies = self.copies(search, start);
        while let Some(copy) = copies.next().await? {
            if is_redriven(&copy) {
                lacking.add(&copy);
                uncopied.add(&copy);
            } else if mirror.has(copy.producer_id) {
                uncopied.take(&copy);
            }
        }
        // A finished original and its copy are the same job, so their counts must not add up.
        lacking.retain_shared(&uncopied);
        let finished = 0..search.end.upstream;
        if !lacking.is_empty()
            && let Some(originals) =
                Box::pin(self.originals(search.original, finished, start)).await?
        {
            lacking.subtract(originals).await?;
        }
        Ok(lacking)
    }

    /// Whether the logs have gained a record like the one that an earlier check did not find.
    async fn has_appeared(
        &mut self,
        search: &PartitionSearch<'_>,
        earlier: &BlockingRecord,
    ) -> Result<bool> {
        let mut copies = earlier
            .is_redriven
            .then(|| self.copies(search, earlier.searched.downstream));
        if find(copies.as_mut(), earlier.lacking).await?.is_some() {
            return Ok(true);
        }
        let finished = earlier.searched.upstream..search.end.upstream;
        let mut originals =
            Box::pin(self.originals(search.original, finished, earlier.offset)).await?;
        Ok(find(originals.as_mut(), earlier.lacking).await?.is_some())
    }

    fn copies(&self, search: &PartitionSearch<'_>, start: Offset) -> RecordCursor<LogRangeReader> {
        let offsets = start..search.end.downstream;
        LogRangeReader::new(self.target, search.copy, offsets, ISOLATION_LEVEL).records()
    }

    /// The source's records at `offsets`. If those start at 0, the records whose copies precede `downstream` are left out.
    async fn originals(
        &mut self,
        partition: &TopicPartition,
        mut offsets: Range<Offset>,
        downstream: Offset,
    ) -> Result<Option<RecordCursor<LogRangeReader>>> {
        let Some(pair) = self.pair.filter(|_| !offsets.is_empty()) else {
            return Ok(None);
        };
        let logs = PartitionLogs::open(pair, partition).await?;
        if offsets.start == 0 {
            let all = match &mut self.anchors {
                Some(all) => all,
                unread => unread.insert(journal::anchors(pair).await?),
            };
            let anchors = all.entry(partition.clone()).or_default();
            offsets.start = translate::upstream(&logs, downstream, anchors).await?;
        }
        Ok(Some(logs.originals(offsets)))
    }
}

/// Whether one producer wrote all offsets from one batch to another, so that they need not be read.
fn is_uninterrupted(first: &BatchHeader, last: &BatchHeader) -> bool {
    let sequence_count = i64::from(last.base_sequence) - i64::from(first.base_sequence);
    let foreign_count = last.base_offset - first.base_offset - sequence_count;
    // Sequences wrap at 2³¹.
    (first.producer_id, first.producer_epoch) == (last.producer_id, last.producer_epoch)
        && foreign_count % (1 << 31) == 0
}

/// Advances past the next record with this fingerprint, and returns the number of records before it.
async fn find(
    records: Option<&mut RecordCursor<LogRangeReader>>,
    wanted: RecordFingerprint,
) -> Result<Option<u64>> {
    let Some(records) = records else {
        return Ok(None);
    };
    let mut skipped_count = 0;
    while let Some(record) = records.next().await? {
        if RecordFingerprint::of(&record) == wanted {
            return Ok(Some(skipped_count));
        }
        skipped_count += 1;
    }
    Ok(None)
}
