//! Why requests are not decided, and what their clients are told.

use types::ErrorCode;

use crate::request::{Answer, Request};

/// Why a request is not decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// This broker does not lead the group's partition, or has lost it while the request waited.
    NotHere,
    /// Its log is still being read.
    Loading,
    /// Nothing can be written now: too few replicas are in sync, or the disk is full.
    CannotWrite,
    /// The cluster may have given the group to another broker without this one knowing.
    CutOff,
    /// A group must have a name here.
    EmptyId,
    /// The group's name is longer than the log can keep.
    LongId,
    /// Another name is.
    LongName,
}

impl Refusal {
    /// The code of the protocol.
    #[must_use]
    pub const fn code(self) -> ErrorCode {
        match self {
            Self::NotHere | Self::CutOff => ErrorCode::NotCoordinator,
            Self::Loading => ErrorCode::CoordinatorLoadInProgress,
            Self::CannotWrite => ErrorCode::CoordinatorNotAvailable,
            Self::EmptyId | Self::LongId => ErrorCode::InvalidGroupId,
            Self::LongName => ErrorCode::InvalidRequest,
        }
    }

    /// The answer to the request.
    #[must_use]
    pub fn answer(self, request: &Request) -> Answer {
        let code = match (self, request) {
            // As Kafka: the member goes on as it is, and its session begins anew after loading.
            (Self::Loading, Request::Heartbeat(_)) => ErrorCode::None,
            // As Kafka: its Java client ends at a SyncGroup that says "loading", and joins again at this.
            (Self::Loading, Request::Sync(_)) => ErrorCode::RebalanceInProgress,
            _ => self.code(),
        };
        request.refused(code)
    }
}

/// Whether deciding it may need the log. What only looks is answered also while nothing can be written,
/// and so are heartbeats: members keep their sessions.
pub(super) const fn is_written(request: &Request) -> bool {
    match request {
        Request::Heartbeat(_)
        | Request::OffsetFetch { .. }
        | Request::Describe(_)
        | Request::ConsumerDescribe(_) => false,
        Request::Join(_)
        | Request::Sync(_)
        | Request::Leave(_)
        | Request::ConsumerHeartbeat(_)
        | Request::OffsetCommit(_)
        | Request::TxnOffsetCommit { .. }
        | Request::OffsetDelete(_)
        | Request::Delete(_) => true,
    }
}

/// Whether it tells how far a group has come, of which a broker that is cut off may know too little. What
/// it writes is refused by the followers; so without controllers members go on reading and committing, and
/// only those that begin have to wait.
pub(super) const fn shows_offsets(request: &Request) -> bool {
    matches!(request, Request::OffsetFetch { .. })
}

/// Whether the group needs a name there. Elsewhere Kafka knows a group without one, from the days when
/// offsets were committed by consumers that had no group.
pub(super) const fn needs_name(request: &Request) -> bool {
    match request {
        Request::Join(_)
        | Request::Sync(_)
        | Request::Heartbeat(_)
        | Request::Leave(_)
        | Request::TxnOffsetCommit { .. }
        | Request::OffsetDelete(_)
        | Request::ConsumerDescribe(_) => true,
        Request::ConsumerHeartbeat(_)
        | Request::OffsetCommit(_)
        | Request::OffsetFetch { .. }
        | Request::Delete(_)
        | Request::Describe(_) => false,
    }
}
