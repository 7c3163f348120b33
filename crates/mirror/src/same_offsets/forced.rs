//! The promotion without the source. It leaves a gap, so that no offset of a record that was not copied is used again.

use std::collections::BTreeMap;
use std::ops::Range;

use client::mirror_append::MirrorAppendOutcome;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use types::{Offset, TopicPartition};

use super::moved_groups::{self, CheckpointsByGroup};
use super::record::{self, PromotionRecord};
use super::{PromoteOptions, Promotion, require_preserving, retry};
use crate::group_configs::{self, GroupConfigWriter};
use crate::mirror_batch::{self, NO_EPOCH};
use crate::mirror_topic::{self, AT_ONCE, AppendContent, MirrorLink};
use crate::pair::{PartitionEndpoint, is_same_topic};
use crate::settings::FlowConfig;
use crate::{AliasedCluster, Error, Result, journal};

/// The offsets that a forced promotion leaves unused in each partition.
pub const DEFAULT_GAP: i32 = 1 << 24;

/// Freezes the copies, appends a gap of this many offsets, commits the last checkpoints of their groups, and opens them. It
/// contacts only the target.
///
/// # Errors
/// A step has failed or timed out.
pub async fn promote_by_force(
    flow: &FlowConfig,
    options: &PromoteOptions,
    gap: i32,
) -> Result<Promotion> {
    require_preserving(flow)?;
    let target = &AliasedCluster::connect(&flow.target).await?;
    let selected = Box::pin(select(flow, target, &options.topics)).await?;
    let mut promotion = Promotion::default();
    let mut links = BTreeMap::new();
    for (name, link) in selected {
        promotion.topics.insert(name.clone(), link.is_none());
        links.extend(link.map(|link| (name, link)));
    }
    let checkpoints = Box::pin(last_checkpoints(flow, target, &links)).await?;
    promotion.groups = checkpoints.keys().cloned().collect();
    if options.is_dry_run || links.is_empty() {
        return Ok(promotion);
    }
    let (timeout, progress) = (options.timeout, &drop::<String>);
    // A record that is found for a frozen topic must be about this promotion.
    let fresh = Vec::from_iter(links.iter().filter(|(_, link)| !link.is_frozen));
    retry(timeout, progress, async || {
        record::write(flow, target, fresh.iter().map(|(name, _)| (*name, None))).await?;
        let frozen = fresh
            .iter()
            .map(|(name, link)| ((*name).clone(), Some(link.with_frozen(true))));
        mirror_topic::set_links(target, frozen.collect()).await
    })
    .await?;
    links.values_mut().for_each(|link| link.is_frozen = true);
    let ends = retry(timeout, progress, async || {
        append_gaps(flow, target, &links, gap).await
    })
    .await?;
    // One group must not keep the topics closed during an outage.
    let mut moved = Vec::new();
    for (name, checkpoints) in checkpoints {
        let one = CheckpointsByGroup::from([(name.clone(), checkpoints)]);
        match Box::pin(moved_groups::commit(
            target,
            one,
            Some(&ends),
            &mut promotion,
        ))
        .await
        {
            Ok(()) => moved.append(&mut promotion.groups),
            Err(error) => promotion.problems.push(format!(
                "group {name} has not got its last checkpoint: {error}"
            )),
        }
    }
    let mut configs = group_configs::stored(flow, target).await?;
    configs.retain(|name, _| moved.contains(name));
    let writer = GroupConfigWriter {
        source_alias: &flow.source.alias,
        target,
        rules: &flow.rules,
        is_dry_run: false,
    };
    promotion.warnings.extend(writer.write_all(&configs).await);
    promotion.groups = moved;
    retry(timeout, progress, async || {
        mirror_topic::open(target, &links).await
    })
    .await?;
    Ok(promotion)
}

