//! A config of a broker or a topic.

use client::admin::{ConfigEntry, ConfigSource};
use serde::Serialize;
use utoipa::ToSchema;

/// A config with its value and source.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Config {
    /// The name of the config.
    pub name: String,
    /// Null if the config is not set or is sensitive.
    #[schema(required)]
    pub value: Option<String>,
    /// Kafka's name for the source of the value, such as `DEFAULT_CONFIG`.
    pub source: &'static str,
    /// Whether the config has its default value because it is not set at any level.
    pub is_default: bool,
    /// Whether the config cannot be changed dynamically.
    pub is_read_only: bool,
    /// Whether the value is sensitive and therefore hidden.
    pub is_sensitive: bool,
    /// The description of the config.
    #[schema(required)]
    pub documentation: Option<String>,
}

impl From<ConfigEntry> for Config {
    fn from(entry: ConfigEntry) -> Self {
        Self {
            name: entry.name,
            value: entry.value,
            source: entry.source.name(),
            is_default: entry.source == ConfigSource::Default,
            is_read_only: entry.is_read_only,
            is_sensitive: entry.is_sensitive,
            documentation: entry.documentation,
        }
    }
}
