//! Starts copying a partition: fetches the offsets from both clusters and compares the logs.

use std::ops::Range;
use std::sync::Arc;

use client::IsolationLevel;
use client::producer::Appender;
use types::{Clock as _, Offset, SystemClock, TopicPartition};

use super::partition_copy::PartitionCopy;
use super::resume::{MirrorProducerIds, ResumeInput, ResumePoint, resume};
use super::same_offset_pack::SameOffsetPacker;
use crate::anchors::{OffsetAnchor, OffsetAnchors};
use crate::continuity::{self, MirroredPartition};
use crate::flow_state::{FlowState, PartitionCopyState};
use crate::formats::{CopyPosition, UncopiedOffsets};
use crate::logs::PartitionLogs;
use crate::mirror_topic::{self, MirrorLink};
use crate::pair::{PartitionEndpoint, is_same_topic, topic_id};
use crate::range_reader::LogRangeReader;
use crate::settings::FlowPurpose;
use crate::topics::TopicRoute;
use crate::{AliasedCluster, ClusterPair, Error, Result};

/// Hints from a partition's earlier failures for its next start.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CopyFailureHints {
    /// The source had no such offset.
    pub(super) is_out_of_range: bool,
    /// The target keeps refusing the sequence: it remembers a batch that its log no longer has.
    pub(super) is_sequence_lost: bool,
}

/// A partition copy that is ready to fetch.
#[derive(Debug)]
pub(super) struct StartedCopy {
    pub(super) partition_copy: PartitionCopy,
    pub(super) source: PartitionEndpoint,
    pub(super) target: PartitionEndpoint,
    /// `None` if the records are sent with `MirrorAppend`.
    pub(super) appender: Option<Appender>,
    pub(super) position: CopyPosition,
    /// The records that the comparison found in the target.
    pub(super) found_count: u64,
}

/// One try to start a partition.
pub(super) struct CopyStartAttempt {
    pub(super) pair: ClusterPair,
    /// The target, over the connections for records.
    pub(super) writing: AliasedCluster,
    pub(super) flow_state: Arc<FlowState>,
    pub(super) partition: TopicPartition,
    pub(super) route: TopicRoute,
    pub(super) doubts: CopyFailureHints,
}

