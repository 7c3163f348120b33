//! `/transactions`: lists open and hanging transactions, and aborts them.

mod abort;
mod list;

use utoipa_axum::router::OpenApiRouter;

use crate::AppState;
use crate::routing::routes;

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list::open_transactions))
        .routes(routes!(list::partition_transactions))
        .routes(routes!(abort::abort_transaction))
        .routes(routes!(abort::abort_hanging_transaction))
}
