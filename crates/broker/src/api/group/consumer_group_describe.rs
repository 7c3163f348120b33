//! `ConsumerGroupDescribe` (69): consumer groups with their members and assignments (KIP-848).

use std::sync::Arc;

use coordinator::{GroupRequest, GroupResponse};
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::consumer_group_describe::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribedGroup,
};
use security::acl::{Authorizer, Operation, ResourceKind};
use types::ErrorCode;

use super::{HIDDEN_TOPICS, respond_all, serves_consumer_groups};
use crate::access::ClientIdentity;
use crate::api::RequestContext;
use crate::api::view::operations;

pub(crate) fn handle(
    ctx: &RequestContext<'_>,
    request: ConsumerGroupDescribeRequest,
) -> ServiceReply {
    if !serves_consumer_groups(ctx, &ctx.image()) {
        let refused = |group_id| DescribedGroup {
            error_code: ErrorCode::UnsupportedVersion.to_wire(),
            group_id,
            ..DescribedGroup::default()
        };
        return ctx.respond(&response(
            request.group_ids.into_iter().map(refused).collect(),
        ));
    }
    let is_asked = request.include_authorized_operations;
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    let requests = request
        .group_ids
        .into_iter()
        .map(GroupRequest::ConsumerDescribe);
    respond_all(ctx, requests, move |answers| {
        let image = state.core.image();
        let authorizer = identity.guard(&state.core, &image);
        let groups = answers.into_iter().filter_map(|answer| match answer {
            GroupResponse::ConsumerDescribe(group) if reads_hidden_topics(&group, authorizer) => {
                Some(without_members(group))
            }
            GroupResponse::ConsumerDescribe(group) => {
                let allowed = operations::with_group(is_asked, authorizer, &group.group_id);
                Some(with_operations(group, allowed))
            }
            _ => None,
        });
        response(groups.collect())
    })
}

/// Whether the description names topics that the client may not see.
fn reads_hidden_topics(group: &DescribedGroup, authorizer: Authorizer<'_>) -> bool {
    let mut named = group.members.iter().flat_map(|member| {
        let both = [&member.assignment, &member.target_assignment];
        let topics = both.into_iter().flat_map(|it| &it.topic_partitions);
        let assigned = topics.map(|topic| &topic.topic_name);
        assigned.chain(&member.subscribed_topic_names)
    });
    let may_see = |name: &Str| authorizer.authorize(Operation::Describe, ResourceKind::Topic, name);
    !authorizer.is_disabled() && !named.all(may_see)
}

fn without_members(group: DescribedGroup) -> DescribedGroup {
    DescribedGroup {
        error_code: ErrorCode::TopicAuthorizationFailed.to_wire(),
        error_message: Some(Str::from_static(HIDDEN_TOPICS)),
        members: Vec::new(),
        ..group
    }
}

fn with_operations(group: DescribedGroup, allowed: i32) -> DescribedGroup {
    if group.error_code != ErrorCode::None.to_wire() {
        return group;
    }
    DescribedGroup {
        authorized_operations: allowed,
        ..group
    }
}

fn response(groups: Vec<DescribedGroup>) -> ConsumerGroupDescribeResponse {
    ConsumerGroupDescribeResponse {
        groups,
        ..ConsumerGroupDescribeResponse::default()
    }
}
