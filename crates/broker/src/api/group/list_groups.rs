//! `ListGroups` (16): the groups that this broker coordinates.

use net::server::ServiceReply;
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse};
use security::acl::{CLUSTER, Operation, ResourceKind};
use types::ErrorCode;

use crate::api::RequestContext;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: ListGroupsRequest) -> ServiceReply {
    let (code, groups) = match ctx.state.groups.list(&request) {
        Ok(mut groups) => {
            let image = ctx.image();
            let authorizer = ctx.guard(&image);
            if !authorizer.authorize(Operation::Describe, ResourceKind::Cluster, CLUSTER) {
                let may_see = |name: &str| {
                    authorizer.authorize(Operation::Describe, ResourceKind::Group, name)
                };
                groups.retain(|group| may_see(&group.group_id));
            }
            (ErrorCode::None, groups)
        }
        Err(code) => (code, Vec::new()),
    };
    ctx.respond(&ListGroupsResponse {
        error_code: code.to_wire(),
        groups,
        ..ListGroupsResponse::default()
    })
}
