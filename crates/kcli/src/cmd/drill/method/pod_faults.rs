//! The faults of `--method kubectl`. Kubernetes restarts a node by itself, so restoring mostly means waiting.

use std::collections::BTreeMap;

use tokio_util::sync::CancellationToken;

use super::{FaultMode, signal_of};
use crate::failure::Result;
use crate::machines::kubernetes::{ClusterPods, PodDescription};

/// Injects faults into pods. [`FaultMode::Stop`] deletes the pod, which avoids the kubelet's restart backoff.
#[derive(Debug, Default)]
pub(super) struct PodFaults {
    pods: ClusterPods,
    /// The state of each node's pod just before its fault.
    before_fault: BTreeMap<i32, PodDescription>,
}

impl PodFaults {
    /// Checks that the fault can be injected into each of these nodes.
    pub(super) async fn new(pods: ClusterPods, ids: &[i32], mode: FaultMode) -> Result<Self> {
        for id in ids {
            if mode == FaultMode::Stop {
                pods.of(*id)?.check_delete().await?;
            } else {
                pods.of(*id)?.signal("0").await?;
            }
        }
        Ok(Self {
            pods,
            before_fault: BTreeMap::new(),
        })
    }

    pub(super) fn plan(&self, id: i32, mode: FaultMode) -> String {
        let pod = self.pods.name(id);
        if mode == FaultMode::Stop {
            format!("kubectl deletes {pod}")
        } else {
            format!("kubectl exec runs kill -{} in {pod}", signal_of(mode).0)
        }
    }

    pub(super) async fn inject(&mut self, id: i32, mode: FaultMode) -> Result {
        let pod = self.pods.of(id)?;
        let before = if mode == FaultMode::Stop {
            pod.delete().await?
        } else {
            pod.signal(signal_of(mode).0).await?
        };
        self.before_fault.insert(id, before);
        Ok(())
    }

    pub(super) async fn restore(
        &mut self,
        id: i32,
        mode: FaultMode,
        interrupt: &CancellationToken,
    ) -> Result {
        let pod = self.pods.of(id)?;
        let Some(before) = self.before_fault.remove(&id) else {
            return Ok(());
        };
        // A failed liveness probe may have ended a paused container.
        if mode == FaultMode::Pause && pod.describe().await?.is_running() {
            return pod.signal("CONT").await.map(drop);
        }
        let restart = pod.wait_for_restart(&before, pod.restart_timeout());
        interrupt
            .run_until_cancelled(restart)
            .await
            .unwrap_or(Ok(()))
    }
}
