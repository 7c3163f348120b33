//! Predicts the effective configs of a topic after a change of its own configs or of the brokers' defaults.

use std::collections::BTreeMap;
use std::time::Duration;

use client::Admin;
use client::admin::{AlterOp, ConfigEntry, ConfigSource, Resource, ResourceKind};
use config::topic::TopicConfig;
use config::{ConfigKeyScope, ConfigLayers};

use crate::record_deletion::RESTORE_SUSPENDS_CLEANUP;

const BROKER_TIMEOUT: Duration = Duration::from_secs(5);
/// Its default is not a constant: it depends on the software and on the replication factor.
const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// The values that a topic sets or can inherit, by source and in order of precedence.
#[derive(Debug, Clone, Default)]
pub struct TopicConfigSources {
    /// The topic's own configs.
    pub topic: BTreeMap<String, String>,
    /// The dynamic configs of the broker that was asked.
    pub broker: BTreeMap<String, String>,
    /// The dynamic configs of all brokers.
    pub cluster: BTreeMap<String, String>,
    /// The static configs of the broker that was asked.
    pub file: BTreeMap<String, String>,
}

impl TopicConfigSources {
    /// What a topic without configs inherits on this broker, or on the first broker.
    ///
    /// # Errors
    /// The broker's configs cannot be described.
    pub async fn of_broker(admin: &Admin, id: Option<i32>) -> client::Result<Self> {
        let inheritable = config::keys(ConfigKeyScope::Topic).iter();
        let inheritable: Vec<&str> = inheritable
            .flat_map(|key| key.synonym_names())
            .copied()
            .chain([RESTORE_SUSPENDS_CLEANUP])
            .collect();
        let mut sources = Self::default();
        for entry in broker_configs(admin, id).await? {
            if inheritable.contains(&entry.name.as_str()) {
                sources.add_synonyms(&entry);
            }
        }
        Ok(sources)
    }

    /// These sources together with the described configs of a topic.
    #[must_use]
    pub fn with_topic(&self, entries: &[ConfigEntry]) -> Self {
        let mut sources = self.clone();
        for entry in entries {
            sources.add_synonyms(entry);
            let Some(value) = &entry.value else {
                continue;
            };
            let key = config::key(ConfigKeyScope::Topic, &entry.name);
            if entry.source == ConfigSource::Topic {
                sources.topic.insert(entry.name.clone(), value.clone());
            } else if let Some(synonym) = key.and_then(|key| key.synonym_names().first())
                && matches!(
                    entry.source,
                    ConfigSource::Default | ConfigSource::StaticBroker
                )
                && sources.value(&entry.name).as_ref() != Some(value)
            {
                // Kafka can omit a synonym in another unit, such as `log.retention.hours`.
                sources.file.insert((*synonym).to_owned(), value.clone());
            }
        }
        sources
    }

    fn add_synonyms(&mut self, entry: &ConfigEntry) {
        for synonym in entry.synonyms.iter().rev() {
            let values = match synonym.source {
                ConfigSource::DynamicBroker => &mut self.broker,
                ConfigSource::DynamicDefaultBroker => &mut self.cluster,
                ConfigSource::StaticBroker => &mut self.file,
                ConfigSource::Default if synonym.name == MIN_INSYNC_REPLICAS => &mut self.file,
                _ => continue,
            };
            values.extend(
                synonym
                    .value
                    .clone()
                    .map(|value| (synonym.name.clone(), value)),
            );
        }
    }

    /// The sources after a change of `resource`, which is this topic, its broker or all brokers.
    #[must_use]
    pub fn altered(&self, resource: &Resource, operations: &[(String, AlterOp)]) -> Self {
        let mut sources = self.clone();
        let (scope, values) = match resource.kind {
            ResourceKind::Topic => (ConfigKeyScope::Topic, &mut sources.topic),
            ResourceKind::Broker if resource.name.is_empty() => {
                (ConfigKeyScope::Broker, &mut sources.cluster)
            }
            ResourceKind::Broker => (ConfigKeyScope::Broker, &mut sources.broker),
            ResourceKind::Group => return sources,
        };
        for (key, operation) in operations {
            // Raudal edits the inherited list and Kafka the built-in default, so this assumes the items of both.
            let list = values.remove(key).unwrap_or_else(|| {
                let default = config::key(scope, key).and_then(|key| key.default_text());
                let inherited = self.value(key.strip_prefix("log.").unwrap_or(key));
                config::list::append(&inherited.unwrap_or_default(), default.unwrap_or_default())
            });
            let value = match operation {
                AlterOp::Delete => continue,
                AlterOp::Set(value) => value.clone(),
                AlterOp::Append(value) => config::list::append(&list, value),
                AlterOp::Subtract(value) => config::list::subtract(&list, value),
            };
            values.insert(key.clone(), value);
        }
        sources
    }

    /// The effective value of a topic config. `None` if the key is unknown or has no default.
    pub fn value(&self, name: &str) -> Option<String> {
        let key = config::key(ConfigKeyScope::Topic, name)?;
        let set = self.with_layers(|layers| layers.set_value(ConfigKeyScope::Topic, key));
        set.map(|(value, _)| value.into_text())
            .or_else(|| self.file.get(name).cloned())
            .or_else(|| key.default_text().map(str::to_owned))
    }

    /// All effective configs.
    pub fn effective(&self) -> TopicConfig {
        self.with_layers(config::topic::effective)
    }

    /// Calls `read` with these sources in the form in which brokers resolve them.
    pub fn with_layers<T>(&self, read: impl FnOnce(&ConfigLayers<'_>) -> T) -> T {
        read(&ConfigLayers {
            resource: Some(&|key| self.topic.get(key).map(String::as_str)),
            broker: Some(&|key| self.broker.get(key).map(String::as_str)),
            cluster: Some(&|key| self.cluster.get(key).map(String::as_str)),
            file: Some(&|key| self.file.get(key).map(String::as_str)),
        })
    }
}

/// All configs of this broker, or of the first broker.
///
/// # Errors
/// The request failed or was not authorized.
pub async fn broker_configs(admin: &Admin, id: Option<i32>) -> client::Result<Vec<ConfigEntry>> {
    let id = id.or_else(|| admin.client().cluster().brokers.keys().next().copied());
    let broker = id.map_or_else(Resource::all_brokers, Resource::broker);
    // This only adds detail, so it must not wait for a broker that has just failed.
    let request = Box::pin(admin.describe_configs(&broker, false));
    tokio::time::timeout(BROKER_TIMEOUT, request)
        .await
        .unwrap_or_else(|_| {
            Err(client::Error::TimedOut {
                what: format!("configs of broker {}", broker.name),
                after: BROKER_TIMEOUT,
                last: None,
            })
        })
}
