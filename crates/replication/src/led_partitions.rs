//! What a [`ReplicationSender`](crate::ReplicationSender) needs of the partitions that it carries.

use std::time::Duration;

use types::{LeaderEpoch, Offset};

use crate::{
    AckError, FollowerAck, FollowerRejection, LeaderLog, LeaderOffsets, LogExtent, PartitionKey,
    ReconcileAction, SessionId,
};

/// The partitions that a broker leads, as its connections to followers need them.
pub trait LedPartitions {
    /// One of them; cheap to clone.
    type Partition: Clone;
    /// Whole batches, as they are in the log.
    type Records;

    /// Its name.
    fn key(&self, partition: &Self::Partition) -> PartitionKey;

    /// Offers to carry it under that handle. `None` if another connection does, or if it is not led here for that
    /// follower.
    fn open(&mut self, partition: &Self::Partition, handle: u32) -> Option<OpenedPartition>;

    /// Whether the session still carries it.
    fn has(&mut self, partition: &Self::Partition, session: SessionId) -> bool;

    /// The session is over.
    fn close(&mut self, partition: &Self::Partition, session: SessionId);

    /// The leader's log, for a follower at this position. `None` if the follower may not know the message.
    fn leader_log(
        &mut self,
        _partition: &Self::Partition,
        _position: &LogExtent,
    ) -> Option<LeaderLog> {
        None
    }

    /// [`TieredLeaderLog::restart_offset`](crate::TieredLeaderLog::restart_offset) if the partition is tiered.
    fn restart_offset(
        &mut self,
        _partition: &Self::Partition,
        _position: &LogExtent,
        _restarted_at: Option<Offset>,
    ) -> Option<Offset> {
        None
    }

    /// Begins to read the producer snapshot at an offset that [`restart_offset`](Self::restart_offset) has returned.
    /// [`ReplicationSender::on_producers`](crate::ReplicationSender::on_producers) must follow.
    ///
    /// # Errors
    /// If no read has begun.
    fn read_producers(
        &mut self,
        _partition: &Self::Partition,
        _session: SessionId,
        _offset: Offset,
    ) -> Result<(), ReadBackoff> {
        Err(ReadBackoff::LogChanged)
    }

    /// The follower said where its log stands.
    ///
    /// # Errors
    /// Nothing was counted.
    fn on_position(
        &mut self,
        partition: &Self::Partition,
        session: SessionId,
        position: &LogExtent,
    ) -> Result<ReconcileAction, AckError>;

    /// The follower acknowledged something.
    ///
    /// # Errors
    /// Nothing was counted.
    fn on_ack(
        &mut self,
        partition: &Self::Partition,
        session: SessionId,
        acked: FollowerAck,
    ) -> Result<(), AckError>;

    /// The follower refuses the partition, which will be closed on this connection.
    fn on_refused(
        &mut self,
        partition: &Self::Partition,
        session: SessionId,
        reason: FollowerRejection,
    );

    /// What there is to send on the session: at most about `bytes_max` of records.
    fn take(
        &mut self,
        partition: &Self::Partition,
        session: SessionId,
        bytes_max: usize,
    ) -> OutboundData<Self::Records>;

    /// Whether [`take`](Self::take) has kept the thread for long enough. The frame then ends, and the other partitions
    /// stay in their order for the next one.
    fn is_turn_over(&self) -> bool {
        false
    }

    /// The offsets to tell on the session, if they are news.
    fn take_offsets(
        &mut self,
        partition: &Self::Partition,
        session: SessionId,
    ) -> Option<LeaderOffsets>;

    /// The connection for the other lane has to look at it.
    fn hand_over(&mut self, partition: Self::Partition);

    /// The lower of the leader's and the follower's replication quota, in bytes per second. `None` if neither is set for
    /// the partition, or if the follower [is in sync](crate::LeaderState::is_catching_up).
    fn throttled_rate(&mut self, partition: &Self::Partition) -> Option<u64>;

    /// Whether the follower is in the ISR, so that producers wait for it.
    fn is_in_sync(&mut self, partition: &Self::Partition) -> bool;

    /// How long the leader's quota holds back the records of a throttled partition.
    fn held_back(&mut self, partition: &Self::Partition) -> Option<Duration>;
}

/// A partition that was opened on a connection.
#[derive(Clone, Debug)]
pub struct OpenedPartition {
    /// Identifies this session. Ids are never reused.
    pub session: SessionId,
    /// The leader's epoch.
    pub leader_epoch: LeaderEpoch,
}

/// Records to send.
#[derive(Debug)]
pub struct OutboundRecords<R> {
    /// The offset of the first record.
    pub base_offset: Offset,
    /// The follower's log end offset after appending them.
    pub end_offset: Offset,
    /// Whole batches.
    pub batches: R,
    /// The size of the batches.
    pub bytes: usize,
    /// The leader's offsets to send with the records.
    pub offsets: LeaderOffsets,
    /// Whether more records are waiting for this connection.
    pub has_more: bool,
}

/// What to send for one partition.
#[derive(Debug)]
pub enum OutboundData<R> {
    /// Records that are ready to send.
    Records(OutboundRecords<R>),
    /// The records are being read, and
    /// [`ReplicationSender::on_read`](crate::ReplicationSender::on_read) will be called. Occurs
    /// only on the catch-up lane.
    Reading,
    /// The records are too old for the live lane.
    TooOld,
    /// The records cannot be read now.
    Unreadable(ReadBackoff),
    /// The high watermark or the log start offset moved.
    Offsets(LeaderOffsets),
    /// There is nothing to send.
    Nothing,
    /// The session has ended: another connection carries the partition, or this broker is no longer
    /// its leader.
    Gone,
}

/// Why records could not be read, which determines the delay before a retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadBackoff {
    /// The log has changed. A new handshake finds the offset to resume at.
    LogChanged,
    /// The disk returned an error.
    Storage,
}
