//! The port of the schema registry. It turns HTTP into calls; the crate `registry` has the routes.

use axum::extract::{Query, Request, State};
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::Response;
use axum::routing::get;
use axum::{Extension, Router};
use percent_encoding::percent_decode_str;
use registry::{BODY_BYTES_MAX, RegistryRequest, RegistryResponse};
use serde_json::json;

use crate::body_budget::BodyBudget;
use crate::service::{self, RestError, Result, respond};
use crate::{AppState, RequestUser, browser_security};

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

pub(crate) fn router(app: AppState) -> Router {
    Router::new()
        .route("/v1/metadata/id", get(id))
        .route("/v1/metadata/version", get(version))
        .fallback(call)
        .layer(Extension(BodyBudget::default()))
        .layer(from_fn_with_state(app.clone(), service::admit))
        .layer(from_fn(browser_security::everything))
        .with_state(app)
}

async fn id(State(app): State<AppState>) -> Response {
    let clusters = json!({ "kafka-cluster": app.node().cluster_id(), "schema-registry-cluster": "schema-registry" });
    respond(
        RegistryResponse::json(json!({ "scope": { "path": [], "clusters": clusters } })),
        MEDIA_TYPE,
    )
}

async fn version(State(app): State<AppState>) -> Response {
    respond(
        RegistryResponse::json(json!({ "version": app.version(), "commitId": "" })),
        MEDIA_TYPE,
    )
}

async fn call(
    Extension(user): Extension<RequestUser>,
    Extension(budget): Extension<BodyBudget>,
    Query(query): Query<Vec<(String, String)>>,
    request: Request,
) -> Result<Response> {
    let no_text = |_other| RestError::new(400, "The path and the body must be UTF-8");
    let parts = request.uri().path().split('/').filter(|it| !it.is_empty());
    let path = parts.map(|it| percent_decode_str(it).decode_utf8().map(Into::into));
    let path = path.collect::<Result<_, _>>().map_err(no_text)?;
    let method = request.method().as_str().replace("HEAD", "GET");
    let (body, _reservation) = budget.read(request, BODY_BYTES_MAX).await?;
    let call = RegistryRequest {
        method,
        path,
        query,
        body: str::from_utf8(&body).map_err(no_text)?.to_owned(),
    };
    Ok(respond(user.ask_registry(call).await?, MEDIA_TYPE))
}
