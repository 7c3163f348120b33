//! A partition's replica on this broker: its role and its high watermark.
//!
//! ```text
//!  newer leader epoch     Follower, Leader ─► Follower or Leader; who led before leads on
//!  cannot begin to lead   Follower, Leader ─► Stopped, until the next decision, or until it can
//!  disk failed            any of them      ─► Stopped, for good
//! ```

use std::sync::Arc;

use types::{LeaderEpoch, NodeId, Offset};

use crate::LeaderLog;
use crate::{
    AckError, CommittedPartition, EpochHistory, FollowerAck, FollowerError, FollowerLink,
    FollowerState, IsrProposal, IsrProposalFailure, IsrWatch, LeaderOffsets, LeaderStart,
    LeaderState, LogExtent, MarkUrgency, OpenDecision, OpenPartitionError, PartitionKey,
    PartitionLeadership, ReconcileAction, SessionId, TruncationPoint, WatchedLeader,
};

/// The current role of a replica.
#[derive(Clone, Debug)]
pub enum ReplicaRole<L> {
    /// The replica is the leader.
    Leader(Box<PartitionLeadership<L>>),
    /// The replica follows a leader, or waits for one.
    Follower(FollowerState),
    /// The replica serves no requests.
    Stopped(ReplicaStopReason),
}

/// Why a replica is stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaStopReason {
    /// Its log directory has failed. This is permanent.
    Final,
    /// It could not become the leader in this epoch. The controller's next decision may restart it.
    CannotLead(LeaderEpoch),
}

/// How a replica's role changes after a decision of the controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoleTransition {
    /// The decision is older than the one in force, or the disk has failed.
    Ignore,
    /// It stays the leader in the same epoch, perhaps with another ISR. Call
    /// [`LocalReplica::on_registration`].
    LeadOn,
    /// It becomes the leader, or stays the leader in a new epoch. Call [`LocalReplica::lead`] or
    /// [`LocalReplica::cannot_lead`].
    Lead,
    /// It follows. Call [`LocalReplica::follow`].
    Follow,
}

/// An advance of the high watermark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HighWatermarkAdvance {
    /// The new high watermark.
    pub high_watermark: Offset,
    /// Whether the whole log is committed.
    pub is_everything: bool,
}

/// What became of an acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AckEffect {
    /// The high watermark moved.
    pub moved: Option<HighWatermarkAdvance>,
    /// The follower has deleted records since it spoke last.
    pub has_deleted: bool,
    /// The ISR should be looked at now.
    pub has_candidate: bool,
}

/// A partition's replica on this broker. The partition's lock protects it.
#[derive(Clone, Debug)]
pub struct LocalReplica<L> {
    key: PartitionKey,
    watch: Arc<IsrWatch>,
    role: ReplicaRole<L>,
    high_watermark: Offset,
    /// Whether a leader has verified the log since the process started.
    has_followed: bool,
    /// The end offset at which its current leader has verified it.
    verified_at: Offset,
    /// Whether it had been elected before its current leader epoch began.
    was_elected_before: bool,
    /// The followers with a prefix of this log, after it has stopped to lead because it lacks committed records.
    short_followers: Vec<NodeId>,
}

impl<L: FollowerLink> LocalReplica<L> {
    /// A replica whose role is not known yet. `high_watermark` is what was known of it before.
    #[must_use]
    pub const fn new(key: PartitionKey, watch: Arc<IsrWatch>, high_watermark: Offset) -> Self {
        Self {
            key,
            watch,
            role: ReplicaRole::Follower(FollowerState::new(
                LeaderEpoch::NONE,
                None,
                high_watermark,
            )),
            high_watermark,
            has_followed: false,
            verified_at: 0,
            was_elected_before: false,
            short_followers: Vec::new(),
        }
    }

    /// What it is.
    #[must_use]
    pub const fn role(&self) -> &ReplicaRole<L> {
        &self.role
    }

