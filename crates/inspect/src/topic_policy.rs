//! Reads a cluster's topic policy, and the properties of its topics that the policy limits.

use std::collections::{BTreeMap, BTreeSet};

use client::Admin;
use client::admin::Resource;
use config::topic_policy::{
    PREFIX, TOPIC_KEYS, TopicDimensions, TopicPolicy, TopicPolicyViolation,
};

use crate::topic_config_sources::TopicConfigSources;

/// The rules that are set, by key.
///
/// # Errors
/// The request failed or was not authorized.
pub async fn rules(admin: &Admin) -> client::Result<BTreeMap<String, String>> {
    let entries = admin
        .describe_configs(&Resource::all_brokers(), false)
        .await?;
    let rules = entries
        .into_iter()
        .filter(|entry| entry.name.starts_with(PREFIX));
    Ok(rules
        .filter_map(|entry| Some((entry.name, entry.value?)))
        .collect())
}

/// The properties of a topic that a policy limits.
#[derive(Debug, Clone)]
pub struct TopicUnderPolicy {
    /// The number of partitions.
    pub partition_count: usize,
    /// The replica counts of its partitions.
    pub replication_factors: BTreeSet<usize>,
    /// Its own and its inherited configs.
    pub sources: TopicConfigSources,
}

impl TopicUnderPolicy {
    /// All topics whose configs the principal may describe, by name.
    ///
    /// # Errors
    /// A request failed.
    pub async fn read_all(
        admin: &Admin,
        defaults: &TopicConfigSources,
    ) -> client::Result<BTreeMap<String, Self>> {
        let cluster = admin.client().all_topics().await?;
        let names: Vec<String> = cluster.topics.keys().map(ToString::to_string).collect();
        let described = admin.topic_configs(&names, &TOPIC_KEYS).await?;
        let topics = described.into_iter().filter_map(|(name, entries)| {
            let partitions = &cluster.topics.get(name.as_str())?.partitions;
            let topic = Self {
                partition_count: partitions.len(),
                replication_factors: partitions
                    .iter()
                    .map(|partition| partition.replicas.len())
                    .collect(),
                sources: defaults.with_topic(&entries.ok()?),
            };
            Some((name, topic))
        });
        Ok(topics.collect())
    }

    /// Checks the topic as a new one, or as a change of `before` that keeps its replicas.
    ///
    /// # Errors
    /// Names the violated rules.
    pub fn check(
        &self,
        policy: &TopicPolicy,
        name: &str,
        before: Option<&Self>,
    ) -> Result<(), TopicPolicyViolation> {
        self.replication_factors.iter().try_for_each(|factor| {
            let dimensions = |topic: &Self| {
                TopicDimensions::new(topic.partition_count, *factor, &topic.sources.effective())
            };
            policy.check(name, before.map(dimensions), dimensions(self))
        })
    }
}
