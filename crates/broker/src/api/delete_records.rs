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

use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::messages::delete_records::{
    DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecordsTopic,
    DeleteRecordsTopicResult,
};
use security::acl::Operation;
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
/// This broker's own disk has at least so long: in Kafka its part is not subject to the request's timeout.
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
        wait,
        mut unfinished,
        ..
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
    let state = Arc::clone(ctx.state);
    let partitions = unfinished.iter().map(Unfinished::partition);
    let deleted: Vec<_> = partitions.map(|it| it.topic_partition().clone()).collect();
    let persisting = ctx
        .state
        .workers
        .run(move || state.log_dirs.checkpoint_log_starts(&deleted));
    let time = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let deadline = PurgatoryGuard::new(&ctx.state.timers, time, Arc::clone(&wait) as _);
    let state = Arc::clone(ctx.state);
    ctx.respond_later(async move {
        let persisted = match persisting {
            Ok(persisting) => match timeout(time.max(OWN_DISK_MIN), persisting).await {
                Ok(Ok(Ok(()))) => Ok(()),
                Ok(Ok(Err(error))) => {
                    warn!(%error, "cannot checkpoint the log start offsets");
                    Err(ErrorCode::KafkaStorageError)
                }
                Ok(Err(_stopping)) => Err(ErrorCode::KafkaStorageError),
                Err(_elapsed) => Err(ErrorCode::RequestTimedOut),
            },
            Err(_busy) => Err(ErrorCode::KafkaStorageError),
        };
        if let Err(code) = persisted {
            // What was deleted may come back after a restart.
            for one in &unfinished {
                one.finish(&mut answer, code, NO_OFFSET);
            }
            return answer;
        }
        wait_for_replicas(&state, &wait, &mut unfinished, &mut answer).await;
        drop(deadline);
        answer
    })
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
            Ok(Some(low_watermark)) if low_watermark >= self.before => {
                Some((ErrorCode::None, low_watermark))
            }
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
                Ok((partition, before)) => {
                    self.unfinished.push(Unfinished {
                        position: (index, partition_place),
                        before,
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

    /// Deletes the records here. Returns the offset below which they are to be gone everywhere.
    fn delete(
        &self,
        topic: &str,
        index: i32,
        before: Option<Offset>,
    ) -> Result<(Arc<Partition>, Offset), ErrorCode> {
        if !self.ctx.authorize_topic(Operation::Delete, topic) {
            return Err(ErrorCode::TopicAuthorizationFailed);
        }
        if is_internal_topic(topic) {
            return Err(ErrorCode::InvalidTopicException);
        }
        let partition = lookup::find(self.ctx.state, self.image, TopicRef::Name(topic), index)?;
        match partition.delete_before(before) {
            Ok(before) => Ok((partition, before)),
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
