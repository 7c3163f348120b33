//! The HTTP settings of a node: the `http.*` keys, and the listeners of the schema registry and the
//! REST proxy.

use std::collections::BTreeMap;

use types::HostPort;

use super::listeners::{ListenerConfig, ListenerProtocol, NodeListeners};
use super::oidc::OidcConfig;
use crate::problem::{StartupProblem, StartupWarning};
use crate::reader::BrokerConfigReader;
use crate::sasl::SaslServerConfig;
use crate::tls::HTTP_KEYS;

const LISTENERS: &str = HTTP_KEYS[0];
const REGISTRY: &str = HTTP_KEYS[1];
const REST_PROXY: &str = HTTP_KEYS[2];

/// The HTTP listeners for metrics, health and the console, the schema registry and the REST proxy.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is about a config key")]
pub struct HttpConfig {
    /// `http.listeners`, named `HTTP`, or `HTTPS` with the protocol SSL. Empty if disabled.
    pub listeners: Vec<ListenerConfig>,
    /// `schema.registry.listeners`. Empty on a node that is no broker, so that all nodes can have the same keys.
    pub registry: Vec<ListenerConfig>,
    /// `rest.proxy.listeners`. Empty on a node that is not a broker.
    pub rest_proxy: Vec<ListenerConfig>,
    /// Whether `http.listeners` is set. If not, the node does without a listener whose port is in use.
    pub is_set: bool,
    /// `http.allow.plaintext`.
    pub allows_plaintext: bool,
    /// `http.allowed.hosts`, in lower case.
    pub allowed_hosts: Vec<String>,
    /// `http.metrics.public`.
    pub are_metrics_public: bool,
    /// `http.read.only`.
    pub is_read_only: bool,
    /// The `http.oidc.*` keys, if single sign-on is enabled.
    pub oidc: Option<OidcConfig>,
}

impl HttpConfig {
    /// The port if `http.listeners` is not set.
    pub const DEFAULT_PORT: u16 = 9644;

    /// The listeners of all three keys.
    pub fn all(&self) -> impl Iterator<Item = &ListenerConfig> {
        self.listeners
            .iter()
            .chain(&self.registry)
            .chain(&self.rest_proxy)
    }

    pub(super) fn read(
        reader: &BrokerConfigReader<'_>,
        others: &NodeListeners,
        logins: &BTreeMap<String, SaslServerConfig>,
        warnings: &mut Vec<StartupWarning>,
    ) -> Result<Self, StartupProblem> {
        let kafka = others.broker.iter().chain(&others.controller);
        let allows_plaintext: bool = reader.read("http.allow.plaintext");
        let needs_https = kafka.clone().any(|listener| {
            listener.protocol.has_sasl() || (listener.protocol.has_tls() && !allows_plaintext)
        });
        let mut taken: Vec<_> = kafka
            .map(|it| (it.bind.port, format!("listener {}", it.name)))
            .collect();
        let mut read = |key| {
            let listeners = listeners(reader, key, &taken)?;
            taken.extend(listeners.iter().map(|it| (it.bind.port, key.to_owned())));
            warnings.extend(
                listeners
                    .iter()
                    .filter_map(|it| warning(key, it, needs_https)),
            );
            Ok(listeners)
        };
        let (registry, rest_proxy) = match others.broker.is_empty() {
            true => (Vec::new(), Vec::new()),
            false => (read(REGISTRY)?, read(REST_PROXY)?),
        };
        let listeners = read(LISTENERS)?;
        let allowed_hosts: Vec<String> = reader.read("http.allowed.hosts");
        Ok(Self {
            listeners,
            registry,
            rest_proxy,
            is_set: reader.text(LISTENERS).is_some(),
            allows_plaintext,
            allowed_hosts: allowed_hosts.iter().map(|it| it.to_lowercase()).collect(),
            are_metrics_public: reader.read("http.metrics.public"),
            is_read_only: reader.read("http.read.only"),
            oidc: OidcConfig::read(reader, others, logins)?,
        })
    }
}

/// `taken` are the ports of other keys, each with its owner.
fn listeners(
    reader: &BrokerConfigReader<'_>,
    key: &'static str,
    taken: &[(u16, String)],
) -> Result<Vec<ListenerConfig>, StartupProblem> {
    let text = reader.text(key);
    let items: Vec<String> = match text {
        Some(_) => reader.read(key),
        None if key == LISTENERS => vec![format!("HTTP://127.0.0.1:{}", HttpConfig::DEFAULT_PORT)],
        None => Vec::new(),
    };
    let mut listeners = Vec::new();
    for item in items.iter().filter(|item| !item.is_empty()) {
        let listener = parse(item).ok_or_else(|| {
            let reason = format!("{item} is not a valid HTTP listener");
            let remedy = "write HTTP://host:port or HTTPS://host:port; an empty host binds to all \
                 interfaces";
            StartupProblem::new(key, text, reason, remedy)
        })?;
        match taken
            .iter()
            .find(|(port, _)| *port != 0 && *port == listener.bind.port)
        {
            // A file that is older than this listener keeps its port.
            Some(_) if text.is_none() => {}
            Some((port, owner)) => {
                let reason = format!("port {port} is already used by {owner}");
                return Err(StartupProblem::new(
                    key,
                    text,
                    reason,
                    "choose another port",
                ));
            }
            None => listeners.push(listener),
        }
    }
    Ok(listeners)
}

