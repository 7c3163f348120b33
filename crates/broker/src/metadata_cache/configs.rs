//! Effective configurations. Dynamic configs take precedence over the broker's file.

use config::server::ServerConfig;
use config::topic::TopicConfig;
use config::{ConfigLayers, topic};
use metadata::{ConfigResourceType, MetadataImage};

/// The effective configuration of a topic on this broker.
pub(crate) fn of_topic(config: &ServerConfig, image: &MetadataImage, name: &str) -> TopicConfig {
    let own = image.configs_of(ConfigResourceType::Topic, name);
    let id = config.node_id.to_string();
    let broker = image.configs_of(ConfigResourceType::Broker, &id);
    let cluster = image.configs_of(ConfigResourceType::Broker, "");
    topic::effective(&ConfigLayers {
        resource: Some(&|key| own.and_then(|set| set.get(key))),
        broker: Some(&|key| broker.and_then(|set| set.get(key))),
        cluster: Some(&|key| cluster.and_then(|set| set.get(key))),
        file: Some(&|key| config.properties.get(key)),
    })
}

/// Reads the broker's own configuration.
pub(crate) fn of_broker<T>(
    config: &ServerConfig,
    image: &MetadataImage,
    read: impl FnOnce(&ConfigLayers<'_>) -> T,
) -> T {
    let id = config.node_id.to_string();
    let broker = image.configs_of(ConfigResourceType::Broker, &id);
    let cluster = image.configs_of(ConfigResourceType::Broker, "");
    read(&ConfigLayers {
        resource: None,
        broker: Some(&|key| broker.and_then(|set| set.get(key))),
        cluster: Some(&|key| cluster.and_then(|set| set.get(key))),
        file: Some(&|key| config.properties.get(key)),
    })
}
