//! Determines the configs of a topic's copy.

use std::collections::BTreeMap;

use client::admin::{AlterOp, ConfigEntry, ConfigSource};
use config::ConfigKeyScope;

use super::retention;
use crate::settings::{FlowPolicy, FlowPurpose, TopicDefaultsOrigin};

pub(crate) const SIZE_LIMIT: &str = "max.message.bytes";
/// A migration closes the source's topics with these limits: first to the size of a transaction's marker, then wholly.
pub(crate) const NARROW: &str = "78";
pub(crate) const CLOSED: &str = "1";
/// Up to 0.5.0, topics were closed with this limit, which Redpanda rejects.
const FORMERLY_CLOSED: &str = "0";
/// The size limit of a migration's copy until the cut-over: the source may hold batches from before its limit was lowered.
pub(crate) const NO_SIZE_LIMIT: &str = "2147483647";
pub(super) const POLICY: &str = "cleanup.policy";
pub(super) const RETENTION_BYTES: &str = "retention.bytes";
pub(super) const RETENTION_MS: &str = "retention.ms";
pub(super) const DELETE_RETENTION_MS: &str = "delete.retention.ms";
pub(super) const MIN_COMPACTION_LAG_MS: &str = "min.compaction.lag.ms";
pub(super) const UNLIMITED: &str = "-1";
/// With these, a broker rejects records whose schema is not in the registry of its own cluster.
pub(crate) const VALIDATION: [&str; 2] = [
    "confluent.key.schema.validation",
    "confluent.value.schema.validation",
];
const TIME_TYPE: &str = "message.timestamp.type";
/// A broker refuses records whose time is further from its clock. Copies have passed that check long ago.
pub(super) const TIME_LIMITS: [&str; 2] = [
    "message.timestamp.before.max.ms",
    "message.timestamp.after.max.ms",
];
pub(super) const NO_LIMIT: &str = "9223372036854775807";
pub(crate) const IN_SYNC: &str = "min.insync.replicas";

/// The beginnings of keys that are about the source's brokers or disks.
const LOCAL: [&str; 6] = [
    "follower.replication.throttled.",
    "leader.replication.throttled.",
    "local.retention.",
    config::MIRROR_SOURCE_CONFIG,
    "raudal.remote.",
    "remote.",
];

/// Keys that decide which records a topic takes and keeps. A migration keeps their values also if they come from the
/// brokers: with the target's `log.retention.hours` it might delete what it has just copied.
const OF_RECORDS: [&str; 11] = [
    POLICY,
    "compression.type",
    DELETE_RETENTION_MS,
    "max.compaction.lag.ms",
    MIN_COMPACTION_LAG_MS,
    RETENTION_BYTES,
    RETENTION_MS,
    SIZE_LIMIT,
    TIME_TYPE,
    TIME_LIMITS[0],
    TIME_LIMITS[1],
];

/// The stage of a copy, which determines who writes to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CopyStage {
    /// The mirror writes, and its records keep their timestamps.
    Copying,
    /// Applications write.
    TakenOver,
}

