//! The segmented log on disk, in Kafka's format.
//!
//! A partition is a [`Log`]: a sequence of segments, of which only the last one grows. [`LogDirs`] owns the logs of a
//! node, directory by directory. The files are byte for byte what Apache Kafka 4.3 would have written: its tools read
//! them, and [`adoption`] takes over a directory that it has written.
//!
//! ```text
//!  produce ─▶ Log::append_as_leader ─▶ one pwritev ─▶ page cache ┐
//!  copy    ─▶ Log::append_as_follower ──────────────▶            ├─▶ LogReader::read (no lock)
//!                                                                │
//!  commit_to_journal  ─▶ one write for many logs ◀───────────────┤   durable offset moves up
//!  LogDirs::housekeep ─▶ FlushJob::run ─▶ fdatasync ◀────────────┘   recovery point moves up
//! ```
//!
//! # Guarantees
//!
//! - Records survive a crash of the process once their append has returned, and a crash of the machine once they are
//!   below the [durable offset](Log::durable_offset).
//! - A failed write leaves the log as it was. A failed fsync takes the directory offline until the next start, which
//!   relies on nothing that was not synced before.
//! - Durable data is never truncated. A manifest says what the files must contain, and what they lack is
//!   [missing](Log::integrity) until it is repaired or its loss is accepted. An incomplete end of the log is truncated and reported.
//! - Indexes, producer snapshots and the leader-epoch file are caches: if they are lost or wrong, they are rebuilt from
//!   the log. So is the index of aborted transactions, which is never used where it might lack an entry.
//!   A tiered log syncs its producer snapshots, because it no longer has all records from which they were built.
//! - A read returns complete batches with correct checksums, or an error.
//!
//! # What this crate does not know
//!
//! Requests and error codes, replicas, the high watermark (callers pass it in), async. It keeps no threads running. All
//! file system calls go through [`disk`].

pub mod adoption;
mod cleaner_throttler;
pub mod compact;
pub mod config;
mod dir_state;
pub mod dirs;

pub mod disk;
mod epochs;
mod error;
mod files;
mod frames;
mod free_space;
mod integrity;
pub mod log;
mod manifest;
mod offset_ranges;
mod producer_limit;
pub mod producers;
mod removals;
mod roll_reserve;
mod segment;
mod sync_pacer;

pub use config::LogConfig;
pub use dirs::{
    DirStatus, DirectorySize, DiskProbe, FutureLog, HousekeepingIntervals, HousekeepingReport,
    HousekeepingRound, LoadDecision, LoadReport, LogDirs, LogDirsOptions, LogToClean,
    PartitionSize, RestartKind, ScrubProgress, SharedLog, StrayContents, StrayLog,
    commit_to_journal,
};
pub use error::{AppendError, Error, ReadError};
pub use files::meta_properties::MetaProperties;
pub use integrity::{IntegrityState, LogIntegrity, ReplicaDuty};
pub use log::{
    AppendInfo, BackfillSegment, CleanableBytes, FlushJob, LastShutdown, Log, LogDeps,
    LogOpenOptions, LogReader, ProducerSnapshotJob, ReadResult, RecoveryReport, RepairContext,
    RepairPiece, RepairRequest, RetentionTime, RetiredSegment, SegmentSummary, SegmentTimes,
    TimestampOffset, ValidatedBatch, find_lost_files, read_for_repair, repair, scrub_step,
};
pub use manifest::DiscardedRecords;
pub use offset_ranges::OffsetRanges;
pub use producer_limit::ProducerIdLimit;
pub use producers::{
    AbortedTransaction, AppendOrigin, ProducerDescription, ProducerStatus, TxnVerification,
};
pub use segment::abort_index::decode_aborts;
pub use segment::region::RegionRead;
pub use sync_pacer::SyncLag;
