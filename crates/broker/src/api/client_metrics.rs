//! `GetTelemetrySubscriptions` (71) and `PushTelemetry` (72): clients push their metrics (KIP-714). As in Kafka, neither
//! needs a permission, and both are answered also while they are not advertised.

use std::sync::Arc;

use net::server::ServiceReply;
use protocol::messages::get_telemetry_subscriptions::{
    GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse,
};
use protocol::messages::push_telemetry::{PushTelemetryRequest, PushTelemetryResponse};
use protocol::records::Compression;
use telemetry::{TelemetryCaller, TelemetryError, TelemetryPush};
use tracing::debug;
use types::{ErrorCode, Uuid};

use super::RequestContext;
use crate::random::random_uuid;

/// In Kafka's order. Clients take the first one that they have.
const CODECS: [Compression; 4] = [
    Compression::Zstd,
    Compression::Lz4,
    Compression::Gzip,
    Compression::Snappy,
];

pub(crate) fn subscribe(
    ctx: &RequestContext<'_>,
    request: GetTelemetrySubscriptionsRequest,
) -> ServiceReply {
    let id = match request.client_instance_id {
        Uuid::ZERO => random_uuid(),
        known => known,
    };
    let response = match ctx.state.subscriptions.clients.subscribe(&caller(ctx, id)) {
        Ok(subscription) => GetTelemetrySubscriptionsResponse {
            client_instance_id: id,
            subscription_id: subscription.subscription_id,
            accepted_compression_types: CODECS.map(|it| it.id().cast_signed()).to_vec(),
            push_interval_ms: i32::try_from(subscription.interval.as_millis()).unwrap_or(i32::MAX),
            telemetry_max_bytes: ctx.state.core.config.client_telemetry.telemetry_max_bytes,
            // Kafka asks for deltas. Totals are what Prometheus wants, and survive a lost push or another broker.
            delta_temporality: false,
            requested_metrics: subscription.metrics().into_iter().map(Into::into).collect(),
            ..GetTelemetrySubscriptionsResponse::default()
        },
        Err(error) => GetTelemetrySubscriptionsResponse {
            error_code: code(error),
            ..GetTelemetrySubscriptionsResponse::default()
        },
    };
    ctx.respond(&response)
}

pub(crate) fn push(ctx: &RequestContext<'_>, request: PushTelemetryRequest) -> ServiceReply {
    let push = TelemetryPush {
        subscription_id: request.subscription_id,
        is_last: request.terminating,
        compression: Compression::from_id(request.compression_type.cast_unsigned()),
        metrics: request.metrics,
    };
    let clients = Arc::clone(&ctx.state.subscriptions.clients);
    let admitted = match clients.admit(&caller(ctx, request.client_instance_id), push) {
        Ok(Some(admitted)) => admitted,
        other => return ctx.respond(&answer(other.map(drop))),
    };
    let reader = &ctx.state.subscriptions.reader;
    match reader.run(move || clients.keep(&admitted)) {
        Ok(kept) => ctx
            .respond_later(async { answer(kept.await.unwrap_or(Err(TelemetryError::Malformed))) }),
        Err(_busy) => ctx.respond(&answer(Err(TelemetryError::Crowded))),
    }
}

fn caller<'a>(ctx: &'a RequestContext<'_>, id: Uuid) -> TelemetryCaller<'a> {
    TelemetryCaller {
        connection: ctx.connection.id,
        peer: ctx.connection.peer,
        user: ctx.principal().as_str(),
        client_id: ctx.client_id(),
        id,
    }
}

fn answer(outcome: Result<(), TelemetryError>) -> PushTelemetryResponse {
    PushTelemetryResponse {
        error_code: outcome.map_or_else(code, |()| ErrorCode::None.to_wire()),
        ..PushTelemetryResponse::default()
    }
}

fn code(refusal: TelemetryError) -> i16 {
    debug!(%refusal, "rejected client metrics");
    let code = match refusal {
        // Clients come again after an interval.
        TelemetryError::TooEarly | TelemetryError::Crowded => ErrorCode::ThrottlingQuotaExceeded,
        TelemetryError::ReservedId | TelemetryError::Terminated => ErrorCode::InvalidRequest,
        TelemetryError::UnknownSubscription => ErrorCode::UnknownSubscriptionId,
        TelemetryError::UnknownCompression => ErrorCode::UnsupportedCompressionType,
        TelemetryError::TooLarge => ErrorCode::TelemetryTooLarge,
        TelemetryError::Malformed => ErrorCode::InvalidRecord,
    };
    code.to_wire()
}
