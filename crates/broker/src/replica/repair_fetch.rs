//! The call between brokers with which a repair reads from another replica.

use std::sync::{Arc, mpsc};
use std::time::Duration;

use rpc::proto::requests::v1::repair_fetch_response::{Part, Result as FetchResult};
use rpc::proto::requests::v1::{RepairFetchRequest, RepairFetchResponse};
use storage::{RepairPiece, RepairRequest};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;
use types::{LeaderEpoch, NodeId, Offset};

use super::ReplicationState;
use crate::executor::threads::StopSignal;
use crate::partition::Partition;
use crate::peers::{topic_id_from_wire, topic_id_to_wire};

/// A response with this many bytes of records is followed by another part.
const PART_BYTES: usize = rpc::requests::BODY_BYTES_MAX / 2;
/// Enough for the largest batch.
const PARTS_MAX: u32 = 256;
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
        for part_index in 0..PARTS_MAX {
            let request = self.request(wanted, part_index);
            let Part {
                records,
                next_offset,
            } = match self.fetch_part(source, &request)? {
                Ok(part) => part,
                Err(until) => return Some(RepairPiece::Unavailable { until }),
            };
            if *first_end.get_or_insert(next_offset) != next_offset {
                return None;
            }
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

    fn request(&self, wanted: RepairRequest, part_index: u32) -> RepairFetchRequest {
        let (topic_id, partition) = self.partition.key();
        RepairFetchRequest {
            replica_id: self.state.core.node_id().0,
            topic_id: topic_id_to_wire(topic_id),
            partition,
            offset: wanted.offset,
            end_offset: wanted.end_offset,
            leader_epoch: wanted.epoch.0,
            part_index,
        }
    }

    /// The error is the offset until which the replica has nothing to supply.
    fn fetch_part(
        &self,
        source: NodeId,
        request: &RepairFetchRequest,
    ) -> Option<Result<Part, Offset>> {
        let _context = self.runtime.enter();
        let (state, name) = (self.state, self.partition.topic_partition());
        let quota = &state.follower_throttle;
        loop {
            while let Some(pause) = quota.pause(state, name, state.core.node_id()) {
                self.signal.wait(pause).continue_value()?;
            }
            match self.call(source, request)?.result? {
                FetchResult::Part(part) => {
                    quota.spend(state, name, state.core.node_id(), part.records.len());
                    return Some(Ok(part));
                }
                FetchResult::UnavailableUntil(until) => return Some(Err(until)),
                FetchResult::ThrottleTimeMs(pause_ms) => {
                    let pause = Duration::from_millis(pause_ms);
                    self.signal.wait(pause).continue_value()?;
                }
            }
        }
    }

    fn call(&self, source: NodeId, request: &RepairFetchRequest) -> Option<RepairFetchResponse> {
        let core = &self.state.core;
        let call = core
            .peers
            .call_private(core.broker_epoch(), source, request);
        self.wait_for(call)?
    }

    /// Runs the future on the runtime. `None` if it takes too long, or if the broker stops.
    pub(crate) fn wait_for<T: Send + 'static>(
        &self,
        call: impl Future<Output = T> + Send + 'static,
    ) -> Option<T> {
        // A timer of the runtime would not fire once the runtime has stopped.
        let (sender, receiver) = mpsc::sync_channel(1);
        let _task = AbortOnDropHandle::new(
            self.runtime
                .spawn(async move { sender.send(call.await).is_ok() }),
        );
        (0..POLLS_MAX)
            .take_while(|_| self.signal.wait(Duration::ZERO).is_continue())
            .find_map(|_| receiver.recv_timeout(POLL_INTERVAL).ok())
    }
}

/// Serves a broker that has presented this broker's token. Returns `None` unless both have a replica.
pub(crate) async fn serve(
    state: Arc<ReplicationState>,
    request: RepairFetchRequest,
) -> Option<RepairFetchResponse> {
    let result = Some(read_part(&state, &request).await?);
    Some(RepairFetchResponse { result })
}

async fn read_part(state: &ReplicationState, request: &RepairFetchRequest) -> Option<FetchResult> {
    let (topic_id, index) = (topic_id_from_wire(&request.topic_id)?, request.partition);
    let caller = NodeId(request.replica_id);
    let skipped_bytes = usize::try_from(request.part_index)
        .ok()?
        .checked_mul(PART_BYTES)?;
    if !(state.core.image().partition(topic_id, index)?.replicas).contains(&caller) {
        return None;
    }
    let partition = state.core.partitions.get(topic_id, index)?;
    let (quota, name) = (&state.leader_throttle, partition.topic_partition());
    if let Some(pause) = quota.pause(state, name, caller) {
        let pause_ms = u64::try_from(pause.as_millis() + 1).ok()?;
        return Some(FetchResult::ThrottleTimeMs(pause_ms));
    }
    let wanted = RepairRequest {
        offset: request.offset,
        end_offset: request.end_offset,
        epoch: LeaderEpoch(request.leader_epoch),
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
    Some(match piece? {
        RepairPiece::Batches { bytes, next_offset } => {
            let rest = bytes.slice(skipped_bytes.min(bytes.len())..);
            let records = rest.slice(..rest.len().min(PART_BYTES));
            quota.spend(state, name, caller, records.len());
            FetchResult::Part(Part {
                records,
                next_offset,
            })
        }
        RepairPiece::Unavailable { until } => FetchResult::UnavailableUntil(until),
    })
}
