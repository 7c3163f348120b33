//! The leader's side of a partition. Connections to followers open it, reconcile logs, take records
//! to send and report acknowledgements. The ISR task gets proposed ISR changes from it, and reports
//! their results.

use std::time::Duration;

use bytes::Bytes;
use replication::LeaderLog;
use replication::{
    AckError, FollowerAck, IsrLimits, IsrProposal, IsrProposalFailure, LeaderOffsets, LogExtent,
    MarkUrgency, NextSend, OpenDecision, OutboundRecords, ReconcileAction, SendInfo, SessionId,
    TieredEpochHistory, TieredLeaderLog,
};
use storage::{LogReader, ProducerSnapshotJob};
use types::{BrokerEpoch, NodeId, Offset};

use super::lost_ranges::LostRanges;
use super::{Effects, FollowerConnection, History, Partition, PendingWakeups, State, position};

/// What to send for one partition.
#[derive(Debug)]
pub(crate) enum ReplicationPayload {
    /// Records that are in memory.
    Records(OutboundRecords<Vec<Bytes>>),
    /// Records that are not: read them, then call [`Partition::on_read`].
    Read {
        reader: LogReader,
        from: Offset,
        /// A follower that has read up to here is near.
        horizon: Offset,
        /// What the read must not skip.
        gaps: LostRanges,
    },
    Offsets(LeaderOffsets),
    Nothing,
    /// The session is over: the partition goes another way, or is not led here any more.
    Gone,
}

impl Partition {
    /// A connection to a follower offers to carry the partition under `handle`.
    pub(crate) fn open_stream(
        &self,
        connection: &FollowerConnection,
        session: SessionId,
        handle: u32,
    ) -> OpenDecision {
        let mut state = self.state.lock();
        let connection = connection.clone();
        state.replica.open_stream(connection, session, handle)
    }

    /// Whether the session still carries the partition.
    pub(crate) fn is_carried_by(&self, session: SessionId) -> bool {
        let state = self.state.lock();
        state.replica.leading().is_some_and(|it| it.has(session))
    }

    /// The connection broke, or gives the partition up.
    pub(crate) fn close_stream(&self, session: SessionId) {
        let mut state = self.state.lock();
        if let Some(leading) = state.replica.leading_mut() {
            leading.close(session);
            state.release_tail();
        }
    }

    /// See [`TieredLeaderLog::restart_offset`]. `None` also if this broker does not lead.
    pub(crate) fn restart_offset(
        &self,
        follower: &LogExtent,
        restarted_at: Option<Offset>,
        pointer: &metadata::TieredState,
        skips_uploaded: bool,
    ) -> Option<Offset> {
        let state = self.state.lock();
        let high_watermark = state.replica.leading()?.leader.high_watermark();
        let log = self.log.lock();
        let leader = TieredLeaderLog {
            extent: position(&log),
            high_watermark,
            tiered_end: pointer.end_offset,
            tiered_epoch: pointer.last_epoch,
            skips_uploaded,
        };
        leader.restart_offset(follower, restarted_at, &self.leader_epochs(&History(&log)))
    }

    fn leader_epochs<'a>(&self, local: &'a History<'_>) -> TieredEpochHistory<'a> {
        let pointer = self.tiered_pointer();
        TieredEpochHistory {
            local,
            extent: position(local.0),
            bucket_end: pointer.map(|pointer| (pointer.end_offset, pointer.last_epoch)),
        }
    }

    /// Describes the log to a follower at this position. `None` if this broker does not lead.
    pub(crate) fn leader_log(&self, position: &LogExtent) -> Option<LeaderLog> {
        let state = self.state.lock();
        state.replica.leading()?;
        let log = self.log.lock();
        state.replica.leader_log(
            position,
            log.log_start_offset(),
            log.epochs(),
            log.accepted_loss_epoch(),
        )
    }

    /// Prepares the producer snapshot for a follower that starts at `offset`. `None` if the session is over.
    pub(crate) fn follower_snapshot_job(
        &self,
        session: SessionId,
        offset: Offset,
    ) -> Option<ProducerSnapshotJob> {
        let state = self.state.lock();
        let is_open = state.replica.leading()?.has(session);
        is_open.then(|| self.log.lock().producer_snapshot_job(offset))
    }

