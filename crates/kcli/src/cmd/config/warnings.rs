//! Warnings about config changes that brokers accept, but that delete records, have no effect, or stop a share group.

use std::collections::BTreeMap;

use client::Admin;
use client::admin::{AlterOp, ConfigEntry, Resource, ResourceKind};
use config::remote::TOPIC_DEFAULT_ENABLE;
use inspect::record_deletion::{RecordDeletion, TopicsByDeletion};
use inspect::topic_config_sources::{TopicConfigSources, broker_configs};
use mirror::dead_letters::{DEAD_LETTER_TOPIC, DEAD_LETTERS_ENABLED};
use types::ErrorCode;

use crate::context::CommandContext;

const DEAD_LETTER_PREFIX: &str = "errors.deadletterqueue.topic.name.prefix";
const DEAD_LETTER_AUTO_CREATE: &str = "errors.deadletterqueue.auto.create.topics.enable";
/// How many topics a warning names.
const NAMES_MAX: usize = 10;

/// The warnings about the records that a change may delete. Call it before the change is made.
pub(super) async fn of_deleted_records(
    admin: &Admin,
    resource: &Resource,
    operations: &[(String, AlterOp)],
    context: &CommandContext,
) -> Vec<String> {
    match RecordDeletion::of_change(admin, resource, operations).await {
        Ok(deletions) => of_deletions(&deletions, context),
        Err(error) => vec![of_unknown_deletions(&error)],
    }
}

/// The other warnings about a change that has not been made yet.
pub(super) async fn of_change(
    admin: &Admin,
    resource: &Resource,
    operations: &[(String, AlterOp)],
) -> Vec<String> {
    let mut warnings = Vec::new();
    let sets_local_retention = operations
        .iter()
        .any(|(key, operation)| is_local_retention(key) && *operation != AlterOp::Delete);
    if resource.kind == ResourceKind::Topic
        && sets_local_retention
        && let Ok(entries) = admin.describe_configs(resource, false).await
    {
        let configs = TopicConfigSources::default().with_topic(&entries);
        let configs = configs.altered(resource, operations);
        warnings.extend(of_local_retention(&resource.name, &configs));
    }
    let topic = operations.iter().find_map(|(key, operation)| {
        match (resource.kind, key.as_str(), operation) {
            (ResourceKind::Group, DEAD_LETTER_TOPIC, AlterOp::Set(topic)) if !topic.is_empty() => {
                Some(topic)
            }
            (ResourceKind::Topic, DEAD_LETTERS_ENABLED | "cleanup.policy", _) => {
                Some(&resource.name)
            }
            _ => None,
        }
    });
    let Some(name) = topic else {
        return warnings;
    };
    let topic = Resource::topic(name);
    let configs = admin.describe_configs(&topic, false).await;
    let configs = configs.map(|entries| {
        TopicConfigSources::default()
            .with_topic(&entries)
            .altered(resource, operations)
    });
    if resource.kind == ResourceKind::Group || configs.as_ref().is_ok_and(accepts_dead_letters) {
        let rules = DeadLetterTopicRules::read(admin, &[]).await;
        warnings.extend(rules.warnings(name, configs.as_ref()));
    }
    warnings
}

/// Whether a topic config limits what a tiered topic keeps on the brokers' disks.
fn is_local_retention(key: &str) -> bool {
    matches!(key, "local.retention.ms" | "local.retention.bytes")
}

/// One warning for each limit of local retention that an untiered topic sets.
pub(crate) fn of_local_retention(name: &str, configs: &TopicConfigSources) -> Vec<String> {
    // -2 is the default, which stands for the topic's retention.
    let limits = configs.topic.iter();
    let limits = limits.filter(|(key, value)| is_local_retention(key) && *value != "-2");
    let unused = limits.filter(|_| !configs.effective().remote.storage_enable);
    let warning = |(key, _): (&String, &String)| {
        format!(
            "warning: {key} has no effect, because topic {name} is not tiered (remote.storage.enable); \
             {} limits its retention",
            key.trim_start_matches("local.")
        )
    };
    unused.map(warning).collect()
}

