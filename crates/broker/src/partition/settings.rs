//! A topic's configuration, prepared for use by its partitions on every request.

use std::time::Duration;

use config::topic::{CompressionType, MessageTimestampType, TopicConfig};
use metadata::TieringMode;
use protocol::records::{
    self, BatchValidationRules, Compression, CompressionLevels, TopicCompression,
};
use storage::LogConfig;
use types::TimestampMs;
use types::{OFFSETS_TOPIC, SCHEMAS_TOPIC, SHARE_STATE_TOPIC};

use super::disk_work::SyncRule;

/// The most that a batch may inflate to where records have to be looked at.
pub(crate) const DECOMPRESSED_BYTES_MAX: usize = 100 * 1024 * 1024;

/// A topic's configuration, worked out once per change and shared by its partitions.
#[derive(Clone, Debug)]
pub(crate) struct TopicSettings {
    pub(crate) verifies_transactions: bool,
    pub(crate) config: TopicConfig,
    pub(crate) log: LogConfig,
    /// The role of the bucket that the configuration asks for; `None` if it asks for no change.
    pub(crate) tiering_mode: Option<TieringMode>,
    pub(super) sync: SyncRule,
    rules: BatchValidationRules,
}

/// The broker configs that apply to all of its topics.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BrokerTopicSettings {
    /// Without a bucket no archiver runs, so the log has to apply the retention itself.
    pub(crate) has_bucket: bool,
    /// `producer.id.expiration.ms`.
    pub(crate) producer_id_expiration: Duration,
    /// `raudal.check.compressed.records`.
    pub(crate) checks_compressed: bool,
    /// `transaction.partition.verification.enable`.
    pub(crate) verifies_transactions: bool,
}

impl TopicSettings {
    pub(crate) fn new(name: &str, config: TopicConfig, of_broker: &BrokerTopicSettings) -> Self {
        let tiering_mode = tiering_mode(name, &config);
        Self {
            tiering_mode,
            log: LogConfig {
                is_tiered: of_broker.has_bucket && tiering_mode == Some(TieringMode::Tiered),
                ..log_config(&config, of_broker.producer_id_expiration)
            },
            sync: SyncRule::new(config.flush_messages, config.flush_ms),
            verifies_transactions: of_broker.verifies_transactions,
            rules: rules(&config, of_broker.checks_compressed),
            config,
        }
    }

    /// What a batch must satisfy now.
    pub(crate) fn rules(&self, is_zstd_allowed: bool, now_ms: TimestampMs) -> BatchValidationRules {
        BatchValidationRules {
            is_zstd_allowed,
            now_ms,
            ..self.rules.clone()
        }
    }

    /// Whether records are synced before they are acknowledged.
    pub(crate) fn is_durable(&self) -> bool {
        self.sync.is_durable()
    }

    /// Whether the leader sets the timestamps of records.
    pub(crate) fn has_log_append_time(&self) -> bool {
        self.rules.timestamp_type == records::TimestampType::LogAppendTime
    }

    /// Whether keys or values have to match schemas of the registry.
    pub(crate) fn validates_schemas(&self) -> bool {
        self.config.key_validation.is_some() || self.config.value_validation.is_some()
    }

    /// Whether produced batches may be compressed at other levels than the defaults, which can take a second for
    /// each megabyte.
    pub(crate) fn compresses_at_custom_level(&self) -> bool {
        self.rules.compression_levels != CompressionLevels::DEFAULT
    }

    /// Whether tiering is being switched off, and the replicas download the bucket's records first.
    pub(crate) fn downloads_before_disabling(&self) -> bool {
        self.tiering_mode == Some(TieringMode::Disabled) && self.config.remote.download_on_disable
    }

    /// Whether old records may be deleted at all, which a topic that is only compacted refuses.
    pub(crate) fn may_delete_records(&self) -> bool {
        self.config.cleanup_delete || !self.config.cleanup_compact
    }
}

fn tiering_mode(name: &str, config: &TopicConfig) -> Option<TieringMode> {
    let remote = &config.remote;
    // A restore needs these topics, and their coordinators replay the whole local log.
    let is_always_copied = [OFFSETS_TOPIC, SCHEMAS_TOPIC, SHARE_STATE_TOPIC].contains(&name);
    if remote.delete_on_disable && !remote.storage_enable {
        Some(TieringMode::Disabled)
    } else if is_always_copied || (remote.storage_enable && config.cleanup_compact) {
        Some(TieringMode::Copied)
    } else {
        remote.storage_enable.then_some(TieringMode::Tiered)
    }
}

