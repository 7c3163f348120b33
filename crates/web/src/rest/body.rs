//! Bodies of the REST proxy, and the address under which it was asked.

use axum::extract::{FromRequest, Request};
use axum::http::HeaderMap;
use axum::http::header::HOST;
use axum::response::{IntoResponse, Response};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use registry::Reply;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Viewer;
use crate::service::{Held, Refusal, Result, Room, respond};

const BYTES_MAX: usize = 8 << 20;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// A body of JSON, and the room that it holds. An empty one is null.
pub(super) struct Body<T>(pub(super) T, pub(super) Held);

impl<S: Sync, T: DeserializeOwned> FromRequest<S> for Body<T> {
    type Rejection = Refusal;

    async fn from_request(request: Request, _state: &S) -> Result<Self> {
        let room = request
            .extensions()
            .get::<Room>()
            .cloned()
            .unwrap_or_default();
        let (bytes, held) = room.read(request, BYTES_MAX).await?;
        Ok(Self(parse(&bytes)?, held))
    }
}

pub(super) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let json = bytes
        .strip_prefix(b"\xef\xbb\xbf")
        .unwrap_or(bytes)
        .trim_ascii();
    serde_json::from_slice(if json.is_empty() { b"null" } else { json }).map_err(|error| {
        let code = if error.is_data() { 422 } else { 400 };
        Refusal::new(
            code,
            format_args!("The body is not the expected JSON: {error}"),
        )
    })
}

/// An answer of version 2 that has no records.
pub(super) struct V2<T>(pub(super) T);

impl<T: Serialize> IntoResponse for V2<T> {
    fn into_response(self) -> Response {
        respond(Reply::json(self.0), "application/vnd.kafka.v2+json")
    }
}

/// The address of a path on this node, as the client calls it.
pub(super) fn address(viewer: &Viewer, headers: &HeaderMap, path: &[&str]) -> String {
    let scheme = if viewer.is_encrypted() {
        "https"
    } else {
        "http"
    };
    let host = headers.get(HOST).and_then(|it| it.to_str().ok());
    let path: String = path
        .iter()
        .map(|it| format!("/{}", utf8_percent_encode(it, ESCAPED)))
        .collect();
    format!("{scheme}://{}{path}", host.unwrap_or("localhost"))
}