/// What a copy is to have for one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wish<'a> {
    /// This value, as a setting of the topic.
    Own(&'a str),
    /// This value, from the topic or from the brokers.
    Effective(&'a str),
    /// The value of the target's brokers, unless this one keeps more records.
    AtLeast(&'a str),
    /// The value of the target's brokers.
    Default,
    /// Any value.
    Any,
}

/// Whether the copy's checks are lifted, so that it accepts all that its source holds. `MirrorAppend` skips them anyway.
fn is_relaxed(rules: &FlowPolicy, stage: CopyStage) -> bool {
    stage == CopyStage::Copying && !rules.preserves_offsets
}

/// Whether the copies are meant to replace their originals under the same names.
pub(crate) fn is_successor(rules: &FlowPolicy) -> bool {
    rules.purpose == FlowPurpose::Migration || rules.preserves_offsets
}

fn wish<'a>(entry: &'a ConfigEntry, rules: &FlowPolicy, stage: CopyStage) -> Wish<'a> {
    let (name, is_migration) = (entry.name.as_str(), rules.purpose == FlowPurpose::Migration);
    let value = entry.value.as_deref();
    let Some(value) = value.filter(|_| !is_omitted(name, rules)) else {
        return Wish::Any;
    };
    let is_copying = is_relaxed(rules, stage);
    let is_successor = is_successor(rules);
    match entry.source {
        _ if is_copying && is_migration && name == SIZE_LIMIT => Wish::Effective(NO_SIZE_LIMIT),
        _ if name == SIZE_LIMIT && is_closing_limit(value) => Wish::Any,
        _ if is_copying && TIME_LIMITS.contains(&name) => Wish::Effective(NO_LIMIT),
        _ if is_copying && is_migration && name == TIME_TYPE => Wish::Effective("CreateTime"),
        _ if is_copying && is_migration && VALIDATION.contains(&name) => Wish::Effective("false"),
        // The schema ids in a mirror's records belong to the source's registry.
        _ if !is_successor && name.starts_with("confluent.") => Wish::Default,
        ConfigSource::Topic => Wish::Own(value),
        _ if rules.defaults == TopicDefaultsOrigin::Source => Wish::Effective(value),
        _ if is_successor && OF_RECORDS.contains(&name) => Wish::Effective(value),
        _ if is_successor && name == IN_SYNC && value != "1" => Wish::Effective(value),
        ConfigSource::DynamicBroker | ConfigSource::DynamicDefaultBroker if !is_migration => {
            Wish::Effective(value)
        }
        // The operator may have set it on the copy. The cut-over removes what the migration itself has set.
        _ if is_migration => Wish::Any,
        _ if rules.defaults == TopicDefaultsOrigin::Unset && retention::KEYS.contains(&name) => {
            Wish::AtLeast(value)
        }
        _ => Wish::Default,
    }
}

/// The values that the source inherits, and that its copy needs if the target's defaults keep fewer records.
pub(super) fn lower_bounds<'a>(
    source: &'a [ConfigEntry],
    rules: &FlowPolicy,
) -> impl Iterator<Item = (&'a str, &'a str)> {
    source
        .iter()
        .filter_map(|entry| match wish(entry, rules, CopyStage::Copying) {
            Wish::AtLeast(value) => Some((entry.name.as_str(), value)),
            _ => None,
        })
}

/// Whether the copy gets the source's value for this key.
pub(super) fn is_copied(source: &[ConfigEntry], key: &str, rules: &FlowPolicy) -> bool {
    let entry = source.iter().find(|entry| entry.name == key);
    let wish = entry.map(|entry| wish(entry, rules, CopyStage::Copying));
    matches!(wish, Some(Wish::Own(_) | Wish::Effective(_)))
}

/// Whether the key is never copied: it is about the source's brokers, or only another product or an older version has it.
pub(crate) fn is_local(key: &str) -> bool {
    LOCAL.iter().any(|start| key.starts_with(start))
        || config::key(ConfigKeyScope::Topic, key).is_none()
}

fn is_omitted(key: &str, rules: &FlowPolicy) -> bool {
    is_local(key) || rules.configs_excluded.matches(key)
}

/// The keys that are set on the source's topic, and that its copy does not get.
pub(super) fn omitted_keys(source: &[ConfigEntry], rules: &FlowPolicy) -> Vec<String> {
    let copied = own_at(source, rules, CopyStage::TakenOver);
    // The size limit is missing only while the topic is closed.
    let keys = own(source).map(|(key, _)| key);
    let keys = keys.filter(|key| *key != SIZE_LIMIT || is_omitted(key, rules));
    let omitted = keys.filter(|key| !copied.contains_key(*key));
    omitted.map(str::to_owned).collect()
}

