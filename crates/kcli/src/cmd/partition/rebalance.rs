//! `kcli partition rebalance`.

use std::collections::BTreeSet;

use balance::steps::BalanceGoal;
use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::Election;
use inspect::reassignments::BrokerInventory;
pub(crate) use inspect::reassignments::brokers;
use types::ErrorCode;

use super::moves::{self, MoveOptions};
use super::names;
use super::placement::PlacementSnapshot;
use super::plan::{self, LocalPlan, PlannedReassignment, TooFewBrokersError};
use super::throttle;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items;
use crate::notation::PartitionSelector;
use crate::output::{CommandReport, ReportPage, note};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli partition rebalance --plan               show the plan only
  kcli partition rebalance                      show the plan, confirm and reassign
  kcli partition rebalance cities --throttle 20MB/s -y
  kcli partition rebalance --exclude 4          move all replicas off broker 4 before removing it";

/// Balance replicas and leaders across brokers and racks, after a preview and a confirmation.
#[derive(Debug, Default, Args)]
pub(crate) struct PartitionRebalanceArgs {
    /// Rebalance only these topics
    #[arg(value_name = "TOPIC", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::topics))]
    topics: Vec<PartitionSelector>,
    /// Show the reassignment plan without executing it
    #[arg(long)]
    plan: bool,
    /// Leave no replicas on these brokers
    #[arg(long, value_name = "IDS", value_parser = crate::notation::node_id, value_delimiter = ',', add = ArgValueCompleter::new(complete::brokers))]
    exclude: Vec<i32>,
    /// Throttle replication to this many bytes per second per broker, such as 10MB/s
    #[arg(long, value_name = "RATE", value_parser = throttle::rate)]
    throttle: Option<u64>,
    /// Return as soon as the reassignments have started
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    disk_limit: DiskLimitArgs,
}

/// What a command does with a plan that passes the disk limit.
#[derive(Debug, Default, Args)]
pub(crate) struct DiskLimitArgs {
    /// Fail instead of warning if the replicas do not fit below raudal.balance.disk.percent
    #[arg(long)]
    enforce_disk_limit: bool,
}

impl DiskLimitArgs {
    /// Warns about such a plan, also with `--quiet`, or rejects it.
    pub(crate) fn check(&self, plan: &LocalPlan, inventory: &BrokerInventory) -> Result {
        let Some(violation) = plan.disk_limit_violation(&inventory.settings) else {
            return Ok(());
        };
        if self.enforce_disk_limit {
            return Err(CommandFailure::failed(violation).hint(
                "add disk space, reduce the retention, or raise raudal.balance.disk.percent",
            ));
        }
        note(&format!(
            "warning: {violation}; --enforce-disk-limit rejects such a plan"
        ));
        Ok(())
    }
}

