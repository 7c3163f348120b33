//! A partition's leader, and the streams that carry the partition to its followers.
//!
//! ```text
//!  append ─► streams marked ─► (no lock) tasks of the connections woken
//!  task of a connection ─► next ─► records from there on, or offsets that moved ─► on_sent
//! ```

use smallvec::SmallVec;
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset};

use crate::{
    AckError, EpochHistory, LeaderOffsets, LogExtent, ReconcileAction, ReplicationLane,
    ReplicationSession, SessionId, WatchedLeader,
};

/// How soon a stream must send for a partition that was marked as ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MarkUrgency {
    /// Only the high watermark or the log start offset moved. This may wait a few milliseconds to
    /// be batched.
    Idle,
    /// Records are waiting.
    Data,
}

/// A connection to a follower, as seen by the partitions that it carries.
pub trait FollowerLink {
    /// Collects the connections whose tasks are woken once all locks are released.
    type Wakes;

    /// The follower's node id.
    fn follower(&self) -> NodeId;

    /// The follower's broker epoch, to which acknowledgements on this connection are attributed.
    fn broker_epoch(&self) -> BrokerEpoch;

    /// The purpose of the connection.
    fn lane(&self) -> ReplicationLane;

    /// Marks the partition with this handle as having something to send.
    fn mark(&self, handle: u32, urgency: MarkUrgency, wakes: &mut Self::Wakes);
}

/// Whether a connection should carry a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenDecision {
    /// It should. The session is open in this leader epoch, and the follower must be notified.
    Open(LeaderEpoch),
    /// Another connection carries the partition.
    Elsewhere,
    /// This broker is not the leader, or the follower is not a replica.
    NotLed,
}

/// What a stream should send now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextSend {
    /// Records. The caller reports them with [`PartitionLeadership::on_sent`].
    Records {
        /// The offset of the first record.
        from: Offset,
    },
    /// The high watermark or the log start offset moved.
    Offsets(LeaderOffsets),
    /// The follower is up to date, or cannot be sent anything yet.
    Nothing,
}

/// What accompanies records that are about to be sent on a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SendInfo {
    /// The leader's offsets to send with the records.
    pub offsets: LeaderOffsets,
    /// Whether more records are waiting after these.
    pub has_more: bool,
}

/// The partition on a connection to one follower.
#[derive(Clone, Debug)]
struct Stream<L> {
    link: L,
    session: SessionId,
    handle: u32,
    /// Where the next records begin; `None` until the logs are reconciled.
    next_offset: Option<Offset>,
    marked: Option<MarkUrgency>,
    /// What the follower has heard.
    sent_offsets: LeaderOffsets,
    /// The greatest log start offset that was sent. A download from the bucket lowers the current one.
    sent_start_max: Offset,
}

/// The state that a replica keeps while it is the leader. The partition's lock protects it.
#[derive(Clone, Debug)]
pub struct PartitionLeadership<L> {
    /// The ISR and the high watermark.
    pub leader: WatchedLeader,
    since: LeaderEpoch,
    producer_expiry_offset: Offset,
    /// At most one stream per follower.
    streams: SmallVec<[Stream<L>; 2]>,
}

impl<L: FollowerLink> PartitionLeadership<L> {
    /// Without streams yet. `since` as in [`PartitionLeadership::since`].
    pub(crate) fn new(leader: WatchedLeader, since: LeaderEpoch) -> Self {
        Self {
            leader,
            since,
            producer_expiry_offset: 0,
            streams: SmallVec::new(),
        }
    }

    /// The epoch in which this broker began to lead and since which no other has led: its log holds all that it
    /// appended from there on, at the same offsets.
    #[must_use]
    pub const fn since(&self) -> LeaderEpoch {
        self.since
    }

