//! Gives groups their offsets and configs in the target, and names those that do not move.

use std::collections::HashMap;

use client::admin::ListedGroup;
use futures_util::{StreamExt as _, stream};
use types::TopicPartition;

use super::{HandOver, PartitionEnds};
use crate::formats::GroupCheckpoint;
use crate::groups::{self, CheckpointsByGroup, GroupOffsets, GroupWithOffsets};
use crate::mirror_topic::AT_ONCE;
use crate::offset_ledger::{OffsetLedger, OffsetOrigin};
use crate::settings::FlowPurpose;
use crate::topics::TopicToCopy;
use crate::{AliasedCluster, Error, Result, group_configs};

/// The result of committing checkpoints.
#[derive(Default)]
pub(crate) struct MovedGroups {
    pub(crate) names: Vec<String>,
    /// Names each group that does not resume where it has stopped in the source.
    pub(crate) warnings: Vec<String>,
    pub(crate) failures: Vec<(String, Error)>,
}

impl HandOver<'_> {
    /// Commits the checkpoints of `groups`, which are sorted by name and have their offsets in the `listed` topics. With
    /// `is_check`, it only finds what would prevent that.
    pub(crate) async fn move_groups(
        &self,
        ledger: &mut OffsetLedger,
        listed: &[TopicToCopy],
        (groups, checkpoints): (&[GroupWithOffsets], CheckpointsByGroup),
        is_check: bool,
    ) -> Result<MovedGroups> {
        ledger.catch_up().await?;
        let of_configs = Box::pin(group_configs::copy(self.pair, groups, is_check)).await;
        let mut moved = Box::pin(commit(ledger, checkpoints, is_check)).await?;
        if let Some((_name, error)) = moved.failures.pop() {
            return Err(error);
        }
        let excluded = Box::pin(self.excluded_groups(listed)).await?;
        let kept = Box::pin(self.delete_withdrawn(ledger, listed, groups, is_check)).await?;
        moved
            .warnings
            .extend(of_configs.into_iter().chain(excluded).chain(kept));
        Ok(moved)
    }

    /// A warning about the groups with offsets in these topics that the filters leave out.
    async fn excluded_groups(&self, listed: &[TopicToCopy]) -> Result<Option<String>> {
        let (source, filter) = (&self.pair.source, &self.pair.rules.groups);
        let all = groups::list(source).await?.into_iter();
        let excluded = all.filter(|group| !filter.has_group(&group.group_id));
        let excluded = Vec::from_iter(
            excluded.map(|group| (group.group_id.clone(), groups::is_share(&group))),
        );
        let mut fetched = groups::fetch_offsets(source, &excluded).await?;
        fetched.retain(|_, offsets| {
            // Unreadable offsets may be in any topic.
            let offsets = offsets.as_ref().ok();
            offsets.is_none_or(|all| {
                all.keys()
                    .any(|partition| find(listed, partition).is_some())
            })
        });
        let names = Vec::from_iter(fetched.into_keys()).join(", ");
        Ok((!names.is_empty()).then(|| {
            format!(
                "these groups are excluded, so their offsets stay in {}: {names}",
                source.alias
            )
        }))
    }

    /// Deletes the offsets that the mirror has committed, and that were deleted in the source since. Returns a warning for each
    /// group that keeps such offsets.
    async fn delete_withdrawn(
        &self,
        ledger: &OffsetLedger,
        listed: &[TopicToCopy],
        in_source: &[GroupWithOffsets],
        is_check: bool,
    ) -> Result<Vec<String>> {
        let (source, target, rules) = (&self.pair.source, &self.pair.target, &self.pair.rules);
        let survey = groups::survey(target, &rules.groups).await?;
        // The mirror has not committed for a group that it may not read.
        let mut errors = survey
            .unreadable
            .into_values()
            .chain(survey.coordinator_error);
        errors.find(Error::may_pass).map_or(Ok(()), Err)?;
        let (mut warnings, none) = (Vec::new(), GroupOffsets::new());
        for group in survey.groups {
            let name = &group.name;
            let found = in_source.binary_search_by(|original| original.name.cmp(name));
            let original = found.map_or(&none, |index| &in_source[index].offsets);
            let origin = |key: &TopicPartition| ledger.origin(name, key, &group.offsets[key]);
            // A share group's offsets are deleted only for whole topics.
            let is_whole = |key: &TopicPartition| {
                original.keys().all(|other| other.topic != key.topic)
                    && (group.offsets.keys())
                        .all(|other| other.topic != key.topic || origin(other).is_some())
            };
            let withdrawn = group.offsets.keys().filter(|key| {
                !original.contains_key(*key)
                    && find(listed, key).is_some()
                    && origin(key).is_some()
                    && (!group.is_share || is_whole(key))
            });
            // A claimed offset may be the only one that the group has ever had.
            let (due, mut kept): (Vec<_>, Vec<_>) = withdrawn
                .cloned()
                .partition(|key| origin(key) == Some(OffsetOrigin::Committed));
            if !is_check && !due.is_empty() {
                match Box::pin(delete_offsets(target, &group, &due))
                    .await
                    .map_err(target.blame())
                {
                    // A mirror does not need the permission to delete, and the group may have members.
                    Err(error) if !error.may_pass() && rules.purpose == FlowPurpose::Mirror => {
                        kept.extend(due);
                    }
                    deleted => deleted?,
                }
            }
            warnings.extend(kept.first().map(|partition| {
                format!(
                    "group {name} has no offset for {partition} in {}, and keeps an earlier one in {}",
                    source.alias, target.alias
                )
            }));
        }
        Ok(warnings)
    }
}

