//! The effective configs of a topic: its own, the cluster's dynamic defaults, and the controller's file. The dynamic
//! configs of single brokers are not included, because a topic's partitions are on many brokers.

use std::collections::BTreeMap;

use config::describe::{self, DescribedConfig};
use config::{ConfigKey, ConfigKeyScope, ConfigLayers};
use metadata::feature::RaudalVersion;
use metadata::{ConfigResourceType, MetadataImage};
use protocol::Str;

use super::ControllerSettings;

/// All configs of a topic with these overrides, in the order of their names.
pub(super) fn topic_configs(
    image: &MetadataImage,
    settings: &ControllerSettings,
    overrides: &BTreeMap<Str, Str>,
    replication_factor: usize,
) -> Vec<DescribedConfig> {
    let factor = i32::try_from(replication_factor).unwrap_or(i32::MAX);
    let layers = &ConfigLayers {
        resource: Some(&|key| overrides.get(key).map(|value| &**value)),
        broker: None,
        cluster: Some(&|key| image.config(ConfigResourceType::Broker, "", key)),
        file: Some(&|key| settings.file.get(key)),
    };
    let mut configs = describe::topic(layers, factor);
    if !RaudalVersion::of(image).is_durable_by_default() {
        configs
            .iter_mut()
            .for_each(DescribedConfig::use_former_flush_default);
    }
    configs
}

/// The value of a config that is not set on the resource itself. APPEND and SUBTRACT start from it.
pub(super) fn inherited_text(
    image: &MetadataImage,
    settings: &ControllerSettings,
    scope: ConfigKeyScope,
    key: &ConfigKey,
) -> String {
    let cluster = |key: &str| image.config(ConfigResourceType::Broker, "", key);
    let layers = ConfigLayers {
        resource: None,
        broker: None,
        cluster: Some(&cluster),
        file: Some(&|key| settings.file.get(key)),
    };
    let inherited = match scope {
        ConfigKeyScope::Topic | ConfigKeyScope::Group | ConfigKeyScope::ClientMetrics => layers
            .set_value(scope, key)
            .map(|(value, _source)| value.into_text()),
        ConfigKeyScope::Broker => cluster(key.name())
            .or_else(|| settings.file.get(key.name()))
            .map(str::to_owned),
    };
    inherited.unwrap_or_else(|| key.default_text().unwrap_or_default().to_owned())
}
