//! Measures what a heartbeat reports about this broker's peers and disks (ADR 32). It takes no lock that a disk can hold.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use rpc::BrokerHealthReport;
use rpc::ReplicaDamage;
use types::{BrokerEpoch, NodeId};

use crate::state::BrokerState;

/// Heartbeats in quicker succession repeat the last sample. A peer has at least this long to respond.
const SAMPLE_INTERVAL_MIN: Duration = Duration::from_millis(400);
/// One sample counts for no longer, because this process may have been suspended.
const SAMPLE_INTERVAL_MAX: Duration = Duration::from_millis(1250);
const STALL_MAX: Duration = Duration::from_secs(3);
/// Health checks name a link for this long after a stall.
const STALL_MEMORY: Duration = Duration::from_secs(30);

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
    /// For how much longer health checks name the link.
    named_for: Duration,
    probe: Option<BoxFuture<'static, bool>>,
}

impl PeerSamples {
    fn add(&mut self, is_stalled: bool, interval: Duration) {
        let counted = interval.min(SAMPLE_INTERVAL_MAX);
        self.is_stalled = is_stalled;
        self.stall = if is_stalled {
            (self.stall + counted).min(STALL_MAX)
        } else {
            self.stall.saturating_sub(counted / 2)
        };
        self.named_for = if is_stalled {
            STALL_MEMORY
        } else {
            self.named_for.saturating_sub(interval)
        };
    }

    const fn has_stalled_recently(&self) -> bool {
        !self.named_for.is_zero()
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
        let now = state.core.clock.monotonic();
        let interval = now.saturating_sub(self.sampled_at);
        if interval >= SAMPLE_INTERVAL_MIN {
            self.sampled_at = now;
            self.sample(state, interval);
            let peers = self.peers.iter();
            let stalling = peers.filter(|(_, peer)| peer.has_stalled_recently());
            *state.stalling_peers.lock() = stalling.map(|((id, _), _)| *id).collect();
        }
        let stalled = self.peers.iter().filter(|(_, peer)| !peer.stall.is_zero());
        let discarded = state.core.failed_partitions.discarded().into_iter();
        let discarded = discarded.map(|key| (key, ReplicaDamage::DiscardedRecords));
        BrokerHealthReport {
            peer_stalls: stalled
                .map(|((id, _), peer)| (*id, peer.reported_stall()))
                .collect(),
            disk_latency: state.disk_latency(),
            is_disk_full: state.core.log_dirs.are_all_full(),
            wall_ms: state.core.clock.wall_ms(),
            damaged_replicas: discarded
                .chain(state.core.failed_partitions.damaged())
                .collect(),
            manifest_counts: state.core.log_dirs.manifest_counts().into_iter().collect(),
        }
    }

    fn sample(&mut self, state: &BrokerState, interval: Duration) {
        let (image, local) = (state.core.image(), state.core.node_id());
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
            let is_replication_overdue = state.replication.followers.sample_responses(broker.id);
            let is_stalled = peer.is_probe_overdue() || is_replication_overdue;
            peer.add(is_stalled, interval);
            self.peers.insert(key, peer);
        }
        // A demoted broker leads nothing, so only probes show when it has recovered.
        let is_demoted = |id| image.demotion_of(id).is_some();
        let probes_all = is_demoted(local) || self.peers.values().any(|peer| peer.is_stalled);
        for ((id, _), peer) in &mut self.peers {
            // An overdue request may be waiting for a third broker, so it only prompts a probe.
            let is_suspect = state.core.peers.sample_responses(*id) || is_demoted(*id);
            if peer.probe.is_none() && (probes_all || is_suspect) {
                peer.probe = Some(
                    state
                        .core
                        .peers
                        .probe(state.core.broker_epoch(), *id)
                        .boxed(),
                );
            }
        }
    }
}

impl BrokerState {
    /// How long a synced write takes in the slowest log directory that is online.
    pub(crate) fn disk_latency(&self) -> Option<Duration> {
        let now = self.core.clock.monotonic();
        let directories = self
            .core
            .log_dirs
            .status()
            .into_iter()
            .zip(&*self.disk_latencies);
        let online = directories.filter(|(status, _)| status.offline.is_none());
        online.filter_map(|(_, gauge)| gauge.latency(now)).max()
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

    #[test]
    fn a_link_is_named_until_its_last_stall_is_old() {
        let mut peer = PeerSamples::default();
        let named = [false, true, false, false, false].map(|is_stalled| {
            peer.add(is_stalled, STALL_MEMORY / 3);
            peer.has_stalled_recently()
        });
        assert_eq!(named, [false, true, true, true, false]);
    }
}