    /// What it knows of the high watermark, whatever its role.
    #[must_use]
    pub const fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// The epoch it knows; `NONE` if it has failed for good.
    #[must_use]
    pub fn leader_epoch(&self) -> LeaderEpoch {
        match &self.role {
            ReplicaRole::Leader(leading) => leading.leader.leader_epoch(),
            ReplicaRole::Follower(follower) => follower.leader_epoch(),
            // What could not be led may be tried again with the same decision.
            ReplicaRole::Stopped(ReplicaStopReason::CannotLead(leader_epoch)) => *leader_epoch,
            ReplicaRole::Stopped(ReplicaStopReason::Final) => LeaderEpoch::NONE,
        }
    }

    /// What it keeps while it leads.
    #[must_use]
    pub fn leading(&self) -> Option<&PartitionLeadership<L>> {
        match &self.role {
            ReplicaRole::Leader(leading) => Some(leading),
            ReplicaRole::Follower(_) | ReplicaRole::Stopped(_) => None,
        }
    }

    /// What it keeps while it leads.
    pub fn leading_mut(&mut self) -> Option<&mut PartitionLeadership<L>> {
        match &mut self.role {
            ReplicaRole::Leader(leading) => Some(leading),
            ReplicaRole::Follower(_) | ReplicaRole::Stopped(_) => None,
        }
    }

    /// What it keeps while it follows.
    pub const fn following_mut(&mut self) -> Option<&mut FollowerState> {
        match &mut self.role {
            ReplicaRole::Follower(follower) => Some(follower),
            ReplicaRole::Leader(_) | ReplicaRole::Stopped(_) => None,
        }
    }
}

/// Taking up what the controller decided.
impl<L: FollowerLink> LocalReplica<L> {
    /// What a decision means. `leads` says whether it names this broker as the leader.
    #[must_use]
    pub fn step(&self, leader_epoch: LeaderEpoch, leads: bool) -> RoleTransition {
        let current = self.leader_epoch();
        if leader_epoch < current
            || matches!(self.role, ReplicaRole::Stopped(ReplicaStopReason::Final))
        {
            return RoleTransition::Ignore;
        }
        match (leads, &self.role) {
            (false, _) => RoleTransition::Follow,
            (true, ReplicaRole::Leader(_)) if leader_epoch == current => RoleTransition::LeadOn,
            (true, _) => RoleTransition::Lead,
        }
    }

    /// Begins to lead, or leads on in another epoch. The epoch's start is written down already. Returns what it was, and how
    /// far the partition is committed at least.
    pub fn lead(&mut self, start: LeaderStart) -> (ReplicaRole<L>, HighWatermarkAdvance) {
        let leader_epoch = start.leader_epoch;
        let since = match &self.role {
            ReplicaRole::Leader(former) => former.since(),
            ReplicaRole::Follower(_) | ReplicaRole::Stopped(_) => leader_epoch,
        };
        self.was_elected_before = !matches!(self.role, ReplicaRole::Follower(_));
        let leader = LeaderState::new(start);
        self.short_followers.clear();
        self.high_watermark = leader.high_watermark();
        let moved = HighWatermarkAdvance {
            high_watermark: self.high_watermark,
            is_everything: self.high_watermark == leader.log_end_offset(),
        };
        let leader = WatchedLeader::new(leader, self.key, Arc::clone(&self.watch));
        let leading = PartitionLeadership::new(leader, since);
        let former = std::mem::replace(&mut self.role, ReplicaRole::Leader(Box::new(leading)));
        (former, moved)
    }

    /// The log cannot be written, or lacks too much. Returns what it was.
    pub fn cannot_lead(&mut self, leader_epoch: LeaderEpoch) -> ReplicaRole<L> {
        self.stop(ReplicaStopReason::CannotLead(leader_epoch))
    }

    /// Serves nothing any more. Returns what it was.
    pub fn stop(&mut self, stop: ReplicaStopReason) -> ReplicaRole<L> {
        std::mem::replace(&mut self.role, ReplicaRole::Stopped(stop))
    }

    /// Follows that leader, or waits for one. Returns what it was, if that or the epoch is another one.
    pub fn follow(
        &mut self,
        leader_epoch: LeaderEpoch,
        leader: Option<NodeId>,
    ) -> Option<ReplicaRole<L>> {
        if let ReplicaRole::Follower(follower) = &mut self.role
            && follower.leader_epoch() == leader_epoch
        {
            follower.on_leader(leader);
            return None;
        }
        Some(self.restart_following(leader_epoch, leader))
    }

