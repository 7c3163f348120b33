//! The group that a request is about.
//!
//! A group's id may be any text. Browsers remove `.` and `..` from a path, even in percent-encoding, and some proxies
//! decode `%2F`: so the id may stand in the query instead.

use axum::extract::{FromRequestParts, Path, Query};
use axum::http::request::Parts;
use serde::Deserialize;
use utoipa::IntoParams;

use crate::{ApiError, AppState, Result};

/// The id of the group in `/groups/{group}`, or in `?name=`.
#[derive(Debug)]
pub(crate) struct GroupName(pub String);

/// The parameter that stands for a group's id in the path.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct GroupNameParams {
    /// The group ID, if it cannot be used in a path, such as `..`. Use `-` in the path in that case.
    name: Option<String>,
}

impl FromRequestParts<AppState> for GroupName {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &AppState) -> Result<Self> {
        let query = Query::<GroupNameParams>::try_from_uri(&parts.uri);
        let query = query.map_err(|error| ApiError::bad_input(error.body_text()))?;
        if let Some(name) = query.0.name {
            return Ok(Self(name));
        }
        match Path::from_request_parts(parts, app).await {
            Ok(Path(name)) => Ok(Self(name)),
            Err(error) => Err(ApiError::bad_input(error.body_text())),
        }
    }
}
