//! The rules for configs of tiered storage that depend on the state of the cluster.

use config::layers::ValueLookup;
use config::remote::{REPLICATION_ENABLE, TOPIC_DEFAULT_ENABLE};
use config::topic::{TopicConfig, effective};
use config::{ConfigError, ConfigLayers};
use metadata::{ConfigResourceType, MetadataImage, TieringMode, TopicImage};
use types::{InternalTopic, NodeId, TRANSACTIONS_TOPIC};

use super::ControllerSettings;

pub(super) const STORAGE_ENABLE: &str = "remote.storage.enable";

/// Checks the overrides that a new or existing topic is going to have.
pub(super) fn check_topic(
    image: &MetadataImage,
    settings: &ControllerSettings,
    name: &str,
    overrides: ValueLookup<'_>,
) -> Result<(), ConfigError> {
    let layers = ConfigLayers {
        resource: Some(&|key| overrides(key)),
        broker: None,
        cluster: Some(&|key| image.config(ConfigResourceType::Broker, "", key)),
        file: Some(&|key| settings.file.get(key)),
    };
    let current = current_config(image, settings, name);
    let next = effective(&layers);
    if next.remote.storage_enable && !current.remote.storage_enable {
        check_enabling(image, settings, name)?;
    }
    if next.remote.replication_enable && !current.remote.replication_enable {
        let missing = broker_without_bucket(image).map(|id| format!("broker {id}"));
        if let Some(who) =
            missing.or_else(|| (!has_bucket(image, settings)).then(|| "the cluster".to_owned()))
        {
            return Err(ConfigError::Conflict(format!(
                "{REPLICATION_ENABLE} needs a bucket, but {who} has no raudal.remote.url."
            )));
        }
    }
    if next.cleanup_compact
        && !current.cleanup_compact
        && image
            .topic(name)
            .is_some_and(|topic| is_tiered(image, topic, &current))
    {
        return Err(ConfigError::Conflict(format!(
            "Topic {name} cannot be compacted, because it is tiered, and records in the bucket \
             are not compacted. Copy it to a new compacted topic, or first delete its remote data \
             with `remote.storage.enable=false,remote.log.delete.on.disable=true`."
        )));
    }
    config::topic::check_remote(&layers, current.remote.storage_enable)
}

/// `raudal.remote.topic.default.enable`.
pub(super) fn tiers_new_topics(image: &MetadataImage, settings: &ControllerSettings) -> bool {
    let dynamic = image.config(ConfigResourceType::Broker, "", TOPIC_DEFAULT_ENABLE);
    let value = dynamic.or(settings.file.get(TOPIC_DEFAULT_ENABLE));
    value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// Whether a new topic with these overrides also gets `remote.storage.enable=true`.
pub(super) fn is_tiered_by_default(
    image: &MetadataImage,
    settings: &ControllerSettings,
    name: &str,
    overrides: ValueLookup<'_>,
) -> bool {
    let tiered = |key: &str| overrides(key).or((key == STORAGE_ENABLE).then_some("true"));
    let layers = ConfigLayers {
        resource: Some(&|key| tiered(key)),
        broker: None,
        cluster: Some(&|key| image.config(ConfigResourceType::Broker, "", key)),
        file: Some(&|key| settings.file.get(key)),
    };
    tiers_new_topics(image, settings)
        && overrides(STORAGE_ENABLE).is_none()
        && InternalTopic::named(name).is_none()
        && !effective(&layers).cleanup_compact
        && check_topic(image, settings, name, &tiered).is_ok()
}

/// Checks that no tiered topic inherits compaction from the new dynamic configs of one broker, or of all brokers
/// (`broker` is empty).
pub(super) fn check_broker_defaults(
    image: &MetadataImage,
    settings: &ControllerSettings,
    broker: &str,
    next: ValueLookup<'_>,
) -> Result<(), ConfigError> {
    const KEY: &str = "log.cleanup.policy";
    if next(KEY) == image.config(ConfigResourceType::Broker, broker, KEY) {
        return Ok(());
    }
    let of_cluster = image.config(ConfigResourceType::Broker, "", KEY);
    let policy = next(KEY)
        .or(of_cluster.filter(|_| !broker.is_empty()))
        .or(settings.file.get(KEY));
    if !config::items(policy.unwrap_or_default()).any(|item| item == "compact") {
        return Ok(());
    }
    for topic in image.topics() {
        let name = topic.name();
        let inherits = image
            .config(ConfigResourceType::Topic, name, "cleanup.policy")
            .is_none();
        if inherits && is_tiered(image, topic, &current_config(image, settings, name)) {
            return Err(ConfigError::Conflict(format!(
                "{KEY} cannot include compact, because the tiered topic {name} would inherit it. \
                 First set cleanup.policy=delete on the tiered topics."
            )));
        }
    }
    Ok(())
}

fn check_enabling(
    image: &MetadataImage,
    settings: &ControllerSettings,
    name: &str,
) -> Result<(), ConfigError> {
    // A broker without a bucket would not start again once it has a replica of the topic.
    if let Some(id) = broker_without_bucket(image) {
        return Err(ConfigError::Conflict(format!(
            "Tiered Storage functionality is disabled in the broker. Topic cannot be configured \
             with remote log storage. Broker {id} has no raudal.remote.url."
        )));
    }
    let message = if !has_bucket(image, settings) {
        "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with \
         remote log storage."
    } else if name == TRANSACTIONS_TOPIC {
        "__transaction_state cannot use remote storage, because a restored copy could fence \
         producers."
    } else {
        return Ok(());
    };
    Err(ConfigError::Conflict(message.to_owned()))
}

/// A dedicated controller without the switch learns from the generation that brokers have a bucket.
fn has_bucket(image: &MetadataImage, settings: &ControllerSettings) -> bool {
    config::remote::is_system_enabled(&settings.file) || image.remote_generation().is_some()
}

fn broker_without_bucket(image: &MetadataImage) -> Option<NodeId> {
    let mut brokers = image.live_broker_buckets();
    let found = brokers.find(|(_, announced)| announced.is_some_and(|bucket| bucket.url.is_none()));
    found.map(|(id, _)| id)
}

/// Whether records may be only in the bucket. The pointers follow a change of the config with a delay, so both count.
fn is_tiered(image: &MetadataImage, topic: &TopicImage, config: &TopicConfig) -> bool {
    let mut states = image.tiered_states_of(topic.id());
    (config.remote.storage_enable && !config.cleanup_compact)
        || states.any(|(.., state)| state.mode == TieringMode::Tiered)
}

fn current_config(image: &MetadataImage, settings: &ControllerSettings, name: &str) -> TopicConfig {
    effective(&ConfigLayers {
        resource: Some(&|key| image.config(ConfigResourceType::Topic, name, key)),
        broker: None,
        cluster: Some(&|key| image.config(ConfigResourceType::Broker, "", key)),
        file: Some(&|key| settings.file.get(key)),
    })
}
