//! The settings of one log, typed, with the unit in each name.

use protocol::records::CompressionLevels;

/// The part of a topic's configuration that storage uses. `None` means "no limit" (Kafka's -1 or `Long.MAX_VALUE`).
#[derive(Debug, Clone, PartialEq)]
pub struct LogConfig {
    /// `segment.bytes`: a new segment begins before one grows beyond this.
    pub segment_bytes: u64,
    /// `segment.ms`: a new segment begins when the newest record is this much newer than the segment's first.
    pub segment_ms: i64,
    /// `segment.jitter.ms`: up to this much is subtracted from `segment_ms`, so that partitions that were created
    /// together do not roll at the same time.
    pub segment_jitter_ms: i64,
    /// `segment.index.bytes`: a new segment begins when an index reaches this size.
    pub segment_index_bytes: u64,
    /// `index.interval.bytes`: an index has one entry for about this many bytes of log.
    pub index_interval_bytes: u64,
    /// `retention.ms`: segments whose newest record is older are deleted.
    pub retention_ms: Option<i64>,
    /// Whether `retention_ms` counts from a segment's last write, if that is later than its newest record.
    pub ages_from_write: bool,
    /// `retention.bytes`: the oldest segments beyond this size are deleted.
    pub retention_bytes: Option<u64>,
    /// Whether old records are in a bucket. The log then applies no retention by time or size, and deletes segments as
    /// soon as its start offset has passed them.
    pub is_tiered: bool,
    /// Whether `flush.messages` is 1. It counts only for a new log: see [`Log::set_durable`](crate::Log::set_durable).
    pub is_durable: bool,
    /// Whether `cleanup.policy` contains `delete`.
    pub delete: bool,
    /// Whether `cleanup.policy` contains `compact`.
    pub compact: bool,
    /// `min.cleanable.dirty.ratio`: the log is compacted when more than this share of it is dirty.
    pub min_cleanable_dirty_ratio: f64,
    /// `min.compaction.lag.ms`: records younger than this are not compacted.
    pub min_compaction_lag_ms: i64,
    /// `max.compaction.lag.ms`: records older than this are compacted, whatever the dirty ratio is.
    pub max_compaction_lag_ms: i64,
    /// `delete.retention.ms`: tombstones stay this long after the first compaction they take part in.
    pub delete_retention_ms: i64,
    /// `compression.*.level`: the levels at which compaction compresses the batches that it rewrites.
    pub compression_levels: CompressionLevels,
    /// `file.delete.delay.ms`: time between renaming a file to `.deleted` and removing it.
    pub file_delete_delay_ms: i64,
    /// `producer.id.expiration.ms`: a producer that has been silent for this long is forgotten.
    pub producer_id_expiration_ms: i64,
    /// Whether the checksum of each batch is verified when it is read. Not for batches that this process has written or
    /// verified, and that have been in memory since (`docs/adr/0008-checksums-of-reads.md`).
    pub verify_reads: bool,
}

impl Default for LogConfig {
    /// Kafka's defaults.
    fn default() -> Self {
        const WEEK_MS: i64 = 7 * 24 * 3_600_000;
        Self {
            segment_bytes: 1 << 30,
            segment_ms: WEEK_MS,
            segment_jitter_ms: 0,
            segment_index_bytes: 10 << 20,
            index_interval_bytes: 4096,
            retention_ms: Some(WEEK_MS),
            ages_from_write: false,
            retention_bytes: None,
            is_tiered: false,
            is_durable: false,
            delete: true,
            compact: false,
            min_cleanable_dirty_ratio: 0.5,
            min_compaction_lag_ms: 0,
            max_compaction_lag_ms: i64::MAX,
            delete_retention_ms: 24 * 3_600_000,
            compression_levels: CompressionLevels::DEFAULT,
            file_delete_delay_ms: 60_000,
            producer_id_expiration_ms: 24 * 3_600_000,
            verify_reads: true,
        }
    }
}
