//! Every key that a broker was started with, without secrets. `DescribeConfigs` cannot replace this: as in Kafka, it omits
//! the hidden keys and those of single listeners.

use serde::{Deserialize, Serialize};

use crate::key::ConfigKeyScope;
use crate::properties::Properties;
use crate::security_keys::{dynamic_listener_of, unprefixed};
use crate::security_summary::SecuritySummary;
use crate::server::ServerConfig;
use crate::{dynamic_security, table};

/// The subject of the broker query that tests the listed settings: whether the broker can connect to a given peer.
pub const PEER_PROBE_SUBJECT: &str = "peer probes";

/// The configuration of one broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerConfigListing {
    /// The keys from the file, the environment, overrides and a JAAS file, sorted by name. A dynamic keystore, truststore or
    /// list of PLAIN users takes the place of the file's.
    pub keys: Vec<ListedConfig>,
    /// The names of the other dynamic configs of this broker alone.
    pub other_dynamic_keys: Vec<String>,
    /// The settings that all brokers should share.
    pub security: SecuritySummary,
}

/// One key of a [`BrokerConfigListing`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ListedConfig {
    /// The full name.
    pub name: String,
    /// The value, with the placeholders of config providers unresolved. `None` if it may be a secret.
    pub value: Option<String>,
    /// The environment variable or JAAS file that sets the key, or [`ListedConfig::DYNAMIC`].
    pub origin: Option<String>,
}

impl ListedConfig {
    /// The origin of a key that was set at run time.
    pub const DYNAMIC: &str = "a dynamic config";

    /// The name without the prefixes of a listener and a mechanism.
    #[must_use]
    pub fn unprefixed_name(&self) -> &str {
        unprefixed(&self.name)
    }
}

impl BrokerConfigListing {
    /// The subject of the broker query.
    pub const SUBJECT: &str = "config listings";

    /// Lists the configuration of a broker that has these dynamic configs of its own.
    #[must_use]
    pub fn new(config: &ServerConfig, dynamic: &[(&str, &str)]) -> Self {
        let properties = dynamic_security::overlay(&config.properties, dynamic.iter().copied());
        let (applied, others): (Vec<&str>, Vec<&str>) = dynamic
            .iter()
            .map(|(name, _)| *name)
            .partition(|name| dynamic_listener_of(name).is_some());
        let names = properties.iter().map(|(name, _)| name);
        let keys = names.filter(|name| looks_like_key(name)).map(|name| {
            let dynamic = applied.contains(&name).then_some(ListedConfig::DYNAMIC);
            ListedConfig {
                name: name.to_owned(),
                value: disclosed(&properties, name).map(str::to_owned),
                origin: dynamic.or(properties.variable(name)).map(str::to_owned),
            }
        });
        Self {
            keys: keys.collect(),
            other_dynamic_keys: others.into_iter().map(str::to_owned).collect(),
            security: SecuritySummary::new(config, &properties),
        }
    }

    /// The key with this full name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&ListedConfig> {
        self.keys.iter().find(|key| key.name == name)
    }

    /// The value of a key, if it is set and disclosed.
    #[must_use]
    pub fn value(&self, name: &str) -> Option<&str> {
        self.get(name)?.value.as_deref()
    }
}

/// The rest of a secret whose line was broken is parsed as a key. It has no effect, and its name must not be shown.
fn looks_like_key(name: &str) -> bool {
    let is_word = |word: &str| word.bytes().all(|byte| byte.is_ascii_lowercase());
    table::key(ConfigKeyScope::Broker, name).is_some()
        || name.split_once('.').is_some_and(|(word, _)| is_word(word))
}

