//! Flips a bit in a leader's log, and checks that the damage is found, the leader replaced and the replica rebuilt.

use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use clap::ValueEnum;
use client::Acks;
use lab::check::replicas::fetch_first_batch;
use lab::drill::{CorruptedBatch, DrillEventKind};
use tokio::time::{Instant, sleep};
use types::{ErrorCode, TopicPartition};

use super::progress::{FaultProgress, REACTION_TIMEOUT};
use crate::cmd::drill::cluster_state::DrillClusterState;
use crate::cmd::drill::preflight::{PreflightReport, replica_preflight};
use crate::cmd::drill::topic_plan::DrillPartitionState;
use crate::cmd::drill::watch::ObservedCluster;
use crate::failure::{CommandFailure, Result};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// What `kcli drill corrupt` does to a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum DrillDamage {
    /// Flip a bit in a batch while the broker runs
    Batch,
    /// Stop the broker, and remove the replica's files
    Files,
    /// Stop the broker, and remove the replica's folder
    Folder,
    /// Stop the broker, and write wrong entries into the replica's indexes
    Index,
}

impl DrillDamage {
    pub(super) fn describe(self, partition: i32, broker: &str) -> String {
        match self {
            Self::Batch => format!("a bit of partition {partition} is flipped on {broker}"),
            Self::Files => format!("the files of partition {partition} are removed from {broker}"),
            Self::Folder => format!("the folder of partition {partition} is removed from {broker}"),
            Self::Index => format!("the indexes of partition {partition} are damaged on {broker}"),
        }
    }

    /// What the broker has to do.
    pub(super) const fn expectation(self) -> &'static str {
        match self {
            Self::Batch => {
                "the broker must find the damage, give up the leadership and repair the log"
            }
            Self::Files | Self::Folder => {
                "the broker is stopped for the fault; after its restart, it must report the loss and repair the log"
            }
            Self::Index => {
                "the broker is stopped for the fault; after its restart, it must serve and keep all records"
            }
        }
    }
}

/// The first partition that the broker leads.
///
/// # Errors
/// The topic is not the drill's own, or the damage could not be repaired.
pub(super) fn choose_partition(
    cluster_state: &DrillClusterState,
    node: i32,
) -> Result<&DrillPartitionState> {
    if !cluster_state.is_own {
        let message = "`kcli drill corrupt` damages only a topic that it has created itself";
        return Err(CommandFailure::usage(message).hint("omit --topic"));
    }
    let mut partitions = cluster_state.partitions.iter();
    let Some(partition) = partitions.find(|partition| partition.leader == node) else {
        let message = format!("broker {node} leads no partition of the drill's topic");
        return Err(CommandFailure::usage(message).hint("use --target leader"));
    };
    if partition.replicas.len() < 2 {
        let message = "with replication factor 1, a corrupt replica cannot be rebuilt";
        return Err(CommandFailure::usage(message).hint("use a dev cluster with three brokers"));
    }
    Ok(partition)
}

/// Predicts the effect of losing the leader's replica of one partition.
pub(super) fn predict(
    cluster_state: &DrillClusterState,
    partition: &DrillPartitionState,
    acks: Acks,
) -> PreflightReport {
    let affected = DrillClusterState {
        partitions: vec![partition.clone()],
        weak_internal: Vec::new(),
        ..cluster_state.clone()
    };
    replica_preflight(&affected, &[], &[partition.leader], acks)
}

