//! The typed configuration of a topic.

mod remote;

pub use remote::{RemoteTopicConfig, check_remote};

use crate::config_error::ConfigError;
use crate::key::{ConfigKey, ConfigKeyScope};
use crate::layers::{ConfigLayers, MIN_INSYNC_REPLICAS};
use crate::properties::Properties;
use crate::table;
use crate::value::ConfigValue;

/// The topic config that makes a topic a read-only mirror. Only a request that names it changes or removes it.
pub const MIRROR_SOURCE_CONFIG: &str = "raudal.mirror.source";

/// The topic config that makes a topic durable if it is 1.
pub const FLUSH_MESSAGES: &str = "flush.messages";
/// The brokers' default for it.
pub const BROKER_FLUSH_MESSAGES: &str = "log.flush.interval.messages";
/// Kafka's default of both, and ours below level 15 of `raudal.version`.
pub const FORMER_FLUSH_MESSAGES: i64 = i64::MAX;

/// The codec in which the leader stores batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CompressionType {
    /// The producer's codec.
    Producer,
    /// No compression.
    Uncompressed,
    /// gzip.
    Gzip,
    /// snappy.
    Snappy,
    /// lz4.
    Lz4,
    /// zstd.
    Zstd,
}

/// `message.timestamp.type`: the source of a record's timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MessageTimestampType {
    /// The producer sets the timestamp.
    CreateTime,
    /// The leader sets the timestamp when it appends the record.
    LogAppendTime,
}

/// The subject under which the schema of a key or value has to be registered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubjectStrategy {
    /// `TOPIC-key` or `TOPIC-value`.
    Topic,
    /// The full name of the record.
    Record,
    /// The topic, a hyphen, and that name.
    TopicRecord,
}

/// All settings of a topic. Fields are named like their keys.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicConfig {
    /// Whether `cleanup.policy` has `delete`: old segments are deleted by time and size.
    pub cleanup_delete: bool,
    /// Whether `cleanup.policy` has `compact`: only the last record of each key is kept.
    pub cleanup_compact: bool,
    /// The codec in which batches are stored.
    pub compression_type: CompressionType,
    /// 1 to 9, or -1 for the codec's default.
    pub compression_gzip_level: i32,
    /// 1 to 17.
    pub compression_lz4_level: i32,
    /// -131072 to 22.
    pub compression_zstd_level: i32,
    /// The strategy for keys, if `confluent.key.schema.validation` is on.
    pub key_validation: Option<SubjectStrategy>,
    /// The same for values.
    pub value_validation: Option<SubjectStrategy>,
    /// `confluent.schema.validation.context.name`; `None` for the default context.
    pub validation_context: Option<String>,
    /// How long tombstones are kept after their first compaction.
    pub delete_retention_ms: i64,
    /// How long the files of a deleted segment stay on disk.
    pub file_delete_delay_ms: i64,
    /// Records between two forced flushes.
    pub flush_messages: i64,
    /// Time between two forced flushes.
    pub flush_ms: i64,
    /// Bytes of log between two index entries.
    pub index_interval_bytes: i32,
    /// A record is compacted at the latest after this time.
    pub max_compaction_lag_ms: i64,
    /// The largest record of a compressed batch, after decompression.
    pub max_decompressed_message_bytes: i32,
    /// The largest batch, compressed, including the header.
    pub max_message_bytes: i32,
    /// How far a record's timestamp may be ahead of the leader's clock.
    pub message_timestamp_after_max_ms: i64,
    /// How far a record's timestamp may be behind the leader's clock.
    pub message_timestamp_before_max_ms: i64,
    /// The clock from which timestamps come.
    pub message_timestamp_type: MessageTimestampType,
    /// Share of the log that may be dirty before it is compacted.
    pub min_cleanable_dirty_ratio: f64,
    /// A record is not compacted before this time.
    pub min_compaction_lag_ms: i64,
    /// `min.insync.replicas` as it was set; see [`TopicConfig::min_insync_replicas`] for the effective value.
    pub min_insync_replicas_set: Option<i32>,
    /// `raudal.mirror.source`, which is set while the topic is a read-only mirror.
    pub mirror_source: Option<String>,
    /// Whether segment files get their full size when they are created.
    pub preallocate: bool,
    /// Tiered storage.
    pub remote: RemoteTopicConfig,
    /// Old segments are deleted beyond this size; `None` means no limit.
    pub retention_bytes: Option<i64>,
    /// Old segments are deleted after this time; `None` means no limit.
    pub retention_ms: Option<i64>,
    /// Whether a record's age counts from its write at the earliest, which it does while no key sets `retention_ms`.
    pub ages_from_write: bool,
    /// Size at which a new segment begins.
    pub segment_bytes: i32,
    /// Largest size of a segment's index files.
    pub segment_index_bytes: i32,
    /// Up to this much is subtracted from `segment_ms` at random, so that segments do not all end at the same time.
    pub segment_jitter_ms: i64,
    /// Age at which a new segment begins.
    pub segment_ms: i64,
    /// Whether a replica outside the ISR may lead, and lose records, if no other is left.
    pub unclean_leader_election_enable: bool,
}

