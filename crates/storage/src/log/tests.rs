//! The guarantees of a log.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{BatchBuilder, Compression, split_batches};
use types::{LeaderEpoch, ManualClock, Offset, ProducerEpoch, ProducerId, TopicPartition};

use super::*;
use crate::disk::FaultDisk;
use crate::{AppendError, ReadError};

mod admission;
mod append;
mod backfill;
mod checksums;
mod damage;
mod disk;
mod flush;
mod follower;
mod gaps;
mod manifest;
mod many_segments;
mod mirrored;
mod missing;
mod power_loss;
mod producer_expiry;
mod reading;
mod recovery;
mod regions;
mod reserve;
mod retention;
mod room;
mod tiered;
mod truncation;
mod write_costs;

const DIR: &str = "/data/t-0";
const NOW_MS: i64 = 1_700_000_000_000;
const HOUR_MS: i64 = 3_600_000;
const EPOCH: LeaderEpoch = LeaderEpoch(0);

impl Log {
    pub(crate) fn missing_ranges(&self) -> Vec<std::ops::Range<Offset>> {
        self.integrity().missing.as_slice().to_vec()
    }

    pub(crate) fn make_dirty(&mut self) {
        self.cleaning.clean_offset = Some(0);
    }

    pub(crate) fn is_damaged(&self) -> bool {
        self.segments.iter().any(|it| it.damage.is_found())
    }
}

/// A log on a disk in memory, with small segments and many index entries.
struct Bench {
    disk: FaultDisk,
    clock: Arc<ManualClock>,
    config: LogConfig,
}

impl Bench {
    fn new() -> Self {
        let clock = Arc::new(ManualClock::at(NOW_MS));
        let disk = FaultDisk::new(Arc::clone(&clock) as _);
        disk.create_dir(Path::new("/data")).unwrap();
        disk.sync_dir(Path::new("/")).unwrap();
        Self {
            disk,
            clock,
            config: LogConfig {
                segment_bytes: 1000,
                index_interval_bytes: 150,
                ..LogConfig::default()
            },
        }
    }

    fn options(&self, recovery_point: Offset, shutdown: LastShutdown) -> LogOpenOptions {
        LogOpenOptions {
            dir: PathBuf::from(DIR),
            topic_partition: TopicPartition::new("t", 0),
            topic_id: None,
            config: self.config.clone(),
            recovery_point,
            log_start_offset: 0,
            high_watermark: 0,
            clean_offset: None,
            shutdown,
        }
    }

    fn try_open(
        &self,
        recovery_point: Offset,
        shutdown: LastShutdown,
    ) -> Result<(Log, RecoveryReport), Error> {
        let deps = LogDeps {
            disk: Arc::new(self.disk.clone()),
            clock: Arc::clone(&self.clock) as _,
        };
        Log::open(self.options(recovery_point, shutdown), deps)
    }

    fn open(&self, recovery_point: Offset, shutdown: LastShutdown) -> Log {
        self.try_open(recovery_point, shutdown).unwrap().0
    }

    fn create(&self) -> Log {
        self.open(0, LastShutdown::Clean)
    }

    fn reopen(&self, mut log: Log) -> Log {
        log.close().unwrap();
        self.open(log.recovery_point(), LastShutdown::Clean)
    }

    fn kill(&self, log: Log) -> Log {
        let recovery_point = log.recovery_point();
        drop(log);
        self.open(recovery_point, LastShutdown::Unclean)
    }

    /// Leaves the folder as Kafka or an earlier version would, so that it is imported.
    fn remove_manifest(&self) {
        self.disk.remove(Path::new("/data/t-0.manifest")).unwrap();
    }

    /// A bench with a copy of the disk.
    fn fork(&self) -> Self {
        Self {
            disk: self.disk.copy(),
            clock: Arc::clone(&self.clock),
            config: self.config.clone(),
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        Path::new(DIR).join(name)
    }

    fn names(&self) -> Vec<String> {
        let entries = self.disk.list(Path::new(DIR)).unwrap();
        entries.into_iter().map(|entry| entry.name).collect()
    }
}

/// A batch of `count` records, whose timestamps begin at `NOW_MS`.
fn batch(count: i32) -> ValidatedBatch {
    batch_at(count, NOW_MS)
}

fn batch_at(count: i32, timestamp: i64) -> ValidatedBatch {
    ValidatedBatch::new(&builder(count, timestamp).build().unwrap().bytes).unwrap()
}

fn producer_batch(id: i64, epoch: i16, sequence: i32, count: i32) -> ValidatedBatch {
    let mut builder = builder(count, NOW_MS);
    builder.set_producer(ProducerId(id), ProducerEpoch(epoch), sequence);
    ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap()
}

fn builder(count: i32, timestamp: i64) -> BatchBuilder {
    let mut builder = BatchBuilder::new(Compression::None);
    for i in 0..count {
        let value = Bytes::from(format!("value {i}"));
        builder
            .append(timestamp + i64::from(i), Some(b"key"), Some(&value), &[])
            .unwrap();
    }
    builder
}

fn append(log: &mut Log, count: i32) -> AppendInfo {
    log.append_as_leader(&[batch(count)], EPOCH).unwrap()
}

/// First and last offset of each batch in the log.
fn offsets(log: &Log) -> Vec<(Offset, Offset)> {
    let mut offset = log.log_start_offset();
    let mut found = Vec::new();
    while offset < log.log_end_offset() {
        let read = log.reader().read(offset, 300, Offset::MAX, true).unwrap();
        for batch in split_batches(read.bytes) {
            let header = batch.unwrap().header;
            found.push((header.base_offset, header.last_offset()));
        }
        assert!(read.next_offset > offset, "no progress at {offset}");
        offset = read.next_offset;
    }
    found
}
