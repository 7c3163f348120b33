//! The follower's end of a connection from a leader: the partitions that are open on it, and the
//! responses to the leader.
//!
//! ```text
//!  Open ─► image has that epoch? ── not yet ─► parked, tried again with every image, for a while
//!              │ yes
//!              ▼
//!          Position ─► Reconcile (may wait for the disk) ─► Append … ─► one Ack per frame
//! ```
//!
//! A leader may be stale, so the partition validates each message by session and leader epoch. A
//! leader may also not be the process that is registered under its id: an earlier process that
//! resumes after a long pause knows the leader epoch too, but has an older log.

mod deferred;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use types::{BrokerEpoch, LeaderEpoch, Offset, PartitionIndex, TopicId};

use crate::LogCut;
use crate::{
    FollowerAck, FollowerRejection, LeaderLog, LeaderOffsets, LogExtent, MessageToFollower,
    MessageToLeader, OpenPartitionError, ReconcileAction, SessionId,
};
pub use deferred::DeferredAppends;

/// How long an opening waits for this broker's metadata to reach its leader epoch.
const PARKED_MAX: Duration = Duration::from_secs(3);
/// Partitions on one stream: more than any broker holds.
const OPEN_MAX: usize = 1 << 20;
/// Messages in one frame, well below what the leader takes.
const FRAME_ITEMS: usize = 4096;
/// The largest producer snapshot, which is also the largest that a log reads from its disk.
const SNAPSHOT_BYTES_MAX: usize = 512 << 20;

/// Whether the leader's process is the registered one, according to the follower's metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderStatus {
    /// The process is the registered one.
    Registered,
    /// The metadata has not reached its registration yet.
    Unknown,
    /// Another process has replaced it, or the broker was unregistered.
    Replaced,
}

impl LeaderStatus {
    /// Of the process that was registered with that epoch. The metadata have reached `metadata_offset`, and know
    /// `registered` under its id.
    #[must_use]
    pub fn of(
        epoch: BrokerEpoch,
        registered: Option<BrokerEpoch>,
        metadata_offset: Offset,
    ) -> Self {
        if registered == Some(epoch) {
            Self::Registered
        } else if registered > Some(epoch) || metadata_offset >= epoch.0 {
            // A broker epoch is the offset of the registration.
            Self::Replaced
        } else {
            Self::Unknown
        }
    }
}

/// What a broker knows about a partition that a leader opens. All metadata comes from one image,
/// which is read first, because a replica exists before an image shows it.
#[derive(Clone, Debug)]
pub struct PartitionLookup<P> {
    /// The status of the leader's process.
    pub leader: LeaderStatus,
    /// What the image says of the partition.
    pub registration: Option<KnownPartition>,
    /// The local replica.
    pub partition: Option<P>,
}

/// What an image says of a partition.
#[derive(Clone, Copy, Debug)]
pub struct KnownPartition {
    /// Its leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// Whether this broker has a replica.
    pub is_replica: bool,
}

/// Why a leader cannot open a partition now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenFailure {
    /// This broker has not heard of that leader epoch yet.
    NotYet,
    /// The leader is told why.
    Refused(FollowerRejection),
}

impl From<OpenPartitionError> for OpenFailure {
    fn from(error: OpenPartitionError) -> Self {
        match error {
            OpenPartitionError::Behind { .. } => Self::NotYet,
            OpenPartitionError::Stale { current } => {
                Self::Refused(FollowerRejection::StaleEpoch { current })
            }
            OpenPartitionError::Stopped => Self::Refused(FollowerRejection::Storage),
        }
    }
}

/// The replicas of a broker, as its connections from leaders need them.
pub trait FollowedPartitions {
    /// One of them; cheap to clone.
    type Partition: Clone;
    /// Whole batches.
    type Records;

    /// The size of these batches.
    fn size(&self, records: &Self::Records) -> usize;

    /// What is known of a partition.
    fn find(
        &mut self,
        topic_id: TopicId,
        index: PartitionIndex,
    ) -> PartitionLookup<Self::Partition>;

    /// The leader of that epoch opens it under that handle.
    ///
    /// # Errors
    /// See [`OpenFailure`].
    fn open(
        &mut self,
        partition: &Self::Partition,
        handle: u32,
        leader_epoch: LeaderEpoch,
    ) -> Result<(SessionId, LogExtent), OpenFailure>;