/// The settings of a migration's copy that has to accept records without a key, which its compacted source holds from before
/// it was compacted. The copy keeps all that compaction would keep.
pub(crate) fn without_compaction(source: &[ConfigEntry]) -> [(&'static str, &str); 3] {
    let retention_ms = value(source, RETENTION_MS).filter(|_| is_expiring(source));
    [
        (POLICY, "delete"),
        (RETENTION_BYTES, UNLIMITED),
        (RETENTION_MS, retention_ms.unwrap_or(UNLIMITED)),
    ]
}

/// Whether the copy has the settings of [`without_compaction`], which then stay until the cut-over.
fn is_compaction_suspended(source: &[ConfigEntry], target: &[ConfigEntry]) -> bool {
    is_compacted(source)
        && own_value(target, POLICY) == Some("delete")
        && own_value(target, RETENTION_BYTES) == Some(UNLIMITED)
}

/// The settings with which a copy is created. The others follow when its defaults are known. Compaction cannot
/// follow, because a target may tier the topics that are created without it.
pub(super) fn at_creation(source: &[ConfigEntry], rules: &FlowPolicy) -> BTreeMap<String, String> {
    let mut configs = own_at(source, rules, CopyStage::Copying);
    let policy = source
        .iter()
        .find(|entry| entry.name == POLICY && is_compacted(source));
    let policy = match policy.map(|entry| wish(entry, rules, CopyStage::Copying)) {
        Some(Wish::Effective(value)) => Some(value),
        Some(Wish::AtLeast(value)) if !is_expiring(source) => Some(value),
        _ => None,
    };
    configs.extend(policy.map(|value| (POLICY.to_owned(), value.to_owned())));
    configs
}

/// The topic-level settings of the source that its copy has at this stage.
pub(crate) fn own_at(
    source: &[ConfigEntry],
    rules: &FlowPolicy,
    stage: CopyStage,
) -> BTreeMap<String, String> {
    let own = source
        .iter()
        .filter_map(|entry| match wish(entry, rules, stage) {
            Wish::Own(value) => Some((entry.name.clone(), value.to_owned())),
            _ => None,
        });
    own.collect()
}

/// The values that the source inherits, that its copy gets after its creation, and that a topic policy can limit.
pub(super) fn inherited_under_policy(
    source: &[ConfigEntry],
    rules: &FlowPolicy,
) -> impl Iterator<Item = (String, String)> {
    source
        .iter()
        .filter(|entry| config::topic_policy::TOPIC_KEYS.contains(&entry.name.as_str()))
        .filter_map(
            move |entry| match wish(entry, rules, CopyStage::TakenOver) {
                Wish::Effective(value) => Some((entry.name.clone(), value.to_owned())),
                _ => None,
            },
        )
}

/// What has to change in a copy that exists.
pub(crate) fn changes(
    (source, target): (&[ConfigEntry], &[ConfigEntry]),
    rules: &FlowPolicy,
    stage: CopyStage,
) -> Vec<(String, AlterOp)> {
    let is_migration = rules.purpose == FlowPurpose::Migration;
    let is_suspended =
        is_migration && is_relaxed(rules, stage) && is_compaction_suspended(source, target);
    let overrides = is_suspended.then(|| without_compaction(source));
    let change = |entry: &ConfigEntry| {
        let mut overrides = overrides.iter().flatten();
        let overridden = overrides.find(|(key, _)| *key == entry.name);
        let wish = overridden.map_or_else(|| wish(entry, rules, stage), |(_, to)| Wish::Own(to));
        let there = target.iter().find(|it| it.name == entry.name);
        let value = there.and_then(|it| it.value.as_deref());
        let is_own = there.is_some_and(|it| it.source == ConfigSource::Topic);
        let mut synonyms = there.into_iter().flat_map(|it| &it.synonyms);
        let inherited = synonyms.find(|it| it.source != ConfigSource::Topic);
        let of_brokers = inherited.and_then(|it| it.value.as_deref());
        let is_same = |found: Option<&str>, wanted: &str| {
            found.is_some_and(|found| is_same_value(&entry.name, found, wanted))
        };
        let operation = match wish {
            Wish::Own(wanted) if !is_own || !is_same(value, wanted) => {
                AlterOp::Set(wanted.to_owned())
            }
            Wish::Effective(wanted) if there.is_some() && !is_same(value, wanted) => {
                if is_own && is_same(of_brokers, wanted) {
                    AlterOp::Delete
                } else {
                    AlterOp::Set(wanted.to_owned())
                }
            }
            // `retention::extensions` decides about a copy that inherits its value.
            Wish::AtLeast(wanted) if is_own => {
                let inherited = inherited.and_then(retention::inherited_value);
                if inherited.is_some_and(|it| !retention::keeps_more(&entry.name, wanted, &it)) {
                    AlterOp::Delete
                } else if is_same(value, wanted) {
                    return None;
                } else {
                    AlterOp::Set(wanted.to_owned())
                }
            }
            Wish::Default if is_own => AlterOp::Delete,
            _ => return None,
        };
        Some((entry.name.clone(), operation))
    };
    // A check that the source does not have must not reject its records: brokers before 3.6 have no timestamp limits, and
    // Apache Kafka has no schema validation.
    let is_check =
        |key: &str| TIME_LIMITS.contains(&key) || (is_migration && VALIDATION.contains(&key));
    let target_only = target.iter().filter(|entry| {
        is_relaxed(rules, stage) && is_check(&entry.name) && value(source, &entry.name).is_none()
    });
    source
        .iter()
        .chain(target_only)
        .filter_map(change)
        .collect()
}

/// Clusters may spell a value differently: Raudal 0.3.0 returns the text that was set, and Kafka the canonical form.
pub(crate) fn is_same_value(key: &str, one: &str, other: &str) -> bool {
    config::is_same_value(ConfigKeyScope::Topic, key, one, other)
}

/// A config that no cluster has reported.
pub(super) fn entry(key: &str, value: &str, source: ConfigSource) -> ConfigEntry {
    ConfigEntry {
        name: key.to_owned(),
        value: Some(value.to_owned()),
        source,
        is_read_only: false,
        is_sensitive: false,
        synonyms: Vec::new(),
        documentation: None,
    }
}

/// The value of a key.
pub(crate) fn value<'a>(entries: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    entries.iter().find(|it| it.name == key)?.value.as_deref()
}

