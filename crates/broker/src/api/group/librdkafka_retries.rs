//! Makes librdkafka repeat an `OffsetFetch` after a temporary error (ADR 7).
//!
//! librdkafka gives up on a coordinator that has moved, and never reads the partitions. It does retry a response in which
//! a partition has `UNSTABLE_OFFSET_COMMIT`, and looks for the coordinator first if the group's error says so.

use net::server::ClientLibrary;
use protocol::messages::offset_fetch::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponseGroup,
};
use types::{ErrorCode, Offset};

use super::offset_fetch::refused;
use crate::api::RequestContext;

/// `RD_KAFKA_OFFSET_STORED`. If its assignment changes during the retries, librdkafka starts from the offset of the failed
/// response. This value makes it fetch the committed offset again, whereas -1 would apply `auto.offset.reset`.
const OFFSET_STORED: Offset = -1000;

/// The partitions of one group that librdkafka has requested.
pub(super) struct LibrdkafkaRetries(Vec<OffsetFetchRequestTopics>);

impl LibrdkafkaRetries {
    /// `None` for other clients, which get the same responses as from Kafka.
    pub(super) fn of(ctx: &RequestContext<'_>, group: &OffsetFetchRequestGroup) -> Option<Self> {
        matches!(ctx.connection.library(), ClientLibrary::Librdkafka(_))
            .then(|| group.topics.clone())?
            .map(Self)
    }

    pub(super) fn apply(self, group: &mut OffsetFetchResponseGroup) {
        let unstable = ErrorCode::UnstableOffsetCommit;
        let temporary = [
            ErrorCode::NotCoordinator,
            ErrorCode::CoordinatorNotAvailable,
            ErrorCode::CoordinatorLoadInProgress,
        ];
        if temporary
            .map(ErrorCode::to_wire)
            .contains(&group.error_code)
        {
            group.topics = self
                .0
                .iter()
                .map(|topic| refused(topic, unstable))
                .collect();
        }
        for partition in group
            .topics
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
        {
            if partition.error_code == unstable.to_wire() {
                partition.committed_offset = OFFSET_STORED;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The error and the offset of each partition, after a request for one partition.
    fn applied(code: ErrorCode, partition_code: Option<ErrorCode>) -> Vec<(i16, Offset)> {
        let requested = OffsetFetchRequestTopics {
            partition_indexes: vec![0],
            ..OffsetFetchRequestTopics::default()
        };
        let mut group = OffsetFetchResponseGroup {
            error_code: code.to_wire(),
            topics: Vec::from_iter(partition_code.map(|code| refused(&requested, code))),
            ..OffsetFetchResponseGroup::default()
        };
        LibrdkafkaRetries(vec![requested]).apply(&mut group);
        assert_eq!(group.error_code, code.to_wire());
        let partitions = group.topics.iter().flat_map(|topic| &topic.partitions);
        partitions
            .map(|partition| (partition.error_code, partition.committed_offset))
            .collect()
    }

    #[test]
    fn only_temporary_errors_of_offset_fetch_make_librdkafka_retry() {
        let (none, unstable) = (ErrorCode::None, ErrorCode::UnstableOffsetCommit);
        let retried = [(unstable.to_wire(), OFFSET_STORED)];
        assert_eq!(applied(ErrorCode::NotCoordinator, None), retried);
        assert_eq!(applied(ErrorCode::CoordinatorLoadInProgress, None), retried);
        assert_eq!(applied(none, Some(unstable)), retried);
        assert_eq!(applied(none, Some(none)), [(0, -1)]);
        assert_eq!(applied(ErrorCode::GroupAuthorizationFailed, None), []);
    }
}
