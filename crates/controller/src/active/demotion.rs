//! Carries out the verdicts of the [`FaultDetector`] (ADR 32). Heartbeats drive it, so it needs no timer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::{DemotionCause, MetadataOffset};
use rpc::HeartbeatState;
use types::{BrokerEpoch, NodeId, PartitionIndex, TopicId};

use super::batch::DecisionBatch;
use super::engine::{ControllerEngine, record};
use crate::decide::demotion;
use crate::session::FaultDetector;

/// A controller resigns at most once in this time, because the other nodes may be no better.
const RESIGNATION_INTERVAL: Duration = Duration::from_secs(30);

/// The state of demotions in one term.
#[derive(Debug)]
pub(super) struct DemotionProgress {
    pub(super) detector: FaultDetector,
    /// The metadata offset and the time at which the demotion or this term began.
    began: (MetadataOffset, Duration),
    /// The partitions that the demoted broker led at the last check.
    led: BTreeSet<(TopicId, PartitionIndex)>,
    /// The offset and the time, at the latest, of each leader change that the demoted broker may not have applied.
    moved: BTreeMap<(TopicId, PartitionIndex), (MetadataOffset, Duration)>,
    /// The metadata offset at which its partitions were last checked, and the peers that it could not reach then.
    checked: Option<(MetadataOffset, Vec<NodeId>)>,
    /// Whether this controller should let another voter lead.
    pub(super) wants_resignation: bool,
}

impl DemotionProgress {
    pub(super) const fn begin(controller: NodeId, offset: MetadataOffset, now: Duration) -> Self {
        Self {
            detector: FaultDetector::new(controller, now),
            began: (offset, now),
            led: BTreeSet::new(),
            moved: BTreeMap::new(),
            checked: None,
            wants_resignation: false,
        }
    }

    /// Adds the leaderships that the broker has lost since the last call to `moved`, whichever decision has moved them.
    fn track_leaderships(&mut self, batch: &DecisionBatch, broker: NodeId, now: Duration) {
        let partitions = batch.image().partitions_of(broker);
        let led = partitions
            .filter(|(_, _, partition)| partition.leader == Some(broker))
            .map(|(topic, index, _)| (topic.id(), index));
        let formerly_led = std::mem::replace(&mut self.led, led.collect());
        let lost = formerly_led.difference(&self.led);
        self.moved
            .extend(lost.map(|key| (*key, (batch.offset(), now))));
    }
}

impl ControllerEngine {
    /// Demotes or reinstates the sender of a heartbeat, and relieves it of its partitions while it is demoted.
    pub(super) fn check_health(
        &mut self,
        batch: &mut DecisionBatch,
        (broker, epoch): (NodeId, BrokerEpoch),
        state: &HeartbeatState,
        now: Duration,
    ) {
        let Some(report) = &state.health else {
            return;
        };
        let (image, detector) = (batch.image(), &mut self.demotions.detector);
        detector.on_report((broker, epoch), report, now);
        let verdict = detector
            .judge(image, broker, batch.wall_ms(), now)
            .filter(|_| demotion::is_enabled(image, &self.config.settings));
        if verdict != image.demoted() {
            if let Some((_, cause)) = verdict {
                tracing::warn!(%broker, %cause, "broker demoted");
                if cause != DemotionCause::FullDisk {
                    self.resign_if_own(broker, now);
                }
            }
            let records = demotion::set_demoted(image, verdict);
            record(batch, records, "comparing the health of the brokers");
            self.demotions.began = (batch.offset(), now);
            self.demotions.checked = None;
        }
        if verdict.is_some_and(|(demoted, _)| demoted == broker) {
            self.relieve(batch, broker, state.metadata_offset, now);
        }
    }

    /// The session of a live broker has timed out.
    pub(super) fn on_session_timeout(&mut self, broker: NodeId, now: Duration) {
        self.demotions.detector.on_session_timeout(broker, now);
        // A disk that blocks this node's broker would also block the commit of its fencing.
        if self.demotions.detector.has_reported(broker) {
            self.resign_if_own(broker, now);
        }
    }

    fn resign_if_own(&mut self, sick: NodeId, now: Duration) {
        if sick == self.node_id && now >= self.next_resignation {
            self.next_resignation = now + RESIGNATION_INTERVAL;
            self.demotions.wants_resignation = true;
        }
    }

    fn relieve(
        &mut self,
        batch: &mut DecisionBatch,
        broker: NodeId,
        applied_offset: MetadataOffset,
        now: Duration,
    ) {
        const REASON: &str = "relieving a demoted broker";
        let progress = &mut self.demotions;
        let unreachable = progress.detector.unreachable_from(broker);
        let checked = Some((batch.base_offset(), unreachable.clone()));
        if progress.checked == checked {
            return;
        }
        progress.track_leaderships(batch, broker, now);
        // While its lease holds, a broker that has not applied the move still answers as the leader.
        let session = self.config.session_timeout;
        let may_be_unknown = |(offset, at)| applied_offset < offset && now < at + session;
        progress.moved.retain(|_, moved| may_be_unknown(*moved));
        if !may_be_unknown(progress.began) {
            let may_still_lead = |topic_id, index| progress.moved.contains_key(&(topic_id, index));
            let shrunk = demotion::leave_isrs(batch.image(), broker, may_still_lead);
            record(batch, shrunk, REASON);
            progress.checked = checked.filter(|_| progress.moved.is_empty());
        }
        let moved = demotion::move_leaderships(batch.image(), broker, &unreachable);
        if !moved.is_empty() {
            record(batch, moved, REASON);
            progress.track_leaderships(batch, broker, now);
        }
    }
}

#[cfg(test)]
mod tests;
