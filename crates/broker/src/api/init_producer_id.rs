//! `InitProducerId` (22): an id for an idempotent producer, or the id and epoch of a transactional one (KIP-98).
//!
//! Without a transactional id every request gets a new id, as in Kafka.

use std::sync::Arc;

use coordinator::transaction::{TransactionRequest, TransactionResponse};
use net::server::ServiceReply;
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use security::acl::{Operation, ResourceKind};
use tracing::warn;
use types::{ErrorCode, ProducerEpoch, ProducerId, ProducerIdAndEpoch};

use super::RequestContext;
use super::transaction::{authorize_transactional_id, to_wire};
use crate::local_events;

/// Since which version a producer knows `PRODUCER_FENCED`.
const FIRST_VERSION_WITH_FENCED: i16 = 4;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: InitProducerIdRequest) -> ServiceReply {
    if let Some(error) = error(&request) {
        return ctx.respond(&failed(error));
    }
    match &request.transactional_id {
        Some(id) => transactional(ctx, id, &request),
        None => idempotent(ctx),
    }
}

fn transactional(
    ctx: &RequestContext<'_>,
    id: &str,
    request: &InitProducerIdRequest,
) -> ServiceReply {
    if let Err(code) = authorize_transactional_id(ctx, id) {
        return ctx.respond(&failed(code));
    }
    let current = ProducerIdAndEpoch::new(request.producer_id, request.producer_epoch);
    let init = TransactionRequest::Init {
        timeout_ms: request.transaction_timeout_ms,
        current: (current != ProducerIdAndEpoch::NONE).then_some(current),
    };
    let asked = ctx.state.coordinators.transactions.handle(id, init);
    let knows_fenced = ctx.version() >= FIRST_VERSION_WITH_FENCED;
    let (state, id, host) = (
        Arc::clone(ctx.state),
        id.to_owned(),
        ctx.connection.peer.ip(),
    );
    let by = local_events::author(ctx.principal().as_str(), host, Some(ctx.client_id()));
    ctx.respond_later(async move {
        let response = asked.await;
        if matches!(response, TransactionResponse::AfterAbort(_)) {
            state
                .core
                .events
                .record(local_events::transaction_aborted(&id, by));
        }
        match response.for_client() {
            TransactionResponse::Producer(producer) => granted(producer),
            TransactionResponse::Refused(code) => InitProducerIdResponse {
                error_code: to_wire(code, knows_fenced),
                ..failed(code)
            },
            _ => failed(ErrorCode::UnknownServerError),
        }
    })
}

fn idempotent(ctx: &RequestContext<'_>) -> ServiceReply {
    let image = ctx.image();
    let may_write = ctx
        .guard(&image)
        .authorize_by_resource_type(Operation::Write, ResourceKind::Topic);
    if !may_write && !ctx.authorize_cluster(Operation::IdempotentWrite) {
        return ctx.respond(&failed(ErrorCode::ClusterAuthorizationFailed));
    }
    let state = Arc::clone(ctx.state);
    ctx.respond_later(async move {
        loop {
            if let Some(id) = state.coordinators.producer_ids.take() {
                return granted(ProducerIdAndEpoch::new(id.0, 0));
            }
            if let Err(error) = state.coordinators.reserve_producer_ids().await {
                warn!(%error, "cannot allocate a block of producer ids");
                return failed(ErrorCode::CoordinatorLoadInProgress);
            }
        }
    })
}

fn granted(producer: ProducerIdAndEpoch) -> InitProducerIdResponse {
    InitProducerIdResponse {
        producer_id: producer.id.0,
        producer_epoch: producer.epoch.0,
        ..InitProducerIdResponse::default()
    }
}

/// Why the request gets no id, if so.
fn error(request: &InitProducerIdRequest) -> Option<ErrorCode> {
    let has_id = request.producer_id != ProducerId::NONE.0;
    let has_epoch = request.producer_epoch != ProducerEpoch::NONE.0;
    let is_invalid = has_id != has_epoch || request.transactional_id.as_deref() == Some("");
    is_invalid.then_some(ErrorCode::InvalidRequest)
}

fn failed(error: ErrorCode) -> InitProducerIdResponse {
    InitProducerIdResponse {
        error_code: error.to_wire(),
        producer_id: ProducerId::NONE.0,
        producer_epoch: ProducerEpoch::NONE.0,
        ..InitProducerIdResponse::default()
    }
}

#[cfg(test)]
mod tests {
    use protocol::Str;

    use super::*;

    fn request(
        transactional_id: Option<&'static str>,
        id: i64,
        epoch: i16,
    ) -> InitProducerIdRequest {
        InitProducerIdRequest {
            transactional_id: transactional_id.map(Str::from_static),
            transaction_timeout_ms: 60_000,
            producer_id: id,
            producer_epoch: epoch,
        }
    }

    #[test]
    fn an_idempotent_producer_is_never_refused_whatever_its_timeout() {
        let endless = InitProducerIdRequest {
            transaction_timeout_ms: i32::MAX,
            ..request(None, -1, -1)
        };
        assert_eq!(error(&endless), None);
        assert_eq!(error(&request(None, 7, 0)), None);
    }

    #[test]
    fn half_an_identity_and_an_empty_transactional_id_are_invalid() {
        assert_eq!(
            error(&request(None, 7, -1)),
            Some(ErrorCode::InvalidRequest)
        );
        assert_eq!(
            error(&request(None, -1, 3)),
            Some(ErrorCode::InvalidRequest)
        );
        assert_eq!(
            error(&request(Some(""), -1, -1)),
            Some(ErrorCode::InvalidRequest)
        );
    }
}
