//! The leader's ends of replication streams: the product's [`ReplicationSender`] on simulated connections, clocks and disks.
//!
//! Each follower has two lanes, with a stream of its own while there is something to do.

use std::time::Duration;

use replication::{
    AckError, FollowerAck, FollowerRejection, LeaderOffsets, LedPartitions, LogExtent, MarkUrgency,
    NextSend, OpenDecision, OpenedPartition, OutboundData, OutboundRecords, ReadBackoff,
    ReconcileAction, ReplicationLane, ReplicationSender, SenderLimits, SessionId,
};
use types::{BrokerEpoch, NodeId, Offset};

use super::{FollowerStreamInfo, SendMarks, ToFollowerStream};
use crate::event::SimTimer;
use crate::log::SimRecord;
use crate::message::{SimMessageToFollower, SimMessageToLeader, SimPartitionKey};
use crate::net::ConnId;
use crate::random::ms;
use crate::say;
use crate::world::SimWorld;

/// A record counts as a byte.
const LIMITS: SenderLimits = SenderLimits {
    frame_bytes: 6,
    window_bytes: 24,
};
/// Replicas that are further behind get their records on the catch-up lane.
const NEAR: Offset = 16;

/// The partitions led by a broker, for one of its streams.
struct LedHere<'a> {
    world: &'a mut SimWorld,
    id: NodeId,
    carrier: FollowerStreamInfo,
}

impl LedPartitions for LedHere<'_> {
    type Partition = SimPartitionKey;
    type Records = Vec<SimRecord>;

    fn key(&self, partition: &SimPartitionKey) -> SimPartitionKey {
        *partition
    }

    fn open(&mut self, partition: &SimPartitionKey, handle: u32) -> Option<OpenedPartition> {
        let session = SessionId(self.world.broker(self.id).number());
        let (replica, _) = self.world.replica(self.id, *partition)?;
        match replica.state.open_stream(self.carrier, session, handle) {
            OpenDecision::Open(leader_epoch) => Some(OpenedPartition {
                session,
                leader_epoch,
                leader_ranges: None,
            }),
            OpenDecision::Elsewhere | OpenDecision::NotLed => None,
        }
    }

    fn has(&mut self, partition: &SimPartitionKey, session: SessionId) -> bool {
        let replica = self.world.replica(self.id, *partition);
        let leading = replica.and_then(|(replica, _)| replica.state.leading());
        leading.is_some_and(|leading| leading.has(session))
    }

    fn close(&mut self, partition: &SimPartitionKey, session: SessionId) {
        let replica = self.world.replica(self.id, *partition);
        if let Some(leading) = replica.and_then(|(replica, _)| replica.state.leading_mut()) {
            leading.close(session);
        }
    }

    fn on_position(
        &mut self,
        partition: &SimPartitionKey,
        session: SessionId,
        position: &LogExtent,
    ) -> Result<ReconcileAction, AckError> {
        let (world, id, follower) = (&mut *self.world, self.id, self.carrier.follower);
        let (replica, log) = world
            .replica(id, *partition)
            .ok_or(AckError::OtherSession)?;
        let (start, mut marks) = (log.start(), SendMarks::new());
        let by = (follower, session);
        let outcome = replica
            .state
            .on_position(by, position, start, log, &mut marks);
        let name = world.name(*partition);
        say!(
            world,
            id,
            "hears from {follower} of {name}: {position:?} → {outcome:?}"
        );
        let (reconcile, moved) = outcome?;
        world.on_moved(id, *partition, moved, marks);
        Ok(reconcile)
    }

    fn on_ack(
        &mut self,
        partition: &SimPartitionKey,
        session: SessionId,
        acked: FollowerAck,
    ) -> Result<(), AckError> {
        let replica = self.world.replica(self.id, *partition);
        let (replica, _) = replica.ok_or(AckError::OtherSession)?;
        let mut marks = SendMarks::new();
        let by = (self.carrier.follower, session);
        let heard = replica.state.on_ack(by, acked, &mut marks)?;
        self.world.on_moved(self.id, *partition, heard.moved, marks);
        if heard.has_candidate {
            self.world.schedule_isr_check(self.id, *partition);
        }
        Ok(())
    }

    fn on_refused(
        &mut self,
        partition: &SimPartitionKey,
        session: SessionId,
        reason: FollowerRejection,
    ) {
        let follower = self.carrier.follower;
        if reason == FollowerRejection::Storage
            && let Some((replica, _)) = self.world.replica(self.id, *partition)
            && replica.state.on_write_failure(follower, session)
        {
            self.world.schedule_isr_check(self.id, *partition);
        }
        let name = self.world.name(*partition);
        say!(
            self.world,
            self.id,
            "is refused {name} by {follower}: {reason}"
        );
    }

    fn take(
        &mut self,
        partition: &SimPartitionKey,
        session: SessionId,
        bytes_max: usize,
    ) -> OutboundData<Vec<SimRecord>> {
        let lane = self.carrier.lane;
        let Some((replica, log)) = self.world.replica(self.id, *partition) else {
            return OutboundData::Gone;
        };
        let Some(leading) = replica.state.leading_mut() else {
            return OutboundData::Gone;
        };
        let start = log.start();
        let from = match leading.next(session, bytes_max > 0, start) {
            Some(NextSend::Records { from }) => from,
            Some(NextSend::Offsets(offsets)) => return OutboundData::Offsets(offsets),
            Some(NextSend::Nothing) => return OutboundData::Nothing,
            None => return OutboundData::Gone,
        };
        if from < start {
            // What the follower still needs was deleted.
            return OutboundData::Unreadable(ReadBackoff::LogChanged);
        }
        if lane == ReplicationLane::Live && log.end() - from > NEAR {
            return OutboundData::TooOld;
        }
        let batches = log.read(from, bytes_max);
        let bytes = batches.len();
        let end_offset = from + Offset::try_from(bytes).unwrap_or(0);
        match leading.on_sent(session, from, end_offset, start) {
            Some(sent) => OutboundData::Records(OutboundRecords {
                base_offset: from,
                end_offset,
                batches,
                bytes,
                offsets: sent.offsets,
                has_more: sent.has_more,
            }),
            None => OutboundData::Gone,
        }
    }

    fn take_offsets(
        &mut self,
        partition: &SimPartitionKey,
        session: SessionId,
    ) -> Option<LeaderOffsets> {
        let (replica, log) = self.world.replica(self.id, *partition)?;
        let leading = replica.state.leading_mut()?;
        leading.take_offsets(session, log.start())
    }

    fn hand_over(&mut self, partition: SimPartitionKey) {
        let (follower, lane) = (self.carrier.follower, self.carrier.lane.other());
        self.world.touch(self.id, (follower, lane), partition);
    }

    fn held_back(&mut self, _partition: &SimPartitionKey) -> Option<Duration> {
        None
    }
}

