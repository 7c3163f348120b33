//! Commits the translated offsets of groups, and reports the records that the target has deleted before them.

use std::collections::BTreeMap;

use client::admin::ListedGroup;
use client::{IsolationLevel, OffsetSpec};
use types::{Offset, TopicPartition};

use super::{FailoverOutcome, FailoverRequest, GroupMove, MovedOffset, has_members};
use crate::foreign_records::{BlockingRecords, CopyProgress, ForeignRecordCheck};
use crate::formats::{CopyPosition, GroupCheckpoint};
use crate::groups::{self, NOT_STARTED};
use crate::{AliasedCluster, ClusterPair, Error, Result, skipped_records};

pub(super) struct GroupCommitter<'a> {
    order: &'a FailoverRequest<'a>,
    positions: &'a BTreeMap<TopicPartition, CopyPosition>,
    check: ForeignRecordCheck<'a>,
}

impl<'a> GroupCommitter<'a> {
    /// `pair` is `None` if the source is down.
    pub(super) fn new(
        order: &'a FailoverRequest<'a>,
        target: &'a AliasedCluster,
        pair: Option<&'a ClusterPair>,
        positions: &'a BTreeMap<TopicPartition, CopyPosition>,
    ) -> Self {
        let check = ForeignRecordCheck {
            source_alias: &order.flow.source.alias,
            target,
            rules: &order.flow.rules,
            pair,
            progress: CopyProgress::Stored(positions),
            anchors: None,
        };
        Self {
            order,
            positions,
            check,
        }
    }

    /// `existing` is the target's group of the same name. Adds the group's problems and warnings to the outcome.
    pub(super) async fn move_group(
        &mut self,
        moving: Result<GroupMove>,
        existing: Option<&ListedGroup>,
        outcome: &mut FailoverOutcome,
    ) -> Result<Vec<MovedOffset>> {
        let (order, target) = (self.order, self.check.target);
        if existing.is_some_and(groups::has_members) {
            return Err(has_members(target));
        }
        let moving = moving?;
        outcome.problems.extend(moving.problems);
        outcome.warnings.extend(moving.warnings);
        let (mut checkpoints, mut times): (Vec<_>, Vec<_>) = moving.checkpoints.into_iter().unzip();
        let Some(first) = checkpoints.first() else {
            return Ok(Vec::new());
        };
        check_type(target, existing, &checkpoints)?;
        let had = groups::committed(target, &first.group, first.is_share).await?;
        // With `IdentityReplicationPolicy`, the originals of a failback would be mistaken for copies.
        if order.back.is_none() || order.flow.is_enabled {
            let blocking = &mut BlockingRecords::new();
            let warnings = self.check.limit(&mut checkpoints, &had, blocking).await?;
            outcome.warnings.extend(warnings);
        }
        let partitions = Vec::from_iter(checkpoints.iter().map(|known| known.partition.clone()));
        let starts = target.offsets(
            &partitions,
            OffsetSpec::Earliest,
            IsolationLevel::ReadUncommitted,
        );
        let mut starts = starts.await?;
        groups::add_new_partitions(target, &mut checkpoints).await?;
        times.resize(checkpoints.len(), times.first().copied().flatten());
        let offsets = groups::advance(target, &checkpoints, order.is_dry_run).await?;
        let mut moved = Vec::new();
        for ((checkpoint, checkpoint_ms), to) in checkpoints.into_iter().zip(times).zip(offsets) {
            let (partition, wanted) = (&checkpoint.partition, checkpoint.offsets.downstream);
            let start = starts.remove(partition).transpose()?.unwrap_or(0);
            let is_raised = (NOT_STARTED + 1..start).contains(&wanted)
                && !skipped_records::has_reached(had.get(partition), start);
            if is_raised {
                let why = skipped_records::deleted_in(target);
                let sentence =
                    skipped_records::describe(&checkpoint.group, start - wanted, partition, &why);
                if checkpoint.offsets.upstream < self.source_start(partition).await {
                    outcome
                        .warnings
                        .push(format!("{sentence}, and the source some of the originals"));
                } else {
                    outcome.problems.push(sentence);
                }
            }
            moved.push(MovedOffset {
                from: checkpoint.offsets.upstream,
                to,
                is_kept: to > wanted && !is_raised,
                is_share: checkpoint.is_share,
                partition: checkpoint.partition,
                checkpoint_ms,
            });
        }
        Ok(moved)
    }

    /// The last known start of a copy's original. A group before it is usually abandoned, and out of range in both clusters.
    async fn source_start(&self, copy: &TopicPartition) -> Offset {
        let check = &self.check;
        let Some(original) = check
            .rules
            .naming
            .original_partition(check.source_alias, copy)
        else {
            return 0;
        };
        if let Some(pair) = check.pair
            && let Ok(bounds) = pair.source_bounds(&original).await
        {
            return bounds.start;
        }
        let position = self.positions.get(&original);
        position.and_then(|stored| stored.source_start).unwrap_or(0)
    }
}

fn check_type(
    target: &AliasedCluster,
    existing: Option<&ListedGroup>,
    checkpoints: &[GroupCheckpoint],
) -> Result<()> {
    if existing.is_some_and(|group| groups::is_share(group) != groups::are_share(checkpoints)) {
        return Err(Error::State(format!(
            "a group of another type has this ID in {}; delete it first",
            target.alias
        )));
    }
    Ok(())
}
