//! Compares the copies with their originals, record by record, as far as they are copied.

use std::ops::Range;

use client::IsolationLevel;
use futures_util::{StreamExt as _, stream};
use protocol::mirror_batch;
use types::{Clock as _, Offset, SystemClock, TopicPartition};

use crate::anchors::OffsetAnchor;
use crate::compare::{LogComparison, TargetRemainder, compare};
use crate::continuity::{self, LazyPositions, MirroredPartition};
use crate::copy::MirrorProducerIds;
use crate::formats::{CopyPosition, describe_wrong_keys};
use crate::key_comparison::{KeyComparison, KeyTolerance, PASS_KEYS_MAX};
use crate::pair::partitions_of;
use crate::range_reader::LogRangeReader;
use crate::records::{BatchSource as _, RecordCursor};
use crate::topics::shortened::{self, CopyCleanup};
use crate::topics::{self, TopicToCopy};
use crate::{ClusterPair, Error, Result, journal, skipped_records};

/// Partitions that are read at the same time.
const AT_ONCE: usize = 4;
/// How often a partition is read while retention deletes from it.
const TRIES_MAX: usize = 3;

/// What the comparison of a partition found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VerificationFindings {
    /// Whether the newest record of each key was compared, because a log is compacted.
    pub is_by_key: bool,
    /// Records, or keys, that both have.
    pub same_count: u64,
    /// Records, or keys, that only the copy has: duplicates, aborted records, those of other producers.
    pub extra_count: u64,
    /// The offset of the first record of the source that the copy lacks.
    pub missing: Option<Offset>,
    /// Keys that differ or that only the copy has, unless another producer has written them.
    pub wrong_key_count: u64,
    /// With preserved offsets, the extra records that no forced promotion has left behind.
    pub wrong_record_count: u64,
    /// Offsets of the source that were not compared, because they are not copied yet.
    pub lag: i64,
    /// Whether the copy does not exist, or has none of the records yet.
    pub is_uncopied: bool,
    /// Why the copy is wrong or stalled, where [`Self::missing`] does not tell.
    pub problem: Option<String>,
}

/// A partition of the source, and what its comparison found.
#[derive(Clone, Debug)]
pub struct VerifiedPartition {
    /// The partition.
    pub partition: TopicPartition,
    /// The name of its topic's copy.
    pub remote: String,
    /// The findings, or why there are none.
    pub findings: Result<VerificationFindings>,
}

/// Reads the chosen topics in both clusters. `progress` is told how many partitions are done, and of how many.
///
/// # Errors
/// The topics or the positions cannot be listed.
pub async fn verify(
    pair: &ClusterPair,
    is_wanted: impl Fn(&str) -> bool,
    progress: impl Fn(usize, usize),
) -> Result<Vec<VerifiedPartition>> {
    let mut listed = topics::list(pair).await?;
    listed.retain(|it| is_wanted(&it.source.name) || is_wanted(&it.remote));
    let positions = journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
    let cleanups = &CopyCleanup::describe(pair, topics::source_names(&listed)).await?;
    let mut checks = Vec::new();
    for topic in &listed {
        checks.extend(partitions_of(&topic.source).map(|partition| (topic, partition)));
    }
    let (count, stored) = (
        checks.len(),
        &LazyPositions::new_with(Some(positions.clone())),
    );
    let mut checking = stream::iter(checks)
        .map(async |(topic, partition)| {
            let findings = async {
                if !topic.has_partition(partition.partition) {
                    return uncopied(pair, &partition, true).await;
                }
                let mut cleanup = cleanups[&*partition.topic].clone()?;
                let known = positions.get(&partition);
                let mut position = known.filter(|position| topic.has(position)).cloned();
                cleanup.is_compacted |= position
                    .as_ref()
                    .is_some_and(CopyPosition::needs_tombstones);
                let now_ms = SystemClock::new().wall_ms();
                let loss = position.as_ref().and_then(|it| it.recent_loss(now_ms));
                if pair.rules.preserves_offsets {
                    position = Some(
                        Box::pin(mirror_topic_position(pair, topic, &partition, stored)).await?,
                    );
                }
                let checked = check_at_rest(pair, &partition, position.as_ref(), cleanup);
                let mut findings = Box::pin(checked).await?;
                let trouble = known.and_then(|position| position.trouble.clone());
                let loss = loss.map(|loss| loss.to_string());
                let surplus = topic
                    .surplus_partitions()
                    .filter(|_| pair.rules.preserves_offsets);
                findings.problem = findings.problem.or(loss).or(trouble).or(surplus);
                Ok(findings)
            };
            let findings = findings.await;
            let remote = pair.remote_name(&partition.topic);
            VerifiedPartition {
                partition,
                remote,
                findings,
            }
        })
        .buffer_unordered(AT_ONCE);
    let mut verified = Vec::new();
    while let Some(done) = checking.next().await {
        verified.push(done);
        progress(verified.len(), count);
    }
    verified.sort_by(|a, b| a.partition.cmp(&b.partition));
    Ok(verified)
}

