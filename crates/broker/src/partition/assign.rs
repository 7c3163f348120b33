//! Applies the controller's assignment to a replica, which then leads, follows or stops.
//!
//! ```text
//!  newer leader epoch     clients that wait look again; producers and groups wait on at a leader that leads on
//!  replica removed        a follower without a leader, until clients look elsewhere
//!  cannot begin to lead   serves nothing until the next decision, or until it can
//!  disk failed            serves nothing, for good
//! ```

use std::time::Duration;

use metadata::PartitionRegistration;
use replication::SessionId;
use replication::{
    CommittedPartition, LeaderStart, ReplicaRole, ReplicaStopReason, RoleTransition,
};
use smallvec::SmallVec;
use storage::ReplicaDuty;
use tokio::time::Instant;
use types::{NodeId, Offset};

use super::{AckOutcome, Effects, FollowerConnection, Partition, PendingWakeups, State, complete};

/// A short list of node ids.
pub(crate) type ReplicaNodeList = SmallVec<[NodeId; 4]>;

/// What the controller decided about a partition, as this broker sees it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LocalPartitionAssignment<'a> {
    pub(crate) local: NodeId,
    pub(crate) registration: &'a PartitionRegistration,
    /// The effective minimum, capped by the number of replicas.
    pub(crate) min_isr: usize,
    pub(crate) epoch_write: EpochWrite,
}

/// When a new leader writes its epoch to the log's file of epochs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EpochWrite {
    /// Before it leads, which also shows that it can write. On a full disk, the last in-sync replica leads without it.
    AtOnce,
    /// Right before its first records. If it cannot write, it finds out with them.
    WithFirstRecords,
}

impl LocalPartitionAssignment<'_> {
    fn to_registration(self) -> CommittedPartition {
        CommittedPartition {
            partition_epoch: self.registration.partition_epoch,
            replicas: self.registration.replicas.clone(),
            isr: self.registration.isr.clone(),
            min_isr: self.min_isr,
        }
    }
}

impl Partition {
    /// The controller decided something about the partition: leads, follows, or takes note of another
    /// ISR. Decisions older than the one in force change nothing. Returns the nodes that followed this
    /// broker before or do now: their connections have to look at the partition.
    ///
    /// # Errors
    /// The epoch's start cannot be written down; the partition then serves nothing.
    pub(crate) fn assign(
        &self,
        assignment: LocalPartitionAssignment<'_>,
    ) -> Result<ReplicaNodeList, storage::Error> {
        let registration = assignment.registration;
        let leads = registration.leader == Some(assignment.local);
        let mut state = match leads {
            // To lead it needs the log.
            true => self.state_after_cut(),
            false => self.state.lock(),
        };
        if !state.syncs.was_in_sync
            && registration.isr.contains(&assignment.local)
            && !state.is_cutting
        {
            state.syncs.was_in_sync = true;
            state.syncs.apply_rule(&mut self.log.lock());
        }
        let mut nodes = state.followers();
        let effects = match state.replica.step(registration.leader_epoch, leads) {
            RoleTransition::Ignore => return Ok(ReplicaNodeList::new()),
            RoleTransition::Follow => {
                let (epoch, leader) = (registration.leader_epoch, registration.leader);
                if let Some(former) = state.replica.follow(epoch, leader) {
                    state.on_left(&former);
                }
                return Ok(nodes);
            }
            RoleTransition::LeadOn => {
                let mut wakes = PendingWakeups::new();
                let registration = assignment.to_registration();
                let moved = state.replica.on_registration(registration, &mut wakes);
                state.release_tail();
                state.effects(moved, wakes)
            }
            RoleTransition::Lead if !matches!(self.needed_repair(), Ok(None)) => {
                if let Some(former) = state.replica.follow(registration.leader_epoch, None) {
                    state.on_left(&former);
                }
                state.health.awaits_repair = true;
                return Ok(nodes);
            }
            RoleTransition::Lead if !self.may_lead(registration) => {
                let former = state.replica.cannot_lead(registration.leader_epoch);
                state.on_left(&former);
                self.shared.failed_partitions.add(self.key());
                return Ok(nodes);
            }
            RoleTransition::Lead => self.lead(&mut state, assignment).inspect_err(|error| {
                self.shared.disk_space.on_failed_write(error);
                let former = state.replica.cannot_lead(registration.leader_epoch);
                state.on_left(&former);
                self.shared.failed_partitions.add(self.key());
            })?,
        };
        nodes.extend(registration.replicas.iter().copied());
        drop(state);
        effects.carry_out();
        Ok(nodes)
    }

    /// Applies the partition's accepted loss to the log of its elected leader, and returns whether that may lead.
    fn may_lead(&self, registration: &PartitionRegistration) -> bool {
        let mut log = self.log.lock();
        match registration.accepted_loss_epoch {
            Some(epoch)
                if epoch == registration.leader_epoch
                    && Some(epoch) > log.accepted_loss_epoch() =>
            {
                let has_loss = !log.integrity().allows(ReplicaDuty::CountAsComplete);
                log.accept_loss(epoch);
                // After a crash the epoch is another one, and the operator would have to accept the loss again.
                if has_loss && let Err(error) = log.flush() {
                    tracing::warn!(partition = %self.topic_partition, %error, "cannot record an accepted loss yet");
                }
            }
            earlier => log.on_reconciled(earlier),
        }
        log.state_without_segments().allows(ReplicaDuty::Lead)
    }

    /// A follower has refused to give up committed records. Returns whether this broker has stopped to lead because of that.
    pub(crate) fn on_committed_elsewhere(&self, session: SessionId) -> bool {
        let mut state = self.state.lock();
        let Some(former) = state.replica.on_committed_elsewhere(session) else {
            return false;
        };
        self.log.lock().mark_end_unknown();
        state.on_left(&former);
        true
    }

