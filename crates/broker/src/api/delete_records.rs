//! `DeleteRecords`: everything before an offset is gone, for good (KIP-107).
//!
//! The answer says so once no live replica has the records any more, and a restart of none brings them back: neither it
//! nor another leader may serve what a client was told is deleted.
//!
//! ```text
//!  log start moves here ─► own disk has it ─► look: every live replica has told as much? ─► answered
//!                                              ▲                                  no │
//!                                              └── told something, other image ◄─────┴─► time is over: timed out
//! ```

mod tiered;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::messages::delete_records::{
    DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse,
    DeleteRecordsTopicResult,
};
use security::acl::Operation;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tracing::warn;
use types::{ErrorCode, NodeId, Offset, is_internal_topic};

use super::RequestContext;
use super::lookup::{self, TopicRef};
use crate::executor::purgatory::{DelayedOperation, PurgatoryGuard};
use crate::partition::{DeleteRecordsError, DeletionWait, DeletionWaitGuard, Partition};
use crate::state::BrokerState;

/// "Everything that is committed", on the wire.
const TO_HIGH_WATERMARK: Offset = -1;
/// "No low watermark", on the wire.
const NO_OFFSET: Offset = -1;
/// This broker's own disk, and the commit for a tiered partition, each have at least this long. In Kafka the leader's
/// part is not subject to the request's timeout.
const OWN_DISK_MIN: Duration = Duration::from_secs(5);

pub(crate) fn handle(ctx: &RequestContext<'_>, request: DeleteRecordsRequest) -> ServiceReply {
    let image = ctx.image();
    let mut deletion = PendingLogStarts::default();
    // The index of each partition's topic in the response, and its own index within that.
    let mut positions = Vec::new();
    let mut answer = DeleteRecordsResponse::default();
    for topic in request.topics {
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for asked in &topic.partitions {
            let before = (asked.offset != TO_HIGH_WATERMARK).then_some(asked.offset);
            let added = find(ctx, &image, &topic.name, asked.partition_index)
                .and_then(|found| deletion.add(&image, positions.len(), found, None, before));
            positions.push((answer.topics.len(), partitions.len()));
            partitions.push(DeleteRecordsPartitionResult {
                partition_index: asked.partition_index,
                low_watermark: NO_OFFSET,
                error_code: added.err().unwrap_or(ErrorCode::None).to_wire(),
            });
        }
        let name = topic.name;
        answer
            .topics
            .push(DeleteRecordsTopicResult { name, partitions });
    }
    if deletion.is_empty() {
        return ctx.respond(&answer);
    }
    ctx.auditor("deleted records")(&deletion.describe());
    let time = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let results = deletion.finish(ctx.state, time);
    ctx.respond_later(async move {
        for result in results.await {
            let (topic, partition) = positions[result.position];
            let partition = &mut answer.topics[topic].partitions[partition];
            partition.error_code = result.code.to_wire();
            partition.low_watermark = result.low_watermark;
        }
        answer
    })
}

fn find(
    ctx: &RequestContext<'_>,
    image: &MetadataImage,
    topic: &str,
    index: i32,
) -> Result<Arc<Partition>, ErrorCode> {
    if !ctx.authorize_topic(Operation::Delete, topic) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    if is_internal_topic(topic) {
        return Err(ErrorCode::InvalidTopicException);
    }
    lookup::find(ctx.state, image, TopicRef::Name(topic), index)
}

/// The deletions of one `DeleteRecords` or `MirrorAppend` request.
#[derive(Default)]
pub(super) struct PendingLogStarts {
    wait: Arc<DeletionWait>,
    unfinished: Vec<Unfinished>,
}

/// The result for a partition that [`PendingLogStarts::add`] has accepted.
pub(super) struct RecordDeletionResult {
    pub(super) position: usize,
    pub(super) code: ErrorCode,
    low_watermark: Offset,
}

