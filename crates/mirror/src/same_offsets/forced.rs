//! The promotion without the source. It leaves a gap, so that no offset of a record that was not copied is used again.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use client::mirror_append::MirrorAppendOutcome;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use types::{Offset, TopicPartition};

use super::moved_groups::{self, CheckpointsByGroup};
use super::record::{self, PromotionRecord};
use super::{PromoteOptions, Promotion, require_preserving, retry};
use crate::formats::GroupCheckpoint;
use crate::group_configs::{self, GroupConfigWriter};
use crate::mirror_batch::{self, NO_EPOCH};
use crate::mirror_topic::{self, AT_ONCE, AppendContent, LinkState, MirrorLink};
use crate::pair::{PartitionEndpoint, is_same_topic};
use crate::settings::FlowConfig;
use crate::{AliasedCluster, Error, Result, groups, journal};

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
    let mut records = record::read(flow, target).await?;
    let selected = Box::pin(select(flow, target, &options.topics, &records)).await?;
    let checkpoints = Box::pin(last_checkpoints(flow, target, &selected)).await?;
    let mut promotion = Promotion {
        groups: checkpoints.keys().cloned().collect(),
        ..Promotion::default()
    };
    let mut links = BTreeMap::new();
    for (name, link) in selected {
        promotion.topics.insert(name.clone(), link.is_none());
        links.extend(link.map(|link| (name, link)));
    }
    if options.is_dry_run {
        return Ok(promotion);
    }
    let (timeout, progress) = (options.timeout, &drop::<String>);
    // A record that is found in the state `Promoting` must be about this promotion.
    let fresh = links
        .iter()
        .filter(|(_, link)| link.state != LinkState::Promoting);
    let fresh = Vec::from_iter(
        fresh.map(|(name, link)| (name.clone(), Some(link.with_state(LinkState::Promoting)))),
    );
    retry(timeout, progress, async || {
        record::write(flow, target, fresh.iter().map(|(name, _)| (name, None))).await?;
        mirror_topic::set_links(target, fresh.clone()).await
    })
    .await?;
    for link in links.values_mut() {
        link.state = LinkState::Promoting;
    }
    records.extend(
        retry(timeout, progress, async || {
            append_gaps(flow, target, &links, gap).await
        })
        .await?,
    );
    Box::pin(move_groups(
        flow,
        target,
        checkpoints,
        &records,
        &mut promotion,
    ))
    .await;
    retry(timeout, progress, async || {
        mirror_topic::open(target, &links).await
    })
    .await?;
    Ok(promotion)
}

/// A failure is a problem of the promotion, but must not keep the topics closed during an outage.
async fn move_groups(
    flow: &FlowConfig,
    target: &AliasedCluster,
    checkpoints: CheckpointsByGroup,
    records: &BTreeMap<String, PromotionRecord>,
    promotion: &mut Promotion,
) {
    let ends = records.iter().flat_map(|(name, record)| {
        let gaps = (0..).zip(&record.gaps);
        gaps.map(|(index, gap)| (TopicPartition::new(name.as_str(), index), gap.start))
    });
    let moving = async {
        let failures =
            moved_groups::commit(target, checkpoints, Some(&ends.collect()), promotion).await?;
        let problems = failures
            .iter()
            .map(|(name, error)| format!("group {name} has not got its last checkpoint: {error}"));
        promotion.problems.extend(problems);
        let mut configs = group_configs::stored(flow, target).await?;
        configs.retain(|name, _| promotion.groups.binary_search(name).is_ok());
        let writer = GroupConfigWriter {
            source_alias: &flow.source.alias,
            target,
            rules: &flow.rules,
            is_dry_run: false,
        };
        promotion.warnings.extend(writer.write_all(&configs).await);
        Ok::<_, Error>(())
    };
    if let Err(error) = moving.await {
        promotion.problems.push(format!(
            "the groups have not got their last checkpoints: {error}"
        ));
    }
}

/// The topics with their links, which those that are promoted already lack.
async fn select(
    flow: &FlowConfig,
    target: &AliasedCluster,
    names: &[String],
    records: &BTreeMap<String, PromotionRecord>,
) -> Result<BTreeMap<String, Option<MirrorLink>>> {
    let cluster = target.all_topics().await?;
    let is_current = |name: &str, id: Option<&String>| {
        cluster
            .topics
            .get(name)
            .and_then(|topic| is_same_topic(topic, id))
            == Some(true)
    };
    // The target may also have mirror topics of other flows.
    let positions = journal::positions(target, &flow.source.alias, &flow.rules).await?;
    let own = positions.iter().filter(|(partition, position)| {
        position.preserves_offsets && is_current(&partition.topic, position.target_id.as_ref())
    });
    let own = BTreeSet::from_iter(own.map(|(partition, _)| partition.topic.to_string()));
    let wanted = if names.is_empty() {
        Vec::from_iter(own.iter().cloned())
    } else {
        names.to_vec()
    };
    let has_copied = |name: &str| {
        let first = TopicPartition::new(name, 0);
        let mut of_topic = positions.range(first..);
        positions.is_empty()
            || of_topic
                .next()
                .is_some_and(|(partition, _)| &*partition.topic == name)
    };
    let mut links = mirror_topic::links(target, &wanted).await?;
    links.retain(|name, link| match link {
        Some(link) => link.state != LinkState::Active || has_copied(name),
        None => records
            .get(name)
            .is_some_and(|record| is_current(name, Some(&record.target_id))),
    });
    match names.iter().find(|name| !links.contains_key(*name)) {
        Some(name) => Err(Error::State(format!(
            "{} has no mirror topic {name} of {}",
            target.alias,
            flow.name()
        ))),
        None => Ok(links),
    }
}

/// In a topic that is promoted already, a group gets only the offsets that it lacks.
async fn last_checkpoints(
    flow: &FlowConfig,
    target: &AliasedCluster,
    links: &BTreeMap<String, Option<MirrorLink>>,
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
    let is_promoted =
        |checkpoint: &GroupCheckpoint| links.get(&*checkpoint.partition.topic) == Some(&None);
    let of_promoted = all
        .iter()
        .filter(|(_, checkpoints)| checkpoints.iter().any(is_promoted));
    let names = Vec::from_iter(
        of_promoted.map(|(name, of_group)| (name.clone(), groups::are_share(of_group))),
    );
    for (name, offsets) in groups::fetch_offsets(target, &names).await? {
        let offsets = offsets?;
        if let Some(checkpoints) = all.get_mut(&name) {
            checkpoints.retain(|it| !(is_promoted(it) && offsets.contains_key(&it.partition)));
        }
    }
    all.retain(|_, checkpoints| !checkpoints.is_empty());
    Ok(all)
}

/// Records the gaps before it appends them, so that a repetition finds the same ones.
async fn append_gaps(
    flow: &FlowConfig,
    target: &AliasedCluster,
    links: &BTreeMap<String, MirrorLink>,
    gap: i32,
) -> Result<BTreeMap<String, PromotionRecord>> {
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
        records.insert(name.clone(), record);
    }
    record::write(
        flow,
        target,
        records.iter().map(|(name, it)| (name, Some(it))),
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
        Ok(())
    });
    appending
        .buffer_unordered(AT_ONCE)
        .try_collect::<()>()
        .await?;
    Ok(records)
}
