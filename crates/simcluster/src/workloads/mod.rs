//! The applications that run during a random search, and check the guarantees from the clients' side.
//!
//! The cluster has three to nine brokers, and a default replication factor of 3. Its faults stay within `docs/promises.md`,
//! so a topic with three replicas never loses an acknowledged record. Any request can fail or time out, though.

mod balancer;
pub(crate) mod balancer_watcher;
mod bucket_replication;
pub(crate) mod client_process;
mod compaction;
mod groups;
mod moves;
mod records;
mod recreation;
mod shares;
mod tiering;
mod transactions;
pub(crate) mod unreplicated;

use anyhow::Result;
use futures_util::future::LocalBoxFuture;
use tokio_util::sync::CancellationToken;

use crate::cluster::SimCluster;

/// Each seed draws some of these.
pub(crate) const ALL: &[WorkloadKind] = &[
    WorkloadKind::of::<tiering::TieringWorkload>("tiering"),
    WorkloadKind::of::<records::RecordsWorkload>("records"),
    WorkloadKind::of::<unreplicated::UnreplicatedWorkload>("unreplicated"),
    WorkloadKind::of::<recreation::RecreationWorkload>("recreation"),
    WorkloadKind::of::<transactions::TransactionsWorkload>("transactions"),
    WorkloadKind::of::<groups::GroupsWorkload>("groups"),
    WorkloadKind::of::<compaction::CompactionWorkload>("compaction"),
    WorkloadKind::of::<shares::SharesWorkload>("shares"),
    WorkloadKind::of::<moves::MovesWorkload>("moves"),
    WorkloadKind::of::<balancer::BalancerWorkload>("balancer"),
    WorkloadKind::of::<bucket_replication::BucketReplicationWorkload>("bucket-replication"),
];

/// An error that a method returns fails the run. All workloads share one thread, so `Cell` and `RefCell` suffice.
pub(crate) trait SearchWorkload: Sized + 'static {
    /// The `key=value` pairs that all nodes need. It is called once, inside the simulation and before the nodes start.
    fn server_settings() -> String {
        String::new()
    }

    /// Creates topics and clients while the cluster is healthy.
    async fn set_up(cluster: &SimCluster) -> Result<Self>;

    /// Works while faults happen. `stop` is cancelled when all faults have ended.
    async fn run(&self, cluster: &SimCluster, stop: &CancellationToken) -> Result<()>;

    /// Names the activities of [`run`](Self::run) that must continue during this fault, each with a number that grows with
    /// its successes. It must grow at least every 10 seconds while the fault lasts, and again after any faults have ended.
    fn progress(&self, _fault: TolerableFault) -> Vec<(String, u64)> {
        Vec::new()
    }

    /// Waits for background work that would disturb the final checks. It is called after all workloads have run, because
    /// `run` may inject faults.
    async fn settle(&self) -> Result<()> {
        Ok(())
    }

    /// Makes the final checks, after `settle` has returned and all nodes are up.
    async fn verify(&self, cluster: &SimCluster) -> Result<()>;
}

/// The only fault of a cluster that was healthy before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TolerableFault {
    /// One broker has broken links, hanging syncs or a full disk (R12).
    SickBroker,
    /// All brokers are up, but have no active controller (M6).
    NoQuorum,
}

type Pending<'a, T> = LocalBoxFuture<'a, Result<T>>;

#[derive(Debug)]
pub(crate) struct WorkloadKind {
    pub(crate) name: &'static str,
    pub(crate) server_settings: fn() -> String,
    pub(crate) set_up: fn(&SimCluster) -> Pending<'_, Box<dyn AnyWorkload>>,
}

impl WorkloadKind {
    const fn of<W: SearchWorkload>(name: &'static str) -> Self {
        Self {
            name,
            server_settings: W::server_settings,
            set_up: |cluster| {
                Box::pin(async { Ok(Box::new(W::set_up(cluster).await?) as Box<dyn AnyWorkload>) })
            },
        }
    }
}

/// [`SearchWorkload`] as a trait object.
pub(crate) trait AnyWorkload {
    fn run<'a>(&'a self, cluster: &'a SimCluster, stop: &'a CancellationToken) -> Pending<'a, ()>;
    fn progress(&self, fault: TolerableFault) -> Vec<(String, u64)>;
    fn settle(&self) -> Pending<'_, ()>;
    fn verify<'a>(&'a self, cluster: &'a SimCluster) -> Pending<'a, ()>;
}

impl<W: SearchWorkload> AnyWorkload for W {
    fn run<'a>(&'a self, cluster: &'a SimCluster, stop: &'a CancellationToken) -> Pending<'a, ()> {
        Box::pin(SearchWorkload::run(self, cluster, stop))
    }

    fn progress(&self, fault: TolerableFault) -> Vec<(String, u64)> {
        SearchWorkload::progress(self, fault)
    }

    fn settle(&self) -> Pending<'_, ()> {
        Box::pin(SearchWorkload::settle(self))
    }

    fn verify<'a>(&'a self, cluster: &'a SimCluster) -> Pending<'a, ()> {
        Box::pin(SearchWorkload::verify(self, cluster))
    }
}