impl PendingLogStarts {
    /// Deletes the records on this broker, unless that needs the controller's commit. `position` identifies the result.
    /// `source` must be the topic's `raudal.mirror.source`.
    pub(super) fn add(
        &mut self,
        image: &MetadataImage,
        position: usize,
        partition: Arc<Partition>,
        source: Option<Arc<str>>,
        before: Option<Offset>,
    ) -> Result<(), ErrorCode> {
        let needs_commit = tiered::needs_commit(image, &partition);
        let checked = if needs_commit {
            partition.check_deletion(source.as_deref(), before)
        } else {
            partition.delete_for_source(source.as_deref(), before)
        };
        self.unfinished.push(Unfinished {
            position,
            before: checked.map_err(|failure| code_of(&partition, failure))?,
            source,
            needs_commit,
            there: DeletionWaitGuard::new(partition, &self.wait),
        });
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.unfinished.is_empty()
    }

    /// The deletions, for the audit log.
    pub(super) fn describe(&self) -> Vec<String> {
        let describe = |one: &Unfinished| {
            let name = one.partition().topic_partition();
            format!("{name} before {}", one.before)
        };
        self.unfinished.iter().map(describe).collect()
    }

    /// Makes the deletions durable, and waits for the other replicas for at most `time`.
    pub(super) fn finish(
        self,
        state: &Arc<BrokerState>,
        time: Duration,
    ) -> impl Future<Output = Vec<RecordDeletionResult>> + Send + use<> {
        let Self { wait, unfinished } = self;
        let deadline = PurgatoryGuard::new(&state.core.timers, time, Arc::clone(&wait) as _);
        let (state, own_time) = (Arc::clone(state), time.max(OWN_DISK_MIN));
        let (uncommitted, local) = unfinished.into_iter().partition(|one| one.needs_commit);
        let local = LogStartCheckpoint::begin(&state, local);
        async move {
            let mut results = Vec::new();
            let committed = commit(&state, uncommitted, own_time, &mut results).await;
            let mut unfinished = Vec::new();
            for checkpoint in local
                .into_iter()
                .chain(LogStartCheckpoint::begin(&state, committed))
            {
                unfinished.extend(checkpoint.finish(own_time, &mut results).await);
            }
            wait_for_replicas(&state, &wait, &mut unfinished, &mut results).await;
            drop(deadline);
            results
        }
    }
}

/// Deletes the records of tiered partitions. Returns those that have succeeded, and fills in the errors of the others.
async fn commit(
    state: &BrokerState,
    uncommitted: Vec<Unfinished>,
    time: Duration,
    results: &mut Vec<RecordDeletionResult>,
) -> Vec<Unfinished> {
    let deletions = uncommitted.into_iter().map(|one| async move {
        let result = timeout(
            time,
            tiered::delete_before(state, one.partition(), one.source.as_deref(), one.before),
        )
        .await;
        (one, result.unwrap_or(Err(ErrorCode::RequestTimedOut)))
    });
    let mut committed = Vec::new();
    for (one, result) in join_all(deletions).await {
        match result {
            Ok(()) => committed.push(one),
            Err(code) => one.finish(results, code, NO_OFFSET),
        }
    }
    committed
}

/// A write of new log start offsets to this broker's disks. It continues if the client disconnects.
struct LogStartCheckpoint {
    partitions: Vec<Unfinished>,
    /// `None` if the workers are too busy.
    written: Option<oneshot::Receiver<Result<(), storage::Error>>>,
}

impl LogStartCheckpoint {
    /// `None` if there is nothing to write.
    fn begin(state: &BrokerState, partitions: Vec<Unfinished>) -> Option<Self> {
        if partitions.is_empty() {
            return None;
        }
        let names = partitions
            .iter()
            .map(|one| one.partition().topic_partition().clone());
        let (names, log_dirs): (Vec<_>, _) = (names.collect(), Arc::clone(&state.core.log_dirs));
        let written = state
            .core
            .workers
            .run(move || log_dirs.checkpoint_log_starts(&names))
            .ok();
        Some(Self {
            partitions,
            written,
        })
    }

    /// Returns the partitions if their offsets are durable, and otherwise fills in their errors.
    async fn finish(
        self,
        time: Duration,
        results: &mut Vec<RecordDeletionResult>,
    ) -> Vec<Unfinished> {
        let code = match timeout(time, async { self.written?.await.ok() }).await {
            Ok(Some(Ok(()))) => return self.partitions,
            Ok(Some(Err(error))) => {
                warn!(%error, "cannot checkpoint the log start offsets");
                ErrorCode::KafkaStorageError
            }
            Ok(None) => ErrorCode::KafkaStorageError,
            Err(_elapsed) => ErrorCode::RequestTimedOut,
        };
        // What was deleted may come back after a restart.
        for one in &self.partitions {
            one.finish(results, code, NO_OFFSET);
        }
        Vec::new()
    }
}

