//! What a flow would do to the target's topics. Nothing is changed.

use std::collections::BTreeMap;

use client::admin::NewTopic;

use super::configs::{self, CopyStage};
use super::{TopicToCopy, create, describe, is_about_configs, list, retention, source_names};
use crate::settings::FlowPurpose;
use crate::{ClusterPair, Result};

/// A topic that would be copied.
#[derive(Clone, Debug)]
pub struct PlannedTopic {
    /// Its name in the source.
    pub name: String,
    /// Its name in the target.
    pub remote: String,
    /// Its partitions in the source.
    pub partition_count: usize,
    /// The partitions that the copy has now; 0 if it would be created.
    pub existing_count: usize,
    /// The replicas in the source.
    pub source_replica_count: usize,
    /// The replicas that the copy has or would get; -1 for the default of the brokers.
    pub replication_factor: i16,
    /// The settings of the topic that the copy gets.
    pub configs: BTreeMap<String, String>,
    /// The keys that the target refuses.
    pub refused_keys: Vec<String>,
    /// The other keys that are set on the topic, and not copied.
    pub omitted_keys: Vec<String>,
    /// Why it cannot be copied.
    pub obstacle: Option<String>,
}

/// The topics that would be copied, by name. The target is asked whether it would create them.
///
/// # Errors
/// A cluster cannot be reached.
pub async fn plan(pair: &ClusterPair) -> Result<Vec<PlannedTopic>> {
    let listed = list(pair).await?;
    let described = describe(&pair.source, source_names(&listed)).await?;
    let broker_count = pair.target.broker_count().await?;
    let (mut planned, mut missing) = (Vec::new(), Vec::new());
    for (topic, described) in listed.iter().zip(described) {
        let entries = described.as_deref().unwrap_or_default();
        let mut new = topic.new_topic(pair, entries, broker_count);
        if pair.rules.purpose == FlowPurpose::Migration {
            new.configs = configs::own_at(entries, &pair.rules, CopyStage::TakenOver);
        }
        let mut plan = PlannedTopic::of(topic, &new);
        plan.configs.remove(config::MIRROR_SOURCE_CONFIG);
        plan.omitted_keys = configs::omitted_keys(entries, &pair.rules);
        plan.obstacle = described.as_ref().err().map(ToString::to_string);
        // A migration adopts the topics that the operator has prepared.
        if let (Some(refusal), FlowPurpose::Mirror) = (&topic.refusal, pair.rules.purpose) {
            plan.obstacle.get_or_insert_with(|| refusal.to_string());
        }
        planned.push(plan);
        if configs::is_successor(&pair.rules) {
            new.configs
                .extend(configs::inherited_under_policy(entries, &pair.rules));
        }
        missing.extend(topic.target.is_none().then_some(new));
    }
    let mut errors = create(&pair.target, &missing, true).await?;
    for topic in &mut planned {
        let Some(error) = errors.remove(&topic.remote) else {
            continue;
        };
        let new = missing.iter().find(|new| new.name == topic.remote);
        if let Some(new) = new.filter(|_| is_about_configs(&error)) {
            topic.refused_keys = refused_keys(pair, new).await?;
        }
        topic
            .configs
            .retain(|key, _| !topic.refused_keys.contains(key));
        let decides_retention = |key: &String| retention::KEYS.contains(&key.as_str());
        if topic.refused_keys.is_empty() || topic.refused_keys.iter().any(decides_retention) {
            topic.obstacle = Some(error.to_string());
        }
    }
    Ok(planned)
}

async fn refused_keys(pair: &ClusterPair, topic: &NewTopic) -> Result<Vec<String>> {
    let mut refused = Vec::new();
    for (key, value) in &topic.configs {
        let with_one = NewTopic {
            configs: BTreeMap::from([(key.clone(), value.clone())]),
            ..topic.clone()
        };
        let errors = create(&pair.target, &[with_one], true).await?;
        // A policy judges all configs together, so a violation says nothing about this key.
        if !errors.values().all(super::violates_policy) {
            refused.push(key.clone());
        }
    }
    Ok(refused)
}

impl PlannedTopic {
    fn of(topic: &TopicToCopy, new: &NewTopic) -> Self {
        let replicas =
            |it: &client::metadata::Topic| it.partitions.first().map_or(0, |it| it.replicas.len());
        let existing = topic
            .target
            .as_deref()
            .and_then(|it| i16::try_from(replicas(it)).ok());
        Self {
            name: topic.source.name.to_string(),
            remote: topic.remote.clone(),
            partition_count: topic.source.partitions.len(),
            existing_count: topic.target.as_ref().map_or(0, |it| it.partitions.len()),
            source_replica_count: replicas(&topic.source),
            replication_factor: existing.or(new.replication_factor).unwrap_or(-1),
            configs: new.configs.clone(),
            refused_keys: Vec::new(),
            omitted_keys: Vec::new(),
            obstacle: None,
        }
    }
}
