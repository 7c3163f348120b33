//! What the schema registry and the REST proxy share: authentication, and the form of errors.

use std::fmt::{self, Display, Write as _};
use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_TYPE, ORIGIN, WWW_AUTHENTICATE};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use registry::RegistryResponse;
use tokio::time::{Instant, sleep};
use types::ErrorCode;

use crate::browser_security::{self, CHALLENGE};
use crate::peer::HttpPeer;
use crate::{ApiError, AppState, NodeReadiness, RequestUser};

/// An error message may quote the request, and escapes make a quotation several times as long as the original.
const MESSAGE_BYTES_MAX: usize = 8 << 10;

const START_WITHIN: Duration = Duration::from_secs(15);

/// The result type of the services' routes.
pub(crate) type Result<T, E = RestError> = std::result::Result<T, E>;

/// An error response: `{"error_code": 40401, "message": "…"}`.
#[derive(Clone, Debug)]
pub(crate) struct RestError {
    /// The error code, whose first three digits are the HTTP status.
    pub(crate) code: u16,
    pub(crate) message: String,
}

impl RestError {
    pub(crate) fn new(code: u16, message: impl Display) -> Self {
        let message = excerpt(message);
        Self { code, message }
    }

    /// Names what could not be read, which the error of a timeout does not.
    pub(crate) fn unavailable(subject: impl Display, error: client::Error) -> Self {
        match Self::from(error) {
            Self {
                code: code @ 50003,
                message,
            } => Self::new(code, format_args!("Cannot read {subject}: {message}")),
            other => other,
        }
    }
}

/// Formats an error message up to [`MESSAGE_BYTES_MAX`].
pub(crate) fn excerpt(message: impl Display) -> String {
    struct BoundedText(String);

    impl fmt::Write for BoundedText {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            let end = text.floor_char_boundary(MESSAGE_BYTES_MAX - self.0.len());
            self.0.push_str(&text[..end]);
            (end == text.len()).then_some(()).ok_or(fmt::Error)
        }
    }

    let mut text = BoundedText(String::new());
    if write!(text, "{message}").is_err() {
        text.0.push('…');
    }
    text.0
}

impl From<ApiError> for RestError {
    fn from(error: ApiError) -> Self {
        let code = match error.status.as_u16() {
            status @ (401 | 403) => status * 100 + 1,
            status => status,
        };
        let parts = [error.detail.message].into_iter().chain(error.detail.hints);
        Self::new(code, parts.collect::<Vec<_>>().join("; "))
    }
}

impl From<client::Error> for RestError {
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

impl IntoResponse for RestError {
    fn into_response(self) -> Response {
        let mut response = respond(
            RegistryResponse::error(self.code, self.message),
            "application/json",
        );
        if response.status() == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(WWW_AUTHENTICATE, CHALLENGE);
        }
        response
    }
}

pub(crate) fn respond(reply: RegistryResponse, media_type: &'static str) -> Response {
    let status = StatusCode::from_u16(reply.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let body = match reply.body {
        serde_json::Value::Null => return status.into_response(),
        serde_json::Value::String(text) if reply.is_text => text,
        json => json.to_string(),
    };
    (status, [(CONTENT_TYPE, media_type)], body).into_response()
}

/// Stands before all routes: they get the [`RequestUser`] as an extension. The login is that of the console.
pub(crate) async fn admit(
    State(app): State<AppState>,
    peer: HttpPeer,
    mut request: Request,
    next: Next,
) -> Result<Response> {
    let headers = request.headers();
    browser_security::check_host(&app, headers)?;
    browser_security::check_same_origin(headers)?;
    // A page of another site can send a form or plain text without asking first, and has to name its origin then.
    let is_binary =
        browser_security::media_type(headers).is_none_or(|it| it == "application/octet-stream");
    if !request.method().is_safe()
        && !browser_security::has_json(headers)
        && (!is_binary || headers.contains_key(ORIGIN))
    {
        return Err(RestError::new(
            415,
            "The body must be JSON: send Content-Type: application/json",
        ));
    }
    wait_for_start(&app).await;
    let user = Box::pin(RequestUser::admit(&app, &peer, headers)).await?;
    request.extensions_mut().insert(user);
    Ok(browser_security::in_time(next.run(request)).await?)
}

/// The ports are open before the broker serves, and scripts take an open port for a service that is ready.
async fn wait_for_start(app: &AppState) {
    let deadline = Instant::now() + START_WITHIN;
    while matches!(
        app.node().readiness(),
        NodeReadiness::Not {
            stage: "starting",
            ..
        }
    ) && Instant::now() < deadline
    {
        sleep(Duration::from_millis(50)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_message_is_cut_between_characters() {
        let message = RestError::new(422, format_args!("x{}", "é".repeat(1 << 20))).message;
        assert!(message.len() < MESSAGE_BYTES_MAX + 4 && message.ends_with("é…"));
        assert_eq!(RestError::new(422, "short").message, "short");
    }
}
