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
    DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecordsTopic,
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
    let mut deletion = Deletion {
        ctx,
        image: &image,
        wait: Arc::default(),
        unfinished: Vec::new(),
    };
    let topics = request.topics.into_iter().enumerate();
    let topics = topics.map(|(index, topic)| deletion.topic(index, topic));
    let mut answer = DeleteRecordsResponse {
        throttle_time_ms: 0,
        topics: topics.collect(),
    };
    let Deletion {
        wait, unfinished, ..
    } = deletion;
    if unfinished.is_empty() {
        return ctx.respond(&answer);
    }
    let cuts = unfinished.iter().map(|one| {
        format!(
            "{} before {}",
            one.partition().topic_partition(),
            one.before
        )
    });
    ctx.auditor("deleted records")(&cuts.collect::<Vec<_>>());
    let time = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let deadline = PurgatoryGuard::new(&ctx.state.timers, time, Arc::clone(&wait) as _);
    let (state, own_time) = (Arc::clone(ctx.state), time.max(OWN_DISK_MIN));
    let (uncommitted, local) = unfinished.into_iter().partition(|one| one.needs_commit);
    let local = LogStartCheckpoint::begin(&state, local);
    ctx.respond_later(async move {
        let committed = commit(&state, uncommitted, own_time, &mut answer).await;
        let mut unfinished = Vec::new();
        for checkpoint in local
            .into_iter()
            .chain(LogStartCheckpoint::begin(&state, committed))
        {
            unfinished.extend(checkpoint.finish(own_time, &mut answer).await);
        }
        wait_for_replicas(&state, &wait, &mut unfinished, &mut answer).await;
        drop(deadline);
        answer
    })
}

/// Deletes the records of tiered partitions. Returns those that have succeeded, and fills in the errors of the others.
async fn commit(
    state: &BrokerState,
    uncommitted: Vec<Unfinished>,
    time: Duration,
    answer: &mut DeleteRecordsResponse,
) -> Vec<Unfinished> {
    let deletions = uncommitted.into_iter().map(|one| async move {
        let result = timeout(
            time,
            tiered::delete_before(state, one.partition(), one.before),
        )
        .await;
        (one, result.unwrap_or(Err(ErrorCode::RequestTimedOut)))
    });
    let mut committed = Vec::new();
    for (one, result) in join_all(deletions).await {
        match result {
            Ok(()) => committed.push(one),
            Err(code) => one.finish(answer, code, NO_OFFSET),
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
        let (names, log_dirs): (Vec<_>, _) = (names.collect(), Arc::clone(&state.log_dirs));
        let written = state
            .workers
            .run(move || log_dirs.checkpoint_log_starts(&names))
            .ok();
        Some(Self {
            partitions,
            written,
        })
    }

    /// Returns the partitions if their offsets are durable, and otherwise fills in their errors.
    async fn finish(self, time: Duration, answer: &mut DeleteRecordsResponse) -> Vec<Unfinished> {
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
            one.finish(answer, code, NO_OFFSET);
        }
        Vec::new()
    }
}

impl DelayedOperation for DeletionWait {
    fn expire(&self) {
        self.end();
    }
}

/// Fills the answer in for each partition, once it is known what became of its deletion.
async fn wait_for_replicas(
    state: &BrokerState,
    wait: &DeletionWait,
    unfinished: &mut Vec<Unfinished>,
    answer: &mut DeleteRecordsResponse,
) {
    let mut metadata_cache = state.metadata_cache.offsets();
    loop {
        // Asked first: what is there when the time is over still counts.
        let is_over = wait.is_over();
        let image = Arc::clone(&state.image());
        unfinished.retain(|one| match one.look(state, &image, is_over) {
            Some((code, low_watermark)) => {
                one.finish(answer, code, low_watermark);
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
    /// Its topic's place in the response, and its own within that.
    position: (usize, usize),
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
        if state.is_on_failed_disk(self.partition()) {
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
        match self.partition().low_watermark(&is_alive) {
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

    fn finish(&self, answer: &mut DeleteRecordsResponse, code: ErrorCode, low_watermark: Offset) {
        let topic = answer.topics.get_mut(self.position.0);
        if let Some(partition) = topic.and_then(|topic| topic.partitions.get_mut(self.position.1)) {
            partition.error_code = code.to_wire();
            partition.low_watermark = low_watermark;
        }
    }
}

/// One request on its way through its partitions.
struct Deletion<'a> {
    ctx: &'a RequestContext<'a>,
    image: &'a MetadataImage,
    wait: Arc<DeletionWait>,
    unfinished: Vec<Unfinished>,
}

impl Deletion<'_> {
    fn topic(&mut self, index: usize, topic: DeleteRecordsTopic) -> DeleteRecordsTopicResult {
        let partitions = topic.partitions.iter().enumerate();
        let partitions = partitions.map(|(partition_place, asked)| {
            let before = (asked.offset != TO_HIGH_WATERMARK).then_some(asked.offset);
            let error = match self.delete(&topic.name, asked.partition_index, before) {
                Ok((partition, before, needs_commit)) => {
                    self.unfinished.push(Unfinished {
                        position: (index, partition_place),
                        before,
                        needs_commit,
                        there: DeletionWaitGuard::new(partition, &self.wait),
                    });
                    ErrorCode::None
                }
                Err(error) => error,
            };
            DeleteRecordsPartitionResult {
                partition_index: asked.partition_index,
                low_watermark: NO_OFFSET,
                error_code: error.to_wire(),
            }
        });
        DeleteRecordsTopicResult {
            partitions: partitions.collect(),
            name: topic.name,
        }
    }

    /// Returns the offset below which the records are to be gone everywhere, and whether that needs a commit. If not, they
    /// are already deleted here.
    fn delete(
        &self,
        topic: &str,
        index: i32,
        before: Option<Offset>,
    ) -> Result<(Arc<Partition>, Offset, bool), ErrorCode> {
        if !self.ctx.authorize_topic(Operation::Delete, topic) {
            return Err(ErrorCode::TopicAuthorizationFailed);
        }
        if is_internal_topic(topic) {
            return Err(ErrorCode::InvalidTopicException);
        }
        let partition = lookup::find(self.ctx.state, self.image, TopicRef::Name(topic), index)?;
        let needs_commit = tiered::needs_commit(self.image, &partition);
        let checked = if needs_commit {
            partition.check_deletion(before)
        } else {
            partition.delete_before(before)
        };
        match checked {
            Ok(before) => Ok((partition, before, needs_commit)),
            Err(failure) => Err(code_of(&partition, failure)),
        }
    }
}

fn code_of(partition: &Partition, failure: DeleteRecordsError) -> ErrorCode {
    match failure {
        DeleteRecordsError::Denied(denied) => lookup::code_of(denied),
        DeleteRecordsError::OnlyCompacted => ErrorCode::PolicyViolation,
        DeleteRecordsError::OutOfRange => ErrorCode::OffsetOutOfRange,
        DeleteRecordsError::Log(error) => {
            warn!(partition = %partition.topic_partition(), %error, "records cannot be deleted");
            ErrorCode::KafkaStorageError
        }
    }
}
