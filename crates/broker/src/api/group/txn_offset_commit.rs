//! `TxnOffsetCommit` (28): how far a group has come if a transaction is committed.
//!
//! It is an `OffsetCommit` whose batch belongs to the transaction. So the group's partition of `__consumer_offsets` is
//! verified with the transaction coordinator like any other partition.

use std::sync::Arc;

use coordinator::transaction::TransactionVersion;
use coordinator::{GroupRequest, GroupResponse};
use net::server::ServiceReply;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
    OffsetCommitResponse, OffsetCommitResponseTopic,
};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestTopic, TxnOffsetCommitResponse,
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use security::acl::{Operation, ResourceKind};
use types::{ErrorCode, ProducerIdAndEpoch};

use super::offset_commit::{merged, take_refused};
use super::{handle_verified, respond_to};
use crate::api::RequestContext;
use crate::api::transaction::authorize_transactional_id;
use crate::coordinators::group::{GroupReply, OFFSETS_TOPIC, partition_of};
use crate::coordinators::transaction::{PendingVerification, VerificationError};
use crate::partition::{Partition, VerificationGuard};

/// Since which version a producer retries `COORDINATOR_LOAD_IN_PROGRESS` (KAFKA-7296).
const FIRST_VERSION_WITH_LOADING: i16 = 2;
/// Since which version it knows `TRANSACTION_ABORTABLE`.
const FIRST_VERSION_WITH_ABORTABLE: i16 = 4;
/// Since which version the group's coordinator adds its partition to the transaction.
const FIRST_VERSION_OF_SECOND_PROTOCOL: i16 = 5;
/// Since which version topics go by id.
const FIRST_VERSION_BY_ID: i16 = 6;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: TxnOffsetCommitRequest) -> ServiceReply {
    let id = request.transactional_id.clone();
    let producer = ProducerIdAndEpoch::new(request.producer_id, request.producer_epoch);
    let mut commit = as_commit(request);
    if let Err(code) = authorize_transactional_id(ctx, &id) {
        return respond(
            ctx,
            &GroupRequest::TxnOffsetCommit { producer, commit },
            Err(code),
            Vec::new(),
        );
    }
    let refused = take_refused(ctx, &mut commit, ctx.version() >= FIRST_VERSION_BY_ID);
    let partition = partition_to_write(ctx, &commit);
    let request = GroupRequest::TxnOffsetCommit { producer, commit };
    let Some(partition) = partition else {
        return respond(ctx, &request, Ok(VerificationGuard::NOT_LED), refused);
    };
    if !producer.id.is_known() || !producer.epoch.is_known() {
        return respond(
            ctx,
            &request,
            Err(ErrorCode::InvalidProducerIdMapping),
            refused,
        );
    }
    let protocol = match ctx.version() {
        FIRST_VERSION_OF_SECOND_PROTOCOL.. => TransactionVersion::V2,
        _ => TransactionVersion::V1,
    };
    let mut pending = PendingVerification::new(id, producer, protocol);
    if let Some(guard) = pending.include(partition) {
        return respond(ctx, &request, Ok(guard), refused);
    }
    let state = Arc::clone(ctx.state);
    ctx.defer(
        async move { pending.verify(&state.coordinators).await.pop() },
        move |ctx, result| {
            let knows_abortable = ctx.version() >= FIRST_VERSION_WITH_ABORTABLE;
            let guard = result.unwrap_or(Err(VerificationError::Unanswered));
            let guard = guard
                .map_err(|why| why.code(knows_abortable, ErrorCode::CoordinatorLoadInProgress));
            respond(ctx, &request, guard, refused)
        },
    )
}

/// The group's partition, if anything may be written to it on this broker.
fn partition_to_write(
    ctx: &RequestContext<'_>,
    commit: &OffsetCommitRequest,
) -> Option<Arc<Partition>> {
    let image = ctx.image();
    let may_read =
        ctx.guard(&image)
            .authorize(Operation::Read, ResourceKind::Group, &commit.group_id);
    let (index, _) =
        partition_of(&image, &commit.group_id).filter(|_| may_read && !commit.topics.is_empty())?;
    ctx.state.core.partitions.get_by_name(OFFSETS_TOPIC, index)
}

fn respond(
    ctx: &RequestContext<'_>,
    request: &GroupRequest,
    guard: Result<VerificationGuard, ErrorCode>,
    refused: Vec<OffsetCommitResponseTopic>,
) -> ServiceReply {
    let asked = match guard {
        Ok(guard) => handle_verified(ctx, request, guard),
        Err(code) => GroupReply::Now(request.refused(code)),
    };
    let version = ctx.version();
    respond_to(ctx, asked, move |answer| match answer {
        GroupResponse::OffsetCommit(response) => {
            Some(as_response(merged(response, refused), version))
        }
        _ => None,
    })
}

fn as_commit(request: TxnOffsetCommitRequest) -> OffsetCommitRequest {
    let topic = |topic: TxnOffsetCommitRequestTopic| OffsetCommitRequestTopic {
        name: topic.name,
        topic_id: topic.topic_id,
        partitions: (topic.partitions.into_iter())
            .map(|it| OffsetCommitRequestPartition {
                partition_index: it.partition_index,
                committed_offset: it.committed_offset,
                committed_leader_epoch: it.committed_leader_epoch,
                committed_metadata: it.committed_metadata,
            })
            .collect(),
    };
    OffsetCommitRequest {
        group_id: request.group_id,
        generation_id_or_member_epoch: request.generation_id_or_member_epoch,
        member_id: request.member_id,
        group_instance_id: request.group_instance_id,
        topics: request.topics.into_iter().map(topic).collect(),
        ..OffsetCommitRequest::default()
    }
}

fn as_response(response: OffsetCommitResponse, version: i16) -> TxnOffsetCommitResponse {
    let code = |code: i16| match code == ErrorCode::CoordinatorLoadInProgress.to_wire() {
        true if version < FIRST_VERSION_WITH_LOADING => {
            ErrorCode::CoordinatorNotAvailable.to_wire()
        }
        _ => code,
    };
    let topic = |topic: OffsetCommitResponseTopic| TxnOffsetCommitResponseTopic {
        name: topic.name,
        topic_id: topic.topic_id,
        partitions: (topic.partitions.iter())
            .map(|it| TxnOffsetCommitResponsePartition {
                partition_index: it.partition_index,
                error_code: code(it.error_code),
            })
            .collect(),
    };
    TxnOffsetCommitResponse {
        topics: response.topics.into_iter().map(topic).collect(),
        ..TxnOffsetCommitResponse::default()
    }
}
