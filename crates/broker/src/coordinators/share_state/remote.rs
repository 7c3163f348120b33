//! Sends a request to the share coordinator on another broker, as one of Kafka's APIs 83 to 87.
//!
//! Each request is for one share partition. The stream to a broker puts all requests that are waiting into one message.

use coordinator::share_state::{ShareStateRequest, ShareStateResponse};
use protocol::Str;
use protocol::data::share_snapshot::{ShareSnapshotValue, StateBatch};
use protocol::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize,
    read_share_group_state as read, read_share_group_state_summary as summary,
    write_share_group_state as write,
};
use types::{ErrorCode, NodeId, SharePartitionKey};

use super::service::truncation_as_write;
use crate::coordinators::BrokerCoordinators;

/// The version of `WriteShareGroupState` and `ReadShareGroupStateSummary` that has `DeliveryCompleteCount`.
const VERSION_WITH_COUNT: i16 = 1;

/// The response has those fields of the state that the API carries.
pub(super) async fn call(
    state: &BrokerCoordinators,
    node: NodeId,
    key: &SharePartitionKey,
    request: &ShareStateRequest,
) -> ShareStateResponse {
    // Evaluates to the partition's result, and returns from the function if that has an error.
    macro_rules! send {
        ($api:ident::{$request:ident, $topic:ident}, $version:expr, $data:expr) => {{
            let request = $api::$request {
                group_id: Str::from(&*key.group),
                topics: vec![$api::$topic {
                    topic_id: key.topic_id.0,
                    partitions: vec![$data],
                }],
            };
            let sent = (state.core.peers).call(state.core.broker_epoch(), node, &request, $version);
            let topic = sent.await.and_then(|mut response| response.results.pop());
            let result = topic.and_then(|mut topic| topic.partitions.pop());
            let result = result.ok_or(ErrorCode::CoordinatorNotAvailable)?;
            check(result.error_code)?;
            result
        }};
    }
    let partition = key.partition;
    let mut stored = ShareSnapshotValue::default();
    match *request {
        ShareStateRequest::Initialize {
            state_epoch,
            start_offset,
        } => {
            let data = initialize::PartitionData {
                partition,
                state_epoch,
                start_offset,
            };
            send!(initialize::{InitializeShareGroupStateRequest, InitializeStateData}, 0, data);
        }
        ShareStateRequest::Read { leader_epoch } => {
            let data = read::PartitionData {
                partition,
                leader_epoch,
            };
            let result = send!(read::{ReadShareGroupStateRequest, ReadStateData}, 0, data);
            stored.state_epoch = result.state_epoch;
            stored.start_offset = result.start_offset;
            stored.state_batches = result.state_batches.iter().map(stored_batch).collect();
        }
        ShareStateRequest::ReadSummary => {
            let data = summary::PartitionData {
                partition,
                leader_epoch: -1,
            };
            let result = send!(summary::{ReadShareGroupStateSummaryRequest, ReadStateSummaryData}, VERSION_WITH_COUNT, data);
            stored.state_epoch = result.state_epoch;
            stored.leader_epoch = result.leader_epoch;
            stored.start_offset = result.start_offset;
            stored.delivery_complete_count = result.delivery_complete_count;
        }
        ShareStateRequest::Truncate(ref truncation) => {
            let data = truncation_as_write(partition, truncation);
            send!(write::{WriteShareGroupStateRequest, WriteStateData}, VERSION_WITH_COUNT, data);
        }
        ShareStateRequest::Write(ref data) => {
            let mut data = data.clone();
            data.partition = partition;
            send!(write::{WriteShareGroupStateRequest, WriteStateData}, VERSION_WITH_COUNT, data);
        }
        ShareStateRequest::Delete => {
            let data = delete::PartitionData { partition };
            send!(delete::{DeleteShareGroupStateRequest, DeleteStateData}, 0, data);
        }
    }
    Ok(stored)
}

fn check(error_code: i16) -> Result<(), ErrorCode> {
    match ErrorCode::from_wire(error_code) {
        Some(ErrorCode::None) => Ok(()),
        code => Err(code.unwrap_or(ErrorCode::UnknownServerError)),
    }
}

const fn stored_batch(batch: &read::StateBatch) -> StateBatch {
    StateBatch {
        first_offset: batch.first_offset,
        last_offset: batch.last_offset,
        delivery_state: batch.delivery_state,
        delivery_count: batch.delivery_count,
    }
}