/// The topic of a partition that both clusters have.
pub(crate) fn find<'t>(
    listed: &'t [TopicToCopy],
    partition: &TopicPartition,
) -> Option<&'t TopicToCopy> {
    let index = listed.binary_search_by(|topic| topic.source.name.cmp(&partition.topic));
    let topic = listed.get(index.ok()?)?;
    topic.has_partition(partition.partition).then_some(topic)
}

/// Lowers the checkpoints to the ends of their partitions.
pub(crate) fn limit(all: &mut CheckpointsByGroup, ends: &PartitionEnds) {
    for checkpoint in all.values_mut().flatten() {
        let end = ends.get(&checkpoint.partition).copied().unwrap_or(0);
        checkpoint.offsets.downstream = checkpoint.offsets.downstream.min(end);
    }
}

/// Commits the checkpoints, or with `is_check` only finds what would prevent that. A group that fails does not affect the others.
pub(crate) async fn commit(
    ledger: &OffsetLedger,
    all: CheckpointsByGroup,
    is_check: bool,
) -> Result<MovedGroups> {
    let mut moved = MovedGroups::default();
    if all.is_empty() {
        return Ok(moved);
    }
    let listed = groups::list(&ledger.target).await?;
    let listed: &HashMap<_, _> = &listed
        .iter()
        .map(|group| (&group.group_id, group))
        .collect();
    let commits = stream::iter(all).map(async |(name, checkpoints)| {
        let existing = listed.get(&name).copied();
        let result = Box::pin(commit_group(ledger, existing, checkpoints, is_check)).await;
        (name, result)
    });
    for (name, result) in commits.buffered(AT_ONCE).collect::<Vec<_>>().await {
        match result {
            Ok(warnings) => {
                moved.names.push(name);
                moved.warnings.extend(warnings);
            }
            Err(error) => moved.failures.push((name, error)),
        }
    }
    Ok(moved)
}

/// `existing` is the target's group of the same name. Returns warnings if the group does not resume at its checkpoints.
async fn commit_group(
    ledger: &OffsetLedger,
    existing: Option<&ListedGroup>,
    mut checkpoints: Vec<GroupCheckpoint>,
    is_check: bool,
) -> Result<Vec<String>> {
    let (target, alias) = (&ledger.target, &ledger.target.alias);
    if let Some(group) = existing
        && groups::is_share(group) != groups::are_share(&checkpoints)
    {
        let name = &group.group_id;
        return Err(Error::State(format!(
            "group {name} has another type in {alias}; delete it there"
        )));
    }
    groups::add_new_partitions(target, &mut checkpoints).await?;
    let planned = groups::plan_commit(target, &checkpoints, |checkpoint, had, _is_later| {
        ledger.is_of_consumer(checkpoint, had)
    });
    let planned = Box::pin(planned).await?;
    let (name, has_members) = (planned.group, existing.is_some_and(groups::has_members));
    if has_members && !planned.changes.is_empty() {
        return Err(Error::State(format!(
            "group {name} has members in {alias}; stop them"
        )));
    }
    let (mut own, mut raised) = (Vec::new(), Vec::new());
    for (checkpoint, &offset) in checkpoints.iter().zip(&planned.offsets) {
        let (partition, wanted) = (&checkpoint.partition, checkpoint.offsets.downstream);
        let had = planned.existing.get(partition);
        let is_own =
            had.is_some_and(|had| had.offset == offset && ledger.is_of_consumer(checkpoint, had));
        // Only the operator knows which of the two offsets is that of the real application.
        if is_own && offset != wanted && is_check && !has_members {
            let remedy = match ledger.rules.purpose {
                FlowPurpose::Mirror => "exclude the group",
                FlowPurpose::Migration => "delete its offsets in the source",
            };
            return Err(Error::Incompatible(format!(
                "group {name} has committed offset {offset} of {partition} in {alias}, and is at {wanted} in the source; if that \
                 was a trial, delete its offsets in {alias} to resume at {wanted}; if it has moved to {alias}, {remedy}"
            )));
        }
        let list = if is_own { &mut own } else { &mut raised };
        list.extend(
            (offset != wanted).then(|| format!("{offset} instead of {wanted} in {partition}")),
        );
    }
    if !is_check {
        ledger.commit(planned).await?;
    }
    let warnings = [
        ("keeps the offsets that it has committed", own),
        ("resumes at the log start offset", raised),
    ];
    let warnings = warnings.iter().filter(|(_, list)| !list.is_empty());
    Ok(warnings
        .map(|(what, list)| format!("group {name} {what} in {alias}: {}", list.join(", ")))
        .collect())
}

/// `partitions` are sorted.
async fn delete_offsets(
    target: &AliasedCluster,
    group: &GroupWithOffsets,
    partitions: &[TopicPartition],
) -> client::Result<()> {
    if group.is_share {
        let mut topics = Vec::from_iter(partitions.iter().map(|partition| &*partition.topic));
        topics.dedup();
        let deleted = target
            .admin
            .delete_share_offsets(&group.name, &topics)
            .await?;
        deleted.into_values().collect()
    } else {
        let deleted = target.admin.delete_offsets(&group.name, partitions).await?;
        deleted.into_values().collect()
    }
}
