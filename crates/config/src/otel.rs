//! Where a node sends its metrics: the `raudal.otel.*` keys.

use std::fmt;
use std::time::Duration;

use http::{HeaderName, HeaderValue, Uri};
use security::sasl::bearer::{OAuthEndpoint, OAuthEndpointError};

use crate::key::ConfigKeyScope;
use crate::problem::{StartupProblem, StartupWarning};
use crate::properties::Properties;
use crate::table;
use crate::value::items;

const ENDPOINT: &str = "raudal.otel.endpoint";
const HEADERS: &str = "raudal.otel.headers";
const INTERVAL: &str = "raudal.otel.interval.ms";
const TRUSTSTORE: &str = "raudal.otel.truststore.location";

#[cfg(test)]
pub(crate) const KEYS: [&str; 4] = [ENDPOINT, HEADERS, INTERVAL, TRUSTSTORE];

/// Where OTLP has metrics, for an endpoint without a path.
const PATH: &str = "/v1/metrics";

/// The settings for exporting metrics with OTLP over HTTP.
#[derive(Clone, PartialEq, Eq)]
pub struct OtlpExportConfig {
    /// The collector's URL, including the path.
    pub endpoint: Uri,
    /// Additional HTTP headers, already validated.
    pub headers: Vec<(String, String)>,
    /// Time between two exports.
    pub interval: Duration,
    /// Kafka's `ssl.*` keys, used to verify the collector.
    pub trust: Vec<(String, String)>,
}

/// Prints no headers: they have passwords.
impl fmt::Debug for OtlpExportConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OtlpExportConfig")
            .field("endpoint", &self.endpoint)
            .field("interval", &self.interval)
            .finish_non_exhaustive()
    }
}

impl OtlpExportConfig {
    /// Reads the keys, whose types have been checked. `None` without an endpoint.
    pub(crate) fn read(
        properties: &Properties,
        warnings: &mut Vec<StartupWarning>,
    ) -> Result<Option<Self>, StartupProblem> {
        let text = |key| {
            properties
                .get(key)
                .map(str::trim)
                .filter(|it| !it.is_empty())
        };
        let Some(address) = text(ENDPOINT) else {
            return Ok(None);
        };
        let endpoint = endpoint(address)?;
        let headers = headers(text(HEADERS).unwrap_or_default())?;
        if !headers.is_empty() && OAuthEndpoint::parse(address) == Err(OAuthEndpointError::Open) {
            let message = "the headers are sent to the endpoint unencrypted; use https://";
            warnings.push(StartupWarning::new(HEADERS, message));
        }
        let interval =
            text(INTERVAL).or_else(|| table::key(ConfigKeyScope::Broker, INTERVAL)?.default_text());
        let interval_ms = interval.and_then(|it| it.parse().ok());
        let trust = text(TRUSTSTORE).into_iter().flat_map(|path| {
            [
                ("ssl.truststore.location", path),
                ("ssl.truststore.type", "PEM"),
            ]
        });
        Ok(Some(Self {
            endpoint,
            headers,
            interval: Duration::from_millis(interval_ms.unwrap_or(60_000)),
            trust: trust
                .map(|(key, it)| (key.to_owned(), it.to_owned()))
                .collect(),
        }))
    }
}

/// Collectors mostly listen without TLS, so `http://` is accepted for any host.
fn endpoint(address: &str) -> Result<Uri, StartupProblem> {
    let uri = match OAuthEndpoint::parse(address) {
        Ok(OAuthEndpoint::Web(uri)) => Some(uri),
        Err(OAuthEndpointError::Open) => address.parse().ok(),
        Err(secret @ OAuthEndpointError::Secret) => {
            let remedy = format!("put an Authorization header into {HEADERS}");
            return Err(StartupProblem::new(
                ENDPOINT,
                None,
                secret.to_string(),
                remedy,
            ));
        }
        Ok(OAuthEndpoint::File(_)) | Err(OAuthEndpointError::Unknown) => None,
    };
    let whole = uri.and_then(|uri: Uri| match (uri.path(), uri.query()) {
        ("/", None) => format!("{}{PATH}", address.trim_end_matches('/'))
            .parse()
            .ok(),
        _ => Some(uri),
    });
    whole.ok_or_else(|| {
        let reason = "it is not an http:// or https:// URL";
        let remedy = "set it to a URL such as http://collector:4318/v1/metrics";
        StartupProblem::new(ENDPOINT, Some(address), reason, remedy)
    })
}

fn headers(text: &str) -> Result<Vec<(String, String)>, StartupProblem> {
    let header = |item: &str| {
        let (name, value) = item.split_once('=')?;
        let (name, value) = (name.trim(), value.trim());
        let is_valid = HeaderName::try_from(name).is_ok() && HeaderValue::try_from(value).is_ok();
        is_valid.then(|| (name.to_owned(), value.to_owned()))
    };
    let all: Option<Vec<_>> = items(text).map(header).collect();
    all.ok_or_else(|| {
        let remedy = "write them as name=value,name=value";
        StartupProblem::new(
            HEADERS,
            None,
            "one of them is not a valid HTTP header",
            remedy,
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(
        address: &str,
        headers: &str,
    ) -> Result<(Option<OtlpExportConfig>, usize), StartupProblem> {
        let mut properties = Properties::default();
        properties.set(ENDPOINT, address);
        properties.set(HEADERS, headers);
        let mut warnings = Vec::new();
        let export = OtlpExportConfig::read(&properties, &mut warnings)?;
        Ok((export, warnings.len()))
    }

    #[test]
    fn an_endpoint_without_a_path_gets_the_usual_one() {
        for (given, used) in [
            ("http://collector:4318", "http://collector:4318/v1/metrics"),
            ("https://collector/", "https://collector/v1/metrics"),
            ("http://localhost/otlp/m", "http://localhost/otlp/m"),
        ] {
            let (export, warning_count) = read(given, "").expect("valid");
            let export = export.expect("it is on");
            assert_eq!((&*export.endpoint.to_string(), warning_count), (used, 0));
            assert_eq!(export.interval, Duration::from_mins(1));
        }
        assert_eq!(read("", "").expect("valid"), (None, 0));
    }

    #[test]
    fn headers_without_tls_are_warned_about() {
        let (export, warning_count) =
            read("http://far", "Authorization=Basic YTpi==").expect("valid");
        let header = ("Authorization".to_owned(), "Basic YTpi==".to_owned());
        assert_eq!(
            (export.expect("on").headers, warning_count),
            (vec![header], 1)
        );
        assert_eq!(read("https://far", "a=b").expect("valid").1, 0);
    }

    #[test]
    fn mistakes_are_refused_without_showing_a_password() {
        for (address, headers) in [
            ("collector:4317", ""),
            ("file:/metrics", ""),
            ("https://me:hunter2@far", ""),
            ("https://far", "Authorization: hunter2"),
            ("https://far", "a b=hunter2"),
        ] {
            let problem = read(address, headers).expect_err("invalid");
            assert!(!problem.to_string().contains("hunter2"), "{problem}");
        }
    }
}
