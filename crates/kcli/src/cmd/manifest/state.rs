//! Reads the parts of a cluster that a manifest can describe.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use clap::ValueEnum;
use client::Admin;
use client::admin::{AclFilter, ConfigEntry, ConfigSource, QuotaFilter, Resource};
use inspect::record_deletion::RESTORE_SUSPENDS_CLEANUP;
use inspect::topic_config_sources::TopicConfigSources;
use security::acl::Acl;
use security::quota::{Clients, Kind, Limit};
use types::ErrorCode;

use super::scope::ManifestScope;
use crate::cmd::partition::throttle::{FOLLOWERS, LEADERS};
use crate::failure::Result;

/// The topics whose configs, with all defaults and synonyms, are in memory at the same time.
const TOPICS_PER_REQUEST: usize = 500;

/// The limits of each quota entity.
pub(super) type QuotasByEntity = BTreeMap<Clients, BTreeMap<Kind, Limit>>;

/// A top-level key of a manifest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum ManifestSection {
    #[value(alias = "brokerConfigs")]
    BrokerConfigs,
    Topics,
    Acls,
    Quotas,
}

/// The configs that are set on a resource itself. The value of a sensitive config is `None`.
#[derive(Debug, Default)]
pub(super) struct ConfigOverrides(pub(super) BTreeMap<String, Option<String>>);

impl ConfigOverrides {
    fn new(entries: Vec<ConfigEntry>, source: ConfigSource) -> Self {
        let own = entries.into_iter().filter(|entry| entry.source == source);
        let pair = |entry: ConfigEntry| (entry.name, entry.value.filter(|_| !entry.is_sensitive));
        Self(own.map(pair).collect())
    }

    /// Each config with its value, or with the reason why it is neither exported nor pruned.
    pub(super) fn manageable(&self) -> impl Iterator<Item = (&str, Result<&str, &'static str>)> {
        self.0.iter().map(|(key, value)| {
            let value = if [LEADERS, FOLLOWERS].contains(&key.as_str()) {
                Err("it belongs to a throttled reassignment")
            } else if key == config::MIRROR_SOURCE_CONFIG {
                Err("it belongs to a mirror, and `kcli mirror promote` removes it")
            } else if key == RESTORE_SUSPENDS_CLEANUP {
                Err("it belongs to a restore, and `kcli config unset` removes it")
            } else {
                value.as_deref().ok_or("brokers do not return its value")
            };
            (key.as_str(), value)
        })
    }
}

/// A topic as it exists in the cluster.
#[derive(Debug, Default)]
pub(super) struct ExistingTopic {
    pub(super) partitions: usize,
    /// The replica counts of its partitions. There are several after a reassignment of only some partitions.
    pub(super) replication_factors: BTreeSet<usize>,
    pub(super) configs: ConfigOverrides,
    pub(super) sources: TopicConfigSources,
}

/// The resources of a cluster. Sections that were not read are empty.
#[derive(Debug, Default)]
pub(super) struct ClusterResources {
    pub(super) broker_configs: ConfigOverrides,
    /// What a new topic inherits, as far as the principal may describe it.
    pub(super) defaults: TopicConfigSources,
    /// All topics that the principal may describe, except internal ones.
    pub(super) topics: BTreeMap<String, ExistingTopic>,
    /// `None` if the brokers have no authorizer.
    pub(super) acls: Option<BTreeSet<Acl>>,
    pub(super) quotas: QuotasByEntity,
    /// What the cluster has and this version of kcli cannot represent.
    pub(super) warnings: Vec<String>,
}

impl ClusterResources {
    /// Reads these sections within `scope`, and the configs of the topics for which `needs_configs` holds. Without
    /// `has_controllers`, ongoing reassignments are not requested.
    pub(super) async fn read(
        admin: &Admin,
        sections: &[ManifestSection],
        scope: &ManifestScope,
        defaults: TopicConfigSources,
        needs_configs: impl Fn(&str) -> bool,
        has_controllers: bool,
    ) -> Result<Self> {
        let mut resources = Self {
            defaults,
            ..Self::default()
        };
        for section in sections {
            match section {
                ManifestSection::BrokerConfigs => {
                    let entries = admin
                        .describe_configs(&Resource::all_brokers(), false)
                        .await?;
                    resources.broker_configs =
                        ConfigOverrides::new(entries, ConfigSource::DynamicDefaultBroker);
                }
                ManifestSection::Topics => {
                    resources.topics = topics(
                        admin,
                        scope,
                        &resources.defaults,
                        &needs_configs,
                        has_controllers,
                    )
                    .await?;
                }
                ManifestSection::Acls => resources.read_acls(admin).await?,
                ManifestSection::Quotas => resources.read_quotas(admin).await?,
            }
        }
        if let Some(acls) = &mut resources.acls {
            acls.retain(|acl| scope.contains_acl(acl));
        }
        resources
            .quotas
            .retain(|entity, _| scope.contains_quota(entity));
        Ok(resources)
    }