    fn lead(
        &self,
        state: &mut State,
        assignment: LocalPartitionAssignment<'_>,
    ) -> Result<Effects, storage::Error> {
        let leader_epoch = assignment.registration.leader_epoch;
        let (log_end_offset, durable_offset) = {
            let mut log = self.log.lock();
            let log_end_offset = log.log_end_offset();
            match assignment.epoch_write {
                EpochWrite::AtOnce => match log.assign_epoch_start(leader_epoch, log_end_offset) {
                    // No other replica can take over, and reads need no space. An append writes the epoch first.
                    Err(error)
                        if error.is_disk_full() && assignment.registration.isr.len() == 1 =>
                    {
                        self.shared.disk_space.on_failed_write(&error);
                        log.assign_epoch_start_in_memory(leader_epoch, log_end_offset)?;
                    }
                    result => result?,
                },
                EpochWrite::WithFirstRecords => {
                    log.assign_epoch_start_in_memory(leader_epoch, log_end_offset)?;
                }
            }
            log.set_leader_epochs(Vec::new());
            // A failed truncation may have left the high watermark below the log start offset.
            state.replica.on_log_start(log.log_start_offset());
            (log_end_offset, log.durable_offset())
        };
        // The bucket has only committed records, and clients must not see a start offset above the high watermark.
        let tiered_end = self.tiered_end().min(log_end_offset);
        let (former, moved) = state.replica.lead(LeaderStart {
            local: assignment.local,
            leader_epoch,
            registration: assignment.to_registration(),
            log_end_offset,
            high_watermark: state.replica.high_watermark().max(tiered_end),
            durable_offset: state.syncs.counted(durable_offset),
        });
        state.on_left(&former);
        if !matches!(former, ReplicaRole::Leader(_)) {
            state.election = Some((Instant::now(), log_end_offset));
            state.early_acks.end_offset = log_end_offset;
        }
        state.tail.begin(log_end_offset);
        self.on_unsynced(state, log_end_offset, durable_offset);
        Ok(state.effects(Some(moved), PendingWakeups::new()))
    }

    /// When this broker last became the leader, and the log end offset at that time.
    pub(crate) fn election(&self) -> Option<(Instant, Offset)> {
        self.state.lock().election
    }

    /// `min.insync.replicas` changed.
    pub(crate) fn set_min_isr(&self, min_isr: usize) {
        let mut state = self.state.lock();
        let mut wakes = PendingWakeups::new();
        let moved = state.replica.on_min_isr(min_isr, &mut wakes);
        let effects = state.effects(moved, wakes);
        drop(state);
        effects.carry_out();
    }

    /// Serves nothing any more, for good: its log directory failed. A request that waits for that disk may hold the
    /// partition's lock: returns whether the lock was free in time.
    pub(crate) fn try_stop(&self, timeout: Duration) -> bool {
        let Some(mut state) = self.state.try_lock_for(timeout) else {
            return false;
        };
        let former = state.replica.stop(ReplicaStopReason::Final);
        state.on_left(&former);
        true
    }

    /// Serves nothing any more: the replica is being removed, or the broker stops. A client that still asks is
    /// sent to look for the partition elsewhere. Returns the nodes that followed this broker.
    pub(crate) fn retire(&self) -> ReplicaNodeList {
        let mut state = self.state.lock();
        let nodes = state.followers();
        let former = state.replica.retire();
        state.on_left(&former);
        nodes
    }

    /// Whether this broker was elected and could not begin, for want of room, descriptors, memory or records.
    pub(crate) fn is_waiting_to_lead(&self) -> bool {
        let state = self.state.lock();
        matches!(
            state.replica.role(),
            ReplicaRole::Stopped(ReplicaStopReason::CannotLead(_))
        )
    }

    /// Whether this broker leads the partition, in an epoch that has that node among its replicas.
    pub(crate) fn is_led_for(&self, follower: NodeId) -> bool {
        let state = self.state.lock();
        let leading = state.replica.leading();
        leading.is_some_and(|it| it.leader.follower(follower).is_some())
    }
}

impl State {
    /// The brokers that follow this one; none if it does not lead.
    fn followers(&self) -> ReplicaNodeList {
        match self.replica.leading() {
            Some(leading) => leading.leader.followers().map(|(node, _)| node).collect(),
            None => ReplicaNodeList::new(),
        }
    }

    /// The replica has another role, or another epoch in it: all clients that wait must look elsewhere, or again. But for
    /// producers and groups at a leader that leads on: its log is the same, and what they wait for may still be
    /// committed.
    fn on_left(&mut self, former: &ReplicaRole<FollowerConnection>) {
        let leads_on = matches!(
            (former, self.replica.role()),
            (ReplicaRole::Leader(_), ReplicaRole::Leader(_))
        );
        // It could not write its epoch, so it must show that it can write before it follows.
        self.health.is_unfit |= matches!(
            former,
            ReplicaRole::Stopped(ReplicaStopReason::CannotLead(_))
        );
        self.health.is_suspended = false;
        self.health.awaits_repair = false;
        self.is_isr_queued = false;
        self.watchers.wake_all();
        self.stable_watchers.wake_all();
        self.deletions.wake_all();
        if !leads_on {
            if let Some(listener) = self.listener.take() {
                listener.on_resigned();
            }
            self.tail.end();
            complete(self.acks.take_all(), AckOutcome::NotLeader);
            complete(self.syncs.leave(), AckOutcome::NotLeader);
        }
    }
}