    /// A connection offers to carry the partition under `handle`.
    pub fn open(&mut self, link: L, session: SessionId, handle: u32) -> OpenDecision {
        let follower = link.follower();
        if self.streams.iter().any(|it| it.link.follower() == follower) {
            return OpenDecision::Elsewhere;
        }
        let opened = ReplicationSession {
            id: session,
            broker_epoch: link.broker_epoch(),
        };
        if self.leader.wake().on_open(follower, opened).is_err() {
            return OpenDecision::NotLed;
        }
        self.streams.push(Stream {
            link,
            session,
            handle,
            next_offset: None,
            marked: None,
            sent_start_max: -1,
            sent_offsets: LeaderOffsets {
                high_watermark: -1,
                log_start_offset: -1,
                producer_expiry_offset: 0,
            },
        });
        OpenDecision::Open(self.leader.leader_epoch())
    }

    /// Whether the session still carries the partition.
    #[must_use]
    pub fn has(&self, session: SessionId) -> bool {
        self.streams.iter().any(|it| it.session == session)
    }

    /// The connection broke, or gives the partition up.
    pub fn close(&mut self, session: SessionId) {
        if let Some(at) = self.streams.iter().position(|it| it.session == session) {
            self.remove_stream(at);
        }
    }

    /// Ends the sessions on which a greater log start offset may still be in flight. The caller must have the returned
    /// links open the partition again.
    pub fn close_sessions_starting_after(&mut self, log_start_offset: Offset) -> Vec<L> {
        let mut links = Vec::new();
        let is_outdated = |stream: &Stream<L>| stream.sent_start_max > log_start_offset;
        while let Some(at) = self.streams.iter().position(is_outdated) {
            links.push(self.remove_stream(at));
        }
        links
    }

    fn remove_stream(&mut self, at: usize) -> L {
        let Stream { link, session, .. } = self.streams.remove(at);
        self.leader.wake().on_disconnect(link.follower(), session);
        link
    }

    /// Drops streams to nodes that are no replicas any more.
    pub(crate) fn close_removed_replicas(&mut self) {
        let Self {
            leader, streams, ..
        } = self;
        streams.retain(|it| leader.follower(it.link.follower()).is_some());
    }

    /// The follower said where its log stands. Returns what makes it a prefix of this one, and the new high watermark if
    /// it moved. [`PartitionLeadership::on_follow`] must follow if the answer is [`ReconcileAction::Follow`].
    pub(crate) fn on_position(
        &mut self,
        follower: NodeId,
        session: SessionId,
        position: &LogExtent,
        log_start_offset: Offset,
        history: &dyn EpochHistory,
    ) -> Result<(ReconcileAction, Option<Offset>), AckError> {
        let leader = self.leader.wake();
        let (mut reconcile, advanced) =
            leader.on_position(follower, session, position, log_start_offset, history)?;
        if let ReconcileAction::Follow { offsets, .. } = &mut reconcile {
            offsets.producer_expiry_offset = self.producer_expiry_offset;
        }
        Ok((reconcile, advanced))
    }

    /// The logs of leader and follower are one up to `offset`: records follow.
    pub(crate) fn on_follow(
        &mut self,
        session: SessionId,
        offset: Offset,
        offsets: LeaderOffsets,
        wakes: &mut L::Wakes,
    ) {
        let log_end_offset = self.leader.log_end_offset();
        let Some(stream) = self.stream(session) else {
            return;
        };
        stream.next_offset = Some(offset);
        stream.update_sent_offsets(offsets);
        if offset < log_end_offset {
            stream.mark(MarkUrgency::Data, wakes);
        }
    }

    /// Sets [`LeaderOffsets::producer_expiry_offset`]. If it has moved, the followers hear of it soon.
    pub fn set_producer_expiry_offset(&mut self, offset: Offset, wakes: &mut L::Wakes) {
        if offset > self.producer_expiry_offset {
            self.producer_expiry_offset = offset;
            self.mark(MarkUrgency::Idle, wakes);
        }
    }

    /// Whether a stream takes new records as they come.
    #[must_use]
    pub fn is_followed(&self) -> bool {
        self.streams.iter().any(Stream::is_live)
    }

    /// Where the slowest of the streams goes on that take new records as they come; `None` without such a stream.
    #[must_use]
    pub fn slowest(&self) -> Option<Offset> {
        let live = self.streams.iter().filter(|it| it.is_live());
        live.filter_map(|it| it.next_offset).min()
    }

