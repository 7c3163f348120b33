//! `Produce` (0): appends record batches as the partitions' leader. Kafka: `ReplicaManager.handleProduceAppend`.
//!
//! ```text
//!  resolve ─► validate_schemas ─► recompress ─► verify_transaction ─► await_leader_transfer ─► append ─► wait for acks
//! ```
//!
//! [`resolve`] authorizes each topic and looks up each partition. The [`STAGES`] record their
//! results in the resolved batches, and each may defer the request; later requests of the
//! connection then wait, which keeps the order of batches. A deferred request is resolved again when
//! it resumes. [`append::append`] turns the results into the response. Everything else runs in the
//! connection's task.

mod append;
mod failure;
mod leader_transfer;
mod recompression;
mod schema_validation;
mod verification;
mod wait;

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use net::server::ServiceReply;
use protocol::RecordSet;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::records::{AcceptedBatch, BatchValidationError};
use security::acl::{Operation, ResourceKind};
use types::{ErrorCode, TopicId, Uuid, is_internal_topic};

use super::RequestContext;
use super::lookup::{self, TopicRef};
use crate::coordinators::transaction::VerificationError;
use crate::partition::{Partition, VerificationGuard};
pub(super) use failure::code_of;
use schema_validation::ValidationResult;

/// The first version in which batches may be compressed with zstd.
const FIRST_VERSION_WITH_ZSTD: i16 = 7;
/// The first version that names topics by id.
const FIRST_VERSION_BY_ID: i16 = 13;

/// A batch that the client may write, its local replica, and the results of the stages that applied to it.
struct ResolvedBatch {
    partition: Arc<Partition>,
    /// A slice of the request's frame.
    records: Bytes,
    validation: Option<ValidationResult>,
    recompressed: Option<Result<AcceptedBatch, BatchValidationError>>,
    verification: Option<Result<VerificationGuard, VerificationError>>,
}

/// One entry for each partition of a request, in the request's order.
type ResolvedBatches = Vec<Result<ResolvedBatch, ErrorCode>>;

enum StageOutcome {
    Ready(ResolvedBatches),
    /// The stage waits for another thread or another broker.
    Deferred(BoxFuture<'static, ResolvedBatches>),
}

type ProduceStage = fn(&RequestContext<'_>, &ProduceRequest, ResolvedBatches) -> StageOutcome;

/// The stages before the append. A new one also needs its condition in [`handle`].
const STAGES: &[ProduceStage] = &[
    schema_validation::validate_schemas,
    recompression::recompress,
    verification::verify_transaction,
    leader_transfer::await_leader_transfer,
];

pub(crate) fn handle(ctx: &RequestContext<'_>, request: ProduceRequest) -> ServiceReply {
    let needs_stages = ctx.state.core.has_validating_topic()
        || recompression::is_needed(ctx.state)
        || request.transactional_id.is_some()
        || ctx.state.core.leader_transfers.is_pending();
    if !needs_stages {
        // The common case allocates no list: each batch is resolved just before it is appended.
        return append::append(ctx, request, None);
    }
    let batches = resolve(ctx, &request);
    run_stages(ctx, request, batches, STAGES)
}

fn run_stages(
    ctx: &RequestContext<'_>,
    request: ProduceRequest,
    batches: ResolvedBatches,
    stages: &'static [ProduceStage],
) -> ServiceReply {
    let Some((stage, rest)) = stages.split_first() else {
        return append::append(ctx, request, Some(batches));
    };
    match stage(ctx, &request, batches) {
        StageOutcome::Ready(batches) => run_stages(ctx, request, batches, rest),
        StageOutcome::Deferred(pending) => ctx.defer(pending, move |ctx, batches| {
            let batches = resolve_again(ctx, &request, batches);
            run_stages(ctx, request, batches, rest)
        }),
    }
}

/// Applies the ACLs and partitions that have changed while the request was deferred. The results of
/// earlier stages are kept only for a batch whose replica is still the same.
fn resolve_again(
    ctx: &RequestContext<'_>,
    request: &ProduceRequest,
    earlier: ResolvedBatches,
) -> ResolvedBatches {
    let mut batches = resolve(ctx, request);
    for (batch, earlier) in batches.iter_mut().zip(earlier) {
        let Ok(batch) = batch else { continue };
        match earlier {
            Ok(earlier) if Arc::ptr_eq(&earlier.partition, &batch.partition) => *batch = earlier,
            // If verification has already run, a transactional batch must get a retriable error.
            _ if request.transactional_id.is_some() => {
                batch.verification = Some(Ok(VerificationGuard::NOT_LED));
            }
            _ => {}
        }
    }
    batches
}

fn resolve(ctx: &RequestContext<'_>, request: &ProduceRequest) -> ResolvedBatches {
    let topics = &request.topic_data;
    let partitions = || topics.iter().flat_map(|topic| &topic.partition_data);
    let mut batches = Vec::with_capacity(partitions().count());
    // As in Kafka, transactional records under an unauthorized id fail the whole request, before any topic is checked.
    if let Some(id) = &request.transactional_id
        && !ctx.authorize(Operation::Write, ResourceKind::TransactionalId, id)
        && partitions().any(|data| verification::transactional_header(&records_of(data)).is_some())
    {
        batches.extend(partitions().map(|_| Err(ErrorCode::TransactionalIdAuthorizationFailed)));
    } else {
        for topic in topics {
            batches.extend(resolve_topic(ctx, request.acks, topic));
        }
    }
    batches
}

/// Authorizes the topic, and looks up each of its partitions when the iterator reaches it.
fn resolve_topic(
    ctx: &RequestContext<'_>,
    acks: i16,
    topic: &TopicProduceData,
) -> impl Iterator<Item = Result<ResolvedBatch, ErrorCode>> {
    let topic_ref = topic_ref(ctx.version(), &topic.name, topic.topic_id);
    let authorized = ctx.check_topic(Operation::Write, topic_ref);
    topic.partition_data.iter().map(move |data| {
        authorized?;
        if !(-1..=1).contains(&acks) {
            return Err(ErrorCode::InvalidRequiredAcks);
        }
        let partition = lookup::find(ctx.state, &ctx.image(), topic_ref, data.index)?;
        if is_internal_topic(&partition.topic_partition().topic) {
            return Err(ErrorCode::InvalidTopicException);
        }
        Ok(ResolvedBatch {
            partition,
            records: records_of(data),
            validation: None,
            recompressed: None,
            verification: None,
        })
    })
}

/// Copies nothing, because a decoded record set is a single slice of the frame.
fn records_of(data: &PartitionProduceData) -> Bytes {
    let records = data.records.as_ref();
    records.map(RecordSet::to_bytes).unwrap_or_default()
}

const fn topic_ref(version: i16, name: &str, id: Uuid) -> TopicRef<'_> {
    match version {
        FIRST_VERSION_BY_ID.. => TopicRef::Id(TopicId(id)),
        _ => TopicRef::Name(name),
    }
}
