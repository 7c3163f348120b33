//! A broker with one replica. It connects [`LocalReplica`] to a [`Log`] as `broker::partition` does.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use metadata::PartitionRegistration;
use metadata::derive::ReplicaLoss;
use replication::{
    CommittedPartition, FollowerAck, FollowerLink, FollowerLog, FollowerRejection, LeaderOffsets,
    LeaderStart, LeaderState, LocalReplica, LogCut, MarkUrgency, ReconcileAction, ReplicationLane,
    RoleTransition, SessionId, TruncationVerdict,
};
use storage::ReplicaDuty;
use types::{BrokerEpoch, NodeId, Offset, TopicId, Uuid};

use super::history::{Event, History, Violation};
use super::log::{Condition, Entry, Log};

/// The connection to a follower. No message stays in flight, so its session ID can be used again.
#[derive(Clone, Debug)]
pub(super) struct Link(NodeId);

impl FollowerLink for Link {
    type Wakes = ();

    fn follower(&self) -> NodeId {
        self.0
    }

    fn broker_epoch(&self) -> BrokerEpoch {
        BrokerEpoch::NONE
    }

    fn lane(&self) -> ReplicationLane {
        ReplicationLane::Live
    }

    fn mark(&self, _: u32, _: MarkUrgency, (): &mut ()) {}
}

#[derive(Clone, Debug)]
pub(super) struct Broker {
    pub(super) id: NodeId,
    pub(super) is_running: bool,
    pub(super) log: Log,
    pub(super) replica: LocalReplica<Link>,
    /// What its recovery state says.
    pub(super) loss: Option<ReplicaLoss>,
    /// Whether the last repair has left records missing.
    pub(super) is_unrepairable: bool,
    /// The end that the log must reach before its own end is known.
    confirmed_at: Option<Offset>,
    /// Repeats a private field of `replica` for the hash.
    has_followed: bool,
    verified_at: Offset,
}

/// Leaves out the partition epoch, so that the order of independent steps makes no difference.
impl Hash for Broker {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.is_running, &self.log, self.loss.map(|it| it as u8)).hash(hasher);
        (
            self.is_unrepairable,
            self.confirmed_at,
            self.has_followed,
            self.verified_at,
        )
            .hash(hasher);
        (self.replica.high_watermark(), self.replica.incomplete()).hash(hasher);
        if let Some(leader) = self.leader() {
            (leader.uncommitted_epoch_start(), leader.successor()).hash(hasher);
            (leader.followers()).for_each(|(_, it)| it.log_end_offset().hash(hasher));
        }
    }
}

impl Broker {
    /// A broker that does not run, with what its disk has.
    pub(super) fn stopped(id: NodeId, mut log: Log, high_watermark: Offset) -> Self {
        log.empty_epoch = None;
        let high_watermark = high_watermark.min(log.end());
        Self {
            id,
            is_running: false,
            log,
            replica: LocalReplica::new((TopicId(Uuid::ONE), 0), Arc::default(), high_watermark),
            loss: None,
            is_unrepairable: false,
            confirmed_at: None,
            has_followed: false,
            verified_at: 0,
        }
    }

    pub(super) fn stop(&mut self) {
        *self = Self {
            loss: self.loss,
            ..Self::stopped(self.id, self.log.clone(), self.replica.high_watermark())
        };
    }

    pub(super) fn leader(&self) -> Option<&LeaderState> {
        self.replica.leading().map(|leading| &*leading.leader)
    }

    pub(super) fn allows(&self, duty: ReplicaDuty) -> bool {
        self.log.state().allows(duty)
    }

    pub(super) fn may_be_repairable(&self) -> bool {
        self.log.lacks_records() && !self.is_unrepairable
    }

    /// Whether it lacks records that no follower may skip.
    pub(super) fn lacks_uncommitted(&self) -> bool {
        let uncommitted = self.log.split(self.replica.high_watermark()).1;
        uncommitted.iter().any(Entry::is_missing)
    }

    pub(super) fn assign(&mut self, partition: &PartitionRegistration, min_isr: usize) {
        let leader_epoch = partition.leader_epoch;
        let registration = CommittedPartition {
            partition_epoch: partition.partition_epoch,
            replicas: partition.replicas.clone(),
            isr: partition.isr.clone(),
            min_isr,
        };
        if partition.isr.contains(&self.id) || partition.elr.contains(&self.id) {
            self.loss = None;
        }
        match (self.replica).step(leader_epoch, partition.leader == Some(self.id)) {
            RoleTransition::Ignore => {}
            RoleTransition::Follow => drop(self.replica.follow(leader_epoch, partition.leader)),
            RoleTransition::LeadOn => {
                self.replica.on_registration(registration, &mut ());
            }
            RoleTransition::Lead => {
                if partition.accepted_loss_epoch == Some(leader_epoch) {
                    self.log.accept_loss(leader_epoch);
                }
                self.log.accepted_loss_epoch = partition.accepted_loss_epoch;
                if !self.allows(ReplicaDuty::Lead) {
                    self.replica.cannot_lead(leader_epoch);
                    return;
                }
                self.log.empty_epoch = Some(leader_epoch);
                self.replica.lead(LeaderStart {
                    local: self.id,
                    leader_epoch,
                    registration,
                    log_end_offset: self.log.end(),
                    high_watermark: self.replica.high_watermark(),
                    durable_offset: None,
                });
            }
        }
    }

    pub(super) fn write(&mut self, record: usize) {
        self.log.append(Entry {
            record,
            epoch: self.replica.leader_epoch(),
            condition: Condition::Intact,
        });
        self.replica.on_append(self.log.end(), true, &mut ());
    }

