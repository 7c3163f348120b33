//! `/transactions`: lists open and hanging transactions, and aborts them.

mod abort;
mod list;

use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::AppState;

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list::open_transactions))
        .routes(routes!(list::partition_transactions))
        .routes(routes!(abort::abort_transaction))
        .routes(routes!(abort::abort_hanging_transaction))
}
