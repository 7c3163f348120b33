//! The effective settings that decide whom a broker admits, in a form that can be compared between brokers.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::key::ConfigKeyScope;
use crate::listing::disclosed;
use crate::properties::Properties;
use crate::server::{ListenerConfig, ServerConfig};
use crate::value::{ConfigType, items};
use crate::{is_same_value, listener_prefix, sasl, table, tls};

const LISTENERS: &str = "listeners";
const OPEN_LISTENERS: &str = "the list of reachable listeners without authentication";
const SUPER_USERS: &str = "super.users";

/// Values by key, without defaults. `None` is a value that is set but cannot be compared, such as a secret or a path.
type ComparableValues = BTreeMap<String, Option<String>>;

/// The security settings of one broker. It contains no secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecuritySummary {
    general: ComparableValues,
    listeners: BTreeMap<String, ComparableValues>,
}

/// A setting in which a broker differs from another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecurityDifference {
    listener: Option<String>,
    key: String,
    found: String,
    expected: String,
}

impl SecurityDifference {
    /// Whether one broker has a listener that the other lacks, which may be intended.
    #[must_use]
    pub fn is_in_listener_names(&self) -> bool {
        self.key == LISTENERS
    }
}

impl fmt::Display for SecurityDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.key)?;
        if let Some(listener) = &self.listener {
            write!(f, " of listener {listener}")?;
        }
        write!(f, " is {} instead of {}", self.found, self.expected)
    }
}

impl SecuritySummary {
    /// `properties` are those of `config`, with the dynamic configs applied.
    pub(crate) fn new(config: &ServerConfig, properties: &Properties) -> Self {
        let mut keys = vec![
            "delegation.token.secret.key",
            "http.allow.plaintext",
            "http.metrics.public",
            "http.read.only",
        ];
        let mut general = ComparableValues::new();
        if config.access.is_some() {
            keys.extend(crate::server::KEYS_OF_ACCESS);
            general.insert("authorizer.class.name".to_owned(), None);
        }
        let values = keys.into_iter().filter_map(|key| {
            let value = comparable(properties, key, key)?;
            Some((key.to_owned(), value))
        });
        general.extend(values);
        let listeners = &config.listeners;
        let names = listeners.broker.iter().map(|listener| &*listener.name);
        general.insert(LISTENERS.to_owned(), Some(sorted(names, ",")));
        // On a broker that uses only loopback, such a listener is as reachable as the others.
        let is_local = listeners.broker.iter().all(|it| it.bind.is_loopback());
        let open = listeners.broker.iter().filter(|listener| {
            (is_local || !listener.bind.is_loopback()) && !authenticates(properties, listener)
        });
        let open = sorted(open.map(|listener| &*listener.name), ",");
        general.insert(OPEN_LISTENERS.to_owned(), Some(open));
        let all = listeners.broker.iter().chain(&listeners.controller);
        let all = all.chain(config.http.all());
        let all = all.map(|listener| (listener.name.clone(), of_listener(properties, listener)));
        Self {
            general,
            listeners: all.collect(),
        }
    }

    /// How these settings differ from `expected`. A listener's settings are compared if both brokers have it.
    #[must_use]
    pub fn differences(&self, expected: &Self) -> Vec<SecurityDifference> {
        let mut all = compare(None, &self.general, &expected.general);
        for (name, found) in &self.listeners {
            if let Some(expected) = expected.listeners.get(name) {
                all.extend(compare(Some(name), found, expected));
            }
        }
        all
    }
}

fn compare(
    listener: Option<&str>,
    found: &ComparableValues,
    expected: &ComparableValues,
) -> Vec<SecurityDifference> {
    let shown = |value: Option<&Option<String>>| match value {
        None => "the default".to_owned(),
        Some(None) => "set".to_owned(),
        Some(Some(text)) => format!("\"{text}\""),
    };
    let keys: BTreeSet<&String> = found.keys().chain(expected.keys()).collect();
    let differences = keys.into_iter().filter_map(|key| {
        let (found, expected) = (found.get(key), expected.get(key));
        let is_same = found
            .zip(expected)
            .is_some_and(|(one, other)| one.is_none() || other.is_none() || one == other);
        (!is_same).then(|| SecurityDifference {
            listener: listener.map(str::to_owned),
            key: key.clone(),
            found: shown(found),
            expected: shown(expected),
        })
    });
    differences.collect()
}

/// Whether every client must log in or present a certificate. An undisclosed `ssl.client.auth` counts as `required`.
fn authenticates(properties: &Properties, listener: &ListenerConfig) -> bool {
    let client_auth = of_listener(properties, listener).remove("ssl.client.auth");
    listener.protocol.has_sasl()
        || client_auth.is_some_and(|value| value.is_none_or(|text| text == "required"))
}

fn of_listener(properties: &Properties, listener: &ListenerConfig) -> ComparableValues {
    let protocol = listener.protocol;
    let applies = |key: &str| {
        // A keystore is the node's own, and the format of a truststore admits nobody.
        let is_compared = !key.starts_with("ssl.key")
            && !["ssl.truststore.password", "ssl.truststore.type"].contains(&key);
        (protocol.has_tls() && tls::KEYS.contains(&key) && is_compared)
            || (protocol.has_sasl() && sasl::is_own(sasl::without_mechanism(key)))
    };
    // The full name under which each key is set.
    let mut names: BTreeMap<&str, &str> = BTreeMap::new();
    for (name, _) in properties.iter() {
        match listener_prefix::split(name) {
            Some((own, key)) if own.eq_ignore_ascii_case(&listener.name) => {
                names.insert(key, name);
            }
            Some(_) => {}
            None => {
                names.entry(name).or_insert(name);
            }
        }
    }
    let mut values = ComparableValues::new();
    values.insert("the protocol".to_owned(), Some(protocol.to_string()));
    let is_loopback = listener.bind.is_loopback();
    let reach = if is_loopback { "loopback" } else { "network" };
    values.insert("the interface".to_owned(), Some(reach.to_owned()));
    for (key, name) in names.into_iter().filter(|(key, _)| applies(key)) {
        let Some(value) = comparable(properties, name, sasl::without_mechanism(key)) else {
            continue;
        };
        // A listener that lacks its own truststore falls back to the general one, which trusts other CAs.
        let is_own_store = key.starts_with("ssl.truststore.") && key != name;
        let key = if is_own_store {
            name.to_lowercase()
        } else {
            key.to_owned()
        };
        values.insert(key, value);
    }
    values
}

