//! Which settings of a topic its copy gets.

use std::collections::BTreeMap;

use client::admin::{AlterOp, ConfigEntry, ConfigSource};

use crate::settings::{Purpose, Rules};

pub(crate) const SIZE_LIMIT: &str = "max.message.bytes";
/// A migration closes the source's topics with these limits: first to the size of a transaction's marker, then wholly.
pub(crate) const NARROW: &str = "78";
pub(crate) const CLOSED: &str = "0";
const TIME_TYPE: &str = "message.timestamp.type";
/// A broker refuses records whose time is further from its clock. Copies have passed that check long ago.
const TIME_LIMITS: [&str; 2] = [
    "message.timestamp.before.max.ms",
    "message.timestamp.after.max.ms",
];
const NO_LIMIT: &str = "9223372036854775807";
const IN_SYNC: &str = "min.insync.replicas";

/// The beginnings of keys that are about the source's brokers, disks or version.
const LOCAL: [&str; 7] = [
    "follower.replication.throttled.",
    "leader.replication.throttled.",
    "local.retention.",
    "message.downconversion.",
    "message.format.",
    "message.timestamp.difference.",
    "remote.",
];

/// Keys that decide which records a topic takes and keeps. A migration keeps their values also if they come from the
/// brokers: with the target's `log.retention.hours` it might delete what it has just copied.
const OF_RECORDS: [&str; 11] = [
    "cleanup.policy",
    "compression.type",
    "delete.retention.ms",
    "max.compaction.lag.ms",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
    SIZE_LIMIT,
    TIME_TYPE,
    TIME_LIMITS[0],
    TIME_LIMITS[1],
];

/// Who writes to a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// The mirror, whose records keep their times.
    Copying,
    /// The applications.
    TakenOver,
}

/// What a copy is to have for one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wish<'a> {
    /// This value, as a setting of the topic.
    Own(&'a str),
    /// This value, from the topic or from the brokers.
    Effective(&'a str),
    /// The value of the target's brokers.
    Default,
    /// Any value.
    Any,
}

fn wish<'a>(entry: &'a ConfigEntry, rules: &Rules, stage: Stage) -> Wish<'a> {
    let (name, is_migration) = (entry.name.as_str(), rules.purpose == Purpose::Migration);
    let is_local = LOCAL.iter().any(|start| name.starts_with(start));
    let value = entry.value.as_deref();
    let Some(value) = value.filter(|_| !is_local && !rules.configs_excluded.matches(name)) else {
        return Wish::Any;
    };
    let is_copying = stage == Stage::Copying;
    match entry.source {
        _ if name == SIZE_LIMIT && [NARROW, CLOSED].contains(&value) => Wish::Any,
        _ if is_copying && TIME_LIMITS.contains(&name) => Wish::Effective(NO_LIMIT),
        _ if is_copying && is_migration && name == TIME_TYPE => Wish::Effective("CreateTime"),
        ConfigSource::Topic => Wish::Own(value),
        _ if rules.copies_defaults => Wish::Effective(value),
        _ if is_migration && OF_RECORDS.contains(&name) => Wish::Effective(value),
        _ if is_migration && name == IN_SYNC && value != "1" => Wish::Effective(value),
        ConfigSource::DynamicBroker | ConfigSource::DynamicDefaultBroker if !is_migration => {
            Wish::Effective(value)
        }
        _ => Wish::Default,
    }
}

/// The settings with which a copy is created. The others follow when its defaults are known.
pub(super) fn at_creation(source: &[ConfigEntry], rules: &Rules) -> BTreeMap<String, String> {
    let own = source
        .iter()
        .filter_map(|entry| match wish(entry, rules, Stage::Copying) {
            Wish::Own(value) => Some((entry.name.clone(), value.to_owned())),
            _ => None,
        });
    own.collect()
}

