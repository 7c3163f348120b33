//! Rejects records whose timestamps are so old that the topic's retention would delete them at its next check.

use std::sync::Once;
use std::time::Duration;

use client::Admin;
use client::admin::{ConfigEntry, ConfigSource, Resource};
use config::topic::MessageTimestampType;
use inspect::record_age::counts_from_write_by_default;
use inspect::topic_config_sources::TopicConfigSources;
use types::{Clock as _, SystemClock, TimestampMs};

use crate::failure::{CommandFailure, Result};
use crate::output::note;
use crate::{quantity, time_spec};

const RETENTION_MS: &str = "retention.ms";

/// How a topic's retention treats the timestamps of new records.
#[derive(Debug)]
pub(super) enum TimestampExpiry {
    /// No timestamp makes a record expire early.
    Never,
    /// A record expires this many milliseconds after its timestamp.
    After(i64),
    /// The topic's configs cannot be described.
    Unknown { reason: String, warning: Once },
}

impl TimestampExpiry {
    pub(super) async fn of_topic(admin: &Admin, topic: &str) -> Self {
        let entries = match admin.describe_configs(&Resource::topic(topic), false).await {
            Ok(entries) => entries,
            Err(error) => {
                return Self::Unknown {
                    reason: error.to_string(),
                    warning: Once::new(),
                };
            }
        };
        let from_write = counts_from_write_by_default(admin).await;
        Self::of_configs(&entries, from_write.unwrap_or(false))
    }

    fn of_configs(entries: &[ConfigEntry], default_counts_from_write: bool) -> Self {
        let config = TopicConfigSources::default()
            .with_topic(entries)
            .effective();
        let is_default = entries
            .iter()
            .any(|entry| entry.name == RETENTION_MS && entry.source == ConfigSource::Default);
        let counts_from_write = (is_default && default_counts_from_write)
            || config.message_timestamp_type == MessageTimestampType::LogAppendTime;
        match config.retention_ms {
            Some(ms) if config.cleanup_delete && !counts_from_write => Self::After(ms),
            _ => Self::Never,
        }
    }

    /// Fails if a record with this timestamp is already expired.
    pub(super) fn check(&self, topic: &str, timestamp_ms: TimestampMs) -> Result {
        let retention_ms = match self {
            Self::Never => return Ok(()),
            Self::After(retention_ms) => *retention_ms,
            Self::Unknown { reason, warning } => {
                warning.call_once(|| {
                    note(&format!(
                        "warning: records with old timestamps may be deleted within minutes, because the retention of \
                         topic {topic} is unknown: {reason}"
                    ));
                });
                return Ok(());
            }
        };
        if SystemClock::new().wall_ms().saturating_sub(timestamp_ms) <= retention_ms {
            return Ok(());
        }
        let message = format!(
            "the record is already expired: its timestamp is {}, and the retention of topic {topic} is {}",
            time_spec::display(timestamp_ms),
            quantity::duration(Duration::from_millis(retention_ms.unsigned_abs()))
        );
        Err(CommandFailure::failed(message)
            .hint(format!(
                "to keep such records, raise the retention first: kcli config set topic/{topic} {RETENTION_MS}=-1"
            ))
            .hint("or replace their timestamps with --timestamp now")
            .hint("to write them although the broker may delete them within minutes, add --allow-expired"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_expire_records_unless_the_age_counts_from_the_write() {
        use ConfigSource::{Default, StaticBroker, Topic};
        const WEEK: (&str, &str, ConfigSource) = (RETENTION_MS, "604800000", Default);
        const HOUR: (&str, &str, ConfigSource) = (RETENTION_MS, "3600000", Topic);
        let (week, hour) = (Some(604_800_000), Some(3_600_000));
        let policy = |value| ("cleanup.policy", value, Topic);
        let append_time = ("message.timestamp.type", "LogAppendTime", StaticBroker);
        for (configs, from_write, expected) in [
            (vec![WEEK], false, week),
            (vec![WEEK], true, None),
            (vec![(WEEK.0, WEEK.1, StaticBroker)], true, week),
            (vec![HOUR], true, hour),
            (vec![(RETENTION_MS, "-1", StaticBroker)], false, None),
            (vec![HOUR, policy("compact")], false, None),
            (vec![HOUR, policy("compact,delete")], false, hour),
            (vec![HOUR, append_time], false, None),
        ] {
            let entry = |&(name, value, source): &(&str, &str, ConfigSource)| ConfigEntry {
                name: name.to_owned(),
                value: Some(value.to_owned()),
                source,
                is_read_only: false,
                is_sensitive: false,
                synonyms: Vec::new(),
                documentation: None,
            };
            let entries: Vec<_> = configs.iter().map(entry).collect();
            let found = match TimestampExpiry::of_configs(&entries, from_write) {
                TimestampExpiry::After(ms) => Some(ms),
                _ => None,
            };
            assert_eq!(found, expected, "{configs:?}, {from_write}");
        }
    }
}
