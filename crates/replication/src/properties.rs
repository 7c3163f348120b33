//! Random histories of one partition with three replicas: real leaders and followers, and a model of the controller.
//!
//! Metadata, acknowledgements and ISR proposals arrive late, so several replicas may lead at once, each in its own epoch.
//! Proposals time out and are retried. They reach the controller in the order in which they were sent, or not at all.

use std::collections::VecDeque;
use std::time::Duration;

use proptest::prelude::*;
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionEpoch};

use crate::follower::tests::Log;
use crate::{
    CommittedPartition, FollowerState, IsrLimits, IsrProposal, IsrProposalFailure, LeaderStart,
    LeaderState, LogExtent, ReconcileAction, ReplicationSession, SessionId,
};

const NODES: [NodeId; 3] = [NodeId(0), NodeId(1), NodeId(2)];
/// Each ISR check takes a second.
const LIMITS: IsrLimits<'_> = IsrLimits::new(Duration::from_secs(2), Duration::from_secs(1));

fn index(node: NodeId) -> usize {
    usize::try_from(node.0).expect("one of the nodes")
}

#[derive(Clone, Copy, Debug)]
enum Action {
    Produce(NodeId),
    /// The leader reads the follower's last reply, and sends its next message.
    Replicate(NodeId, NodeId),
    /// The leader takes the response to its proposal, or times out. If it awaits none, it proposes or retries.
    CheckIsr(NodeId),
    ApplyMetadata(NodeId),
    DecideProposal,
    Unfence(NodeId),
    LoseProposal,
    Disconnect(NodeId),
    Fence(NodeId),
    /// With `Some`, the log keeps at most so many records.
    Restart(NodeId, Option<Offset>),
}

/// Everything that a healthy cluster does by itself.
fn routine() -> Vec<Action> {
    let mut actions = vec![Action::DecideProposal];
    for node in NODES {
        actions.extend([Action::Unfence, Action::ApplyMetadata, Action::CheckIsr].map(|f| f(node)));
        let others = NODES.into_iter().filter(|other| *other != node);
        actions.extend(others.map(|follower| Action::Replicate(node, follower)));
    }
    actions
}

/// Perhaps a fault, and then some actions that are repeated while all others stall.
fn phase() -> impl Strategy<Value = Vec<Action>> {
    let node = || proptest::sample::select(&NODES[..]);
    let fault = prop_oneof![
        1 => Just(Action::LoseProposal),
        1 => node().prop_map(Action::Disconnect),
        4 => node().prop_map(Action::Fence),
        2 => (node(), proptest::option::of(0..8i64)).prop_map(|(node, end)| Action::Restart(node, end)),
    ];
    let actions = [routine(), NODES.map(Action::Produce).to_vec()].concat();
    let actions = proptest::collection::vec(proptest::sample::select(actions), 0..30);
    (proptest::option::of(fault), actions, 1..4usize).prop_map(|(fault, actions, count)| {
        fault.into_iter().chain(actions.repeat(count)).collect()
    })
}

/// One version of the metadata.
#[derive(Clone, Debug, PartialEq)]
struct Metadata {
    partition: CommittedPartition,
    elr: Vec<NodeId>,
    leader: Option<NodeId>,
    leader_epoch: LeaderEpoch,
    is_fenced: [bool; 3],
    broker_epochs: [BrokerEpoch; 3],
}

impl Metadata {
    fn may_join(&self, node: NodeId, epoch: BrokerEpoch) -> bool {
        let is_same_process = !epoch.is_known() || epoch == self.broker_epochs[index(node)];
        is_same_process && !self.is_fenced[index(node)]
    }

    fn electable(&self) -> Vec<NodeId> {
        [&self.partition.isr[..], &self.elr].concat()
    }

    /// Replicas that leave an ISR below the minimum stay eligible (KIP-966).
    fn set_isr(&mut self, isr: Vec<NodeId>) {
        self.elr = self.electable();
        (self.elr).retain(|node| isr.len() < self.partition.min_isr && !isr.contains(node));
        self.partition.isr = isr;
    }

