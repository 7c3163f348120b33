//! A deterministic simulation of a flow between two clusters.
//!
//! The product's own tasks run on paused time: they create the copy, start, compare, copy, write the journal and the
//! checkpoints, fail over and verify. Only the Kafka client below them is replaced (see `cluster_client`), by in-memory
//! clusters that reject what a broker rejects. A seed chooses the kinds of faults of a run, and when each one strikes.
//!
//! ```text
//! scenario ─▶ process ─▶ the mirror ─▶ records_client, admin_client ─▶ cluster ─▶ log
//!     └─────▶ invariants ──────────────────────────────────────────────────────────┘
//! ```
//!
//! `SEED=1 RUNS=100000 cargo test -p mirror simulation` runs more seeds than CI does. A failure prints the events of its
//! run, and its seed repeats it.

mod admin_client;
mod cluster;
mod events;
mod failovers;
mod invariants;
mod log;
mod process;
mod records_client;
mod regressions;
mod scenario;
mod share_groups;
mod tests;

pub(crate) use admin_client::SimulatedAdmin;
pub(crate) use records_client::{
    SimulatedAppender, SimulatedClient, SimulatedFetch, SimulatedProducer, SimulatedSlice,
};

use crate::AliasedCluster;
use crate::settings::FlowConfig;
use cluster::SimulatedCluster;
use scenario::MirrorScenario;

/// Connects to a new cluster without faults, whose ID is `host`.
pub(crate) async fn side_of_new_cluster(host: &str) -> AliasedCluster {
    SimulatedCluster::register(host, 0, &std::sync::Arc::default());
    let config = client::Config::new(vec![client::Address::new(host, 1)]);
    let connected = SimulatedClient::connect(config).await;
    AliasedCluster::new(host, connected.expect("the cluster is up"))
}

/// Runs seeds. It keeps the parsed settings, whose patterns take longer to compile than a run takes.
#[derive(Debug)]
struct MirrorSimulation {
    /// Without and with `sync.group.offsets.enabled`.
    flows: [[FlowConfig; 2]; 2],
}

/// The result of one seed.
#[derive(Debug, PartialEq, Eq)]
struct SimulationReport {
    /// The events of the run, and the mirror's warnings.
    trace: Vec<String>,
    /// The invariant that was violated, and how.
    violation: Option<String>,
}

impl Default for MirrorSimulation {
    fn default() -> Self {
        Self {
            flows: [false, true].map(process::flows),
        }
    }
}

impl MirrorSimulation {
    /// Runs one seed to its end, or to the first violation.
    fn run(&self, seed: u64) -> SimulationReport {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime = builder.enable_time().start_paused(true).build();
        runtime
            .expect("a runtime without IO starts")
            .block_on(async {
                let mut scenario = MirrorScenario::new(seed, &self.flows);
                let violation = Box::pin(scenario.run()).await.err();
                SimulationReport {
                    trace: scenario.into_trace(),
                    violation,
                }
            })
    }
}
