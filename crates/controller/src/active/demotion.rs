//! Carries out the verdicts of the [`FaultDetector`] (ADR 32). Heartbeats drive it, so it needs no timer.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::{DemotionCause, MetadataOffset};
use rpc::HeartbeatState;
use types::{BrokerEpoch, NodeId};

use super::batch::DecisionBatch;
use super::engine::{ControllerEngine, record};
use crate::decide::damage::disqualify_unopenable;
use crate::decide::demotion::{self, SuccessorHealth};
use crate::session::FaultDetector;

/// The state of demotions in one term.
#[derive(Debug)]
pub(super) struct DemotionProgress {
    pub(super) detector: FaultDetector,
    /// The inputs with which each demoted broker's partitions were last checked.
    checked: BTreeMap<NodeId, (MetadataOffset, SuccessorHealth)>,
    /// Whether this controller should let another voter lead.
    pub(super) wants_resignation: bool,
    /// When this controller may resign again, if it has had to fence most brokers before that time.
    pub(super) cut_off_recheck: Option<Duration>,
}

impl DemotionProgress {
    pub(super) const fn begin(controller: NodeId, now: Duration) -> Self {
        Self {
            detector: FaultDetector::new(controller, now),
            checked: BTreeMap::new(),
            wants_resignation: false,
            cut_off_recheck: None,
        }
    }
}

impl ControllerEngine {
    /// Acts on a heartbeat's report: demotes or reinstates the sender, and moves its leaderships while it is demoted.
    pub(super) fn check_health(
        &mut self,
        batch: &mut DecisionBatch,
        (sender, epoch): (NodeId, BrokerEpoch),
        state: &HeartbeatState,
        now: Duration,
    ) {
        let Some(report) = &state.health else {
            return;
        };
        self.manifest_counts.on_report(
            batch,
            sender,
            &report.manifest_counts,
            state.want_shutdown,
            now,
        );
        let disqualified = disqualify_unopenable(batch.image(), sender, report);
        record(
            batch,
            disqualified,
            "removing unopenable replicas from ELRs",
        );
        let (image, detector) = (batch.image(), &mut self.demotions.detector);
        detector.on_report((sender, epoch), report, now);
        let verdicts = if demotion::is_enabled(image, &self.config.settings) {
            detector.judge(image, sender, batch.wall_ms(), now)
        } else {
            image.demoted().map(|(broker, _)| (broker, None)).collect()
        };
        for &(broker, verdict) in &verdicts {
            let Some(change) = demotion::set_demotion(batch.image(), broker, verdict) else {
                continue;
            };
            record(batch, vec![change], "comparing the health of the brokers");
            if let Some(cause) = verdict {
                tracing::warn!(%broker, %cause, "broker demoted");
                if broker == self.node_id && cause != DemotionCause::FullDisk {
                    self.resign_for_fault(now);
                }
            }
        }
        for (broker, _) in verdicts.iter().filter(|(_, verdict)| verdict.is_some()) {
            self.relieve(batch, *broker, now);
        }
    }

    /// The session of a live broker has timed out.
    pub(super) fn on_session_timeout(&mut self, broker: NodeId, now: Duration) {
        self.demotions.detector.on_session_timeout(broker, now);
        // A disk that blocks this node's broker would also block the commit of its fencing.
        if broker == self.node_id && self.demotions.detector.has_reported(broker) {
            self.resign_for_fault(now);
        }
    }

    fn relieve(&mut self, batch: &mut DecisionBatch, broker: NodeId, now: Duration) {
        let progress = &mut self.demotions;
        let health = progress
            .detector
            .successor_health(batch.image(), broker, now);
        let inputs = (batch.base_offset(), health);
        if progress.checked.get(&broker) != Some(&inputs) {
            let moved = demotion::move_leaderships(batch.image(), broker, &inputs.1);
            record(batch, moved, "relieving a demoted broker");
            progress.checked.insert(broker, inputs);
        }
    }
}

#[cfg(test)]
mod tests;