    /// The follower said where its log stands. Returns what to answer. If it `may_skip`, it does not wait for records that no
    /// replica can supply.
    ///
    /// # Errors
    /// Nothing was counted; the session is to be closed.
    pub(crate) fn on_position(
        &self,
        follower: NodeId,
        session: SessionId,
        position: &LogExtent,
        may_skip: bool,
    ) -> Result<ReconcileAction, AckError> {
        let mut state = self.state.lock();
        let mut wakes = PendingWakeups::new();
        let (reconcile, moved) = {
            let log = self.log.lock();
            let (start, history) = (log.log_start_offset(), History(&log));
            if may_skip
                && let Some(range) = state.health.unavailable.containing(position.log_end_offset)
                && log
                    .integrity()
                    .missing
                    .covers(&(position.log_end_offset..range.end))
                && let Some(leading) = state.replica.leading()
                && let Some(skip) =
                    leading
                        .leader
                        .skip(position, start, &self.leader_epochs(&history), range.end)
            {
                return Ok(skip);
            }
            let by = (follower, session);
            let replica = &mut state.replica;
            if let Some(leading) = replica.leading_mut() {
                leading.set_producer_expiry_offset(log.producer_expiry_offset(), &mut wakes);
            }
            replica.on_position(
                by,
                position,
                start,
                &self.leader_epochs(&history),
                &mut wakes,
            )?
        };
        let effects = state.effects(moved, wakes);
        drop(state);
        effects.carry_out();
        Ok(reconcile)
    }

    /// What there is to send on the session: at most about `bytes_max` of records.
    pub(crate) fn take(&self, session: SessionId, bytes_max: usize) -> ReplicationPayload {
        let mut state = self.state.lock();
        let State { replica, tail, .. } = &mut *state;
        let Some(leading) = replica.leading_mut() else {
            return ReplicationPayload::Gone;
        };
        let log_start_offset = self.log.lock().log_start_offset();
        let from = match leading.next(session, bytes_max > 0, log_start_offset) {
            Some(NextSend::Records { from }) => from,
            Some(NextSend::Offsets(offsets)) => return ReplicationPayload::Offsets(offsets),
            Some(NextSend::Nothing) => return ReplicationPayload::Nothing,
            None => return ReplicationPayload::Gone,
        };
        let Some(run) = tail.run(from, bytes_max) else {
            let log = self.log.lock();

            return ReplicationPayload::Read {
                reader: log.reader(),
                from,
                horizon: tail.horizon(),
                gaps: LostRanges::of(&log),
            };
        };
        let Some(sent) = leading.on_sent(session, from, run.end_offset, log_start_offset) else {
            return ReplicationPayload::Gone;
        };
        state.release_tail();
        ReplicationPayload::Records(OutboundRecords {
            base_offset: from,
            end_offset: run.end_offset,
            batches: run.pieces,
            bytes: run.len,
            offsets: sent.offsets,
            has_more: sent.has_more,
        })
    }

    /// The offsets to tell on the session, if it has not heard them.
    pub(crate) fn take_offsets(&self, session: SessionId) -> Option<LeaderOffsets> {
        let mut state = self.state.lock();
        let leading = state.replica.leading_mut()?;
        leading.take_offsets(session, self.log.lock().log_start_offset())
    }

    /// Records from `from` up to `end_offset` were read to be sent on the session. `None` if it is over.
    pub(crate) fn on_read(
        &self,
        session: SessionId,
        from: Offset,
        end_offset: Offset,
    ) -> Option<SendInfo> {
        let mut state = self.state.lock();
        let leading = state.replica.leading_mut()?;
        let log_start_offset = self.log.lock().log_start_offset();
        leading.on_sent(session, from, end_offset, log_start_offset)
    }

    /// The follower has written and deleted so much. Returns whether the ISR should be looked at now.
    ///
    /// # Errors
    /// Nothing was counted; the session is to be closed.
    pub(crate) fn on_ack(
        &self,
        follower: NodeId,
        session: SessionId,
        acked: FollowerAck,
    ) -> Result<bool, AckError> {
        let mut state = self.state.lock();
        let mut wakes = PendingWakeups::new();
        let by = (follower, session);
        let heard = state.replica.on_ack(by, acked, &mut wakes)?;
        if heard.has_deleted {
            state.deletions.wake_all();
        }
        let effects = state.effects(heard.moved, wakes);
        drop(state);
        effects.carry_out();
        Ok(heard.has_candidate)
    }

    /// The follower cannot write: it is to leave the ISR until it follows again. Returns whether the ISR
    /// should be looked at now.
    pub(crate) fn on_write_failure(&self, follower: NodeId, session: SessionId) -> bool {
        let mut state = self.state.lock();
        state.replica.on_write_failure(follower, session)
    }

    /// The follower's log continues this one. Returns whether the ISR should be checked now.
    pub(crate) fn on_longer_log(&self, follower: NodeId, session: SessionId) -> bool {
        let mut state = self.state.lock();
        let leading = state.replica.leading_mut();
        leading.is_some_and(|leading| leading.leader.wake().on_longer_log(follower, session))
    }

    /// The follower with a longer log to which the partition has to be given up now.
    pub(crate) fn successor(&self) -> Option<NodeId> {
        self.state.lock().replica.leading()?.leader.successor()
    }

    /// Whether this broker leads, and replication quotas apply to the follower.
    pub(crate) fn is_catching_up(&self, follower: NodeId) -> bool {
        let state = self.state.lock();
        let leading = state.replica.leading();
        leading.is_some_and(|leading| leading.leader.is_catching_up(follower))
    }

