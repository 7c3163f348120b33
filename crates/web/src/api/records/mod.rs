//! `/topics/{topic}/records`: searches, single records, and new ones.

mod one;
mod original;
mod payload;
mod permits;
mod produce;
mod query;
mod search;

use axum::Extension;
use utoipa_axum::router::OpenApiRouter;

use crate::AppState;
use crate::records::ParsedSchemaCache;
use crate::routing::routes;

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(search::search_records, produce::produce_records))
        .routes(routes!(one::record))
        .routes(routes!(one::download_record))
        .layer(Extension(permits::RecordReadPermits::default()))
        .layer(Extension(ParsedSchemaCache::default()))
}