/// The value of a key, if it is set on the topic.
pub(crate) fn own_value<'a>(entries: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    own(entries).find_map(|(name, value)| (name == key).then_some(value))
}

/// The keys and values that are set on the topic.
pub(crate) fn own(entries: &[ConfigEntry]) -> impl Iterator<Item = (&str, &str)> {
    let own = entries
        .iter()
        .filter(|entry| entry.source == ConfigSource::Topic);
    own.filter_map(|entry| Some((entry.name.as_str(), entry.value.as_deref()?)))
}

/// Whether a cut-over or a promotion has closed the topic by its size limit.
pub(crate) fn is_closed(entries: &[ConfigEntry]) -> bool {
    value(entries, SIZE_LIMIT).is_some_and(is_closing_limit)
}

fn is_closing_limit(limit: &str) -> bool {
    [NARROW, CLOSED, FORMERLY_CLOSED].contains(&limit)
}

/// Whether retention deletes records.
pub(crate) fn is_expiring(entries: &[ConfigEntry]) -> bool {
    value(entries, POLICY).is_some_and(|policy| policy.contains("delete"))
}

pub(crate) fn is_compacted(entries: &[ConfigEntry]) -> bool {
    value(entries, POLICY).is_some_and(|policy| policy.contains("compact"))
}

#[cfg(test)]
mod tests {
    use client::admin::ConfigSource::{Default, StaticBroker, Topic};

    use super::*;
    use crate::migrate;
    use crate::settings::NameFilter;

    fn entries(all: &[(&str, &str, ConfigSource)]) -> Vec<ConfigEntry> {
        let each = all
            .iter()
            .map(|(key, value, source)| entry(key, value, *source));
        each.collect()
    }

    fn set(key: &str, value: &str) -> (String, AlterOp) {
        (key.to_owned(), AlterOp::Set(value.to_owned()))
    }

    fn migration() -> FlowPolicy {
        migrate::rules("k", NameFilter::all(), NameFilter::all())
    }

    #[test]
    fn a_migration_keeps_the_retention_of_the_brokers_and_checks_records_only_at_its_end() {
        let source = entries(&[
            ("retention.ms", "-1", StaticBroker),
            ("segment.bytes", "5000000", StaticBroker),
            ("segment.ms", "7", Default),
            ("remote.storage.enable", "true", Topic),
            (SIZE_LIMIT, "1000", Topic),
            (TIME_TYPE, "LogAppendTime", Topic),
            (VALIDATION[1], "true", Topic),
        ]);
        let target = entries(&[
            ("retention.ms", "604800000", Default),
            ("segment.bytes", "1073741824", Default),
            ("segment.ms", "9", Topic),
            (SIZE_LIMIT, "2000000", Topic),
            (TIME_TYPE, "CreateTime", Default),
            (VALIDATION[0], "true", Topic),
        ]);
        let at = |stage| changes((&source, &target), &migration(), stage);
        let copying = [
            set("retention.ms", "-1"),
            set(SIZE_LIMIT, NO_SIZE_LIMIT),
            set(VALIDATION[0], "false"),
        ];
        assert_eq!(at(CopyStage::Copying), copying);
        assert_eq!(at_creation(&source, &migration()), BTreeMap::new());
        let taken_over = [
            set("retention.ms", "-1"),
            set(SIZE_LIMIT, "1000"),
            set(TIME_TYPE, "LogAppendTime"),
            set(VALIDATION[1], "true"),
        ];
        assert_eq!(at(CopyStage::TakenOver), taken_over);
    }

