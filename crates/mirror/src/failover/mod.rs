//! Moves groups to the other cluster by setting their configs and their translated offsets there.

mod commit;
mod flow_progress;
mod from_checkpoints;
mod from_source;
mod record;

use std::collections::BTreeMap;

use client::admin::ListedGroup;
use types::{Offset, TimestampMs, TopicPartition};

use crate::formats::{CopyPosition, GroupCheckpoint};
use crate::group_configs::{ConfigsByGroup, GroupConfigWriter};
use crate::settings::{FlowConfig, NameFilter};
use crate::status::{self, FlowRunner};
use crate::{AliasedCluster, ClusterPair, Error, Result, failover_watch, groups};
use commit::GroupCommitter;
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
    /// The positions of the flow, if it is enabled.
    positions: BTreeMap<TopicPartition, CopyPosition>,
    moves: BTreeMap<String, Result<GroupMove>>,
    configs: ConfigsByGroup,
    warnings: Vec<String>,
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
    if order.flow.preserves_offsets() || order.back.is_some_and(FlowConfig::preserves_offsets) {
        let message = "the flow preserves offsets, so groups move with their topics; run `kcli mirror promote`";
        return Err(Error::State(message.to_owned()));
    }
    let (flow, target) = (
        order.flow,
        AliasedCluster::connect(&order.flow.target).await?,
    );
    let choice = order.groups.as_ref().unwrap_or(&flow.rules.groups);
    let source = AliasedCluster::connect(&flow.source).await;
    let is_reachable = source.is_ok();
    let translated = async { from_source::translate_all(order, choice, source?, &target).await };
    let translated = Box::pin(translated).await;
    let (translated, source_error) = match translated {
        Ok((translated, None)) => (translated, None),
        // The groups of an offline coordinator are not listed, so they move by their checkpoints.
        Ok((translated, coordinator_error)) => {
            let mut all = from_checkpoints::read(flow, choice, &target).await?;
            all.pair = translated.pair;
            all.warnings.extend(translated.warnings);
            all.moves.extend(translated.moves);
            all.configs.extend(translated.configs);
            (all, coordinator_error)
        }
        Err(error) if is_down(&error, &flow.source.alias) => (
            from_checkpoints::read(flow, choice, &target).await?,
            Some(error),
        ),
        Err(error) => return Err(error),
    };
    let (listed, is_lost) = (groups::list(&target).await?, source_error.is_some());
    let mut outcome = FailoverOutcome {
        source_error,
        groups: BTreeMap::new(),
        problems: Vec::new(),
        warnings: translated.warnings,
    };
    if is_lost && flow.is_enabled {
        // Neither a mistyped group name nor one group's offline partition may stop all topics.
        if order.groups.is_none() || !(is_reachable || translated.moves.is_empty()) {
            Box::pin(stop_flow(order, &target, &listed, &mut outcome)).await;
        } else if is_reachable {
            let (name, source) = (flow.name(), &flow.source.alias);
            let warning =
                format!("{name} keeps copying, because {source} responds; --all-groups stops it");
            outcome.warnings.push(warning);
        }
    }
    let mut committer = GroupCommitter::new(
        order,
        &target,
        translated.pair.as_ref(),
        &translated.positions,
    );
    for (name, moving) in translated.moves {
        let existing = listed.iter().find(|group| group.group_id == name);
        let moved = Box::pin(committer.move_group(moving, existing, &mut outcome)).await;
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
    let enabled = flow
        .is_enabled
        .then_some(flow)
        .into_iter()
        .chain(order.back);
    for flow in enabled.filter(|_| !is_lost) {
        if let Err(why) = Box::pin(require_running(flow)).await {
            outcome.warnings.push(why.to_string());
        }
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
        let warning = failover_watch::stopped(source, &target.alias).to_string();
        outcome.warnings.push(warning);
    }
}

/// Fails if a failover has stopped the flow.
async fn require_running(flow: &FlowConfig) -> Result<()> {
    if is_stopped(flow).await? {
        return Err(failover_watch::stopped(
            &flow.source.alias,
            &flow.target.alias,
        ));
    }
    Ok(())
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
