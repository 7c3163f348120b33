//! Delays a stop until the active controller permits it (`raudal.safe.shutdown.timeout.ms`).

use std::time::Duration;

use rpc::{ControllerClient, ShutdownRequest, ShutdownVerdict};
use tokio::time::{Instant, sleep, timeout_at};
use tracing::{info, warn};

use crate::supervisor::SystemdSupervisor;

const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// The reason changes with each partition that catches up, so it is logged only this often.
const LOG_INTERVAL: Duration = Duration::from_secs(10);
/// This is far longer than an election. After it, the quorum has stopped, or this node is cut off and fenced.
const NO_CONTROLLER_MAX: Duration = Duration::from_secs(15);
/// When all brokers stop, controllers stay this long, so that every node gets its permit and its controlled shutdown.
pub(super) const QUORUM_LINGER: Duration = RETRY_PAUSE.saturating_mul(10);

/// Returns the permit, or `None` after a warning if the node has to stop without one.
///
/// # Cancel safety
/// The node must stop in any case, because the controller counts it as stopping from the first request on.
pub(super) async fn wait_for_permit(
    controllers: &ControllerClient,
    request: ShutdownRequest,
    deadline: Instant,
    supervisor: &SystemdSupervisor,
) -> Option<ShutdownVerdict> {
    let mut reason = "the active controller has not responded".to_owned();
    let mut next_log = Instant::now();
    let requesting = async {
        loop {
            supervisor.status(format!("waiting until it is safe to stop: {reason}"));
            match controllers
                .permit_shutdown(request, NO_CONTROLLER_MAX)
                .await
            {
                Ok(ShutdownVerdict::Denied(denial)) => reason = denial,
                outcome => return outcome,
            }
            if next_log <= Instant::now() {
                info!(reason, "waiting until it is safe to stop");
                next_log = Instant::now() + LOG_INTERVAL;
            }
            sleep(RETRY_PAUSE).await;
        }
    };
    let reason = match timeout_at(deadline, requesting).await {
        Ok(Ok(verdict)) => {
            let all_brokers_stopping = verdict == ShutdownVerdict::ClusterStopping;
            info!(all_brokers_stopping, "the controller permits the shutdown");
            return Some(verdict);
        }
        Ok(Err(error)) => error.to_string(),
        Err(_elapsed) => format!("raudal.safe.shutdown.timeout.ms has passed, and {reason}"),
    };
    warn!(reason, "stopping without a shutdown permit");
    None
}
