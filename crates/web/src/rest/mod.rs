//! The REST proxy: version 2 of the API that Confluent's proxy and Redpanda's have, and of version 3 the clusters, topics,
//! records, configs, consumer groups and ACLs. Like the console it is a Kafka client of the user who asks.

#![allow(
    unused_qualifications,
    reason = "`utoipa::path` qualifies the types of queries"
)]

mod body;
mod consumers;
mod embedded;
mod instance;
mod instances;
mod json;
mod json_stream;
mod produce;
mod topics;
mod v3;
mod v3_acls;
mod v3_configs;
mod v3_groups;
mod v3_records;

use std::sync::LazyLock;

use axum::http::header::CONTENT_TYPE;
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::Html;
use axum::routing::get;
use axum::{Extension, Json, Router};
use serde_json::{Value, json};
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::body_budget::BodyBudget;
use crate::records::ParsedSchemaCache;
use crate::routing::routes;
use crate::service::{self, RestError};
use crate::{AppState, browser_security, reference};

const LINKS: &str = r#"<a href="/openapi.json">openapi.json</a>"#;

static DESCRIPTION: LazyLock<Value> = LazyLock::new(|| json!(routes().into_openapi()));

#[derive(OpenApi)]
#[openapi(info(
    title = "Raudal's REST proxy",
    version = "2 and 3",
    description = "Produce and consume records over HTTP. In version 2 the media type specifies \
         the format of keys and values: `application/vnd.kafka.FORMAT.v2+json`, with `binary` \
         (Base64), `json`, `string`, `avro`, `jsonschema`, `protobuf` or `xml` as the format. If \
         the cluster requires authentication, send `Authorization: Basic`. Every error response \
         has an `error_code` and a `message`."
))]
struct Head;

pub(crate) fn router(app: AppState) -> Router {
    let (routes, _description) = routes().split_for_parts();
    let style = [(CONTENT_TYPE, "text/css; charset=utf-8")];
    routes
        .layer(Extension(BodyBudget::default()))
        .layer(Extension(v3_records::StreamBodyBudget::default()))
        .layer(Extension(ParsedSchemaCache::default()))
        .layer(Extension(instances::ConsumerInstances::default()))
        .route_layer(from_fn_with_state(app.clone(), service::admit))
        .route("/", get(async || Json(json!({}))))
        .route(
            "/api",
            get(async || Html(reference::page(&DESCRIPTION, LINKS))),
        )
        .route("/api/style.css", get((style, reference::STYLE)))
        .route("/openapi.json", get(async || Json(&*DESCRIPTION)))
        .fallback(async || RestError::new(404, "HTTP 404 Not Found"))
        .layer(from_fn(browser_security::everything))
        .with_state(app)
}

fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::with_openapi(Head::openapi())
        .routes(routes!(topics::brokers))
        .routes(routes!(topics::topics))
        .routes(routes!(topics::topic, produce::produce))
        .routes(routes!(topics::partitions))
        .routes(routes!(topics::partition, produce::produce_to_partition))
        .routes(routes!(topics::partition_offsets))
        .routes(routes!(topics::partition_records))
        .routes(routes!(consumers::create_consumer))
        .routes(routes!(consumers::delete_consumer))
        .routes(routes!(
            consumers::subscription,
            consumers::subscribe,
            consumers::unsubscribe
        ))
        .routes(routes!(consumers::assignment, consumers::assign))
        .routes(routes!(consumers::seek))
        .routes(routes!(consumers::seek_to_end))
        .routes(routes!(consumers::committed, consumers::commit))
        .routes(routes!(consumers::fetch))
        .routes(routes!(v3::list_clusters))
        .routes(routes!(v3::get_cluster))
        .routes(routes!(v3::list_brokers))
        .routes(routes!(v3::get_broker))
        .routes(routes!(v3::list_topics, v3::create_topic))
        .routes(routes!(v3::get_topic, v3::grow_topic, v3::delete_topic))
        .routes(routes!(v3::list_partitions))
        .routes(routes!(v3::get_partition))
        .merge(v3_configs::routes())
        .merge(v3_groups::routes())
        .merge(v3_acls::routes())
        .routes(routes!(v3_records::produce_records))
        .routes(routes!(v3_records::produce_batch))
}
