//! A broker's replica, with a real log on a disk in memory. Mirrors `broker::partition::{assign, tiered}`.

use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::Arc;

use metadata::TieringMode;
use storage::compact::{self, CleanOptions, CleanerThrottler};
use storage::disk::{Disk, FaultDisk};
use storage::{LoadDecision, LogConfig, LogDeps, LogDirs, LogDirsOptions, SharedLog};
use tiering::{PartitionArchiver, RetentionLimits};
use types::{DirectoryId, LeaderEpoch, NodeId, Offset, TimestampMs, TopicPartition, Uuid};

use super::archive::ArchiveJob;
use super::control::{CLUSTER_ID, TOPIC, TOPIC_ID, TieringMetadata};
use super::ownership::ProcessOwnership;
use super::plan::TieringFault;
use super::world::{BROKERS, TieringWorld};

const LOG_DIR: &str = "/data";

pub(super) enum TieredRole {
    /// A follower, with the offset at which its leader has last restarted it.
    Reconciling(Option<Offset>),
    Following,
    Repairing,
    Leading(Box<PartitionArchiver>),
}

pub(super) struct TieredReplica {
    pub(super) disk: FaultDisk,
    dirs: LogDirs,
    pub(super) log: SharedLog,
    pub(super) high_watermark: Offset,
    pub(super) metadata: Rc<TieringMetadata>,
    /// The index of `metadata` in the controller's history.
    applied_index: usize,
    pub(super) role: TieredRole,
    pub(super) job: Option<ArchiveJob>,
    /// The lineage of which the log is a part.
    pub(super) lineage: LeaderEpoch,
    pub(super) isolated_until_ms: TimestampMs,
    pub(super) ownership: ProcessOwnership,
    /// The disk is full while the log starts below this offset.
    pub(super) full_below: Offset,
}

impl TieredReplica {
    pub(super) const fn leads(&self) -> bool {
        matches!(self.role, TieredRole::Leading(_))
    }

    pub(super) const fn is_reconciled(&self) -> bool {
        matches!(self.role, TieredRole::Following | TieredRole::Leading(_))
    }

    fn new_archiver(&self) -> TieredRole {
        let (generation, epoch) = (self.metadata.generation().current, self.metadata.epoch());
        TieredRole::Leading(Box::new(PartitionArchiver::new(
            TOPIC_ID, generation, epoch,
        )))
    }

    pub(super) fn start_offset(&self) -> Offset {
        self.log.lock().log_start_offset()
    }

    pub(super) fn end_offset(&self) -> Offset {
        self.log.lock().log_end_offset()
    }

    /// Fits the high watermark to a log that was opened or truncated.
    pub(super) fn on_cut(&mut self) {
        self.high_watermark = self
            .high_watermark
            .clamp(self.start_offset(), self.end_offset());
        self.log.lock().recall_markers(self.high_watermark);
    }

    pub(super) fn raise_high_watermark(&mut self, offset: Offset) {
        self.high_watermark = self.high_watermark.max(offset);
        self.log.lock().on_high_watermark(self.high_watermark);
    }
}

/// Each broker has another segment size, so that the replicas roll at different offsets.
fn log_config(id: NodeId, metadata: &TieringMetadata) -> LogConfig {
    let is_tiered =
        metadata.tiered().is_some() || metadata.policy.mode == Some(TieringMode::Tiered);
    LogConfig {
        segment_bytes: 250 + 170 * u64::from(id.0.unsigned_abs()),
        segment_index_bytes: 1024,
        retention_ms: None,
        compact: metadata.is_compacted && !is_tiered,
        delete_retention_ms: 1,
        is_tiered,
        ..LogConfig::default()
    }
}

