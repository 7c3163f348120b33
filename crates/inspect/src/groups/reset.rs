//! Plans the reset of a group's offsets.

use std::collections::{BTreeMap, BTreeSet};

use client::{Admin, Error, IsolationLevel, OffsetSpec, Result};
use types::{Offset, TopicPartition};

use super::{GroupOffsetKind, ResetTarget};
use crate::offsets::offsets_at;
use crate::survey::ClusterSurvey;

/// How the offsets of logs are looked up.
#[derive(Debug, Clone, Copy)]
pub enum OffsetLookup<'a> {
    /// With retries, until the client's timeout.
    Retrying(&'a Admin),
    /// With one short attempt for each broker.
    Survey(&'a ClusterSurvey),
}

/// What a reset would do.
#[derive(Debug)]
pub struct ResetPlan {
    /// All offsets that the group has now.
    pub before: BTreeMap<TopicPartition, Offset>,
    /// The partitions that have a new offset, in order.
    pub changes: Vec<OffsetChange>,
    /// The log end offsets that were read.
    pub ends: BTreeMap<TopicPartition, Offset>,
    /// The partitions that cannot be reset.
    pub errors: BTreeMap<TopicPartition, PartitionResetError>,
}

/// Why a partition cannot be reset.
#[derive(Debug, Clone, thiserror::Error)]
pub enum PartitionResetError {
    /// Its leader has not returned an offset.
    #[error("the offset of {0} was not reset: {1}")]
    Unavailable(TopicPartition, Box<Error>),
    /// The cluster's metadata does not have it.
    #[error("{0} does not exist")]
    NoSuchPartition(TopicPartition),
    /// The target is relative, and the group has no offset.
    #[error("{0}: there is no committed offset to shift")]
    NothingToShift(TopicPartition),
    /// The target is another group or a file, which has no offset for it.
    #[error("{0}: there is no offset to copy for this partition")]
    NothingToCopy(TopicPartition),
}

/// Plans a reset, and changes nothing. No new offset is derived from one that could not be read.
///
/// Without `partitions`, it covers those in which the group has an offset, or the group or file to copy from.
///
/// # Errors
/// An offset of the group, or of the group to copy from, cannot be read.
pub async fn plan_reset(
    lookup: OffsetLookup<'_>,
    group: &str,
    kind: GroupOffsetKind,
    target: &ResetTarget,
    partitions: Option<BTreeSet<TopicPartition>>,
) -> Result<ResetPlan> {
    let admin = match lookup {
        OffsetLookup::Retrying(admin) => admin,
        OffsetLookup::Survey(survey) => survey.admin(),
    };
    let before = Box::pin(kind.read(admin, group)).await?;
    let mut source = match target {
        ResetTarget::Group(other) => {
            let kind = Box::pin(GroupOffsetKind::of_group(admin, other)).await?;
            Box::pin(kind.read(admin, other)).await?
        }
        ResetTarget::File(_, offsets) => offsets.clone(),
        _ => before.clone(),
    };
    let mut planner = ResetPlanner {
        lookup,
        partitions: partitions.unwrap_or_else(|| source.keys().cloned().collect()),
        errors: BTreeMap::new(),
    };
    if matches!(target, ResetTarget::Group(_) | ResetTarget::File(..)) {
        // These are skipped, so it does not matter whether they are available.
        let skipped = planner
            .partitions
            .extract_if(.., |key| !source.contains_key(key));
        let skipped = skipped.map(|key| (key.clone(), PartitionResetError::NothingToCopy(key)));
        planner.errors.extend(skipped);
    }
    let starts = planner.offsets(OffsetSpec::Earliest).await?;
    let ends = planner.offsets(OffsetSpec::Latest).await?;
    if let ResetTarget::Time(ms) = target {
        source = planner.offsets(OffsetSpec::Timestamp(*ms)).await?;
    }
    let (mut changes, mut errors) = (Vec::new(), planner.errors);
    for partition in planner.partitions {
        let log = (starts[&partition], ends[&partition]);
        let from_source = source.get(&partition).copied();
        match wanted_offset(&partition, target, from_source, log) {
            Ok(wanted) => {
                let mut change = OffsetChange {
                    before: before.get(&partition).copied(),
                    partition,
                    after: wanted,
                    wanted: None,
                    log,
                    clears_delivery_state: kind == GroupOffsetKind::ShareStart,
                };
                change.move_to(wanted);
                changes.push(change);
            }
            Err(error) => drop(errors.insert(partition, error)),
        }
    }
    Ok(ResetPlan {
        before,
        changes,
        ends,
        errors,
    })
}

/// The partitions for which all lookups have succeeded so far, and the errors of the others.
struct ResetPlanner<'a> {
    lookup: OffsetLookup<'a>,
    partitions: BTreeSet<TopicPartition>,
    errors: BTreeMap<TopicPartition, PartitionResetError>,
}

