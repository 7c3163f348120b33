//! The follower's ends of replication streams: the product's [`ReplicationReceiver`] on simulated logs.

use replication::{
    FollowedPartitions, FollowerAck, FollowerError, FollowerRejection, KnownPartition,
    LeaderOffsets, LeaderRanges, LeaderStatus, LogCut, LogExtent, OpenFailure, PartitionLookup,
    PendingLogCut, ReplicationReceiver, SessionId,
};
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionIndex, TopicId};

use super::FromLeaderStream;
use super::former::id_of;
use crate::log::SimRecord;
use crate::message::{SimMessageToFollower, SimMessageToLeader, SimPartitionKey};
use crate::net::ConnId;
use crate::say;
use crate::world::SimWorld;

/// The replicas of a broker, for one of its streams.
struct FollowedHere<'a> {
    world: &'a mut SimWorld,
    id: NodeId,
    conn: ConnId,
    leader: (NodeId, BrokerEpoch),
}

impl FollowedPartitions for FollowedHere<'_> {
    type Partition = SimPartitionKey;
    type Records = Vec<SimRecord>;

    fn size(&self, records: &Vec<SimRecord>) -> usize {
        records.len()
    }

    fn find(
        &mut self,
        topic_id: TopicId,
        index: PartitionIndex,
    ) -> PartitionLookup<SimPartitionKey> {
        let (own, key) = (id_of(self.id), (topic_id, index));
        let leader = self.world.leader_status(self.id, self.leader);
        let broker = self.world.broker(self.id);
        let known = broker.image.partition(topic_id, index);
        PartitionLookup {
            leader,
            registration: known.map(|known| KnownPartition {
                leader_epoch: known.leader_epoch,
                is_replica: known.replicas.contains(&own),
            }),
            partition: broker.replicas.contains_key(&key).then_some(key),
        }
    }

    fn open(
        &mut self,
        partition: &SimPartitionKey,
        handle: u32,
        leader_epoch: LeaderEpoch,
    ) -> Result<(SessionId, LogExtent), OpenFailure> {
        let (id, leader) = (self.id, self.leader.0);
        let broker = self.world.broker(id);
        if broker.is_full {
            return Err(OpenFailure::Refused(FollowerRejection::Storage));
        }
        let session = SessionId(broker.number());
        let Some((replica, log)) = self.world.replica(id, *partition) else {
            return Err(OpenFailure::NotYet);
        };
        let follower = replica.state.follower_of(leader, leader_epoch)?;
        follower.on_open(session, leader_epoch)?;
        replica.route = Some((self.conn, handle));
        let position = log.position();
        let name = self.world.name(*partition);
        say!(
            self.world,
            id,
            "lets {leader} open {name} in epoch {leader_epoch}"
        );
        Ok((session, position))
    }

    fn follow(
        &mut self,
        partition: &SimPartitionKey,
        session: SessionId,
        (offset, offsets): (Offset, LeaderOffsets),
        _leader: Option<&LeaderRanges>,
    ) -> Result<Option<FollowerAck>, FollowerRejection> {
        let replica = self.world.replica(self.id, *partition);
        let (replica, log) = replica.ok_or(FollowerRejection::NotReplica)?;
        let follower = replica.state.following_mut();
        let follower = follower.ok_or(FollowerError::OtherSession)?;
        follower.on_follow(session, offset, log.end())?;
        self.on_offsets(partition, session, offsets)?;
        Ok(self.world.acknowledge(self.id, *partition).map(|it| it.1))
    }

    fn append(
        &mut self,
        partition: &SimPartitionKey,
        session: SessionId,
        (base_offset, offsets): (Offset, LeaderOffsets),
        records: Vec<SimRecord>,
    ) -> Result<Option<FollowerAck>, FollowerRejection> {
        let (world, id) = (&mut *self.world, self.id);
        let now_ms = world.wall_ms(id);
        let fits = world.fits(id, records.len());
        let (replica, log) = world
            .replica(id, *partition)
            .ok_or(FollowerRejection::NotReplica)?;
        let follower = replica.state.following_mut();
        let follower = follower.ok_or(FollowerError::OtherSession)?;
        follower.on_append(session, base_offset, log.end())?;
        if !fits {
            world.on_failed_write(id);
            return Err(FollowerRejection::Storage);
        }
        for record in records {
            log.append(record, now_ms);
        }
        self.on_offsets(partition, session, offsets)?;
        Ok(self.world.acknowledge(id, *partition).map(|it| it.1))
    }

    fn on_offsets(
        &mut self,
        partition: &SimPartitionKey,
        session: SessionId,
        offsets: LeaderOffsets,
    ) -> Result<(), FollowerRejection> {
        let replica = self.world.replica(self.id, *partition);
        let (replica, log) = replica.ok_or(FollowerRejection::NotReplica)?;
        let (start, _moved) = replica.state.on_offsets(session, offsets, log.end())?;
        if start > log.start() {
            log.raise_start(start);
        }
        replica.state.on_log_start(log.start());
        Ok(())
    }

    fn close(&mut self, partition: &SimPartitionKey, session: SessionId) {
        let replica = self.world.replica(self.id, *partition);
        if let Some(follower) = replica.and_then(|(replica, _)| replica.state.following_mut()) {
            follower.on_close(session);
        }
    }
}

impl SimWorld {
    /// What a broker's metadata say of a process that leads.
    fn leader_status(
        &mut self,
        id: NodeId,
        (leader, epoch): (NodeId, BrokerEpoch),
    ) -> LeaderStatus {
        let image = &self.broker(id).image;
        let registered = image.broker(leader).map(|it| it.epoch);
        LeaderStatus::of(epoch, registered, image.offset())
    }

