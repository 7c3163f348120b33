//! Lists, creates and deletes SASL/SCRAM users, and changes their passwords.
//!
//! User names are passed in bodies and queries, because a path cannot hold a name such as `..`.

use axum::Json;
use axum::extract::{Query, Request, State};
use axum::http::StatusCode;
use client::Admin;
use client::admin::ScramLogin;
use inspect::access::users::{credentials, delete_credential, other_mechanism};
use security::acl::Operation;
use security::sasl::scram::ITERATIONS_MIN;
use security::sasl::{Hash, SaslMechanism};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::{SMALL_BODY_BYTES_MAX, authorize};
use crate::changes::carry_out;
use crate::json_body::read_json;
use crate::peer::HttpPeer;
use crate::{ApiError, AppState, RequestUser, Result};

/// The cluster's SASL/SCRAM users.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct ScramUserListView {
    /// Whether the user is authorized to create, change and delete users.
    may_alter: bool,
    /// The SCRAM mechanisms that are enabled on a listener of this broker.
    enabled_mechanisms: Vec<String>,
    users: Vec<ScramUserView>,
}

/// A SASL/SCRAM user.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ScramUserView {
    name: String,
    credentials: Vec<ScramCredentialView>,
}

/// The public parameters of a credential.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ScramCredentialView {
    mechanism: &'static str,
    iterations: i32,
}

/// A user with a new password.
// It does not implement `Debug`, so that the password cannot be logged.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ScramPasswordRequest {
    name: String,
    password: String,
    /// `SCRAM-SHA-512` or `SCRAM-SHA-256`.
    mechanism: String,
}

/// Selects a user.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ScramUserParams {
    /// The user name.
    name: String,
}

/// Lists the SASL/SCRAM users. Requires `Describe` on the cluster.
#[utoipa::path(get, path = "/users", responses((status = OK, body = ScramUserListView)))]
pub(super) async fn users(
    user: RequestUser,
    State(app): State<AppState>,
) -> Result<Json<ScramUserListView>> {
    let mut views = Vec::new();
    for (name, logins) in user.admin().describe_users(None).await? {
        let view = |login: ScramLogin| ScramCredentialView {
            mechanism: SaslMechanism::Scram(login.hash).name(),
            iterations: login.iterations,
        };
        views.push(ScramUserView {
            name,
            credentials: logins?.into_iter().map(view).collect(),
        });
    }
    let is_enabled = |mechanism: &SaslMechanism| {
        let mut listeners = app.config().logins.values();
        listeners.any(|listener| listener.mechanisms.contains(mechanism))
    };
    let scram = [Hash::Sha512, Hash::Sha256].map(SaslMechanism::Scram);
    let enabled = scram.into_iter().filter(is_enabled);
    Ok(Json(ScramUserListView {
        may_alter: authorize(&user, Operation::Alter).is_ok(),
        enabled_mechanisms: enabled.map(|mechanism| mechanism.to_string()).collect(),
        users: views,
    }))
}

/// Creates a SASL/SCRAM user. Requires `Alter` on the cluster, and HTTPS or a local connection.
#[utoipa::path(post, path = "/users", request_body = ScramPasswordRequest, responses((status = CREATED)))]
pub(super) async fn create_user(
    user: RequestUser,
    peer: HttpPeer,
    request: Request,
) -> Result<StatusCode> {
    let (new, hash) = read_password(&user, &peer, request).await?;
    if !credentials(user.admin(), &new.name).await?.is_empty() {
        let error = ApiError::conflict(format!("user {} already exists", new.name));
        return Err(error.hint("change the user's password instead"));
    }
    set_password(&user, &new, hash, &[]).await?;
    Ok(StatusCode::CREATED)
}

/// Changes a user's password, and deletes the user's credential for the other mechanism. Requires `Alter` on the
/// cluster, and HTTPS or a local connection.
#[utoipa::path(put, path = "/users/password", request_body = ScramPasswordRequest, responses((status = NO_CONTENT)))]
pub(super) async fn change_password(
    user: RequestUser,
    peer: HttpPeer,
    request: Request,
) -> Result<StatusCode> {
    let (new, hash) = read_password(&user, &peer, request).await?;
    let current = existing_credentials(&user, &new.name).await?;
    set_password(&user, &new, hash, &current).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Deletes a SASL/SCRAM user with its connections and delegation tokens. Its ACLs and quotas remain. Requires `Alter` on the cluster.
#[utoipa::path(delete, path = "/users", params(ScramUserParams), responses((status = NO_CONTENT)))]
pub(super) async fn delete_user(
    user: RequestUser,
    Query(params): Query<ScramUserParams>,
) -> Result<StatusCode> {
    authorize(&user, Operation::Alter)?;
    let name = params.name.as_str();
    let current = existing_credentials(&user, name).await?;
    let delete = |admin: Admin| async move {
        for login in current {
            delete_credential(&admin, name, login.hash).await?;
        }
        Ok(())
    };
    carry_out(&user, delete).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn existing_credentials(user: &RequestUser, name: &str) -> Result<Vec<ScramLogin>> {
    let current = credentials(user.admin(), name).await?;
    if current.is_empty() {
        return Err(ApiError::not_found(format!("user {name} does not exist")));
    }
    Ok(current)
}

/// Authorizes and reads a request with a password. No error quotes the body.
async fn read_password(
    user: &RequestUser,
    peer: &HttpPeer,
    request: Request,
) -> Result<(ScramPasswordRequest, Hash)> {
    authorize(user, Operation::Alter)?;
    if !peer.is_private() {
        let error = ApiError::bad_input("passwords are not accepted over unencrypted connections");
        return Err(error.hint("use HTTPS (http.listeners), a tunnel to this machine, or kcli"));
    }
    let invalid = || {
        ApiError::bad_input(
            "the request needs a name, a password, and the mechanism SCRAM-SHA-512 or SCRAM-SHA-256",
        )
    };
    let body = read_json::<ScramPasswordRequest>(user, request, SMALL_BODY_BYTES_MAX).await;
    let (new, _reservation) = body.map_err(|error| match error.status {
        // The parser's message might quote the password.
        StatusCode::BAD_REQUEST | StatusCode::UNPROCESSABLE_ENTITY => invalid(),
        _ => error,
    })?;
    match SaslMechanism::named(&new.mechanism) {
        Some(SaslMechanism::Scram(hash)) if !new.name.is_empty() && !new.password.is_empty() => {
            Ok((new, hash))
        }
        _ => Err(invalid()),
    }
}

/// Replaces the `current` credentials with one for `hash`, which keeps their highest iteration count.
async fn set_password(
    user: &RequestUser,
    new: &ScramPasswordRequest,
    hash: Hash,
    current: &[ScramLogin],
) -> Result<()> {
    let iterations = current.iter().map(|login| login.iterations).max();
    let login = ScramLogin {
        hash,
        iterations: iterations.unwrap_or(ITERATIONS_MIN.cast_signed()),
    };
    let has_other = current.iter().any(|login| login.hash != hash);
    let set = |admin: Admin| async move {
        admin.set_password(&new.name, login, &new.password).await?;
        if has_other {
            delete_credential(&admin, &new.name, other_mechanism(hash)).await?;
        }
        Ok(())
    };
    carry_out(user, set).await
}
