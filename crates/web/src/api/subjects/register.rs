//! Checks the compatibility of a schema, and registers it.

use axum::Json;
use axum::extract::{Query, Request};
use axum::http::StatusCode;
use inspect::schema_text::{SchemaLine, differences, of_version, plain_reason};
use registry::{BODY_BYTES_MAX, RegistryRequest, is_subject_name};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::task::spawn_blocking;
use utoipa::{IntoParams, ToSchema};

use super::{ask, compatibility};
use crate::json_body::{at_most, read_json};
use crate::{ApiError, RequestUser, Result};

/// The most references of one schema.
const REFERENCE_COUNT_MAX: usize = 1000;

/// The subject of a schema.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct RegisterSchemaParams {
    /// The subject.
    name: String,
}

/// A schema to register as the next version of a subject.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct RegisterSchemaRequest {
    /// `AVRO`, `JSON`, `PROTOBUF` or `XML`.
    schema_type: String,
    schema: String,
    #[serde(default, deserialize_with = "at_most::<_, _, REFERENCE_COUNT_MAX>")]
    references: Vec<SchemaReferenceView>,
    /// Checks the schema's compatibility without registering it.
    #[serde(default)]
    dry_run: bool,
}

/// A reference from one schema to another.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub(super) struct SchemaReferenceView {
    /// The name under which the schema imports the other one.
    name: String,
    subject: String,
    /// The version, or -1 for the latest.
    version: i32,
}

/// The result of a registration or, in a dry run, of the compatibility check.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct RegisterSchemaResponse {
    /// The version that has this schema. In a dry run it is null unless the subject has the schema already.
    #[schema(required)]
    version: Option<i64>,
    /// The compatibility level of the subject.
    compatibility: String,
    /// Why the subject would reject the schema. Only a dry run has reasons; a registration fails instead.
    reasons: Vec<String>,
    /// The patterns of the schema that brokers cannot check records against.
    warnings: Vec<String>,
    /// In a dry run, the latest version of the subject, if it has one.
    #[schema(required)]
    against: Option<i64>,
    /// In a dry run, the differences from that version.
    lines: Vec<SchemaLine>,
}

/// Registers a schema as the next version of a subject, or checks its compatibility.
#[utoipa::path(
    post, path = "/subject/versions", params(RegisterSchemaParams), request_body = RegisterSchemaRequest,
    responses((status = OK, body = RegisterSchemaResponse))
)]
pub(super) async fn register_schema(
    user: RequestUser,
    Query(params): Query<RegisterSchemaParams>,
    request: Request,
) -> Result<Json<RegisterSchemaResponse>> {
    let name = params.name.as_str();
    // Every user may read the compatibility level of a context, so the request below would authorize nothing.
    if !is_subject_name(name) {
        return Err(ApiError::bad_input("the subject name is empty or invalid"));
    }
    // This request also rejects a user who may not describe the subject, before the body is read.
    let compatibility = compatibility(&user, name).await?;
    let (new, _reservation) =
        read_json::<RegisterSchemaRequest>(&user, request, BODY_BYTES_MAX).await?;
    // The registry would take an empty schema for the latest one.
    if new.schema.trim().is_empty() {
        return Err(ApiError::bad_input("the schema is empty"));
    }
    let schema = json!({ "schemaType": new.schema_type, "schema": new.schema, "references": new.references });
    let post = |path: &[&str]| RegistryRequest {
        body: schema.to_string(),
        ..RegistryRequest::new("POST", path).with("warnings", "true")
    };
    if !new.dry_run {
        let registered: Value = ask(&user, post(&["subjects", name, "versions"])).await?;
        return Ok(Json(RegisterSchemaResponse {
            version: registered["version"].as_i64(),
            compatibility,
            reasons: Vec::new(),
            warnings: texts(&registered["warnings"]).map(str::to_owned).collect(),
            against: None,
            lines: Vec::new(),
        }));
    }
    let check = post(&["compatibility", "subjects", name, "versions"]).with("verbose", "true");
    let verdict: Value = ask(&user, check).await?;
    // The list of versions comes first, because the other routes also find a subject of this name in other contexts.
    let versions = RegistryRequest::new("GET", &["subjects", name, "versions"]);
    let (mut latest, mut existing) = (Value::Null, Value::Null);
    if !find(&user, versions).await?.is_null() {
        let call = RegistryRequest::new("GET", &["subjects", name, "versions", "latest"]);
        latest = find(&user, call).await?;
        existing = find(&user, post(&["subjects", name])).await?;
    }
    let response = spawn_blocking(move || RegisterSchemaResponse {
        version: existing["version"].as_i64(),
        compatibility,
        reasons: texts(&verdict["messages"]).map(plain_reason).collect(),
        warnings: texts(&verdict["warnings"]).map(str::to_owned).collect(),
        against: latest["version"].as_i64(),
        lines: if latest.is_null() {
            differences("", &of_version(&schema))
        } else {
            differences(&of_version(&latest), &of_version(&schema))
        },
    });
    Ok(Json(response.await?))
}

/// The response, or null if the registry has no such subject or schema. It cannot have a schema that is invalid.
async fn find(user: &RequestUser, call: RegistryRequest) -> Result<Value> {
    let missing = [StatusCode::NOT_FOUND, StatusCode::UNPROCESSABLE_ENTITY];
    match ask(user, call).await {
        Err(error) if missing.contains(&error.status) => Ok(Value::Null),
        result => result,
    }
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    let items = list.as_array().into_iter().flatten();
    items.filter_map(Value::as_str)
}