pub(super) async fn run(progress: &mut FaultProgress<'_>) -> Result {
    let (node, state) = (progress.nodes[0].id, progress.cluster_state);
    let partition = choose_partition(state, node)?.index;
    let (dir, original) = prepare(progress, partition).await?;
    let batch = CorruptedBatch::inject(&dir, original)
        .map_err(|error| refusal(&format!("{}: {error}", dir.display())))?;
    progress.on_injected(node, "has a corrupt replica");

    // The drill's consumer has passed the batch, so only this read can reveal the damage.
    let read = fetch_first_batch(progress.admin, node, &state.topic, partition).await;
    let code = read.err().and_then(|error| error.code());
    if !matches!(
        code,
        Some(ErrorCode::KafkaStorageError | ErrorCode::CorruptMessage)
    ) {
        let message = format!("broker {node} did not find the damage in partition {partition}");
        return Err(CommandFailure::failed(message));
    }
    progress.record(DrillEventKind::DamageFound { node, partition });

    let is_replaced = |cluster: &ObservedCluster| {
        let observed = cluster.partitions.get(&partition);
        observed.is_some_and(|observed| observed.leader >= 0 && observed.leader != node)
    };
    if !progress
        .session
        .wait_until(REACTION_TIMEOUT, is_replaced)
        .await
    {
        let message = format!("no intact replica became the leader of partition {partition}");
        return Err(CommandFailure::failed(message));
    }

    let deadline = Instant::now() + REACTION_TIMEOUT;
    while !batch.is_repaired() {
        if Instant::now() >= deadline {
            let message = format!("broker {node} did not rebuild partition {partition}");
            return Err(CommandFailure::failed(message));
        }
        sleep(POLL_INTERVAL).await;
    }
    progress.wait_until_in_sync().await?;
    progress.on_ended(DrillEventKind::ReplicaRebuilt { node, partition });
    Ok(())
}

fn refusal(why: &str) -> CommandFailure {
    CommandFailure::failed(format!("no fault was injected: {why}"))
}

/// Returns the replica's folder and its first batch, once that is committed and all replicas are in sync.
pub(super) async fn prepare(
    progress: &mut FaultProgress<'_>,
    partition: i32,
) -> Result<(PathBuf, Bytes)> {
    let (node, state) = (progress.nodes[0].id, progress.cluster_state);
    let deadline = Instant::now() + REACTION_TIMEOUT;
    let original = loop {
        match fetch_first_batch(progress.admin, node, &state.topic, partition).await {
            Ok(batch) if !batch.is_empty() => break batch,
            _ if Instant::now() < deadline => sleep(POLL_INTERVAL).await,
            Ok(_) => return Err(refusal("no record was committed")),
            Err(error) => return Err(refusal(&error.to_string())),
        }
    };
    let is_ready = |cluster: &ObservedCluster| {
        let observed = cluster.partitions.get(&partition);
        cluster.is_whole() && observed.is_some_and(|observed| observed.leader == node)
    };
    if !progress
        .session
        .wait_until(REACTION_TIMEOUT, is_ready)
        .await
    {
        return Err(refusal(
            "the leader has changed, or a replica is out of sync",
        ));
    }
    Ok((partition_dir(progress, partition).await?, original))
}

async fn partition_dir(progress: &FaultProgress<'_>, partition: i32) -> Result<PathBuf> {
    let (node, topic) = (&progress.nodes[0], progress.cluster_state.topic.as_str());
    let (key, name) = (
        TopicPartition::new(topic, partition),
        format!("{topic}-{partition}"),
    );
    for dir in progress.admin.describe_log_dirs(node.id).await? {
        let mut replicas = dir.replicas.iter();
        if replicas.any(|replica| replica.partition == key && !replica.is_future) {
            // A relative path begins in the node's folder.
            return Ok(node.home().join(&dir.path).join(name));
        }
    }
    let message = format!("broker {} has no log of {name}", node.id);
    Err(CommandFailure::failed(message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cmd::drill::topic_plan;

    #[test]
    fn choose_partition_refuses_the_only_replica() {
        let cluster_state = DrillClusterState {
            is_own: true,
            partitions: topic_plan::partitions(&[1], &[].into()),
            ..DrillClusterState::default()
        };
        let refused = choose_partition(&cluster_state, 1).expect_err("refused");
        assert!(
            refused.message.contains("replication factor 1"),
            "{refused}"
        );
    }
}
