//! The operations that the current user may perform, by which the console selects its actions and menu entries.

use axum::Json;
use axum::extract::Query;
use security::acl::{CLUSTER, Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::parse_field;
use crate::{RequestUser, Result};

/// A resource, which need not exist.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(rename_all = "camelCase")]
#[into_params(parameter_in = Query)]
pub(super) struct PermissionParams {
    /// A resource type such as `TOPIC`, or `SUBJECT` for a subject of the schema registry.
    resource_type: String,
    /// Without a name, the response has the operations that are allowed on any resource of the type.
    resource_name: Option<String>,
}

/// The permissions of the current user on a resource.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct PermissionsView {
    /// Operations such as `READ`. They do not reflect `http.read.only`.
    operations: Vec<String>,
}

/// Lists the operations that the current user is authorized to perform on a resource.
#[utoipa::path(get, path = "/permissions", params(PermissionParams), responses((status = OK, body = PermissionsView)))]
pub(super) async fn permissions(
    user: RequestUser,
    Query(params): Query<PermissionParams>,
) -> Result<Json<PermissionsView>> {
    let name = params.resource_name.as_deref();
    let (kind, name) = if params.resource_type == "SUBJECT" {
        (ResourceKind::Topic, name.map(registry::topic_of))
    } else {
        match parse_field("resourceType", &params.resource_type, ResourceKind::parse)? {
            ResourceKind::Cluster => (ResourceKind::Cluster, Some(CLUSTER)),
            kind => (kind, name),
        }
    };
    let rights = user.rights()?;
    let authorizer = rights.authorizer();
    let allowed = Operation::ALL.iter().filter(|&&operation| match name {
        _ if operation == Operation::All => false,
        Some(name) => authorizer.authorize(operation, kind, name),
        None => authorizer.authorize_by_resource_type(operation, kind),
    });
    Ok(Json(PermissionsView {
        operations: allowed.map(ToString::to_string).collect(),
    }))
}