    pub(super) fn disconnect(&mut self, follower: NodeId) {
        if let Some(leading) = self.replica.leading_mut() {
            leading.close(session(follower));
        }
    }

    /// The handshake of this leader with a follower, until that follows or refuses.
    pub(super) fn connect(
        &mut self,
        follower: &mut Self,
        history: &History,
    ) -> Result<Option<Event>, Violation> {
        let (node, session, epoch) = (
            follower.id,
            session(follower.id),
            self.replica.leader_epoch(),
        );
        self.disconnect(node);
        self.replica.open_stream(Link(node), session, 0);
        let following = follower.replica.follower_of(self.id, epoch).unwrap();
        following.on_open(session, epoch).unwrap();
        let mut event = None;
        loop {
            let (position, accepted) = (follower.log.extent(), self.log.accepted_loss_epoch);
            let described = (self.replica).leader_log(&position, 0, &self.log.epochs(), accepted);
            let rest = self.log.split(position.log_end_offset).1;
            let missing = rest.iter().take_while(|entry| entry.is_missing());
            let missing_end = (position.log_end_offset + 1..).zip(missing.clone()).last();
            if let Some((end, _)) = missing_end.filter(|_| self.is_unrepairable)
                && (self.leader().unwrap().skip(&position, 0, &self.log, end)).is_some()
            {
                let condition = Condition::Lost;
                missing.for_each(|entry| {
                    follower.log.append(Entry {
                        condition,
                        ..*entry
                    });
                });
                (follower.log.are_producers_unknown, follower.is_unrepairable) = (true, false);
                event = Some(Event::Skipped);
                continue;
            }
            let response =
                (self.replica).on_position((node, session), &position, 0, &self.log, &mut ());
            let (leader_epoch, end_offset) = match response.unwrap().0 {
                ReconcileAction::Follow { offset, offsets } => {
                    let following = follower.replica.following_mut().unwrap();
                    following
                        .on_follow(session, offset, follower.log.end())
                        .unwrap();
                    follower.log.accepted_loss_epoch = accepted;
                    let described = described.unwrap();
                    follower.replica.on_leader_log(&described);
                    follower.verified_at = described
                        .log_end_offset
                        .max(described.yields_from.map_or(0, |start| start + 1));
                    follower.confirmed_at = follower.log.is_end_unknown.then(|| self.log.end());
                    follower.on_offsets(offsets.high_watermark);
                    return Ok(event);
                }
                ReconcileAction::Truncate {
                    leader_epoch,
                    end_offset,
                } => (leader_epoch, end_offset),
                other => unreachable!("{other:?} although all logs start at 0"),
            };
            let own = FollowerLog {
                extent: position,
                high_watermark: follower.replica.high_watermark(),
                accepted_loss_epoch: follower.log.accepted_loss_epoch,
                is_complete: follower.allows(ReplicaDuty::CountAsComplete),
                durable_offset: None,
            };
            let cut = LogCut::Truncate {
                leader_epoch,
                end_offset,
            };
            let stray = match own.judge((cut, false), &follower.log, described.as_ref()) {
                TruncationVerdict::Refuse(reason) => return Ok(self.on_refusal(node, reason)),
                TruncationVerdict::KeepStray { is_accepted, .. } => {
                    Some(Event::KeptStray { is_accepted })
                }
                TruncationVerdict::Obey => None,
            };
            let point = (follower.replica).on_truncate(
                session,
                (leader_epoch, end_offset),
                &position,
                &follower.log,
            );
            let offset = point.unwrap().offset;
            let removed = follower.log.split(offset).1;
            history.check_truncation(removed, offset < own.high_watermark, stray.is_some())?;
            follower.log.truncate(offset);
            follower.replica.on_cut(own.high_watermark.min(offset));
            event = event.or(stray);
        }
    }

    fn on_refusal(&mut self, follower: NodeId, reason: FollowerRejection) -> Option<Event> {
        let session = session(follower);
        let event = match reason {
            FollowerRejection::HasCommittedRecords => {
                self.log.is_end_unknown |= self.replica.on_committed_elsewhere(session).is_some();
                Some(Event::RefusedTruncation)
            }
            FollowerRejection::HasLongerLog => {
                let leader = self.replica.leading_mut().unwrap().leader.wake();
                leader
                    .on_longer_log(follower, session)
                    .then_some(Event::HandedOver)
            }
            other => unreachable!("{other:?} in a topic that is not durable"),
        };
        self.disconnect(follower);
        event
    }

    /// Sends the high watermark, and the records up to the next missing one. The follower acknowledges them.
    pub(super) fn send(&mut self, follower: &mut Self) {
        let rest = self.log.split(follower.log.end()).1;
        for entry in rest.iter().take_while(|entry| !entry.is_missing()) {
            follower.log.append(*entry);
        }
        follower.on_offsets(self.replica.high_watermark());
        let ack = FollowerAck {
            log_end_offset: follower.log.end(),
            log_start_offset: 0,
        };
        let by = (follower.id, session(follower.id));
        self.replica.on_ack(by, ack, &mut ()).unwrap();
    }

    fn on_offsets(&mut self, high_watermark: Offset) {
        let offsets = LeaderOffsets {
            high_watermark,
            ..LeaderOffsets::default()
        };
        let end = self.log.end();
        self.replica
            .on_offsets(session(self.id), offsets, end)
            .unwrap();
        self.has_followed |= end >= self.verified_at;
        if self.confirmed_at.take_if(|at| end >= *at).is_some() {
            self.log.is_end_unknown = false;
        }
    }
}

fn session(follower: NodeId) -> SessionId {
    SessionId(follower.0.try_into().unwrap())
}