    /// There is no leader that it would follow from now on. Returns what it was.
    pub fn retire(&mut self) -> ReplicaRole<L> {
        self.restart_following(self.leader_epoch(), None)
    }

    fn restart_following(
        &mut self,
        leader_epoch: LeaderEpoch,
        leader: Option<NodeId>,
    ) -> ReplicaRole<L> {
        let follower = FollowerState::new(leader_epoch, leader, self.high_watermark);
        self.short_followers.clear();
        std::mem::replace(&mut self.role, ReplicaRole::Follower(follower))
    }
}

/// Leading. What has nothing to do with a leader changes nothing elsewhere.
impl<L: FollowerLink> LocalReplica<L> {
    /// The controller committed another registration in the same leader epoch.
    pub fn on_registration(
        &mut self,
        registration: CommittedPartition,
        wakes: &mut L::Wakes,
    ) -> Option<HighWatermarkAdvance> {
        let leading = self.leading_mut()?;
        let advanced = leading.leader.wake().on_registration(registration);
        leading.close_removed_replicas();
        self.on_advance(advanced, wakes)
    }

    /// `min.insync.replicas` changed.
    pub fn on_min_isr(
        &mut self,
        min_isr: usize,
        wakes: &mut L::Wakes,
    ) -> Option<HighWatermarkAdvance> {
        let advanced = self.leading_mut()?.leader.wake().on_min_isr(min_isr);
        self.on_advance(advanced, wakes)
    }

    /// The controller answered a proposal, or did not.
    pub fn on_answer(
        &mut self,
        proposal: &IsrProposal,
        failure: IsrProposalFailure,
        wakes: &mut L::Wakes,
    ) -> Option<HighWatermarkAdvance> {
        let leading = self.leading_mut()?;
        if leading.leader.leader_epoch() != proposal.leader_epoch {
            return None;
        }
        let advanced = leading.leader.wake().on_answer(proposal, failure);
        self.on_advance(advanced, wakes)
    }

    /// A connection to a follower offers to carry the partition under `handle`.
    pub fn open_stream(&mut self, link: L, session: SessionId, handle: u32) -> OpenDecision {
        match self.leading_mut() {
            Some(leading) => leading.open(link, session, handle),
            None => OpenDecision::NotLed,
        }
    }

    /// Describes the leader's log, which has these `epochs`, to a follower at `position`. `None` unless the replica leads.
    ///
    /// It yields to a longer log only if it may lack committed records. After an ordinary failover that would cost time.
    #[must_use]
    pub fn leader_log(
        &self,
        position: &LogExtent,
        log_start_offset: Offset,
        epochs: &[(LeaderEpoch, Offset)],
        accepted_loss_epoch: Option<LeaderEpoch>,
    ) -> Option<LeaderLog> {
        let leader = &self.leading()?.leader;
        let may_lack_records = match accepted_loss_epoch == Some(leader.leader_epoch()) {
            // An unclean election of another replica has compared the logs already.
            true => self.was_elected_before,
            false => !self.has_followed,
        };
        let later = &epochs[epochs.partition_point(|(epoch, _)| *epoch <= position.last_epoch)..];
        Some(LeaderLog {
            log_start_offset,
            log_end_offset: leader.log_end_offset(),
            high_watermark: leader.high_watermark(),
            accepted_loss_epoch,
            yields_from: leader
                .uncommitted_epoch_start()
                .filter(|_| may_lack_records),
            epochs: later[..later.len().min(LeaderLog::EPOCHS_MAX)].to_vec(),
        })
    }

    /// A follower has committed records that this leader lacks, so it stops. Returns what it was. `None` if the session is
    /// over, or if other records have been committed there since.
    pub fn on_committed_elsewhere(&mut self, session: SessionId) -> Option<ReplicaRole<L>> {
        let leading = self.leading().filter(|leading| leading.has(session))?;
        leading.leader.uncommitted_epoch_start()?;
        let followers = leading.leader.followers();
        let short = followers.filter(|(_, progress)| progress.last_known_end.is_some());
        self.short_followers = short.map(|(node, _)| node).collect();
        Some(self.cannot_lead(self.leader_epoch()))
    }

