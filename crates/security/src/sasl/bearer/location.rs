//! The URLs of JWKS and token endpoints.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;

use http::Uri;
use percent_encoding::percent_decode_str;

/// Google Cloud's metadata server, whose traffic does not leave the VM's host.
const METADATA_HOSTS: [&str; 3] = [
    "metadata.google.internal",
    "169.254.169.254",
    "[fd20:ce::254]",
];

/// An address in the configuration: a file, or a resource on a web server.
#[derive(Clone, PartialEq, Eq)]
pub enum OAuthEndpoint {
    /// `file:/etc/raudal/keys.json`.
    File(PathBuf),
    /// `https://id.example.com/keys`, or the same with `http`.
    Web(Uri),
}

/// Why an endpoint's URL cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OAuthEndpointError {
    /// The URL is malformed or has an unsupported scheme.
    #[error("it is neither an https:// URL nor a file URL such as file:/etc/keys.json")]
    Unknown,
    /// The URL uses plain HTTP to another host, so the traffic could be read or modified.
    #[error(
        "without TLS, the response can be read and modified in transit; http:// is allowed only \
         for this machine, and for a service account's identity at metadata.google.internal"
    )]
    Open,
    /// The URL contains credentials, which would appear in logs.
    #[error("the URL must not contain a user name or a password")]
    Secret,
}

impl OAuthEndpoint {
    /// The JVM option that lists the OAuth URLs which Kafka may call. Raudal needs it only for those without TLS.
    pub const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";

    /// Reads an address that is not [exposed](Self::is_exposed).
    ///
    /// # Errors
    /// See [`OAuthEndpointError`].
    pub fn parse(text: &str) -> Result<Self, OAuthEndpointError> {
        let endpoint = Self::parse_any(text)?;
        if endpoint.is_exposed() {
            return Err(OAuthEndpointError::Open);
        }
        Ok(endpoint)
    }

    /// Reads any address. The caller must call [`Self::check_allowed`].
    ///
    /// # Errors
    /// See [`OAuthEndpointError`].
    pub fn parse_any(text: &str) -> Result<Self, OAuthEndpointError> {
        let text = text.trim();
        let (scheme, rest) = text.split_once(':').ok_or(OAuthEndpointError::Unknown)?;
        if scheme.eq_ignore_ascii_case("file") {
            return file(rest)
                .map(Self::File)
                .ok_or(OAuthEndpointError::Unknown);
        }
        let uri: Uri = text.parse().map_err(|_error| OAuthEndpointError::Unknown)?;
        let (Some(scheme), Some(authority)) = (uri.scheme_str(), uri.authority()) else {
            return Err(OAuthEndpointError::Unknown);
        };
        if authority.as_str().contains('@') {
            return Err(OAuthEndpointError::Secret);
        }
        match scheme {
            "https" | "http" => Ok(Self::Web(uri)),
            _ => Err(OAuthEndpointError::Unknown),
        }
    }

    /// Whether its requests cross a network without TLS.
    #[must_use]
    pub fn is_exposed(&self) -> bool {
        let Self::Web(uri) = self else {
            return false;
        };
        let is_local = uri.authority().is_some_and(|authority| {
            is_this_machine(authority.host())
                || (METADATA_HOSTS.contains(&authority.as_str()) && is_identity_path(uri))
        });
        uri.scheme_str() == Some("http") && !is_local
    }

    /// Checks an exposed address against the value of [`Self::ALLOWED_URLS`].
    ///
    /// # Errors
    /// It is not in that list.
    pub fn check_allowed(&self, allowed_urls: &str) -> Result<(), String> {
        let is_this = |url| Self::parse_any(url).is_ok_and(|allowed| allowed == *self);
        if !self.is_exposed() || allowed_urls.split(',').any(is_this) {
            return Ok(());
        }
        Err(format!(
            "without TLS, the traffic can be read and modified in transit, so an http:// URL of \
             another machine must be listed in KAFKA_OPTS=-D{}=URL",
            Self::ALLOWED_URLS
        ))
    }

