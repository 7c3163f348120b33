//! Serves Kafka's APIs 83 to 87, for other brokers and for clients with `ClusterAction`.

use std::sync::Arc;

use coordinator::share_state::{LeaderEpochHistory, ShareStateRequest, ShareStateTruncation};
use protocol::data::share_snapshot::ShareSnapshotValue;
use protocol::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize,
    read_share_group_state as read, read_share_group_state_summary as summary,
    write_share_group_state as write,
};
use protocol::{Request, Str};
use types::{ErrorCode, LeaderEpoch, PartitionIndex, SharePartitionKey, TopicId};

use crate::coordinators::BrokerCoordinators;

/// Marks a write as a [`ShareStateTruncation`]. Kafka has no such delivery state, and it is never stored.
const TRUNCATION_MARK: i8 = -1;

/// A request to the share coordinator.
pub(crate) trait ShareStateApi: Request {
    fn partition_count(&self) -> usize;

    /// Passes each partition to its shard before it returns. If `access` is an error, all partitions get that instead.
    fn serve(
        self,
        state: &BrokerCoordinators,
        access: Result<(), ErrorCode>,
    ) -> impl Future<Output = Self::Response> + Send + use<Self>;
}

/// The five APIs have the same shape, but no types in common.
macro_rules! share_state_api {
    ($api:ident::{$request:ident, $response:ident, $topic:ident}, $to_request:expr, $to_result:expr) => {
        impl ShareStateApi for $api::$request {
            fn partition_count(&self) -> usize {
                self.topics.iter().map(|topic| topic.partitions.len()).sum()
            }

            fn serve(
                self,
                state: &BrokerCoordinators,
                access: Result<(), ErrorCode>,
            ) -> impl Future<Output = $api::$response> + Send + use<> {
                let group = Arc::<str>::from(&*self.group_id);
                let mut started = Vec::with_capacity(self.topics.len());
                for topic in self.topics {
                    let partitions = topic.partitions.into_iter().map(|data| {
                        let key = SharePartitionKey {
                            group: Arc::clone(&group),
                            topic_id: TopicId(topic.topic_id),
                            partition: data.partition,
                        };
                        let request = $to_request(data);
                        let handle =
                            |()| state.share_state.handle(&key.to_string(), &key, &request);
                        (key.partition, access.map(handle))
                    });
                    started.push((topic.topic_id, partitions.collect::<Vec<_>>()));
                }
                async move {
                    let mut results = Vec::with_capacity(started.len());
                    for (topic_id, handled) in started {
                        let mut partitions = Vec::with_capacity(handled.len());
                        for (partition, response) in handled {
                            let response = match response {
                                Ok(response) => response.await,
                                Err(code) => Err(code),
                            };
                            let mut result = $api::PartitionResult::default();
                            match response {
                                Ok(stored) => result = $to_result(partition, &stored),
                                Err(code) => {
                                    result.error_code = code.to_wire();
                                    result.error_message = Some(message(code));
                                }
                            }
                            result.partition = partition;
                            partitions.push(result);
                        }
                        results.push($api::$topic {
                            topic_id,
                            partitions,
                        });
                    }
                    $api::$response { results }
                }
            }
        }
    };
}

share_state_api!(
    initialize::{InitializeShareGroupStateRequest, InitializeShareGroupStateResponse, InitializeStateResult},
    |data: initialize::PartitionData| ShareStateRequest::Initialize {
        state_epoch: data.state_epoch,
        start_offset: data.start_offset,
    },
    empty_result
);
share_state_api!(
    read::{ReadShareGroupStateRequest, ReadShareGroupStateResponse, ReadStateResult},
    |data: read::PartitionData| ShareStateRequest::Read {
        leader_epoch: data.leader_epoch,
    },
    read_result
);
share_state_api!(
    write::{WriteShareGroupStateRequest, WriteShareGroupStateResponse, WriteStateResult},
    write_request,
    empty_result
);
share_state_api!(
    delete::{DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, DeleteStateResult},
    |_| ShareStateRequest::Delete,
    empty_result
);
share_state_api!(
    summary::{ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse, ReadStateSummaryResult},
    |_| ShareStateRequest::ReadSummary,
    summary_result
);