impl TopicConfig {
    /// How many replicas must be in sync for `acks=all`. If it is not set, half the replication factor, rounded up,
    /// which is safer than Kafka's 1. At most the replication factor.
    #[must_use]
    pub fn min_insync_replicas(&self, replication_factor: i32) -> i32 {
        let factor = replication_factor.max(1);
        self.min_insync_replicas_set
            .unwrap_or_else(|| default_min_insync_replicas(factor))
            .clamp(1, factor)
    }

    /// Lets neither retention nor compaction remove a record.
    pub const fn suspend_cleanup(&mut self) {
        (self.retention_ms, self.retention_bytes) = (None, None);
        (self.min_compaction_lag_ms, self.max_compaction_lag_ms) = (i64::MAX, i64::MAX);
    }
}

/// The default of `min.insync.replicas` for this replication factor.
#[must_use]
pub fn default_min_insync_replicas(replication_factor: i32) -> i32 {
    replication_factor.max(1).saturating_add(1) / 2
}

/// A message for the operator if `min.insync.replicas` in a node's file is not the effective value. `cluster` is the
/// value that is set for all brokers.
#[must_use]
pub fn outvoted_min_insync_replicas(file: &Properties, cluster: Option<&str>) -> Option<String> {
    let own = file.get(MIN_INSYNC_REPLICAS)?.trim();
    let holds = match cluster {
        Some(cluster) if cluster.trim() == own => return None,
        Some(cluster) => cluster.to_owned(),
        None => "half of a topic's replicas, rounded up".to_owned(),
    };
    Some(format!(
        "the file sets {own}, but the cluster-wide value is {holds}; the file applies only when a \
         new cluster is created. To change the value for all brokers, run: kcli config set \
         broker/default {MIN_INSYNC_REPLICAS}={own}"
    ))
}