    /// The log is a prefix of the leader's up to that offset. Returns what to acknowledge now.
    ///
    /// # Errors
    /// Why not.
    fn follow(
        &mut self,
        partition: &Self::Partition,
        session: SessionId,
        at: (Offset, LeaderOffsets),
        leader: Option<LeaderLog>,
    ) -> Result<Option<FollowerAck>, FollowerRejection>;

    /// Writes records that begin at that offset. Returns what to acknowledge now.
    ///
    /// # Errors
    /// Why not.
    fn append(
        &mut self,
        partition: &Self::Partition,
        session: SessionId,
        at: (Offset, LeaderOffsets),
        records: Self::Records,
    ) -> Result<Option<FollowerAck>, FollowerRejection>;

    /// Charges an append to the follower's replication quota, if one applies to the partition.
    ///
    /// # Errors
    /// The time until the next attempt, if the quota is exhausted. Nothing is charged then.
    fn try_charge_quota(
        &mut self,
        partition: &Self::Partition,
        bytes: usize,
    ) -> Result<(), Duration>;

    /// The leader's high watermark or log start moved.
    ///
    /// # Errors
    /// Why that is refused.
    fn on_offsets(
        &mut self,
        partition: &Self::Partition,
        session: SessionId,
        offsets: LeaderOffsets,
    ) -> Result<(), FollowerRejection>;

    /// The session is over.
    fn close(&mut self, partition: &Self::Partition, session: SessionId);
}

/// A partition on this stream.
#[derive(Debug)]
struct Open<P> {
    partition: P,
    session: SessionId,
    /// See [`MessageToFollower::Open`].
    lost_end: Offset,
    /// For the next step of the reconciliation.
    leader: Option<Box<LeaderLog>>,
}

/// An opening that this broker's metadata are not ready for.
#[derive(Debug)]
struct Parked {
    request: Request,
    until: Duration,
}

#[derive(Debug)]
struct Request {
    handle: u32,
    topic_id: TopicId,
    index: PartitionIndex,
    leader_epoch: LeaderEpoch,
    lost_end: Offset,
}

/// A change to a log that blocks on the disk. Later messages depend on it, so
/// [`ReplicationReceiver::on_done`] must be called before the next one is handled.
#[derive(Debug)]
pub struct PendingLogCut<P> {
    /// The partition's handle.
    pub handle: u32,
    /// The partition.
    pub partition: P,
    /// The session that requested the change.
    pub session: SessionId,
    /// The change to make.
    pub cut: LogCut,
    /// The leader's log, if it has described it.
    pub leader: Option<LeaderLog>,
    /// The leader's producer snapshot, with [`LogCut::StartAt`] in a tiered partition.
    pub producers: Option<Vec<u8>>,
}

/// The follower's end of one stream. Times are monotonic.
#[derive(Debug)]
pub struct ReplicationReceiver<P> {
    open: BTreeMap<u32, Open<P>>,
    parked: VecDeque<Parked>,
    /// The responses for the next frame.
    answers: Vec<MessageToLeader>,
    consumed_bytes: u64,
    /// Whether `consumed_bytes` was reported to the leader.
    is_reported: bool,
    /// The handle whose producer snapshot is arriving, with the pieces so far.
    snapshot: Option<(u32, Vec<u8>)>,
}

impl<P> Default for ReplicationReceiver<P> {
    fn default() -> Self {
        Self {
            open: BTreeMap::new(),
            parked: VecDeque::new(),
            answers: Vec::new(),
            consumed_bytes: 0,
            is_reported: true,
            snapshot: None,
        }
    }
}

impl<P: Clone> ReplicationReceiver<P> {
    /// The partition of that handle, if it is open.
    fn partition(&self, handle: u32) -> Option<&P> {
        self.open.get(&handle).map(|open| &open.partition)
    }

    /// When [`ReplicationReceiver::give_up_parked`] has something to do; `None` if nothing waits for newer metadata.
    #[must_use]
    pub fn parked_until(&self) -> Option<Duration> {
        self.parked.iter().map(|parked| parked.until).min()
    }

