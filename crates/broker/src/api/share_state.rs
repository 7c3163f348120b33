//! The share coordinator's APIs (83 to 87) on a client listener. They need `ClusterAction`.

use net::server::ServiceReply;
use security::acl::Operation;
use types::ErrorCode;

use super::RequestContext;
use crate::coordinators::share_state::service::ShareStateApi;

/// The most partitions in one request.
const PARTITIONS_MAX: usize = 10_000;

pub(crate) fn handle<R: ShareStateApi + 'static>(
    ctx: &RequestContext<'_>,
    request: R,
) -> ServiceReply {
    if request.partition_count() > PARTITIONS_MAX {
        return ServiceReply::Close("too many partitions in one request");
    }
    let is_allowed = ctx.authorize_cluster(Operation::ClusterAction);
    let access = (is_allowed.then_some(())).ok_or(ErrorCode::ClusterAuthorizationFailed);
    ctx.respond_later(request.serve(&ctx.state.coordinators, access))
}
