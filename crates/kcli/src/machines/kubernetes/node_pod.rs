//! Signals, deletes and watches the verified pod of a node.

use std::fmt;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::kubectl::{CALL_TIMEOUT, KubectlScope};
use super::objects::PodDescription;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::machines::command::output;

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Longer than the kubelet's longest restart backoff, which is five minutes.
const RESTART_TIMEOUT: Duration = Duration::from_secs(360);
/// The exit status of a command whose container has ended: 128 + SIGKILL.
const KILLED_WITH_CONTAINER: i32 = 137;

/// Sends the signal that is its parameter to the server. The kernel drops SIGKILL and SIGSTOP that are sent to PID 1
/// from inside its container.
const SIGNAL_SCRIPT: &str = r#"signal=$1; set -- $(pidof raudal)
[ $# = 1 ] || { echo "the container has $# raudal processes instead of one" >&2; exit 1; }
[ "$1" != 1 ] || { echo "raudal is PID 1; start it through tini, as the image's entrypoint does" >&2; exit 1; }
kill "-$signal" "$1""#;

/// The pod of a node. It stands for each pod of this name that the same `StatefulSet` creates.
#[derive(Debug)]
pub(crate) struct NodePod {
    pub(super) scope: KubectlScope,
    pub(super) verified: PodDescription,
}

impl fmt::Display for NodePod {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "pod {}/{}",
            self.verified.metadata.namespace,
            self.name()
        )
    }
}

impl NodePod {
    pub(super) fn name(&self) -> &str {
        &self.verified.metadata.name
    }

    pub(super) fn object(&self) -> String {
        format!("pod/{}", self.name())
    }

    /// The pod's current state. Each action begins with this call.
    ///
    /// # Errors
    /// The pod does not exist, or the name now means an unrelated pod, for example after `kubectl config use-context`.
    pub(crate) async fn describe(&self) -> Result<PodDescription> {
        match self
            .scope
            .get::<PodDescription>(&["pod", self.name()])
            .await?
        {
            Some(pod) if pod.stateful_set() == self.verified.stateful_set() => Ok(pod),
            Some(_) => Err(CommandFailure::failed(format!(
                "{self} no longer belongs to the StatefulSet that was verified"
            ))),
            None => Err(CommandFailure::failed(format!("{self} does not exist"))),
        }
    }

    /// Sends a signal such as `KILL` to the server, and returns the pod's state before it. Signal `0` only checks.
    pub(crate) async fn signal(&self, signal: &str) -> Result<PodDescription> {
        let pod = self.describe().await?;
        let command = self
            .scope
            .command(&pod.exec_arguments(SIGNAL_SCRIPT, &[signal]));
        let result = output(&command, CALL_TIMEOUT).await?;
        let has_ended = matches!(signal, "KILL" | "TERM")
            && result.status.code() == Some(KILLED_WITH_CONTAINER);
        if result.status.success() || has_ended {
            return Ok(pod);
        }
        let reason = String::from_utf8_lossy(&result.stderr);
        Err(CommandFailure::failed(format!(
            "cannot signal the server in {self}: {}",
            reason.trim()
        )))
    }

    /// Checks that the pod may be deleted.
    pub(crate) async fn check_delete(&self) -> Result {
        self.scope.check_delete(&[self.object()]).await
    }

    /// Starts the pod's graceful deletion, and returns its state before that.
    pub(crate) async fn delete(&self) -> Result<PodDescription> {
        let pod = self.describe().await?;
        self.scope.delete(&[self.object()]).await?;
        Ok(pod)
    }

    /// How long the server may take to stop, and Kubernetes to restart it.
    pub(crate) fn restart_timeout(&self) -> Duration {
        self.verified.grace_period() + RESTART_TIMEOUT
    }

    /// Waits until the server runs in a newer container than it did in `earlier`.
    pub(crate) async fn wait_for_restart(
        &self,
        earlier: &PodDescription,
        timeout: Duration,
    ) -> Result {
        let start = Instant::now();
        loop {
            match self.describe().await {
                Ok(pod) if pod.has_restarted_since(earlier) => return Ok(()),
                last if start.elapsed() >= timeout => {
                    let failure = self.timed_out("has not restarted", timeout);
                    return Err(failure.hint_if(last.err().map(|error| error.message)));
                }
                _ => sleep(POLL_INTERVAL).await,
            }
        }
    }

    pub(super) fn timed_out(&self, state: &str, timeout: Duration) -> CommandFailure {
        let describe = self
            .scope
            .command(&["describe", "pod", self.name()])
            .join(" ");
        CommandFailure::new(
            ExitReason::Unhealthy,
            format!("{self} {state} after {} s", timeout.as_secs()),
        )
        .hint(format!("see `{describe}`"))
    }

    /// The last lines of the server's log.
    pub(crate) async fn last_lines(&self) -> Result<String> {
        self.scope
            .run(&[
                "logs",
                self.name(),
                "--container",
                self.verified.container_name(),
                "--tail=5",
            ])
            .await
    }
}
