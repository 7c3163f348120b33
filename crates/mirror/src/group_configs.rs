//! The configs of groups, which are set in the other cluster together with their offsets.
//!
//! A config that cannot be copied is reported, but never holds back the offsets: a group without those would skip records.

use std::collections::BTreeMap;

use client::admin::{AlterOp, ConfigSource, NewTopic, Resource, ResourceKind};
use config::{ConfigKeyScope, is_same_value};

use crate::dead_letters::{DEAD_LETTER_TOPIC, DEAD_LETTERS_ENABLED};
use crate::formats::{self, GroupConfigValues};
use crate::groups::GroupWithOffsets;
use crate::settings::{FlowConfig, FlowPolicy};
use crate::topics::{self, configs};
use crate::{AliasedCluster, ClusterPair, Error, Result, journal};

/// The configs of each group, or why they cannot be read.
pub(crate) type ConfigsByGroup = BTreeMap<String, Result<GroupConfigValues>>;

/// The configs that are set on these groups, except those that the flow excludes. Every group has a result.
pub(crate) async fn read(
    side: &AliasedCluster,
    rules: &FlowPolicy,
    names: &[String],
) -> ConfigsByGroup {
    if names.is_empty() {
        return ConfigsByGroup::new();
    }
    let (described, otherwise) = match Box::pin(side.admin.group_configs(names)).await {
        Ok(described) => (described, Ok(GroupConfigValues::new())),
        Err(error) => (Vec::new(), Err(side.blame()(error))),
    };
    let mut all: ConfigsByGroup =
        (names.iter().map(|name| (name.clone(), otherwise.clone()))).collect();
    for (name, entries) in described {
        let values = entries.map_err(side.blame()).map(|entries| {
            let own = entries.into_iter().filter(|entry| {
                entry.source == ConfigSource::Group && !rules.configs_excluded.matches(&entry.name)
            });
            own.filter_map(|entry| Some((entry.name, entry.value?)))
                .collect()
        });
        all.insert(name, values);
    }
    all
}

/// The configs that the flow has stored with its checkpoints.
pub(crate) async fn stored(flow: &FlowConfig, target: &AliasedCluster) -> Result<ConfigsByGroup> {
    let mut all = ConfigsByGroup::new();
    let see = |item| {
        let decoded = formats::decode_group_configs(journal::parts(&item), &flow.source.alias);
        if let Some((name, mut values)) = decoded {
            values.retain(|key, _| !flow.rules.configs_excluded.matches(key));
            all.insert(name, Ok(values));
        }
    };
    journal::read(target, &flow.rules.own_topics.positions, see).await?;
    Ok(all)
}

/// Copies the configs of these groups from the source to the target, and returns a warning for each failure.
pub(crate) async fn copy(
    pair: &ClusterPair,
    groups: &[GroupWithOffsets],
    is_dry_run: bool,
) -> Vec<String> {
    let names = Vec::from_iter(groups.iter().map(|group| group.name.clone()));
    let all = read(&pair.source, &pair.rules, &names).await;
    GroupConfigWriter::of(pair, is_dry_run)
        .write_all(&all)
        .await
}

/// The group's dead-letter topic, if it has one.
fn dead_letter_topic(values: &GroupConfigValues) -> Option<&str> {
    Some(values.get(DEAD_LETTER_TOPIC)?.trim()).filter(|name| !name.is_empty())
}

/// Sets the configs of groups in the cluster that they go to.
pub(crate) struct GroupConfigWriter<'a> {
    pub(crate) source_alias: &'a str,
    pub(crate) target: &'a AliasedCluster,
    pub(crate) rules: &'a FlowPolicy,
    pub(crate) is_dry_run: bool,
}

impl<'a> GroupConfigWriter<'a> {
    pub(crate) fn of(pair: &'a ClusterPair, is_dry_run: bool) -> Self {
        Self {
            source_alias: &pair.source.alias,
            target: &pair.target,
            rules: &pair.rules,
            is_dry_run,
        }
    }

    /// Sets the configs of all groups, and returns a warning for each failure and for each key that only the target has.
    pub(crate) async fn write_all(&self, all: &ConfigsByGroup) -> Vec<String> {
        let (mut warnings, mut unread) = (Vec::new(), Vec::new());
        let (names, alias) = (Vec::from_iter(all.keys().cloned()), &self.target.alias);
        let mut in_target = read(self.target, self.rules, &names).await;
        for (name, values) in all {
            let existing = in_target
                .remove(name)
                .and_then(Result::ok)
                .unwrap_or_default();
            match values {
                Ok(values) => {
                    warnings.extend(
                        self.update(name, values, &GroupConfigValues::new(), &existing)
                            .await,
                    );
                    let extra = existing.keys().filter(|key| !values.contains_key(*key));
                    warnings.extend(extra.map(|key| {
                        format!("{key} of group {name} is set only in {alias}, and is kept")
                    }));
                }
                Err(error) => unread.push(error),
            }
        }
        warnings.extend(unread.first().map(|error| {
            let count = unread.len();
            format!("groups whose configs cannot be read, and are not copied: {count} ({error})")
        }));
        warnings
    }

