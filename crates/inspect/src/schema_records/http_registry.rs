//! Reads from a Confluent-compatible schema registry over HTTP or HTTPS.

use std::time::Duration;

use bytes::Bytes;
use config::Properties;
use http_body_util::{BodyExt as _, Empty, Limited};
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, AUTHORIZATION, HOST, HeaderValue};
use hyper::{Request, Uri};
use hyper_util::rt::TokioIo;
use net::tls::{ReloadingTlsConnector, TlsSettings};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use crate::bytes_text::base64;

/// The largest response: a schema of 1 MB, with room for escapes and metadata.
const RESPONSE_BYTES_MAX: usize = 8 << 20;
const MEDIA_TYPES: &str = "application/vnd.schemaregistry.v1+json, application/json";
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
const PREFIX: &str = "schema.registry.";

type HttpResult<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// The addresses of a registry, and the credentials for it.
#[derive(Debug)]
pub struct HttpSchemaRegistry {
    /// Each URL with its connector, if it is `https`.
    servers: Vec<(Uri, Option<ReloadingTlsConnector>)>,
    authorization: Option<HeaderValue>,
    request_timeout: Duration,
}

impl HttpSchemaRegistry {
    /// Whether a client property configures the registry. The names are those of Confluent's serializers.
    #[must_use]
    pub fn is_property(key: &str) -> bool {
        key.starts_with(PREFIX) || matches!(key, "basic.auth.user.info" | "bearer.auth.token")
    }

    /// Takes comma-separated URLs, and reads `basic.auth.user.info`, `bearer.auth.token` and `schema.registry.ssl.*` from
    /// the properties. Blocks while it reads certificates.
    ///
    /// # Errors
    /// A URL or a property is invalid. The message contains no credentials.
    pub fn new(
        urls: &str,
        properties: &Properties,
        request_timeout: Duration,
    ) -> Result<Self, String> {
        let prefixed = |key: &str| properties.get(&format!("{PREFIX}{key}"));
        let get = |key: &str| {
            let value = prefixed(key).or_else(|| properties.get(key));
            value.map(str::trim).filter(|value| !value.is_empty())
        };
        let basic = get("basic.auth.user.info");
        let basic = basic.map(|login| format!("Basic {}", base64(login.as_bytes())));
        let bearer = || get("bearer.auth.token").map(|token| format!("Bearer {token}"));
        let authorization = basic.or_else(bearer).map(HeaderValue::try_from).transpose();
        let mut authorization =
            authorization.map_err(|_invalid| "bearer.auth.token has an invalid character")?;
        if let Some(value) = &mut authorization {
            value.set_sensitive(true);
        }
        let connector = || {
            let settings = TlsSettings::read(prefixed);
            let connector = settings.and_then(|settings| ReloadingTlsConnector::new(&settings));
            connector.map_err(|error| format!("{PREFIX}{}: {}", error.key, error.reason))
        };
        let mut servers = Vec::new();
        for url in urls.split(',') {
            let url = parse_url(url.trim())?;
            let is_encrypted = url.scheme_str() == Some("https");
            servers.push((url, is_encrypted.then(connector).transpose()?));
        }
        Ok(Self {
            servers,
            authorization,
            request_timeout,
        })
    }

    /// Returns the status and the JSON body of the first server that responds without a server error. The body is null if
    /// it is not JSON.
    ///
    /// # Errors
    /// Why each server has failed.
    pub async fn get(&self, path: &[&str], query: &[(&str, &str)]) -> Result<(u16, Value), String> {
        let escape = |text: &str| utf8_percent_encode(text, ESCAPED).to_string();
        let path: Vec<_> = path.iter().map(|segment| escape(segment)).collect();
        let query = query.iter();
        let query: Vec<_> = query
            .map(|(name, value)| format!("{name}={}", escape(value)))
            .collect();
        let separator = if query.is_empty() { "" } else { "?" };
        let target = format!("{}{separator}{}", path.join("/"), query.join("&"));
        let mut failures = Vec::new();
        for (url, connector) in &self.servers {
            let request = Box::pin(self.request(url, connector.as_ref(), &target));
            let reason = match timeout(self.request_timeout, request).await {
                Ok(Ok((status @ 500.., _))) => format!("HTTP status {status}"),
                Ok(Ok(response)) => return Ok(response),
                Ok(Err(error)) => error.to_string(),
                Err(_) => format!("no response within {:?}", self.request_timeout),
            };
            failures.push(format!("{url}: {reason}"));
        }
        Err(failures.join("; "))
    }

    async fn request(
        &self,
        url: &Uri,
        connector: Option<&ReloadingTlsConnector>,
        target: &str,
    ) -> HttpResult<(u16, Value)> {
        let authority = url.authority().map_or("", |authority| authority.as_str());
        let mut request = Request::get(format!("{}/{target}", url.path().trim_end_matches('/')))
            .header(HOST, authority)
            .header(ACCEPT, MEDIA_TYPES);
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization);
        }
        let request = request.body(Empty::new())?;
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        let default_port = if connector.is_some() { 443 } else { 80 };
        let socket = TcpStream::connect((host, url.port_u16().unwrap_or(default_port))).await?;
        match connector {
            Some(connector) => {
                let stream = Box::pin(connector.connect(host, socket)).await?;
                Box::pin(exchange(stream, request)).await
            }
            None => exchange(socket, request).await,
        }
    }
}

fn parse_url(text: &str) -> Result<Uri, &'static str> {
    if text.contains('@') {
        return Err("the URL must not contain credentials; set basic.auth.user.info instead");
    }
    let url = text.parse::<Uri>().ok();
    url.filter(|url| matches!(url.scheme_str(), Some("http" | "https")))
        .ok_or("expected a URL such as http://localhost:8081")
}

async fn exchange<IO>(io: IO, request: Request<Empty<Bytes>>) -> HttpResult<(u16, Value)>
where
    IO: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (mut sender, connection) = http1::handshake(TokioIo::new(io)).await?;
    let _connection = AbortOnDropHandle::new(tokio::spawn(connection));
    let response = sender.send_request(request).await?;
    let status = response.status().as_u16();
    let body = Limited::new(response.into_body(), RESPONSE_BYTES_MAX);
    let body = body.collect().await?.to_bytes();
    Ok((status, serde_json::from_slice(&body).unwrap_or_default()))
}
