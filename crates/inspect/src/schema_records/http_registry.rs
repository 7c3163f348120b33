//! Reads from a Confluent-compatible schema registry over HTTP or HTTPS.

use std::time::Duration;

use config::Properties;
use http::header::{ACCEPT, AUTHORIZATION};
use http::{HeaderValue, Request, Uri};
use net::http_client::{HttpClient, HttpClientOptions, ProxySettings};
use net::tls::{ReloadingTlsConnector, TlsSettings};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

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
    servers: Vec<Uri>,
    client: HttpClient,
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
        let servers = urls.split(',').map(|url| parse_url(url.trim()));
        let servers = servers.collect::<Result<Vec<_>, _>>()?;
        let is_encrypted = servers.iter().any(|url| url.scheme_str() == Some("https"));
        let client = HttpClient::new(HttpClientOptions {
            tls: is_encrypted.then(connector).transpose()?,
            proxies: ProxySettings::from_environment(),
            connect_timeout: request_timeout,
            idle_connections_max: 0,
        });
        Ok(Self {
            servers,
            client,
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
        for url in &self.servers {
            let reason = match self.request(url, &target).await {
                Ok((status @ 500.., _)) => format!("HTTP status {status}"),
                Ok(response) => return Ok(response),
                Err(error) => error.to_string(),
            };
            failures.push(format!("{url}: {reason}"));
        }
        Err(failures.join("; "))
    }

    async fn request(&self, url: &Uri, target: &str) -> HttpResult<(u16, Value)> {
        let scheme = url.scheme_str().unwrap_or_default();
        let authority = url.authority().map_or("", |authority| authority.as_str());
        let base = url.path().trim_end_matches('/');
        let mut request = Request::get(format!("{scheme}://{authority}{base}/{target}"))
            .header(ACCEPT, MEDIA_TYPES);
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization);
        }
        let request = request.body("".into())?;
        let response = (self.client).fetch(request, RESPONSE_BYTES_MAX, self.request_timeout);
        let response = Box::pin(response).await?;
        let body = serde_json::from_slice(response.body()).unwrap_or_default();
        Ok((response.status().as_u16(), body))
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
