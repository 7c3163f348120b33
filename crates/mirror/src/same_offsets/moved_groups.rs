//! Gives groups their offsets in the topics that are promoted.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};

use client::admin::ListedGroup;
use futures_util::{StreamExt as _, stream};
use types::{Offset, TopicPartition};

use super::PromotionOutcome;
use crate::anchors::OffsetAnchor;
use crate::formats::GroupCheckpoint;
use crate::groups::{self, ExistingOffsetPolicy, GroupWithOffsets};
use crate::mirror_topic::AT_ONCE;
use crate::pair::topic_id;
use crate::topics::TopicToCopy;
use crate::{AliasedCluster, ClusterPair, Error, Result};

/// The checkpoints of each group.
pub(super) type CheckpointsByGroup = BTreeMap<String, Vec<GroupCheckpoint>>;

/// The source's groups with their offsets in these topics. Fails while one of them has members.
pub(super) async fn read(
    pair: &ClusterPair,
    topics: &[TopicToCopy],
) -> Result<Vec<GroupWithOffsets>> {
    let mut all = groups::read(&pair.source, &pair.rules.groups).await?;
    for group in &mut all {
        group
            .offsets
            .retain(|partition, _| find(topics, partition).is_some());
    }
    all.retain(|group| !group.offsets.is_empty());
    match all.iter().find(|group| group.has_members) {
        Some(group) => Err(Error::State(format!(
            "group {} has members in {}; stop them",
            group.name, pair.source.alias
        ))),
        None => Ok(all),
    }
}

fn find<'t>(topics: &'t [TopicToCopy], partition: &TopicPartition) -> Option<&'t TopicToCopy> {
    let index = topics.binary_search_by(|topic| topic.source.name.cmp(&partition.topic));
    let topic = topics.get(index.ok()?)?;
    topic.has_partition(partition.partition).then_some(topic)
}

/// Where the groups would resume in the source.
pub(super) async fn checkpoints(
    pair: &ClusterPair,
    topics: &[TopicToCopy],
    groups: &[GroupWithOffsets],
) -> Result<CheckpointsByGroup> {
    let (mut all, mut epoch_ends) = (CheckpointsByGroup::new(), HashMap::new());
    for group in groups {
        for (partition, committed) in &group.offsets {
            let topic = find(topics, partition);
            let Some(leader) = topic.and_then(|topic| topic.source.partition(partition.partition))
            else {
                continue;
            };
            // An unclean election may have replaced the records before the committed offset.
            let epoch_end = match epoch_ends.entry((partition, committed.leader_epoch)) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(unknown) => *unknown.insert(
                    pair.source
                        .epoch_end(partition, leader, committed.leader_epoch)
                        .await?,
                ),
            };
            let offset = committed.offset.min(epoch_end.unwrap_or(Offset::MAX));
            all.entry(group.name.clone())
                .or_default()
                .push(GroupCheckpoint {
                    group: group.name.clone(),
                    partition: partition.clone(),
                    offsets: OffsetAnchor::new(offset, offset),
                    metadata: committed.metadata.clone(),
                    is_share: group.is_share,
                    target_id: topic.and_then(|topic| topic_id(topic.target.as_ref()?)),
                });
        }
    }
    Ok(all)
}

/// Commits the checkpoints up to the `ends` of their partitions. Without `ends`, it only checks that it could. Sets the groups
/// of the promotion, and returns those that have failed.
pub(super) async fn commit(
    target: &AliasedCluster,
    all: CheckpointsByGroup,
    ends: Option<&BTreeMap<TopicPartition, Offset>>,
    promotion: &mut PromotionOutcome,
) -> Result<Vec<(String, Error)>> {
    if all.is_empty() {
        return Ok(Vec::new());
    }
    let listed = groups::list(target).await?;
    let listed: &HashMap<_, _> = &listed
        .iter()
        .map(|group| (&group.group_id, group))
        .collect();
    let commits = stream::iter(all).map(async |(name, checkpoints)| {
        let result = async {
            if !needs_commit(target, listed.get(&name).copied(), &checkpoints).await? {
                return Ok(None);
            }
            match ends {
                Some(ends) => Box::pin(commit_group(target, checkpoints, ends))
                    .await
                    .map(Some),
                None => Ok(Some(None)),
            }
        };
        let result = result.await;
        (name, result)
    });
    let (results, mut failures): (Vec<_>, _) =
        (commits.buffered(AT_ONCE).collect().await, Vec::new());
    promotion.groups.clear();
    for (name, result) in results {
        match result {
            Ok(Some(warning)) => {
                promotion.groups.push(name);
                promotion.warnings.extend(warning);
            }
            Ok(None) => {}
            Err(error) => failures.push((name, error)),
        }
    }
    Ok(failures)
}

/// Returns a warning if the group does not resume at its checkpoints.
async fn commit_group(
    target: &AliasedCluster,
    mut checkpoints: Vec<GroupCheckpoint>,
    ends: &BTreeMap<TopicPartition, Offset>,
) -> Result<Option<String>> {
    for checkpoint in &mut checkpoints {
        let end = ends.get(&checkpoint.partition).copied().unwrap_or(0);
        checkpoint.offsets.downstream = checkpoint.offsets.downstream.min(end);
    }
    groups::add_new_partitions(target, &mut checkpoints).await?;
    // The offset sync does not follow a reset to an earlier offset.
    let offsets = groups::commit(
        target,
        &checkpoints,
        ExistingOffsetPolicy::KeptIfConsumed,
        false,
    )
    .await?;
    let mut both = checkpoints.iter().zip(offsets);
    let later = both.find(|(checkpoint, offset)| *offset > checkpoint.offsets.downstream);
    Ok(later.map(|(checkpoint, offset)| {
        let (group, partition, wanted) = (
            &checkpoint.group,
            &checkpoint.partition,
            checkpoint.offsets.downstream,
        );
        format!("group {group} resumes {partition} at offset {offset}, not at {wanted}")
    }))
}

/// A group that already consumes the copies keeps its own offsets.
async fn needs_commit(
    target: &AliasedCluster,
    existing: Option<&ListedGroup>,
    checkpoints: &[GroupCheckpoint],
) -> Result<bool> {
    let (Some(group), alias) = (existing, &target.alias) else {
        return Ok(true);
    };
    let (name, is_share) = (&group.group_id, groups::is_share(group));
    if is_share != groups::are_share(checkpoints) {
        return Err(Error::State(format!(
            "group {name} has another type in {alias}; delete it there"
        )));
    }
    if !groups::has_members(group) {
        return Ok(true);
    }
    let own = groups::committed(target, name, is_share).await?;
    if !is_share && checkpoints.iter().all(|it| own.contains_key(&it.partition)) {
        return Ok(false);
    }
    Err(Error::State(format!(
        "group {name} has members in {alias}; stop them"
    )))
}