/// What has to change in a copy that exists.
pub(super) fn changes(
    (source, target): (&[ConfigEntry], &[ConfigEntry]),
    rules: &Rules,
    stage: Stage,
) -> Vec<(String, AlterOp)> {
    let change = |entry: &ConfigEntry| {
        let there = target.iter().find(|it| it.name == entry.name);
        let value = there.and_then(|it| it.value.as_deref());
        let is_own = there.is_some_and(|it| it.source == ConfigSource::Topic);
        let mut synonyms = there.into_iter().flat_map(|it| &it.synonyms);
        let of_brokers = synonyms.find(|it| it.source != ConfigSource::Topic);
        let of_brokers = of_brokers.and_then(|it| it.value.as_deref());
        let operation = match wish(entry, rules, stage) {
            Wish::Own(wanted) if !is_own || value != Some(wanted) => {
                AlterOp::Set(wanted.to_owned())
            }
            Wish::Effective(wanted) if there.is_some() && value != Some(wanted) => {
                match is_own && of_brokers == Some(wanted) {
                    true => AlterOp::Delete,
                    false => AlterOp::Set(wanted.to_owned()),
                }
            }
            Wish::Default if is_own => AlterOp::Delete,
            _ => return None,
        };
        Some((entry.name.clone(), operation))
    };
    // Brokers before 3.6 have no limits for times, and their copies need none.
    let is_newer =
        |it: &&ConfigEntry| TIME_LIMITS.contains(&&*it.name) && value(source, &it.name).is_none();
    let newer = target
        .iter()
        .filter(is_newer)
        .filter(|_| stage == Stage::Copying);
    source.iter().chain(newer).filter_map(change).collect()
}

/// The value of a key.
pub(crate) fn value<'a>(entries: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    entries.iter().find(|it| it.name == key)?.value.as_deref()
}

/// Whether retention deletes records.
pub(crate) fn is_expiring(entries: &[ConfigEntry]) -> bool {
    value(entries, "cleanup.policy").is_some_and(|policy| policy.contains("delete"))
}

pub(crate) fn is_compacted(entries: &[ConfigEntry]) -> bool {
    value(entries, "cleanup.policy").is_some_and(|policy| policy.contains("compact"))
}

#[cfg(test)]
mod tests {
    use client::admin::ConfigSource::{Default, StaticBroker, Topic};

    use super::*;
    use crate::migrate;
    use crate::settings::Choice;

    fn entries(all: &[(&str, &str, ConfigSource)]) -> Vec<ConfigEntry> {
        let entry = |(name, value, source): &(&str, &str, ConfigSource)| ConfigEntry {
            name: (*name).to_owned(),
            value: Some((*value).to_owned()),
            source: *source,
            is_read_only: false,
            is_sensitive: false,
            synonyms: Vec::new(),
            documentation: None,
        };
        all.iter().map(entry).collect()
    }

    #[test]
    fn a_migration_keeps_the_retention_of_the_brokers_and_stamps_times_only_at_its_end() {
        let rules = migrate::rules("k", Choice::all(), Choice::all());
        let source = entries(&[
            ("retention.ms", "-1", StaticBroker),
            ("segment.bytes", "5000000", StaticBroker),
            ("segment.ms", "7", Default),
            ("remote.storage.enable", "true", Topic),
            (SIZE_LIMIT, CLOSED, Topic),
            (TIME_TYPE, "LogAppendTime", Topic),
        ]);
        let target = entries(&[
            ("retention.ms", "604800000", Default),
            ("segment.bytes", "1073741824", Default),
            ("segment.ms", "9", Topic),
            (SIZE_LIMIT, "2000000", Topic),
            (TIME_TYPE, "CreateTime", Default),
        ]);
        let set = |key: &str, value: &str| (key.to_owned(), AlterOp::Set(value.to_owned()));
        let mut expected = vec![
            set("retention.ms", "-1"),
            ("segment.ms".to_owned(), AlterOp::Delete),
        ];
        assert_eq!(
            changes((&source, &target), &rules, Stage::Copying),
            expected
        );
        assert_eq!(at_creation(&source, &rules), BTreeMap::new());
        expected.push(set(TIME_TYPE, "LogAppendTime"));
        assert_eq!(
            changes((&source, &target), &rules, Stage::TakenOver),
            expected
        );
    }
}
