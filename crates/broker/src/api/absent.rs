//! Features that this cluster does not have: their APIs answer as those of a Kafka that has none of them.
//!
//! Dashboards and exporters ask for all of them, and take a broker that lacks the API for one that is too old or
//! broken. What would change something is not served.

use net::server::ServiceReply;
use protocol::messages::share_group_describe::{
    self, ShareGroupDescribeRequest, ShareGroupDescribeResponse,
};
use protocol::messages::streams_group_describe::{
    self, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
};
use security::acl::{Operation, ResourceKind};
use types::ErrorCode;

use super::RequestContext;

/// Why the group is not described: those who may not see it are not told that it does not exist.
fn code_of(ctx: &RequestContext<'_>, group_id: &str) -> ErrorCode {
    match ctx.authorize(Operation::Describe, ResourceKind::Group, group_id) {
        true => ErrorCode::GroupIdNotFound,
        false => ErrorCode::GroupAuthorizationFailed,
    }
}

pub(crate) fn share_group_describe(
    ctx: &RequestContext<'_>,
    request: ShareGroupDescribeRequest,
) -> ServiceReply {
    let ids = request.group_ids.into_iter();
    let groups = ids.map(|group_id| share_group_describe::DescribedGroup {
        error_code: code_of(ctx, &group_id).to_wire(),
        error_message: Some(format!("Group {group_id} is not a share group.").into()),
        group_id,
        ..share_group_describe::DescribedGroup::default()
    });
    ctx.respond(&ShareGroupDescribeResponse {
        groups: groups.collect(),
        ..ShareGroupDescribeResponse::default()
    })
}

pub(crate) fn streams_group_describe(
    ctx: &RequestContext<'_>,
    request: StreamsGroupDescribeRequest,
) -> ServiceReply {
    let ids = request.group_ids.into_iter();
    let groups = ids.map(|group_id| streams_group_describe::DescribedGroup {
        error_code: code_of(ctx, &group_id).to_wire(),
        error_message: Some(format!("Group {group_id} is not a streams group.").into()),
        group_id,
        ..streams_group_describe::DescribedGroup::default()
    });
    ctx.respond(&StreamsGroupDescribeResponse {
        groups: groups.collect(),
        ..StreamsGroupDescribeResponse::default()
    })
}