/// The effective configuration of a topic.
#[must_use]
pub fn effective(layers: &ConfigLayers<'_>) -> TopicConfig {
    let read = TopicConfigReader { layers };
    let cleanup = read.list("cleanup.policy");
    let has_policy = |policy: &str| cleanup.iter().any(|item| item == policy);
    TopicConfig {
        cleanup_delete: has_policy("delete"),
        cleanup_compact: has_policy("compact"),
        compression_type: compression_type(&read.text("compression.type")),
        compression_gzip_level: read.int("compression.gzip.level"),
        compression_lz4_level: read.int("compression.lz4.level"),
        compression_zstd_level: read.int("compression.zstd.level"),
        key_validation: read.validation(
            "confluent.key.schema.validation",
            "confluent.key.subject.name.strategy",
        ),
        value_validation: read.validation(
            "confluent.value.schema.validation",
            "confluent.value.subject.name.strategy",
        ),
        validation_context: Some(read.text("confluent.schema.validation.context.name"))
            .filter(|it| it != "default"),
        delete_retention_ms: read.long("delete.retention.ms"),
        file_delete_delay_ms: read.long("file.delete.delay.ms"),
        flush_messages: read.long("flush.messages"),
        flush_ms: read.long("flush.ms"),
        index_interval_bytes: read.int("index.interval.bytes"),
        max_compaction_lag_ms: read.long("max.compaction.lag.ms"),
        max_decompressed_message_bytes: read.int("max.decompressed.message.bytes"),
        max_message_bytes: read.int("max.message.bytes"),
        message_timestamp_after_max_ms: read.long("message.timestamp.after.max.ms"),
        message_timestamp_before_max_ms: read.long("message.timestamp.before.max.ms"),
        message_timestamp_type: timestamp_type(&read.text("message.timestamp.type")),
        min_cleanable_dirty_ratio: read.double("min.cleanable.dirty.ratio"),
        min_compaction_lag_ms: read.long("min.compaction.lag.ms"),
        min_insync_replicas_set: read.int_if_set("min.insync.replicas"),
        mirror_source: read.text_if_set(MIRROR_SOURCE_CONFIG),
        preallocate: read.boolean("preallocate"),
        remote: RemoteTopicConfig::read(&read),
        retention_bytes: limit(read.long("retention.bytes")),
        retention_ms: limit(read.long("retention.ms")),
        ages_from_write: !is_set(layers, "retention.ms"),
        segment_bytes: read.segment_bytes(),
        segment_index_bytes: read.int("segment.index.bytes"),
        segment_jitter_ms: read.long("segment.jitter.ms"),
        segment_ms: read.long("segment.ms"),
        unclean_leader_election_enable: read.boolean("unclean.leader.election.enable"),
    }
}

/// Whether the topic or the broker sets [`FLUSH_MESSAGES`].
#[must_use]
pub fn has_flush_messages(layers: &ConfigLayers<'_>) -> bool {
    is_set(layers, FLUSH_MESSAGES)
}

fn is_set(layers: &ConfigLayers<'_>, name: &str) -> bool {
    let key = TopicConfigReader::key(name);
    layers.set_value(ConfigKeyScope::Topic, key).is_some()
}

/// Checks all overrides of one topic together. [`check_remote`] checks those of tiered storage.
///
/// # Errors
/// A key is unknown, a value is invalid, or two values contradict each other.
pub fn check<'a>(
    overrides: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Result<(), ConfigError> {
    let mut min_lag = None;
    let mut max_lag = None;
    for (name, text) in overrides {
        match (name, crate::validate(ConfigKeyScope::Topic, name, text)?) {
            ("min.compaction.lag.ms", ConfigValue::Whole(ms)) => min_lag = Some(ms),
            ("max.compaction.lag.ms", ConfigValue::Whole(ms)) => max_lag = Some(ms),
            _ => {}
        }
    }
    match (min_lag, max_lag) {
        (Some(min), Some(max)) if min > max => Err(ConfigError::Conflict(format!(
            "conflict topic config setting min.compaction.lag.ms ({min}) > \
             max.compaction.lag.ms ({max})"
        ))),
        _ => Ok(()),
    }
}

/// Reads the effective values of topic keys.
struct TopicConfigReader<'r, 'a> {
    layers: &'r ConfigLayers<'a>,
}

