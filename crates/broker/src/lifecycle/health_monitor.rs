//! Measures what a heartbeat reports about this broker's peers and disks (ADR 32). It takes no lock that a disk can hold.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use metadata::feature::RaudalVersion;
use rpc::BrokerHealthReport;
use types::{BrokerEpoch, NodeId};

use crate::state::BrokerState;

/// Heartbeats in quicker succession repeat the last sample. A peer has at least this long to respond.
const SAMPLE_INTERVAL_MIN: Duration = Duration::from_millis(400);
/// One sample counts for no longer, because this process may have been suspended.
const SAMPLE_INTERVAL_MAX: Duration = Duration::from_millis(1250);
const STALL_MAX: Duration = Duration::from_secs(3);

/// The heartbeat task's samples.
#[derive(Default)]
pub(super) struct HealthMonitor {
    sampled_at: Duration,
    /// The processes of the other live brokers.
    peers: BTreeMap<(NodeId, BrokerEpoch), PeerSamples>,
}

#[derive(Default)]
struct PeerSamples {
    /// Grows during a stall and shrinks more slowly, so that the short stalls of a lossy link add up.
    stall: Duration,
    is_stalled: bool,
    probe: Option<BoxFuture<'static, bool>>,
}

impl PeerSamples {
    fn add(&mut self, is_stalled: bool, interval: Duration) {
        self.is_stalled = is_stalled;
        self.stall = if is_stalled {
            (self.stall + interval).min(STALL_MAX)
        } else {
            self.stall.saturating_sub(interval / 2)
        };
    }

    /// A stall that has ended counts half: it helps to find the faulty broker, but demotes none.
    fn reported_stall(&self) -> Duration {
        self.stall / if self.is_stalled { 1 } else { 2 }
    }

    /// Whether the probe of an earlier sample has failed or still has no response.
    fn is_probe_overdue(&mut self) -> bool {
        let Some(probe) = &mut self.probe else {
            return false;
        };
        let has_responded = tokio::task::unconstrained(probe).now_or_never();
        if has_responded.is_some() {
            self.probe = None;
        }
        has_responded != Some(true)
    }
}

impl HealthMonitor {
    pub(super) fn report(&mut self, state: &BrokerState) -> BrokerHealthReport {
        let now = state.clock.monotonic();
        let interval = now.saturating_sub(self.sampled_at);
        if interval >= SAMPLE_INTERVAL_MIN && RaudalVersion::of(&state.image()).has_demotions() {
            self.sampled_at = now;
            self.sample(state, interval.min(SAMPLE_INTERVAL_MAX));
        }
        let stalled = self.peers.iter().filter(|(_, peer)| !peer.stall.is_zero());
        let directories = state
            .log_dirs
            .status()
            .into_iter()
            .zip(&state.disk_latencies);
        let online = directories.filter(|(status, _)| status.offline.is_none());
        BrokerHealthReport {
            peer_stalls: stalled
                .map(|((id, _), peer)| (*id, peer.reported_stall()))
                .collect(),
            disk_latency: online.filter_map(|(_, gauge)| gauge.latency(now)).max(),
            is_disk_full: state.log_dirs.are_all_full(),
            wall_ms: state.clock.wall_ms(),
        }
    }

    fn sample(&mut self, state: &BrokerState, interval: Duration) {
        let (image, local) = (state.image(), state.node_id());
        let mut former = std::mem::take(&mut self.peers);
        if !image.is_live(local) {
            return;
        }
        for broker in image
            .brokers()
            .filter(|broker| broker.id != local && broker.is_live())
        {
            let key = (broker.id, broker.epoch);
            let mut peer = former.remove(&key).unwrap_or_default();
            let is_replication_overdue = state.replication.peers.sample_responses(broker.id);
            let is_stalled = peer.is_probe_overdue() || is_replication_overdue;
            peer.add(is_stalled, interval);
            self.peers.insert(key, peer);
        }
        // A demoted broker leads nothing, so only probes show when it has recovered.
        let demoted = image.demoted().map(|(id, _)| id);
        let probes_all = demoted == Some(local) || self.peers.values().any(|peer| peer.is_stalled);
        for ((id, _), peer) in &mut self.peers {
            // An overdue request may be waiting for a third broker, so it only prompts a probe.
            let is_suspect = state.peers.sample_responses(*id) || demoted == Some(*id);
            if peer.probe.is_none() && (probes_all || is_suspect) {
                peer.probe = Some(state.peers.probe(state.broker_epoch(), *id).boxed());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frequent_short_stalls_add_up_and_rare_ones_do_not() {
        let interval = Duration::from_millis(500);
        for (period, expected) in [(2, STALL_MAX), (4, interval)] {
            let mut peer = PeerSamples::default();
            for sample in 0..=40 {
                peer.add(sample % period == 0, interval);
            }
            assert_eq!(peer.reported_stall(), expected);
        }
    }
}
