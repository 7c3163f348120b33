//! The share groups whose dead letters cannot be written.

use axum::Json;
use inspect::groups::BlockedShareGroup;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::UnreachedBroker;
use crate::{RequestUser, Result};

/// The blocked share groups that the user is authorized to list.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct BlockedGroupsView {
    /// One entry for each group and cause.
    groups: Vec<BlockedShareGroup>,
    unreachable: Vec<UnreachedBroker>,
}

/// Lists the share groups whose dead letters cannot be written.
#[utoipa::path(get, path = "/share-groups/blocked", responses((status = OK, body = BlockedGroupsView)))]
pub(super) async fn list_blocked_groups(user: RequestUser) -> Result<Json<BlockedGroupsView>> {
    let (groups, unheard) = BlockedShareGroup::list(user.admin()).await?;
    let unheard = unheard.into_iter().map(|broker| (broker.node, broker.why));
    Ok(Json(BlockedGroupsView {
        groups,
        unreachable: UnreachedBroker::all(unheard.collect()),
    }))
}