    /// The other replicas that lack committed records, and must not succeed this one if it gives the partition up.
    #[must_use]
    pub fn incomplete(&self) -> Vec<NodeId> {
        let Some(leading) = self.leading() else {
            return self.short_followers.clone();
        };
        let Some(successor) = leading.leader.successor() else {
            return leading.leader.incomplete().collect();
        };
        // The successor may know that its further records are committed.
        let followers = leading.leader.followers().map(|(node, _)| node);
        followers.filter(|node| *node != successor).collect()
    }

    /// The follower said where its log stands; the leader's own begins at `log_start_offset` and has that `history`.
    /// Returns what to answer.
    ///
    /// # Errors
    /// Nothing was counted; the session is to be closed.
    pub fn on_position(
        &mut self,
        (follower, session): (NodeId, SessionId),
        position: &LogExtent,
        log_start_offset: Offset,
        history: &dyn EpochHistory,
        wakes: &mut L::Wakes,
    ) -> Result<(ReconcileAction, Option<HighWatermarkAdvance>), AckError> {
        let leading = self.leading_mut().ok_or(AckError::OtherSession)?;
        let (reconcile, advanced) =
            leading.on_position(follower, session, position, log_start_offset, history)?;
        let moved = self.on_advance(advanced, wakes);
        if let ReconcileAction::Follow { offset, offsets } = reconcile
            && let Some(leading) = self.leading_mut()
        {
            leading.on_follow(session, offset, offsets, wakes);
        }
        Ok((reconcile, moved))
    }

    /// The leader's own write returned: its log ends there now. Followers are sent what is `new`.
    pub fn on_append(
        &mut self,
        log_end_offset: Offset,
        is_new: bool,
        wakes: &mut L::Wakes,
    ) -> Option<HighWatermarkAdvance> {
        let leading = self.leading_mut()?;
        let advanced = leading.leader.wake().on_append(log_end_offset);
        if is_new {
            leading.mark(MarkUrgency::Data, wakes);
        }
        self.on_advance(advanced, wakes)
    }

    /// A follower has written and deleted so much.
    ///
    /// # Errors
    /// Nothing was counted; the session is to be closed.
    pub fn on_ack(
        &mut self,
        (follower, session): (NodeId, SessionId),
        acked: FollowerAck,
        wakes: &mut L::Wakes,
    ) -> Result<AckEffect, AckError> {
        let leading = self.leading_mut().ok_or(AckError::OtherSession)?;
        let leader = leading.leader.wake();
        let advanced = leader.on_ack(follower, session, acked.log_end_offset)?;
        let has_deleted = leader.on_log_start(follower, session, acked.log_start_offset);
        let has_candidate = leader.has_candidate();
        Ok(AckEffect {
            moved: self.on_advance(advanced, wakes),
            has_deleted,
            has_candidate,
        })
    }

    /// A follower cannot write: it is to leave the ISR until it follows again. Returns whether the ISR should be looked
    /// at now.
    pub fn on_write_failure(&mut self, follower: NodeId, session: SessionId) -> bool {
        self.leading_mut().is_some_and(|leading| {
            leading.leader.wake().on_write_failure(follower, session);
            leading.leader.has_candidate()
        })
    }

    /// The log is synced up to there, which counts if the topic is durable.
    pub fn on_synced(
        &mut self,
        synced: Offset,
        is_durable: bool,
        wakes: &mut L::Wakes,
    ) -> Option<HighWatermarkAdvance> {
        let leader = self.leading_mut()?.leader.wake();
        let advanced = match leader.durable_offset().is_some() == is_durable {
            true => leader.on_durable(synced),
            false => leader.set_durable(is_durable.then_some(synced)),
        };
        self.on_advance(advanced, wakes)
    }

