//! Lists subjects and shows their versions.

use axum::Json;
use axum::extract::Query;
use inspect::schema_text::{SchemaLine, differences, of_version, readable};
use registry::RegistryRequest;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::{IntoParams, ToSchema};

use super::register::SchemaReferenceView;
use super::{ask, compatibility};
use crate::{RequestUser, Result};

/// The subjects that the user is authorized to read.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Subjects)]
pub(super) struct SubjectListView {
    /// Whether this broker has `schema.registry.listeners`.
    is_on: bool,
    subjects: Vec<SubjectSummary>,
    /// The compatibility level of subjects without a level of their own; null if the registry is not enabled.
    #[schema(required)]
    default_compatibility: Option<String>,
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
    /// The text of the schema, indented if it is JSON.
    schema: String,
    references: Vec<SchemaReferenceView>,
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
    let (mut subjects, mut default_compatibility) = (Vec::new(), None);
    if is_on {
        subjects = ask(&user, RegistryRequest::new("GET", &["v1", "summaries"])).await?;
        default_compatibility = Some(compatibility(&user, "").await?);
    }
    Ok(Json(SubjectListView {
        is_on,
        subjects,
        default_compatibility,
    }))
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
    let compatibility = compatibility(&user, name).await?;
    let shown: Value = ask(&user, get(number)).await?;
    let other: Value = ask(&user, get(against.unwrap_or(number))).await?;
    let detail = tokio::task::spawn_blocking(move || SubjectDetail {
        version: number.into(),
        id: shown["id"].as_i64().unwrap_or_default(),
        schema_type: shown["schemaType"].as_str().unwrap_or("AVRO").to_owned(),
        compatibility,
        versions,
        against,
        lines: differences(&of_version(&other), &of_version(&shown)),
        schema: readable(shown["schema"].as_str().unwrap_or_default()),
        references: Vec::deserialize(&shown["references"]).unwrap_or_default(),
    });
    Ok(Json(detail.await?))
}
