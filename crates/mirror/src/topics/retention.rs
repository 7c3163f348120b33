//! Finds the copies that would remove records which their originals keep.

use std::time::Duration;

use client::admin::{AlterOp, ConfigEntry, ConfigSynonym, Resource};

use super::configs::{
    self, DELETE_RETENTION_MS, MIN_COMPACTION_LAG_MS, POLICY, RETENTION_BYTES, RETENTION_MS,
};
use super::{describe, list, remote_names, source_names};
use crate::{AliasedCluster, ClusterPair, Result, mirror_topic};

/// The keys that decide which records a topic keeps.
pub(crate) const KEYS: [&str; 5] = [
    POLICY,
    RETENTION_MS,
    RETENTION_BYTES,
    DELETE_RETENTION_MS,
    MIN_COMPACTION_LAG_MS,
];

/// The brokers' keys for `retention.ms` in the order of their precedence, with their units in milliseconds.
const BROKER_KEYS: [(&str, i64); 3] = [
    ("log.retention.ms", 1),
    ("log.retention.minutes", 60_000),
    ("log.retention.hours", 3_600_000),
];

/// An existing copy needs more disk for a longer retention, so it gets one only from this level of `raudal.version`.
const EXTENDS_EXISTING_LEVEL: i16 = 15;

/// Whether `one` value of a key in [`KEYS`] keeps records that the `other` removes.
pub(super) fn keeps_more(key: &str, one: &str, other: &str) -> bool {
    if key == POLICY {
        return config::items(other).any(|cleanup| !one.contains(cleanup));
    }
    limit(one, 1) > limit(other, 1)
}

/// The keys by which the copy would remove records that its original keeps, with the original's value and the copy's.
pub(crate) fn shortfalls<'a>(
    original: &'a [ConfigEntry],
    copy: &'a [ConfigEntry],
) -> impl Iterator<Item = (&'static str, &'a str, &'a str)> {
    let has_effect = |key: &&str| match *key {
        POLICY => true,
        RETENTION_MS | RETENTION_BYTES => configs::is_expiring(copy),
        _ => configs::is_compacted(copy),
    };
    KEYS.into_iter().filter(has_effect).filter_map(|key| {
        let (kept, copied) = (configs::value(original, key)?, configs::value(copy, key)?);
        keeps_more(key, kept, copied).then_some((key, kept, copied))
    })
}

/// The value that a topic inherits from this key of the brokers, in the unit of the topic's key.
pub(super) fn inherited_value(synonym: &ConfigSynonym) -> Option<String> {
    let value = synonym.value.as_deref()?;
    match BROKER_KEYS.iter().find(|(key, _)| *key == synonym.name) {
        Some((_, unit_ms)) => Some(limit(value, *unit_ms)?.to_string()),
        None => Some(value.to_owned()),
    }
}

/// The configs that keep the target's defaults from deleting records that the source keeps.
pub(super) async fn extensions(
    pair: &ClusterPair,
    (original, copy): (&[ConfigEntry], &[ConfigEntry]),
    is_new: bool,
) -> Result<Vec<(String, AlterOp)>> {
    let changes: Vec<_> = configs::lower_bounds(original, &pair.rules)
        .filter(|(key, value)| {
            configs::own_value(copy, key).is_none()
                && configs::value(copy, key).is_some_and(|found| keeps_more(key, value, found))
        })
        .map(|(key, value)| (key.to_owned(), AlterOp::Set(value.to_owned())))
        .collect();
    let is_due = is_new
        || changes.is_empty()
        || mirror_topic::has_level(&pair.target, EXTENDS_EXISTING_LEVEL).await?;
    Ok(if is_due { changes } else { Vec::new() })
}

/// A warning about these copies, if there are any.
pub(crate) async fn warning(pair: &ClusterPair) -> Result<Option<String>> {
    let (source, target) = (&pair.source, &pair.target);
    let listed = list(pair).await?;
    let originals = describe(source, source_names(&listed)).await?;
    let copies = describe(target, remote_names(&listed)).await?;
    let inherited = broker_retention(target).await;
    let all = listed.iter().zip(originals).zip(copies);
    let mut shorter = all.filter_map(|((topic, original), copy)| {
        let original = original
            .ok()
            .filter(|entries| configs::is_expiring(entries))?;
        let copy_ms = if let Ok(entries) = copy {
            duration_ms(&entries, RETENTION_MS, 1)?
        } else {
            let mut extended = configs::lower_bounds(&original, &pair.rules);
            inherited.filter(|_| !extended.any(|(key, _)| key == RETENTION_MS))?
        };
        let is_shorter = copy_ms < duration_ms(&original, RETENTION_MS, 1)?
            && !configs::is_copied(&original, RETENTION_MS, &pair.rules);
        is_shorter.then_some((&topic.remote, copy_ms))
    });
    Ok(shorter.next().map(|(first, copy_ms)| {
        let more = match shorter.count() {
            0 => String::new(),
            count => format!(" and {count} more topics"),
        };
        format!(
            "{} keeps {first}{more} for a shorter time than {} (retention.ms={copy_ms}), so a group that lags behind \
             would skip records in a failover; set use.defaults.from = source",
            target.alias, source.alias
        )
    }))
}

/// The retention of a new topic. `None` if the principal may not describe the brokers' configs.
async fn broker_retention(side: &AliasedCluster) -> Option<i64> {
    let broker = Resource::broker(*side.client().cluster().brokers.keys().next()?);
    let entries = side.admin.describe_configs(&broker, false).await.ok()?;
    let mut keys = BROKER_KEYS.into_iter();
    keys.find_map(|(key, unit_ms)| duration_ms(&entries, key, unit_ms))
}

/// The time for which compaction keeps a tombstone; zero if it is unknown.
pub(super) fn of_tombstones(entries: &[ConfigEntry]) -> Duration {
    let ms = duration_ms(entries, DELETE_RETENTION_MS, 1).unwrap_or(0);
    Duration::from_millis(ms.unsigned_abs())
}

fn duration_ms(entries: &[ConfigEntry], key: &str, unit_ms: i64) -> Option<i64> {
    limit(configs::value(entries, key)?, unit_ms)
}

/// A negative value means no limit.
pub(super) fn limit(value: &str, unit: i64) -> Option<i64> {
    let value: i64 = value.trim().parse().ok()?;
    Some(if value < 0 {
        i64::MAX
    } else {
        value.saturating_mul(unit)
    })
}

#[cfg(test)]
mod tests {
    use client::admin::ConfigSource::Topic;

    use super::*;

    #[test]
    fn a_copy_falls_short_by_each_key_that_removes_more_under_its_policy() {
        for (policy, key, kept, copied, is_short) in [
            ("delete", RETENTION_MS, "-1", "5", true),
            ("delete", RETENTION_MS, "5", "-1", false),
            ("delete", RETENTION_BYTES, "6", "5", true),
            ("compact", RETENTION_MS, "6", "5", false),
            ("compact", DELETE_RETENTION_MS, "6", "5", true),
            ("delete", MIN_COMPACTION_LAG_MS, "6", "5", false),
            ("", POLICY, "delete", "compact", true),
            ("", POLICY, "compact", "compact,delete", true),
            ("", POLICY, "delete, compact", "compact", false),
        ] {
            let [original, copy] = [kept, copied].map(|value| {
                [
                    configs::entry(key, value, Topic),
                    configs::entry(POLICY, policy, Topic),
                ]
            });
            let found = shortfalls(&original, &copy).next();
            assert_eq!(
                found,
                is_short.then_some((key, kept, copied)),
                "{key}={copied}"
            );
        }
    }
}
