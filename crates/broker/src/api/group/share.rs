//! `ShareGroupHeartbeat` (76) and `ShareGroupDescribe` (77): the members of share groups (KIP-932).

use std::sync::Arc;

use coordinator::{GroupRequest, GroupResponse};
use metadata::feature::serves_share_groups;
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::share_group_describe::{
    DescribedGroup, ShareGroupDescribeRequest, ShareGroupDescribeResponse,
};
use protocol::messages::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use security::acl::{Authorizer, Operation, ResourceKind};
use types::ErrorCode;

use super::{HIDDEN_TOPICS, respond, respond_all};
use crate::access::ClientIdentity;
use crate::api::RequestContext;
use crate::api::view::operations;

pub(crate) fn heartbeat(
    ctx: &RequestContext<'_>,
    request: ShareGroupHeartbeatRequest,
) -> ServiceReply {
    let refuse = |code: ErrorCode, error_message| {
        ctx.respond(&ShareGroupHeartbeatResponse {
            error_code: code.to_wire(),
            error_message,
            ..ShareGroupHeartbeatResponse::default()
        })
    };
    let image = ctx.image();
    if !serves_share_groups(&image) {
        return refuse(ErrorCode::UnsupportedVersion, None);
    }
    if !ctx.authorize(Operation::Read, ResourceKind::Group, &request.group_id) {
        return refuse(ErrorCode::GroupAuthorizationFailed, None);
    }
    let mut subscribed = request.subscribed_topic_names.iter().flatten();
    if !subscribed.all(|name| ctx.authorize_topic(Operation::Describe, name)) {
        return refuse(ErrorCode::TopicAuthorizationFailed, None);
    }
    respond(
        ctx,
        &GroupRequest::ShareHeartbeat(request),
        |response| match response {
            GroupResponse::ShareHeartbeat(response) => Some(response),
            _ => None,
        },
    )
}

pub(crate) fn describe(
    ctx: &RequestContext<'_>,
    request: ShareGroupDescribeRequest,
) -> ServiceReply {
    let (image, ids) = (ctx.image(), request.group_ids.into_iter());
    if !serves_share_groups(&image) {
        return ctx.respond(&response(
            ids.map(|id| failed(id, ErrorCode::UnsupportedVersion, None))
                .collect(),
        ));
    }
    let includes_operations = request.include_authorized_operations;
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    respond_all(
        ctx,
        ids.map(GroupRequest::ShareDescribe),
        move |responses| {
            let image = state.core.image();
            let authorizer = identity.guard(&state.core, &image);
            let groups = responses.into_iter().filter_map(|response| match response {
                GroupResponse::ShareDescribe(group)
                    if group.error_code != ErrorCode::None.to_wire() =>
                {
                    Some(group)
                }
                GroupResponse::ShareDescribe(group) if has_hidden_topics(&group, authorizer) => {
                    let message = Str::from_static(HIDDEN_TOPICS);
                    Some(failed(
                        group.group_id,
                        ErrorCode::TopicAuthorizationFailed,
                        Some(message),
                    ))
                }
                GroupResponse::ShareDescribe(group) => Some(DescribedGroup {
                    authorized_operations: operations::with_group(
                        includes_operations,
                        authorizer,
                        &group.group_id,
                    ),
                    ..group
                }),
                _ => None,
            });
            response(groups.collect())
        },
    )
}

/// Whether the description names a topic that the client may not describe.
fn has_hidden_topics(group: &DescribedGroup, authorizer: Authorizer<'_>) -> bool {
    let mut names = group.members.iter().flat_map(|member| {
        let assigned = member.assignment.topic_partitions.iter();
        (assigned.map(|topic| &topic.topic_name)).chain(&member.subscribed_topic_names)
    });
    !authorizer.is_disabled()
        && !names.all(|name| authorizer.authorize(Operation::Describe, ResourceKind::Topic, name))
}

fn failed(group_id: Str, code: ErrorCode, error_message: Option<Str>) -> DescribedGroup {
    DescribedGroup {
        error_code: code.to_wire(),
        error_message,
        group_id,
        ..DescribedGroup::default()
    }
}

fn response(groups: Vec<DescribedGroup>) -> ShareGroupDescribeResponse {
    ShareGroupDescribeResponse {
        groups,
        ..ShareGroupDescribeResponse::default()
    }
}