    /// Whether it is where a Google Cloud VM gets the ID tokens of its service account.
    #[must_use]
    pub fn is_service_account(&self) -> bool {
        matches!(self, Self::Web(uri) if is_identity_path(uri))
    }
}

fn is_identity_path(uri: &Uri) -> bool {
    let account = uri
        .path()
        .strip_prefix("/computeMetadata/v1/instance/service-accounts/");
    account.is_some_and(|account| account.ends_with("/identity"))
}

impl fmt::Debug for OAuthEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// Prints no query, which may have a key.
impl fmt::Display for OAuthEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "{}", path.display()),
            Self::Web(uri) => {
                let host = uri.authority().map_or("", |it| it.as_str());
                write!(
                    f,
                    "{}://{host}{}",
                    uri.scheme_str().unwrap_or_default(),
                    uri.path()
                )
            }
        }
    }
}

/// The path after `file:`, as `/etc/a`, `///etc/a` or `//localhost/etc/a`.
fn file(rest: &str) -> Option<PathBuf> {
    let path = match rest.strip_prefix("//") {
        Some(rest) => rest.strip_prefix("localhost").unwrap_or(rest),
        None => rest,
    };
    let has_host = rest.starts_with("//") && !path.starts_with('/');
    let path = percent_decode_str(path).decode_utf8().ok()?;
    (!has_host && !path.is_empty()).then(|| PathBuf::from(&*path))
}

fn is_this_machine(host: &str) -> bool {
    let address = host.trim_start_matches('[').trim_end_matches(']');
    let address: Result<IpAddr, _> = address.parse();
    host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|it| it.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_named_as_java_names_them() {
        for (text, path) in [
            ("file:/etc/a.json", "/etc/a.json"),
            (" FILE:///etc/a%20b.json ", "/etc/a b.json"),
            ("file://localhost/etc/a.json", "/etc/a.json"),
            ("file:keys/a.json", "keys/a.json"),
        ] {
            assert_eq!(
                OAuthEndpoint::parse(text),
                Ok(OAuthEndpoint::File(path.into())),
                "{text}"
            );
        }
    }

    #[test]
    fn the_metadata_server_needs_no_tls_for_a_service_accounts_identity() {
        for (host, resource, is_accepted) in [
            ("metadata.google.internal", "identity?audience=kafka", true),
            ("metadata.google.internal", "token", false),
            ("metadata.google.internal.example.com", "identity", false),
        ] {
            let url = format!(
                "http://{host}/computeMetadata/v1/instance/service-accounts/default/{resource}"
            );
            assert_eq!(OAuthEndpoint::parse(&url).is_ok(), is_accepted, "{url}");
        }
    }

    #[test]
    fn only_this_machine_may_do_without_tls() {
        for text in [
            "https://id.example.com/keys?tenant=1",
            "http://localhost:8080/keys",
            "http://127.0.0.1/keys",
            "http://[::1]:80/keys",
        ] {
            assert!(
                matches!(OAuthEndpoint::parse(text), Ok(OAuthEndpoint::Web(_))),
                "{text}"
            );
        }
        for (text, expected) in [
            ("http://id.example.com/keys", OAuthEndpointError::Open),
            (
                "http://localhost.example.com/keys",
                OAuthEndpointError::Open,
            ),
            (
                "https://ana:secret@id.example.com/keys",
                OAuthEndpointError::Secret,
            ),
            ("ftp://id.example.com/keys", OAuthEndpointError::Unknown),
            ("/etc/keys.json", OAuthEndpointError::Unknown),
            ("file:", OAuthEndpointError::Unknown),
            ("file://server/keys.json", OAuthEndpointError::Unknown),
            ("https://", OAuthEndpointError::Unknown),
            ("", OAuthEndpointError::Unknown),
        ] {
            assert_eq!(OAuthEndpoint::parse(text), Err(expected), "{text}");
        }
        let location = OAuthEndpoint::parse("https://id.example.com:8443/keys?code=secret");
        let shown = location.expect("an address").to_string();
        assert_eq!(shown, "https://id.example.com:8443/keys");
    }
}
