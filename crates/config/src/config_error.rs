//! Why a configuration is refused. The texts reach Kafka clients, so they follow Kafka's form.

use crate::docs::why_ignored;
use crate::key::{ConfigKey, ConfigKeyScope, UpdateMode};
use crate::value::ConfigValue;
use crate::{table, tls};

/// Why a configuration is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// The scope has no key with this name.
    #[error("Unknown {scope} config name: {name}{}", did_you_mean(.nearest))]
    UnknownKey {
        /// The type of resource.
        scope: ConfigKeyScope,
        /// The unknown name.
        name: String,
        /// The most similar known key.
        nearest: Option<&'static str>,
    },
    /// The value does not have the key's type, or is out of range.
    #[error("Invalid value {value} for configuration {name}: {reason}")]
    Value {
        /// The key.
        name: String,
        /// The value; hidden if it is sensitive.
        value: String,
        /// The condition for values.
        reason: String,
    },
    /// The broker key cannot change while the broker runs.
    #[error("Cannot update these configs dynamically: [{name}]{}", because(.why))]
    ReadOnly {
        /// The key.
        name: String,
        /// Why the key has no effect at all, if that is so.
        why: Option<&'static str>,
    },
    /// The broker key can change only for one broker at a time.
    #[error(
        "Cannot update these configs at default cluster level, broker id must be specified: [{name}]"
    )]
    PerBroker {
        /// The key.
        name: String,
    },
    /// Two values contradict each other, or the cluster does not support the setting.
    #[error("{0}")]
    Conflict(String),
}

impl ConfigError {
    pub(crate) fn unknown(scope: ConfigKeyScope, name: &str) -> Self {
        Self::UnknownKey {
            scope,
            name: name.to_owned(),
            nearest: nearest(scope, name),
        }
    }

    pub(crate) fn refused(key: &ConfigKey, value: &str, reason: String) -> Self {
        Self::Value {
            name: key.name().to_owned(),
            value: shown(key, value).to_owned(),
            reason,
        }
    }
}

impl ConfigKey {
    /// Checks a value against this key's type and range.
    ///
    /// # Errors
    /// [`ConfigError::Value`].
    pub fn validate(&self, text: &str) -> Result<ConfigValue, ConfigError> {
        let refused = |reason| ConfigError::refused(self, text, reason);
        let value = ConfigValue::parse(self.kind(), text).map_err(refused)?;
        self.validator().check(&value).map_err(refused)?;
        Ok(value)
    }

    /// Whether a broker key may be changed at run time, for one broker or for all of them.
    ///
    /// # Errors
    /// [`ConfigError::ReadOnly`], [`ConfigError::PerBroker`].
    pub fn may_change(&self, for_all_brokers: bool) -> Result<(), ConfigError> {
        let name = || self.name().to_owned();
        match self.mode() {
            UpdateMode::ReadOnly => Err(ConfigError::ReadOnly {
                name: name(),
                why: why_ignored(ConfigKeyScope::Broker, self.name()).or(tls::KEYS
                    .contains(&self.name())
                    .then_some(tls::ONLY_IN_FILE)),
            }),
            UpdateMode::PerBroker if for_all_brokers => {
                Err(ConfigError::PerBroker { name: name() })
            }
            UpdateMode::PerBroker | UpdateMode::ClusterWide => Ok(()),
        }
    }
}

/// The value as it may be shown: hidden if the key is sensitive.
#[must_use]
pub fn shown<'a>(key: &ConfigKey, value: &'a str) -> &'a str {
    if key.is_sensitive() {
        "[hidden]"
    } else {
        value
    }
}

/// The known key that an unknown name probably means: its synonym if it is a key of another scope, such as `retention.ms`
/// for `log.retention.hours` on a topic, or else the most similar key, if any is similar enough.
#[must_use]
pub fn nearest(scope: ConfigKeyScope, name: &str) -> Option<&'static str> {
    synonym_in(scope, name).or_else(|| most_similar(scope, name))
}

fn synonym_in(scope: ConfigKeyScope, name: &str) -> Option<&'static str> {
    let key = if scope == ConfigKeyScope::Broker {
        let inheriting = table::key(ConfigKeyScope::Topic, name)
            .or_else(|| table::key(ConfigKeyScope::Group, name))?;
        table::key(scope, inheriting.synonym_names().first()?)
    } else {
        let mut keys = table::keys(scope).iter();
        keys.find(|key| key.synonym_names().contains(&name))
    };
    key.map(ConfigKey::name)
}

fn most_similar(scope: ConfigKeyScope, name: &str) -> Option<&'static str> {
    const ALIKE: f64 = 0.85;
    let mut best: Option<(f64, &'static str)> = None;
    let length = name.chars().count();
    for key in table::keys(scope) {
        // The distance takes quadratic time, and lengths that differ by a sixth already score less than `ALIKE`.
        let key_length = key.name().len();
        if key_length.abs_diff(length) * 6 > key_length.max(length) {
            continue;
        }
        let score = strsim::normalized_damerau_levenshtein(key.name(), name);
        if score >= ALIKE && best.is_none_or(|(highest, _)| score > highest) {
            best = Some((score, key.name()));
        }
    }
    best.map(|(_, name)| name)
}

fn because(why: &Option<&'static str>) -> String {
    why.map_or_else(String::new, |why| format!(". {why}"))
}

fn did_you_mean(nearest: &Option<&'static str>) -> String {
    nearest.map_or_else(String::new, |name| format!(" (did you mean {name}?)"))
}