impl CopyStartAttempt {
    /// `reading` is the source over the connections for records, which learn the partition's leader here.
    pub(super) async fn run(self, reading: &AliasedCluster) -> Result<StartedCopy> {
        let (pair, partition) = (&self.pair, &self.partition);
        if pair.rules.preserves_offsets {
            return Box::pin(self.run_with_same_offsets(reading)).await;
        }
        let remote = pair.remote(partition);
        let source = reading.endpoint(partition).await?;
        let target = self.writing.endpoint(&remote).await?;
        // The target first: all that it has then lies within the source's bounds.
        let there = pair
            .target
            .bounds(&remote, IsolationLevel::ReadUncommitted)
            .await?;
        let here = pair.source_bounds(partition).await?;
        let logs = PartitionLogs {
            pair,
            partition,
            here: here.clone(),
            there: there.clone(),
        };
        let (resume_input, leader_epoch) = self.known((&source, &target), &logs).await?;
        let mut resumed = match compare(&logs, resume_input).await {
            Ok(resumed) => resumed,
            Err(error) => Box::pin(compare_second_half(&logs, resume_input))
                .await?
                .ok_or(error)?,
        };
        // The source has responded. If it was lost before, its groups may have failed over meanwhile.
        self.flow_state.failover.require_none(pair).await?;
        let family = MirrorProducerIds::of(&pair.source.alias);
        // The comparison reads by name. Its result must not be stored under the ID of a topic that it did not read.
        if reading.endpoint(partition).await?.topic.id != source.topic.id {
            let alias = &pair.source.alias;
            let message = format!("{alias}: {partition} was recreated during the comparison");
            return Err(Error::State(message));
        }
        let stored = self
            .flow_state
            .track(partition, |copy_state| copy_state.position.clone());
        let stored_fence = stored.as_ref().and_then(|position| position.fence_epoch);
        let continued = stored.clone().filter(|position| {
            position.anchor() == Some(resume_input.anchor)
                && is_same_topic(&target.topic, position.target_id.as_ref()) != Some(false)
        });
        let stored = stored.filter(|position| position.offset >= 0);
        let is_takeover = stored
            .as_ref()
            .is_some_and(|position| position.target_end.is_none());
        let is_recreated = stored.as_ref().is_some_and(|position| {
            is_same_topic(&source.topic, position.source_id.as_ref()) == Some(false)
        });
        let mut recopy_end = stored.and_then(|position| position.recopy_end);
        if self.route.is_compacted {
            let aligned = align_compacted(&logs, resume_input, &mut resumed);
            recopy_end = recopy_end.max(Box::pin(aligned).await?);
        }
        if self.doubts.is_sequence_lost {
            resumed.writer = family.beginning_at(there.end);
        }
        if resumed.anchor == OffsetAnchor::ORIGIN && !here.is_empty() {
            self.report_unmatched(&there);
        }
        let has_skipped = resumed.anchor.upstream < here.start;
        let is_all_copied = resume_input.anchor.upstream + resumed.mirrored_count == here.start;
        // A new copy begins where its source does. MirrorMaker 2's position precedes the marker of a last transaction.
        let is_new = resumed.anchor == OffsetAnchor::ORIGIN && continued.is_none();
        let is_marker = is_takeover && resumed.anchor.upstream + 1 == here.start;
        let loss = (has_skipped && !is_all_copied && !is_new && !is_marker)
            .then(|| self.report_loss(resumed.anchor.upstream..here.start));
        // A compacted partition needs no fence, because each batch is read back before the next is sent.
        let mut fence_epoch = None;
        if !self.route.is_compacted {
            let has_lost =
                (has_skipped && !is_all_copied) || (is_recreated && resumed.found_count == 0);
            let ends = OffsetAnchor::new(here.end, there.end);
            fence_epoch = resumed.fence(has_lost, stored_fence, ends);
            if resumed.has_duplicate {
                self.report_duplicate(resumed.writer_end - 1);
            }
        }
        if has_skipped {
            resumed.anchor.upstream = here.start;
            // The copy lacks the source's first record, so all that it has is older. The position stays at the
            // writer's last batch, where the next start finds the sequence.
            if !self.route.is_compacted {
                resumed.anchor.downstream = resumed.writer_end;
            }
        }
        let is_moved = resumed.anchor.upstream != resume_input.anchor.upstream;
        let leader_epoch = match is_moved {
            true => resumed.leader_epoch,
            false => leader_epoch,
        };
        let mut position = CopyPosition {
            source_id: topic_id(&source.topic),
            target_id: topic_id(&target.topic),
            source_start: Some(here.start).filter(|start| *start > 0),
            takeover_end: is_takeover.then_some(there.end),
            recopy_end: recopy_end.map(|end| end.min(here.end)),
            fence_epoch,
            is_compacted: self.route.is_compacted,
            loss,
            ..CopyPosition::default()
        };
        position.move_to(resumed.anchor, leader_epoch);
        if there.end > 0 {
            let continued = continued.filter(|_| !resumed.has_unmatched);
            Box::pin(self.plan_key_comparison(continued, &mut position)).await?;
        }
        let appender = self
            .writing
            .client()
            .appender(target.partition.leader)
            .await;
        Ok(StartedCopy {
            partition_copy: PartitionCopy::translating(resumed, leader_epoch, &self.route),
            appender: Some(appender.map_err(self.writing.blame())?),
            source,
            target,
            position,
            found_count: resumed.found_count,
        })
    }

