//! Moves groups to the other cluster by setting their configs and their translated offsets there.

mod flow_progress;
mod from_checkpoints;
mod from_source;
pub(crate) mod record;

use std::collections::BTreeMap;

use client::admin::ListedGroup;
use client::{IsolationLevel, OffsetSpec};
use types::{Offset, TimestampMs, TopicPartition};

use crate::foreign_records::{BlockingRecords, ForeignRecordCheck};
use crate::formats::GroupCheckpoint;
use crate::group_configs::{ConfigsByGroup, GroupConfigWriter};
use crate::groups::{self, ExistingOffsetPolicy, NOT_STARTED};
use crate::settings::names::RenamedTopics;
use crate::settings::{FlowConfig, NameFilter};
use crate::status::{self, FlowRunner};
use crate::{AliasedCluster, ClusterPair, Error, Result, skipped_records};
pub use record::{is_stopped, resume};

/// The parameters of a failover.
#[derive(Clone, Debug)]
pub struct FailoverRequest<'a> {
    /// The flow from the cluster that the groups leave to the one that they go to. It need not be enabled.
    pub flow: &'a FlowConfig,
    /// The flow in the other direction, if it is enabled: groups that have read its copies go back to the originals.
    pub back: Option<&'a FlowConfig>,
    /// The groups; `None` for all that the flow chooses.
    pub groups: Option<NameFilter>,
    /// Whether nothing is committed.
    pub is_dry_run: bool,
}

/// The result of a failover.
#[derive(Clone, Debug)]
pub struct FailoverOutcome {
    /// Why the cluster that the groups leave, or one of its coordinators, could not be asked. The last checkpoints of the
    /// affected groups were used then.
    pub source_error: Option<Error>,
    /// Each group by name, with its new offsets or why it has not moved.
    pub groups: BTreeMap<String, Result<Vec<MovedOffset>>>,
    /// The unread records that moved groups skip, and a failure to record the failover. Empty if nothing is lost.
    pub problems: Vec<String>,
    /// What the operator has to know otherwise, such as group configs that differ, or that the flow is stopped.
    pub warnings: Vec<String>,
}

/// The offset of a group for one partition.
#[derive(Clone, Debug)]
pub struct MovedOffset {
    /// The partition in the cluster that the group goes to.
    pub partition: TopicPartition,
    /// The group's offset in the cluster that it leaves.
    pub from: Offset,
    /// The group's offset after the failover.
    pub to: Offset,
    /// Whether the group already had a later offset there, which was kept.
    pub is_kept: bool,
    /// Whether the offsets are a share group's start offsets. They are -1 if it has not fetched from the partition yet.
    pub is_share: bool,
    /// When the checkpoint was written, if one was used.
    pub checkpoint_ms: Option<TimestampMs>,
}

/// What the groups take to the other cluster.
struct TranslatedGroups {
    /// `None` if the source is down or the flow is not enabled.
    pair: Option<ClusterPair>,
    moves: BTreeMap<String, Result<GroupMove>>,
    configs: ConfigsByGroup,
}

/// What one group takes to the other cluster, and what it leaves behind.
#[derive(Default)]
struct GroupMove {
    /// Each with its time if it was read from a topic.
    checkpoints: Vec<(GroupCheckpoint, Option<TimestampMs>)>,
    problems: Vec<String>,
    warnings: Vec<String>,
}