    /// Acts on one message. Returns what has to wait for the disk.
    pub fn on_message<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        message: MessageToFollower<R>,
        now: impl FnOnce() -> Duration,
    ) -> Option<PendingLogCut<P>> {
        match message {
            MessageToFollower::Open {
                handle,
                topic_id,
                partition,
                leader_epoch,
                lost_end,
            } => {
                let request = Request {
                    handle,
                    topic_id,
                    index: partition,
                    leader_epoch,
                    lost_end,
                };
                self.try_open(followed, request, now() + PARKED_MAX);
            }
            MessageToFollower::LeaderLog { handle, log } => {
                if let Some(open) = self.open.get_mut(&handle) {
                    open.leader = Some(log);
                }
            }
            MessageToFollower::Reconcile { handle, reconcile } => {
                return self.on_reconcile(followed, handle, reconcile);
            }
            MessageToFollower::StartWithProducers {
                handle,
                offset,
                piece,
                is_last,
            } => {
                return self.on_snapshot_piece(followed, handle, &piece, is_last.then_some(offset));
            }
            MessageToFollower::Append {
                handle,
                base_offset,
                offsets,
                batches,
            } => {
                self.consumed_bytes += followed.size(&batches) as u64;
                self.is_reported = false;
                // Messages for partitions that are not open were on their way when the leader was told.
                if let Some(open) = self.open.get(&handle) {
                    let at = (base_offset, offsets);
                    let appended = followed.append(&open.partition, open.session, at, batches);
                    self.acknowledge_or_refuse(followed, handle, appended);
                }
            }
            MessageToFollower::Offsets { handle, offsets } => {
                if let Some(open) = self.open.get(&handle) {
                    let taken = followed.on_offsets(&open.partition, open.session, offsets);
                    self.acknowledge_or_refuse(followed, handle, taken.map(|()| None));
                }
            }
            MessageToFollower::Close { handle } => {
                self.parked.retain(|parked| parked.request.handle != handle);
                self.close(followed, handle);
            }
        }
        None
    }

    fn on_reconcile<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        handle: u32,
        reconcile: ReconcileAction,
    ) -> Option<PendingLogCut<P>> {
        let open = self.open.get_mut(&handle)?;
        let leader = open.leader.take().map(|log| *log);
        let cut = match reconcile {
            ReconcileAction::Follow { offset, offsets } => {
                let result = if offset < open.lost_end {
                    Err(FollowerRejection::Diverged)
                } else {
                    followed.follow(&open.partition, open.session, (offset, offsets), leader)
                };
                self.acknowledge_or_refuse(followed, handle, result);
                return None;
            }
            ReconcileAction::Skip { end_offset } => LogCut::Skip { end_offset },
            ReconcileAction::Truncate {
                leader_epoch,
                end_offset,
            } => LogCut::Truncate {
                leader_epoch,
                end_offset,
            },
            ReconcileAction::StartAt { offset } => LogCut::StartAt { offset },
        };
        Some(PendingLogCut {
            handle,
            partition: open.partition.clone(),
            session: open.session,
            cut,
            leader,
            producers: None,
        })
    }

    /// `start_offset` is set with the last piece.
    fn on_snapshot_piece<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        handle: u32,
        piece: &[u8],
        start_offset: Option<Offset>,
    ) -> Option<PendingLogCut<P>> {
        let open = self.open.get_mut(&handle)?;
        let (owner, snapshot) = self.snapshot.get_or_insert((handle, Vec::new()));
        if *owner != handle || snapshot.len() + piece.len() > SNAPSHOT_BYTES_MAX {
            self.refuse(followed, handle, FollowerRejection::Diverged);
            return None;
        }
        snapshot.extend_from_slice(piece);
        let offset = start_offset?;
        Some(PendingLogCut {
            handle,
            partition: open.partition.clone(),
            session: open.session,
            cut: LogCut::StartAt { offset },
            leader: open.leader.take().map(|log| *log),
            producers: self.snapshot.take().map(|(_, snapshot)| snapshot),
        })
    }

    /// The log was cut, or could not be.
    pub fn on_done<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        handle: u32,
        done: Result<LogExtent, FollowerRejection>,
    ) {
        match done {
            Ok(position) => self
                .answers
                .push(MessageToLeader::Position { handle, position }),
            Err(reason) => self.refuse(followed, handle, reason),
        }
    }

    /// Opens the partition, or leaves the opening parked until this broker knows more.
    fn try_open<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        request: Request,
        until: Duration,
    ) {
        let handle = request.handle;
        if self.open.len() + self.parked.len() >= OPEN_MAX {
            self.refuse(followed, handle, FollowerRejection::NotReplica);
            return;
        }
        let found = followed.find(request.topic_id, request.index);
        let known = found.registration;
        match found.leader {
            LeaderStatus::Registered => {}
            LeaderStatus::Unknown => {
                self.park(request, until);
                return;
            }
            LeaderStatus::Replaced => {
                let current = known.map_or(request.leader_epoch, |known| known.leader_epoch);
                self.refuse(followed, handle, FollowerRejection::StaleEpoch { current });
                return;
            }
        }
        let Some(partition) = found.partition else {
            self.on_missing(followed, known, request, until);
            return;
        };
        let (session, position) = match followed.open(&partition, handle, request.leader_epoch) {
            Ok(opened) => opened,
            Err(OpenFailure::NotYet) => {
                self.park(request, until);
                return;
            }
            Err(OpenFailure::Refused(reason)) => {
                self.refuse(followed, handle, reason);
                return;
            }
        };
        let open = Open {
            partition,
            session,
            lost_end: request.lost_end,
            leader: None,
        };
        self.open.insert(handle, open);
        self.answers
            .push(MessageToLeader::Position { handle, position });
    }

    /// There is no such replica here: not yet, not any more, or its log cannot be opened.
    fn on_missing<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        known: Option<KnownPartition>,
        request: Request,
        until: Duration,
    ) {
        let known = known.filter(|known| known.leader_epoch >= request.leader_epoch);
        match known.map(|known| known.is_replica) {
            None => self.park(request, until),
            Some(true) => self.refuse(followed, request.handle, FollowerRejection::Storage),
            Some(false) => self.refuse(followed, request.handle, FollowerRejection::NotReplica),
        }
    }

    fn park(&mut self, request: Request, until: Duration) {
        self.parked.push_back(Parked { request, until });
    }

    /// Tries the parked openings again, because a newer image may allow them.
    pub fn try_parked<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
    ) {
        for parked in std::mem::take(&mut self.parked) {
            self.try_open(followed, parked.request, parked.until);
        }
    }

    /// Openings that have waited too long are refused.
    pub fn give_up_parked(&mut self, now: Duration) {
        let answers = &mut self.answers;
        self.parked.retain(|parked| {
            let is_over = parked.until <= now;
            if is_over {
                let handle = parked.request.handle;
                let reason = FollowerRejection::Behind;
                answers.push(MessageToLeader::Refused { handle, reason });
            }
            !is_over
        });
    }

    /// Something to acknowledge comes later: records that had to be synced, a log start that had to be written down.
    /// `None`: the log is out of service.
    pub fn on_late<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        (handle, session): (u32, SessionId),
        acked: Option<FollowerAck>,
    ) {
        if self
            .open
            .get(&handle)
            .is_some_and(|open| open.session == session)
        {
            let acked = acked.ok_or(FollowerRejection::Storage);
            self.acknowledge_or_refuse(followed, handle, acked.map(Some));
        }
    }

    fn acknowledge_or_refuse<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        handle: u32,
        result: Result<Option<FollowerAck>, FollowerRejection>,
    ) {
        match result {
            Ok(Some(acked)) => {
                let ack = MessageToLeader::Ack { handle, acked };
                // Only the last of several acknowledgements in a row is worth sending.
                match self.answers.last_mut() {
                    Some(last @ MessageToLeader::Ack { .. }) if last.handle() == handle => {
                        *last = ack;
                    }
                    _ => self.answers.push(ack),
                }
            }
            Ok(None) => {}
            Err(reason) => self.refuse(followed, handle, reason),
        }
    }

    fn refuse<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        handle: u32,
        reason: FollowerRejection,
    ) {
        self.close(followed, handle);
        self.answers
            .push(MessageToLeader::Refused { handle, reason });
    }

    fn close<R>(
        &mut self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        handle: u32,
    ) {
        self.snapshot.take_if(|(owner, _)| *owner == handle);
        if let Some(open) = self.open.remove(&handle) {
            followed.close(&open.partition, open.session);
        }
    }

    /// Has the next frame sent even if it has no news, as a sign of life.
    pub const fn repeat_answer(&mut self) {
        self.is_reported = false;
    }

    /// The next frame to the leader: messages, and how many record bytes were taken off the stream since it began. `None`
    /// if there is nothing to say.
    pub fn take_answer(&mut self) -> Option<(Vec<MessageToLeader>, u64)> {
        if self.answers.is_empty() && self.is_reported {
            return None;
        }
        self.is_reported = true;
        let count = self.answers.len().min(FRAME_ITEMS);
        let items = self.answers.drain(..count).collect();
        Some((items, self.consumed_bytes))
    }

    /// The stream is over: nothing that may still be under way on it counts. Each step of the iterator closes a partition.
    pub fn end<R>(
        self,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
    ) -> impl Iterator<Item = ()> {
        (self.open.into_values()).map(|open| followed.close(&open.partition, open.session))
    }
}