impl ResetPlanner<'_> {
    /// Returns an offset for each partition that remains. A leader that hangs therefore delays only one lookup.
    async fn offsets(&mut self, spec: OffsetSpec) -> Result<BTreeMap<TopicPartition, Offset>> {
        let level = IsolationLevel::ReadUncommitted;
        let mut results = match self.lookup {
            OffsetLookup::Retrying(admin) => {
                Box::pin(offsets_at(admin, &self.partitions, spec)).await?
            }
            OffsetLookup::Survey(survey) => {
                Box::pin(survey.offsets(&self.partitions, spec, level)).await
            }
        };
        let mut offsets = BTreeMap::new();
        self.partitions.retain(|key| {
            let error = match results.remove(key) {
                Some(Ok(offset)) => {
                    offsets.insert(key.clone(), offset);
                    return true;
                }
                Some(Err(error)) => PartitionResetError::Unavailable(key.clone(), error.into()),
                None => PartitionResetError::NoSuchPartition(key.clone()),
            };
            self.errors.insert(key.clone(), error);
            false
        });
        Ok(offsets)
    }
}

/// The offset for a target, which may be outside of the log. `source` is the offset that the target refers to: that of a
/// time, of another group or of a file, or else the group's own.
fn wanted_offset(
    partition: &TopicPartition,
    target: &ResetTarget,
    source: Option<Offset>,
    (log_start, log_end): (Offset, Offset),
) -> Result<Offset, PartitionResetError> {
    // A leader returns -1 for a time after all records.
    let source = source.filter(|offset| *offset >= 0);
    match target {
        ResetTarget::Start => Ok(log_start),
        ResetTarget::End => Ok(log_end),
        ResetTarget::Offset(offset) => Ok(*offset),
        ResetTarget::Current | ResetTarget::Time(_) => Ok(source.unwrap_or(log_end)),
        ResetTarget::Shift(count) => source
            .map(|before| before.saturating_add(*count))
            .ok_or_else(|| PartitionResetError::NothingToShift(partition.clone())),
        ResetTarget::Group(_) | ResetTarget::File(..) => {
            source.ok_or_else(|| PartitionResetError::NothingToCopy(partition.clone()))
        }
    }
}

/// A partition with its committed offset before and after the reset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OffsetChange {
    /// The partition.
    pub partition: TopicPartition,
    /// What is committed now.
    pub before: Option<Offset>,
    /// The new offset.
    pub after: Offset,
    /// The offset that was asked for, if it is outside of the log.
    pub wanted: Option<Offset>,
    /// The start and end offsets of the log (end exclusive).
    pub log: (Offset, Offset),
    /// Whether the records from the new offset on are delivered again even if the offset stays, as in a share group.
    pub clears_delivery_state: bool,
}

impl OffsetChange {
    /// Sets the new offset, but keeps it within the log: a consumer would otherwise apply `auto.offset.reset`.
    pub fn move_to(&mut self, wanted: Offset) {
        let (start, end) = self.log;
        self.after = wanted.clamp(start, end.max(start));
        self.wanted = (wanted != self.after).then_some(wanted);
    }

    /// Whether anything changes.
    pub fn is_change(&self) -> bool {
        self.clears_delivery_state || self.before != Some(self.after)
    }

    /// A remark for people about the new offset.
    pub fn remark(&self) -> String {
        let (start, end) = self.log;
        match self.wanted {
            Some(wanted) if wanted < start => {
                format!("{wanted} is out of range: the log starts at {start}")
            }
            Some(wanted) => format!("{wanted} is out of range: the log ends at {end}"),
            None if !self.is_change() => "no change".to_owned(),
            None => String::new(),
        }
    }

    /// The number of records that the group skips, or reads again if negative.
    pub fn distance(&self) -> Option<i64> {
        Some(self.after - self.before?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_target_has_its_offset() {
        let other = ResetTarget::Group("b".to_owned());
        for (target, source, expected) in [
            (ResetTarget::Start, Some(15), Some(10)),
            (ResetTarget::End, Some(15), Some(20)),
            (ResetTarget::Current, Some(15), Some(15)),
            (ResetTarget::Current, None, Some(20)),
            (ResetTarget::Time(1), Some(12), Some(12)),
            (ResetTarget::Time(1), Some(-1), Some(20)),
            (ResetTarget::Shift(-2), Some(15), Some(13)),
            (ResetTarget::Shift(i64::MAX), Some(15), Some(i64::MAX)),
            (ResetTarget::Shift(1), None, None),
            (ResetTarget::Offset(17), None, Some(17)),
            (other.clone(), Some(11), Some(11)),
            (other, None, None),
        ] {
            let wanted = wanted_offset(&TopicPartition::new("t", 0), &target, source, (10, 20));
            assert_eq!(wanted.ok(), expected, "{target:?}");
        }
    }

    #[test]
    fn new_offsets_are_always_within_the_log() {
        let mut change = OffsetChange {
            partition: TopicPartition::new("t", 0),
            before: Some(15),
            after: 15,
            wanted: None,
            log: (10, 20),
            clears_delivery_state: false,
        };
        for (wanted, after, remark) in [
            (3, 10, "3 is out of range: the log starts at 10"),
            (30, 20, "30 is out of range: the log ends at 20"),
            (15, 15, "no change"),
        ] {
            change.move_to(wanted);
            assert_eq!((change.after, &*change.remark()), (after, remark));
        }
    }
}
