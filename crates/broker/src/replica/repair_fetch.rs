//! The `Fetch` between brokers with which a repair reads from another replica.
//!
//! | Field | Meaning |
//! |---|---|
//! | `fetch_offset`, `high_watermark`, `last_fetched_epoch` | The [`RepairRequest`] |
//! | `session_epoch` | Which part of the piece to send, because a batch can be larger than a response |
//! | `high_watermark` of the response | The `next_offset` of the [`RepairPiece`], or with an error its `until` |
//! | `throttle_time_ms` | The leader quota is exhausted, and the request has to be repeated after this time |

use std::sync::{Arc, mpsc};
use std::time::Duration;

use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, FetchableTopicResponse, PartitionData,
    ReplicaState,
};
use storage::{RepairPiece, RepairRequest};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;
use types::{ErrorCode, LeaderEpoch, NodeId, TopicId};

use super::ReplicationState;
use crate::executor::threads::StopSignal;
use crate::partition::Partition;

const VERSION: i16 = 18;
/// A response with this many bytes of records is followed by another part.
const PART_BYTES: usize = rpc::requests::BODY_BYTES_MAX / 2;
/// Enough for the largest batch.
const PARTS_MAX: i32 = 256;
/// A request times out after [`POLLS_MAX`] of these intervals, and notices a shutdown after one.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const POLLS_MAX: usize = 40;

/// Fetches pieces of one partition for the repair thread, within the replication quotas.
pub(crate) struct RepairFetcher<'a> {
    pub(crate) state: &'a ReplicationState,
    pub(crate) partition: &'a Partition,
    pub(crate) runtime: &'a Handle,
    pub(crate) signal: &'a StopSignal,
}

impl RepairFetcher<'_> {
    /// `None` if the broker does not respond, has no such replica, or this broker stops. Blocks.
    pub(crate) fn fetch(&self, source: NodeId, wanted: RepairRequest) -> Option<RepairPiece> {
        let (mut bytes, mut first_end) = (Vec::new(), None);
        for part in 0..PARTS_MAX {
            let data = self.fetch_part(source, &self.request(wanted, part))?;
            let next_offset = data.high_watermark;
            if data.error_code != 0 {
                return Some(RepairPiece::Unavailable { until: next_offset });
            }
            if *first_end.get_or_insert(next_offset) != next_offset {
                return None;
            }
            let records = data.records?.to_bytes();
            bytes.extend_from_slice(&records);
            if records.len() < PART_BYTES {
                return Some(RepairPiece::Batches {
                    bytes: bytes.into(),
                    next_offset,
                });
            }
        }
        None
    }

    fn request(&self, wanted: RepairRequest, part: i32) -> FetchRequest {
        let (topic_id, partition) = self.partition.key();
        FetchRequest {
            replica_state: ReplicaState {
                replica_id: self.state.core.node_id().0,
                replica_epoch: self.state.core.broker_epoch().0,
            },
            session_epoch: part,
            topics: vec![FetchTopic {
                topic_id: topic_id.0,
                partitions: vec![FetchPartition {
                    partition,
                    fetch_offset: wanted.offset,
                    high_watermark: wanted.end_offset,
                    last_fetched_epoch: wanted.epoch.0,
                    ..FetchPartition::default()
                }],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        }
    }

    fn fetch_part(&self, source: NodeId, request: &FetchRequest) -> Option<PartitionData> {
        let _context = self.runtime.enter();
        let (state, name) = (self.state, self.partition.topic_partition());
        let quota = &state.follower_throttle;
        loop {
            while let Some(pause) = quota.pause(state, name, state.core.node_id()) {
                self.signal.wait(pause).continue_value()?;
            }
            let mut response = self.call(source, request)?;
            if let Ok(pause_ms @ 1..) = u64::try_from(response.throttle_time_ms) {
                self.signal
                    .wait(Duration::from_millis(pause_ms))
                    .continue_value()?;
                continue;
            }
            let data = response.responses.pop()?.partitions.pop()?;
            if let Some(records) = &data.records {
                quota.spend(state, name, state.core.node_id(), records.len());
            }
            return Some(data);
        }
    }

    fn call(&self, source: NodeId, request: &FetchRequest) -> Option<FetchResponse> {
        let call =
            self.state
                .core
                .peers
                .call(self.state.core.broker_epoch(), source, request, VERSION);
        // A timer of the runtime would not fire once the runtime has stopped.
        let (sender, receiver) = mpsc::sync_channel(1);
        let _task = AbortOnDropHandle::new(tokio::spawn(async move { sender.send(call.await) }));
        (0..POLLS_MAX)
            .take_while(|_| self.signal.wait(Duration::ZERO).is_continue())
            .find_map(|_| receiver.recv_timeout(POLL_INTERVAL).ok())?
    }
}

/// Serves a broker that has presented this broker's token. The response is empty unless both have a replica.
pub(crate) async fn serve(state: Arc<ReplicationState>, request: FetchRequest) -> FetchResponse {
    try_serve(&state, &request).await.unwrap_or_default()
}

async fn try_serve(state: &ReplicationState, request: &FetchRequest) -> Option<FetchResponse> {
    let topic = request.topics.first()?;
    let (topic_id, wanted) = (TopicId(topic.topic_id), topic.partitions.first()?);
    let caller = NodeId(request.replica_state.replica_id);
    let skipped_bytes = usize::try_from(request.session_epoch)
        .ok()?
        .checked_mul(PART_BYTES)?;
    if !state
        .core
        .image()
        .partition(topic_id, wanted.partition)?
        .replicas
        .contains(&caller)
    {
        return None;
    }
    let partition = state.core.partitions.get(topic_id, wanted.partition)?;
    let (quota, name) = (&state.leader_throttle, partition.topic_partition());
    if let Some(pause) = quota.pause(state, name, caller) {
        return Some(FetchResponse {
            throttle_time_ms: i32::try_from(pause.as_millis() + 1).ok()?,
            ..FetchResponse::default()
        });
    }
    let mut data = PartitionData {
        partition_index: wanted.partition,
        ..PartitionData::default()
    };
    let wanted = RepairRequest {
        offset: wanted.fetch_offset,
        end_offset: wanted.high_watermark,
        epoch: LeaderEpoch(wanted.last_fetched_epoch),
    };
    let source = Arc::clone(&partition);
    let read = state
        .core
        .workers
        .run_if_wanted(move |_| storage::read_for_repair(source.log(), wanted));
    let piece = read.ok()?.await.ok()?;
    if !matches!(piece, Some(RepairPiece::Batches { .. })) {
        partition.on_failed_read();
    }
    match piece? {
        RepairPiece::Batches { bytes, next_offset } => {
            let rest = bytes.slice(skipped_bytes.min(bytes.len())..);
            let part = rest.slice(..rest.len().min(PART_BYTES));
            quota.spend(state, name, caller, part.len());
            data.records.get_or_insert_default().push(part);
            data.high_watermark = next_offset;
        }
        RepairPiece::Unavailable { until } => {
            data.error_code = ErrorCode::OffsetNotAvailable.to_wire();
            data.high_watermark = until;
        }
    }
    Some(FetchResponse {
        responses: vec![FetchableTopicResponse {
            topic_id: topic.topic_id,
            partitions: vec![data],
            ..FetchableTopicResponse::default()
        }],
        ..FetchResponse::default()
    })
}