impl SimWorld {
    /// The stream to a follower has to look at a partition: it may have to be opened or closed.
    pub fn touch(&mut self, id: NodeId, to: (NodeId, ReplicationLane), key: SimPartitionKey) {
        let broker = self.broker(id);
        broker
            .pending_stream_work
            .touched
            .entry(to)
            .or_default()
            .insert(key);
        let mut streams = broker.to_followers.iter();
        let stream = streams.find(|(_, it)| (it.carrier.follower, it.carrier.lane) == to);
        match stream.map(|(conn, _)| *conn) {
            Some(conn) => self.wake_stream(id, conn, Duration::ZERO),
            None => self.set_timer(id, Duration::ZERO, SimTimer::Connect),
        }
    }

    /// Dials the followers for which something waits.
    pub fn connect(&mut self, id: NodeId) {
        let broker = self.broker(id);
        let mut needed = Vec::new();
        for (to, touched) in &mut broker.pending_stream_work.touched {
            let mut streams = broker.to_followers.values();
            if streams.any(|it| (it.carrier.follower, it.carrier.lane) == *to) {
                continue;
            }
            let replicas = &broker.replicas;
            touched.retain(|key| {
                let leader = replicas.get(key).and_then(|replica| replica.leader());
                leader.is_some_and(|leader| leader.follower(to.0).is_some())
            });
            let known = broker.image.broker(to.0);
            needed.extend(
                known
                    .filter(|_| !touched.is_empty())
                    .map(|it| (*to, it.epoch)),
            );
        }
        for ((follower, lane), broker_epoch) in needed {
            if let Some(conn) = self.dial(id, follower) {
                let carrier = FollowerStreamInfo {
                    conn,
                    follower,
                    broker_epoch,
                    lane,
                };
                let stream = ToFollowerStream {
                    carrier,
                    sender: None,
                    due: None,
                };
                self.broker(id).to_followers.insert(conn, stream);
                let own = self.broker(id).epoch.unwrap_or(BrokerEpoch::NONE);
                self.tell(conn, SimMessageToFollower::Hello(broker_epoch, own));
            }
        }
    }

    /// A follower speaks.
    pub fn on_follower_says(&mut self, id: NodeId, conn: ConnId, says: SimMessageToLeader) {
        let now = self.now;
        let Some(stream) = self.broker(id).to_followers.get_mut(&conn) else {
            return;
        };
        match says {
            SimMessageToLeader::Welcome => {
                stream.sender = Some(ReplicationSender::new(stream.carrier.lane, LIMITS));
            }
            SimMessageToLeader::NotMe => return self.end_stream(id, conn),
            SimMessageToLeader::Frame(items, consumed) => {
                let carrier = stream.carrier;
                let Some(mut sender) = stream.sender.take() else {
                    return;
                };
                sender.on_consumed(consumed);
                let mut led = LedHere {
                    world: self,
                    id,
                    carrier,
                };
                for item in items {
                    sender.on_message(&mut led, item, now);
                }
                self.keep_sender(id, conn, sender);
            }
        }
        self.on_stream_turn(id, conn);
    }

    fn keep_sender(
        &mut self,
        id: NodeId,
        conn: ConnId,
        sender: ReplicationSender<SimPartitionKey, Vec<SimRecord>>,
    ) {
        if let Some(stream) = self.broker(id).to_followers.get_mut(&conn) {
            stream.sender = Some(sender);
        }
    }

