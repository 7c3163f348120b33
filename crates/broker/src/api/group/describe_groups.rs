//! `DescribeGroups` (15): classic groups with their members.

use std::sync::Arc;

use coordinator::{GroupRequest, GroupResponse};
use net::server::ServiceReply;
use protocol::messages::describe_groups::{
    DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup,
};
use types::ErrorCode;

use super::respond_all;
use crate::access::ClientIdentity;
use crate::api::RequestContext;
use crate::api::view::operations;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: DescribeGroupsRequest) -> ServiceReply {
    let is_asked = request.include_authorized_operations;
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    let requests = request.groups.into_iter().map(GroupRequest::Describe);
    respond_all(ctx, requests, move |answers| {
        let image = state.core.image();
        let authorizer = identity.guard(&state.core, &image);
        let groups = answers.into_iter().filter_map(|answer| match answer {
            GroupResponse::Describe(group) => {
                let allowed = operations::with_group(is_asked, authorizer, &group.group_id);
                Some(with_operations(group, allowed))
            }
            _ => None,
        });
        DescribeGroupsResponse {
            groups: groups.collect(),
            ..DescribeGroupsResponse::default()
        }
    })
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
