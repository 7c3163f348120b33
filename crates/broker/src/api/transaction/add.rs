//! `AddPartitionsToTxn` (24) and `AddOffsetsToTxn` (25): a transaction is going to write to more partitions.

use coordinator::transaction::{TransactionRequest, TransactionResponse, TransactionVersion};
use net::server::ServiceReply;
use protocol::messages::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
};
use security::acl::{Operation, ResourceKind};
use types::{ErrorCode, ProducerIdAndEpoch, TopicPartition, is_internal_topic};

use super::{IDS_MAX, PARTITIONS_MAX, authorize_transactional_id, to_wire};
use crate::api::RequestContext;
use crate::coordinators::group::{self, OFFSETS_TOPIC, partition_of};
use crate::coordinators::transaction::{AddPartitionsParams, add_batched, find_by_name};

/// Since which version `AddPartitionsToTxn` is a request of brokers.
const FIRST_VERSION_OF_BROKERS: i16 = 4;
/// Since which version of both a producer knows `PRODUCER_FENCED`.
const FIRST_VERSION_WITH_FENCED: i16 = 2;

pub(crate) fn partitions(
    ctx: &RequestContext<'_>,
    request: AddPartitionsToTxnRequest,
) -> ServiceReply {
    let of_brokers = request.transactions.iter().flat_map(|it| &it.topics);
    let topics = of_brokers.chain(&request.v3_and_below_topics);
    let count: usize = topics.map(|topic| topic.partitions.len()).sum();
    if count > PARTITIONS_MAX || request.transactions.len() > IDS_MAX {
        return ServiceReply::Close("too many partitions in one request");
    }
    if ctx.version() < FIRST_VERSION_OF_BROKERS {
        return of_producer(ctx, request);
    }
    if !ctx.authorize_cluster(Operation::ClusterAction) {
        return ctx.respond(&AddPartitionsToTxnResponse {
            error_code: ErrorCode::ClusterAuthorizationFailed.to_wire(),
            ..AddPartitionsToTxnResponse::default()
        });
    }
    ctx.respond_later(add_batched(&ctx.state.coordinators, request, &find_by_name))
}

fn of_producer(ctx: &RequestContext<'_>, request: AddPartitionsToTxnRequest) -> ServiceReply {
    let addition = AddPartitionsParams {
        id: request.v3_and_below_transactional_id,
        producer: ProducerIdAndEpoch::new(
            request.v3_and_below_producer_id,
            request.v3_and_below_producer_epoch,
        ),
        topics: request.v3_and_below_topics,
        protocol: Some(TransactionVersion::V1),
    };
    let response = |results_by_topic_v3_and_below| AddPartitionsToTxnResponse {
        results_by_topic_v3_and_below,
        ..AddPartitionsToTxnResponse::default()
    };
    if let Err(code) = authorize_transactional_id(ctx, &addition.id) {
        return ctx.respond(&response(addition.refused(code)));
    }
    let asked = addition.ask(
        &ctx.state.coordinators,
        &|image, topic| match !is_internal_topic(topic)
            && ctx.authorize_topic(Operation::Write, topic)
        {
            true => find_by_name(image, topic),
            false => Err(ErrorCode::TopicAuthorizationFailed),
        },
    );
    let knows_fenced = ctx.version() >= FIRST_VERSION_WITH_FENCED;
    ctx.respond_later(async move {
        let mut topics = asked.await;
        for result in topics
            .iter_mut()
            .flat_map(|it| &mut it.results_by_partition)
        {
            if result.partition_error_code == ErrorCode::ProducerFenced.to_wire() {
                result.partition_error_code = to_wire(ErrorCode::ProducerFenced, knows_fenced);
            }
        }
        response(topics)
    })
}

pub(crate) fn offsets(ctx: &RequestContext<'_>, request: AddOffsetsToTxnRequest) -> ServiceReply {
    let knows_fenced = ctx.version() >= FIRST_VERSION_WITH_FENCED;
    let response = move |code| AddOffsetsToTxnResponse {
        error_code: to_wire(code, knows_fenced),
        ..AddOffsetsToTxnResponse::default()
    };
    let partition = authorize_transactional_id(ctx, &request.transactional_id)
        .and_then(|()| partition_of_group(ctx, &request.group_id));
    let add = match partition {
        Ok(partition) => TransactionRequest::Add {
            producer: ProducerIdAndEpoch::new(request.producer_id, request.producer_epoch),
            partitions: vec![partition],
            protocol: TransactionVersion::V1,
        },
        Err(code) => return ctx.respond(&response(code)),
    };
    let asked = ctx
        .state
        .coordinators
        .transactions
        .handle(&request.transactional_id, add);
    ctx.respond_later(async move {
        match asked.await {
            TransactionResponse::Refused(code) => response(code),
            _ => response(ErrorCode::None),
        }
    })
}

fn partition_of_group(
    ctx: &RequestContext<'_>,
    group_id: &str,
) -> Result<TopicPartition, ErrorCode> {
    if !ctx.authorize(Operation::Read, ResourceKind::Group, group_id) {
        return Err(ErrorCode::GroupAuthorizationFailed);
    }
    let Some(index) = partition_of(&ctx.image(), group_id).map(|(index, _)| index) else {
        group::topic(&ctx.state.core.config).start_creation(&ctx.state.auto_create);
        return Err(ErrorCode::CoordinatorLoadInProgress);
    };
    Ok(TopicPartition::new(OFFSETS_TOPIC, index))
}
