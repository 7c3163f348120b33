//! The settings that govern the delivery of records to one share group.

use std::time::Duration;

use crate::key::ConfigKeyScope;
use crate::layers::ConfigLayers;
pub use crate::offset_reset::ShareOffsetReset;
use crate::table;
use crate::value::ConfigValue;

/// The effective settings of a share group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareGroupSettings {
    /// `share.auto.offset.reset`.
    pub offset_reset: ShareOffsetReset,
    /// Whether `share.isolation.level` is `read_committed`.
    pub is_read_committed: bool,
    /// `share.record.lock.duration.ms`.
    pub lock_duration: Duration,
    /// `share.delivery.count.limit`.
    pub delivery_count_limit: i16,
    /// `share.partition.max.record.locks`.
    pub max_record_locks: u32,
    /// `share.renew.acknowledge.enable`.
    pub is_renewal_enabled: bool,
    /// `errors.deadletterqueue.topic.name`, unless it is empty.
    pub dead_letter_topic: Option<String>,
    /// `errors.deadletterqueue.copy.record.enable`.
    pub copies_dead_records: bool,
    /// `raudal.share.retry.backoff.ms`.
    pub retry_backoff: Duration,
    /// `raudal.share.retry.backoff.max.ms`.
    pub retry_backoff_max: Duration,
    /// `raudal.share.delivery.delay.ms`.
    pub delivery_delay: Duration,
    /// Whether `raudal.share.ordering` is `key`.
    pub is_ordered_by_key: bool,
}

impl ShareGroupSettings {
    /// Resolves the settings from a group's layers. An override is kept within the broker's limits, which may have changed
    /// since it was set.
    #[must_use]
    pub fn of(layers: &ConfigLayers<'_>) -> Self {
        let value = |name: &str| {
            let key = table::key(ConfigKeyScope::Group, name)?;
            let set = layers.set_value(ConfigKeyScope::Group, key);
            set.map(|(value, _)| value)
                .or_else(|| key.validate(key.default_text()?).ok())
        };
        let text = |name: &str| value(name).map(ConfigValue::into_text).unwrap_or_default();
        let is_true = |name: &str| value(name) == Some(ConfigValue::Boolean(true));
        let number = |name: &str| whole(value(name)).unwrap_or(0);
        let limited = |suffix: &str| {
            let limit =
                |which| whole(layers.broker_value(&format!("group.share.{which}.{suffix}")));
            number(&format!("share.{suffix}"))
                .min(limit("max").unwrap_or(u32::MAX))
                .max(limit("min").unwrap_or(0))
        };
        let millis = |ms: u32| Duration::from_millis(ms.into());
        // Version 0.2.0 stored durations that are invalid now, and `text` would replace them with the default.
        let stored_reset = layers
            .resource
            .and_then(|get| get("share.auto.offset.reset"));
        let offset_reset = stored_reset.map_or(Some(ShareOffsetReset::Latest), |it| {
            ShareOffsetReset::parse(it.trim())
        });
        let dead_letter_topic = text("errors.deadletterqueue.topic.name");
        Self {
            // A duration that cannot be parsed must not skip records.
            offset_reset: offset_reset.unwrap_or(ShareOffsetReset::Earliest),
            is_read_committed: text("share.isolation.level") == "read_committed",
            lock_duration: millis(limited("record.lock.duration.ms")),
            delivery_count_limit: i16::try_from(limited("delivery.count.limit"))
                .unwrap_or(i16::MAX),
            max_record_locks: limited("partition.max.record.locks"),
            is_renewal_enabled: is_true("share.renew.acknowledge.enable"),
            dead_letter_topic: (!dead_letter_topic.is_empty()).then_some(dead_letter_topic),
            copies_dead_records: is_true("errors.deadletterqueue.copy.record.enable"),
            retry_backoff: millis(number("raudal.share.retry.backoff.ms")),
            retry_backoff_max: millis(number("raudal.share.retry.backoff.max.ms")),
            delivery_delay: millis(number("raudal.share.delivery.delay.ms")),
            is_ordered_by_key: text("raudal.share.ordering") == "key",
        }
    }
}

fn whole(value: Option<ConfigValue>) -> Option<u32> {
    match value? {
        ConfigValue::Whole(n) => u32::try_from(n).ok(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_duration_that_is_invalid_skips_no_records() {
        let reset = |stored: Option<&'static str>| {
            let group = |key: &str| stored.filter(|_| key == "share.auto.offset.reset");
            let layers = ConfigLayers {
                resource: Some(&group),
                ..ConfigLayers::default()
            };
            ShareGroupSettings::of(&layers).offset_reset
        };
        assert_eq!(reset(Some("by_duration:P1W")), ShareOffsetReset::Earliest);
        assert_eq!(reset(None), ShareOffsetReset::Latest);
    }

    #[test]
    fn overrides_precede_the_file_and_stay_within_its_limits() {
        let group = |key: &str| match key {
            "share.record.lock.duration.ms" => Some("90000"),
            "share.auto.offset.reset" => Some("by_duration:PT1M"),
            _ => None,
        };
        let file = |key: &str| (key == "group.share.delivery.count.limit").then_some("3");
        let settings = ShareGroupSettings::of(&ConfigLayers {
            resource: Some(&group),
            broker: None,
            cluster: None,
            file: Some(&file),
        });
        let minute = Duration::from_mins(1);
        assert_eq!(settings.lock_duration, minute);
        assert_eq!(settings.offset_reset, ShareOffsetReset::ByDuration(minute));
        assert_eq!(settings.delivery_count_limit, 3);
        assert_eq!(settings.max_record_locks, 2000);
        assert!(settings.is_renewal_enabled);
        assert_eq!(settings.dead_letter_topic, None);
    }
}
