//! The two clusters of a run with their mirror, and the faults that disturb them and the operator's commands.

use std::time::Duration;

use anyhow::Result;
use mirror::settings::FlowConfig;
use rand::{random, random_bool};
use tokio::time::timeout;
use tracing::info;

use super::plan::ClusterPlan;
use super::processes::MirrorProcesses;
use crate::bucket::SimulatedBucket;
use crate::cluster::RECOVERY_SECONDS_MAX;
use crate::mirrored_clusters::{MirroredCluster, flows};
use crate::search::choose;
use crate::search::faults::RandomFaultInjector;
use crate::search::schedule::FaultSchedule;
use crate::search::supervisor::NodeSupervisor;
use crate::violation::within;

/// The arrays have cluster A and its outgoing flow first. An index into them is called a side.
pub(super) struct MirrorTestbed<'a> {
    pub(super) clusters: &'a [MirroredCluster; 2],
    pub(super) supervisors: &'a [NodeSupervisor<'a>; 2],
    pub(super) flows: &'a [FlowConfig; 2],
    pub(super) mirrors: MirrorProcesses<'a>,
    schedule: &'a FaultSchedule,
    injectors: [RandomFaultInjector<'a>; 2],
}

impl MirrorTestbed<'_> {
    /// Starts the clusters, but no mirror, and restarts their nodes until `work` is done.
    pub(super) async fn run(
        plans: &[ClusterPlan; 2],
        mirror_settings: &str,
        schedule: &FaultSchedule,
        work: impl AsyncFnOnce(&MirrorTestbed<'_>) -> Result<()>,
    ) -> Result<()> {
        let [a, b] = plans;
        let _bucket = (a.is_tiered || b.is_tiered).then(SimulatedBucket::start);
        let clusters =
            MirroredCluster::start_pair((a.layout, &a.settings()), (b.layout, &b.settings()))
                .await?;
        let flows = flows(clusters.each_ref(), mirror_settings)?;
        let supervisors = clusters
            .each_ref()
            .map(|side| NodeSupervisor::new(&side.cluster));
        let testbed = MirrorTestbed {
            injectors: [0, 1].map(|side| {
                let (cluster, faults) = (&clusters[side].cluster, &plans[side].faults);
                RandomFaultInjector::new(cluster, &supervisors[side], faults, false)
            }),
            mirrors: MirrorProcesses::new(&flows, &clusters),
            clusters: &clusters,
            supervisors: &supervisors,
            flows: &flows,
            schedule,
        };
        tokio::select! {
            outcome = Box::pin(work(&testbed)) => outcome,
            never = supervisors[0].run() => match never {},
            never = supervisors[1].run() => match never {},
        }
    }

    /// Disturbs both clusters and the mirrors. All faults have ended when it returns.
    pub(super) async fn inject_faults(&self, period: Duration) {
        info!("faults begin");
        tokio::join!(
            Box::pin(self.injectors[0].inject_overlapping(self.schedule, period)),
            Box::pin(self.injectors[1].inject_overlapping(self.schedule, period)),
            Box::pin(self.mirrors.disturb(period)),
        );
        info!("faults end");
    }

    pub(super) async fn wait_for_recovery(&self) {
        for side in self.clusters {
            side.cluster.wait_for_recovery().await;
        }
    }

    /// Runs a command until it succeeds. Sometimes faults accompany it, and sometimes its first run is interrupted.
    pub(super) async fn repeat_command<T>(
        &self,
        name: &str,
        command: impl AsyncFn() -> Result<T>,
    ) -> T {
        info!("the {name} begins");
        let faults = async {
            if random_bool(0.3) {
                Box::pin(self.inject_faults(Duration::from_secs(3))).await;
            }
        };
        let repeating = async {
            if random() {
                interrupt(command()).await;
            }
            within(&name.replace(' ', "-"), RECOVERY_SECONDS_MAX, async || {
                let outcome = Box::pin(command()).await;
                outcome.inspect_err(|error| info!("the {name} has failed: {error:#}"))
            })
            .await
        };
        let ((), outcome) = tokio::join!(faults, Box::pin(repeating));
        info!("the {name} is complete");
        outcome
    }
}

/// Abandons a command at a random moment, as if its process were killed.
pub(super) async fn interrupt<T>(command: impl Future<Output = T>) {
    let limit = Duration::from_millis(choose(&[30, 200, 4000])).mul_f32(random());
    let is_interrupted = timeout(limit, Box::pin(command)).await.is_err();
    info!(is_interrupted, "the command has run for at most {limit:?}");
}
