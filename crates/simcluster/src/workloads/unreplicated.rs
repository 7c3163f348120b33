//! A durable topic with a single replica on each broker, so that the cluster can spare none of them.

use std::time::Duration;

use anyhow::Result;
use futures_util::future::join_all;
use inspect::ClusterSnapshot;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::SearchWorkload;
use crate::cluster::SimCluster;
use crate::topic::TrackedTopic;

pub(crate) const TOPIC_PREFIX: &str = "unreplicated-";
const PRODUCE_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct UnreplicatedWorkload(Vec<TrackedTopic>);

impl SearchWorkload for UnreplicatedWorkload {
    async fn set_up(cluster: &SimCluster) -> Result<Self> {
        let mut topics = Vec::new();
        for &id in &cluster.broker_ids {
            topics.push(
                TrackedTopic::create(
                    cluster,
                    &format!("{TOPIC_PREFIX}{id}"),
                    &[id],
                    "flush.messages=1",
                )
                .await?,
            );
        }
        Ok(Self(topics))
    }

    async fn run(&self, _cluster: &SimCluster, stop: &CancellationToken) -> Result<()> {
        let produce = async |topic: &TrackedTopic| {
            loop {
                let _may_fail = topic.produce(1).await;
                sleep(PRODUCE_INTERVAL).await;
            }
        };
        stop.run_until_cancelled(join_all(self.0.iter().map(produce)))
            .await;
        Ok(())
    }

    /// A partition has all its records. After damage or a lost disk, it may also be offline or report missing records.
    async fn verify(&self, cluster: &SimCluster) -> Result<()> {
        for topic in &self.0 {
            let partition = topic.describe().await?;
            let mut nodes = partition.replicas.iter().map(|&id| cluster.node(id));
            if !nodes.any(|node| node.has_replaced_disk.get() || node.has_damaged_files.get()) {
                topic.check_records("R3").await;
                continue;
            }
            tokio::select! {
                () = topic.check_records("R4") => {}
                () = wait_for_reported_loss(topic) => {}
            }
        }
        Ok(())
    }
}

async fn wait_for_reported_loss(topic: &TrackedTopic) {
    loop {
        if let Ok(snapshot) = Box::pin(ClusterSnapshot::take(&topic.admin)).await {
            let mut missing = snapshot.data_loss.missing.iter();
            // An only replica whose end is unknown is elected, but waits for an operator.
            let mut offline = snapshot.data_loss.offline.values().flatten();
            let is_offline = offline.any(|partition| *partition == topic.partition())
                || topic.describe().await.is_ok_and(|it| it.leader < 0);
            if is_offline || missing.any(|range| range.partition == topic.partition()) {
                return;
            }
        }
        sleep(PRODUCE_INTERVAL).await;
    }
}