fn log_config(config: &TopicConfig, producer_id_expiration: Duration) -> LogConfig {
    // The mirror trims its topics to the start of their source.
    let has_retention = config.mirror_source.is_none();
    LogConfig {
        is_durable: config.flush_messages == 1,
        segment_bytes: unsigned(config.segment_bytes.into()),
        segment_ms: config.segment_ms,
        segment_jitter_ms: config.segment_jitter_ms,
        segment_index_bytes: unsigned(config.segment_index_bytes.into()),
        index_interval_bytes: unsigned(config.index_interval_bytes.into()),
        retention_ms: config.retention_ms.filter(|_| has_retention),
        ages_from_write: config.ages_from_write,
        retention_bytes: config
            .retention_bytes
            .filter(|_| has_retention)
            .map(unsigned),
        delete: config.cleanup_delete,
        compact: config.cleanup_compact,
        min_cleanable_dirty_ratio: config.min_cleanable_dirty_ratio,
        min_compaction_lag_ms: config.min_compaction_lag_ms,
        max_compaction_lag_ms: config.max_compaction_lag_ms,
        delete_retention_ms: config.delete_retention_ms,
        compression_levels: compression_levels(config),
        file_delete_delay_ms: config.file_delete_delay_ms,
        producer_id_expiration_ms: i64::try_from(producer_id_expiration.as_millis())
            .unwrap_or(i64::MAX),
        ..LogConfig::default()
    }
}

fn rules(config: &TopicConfig, checks_compressed: bool) -> BatchValidationRules {
    BatchValidationRules {
        message_bytes_max: usize::try_from(config.max_message_bytes).unwrap_or(0),
        segment_bytes: usize::try_from(config.segment_bytes).unwrap_or(0),
        is_compacted: config.cleanup_compact,
        timestamp_type: match config.message_timestamp_type {
            MessageTimestampType::CreateTime => records::TimestampType::CreateTime,
            MessageTimestampType::LogAppendTime => records::TimestampType::LogAppendTime,
        },
        timestamp_before_max_ms: config.message_timestamp_before_max_ms,
        timestamp_after_max_ms: config.message_timestamp_after_max_ms,
        compression: match config.compression_type {
            CompressionType::Producer => TopicCompression::Producer,
            CompressionType::Uncompressed => TopicCompression::Fixed(Compression::None),
            CompressionType::Gzip => TopicCompression::Fixed(Compression::Gzip),
            CompressionType::Snappy => TopicCompression::Fixed(Compression::Snappy),
            CompressionType::Lz4 => TopicCompression::Fixed(Compression::Lz4),
            CompressionType::Zstd => TopicCompression::Fixed(Compression::Zstd),
        },
        compression_levels: forced_codec_level(config),
        is_zstd_allowed: true,
        checks_compressed,
        record_bytes_max: usize::try_from(config.max_decompressed_message_bytes).unwrap_or(0),
        decompressed_bytes_max: DECOMPRESSED_BYTES_MAX,
        now_ms: 0,
    }
}

/// The level of the codec that the topic forces. The levels of other codecs do not concern produced batches.
fn forced_codec_level(config: &TopicConfig) -> CompressionLevels {
    let mut levels = CompressionLevels::DEFAULT;
    match config.compression_type {
        CompressionType::Gzip => levels.gzip = config.compression_gzip_level,
        CompressionType::Lz4 => levels.lz4 = config.compression_lz4_level,
        CompressionType::Zstd => levels.zstd = config.compression_zstd_level,
        CompressionType::Producer | CompressionType::Uncompressed | CompressionType::Snappy => {}
    }
    levels
}

fn compression_levels(config: &TopicConfig) -> CompressionLevels {
    CompressionLevels {
        gzip: config.compression_gzip_level,
        lz4: config.compression_lz4_level,
        zstd: config.compression_zstd_level,
    }
}

/// Sizes are never negative once validated.
fn unsigned(bytes: i64) -> u64 {
    u64::try_from(bytes).unwrap_or(0)
}
