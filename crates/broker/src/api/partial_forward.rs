//! Requests about several resources, of which this broker rejects some and forwards the rest to the
//! controller.

use std::sync::Arc;

use net::server::ServiceReply;
use protocol::{Request, frame};
use rpc::client::ForwardRequest;
use security::acl::Authorizer;

use super::RequestContext;
use super::forward::{ask, on_behalf};
use crate::access::ClientIdentity;

/// A request that can be forwarded in part.
pub(super) trait PartialForward: Request {
    /// The result for one resource.
    type Result: Send + 'static;

    /// Whether the request names no resource.
    fn is_empty(&self) -> bool;

    /// Adds results to a response.
    fn add(response: &mut Self::Response, results: Vec<Self::Result>);

    /// Removes from a response what the client is not authorized to see.
    fn hide(_response: &mut Self::Response, _guard: Authorizer<'_>) {}
}

/// Forwards the rest of the request, and adds the rejected resources to the response.
pub(super) fn forward_rest<R: PartialForward>(
    ctx: &RequestContext<'_>,
    request: &R,
    refused: Vec<R::Result>,
) -> ServiceReply
where
    R::Response: Send,
{
    let version = ctx.version();
    if request.is_empty() && !refused.is_empty() {
        let mut response = R::Response::default();
        R::add(&mut response, refused);
        return ctx.respond(&response);
    }
    let Ok(body) = frame::encode_body(request, version) else {
        return ServiceReply::Close("request cannot be re-encoded");
    };
    let forward = on_behalf(ctx, R::KEY, version, body);
    forward_rest_later::<R>(ctx, async { Some((forward, refused)) })
}

/// As [`forward_rest`], once `checked` has the request to forward and the results that were decided here. `None` closes the
/// connection.
pub(super) fn forward_rest_later<R: PartialForward>(
    ctx: &RequestContext<'_>,
    checked: impl Future<Output = Option<(ForwardRequest, Vec<R::Result>)>> + Send + 'static,
) -> ServiceReply
where
    R::Response: Send,
{
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    let (version, responder) = (ctx.version(), ctx.responder());
    ServiceReply::Later(Box::pin(async move {
        let (forward, refused) = checked.await?;
        let body = ask(&state, forward).await?;
        if refused.is_empty() && state.core.config.access.is_none() {
            return responder.encode_body(body);
        }
        let mut response = frame::decode_body::<R::Response>(body, version).ok()?;
        R::hide(
            &mut response,
            identity.guard(&state.core, &state.core.image()),
        );
        R::add(&mut response, refused);
        responder.encode(&response)
    }))
}