impl TopicConfigReader<'_, '_> {
    fn key(name: &str) -> &'static ConfigKey {
        table::key(ConfigKeyScope::Topic, name)
            .expect("a topic key named in this file is in the table")
    }

    fn value(&self, name: &str) -> ConfigValue {
        let key = Self::key(name);
        if let Some((value, _)) = self.layers.set_value(ConfigKeyScope::Topic, key) {
            return value;
        }
        let default = key.default_text().unwrap_or_default();
        ConfigValue::parse(key.kind(), default).expect("a default is of its key's type")
    }

    fn long(&self, name: &str) -> i64 {
        match self.value(name) {
            ConfigValue::Whole(n) => n,
            other => unreachable!("{name} is a whole number, not {other:?}"),
        }
    }

    fn int(&self, name: &str) -> i32 {
        i32::try_from(self.long(name)).expect("an int key holds 32 bits")
    }

    fn int_if_set(&self, name: &str) -> Option<i32> {
        match self
            .layers
            .set_value(ConfigKeyScope::Topic, Self::key(name))
        {
            Some((ConfigValue::Whole(n), _)) => i32::try_from(n).ok(),
            _ => None,
        }
    }

    fn text_if_set(&self, name: &str) -> Option<String> {
        let key = Self::key(name);
        match self.layers.set_value(ConfigKeyScope::Topic, key) {
            Some((ConfigValue::Text(text), _)) => Some(text),
            _ => None,
        }
    }

    /// `internal.segment.bytes` allows tests to use smaller segments than operators may.
    fn segment_bytes(&self) -> i32 {
        self.int_if_set("internal.segment.bytes")
            .unwrap_or_else(|| self.int("segment.bytes"))
    }

    fn validation(&self, switch: &str, strategy: &str) -> Option<SubjectStrategy> {
        self.boolean(switch)
            .then(|| match self.text(strategy).rsplit('.').next() {
                Some("RecordNameStrategy") => SubjectStrategy::Record,
                Some("TopicRecordNameStrategy") => SubjectStrategy::TopicRecord,
                _ => SubjectStrategy::Topic,
            })
    }

    fn double(&self, name: &str) -> f64 {
        match self.value(name) {
            ConfigValue::Fraction(x) => x,
            other => unreachable!("{name} is a fraction, not {other:?}"),
        }
    }

    fn boolean(&self, name: &str) -> bool {
        match self.value(name) {
            ConfigValue::Boolean(yes) => yes,
            other => unreachable!("{name} is a boolean, not {other:?}"),
        }
    }

    fn text(&self, name: &str) -> String {
        match self.value(name) {
            ConfigValue::Text(text) => text,
            other => unreachable!("{name} is a text, not {other:?}"),
        }
    }

    fn list(&self, name: &str) -> Vec<String> {
        match self.value(name) {
            ConfigValue::List(items) => items,
            other => unreachable!("{name} is a list, not {other:?}"),
        }
    }
}

fn limit(n: i64) -> Option<i64> {
    (n >= 0).then_some(n)
}

fn compression_type(text: &str) -> CompressionType {
    match text {
        "uncompressed" => CompressionType::Uncompressed,
        "gzip" => CompressionType::Gzip,
        "snappy" => CompressionType::Snappy,
        "lz4" => CompressionType::Lz4,
        "zstd" => CompressionType::Zstd,
        _ => CompressionType::Producer,
    }
}

