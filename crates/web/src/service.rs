//! What the schema registry and the REST proxy share: who is let in, how much is read, and the form of refusals.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::header::{
    CONTENT_LENGTH, CONTENT_TYPE, ORIGIN, TRANSFER_ENCODING, WWW_AUTHENTICATE,
};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use registry::Reply;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep};
use types::ErrorCode;

use crate::guard::{self, CHALLENGE};
use crate::peer::Peer;
use crate::{ApiError, App, Readiness, Viewer};

/// Of the bodies of one service that are in memory at once. As JSON in memory they take several times as much.
const BODIES_BYTES_MAX: usize = 32 << 20;

const START_WITHIN: Duration = Duration::from_secs(15);

/// The result type of the services' routes.
pub(crate) type Result<T, E = Refusal> = std::result::Result<T, E>;

/// `{"error_code": 40401, "message": "…"}`.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    /// Its first three digits are the status.
    pub(crate) code: u16,
    pub(crate) message: String,
}

impl Refusal {
    pub(crate) fn new(code: u16, message: impl Display) -> Self {
        let message = message.to_string();
        Self { code, message }
    }
}

impl From<ApiError> for Refusal {
    fn from(error: ApiError) -> Self {
        let code = match error.status.as_u16() {
            status @ (401 | 403) => status * 100 + 1,
            status => status,
        };
        let parts = [error.detail.message].into_iter().chain(error.detail.hints);
        Self::new(code, parts.collect::<Vec<_>>().join("; "))
    }
}

impl From<client::Error> for Refusal {
    fn from(error: client::Error) -> Self {
        let code = match (&error, error.code()) {
            (client::Error::NoSuchPartition { .. }, _) => 40402,
            (_, Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId)) => 40401,
            (_, Some(ErrorCode::TopicAlreadyExists)) => 40002,
            _ => match ApiError::from(error.clone()) {
                general if general.status.is_client_error() => return general.into(),
                _ if error.is_retriable() || matches!(error, client::Error::TimedOut { .. }) => {
                    50003
                }
                _ => 50002,
            },
        };
        Self::new(code, error)
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let mut response = respond(Reply::error(self.code, self.message), "application/json");
        if response.status() == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(WWW_AUTHENTICATE, CHALLENGE);
        }
        response
    }
}

pub(crate) fn respond(reply: Reply, media_type: &'static str) -> Response {
    let status = StatusCode::from_u16(reply.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let body = match reply.body {
        serde_json::Value::Null => return status.into_response(),
        serde_json::Value::String(text) if reply.is_text => text,
        json => json.to_string(),
    };
    (status, [(CONTENT_TYPE, media_type)], body).into_response()
}

/// Stands before all routes: they get the [`Viewer`] as an extension. The login is that of the console.
pub(crate) async fn admit(
    State(app): State<App>,
    peer: Peer,
    mut request: Request,
    next: Next,
) -> Result<Response> {
    let headers = request.headers();
    guard::check_origin(&app, headers)?;
    // A page of another site can send a form or plain text without asking first, and has to name its origin then.
    let is_binary = guard::media_type(headers).is_none_or(|it| it == "application/octet-stream");
    if !request.method().is_safe()
        && !guard::has_json(headers)
        && (!is_binary || headers.contains_key(ORIGIN))
    {
        return Err(Refusal::new(
            415,
            "The body has to be JSON: send Content-Type: application/json",
        ));
    }
    wait_for_start(&app).await;
    let viewer = Box::pin(Viewer::admit(&app, &peer, headers)).await?;
    request.extensions_mut().insert(viewer);
    Ok(guard::in_time(next.run(request)).await?)
}

/// The ports are open before the broker serves, and scripts take an open port for a service that is ready.
async fn wait_for_start(app: &App) {
    let deadline = Instant::now() + START_WITHIN;
    while matches!(
        app.node().readiness(),
        Readiness::Not {
            stage: "starting",
            ..
        }
    ) && Instant::now() < deadline
    {
        sleep(Duration::from_millis(50)).await;
    }
}

/// Bounds the memory of a service's bodies.
#[derive(Clone, Debug)]
pub(crate) struct Room(Arc<Semaphore>);

impl Default for Room {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(BODIES_BYTES_MAX)))
    }
}

/// Part of the room, which is free again when this is dropped.
pub(crate) type Held = Option<OwnedSemaphorePermit>;

impl Room {
    /// Waits for room for the body, or for `bytes_max` of it.
    pub(crate) async fn hold(&self, headers: &HeaderMap, bytes_max: usize) -> Held {
        let bytes = u32::try_from(announced(headers).unwrap_or(bytes_max).min(bytes_max)).ok()?;
        // A request without a body does not wait behind those that have one.
        let room = (bytes > 0).then(|| Arc::clone(&self.0))?;
        room.acquire_many_owned(bytes).await.ok()
    }

    /// Reads a whole body. One that is announced as too large is refused unread.
    pub(crate) async fn read(&self, request: Request, bytes_max: usize) -> Result<(Bytes, Held)> {
        let too_large = || {
            Refusal::new(
                413,
                format_args!(
                    "The body is incomplete, or has more than {} MiB",
                    bytes_max >> 20
                ),
            )
        };
        if announced(request.headers()).is_some_and(|it| it > bytes_max) {
            return Err(too_large());
        }
        let held = self.hold(request.headers(), bytes_max).await;
        let body = to_bytes(request.into_body(), bytes_max).await;
        let body = body.map_err(|_incomplete| too_large())?;
        // One that came in chunks has held the most that it could have needed.
        let held = held.and_then(|mut it| it.split(body.len()));
        Ok((body, held))
    }
}

/// `None` for a body that comes in chunks.
fn announced(headers: &HeaderMap) -> Option<usize> {
    match headers.get(CONTENT_LENGTH) {
        _ if headers.contains_key(TRANSFER_ENCODING) => None,
        Some(length) => length.to_str().ok()?.parse().ok(),
        None => Some(0),
    }
}
