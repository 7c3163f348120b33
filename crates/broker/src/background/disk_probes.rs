//! One thread for each log directory measures how long a small synced write takes.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use metadata::feature::RaudalVersion;

use crate::executor::threads::{StopSignal, ThreadGroup};
use crate::state::BrokerState;

const INTERVAL: Duration = Duration::from_secs(2);

/// The threads end when this is dropped. They are never joined, because they may hang and have nothing to finish.
#[derive(Debug)]
pub(super) struct DiskProbeThreads(Arc<StopSignal>);

impl DiskProbeThreads {
    pub(super) fn start(state: &Arc<BrokerState>) -> io::Result<Self> {
        let probes = Self(Arc::default());
        let threads = ThreadGroup::new("disk-probe", state.disk_latencies.len());
        for directory in 0..state.disk_latencies.len() {
            let (state, signal) = (Arc::downgrade(state), Arc::clone(&probes.0));
            threads.start(move |_| {
                let mut probe = None;
                while signal.wait(INTERVAL).is_continue()
                    && let Some(state) = state.upgrade()
                {
                    probe = measure(&state, directory, probe);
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
    state: &BrokerState,
    directory: usize,
    probe: Option<storage::DiskProbe>,
) -> Option<storage::DiskProbe> {
    let has_peers = state.image().brokers().nth(1).is_some();
    if !has_peers || !RaudalVersion::of(&state.image()).has_demotions() {
        return None;
    }
    let (gauge, began) = (&state.disk_latencies[directory], state.clock.monotonic());
    let probe = gauge.watch(&*state.clock, || {
        let probe = probe.or_else(|| state.log_dirs.open_probe(directory));
        probe.filter(|probe| probe.run().is_ok())
    });
    gauge.on_probe(
        probe
            .is_some()
            .then(|| state.clock.monotonic().saturating_sub(began)),
    );
    probe
}
