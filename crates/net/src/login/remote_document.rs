//! Access to a URL or a file: a JWKS endpoint, a token endpoint, or a collector of metrics.

use std::fs::File;
use std::io::Read as _;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, HOST, HeaderValue, USER_AGENT};
use hyper::{Request, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use security::sasl::bearer::OAuthEndpoint;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use crate::tls::{ReloadingTlsConnector, TlsConfigError, TlsSettings, why_refused};

/// A longer document is refused. Sets of keys have a few kilobytes.
const BYTES_MAX: usize = 1 << 20;
/// How long a server may take for its whole answer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The location of a document, and the TLS settings with which its server is verified.
#[derive(Clone, Debug)]
pub struct RemoteDocument {
    location: OAuthEndpoint,
    trust: TlsSettings,
}

/// The status and the body of an HTTP response.
pub(super) struct OAuthHttpResponse {
    pub(super) status: StatusCode,
    pub(super) body: Bytes,
}

impl RemoteDocument {
    /// A document at that place. `trust` has Kafka's `ssl.*` keys for the server that has it. Without them, it is trusted
    /// if this system trusts it.
    ///
    /// # Errors
    /// One of these values is invalid.
    pub fn new(
        location: OAuthEndpoint,
        trust: &[(String, String)],
    ) -> Result<Self, TlsConfigError> {
        let trust = TlsSettings::read(|key| {
            let found = trust.iter().find(|(name, _)| name == key);
            found.map(|(_, value)| value.as_str())
        })?;
        Ok(Self { location, trust })
    }

    /// Reads the certificates that decide whether the server is trusted, to find mistakes early. Blocks.
    ///
    /// # Errors
    /// One of the files cannot be used.
    pub fn check(&self) -> Result<(), TlsConfigError> {
        match &self.location {
            OAuthEndpoint::Web(uri) if is_encrypted(uri) => {
                ReloadingTlsConnector::new(&self.trust).map(drop)
            }
            OAuthEndpoint::Web(_) | OAuthEndpoint::File(_) => Ok(()),
        }
    }

    pub(super) const fn location(&self) -> &OAuthEndpoint {
        &self.location
    }

    /// Reads the document.
    ///
    /// # Errors
    /// Why that is not possible, without the place.
    pub(super) async fn read(&self) -> Result<Bytes, String> {
        match &self.location {
            OAuthEndpoint::File(path) => {
                let path = path.clone();
                let reading = spawn_blocking(move || read_file(path));
                reading.await.map_err(|error| error.to_string())?
            }
            OAuthEndpoint::Web(uri) => {
                let response = self
                    .ask(uri, Request::get(target(uri)), Bytes::new())
                    .await?;
                match response.status {
                    StatusCode::OK => Ok(response.body),
                    other if other.is_redirection() => Err(format!(
                        "the server responded with {other}, and redirects are not followed: \
                         configure the final URL"
                    )),
                    other => Err(format!("the server responded with {other}")),
                }
            }
        }
    }

    /// Posts a body with these headers.
    ///
    /// # Errors
    /// Why the server has not accepted it, without the place.
    ///
    /// # Cancel safety
    /// The server may have got the body.
    pub async fn post(&self, headers: &[(String, String)], body: Bytes) -> Result<(), String> {
        let OAuthEndpoint::Web(uri) = &self.location else {
            return Err("the URL refers to a file".to_owned());
        };
        let mut request = Request::post(target(uri));
        for (name, value) in headers {
            request = request.header(name, value);
        }
        match self.ask(uri, request, body).await?.status {
            status if status.is_success() => Ok(()),
            other => Err(format!("the server responded with {other}")),
        }
    }

    /// Sends a request to that address, which is this document's.
    pub(super) async fn ask(
        &self,
        uri: &Uri,
        request: http::request::Builder,
        body: Bytes,
    ) -> Result<OAuthHttpResponse, String> {
        let host = uri.authority().map_or("", |it| it.as_str());
        let host = HeaderValue::from_str(host).map_err(|error| error.to_string())?;
        let request = request
            .header(HOST, host)
            .header(USER_AGENT, "raudal")
            .header(ACCEPT, "application/json")
            .body(Full::new(body));
        let request = request.map_err(|error| error.to_string())?;
        let answered = timeout(REQUEST_TIMEOUT, self.connect_and_send(uri, request)).await;
        answered.unwrap_or_else(|_elapsed| Err(format!("no response within {REQUEST_TIMEOUT:?}")))
    }

    async fn connect_and_send(
        &self,
        uri: &Uri,
        request: Request<Full<Bytes>>,
    ) -> Result<OAuthHttpResponse, String> {
        let is_encrypted = is_encrypted(uri);
        let port = uri
            .port_u16()
            .unwrap_or(if is_encrypted { 443 } else { 80 });
        let host = uri.host().unwrap_or_default();
        let host = host.trim_start_matches('[').trim_end_matches(']');
        let socket = TcpStream::connect((host, port)).await;
        let socket = socket.map_err(|error| error.to_string())?;
        if !is_encrypted {
            return send(socket, request).await;
        }
        // Read anew each time, because that is rare: certificates may have changed.
        let trust = self.trust.clone();
        let connector = spawn_blocking(move || ReloadingTlsConnector::new(&trust)).await;
        let connector = connector.map_err(|error| error.to_string())?;
        let connector = connector.map_err(|error| error.to_string())?;
        let stream = connector.connect(host, socket).await;
        send(stream.map_err(|error| why_refused(&error))?, request).await
    }
}

async fn send<IO>(io: IO, request: Request<Full<Bytes>>) -> Result<OAuthHttpResponse, String>
where
    IO: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let failed = |error: hyper::Error| error.to_string();
    let (mut sender, connection) = http1::handshake(TokioIo::new(io)).await.map_err(failed)?;
    // The task has nothing to say that the answer does not.
    let _connection = AbortOnDropHandle::new(tokio::spawn(connection));
    let response = sender.send_request(request).await.map_err(failed)?;
    let status = response.status();
    let body = Limited::new(response.into_body(), BYTES_MAX)
        .collect()
        .await;
    let body = body.map_err(|error| error.to_string())?.to_bytes();
    Ok(OAuthHttpResponse { status, body })
}

fn is_encrypted(uri: &Uri) -> bool {
    uri.scheme_str() == Some("https")
}

/// What a request is for, as its first line has it.
pub(super) fn target(uri: &Uri) -> &str {
    uri.path_and_query().map_or("/", |it| it.as_str())
}

#[expect(
    clippy::disallowed_methods,
    reason = "storage::disk is for the files that the broker writes itself"
)]
fn read_file(path: PathBuf) -> Result<Bytes, String> {
    let mut bytes = Vec::new();
    let limit = u64::try_from(BYTES_MAX).unwrap_or(u64::MAX);
    let read = File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes));
    read.map(|_length| bytes.into())
        .map_err(|error| format!("the file cannot be read: {error}"))
}
