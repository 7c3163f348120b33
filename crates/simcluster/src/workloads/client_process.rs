//! Clients in processes of their own, which are killed, paused and replaced.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Result, ensure};
use simos::{SimulatedHost, SimulatedProcess};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::info;

use crate::node::block_on;
use crate::violation::{report, within};

/// The search resets the connections of this host and drops responses to it, but does not delay its requests.
pub(crate) const APPLICATION_HOST: SimulatedHost = SimulatedHost(0);

/// Sessions so short that some of the pauses outlast them.
pub(super) const SHORT_SESSIONS: &str = "
    group.min.session.timeout.ms=3000
    group.consumer.session.timeout.ms=6000 group.consumer.min.session.timeout.ms=6000
    group.consumer.heartbeat.interval.ms=1000 group.consumer.min.heartbeat.interval.ms=1000";

/// Dropping it kills the process.
#[derive(Debug)]
pub(crate) struct ClientProcess {
    pub(crate) process: SimulatedProcess,
    stop: CancellationToken,
}

impl ClientProcess {
    /// `main` must run until its token is cancelled. It may fail after that, because leaving a group needs its coordinator.
    pub(crate) fn spawn(
        host: SimulatedHost,
        main: impl AsyncFnOnce(&CancellationToken) -> Result<()> + Send + 'static,
    ) -> Self {
        let stop = CancellationToken::new();
        let stopped = stop.clone();
        let process = host.spawn(move || {
            let outcome = block_on(main(&stopped));
            if !stopped.is_cancelled() {
                report("client", format_args!("a client exited with {outcome:?}"));
            }
        });
        Self { process, stop }
    }

    /// Waits for a clean exit. The cluster must be healthy.
    pub(crate) async fn stop(&self) {
        self.stop.cancel();
        within("client", 60, async || {
            ensure!(!self.process.is_alive(), "{:?} does not exit", self.process);
            Ok(())
        })
        .await;
    }
}

impl Drop for ClientProcess {
    fn drop(&mut self) {
        self.process.kill();
    }
}

/// Runs one process after another until `stop`, and kills the last one.
pub(super) async fn churn(stop: &CancellationToken, mut start: impl FnMut() -> ClientProcess) {
    stop.run_until_cancelled(async {
        let mut current = start();
        loop {
            sleep_ms(2000..10_000).await;
            let process = current.process;
            match rand::random_range(0..4) {
                0 => {
                    info!("killing client {process:?}");
                    current = start();
                }
                1 => {
                    info!("stopping client {process:?}");
                    current.stop.cancel();
                    sleep_ms(1000..3000).await;
                    current = start();
                }
                _ => {
                    info!("pausing client {process:?}");
                    process.pause();
                    // A zombie resumes beside its successor, and does not know that it was fenced.
                    let _zombie =
                        rand::random::<bool>().then(|| std::mem::replace(&mut current, start()));
                    sleep_ms(200..9000).await;
                    process.resume();
                    sleep_ms(500..2000).await;
                }
            }
        }
    })
    .await;
}

pub(crate) async fn sleep_ms(range: Range<u64>) {
    sleep(Duration::from_millis(rand::random_range(range))).await;
}