    /// Sets the configs of one group, and returns a warning for each failure. Keys that only the target has are kept,
    /// unless they are among those that were `synced` before.
    pub(crate) async fn write(
        &self,
        group: &str,
        values: &GroupConfigValues,
        synced: &GroupConfigValues,
    ) -> Vec<String> {
        if values.is_empty() && synced.is_empty() {
            return Vec::new();
        }
        let mut in_target = read(self.target, self.rules, &[group.to_owned()]).await;
        let existing = in_target
            .remove(group)
            .and_then(Result::ok)
            .unwrap_or_default();
        self.update(group, values, synced, &existing).await
    }

    /// As [`Self::write`], with the configs that the group has in the target.
    async fn update(
        &self,
        group: &str,
        values: &GroupConfigValues,
        synced: &GroupConfigValues,
        existing: &GroupConfigValues,
    ) -> Vec<String> {
        let mut warnings = Vec::new();
        if let Some(topic) = dead_letter_topic(values)
            && let Err(error) = Box::pin(self.provide_dead_letter_topic(topic)).await
        {
            warnings.push(format!(
                "share group {group} needs the topic {topic} with {DEAD_LETTERS_ENABLED}=true: {error}"
            ));
        }
        let unset = synced.keys().filter(|key| !values.contains_key(*key));
        let changes: Vec<_> = (values.iter())
            .filter(|(key, value)| {
                existing
                    .get(*key)
                    .is_none_or(|found| !is_same_value(ConfigKeyScope::Group, key, found, value))
            })
            .map(|(key, value)| (key.clone(), AlterOp::Set(value.clone())))
            .chain(unset.map(|key| (key.clone(), AlterOp::Delete)))
            .collect();
        // Some values are valid only together. If the target rejects one key, it still gets the others.
        if !changes.is_empty() && self.alter(group, &changes).await.is_err() {
            for change in &changes {
                if let Err(error) = self.alter(group, std::slice::from_ref(change)).await {
                    let key = &change.0;
                    warnings.push(format!("{key} of group {group} is not copied: {error}"));
                }
            }
        }
        warnings
    }

    async fn alter(&self, group: &str, changes: &[(String, AlterOp)]) -> Result<()> {
        let resource = Resource {
            kind: ResourceKind::Group,
            name: group.to_owned(),
        };
        let altered = (self.target.admin).alter_configs(&resource, changes, self.is_dry_run);
        Box::pin(altered).await.map_err(self.target.blame())
    }

    /// Brokers write dead letters only to topics with a certain prefix, which the name of a remote topic lacks. The group
    /// therefore keeps the name, and gets a local topic with the remote topic's configs.
    async fn provide_dead_letter_topic(&self, name: &str) -> Result<()> {
        let target = self.target;
        let remote = self.rules.naming.remote(self.source_alias, name);
        let is_copied = remote == name && self.rules.topics.has(name);
        if is_copied || target.topic(name).await?.is_some() {
            return Ok(());
        }
        let missing = || Error::State(format!("create it in {}", target.alias));
        let model = target.topic(&remote).await?.ok_or_else(missing)?;
        let resource = Resource::topic(&remote);
        let entries = target.admin.describe_configs(&resource, false).await;
        let entries = entries.map_err(target.blame())?;
        // Otherwise anyone who may configure a group could have the mirror create other topics.
        configs::value(&entries, DEAD_LETTERS_ENABLED)
            .filter(|value| value.trim().eq_ignore_ascii_case("true"))
            .ok_or_else(missing)?;
        let replica_count = model.partitions.first().map(|first| first.replicas.len());
        let own = configs::own(&entries).map(|(key, value)| (key.to_owned(), value.to_owned()));
        let topic = NewTopic {
            name: name.to_owned(),
            partition_count: model.partitions.len().try_into().ok(),
            replication_factor: replica_count.and_then(|count| count.try_into().ok()),
            assignment: Vec::new(),
            configs: own.collect(),
        };
        let mut errors = topics::create(target, &[topic], self.is_dry_run).await?;
        errors.remove(name).map_or(Ok(()), Err)
    }
}