    fn set_fenced(&mut self, node: NodeId, is_fenced: bool) {
        self.is_fenced[index(node)] = is_fenced;
        let mut live = self.electable();
        live.retain(|node| !self.is_fenced[index(*node)]);
        self.leader = (self.leader.filter(|node| live.contains(node))).or(live.first().copied());
        live.retain(|node| self.partition.isr.contains(node) || self.leader == Some(*node));
        self.set_isr(live);
    }
}

#[derive(Debug)]
enum Role {
    Leader(Box<LeaderState>),
    Follower(FollowerState),
}

#[derive(Clone, Copy, Debug)]
enum Reply {
    Position(LogExtent),
    Ack(Offset),
}

#[derive(Debug)]
struct Replica {
    log: Log,
    role: Role,
    /// The index of the metadata version that it has applied.
    applied: usize,
    /// The unread reply of each follower.
    replies: [Option<(SessionId, Reply)>; 3],
    /// The request whose response it awaits, and what it would learn now.
    request: Option<(u64, IsrProposal, IsrProposalFailure)>,
    now: Duration,
}

impl Replica {
    fn start(log: Log, applied: usize) -> Self {
        Self {
            log,
            role: Role::Follower(FollowerState::new(LeaderEpoch::NONE, None, 0)),
            applied,
            replies: [None; 3],
            request: None,
            now: Duration::ZERO,
        }
    }

    fn high_watermark(&self) -> Offset {
        match &self.role {
            Role::Leader(leader) => leader.high_watermark(),
            Role::Follower(follower) => follower.high_watermark(),
        }
    }

    fn apply(&mut self, local: NodeId, metadata: &Metadata) {
        let (leader_epoch, high_watermark) = (metadata.leader_epoch, self.high_watermark());
        match &mut self.role {
            Role::Leader(leader) if leader.leader_epoch() == leader_epoch => {
                leader.on_registration(metadata.partition.clone());
            }
            Role::Follower(follower) if follower.leader_epoch() == leader_epoch => {}
            _ if metadata.leader == Some(local) => {
                self.log.begin(leader_epoch.0);
                self.role = Role::Leader(Box::new(LeaderState::new(LeaderStart {
                    local,
                    leader_epoch,
                    registration: metadata.partition.clone(),
                    log_end_offset: self.log.end(),
                    high_watermark,
                    durable_offset: None,
                })));
            }
            _ => {
                let follower = FollowerState::new(leader_epoch, metadata.leader, high_watermark);
                self.role = Role::Follower(follower);
            }
        }
    }

    /// Sends a leader's next message to a follower. Returns the reply, or `None` if either side rejects the session.
    fn replicate(
        &mut self,
        (node, target): (NodeId, &mut Self),
        new: ReplicationSession,
    ) -> Option<(SessionId, Reply)> {
        let Role::Leader(leader) = &mut self.role else {
            return None;
        };
        let Some((id, reply)) = self.replies[index(node)] else {
            leader.on_open(node, new).expect("a replica");
            let Role::Follower(follower) = &mut target.role else {
                return None;
            };
            follower.on_open(new.id, leader.leader_epoch()).ok()?;
            return Some((new.id, Reply::Position(target.log.position())));
        };
        let action = match reply {
            Reply::Position(position) => {
                let history = self.log.history();
                Some(leader.on_position(node, id, &position, 0, &history).ok()?.0)
            }
            Reply::Ack(end) => leader.on_ack(node, id, end).map(|_| None).ok()?,
        };
        let (Role::Follower(follower), log) = (&mut target.role, &mut target.log) else {
            return None;
        };
        let cut = match action {
            Some(ReconcileAction::Truncate {
                leader_epoch,
                end_offset,
            }) => {
                let (position, history) = (log.position(), log.history());
                Some(
                    follower
                        .on_truncate(id, leader_epoch, end_offset, &position, &history)
                        .ok()?,
                )
            }
            Some(ReconcileAction::StartAt { offset }) => {
                Some(follower.on_start_at(id, offset).ok()?)
            }
            Some(ReconcileAction::Follow { offset, .. }) => {
                follower.on_follow(id, offset, log.end()).ok()?;
                None
            }
            Some(ReconcileAction::Skip { .. }) => unreachable!("no log is damaged"),
            None => {
                follower.on_append(id, log.end(), log.end()).ok()?;
                let missing = self.log.records.iter().skip(log.records.len());
                missing.take(3).for_each(|record| log.append(*record));
                None
            }
        };
        if let Some(cut) = cut {
            assert!(
                !cut.is_below_high_watermark,
                "{node} truncates committed records"
            );
            log.cut(cut.offset);
            return Some((id, Reply::Position(log.position())));
        }
        follower
            .on_high_watermark(id, leader.high_watermark(), log.end())
            .ok()?;
        follower.acknowledge(log.end(), None);
        let (id, end) = follower.last_acknowledged()?;
        Some((id, Reply::Ack(end)))
    }

