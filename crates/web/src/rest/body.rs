//! Request and response bodies of the REST proxy, and the base URL of a request.

use axum::extract::{FromRequest, Request};
use axum::http::HeaderMap;
use axum::http::header::{CONTENT_TYPE, HOST};
use axum::response::{IntoResponse, Response};
use inspect::schema_records::on_worker;
use jiff::{SignedDuration, Timestamp};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use security::acl::{Operation, ResourceKind};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::json::{self, FieldError};
use crate::body_budget::{BodyBudget, BodyReservation};
use crate::service::{RestError, Result};
use crate::{ApiError, RequestUser};

pub(super) const V2_MEDIA_TYPE: &str = "application/vnd.kafka.v2+json";
const BYTES_MAX: usize = 8 << 20;
/// Less JSON than this is parsed in about a millisecond, on the thread that serves HTTP.
pub(super) const INLINE_BYTES_MAX: usize = 64 << 10;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// A JSON body, read by the rules of [`json`], and its share of the memory for bodies. An empty body is null.
pub(super) struct RestBody<T>(pub(super) T, pub(super) BodyReservation);

impl<S: Sync, T: DeserializeOwned + Send + 'static> FromRequest<S> for RestBody<T> {
    type Rejection = RestError;

    async fn from_request(request: Request, _state: &S) -> Result<Self> {
        let budget = request
            .extensions()
            .get::<BodyBudget>()
            .cloned()
            .unwrap_or_default();
        let (bytes, held) = budget.read(request, BYTES_MAX).await?;
        let is_costly = bytes.len() > INLINE_BYTES_MAX;
        compute(is_costly, move || Ok(Self(parse(&bytes)?, held))).await
    }
}

impl From<FieldError> for RestError {
    fn from(error: FieldError) -> Self {
        Self::new(422, error)
    }
}

/// Fails with 400 for text that is not JSON, and with 422 for JSON that does not fit `T`.
pub(super) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let text = bytes
        .strip_prefix(b"\xef\xbb\xbf")
        .unwrap_or(bytes)
        .trim_ascii();
    let value =
        serde_json::from_slice(if text.is_empty() { b"null" } else { text }).map_err(|error| {
            RestError::new(400, format_args!("The body is not valid JSON: {error}"))
        })?;
    Ok(json::read(value)?)
}

/// Parses a `timestamp` as Jackson parses an `Instant`: RFC 3339, or seconds since the epoch.
pub(super) fn parse_timestamp(text: &str) -> Result<Timestamp, String> {
    let from_seconds = || {
        text.parse::<f64>().ok()?;
        // A double would lose the last digits of the fraction.
        let duration: SignedDuration = format!("{text}s").parse().ok()?;
        Timestamp::from_duration(duration).ok()
    };
    text.parse().ok().or_else(from_seconds).ok_or_else(|| {
        format!("The timestamp {text:.40} is neither RFC 3339 nor seconds since 1970")
    })
}

/// Runs costly work on a worker thread, so that it does not delay other HTTP clients, and other work in place.
///
/// # Cancel safety
/// Work that has started runs to its end, so it should own the permit for the memory that it uses.
pub(super) async fn compute<T: Send + 'static>(
    is_costly: bool,
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    if !is_costly {
        return work();
    }
    on_worker(work).await.map_err(ApiError::from)?
}

/// Fails unless the user may write to the topic. Brokers check this too, but only after the body has been parsed.
pub(super) fn authorize_write(user: &RequestUser, topic: &str) -> Result<()> {
    Ok(user
        .rights()?
        .authorize(Operation::Write, ResourceKind::Topic, topic)?)
}

/// Serializes a response directly, because a `serde_json::Value` would round the numbers of records.
pub(super) fn json_response(body: &impl Serialize, media_type: &'static str) -> Response {
    match serde_json::to_vec(body) {
        Ok(bytes) => ([(CONTENT_TYPE, media_type)], bytes).into_response(),
        Err(error) => RestError::new(500, error).into_response(),
    }
}

/// A response of version 2 that has no records.
pub(super) struct V2Response<T>(pub(super) T);

impl<T: Serialize> IntoResponse for V2Response<T> {
    fn into_response(self) -> Response {
        json_response(&self.0, V2_MEDIA_TYPE)
    }
}

/// The address of a path on this node, as the client calls it.
pub(super) fn address(user: &RequestUser, headers: &HeaderMap, path: &[&str]) -> String {
    let scheme = if user.is_encrypted() { "https" } else { "http" };
    let host = headers.get(HOST).and_then(|it| it.to_str().ok());
    let path: String = path
        .iter()
        .map(|it| format!("/{}", utf8_percent_encode(it, ESCAPED)))
        .collect();
    format!("{scheme}://{}{path}", host.unwrap_or("localhost"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timestamp_is_rfc_3339_or_seconds() {
        for text in ["2023-11-14T22:13:20.123Z", "1700000000.123"] {
            let timestamp = parse_timestamp(text).unwrap();
            assert_eq!(timestamp.as_millisecond(), 1_700_000_000_123);
        }
        // Milliseconds, which would be a date after the year 50,000.
        assert!(parse_timestamp("1700000000123").is_err());
        assert!(parse_timestamp("1h 2").is_err());
    }
}
