//! Runs `object_store` on `net`'s HTTP client. The caller applies the deadlines.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use http::header::{CONTENT_LENGTH, CONTENT_RANGE};
use http::{HeaderValue, Method, StatusCode};
use http_body_util::{BodyExt as _, Collected, Limited};
use net::http_client::{self, HttpClientOptions, ProxySettings};
use net::tls::{ReloadingTlsConnector, TlsSettings};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody,
    HttpResponse, HttpResponseBody, HttpService,
};

use crate::Error;
use crate::call::CURRENT_CALL;
use crate::checksum::ContentMd5;
use crate::error::from_response;

/// The most that one read returns.
pub(crate) const RESPONSE_BYTES_MAX: usize = 1 << 30;
const ERROR_BYTES_MAX: usize = 64 << 10;
/// Leaves time within the default deadline to try again, and to report which host is unreachable.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
const IDLE_CONNECTIONS_MAX: usize = 32;

/// One pool of connections, for the bucket and for the service that issues its tokens.
#[derive(Clone, Debug)]
pub(crate) struct BucketTransport {
    client: http_client::HttpClient<HttpRequestBody>,
    checksum: Option<ContentMd5>,
}

impl BucketTransport {
    /// Reads the system's CA certificates. Blocks.
    pub(crate) fn new(checksum: Option<ContentMd5>) -> Self {
        let tls = TlsSettings::read(|_key| None)
            .and_then(|settings| ReloadingTlsConnector::new(&settings))
            .ok();
        let client = http_client::HttpClient::new(HttpClientOptions {
            tls,
            proxies: ProxySettings::from_environment(),
            connect_timeout: CONNECT_TIMEOUT,
            idle_connections_max: IDLE_CONNECTIONS_MAX,
        });
        Self { client, checksum }
    }
}

impl HttpConnector for BucketTransport {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for BucketTransport {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        // hyper leaves out the length of an empty body, to which some servers respond with 411.
        if matches!(*request.method(), Method::PUT | Method::POST) {
            let length = request.body().content_length();
            request.headers_mut().insert(CONTENT_LENGTH, length.into());
        }
        if let Some(checksum) = &self.checksum {
            let invalid = |error| HttpError::new_boxed(HttpErrorKind::InvalidRequest, error);
            checksum.add_to(&mut request).await.map_err(invalid)?;
        }
        let host = request.uri().host().unwrap_or_default().to_owned();
        let call = CURRENT_CALL.try_with(Arc::clone).ok();
        if let Some(call) = &call {
            call.on_request(self.client.watch(&mut request));
        }
        let outcome = self.client.send(request).await;
        let status = outcome.as_ref().ok().map(http::Response::status);
        let is_exhausted = call
            .as_ref()
            .is_some_and(|call| call.on_response(status.is_none_or(is_retriable)));
        // `object_store` retries the kind `Request`, and never `Unknown`. No name is written with two contents, so every
        // request may be retried.
        let kind = if is_exhausted {
            HttpErrorKind::Unknown
        } else {
            HttpErrorKind::Request
        };
        let response = outcome.map_err(|error| {
            let reason = format!("the request to {host} failed: {error}");
            HttpError::new(kind, Error::Other(reason))
        })?;
        if is_exhausted {
            let (head, body) = response.into_parts();
            let body = Limited::new(body, ERROR_BYTES_MAX).collect().await;
            let body = body.map(Collected::to_bytes).unwrap_or_default();
            let error = from_response(head.status, &String::from_utf8_lossy(&body), false);
            return Err(HttpError::new(kind, error));
        }
        let range = response.headers().get(CONTENT_RANGE);
        if range.is_some_and(would_overflow) {
            let reason = "the response has an invalid Content-Range";
            return Err(HttpError::new_boxed(HttpErrorKind::Decode, reason.into()));
        }
        Ok(response.map(|body| {
            let body = body.map_frame(move |frame| {
                if let Some(call) = &call {
                    call.on_received();
                }
                frame
            });
            let interrupted = |error| HttpError::new_boxed(HttpErrorKind::Interrupted, error);
            HttpResponseBody::new(Limited::new(body, RESPONSE_BYTES_MAX).map_err(interrupted))
        }))
    }
}

fn is_retriable(status: StatusCode) -> bool {
    status.is_server_error()
        || status == StatusCode::TOO_MANY_REQUESTS
        || status == StatusCode::REQUEST_TIMEOUT
}

/// `object_store` adds one to the last position of a range without a check.
fn would_overflow(range: &HeaderValue) -> bool {
    let mut numbers = range.to_str().unwrap_or_default().split(['-', '/']);
    numbers.any(|number| number.parse() == Ok(u64::MAX))
}
