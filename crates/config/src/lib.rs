//! Kafka's configuration as data and pure functions: which keys exist, which values are valid, where the effective
//! value of a key comes from, and how a `server.properties` becomes a typed [`server::ServerConfig`].
//!
//! The crate reads no files, no environment and no clock; callers pass the texts in. Brokers and controllers share it,
//! so a value is checked in the same way wherever it arrives.
//!
//! # Precedence
//!
//! ```text
//! topic or group override → dynamic, this broker → dynamic, all brokers → file → default
//!       (resource)              (broker)               (cluster)         (file)
//! ```
//!
//! See [`layers::ConfigLayers`]. A topic's key has broker keys as synonyms (`retention.ms` → `log.retention.ms`,
//! `log.retention.minutes`, `log.retention.hours`), which are looked up in the last four places.

pub mod broker;
pub mod cleaner;
pub mod client_metrics;
pub mod client_racks;
mod config_error;
pub mod connections;
pub mod describe;
mod docs;
pub mod dynamic_security;
mod environment;
pub mod group;
pub mod jaas_file;
pub mod jvm_options;
pub mod kerberos;
pub mod key;
pub mod layers;
pub mod list;
mod listener_keys;
mod listener_prefix;
pub mod listing;
pub mod oauthbearer;
mod offset_reset;
pub mod otel;
mod problem;
pub mod properties;
pub mod providers;
mod reader;
pub mod remote;
pub mod sasl;
pub mod security_keys;
pub mod security_summary;
pub mod server;
pub mod share;
mod table;
#[cfg(test)]
mod testing;
pub mod text;
pub mod tls;
pub mod topic;
pub mod topic_policy;
mod validator;
mod value;

pub use config_error::{ConfigError, nearest, shown};
pub use docs::{documentation, has_effect, why_ignored_in_file};
pub use key::{ConfigKey, ConfigKeyScope, UpdateMode};
pub use layers::{ConfigLayers, ValueSource};
pub use properties::Properties;
pub use table::{key, keys};
pub use topic::MIRROR_SOURCE_CONFIG;
pub use validator::ConfigValidator;
pub use value::{ConfigType, ConfigValue, items};

/// Checks a value against its key's type and range.
///
/// # Errors
/// The key is unknown, or the value is invalid.
pub fn validate(
    scope: ConfigKeyScope,
    name: &str,
    value: &str,
) -> Result<ConfigValue, ConfigError> {
    let Some(key) = key(scope, name) else {
        return Err(ConfigError::unknown(scope, name));
    };
    key.validate(value)
}

/// Whether two texts are the same value of a key, such as `0.50` and `0.5`. Texts of an unknown key must be equal.
#[must_use]
pub fn is_same_value(scope: ConfigKeyScope, name: &str, one: &str, other: &str) -> bool {
    let parsed = |text: &str| ConfigValue::parse(key(scope, name)?.kind(), text).ok();
    one == other || parsed(one).is_some_and(|one| Some(one) == parsed(other))
}
