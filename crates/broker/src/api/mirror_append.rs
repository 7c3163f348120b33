//! Raudal's own request ([`protocol::mirror_append`]): a mirror appends batches at the offsets of their source.
//!
//! ```text
//!  authorize ─► validate ─► append if the conditions hold ─► wait as for acks=all ─► trim as by DeleteRecords
//! ```

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use net::server::{ConnectionContext, ResponseFrame, ServiceReply};
use protocol::mirror_append::{
    MirrorAppendFailure, MirrorAppendOutcome, MirrorAppendPartition, MirrorAppendRequest,
    MirrorAppendResponse, MirrorAppendResult,
};
use protocol::records::{MirroredBatchError, validate_mirrored};
use protocol::{ApiKey, Str};
use security::acl::{Operation, ResourceKind};
use security::quota::Kind;
use tokio::time::Instant;
use types::{ErrorCode, Offset, TopicId};

use super::delete_records::PendingLogStarts;
use super::lookup::{self, TopicRef};
use super::produce;
use crate::access::{self, ClientIdentity};
use crate::executor::purgatory::PurgatoryGuard;
use crate::partition::{AckOutcome, CommitWait, Partition, PartitionAppendInfo, PendingAcks};
use crate::quota::RequestQuota;
use crate::state::BrokerState;

/// The approximate memory that a waiting request holds for each partition.
const PARTITION_BYTES: usize = 512;
/// A segment spans at most 2³¹ offsets, so a few small batches could otherwise make a leader roll thousands under its lock.
const OFFSET_ROLLS_MAX: usize = 256;

/// An append whose conditions held, and that may not be committed yet.
struct UncommittedAppend {
    /// Its index in the request.
    position: usize,
    partition: Arc<Partition>,
    appended: PartitionAppendInfo,
    /// The new log start offset, and the source that the topic must still have.
    trim: Option<(Offset, Arc<str>)>,
}

/// Handles a frame for which [`MirrorAppendRequest::is_in`] holds.
pub(super) fn handle(
    state: &Arc<BrokerState>,
    connection: &ConnectionContext,
    frame: Bytes,
) -> ServiceReply {
    let frame_bytes = frame.len();
    let Ok(request) = MirrorAppendRequest::decode(frame) else {
        return ServiceReply::Close("malformed request");
    };
    if let Some(entry) = &connection.entry {
        entry.set_client_id(request.client_id.as_deref());
    }
    let quota = RequestQuota::of_client(state, connection, request.client_id.as_ref());
    let (mut results, mut uncommitted) = (Vec::new(), Vec::new());
    for (position, wanted) in request.partitions.iter().enumerate() {
        results.push(match append(state, connection, position, wanted) {
            Ok(Ok(append)) => {
                uncommitted.push(append);
                Ok(MirrorAppendOutcome::Appended)
            }
            Ok(Err(unmet)) => Ok(unmet),
            Err(failure) => Err(failure),
        });
    }
    let zone = state.core.zones.relation_to_client(connection.peer.ip());
    let record_bytes = request.partitions.iter().map(|wanted| wanted.batches.len());
    state
        .core
        .zones
        .traffic
        .produce
        .add(zone, record_bytes.sum());
    if let Some(quota) = &quota {
        quota.count(Kind::Produce, frame_bytes);
        quota.on_dispatched();
    }
    let held_bytes = results.len() * PARTITION_BYTES;
    let timeout = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let deadline = Instant::now() + timeout;
    let commits = wait_for_commits(state, &uncommitted, timeout);
    let (state, identity) = (Arc::clone(state), ClientIdentity::of(connection));
    let correlation_id = request.correlation_id;
    let response_frame = Box::pin(async move {
        let mut committed = Vec::new();
        for (append, outcome) in uncommitted.into_iter().zip(commits.await?) {
            let code = match outcome {
                AckOutcome::Committed => {
                    committed.push(append);
                    continue;
                }
                AckOutcome::NotLeader => ErrorCode::NotLeaderOrFollower,
                AckOutcome::TimedOut => ErrorCode::RequestTimedOut,
            };
            results[append.position] = Err(failure(code, None));
        }
        trim(&state, &identity, committed, deadline, &mut results).await;
        let response = MirrorAppendResponse {
            correlation_id,
            results,
        };
        Some(ResponseFrame {
            frame: response.encode().ok()?,
            pause: quota.map_or(Duration::ZERO, |quota| quota.finish()),
        })
    });
    ServiceReply::Waiting {
        held_bytes,
        response_frame,
    }
}

