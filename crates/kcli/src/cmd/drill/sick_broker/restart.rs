//! Stops a broker, removes a replica's files or damages its indexes, and checks that the restarted broker has all records.

use std::io;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use inspect::timeline::{self, EventCode, EventQuery};
use lab::check::replicas::fetch_first_batch;
use lab::drill::{DrillEventKind, damage_indexes, remove_log_files};
use tokio::time::{Instant, sleep};

use super::corrupt::{self, DrillDamage, POLL_INTERVAL};
use super::progress::{FaultProgress, REACTION_TIMEOUT};
use crate::cmd::dev::DevClusterDir;
use crate::failure::{CommandFailure, Result};

/// Runs until `duration` has passed since the start of the drill. If it is cancelled or fails, call [`start_if_stopped`].
pub(super) async fn run(
    progress: &mut FaultProgress<'_>,
    damage: DrillDamage,
    dev_dir: &DevClusterDir,
    duration: Duration,
) -> Result {
    let node = progress.nodes[0].id;
    let partition = corrupt::choose_partition(progress.cluster_state, node)?.index;
    let (dir, original) = corrupt::prepare(progress, partition).await?;
    progress.is_stopped = true;
    progress.on_injected(node, "stopped");
    stop(node, dev_dir).await?;
    inject(damage, &dir)
        .map_err(|error| CommandFailure::failed(format!("{}: {error}", dir.display())))?;
    progress
        .context
        .remark(&damage.describe(partition, &format!("broker {node}")));
    start_if_stopped(progress, dev_dir).await?;

    if damage != DrillDamage::Index {
        wait_for_report(progress, partition).await?;
        progress.record(DrillEventKind::DamageFound { node, partition });
    }
    wait_for_first_batch(progress, partition, &original).await?;
    progress.wait_until_in_sync().await?;
    if damage != DrillDamage::Index {
        progress.record(DrillEventKind::ReplicaRebuilt { node, partition });
    }

    // Retention runs later, and would delete the records if it believed the time index.
    sleep(duration.saturating_sub(progress.session.zero.elapsed())).await;
    wait_for_first_batch(progress, partition, &original).await
}

/// Starts the broker again if the drill has stopped it, or has begun to.
pub(super) async fn start_if_stopped(
    progress: &mut FaultProgress<'_>,
    dev_dir: &DevClusterDir,
) -> Result {
    if progress.is_stopped {
        let node = progress.nodes[0].id;
        stop(node, dev_dir).await?;
        dev_dir.find()?.start(node)?;
        progress.is_stopped = false;
        progress.on_ended(DrillEventKind::Restored { node });
    }
    Ok(())
}

async fn stop(node: i32, dev_dir: &DevClusterDir) -> Result {
    let cluster = dev_dir.find()?;
    Ok(cluster
        .stop(&[cluster.node(node)?], REACTION_TIMEOUT)
        .await?)
}

fn inject(damage: DrillDamage, dir: &Path) -> io::Result<()> {
    if damage == DrillDamage::Index {
        damage_indexes(dir)
    } else {
        remove_log_files(dir, damage == DrillDamage::Files)
    }
}

/// Waits for the broker's event about the missing records. Health may never show them, because the repair is fast.
async fn wait_for_report(progress: &FaultProgress<'_>, partition: i32) -> Result {
    let (node, topic) = (progress.nodes[0].id, &progress.cluster_state.topic);
    let query = EventQuery {
        about: Some(format!("partition/{topic}-{partition}")),
        codes: vec![EventCode::RecordsMissing.name().to_owned()],
        limit: timeline::LIMIT_MAX,
        ..EventQuery::default()
    };
    let deadline = Instant::now() + REACTION_TIMEOUT;
    while Instant::now() < deadline {
        let found = timeline::find(progress.admin, &query).await;
        if found.is_ok_and(|found| found.events.iter().any(|event| event.node == node)) {
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
    let message =
        format!("broker {node} did not report the missing records of partition {partition}");
    Err(CommandFailure::failed(message))
}

/// Waits until the damaged replica serves the first batch as it was before the fault.
async fn wait_for_first_batch(
    progress: &FaultProgress<'_>,
    partition: i32,
    original: &Bytes,
) -> Result {
    let (node, topic) = (progress.nodes[0].id, &progress.cluster_state.topic);
    let deadline = Instant::now() + REACTION_TIMEOUT;
    loop {
        let why = match fetch_first_batch(progress.admin, node, topic, partition).await {
            Ok(batch) if batch == *original => return Ok(()),
            Ok(_) => "it returns other records".to_owned(),
            Err(error) => error.to_string(),
        };
        if Instant::now() >= deadline {
            return Err(CommandFailure::failed(format!(
                "broker {node} does not serve the first records of partition {partition}: {why}"
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
}
