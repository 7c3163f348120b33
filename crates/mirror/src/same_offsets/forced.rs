//! The promotion without the source. It leaves a gap, so that no offset of a record that was not copied is used again.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use types::{Offset, TopicPartition, Uuid};

use super::record::{self, PromotionRecord};
use super::{PromoteOptions, PromotionOutcome, require_preserving};
use crate::formats::GroupCheckpoint;
use crate::group_configs::{self, GroupConfigWriter};
use crate::groups::CheckpointsByGroup;
use crate::hand_over::moved_groups;
use crate::hand_over::retry;
use crate::mirror_topic::{self, AT_ONCE, LinkState, MirrorLink};
use crate::offset_ledger::OffsetLedger;
use crate::pair::{PartitionEndpoint, is_same_topic};
use crate::settings::FlowConfig;
use crate::{AliasedCluster, Error, Result, groups, journal};

/// The offsets that a forced promotion leaves unused in each partition.
pub const DEFAULT_GAP: i32 = 1 << 24;

/// Freezes the copies, appends a gap of this many offsets, commits the last checkpoints of their groups, and opens them. It
/// contacts only the target.
///
/// A topic whose gap cannot be appended stays closed, and is a problem of the result. It does not hold up the others.
///
/// # Errors
/// Another step has failed or timed out.
pub async fn promote_by_force(
    flow: &FlowConfig,
    options: &PromoteOptions,
    gap: i32,
) -> Result<PromotionOutcome> {
    require_preserving(flow)?;
    let target = &AliasedCluster::connect(&flow.target).await?;
    let records = record::read(flow, target).await?;
    let (timeout, progress) = (options.timeout, &drop::<String>);
    let select = async || select(flow, target, &options.topics, &records).await;
    let mut selected = Box::pin(select()).await?;
    retry(timeout, progress, async || {
        // A second gap would hide the records that the first one has given up.
        let earlier = selected
            .iter()
            .filter(|(name, _)| records.contains_key(*name));
        let confirmed = mirror_topic::require_current(target, earlier).await;
        if confirmed.is_err() {
            selected = select().await?;
        }
        confirmed
    })
    .await?;
    let checkpoints = Box::pin(last_checkpoints(flow, target, &selected)).await?;
    let mut promotion = PromotionOutcome {
        groups: checkpoints.keys().cloned().collect(),
        ..PromotionOutcome::default()
    };
    let mut links = BTreeMap::new();
    for (name, link) in selected {
        promotion.topics.insert(name.clone(), link.is_none());
        links.extend(link.map(|link| (name, link)));
    }
    if options.is_dry_run {
        for (name, link) in &links {
            let failure = log_ends(target, name, link).await.err();
            promotion
                .problems
                .extend(failure.map(|error| format!("{name} cannot be promoted: {error}")));
        }
        return Ok(promotion);
    }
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
    promotion.groups.clear();
    let mut run = ForcedPromotion {
        flow,
        target,
        gap,
        closed: links,
        checkpoints,
        promotion,
    };
    if let Err(error) = retry(timeout, progress, async || run.open_ready_topics().await).await {
        for name in run.closed.keys() {
            run.promotion.topics.remove(name);
        }
        let names = Vec::from_iter(run.closed.into_keys()).join(", ");
        run.promotion
            .problems
            .push(format!("{names} cannot be promoted: {error}"));
    }
    Ok(run.promotion)
}

struct ForcedPromotion<'a> {
    flow: &'a FlowConfig,
    target: &'a AliasedCluster,
    gap: i32,
    /// The topics that are not open yet.
    closed: BTreeMap<String, MirrorLink>,
    /// The checkpoints that are not committed yet.
    checkpoints: CheckpointsByGroup,
    promotion: PromotionOutcome,
}

impl ForcedPromotion<'_> {
    /// Fails if a topic is still closed afterwards.
    async fn open_ready_topics(&mut self) -> Result<()> {
        let (flow, target, gap) = (self.flow, self.target, self.gap);
        let mut records = record::read(flow, target).await?;
        let appending = stream::iter(&self.closed).map(async |(name, link)| {
            let appended = append_gaps(flow, target, (name, link), records.get(name), gap);
            (name.clone(), Box::pin(appended).await)
        });
        let results: Vec<_> = appending.buffer_unordered(AT_ONCE).collect().await;
        let (mut ready, mut failures) = (self.closed.clone(), BTreeMap::new());
        for (name, result) in results {
            match result {
                Ok(record) => drop(records.insert(name, record)),
                Err(error) => drop(failures.insert(name, error)),
            }
        }
        ready.retain(|name, _| !failures.contains_key(name));
        let due = self
            .checkpoints
            .iter_mut()
            .filter_map(|(group, checkpoints)| {
                let due =
                    checkpoints.extract_if(.., |it| !failures.contains_key(&*it.partition.topic));
                let due = Vec::from_iter(due);
                (!due.is_empty()).then(|| (group.clone(), due))
            });
        let mut groups = std::mem::take(&mut self.promotion.groups);
        Box::pin(move_groups(
            flow,
            target,
            due.collect(),
            &records,
            &mut self.promotion,
        ))
        .await;
        self.promotion.groups.append(&mut groups);
        self.promotion.groups.sort();
        self.promotion.groups.dedup();
        mirror_topic::open(target, &ready).await?;
        self.closed.retain(|name, _| failures.contains_key(name));
        // The other topics are tried again even if one has failed for good.
        let error = failures.into_values().max_by_key(Error::may_pass);
        error.map_or(Ok(()), Err)
    }
}