    async fn read_acls(&mut self, admin: &Admin) -> Result {
        let listing = match admin.describe_acls(&AclFilter::default()).await {
            Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => return Ok(()),
            listing => listing?,
        };
        self.warn_of_unknown(listing.unknown_count, "ACLs");
        self.acls = Some(listing.acls.into_iter().collect());
        Ok(())
    }

    async fn read_quotas(&mut self, admin: &Admin) -> Result {
        let listing = admin.describe_quotas(&QuotaFilter::default()).await?;
        self.warn_of_unknown(listing.unknown_count, "quotas");
        for (entity, kind, limit) in listing.quotas.iter() {
            let limits = self.quotas.entry(entity.clone()).or_default();
            limits.insert(kind, limit);
        }
        Ok(())
    }

    fn warn_of_unknown(&mut self, count: usize, what: &str) {
        if count > 0 {
            self.warnings.push(format!(
                "{count} {what} are ignored, because this version of kcli does not recognize them"
            ));
        }
    }
}

/// Whether a topic is never exported, applied or pruned. Kafka does not mark all of its own topics as internal:
/// `__remote_log_metadata` is an example.
pub(super) fn is_internal(name: &str) -> bool {
    name.starts_with("__") || inspect::topics::is_internal(name)
}

async fn topics(
    admin: &Admin,
    scope: &ManifestScope,
    defaults: &TopicConfigSources,
    needs_configs: impl Fn(&str) -> bool,
    has_controllers: bool,
) -> Result<BTreeMap<String, ExistingTopic>> {
    let cluster = admin.client().all_topics().await?;
    let targets = if has_controllers {
        reassignment_targets(admin).await?
    } else {
        HashMap::new()
    };
    let mut topics = BTreeMap::new();
    for (name, topic) in &cluster.topics {
        if topic.is_internal || is_internal(name) || !scope.contains(name) {
            continue;
        }
        let factors = topic.partitions.iter().map(|partition| {
            let key = types::TopicPartition::new(name.clone(), partition.index);
            targets
                .get(&key)
                .copied()
                .unwrap_or(partition.replicas.len())
        });
        let existing = ExistingTopic {
            partitions: topic.partitions.len(),
            replication_factors: factors.collect(),
            ..ExistingTopic::default()
        };
        topics.insert(name.to_string(), existing);
    }
    let names: Vec<String> = topics
        .keys()
        .filter(|name| needs_configs(name))
        .cloned()
        .collect();
    for chunk in names.chunks(TOPICS_PER_REQUEST) {
        // An empty list of keys selects all configs.
        for (name, entries) in admin.topic_configs(chunk, &[]).await? {
            match entries {
                Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {
                    // The topic was deleted after it was listed.
                    topics.remove(&name);
                }
                entries => {
                    let entries = entries?;
                    topics.entry(name).and_modify(|topic| {
                        topic.sources = defaults.with_topic(&entries);
                        topic.configs = ConfigOverrides::new(entries, ConfigSource::Topic);
                    });
                }
            }
        }
    }
    Ok(topics)
}

/// The final replica count of each partition that is being reassigned. Its metadata lists both old and new replicas.
async fn reassignment_targets(admin: &Admin) -> Result<HashMap<types::TopicPartition, usize>> {
    let reassignments = match admin.list_reassignments(None).await {
        // Managing topics must not require a permission on the cluster.
        Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => Vec::new(),
        reassignments => reassignments?,
    };
    let targets = reassignments
        .iter()
        .map(|moving| (moving.partition.clone(), moving.target().len()));
    Ok(targets.collect())
}
