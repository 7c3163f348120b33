//! Gives groups their offsets in the topics that are promoted.

use std::collections::BTreeMap;

use client::admin::ListedGroup;
use types::{Offset, TopicPartition};

use super::Promotion;
use crate::anchors::OffsetAnchor;
use crate::formats::GroupCheckpoint;
use crate::groups::{self, ExistingOffsetPolicy, GroupWithOffsets};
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
    let mut all = CheckpointsByGroup::new();
    for group in groups {
        for (partition, committed) in &group.offsets {
            let topic = find(topics, partition);
            let Some(leader) = topic.and_then(|topic| topic.source.partition(partition.partition))
            else {
                continue;
            };
            // An unclean election may have replaced the records before the committed offset.
            let epoch_end = pair
                .source
                .epoch_end(partition, leader, committed.leader_epoch);
            let offset = committed
                .offset
                .min(epoch_end.await?.unwrap_or(Offset::MAX));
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

/// Commits the checkpoints up to the `ends` of their partitions. Without `ends`, it only checks that it could.
pub(super) async fn commit(
    target: &AliasedCluster,
    all: CheckpointsByGroup,
    ends: Option<&BTreeMap<TopicPartition, Offset>>,
    promotion: &mut Promotion,
) -> Result<()> {
    let listed = groups::list(target).await?;
    let (mut names, mut warnings) = (Vec::new(), Vec::new());
    for (name, mut checkpoints) in all {
        let existing = listed.iter().find(|group| group.group_id == name);
        if !needs_commit(target, existing, &checkpoints).await? {
            continue;
        }
        if let Some(ends) = ends {
            for checkpoint in &mut checkpoints {
                let end = ends.get(&checkpoint.partition).copied().unwrap_or(0);
                checkpoint.offsets.downstream = checkpoint.offsets.downstream.min(end);
            }
            groups::add_new_partitions(target, &mut checkpoints).await?;
            // A share group cannot have read a mirror topic.
            let policy = if groups::are_share(&checkpoints) {
                ExistingOffsetPolicy::Replaced
            } else {
                ExistingOffsetPolicy::KeptIfLater
            };
            let offsets = groups::commit(target, &checkpoints, policy, false).await?;
            let mut both = checkpoints.iter().zip(offsets);
            if let Some((checkpoint, offset)) =
                both.find(|(it, offset)| *offset > it.offsets.downstream)
            {
                let (partition, wanted) = (&checkpoint.partition, checkpoint.offsets.downstream);
                warnings.push(format!(
                    "group {name} resumes {partition} at offset {offset}, not at {wanted}"
                ));
            }
        }
        names.push(name);
    }
    promotion.groups = names;
    promotion.warnings.extend(warnings);
    Ok(())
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
