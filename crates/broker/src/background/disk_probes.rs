//! One thread for each log directory measures how long a small synced write takes.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use super::BackgroundDeps;
use crate::executor::threads::{StopSignal, ThreadGroup};

const INTERVAL: Duration = Duration::from_secs(1);

/// The threads end when this is dropped. They are never joined, because they may hang and have nothing to finish.
#[derive(Debug)]
pub(super) struct DiskProbeThreads(Arc<StopSignal>);

impl DiskProbeThreads {
    pub(super) fn start(deps: &Arc<BackgroundDeps>) -> io::Result<Self> {
        let probes = Self(Arc::default());
        let threads = ThreadGroup::new("disk-probe", deps.disk_latencies.len());
        for directory in 0..deps.disk_latencies.len() {
            let (deps, signal) = (Arc::downgrade(deps), Arc::clone(&probes.0));
            threads.start(move |_| {
                let mut probe = None;
                while signal.wait(INTERVAL).is_continue()
                    && let Some(deps) = deps.upgrade()
                {
                    probe = measure(&deps, directory, probe);
                }
            })?;
        }
        Ok(probes)
    }
}

impl Drop for DiskProbeThreads {
    fn drop(&mut self) {
        self.0.stop();
    }
}

/// Returns the probe for the next measurement. Errors are left to the logs' own writes, which report them.
fn measure(
    deps: &BackgroundDeps,
    directory: usize,
    probe: Option<storage::DiskProbe>,
) -> Option<storage::DiskProbe> {
    let image = deps.metadata_cache.newest();
    let has_peers = image.brokers().nth(1).is_some();
    if !has_peers {
        return None;
    }
    // A probe may hang, and must not keep the image in memory.
    drop(image);
    let (gauge, began) = (&deps.disk_latencies[directory], deps.clock.monotonic());
    let probe = gauge.watch(&*deps.clock, || {
        let probe = probe.or_else(|| deps.log_dirs.open_probe(directory));
        probe.filter(|probe| probe.run().is_ok())
    });
    gauge.on_probe(
        probe
            .is_some()
            .then(|| deps.clock.monotonic().saturating_sub(began)),
    );
    probe
}