/// The same for a topic that is created with these configs, and that the cluster may tier by default.
pub(crate) async fn of_new_local_retention(
    admin: &Admin,
    name: &str,
    topic: BTreeMap<String, String>,
) -> Vec<String> {
    let configs = TopicConfigSources {
        topic,
        ..TopicConfigSources::default()
    };
    let warnings = of_local_retention(name, &configs);
    if warnings.is_empty() || configs.topic.contains_key("remote.storage.enable") {
        return warnings;
    }
    let enables_tiering = |entry: &ConfigEntry| {
        let value = entry.value.as_deref().unwrap_or_default();
        entry.name == TOPIC_DEFAULT_ENABLE && value.eq_ignore_ascii_case("true")
    };
    match broker_configs(admin, None).await {
        Ok(entries) if !entries.iter().any(enables_tiering) => warnings,
        _ => Vec::new(),
    }
}

/// One warning for each kind of deletion.
pub(crate) fn of_deletions(deletions: &TopicsByDeletion, context: &CommandContext) -> Vec<String> {
    let profile = context
        .profile
        .as_ref()
        .map(|name| format!(" (profile {name})"))
        .unwrap_or_default();
    let warning = |(deletion, names): (&RecordDeletion, &Vec<String>)| {
        let topics = match names.len() {
            0 => "every topic that inherits the default".to_owned(),
            1 => format!("topic {}", names[0]),
            2..=NAMES_MAX => format!("topics {}", names.join(", ")),
            count => format!(
                "topics {} and {} more",
                names[..NAMES_MAX].join(", "),
                count - NAMES_MAX
            ),
        };
        let remedy = match deletion {
            RecordDeletion::Remote => {
                "; they are kept only if raudal.remote.download.on.disable is true until they are downloaded"
            }
            _ => "",
        };
        format!("warning: this change deletes {deletion} from {topics}{profile}{remedy}")
    };
    deletions.iter().map(warning).collect()
}

pub(crate) fn of_unknown_deletions(error: &client::Error) -> String {
    format!("warning: this change may delete records; the current configs are unknown: {error}")
}

pub(crate) fn accepts_dead_letters(topic: &TopicConfigSources) -> bool {
    topic.value(DEAD_LETTERS_ENABLED).as_deref() == Some("true")
}

/// What brokers require of a dead-letter topic.
pub(crate) struct DeadLetterTopicRules {
    prefix: String,
    is_auto_created: bool,
}

impl DeadLetterTopicRules {
    /// The rules after these changes of the brokers' configs. The defaults are assumed if no broker can be described.
    pub(crate) async fn read(admin: &Admin, changes: &[(String, AlterOp)]) -> Self {
        let entries = broker_configs(admin, None).await.unwrap_or_default();
        let value = |key: &str| {
            let value = match changes.iter().find(|(name, _)| name == key) {
                Some((_, AlterOp::Set(value))) => Some(value.as_str()),
                Some(_) => None,
                None => entries
                    .iter()
                    .find(|entry| entry.name == key)
                    .and_then(|entry| entry.value.as_deref()),
            };
            let default = || config::key(config::ConfigKeyScope::Broker, key)?.default_text();
            value.or_else(default).unwrap_or_default()
        };
        Self {
            prefix: value(DEAD_LETTER_PREFIX).to_owned(),
            is_auto_created: value(DEAD_LETTER_AUTO_CREATE).eq_ignore_ascii_case("true"),
        }
    }

    /// Why a topic with these configs, or with this error instead, is unsuitable.
    pub(crate) fn warnings(
        &self,
        name: &str,
        configs: Result<&TopicConfigSources, &client::Error>,
    ) -> Vec<String> {
        const EFFECT: &str = "so dead letters cannot be written, which can stop the share group";
        let mut faults = Vec::new();
        if !name.starts_with(&self.prefix) {
            faults.push(format!(
                "lacks the prefix {:?} ({DEAD_LETTER_PREFIX}), {EFFECT}",
                self.prefix
            ));
        }
        match configs {
            Ok(configs) => {
                if !accepts_dead_letters(configs) {
                    faults.push(format!("lacks {DEAD_LETTERS_ENABLED}=true, {EFFECT}"));
                }
                if configs.effective().cleanup_compact {
                    faults.push("is compacted, so it requires keys and keeps one dead letter per key; set cleanup.policy=delete".to_owned());
                }
            }
            Err(error) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => {
                faults.push(format!("cannot be checked: {error}"));
            }
            Err(_) if self.is_auto_created => {}
            Err(_) => faults.push(format!(
                "does not exist, {EFFECT}; create it with {DEAD_LETTERS_ENABLED}=true"
            )),
        }
        faults
            .iter()
            .map(|fault| format!("warning: the dead-letter topic {name} {fault}"))
            .collect()
    }
}
