//! The mirror's processes in a simulation, and the flows that they run.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use config::Properties;
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::flow::FlowTasks;
use crate::flow_state::FlowState;
use crate::journal::{self, HistoryRetention};
use crate::settings::{FlowConfig, MirrorSettings};
use crate::{ClusterPair, FlowNoticeListener, Result};

const SETTINGS: [(&str, &str); 9] = [
    ("clusters", "A, B"),
    ("A.bootstrap.servers", "a:1"),
    ("B.bootstrap.servers", "b:1"),
    ("A->B.enabled", "true"),
    ("default.api.timeout.ms", "5000"),
    ("sync.topic.acls.enabled", "false"),
    ("refresh.topics.interval.seconds", "2"),
    ("emit.checkpoints.interval.seconds", "1"),
    ("sync.group.offsets.interval.seconds", "1"),
];

/// The flow from A to B, and the one from B to A, which is not enabled.
pub(super) fn flows(syncs_group_offsets: bool) -> [FlowConfig; 2] {
    let mut properties = Properties::new();
    let syncs = syncs_group_offsets.to_string();
    for (key, value) in SETTINGS
        .into_iter()
        .chain([("sync.group.offsets.enabled", &*syncs)])
    {
        properties.set(format!("raudal.mirror.{key}"), value);
    }
    let settings = MirrorSettings::of_node(&properties, &EmptyMachine).expect("the keys are valid");
    let flows = settings.expect("there are keys of a mirror").flows;
    flows.try_into().expect("two clusters have two flows")
}

/// A machine without files and environment variables.
struct EmptyMachine;

impl config::providers::ProviderEnvironment for EmptyMachine {
    fn variable(&self, _name: &str) -> Option<String> {
        None
    }

    fn file(&self, _path: &Path) -> Result<Vec<u8>, String> {
        Err("the simulation has no files".to_owned())
    }

    fn real_path(&self, _path: &Path) -> Option<PathBuf> {
        None
    }
}

/// A process that runs a flow. It joins no group, so two of them work at once, as they do while one is cut off from the
/// coordinator. Dropping it kills it.
#[derive(Debug)]
pub(super) struct MirrorProcess {
    task: JoinHandle<()>,
    stop: CancellationToken,
}

impl MirrorProcess {
    pub(super) fn start(flow: &FlowConfig, listener: FlowNoticeListener) -> Self {
        let (flow, stop) = (flow.clone(), CancellationToken::new());
        let stopped = stop.clone();
        let task = tokio::spawn(async move {
            while !stopped.is_cancelled() {
                match Box::pin(start_work(&flow, &listener)).await {
                    Ok(mut work) => {
                        stopped.run_until_cancelled(work.failed()).await;
                        work.stop().await;
                    }
                    Err(_error) => sleep(Duration::from_millis(200)).await,
                }
            }
        });
        Self { task, stop }
    }

    /// Stops the process as Ctrl-C does.
    pub(super) async fn stop(mut self) {
        self.stop.cancel();
        (&mut self.task).await.expect("the mirror does not panic");
    }
}

impl Drop for MirrorProcess {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn start_work(flow: &FlowConfig, listener: &FlowNoticeListener) -> Result<FlowTasks> {
    let pair = ClusterPair::connect(flow).await?;
    let positions = &flow.rules.own_topics.positions;
    journal::ensure(&pair.target, positions, None, HistoryRetention::Short).await?;
    FlowTasks::start(&pair, &Arc::new(FlowState::new(Arc::clone(listener)))).await
}
