//! Compares the copies with their originals, record by record, as far as they are copied.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;

use client::IsolationLevel;
use client::admin::ConfigEntry;
use futures_util::{StreamExt as _, stream};
use types::{Offset, TopicPartition};

use crate::anchors::OffsetAnchor;
use crate::compare::{LogComparison, TargetRemainder, compare};
use crate::continuity::{self, LazyPositions, MirroredPartition};
use crate::formats::CopyPosition;
use crate::pair::partitions_of;
use crate::range_reader::LogRangeReader;
use crate::records::{BatchSource as _, RecordCursor};
use crate::topics::{self, TopicToCopy, configs};
use crate::{ClusterPair, Error, Result, journal, mirror_batch, skipped_records};

/// Partitions that are read at the same time.
const AT_ONCE: usize = 4;
/// How often a partition is read while retention deletes from it.
const TRIES_MAX: usize = 3;
/// The keys of one compacted partition that are compared, in about 1 GB.
const KEYS_MAX: usize = 14_000_000;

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
    /// Offsets of the source that were not compared, because they are not copied yet.
    pub lag: i64,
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
    let here = topics::describe(&pair.source, topics::source_names(&listed)).await?;
    let there = topics::describe(&pair.target, topics::remote_names(&listed)).await?;
    let mut checks = Vec::new();
    for ((topic, here), there) in listed.iter().zip(here).zip(there) {
        let both = [here, there];
        let has = |policy: fn(&[ConfigEntry]) -> bool| both.iter().flatten().any(|it| policy(it));
        let policy = Policy {
            is_compacted: has(configs::is_compacted),
            is_expiring: has(configs::is_expiring),
        };
        let source_id = topic.source.id.to_string();
        for partition in partitions_of(&topic.source) {
            let position = positions.get(&partition);
            let position =
                position.filter(|it| it.source_id.as_ref().is_none_or(|id| *id == source_id));
            checks.push((topic, partition, position, policy));
        }
    }
    let (count, stored) = (
        checks.len(),
        &LazyPositions::new_with(Some(positions.clone())),
    );
    let mut checking = stream::iter(checks)
        .map(async |(topic, partition, position, policy)| {
            let findings = async {
                let mut position = position.filter(|_| !pair.rules.preserves_offsets).cloned();
                if pair.rules.preserves_offsets && topic.has_partition(partition.partition) {
                    position = Some(
                        Box::pin(mirror_topic_position(pair, topic, &partition, stored)).await?,
                    );
                }
                Box::pin(check_at_rest(pair, &partition, position.as_ref(), policy)).await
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
    policy: Policy,
) -> Result<VerificationFindings> {
    for _ in 0..TRIES_MAX {
        let (findings, starts) = check(pair, partition, position, policy).await?;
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

/// The findings, and where the logs began.
async fn check(
    pair: &ClusterPair,
    partition: &TopicPartition,
    position: Option<&CopyPosition>,
    policy: Policy,
) -> Result<(VerificationFindings, OffsetAnchor)> {
    let here = pair.source_bounds(partition).await?;
    let copied_end = position
        .map_or(0, CopyPosition::copied_end)
        .min(here.end)
        .max(here.start);
    let whole = pair
        .source
        .bounds(partition, IsolationLevel::ReadUncommitted);
    let lag = whole.await?.end - copied_end;
    if position.is_none() {
        let findings = VerificationFindings {
            lag,
            ..VerificationFindings::default()
        };
        return Ok((findings, OffsetAnchor::ORIGIN));
    }
    let there = pair.copy_bounds(partition).await?;
    let logs = Logs {
        pair,
        partition,
        copies_end: position
            .and_then(|it| it.target_end)
            .map(|end| end.min(there.end)),
        here,
        there,
        copied_end,
    };
    let findings = if policy.is_compacted {
        logs.by_key(policy.is_expiring).await
    } else if pair.rules.preserves_offsets {
        logs.by_offset().await
    } else {
        logs.in_order().await
    };
    let findings = VerificationFindings {
        is_by_key: policy.is_compacted,
        lag,
        ..findings?
    };
    Ok((
        findings,
        OffsetAnchor::new(logs.here.start, logs.there.start),
    ))
}

/// The `cleanup.policy` of a topic and of its copy together.
#[derive(Clone, Copy)]
struct Policy {
    is_compacted: bool,
    is_expiring: bool,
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
}

impl Logs<'_> {
    fn originals(&self, offsets: Range<Offset>) -> RecordCursor<LogRangeReader> {
        LogRangeReader::of_source(self.pair, self.partition, offsets).records()
    }

    fn copies(&self, offsets: Range<Offset>) -> RecordCursor<LogRangeReader> {
        LogRangeReader::of_copy(self.pair, self.partition, offsets).records()
    }

    /// Every record of the source has to be in the copy at its own offset, unless it precedes the copy's start.
    async fn by_offset(&self) -> Result<VerificationFindings> {
        let offsets = self.here.start.max(self.there.start)..self.copied_end;
        let mut originals = self.originals(offsets.clone());
        let mut copies = self.copies(offsets.start..offsets.end.min(self.there.end));
        let (mut findings, mut copy) = (VerificationFindings::default(), copies.next().await?);
        let mut gap_end = 0;
        while let Some(original) = originals.next().await? {
            while copy.as_ref().is_some_and(|it| it.offset < original.offset) {
                findings.extra_count += 1;
                copy = copies.next().await?;
            }
            if copy
                .as_ref()
                .is_some_and(|it| it.offset == original.offset && it.is_copy_of(&original))
            {
                findings.same_count += 1;
                copy = copies.next().await?;
            } else if original.offset >= gap_end {
                let Some(end) = self.promotion_gap_end(original.offset).await? else {
                    findings.missing = Some(original.offset);
                    return Ok(findings);
                };
                gap_end = end;
            }
        }
        findings.extra_count += u64::from(copy.is_some()) + copies.count().await?;
        Ok(findings)
    }

    /// Where the gap of a forced promotion ends, if the offset is in one. After a failback, the source has records there
    /// that the reversal has reported.
    async fn promotion_gap_end(&self, offset: Offset) -> Result<Option<Offset>> {
        let offsets = offset..self.there.end;
        let next = LogRangeReader::of_copy(self.pair, self.partition, offsets)
            .next_batch()
            .await?;
        let gap = next.map(|batch| batch.header).filter(|header| {
            mirror_batch::is_gap(header)
                && mirror_batch::source_epoch(header) == Some(mirror_batch::NO_EPOCH)
        });
        Ok(gap.map(|header| header.next_offset()))
    }

    /// Every record of the source has to be in the copy, in order, unless the target's retention has deleted it.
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

    /// The findings without the first records of the logs, unless a record is missing.
    async fn whole_after(
        &self,
        source_count: u64,
        target_count: u64,
    ) -> Result<Option<VerificationFindings>> {
        let (compared, _left_count) = self.compare_after(source_count, target_count).await?;
        Ok(compared.missing.is_none().then(|| VerificationFindings {
            same_count: compared.same_count,
            extra_count: compared.earlier_count + compared.other_count,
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

    /// Compaction runs at other times in each cluster, so only the newest record of each key is compared. Keys that are
    /// written to meanwhile are left out.
    async fn by_key(&self, is_expiring: bool) -> Result<VerificationFindings> {
        let mut keys = Keys::default();
        let first = self.originals(self.here.clone()).next().await?;
        let mut copy_of_first = None;
        let mut copies = self.copies(self.there.clone());
        while let Some(copy) = copies.next().await? {
            let (key, digest) = keys.of(&copy.record)?;
            (key.copy, key.copy_offset) = (digest, copy.offset);
            let is_first = first.as_ref().is_some_and(|first| copy.is_copy_of(first));
            copy_of_first = copy_of_first.or(is_first.then_some(copy.offset));
        }
        // Asked again: the source may have dropped a record by now for one that came after the first look.
        let here = self.pair.source_bounds(self.partition);
        let mut originals = self.originals(here.await?);
        while let Some(original) = originals.next().await? {
            let (key, digest) = keys.of(&original.record)?;
            (key.original, key.offset) = (digest, original.offset);
        }
        let copied = || keys.all.values().filter(|key| key.offset < self.copied_end);
        // Retention deletes from the start, so it cannot explain a key that follows a record which the source still has.
        let shared = copied().filter(|key| key.original == key.copy);
        let first_shared = shared.map(|key| key.copy_offset).chain(copy_of_first).min();
        let may_have_expired = |key: &Key| {
            if self.pair.rules.preserves_offsets {
                return key.copy_offset < self.here.start;
            }
            is_expiring
                && self.here.start > 0
                && first_shared.is_none_or(|first| key.copy_offset < first)
        };
        let is_in_place =
            |key: &Key| !self.pair.rules.preserves_offsets || key.offset == key.copy_offset;
        let mut findings = VerificationFindings::default();
        for key in copied() {
            match (key.original, key.copy) {
                (NO_RECORD | TOMBSTONE, NO_RECORD | TOMBSTONE) => {}
                (original, copy) if original == copy && is_in_place(key) => {
                    findings.same_count += 1;
                }
                (NO_RECORD, _) if may_have_expired(key) => {}
                (NO_RECORD, _) => findings.extra_count += 1,
                (_, NO_RECORD) if is_expiring && self.there.start > 0 => {}
                _ => {
                    findings.missing =
                        Some(findings.missing.map_or(key.offset, |it| it.min(key.offset)));
                }
            }
        }
        Ok(findings)
    }
}

/// Digests that no value has, because those are odd.
const NO_RECORD: u64 = 0;
const TOMBSTONE: u64 = 2;

/// The keys of a partition by their hash.
#[derive(Default)]
struct Keys {
    hasher: RandomState,
    all: HashMap<u64, Key>,
}

/// The digests of a key's newest record in each log, and its offsets in the source and in the copy.
#[derive(Default)]
struct Key {
    original: u64,
    copy: u64,
    offset: Offset,
    copy_offset: Offset,
}

impl Keys {
    /// The entry of a record's key, and the digest of its value and headers.
    fn of(&mut self, record: &protocol::records::Record) -> Result<(&mut Key, u64)> {
        if self.all.len() >= KEYS_MAX {
            let message =
                format!("more than {KEYS_MAX} keys in a compacted partition are not compared");
            return Err(Error::State(message));
        }
        let headers: Vec<_> = record
            .headers
            .iter()
            .map(|it| (&*it.key, &it.value))
            .collect();
        let digest = record
            .value
            .as_ref()
            .map(|it| self.hasher.hash_one((it, headers)) | 1);
        let key = self
            .all
            .entry(self.hasher.hash_one(&record.key))
            .or_default();
        Ok((key, digest.unwrap_or(TOMBSTONE)))
    }
}
