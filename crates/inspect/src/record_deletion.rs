//! Predicts which records a config change will delete.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use client::Admin;
use client::admin::{AlterOp, Resource, ResourceKind};
use config::topic::TopicConfig;
use config::{ConfigKeyScope, ConfigValue};
use types::InternalTopic;

use crate::quantity;
use crate::record_age::NewRetentionTimes;
use crate::topic_config_sources::TopicConfigSources;

/// The broker config with which a metadata restore suspends retention and compaction.
pub const RESTORE_SUSPENDS_CLEANUP: &str = "raudal.restore.cleanup.suspended";

/// The topic configs that decide which records are deleted.
pub const DELETION_KEYS: [&str; 9] = [
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
    "min.compaction.lag.ms",
    "delete.retention.ms",
    "remote.storage.enable",
    "remote.log.delete.on.disable",
    "raudal.remote.download.on.disable",
    config::MIRROR_SOURCE_CONFIG,
];

/// Records that a topic keeps before a change, and deletes after it. It is displayed as a noun phrase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordDeletion {
    /// Records that are older than this many milliseconds.
    OlderThan(u64),
    /// The oldest records of each partition that is larger than this many bytes.
    BeyondSize(u64),
    /// Records whose key has a newer record.
    Compaction,
    /// Tombstones that are older than this many milliseconds.
    Tombstones(u64),
    /// Records that are only in tiered storage.
    Remote,
}

/// The names of the topics that each deletion affects. An empty list stands for the topics that inherit a default, if
/// they cannot all be described.
pub type TopicsByDeletion = BTreeMap<RecordDeletion, Vec<String>>;

impl RecordDeletion {
    /// What a topic deletes with the configs `after`, and keeps with those `before`.
    pub fn between(before: &TopicConfigSources, after: &TopicConfigSources) -> Vec<Self> {
        let mut deletions = Self::on_one_broker(before, after);
        if !before.broker.is_empty() {
            // The configs of one broker do not protect the replicas on the others.
            let [before, after] = [before, after].map(|sources| {
                let mut sources = sources.clone();
                sources.broker.clear();
                sources
            });
            deletions.extend(Self::on_one_broker(&before, &after));
            deletions.sort();
            deletions.dedup();
        }
        deletions
    }

    fn on_one_broker(before: &TopicConfigSources, after: &TopicConfigSources) -> Vec<Self> {
        // A suspension that continues does not count: it is temporary, and spares only the restored topics.
        let resumes_cleanup = is_cleanup_suspended(before) && !is_cleanup_suspended(after);
        let (mut before, after) = (before.effective(), after.effective());
        if resumes_cleanup {
            before.suspend_cleanup();
        }
        let lowered = |limit: fn(&TopicConfig) -> Option<i64>| {
            let lower = limit(&after).filter(|new| *new < limit(&before).unwrap_or(i64::MAX));
            lower.map(i64::unsigned_abs)
        };
        let (old, new) = (before.remote, after.remote);
        // The configs do not show whether a download has finished.
        let may_be_remote =
            old.storage_enable || (old.delete_on_disable && old.download_on_disable);
        let deletions = [
            lowered(|topic| topic.retention_ms.filter(|_| has_retention(topic)))
                .map(Self::OlderThan),
            lowered(|topic| topic.retention_bytes.filter(|_| has_retention(topic)))
                .map(Self::BeyondSize),
            lowered(|topic| has_compaction(topic).then_some(topic.min_compaction_lag_ms))
                .map(|_| Self::Compaction),
            lowered(|topic| has_compaction(topic).then_some(topic.delete_retention_ms))
                .map(Self::Tombstones),
            (may_be_remote && !new.storage_enable && !new.download_on_disable)
                .then_some(Self::Remote),
        ];
        deletions.into_iter().flatten().collect()
    }

