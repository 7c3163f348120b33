//! Requests about several things, of which some are refused here and the rest is handed on to the controllers.

use std::sync::Arc;

use net::server::ServiceReply;
use protocol::{Request, frame};
use rpc::client::ForwardRequest;
use security::acl::Authorizer;

use super::RequestContext;
use super::forward::{ask, on_behalf};
use crate::access::ClientIdentity;

/// Such a request.
pub(super) trait PartialForward: Request {
    /// What is answered about one thing.
    type Result: Send + 'static;

    /// Whether nothing is asked for.
    fn is_empty(&self) -> bool;

    /// Adds answers to a response.
    fn add(response: &mut Self::Response, results: Vec<Self::Result>);

    /// Takes out of a response what the client may not see.
    fn hide(_response: &mut Self::Response, _guard: Authorizer<'_>) {}
}

/// Hands on what is left of the request, and adds what was refused to the answer.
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
        if refused.is_empty() && state.config.access.is_none() {
            return responder.encode_body(body);
        }
        let mut response = frame::decode_body::<R::Response>(body, version).ok()?;
        R::hide(&mut response, identity.guard(&state, &state.image()));
        R::add(&mut response, refused);
        responder.encode(&response)
    }))
}
