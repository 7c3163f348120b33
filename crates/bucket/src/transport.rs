//! HTTP/1.1 for `object_store`, on hyper's connection pool and `net`'s TLS. The caller applies the deadlines.

use std::error::Error as StdError;
use std::task::{Context, Poll};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::BoxFuture;
use http::header::{CONTENT_LENGTH, CONTENT_RANGE, USER_AGENT};
use http::{HeaderValue, Method, Uri};
use http_body_util::{BodyExt as _, Limited};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector as TcpConnector};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use net::tls::{ReloadingTlsConnector, TlsSettings};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody,
    HttpResponse, HttpResponseBody, HttpService,
};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::error::root_cause;
use crate::stats::CURRENT_CALL;

/// The most that one read returns.
pub(crate) const RESPONSE_BYTES_MAX: usize = 1 << 30;
/// Leaves time within the default deadline to try again, and to report which host is unreachable.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
/// S3 closes idle connections after about 20 seconds.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);
const IDLE_CONNECTIONS_MAX: usize = 32;
const AGENT: &str = concat!("raudal/", env!("CARGO_PKG_VERSION"));

/// One pool of connections, for the bucket and for the service that issues its tokens.
#[derive(Clone, Debug)]
pub(crate) struct BucketTransport(Client<SocketConnector, HttpRequestBody>);

impl BucketTransport {
    /// Reads the system's CA certificates. Blocks.
    pub(crate) fn new() -> Self {
        let mut tcp = TcpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
        let tls = TlsSettings::read(|_key| None)
            .and_then(|settings| ReloadingTlsConnector::new(&settings))
            .ok();
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_TIMEOUT)
            .pool_max_idle_per_host(IDLE_CONNECTIONS_MAX)
            .build(SocketConnector { tcp, tls });
        Self(client)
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
        if let Ok((stats, operation)) = CURRENT_CALL.try_with(Clone::clone) {
            stats.on_request(operation);
        }
        // hyper leaves out the length of an empty body, to which some servers respond with 411.
        if matches!(*request.method(), Method::PUT | Method::POST) {
            let length = request.body().content_length();
            request.headers_mut().insert(CONTENT_LENGTH, length.into());
        }
        let agent = HeaderValue::from_static(AGENT);
        request.headers_mut().insert(USER_AGENT, agent);
        let host = request.uri().host().unwrap_or_default().to_owned();
        // No name is written with two contents, so every request may be retried, which this kind allows.
        let response = self.0.request(request).await.map_err(|error| {
            let reason = format!("the request to {host} failed: {}", root_cause(&error));
            HttpError::new_boxed(HttpErrorKind::Request, reason.into())
        })?;
        let range = response.headers().get(CONTENT_RANGE);
        if range.is_some_and(would_overflow) {
            let reason = "the response has an invalid Content-Range";
            return Err(HttpError::new_boxed(HttpErrorKind::Decode, reason.into()));
        }
        Ok(response.map(|body| {
            let interrupted = |error| HttpError::new_boxed(HttpErrorKind::Interrupted, error);
            HttpResponseBody::new(Limited::new(body, RESPONSE_BYTES_MAX).map_err(interrupted))
        }))
    }
}

/// `object_store` adds one to the last position of a range without a check.
fn would_overflow(range: &HeaderValue) -> bool {
    let mut numbers = range.to_str().unwrap_or_default().split(['-', '/']);
    numbers.any(|number| number.parse() == Ok(u64::MAX))
}

#[derive(Clone, Debug)]
struct SocketConnector {
    tcp: TcpConnector,
    /// `None` on a system without CA certificates, which can still use plain HTTP.
    tls: Option<ReloadingTlsConnector>,
}

trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

impl Connection for Box<dyn Socket> {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

impl tower::Service<Uri> for SocketConnector {
    type Response = TokioIo<Box<dyn Socket>>;
    type Error = Box<dyn StdError + Send + Sync>;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.tcp.poll_ready(context).map_err(Into::into)
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let connecting = self.tcp.call(uri.clone());
        let tls = self.tls.clone();
        Box::pin(async move {
            let tcp = connecting.await?.into_inner();
            let socket: Box<dyn Socket> = if uri.scheme_str() == Some("http") {
                Box::new(tcp)
            } else {
                let tls = tls.ok_or(
                    "this system has no CA certificates: install them, or set SSL_CERT_FILE",
                )?;
                let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
                // The pool can finish a connection in the background, where no request's deadline applies.
                let handshake = tokio::time::timeout(CONNECT_TIMEOUT, tls.connect(host, tcp)).await;
                Box::new(handshake.map_err(|_elapsed| "the TLS handshake timed out")??)
            };
            Ok(TokioIo::new(socket))
        })
    }
}