/// The [wrong keys](VerificationFindings::wrong_key_count) of one partition of a running flow.
pub(crate) async fn count_wrong_keys(
    pair: &ClusterPair,
    partition: &TopicPartition,
    position: &CopyPosition,
) -> Result<u64> {
    let cleanups = CopyCleanup::describe(pair, vec![partition.topic.to_string()]).await?;
    let mut cleanup = cleanups[&*partition.topic].clone()?;
    cleanup.is_compacted = true;
    let findings = Box::pin(check_at_rest(pair, partition, Some(position), cleanup)).await?;
    Ok(findings.wrong_key_count)
}

/// A sentence for each group that has yet to read records of the chosen topics whose copies the target has deleted.
///
/// # Errors
/// A cluster cannot be queried.
pub async fn skipping_groups(
    pair: &ClusterPair,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<String>> {
    let mut listed = topics::list(pair).await?;
    listed.retain(|topic| is_wanted(&topic.source.name) || is_wanted(&topic.remote));
    let positions = journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
    let checkpoints = journal::checkpoints(&pair.target, &pair.source.alias, &pair.rules).await?;
    let skipped = skipped_records::of_checkpoints(pair, &listed, &positions, checkpoints);
    Box::pin(skipped).await
}

/// The end of a mirror topic is its position. Fails if the copy has diverged, because the comparison reads only the offsets
/// that the source has.
async fn mirror_topic_position(
    pair: &ClusterPair,
    topic: &TopicToCopy,
    partition: &TopicPartition,
    positions: &LazyPositions,
) -> Result<CopyPosition> {
    topic.refusal.clone().map_or(Ok(()), Err)?;
    let end = pair.copy_bounds(partition).await?.end;
    let both = MirroredPartition {
        source: pair.source.endpoint(partition).await?,
        target: pair.target.endpoint(partition).await?,
    };
    continuity::check_stored(pair, &both, end, positions).await?;
    let mut position = CopyPosition::default();
    position.move_to(OffsetAnchor::new(end, end), -1);
    Ok(position)
}

/// A difference counts only if retention has deleted nothing while the logs were read.
async fn check_at_rest(
    pair: &ClusterPair,
    partition: &TopicPartition,
    position: Option<&CopyPosition>,
    cleanup: CopyCleanup,
) -> Result<VerificationFindings> {
    // A compacted copy without a position may still have keys that the source lacks.
    if position.is_none() && !cleanup.is_compacted {
        return uncopied(pair, partition, false).await;
    }
    for _ in 0..TRIES_MAX {
        let (findings, starts) = check(pair, partition, position, cleanup).await?;
        if findings.missing.is_none() && findings.extra_count == 0 {
            return Ok(findings);
        }
        let here = pair.source_bounds(partition).await?;
        let there = pair.copy_bounds(partition).await?;
        if starts == OffsetAnchor::new(here.start, there.start) {
            return Ok(findings);
        }
    }
    Err(Error::State(format!(
        "retention deletes records of {partition} faster than they are compared"
    )))
}

async fn uncopied(
    pair: &ClusterPair,
    partition: &TopicPartition,
    is_copy_missing: bool,
) -> Result<VerificationFindings> {
    let all = IsolationLevel::ReadUncommitted;
    let whole = pair.source.bounds(partition, all).await?;
    Ok(VerificationFindings {
        lag: whole.end - whole.start,
        is_uncopied: is_copy_missing || !whole.is_empty(),
        ..VerificationFindings::default()
    })
}

/// The findings, and where the logs began.
async fn check(
    pair: &ClusterPair,
    partition: &TopicPartition,
    position: Option<&CopyPosition>,
    cleanup: CopyCleanup,
) -> Result<(VerificationFindings, OffsetAnchor)> {
    // The copy first: the source has by then deleted whatever made the mirror trim it.
    let there = pair.copy_bounds(partition).await?;
    let here = pair.source_bounds(partition).await?;
    let copied_end = position
        .map_or(0, CopyPosition::copied_end)
        .min(here.end)
        .max(here.start);
    let whole = pair
        .source
        .bounds(partition, IsolationLevel::ReadUncommitted);
    let lag = whole.await?.end - copied_end;
    // An empty copy is not the same as its source, however old the records are.
    let mut kept_from = 0;
    if there.start > 0 && (!there.is_empty() || cleanup.has_own_retention) {
        kept_from =
            shortened::kept_offsets(pair, &[(partition, cleanup, there.is_empty())]).await?[0];
    }
    let logs = Logs {
        pair,
        partition,
        copies_end: position
            .and_then(|it| it.target_end)
            .map(|end| end.min(there.end)),
        here,
        there,
        copied_end,
        kept_from,
    };
    let findings = if cleanup.is_compacted {
        let foreign_from = position.and_then(CopyPosition::unverified_start);
        logs.by_key(cleanup.is_expiring, foreign_from).await?
    } else if pair.rules.preserves_offsets {
        logs.by_offset().await?
    } else {
        logs.in_order().await?
    };
    // Where keys are compared, each of them may have a newer record.
    let may_be_newer = cleanup.is_compacted && position.is_some() && !logs.there.is_empty();
    let findings = VerificationFindings {
        is_by_key: cleanup.is_compacted,
        is_uncopied: findings.same_count == 0 && lag > 0 && !may_be_newer,
        lag,
        ..findings
    };
    Ok((
        findings,
        OffsetAnchor::new(logs.here.start, logs.there.start),
    ))
}

/// Where the gap of a forced promotion ends, if the range begins in one. The former source has records there that the reversal
/// has reported.
async fn promotion_gap_end(mut range: LogRangeReader) -> Result<Option<Offset>> {
    let next = range.next_batch().await?;
    let gap = next
        .map(|batch| batch.header)
        .filter(mirror_batch::is_promotion_gap);
    Ok(gap.map(|header| header.next_offset()))
}

/// A partition and its copy.
struct Logs<'a> {
    pair: &'a ClusterPair,
    partition: &'a TopicPartition,
    here: Range<Offset>,
    there: Range<Offset>,
    /// The source is copied up to this offset.
    copied_end: Offset,
    /// Where that is in the target. MirrorMaker 2 does not tell.
    copies_end: Option<Offset>,
    /// The target may have deleted the copies of the records before this offset of the source.
    kept_from: Offset,
}