/// The value as the operator wrote it, if it cannot be a secret. The value of an unknown key can.
pub(crate) fn disclosed<'p>(properties: &'p Properties, name: &str) -> Option<&'p str> {
    let mut resolved = properties.found_elsewhere();
    let placeholder = resolved.find_map(|(key, written)| (key == name).then_some(written));
    let written = placeholder.or(properties.get(name))?;
    let is_only_placeholder = placeholder.is_some_and(|text| {
        text.starts_with("${") && text.find('}') == Some(text.trim_end().len() - 1)
    });
    let is_public = match table::key(ConfigKeyScope::Broker, unprefixed(name)) {
        Some(key) => !key.is_sensitive(),
        None => [".class", ".param.allowed.paths", ".param.allowlist.pattern"]
            .iter()
            .any(|end| name.starts_with("config.providers.") && name.ends_with(end)),
    };
    let has_credentials = written.contains("://") && written.contains('@');
    (written.is_empty() || is_only_placeholder || (is_public && !has_credentials))
        .then_some(written)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::StartupContext;

    const USERS: &str = "listener.name.sasl_ssl.plain.sasl.jaas.config";

    fn listing(change: impl Fn(&mut Properties), dynamic: &[(&str, &str)]) -> BrokerConfigListing {
        let mut properties = Properties::parse(&format!(
            "listeners=SASL_SSL://localhost:1\nsasl.enabled.mechanisms=PLAIN\nsuper.users=User:root\n\
             listener.name.sasl_ssl.ssl.client.auth=required\nssl.key.password=hunter2\n\
             {USERS}=PlainLoginModule required user_ana=hunter2;\nplugin.option=hunter2\nhunter2\n\
             sasl.oauthbearer.token.endpoint.url=https://ana:hunter2@localhost/\n"
        ))
        .unwrap();
        change(&mut properties);
        let context = StartupContext {
            host_name: "here".to_owned(),
            has_file: true,
        };
        let listing =
            BrokerConfigListing::new(&ServerConfig::new(properties, &context).unwrap(), dynamic);
        assert!(!format!("{listing:?}").contains("hunter2"), "{listing:?}");
        listing
    }

    #[test]
    fn hidden_and_prefixed_keys_are_listed_and_secrets_are_only_named() {
        let variable = "KAFKA_NUM_PARTITIONS";
        let listing = listing(|all| drop(all.set_environment([(variable, "3")])), &[]);
        assert_eq!(listing.value("super.users"), Some("User:root"));
        let client_auth = "listener.name.sasl_ssl.ssl.client.auth";
        assert_eq!(listing.value(client_auth), Some("required"));
        for secret in [USERS, "ssl.key.password", "plugin.option"] {
            assert_eq!(listing.get(secret).unwrap().value, None);
        }
        let origin = &listing.get("num.partitions").unwrap().origin;
        assert_eq!(origin.as_deref(), Some(variable));
    }

    #[test]
    fn values_of_config_providers_stay_unresolved() {
        let resolve = |all: &mut Properties| {
            for (name, written, value) in [
                ("super.users", "User:${env:A}", "User:hunter2"),
                ("ssl.key.password", "${env:B}", "hunter2"),
                ("ssl.keystore.password", "${env:C}hunter2${env:D}", "1"),
            ] {
                all.set(name, written);
                all.put_in(name, value.to_owned());
            }
        };
        let listing = listing(resolve, &[]);
        assert_eq!(listing.value("super.users"), Some("User:${env:A}"));
        assert_eq!(listing.value("ssl.key.password"), Some("${env:B}"));
        assert_eq!(listing.value("ssl.keystore.password"), None);
    }

    #[test]
    fn dynamic_security_configs_replace_those_of_the_file_and_others_are_named() {
        let store = "listener.name.sasl_ssl.ssl.truststore.location";
        let dynamic = [(USERS, "hunter2"), (store, "/ca"), ("max.connections", "5")];
        let listing = listing(|_| {}, &dynamic);
        assert_eq!(listing.value(store), Some("/ca"));
        let origin = &listing.get(USERS).unwrap().origin;
        assert_eq!(origin.as_deref(), Some(ListedConfig::DYNAMIC));
        assert_eq!(listing.other_dynamic_keys, ["max.connections"]);
    }
}
