//! `ListGroups` (16): the groups that this broker coordinates.

use net::server::ServiceReply;
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse};
use security::acl::{CLUSTER, Operation, ResourceKind};
use types::ErrorCode;

use crate::api::RequestContext;

/// Marks a topic in the types filter. Kafka sees a type that no group has.
const TOPIC_FILTER_PREFIX: &str = "raudal.topic:";

pub(crate) fn handle(ctx: &RequestContext<'_>, request: ListGroupsRequest) -> ServiceReply {
    let image = ctx.image();
    let authorizer = ctx.guard(&image);
    // The filter reveals which groups consume the topic, so it needs the permissions of `OffsetFetch`.
    let topic = (request.types_filter.iter())
        .find_map(|it| it.strip_prefix(TOPIC_FILTER_PREFIX))
        .filter(|name| authorizer.authorize(Operation::Describe, ResourceKind::Topic, name))
        .and_then(|name| image.topic(name));
    let (code, groups) = match ctx.state.coordinators.groups.list(&request, topic) {
        Ok(mut groups) => {
            if topic.is_some()
                || !authorizer.authorize(Operation::Describe, ResourceKind::Cluster, CLUSTER)
            {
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
