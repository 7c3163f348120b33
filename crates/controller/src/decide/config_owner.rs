//! The resource whose configs a request changes: whether it exists, its current configs, and the check of the new
//! ones.

use std::collections::{BTreeMap, BTreeSet};

use config::layers::ValueLookup;
use config::{ConfigError, ConfigKeyScope, MIRROR_SOURCE_CONFIG};
use metadata::{ConfigResourceType, MetadataImage, MetadataRecord, feature, v1};
use protocol::Str;
use types::{NodeId, SHARE_STATE_TOPIC, is_internal_topic};

use super::alter_configs::{AlterConfigsError, ConfigResourceEdits};
use super::effective::inherited_text;
use super::{ControllerSettings, check_topic_name, tiered_configs};

/// Longest value in bytes, as in Kafka.
const VALUE_BYTES_MAX: usize = 32_767;

/// The config that elections depend on.
const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// The configs of one resource, by key.
pub(super) type ConfigTexts = BTreeMap<String, String>;

/// A resource that exists and can have configs.
pub(super) struct ConfigOwner {
    kind: ConfigResourceType,
    scope: ConfigKeyScope,
    name: Str,
}

impl ConfigOwner {
    pub(super) fn find(
        image: &MetadataImage,
        via: Option<NodeId>,
        resource: &ConfigResourceEdits,
    ) -> Result<Self, AlterConfigsError> {
        let kind = ConfigResourceType::from_wire(resource.kind);
        let kind = kind.ok_or(AlterConfigsError::UnknownKind(resource.kind))?;
        let name = &resource.name;
        let scope = match kind {
            ConfigResourceType::Topic => {
                find_topic(image, name)?;
                ConfigKeyScope::Topic
            }
            ConfigResourceType::Broker => {
                find_broker(image, via, resource)?;
                ConfigKeyScope::Broker
            }
            ConfigResourceType::Group if name.is_empty() => {
                return Err(AlterConfigsError::NoDefaults("group"));
            }
            ConfigResourceType::Group => ConfigKeyScope::Group,
            ConfigResourceType::ClientMetrics if name.is_empty() => {
                return Err(AlterConfigsError::NoDefaults("client metrics"));
            }
            ConfigResourceType::ClientMetrics => ConfigKeyScope::ClientMetrics,
        };
        let name = name.clone();
        Ok(Self { kind, scope, name })
    }

    pub(super) fn current(&self, image: &MetadataImage) -> ConfigTexts {
        let set = image.configs_of(self.kind, &self.name);
        set.into_iter()
            .flat_map(metadata::ResourceConfigs::iter)
            .map(|(key, value)| (key.to_string(), value.to_string()))
            .collect()
    }

    /// The configs that outlast a request which replaces all of them. Its client does not know of those that the
    /// controller or a mirror has added.
    pub(super) fn kept_by_replacement(
        &self,
        image: &MetadataImage,
        settings: &ControllerSettings,
    ) -> ConfigTexts {
        let is_added = tiered_configs::tiers_new_topics(image, settings);
        let mut kept = self.current(image);
        kept.retain(|key, _| {
            key == MIRROR_SOURCE_CONFIG || (is_added && key == tiered_configs::STORAGE_ENABLE)
        });
        kept
    }

    /// The value as it is recorded. Any negative number for "never" becomes -1.
    pub(super) fn recorded(&self, name: &str, value: &str) -> String {
        let validator = config::key(self.scope, name).map(config::ConfigKey::validator);
        let is_never = matches!(
            validator,
            Some(config::ConfigValidator::AtLeastOrNegative(_))
        ) && value.trim().parse().is_ok_and(|n: i64| n < 0);
        (if is_never { "-1" } else { value }).to_owned()
    }

