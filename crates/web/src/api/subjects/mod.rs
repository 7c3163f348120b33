//! `/subjects`: the schema registry, for the console. The registry authorizes every request as the user.

mod change;
mod read;
mod register;

use axum::http::StatusCode;
use registry::RegistryRequest;
use serde::de::DeserializeOwned;
use utoipa_axum::router::OpenApiRouter;

use crate::routing::routes;
use crate::{ApiError, AppState, RequestUser, Result};

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(read::subjects))
        .routes(routes!(read::subject, change::delete_subject))
        .routes(routes!(register::register_schema))
        .routes(routes!(change::set_compatibility))
}

async fn ask<T: DeserializeOwned>(user: &RequestUser, call: RegistryRequest) -> Result<T> {
    if !user.has_registry() {
        return Err(
            ApiError::not_found("the schema registry is not enabled on this broker")
                .hint("set schema.registry.listeners"),
        );
    }
    let reply = user.ask_registry(call).await?;
    let status = match reply.status {
        200 => {
            return serde_json::from_value(reply.body)
                .map_err(|it| ApiError::new(StatusCode::BAD_GATEWAY, it.to_string()));
        }
        500.. => StatusCode::SERVICE_UNAVAILABLE,
        other => StatusCode::from_u16(other).unwrap_or(StatusCode::BAD_GATEWAY),
    };
    Err(ApiError::new(status, reply.message()))
}

/// The compatibility level of a subject, or the default level for an empty name.
async fn compatibility(user: &RequestUser, name: &str) -> Result<String> {
    let call = RegistryRequest::new("GET", &["config", name]).with("defaultToGlobal", "true");
    let config: serde_json::Value = ask(user, call).await?;
    let level = config["compatibilityLevel"].as_str();
    Ok(level.unwrap_or_default().to_owned())
}
