//! Idempotent producers and readers of a topic with two or three replicas, which follows the brokers' opt-out of durability in half of the runs.

use std::time::Duration;

use anyhow::Result;
use rand::seq::IndexedRandom as _;
use testlab::load::{LoadSpec, RunningLoad};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{SearchWorkload, TolerableFault};
use crate::cluster::SimCluster;
use crate::load::{CheckedLoad, light_load};
use crate::topic::create_replicated_topic;

const TOPIC: &str = "records";
const PARTITION_COUNT: i32 = 3;
const REREAD_INTERVAL: Duration = Duration::from_secs(10);
const REREAD_DURATION: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct RecordsWorkload {
    load: CheckedLoad,
    replication_factor: i16,
}

impl SearchWorkload for RecordsWorkload {
    async fn set_up(cluster: &SimCluster) -> Result<Self> {
        let durability = if rand::random() {
            "flush.messages=1"
        } else {
            ""
        };
        let configs = format!("segment.ms=4000 min.insync.replicas=2 {durability}");
        let replication_factor = *[2, 3, 3].choose(&mut rand::rng()).expect("not empty");
        let (admin, factor) = (cluster.admin().await?, Some(replication_factor));
        create_replicated_topic(&admin, TOPIC, PARTITION_COUNT, factor, &configs).await?;
        Ok(Self {
            load: CheckedLoad::start(cluster, light_load(TOPIC, PARTITION_COUNT)),
            replication_factor,
        })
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
                ..self.load.spec.clone()
            };
            let _reader = RunningLoad::start(spec, &cluster.bootstrap(), &self.load.recorder);
            sleep(REREAD_DURATION).await;
        }
        self.load.stop().await
    }

    fn progress(&self, fault: TolerableFault) -> Vec<(String, u64)> {
        // Each write then needs both replicas.
        if self.replication_factor == 2 && fault == TolerableFault::SickBroker {
            return Vec::new();
        }
        let writes = |partition| {
            (
                format!("producing to {partition}"),
                self.load.recorder.last_acked_ns(&partition).unwrap_or(0),
            )
        };
        self.load.spec.tps().into_iter().map(writes).collect()
    }

    async fn verify(&self, cluster: &SimCluster) -> Result<()> {
        self.load.finish(cluster).await
    }
}
