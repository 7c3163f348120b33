//! Finds how far all replicas of a partition have compacted, which limits the removal of tombstones and markers (R15).
//!
//! A log is durable below its clean offset, and has no value that a tombstone there has deleted. Once this holds for all
//! replicas, neither a power loss nor a copy from any of them brings the value back. All must respond in one partition
//! epoch with a full ISR, so that no replica was added or rebuilt between two responses.

use std::collections::HashMap;
use std::sync::{Arc, Weak, mpsc};
use std::time::Duration;

use parking_lot::Mutex;
use rpc::proto::requests::v1::clean_offset_response::Progress;
use rpc::proto::requests::v1::{CleanOffsetRequest, CleanOffsetResponse};
use storage::compact::{CompactionProgress, common_clean_offset};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;
use types::{NodeId, Offset, PartitionEpoch, PartitionIndex, TopicId, TopicPartition};

use super::ReplicationState;
use crate::peers::{topic_id_from_wire, topic_id_to_wire};

/// How long a round of compaction waits for another replica.
const TIMEOUT: Duration = Duration::from_secs(2);
/// A broker that has not responded gets no request for this long, so that it does not delay each log.
const BACKOFF: Duration = Duration::from_secs(20);
/// How long a request waits for a log, whose disk may hang.
const LOCK_TIMEOUT: Duration = Duration::from_millis(50);

/// Requests the clean offsets of replicas for the cleaner's threads.
#[derive(Debug)]
pub(crate) struct CleanOffsetClient {
    state: Weak<ReplicationState>,
    runtime: Handle,
    /// The monotonic time at which the backoff of each broker ends.
    retry_at: Mutex<HashMap<NodeId, Duration>>,
}

impl CleanOffsetClient {
    /// The requests will run on the caller's runtime.
    pub(crate) fn new(state: &Arc<ReplicationState>) -> Self {
        Self {
            state: Arc::downgrade(state),
            runtime: Handle::current(),
            retry_at: Mutex::default(),
        }
    }

    /// The lowest clean offset of the replicas, if all are in sync and report one. A single replica has no limit. Blocks.
    pub(crate) fn lowest(&self, partition: &TopicPartition) -> Option<Offset> {
        let state = self.state.upgrade()?;
        let image = state.core.image();
        let topic = image.topic(&partition.topic)?;
        let registration = topic.partition(partition.partition)?;
        if registration.replicas.len() == 1 {
            return Some(Offset::MAX);
        }
        let epoch = registration.partition_epoch;
        let request = CleanOffsetRequest {
            topic_id: topic_id_to_wire(topic.id()),
            partition: partition.partition,
            partition_epoch: epoch.0,
        };
        let remote_progress = |node: &NodeId| {
            let reported = self.call(&state, *node, &request)?.progress?;
            Some(CompactionProgress {
                clean_offset: reported.clean_offset,
                generation: reported.generation,
            })
        };
        common_clean_offset(|| {
            let own = local_progress(&state, topic.id(), partition.partition, epoch);
            let others = registration
                .replicas
                .iter()
                .filter(|node| **node != state.core.node_id());
            std::iter::once(own)
                .chain(others.map(remote_progress))
                .collect()
        })
    }

    fn call(
        &self,
        state: &ReplicationState,
        node: NodeId,
        request: &CleanOffsetRequest,
    ) -> Option<CleanOffsetResponse> {
        let now = state.core.clock.monotonic();
        if self.retry_at.lock().get(&node).is_some_and(|at| now < *at) {
            return None;
        }
        let _context = self.runtime.enter();
        let call = state
            .core
            .peers
            .call_private(state.core.broker_epoch(), node, request);
        // A timer of the runtime would not fire once the runtime has stopped.
        let (sender, receiver) = mpsc::sync_channel(1);
        let _task = AbortOnDropHandle::new(tokio::spawn(async move { sender.send(call.await) }));
        let response = receiver.recv_timeout(TIMEOUT).ok().flatten();
        if response.is_none() {
            warn!(%node, "a broker does not report its compaction progress; keeping the tombstones and markers of its partitions");
            self.retry_at.lock().insert(node, now + BACKOFF);
        }
        response
    }
}

/// Serves another broker. Returns `None` if the request is malformed.
pub(crate) fn serve(
    state: &ReplicationState,
    request: &CleanOffsetRequest,
) -> Option<CleanOffsetResponse> {
    let topic_id = topic_id_from_wire(&request.topic_id)?;
    let epoch = PartitionEpoch(request.partition_epoch);
    let progress = local_progress(state, topic_id, request.partition, epoch);
    Some(CleanOffsetResponse {
        progress: progress.map(|progress| Progress {
            clean_offset: progress.clean_offset,
            generation: progress.generation,
        }),
    })
}

fn local_progress(
    state: &ReplicationState,
    topic_id: TopicId,
    index: PartitionIndex,
    epoch: PartitionEpoch,
) -> Option<CompactionProgress> {
    let partition = state.core.partitions.get(topic_id, index)?;
    let progress = partition.compaction_progress(LOCK_TIMEOUT)?;
    // The image is read last, so it has every replica that copied from this log before it was compacted.
    let image = state.core.metadata_cache.coming();
    let registration = image.partition(topic_id, index)?;
    let is_in_sync = registration.isr.len() == registration.replicas.len();
    (is_in_sync && registration.partition_epoch == epoch).then_some(progress)
}