fn parse(item: &str) -> Option<ListenerConfig> {
    let (scheme, address) = item.split_once("://")?;
    let name = scheme.to_ascii_uppercase();
    let protocol = match name.as_str() {
        "HTTP" => ListenerProtocol::Plaintext,
        "HTTPS" => ListenerProtocol::Ssl,
        _ => return None,
    };
    // Addresses that are copied from a browser end with a slash.
    let bind = HostPort::parse(address.trim_end_matches('/'))?;
    Some(ListenerConfig {
        name,
        protocol,
        bind,
    })
}

fn warning(
    key: &'static str,
    listener: &ListenerConfig,
    needs_https: bool,
) -> Option<StartupWarning> {
    if listener.protocol.has_tls() || listener.bind.is_loopback() {
        return None;
    }
    let consequence = match needs_https {
        true if key != LISTENERS => {
            "passwords are not accepted over such connections, so all remote requests are \
             rejected; use HTTPS"
        }
        false if key != LISTENERS => "any client has the same access there as with kcli",
        true => {
            "passwords are not accepted over such connections, so remote clients get only \
             /healthz/live, /healthz/ready and public metrics; use HTTPS"
        }
        false => "any client has the same access in the console as with kcli",
    };
    let message = format!(
        "HTTP on {} is not encrypted, and reachable from other machines; {consequence}",
        listener.bind
    );
    Some(StartupWarning::new(key, message))
}

#[cfg(test)]
mod tests {
    use crate::Properties;
    use crate::server::{ServerConfig, StartupContext, StartupProblems};

    fn config(lines: &str) -> Result<ServerConfig, StartupProblems> {
        let context = StartupContext {
            host_name: "here".to_owned(),
            has_file: false,
        };
        ServerConfig::new(
            Properties::parse(lines).expect("a properties file"),
            &context,
        )
    }

    fn listeners(lines: &str) -> Vec<String> {
        let listeners = config(lines).expect("valid").http.listeners.into_iter();
        listeners
            .map(|it| format!("{} {}", it.protocol, it.bind))
            .collect()
    }

    #[test]
    fn without_the_key_only_this_machine_is_answered_and_an_empty_one_turns_it_off() {
        assert_eq!(listeners(""), ["PLAINTEXT 127.0.0.1:9644"]);
        assert!(listeners("http.listeners=").is_empty());
        assert!(listeners("listeners=PLAINTEXT://localhost:9644").is_empty());
    }

    #[test]
    fn addresses_are_taken_as_people_write_them() {
        let written = "http.listeners= http://localhost:8080/ , HTTPS://:8443";
        assert_eq!(
            listeners(written),
            ["PLAINTEXT localhost:8080", "SSL :8443"]
        );
    }

    #[test]
    fn what_cannot_be_bound_is_refused_with_the_remedy() {
        for (value, words) in [
            (":9644", "write HTTP://host:port"),
            ("PLAINTEXT://:9644", "write HTTP://host:port"),
            ("HTTP://:9092", "listener PLAINTEXT"),
        ] {
            let problems = config(&format!("http.listeners={value}")).expect_err(value);
            assert!(problems.to_string().contains(words), "{problems}");
        }
    }

    #[test]
    fn the_services_are_off_until_their_keys_are_set_and_share_no_port() {
        assert_eq!(config("").expect("valid").http.all().count(), 1);
        let both = "schema.registry.listeners=http://localhost:8081\nrest.proxy.listeners=HTTP://localhost:808";
        let http = config(&format!("{both}2")).expect("valid").http;
        assert_eq!(
            (http.registry[0].bind.port, http.rest_proxy[0].bind.port),
            (8081, 8082)
        );
        let clash = config(&format!("{both}1"))
            .expect_err("one port")
            .to_string();
        assert!(
            clash.contains("already used by schema.registry.listeners"),
            "{clash}"
        );
    }

    #[test]
    fn the_keys_of_tls_count_for_https() {
        let config = config("http.listeners=HTTPS://:1\nlistener.name.https.ssl.client.auth=none");
        let config = config.expect("valid");
        assert_eq!(
            config.why_ignored("listener.name.https.ssl.client.auth"),
            None
        );
        assert!(config.warnings.is_empty());
    }
}
