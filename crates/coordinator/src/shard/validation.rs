//! The checks that a request passes before its group sees it, and the response when one of them fails.

use types::ErrorCode;

use crate::records::NAME_BYTES_MAX;
use crate::request::{GroupRequest, GroupResponse};
use crate::streams;

impl GroupRequest {
    /// Checks that every string in the request fits into a record.
    ///
    /// # Errors
    /// `INVALID_GROUP_ID` for the group id, and `INVALID_REQUEST` for any other string.
    pub fn check_names(&self) -> Result<(), ErrorCode> {
        let is_long = |name: &str| name.len() > NAME_BYTES_MAX;
        if is_long(self.group_id()) {
            return Err(ErrorCode::InvalidGroupId);
        }
        let is_too_long = match self {
            Self::Join(join) => {
                let names = join.protocols.iter().map(|protocol| &protocol.name);
                is_long(&join.protocol_type)
                    || is_long(&join.member_id)
                    || join.group_instance_id.as_deref().is_some_and(is_long)
                    || names.into_iter().any(|name| is_long(name))
            }
            Self::ConsumerHeartbeat(beat) => {
                let texts = [
                    &beat.instance_id,
                    &beat.rack_id,
                    &beat.subscribed_topic_regex,
                    &beat.server_assignor,
                ];
                let mut topics = beat.subscribed_topic_names.iter().flatten();
                is_long(&beat.member_id)
                    || texts
                        .iter()
                        .any(|text| text.as_deref().is_some_and(is_long))
                    || topics.any(|name| is_long(name))
            }
            Self::ShareHeartbeat(beat) => {
                let mut topics = beat.subscribed_topic_names.iter().flatten();
                is_long(&beat.member_id)
                    || beat.rack_id.as_deref().is_some_and(is_long)
                    || topics.any(|name| is_long(name))
            }
            Self::StreamsHeartbeat(beat) => streams::has_long_name(beat),
            _ => false,
        };
        if is_too_long {
            return Err(ErrorCode::InvalidRequest);
        }
        Ok(())
    }

    /// The response to a request that did not reach its group.
    #[must_use]
    pub fn rejected(&self, code: ErrorCode) -> GroupResponse {
        self.refused(match (code, self) {
            // As in Kafka, the member carries on, and its session timer restarts after the load.
            (ErrorCode::CoordinatorLoadInProgress, Self::Heartbeat(_)) => ErrorCode::None,
            // As in Kafka: the Java client fails on a SyncGroup that reports a load, but rejoins on this code.
            (ErrorCode::CoordinatorLoadInProgress, Self::Sync(_)) => ErrorCode::RebalanceInProgress,
            _ => code,
        })
    }

    /// Whether handling the request may append. Read-only requests are served while the partition refuses writes, and
    /// so are classic heartbeats, so that members keep their sessions.
    pub(super) const fn may_append(&self) -> bool {
        match self {
            Self::Heartbeat(_)
            | Self::OffsetFetch { .. }
            | Self::Describe(_)
            | Self::ConsumerDescribe(_)
            | Self::ShareDescribe(_)
            | Self::SharePartitions(_)
            | Self::StreamsDescribe(_) => false,
            Self::Join(_)
            | Self::Sync(_)
            | Self::Leave(_)
            | Self::ConsumerHeartbeat(_)
            | Self::OffsetCommit(_)
            | Self::TxnOffsetCommit { .. }
            | Self::OffsetDelete(_)
            | Self::ShareHeartbeat(_)
            | Self::AlterShareOffsets(_)
            | Self::DeleteShareOffsets(_)
            | Self::StreamsHeartbeat(_)
            | Self::Delete(_) => true,
        }
    }

    /// Whether an empty group id is invalid. The other requests accept it, as in Kafka, because consumers without a
    /// group once committed their offsets under it.
    pub(super) const fn needs_group_id(&self) -> bool {
        match self {
            Self::Join(_)
            | Self::Sync(_)
            | Self::Heartbeat(_)
            | Self::Leave(_)
            | Self::TxnOffsetCommit { .. }
            | Self::OffsetDelete(_)
            | Self::ConsumerDescribe(_)
            | Self::ShareDescribe(_)
            | Self::SharePartitions(_)
            | Self::AlterShareOffsets(_)
            | Self::DeleteShareOffsets(_)
            | Self::StreamsDescribe(_) => true,
            Self::ConsumerHeartbeat(_)
            | Self::OffsetCommit(_)
            | Self::OffsetFetch { .. }
            | Self::Delete(_)
            | Self::ShareHeartbeat(_)
            | Self::StreamsHeartbeat(_)
            | Self::Describe(_) => false,
        }
    }
}