/// The inner error is the condition that does not hold.
fn append(
    state: &BrokerState,
    connection: &ConnectionContext,
    position: usize,
    wanted: &MirrorAppendPartition,
) -> Result<Result<UncommittedAppend, MirrorAppendOutcome>, MirrorAppendFailure> {
    let topic_id = TopicId(wanted.topic_id);
    authorize(state, connection, topic_id)?;
    let found = lookup::find(
        state,
        &state.core.image(),
        TopicRef::Id(topic_id),
        wanted.partition,
    );
    let partition = found.map_err(|code| failure(code, None))?;
    let rules = partition.settings().rules(true, 0);
    let batches = validate_mirrored(wanted.batches.to_bytes(), wanted.expected_end, &rules);
    let batches = batches.map_err(|error| {
        let code = match error {
            MirroredBatchError::Corrupt(_) => ErrorCode::CorruptMessage,
            MirroredBatchError::Invalid { .. } => ErrorCode::InvalidRecord,
        };
        failure(code, Some(error.to_string().into()))
    })?;
    let spans =
        batches.chunk_by(|one, next| one.header.base_offset >> 31 == next.header.base_offset >> 31);
    if spans.count() > OFFSET_ROLLS_MAX {
        let message =
            format!("the offsets of the batches need more than {OFFSET_ROLLS_MAX} segments");
        return Err(failure(ErrorCode::InvalidRecord, Some(message.into())));
    }
    let end = batches
        .last()
        .map_or(wanted.expected_end, |last| last.header.next_offset());
    if let Some(start) = wanted.log_start_offset
        && !(0..=end).contains(&start)
    {
        let message = format!("the log start offset {start} is not between 0 and the end {end}");
        return Err(failure(ErrorCode::OffsetOutOfRange, Some(message.into())));
    }
    let appended = partition.append_mirrored(&wanted.source, wanted.expected_end, batches);
    partition.traffic().on_produce();
    let appended = appended.map_err(|error| {
        let code = produce::code_of(&partition, error);
        if code != ErrorCode::NotLeaderOrFollower {
            partition.traffic().on_failed_produce(0);
        }
        failure(code, None)
    })?;
    // No follower has to confirm a probe, so only the lease shows that this broker has not been replaced.
    if wanted.batches.is_empty()
        && !state
            .core
            .lease
            .is_valid(&*state.core.clock, &state.core.metadata_cache)
    {
        return Err(failure(ErrorCode::NotLeaderOrFollower, None));
    }
    Ok(appended.map(|appended| UncommittedAppend {
        position,
        partition,
        appended,
        // A mirror may repeat the start offset with every append, which must not cost a checkpoint.
        trim: wanted
            .log_start_offset
            .filter(|start| *start > appended.log_start_offset)
            .map(|start| (start, Arc::from(&*wanted.source))),
    }))
}

fn authorize(
    state: &BrokerState,
    connection: &ConnectionContext,
    topic_id: TopicId,
) -> Result<(), MirrorAppendFailure> {
    let (image, routing) = (state.core.image(), state.core.metadata_cache.routing());
    let topic = routing.topic_by_id(topic_id);
    let name = topic
        .ok_or(failure(ErrorCode::UnknownTopicId, None))?
        .name();
    let authorizer = access::guard_of(&state.core, &image, connection);
    for operation in [Operation::Write, Operation::Alter] {
        if !authorizer.authorize(operation, ResourceKind::Topic, name) {
            let client = (access::principal(connection), connection.peer.ip());
            let wanted = (operation, ResourceKind::Topic, &**name);
            let now = state.core.clock.monotonic();
            state.audit.denied(now, client, "MirrorAppend", wanted);
            let message = Str::from_static("a mirror needs Write and Alter on the topic");
            return Err(failure(ErrorCode::TopicAuthorizationFailed, Some(message)));
        }
    }
    Ok(())
}

/// Queues the appends at their partitions. The future returns `None` only if the broker stops.
fn wait_for_commits(
    state: &BrokerState,
    appends: &[UncommittedAppend],
    timeout: Duration,
) -> impl Future<Output = Option<Vec<AckOutcome>>> + Send + use<> {
    let (pending, done) = PendingAcks::new(appends.len());
    for (index, append) in appends.iter().enumerate() {
        let partition = &append.partition;
        if let CommitWait::Over(outcome) =
            partition.wait_for_commit(&append.appended, &pending, index)
        {
            pending.complete(index, outcome);
        }
    }
    let deadline =
        (!appends.is_empty()).then(|| PurgatoryGuard::new(&state.core.timers, timeout, pending));
    async move {
        match deadline {
            Some(_deadline) => done.await.ok(),
            None => Some(Vec::new()),
        }
    }
}

/// Raises the log start offsets, and stores the errors in `results`.
async fn trim(
    state: &Arc<BrokerState>,
    identity: &ClientIdentity,
    committed: Vec<UncommittedAppend>,
    deadline: Instant,
    results: &mut [MirrorAppendResult],
) {
    let untrimmed = |code| {
        let message = "the append is committed, but the log start offset could not be raised";
        Err(failure(code, Some(Str::from_static(message))))
    };
    let mut deletion = PendingLogStarts::default();
    for append in committed {
        let Some((start, source)) = append.trim else {
            continue;
        };
        let (position, partition) = (append.position, append.partition);
        let image = state.core.image();
        if let Err(code) = deletion.add(&image, position, partition, Some(source), Some(start)) {
            results[position] = untrimmed(code);
        }
    }
    if deletion.is_empty() {
        return;
    }
    let (now, api) = (state.core.clock.monotonic(), ApiKey::DeleteRecords);
    let (client, ranges) = (identity.named(), deletion.describe());
    state
        .audit
        .changed(now, client, api, &ranges, "deleted records");
    let time = deadline.saturating_duration_since(Instant::now());
    for deleted in deletion.finish(state, time).await {
        if deleted.code != ErrorCode::None {
            results[deleted.position] = untrimmed(deleted.code);
        }
    }
}

fn failure(code: ErrorCode, message: Option<Str>) -> MirrorAppendFailure {
    MirrorAppendFailure {
        error_code: code.to_wire(),
        message,
    }
}