    /// The end of the copy is the position, if the source still has the same records before it.
    async fn run_with_same_offsets(self, reading: &AliasedCluster) -> Result<StartedCopy> {
        let (pair, partition) = (&self.pair, &self.partition);
        let both = MirroredPartition {
            source: reading.endpoint(partition).await?,
            target: self.writing.endpoint(partition).await?,
        };
        let link = MirrorLink::to(&pair.source, &both.source.topic);
        let Some(end) = mirror_topic::log_end(&self.writing, &both.target, &link).await? else {
            let refusal = mirror_topic::refusal(pair, &partition.topic, &link).await?;
            return Err(refusal
                .unwrap_or_else(|| mirror_topic::changed_meanwhile(&pair.target, &both.target)));
        };
        let stored = self.flow_state.track(partition, |it| it.position.clone());
        let stored_epoch = stored.as_ref().and_then(|it| both.stored_epoch(it, end));
        let source_start = Box::pin(continuity::check(pair, &both, end, stored_epoch)).await?;
        let MirroredPartition { source, target } = both;
        let leader_epoch = source.partition.leader_epoch;
        let mut position = CopyPosition {
            source_id: topic_id(&source.topic),
            target_id: topic_id(&target.topic),
            source_start: Some(source_start),
            is_compacted: self.route.is_compacted,
            preserves_offsets: true,
            ..CopyPosition::default()
        };
        // A new copy begins where its source does.
        let first_start = (stored.as_ref())
            .filter(|_| stored_epoch.is_some())
            .and_then(|it| it.source_start);
        let first = if end > 0 {
            end
        } else {
            first_start.unwrap_or(source_start)
        };
        position.loss = (first < source_start).then(|| self.report_loss(first..source_start));
        position.move_to(OffsetAnchor::new(end, end), leader_epoch);
        if end > 0 {
            let continued = stored.filter(|stored| {
                stored.source_id == position.source_id && stored.target_id == position.target_id
            });
            Box::pin(self.plan_key_comparison(continued, &mut position)).await?;
        }
        let packer = SameOffsetPacker::new(&link, end, leader_epoch);
        Ok(StartedCopy {
            partition_copy: PartitionCopy::preserving(packer, end, source_start, leader_epoch),
            appender: None,
            source,
            target,
            position,
            found_count: 0,
        })
    }

    /// Has the keys of a compacted copy compared, unless `position` continues a stored one, and no tombstone can have been
    /// missed between the two.
    async fn plan_key_comparison(
        &self,
        continued: Option<CopyPosition>,
        position: &mut CopyPosition,
    ) -> Result<()> {
        let is_compacted = self.route.is_compacted;
        if !is_compacted
            && !continued
                .as_ref()
                .is_some_and(CopyPosition::needs_tombstones)
        {
            return Ok(());
        }
        let (partition, end) = (&self.partition, position.copied_end());
        let mut is_due = true;
        if let Some(stored) = continued.filter(|stored| stored.copied_end() <= end) {
            position.wrong_key_count = stored.wrong_key_count;
            let is_in_time = self.flow_state.track(partition, |copy_state| {
                copy_state.tombstones.is_open(self.route.delete_retention)
            });
            let unstored =
                LogRangeReader::of_source(&self.pair, partition, stored.copied_end()..end);
            // The copier looks for later gaps only while a topic is compacted.
            is_due = stored.compare_keys_at.is_some()
                || (!is_in_time && (!is_compacted || unstored.has_gap().await?));
        }
        if is_due {
            position.compare_keys_at = Some(self.pair.source_bounds(partition).await?.end);
        }
        Ok(())
    }

