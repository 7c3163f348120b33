//! Effective configurations. Dynamic configs take precedence over the broker's file.

use config::server::ServerConfig;
use config::topic::TopicConfig;
use config::{ConfigLayers, ConfigValue, Properties, topic};
use metadata::feature::RaudalVersion;
use metadata::{ConfigResourceType, MetadataImage, RESTORE_SUSPENDS_CLEANUP, TopicImage};
use types::InternalTopic;
use types::NodeId;

/// The effective configuration of a topic on this broker.
pub(crate) fn of_topic(config: &ServerConfig, image: &MetadataImage, name: &str) -> TopicConfig {
    with_topic_layers(
        (&config.properties, config.node_id),
        image,
        name,
        |layers| {
            let mut effective = topic::effective(layers);
            let version = RaudalVersion::of(image);
            if !version.is_durable_by_default() && !topic::has_flush_messages(layers) {
                effective.flush_messages = topic::FORMER_FLUSH_MESSAGES;
            }
            effective.ages_from_write &= version.has_safe_topic_defaults();
            if is_cleanup_suspended(layers)
                && InternalTopic::named(name).is_none()
                && image.topic(name).is_some_and(TopicImage::may_be_restored)
            {
                effective.suspend_cleanup();
            }
            effective
        },
    )
}

/// Whether the configs of a metadata restore still await their confirmation.
pub(crate) fn is_cleanup_suspended(layers: &ConfigLayers<'_>) -> bool {
    layers.broker_value(RESTORE_SUSPENDS_CLEANUP) == Some(ConfigValue::Boolean(true))
}

/// Reads the sources of a topic's configuration on the broker with this file and ID.
pub(crate) fn with_topic_layers<T>(
    (file, node_id): (&Properties, NodeId),
    image: &MetadataImage,
    name: &str,
    read: impl FnOnce(&ConfigLayers<'_>) -> T,
) -> T {
    let own = image.configs_of(ConfigResourceType::Topic, name);
    let broker = image.configs_of(ConfigResourceType::Broker, &node_id.to_string());
    let cluster = image.configs_of(ConfigResourceType::Broker, "");
    // A durable topic would not be safe without its offsets and transactions, so the brokers' opt-out spares them.
    let is_spared =
        InternalTopic::named(name).is_some() && RaudalVersion::of(image).is_durable_by_default();
    let is_inherited = |key: &str| !(is_spared && key == topic::BROKER_FLUSH_MESSAGES);
    read(&ConfigLayers {
        resource: Some(&|key| own?.get(key)),
        broker: Some(&|key| broker?.get(key).filter(|_| is_inherited(key))),
        cluster: Some(&|key| cluster?.get(key).filter(|_| is_inherited(key))),
        file: Some(&|key| file.get(key).filter(|_| is_inherited(key))),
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