/// Encodes a truncation as a write with marked batches, whose offsets are an offset and a leader epoch. The first has the
/// end offset and the previous leader epoch, and the others have the history.
pub(super) fn truncation_as_write(
    partition: PartitionIndex,
    truncation: &ShareStateTruncation,
) -> write::PartitionData {
    let first = (
        LeaderEpoch(truncation.previous_leader_epoch),
        truncation.end_offset,
    );
    let pairs = std::iter::once(&first).chain(truncation.history.epochs());
    let batches = pairs.map(|(epoch, offset)| write::StateBatch {
        first_offset: *offset,
        last_offset: epoch.0.into(),
        delivery_state: TRUNCATION_MARK,
        delivery_count: 0,
    });
    write::PartitionData {
        partition,
        state_epoch: truncation.state_epoch,
        leader_epoch: truncation.leader_epoch,
        start_offset: -1,
        delivery_complete_count: -1,
        state_batches: batches.collect(),
    }
}

fn write_request(data: write::PartitionData) -> ShareStateRequest {
    let pairs = data.state_batches.iter().map(|batch| {
        let epoch = LeaderEpoch(i32::try_from(batch.last_offset).ok()?);
        (batch.delivery_state == TRUNCATION_MARK).then_some((epoch, batch.first_offset))
    });
    match pairs.collect::<Option<Vec<_>>>().as_deref() {
        Some([(previous, end_offset), history @ ..]) => {
            ShareStateRequest::Truncate(ShareStateTruncation {
                state_epoch: data.state_epoch,
                previous_leader_epoch: previous.0,
                leader_epoch: data.leader_epoch,
                end_offset: *end_offset,
                history: LeaderEpochHistory::new(history),
            })
        }
        _ => ShareStateRequest::Write(data),
    }
}

fn empty_result<R: Default>(_partition: PartitionIndex, _stored: &ShareSnapshotValue) -> R {
    R::default()
}

pub(super) fn read_result(
    partition: PartitionIndex,
    stored: &ShareSnapshotValue,
) -> read::PartitionResult {
    let batches = stored.state_batches.iter().map(|batch| read::StateBatch {
        first_offset: batch.first_offset,
        last_offset: batch.last_offset,
        delivery_state: batch.delivery_state,
        delivery_count: batch.delivery_count,
    });
    read::PartitionResult {
        partition,
        state_epoch: stored.state_epoch,
        start_offset: stored.start_offset,
        state_batches: batches.collect(),
        ..read::PartitionResult::default()
    }
}

pub(super) fn summary_result(
    partition: PartitionIndex,
    stored: &ShareSnapshotValue,
) -> summary::PartitionResult {
    summary::PartitionResult {
        partition,
        state_epoch: stored.state_epoch,
        leader_epoch: stored.leader_epoch,
        start_offset: stored.start_offset,
        delivery_complete_count: stored.delivery_complete_count,
        ..summary::PartitionResult::default()
    }
}

const fn message(code: ErrorCode) -> Str {
    Str::from_static(match code {
        ErrorCode::ClusterAuthorizationFailed => "Cluster authorization failed.",
        ErrorCode::FencedLeaderEpoch => "A later leader has read the share partition's state.",
        ErrorCode::FencedStateEpoch => "The share partition's state has been initialized again.",
        ErrorCode::InvalidRequest => {
            "The request is malformed, or the share partition is not initialized."
        }
        ErrorCode::NotCoordinator => "This broker is not the share partition's coordinator.",
        ErrorCode::UnknownTopicOrPartition => "The topic or the partition does not exist.",
        _ => "The share coordinator is not available.",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncation_survives_its_encoding_as_a_write() {
        let truncation = ShareStateTruncation {
            state_epoch: 3,
            previous_leader_epoch: -1,
            leader_epoch: 7,
            end_offset: 100,
            history: LeaderEpochHistory::new(&[(LeaderEpoch(2), 0), (LeaderEpoch(7), 100)]),
        };
        let decoded = write_request(truncation_as_write(0, &truncation));
        assert_eq!(decoded, ShareStateRequest::Truncate(truncation));
    }
}
