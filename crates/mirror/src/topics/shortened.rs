//! Finds the copies that have deleted records which their source keeps.
//!
//! Each cluster deletes whole segments at its own times, so a copy may lack the records that the source could have deleted too.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use client::admin::ConfigEntry;
use client::{IsolationLevel, OffsetSpec};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use types::{Clock as _, Offset, SystemClock, TimestampMs, TopicPartition};

use super::configs::{self, POLICY, RETENTION_BYTES, RETENTION_MS};
use super::{describe, retention};
use crate::logs::PartitionLogs;
use crate::settings::FlowPolicy;
use crate::{ClusterPair, Error, Result};

/// Allows for clock skew, and for the duration of a check.
const EXPIRY_MARGIN_MS: i64 = 60_000;
/// The offsets at the start of a copy in which a record is looked for.
const HEAD_OFFSETS: i64 = 65_536;
/// Partitions that are read at the same time.
const AT_ONCE: usize = 16;

/// The `cleanup.policy` of a topic and of its copy together, and the retention that the copy owes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CopyCleanup {
    pub(crate) is_compacted: bool,
    pub(crate) is_expiring: bool,
    /// Whether `config.properties.exclude` leaves `retention.ms` to the target.
    pub(crate) has_own_retention: bool,
    retention_ms: Option<i64>,
    has_size_limit: bool,
    /// Whether the copy's configs delete more than it may.
    falls_short: bool,
}

impl CopyCleanup {
    /// Of each of these topics of the source.
    pub(crate) async fn describe(
        pair: &ClusterPair,
        names: Vec<String>,
    ) -> Result<HashMap<String, Result<Self>>> {
        let remote_names = names.iter().map(|name| pair.remote_name(name)).collect();
        let copies = describe(&pair.target, remote_names).await?;
        let both = describe(&pair.source, names.clone()).await?.into_iter();
        let both = both.zip(copies);
        let all = both.map(|(original, copy)| Ok(Self::of(&original?, &copy?, &pair.rules)));
        Ok(names.into_iter().zip(all).collect())
    }

    fn of(original: &[ConfigEntry], copy: &[ConfigEntry], rules: &FlowPolicy) -> Self {
        let is_own = |key: &str| rules.configs_excluded.matches(key);
        let deciding = |key: &str| if is_own(key) { copy } else { original };
        let limit = |key: &str| {
            let limit = retention::limit(configs::value(deciding(key), key)?, 1)?;
            (limit < i64::MAX && configs::is_expiring(deciding(POLICY))).then_some(limit)
        };
        Self {
            is_compacted: configs::is_compacted(original) || configs::is_compacted(copy),
            is_expiring: configs::is_expiring(original) || configs::is_expiring(copy),
            has_own_retention: is_own(RETENTION_MS),
            retention_ms: limit(RETENTION_MS),
            has_size_limit: limit(RETENTION_BYTES).is_some(),
            falls_short: retention::shortfalls(original, copy).any(|(key, _, _)| {
                [POLICY, RETENTION_MS, RETENTION_BYTES].contains(&key) && !is_own(key)
            }),
        }
    }

    /// Finds the first record of the source that the copy must still have.
    fn first_kept(&self, is_copy_empty: bool, now_ms: TimestampMs) -> OffsetSpec {
        // The same records have other sizes in each log, so only the configs can be compared.
        if self.has_size_limit && !self.falls_short && !is_copy_empty {
            return OffsetSpec::Latest;
        }
        let oldest_ms = self.retention_ms.map(|ms| now_ms - ms + EXPIRY_MARGIN_MS);
        let oldest_ms = oldest_ms.filter(|ms| *ms > 0);
        oldest_ms.map_or(OffsetSpec::Earliest, OffsetSpec::Timestamp)
    }
}

