//! When the active controller lets another voter lead: its own node is at fault, or in maintenance (ADR 32).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use types::NodeId;

use super::engine::ControllerEngine;
use super::task::ActiveTask;
use crate::decide::demotion;

/// A controller resigns for a fault at most once in this time, because the other nodes may be no better.
const FAULT_INTERVAL: Duration = Duration::from_secs(30);
/// The time in which another voter takes over.
const HANDOVER_TIME: Duration = Duration::from_secs(1);
/// If all disks hang, the heartbeats that arrive after this time show it.
const DISK_REPORT_DELAY: Duration = Duration::from_millis(2300);
/// openraft's task waits for the disk if it has not responded for this long.
const RAFT_SILENCE_MAX: Duration = Duration::from_secs(1);

impl ControllerEngine {
    /// Returns whether this controller resigns.
    pub(super) fn resign_for_fault(&mut self, now: Duration) -> bool {
        self.resign(self.fault_interval(), now)
    }

    /// Each voter may resign in turn, and then one of them has to stay.
    fn fault_interval(&self) -> Duration {
        FAULT_INTERVAL.max(self.config.session_timeout * 10)
    }

    fn resign(&mut self, interval: Duration, now: Duration) -> bool {
        let is_due = self.resigned_at.is_none_or(|at| now >= at + interval);
        if is_due {
            self.resigned_at = Some(now);
            self.demotions.wants_resignation = true;
        }
        is_due
    }

    /// Call it before sessions expire. All heartbeats up to `heard_up_to` have been read.
    pub(super) fn check_own_node(
        &mut self,
        image: &MetadataImage,
        heard_up_to: Duration,
        now: Duration,
    ) {
        let is_recheck = self
            .demotions
            .cut_off_recheck
            .take_if(|at| now >= *at)
            .is_some();
        if !self.has_successor {
            if is_recheck {
                self.demotions.cut_off_recheck = Some(now + HANDOVER_TIME);
            }
            return;
        }
        if image.is_in_maintenance(self.node_id) {
            self.resign(HANDOVER_TIME, now);
        }
        let is_due = is_recheck
            || self
                .sessions
                .next_end()
                .is_some_and(|end| end <= heard_up_to);
        if !is_due || !demotion::is_enabled(image, &self.config.settings) {
            return;
        }
        let brokers = || {
            image.brokers().filter(|broker| {
                broker.is_live()
                    || is_recheck
                    || self.sessions.is_registering(broker.id, heard_up_to)
            })
        };
        let unheard = brokers().filter(|broker| self.is_silent_only_here(broker.id, heard_up_to));
        if unheard.count() <= brokers().count() / 2 {
            return;
        }
        if self.resign_for_fault(now) {
            tracing::warn!(
                "most brokers send no heartbeats to this controller, which may be cut off; resigning"
            );
            self.sessions.excuse(HANDOVER_TIME, now);
        } else {
            self.demotions.cut_off_recheck = self.resigned_at.map(|at| at + self.fault_interval());
        }
    }

    /// Whether the broker neither sends heartbeats nor tries to register, although no other broker reports a stalled link to it.
    fn is_silent_only_here(&self, broker: NodeId, now: Duration) -> bool {
        let heard_at = self.sessions.heard_at(broker);
        heard_at.is_none_or(|at| now >= at + self.config.session_timeout / 2)
            && !self.sessions.is_registering(broker, now)
            && !self.demotions.detector.is_unresponsive(broker, now)
    }
}

impl ActiveTask {
    /// Whether another voter could take over.
    pub(super) fn has_successor(&self, image: &MetadataImage) -> bool {
        let mut voters = self.quorum.voters_in_sync().into_iter();
        voters.any(|(id, is_in_sync)| {
            is_in_sync && id != self.quorum.node_id() && !image.is_in_maintenance(id)
        })
    }

    /// Returns when this node's disk hangs while those of half of the other brokers do not. The engine cannot find that
    /// out while it waits for a commit on the same disk.
    pub(super) fn until_own_disk_hangs(&self) -> impl Future<Output = ()> + use<> {
        let (quorum, clock) = (Arc::clone(&self.quorum), Arc::clone(&self.clock));
        let sender = self.own_mailbox.health_reports.clone();
        // A disk that was slow when this controller took over is probably no worse than its predecessor's.
        let wait_max = DISK_REPORT_DELAY.max(self.activation_time * 4);
        async move {
            let (own, image) = (quorum.node_id(), quorum.published().image());
            let others = image
                .brokers()
                .filter(|broker| broker.is_live() && broker.id != own);
            let needed = others.count().div_ceil(2).max(1);
            let (mut reports, mut fast) = (sender.subscribe(), BTreeSet::new());
            let mut hanging_since = clock.monotonic();
            while fast.len() < needed || quorum.raft_silence() < RAFT_SILENCE_MAX {
                // `sender` keeps the channel open, so an error only means that reports were missed.
                let Ok(((broker, _), report)) = reports.recv().await else {
                    continue;
                };
                let (now, latency) = (clock.monotonic(), report.disk_latency.unwrap_or_default());
                if broker == own {
                    hanging_since = hanging_since.min(now.saturating_sub(latency));
                } else if now >= hanging_since + wait_max && latency < DISK_REPORT_DELAY / 10 {
                    fast.insert(broker);
                }
            }
            tracing::warn!("this node's disk hangs while the controller waits for a commit");
        }
    }
}