    /// Something changed: new records, or the offsets that go with them.
    pub fn mark(&mut self, urgency: MarkUrgency, wakes: &mut L::Wakes) {
        for stream in self.streams.iter_mut().filter(|it| it.is_live()) {
            stream.mark(urgency, wakes);
        }
    }

    /// What the stream should send now; `None` if the session is over.
    pub fn next(
        &mut self,
        session: SessionId,
        has_room: bool,
        log_start_offset: Offset,
    ) -> Option<NextSend> {
        let log_end_offset = self.leader.log_end_offset();
        let offsets = self.offsets(log_start_offset);
        let stream = self.stream(session)?;
        stream.marked = None;
        let Some(from) = stream.next_offset else {
            return Some(NextSend::Nothing);
        };
        if from < log_end_offset && has_room {
            return Some(NextSend::Records { from });
        }
        Some(match stream.update_sent_offsets(offsets) {
            true => NextSend::Offsets(offsets),
            false => NextSend::Nothing,
        })
    }

    /// Records from `from` up to `end_offset` are about to be sent. `None` if they are not what comes next.
    pub fn on_sent(
        &mut self,
        session: SessionId,
        from: Offset,
        end_offset: Offset,
        log_start_offset: Offset,
    ) -> Option<SendInfo> {
        let offsets = LeaderOffsets {
            producer_expiry_offset: 0,
            ..self.offsets(log_start_offset)
        };
        let has_more = end_offset < self.leader.log_end_offset();
        let stream = self.stream(session)?;
        if stream.next_offset != Some(from) {
            return None;
        }
        stream.next_offset = Some(end_offset);
        stream.update_sent_offsets(offsets);
        Some(SendInfo { offsets, has_more })
    }

    /// The offsets to tell on the session, if they are news to its follower.
    pub fn take_offsets(
        &mut self,
        session: SessionId,
        log_start_offset: Offset,
    ) -> Option<LeaderOffsets> {
        let offsets = self.offsets(log_start_offset);
        let stream = self.stream(session)?;
        if stream.marked == Some(MarkUrgency::Idle) {
            stream.marked = None;
        }
        let is_news = stream.next_offset.is_some() && stream.update_sent_offsets(offsets);
        is_news.then_some(offsets)
    }

    /// What goes with everything that is sent now.
    #[must_use]
    pub fn offsets(&self, log_start_offset: Offset) -> LeaderOffsets {
        LeaderOffsets {
            high_watermark: self.leader.high_watermark(),
            log_start_offset,
            producer_expiry_offset: self.producer_expiry_offset,
        }
    }

    fn stream(&mut self, session: SessionId) -> Option<&mut Stream<L>> {
        self.streams.iter_mut().find(|it| it.session == session)
    }
}

impl<L: FollowerLink> Stream<L> {
    /// Whether new records go over it as they come. The catch-up lane looks for itself.
    fn is_live(&self) -> bool {
        self.link.lane().is_live() && self.next_offset.is_some()
    }

    fn mark(&mut self, urgency: MarkUrgency, wakes: &mut L::Wakes) {
        if self.marked < Some(urgency) {
            self.marked = Some(urgency);
            self.link.mark(self.handle, urgency, wakes);
        }
    }

    /// The follower will hear these offsets. Returns whether they are news to it.
    fn update_sent_offsets(&mut self, offsets: LeaderOffsets) -> bool {
        let sent_expiry = self.sent_offsets.producer_expiry_offset;
        let is_news = offsets.high_watermark > self.sent_offsets.high_watermark
            || offsets.log_start_offset > self.sent_offsets.log_start_offset
            || offsets.producer_expiry_offset > sent_expiry;
        self.sent_start_max = self.sent_start_max.max(offsets.log_start_offset);
        self.sent_offsets = LeaderOffsets {
            producer_expiry_offset: offsets.producer_expiry_offset.max(sent_expiry),
            ..offsets
        };
        is_news
    }
}