    /// The list that an append or subtract starts from.
    pub(super) fn list(
        &self,
        image: &MetadataImage,
        settings: &ControllerSettings,
        verb: &'static str,
        name: &Str,
        next: &ConfigTexts,
    ) -> Result<String, AlterConfigsError> {
        let key = config::key(self.scope, name);
        let Some(key) = key.filter(|key| key.kind() == config::ConfigType::List) else {
            let key = name.clone();
            return Err(AlterConfigsError::NotAList { verb, key });
        };
        let own = next.get(key.name()).cloned();
        Ok(own.unwrap_or_else(|| inherited_text(image, settings, self.scope, key)))
    }

    /// Checks the new configs of the resource together.
    pub(super) fn check(
        &self,
        image: &MetadataImage,
        settings: &ControllerSettings,
        next: &ConfigTexts,
    ) -> Result<(), AlterConfigsError> {
        for (key, value) in next {
            check_length(key, value).map_err(AlterConfigsError::Invalid)?;
        }
        let current = self.current(image);
        match self.scope {
            ConfigKeyScope::Topic => {
                let compacts = |(key, value): (&str, &str)| {
                    key == "cleanup.policy" && config::items(value).any(|it| it == "compact")
                };
                if &*self.name == SHARE_STATE_TOPIC && changed(&current, next).any(compacts) {
                    return Err(AlterConfigsError::Invalid(ConfigError::Conflict(format!(
                        "{SHARE_STATE_TOPIC} cannot be compacted, because the updates of a share \
                         partition have the same key"
                    ))));
                }
                let texts = next.iter().map(|(key, value)| (&**key, &**value));
                config::topic::check(texts).map_err(AlterConfigsError::Invalid)?;
                let overrides = |key: &str| next.get(key).map(String::as_str);
                check_mirror_source(&self.name, &overrides).map_err(AlterConfigsError::Invalid)?;
                tiered_configs::check_topic(image, settings, &self.name, &overrides)
                    .map_err(AlterConfigsError::Invalid)
            }
            ConfigKeyScope::Broker => self.check_broker(image, settings, next),
            ConfigKeyScope::Group => {
                let group = |key: &str| next.get(key).map(String::as_str);
                let limits = |key: &str| settings.file.get(key);
                config::group::check(changed(&current, next), &group, &limits)
                    .map_err(AlterConfigsError::Invalid)
            }
            ConfigKeyScope::ClientMetrics => {
                // Kafka has one error code for a value of the wrong type, and another for a value out of range.
                let interval = next.get("interval.ms");
                let is_number = interval.is_none_or(|text| text.trim().parse::<i32>().is_ok());
                self.check_each(next).map_err(|invalid| match invalid {
                    ConfigError::Value { .. } if !is_number => AlterConfigsError::Invalid(invalid),
                    _ => AlterConfigsError::InvalidOfSubscription(invalid),
                })?;
                config::client_metrics::check_match(changed(&current, next))
                    .map_err(AlterConfigsError::Invalid)
            }
        }
    }

    fn check_each(&self, next: &ConfigTexts) -> Result<(), ConfigError> {
        for (key, value) in next {
            config::validate(self.scope, key, value)?;
        }
        Ok(())
    }

    fn check_broker(
        &self,
        image: &MetadataImage,
        settings: &ControllerSettings,
        next: &ConfigTexts,
    ) -> Result<(), AlterConfigsError> {
        let has_elr = image.feature_level(feature::ELIGIBLE_LEADER_REPLICAS) > 0;
        let is_for_all = self.name.is_empty();
        if has_elr && !is_for_all && next.contains_key(MIN_INSYNC_REPLICAS) {
            return Err(AlterConfigsError::MinIsrOfOneBroker);
        }
        let current = self.current(image);
        let of_balancer =
            changed(&current, next).find(|(key, _)| key.starts_with("raudal.balance."));
        if let Some((key, _)) = of_balancer.filter(|_| !is_for_all) {
            let message = format!("{key} can only be set for all brokers, not for a single one");
            return Err(AlterConfigsError::InvalidOfBroker(ConfigError::Conflict(
                message,
            )));
        }
        let limits = |key: &str| settings.file.get(key);
        config::broker::check(is_for_all, changed(&current, next), &limits)
            .map_err(AlterConfigsError::InvalidOfBroker)?;
        let defaults = |key: &str| next.get(key).map(String::as_str);
        tiered_configs::check_broker_defaults(image, settings, &self.name, &defaults)
            .map_err(AlterConfigsError::InvalidOfBroker)
    }

