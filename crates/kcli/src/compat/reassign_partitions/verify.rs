//! `kafka-reassign-partitions --verify` and `--cancel`, which both remove the throttles.

use std::collections::BTreeSet;
use std::time::Duration;

use client::Admin;
use client::admin::{AlterOp, Resource};
use types::{ErrorCode, TopicPartition};

use super::execute::check_results;
use super::file::{ReassignmentPlan, joined, plural};
use super::log_dir_moves::{self, LOG_DIR_RATE, dir_of, log_dirs};
use crate::cmd::partition::throttle::{self, FOLLOWERS, LEADERS, RATES};
use crate::failure::Result;
use crate::output::print_text;

/// Prints the state of each partition of the plan. Throttles stay while any reassignment of the cluster is active,
/// because all of them share the brokers' rates.
pub(super) async fn verify(
    admin: &Admin,
    plan: &ReassignmentPlan,
    preserves_throttles: bool,
) -> Result {
    let active = active_partitions(admin).await?;
    let mut text = "Status of partition reassignment:\n".to_owned();
    for (partition, target) in &plan.replicas {
        let replicas = replicas_of(admin, partition).await?;
        text += &if active.contains(partition) {
            format!("Reassignment of partition {partition} is still in progress.\n")
        } else if replicas == *target {
            format!("Reassignment of partition {partition} is completed.\n")
        } else {
            format!(
                "There is no active reassignment of partition {partition}, but replica set is {} rather than {}.\n",
                joined(replicas),
                joined(target)
            )
        };
    }
    let (lines, is_moving) = log_dir_states(admin, plan).await?;
    print_text(&format!("{text}{}\n", lines.join("\n")))?;
    if active.is_empty() && !is_moving && !preserves_throttles {
        clear_throttles(admin, plan).await?;
    }
    Ok(())
}

/// Cancels the active reassignments of the plan's partitions.
pub(super) async fn cancel(
    admin: &Admin,
    plan: &ReassignmentPlan,
    preserves_throttles: bool,
) -> Result {
    let mut active = active_partitions(admin).await?;
    active.retain(|partition| plan.replicas.contains_key(partition));
    if active.is_empty() {
        print_text("None of the specified partition reassignments are active.\n")?;
    } else {
        let orders: Vec<_> = active
            .iter()
            .map(|partition| (partition.clone(), None))
            .collect();
        let ending = plural(active.len());
        let heading = format!("Error cancelling partition reassignment{ending} for:");
        check_results(&heading, admin.alter_reassignments(&orders).await?)?;
        print_text(&format!(
            "Successfully cancelled partition reassignment{ending} for: {}\n",
            joined(&active)
        ))?;
    }
    let targets = log_dir_moves::cancellations(admin, plan).await?;
    if targets.is_empty() {
        // Kafka's tool prints no line break here.
        print_text("None of the specified partition moves are active.")?;
    }
    log_dir_moves::start(admin, &targets, Duration::ZERO).await?;
    if !preserves_throttles {
        clear_throttles(admin, plan).await?;
    }
    Ok(())
}

async fn active_partitions(admin: &Admin) -> Result<BTreeSet<TopicPartition>> {
    let active = admin.list_reassignments(None).await?;
    Ok(active.into_iter().map(|moving| moving.partition).collect())
}

/// The replicas of a partition; none if it does not exist.
async fn replicas_of(admin: &Admin, name: &TopicPartition) -> Result<Vec<i32>> {
    match admin.client().topic(&name.topic).await {
        Ok(topic) => Ok(topic
            .partition(name.partition)
            .map(|partition| partition.replicas.clone())
            .unwrap_or_default()),
        Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Ok(Vec::new()),
        Err(error) => Err(error.into()),
    }
}

/// A line for each replica whose directory the plan names, and whether one is moving between directories.
async fn log_dir_states(admin: &Admin, plan: &ReassignmentPlan) -> Result<(Vec<String>, bool)> {
    let all = log_dirs(admin, plan).await?;
    let (mut lines, mut is_moving) = (Vec::new(), false);
    for ((id, partition), wanted) in &plan.log_dirs {
        let dirs = all.get(id).map_or(&[][..], Vec::as_slice);
        let future = dir_of(dirs, partition, true);
        is_moving |= future.is_some();
        lines.push(match (dir_of(dirs, partition, false), future) {
            (None, _) => format!("Partition {partition} cannot be found in any live log directory on broker {id}."),
            (_, Some(_)) => format!("Reassignment of replica {partition}-{id} is still in progress."),
            (Some(dir), None) if dir == wanted => format!("Reassignment of replica {partition}-{id} completed successfully."),
            (Some(dir), None) => format!("Partition {partition} on broker {id} is not being moved from log dir {dir} to {wanted}."),
        });
    }
    Ok((lines, is_moving))
}

async fn clear_throttles(admin: &Admin, plan: &ReassignmentPlan) -> Result {
    let deletions = |keys: [&str; 2]| keys.map(|key| (key.to_owned(), AlterOp::Delete));
    let brokers = throttle::up(admin).await?;
    print_text(&format!(
        "Clearing broker-level throttles on broker{} {}\n",
        plural(brokers.len()),
        joined(&brokers)
    ))?;
    let mut rates = deletions(RATES).to_vec();
    rates.push((LOG_DIR_RATE.to_owned(), AlterOp::Delete));
    for id in brokers {
        admin
            .alter_configs(&Resource::broker(id), &rates, false)
            .await?;
    }
    let topics = plan.topics();
    print_text(&format!(
        "Clearing topic-level throttles on topic{} {}\n",
        plural(topics.len()),
        joined(&topics)
    ))?;
    // A topic that was deleted meanwhile must not leave the others throttled.
    let (changes, mut outcome) = (deletions([LEADERS, FOLLOWERS]), Ok(()));
    for topic in topics {
        let topic = Resource::topic(topic);
        outcome = outcome.and(admin.alter_configs(&topic, &changes, false).await);
    }
    Ok(outcome?)
}
