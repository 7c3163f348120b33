//! A group's effective settings, resolved once for each metadata image.

use std::sync::Arc;

use config::ConfigLayers;
use config::share::ShareGroupSettings;
use delivery::DeliveryConfig;
use metadata::{ConfigResourceType, MetadataImage, MetadataOffset};

use super::{SharePartitionManager, dead_letters};

/// The settings of one group, and the image that they come from.
#[derive(Debug)]
pub(super) struct CachedSettings {
    image_offset: MetadataOffset,
    pub(super) current: Arc<ShareGroupSettings>,
}

impl CachedSettings {
    pub(super) fn new(state: &SharePartitionManager, group: &str) -> Self {
        let image = state.core.image();
        Self {
            image_offset: image.offset(),
            current: Arc::new(resolve(state, &image, group)),
        }
    }

    /// Follows the newest image. Returns whether the settings have changed.
    pub(super) fn refresh(&mut self, state: &SharePartitionManager, group: &str) -> bool {
        if state.core.image().offset() == self.image_offset {
            return false;
        }
        let before = std::mem::replace(self, Self::new(state, group));
        before.current != self.current
    }

    pub(super) fn delivery_config(&self) -> DeliveryConfig {
        let settings = &*self.current;
        DeliveryConfig {
            lock_duration: settings.lock_duration,
            delivery_limit: settings.delivery_count_limit,
            max_locks: settings.max_record_locks.into(),
            renew: settings.is_renewal_enabled,
            dead_letters: settings.dead_letter_topic.is_some(),
            backoff: settings.retry_backoff,
            max_backoff: settings.retry_backoff_max,
            delay: settings.delivery_delay,
            order_by_key: settings.is_ordered_by_key,
        }
    }
}

fn resolve(
    state: &SharePartitionManager,
    image: &MetadataImage,
    group: &str,
) -> ShareGroupSettings {
    let own = image.configs_of(ConfigResourceType::Group, group);
    let mut settings = state.core.with_broker_layers(image, |layers| {
        ShareGroupSettings::of(&ConfigLayers {
            resource: Some(&|key| own.and_then(|set| set.get(key))),
            broker: Some(&|key| layers.broker.and_then(|get| get(key))),
            cluster: Some(&|key| layers.cluster.and_then(|get| get(key))),
            file: Some(&|key| layers.file.and_then(|get| get(key))),
        })
    });
    if !dead_letters::are_enabled(image) {
        settings.dead_letter_topic = None;
    }
    settings
}