    fn disconnect(&mut self, follower: NodeId) {
        self.replies[index(follower)] = None;
        if let Role::Leader(leader) = &mut self.role
            && let Some(session) = leader
                .follower(follower)
                .and_then(|progress| progress.session())
        {
            leader.on_disconnect(follower, session.id);
        }
    }
}

struct Cluster {
    replicas: [Replica; 3],
    metadata: Vec<Metadata>,
    proposals: VecDeque<(NodeId, u64, IsrProposal)>,
    /// The records below the highest high watermark that any replica has had.
    committed: Vec<i32>,
    /// Numbers the sessions and the requests.
    action_count: u64,
}

impl Cluster {
    fn new(min_isr: usize) -> Self {
        let first = Metadata {
            partition: CommittedPartition {
                partition_epoch: PartitionEpoch(0),
                replicas: NODES.to_vec(),
                isr: NODES.to_vec(),
                min_isr,
            },
            elr: Vec::new(),
            leader: Some(NODES[0]),
            leader_epoch: LeaderEpoch(0),
            is_fenced: [false; 3],
            broker_epochs: [BrokerEpoch(0); 3],
        };
        Self {
            replicas: NODES.map(|_| Replica::start(Log::default(), 0)),
            metadata: vec![first],
            proposals: VecDeque::new(),
            committed: Vec::new(),
            action_count: 0,
        }
    }

    fn latest(&self) -> &Metadata {
        self.metadata.last().expect("the first version stays")
    }

    /// The controller commits a change, and raises the epochs as far as necessary.
    fn commit(&mut self, change: impl FnOnce(&mut Metadata)) {
        let (before, mut next) = (self.latest(), self.latest().clone());
        change(&mut next);
        let is_same = (&next.partition, &next.elr) == (&before.partition, &before.elr);
        next.partition.partition_epoch.0 += i32::from(!is_same);
        next.leader_epoch.0 += i32::from(next.leader != before.leader);
        if next != *before {
            self.metadata.push(next);
        }
    }

    fn run(&mut self, action: Action) {
        self.action_count += 1;
        match action {
            Action::Produce(node) => {
                let Replica { log, role, .. } = &mut self.replicas[index(node)];
                if let Role::Leader(leader) = role {
                    log.append(leader.leader_epoch().0);
                    leader.on_append(log.end());
                }
            }
            Action::Replicate(leader, follower) => {
                let session = ReplicationSession {
                    id: SessionId(self.action_count),
                    broker_epoch: self.latest().broker_epochs[index(follower)],
                };
                let pair = self
                    .replicas
                    .get_disjoint_mut([index(leader), index(follower)]);
                let [source, target] = pair.expect("two nodes");
                match source.replicate((follower, target), session) {
                    None => source.disconnect(follower),
                    reply => source.replies[index(follower)] = reply,
                }
            }
            Action::CheckIsr(node) => self.check_isr(node),
            Action::ApplyMetadata(node) => {
                let replica = &mut self.replicas[index(node)];
                replica.applied = (replica.applied + 1).min(self.metadata.len() - 1);
                replica.apply(node, &self.metadata[replica.applied]);
            }
            Action::DecideProposal => self.decide_proposal(),
            Action::Unfence(node) => self.commit(|next| next.set_fenced(node, false)),
            Action::LoseProposal => drop(self.proposals.pop_front()),
            Action::Disconnect(node) => {
                (self.replicas.iter_mut()).for_each(|replica| replica.disconnect(node));
            }
            Action::Fence(node) => self.commit(|next| next.set_fenced(node, true)),
            Action::Restart(node, end) => self.restart(node, end),
        }
        self.check();
    }

