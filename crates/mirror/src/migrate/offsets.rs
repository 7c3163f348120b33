//! Sets the configs and the translated offsets of the groups in the target.

use std::collections::{BTreeMap, BTreeSet};

use types::TopicPartition;

use super::ledger::{self, MigrationLedger};
use super::snapshot::SourceSnapshot;
use crate::flow_state::FlowState;
use crate::formats::{GroupCheckpoint, MirrorStateRecord};
use crate::groups::{self, ExistingOffsetPolicy, GroupWithOffsets};
use crate::offset_translator::OffsetTranslator;
use crate::{AliasedCluster, ClusterPair, Error, Result, group_configs};

/// Returns a warning for each config that is not copied, and for each group that keeps a later offset, which it has committed in
/// the target itself; one that an earlier cut-over has committed is replaced, because the source may have been reset since.
pub(super) async fn commit_all(
    (pair, flow_state): (&ClusterPair, &FlowState),
    translator: &mut OffsetTranslator,
    snapshot: &SourceSnapshot,
    groups: &[GroupWithOffsets],
) -> Result<Vec<String>> {
    let ledger = MigrationLedger::read(pair).await?;
    let mut plan = OffsetPlan::default();
    for group in groups {
        let mut checkpoints = translator.checkpoints(pair, flow_state, group).await?;
        let existing = group
            .offsets
            .keys()
            .filter(|partition| has(snapshot, partition));
        if checkpoints.len() < existing.count() {
            let name = &group.name;
            let message =
                format!("a topic of group {name} has just changed; run the cut-over again");
            return Err(Error::State(message));
        }
        groups::add_new_partitions(&pair.target, &mut checkpoints).await?;
        Box::pin(plan.add(&pair.target, &ledger, &group.name, checkpoints)).await?;
    }
    plan.warnings
        .extend(group_configs::copy(pair, groups, false).await);
    // The ledger comes first. After a kill, the next run would otherwise take these offsets for the groups' own.
    ledger::write(pair, plan.entries).await?;
    for checkpoints in &plan.commits {
        groups::commit(
            &pair.target,
            checkpoints,
            ExistingOffsetPolicy::Replaced,
            false,
        )
        .await?;
    }
    delete_withdrawn(pair, &ledger, snapshot, groups).await?;
    Ok(plan.warnings)
}

fn has(snapshot: &SourceSnapshot, partition: &TopicPartition) -> bool {
    let found = snapshot
        .ends
        .binary_search_by(|(known, _)| known.cmp(partition));
    found.is_ok()
}

/// What a cut-over is about to commit.
#[derive(Default)]
struct OffsetPlan {
    /// The checkpoints of each group.
    commits: Vec<Vec<GroupCheckpoint>>,
    entries: Vec<MirrorStateRecord>,
    warnings: Vec<String>,
}

impl OffsetPlan {
    async fn add(
        &mut self,
        target: &AliasedCluster,
        ledger: &MigrationLedger,
        group: &str,
        checkpoints: Vec<GroupCheckpoint>,
    ) -> Result<()> {
        let committed = groups::committed(target, group, groups::are_share(&checkpoints)).await?;
        let had = |checkpoint: &GroupCheckpoint| Some(committed.get(&checkpoint.partition)?.offset);
        let (of_cut_over, of_group): (Vec<_>, Vec<_>) =
            checkpoints.into_iter().partition(|checkpoint| {
                had(checkpoint)
                    .is_none_or(|offset| ledger.has_committed(group, &checkpoint.partition, offset))
            });
        let (mut changes, mut kept) = (Vec::new(), Vec::new());
        for (some, existing) in [
            (of_cut_over, ExistingOffsetPolicy::Replaced),
            (of_group, ExistingOffsetPolicy::KeptIfLater),
        ] {
            let offsets = groups::commit(target, &some, existing, true).await?;
            for (checkpoint, offset) in some.into_iter().zip(offsets) {
                let (partition, translated) =
                    (&checkpoint.partition, checkpoint.offsets.downstream);
                if had(&checkpoint) != Some(offset) {
                    let previous =
                        had(&checkpoint).filter(|_| existing == ExistingOffsetPolicy::Replaced);
                    self.entries.push(ledger::committed(
                        group,
                        partition,
                        [Some(offset), previous],
                    ));
                    changes.push(checkpoint);
                } else if existing == ExistingOffsetPolicy::KeptIfLater && offset > translated {
                    kept.push(format!("{offset} instead of {translated} in {partition}"));
                }
            }
        }
        self.commits.push(changes);
        if !kept.is_empty() {
            let list = kept.join(", ");
            self.warnings.push(format!(
                "group {group} keeps the later offsets that it has committed in the target: {list}"
            ));
        }
        Ok(())
    }
}

/// Deletes the offsets that an earlier cut-over has committed, and that were deleted in the source since. `groups` are
/// sorted by name.
async fn delete_withdrawn(
    pair: &ClusterPair,
    ledger: &MigrationLedger,
    snapshot: &SourceSnapshot,
    groups: &[GroupWithOffsets],
) -> Result<()> {
    let mut withdrawn: BTreeMap<&str, Vec<TopicPartition>> = BTreeMap::new();
    for (name, partition) in ledger.committed.keys() {
        let found = groups.binary_search_by(|group| group.name.cmp(name));
        let is_in_source = found.is_ok_and(|index| {
            let group = &groups[index];
            // A share group's offsets are deleted only for whole topics.
            group.offsets.contains_key(partition)
                || (group.is_share && group.offsets.keys().any(|key| key.topic == partition.topic))
        });
        if !is_in_source && has(snapshot, partition) && pair.rules.groups.has_group(name) {
            withdrawn.entry(name).or_default().push(partition.clone());
        }
    }
    let target = &pair.target;
    let shares = groups::list(target)
        .await?
        .into_iter()
        .filter(groups::is_share);
    let shares: BTreeSet<String> = shares.map(|group| group.group_id).collect();
    for (name, mut partitions) in withdrawn {
        let is_share = shares.contains(name);
        let committed = groups::committed(target, name, is_share).await?;
        let is_of_cut_over = |partition: &TopicPartition| {
            let had = committed.get(partition);
            had.is_some_and(|had| ledger.has_committed(name, partition, had.offset))
        };
        partitions.retain(|partition| {
            let mut of_topic = committed.keys().filter(|key| key.topic == partition.topic);
            is_of_cut_over(partition) && (!is_share || of_topic.all(is_of_cut_over))
        });
        if !partitions.is_empty() {
            let deleted = Box::pin(delete_offsets(target, name, is_share, &partitions));
            deleted.await.map_err(target.blame())?;
        }
    }
    Ok(())
}

/// `partitions` are sorted.
async fn delete_offsets(
    target: &AliasedCluster,
    group: &str,
    is_share: bool,
    partitions: &[TopicPartition],
) -> client::Result<()> {
    if is_share {
        let mut topics = Vec::from_iter(partitions.iter().map(|partition| &*partition.topic));
        topics.dedup();
        let deleted = target.admin.delete_share_offsets(group, &topics).await?;
        deleted.into_values().collect()
    } else {
        let deleted = target.admin.delete_offsets(group, partitions).await?;
        deleted.into_values().collect()
    }
}
