//! Idempotent producers and readers of a topic with three replicas, which is durable in half of the runs.

use std::time::Duration;

use anyhow::Result;
use testlab::load::{LoadSpec, RunningLoad};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{SearchWorkload, TolerableFault};
use crate::cluster::SimCluster;
use crate::load::{CheckedLoad, light_load};
use crate::topic::create_topic;

pub(crate) const TOPIC: &str = "records";
pub(crate) const PARTITION_COUNT: i32 = 3;
const REREAD_INTERVAL: Duration = Duration::from_secs(10);
const REREAD_DURATION: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct RecordsWorkload(CheckedLoad);

impl SearchWorkload for RecordsWorkload {
    async fn set_up(cluster: &SimCluster) -> Result<Self> {
        let durability = if rand::random() {
            "flush.messages=1"
        } else {
            ""
        };
        let configs = format!("segment.ms=4000 {durability}");
        create_topic(&cluster.admin().await?, TOPIC, PARTITION_COUNT, &configs).await?;
        Ok(Self(CheckedLoad::start(
            cluster,
            light_load(TOPIC, PARTITION_COUNT),
        )))
    }

    /// Further readers start from offset 0 now and then, and so meet damaged segments.
    async fn run(&self, cluster: &SimCluster, stop: &CancellationToken) -> Result<()> {
        while stop
            .run_until_cancelled(sleep(REREAD_INTERVAL))
            .await
            .is_some()
        {
            let spec = LoadSpec {
                producer_count: 0,
                ..self.0.spec.clone()
            };
            let _reader = RunningLoad::start(spec, &cluster.bootstrap(), &self.0.recorder);
            sleep(REREAD_DURATION).await;
        }
        self.0.stop().await
    }

    fn progress(&self, _fault: TolerableFault) -> Vec<(String, u64)> {
        let writes = |partition| {
            (
                format!("producing to {partition}"),
                self.0.recorder.last_acked_ns(&partition).unwrap_or(0),
            )
        };
        self.0.spec.tps().into_iter().map(writes).collect()
    }

    async fn verify(&self, cluster: &SimCluster) -> Result<()> {
        self.0.finish(cluster).await
    }
}
