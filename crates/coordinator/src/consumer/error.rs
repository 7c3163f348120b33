//! The errors of consumer group requests.

use protocol::Str;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatResponse;
use types::ErrorCode;

/// The error code and message of a rejected request. The group is unchanged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ConsumerGroupError {
    pub(crate) code: ErrorCode,
    pub(crate) message: String,
}

impl ConsumerGroupError {
    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
        }
    }

    /// Whatever a field says that it may not.
    pub(crate) fn invalid(message: &str) -> Self {
        Self::new(ErrorCode::InvalidRequest, message)
    }

    pub(crate) fn no_group(id: &str) -> Self {
        let message = format!("Group {id} not found.");
        Self::new(ErrorCode::GroupIdNotFound, message)
    }

    pub(crate) fn unknown_member(member: &str) -> Self {
        let message = format!("Member {member} is not a member of the group.");
        Self::new(ErrorCode::UnknownMemberId, message)
    }

    /// The instance id belongs to another member.
    pub(crate) fn instance_in_use(code: ErrorCode, instance: &str, owner: &str) -> Self {
        let message = format!("The instance id {instance} is owned by member {owner}.");
        Self::new(code, message)
    }

    pub(crate) fn fenced(why: &str) -> Self {
        let message = format!("{why} The member must abandon all its partitions and rejoin.");
        Self::new(ErrorCode::FencedMemberEpoch, message)
    }

    pub(crate) fn to_heartbeat(&self) -> ConsumerGroupHeartbeatResponse {
        ConsumerGroupHeartbeatResponse {
            error_code: self.code.to_wire(),
            error_message: Some(Str::from(self.message.as_str())),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }
}
