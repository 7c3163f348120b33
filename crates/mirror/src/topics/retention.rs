//! Finds the copies that would keep their records for a shorter time than their originals.

use client::admin::{AlterOp, ConfigEntry, Resource};

use super::configs::{self, RETENTION_MS};
use super::{describe, list, remote_names, source_names};
use crate::{AliasedCluster, ClusterPair, Result, mirror_topic};

/// The brokers' keys for `retention.ms` in the order of their precedence, with their units in milliseconds.
const BROKER_KEYS: [(&str, i64); 3] = [
    ("log.retention.ms", 1),
    ("log.retention.minutes", 60_000),
    ("log.retention.hours", 3_600_000),
];

/// An existing copy needs more disk for a longer retention, so it gets one only from this level of `raudal.version`.
const EXTENDS_EXISTING_LEVEL: i16 = 15;

/// The configs that keep the target's defaults from deleting records that the source keeps.
pub(super) async fn extensions(
    pair: &ClusterPair,
    (original, copy): (&[ConfigEntry], &[ConfigEntry]),
    is_new: bool,
) -> Result<Vec<(String, AlterOp)>> {
    let changes: Vec<_> = configs::instead_of_defaults(original, &pair.rules)
        .filter(|(key, _)| configs::is_default(copy, key))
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
            let (inherited_ms, is_set) = inherited?;
            let mut replaced = configs::instead_of_defaults(&original, &pair.rules);
            (is_set || !replaced.any(|(key, _)| key == RETENTION_MS)).then_some(inherited_ms)?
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

/// The retention of a new topic, and whether the brokers set it. `None` if the principal may not describe their configs.
async fn broker_retention(side: &AliasedCluster) -> Option<(i64, bool)> {
    let broker = Resource::broker(*side.client().cluster().brokers.keys().next()?);
    let entries = side.admin.describe_configs(&broker, false).await.ok()?;
    let mut keys = BROKER_KEYS.into_iter();
    keys.find_map(|(key, unit_ms)| {
        let is_set = !configs::is_default(&entries, key);
        Some((duration_ms(&entries, key, unit_ms)?, is_set))
    })
}

/// A negative value means no limit.
fn duration_ms(entries: &[ConfigEntry], key: &str, unit_ms: i64) -> Option<i64> {
    let value: i64 = configs::value(entries, key)?.trim().parse().ok()?;
    Some(if value < 0 {
        i64::MAX
    } else {
        value.saturating_mul(unit_ms)
    })
}