/// For each partition, the offset of the source from which on the copy must have all records. The flag tells whether the copy
/// was empty. Its bounds must have been read before this call.
pub(crate) async fn kept_offsets(
    pair: &ClusterPair,
    copies: &[(&TopicPartition, CopyCleanup, bool)],
) -> Result<Vec<Offset>> {
    let (source, now_ms) = (&pair.source, SystemClock::new().wall_ms());
    let asked = copies.iter().map(|&(partition, cleanup, is_empty)| {
        (partition.clone(), cleanup.first_kept(is_empty, now_ms))
    });
    let (asked, all) = (Vec::from_iter(asked), IsolationLevel::ReadUncommitted);
    let found = source.admin.list_offsets(&asked, all).await;
    let mut found = found.map_err(source.blame())?;
    let offsets = asked.iter().map(|(partition, _)| {
        let found = take(&mut found, partition)?.map_err(source.blame())?;
        // The offset is negative if all records have expired.
        Ok(if found.offset < 0 {
            Offset::MAX
        } else {
            found.offset
        })
    });
    offsets.collect()
}

fn take<T>(results: &mut BTreeMap<TopicPartition, T>, partition: &TopicPartition) -> Result<T> {
    let unanswered = || Error::State(format!("nothing was returned for {partition}"));
    results.remove(partition).ok_or_else(unanswered)
}

/// The shortened ones of these partitions, each with the first offset of the source whose copy is deleted. The argument has
/// the offsets up to which they are copied. Reads at most the first records of each log.
pub(crate) async fn find(
    pair: &ClusterPair,
    copied_ends: &BTreeMap<TopicPartition, Offset>,
) -> Result<BTreeMap<TopicPartition, Offset>> {
    let (target, all) = (&pair.target, IsolationLevel::ReadUncommitted);
    let copies = Vec::from_iter(copied_ends.keys().map(|partition| pair.remote(partition)));
    let mut starts = target.offsets(&copies, OffsetSpec::Earliest, all).await?;
    let mut ends = target.offsets(&copies, OffsetSpec::Latest, all).await?;
    let mut trimmed = Vec::new();
    for ((partition, &copied_end), copy) in copied_ends.iter().zip(&copies) {
        let there = take(&mut starts, copy)??..take(&mut ends, copy)??;
        if there.start > 0 {
            trimmed.push(PartitionLogs {
                pair,
                partition,
                here: 0..copied_end,
                there,
            });
        }
    }
    if trimmed.is_empty() {
        return Ok(BTreeMap::new());
    }
    let names = BTreeSet::from_iter(trimmed.iter().map(|logs| logs.partition.topic.to_string()));
    let cleanups = CopyCleanup::describe(pair, Vec::from_iter(names)).await?;
    let mut asked = Vec::new();
    for logs in &trimmed {
        let cleanup = cleanups[&*logs.partition.topic].clone()?;
        asked.push((logs.partition, cleanup, logs.there.is_empty()));
    }
    let kept = kept_offsets(pair, &asked).await?;
    let mut checks = Vec::new();
    for ((logs, (_, cleanup, _)), kept_from) in trimmed.iter().zip(asked).zip(kept) {
        checks.push(Box::pin(first_deleted(logs, cleanup, kept_from)));
    }
    let found = stream::iter(checks).buffer_unordered(AT_ONCE);
    let found: Vec<_> = found.try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}

async fn first_deleted(
    logs: &PartitionLogs<'_>,
    cleanup: CopyCleanup,
    kept_from: Offset,
) -> Result<Option<(TopicPartition, Offset)>> {
    let there = &logs.there;
    // Each offset of the source takes at most one offset of the copy.
    if logs.here.end - kept_from <= there.end - there.start {
        return Ok(None);
    }
    let Some(first) = logs.originals(kept_from..logs.here.end).next().await? else {
        return Ok(None);
    };
    let head = there.start..there.start + HEAD_OFFSETS;
    let is_deleted = if logs.pair.rules.preserves_offsets {
        first.offset < there.start
    } else {
        match logs.copies(there.clone()).next().await? {
            None => true,
            Some(oldest) if oldest.timestamp_ms < first.timestamp_ms => false,
            // Compaction may have removed the record instead.
            Some(_) if cleanup.is_compacted && !cleanup.falls_short => false,
            Some(_) => !logs.has_copy(&first, head).await?,
        }
    };
    Ok(is_deleted.then(|| (logs.partition.clone(), first.offset)))
}
