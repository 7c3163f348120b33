//! The records that a share group has in flight, as `kcli group inflight` shows them.

use axum::Json;
use inspect::groups::{InFlightRange, InFlightRecords};
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::UnreachedBroker;
use crate::api::group_name::{GroupName, GroupNameParams};
use crate::{RequestUser, Result};

const RANGES_MAX: usize = 5000;

/// The records of a share group that were delivered at least once and are not finished.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = InFlight)]
pub(super) struct InFlightView {
    /// At most 5,000 ranges, sorted by topic, partition and offset.
    ranges: Vec<InFlightRange>,
    /// Whether ranges were omitted because there are too many.
    is_truncated: bool,
    unreachable: Vec<UnreachedBroker>,
}

/// Lists the records that a share group has in flight. The list is empty for any other group ID.
#[utoipa::path(
    get, path = "/groups/{group}/inflight", params(("group" = String, Path), GroupNameParams),
    responses((status = OK, body = InFlightView))
)]
pub(super) async fn list_in_flight(
    user: RequestUser,
    GroupName(name): GroupName,
) -> Result<Json<InFlightView>> {
    let mut found = InFlightRecords::of_group(user.admin(), &name).await?;
    let is_truncated = found.is_truncated || found.ranges.len() > RANGES_MAX;
    found.ranges.truncate(RANGES_MAX);
    let unheard = found.unheard.into_iter();
    let unheard = unheard.map(|broker| (broker.node, broker.why));
    Ok(Json(InFlightView {
        ranges: found.ranges,
        is_truncated,
        unreachable: UnreachedBroker::all(unheard.collect()),
    }))
}
