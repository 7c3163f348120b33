//! The table of keys, with one file per scope. It is constant data, so that reading it costs nothing at start.

mod broker;
mod client_metrics;
mod group;
mod topic;

use crate::key::{ConfigKey, ConfigKeyScope};

/// Every key of one scope, sorted by name.
#[must_use]
pub fn keys(scope: ConfigKeyScope) -> &'static [ConfigKey] {
    match scope {
        ConfigKeyScope::Broker => broker::KEYS,
        ConfigKeyScope::Topic => topic::KEYS,
        ConfigKeyScope::Group => group::KEYS,
        ConfigKeyScope::ClientMetrics => client_metrics::KEYS,
    }
}

/// The key with this name, if the scope has it.
#[must_use]
pub fn key(scope: ConfigKeyScope, name: &str) -> Option<&'static ConfigKey> {
    let keys = keys(scope);
    let found = keys.binary_search_by(|key| key.name().cmp(name)).ok()?;
    keys.get(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::ConfigValue;

    const SCOPES: [ConfigKeyScope; 4] = [
        ConfigKeyScope::Broker,
        ConfigKeyScope::Topic,
        ConfigKeyScope::Group,
        ConfigKeyScope::ClientMetrics,
    ];

    #[test]
    fn every_key_is_found_by_its_name() {
        for scope in SCOPES {
            for entry in keys(scope) {
                assert_eq!(
                    key(scope, entry.name()).map(ConfigKey::name),
                    Some(entry.name())
                );
            }
            assert!(key(scope, "no.such.key").is_none());
        }
    }

    #[test]
    fn every_default_is_of_its_own_type() {
        for scope in SCOPES {
            for entry in keys(scope) {
                let Some(default) = entry.default_text() else {
                    continue;
                };
                let parsed = ConfigValue::parse(entry.kind(), default);
                assert!(parsed.is_ok(), "{}: {parsed:?}", entry.name());
            }
        }
    }

    #[test]
    fn every_synonym_names_a_broker_key() {
        for scope in SCOPES {
            for entry in keys(scope) {
                for synonym in entry.synonym_names() {
                    assert!(key(ConfigKeyScope::Broker, synonym).is_some(), "{synonym}");
                }
            }
        }
    }
}