    /// Whether this broker leads, and the committed ISR has the follower.
    pub(crate) fn has_in_isr(&self, follower: NodeId) -> bool {
        let state = self.state.lock();
        let leading = state.replica.leading();
        leading.is_some_and(|leading| leading.leader.registration().isr.contains(&follower))
    }

    /// The catch-up lane has brought the follower to the log's end.
    pub(crate) fn on_caught_up(&self, follower: NodeId) {
        if let Some(leading) = self.state.lock().replica.leading_mut() {
            leading.leader.wake().on_caught_up(follower);
        }
    }

    /// The log start offset moved: followers hear of it soon.
    pub(crate) fn on_log_start(&self) {
        let mut effects = Effects::default();
        if let Some(leading) = self.state.lock().replica.leading_mut() {
            leading.mark(MarkUrgency::Idle, &mut effects.wakes);
        }
        effects.carry_out();
    }

    /// Producers have expired: followers hear of it soon.
    pub(crate) fn on_producers_expired(&self) {
        let mut effects = Effects::default();
        if let Some(leading) = self.state.lock().replica.leading_mut() {
            let offset = self.log.lock().producer_expiry_offset();
            leading.set_producer_expiry_offset(offset, &mut effects.wakes);
        }
        effects.carry_out();
    }
}

/// Who should be in sync.
impl Partition {
    /// Notes that the partition's ISR is to be looked at. Returns whether that is news.
    pub(crate) fn queue_isr(&self) -> bool {
        !std::mem::replace(&mut self.state.lock().is_isr_queued, true)
    }

    /// A look at the ISR begins: the partition may be queued again. Returns whether this broker leads it,
    /// and not alone.
    pub(crate) fn begin_isr_check(&self, now: Duration) -> bool {
        let mut state = self.state.lock();
        state.is_isr_queued = false;
        let Some(leading) = state.replica.leading_mut() else {
            return false;
        };
        let is_alone = leading.leader.followers().next().is_none();
        if is_alone {
            leading.leader.rest(now);
        }
        !is_alone
    }

    /// The ISR cannot be looked at now.
    pub(crate) fn defer_isr_check(&self) {
        self.shared.isr_watch.add(self.key());
    }

    /// The change of the ISR that the leader wants, if there is one. It is in flight then, until
    /// [`Partition::on_isr_answer`].
    pub(crate) fn propose_isr(
        &self,
        now: Duration,
        limits: IsrLimits<'_>,
        is_eligible: &dyn Fn(NodeId, BrokerEpoch) -> bool,
    ) -> Option<IsrProposal> {
        let mut state = self.state.lock();
        let leader = &mut state.replica.leading_mut()?.leader;
        let proposal = leader.check_isr(now, limits, is_eligible);
        // A candidate that is not eligible would be looked at with each of its acknowledgements; the next
        // look at everything will do.
        let is_in_vain = proposal.is_none() && leader.has_candidate();
        state.is_isr_queued = is_in_vain;
        proposal
    }

    /// Whether this broker leads, and cannot commit because a member of the ISR does not follow it.
    pub(crate) fn lacks_in_sync_follower(&self) -> bool {
        let state = self.state.lock();
        state.replica.leading().is_some_and(|leading| {
            leading.leader.followers().any(|(node, progress)| {
                leading.leader.is_in_maximal_isr(node) && progress.log_end_offset().is_none()
            })
        })
    }

    /// Ends the waits of `acks=all` producers with a timeout.
    pub(crate) fn expire_acks(&self) {
        let waits = self.state.lock().acks.take_all();
        super::complete(waits, super::AckOutcome::TimedOut);
    }

    /// See [`replication::LocalReplica::incomplete`].
    pub(crate) fn incomplete_replicas(&self) -> Vec<NodeId> {
        self.state.lock().replica.incomplete()
    }

    /// Whether that proposal is still in flight: in the same leader epoch, without newer metadata.
    pub(crate) fn is_in_flight(&self, proposal: &IsrProposal) -> bool {
        let state = self.state.lock();
        let leading = state.replica.leading();
        leading.is_some_and(|it| it.leader.in_flight() == Some(proposal))
    }

    /// The controller answered a proposal, or did not.
    pub(crate) fn on_isr_answer(&self, proposal: &IsrProposal, failure: IsrProposalFailure) {
        let mut state = self.state.lock();
        let mut wakes = PendingWakeups::new();
        // A rejection can cost a metadata record, so the next proposal waits for the periodic check.
        state.is_isr_queued |= failure == IsrProposalFailure::NotApplied;
        let moved = state.replica.on_answer(proposal, failure, &mut wakes);
        let effects = state.effects(moved, wakes);
        drop(state);
        effects.carry_out();
    }
}
