//! The timing wheel, and the thread pools for work that may block on a disk or use much CPU.
//!
//! ```text
//!  threads        how many                               work
//!  workers        up to 4 per directory, when needed     reads for followers, loading of coordinators
//!  readers        the same                               reads and searches that clients wait for
//!  lister         1, started when needed                 `Metadata` responses with thousands of partitions
//!  registry       1, started when needed                 calls of the schema registry, on the leader of `_schemas`
//!  validator      up to 2, when needed                   large batches of topics with schema validation
//!  validator-slow 1, started when needed                 batches that take long to validate
//!  compressor     up to 8, when needed                   produced batches of topics with a custom compression level
//!  telemetry      1, started when needed                 reading the metrics that clients push
//!  flusher        up to 3 per processor, per directory   syncs of durable topics, log start offsets
//!  cleaner        log.cleaner.threads                    compaction
//!  repairer       1                                      rebuilding damaged and lost segments from other replicas
//!  scrubber       1                                      finding damage in records that no client reads
//!  disk-probe     one per directory                      measuring the latency of a synced write
//!  mover          one per directory, if several          copying replicas into that directory
//!  housekeeping   one per directory, and one more        flushes, retention, checkpoints, failed disks
//!  offline        1, started when a directory fails      stopping the replicas in that directory
//! ```
//!
//! Each kind of work has threads of its own. A disk that hangs keeps its threads, perhaps for good, and compaction
//! takes minutes; neither may hold up the rest.

pub(crate) mod purgatory;
pub(crate) mod threads;
pub(crate) mod throttler;
pub(crate) mod workers;
