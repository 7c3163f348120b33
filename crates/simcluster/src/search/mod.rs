//! One run of the random search.
//!
//! ```text
//! set-up ─▶ one tolerable fault, with progress ─▶ overlapping faults ─▶ recovery ─▶ final checks
//!           └──────────────── in either order ──────────────────────┘
//! ```

mod damage;
mod faults;
mod file_damage;
mod integrity;
mod mirroring;
mod plan;
mod schedule;
mod supervisor;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures_util::future::try_join_all;
use rand::seq::IndexedRandom as _;
use rand::{Rng, RngExt as _};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::info;

use crate::cluster::{RECOVERY_SECONDS_MAX, SimCluster};
use crate::violation::{check, report, within};
use crate::workloads::{AnyWorkload, TolerableFault};
use faults::{FaultKind, RandomFaultInjector};
pub(crate) use plan::SearchArgs;
use plan::SearchPlan;
use schedule::{FaultSchedule, FaultSequence};
use supervisor::NodeSupervisor;

const OUTAGE_MAX: Duration = Duration::from_secs(10);
/// Long enough for an outage that begins only when the brokers' leases expire.
const TOLERABLE_FAULT_DURATION: Duration = Duration::from_secs(16);
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);
const STEP_TIMEOUT: Duration = Duration::from_secs(600);

pub(crate) async fn run(args: &SearchArgs) -> Result<()> {
    let schedule = FaultSchedule::new(&args.without);
    if args.mirror {
        Box::pin(mirroring::run(&schedule)).await?;
    } else if args.damage {
        Box::pin(integrity::run(&schedule, args.intact)).await?;
    } else {
        Box::pin(run_workloads(args, &schedule)).await?;
    }
    schedule.finish()
}

async fn run_workloads(args: &SearchArgs, schedule: &FaultSchedule) -> Result<()> {
    let plan = SearchPlan::draw(args);
    println!("{plan}");
    let cluster = SimCluster::new(&plan.brokers, &plan.controllers, 0, &plan.server_settings());
    if plan.has_racks {
        cluster.assign_racks();
    }
    cluster.start_all().await;
    for node in &cluster.nodes {
        node.disk().files.set_cold(rand::random_bool(0.2));
    }
    let mut workloads = Vec::new();
    for kind in &plan.workloads {
        workloads.push((
            kind.name,
            step(kind.name, "set up", (kind.set_up)(&cluster)).await?,
        ));
    }
    let supervisor = NodeSupervisor::new(&cluster);
    let search = SearchRun {
        cluster: &cluster,
        injector: RandomFaultInjector::new(&cluster, &supervisor, &plan.faults, plan.has_racks),
        plan: &plan,
        schedule,
        workloads,
    };
    tokio::select! {
        outcome = Box::pin(search.run()) => outcome,
        never = supervisor.run() => match never {},
    }
}

struct SearchRun<'a> {
    cluster: &'a SimCluster,
    plan: &'a SearchPlan,
    schedule: &'a FaultSchedule,
    injector: RandomFaultInjector<'a>,
    workloads: Vec<(&'static str, Box<dyn AnyWorkload>)>,
}

impl SearchRun<'_> {
    async fn run(&self) -> Result<()> {
        let stop = CancellationToken::new();
        let working = self
            .workloads
            .iter()
            .map(|(name, workload)| step(name, "run", workload.run(self.cluster, &stop)));
        let injecting = async {
            self.inject_faults().await;
            stop.cancel();
            Ok(())
        };
        tokio::try_join!(try_join_all(working), Box::pin(injecting))?;
        for (name, workload) in &self.workloads {
            step(name, "settle", workload.settle()).await?;
        }
        self.cluster.wait_for_recovery().await;
        info!("the final checks begin");
        let verifying = self
            .workloads
            .iter()
            .map(|(name, workload)| step(name, "verify", workload.verify(self.cluster)));
        try_join_all(verifying).await?;
        Box::pin(crate::consumer_fetches::check_logs(self.cluster)).await
    }

    async fn inject_faults(&self) {
        let mut sequence = self.schedule.sequence();
        let tolerable = self
            .plan
            .faults
            .iter()
            .filter_map(|&kind| Some((kind, kind.tolerable_as()?)));
        let mut tolerable = tolerable
            .collect::<Vec<_>>()
            .choose(&mut sequence.random)
            .copied();
        // The other order takes longer, because the cluster has to recover twice.
        if let Some((kind, fault)) = tolerable.take_if(|_| sequence.random.random_bool(0.8)) {
            self.demand_progress(&mut sequence, kind, fault).await;
        }
        self.wait_for_progress().await;
        self.injector
            .inject_overlapping(self.schedule, self.plan.overlap)
            .await;
        if let Some((kind, fault)) = tolerable {
            self.demand_progress(&mut sequence, kind, fault).await;
        }
        self.wait_for_progress().await;
    }

    async fn demand_progress(
        &self,
        sequence: &mut FaultSequence<'_>,
        kind: FaultKind,
        fault: TolerableFault,
    ) {
        self.cluster.wait_for_recovery().await;
        self.wait_for_progress().await;
        let guarantee = match fault {
            TolerableFault::SickBroker => "R12",
            TolerableFault::NoQuorum => "M6",
        };
        let broker = self
            .cluster
            .node(choose_with(&mut sequence.random, &self.cluster.broker_ids));
        let description = format!("{kind} of node {}, with progress by {guarantee}", broker.id);
        let Some(seed) = sequence.begin(description) else {
            return;
        };
        let watching = async {
            let mut latest = BTreeMap::new();
            loop {
                for (activity, count) in self.progress(fault) {
                    let since = *latest
                        .entry((activity.clone(), count))
                        .or_insert_with(simos::now);
                    check!(
                        guarantee,
                        simos::now() <= since + OUTAGE_MAX,
                        "{activity} has stalled for {OUTAGE_MAX:?} during {kind} of node {}",
                        broker.id
                    );
                }
                sleep(PROGRESS_INTERVAL).await;
            }
        };
        tokio::select! {
            () = self.injector.inject(kind, broker, TOLERABLE_FAULT_DURATION, seed) => {}
            () = watching => {}
        }
    }

    fn progress(&self, fault: TolerableFault) -> Vec<(String, u64)> {
        self.workloads
            .iter()
            .flat_map(|(_, workload)| workload.progress(fault))
            .collect()
    }

    /// Waits, while there is no fault, until every activity has succeeded once more.
    async fn wait_for_progress(&self) {
        let before = self.progress(TolerableFault::SickBroker);
        within("recovery", RECOVERY_SECONDS_MAX, async || {
            let mut stalled = self.progress(TolerableFault::SickBroker);
            stalled.retain(|activity| before.contains(activity));
            ensure!(
                stalled.is_empty(),
                "no progress without a fault: {stalled:?}"
            );
            Ok(())
        })
        .await;
    }
}

async fn step<T>(workload: &str, action: &str, work: impl Future<Output = Result<T>>) -> Result<T> {
    let failure = format!("the workload {workload} failed to {action}");
    let outcome = timeout(STEP_TIMEOUT, work).await;
    outcome
        .unwrap_or_else(|_elapsed| {
            report("no-hang", format_args!("{failure} within {STEP_TIMEOUT:?}"))
        })
        .context(failure)
}

pub(crate) fn choose<T: Copy>(options: &[T]) -> T {
    choose_with(&mut rand::rng(), options)
}

fn choose_with<T: Copy>(random: &mut impl Rng, options: &[T]) -> T {
    *options.choose(random).expect("at least one option")
}
