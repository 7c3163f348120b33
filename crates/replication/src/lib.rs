//! Replication between brokers as pure state machines.
//!
//! The inputs are events: an append, an opened stream, a follower's acknowledgement, or a
//! registration that the controller committed. The outputs are their effects: a new high watermark,
//! a truncation point, or an ISR to propose. The crate reads no clock, does no IO and parses no
//! records, so the same code runs in the broker and in property tests.
//!
//! ```text
//!  per partition   LocalReplica ─┬─ PartitionLeadership ─ LeaderState   ISR and high watermark
//!                                └─ FollowerState                       validates the leader
//!  per connection  ReplicationSender ── many partitions ──▶ ReplicationReceiver
//!  per broker      IsrWatch      the partitions whose ISR needs a check
//!                  BrokerLease   whether local state may be served
//! ```
//!
//! # One partition
//!
//! ```text
//!                              high watermark           log end offset
//!  log start offset                  │                       │
//!        ├───────── committed ───────┼──── not yet on all ───┤
//!                                    │     in-sync replicas  │
//!  leader    ████████████████████████████████████████████████
//!  follower  ██████████████████████████████████               (in sync, slowest: holds the HW back)
//!  follower  ███████████                                      (out of the ISR: does not count)
//! ```
//!
//! # One partition on a stream
//!
//! ```text
//!  leader                                      follower
//!  on_open      ── open ──────────────────────▶ on_open        same leader epoch, or refused
//!  on_position  ◀───────────────── position ──                 log start, log end, last epoch
//!               ── truncate ──────────────────▶ on_truncate    as often as the logs still differ
//!  on_position  ◀───────────────── position ──
//!               ── follow ────────────────────▶ on_follow      from here on the log is a prefix of the leader's
//!  on_append    ── append ────────────────────▶ on_append      only at the log's end
//!  on_ack       ◀────────────────────── ack ──                 counts for the high watermark
//! ```
//!
//! [`ReplicationSender`] and [`ReplicationReceiver`] carry this conversation for all partitions of a connection.
//!
//! # Invariants
//!
//! - `high_watermark ≤ log_end_offset` of every in-sync replica, the leader included.
//! - The high watermark of one leader never decreases.
//! - A follower counts only by what it said on a session of this leader epoch, after its log was
//!   reconciled: what it said before may since have been truncated (KIP-101, KIP-279).
//! - A follower removes no committed record that the leader lacks without keeping a stray, and only if the loss was
//!   accepted or the leader has committed other records there.
//! - With fewer in-sync replicas than the minimum, the high watermark does not advance (KIP-966).
//! - While a change of the ISR is proposed, a replica that is in the old or in the new one counts.
//! - The ISR changes only when the controller commits the change.
//! - In a durable topic a replica counts by what it has synced, the leader included; records are sent on
//!   without waiting for that.

mod bucket_policy;
mod epochs;
mod follower;
mod leader;
mod leadership;
mod lease;
mod led_partitions;
mod messages;
mod object_sweep;
mod progress;
#[cfg(test)]
mod properties;
mod receiver;
mod replica;
mod sender;
mod stall;
mod tiered;
mod truncation;
mod watch;

pub use bucket_policy::{BucketBackoff, BucketRateGate};
pub use epochs::{EpochHistory, LeaderOffsets, LogExtent, ReconcileAction};
pub use follower::{FollowerError, FollowerState, OpenPartitionError, TruncationPoint};
pub use leader::{
    AckError, CommittedPartition, IsrLimits, IsrProposal, IsrProposalFailure, LeaderStart,
    LeaderState,
};
pub use leadership::{
    FollowerLink, MarkUrgency, NextSend, OpenDecision, PartitionLeadership, SendInfo,
};
pub use lease::{BrokerLease, LeaseRenewal};
pub use led_partitions::{
    LedPartitions, OpenedPartition, OutboundData, OutboundRecords, ReadBackoff,
};
pub use messages::{
    FollowerAck, FollowerRejection, LeaderLog, MessageToFollower, MessageToLeader, PartitionKey,
    ReplicationLane,
};
pub use object_sweep::{
    OBJECT_SWEEP_INTERVAL, ObjectSweepInputs, ObjectSweepSchedule, ObjectSweepScope,
};
pub use progress::{FollowerProgress, ReplicationSession, SessionId, SessionPhase};
pub use receiver::{
    DeferredAppends, FollowedPartitions, KnownPartition, LeaderStatus, OpenFailure,
    PartitionLookup, PendingLogCut, ReplicationReceiver,
};
pub use replica::{
    AckEffect, HighWatermarkAdvance, LocalReplica, ReplicaRole, ReplicaStopReason, RoleTransition,
};
pub use sender::{ReplicationSender, SenderLimits};
pub use tiered::{TieredEpochHistory, TieredLeaderLog};
pub use truncation::{FollowerLog, LogCut, TruncationVerdict};
pub use watch::{IsrWatch, WatchedLeader};
