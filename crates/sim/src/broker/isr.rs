//! Who is in sync: the leader proposes, the controller decides, and until that is known both count.

use std::time::Duration;

use replication::{IsrLimits, IsrProposal, IsrProposalFailure};
use rpc::{AlterPartitionOutcome, IsrMember, PartitionUpdate};
use types::{BrokerEpoch, NodeId};

use super::SendMarks;
use super::former::id_of;
use crate::event::SimTimer;
use crate::message::{SimControllerRequest, SimMessage, SimPartitionKey};
use crate::random::ms;
use crate::say;
use crate::world::SimWorld;

/// How long an answer is waited for.
const ANSWER_MAX: Duration = ms(600);

impl SimWorld {
    /// Looks at the partitions led here that do not rest, and again a little later.
    pub fn on_isr_timer(&mut self, id: NodeId) {
        self.give_up_late_answers(id);
        let now = self.now;
        let watched = self.broker(id).isr_watch.begin_check(now);
        self.check_isrs(id, watched);
        self.retry_parked(id);
        self.connect(id);
        self.set_timer(id, ms(50), SimTimer::Isr);
    }

    /// A follower of the partition may join the ISR, or must leave it.
    pub fn schedule_isr_check(&mut self, id: NodeId, key: SimPartitionKey) {
        self.set_timer(id, Duration::ZERO, SimTimer::IsrOf(key));
    }

    fn give_up_late_answers(&mut self, id: NodeId) {
        let now = self.now;
        let asked = &mut self.broker(id).asked;
        let late = asked.extract_if(.., |_, (at, _)| now.saturating_sub(*at) > ANSWER_MAX);
        let late: Vec<(SimPartitionKey, IsrProposal)> =
            late.flat_map(|(_, (_, proposals))| proposals).collect();
        if !late.is_empty() {
            self.try_next_controller(id);
            self.on_isr_unanswered(id, late);
        }
    }

    /// What became of them is not known.
    pub fn on_isr_unanswered(
        &mut self,
        id: NodeId,
        proposals: Vec<(SimPartitionKey, IsrProposal)>,
    ) {
        for (key, proposal) in proposals {
            self.tell_leader(id, key, &proposal, IsrProposalFailure::Unknown);
        }
    }

    fn tell_leader(
        &mut self,
        id: NodeId,
        key: SimPartitionKey,
        proposal: &IsrProposal,
        failure: IsrProposalFailure,
    ) {
        let mut marks = SendMarks::new();
        if let Some((replica, _)) = self.replica(id, key) {
            let moved = replica.state.on_answer(proposal, failure, &mut marks);
            self.on_moved(id, key, moved, marks);
        }
    }

    /// Proposes what should change in these partitions, and asks again for what was not answered.
    pub fn check_isrs(&mut self, id: NodeId, keys: impl IntoIterator<Item = SimPartitionKey>) {
        let now = self.now;
        let sick = self.broker(id).image.sick_brokers();
        let limits = IsrLimits {
            stall_max: Duration::min(ms(900), self.plan.lag_max / 2),
            sick: &sick,
            ..IsrLimits::new(self.plan.lag_max, self.plan.lag_max / 3)
        };
        let broker = self.broker(id);
        let Some(epoch) = broker.epoch else {
            return;
        };
        let outstanding: Vec<SimPartitionKey> = broker
            .asked
            .values()
            .flat_map(|(_, list)| list.iter().map(|(key, _)| *key))
            .collect();
        let image = broker.image.clone();
        let mut proposals = Vec::new();
        for key in keys {
            let replica = broker.replicas.get_mut(&key);
            let leading = replica.and_then(|replica| replica.state.leading_mut());
            let (Some(leading), Some(known)) = (leading, image.partition(key.0, key.1)) else {
                continue;
            };
            let is_eligible = |node, epoch| image.may_join_isr(known, node, epoch);
            let fresh = leading.leader.check_isr(now, limits, &is_eligible);
            let proposal = fresh.or_else(|| leading.leader.in_flight().cloned());
            if let Some(proposal) = proposal.filter(|_| !outstanding.contains(&key)) {
                proposals.push((key, proposal));
            }
        }
        self.check_watermarks(id);
        if proposals.is_empty() {
            return;
        }
        for (key, proposal) in &proposals {
            say!(self, id, "proposes for {}: {proposal:?}", self.name(*key));
        }
        let updates = proposals
            .iter()
            .map(|(key, proposal)| update(*key, proposal))
            .collect();
        let broker = self.broker(id);
        let (number, controller) = (broker.number(), broker.controller);
        broker.asked.insert(number, (now, proposals));
        let ask = SimControllerRequest::AlterPartitions(id_of(id), epoch, updates);
        self.send(id, controller, None, SimMessage::Ask(number, ask));
    }

    /// The controller answered.
    pub fn on_altered(
        &mut self,
        id: NodeId,
        proposals: Vec<(SimPartitionKey, IsrProposal)>,
        answers: Vec<AlterPartitionOutcome>,
    ) {
        for ((key, proposal), answer) in proposals.into_iter().zip(answers) {
            let answer = match answer {
                // What is committed counts once the image brings it: with fewer in sync the high
                // watermark may move only under the minimum that the controller decided under, and that
                // may be news here.
                Err(error) if error.proves_not_applied() => IsrProposalFailure::NotApplied,
                Ok(_) | Err(_) => IsrProposalFailure::Unknown,
            };
            say!(self, id, "is told of {}: {answer:?}", self.name(key));
            self.tell_leader(id, key, &proposal, answer);
        }
    }
}

fn update(key: SimPartitionKey, proposal: &IsrProposal) -> PartitionUpdate {
    let member = |(node, broker_epoch): &(NodeId, BrokerEpoch)| IsrMember {
        node: *node,
        broker_epoch: *broker_epoch,
    };
    PartitionUpdate {
        topic_id: key.0,
        index: key.1,
        leader_epoch: proposal.leader_epoch,
        partition_epoch: proposal.partition_epoch,
        isr: proposal.isr.iter().map(member).collect(),
        incomplete: proposal.incomplete.clone(),
        stays_eligible: false,
        silent: proposal.silent.clone(),
    }
}
