//! One run of the random search with a mirror that preserves offsets.
//!
//! ```text
//! faults ─▶ catch-up ─▶ incident, catch-up ─▶ faults ─▶ promotion ─▶ the source and paused mirrors return ─▶ checks
//!    ▲                     (in some runs)                                                                      │
//!    └───────────────────────── reversal, with the clusters' roles swapped (in some runs) ◀────────────────────┘
//! ```

mod applications;
mod checks;
mod history;
mod incidents;
mod plan;
mod processes;
mod promotion;

use std::cell::{Cell, RefCell};
use std::time::Duration;

use anyhow::Result;
use client::admin::ResourceKind;
use mirror::settings::FlowConfig;
use tokio::time::sleep;
use tracing::info;

use super::faults::RandomFaultInjector;
use super::schedule::FaultSchedule;
use super::supervisor::NodeSupervisor;
use crate::bucket::SimulatedBucket;
use crate::mirrored_clusters::{MirroredCluster, flows};
use crate::share_group::{EARLIEST, configure_group};
use crate::topic::{create_topic, set_configs};
use crate::violation::within;
use history::RecordHistory;
use plan::{MirrorSearchPlan, TIERED, TopicPlan};
use processes::MirrorProcesses;

pub(super) async fn run(schedule: &FaultSchedule) -> Result<()> {
    let plan = MirrorSearchPlan::draw();
    println!("{plan:?}");
    let [a, b] = &plan.clusters;
    let _bucket = (a.is_tiered || b.is_tiered).then(SimulatedBucket::start);
    let clusters =
        MirroredCluster::start_pair((a.layout, &a.settings()), (b.layout, &b.settings())).await?;
    let flows = flows(clusters.each_ref(), &plan.mirror_settings())?;
    let supervisors = clusters
        .each_ref()
        .map(|side| NodeSupervisor::new(&side.cluster));
    let search = MirrorSearch {
        plan: &plan,
        schedule,
        injectors: [0, 1].map(|side| {
            let (cluster, faults) = (&clusters[side].cluster, &plan.clusters[side].faults);
            RandomFaultInjector::new(cluster, &supervisors[side], faults, false)
        }),
        mirrors: MirrorProcesses::new(&flows, &clusters),
        clusters: &clusters,
        supervisors: &supervisors,
        flows: &flows,
        active: Cell::new(0),
        history: RefCell::default(),
    };
    tokio::select! {
        outcome = Box::pin(search.run()) => outcome,
        never = supervisors[0].run() => match never {},
        never = supervisors[1].run() => match never {},
    }
}

/// The arrays have cluster A and its outgoing flow first. An index into them is called a side.
struct MirrorSearch<'a> {
    plan: &'a MirrorSearchPlan,
    schedule: &'a FaultSchedule,
    clusters: &'a [MirroredCluster; 2],
    supervisors: &'a [NodeSupervisor<'a>; 2],
    injectors: [RandomFaultInjector<'a>; 2],
    flows: &'a [FlowConfig; 2],
    mirrors: MirrorProcesses<'a>,
    /// The side that applications use. The other one is the standby.
    active: Cell<usize>,
    history: RefCell<RecordHistory>,
}

impl MirrorSearch<'_> {
    async fn run(&self) -> Result<()> {
        for side in self.clusters {
            configure_group(&side.admin, &[EARLIEST]).await?;
        }
        for topic in &self.plan.topics {
            self.create_topic(topic).await?;
        }
        if rand::random() {
            // The mirror then finds logs that are already trimmed or compacted.
            self.with_applications(sleep(Duration::from_secs(3))).await;
        }
        self.mirrors.start();
        for is_failback in [false, true] {
            Box::pin(self.mirror_under_faults(6)).await;
            Box::pin(self.catch_up()).await;
            for topic in &self.plan.topics {
                self.enable_tiering(self.standby(), topic).await;
            }
            Box::pin(self.cause_incident()).await?;
            Box::pin(self.mirror_under_faults(4)).await;
            let is_forced = Box::pin(self.promote()).await;
            if is_failback || !self.plan.has_failback {
                break;
            }
            Box::pin(self.reverse(is_forced)).await;
        }
        Ok(())
    }

    fn standby(&self) -> usize {
        1 - self.active.get()
    }

    async fn create_topic(&self, topic: &TopicPlan) -> Result<()> {
        let admin = &self.clusters[self.active.get()].admin;
        create_topic(admin, topic.name, topic.partition_count, topic.configs()).await?;
        self.enable_tiering(self.active.get(), topic).await;
        Ok(())
    }

    async fn enable_tiering(&self, side: usize, topic: &TopicPlan) {
        if topic.is_tiered && self.plan.clusters[side].is_tiered {
            let admin = &self.clusters[side].admin;
            within("tiering", 60, async || {
                set_configs(admin, ResourceKind::Topic, topic.name, TIERED).await
            })
            .await;
        }
    }

    async fn mirror_under_faults(&self, seconds: u64) {
        let faults = self.inject_faults(Duration::from_secs(seconds));
        self.with_applications(self.with_checks(self.standby(), faults))
            .await;
    }

    /// Disturbs both clusters and the mirrors. All faults have ended when it returns.
    async fn inject_faults(&self, period: Duration) {
        info!("faults begin");
        tokio::join!(
            Box::pin(self.injectors[0].inject_overlapping(self.schedule, period)),
            Box::pin(self.injectors[1].inject_overlapping(self.schedule, period)),
            Box::pin(self.mirrors.disturb(period)),
        );
        info!("faults end");
    }
}
