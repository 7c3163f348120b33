//! Whether retention explains that a replica's log starts later than the leader's.
//!
//! Each replica deletes old segments on its own, every `log.retention.check.interval.ms` since its broker started. So
//! the log start offsets of healthy replicas differ for minutes.

use client::admin::{ConfigEntry, TieredOffsetSpec};
use client::{Admin, IsolationLevel, OffsetSpec};
use types::{Clock as _, Offset, SystemClock, TimestampMs, TopicPartition};

/// How far this machine's clock may be behind the brokers' clocks.
const CLOCKS_DIFFER_MS: i64 = 60_000;

/// A topic's retention limits, and the admin client to look up its records with.
#[derive(Debug)]
pub struct AuditRetention<'a> {
    limits: Limits,
    admin: &'a Admin,
    clock: SystemClock,
}

/// `retention.ms` and `retention.bytes`; `None` if there is no limit, or the user may not describe it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Limits {
    ms: Option<i64>,
    bytes: Option<i64>,
}

impl<'a> AuditRetention<'a> {
    /// Reads the limits from the topic's configs.
    #[must_use]
    pub fn new(configs: &[ConfigEntry], admin: &'a Admin) -> Self {
        let limit = |name: &str| {
            let config = configs.iter().find(|config| config.name == name)?;
            config.value.as_deref().and_then(limit)
        };
        Self {
            limits: Limits {
                ms: limit("retention.ms"),
                bytes: limit("retention.bytes"),
            },
            admin,
            clock: SystemClock::new(),
        }
    }

    /// Whether retention may delete everything below `start`, which a broker's replica has already deleted.
    pub(super) async fn explains(
        &self,
        partition: &TopicPartition,
        broker: i32,
        start: Offset,
    ) -> bool {
        // A new replica of a tiered partition starts where the bucket ends.
        if self.last_tiered(partition).await >= Some(start - 1) {
            return true;
        }
        if let Some(since) = self.limits.kept_since(self.clock.wall_ms())
            && let Some(first_kept) = self.first_since(partition, since).await
            && is_before(start, first_kept)
        {
            return true;
        }
        match self.limits.bytes {
            None => false,
            // A segment is only deleted if the log stays larger than the limit without it.
            Some(limit) => self.size(partition, broker).await >= Some(limit),
        }
    }

    /// The last offset in tiered storage, -1 if there is none; `None` if it is unknown.
    async fn last_tiered(&self, partition: &TopicPartition) -> Option<Offset> {
        let asked = std::slice::from_ref(partition);
        let found = self
            .admin
            .list_tiered_offsets(asked, TieredOffsetSpec::LatestTiered);
        Some(found.await.ok()??.remove(partition)?.ok()?.offset)
    }

    /// The offset of the leader's first record at or after a time, -1 if there is none; `None` if the leader does not
    /// answer.
    async fn first_since(&self, partition: &TopicPartition, since: TimestampMs) -> Option<Offset> {
        let asked = [(partition.clone(), OffsetSpec::Timestamp(since))];
        let level = IsolationLevel::ReadUncommitted;
        let mut found = self.admin.list_offsets(&asked, level).await.ok()?;
        Some(found.remove(partition)?.ok()?.offset)
    }

    /// The size of a replica on its broker's disk.
    async fn size(&self, partition: &TopicPartition, broker: i32) -> Option<i64> {
        let dirs = self.admin.describe_log_dirs(broker).await.ok()?;
        let mut replicas = dirs.into_iter().flat_map(|dir| dir.replicas);
        let replica = replicas.find(|it| it.partition == *partition && !it.is_future)?;
        Some(replica.size_bytes)
    }
}

impl Limits {
    /// Records at or after this time are kept; `None` if time limits nothing.
    fn kept_since(self, now_ms: TimestampMs) -> Option<TimestampMs> {
        let since = now_ms.saturating_add(CLOCKS_DIFFER_MS) - self.ms?;
        (since > 0).then_some(since)
    }
}

/// Kafka writes -1 for no limit.
fn limit(text: &str) -> Option<i64> {
    text.parse().ok().filter(|limit| *limit >= 0)
}

/// Whether all records below `start` may be deleted. `first_kept` is -1 if every record may.
const fn is_before(start: Offset, first_kept: Offset) -> bool {
    first_kept < 0 || start <= first_kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_kept_for_as_long_as_retention_says() {
        let kept_since = |ms| Limits { ms, bytes: None }.kept_since(10_000_000);
        assert_eq!(kept_since(Some(1_000_000)), Some(9_060_000));
        // A retention longer than the time since 1970, and an unlimited one.
        assert_eq!(kept_since(Some(i64::MAX)), None);
        assert_eq!(kept_since(None), None);
        assert_eq!((limit("-1"), limit("0"), limit("x")), (None, Some(0), None));
    }

    #[test]
    fn a_replica_lacks_only_what_is_due_if_it_begins_before_the_first_record_that_is_kept() {
        assert!(is_before(4096, 4096));
        assert!(is_before(4096, 5000));
        assert!(is_before(4096, -1));
        assert!(!is_before(4096, 4095));
        assert!(!is_before(4096, 0));
    }
}
