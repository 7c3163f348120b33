//! Requests that the active controller decides: handed on as they are, and its answer handed back.
//!
//! The broker answers only once its own image has what was decided, so that a client that creates a
//! topic and uses it at once, on the same broker, finds it.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use net::server::ServiceReply;
use protocol::ApiKey;
use rpc::client::ForwardRequest;
use tracing::{debug, warn};

use super::{RequestContext, resource_names};
use crate::state::BrokerState;

/// How long an answer is held back for the image.
const CATCH_UP_MAX: Duration = Duration::from_secs(2);

/// Forwards a request. If no controller answers in time the connection ends, and the client tries
/// again as it would after a broker's failure.
pub(crate) fn handle(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    let request = on_behalf(ctx, ctx.header.api_key, ctx.version(), body);
    let state = Arc::clone(ctx.state);
    let responder = ctx.responder();
    ServiceReply::Later(Box::pin(async move {
        let body = ask(&state, request).await?;
        responder.encode_body(body)
    }))
}

/// The active controller's answer, once this broker knows what it decided.
pub(super) async fn ask(state: &BrokerState, request: ForwardRequest) -> Option<Bytes> {
    let api_key = request.api_key;
    let timeout = state.core.config.sockets.request_timeout;
    match state.core.controllers.forward(request, timeout).await {
        Ok(forwarded) => {
            // A client that is told early sees what a client of another broker would see.
            let offset = forwarded.metadata_offset;
            if !state
                .core
                .metadata_cache
                .wait_for(offset, CATCH_UP_MAX)
                .await
            {
                debug!(offset, "responding before the metadata image has caught up");
            }
            Some(forwarded.body)
        }
        Err(error) => {
            warn!(api_key, %error, "request cannot be forwarded");
            None
        }
    }
}

/// A request in the name of the client of `ctx`.
pub(super) fn on_behalf(
    ctx: &RequestContext<'_>,
    api_key: ApiKey,
    api_version: i16,
    body: Bytes,
) -> ForwardRequest {
    let changes_something = api_key != ApiKey::ListPartitionReassignments;
    if changes_something && ctx.state.core.config.access.is_some() {
        let resources = resource_names::of(
            &ctx.state.core.metadata_cache.routing(),
            api_key,
            api_version,
            body.clone(),
        );
        ctx.auditor("asked the controller")(&resources.unwrap_or_default());
    }
    ForwardRequest {
        api_key: api_key.to_wire(),
        api_version,
        body,
        principal: ctx.principal().to_string(),
        client_host: ctx.connection.peer.ip().to_string(),
        listener: ctx.connection.listener.to_string(),
        client_id: ctx.client_id().to_owned(),
    }
}
