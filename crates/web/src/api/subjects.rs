//! `/subjects`: what the schema registry has, for the console.

use axum::Json;
use axum::extract::Query;
use axum::http::StatusCode;
use inspect::schema_text::{SchemaLine, differences, of_version};
use registry::RegistryRequest;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::{IntoParams, ToSchema};

use crate::{ApiError, RequestUser, Result};

/// The subjects that the user is authorized to read.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Subjects)]
pub(super) struct SubjectListView {
    /// Whether this broker has `schema.registry.listeners`.
    is_on: bool,
    subjects: Vec<SubjectSummary>,
}

/// A subject with its latest version.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct SubjectSummary {
    subject: String,
    version: i32,
    id: i32,
    schema_type: String,
    compatibility: String,
}

/// One version of a subject.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct SubjectDetail {
    version: i64,
    id: i64,
    schema_type: String,
    compatibility: String,
    /// All versions that are not deleted.
    versions: Vec<i32>,
    /// The version that `lines` compare this one with.
    #[schema(required)]
    against: Option<i32>,
    lines: Vec<SchemaLine>,
}

/// Which version to show.
#[derive(Debug, Deserialize, IntoParams)]
pub(super) struct SubjectVersionParams {
    /// The subject.
    name: String,
    /// The version. The default is the latest.
    version: Option<i32>,
    /// The version to compare with. The default is the previous version.
    against: Option<i32>,
}

/// Lists the subjects of the schema registry.
#[utoipa::path(get, path = "/subjects", responses((status = OK, body = SubjectListView)))]
pub(super) async fn subjects(user: RequestUser) -> Result<Json<SubjectListView>> {
    let is_on = user.has_registry();
    let subjects = match is_on {
        true => ask(&user, RegistryRequest::new("GET", &["v1", "summaries"])).await?,
        false => Vec::new(),
    };
    Ok(Json(SubjectListView { is_on, subjects }))
}

/// Shows a version of a subject, and how it differs from another.
#[utoipa::path(get, path = "/subject", params(SubjectVersionParams), responses((status = OK, body = SubjectDetail)))]
pub(super) async fn subject(
    user: RequestUser,
    Query(params): Query<SubjectVersionParams>,
) -> Result<Json<SubjectDetail>> {
    let name = params.name.as_str();
    let get = |number: i32| {
        RegistryRequest::new("GET", &["subjects", name, "versions", &number.to_string()])
    };
    let versions: Vec<i32> = ask(
        &user,
        RegistryRequest::new("GET", &["subjects", name, "versions"]),
    )
    .await?;
    let number = params.version.or(versions.last().copied()).unwrap_or(-1);
    let against = params
        .against
        .or(versions.iter().copied().rfind(|it| *it < number));
    let config = RegistryRequest::new("GET", &["config", name]).with("defaultToGlobal", "true");
    let config: Value = ask(&user, config).await?;
    let shown: Value = ask(&user, get(number)).await?;
    let other: Value = ask(&user, get(against.unwrap_or(number))).await?;
    let text = |value: &Value, default| value.as_str().unwrap_or(default).to_owned();
    Ok(Json(SubjectDetail {
        version: number.into(),
        id: shown["id"].as_i64().unwrap_or_default(),
        schema_type: text(&shown["schemaType"], "AVRO"),
        compatibility: text(&config["compatibilityLevel"], ""),
        versions,
        against,
        lines: tokio::task::spawn_blocking(move || {
            differences(&of_version(&other), &of_version(&shown))
        })
        .await?,
    }))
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
