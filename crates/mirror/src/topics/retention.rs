//! Finds the copies that would keep their records for a shorter time than their originals.

use client::admin::{ConfigEntry, Resource};

use super::configs::{self, RETENTION_MS};
use super::{describe, list, remote_names, source_names};
use crate::{AliasedCluster, ClusterPair, Result};

/// The brokers' keys for `retention.ms` in the order of their precedence, with their units in milliseconds.
const BROKER_KEYS: [(&str, i64); 3] = [
    ("log.retention.ms", 1),
    ("log.retention.minutes", 60_000),
    ("log.retention.hours", 3_600_000),
];

/// A warning about these copies, if there are any.
pub(crate) async fn warning(pair: &ClusterPair) -> Result<Option<String>> {
    let (source, target) = (&pair.source, &pair.target);
    let listed = list(pair).await?;
    let originals = describe(source, source_names(&listed)).await?;
    let copies = describe(target, remote_names(&listed)).await?;
    let default_ms = broker_default_ms(target).await;
    let all = listed.iter().zip(originals).zip(copies);
    let mut shorter = all.filter_map(|((topic, original), copy)| {
        let original = original
            .ok()
            .filter(|entries| configs::is_expiring(entries))?;
        let copy_ms = copy.map_or(default_ms, |entries| duration_ms(&entries, RETENTION_MS, 1))?;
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

/// `None` if the principal may not describe the brokers' configs.
async fn broker_default_ms(side: &AliasedCluster) -> Option<i64> {
    let broker = Resource::broker(*side.client().cluster().brokers.keys().next()?);
    let entries = side.admin.describe_configs(&broker, false).await.ok()?;
    let mut keys = BROKER_KEYS.into_iter();
    keys.find_map(|(key, unit_ms)| duration_ms(&entries, key, unit_ms))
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