/// A failure is a problem of the promotion, but must not keep the topics closed during an outage.
async fn move_groups(
    flow: &FlowConfig,
    target: &AliasedCluster,
    mut checkpoints: CheckpointsByGroup,
    records: &BTreeMap<String, PromotionRecord>,
    promotion: &mut PromotionOutcome,
) {
    let ends = records.iter().flat_map(|(name, record)| {
        let gaps = (0..).zip(&record.gaps);
        gaps.map(|(index, gap)| (TopicPartition::new(name.as_str(), index), gap.start))
    });
    if checkpoints.is_empty() {
        return;
    }
    let moving = async {
        moved_groups::limit(&mut checkpoints, &ends.collect());
        let ledger = OffsetLedger::read(target, &flow.source.alias, &flow.rules).await?;
        let moved = Box::pin(moved_groups::commit(&ledger, checkpoints, false)).await?;
        promotion.groups = moved.names;
        promotion.warnings.extend(moved.warnings);
        let problems = moved
            .failures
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
pub(super) async fn select(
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
    let positions = journal::positions(target, &flow.source.alias, &flow.rules).await?;
    let own = positions.iter().filter(|(partition, position)| {
        position.preserves_offsets && is_current(&partition.topic, position.target_id.as_ref())
    });
    let own = BTreeSet::from_iter(own.map(|(partition, _)| &*partition.topic));
    let chosen = cluster.topics.values().filter(|topic| !topic.is_internal);
    let chosen = chosen.map(|topic| topic.name.to_string());
    let chosen =
        Vec::from_iter(chosen.filter(|name| own.contains(&**name) || flow.rules.topics.has(name)));
    let mut links = mirror_topic::links(target, &chosen).await?;
    // The target may also have mirror topics of other flows, and a new copy has no position yet.
    let own_links = own.iter().filter_map(|name| links.get(*name)?.as_ref());
    let source_ids = BTreeSet::from_iter(own_links.map(|link| link.cluster_id.clone()));
    // A partition that is stalled from the start has a position without a topic ID.
    let has_not_started = (positions.values()).all(|it| it.offset < 0 && it.target_id.is_none());
    let named = BTreeSet::from_iter(names);
    links.retain(|name, link| {
        let is_named = named.contains(name);
        let is_own = match link {
            Some(link) if link.state == LinkState::Frozen => is_named,
            Some(_) if source_ids.is_empty() => is_named || has_not_started,
            Some(link) => source_ids.contains(&link.cluster_id),
            None => {
                (records.get(name)).is_some_and(|record| is_current(name, Some(&record.target_id)))
            }
        };
        is_own && (is_named || names.is_empty())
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

/// In a topic that is promoted already, a group gets only the offsets that it lacks, or that were synced from an earlier checkpoint.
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
    if names.is_empty() {
        return Ok(all);
    }
    let ledger = OffsetLedger::read(target, &flow.source.alias, &flow.rules).await?;
    for (name, offsets) in groups::fetch_offsets(target, &names).await? {
        let offsets = offsets?;
        if let Some(checkpoints) = all.get_mut(&name) {
            checkpoints.retain(|checkpoint| {
                let had = offsets
                    .get(&checkpoint.partition)
                    .filter(|_| is_promoted(checkpoint));
                had.is_none_or(|had| {
                    had.offset < checkpoint.offsets.downstream
                        && ledger.origin(&name, &checkpoint.partition, had).is_some()
                })
            });
        }
    }
    all.retain(|_, checkpoints| !checkpoints.is_empty());
    Ok(all)
}

/// The topic's ID, and each partition with its log end.
async fn log_ends(
    target: &AliasedCluster,
    name: &str,
    link: &MirrorLink,
) -> Result<(Uuid, Vec<(PartitionEndpoint, Offset)>)> {
    let deleted = || Error::State(format!("{} lacks {name}", target.alias));
    let topic = target.topic(name).await?.ok_or_else(deleted)?;
    let probes = stream::iter(PartitionEndpoint::all_of(&topic)).map(async |endpoint| {
        match mirror_topic::log_end(target, &endpoint, link).await? {
            Some(end) => Ok((endpoint, end)),
            None => Err(mirror_topic::changed_meanwhile(target, &endpoint)),
        }
    });
    Ok((topic.id, probes.buffered(AT_ONCE).try_collect().await?))
}

/// Records a topic's gaps before it appends them, so that a repetition finds the same ones in the `earlier` record.
async fn append_gaps(
    flow: &FlowConfig,
    target: &AliasedCluster,
    (name, link): (&String, &MirrorLink),
    earlier: Option<&PromotionRecord>,
    gap: i32,
) -> Result<PromotionRecord> {
    let (topic_id, ends) = log_ends(target, name, link).await?;
    let earlier = earlier.filter(|record| record.target_id == topic_id.to_string());
    let gaps = ends.iter().enumerate().map(|(index, (_, end))| {
        // The leader writes a gap in two batches, of which the log may have only the first.
        let is_begun = |gap: &&Range<Offset>| (gap.start + 1..=gap.end).contains(end);
        let begun = earlier
            .and_then(|record| record.gaps.get(index))
            .filter(is_begun);
        begun.cloned().unwrap_or(*end..end + i64::from(gap))
    });
    let record = PromotionRecord {
        source_id: link.topic_id.to_string(),
        target_id: topic_id.to_string(),
        gaps: gaps.collect(),
        is_left_open: false,
    };
    record::write(flow, target, std::iter::once((name, Some(&record)))).await?;
    let appending = stream::iter(ends.iter().zip(&record.gaps)).map(|((endpoint, end), gap)| {
        mirror_topic::extend_to(target, endpoint, link, *end..gap.end)
    });
    appending
        .buffer_unordered(AT_ONCE)
        .try_collect::<()>()
        .await?;
    Ok(record)
}