    pub(super) fn records(&self, current: &ConfigTexts, next: &ConfigTexts) -> Vec<MetadataRecord> {
        let record = |key: &str, value: Option<&String>| {
            v1::Config {
                resource_type: i32::from(self.kind.to_wire()),
                resource_name: self.name.to_string(),
                key: key.to_owned(),
                value: value.cloned(),
            }
            .into()
        };
        let keys: BTreeSet<&String> = current.keys().chain(next.keys()).collect();
        keys.into_iter()
            .filter(|key| current.get(*key) != next.get(*key))
            .map(|key| record(key, next.get(key)))
            .collect()
    }
}

/// The configs that change. Earlier versions accepted some values that are refused now. Such a value must not prevent
/// changes of other keys.
fn changed<'t>(
    current: &ConfigTexts,
    next: &'t ConfigTexts,
) -> impl Iterator<Item = (&'t str, &'t str)> {
    next.iter()
        .filter(move |(key, value)| current.get(*key) != Some(*value))
        .map(|(key, value)| (&**key, &**value))
}

/// Brokers write to internal topics, so these cannot be read-only. The schema registry's topic can, during a migration.
pub(super) fn check_mirror_source(
    name: &str,
    overrides: ValueLookup<'_>,
) -> Result<(), ConfigError> {
    if is_internal_topic(name) && overrides(MIRROR_SOURCE_CONFIG).is_some() {
        return Err(ConfigError::Conflict(format!(
            "{MIRROR_SOURCE_CONFIG} cannot be set on the internal topic {name}."
        )));
    }
    Ok(())
}

fn find_topic(image: &MetadataImage, name: &Str) -> Result<(), AlterConfigsError> {
    if name.is_empty() {
        return Err(AlterConfigsError::NoDefaults("topic"));
    }
    check_topic_name(name)?;
    match image.topic(name) {
        Some(_) => Ok(()),
        None => Err(AlterConfigsError::UnknownTopic(name.clone())),
    }
}

fn find_broker(
    image: &MetadataImage,
    via: Option<NodeId>,
    resource: &ConfigResourceEdits,
) -> Result<(), AlterConfigsError> {
    let name = &resource.name;
    if name.is_empty() {
        return Ok(());
    }
    let named: i32 = name
        .parse()
        .map_err(|_not_a_number| AlterConfigsError::BrokerName(name.clone()))?;
    // A broker's id has only one spelling, or its configs would be stored under several names.
    if named.to_string() != **name {
        return Err(AlterConfigsError::BrokerName(name.clone()));
    }
    // A broker can be drained before it registers, so that it gets no replicas until it has been checked.
    let is_drain = matches!(&*resource.edits, [edit] if *edit.key == *metadata::BROKER_DRAIN);
    match via {
        None if is_drain && named >= 0 => Ok(()),
        Some(via) if via != NodeId(named) => Err(AlterConfigsError::OtherBroker { via, named }),
        _ if image.broker(NodeId(named)).is_none() => Err(AlterConfigsError::UnknownBroker(named)),
        Some(_) | None => Ok(()),
    }
}

/// The values in a request are never longer than this, but appending could make a value longer.
fn check_length(key: &str, value: &str) -> Result<(), ConfigError> {
    if value.len() > VALUE_BYTES_MAX {
        return Err(ConfigError::Conflict(format!(
            "The configuration value of {key} cannot be added because it exceeds the maximum value \
             size of {VALUE_BYTES_MAX} bytes"
        )));
    }
    Ok(())
}
