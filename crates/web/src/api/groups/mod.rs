//! `/groups`: how far groups have read, and where they shall read next.

mod blocked;
mod change;
mod delete_offsets;
mod detail;
pub(super) mod find;
mod inflight;
mod list;
mod redrive;

use utoipa_axum::router::OpenApiRouter;

use crate::AppState;
use crate::routing::routes;

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list::groups))
        .routes(routes!(detail::group, change::delete_group))
        .routes(routes!(blocked::list_blocked_groups))
        .routes(routes!(inflight::list_in_flight))
        .routes(routes!(change::reset_offsets))
        .routes(routes!(delete_offsets::delete_topic_offsets))
        .routes(routes!(redrive::redrive_dead_letters))
}
