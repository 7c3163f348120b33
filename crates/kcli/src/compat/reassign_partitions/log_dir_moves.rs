//! The `log_dirs` of a reassignment file: moves between the log directories of a broker.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::Admin;
use client::admin::{AlterOp, LogDir, Resource};
use tokio::time::{Instant, sleep};
use types::{ErrorCode, TopicPartition};

use super::file::ReassignmentPlan;
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;

/// The broker config that `--replica-alter-log-dirs-throttle` sets.
pub(super) const LOG_DIR_RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// Target directories by broker and partition.
pub(super) type LogDirTargets = BTreeMap<(i32, TopicPartition), String>;

/// The log directories of the brokers for which the plan names one.
pub(super) async fn log_dirs(
    admin: &Admin,
    plan: &ReassignmentPlan,
) -> Result<BTreeMap<i32, Vec<LogDir>>> {
    let mut dirs = BTreeMap::new();
    for id in plan
        .log_dirs
        .keys()
        .map(|(id, _)| *id)
        .collect::<BTreeSet<_>>()
    {
        dirs.insert(id, admin.describe_log_dirs(id).await?);
    }
    Ok(dirs)
}

/// The directory of a partition's current replica, or of the future one that is being copied from another directory.
pub(super) fn dir_of<'a>(
    dirs: &'a [LogDir],
    partition: &TopicPartition,
    is_future: bool,
) -> Option<&'a str> {
    let found = dirs.iter().find(|dir| {
        let mut replicas = dir.replicas.iter();
        replicas.any(|replica| replica.partition == *partition && replica.is_future == is_future)
    });
    found.map(|dir| dir.path.as_str())
}

/// The moves that the plan requires. Kafka's rollback plans name the directory of every replica, so a replica that is
/// in its directory, or can go nowhere else, needs no support from its broker.
pub(super) async fn required(admin: &Admin, plan: &ReassignmentPlan) -> Result<LogDirTargets> {
    let all = log_dirs(admin, plan).await?;
    let mut targets = LogDirTargets::new();
    for ((id, partition), wanted) in &plan.log_dirs {
        let dirs = all.get(id).map_or(&[][..], Vec::as_slice);
        let is_only_dir = matches!(dirs, [only] if only.path == *wanted);
        let is_there = dir_of(dirs, partition, false) == Some(wanted.as_str());
        if is_only_dir || (is_there && dir_of(dirs, partition, true).is_none()) {
            continue;
        }
        let obstacle = match dirs.iter().find(|dir| dir.path == *wanted) {
            None => "the broker has no such log directory",
            Some(dir) if dir.error.is_some() => "the directory is offline",
            Some(dir) if dir.is_cordoned && !is_there => "the directory is cordoned",
            Some(_) => {
                targets.insert((*id, partition.clone()), wanted.clone());
                continue;
            }
        };
        return Err(CommandFailure::failed(format!(
            "log_dirs: cannot move {partition} to {wanted} on broker {id}: {obstacle}"
        ))
        .hint(r#"specify "any" for this replica, or remove log_dirs from the file"#));
    }
    Ok(targets)
}

/// The targets that cancel the plan's ongoing moves: the current directories of their replicas.
pub(super) async fn cancellations(admin: &Admin, plan: &ReassignmentPlan) -> Result<LogDirTargets> {
    let all = log_dirs(admin, plan).await?;
    let targets = plan.log_dirs.keys().filter_map(|(id, partition)| {
        let dirs = all.get(id)?;
        dir_of(dirs, partition, true)?;
        Some((
            (*id, partition.clone()),
            dir_of(dirs, partition, false)?.to_owned(),
        ))
    });
    Ok(targets.collect())
}

/// Limits the copying on the brokers of these moves to `rate` bytes per second.
pub(super) async fn set_throttle(admin: &Admin, targets: &LogDirTargets, rate: u64) -> Result {
    let change = [(LOG_DIR_RATE.to_owned(), AlterOp::Set(rate.to_string()))];
    for id in targets.keys().map(|(id, _)| *id).collect::<BTreeSet<_>>() {
        admin
            .alter_configs(&Resource::broker(id), &change, false)
            .await?;
    }
    print_text(&format!(
        "The replica-alter-dir throttle limit was set to {rate} B/s\n"
    ))
}

/// Starts the moves. Waits up to `timeout` for replicas that a reassignment has yet to create.
pub(super) async fn start(admin: &Admin, targets: &LogDirTargets, timeout: Duration) -> Result {
    let started_at = Instant::now();
    for ((id, partition), path) in targets {
        while let Err(error) = admin.alter_replica_log_dir(*id, partition, path).await {
            if error.code() != Some(ErrorCode::ReplicaNotAvailable)
                || started_at.elapsed() >= timeout
            {
                return Err(error.into());
            }
            sleep(RETRY_BACKOFF).await;
        }
        print_text(&format!(
            "Successfully started moving log directory to {path} for replica {partition} with broker {id} \n"
        ))?;
    }
    Ok(())
}