/// The entry for `name`, which sets `key`. `None` if it is unset or has its default.
fn comparable(properties: &Properties, name: &str, key: &str) -> Option<Option<String>> {
    let text = properties.get(name)?.trim();
    let known = table::key(ConfigKeyScope::Broker, key)?;
    let default = known.default_text().unwrap_or_default();
    if text.eq_ignore_ascii_case(default)
        || is_same_value(ConfigKeyScope::Broker, key, text, default)
    {
        return None;
    }
    if key.ends_with(".location") || disclosed(properties, name) != properties.get(name) {
        return Some(None);
    }
    Some(Some(match known.kind() {
        _ if key == SUPER_USERS => sorted(text.split(';').map(str::trim), ";"),
        // The first rule that matches counts, so their order matters.
        ConfigType::List if !key.ends_with(".rules") => sorted(items(text), ","),
        ConfigType::Boolean => text.to_lowercase(),
        _ if key == "ssl.client.auth" => text.to_lowercase(),
        _ => text.to_owned(),
    }))
}

fn sorted<'t>(items: impl Iterator<Item = &'t str>, separator: &str) -> String {
    let items: BTreeSet<&str> = items.filter(|item| !item.is_empty()).collect();
    Vec::from_iter(items).join(separator)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::StartupContext;

    const COMMON: &str = "listeners=SASL_SSL://localhost:1\nsasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512\n\
        authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=User:a;User:b\n\
        ssl.truststore.location=/one\nlistener.name.sasl_ssl.ssl.client.auth=required\n";

    fn summary(lines: &str) -> SecuritySummary {
        let context = StartupContext {
            host_name: "here".to_owned(),
            has_file: true,
        };
        let properties = Properties::parse(&format!("{COMMON}{lines}")).unwrap();
        let config = ServerConfig::new(properties, &context).unwrap();
        SecuritySummary::new(&config, &config.properties)
    }

    fn differences(lines: &str) -> String {
        let found = summary(lines).differences(&summary(""));
        found.iter().map(|one| format!("{one}\n")).collect()
    }

    #[test]
    fn an_extra_listener_is_harmless_only_if_it_is_local_or_authenticates() {
        for (host, extra, is_harmless) in [
            ("here", "PLAINTEXT://localhost:2", true),
            ("here", "SSL://:2\nssl.client.auth=required", true),
            ("here", "SSL://:2\nssl.client.auth=requested", false),
            ("here", "PLAINTEXT://:2", false),
            ("localhost", "PLAINTEXT://localhost:2", false),
        ] {
            let usual =
                format!("inter.broker.listener.name=SASL_SSL\nlisteners=SASL_SSL://{host}:1");
            let (other, usual) = (summary(&format!("{usual},{extra}")), summary(&usual));
            for found in [other.differences(&usual), usual.differences(&other)] {
                let is_in_names = found.iter().all(SecurityDifference::is_in_listener_names);
                assert_eq!(is_in_names, is_harmless, "{extra}: {found:?}");
            }
        }
    }

    #[test]
    fn settings_with_the_same_effect_do_not_differ() {
        for lines in [
            "super.users=User:b; User:a;",
            "sasl.enabled.mechanisms=SCRAM-SHA-512, SCRAM-SHA-256",
            "ssl.truststore.location=/other\nssl.keystore.location=/own",
            "ssl.client.auth=none\nallow.everyone.if.no.acl.found=FALSE",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ] {
            assert_eq!(differences(lines), "", "{lines}");
        }
    }

    #[test]
    fn each_setting_that_admits_other_clients_differs() {
        for (lines, expected) in [
            (
                "listener.name.sasl_ssl.ssl.client.auth=none",
                "ssl.client.auth of listener SASL_SSL is the default instead of \"required\"",
            ),
            (
                "listeners=SASL_SSL://:1",
                "the interface of listener SASL_SSL is \"network\" instead of \"loopback\"",
            ),
            ("authorizer.class.name=", "authorizer.class.name is the"),
            ("super.users=User:a", "super.users is \"User:a\""),
            ("allow.everyone.if.no.acl.found=true", "allow.everyone"),
            ("raudal.ssl.crl.location=/crl", "raudal.ssl.crl.location"),
            ("delegation.token.secret.key=k", "secret.key is set instead"),
            (
                "listener.name.sasl_ssl.ssl.truststore.location=/one",
                "listener.name.sasl_ssl.ssl.truststore.location",
            ),
            (
                "listener.security.protocol.map=SASL_SSL:SASL_PLAINTEXT",
                "the protocol of listener SASL_SSL is \"SASL_PLAINTEXT\"",
            ),
            (
                "listeners=SASL_SSL://localhost:1,PLAINTEXT://localhost:2",
                "listeners is \"PLAINTEXT,SASL_SSL\"",
            ),
        ] {
            let found = differences(lines);
            assert!(found.contains(expected), "{lines}: {found}");
        }
    }
}
