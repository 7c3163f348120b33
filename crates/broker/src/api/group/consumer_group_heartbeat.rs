//! `ConsumerGroupHeartbeat` (68): all that a member of a consumer group ever says (KIP-848).

use coordinator::{GroupRequest, GroupResponse};
use net::server::ServiceReply;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use security::acl::{Operation, ResourceKind};
use types::ErrorCode;

use super::{respond, serves_consumer_groups};
use crate::api::RequestContext;

pub(crate) fn handle(
    ctx: &RequestContext<'_>,
    request: ConsumerGroupHeartbeatRequest,
) -> ServiceReply {
    if !serves_consumer_groups(ctx, &ctx.image()) {
        return ctx.respond(&ConsumerGroupHeartbeatResponse {
            error_code: ErrorCode::UnsupportedVersion.to_wire(),
            ..ConsumerGroupHeartbeatResponse::default()
        });
    }
    let mut subscribed = request.subscribed_topic_names.iter().flatten();
    // Without the right to the group, that is the answer.
    if ctx.authorize(Operation::Read, ResourceKind::Group, &request.group_id)
        && !subscribed.all(|name| ctx.authorize_topic(Operation::Describe, name))
    {
        return ctx.respond(&ConsumerGroupHeartbeatResponse {
            error_code: ErrorCode::TopicAuthorizationFailed.to_wire(),
            ..ConsumerGroupHeartbeatResponse::default()
        });
    }
    let request = GroupRequest::ConsumerHeartbeat(request);
    respond(ctx, &request, |answer| match answer {
        GroupResponse::ConsumerHeartbeat(response) => Some(response),
        _ => None,
    })
}