impl TieringWorld<'_> {
    pub(super) fn start_with_empty_disk(&mut self, id: NodeId) {
        self.abandon_job(id);
        let disk = FaultDisk::new(Arc::clone(&self.clock) as _);
        disk.create_dir(LOG_DIR.as_ref()).expect("the disk works");
        disk.sync_dir("/".as_ref()).expect("the disk works");
        self.start(id, disk, LeaderEpoch(0));
    }

    pub(super) fn crash(&mut self, id: NodeId, fault: TieringFault) {
        if fault != TieringFault::Kill {
            self.remove_from_isr(id);
        } else if self.controller.newest.leader() == id {
            self.elect();
        }
        if fault == TieringFault::LoseDisk {
            return self.start_with_empty_disk(id);
        }
        self.abandon_job(id);
        let (disk, lineage) = (self.replicas[&id].disk.clone(), self.replicas[&id].lineage);
        self.replicas.remove(&id);
        if fault == TieringFault::Kill {
            disk.kill();
        } else {
            disk.crash(self.random.one_in(2).then(|| self.random.number()));
        }
        self.start(id, disk, lineage);
    }

    pub(super) fn start(&mut self, id: NodeId, disk: FaultDisk, lineage: LeaderEpoch) {
        let options = LogDirsOptions {
            paths: vec![LOG_DIR.into()],
            cluster_id: CLUSTER_ID.to_owned(),
            node_id: id,
            recovery_threads_per_dir: 1,
            new_directory_ids: vec![DirectoryId(Uuid::from_bytes([9; 16]))],
            foreign_names: Vec::new(),
        };
        let deps = LogDeps {
            disk: Arc::new(disk.clone()),
            clock: Arc::clone(&self.clock) as _,
        };
        let dirs = LogDirs::open(options, deps).expect("the directory opens");
        dirs.on_registered();
        self.announce_bucket(id);
        let applied_index = self.controller.history.len() - 1;
        let metadata = Rc::clone(&self.controller.history[applied_index]);
        let (name, config) = (
            TopicPartition::new(Arc::<str>::from(TOPIC), 0),
            log_config(id, &metadata),
        );
        let report = dirs.load(&|_, _| LoadDecision::Open(config.clone()));
        assert!(report.failed.is_empty(), "{:?}", report.failed);
        let mut replica = TieredReplica {
            log: dirs
                .create_log(&name, TOPIC_ID, config, None)
                .expect("the log opens"),
            high_watermark: dirs.checkpointed_high_watermark(&name),
            ownership: ProcessOwnership::new(&metadata, self.now_ms()),
            full_below: 0,
            disk,
            dirs,
            metadata,
            applied_index,
            role: TieredRole::Reconciling(None),
            job: None,
            lineage,
            isolated_until_ms: 0,
        };
        replica.on_cut();
        self.say(
            id,
            format_args!(
                "starts with {}..{}",
                replica.start_offset(),
                replica.end_offset()
            ),
        );
        self.replicas.insert(id, replica);
        self.assign(id);
    }

    /// Applies the next few commits.
    pub(super) fn apply_metadata(&mut self, id: NodeId) {
        let replica = &self.replicas[&id];
        let index = (replica.applied_index + self.random.of(&[1, 9]))
            .min(self.controller.history.len() - 1);
        if index == replica.applied_index || self.now_ms() < replica.isolated_until_ms {
            return;
        }
        let metadata = Rc::clone(&self.controller.history[index]);
        let is_new_epoch = metadata.epoch() != replica.metadata.epoch();
        let is_new_generation =
            metadata.generation().current != replica.metadata.generation().current;
        let start = |metadata: &TieringMetadata| metadata.pointer().map(|state| state.start_offset);
        let has_deleted = start(&metadata) > start(&replica.metadata);
        let replica = self.replica(id);
        replica.log.lock().set_config(log_config(id, &metadata));
        (replica.metadata, replica.applied_index) = (metadata, index);
        if is_new_generation {
            replica.ownership = ProcessOwnership::default();
            if replica.leads() {
                replica.role = replica.new_archiver();
            }
            self.abandon_job(id);
            self.announce_bucket(id);
        }
        if has_deleted {
            self.trim_follower(id, RetentionLimits::default());
        }
        if is_new_epoch {
            self.abandon_job(id);
            self.assign(id);
        }
    }

    /// Takes the role that the replica's metadata give it.
    pub(super) fn assign(&mut self, id: NodeId) {
        if self.replicas[&id].metadata.leader() != id {
            self.replica(id).role = TieredRole::Reconciling(None);
        } else if let Some(repair) = self.replicas[&id].needed_repair() {
            let is_expected = self.ledger.may_need_repair || !self.is_current(id);
            self.check(
                is_expected,
                "a clean election needs no repair",
                format_args!("broker {id} needs {repair:?}"),
            );
            self.replica(id).role = TieredRole::Repairing;
        } else {
            self.lead(id);
        }
    }

    fn lead(&mut self, id: NodeId) {
        self.begin_lineage(id);
        let replica = self.replica(id);
        let (epoch, start, end) = (
            replica.lineage,
            replica.start_offset(),
            replica.end_offset(),
        );
        replica
            .log
            .lock()
            .assign_epoch_start(epoch, end)
            .expect("the disk works");
        replica.role = replica.new_archiver();
        self.say(
            id,
            format_args!("leads in epoch {epoch} with {start}..{end}"),
        );
        if self.is_current(id) {
            self.check_new_leader(id);
        }
    }

    /// The elected replica's log becomes the lineage of its epoch.
    pub(super) fn begin_lineage(&mut self, id: NodeId) {
        let replica = self.replica(id);
        let (epoch, end) = (replica.metadata.epoch(), replica.end_offset());
        let former = std::mem::replace(&mut replica.lineage, epoch);
        let mut records = self.ledger.records(former).clone();
        records.split_off(&end);
        self.ledger.lineages.insert(epoch, records);
        if end < self.ledger.compacted_below {
            self.ledger.incomplete_below = self.ledger.incomplete_below.max(end);
        }
    }

    /// Whether the replica knows of the last election.
    pub(super) fn is_current(&self, id: NodeId) -> bool {
        self.replicas[&id].metadata.epoch() == self.controller.newest.epoch()
    }

    /// Flushes, deletes the segments below the local start offset, and writes checkpoints.
    pub(super) fn housekeep(&mut self, id: NodeId) {
        let replica = &self.replicas[&id];
        let report = replica
            .dirs
            .housekeep(self.now_ms(), &|_| Some(replica.high_watermark));
        self.say(
            id,
            format_args!("flushes, and deletes {} segments", report.deleted_segments),
        );
    }

    /// Compacts only what every disk has, as if no replica lagged for longer than `delete.retention.ms`.
    pub(super) fn compact(&mut self, id: NodeId) {
        let ends: Option<Vec<_>> = BROKERS.iter().map(|id| self.acked_end(*id)).collect();
        let Some(ends) = ends.filter(|_| self.controller.newest.is_compacted) else {
            return;
        };
        for replica in self.replicas.values() {
            replica.log.lock().flush().expect("the disk works");
        }
        let replica = &self.replicas[&id];
        let end = ends.into_iter().fold(replica.high_watermark, Offset::min);
        let options = CleanOptions {
            dedupe_buffer_bytes: 4096,
            io_buffer_bytes: 4096,
            ..CleanOptions::default()
        };
        let mut spend = |_| ControlFlow::Continue(());
        let mut throttler = CleanerThrottler::new(&mut spend);
        let report = compact::clean(&replica.log, end, self.now_ms(), &options, &mut throttler);
        if let Some(report) = report.expect("the disk works") {
            self.ledger.compacted_below = self.ledger.compacted_below.max(report.clean_offset);
            self.say(id, format_args!("compacts up to {}", report.clean_offset));
        }
    }
}