impl Logs<'_> {
    fn originals(&self, offsets: Range<Offset>) -> RecordCursor<LogRangeReader> {
        LogRangeReader::of_source(self.pair, self.partition, offsets).records()
    }

    fn copies(&self, offsets: Range<Offset>) -> RecordCursor<LogRangeReader> {
        LogRangeReader::of_copy(self.pair, self.partition, offsets).records()
    }

    /// Every record of the source has to be in the copy at its own offset, unless it has expired.
    async fn by_offset(&self) -> Result<VerificationFindings> {
        let offsets = self.here.start.max(self.there.start)..self.copied_end;
        let deleted = self.here.start.max(self.kept_from)..offsets.start.min(offsets.end);
        if let Some(original) = self.originals(deleted).next().await? {
            return Ok(VerificationFindings {
                missing: Some(original.offset),
                ..VerificationFindings::default()
            });
        }
        let mut originals = self.originals(offsets.clone());
        let mut copies = self.copies(offsets.start..offsets.end.min(self.there.end));
        let (mut findings, mut copy) = (VerificationFindings::default(), copies.next().await?);
        let (mut gap_end, mut source_gap_end) = (0, 0);
        loop {
            let original = originals.next().await?;
            let next = original.as_ref().map_or(Offset::MAX, |it| it.offset);
            while let Some(extra) = copy.as_ref().map(|it| it.offset).filter(|it| *it < next) {
                // One wrong record is enough, and each check is a request.
                if extra >= source_gap_end && findings.wrong_record_count == 0 {
                    let rest =
                        LogRangeReader::of_source(self.pair, self.partition, extra..self.here.end);
                    source_gap_end = promotion_gap_end(rest).await?.unwrap_or(0);
                }
                findings.extra_count += 1;
                findings.wrong_record_count += u64::from(extra >= source_gap_end);
                copy = copies.next().await?;
            }
            let Some(original) = original else {
                break;
            };
            if copy
                .as_ref()
                .is_some_and(|it| it.offset == original.offset && it.is_copy_of(&original))
            {
                findings.same_count += 1;
                copy = copies.next().await?;
            } else if original.offset >= gap_end {
                let rest = LogRangeReader::of_copy(
                    self.pair,
                    self.partition,
                    original.offset..self.there.end,
                );
                let Some(end) = promotion_gap_end(rest).await? else {
                    findings.missing = Some(original.offset);
                    return Ok(findings);
                };
                gap_end = end;
            }
        }
        findings.problem = (findings.wrong_record_count > 0).then(|| {
            "the copy has records that its source lacks; replace it with `kcli mirror resync`"
                .to_owned()
        });
        Ok(findings)
    }

    /// Every record of the source has to be in the copy, in order, unless it has expired.
    async fn in_order(&self) -> Result<VerificationFindings> {
        let (first, left_count) = self.compare_after(0, 0).await?;
        let (is_source_cut, is_target_cut) = (self.here.start > 0, self.there.start > 0);
        let findings = VerificationFindings {
            same_count: first.same_count,
            extra_count: first.other_count
                + if is_source_cut {
                    0
                } else {
                    first.earlier_count
                },
            missing: first.missing,
            ..VerificationFindings::default()
        };
        if findings.missing.is_none() && findings.extra_count == 0 {
            return Ok(findings);
        }
        // Where retention has cut a log, the two are laid side by side at their ends instead, or at the copy's first record.
        let unmatched_count = first.earlier_count + first.other_count;
        let by_ends = match left_count.checked_sub(unmatched_count) {
            Some(more) => is_target_cut.then_some((more, 0)),
            None => is_source_cut.then_some((0, unmatched_count - left_count)),
        };
        if let Some((originals, copies)) = by_ends.filter(|_| self.copies_end.is_some())
            && let Some(findings) = self.whole_after(originals, copies).await?
        {
            return Ok(findings);
        }
        if !is_target_cut {
            return Ok(findings);
        }
        let whole = self.whole_after(self.count_before_first_copy().await?, 0);
        Ok(whole.await?.unwrap_or(findings))
    }

    /// The findings if the first records of one log have been deleted in the other, unless a later record is missing.
    async fn whole_after(
        &self,
        source_count: u64,
        target_count: u64,
    ) -> Result<Option<VerificationFindings>> {
        let (compared, _left_count) = self.compare_after(source_count, target_count).await?;
        if compared.missing.is_some() {
            return Ok(None);
        }
        let (mut originals, mut missing) = (self.originals(self.here.start..self.copied_end), None);
        for _ in 0..source_count {
            let offset = originals.next().await?.map(|deleted| deleted.offset);
            missing = offset.filter(|offset| *offset >= self.kept_from);
            if missing.is_some() {
                break;
            }
        }
        Ok(Some(VerificationFindings {
            same_count: compared.same_count,
            extra_count: compared.earlier_count + compared.other_count,
            missing,
            ..VerificationFindings::default()
        }))
    }

    /// Compares the logs without their first records. Also returns how many records of the source were not found.
    async fn compare_after(
        &self,
        source_count: u64,
        target_count: u64,
    ) -> Result<(LogComparison, u64)> {
        let mut originals = self.originals(self.here.start..self.copied_end);
        let mut copies = self.copies(self.there.start..self.copies_end.unwrap_or(self.there.end));
        originals.skip(source_count).await?;
        copies.skip(target_count).await?;
        let rest = self
            .copies_end
            .map_or(TargetRemainder::Ignored, |_| TargetRemainder::Read);
        let compared = compare(&mut originals, &mut copies, rest).await?;
        let left_count = u64::from(compared.missing.is_some()) + originals.count().await?;
        Ok((compared, left_count))
    }

    /// The records of the source before the one with which the copy begins; 0 if it has no such record.
    async fn count_before_first_copy(&self) -> Result<u64> {
        let first = self.copies(self.there.clone()).next().await?;
        let (mut originals, mut count) = (self.originals(self.here.start..self.copied_end), 0);
        while let Some(original) = originals.next().await? {
            if first
                .as_ref()
                .is_some_and(|copy| copy.is_copy_of(&original))
            {
                return Ok(count);
            }
            count += 1;
        }
        Ok(if first.is_none() { count } else { 0 })
    }

    /// Keys that are written to meanwhile are left out. Other producers have written nothing before `foreign_from`.
    async fn by_key(
        &self,
        is_expiring: bool,
        foreign_from: Option<Offset>,
    ) -> Result<VerificationFindings> {
        let (pair, preserves_offsets) = (self.pair, self.pair.rules.preserves_offsets);
        let tolerance = KeyTolerance {
            copied_end: self.copied_end,
            kept_from: self.kept_from,
            expired_end: if is_expiring || preserves_offsets {
                self.here.start
            } else {
                0
            },
            preserves_offsets,
        };
        let foreign_from = foreign_from.filter(|_| !preserves_offsets);
        let family = MirrorProducerIds::of(&pair.source.alias);
        let first = self.originals(self.here.clone()).next().await?;
        let mut keys = KeyComparison::new(tolerance, PASS_KEYS_MAX);
        let counts = loop {
            // The bounds are read again, because either log may have dropped a record by now for a later one.
            let mut copies = self.copies(pair.copy_bounds(self.partition).await?);
            while let Some(copy) = copies.next().await? {
                let may_be_foreign = foreign_from.is_some_and(|from| copy.offset >= from);
                keys.add_copy(&copy, may_be_foreign && !family.has(copy.producer_id));
                if first.as_ref().is_some_and(|first| copy.is_copy_of(first)) {
                    keys.note_shared(copy.offset);
                }
            }
            let mut originals = self.originals(pair.source_bounds(self.partition).await?);
            while let Some(original) = originals.next().await? {
                keys.add_original(&original);
            }
            if let Some(counts) = keys.end_pass() {
                break counts;
            }
        };
        Ok(VerificationFindings {
            same_count: counts.same,
            extra_count: counts.extra,
            missing: counts.missing,
            wrong_key_count: counts.wrong,
            problem: (counts.wrong > 0)
                .then(|| describe_wrong_keys(counts.wrong, preserves_offsets)),
            ..VerificationFindings::default()
        })
    }
}
