//! `EndTxn` (26): a producer commits or aborts. `WriteTxnMarkers` (27): an operator aborts a transaction that hangs.

use std::sync::Arc;

use coordinator::transaction::{TransactionRequest, TransactionResponse, TransactionVersion};
use events::EventSubject;
use net::server::ServiceReply;
use protocol::messages::end_txn::{EndTxnRequest, EndTxnResponse};
use protocol::messages::write_txn_markers::WriteTxnMarkersRequest;
use protocol::records::Outcome;
use security::acl::{CLUSTER, Operation, ResourceKind};
use tracing::info;
use types::{ErrorCode, ProducerIdAndEpoch};

use super::{PARTITIONS_MAX, authorize_transactional_id, to_wire};
use crate::api::RequestContext;
use crate::coordinators::transaction::{markers_response, write_requested};
use crate::local_events;

/// Since which version a producer knows `PRODUCER_FENCED`.
const FIRST_VERSION_WITH_FENCED: i16 = 2;
/// Since which version each transaction has an epoch of its own.
const FIRST_VERSION_OF_SECOND_PROTOCOL: i16 = 5;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: EndTxnRequest) -> ServiceReply {
    let knows_fenced = ctx.version() >= FIRST_VERSION_WITH_FENCED;
    let response = move |answer| {
        let (code, producer) = match answer {
            TransactionResponse::Producer(producer) => (ErrorCode::None, producer),
            TransactionResponse::Refused(code) => (code, ProducerIdAndEpoch::NONE),
            _ => (ErrorCode::UnknownServerError, ProducerIdAndEpoch::NONE),
        };
        EndTxnResponse {
            error_code: to_wire(code, knows_fenced),
            producer_id: producer.id.0,
            producer_epoch: producer.epoch.0,
            ..EndTxnResponse::default()
        }
    };
    if let Err(code) = authorize_transactional_id(ctx, &request.transactional_id) {
        return ctx.respond(&response(TransactionResponse::Refused(code)));
    }
    let end = TransactionRequest::End {
        producer: ProducerIdAndEpoch::new(request.producer_id, request.producer_epoch),
        outcome: match request.committed {
            true => Outcome::Commit,
            false => Outcome::Abort,
        },
        protocol: match ctx.version() {
            FIRST_VERSION_OF_SECOND_PROTOCOL.. => TransactionVersion::V2,
            _ => TransactionVersion::V1,
        },
    };
    let asked = ctx
        .state
        .coordinators
        .transactions
        .handle(&request.transactional_id, end);
    ctx.respond_later(async move { response(asked.await) })
}

pub(crate) fn write_markers(
    ctx: &RequestContext<'_>,
    request: WriteTxnMarkersRequest,
) -> ServiceReply {
    let topics = request.markers.iter().flat_map(|it| &it.topics);
    let count: usize = topics.map(|topic| topic.partition_indexes.len()).sum();
    if count > PARTITIONS_MAX {
        return ServiceReply::Close("too many partitions in one request");
    }
    let may_alter =
        ctx.guard(&ctx.image())
            .authorize(Operation::Alter, ResourceKind::Cluster, CLUSTER);
    let error = match may_alter || ctx.authorize_cluster(Operation::ClusterAction) {
        false => ErrorCode::ClusterAuthorizationFailed,
        true => {
            let principal = ctx.principal().as_str();
            info!(
                ?principal,
                partition_count = count,
                "a client, not a coordinator, is writing transaction markers"
            );
            return write_and_record(ctx, request);
        }
    };
    ctx.respond(&markers_response(&request, std::iter::repeat(error)))
}

/// Writes a client's markers, and records an event for each one that is committed.
fn write_and_record(ctx: &RequestContext<'_>, request: WriteTxnMarkersRequest) -> ServiceReply {
    let (state, host) = (Arc::clone(ctx.state), ctx.connection.peer.ip());
    let by = local_events::author(ctx.principal().as_str(), host, Some(ctx.client_id()));
    let markers = request.markers.iter();
    let results: Vec<bool> = markers.map(|marker| marker.transaction_result).collect();
    let written = write_requested(&ctx.state.coordinators, request, &[]);
    ctx.respond_later(async move {
        let response = written.await;
        for (marker, is_commit) in response.markers.iter().zip(results) {
            let id = marker.producer_id;
            for topic in &marker.topics {
                for partition in &topic.partitions {
                    if partition.error_code == ErrorCode::None.to_wire() {
                        let about = EventSubject::Partition(&topic.name, partition.partition_index);
                        let event = local_events::marker_written(about, id, is_commit, by.clone());
                        state.core.events.record(event);
                    }
                }
            }
        }
        response
    })
}
