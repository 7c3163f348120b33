//! Where the effective value of a key comes from.

use crate::key::{ConfigKey, ConfigKeyScope};
use crate::table;
use crate::value::ConfigValue;

/// The only key that cannot be set for a single broker: elections depend on it, so every node must have the same value.
pub(crate) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// Looks up a value by the key's name.
pub type ValueLookup<'a> = &'a dyn Fn(&str) -> Option<&'a str>;

/// The sources of config values, in order of precedence. The default comes last.
#[derive(Clone, Copy, Default)]
pub struct ConfigLayers<'a> {
    /// Overrides of the topic or group itself.
    pub resource: Option<ValueLookup<'a>>,
    /// Dynamic configs of this broker.
    pub broker: Option<ValueLookup<'a>>,
    /// Dynamic configs of all brokers.
    pub cluster: Option<ValueLookup<'a>>,
    /// This node's `server.properties`, overrides and environment.
    pub file: Option<ValueLookup<'a>>,
}

impl std::fmt::Debug for ConfigLayers<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ConfigLayers")
            .field("resource", &self.resource.is_some())
            .field("broker", &self.broker.is_some())
            .field("cluster", &self.cluster.is_some())
            .field("file", &self.file.is_some())
            .finish()
    }
}

/// The source of a value: Kafka's `ConfigSource`, with its codes in `DescribeConfigs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(i8)]
pub enum ValueSource {
    /// Set on the topic.
    Topic = 1,
    /// Set on the broker at run time.
    Broker = 2,
    /// Set on all brokers at run time.
    Cluster = 3,
    /// In the broker's file.
    File = 4,
    /// Not set anywhere.
    Default = 5,
    /// A broker's log level.
    BrokerLogger = 6,
    /// Set on the client metrics subscription.
    ClientMetrics = 7,
    /// Set on the group.
    Group = 8,
}

impl ValueSource {
    /// The code of a `DescribeConfigs` response.
    #[must_use]
    pub const fn to_wire(self) -> i8 {
        self as i8
    }

    /// The source of overrides on a resource of this type.
    #[must_use]
    pub const fn of(scope: ConfigKeyScope) -> Self {
        match scope {
            ConfigKeyScope::Broker => Self::Broker,
            ConfigKeyScope::Topic => Self::Topic,
            ConfigKeyScope::Group => Self::Group,
            ConfigKeyScope::ClientMetrics => Self::ClientMetrics,
        }
    }
}

impl<'a> ConfigLayers<'a> {
    /// The effective value of a topic's or group's key, converted to the key's unit; `None` if it is not set anywhere.
    /// Invalid texts count as not set, because [`crate::validate`] would have refused them.
    #[must_use]
    pub fn set_value(
        &self,
        scope: ConfigKeyScope,
        key: &ConfigKey,
    ) -> Option<(ConfigValue, ValueSource)> {
        let own = self.resource.and_then(|get| get(key.name()));
        if let Some(value) = own.and_then(|text| key.validate(text).ok()) {
            return Some((value, ValueSource::of(scope)));
        }
        for name in key.synonym_names() {
            let Some(synonym) = table::key(ConfigKeyScope::Broker, name) else {
                continue;
            };
            for (text, source) in self.broker_texts(name) {
                let Ok(value) = synonym.validate(text) else {
                    continue;
                };
                return Some((converted(value, key.name(), name), source));
            }
        }
        None
    }

    /// The effective value of a broker's key, or its default; `None` if that is null. Invalid texts count as not set.
    #[must_use]
    pub fn broker_value(&self, name: &str) -> Option<ConfigValue> {
        let key = table::key(ConfigKeyScope::Broker, name)?;
        let mut texts = self.broker_texts(name);
        let set = texts.find_map(|(text, _)| key.validate(text).ok());
        set.or_else(|| key.validate(key.default_text()?).ok())
    }

    /// All texts of a broker key, in order of precedence.
    pub(crate) fn broker_texts(&self, name: &str) -> impl Iterator<Item = (&'a str, ValueSource)> {
        [
            (self.broker, ValueSource::Broker),
            (self.cluster, ValueSource::Cluster),
            (self.file, ValueSource::File),
        ]
        .map(|(layer, source)| {
            let may_hold = source == ValueSource::Cluster || name != MIN_INSYNC_REPLICAS;
            Some((
                layer.filter(|_| may_hold).and_then(|get| get(name))?,
                source,
            ))
        })
        .into_iter()
        .flatten()
    }
}

/// Converts the value of a broker key to the unit of the topic's key.
fn converted(value: ConfigValue, key: &str, synonym: &str) -> ConfigValue {
    const MINUTE_MS: i64 = 60_000;
    let factor = match synonym.rsplit_once('.') {
        _ if !key.ends_with(".ms") => 1,
        Some((_, "hours")) => 60 * MINUTE_MS,
        Some((_, "minutes")) => MINUTE_MS,
        _ => 1,
    };
    match value {
        ConfigValue::Whole(n) if n > 0 => ConfigValue::Whole(n.saturating_mul(factor)),
        // For a topic, only -1 means "no limit"; for a broker, any negative number does.
        ConfigValue::Whole(n) if n < 0 && key.starts_with("retention.") => ConfigValue::Whole(-1),
        other => other,
    }
}