impl DelayedOperation for DeletionWait {
    fn expire(&self) {
        self.end();
    }
}

/// Adds the result of each partition, once it is known what became of its deletion.
async fn wait_for_replicas(
    state: &BrokerState,
    wait: &DeletionWait,
    unfinished: &mut Vec<Unfinished>,
    results: &mut Vec<RecordDeletionResult>,
) {
    let mut metadata_cache = state.core.metadata_cache.offsets();
    loop {
        // Asked first: what is there when the time is over still counts.
        let is_over = wait.is_over();
        let image = Arc::clone(&state.core.image());
        unfinished.retain(|one| match one.look(state, &image, is_over) {
            Some((code, low_watermark)) => {
                one.finish(results, code, low_watermark);
                false
            }
            None => true,
        });
        if unfinished.is_empty() {
            return;
        }
        tokio::select! {
            () = wait.news() => {}
            // Brokers come and go, and so do replicas.
            Ok(()) = metadata_cache.changed() => {}
        }
    }
}

/// A partition whose records are deleted here, and perhaps not on its other replicas.
struct Unfinished {
    position: usize,
    source: Option<Arc<str>>,
    /// The offset below which everything is to be gone.
    before: Offset,
    /// Whether the partition is tiered, so that nothing is deleted before the controller's commit.
    needs_commit: bool,
    there: DeletionWaitGuard,
}

impl Unfinished {
    fn partition(&self) -> &Partition {
        self.there.partition()
    }

    /// What to answer, if that is known by now. In time or not, the answer names the low watermark.
    fn look(
        &self,
        state: &BrokerState,
        image: &MetadataImage,
        is_over: bool,
    ) -> Option<(ErrorCode, Offset)> {
        if state.core.is_on_failed_disk(self.partition()) {
            return Some((ErrorCode::KafkaStorageError, NO_OFFSET));
        }
        let (topic, index) = self.partition().key();
        let registration = image.partition(topic, index);
        // A replica on a disk that failed cannot answer, and is not elected before its broker starts anew.
        let is_alive = |node: NodeId| {
            let directory = registration.map(|it| it.directory_of(node));
            let broker = image.broker(node).filter(|broker| !broker.fenced);
            broker.is_some_and(|broker| directory.is_none_or(|it| broker.has_online(it)))
        };
        // An eligible replica can be elected without catching up. Only the start of a tiered log is in the metadata.
        let is_awaited = |node: NodeId| {
            is_alive(node)
                || (!self.needs_commit && registration.is_some_and(|it| it.elr.contains(&node)))
        };
        match self.partition().low_watermark(&is_awaited) {
            Ok(Some(low_watermark)) if low_watermark >= self.before => Some((
                ErrorCode::None,
                self.partition().visible_start(low_watermark),
            )),
            Ok(low_watermark) => {
                let known = low_watermark.unwrap_or(NO_OFFSET);
                is_over.then_some((ErrorCode::RequestTimedOut, known))
            }
            Err(denied) => {
                let code = match registration {
                    Some(_) => lookup::code_of(denied),
                    None => ErrorCode::UnknownTopicOrPartition,
                };
                Some((code, NO_OFFSET))
            }
        }
    }

    fn finish(
        &self,
        results: &mut Vec<RecordDeletionResult>,
        code: ErrorCode,
        low_watermark: Offset,
    ) {
        results.push(RecordDeletionResult {
            position: self.position,
            code,
            low_watermark,
        });
    }
}

fn code_of(partition: &Partition, failure: DeleteRecordsError) -> ErrorCode {
    match failure {
        DeleteRecordsError::Denied(denied) => lookup::code_of(denied),
        DeleteRecordsError::OnlyCompacted => ErrorCode::PolicyViolation,
        DeleteRecordsError::OtherSource => ErrorCode::InvalidTopicException,
        DeleteRecordsError::OutOfRange => ErrorCode::OffsetOutOfRange,
        DeleteRecordsError::Log(error) => {
            warn!(partition = %partition.topic_partition(), %error, "records cannot be deleted");
            ErrorCode::KafkaStorageError
        }
    }
}
