//! Which path leads where.

use std::sync::LazyLock;

use axum::http::header::CONTENT_TYPE;
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::Html;
use axum::routing::get;
use axum::{Extension, Json, Router};
use serde_json::Value;

use crate::body_budget::BodyBudget;
use crate::{AppState, api, assets, browser_security, probes, reference, scrape};

const LINKS: &str = r#"<a href="/api/v1/openapi.json">openapi.json</a> · <a href="/">console</a>"#;

static DESCRIPTION: LazyLock<Value> = LazyLock::new(api::description);

/// All routes of a node.
pub(crate) fn router(app: AppState) -> Router {
    let (api, _description) = api::routes().split_for_parts();
    let style = [(CONTENT_TYPE, "text/css; charset=utf-8")];
    Router::new()
        .nest("/api/v1", api)
        .route("/metrics", get(scrape::get))
        .route("/healthz/cluster", get(probes::cluster))
        .layer(Extension(BodyBudget::default()))
        .route_layer(from_fn_with_state(app.clone(), browser_security::data))
        .route("/healthz/live", get(probes::live))
        .route("/healthz/ready", get(probes::ready))
        .route("/healthz/settled", get(probes::settled))
        .route(
            "/api",
            get(async || Html(reference::page(&DESCRIPTION, LINKS))),
        )
        .route("/api/style.css", get((style, reference::STYLE)))
        .route("/api/v1/openapi.json", get(async || Json(&*DESCRIPTION)))
        .fallback(assets::get)
        .layer(from_fn(browser_security::everything))
        .with_state(app)
}
