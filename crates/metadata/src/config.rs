//! Dynamic configs: what was set on a topic, a broker or a group, beyond the broker's `server.properties`.

use std::fmt;
use std::sync::Arc;

use imbl::OrdMap;

/// The type of resource that a config belongs to. Its codes are Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConfigResourceType {
    /// A topic, by name.
    Topic,
    /// A broker, by id; the empty name stands for all brokers.
    Broker,
    /// A subscription to client metrics (KIP-714).
    ClientMetrics,
    /// A group, by id.
    Group,
}

impl ConfigResourceType {
    /// Kafka's number.
    #[must_use]
    pub const fn to_wire(self) -> i8 {
        match self {
            Self::Topic => 2,
            Self::Broker => 4,
            Self::ClientMetrics => 16,
            Self::Group => 32,
        }
    }

    /// The kind of Kafka's number, `None` for those that are not stored in the metadata.
    #[must_use]
    pub const fn from_wire(number: i8) -> Option<Self> {
        match number {
            2 => Some(Self::Topic),
            4 => Some(Self::Broker),
            16 => Some(Self::ClientMetrics),
            32 => Some(Self::Group),
            _ => None,
        }
    }
}

impl fmt::Display for ConfigResourceType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Topic => "topic",
            Self::Broker => "broker",
            Self::ClientMetrics => "client-metrics",
            Self::Group => "group",
        })
    }
}

/// The owner of a set of configs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConfigResource {
    /// What it is.
    pub kind: ConfigResourceType,
    /// Its name; empty for the defaults of all brokers.
    pub name: Arc<str>,
}

impl ConfigResource {
    /// Puts the two together.
    pub fn new(kind: ConfigResourceType, name: impl Into<Arc<str>>) -> Self {
        Self {
            kind,
            name: name.into(),
        }
    }

    /// A topic.
    pub fn topic(name: impl Into<Arc<str>>) -> Self {
        Self::new(ConfigResourceType::Topic, name)
    }

    /// One broker.
    #[must_use]
    pub fn broker(id: types::NodeId) -> Self {
        Self::new(ConfigResourceType::Broker, id.to_string())
    }
}

impl fmt::Display for ConfigResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.kind == ConfigResourceType::Broker && self.name.is_empty() {
            return f.write_str("broker defaults");
        }
        write!(f, "{} {}", self.kind, self.name)
    }
}

/// The configs set on one resource, in the order of their keys. Cheap to clone; never holds defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResourceConfigs(OrdMap<Arc<str>, Arc<str>>);

impl ResourceConfigs {
    /// The value set for a key.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(|value| &**value)
    }

    /// All keys with their values.
    pub fn iter(&self) -> impl Iterator<Item = (&Arc<str>, &Arc<str>)> {
        self.0.iter()
    }

    /// How many keys are set.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether none is set.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Sets a key, or with `None` unsets it.
    pub fn set(&mut self, key: Arc<str>, value: Option<Arc<str>>) {
        match value {
            Some(value) => self.0.insert(key, value),
            None => self.0.remove(&key),
        };
    }
}
