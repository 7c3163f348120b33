//! What all changes of the voters have in common: conditions, deadlines and error codes.

use std::time::Duration;

use metadata::feature::KRAFT_VERSION;
use tokio::time::Instant;
use types::{ErrorCode, NodeId};

use crate::quorum::{MembershipChangeError, QuorumNode};

/// The longest time for a change, even if the client would wait longer.
const CHANGE_TIME_MAX: Duration = Duration::from_secs(600);
/// The time for a change if the request has no timeout.
const CHANGE_TIME: Duration = Duration::from_secs(30);

/// Why a request has no response.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Error {
    /// Another controller is active.
    #[error("this is not the active controller")]
    NotActive,
    /// The request is invalid.
    #[error("{0}")]
    Invalid(String),
}

/// Why the cluster rejects a change of its voters.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum VoterChangeObstacle {
    #[error("this is cluster {0}")]
    ClusterId(String),
    #[error("the voters of this cluster cannot be changed while kraft.version is {0}")]
    KraftVersion(i16),
}

impl VoterChangeObstacle {
    pub(super) const fn code(&self) -> ErrorCode {
        match self {
            Self::ClusterId(_) => ErrorCode::InconsistentClusterId,
            Self::KraftVersion(_) => ErrorCode::UnsupportedVersion,
        }
    }
}

/// Checks the conditions for every change.
pub(super) fn check_cluster(
    quorum: &QuorumNode,
    cluster_id: Option<&str>,
) -> Result<(), VoterChangeObstacle> {
    let image = quorum.published().image();
    let own = image.cluster_id().unwrap_or_default();
    if cluster_id.is_some_and(|given| given != own) {
        return Err(VoterChangeObstacle::ClusterId(own.to_owned()));
    }
    match image.feature_level(KRAFT_VERSION) {
        level @ ..1 => Err(VoterChangeObstacle::KraftVersion(level)),
        _ => Ok(()),
    }
}

pub(super) fn deadline(timeout_ms: Option<i32>) -> Instant {
    let asked = timeout_ms.and_then(|ms| u64::try_from(ms).ok());
    let timeout = asked.map_or(CHANGE_TIME, Duration::from_millis);
    Instant::now() + timeout.min(CHANGE_TIME_MAX)
}

pub(super) fn node_id(id: i32) -> Option<NodeId> {
    (id >= 0).then_some(NodeId(id))
}

/// The error code of a failed change; an error if another controller can carry it out.
pub(super) fn code(error: &MembershipChangeError) -> Result<ErrorCode, Error> {
    Ok(match error {
        MembershipChangeError::NotLeader | MembershipChangeError::Stopped(_) => {
            return Err(Error::NotActive);
        }
        MembershipChangeError::Busy
        | MembershipChangeError::Lagging(_)
        | MembershipChangeError::Uncommitted => ErrorCode::RequestTimedOut,
        MembershipChangeError::Duplicate(_) => ErrorCode::DuplicateVoter,
        MembershipChangeError::NotFound(..) => ErrorCode::VoterNotFound,
        MembershipChangeError::Unknown(_) => ErrorCode::ControllerIdNotRegistered,
        MembershipChangeError::Outdated(..)
        | MembershipChangeError::LastVoter(_)
        | MembershipChangeError::Votes(_)
        | MembershipChangeError::Full => ErrorCode::InvalidRequest,
    })
}
