//! `/acls`, `/users` and `/quotas`.

mod acls;
mod explanation;
mod permissions;
mod quotas;
mod users;

use inspect::access::AccessInputError;
use security::acl::{CLUSTER, Operation, ResourceKind};
use utoipa_axum::router::OpenApiRouter;

use crate::routing::routes;
use crate::{ApiError, AppState, RequestUser, Result};

/// The limit of a body that describes one principal, user or quota entity.
const SMALL_BODY_BYTES_MAX: usize = 16 << 10;

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(acls::acls, acls::create_acls, acls::delete_acls))
        .routes(routes!(explanation::explain_authorization))
        .routes(routes!(permissions::permissions))
        .routes(routes!(
            users::users,
            users::create_user,
            users::delete_user
        ))
        .routes(routes!(users::change_password))
        .routes(routes!(quotas::quotas, quotas::alter_quotas))
}

/// Rejects a user who lacks a permission on the cluster, with the error that a broker would return.
fn authorize(user: &RequestUser, operation: Operation) -> Result<()> {
    user.rights()?
        .authorize(operation, ResourceKind::Cluster, CLUSTER)
}

/// Parses one of Kafka's enum names in the request field `field`.
fn parse_field<T>(field: &str, text: &str, parse: fn(&str) -> Option<T>) -> Result<T> {
    parse(text).ok_or_else(|| ApiError::bad_input(format!("`{field}` cannot be {text:?}")))
}

impl From<AccessInputError> for ApiError {
    fn from(error: AccessInputError) -> Self {
        Self::bad_input(error.message).hint(error.hint)
    }
}
