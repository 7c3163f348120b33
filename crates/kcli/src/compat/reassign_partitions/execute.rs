//! `kafka-reassign-partitions --execute`.

use std::collections::BTreeMap;
use std::time::Duration;

use client::Admin;
use client::admin::Reassignment;
use types::TopicPartition;

use super::file::{ReassignmentPlan, ReplicaAssignment, joined, plan_json, plural};
use super::log_dir_moves;
use crate::cmd::partition::plan::PlannedReassignment;
use crate::cmd::partition::throttle::{self, ReassignmentThrottle};
use crate::compat::message;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;

/// The options of `--execute`.
#[derive(Debug, Clone, Copy)]
pub(super) struct ExecuteOptions {
    pub(super) is_additional: bool,
    pub(super) keeps_replication_factor: bool,
    /// Bytes per second.
    pub(super) throttle: Option<u64>,
    /// Bytes per second between the log directories of a broker.
    pub(super) log_dir_throttle: Option<u64>,
    /// The longest wait for a new replica whose log directory the plan names.
    pub(super) timeout: Duration,
}

/// Checks the plan, prints the rollback plan, sets the throttles and starts the reassignment.
pub(super) async fn run(admin: &Admin, plan: &ReassignmentPlan, options: ExecuteOptions) -> Result {
    let active = admin.list_reassignments(None).await?;
    if !active.is_empty() && !options.is_additional {
        return Err(CommandFailure::failed(
            "Cannot execute because there is an existing partition assignment.",
        )
        .hint("add --additional to start another one, or to change the throttle"));
    }
    let live = throttle::up(admin).await?;
    if let Some(id) = plan
        .replicas
        .values()
        .flatten()
        .find(|id| !live.contains(id))
    {
        return Err(CommandFailure::failed(format!("Unknown broker id {id}")));
    }
    let current = current_assignment(admin, plan, &active).await?;
    let targets = log_dir_moves::required(admin, plan).await?;
    print_text(&format!(
        "Current partition replica assignment\n\n{}\n\nSave this to use as the --reassignment-json-file option during rollback\n",
        plan_json(&current)
    ))?;
    if options.throttle.or(options.log_dir_throttle).is_some() {
        print_text(
            "Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is \
             removed.\n",
        )?;
    }
    if let Some(rate) = options.throttle {
        let changes = changes(&active, &current, &plan.replicas);
        ReassignmentThrottle::set(admin, &changes.iter().collect::<Vec<_>>(), rate).await?;
        print_text(&format!(
            "The inter-broker throttle limit was set to {rate} B/s\n"
        ))?;
    }
    if let Some(rate) = options.log_dir_throttle {
        log_dir_moves::set_throttle(admin, &targets, rate).await?;
    }
    let orders = plan
        .replicas
        .iter()
        .map(|(partition, replicas)| (partition.clone(), Some(replicas.clone())));
    let orders: Vec<_> = orders.collect();
    let results = if options.keeps_replication_factor {
        admin.alter_reassignments_keeping_factor(&orders).await?
    } else {
        admin.alter_reassignments(&orders).await?
    };
    check_results("Error reassigning partition(s):", results)?;
    print_text(&format!(
        "Successfully started partition reassignment{} for {}\n",
        plural(orders.len()),
        joined(plan.replicas.keys())
    ))?;
    log_dir_moves::start(admin, &targets, options.timeout).await
}

/// Prints the partitions that failed under a heading, and fails if there are any.
pub(super) fn check_results(
    heading: &str,
    results: Vec<(TopicPartition, client::Result<()>)>,
) -> Result {
    let errors = results
        .into_iter()
        .filter_map(|(partition, result)| Some((partition, result.err()?)));
    let errors: BTreeMap<_, _> = errors.collect();
    if errors.is_empty() {
        return Ok(());
    }
    let lines = errors
        .iter()
        .map(|(partition, error)| format!("{partition}: {}\n", message::of(error)));
    print_text(&format!("{heading}\n{}", lines.collect::<String>()))?;
    Err(CommandFailure::reported(ExitReason::Failed))
}

/// The replicas of the plan's partitions. For one that is being reassigned, those before the reassignment.
async fn current_assignment(
    admin: &Admin,
    plan: &ReassignmentPlan,
    active: &[Reassignment],
) -> Result<ReplicaAssignment> {
    let mut current = ReplicaAssignment::new();
    for name in plan.replicas.keys() {
        let topic = crate::topics::find(admin.client(), &name.topic).await?;
        let partition = topic.partition(name.partition);
        let partition = partition
            .ok_or_else(|| CommandFailure::failed(format!("Unable to find partition: {name}")))?;
        current.insert(name.clone(), partition.replicas.clone());
    }
    for moving in active {
        if let Some(replicas) = current.get_mut(&moving.partition) {
            *replicas = moving.origin();
        }
    }
    Ok(current)
}

/// The moves that a throttle applies to: those of the plan, and the other active ones.
fn changes(
    active: &[Reassignment],
    current: &ReplicaAssignment,
    planned: &ReplicaAssignment,
) -> Vec<PlannedReassignment> {
    let others = active
        .iter()
        .filter(|moving| !planned.contains_key(&moving.partition));
    let others = others.map(|moving| PlannedReassignment {
        partition: moving.partition.clone(),
        from: moving.origin(),
        to: moving.target(),
    });
    let own = planned.iter().map(|(partition, to)| PlannedReassignment {
        partition: partition.clone(),
        from: current.get(partition).cloned().unwrap_or_default(),
        to: to.clone(),
    });
    others.chain(own).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_throttle_covers_the_plan_and_the_other_active_reassignments() {
        let name = |index| TopicPartition::new("t", index);
        let active = [0, 1].map(|index| Reassignment {
            partition: name(index),
            replicas: vec![2, 1],
            adding: vec![2],
            removing: vec![1],
        });
        let changes = changes(
            &active,
            &[(name(1), vec![1])].into(),
            &[(name(1), vec![3])].into(),
        );
        let added = changes
            .iter()
            .map(|change| (change.partition.partition, change.adding()));
        assert_eq!(added.collect::<Vec<_>>(), [(0, vec![2]), (1, vec![3])]);
    }
}