    /// What a change of a topic's or of the brokers' configs would delete. It sends no request for unrelated configs.
    ///
    /// # Errors
    /// The resource's configs cannot be described, so the effect is unknown.
    pub async fn of_change(
        admin: &Admin,
        resource: &Resource,
        operations: &[(String, AlterOp)],
    ) -> client::Result<TopicsByDeletion> {
        let mut found = TopicsByDeletion::new();
        if resource.kind == ResourceKind::Group
            || !operations.iter().any(|(key, _)| is_deletion_key(key))
        {
            return Ok(found);
        }
        let mut retention_times = NewRetentionTimes::default();
        let mut add_topic = |name: &str, before: &TopicConfigSources| {
            let after = before.altered(resource, operations);
            retention_times.add(name, before, &after);
            for deletion in Self::between(before, &after) {
                found.entry(deletion).or_default().push(name.to_owned());
            }
        };
        if resource.kind == ResourceKind::Topic {
            // The synonyms of the topic's configs suffice for a user who may not describe brokers.
            let defaults = TopicConfigSources::of_broker(admin, None)
                .await
                .unwrap_or_default();
            let before = defaults.with_topic(&admin.describe_configs(resource, false).await?);
            add_topic(&resource.name, &before);
            retention_times.add_deletions(admin, &mut found).await;
            return Ok(found);
        }
        let defaults = TopicConfigSources::of_broker(admin, resource.name.parse().ok()).await?;
        let cluster = admin.client().all_topics().await?;
        let mut names: Vec<String> = cluster.topics.keys().map(ToString::to_string).collect();
        names.sort();
        let mut is_complete =
            !crate::access::hidden_topics::may_exist(admin, &[], |_| true).await?;
        for (name, entries) in admin.topic_configs(&names, &DELETION_KEYS).await? {
            let Ok(entries) = entries else {
                is_complete = false;
                continue;
            };
            // Another broker may have described the topic.
            let mut before = TopicConfigSources {
                topic: defaults.with_topic(&entries).topic,
                ..defaults.clone()
            };
            if InternalTopic::named(&name).is_some() {
                before.cluster.remove(RESTORE_SUSPENDS_CLEANUP);
            }
            add_topic(&name, &before);
        }
        retention_times.add_deletions(admin, &mut found).await;
        if !is_complete {
            found.extend(
                Self::between(&defaults, &defaults.altered(resource, operations))
                    .into_iter()
                    .map(|deletion| (deletion, Vec::new())),
            );
        }
        Ok(found)
    }
}

pub(crate) const fn has_retention(topic: &TopicConfig) -> bool {
    topic.cleanup_delete && topic.mirror_source.is_none()
}

const fn has_compaction(topic: &TopicConfig) -> bool {
    topic.cleanup_compact && topic.min_compaction_lag_ms < i64::MAX
}

fn is_cleanup_suspended(sources: &TopicConfigSources) -> bool {
    sources.with_layers(|layers| layers.broker_value(RESTORE_SUSPENDS_CLEANUP))
        == Some(ConfigValue::Boolean(true))
}

/// Whether this is one of [`DELETION_KEYS`], the broker config from which one is inherited, or
/// [`RESTORE_SUSPENDS_CLEANUP`].
pub fn is_deletion_key(name: &str) -> bool {
    let mut keys = DELETION_KEYS
        .iter()
        .filter_map(|key| config::key(ConfigKeyScope::Topic, key));
    name == RESTORE_SUSPENDS_CLEANUP
        || keys.any(|key| key.name() == name || key.synonym_names().contains(&name))
}

impl fmt::Display for RecordDeletion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let age = |ms| quantity::duration(Duration::from_millis(ms));
        match *self {
            Self::OlderThan(ms) => write!(f, "records older than {}", age(ms)),
            Self::BeyondSize(bytes) => write!(
                f,
                "the oldest records beyond {} per partition",
                quantity::size(bytes)
            ),
            Self::Compaction => f.write_str("all records but the latest of each key"),
            Self::Tombstones(ms) => write!(f, "tombstones older than {}", age(ms)),
            Self::Remote => f.write_str("the records that are only in tiered storage"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lower_effective_limit_deletes_records() {
        use RecordDeletion::{BeyondSize, Compaction, OlderThan, Remote, Tombstones};
        let sources = |text: &str| {
            let mut sources = TopicConfigSources::default();
            sources
                .file
                .insert("log.retention.hours".to_owned(), "1".to_owned());
            let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
            sources
                .topic
                .extend(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())));
            sources
        };
        let (compact, tiered) = ("cleanup.policy=compact", "remote.storage.enable=true");
        for (before, after, expected) in [
            ("", "retention.ms=30", vec![OlderThan(30)]),
            ("", "retention.ms=3600001", vec![]),
            ("", "retention.ms=-1 retention.bytes=5", vec![BeyondSize(5)]),
            ("retention.ms=-1", "", vec![OlderThan(3_600_000)]),
            ("raudal.mirror.source=a", "", vec![OlderThan(3_600_000)]),
            (compact, "", vec![OlderThan(3_600_000)]),
            (compact, "cleanup.policy=compact retention.ms=1", vec![]),
            ("", compact, vec![Compaction, Tombstones(86_400_000)]),
            (tiered, "remote.log.delete.on.disable=true", vec![Remote]),
            (tiered, "raudal.remote.download.on.disable=true", vec![]),
            (
                tiered,
                "remote.storage.enable=true local.retention.ms=1",
                vec![],
            ),
        ] {
            let found = RecordDeletion::between(&sources(before), &sources(after));
            assert_eq!(found, expected, "from {before:?} to {after:?}");
        }
    }
}
