//! `/topics`: what there is, and changes to it.

mod change;
mod detail;
mod list;
mod purge;
mod replica_states;
mod traffic;

use utoipa_axum::router::OpenApiRouter;

use crate::AppState;
use crate::routing::routes;

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list::topics, change::create_topic))
        .routes(routes!(detail::topic, change::delete_topic))
        .routes(routes!(change::change_topic_configs))
        .routes(routes!(change::add_partitions))
        .routes(routes!(purge::purge_records))
        .routes(routes!(traffic::traffic))
}