    /// What the stored position says about these two logs, and the source's leader epoch there. Each case follows from the
    /// stored state and the logs alone, so a start after a kill compares from the same place.
    async fn known(
        &self,
        (source, target): (&PartitionEndpoint, &PartitionEndpoint),
        logs: &PartitionLogs<'_>,
    ) -> Result<(ResumeInput, i32)> {
        let PartitionCopyState {
            position, anchors, ..
        } = self
            .flow_state
            .track(&self.partition, |copy_state| copy_state.clone());
        let position = position.unwrap_or_else(|| CopyPosition {
            offset: -1,
            ..CopyPosition::default()
        });
        let target_end = logs.there.end;
        let from = |anchor: OffsetAnchor| ResumeInput {
            anchor,
            copied_end: anchor.upstream,
            target_end,
            is_compacted: self.route.is_compacted,
        };
        let begin_again = |why: &str, anchor| {
            self.warn(why);
            let forget =
                |copy_state: &mut PartitionCopyState| copy_state.anchors = OffsetAnchors::default();
            self.flow_state.track(&self.partition, forget);
            Ok((from(anchor), -1))
        };
        let is_same_source = is_same_topic(&source.topic, position.source_id.as_ref());
        let is_same_target = is_same_topic(&target.topic, position.target_id.as_ref());
        if is_same_target == Some(false) {
            return begin_again(
                "the target partition was recreated, and is copied again",
                OffsetAnchor::ORIGIN,
            );
        }
        if is_same_source == Some(false) {
            let may_have_keys = !logs.there.is_empty()
                || target.topic.partitions.len() > source.topic.partitions.len();
            // A migration's cut-over replaces such a copy by itself.
            let is_mirror = self.pair.rules.purpose == FlowPurpose::Mirror;
            if (self.route.is_compacted || position.is_compacted) && may_have_keys && is_mirror {
                let (remote, alias) = (&target.topic.name, &self.pair.target.alias);
                return Err(Error::State(format!(
                    "the compacted topic was recreated, and its copy has the former keys; delete {remote} in {alias} to \
                     copy it again"
                )));
            }
            let downstream = position.anchor().map_or(0, |anchor| anchor.downstream);
            return begin_again(
                "the source partition was recreated; its records are appended after the old ones",
                OffsetAnchor::new(0, downstream.min(target_end)),
            );
        }
        let mut leader_epoch = position.leader_epoch.unwrap_or(-1);
        let mut resume_input = match position.anchor() {
            Some(anchor) if anchor.downstream <= target_end => from(anchor),
            Some(_) => {
                self.warn(&format!(
                    "the target partition has lost the offsets from {target_end} on; they are \
                     copied again"
                ));
                leader_epoch = -1;
                from(last_confirmed(logs, &anchors).await?)
            }
            // MirrorMaker 2 stores only the source's offset, or there is no position. The last offset sync is near the end.
            None => {
                let anchor = last_confirmed(logs, &anchors).await?;
                ResumeInput {
                    copied_end: position.copied_end().max(anchor.upstream),
                    ..from(anchor)
                }
            }
        };
        // The epoch is that of the last record. The markers after it may be of a later one, and are read again.
        let epoch_end =
            self.pair
                .source
                .epoch_end(&self.partition, &source.partition, leader_epoch);
        if let Some(end) = epoch_end.await?
            && end < resume_input.copied_end
        {
            let downstream = resume_input.anchor.downstream;
            let newest = anchors.newest();
            if newest.is_some_and(|place| end < place.upstream && place.downstream <= downstream) {
                self.warn(&format!(
                    "the source has lost its records from offset {end} on; they remain in the \
                     target"
                ));
            }
            resume_input = from(OffsetAnchor::new(end, downstream));
        }
        // Only the two IDs and the epoch together prove that the logs are still those of the position.
        let is_proven = is_same_source.and(is_same_target).is_some() && leader_epoch >= 0;
        let copied_end = resume_input.copied_end;
        if !is_proven && lacks_last_record(logs, &resume_input).await? {
            let why = format!(
                "the target partition lacks the last record before offset {copied_end}, so one of \
                 the topics was recreated or truncated; the logs are compared from their start"
            );
            return begin_again(&why, OffsetAnchor::ORIGIN);
        }
        if self.doubts.is_out_of_range && self.ends_before(copied_end, &logs.here).await? {
            let why = format!(
                "the source ends before offset {copied_end}; the logs are compared from their start"
            );
            return begin_again(&why, OffsetAnchor::ORIGIN);
        }
        Ok((resume_input, leader_epoch))
    }

    /// Whether the source ends before this offset, open transactions included.
    async fn ends_before(&self, offset: Offset, bounds: &Range<Offset>) -> Result<bool> {
        if offset <= bounds.end {
            return Ok(false);
        }
        let whole = self
            .pair
            .source
            .bounds(&self.partition, IsolationLevel::ReadUncommitted);
        Ok(whole.await?.end < offset)
    }

    /// The source is copied from its start into a copy with these offsets.
    fn report_unmatched(&self, copy: &Range<Offset>) {
        if !copy.is_empty() {
            self.warn(
                "the target partition is not empty and does not match the source; all records are \
                 appended to it",
            );
        } else if copy.start > 0 {
            self.flow_state.report_incident(
                self.partition.to_string(),
                "the mirror has no position, and the target has deleted all its records; those of the source \
                 are copied again, so consumers may receive duplicates",
            );
        }
    }

    fn report_loss(&self, offsets: Range<Offset>) -> UncopiedOffsets {
        let loss = UncopiedOffsets {
            first: offsets.start,
            last: offsets.end - 1,
            at_ms: SystemClock::new().wall_ms(),
        };
        self.warn(&loss.to_string());
        loss
    }