/// Commits the translated offsets of the groups that have members in neither cluster. Offsets never move back, so it may
/// be repeated. If the cluster that they leave is down, its flow is stopped until [`resume`].
///
/// # Errors
/// The cluster that the groups go to cannot be asked.
pub async fn fail_over(order: &FailoverRequest<'_>) -> Result<FailoverOutcome> {
    let (flow, target) = (
        order.flow,
        AliasedCluster::connect(&order.flow.target).await?,
    );
    let choice = order.groups.as_ref().unwrap_or(&flow.rules.groups);
    let translated = Box::pin(from_source::translate_all(order, choice, &target)).await;
    let is_lost = matches!(&translated, Err(error) if is_down(error, &flow.source.alias));
    let (translated, source_error) = match translated {
        Ok((translated, None)) => (translated, None),
        // The groups of an offline coordinator are not listed, so they move by their checkpoints.
        Ok((translated, coordinator_error)) => {
            let mut all = from_checkpoints::read(flow, choice, &target).await?;
            all.pair = translated.pair;
            all.moves.extend(translated.moves);
            all.configs.extend(translated.configs);
            (all, coordinator_error)
        }
        Err(error) if is_lost => (
            from_checkpoints::read(flow, choice, &target).await?,
            Some(error),
        ),
        Err(error) => return Err(error),
    };
    let listed = groups::list(&target).await?;
    let mut outcome = FailoverOutcome {
        source_error,
        groups: BTreeMap::new(),
        problems: Vec::new(),
        warnings: Vec::new(),
    };
    // A mistyped group name must not stop the flow.
    if is_lost && flow.is_enabled && (order.groups.is_none() || !translated.moves.is_empty()) {
        Box::pin(stop_flow(order, &target, &listed, &mut outcome)).await;
    }
    // With `IdentityReplicationPolicy`, the originals of a failback would be mistaken for copies.
    let is_failback_only = order.back.is_some() && !flow.is_enabled;
    let mut check = ForeignRecordCheck {
        source_alias: &flow.source.alias,
        target: &target,
        rules: &flow.rules,
        pair: translated.pair.as_ref(),
        flow_state: None,
        anchors: None,
    };
    for (name, moving) in translated.moves {
        let existing = listed.iter().find(|group| group.group_id == name);
        let moved = Box::pin(async {
            if existing.is_some_and(groups::has_members) {
                return Err(has_members(&target));
            }
            let mut moving = moving?;
            outcome.warnings.append(&mut moving.warnings);
            let (mut checkpoints, times): (Vec<_>, Vec<_>) = moving.checkpoints.into_iter().unzip();
            if !checkpoints.is_empty() {
                check_type(&target, existing, &checkpoints)?;
            }
            if !checkpoints.is_empty() && !is_failback_only {
                let had =
                    groups::committed(&target, &name, groups::are_share(&checkpoints)).await?;
                let blocking = &mut BlockingRecords::new();
                outcome
                    .warnings
                    .extend(check.limit(&mut checkpoints, &had, blocking).await?);
            }
            let problems = &mut moving.problems;
            let moved = commit(&target, checkpoints, times, order.is_dry_run, problems).await?;
            outcome.problems.append(problems);
            Ok(moved)
        });
        let moved = moved.await;
        outcome.groups.insert(name, moved);
    }
    let mut configs = translated.configs;
    configs.retain(|name, _| outcome.groups.get(name).is_some_and(Result::is_ok));
    let writer = GroupConfigWriter {
        source_alias: &flow.source.alias,
        target: &target,
        rules: &flow.rules,
        is_dry_run: order.is_dry_run,
    };
    outcome.warnings.extend(writer.write_all(&configs).await);
    if let Some(back) = order.back.filter(|_| !is_lost && !order.is_dry_run) {
        let is_complete = outcome.problems.is_empty()
            && !outcome.groups.is_empty()
            && outcome.groups.values().all(Result::is_ok);
        let resumed = Box::pin(resume_after_failback(back, is_complete)).await;
        outcome
            .warnings
            .extend(resumed.err().map(|why| why.to_string()));
    }
    Ok(outcome)
}