fn timestamp_type(text: &str) -> MessageTimestampType {
    match text {
        "LogAppendTime" => MessageTimestampType::LogAppendTime,
        _ => MessageTimestampType::CreateTime,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layers::ValueSource;

    fn layered(
        topic: &str,
        broker: &str,
        cluster: &str,
        file: &str,
    ) -> (TopicConfig, Vec<ValueSource>) {
        let read = |text: &str| Properties::parse(text).expect("a properties text");
        let (topic, broker, cluster, file) = (read(topic), read(broker), read(cluster), read(file));
        let layers = ConfigLayers {
            resource: Some(&|name| topic.get(name)),
            broker: Some(&|name| broker.get(name)),
            cluster: Some(&|name| cluster.get(name)),
            file: Some(&|name| file.get(name)),
        };
        let retention = crate::describe::topic(&layers, 1)
            .into_iter()
            .find(|entry| entry.name == "retention.ms")
            .expect("retention.ms is described");
        let sources = retention.synonyms.iter().map(|it| it.source).collect();
        (effective(&layers), sources)
    }

    #[test]
    fn without_overrides_kafkas_defaults_apply() {
        let config = effective(&ConfigLayers::default());
        assert_eq!(config.retention_ms, Some(7 * 24 * 3_600_000));
        assert_eq!(config.retention_bytes, None);
        assert_eq!(config.segment_bytes, 1 << 30);
        assert_eq!(config.max_message_bytes, 1_048_588);
        assert!(config.cleanup_delete && !config.cleanup_compact);
        assert_eq!(config.compression_type, CompressionType::Producer);
        assert_eq!(
            config.message_timestamp_type,
            MessageTimestampType::CreateTime
        );
    }

    #[test]
    fn the_nearest_place_wins_and_every_place_is_described() {
        let (config, sources) = layered(
            "retention.ms=5",
            "log.retention.ms=6",
            "log.retention.ms=7",
            "log.retention.minutes=8",
        );
        assert_eq!(config.retention_ms, Some(5));
        use ValueSource::{Broker, Cluster, Default, File, Topic};
        assert_eq!(sources, [Topic, Broker, Cluster, File, Default]);
        let (config, _) = layered("", "", "log.retention.ms=7", "log.retention.ms=6");
        assert_eq!(config.retention_ms, Some(7));
    }

    #[test]
    fn retention_in_minutes_and_hours_is_turned_into_milliseconds() {
        let retention = |file| layered("", "", "", file).0.retention_ms;
        assert_eq!(retention("log.retention.hours=2"), Some(7_200_000));
        assert_eq!(
            retention("log.retention.hours=2\nlog.retention.minutes=3"),
            Some(180_000)
        );
        assert_eq!(
            retention("log.retention.minutes=3\nlog.retention.ms=4"),
            Some(4)
        );
        assert_eq!(retention("log.retention.hours=-1"), None);
        assert_eq!(
            layered("", "", "", "log.roll.hours=1").0.segment_ms,
            3_600_000
        );
    }

    #[test]
    fn unset_min_insync_replicas_is_half_the_replicas_rounded_up() {
        let config = effective(&ConfigLayers::default());
        let unset: Vec<i32> = (1..=6)
            .map(|factor| config.min_insync_replicas(factor))
            .collect();
        assert_eq!(unset, [1, 1, 2, 2, 3, 3]);
        let (config, _) = layered("min.insync.replicas=2", "", "", "");
        assert_eq!(config.min_insync_replicas(1), 1);
        assert_eq!(config.min_insync_replicas(3), 2);
    }

    #[test]
    fn min_insync_replicas_of_one_broker_has_no_effect() {
        let line = "min.insync.replicas=3";
        assert_eq!(layered("", line, "", line).0.min_insync_replicas_set, None);
        let (config, _) = layered("", "", "min.insync.replicas=2", line);
        assert_eq!(config.min_insync_replicas_set, Some(2));
        let file = Properties::parse(line).expect("a properties text");
        let warning = |cluster| outvoted_min_insync_replicas(&file, cluster);
        assert_eq!(warning(Some("3")), None);
        assert!(warning(Some("2")).expect("another").contains("value is 2;"));
        assert!(warning(None).expect("another").contains("rounded up"));
        assert_eq!(outvoted_min_insync_replicas(&Properties::new(), None), None);
    }

    #[test]
    fn overrides_are_refused_in_kafkas_words() {
        let cases: &[(&[(&str, &str)], &str)] = &[
            (
                &[("retention.ms", "abc")],
                "Invalid value abc for configuration retention.ms: Not a number of type LONG",
            ),
            (
                &[("retention.ms", "-2")],
                "Invalid value -2 for configuration retention.ms: Value must be at least -1",
            ),
            (
                &[("cleanup.policy", "foo")],
                "Invalid value foo for configuration cleanup.policy: String must be one of: \
                 compact, delete",
            ),
            (
                &[("compression.gzip.level", "0")],
                "Invalid value 0 for configuration compression.gzip.level: Value must be between \
                 1 and 9 or equal to -1",
            ),
            (
                &[("preallocate", "yes")],
                "Invalid value yes for configuration preallocate: Expected value to be either \
                 true or false",
            ),
            (
                &[("segment.bytes", "2147483648")],
                "Invalid value 2147483648 for configuration segment.bytes: Not a number of type INT",
            ),
            (&[("no.such", "1")], "Unknown topic config name: no.such"),
            (
                &[("retension.ms", "1")],
                "Unknown topic config name: retension.ms (did you mean retention.ms?)",
            ),
            (
                &[
                    ("min.compaction.lag.ms", "9"),
                    ("max.compaction.lag.ms", "8"),
                ],
                "conflict topic config setting min.compaction.lag.ms (9) > \
                 max.compaction.lag.ms (8)",
            ),
        ];
        for (overrides, message) in cases {
            let error = check(overrides.iter().copied()).expect_err(message);
            assert_eq!(error.to_string(), *message);
        }
        let fine = [
            ("retention.ms", " 7 "),
            ("cleanup.policy", "compact,delete"),
        ];
        assert_eq!(check(fine), Ok(()));
    }
}
