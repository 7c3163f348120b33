//! Chooses the proxy for a URL from `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY`.

use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, LazyLock, Once};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::uri::Authority;
use http::{HeaderValue, Uri};
use percent_encoding::percent_decode_str;
use security::acl::Host;
use tracing::{info, warn};

/// Loopback, link-local addresses and the clouds' metadata servers, in the format of `NO_PROXY`. A proxy would reach its own
/// machine's, and would see the credentials that they issue.
const NEVER_PROXIED: &str = "localhost, 127.0.0.0/8, ::1, 0.0.0.0, ::, 169.254.0.0/16, fe80::/10, \
    metadata.google.internal, fd20:ce::254, fd00:ec2::/32";

/// The proxies for `http` and `https` URLs, and the hosts that are reached without one.
#[derive(Debug)]
pub struct ProxySettings {
    http: Option<ProxyVariable>,
    https: Option<ProxyVariable>,
    no_proxy: String,
}

/// A variable that names a proxy. It is displayed as the route that a request takes.
#[derive(Debug)]
pub(super) struct ProxyVariable {
    name: String,
    /// `None` if the value is unusable. Requests then fail, because a direct connection would bypass the proxy.
    pub(super) server: Option<ProxyServer>,
    logged: Once,
}

#[derive(Debug)]
pub(super) struct ProxyServer {
    /// Has no credentials.
    pub(super) uri: Uri,
    pub(super) authorization: Option<HeaderValue>,
}

impl ProxySettings {
    /// The settings of this process. They are read once, so each proxy is logged once.
    #[must_use]
    pub fn from_environment() -> Arc<Self> {
        static SETTINGS: LazyLock<Arc<ProxySettings>> =
            LazyLock::new(|| Arc::new(ProxySettings::read(|name| std::env::var(name).ok())));
        Arc::clone(&SETTINGS)
    }

    /// Reads the variables with `get`. As in curl, a name in lower case takes precedence, and an empty value is not set.
    pub fn read(get: impl Fn(&str) -> Option<String>) -> Self {
        let find = |name: &str| {
            let mut names = [name.to_lowercase(), name.to_owned()].into_iter();
            names.find_map(|name| {
                let value = get(&name).filter(|value| !value.trim().is_empty())?;
                Some((name, value))
            })
        };
        let variable = |name| {
            let (name, value) = find(name).or_else(|| find("ALL_PROXY"))?;
            Some(ProxyVariable {
                name,
                server: ProxyServer::parse(value.trim()),
                logged: Once::new(),
            })
        };
        let no_proxy = find("NO_PROXY").unwrap_or_default().1;
        Self {
            http: variable("HTTP_PROXY"),
            https: variable("HTTPS_PROXY"),
            no_proxy: format!("{NEVER_PROXIED},{no_proxy}").to_lowercase(),
        }
    }

    /// The variable that applies to a URL. Logs its first use.
    pub(super) fn variable_for(&self, uri: &Uri) -> Option<&ProxyVariable> {
        let (variable, default_port) = match uri.scheme_str()? {
            "http" => (self.http.as_ref()?, 80),
            _ => (self.https.as_ref()?, 443),
        };
        let host = uri.host()?.trim_matches(['[', ']', '.']).to_lowercase();
        let port = format!(":{}", uri.port_u16().unwrap_or(default_port));
        let mut entries = self.no_proxy.split([',', ' ']);
        if entries.any(|entry| excludes(entry, &host) || excludes_port(entry, &host, &port)) {
            return None;
        }
        variable.logged.call_once(|| match &variable.server {
            Some(server) => {
                info!(variable = variable.name, proxy = %server.uri, host, "using an HTTP proxy");
            }
            None => warn!(host, "cannot connect {variable}"),
        });
        Some(variable)
    }
}

/// Whether an entry of `NO_PROXY` covers a host: `*`, a domain with its subdomains, an address or a CIDR range.
fn excludes(entry: &str, host: &str) -> bool {
    if let Ok(address) = host.parse::<IpAddr>() {
        return Host::new(entry.trim_matches(['[', ']'])).has(address);
    }
    let domain = entry.trim_start_matches('*').trim_matches('.');
    let subdomain = host.strip_suffix(domain);
    entry == "*" || subdomain.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

fn excludes_port(entry: &str, host: &str, port: &str) -> bool {
    let entry = entry.strip_suffix(port);
    entry.is_some_and(|entry| excludes(entry, host))
}

impl ProxyServer {
    /// Parses `[http://][user[:password]@]host[:port][/]`.
    fn parse(value: &str) -> Option<Self> {
        let (scheme, rest) = value.split_once("://").unwrap_or(("http", value));
        let (login, address) = rest.rsplit_once('@').unwrap_or(("", rest));
        let address: Authority = address.trim_end_matches('/').parse().ok()?;
        // `Authority` accepts any text as a port, such as the password of a value without its host.
        let has_valid_port = address.port().is_some() || address.as_str() == address.host();
        if !scheme.eq_ignore_ascii_case("http") || address.host().is_empty() || !has_valid_port {
            return None;
        }
        let mut authorization = None;
        if !login.is_empty() {
            let separator = if login.contains(':') { "" } else { ":" };
            let login: Vec<u8> = percent_decode_str(login).chain(separator.bytes()).collect();
            let value = HeaderValue::try_from(format!("Basic {}", STANDARD.encode(login))).ok()?;
            authorization.insert(value).set_sensitive(true);
        }
        let uri = format!("http://{address}").parse().ok()?;
        Some(Self { uri, authorization })
    }
}

impl fmt::Display for ProxyVariable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        match &self.server {
            Some(server) => write!(f, "through the proxy {} from {name}", server.uri),
            None => write!(
                f,
                "through the proxy from {name}: set it to a URL such as http://proxy:3128, or add \
                 the host to NO_PROXY; SOCKS and https:// proxies are not supported"
            ),
        }
    }
}