    /// The stream looks what there is to do, and says it.
    pub fn on_stream_turn(&mut self, id: NodeId, conn: ConnId) {
        let now = self.now;
        let broker = self.broker(id);
        let Some(stream) = broker.to_followers.get_mut(&conn) else {
            return;
        };
        stream.due = stream.due.filter(|due| *due > now);
        let carrier = stream.carrier;
        let known = broker.image.broker(carrier.follower).map(|it| it.epoch);
        if known != Some(carrier.broker_epoch) {
            return self.end_stream(id, conn);
        }
        let Some(mut sender) = stream.sender.take() else {
            return;
        };
        let to = (carrier.follower, carrier.lane);
        let touched = broker
            .pending_stream_work
            .touched
            .remove(&to)
            .unwrap_or_default();
        let (data, idle) = broker
            .pending_stream_work
            .ready
            .remove(&conn)
            .unwrap_or_default();
        let mut led = LedHere {
            world: self,
            id,
            carrier,
        };
        for key in touched {
            sender.on_touched(&mut led, key);
        }
        sender.mark(&data, &idle, now);
        sender.start_due_work(&mut led, now);
        let mut frames = Vec::new();
        while sender.has_frame(now) {
            frames.push(sender.pack(&mut led, now));
        }
        let (is_done, next) = (sender.is_done(), sender.next_deadline(now));
        self.keep_sender(id, conn, sender);
        for frame in frames.into_iter().filter(|frame| !frame.is_empty()) {
            self.tell(conn, SimMessageToFollower::Frame(frame));
        }
        if is_done {
            return self.end_stream(id, conn);
        }
        if let Some(next) = next {
            let soon = next.saturating_sub(now).max(Duration::from_micros(1));
            self.wake_stream(id, conn, soon);
        }
    }

    /// The stream gets a turn after that delay, unless it gets one before.
    fn wake_stream(&mut self, id: NodeId, conn: ConnId, delay: Duration) {
        let due = self.now + delay;
        if let Some(stream) = self.broker(id).to_followers.get_mut(&conn)
            && stream.due.is_none_or(|at| due < at)
        {
            stream.due = Some(due);
            self.set_timer(id, delay, SimTimer::Stream(conn));
        }
    }

    /// Partitions have something to send.
    pub fn wake_streams(&mut self, id: NodeId, marks: SendMarks) {
        for (conn, handle, urgency) in marks {
            let ready = self
                .broker(id)
                .pending_stream_work
                .ready
                .entry(conn)
                .or_default();
            match urgency {
                MarkUrgency::Data => ready.0.push(handle),
                MarkUrgency::Idle => ready.1.push(handle),
            }
            self.wake_stream(id, conn, Duration::ZERO);
        }
    }

    /// The log start of a partition moved: its followers hear of it.
    pub fn on_log_start(&mut self, id: NodeId, key: SimPartitionKey) {
        let mut marks = SendMarks::new();
        if let Some((replica, _)) = self.replica(id, key)
            && let Some(leading) = replica.state.leading_mut()
        {
            leading.mark(MarkUrgency::Idle, &mut marks);
        }
        self.wake_streams(id, marks);
    }

    /// A stream broke, at this end or that.
    pub fn on_stream_broken(&mut self, id: NodeId, conn: ConnId) {
        if self.broker(id).to_followers.contains_key(&conn) {
            self.end_stream(id, conn);
        } else {
            self.on_leader_gone(id, conn);
        }
    }

    /// Brokers came or went: streams look whether they still speak to the right process.
    pub fn look_at_followers(&mut self, id: NodeId) {
        let conns: Vec<ConnId> = self.broker(id).to_followers.keys().copied().collect();
        for conn in conns {
            self.wake_stream(id, conn, Duration::ZERO);
        }
    }

    /// All streams of the broker end.
    pub fn end_streams(&mut self, id: NodeId) {
        let broker = self.broker(id);
        let to_followers: Vec<ConnId> = broker.to_followers.keys().copied().collect();
        let from_leaders: Vec<ConnId> = broker.from_leaders.keys().copied().collect();
        for conn in to_followers {
            self.end_stream(id, conn);
        }
        for conn in from_leaders {
            self.on_leader_gone(id, conn);
        }
    }

    /// The next stream on that lane has to look at what this one carried.
    fn end_stream(&mut self, id: NodeId, conn: ConnId) {
        self.close_conn(conn, id);
        let broker = self.broker(id);
        broker.pending_stream_work.ready.remove(&conn);
        let Some(stream) = broker.to_followers.remove(&conn) else {
            return;
        };
        let carrier = stream.carrier;
        let mut led = LedHere {
            world: self,
            id,
            carrier,
        };
        let left: Option<Vec<_>> = stream.sender.map(|sender| sender.end(&mut led).collect());
        let to = (carrier.follower, carrier.lane);
        let touched = &mut self.broker(id).pending_stream_work.touched;
        touched
            .entry(to)
            .or_default()
            .extend(left.unwrap_or_default());
        self.set_timer(id, ms(20), SimTimer::Connect);
    }
}