    fn check_isr(&mut self, node: NodeId) {
        let replica = &mut self.replicas[index(node)];
        let Role::Leader(leader) = &mut replica.role else {
            return;
        };
        if let Some((_, proposal, response)) = replica.request.take() {
            leader.on_answer(&proposal, response);
            return;
        }
        replica.now += Duration::from_secs(1);
        let known = &self.metadata[replica.applied];
        leader.propose(replica.now, LIMITS, &|node, epoch| {
            known.may_join(node, epoch)
        });
        if let Some(proposal) = leader.in_flight() {
            let number = self.action_count;
            replica.request = Some((number, proposal.clone(), IsrProposalFailure::Unknown));
            self.proposals.push_back((node, number, proposal.clone()));
        }
    }

    /// Only the rejection of a member proves that a proposal was not applied. A leader learns the rest from the metadata.
    fn decide_proposal(&mut self) {
        let epoch = self.latest().partition.partition_epoch;
        (self.proposals).retain(|(_, _, proposal)| proposal.partition_epoch == epoch);
        let Some((sender, number, proposal)) = self.proposals.pop_front() else {
            return;
        };
        if (proposal.isr.iter()).all(|(node, epoch)| self.latest().may_join(*node, *epoch)) {
            self.commit(|next| {
                next.set_isr(proposal.isr.iter().map(|(node, _)| *node).collect());
                next.elr.retain(|node| !proposal.incomplete.contains(node));
            });
        } else if let Some((awaited, _, response)) = &mut self.replicas[index(sender)].request
            && *awaited == number
        {
            *response = IsrProposalFailure::NotApplied;
        }
    }

    /// A replica that has lost records leaves the ISR and the ELR. The last complete one loses none.
    fn restart(&mut self, node: NodeId, end: Option<Offset>) {
        let end = end.filter(|_| self.latest().electable() != [node]);
        self.commit(|next| {
            next.broker_epochs[index(node)].0 += 1;
            next.set_fenced(node, true);
            next.elr.retain(|other| *other != node || end.is_none());
        });
        let replica = &mut self.replicas[index(node)];
        if let Some(end) = end {
            replica.log.cut(end.min(replica.log.end()));
        }
        *replica = Replica::start(std::mem::take(&mut replica.log), self.metadata.len() - 1);
    }

    fn check(&mut self) {
        for replica in &self.replicas {
            let count = usize::try_from(replica.high_watermark()).expect("not negative");
            let exposed = replica.log.records.get(..count);
            let exposed = exposed.expect("the high watermark is within the log");
            (self.committed).extend(exposed.iter().skip(self.committed.len()));
            assert!(
                self.committed.starts_with(exposed),
                "{replica:?} contradicts {:?}",
                self.committed
            );
        }
        let (latest, committed) = (self.latest(), &self.committed);
        for node in latest.partition.isr.iter().chain(&latest.elr) {
            let replica = &self.replicas[index(*node)];
            assert!(
                replica.log.records.starts_with(committed),
                "{node} may be elected without {committed:?}: {replica:?} {latest:?}"
            );
            if let Role::Leader(leader) = &replica.role
                && leader.leader_epoch() == latest.leader_epoch
                && leader.may_answer_latest()
            {
                let end = Offset::try_from(committed.len()).expect("short");
                assert_eq!(
                    leader.high_watermark(),
                    end,
                    "the latest offset has decreased"
                );
            }
        }
    }

    fn has_recovered(&self) -> bool {
        let is_complete = |replica: &Replica| {
            replica.log.records == self.committed && replica.high_watermark() == replica.log.end()
        };
        self.latest().partition.isr.len() == NODES.len() && self.replicas.iter().all(is_complete)
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    /// Every member of the ISR and the ELR has all records below any high watermark that was ever exposed. Once the
    /// faults end, all replicas are in sync and everything is committed.
    #[test]
    fn the_isr_and_elr_have_every_committed_record(
        min_isr in 1..=2usize,
        phases in proptest::collection::vec(phase(), 1..60),
    ) {
        let mut cluster = Cluster::new(min_isr);
        phases.into_iter().flatten().for_each(|action| cluster.run(action));
        let has_recovered = routine().into_iter().cycle().take(10_000).any(|action| {
            cluster.run(action);
            cluster.has_recovered()
        });
        prop_assert!(has_recovered, "{:?} {:?}", cluster.latest(), cluster.replicas);
    }
}