    #[test]
    fn a_copy_is_created_with_inherited_compaction_and_without_the_sources_use_of_its_bucket() {
        let source = entries(&[
            (POLICY, "compact", StaticBroker),
            ("raudal.remote.replication.enable", "true", Topic),
        ]);
        let expected = BTreeMap::from([(POLICY.to_owned(), "compact".to_owned())]);
        assert_eq!(at_creation(&source, &migration()), expected);
    }

    #[test]
    fn suspended_compaction_keeps_all_records_until_the_cut_over() {
        let source = entries(&[
            (POLICY, "compact", Topic),
            (RETENTION_BYTES, "100", Topic),
            (RETENTION_MS, "5", Default),
        ]);
        let target = entries(&without_compaction(&source).map(|(key, value)| (key, value, Topic)));
        assert_eq!(value(&target, RETENTION_MS), Some(UNLIMITED));
        let at = |stage| changes((&source, &target), &migration(), stage);
        assert_eq!(at(CopyStage::Copying), []);
        let restored = [
            set(POLICY, "compact"),
            set(RETENTION_BYTES, "100"),
            set(RETENTION_MS, "5"),
        ];
        assert_eq!(at(CopyStage::TakenOver), restored);
    }

    #[test]
    fn a_mirror_leaves_schema_validation_out_and_removes_it_from_older_copies() {
        let rules = FlowPolicy {
            purpose: FlowPurpose::Mirror,
            ..migration()
        };
        let validated = entries(&[(VALIDATION[1], "true", Topic)]);
        assert_eq!(at_creation(&validated, &rules), BTreeMap::new());
        assert_eq!(changes((&validated, &[]), &rules, CopyStage::Copying), []);
        assert_eq!(
            changes((&validated, &validated), &rules, CopyStage::Copying),
            [(VALIDATION[1].to_owned(), AlterOp::Delete)]
        );
    }

    #[test]
    fn a_copy_keeps_what_the_sources_brokers_keep_unless_the_targets_defaults_are_chosen() {
        let rules = |defaults| FlowPolicy {
            purpose: FlowPurpose::Mirror,
            defaults,
            ..migration()
        };
        let (unset, target) = (
            rules(TopicDefaultsOrigin::Unset),
            rules(TopicDefaultsOrigin::Target),
        );
        let source = entries(&[(RETENTION_MS, "7200000", StaticBroker)]);
        assert_eq!(lower_bounds(&source, &unset).count(), 1);
        assert_eq!(lower_bounds(&source, &target).count(), 0);
        let with = |own, inherited_hours: &str| {
            let mut copy = entries(&[(RETENTION_MS, own, Topic)]);
            copy[0].synonyms.push(client::admin::ConfigSynonym {
                name: "log.retention.hours".to_owned(),
                value: Some(inherited_hours.to_owned()),
                source: StaticBroker,
            });
            changes((&source, &copy), &unset, CopyStage::Copying)
        };
        assert_eq!(with("7200000", "1"), []);
        assert_eq!(with("5", "1"), [set(RETENTION_MS, "7200000")]);
        assert_eq!(with("5", "2"), [(RETENTION_MS.to_owned(), AlterOp::Delete)]);
        let compacted = entries(&[(POLICY, "compact", StaticBroker)]);
        assert_eq!(at_creation(&compacted, &unset)[POLICY], "compact");
    }

    #[test]
    fn the_keys_of_other_products_are_named_and_not_sent() {
        let keys = [
            "confluent.tier.enable",
            "redpanda.remote.write",
            "write.caching",
        ];
        let source = entries(&keys.map(|key| (key, "true", Topic)));
        assert_eq!(
            changes((&source, &[]), &migration(), CopyStage::TakenOver),
            []
        );
        assert_eq!(omitted_keys(&source, &migration()), keys);
    }

    #[test]
    fn another_spelling_of_a_value_is_no_change() {
        let ratio = "min.cleanable.dirty.ratio";
        let source = entries(&[
            (POLICY, "compact, delete", StaticBroker),
            (ratio, "0.10", Topic),
        ]);
        let target = entries(&[(POLICY, "compact,delete", Topic), (ratio, "0.1", Topic)]);
        assert_eq!(
            changes((&source, &target), &migration(), CopyStage::Copying),
            []
        );
    }
}