/// Plans the moves, shows them, asks, carries them out, and elects the preferred leaders.
pub(crate) async fn run(rebalance: PartitionRebalanceArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let moving = admin.list_reassignments(None).await?;
    if !moving.is_empty() {
        return Err(CommandFailure::failed(format!(
            "{} partitions are already being reassigned",
            moving.len()
        ))
        .hint("see `kcli partition status`"));
    }
    let cluster = admin.describe_cluster().await?;
    let mut inventory = brokers(&admin, &cluster, &rebalance.exclude).await;
    let selected = BTreeSet::from_iter(names::resolve(&admin, &rebalance.topics).await?.1);
    let now = PlacementSnapshot::snapshot(&admin).await?;
    inventory.read_leader_racks(&admin, &now).await?;
    let mut model = inventory.model(&now, |name| selected.contains(name));
    plan::assume_recovery(&mut model);
    plan::check_broker_count(&model).map_err(|too_few| explain(&too_few))?;
    let plan = if rebalance.topics.is_empty() {
        LocalPlan::new(&model, &inventory.settings, BalanceGoal::DiskUsage)
    } else {
        LocalPlan::for_topics(&model, &inventory.settings)
    };
    rebalance.disk_limit.check(&plan, &inventory)?;
    print_notes(context, &plan, &inventory);
    let changes = &plan.changes;
    let is_only_plan = rebalance.plan || context.is_dry_run;
    if !is_only_plan
        && !rebalance.exclude.is_empty()
        && let Some(obstacle) = plan.evacuation_obstacle()
    {
        return Err(CommandFailure::failed(format!(
            "the excluded brokers cannot be emptied: {obstacle}"
        ))
        .hint("nothing was changed; name the topics that can move"));
    }
    if is_only_plan || changes.is_empty() {
        if changes.is_empty() {
            let is_checked = plan.unmet.is_empty() && plan.caveats(&inventory.brokers).is_empty();
            context.remark(if is_checked {
                "replicas and preferred leaders are balanced: nothing to reassign"
            } else {
                "nothing to reassign"
            });
        }
        let rows = moves::explained(&plan);
        let page = ReportPage::unless_empty(rows.table(changes), &context.output);
        return context
            .output
            .print(&CommandReport::new(&rows.objects(changes), page));
    }
    show(context, &plan)?;
    context.confirm(&question(changes)).await?;
    let manner = MoveOptions {
        throttle: rebalance.throttle,
        is_waiting: !rebalance.no_wait,
        replaces_moves: false,
        pins: !rebalance.exclude.is_empty(),
    };
    let items = moves::carry_out(context, &admin, changes, manner).await?;
    if manner.is_waiting {
        elect(&admin, changes).await;
    }
    items::finish(context, "PARTITION", &items)
}

/// Prints the plan to standard error, before the question.
pub(crate) fn show(context: &CommandContext, plan: &LocalPlan) -> Result {
    let mut output = context.output.clone();
    output.format = crate::output::OutputFormat::Table;
    note(
        moves::explained(plan)
            .table(&plan.changes)
            .text(&output)?
            .trim_end(),
    );
    Ok(())
}

/// The question before the moves.
pub(crate) fn question(changes: &[PlannedReassignment]) -> String {
    let copies: usize = changes.iter().map(|change| change.adding().len()).sum();
    let partitions = if changes.len() == 1 {
        "partition"
    } else {
        "partitions"
    };
    format!(
        "change {} {partitions}, copying {copies} replicas",
        changes.len()
    )
}

/// Prints the plan's caveats and unmet goals to standard error.
pub(crate) fn print_notes(context: &CommandContext, plan: &LocalPlan, inventory: &BrokerInventory) {
    for caveat in plan.caveats(&inventory.brokers) {
        context.remark(&format!("note: {caveat}"));
    }
    for unmet in &plan.unmet {
        context.remark(&format!(
            "note: unmet goal {}: {}",
            unmet.goal.name(),
            unmet.reason
        ));
    }
}

/// The failure if no plan is possible.
pub(crate) fn explain(no_room: &TooFewBrokersError) -> CommandFailure {
    let TooFewBrokersError {
        partition,
        replica_count,
        broker_count,
    } = no_room;
    let name = super::list::text(partition);
    let brokers = if *broker_count == 1 {
        "broker is"
    } else {
        "brokers are"
    };
    CommandFailure::failed(format!(
        "{name} has {replica_count} replicas, and only {broker_count} {brokers} left for them"
    ))
    .hint(format!(
        "add a broker, or reduce the replication factor: kcli partition set-replication-factor \
         {} --to N",
        partition.topic
    ))
}

/// Elects the new first replicas as leaders. The cluster elects those later that are not in sync yet.
async fn elect(admin: &Admin, changes: &[PlannedReassignment]) {
    let names: Vec<_> = changes
        .iter()
        .map(|change| change.partition.clone())
        .collect();
    let elected = admin.elect_leaders(Election::Preferred, Some(&names)).await;
    for (name, result) in elected.unwrap_or_default() {
        match result {
            Err(error) if error.code() != Some(ErrorCode::ElectionNotNeeded) => {
                tracing::warn!(
                    partition = %name,
                    %error,
                    "its preferred replica is not the leader yet"
                );
            }
            _ => {}
        }
    }
}