    fn report_duplicate(&self, offset: Offset) {
        let text = format!(
            "the record at offset {offset} of the target is a duplicate, because a late batch arrived after the \
             source had deleted uncopied records"
        );
        self.flow_state
            .report_incident(self.partition.to_string(), &text);
    }

    fn warn(&self, what: &str) {
        self.flow_state.warn(format!("{}: {what}", self.partition));
    }
}

async fn compare(logs: &PartitionLogs<'_>, input: ResumeInput) -> Result<ResumePoint> {
    let originals = logs.originals(logs.comparison_start(input.anchor).await?..logs.here.end);
    let downstream = (input.anchor.downstream - 1).max(logs.there.start)..logs.there.end;
    // A comparison that waits for a copy which retention deletes meanwhile would miss all later ones.
    let copies = LogRangeReader::of_copy(logs.pair, logs.partition, downstream).without_skipping();
    let family = MirrorProducerIds::of(&logs.pair.source.alias);
    resume(family, input, originals, copies).await
}

/// Moves the result of a comparison of compacted logs past the records that the copy no longer has, and back to a key whose
/// newest record is not the newest in the copy. Returns the offset up to which records may then be copied again.
async fn align_compacted(
    logs: &PartitionLogs<'_>,
    input: ResumeInput,
    resumed: &mut ResumePoint,
) -> Result<Option<Offset>> {
    if resumed.has_unmatched
        && !resumed.is_repeating
        && let Some(last) = logs.last_shared_after_compaction(resumed.anchor).await?
    {
        (resumed.anchor, resumed.leader_epoch) = last;
    }
    let (mut searched, mut recopy_end) = (resumed.anchor, resumed.anchor.upstream);
    if resumed.has_unmatched {
        (searched.downstream, recopy_end) = (input.anchor.downstream, logs.here.end);
    }
    let family = MirrorProducerIds::of(&logs.pair.source.alias);
    let overwritten = logs
        .first_overwritten(searched, |id| family.has(id))
        .await?;
    if let Some(offset) = overwritten {
        (resumed.anchor.upstream, resumed.leader_epoch) = (offset, -1);
    }
    Ok((resumed.is_repeating || overwritten.is_some()).then_some(recopy_end))
}

/// Stays ahead of retention, which would overtake every comparison from the start of a large copy. `None` if retention has
/// not interfered, or if that half has no record of the source.
async fn compare_second_half(
    logs: &PartitionLogs<'_>,
    input: ResumeInput,
) -> Result<Option<ResumePoint>> {
    let (start, end) = (
        logs.pair.copy_bounds(logs.partition).await?.start,
        logs.there.end,
    );
    if start <= logs.there.start.max(input.anchor.downstream) || start >= end {
        return Ok(None);
    }
    let half = PartitionLogs {
        here: logs.here.clone(),
        there: start.midpoint(end)..end,
        ..*logs
    };
    let resumed = compare(&half, input).await?;
    Ok((resumed.found_count > 0).then_some(resumed))
}

/// The last place within the copy that this process has seen itself, or that the logs confirm.
async fn last_confirmed(logs: &PartitionLogs<'_>, anchors: &OffsetAnchors) -> Result<OffsetAnchor> {
    let anchors = logs.confirm_syncs(anchors, |_sync| true).await?;
    let last = anchors.before_downstream(logs.there.end);
    Ok(last.unwrap_or(OffsetAnchor::ORIGIN))
}

/// Whether the logs disprove that the source is copied up to `known.copied_end`. A copy that retention has emptied
/// disproves nothing.
async fn lacks_last_record(logs: &PartitionLogs<'_>, resume_input: &ResumeInput) -> Result<bool> {
    let there = &logs.there;
    if there.is_empty() && there.start > 0 {
        return Ok(false);
    }
    let Some(last) = logs.last_original_before(resume_input.copied_end).await? else {
        return Ok(false);
    };
    // The copy is just before the anchor, unless the source was truncated or compacted since.
    let expected = resume_input.anchor.downstream - 1;
    Ok(!logs.has_copy(&last, expected..there.end).await?
        && !logs.has_copy(&last, there.start..expected).await?)
}