/// The topics with their links, which those that are promoted already lack.
async fn select(
    flow: &FlowConfig,
    target: &AliasedCluster,
    names: &[String],
) -> Result<BTreeMap<String, Option<MirrorLink>>> {
    let (cluster, records) = (
        target.all_topics().await?,
        record::read(flow, target).await?,
    );
    let is_promoted = |name: &str| {
        let (topic, record) = (cluster.topics.get(name)?, records.get(name)?);
        is_same_topic(topic, Some(&record.target_id))
    };
    let mut wanted = names.to_vec();
    if names.is_empty() {
        // The target may also have mirror topics of other flows.
        let positions = journal::positions(target, &flow.source.alias, &flow.rules).await?;
        let own = positions.iter().filter(|(partition, position)| {
            let topic = cluster.topics.get(&partition.topic);
            position.preserves_offsets
                && topic.and_then(|topic| is_same_topic(topic, position.target_id.as_ref()))
                    == Some(true)
        });
        wanted.extend(own.map(|(partition, _)| partition.topic.to_string()));
        wanted.dedup();
    }
    let mut links = mirror_topic::links(target, &wanted).await?;
    links.retain(|name, link| link.is_some() || is_promoted(name) == Some(true));
    match names.iter().find(|name| !links.contains_key(*name)) {
        Some(name) => Err(Error::State(format!(
            "{} has no mirror topic {name}",
            target.alias
        ))),
        None => Ok(links),
    }
}

async fn last_checkpoints(
    flow: &FlowConfig,
    target: &AliasedCluster,
    links: &BTreeMap<String, MirrorLink>,
) -> Result<CheckpointsByGroup> {
    let (cluster, mut all) = (target.all_topics().await?, CheckpointsByGroup::new());
    let mut stored = journal::checkpoints(target, &flow.source.alias, &flow.rules).await?;
    // A group may have been recreated with another type, so its newest checkpoint decides.
    stored.sort_by_key(|(_, at_ms)| std::cmp::Reverse(*at_ms));
    for (checkpoint, _) in stored {
        if links.contains_key(&*checkpoint.partition.topic)
            && flow.rules.groups.has_group(&checkpoint.group)
            && !checkpoint.is_outdated(&cluster)
        {
            let of_group = all.entry(checkpoint.group.clone()).or_default();
            if of_group
                .first()
                .is_none_or(|newest| newest.is_share == checkpoint.is_share)
            {
                of_group.push(checkpoint);
            }
        }
    }
    Ok(all)
}

/// Records the gaps before it appends them, so that a repetition finds the same ones. Returns where the copied records end.
async fn append_gaps(
    flow: &FlowConfig,
    target: &AliasedCluster,
    links: &BTreeMap<String, MirrorLink>,
    gap: i32,
) -> Result<BTreeMap<TopicPartition, Offset>> {
    let (cluster, mut stored) = (
        target.all_topics().await?,
        record::read(flow, target).await?,
    );
    let (mut records, mut appends) = (BTreeMap::new(), Vec::new());
    for (name, link) in links {
        let deleted = || Error::State(format!("{} lacks {name}", target.alias));
        let topic = cluster.topics.get(name.as_str()).ok_or_else(deleted)?;
        let endpoints = Vec::from_iter(PartitionEndpoint::all_of(topic));
        let probes = stream::iter(&endpoints)
            .map(|endpoint| mirror_topic::require_end(target, endpoint, link));
        let ends: Vec<Offset> = probes.buffered(AT_ONCE).try_collect().await?;
        let earlier = stored
            .remove(name)
            .filter(|it| it.target_id == topic.id.to_string());
        let earlier = earlier.map(|record| record.gaps).unwrap_or_default();
        let gaps = ends.iter().enumerate().map(|(index, end)| {
            let is_appended = |gap: &&Range<Offset>| gap.end == *end && !gap.is_empty();
            let appended = earlier.get(index).filter(is_appended).cloned();
            appended.unwrap_or(*end..end + i64::from(gap))
        });
        let record = PromotionRecord {
            source_id: link.topic_id.to_string(),
            target_id: topic.id.to_string(),
            gaps: gaps.collect(),
        };
        let all = endpoints.into_iter().zip(ends).zip(record.gaps.clone());
        appends.extend(all.map(|((endpoint, end), gap)| (endpoint, link, end, gap)));
        records.insert(name, record);
    }
    record::write(
        flow,
        target,
        records.iter().map(|(name, it)| (*name, Some(it))),
    )
    .await?;
    let appending = stream::iter(appends).map(async |(endpoint, link, end, gap)| {
        let content = AppendContent::Batch(mirror_batch::gap(gap.end, NO_EPOCH));
        if end < gap.end
            && mirror_topic::append(target, &endpoint, link, end, content).await?
                != MirrorAppendOutcome::Appended
        {
            return Err(mirror_topic::changed_meanwhile(target, &endpoint));
        }
        Ok((endpoint.name(), gap.start))
    });
    appending.buffer_unordered(AT_ONCE).try_collect().await
}
