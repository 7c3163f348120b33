//! What a share partition exchanges with the share coordinator, and what it reports about itself.

use std::time::Duration;

use types::Offset;

use crate::ShareMemberId;

/// The states that are stored. The discriminants are those of the protocol; Acquired (1) is never stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordState {
    /// The record is to be delivered.
    Available = 0,
    /// The record was accepted.
    Acknowledged = 2,
    /// The record's dead letter is yet to be written.
    Archiving = 3,
    /// The record is not delivered again.
    Archived = 4,
}

impl RecordState {
    /// The state with this code. Any other code counts as Available, so that no record is skipped.
    #[must_use]
    pub fn from_code(code: i8) -> Self {
        match code {
            2 => Self::Acknowledged,
            3 => Self::Archiving,
            4 => Self::Archived,
            _ => Self::Available,
        }
    }

    /// The `DeliveryState` of the protocol.
    #[must_use]
    pub fn code(self) -> i8 {
        self as i8
    }

    /// Whether the state is final.
    #[must_use]
    pub fn is_finished(self) -> bool {
        matches!(self, Self::Acknowledged | Self::Archived)
    }
}

/// The stored state of a range of offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateBatch {
    /// The first offset.
    pub first_offset: Offset,
    /// The last offset, inclusive.
    pub last_offset: Offset,
    /// The state of all offsets.
    pub state: RecordState,
    /// The number of deliveries so far.
    pub delivery_count: i16,
}

/// The state that was read from the share coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredShareState {
    /// The start offset, or -1 if the group has none yet.
    pub start_offset: Offset,
    /// The ranges. Offsets between them are available.
    pub batches: Vec<StateBatch>,
}

/// Numbers the writes of one [`SharePartition`](crate::SharePartition), which are committed in order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct WriteId(pub u64);

/// The content of a `WriteShareGroupState` request. The host adds the state epoch and the leader epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateWrite {
    /// The write's number.
    pub id: WriteId,
    /// The start offset.
    pub start_offset: Offset,
    /// The number of finished offsets above the start offset.
    pub delivery_complete_count: i32,
    /// The ranges that have changed, in ascending order.
    pub batches: Vec<StateBatch>,
}

/// Why a record goes to the dead-letter topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeadLetterCause {
    /// A member rejected it.
    Rejected,
    /// It reached the delivery limit.
    DeliveryLimit,
}

/// Records whose dead letters are to be written. Retention or compaction may have removed them from the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeadLetterRange {
    /// The first offset.
    pub first_offset: Offset,
    /// The last offset, inclusive.
    pub last_offset: Offset,
    /// The number of deliveries.
    pub delivery_count: i16,
    /// The cause. It is not stored, so after a failover it is inferred from the delivery count.
    pub cause: DeadLetterCause,
}

/// The state of records that are not finished. Times are on the monotonic clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InFlightState {
    /// The next fetch can acquire them.
    Available,
    /// They were given back, and become available later.
    BackingOff {
        /// When they become available.
        until: Duration,
    },
    /// Each waits for an earlier record with the same key, or for a lost lock.
    Blocked,
    /// A member holds them.
    Acquired {
        /// The holder.
        member: ShareMemberId,
        /// When they were acquired.
        since: Duration,
        /// When the lock expires.
        until: Duration,
    },
    /// Their dead letters are yet to be written.
    Archiving,
}

/// A range of records that are not finished.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InFlightRange {
    /// The first offset.
    pub first_offset: Offset,
    /// The last offset, inclusive.
    pub last_offset: Offset,
    /// The number of deliveries so far.
    pub delivery_count: i16,
    /// The state of all offsets.
    pub state: InFlightState,
}

/// What has happened since the counters were last taken, for metrics and events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeliveryCounters {
    /// Records whose lock expired.
    pub expired: i64,
    /// Records that were given back at the delivery limit.
    pub exhausted: i64,
    /// Offsets that the log start offset passed before they were finished.
    pub removed_by_retention: i64,
}