/// Records the failover before any group moves.
async fn stop_flow(
    order: &FailoverRequest<'_>,
    target: &AliasedCluster,
    listed: &[ListedGroup],
    outcome: &mut FailoverOutcome,
) {
    let (flow, name) = (order.flow, order.flow.name());
    let (source, own) = (&flow.source.alias, &flow.rules.own_topics);
    if order.is_dry_run {
        let warning = format!("{name} would be stopped until `kcli mirror resume`");
        return outcome.warnings.push(warning);
    }
    // Without a position topic, the flow has never run.
    if let Ok(None) = target.topic(&own.positions).await {
        return;
    }
    if let Err(error) = record::write(flow, target, true).await {
        outcome.problems.push(format!(
            "the failover is not recorded: {error}; stop the mirror before {source} returns"
        ));
    } else if status::runner_among(listed, &own.group) == Some(FlowRunner::MirrorMaker) {
        let warning = format!("stop MirrorMaker 2 before {source} returns, or it copies again");
        outcome.warnings.push(warning);
    } else {
        let warning = record::stopped(source, &target.alias).to_string();
        outcome.warnings.push(warning);
    }
}

/// A failback declares the source to be in use again. That suffices to resume its flow, unless applications may still write
/// to the copies under the original names. Fails if the flow stays stopped.
async fn resume_after_failback(flow: &FlowConfig, is_complete: bool) -> Result<()> {
    let target = AliasedCluster::connect(&flow.target).await?;
    if !record::is_recorded(flow, &target).await? {
        Ok(())
    } else if is_complete && flow.rules.naming.renamed == RenamedTopics::All {
        record::write(flow, &target, false).await
    } else {
        Err(record::stopped(&flow.source.alias, &target.alias))
    }
}

/// Whether this cluster does not answer. One that refuses a request or a login is not down.
fn is_down(error: &Error, source_alias: &str) -> bool {
    let Error::Cluster { alias, error } = error else {
        return false;
    };
    let is_silent = matches!(
        **error,
        client::Error::TimedOut { .. } | client::Error::BrokerUnreachable { .. }
    );
    **alias == *source_alias && (is_silent || error.is_retriable())
}

fn has_members(side: &AliasedCluster) -> Error {
    Error::State(format!(
        "the group has active members in {}; stop them first",
        side.alias
    ))
}

/// `existing` is the target's group of the same name.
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

/// Adds a sentence to `problems` for each offset that had to be raised to the start of its log.
async fn commit(
    target: &AliasedCluster,
    mut checkpoints: Vec<GroupCheckpoint>,
    mut times: Vec<Option<TimestampMs>>,
    is_dry_run: bool,
    problems: &mut Vec<String>,
) -> Result<Vec<MovedOffset>> {
    let partitions = Vec::from_iter(checkpoints.iter().map(|known| known.partition.clone()));
    groups::add_new_partitions(target, &mut checkpoints).await?;
    times.resize(checkpoints.len(), times.first().copied().flatten());
    let policy = ExistingOffsetPolicy::KeptIfLater;
    let offsets = groups::commit(target, &checkpoints, policy, is_dry_run).await?;
    let starts = target.offsets(
        &partitions,
        OffsetSpec::Earliest,
        IsolationLevel::ReadUncommitted,
    );
    let (mut starts, mut moved) = (starts.await?, Vec::new());
    for ((checkpoint, checkpoint_ms), to) in checkpoints.into_iter().zip(times).zip(offsets) {
        let (partition, wanted) = (checkpoint.partition, checkpoint.offsets.downstream);
        let start = starts.remove(&partition).transpose()?.unwrap_or(0);
        let is_raised = wanted != NOT_STARTED && wanted < to && to <= start;
        if is_raised {
            let (group, why) = (&checkpoint.group, skipped_records::deleted_in(target));
            problems.push(skipped_records::describe(
                group,
                to - wanted,
                &partition,
                &why,
            ));
        }
        moved.push(MovedOffset {
            partition,
            from: checkpoint.offsets.upstream,
            to,
            is_kept: to > wanted && !is_raised,
            is_share: checkpoint.is_share,
            checkpoint_ms,
        });
    }
    Ok(moved)
}