    /// A leader speaks.
    pub fn on_leader_says(
        &mut self,
        id: NodeId,
        from: NodeId,
        conn: ConnId,
        says: SimMessageToFollower,
    ) {
        match says {
            SimMessageToFollower::Hello(epoch, leader_epoch) => {
                let leader = (id_of(from), leader_epoch);
                let is_meant = self.broker(id).epoch == Some(epoch) && self.broker(id).is_serving;
                if !is_meant || self.leader_status(id, leader) == LeaderStatus::Replaced {
                    return self.answer(conn, SimMessageToLeader::NotMe);
                }
                let receiver = ReplicationReceiver::default();
                let stream = FromLeaderStream { leader, receiver };
                self.broker(id).from_leaders.insert(conn, stream);
                self.answer(conn, SimMessageToLeader::Welcome);
            }
            SimMessageToFollower::Frame(items) => {
                let now = self.now;
                self.on_receiver(id, conn, |receiver, mut followed| {
                    for item in items {
                        let work = receiver.on_message(&mut followed, item, || now);
                        carry_out(receiver, &mut followed, work);
                    }
                });
            }
        }
    }

    /// Does something at the follower's end of a stream; then the leader is answered.
    fn on_receiver(
        &mut self,
        id: NodeId,
        conn: ConnId,
        act: impl FnOnce(&mut ReplicationReceiver<SimPartitionKey>, FollowedHere<'_>),
    ) {
        // Out of the map meanwhile: it looks at the rest of the broker.
        let Some(mut stream) = self.broker(id).from_leaders.remove(&conn) else {
            return;
        };
        let followed = FollowedHere {
            world: self,
            id,
            conn,
            leader: stream.leader,
        };
        act(&mut stream.receiver, followed);
        while let Some((items, consumed)) = stream.receiver.take_answer() {
            self.answer(conn, SimMessageToLeader::Frame(items, consumed));
        }
        self.broker(id).from_leaders.insert(conn, stream);
    }

    /// Openings that waited for metadata are looked at again, or given up.
    pub fn retry_parked(&mut self, id: NodeId) {
        let now = self.now;
        let conns: Vec<ConnId> = self.broker(id).from_leaders.keys().copied().collect();
        for conn in conns {
            self.on_receiver(id, conn, |receiver, mut followed| {
                receiver.give_up_parked(now);
                receiver.try_parked(&mut followed);
            });
        }
    }

    /// Cuts a log as its leader wants it.
    fn cut_log(
        &mut self,
        id: NodeId,
        work: &PendingLogCut<SimPartitionKey>,
    ) -> Result<LogExtent, FollowerRejection> {
        let (key, session) = (work.partition, work.session);
        let (replica, log) = self.replica(id, key).ok_or(FollowerRejection::NotReplica)?;
        let state = &mut replica.state;
        match work.cut {
            LogCut::Truncate {
                leader_epoch,
                end_offset,
            } => {
                let to = (leader_epoch, end_offset);
                let cut = state.on_truncate(session, to, &log.position(), log)?;
                log.truncate(cut.offset);
                state.on_cut(state.high_watermark().min(log.end()));
                self.check_cut(id, key, cut.is_below_high_watermark);
            }
            LogCut::StartAt { offset } => {
                let follower = state.following_mut().ok_or(FollowerError::OtherSession)?;
                follower.on_start_at(session, offset)?;
                log.restart_at(offset);
                state.on_cut(offset);
            }
        }
        say!(self, id, "cuts {}: {:?}", self.name(key), work.cut);
        let left = self.replica(id, key).map(|(_, log)| log.position());
        left.ok_or(FollowerRejection::NotReplica)
    }

    /// What a follower has to acknowledge now, and on which session; in a durable topic the rest waits for a sync.
    pub fn acknowledge(
        &mut self,
        id: NodeId,
        key: SimPartitionKey,
    ) -> Option<(SessionId, FollowerAck)> {
        self.ask_sync(id, key);
        let is_durable = self.plan.is_durable;
        let (replica, log) = self.replica(id, key)?;
        let durable = is_durable.then(|| log.durable_end());
        let follower = replica.state.following_mut()?;
        let (session, log_end_offset) = follower.acknowledge(log.end(), durable)?;
        let acked = FollowerAck {
            log_end_offset,
            log_start_offset: Some(log.start()),
        };
        Some((session, acked))
    }

    /// A follower's log is synced: its leader is told.
    pub fn acknowledge_late(&mut self, id: NodeId, key: SimPartitionKey) {
        let Some((session, acked)) = self.acknowledge(id, key) else {
            return;
        };
        let route = self.replica(id, key).and_then(|(replica, _)| replica.route);
        if let Some((conn, handle)) = route {
            self.on_receiver(id, conn, |receiver, mut followed| {
                receiver.on_late(&mut followed, (handle, session), Some(acked));
            });
        }
    }

    /// The stream from a leader broke.
    pub fn on_leader_gone(&mut self, id: NodeId, conn: ConnId) {
        if let Some(stream) = self.broker(id).from_leaders.remove(&conn) {
            let mut followed = FollowedHere {
                world: self,
                id,
                conn,
                leader: stream.leader,
            };
            stream.receiver.end(&mut followed).for_each(drop);
        }
    }
}

fn carry_out(
    receiver: &mut ReplicationReceiver<SimPartitionKey>,
    followed: &mut FollowedHere<'_>,
    work: Option<PendingLogCut<SimPartitionKey>>,
) {
    if let Some(work) = work {
        let done = followed.world.cut_log(followed.id, &work);
        receiver.on_done(followed, work.handle, done);
    }
}