    /// What a change of the leader's state did to the high watermark. Its followers will hear of it.
    fn on_advance(
        &mut self,
        advanced: Option<Offset>,
        wakes: &mut L::Wakes,
    ) -> Option<HighWatermarkAdvance> {
        let high_watermark = advanced?;
        self.high_watermark = high_watermark;
        let leading = self.leading_mut()?;
        leading.mark(MarkUrgency::Idle, wakes);
        Some(HighWatermarkAdvance {
            high_watermark,
            is_everything: high_watermark == leading.leader.log_end_offset(),
        })
    }
}

/// Following.
impl<L: FollowerLink> LocalReplica<L> {
    /// The follower, if that leader may open the partition here in that epoch; [`FollowerState::on_open`] comes next.
    ///
    /// # Errors
    /// See [`OpenPartitionError`].
    pub fn follower_of(
        &mut self,
        leader: NodeId,
        leader_epoch: LeaderEpoch,
    ) -> Result<&mut FollowerState, OpenPartitionError> {
        let current = self.leader_epoch();
        match &mut self.role {
            ReplicaRole::Leader(_) if leader_epoch > current => {
                Err(OpenPartitionError::Behind { current })
            }
            ReplicaRole::Follower(follower)
                if leader_epoch != current || follower.leader() == Some(leader) =>
            {
                Ok(follower)
            }
            ReplicaRole::Leader(_) | ReplicaRole::Follower(_) => {
                Err(OpenPartitionError::Stale { current })
            }
            ReplicaRole::Stopped(_) => Err(OpenPartitionError::Stopped),
        }
    }

    /// It begins to follow a leader with this log. A leader that would yield may lack records itself, so only a record of its own
    /// epoch verifies this log.
    pub fn on_leader_log(&mut self, leader: &LeaderLog) {
        let first_own = leader.yields_from.map_or(0, |start| start + 1);
        self.verified_at = leader.log_end_offset.max(first_own);
    }

    /// Takes over the leader's offsets as far as this log reaches, which ends at `log_end_offset`. Returns where the log is
    /// to begin: [`LocalReplica::on_log_start`] follows.
    ///
    /// # Errors
    /// See [`FollowerError`].
    pub fn on_offsets(
        &mut self,
        session: SessionId,
        offsets: LeaderOffsets,
        log_end_offset: Offset,
    ) -> Result<(Offset, Option<HighWatermarkAdvance>), FollowerError> {
        let follower = self.following_mut().ok_or(FollowerError::OtherSession)?;
        let advanced =
            follower.on_high_watermark(session, offsets.high_watermark, log_end_offset)?;
        self.has_followed |= log_end_offset >= self.verified_at;
        let moved = advanced.map(|high_watermark| {
            self.high_watermark = high_watermark;
            HighWatermarkAdvance {
                high_watermark,
                is_everything: high_watermark == log_end_offset,
            }
        });
        Ok((offsets.log_start_offset.min(log_end_offset), moved))
    }

    /// The log begins there now: what is deleted was committed.
    pub fn on_log_start(&mut self, log_start_offset: Offset) {
        self.high_watermark = self.high_watermark.max(log_start_offset);
    }

    /// The leader's log parts from this one. Returns where to cut, before which no client may read beyond that;
    /// [`LocalReplica::on_cut`] follows.
    ///
    /// # Errors
    /// See [`FollowerError`]; nothing is to be cut.
    pub fn on_truncate(
        &mut self,
        session: SessionId,
        (leader_epoch, end_offset): (LeaderEpoch, Offset),
        position: &LogExtent,
        history: &dyn EpochHistory,
    ) -> Result<TruncationPoint, FollowerError> {
        let follower = self.following_mut().ok_or(FollowerError::OtherSession)?;
        let cut = follower.on_truncate(session, leader_epoch, end_offset, position, history)?;
        self.high_watermark = self.high_watermark.min(cut.offset);
        Ok(cut)
    }

    /// The log was cut: of what is left so much is known to be committed.
    pub fn on_cut(&mut self, high_watermark: Offset) {
        self.high_watermark = high_watermark;
        if let Some(follower) = self.following_mut() {
            follower.on_cut_short(high_watermark);
        }
    }
}
