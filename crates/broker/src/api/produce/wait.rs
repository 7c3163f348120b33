//! Delays a `Produce` response until all in-sync replicas have the records, the leader of a durable topic has synced
//! them, or the request times out. Kafka: `DelayedProduce`.

use std::sync::Arc;
use std::time::Duration;

use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::produce::{PartitionProduceResponse, ProduceResponse};
use types::ErrorCode;

use super::append::{endpoints, name_leader};
use crate::api::RequestContext;
use crate::api::leader_hints::ResponseLeaderHints;
use crate::api::lookup::TopicRef;
use crate::executor::purgatory::PurgatoryGuard;
use crate::partition::{AckOutcome, CommitWait, Partition, PartitionAppendInfo, PendingAcks};

/// The approximate memory that a waiting request holds for each partition: its part of the response and a queue entry.
const PARTITION_BYTES: usize = 256;

/// An appended batch that does not satisfy the request's `acks` yet.
#[derive(Debug)]
pub(super) struct UnacknowledgedBatch {
    /// The index of the topic in the response, and that of the partition in the topic.
    pub(super) position: (usize, usize),
    pub(super) partition: Arc<Partition>,
    pub(super) appended: PartitionAppendInfo,
    /// Whether it waits for the high watermark, and not only for the leader's sync.
    pub(super) needs_commit: bool,
}

/// Queues the request at its partitions and responds when the last one has acknowledged.
pub(super) fn respond_when_acknowledged(
    ctx: &RequestContext<'_>,
    mut response: ProduceResponse,
    unacknowledged: Vec<UnacknowledgedBatch>,
    timeout_ms: i32,
) -> ServiceReply {
    let (pending, done) = PendingAcks::new(unacknowledged.len());
    let mut waiting = Vec::with_capacity(unacknowledged.len());
    for (index, one) in unacknowledged.into_iter().enumerate() {
        let (partition, appended) = (&one.partition, &one.appended);
        let commit = if one.needs_commit {
            partition.wait_for_commit(appended, &pending, index)
        } else {
            partition.wait_for_sync(appended, &pending, index)
        };
        if let CommitWait::Over(outcome) = commit {
            pending.complete(index, outcome);
        }
        waiting.push((one.position, one.partition.topic_id()));
    }
    let timeout = Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0));
    let deadline = PurgatoryGuard::new(&ctx.state.core.timers, timeout, pending);
    let responder = ctx.responder();
    let (state, listener) = (Arc::clone(ctx.state), Arc::clone(&ctx.connection.listener));
    let mut held_bytes = 0;
    for topic in &mut response.responses {
        // The name is a slice of the frame, and would keep all its records in memory.
        if !topic.name.is_empty() {
            topic.name = Str::from(&*topic.name);
        }
        held_bytes += topic.name.len() + topic.partition_responses.len() * PARTITION_BYTES;
    }
    let response_frame = Box::pin(async move {
        // The partitions go away only with the broker.
        let outcomes = done.await.ok()?;
        drop(deadline);
        let image = state.core.image();
        let mut hints = ResponseLeaderHints::new(&state.core.metadata_cache, &image, &listener);
        for (((topic, partition), topic_id), outcome) in waiting.into_iter().zip(outcomes) {
            let topic = response.responses.get_mut(topic)?;
            let partition = topic.partition_responses.get_mut(partition)?;
            finish(partition, outcome);
            if outcome == AckOutcome::NotLeader {
                let topic = TopicRef::Id(topic_id);
                name_leader(&mut hints, topic, partition, responder.version);
            }
        }
        let named = endpoints(&hints).into_iter();
        for endpoint in named {
            if !response.node_endpoints.contains(&endpoint) {
                response.node_endpoints.push(endpoint);
            }
        }
        responder.encode(&response)
    });
    ServiceReply::Waiting {
        held_bytes,
        response_frame,
    }
}

fn finish(response: &mut PartitionProduceResponse, outcome: AckOutcome) {
    let code = match outcome {
        AckOutcome::Committed => return,
        AckOutcome::NotLeader => ErrorCode::NotLeaderOrFollower,
        AckOutcome::TimedOut => ErrorCode::RequestTimedOut,
    };
    // The offsets stay: Kafka returns them as well, since the records are in the log.
    response.error_code = code.to_wire();
}
