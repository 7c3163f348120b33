//! Carries out the steps of a partition's [`tiering::PartitionArchiver`].

use std::convert::Infallible;
use std::ops::Range;
use std::time::Duration;

use metadata::{RemoteGeneration, TieredState, TieringMode};
use protocol::records::BatchError;
use storage::ReadError;
use tiering::{
    ArchiverAction, ArchiverInput, LocalLogView, PartitionFolder, RemoteObject, RetentionLimits,
    TieringPolicy,
};
use tokio::time::sleep;
use tracing::warn;
use types::{ErrorCode, NodeId, Offset, TimestampMs, TopicPartition};

use super::scheduler::ArchivedPartition;
use super::switch_off::SwitchOffDelay;
use super::{RemoteDeps, RemoteLogManager, RepairHandler, policy};
use crate::partition::{ArchiveSource, FollowPartitionError, Partition};

/// How often the log may change during the uploads of one turn before that is reported.
const OVERTAKEN_COUNT_MAX: u32 = 3;
const READ_MANIFEST: &str = "read the manifest";

/// Why a step of the archiver or of a repair failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum ArchiveError {
    #[error("this broker no longer leads the partition")]
    NotLeader,
    #[error("the controller did not commit the change: {0:?}")]
    Controller(ErrorCode),
    #[error("segment files of the leader's log are missing")]
    MissingSegments,
    #[error("compaction or retention keeps changing the log before its upload is complete")]
    Overtaken,
    #[error(
        "tiering stays on, because the replicas start at different offsets ({0}), so a leader change would delete \
         records; set raudal.remote.download.on.disable=true or give the records up with `kcli topic trim`"
    )]
    StartsDiffer(String),
    #[error(
        "tiering stays on until broker {0} replicates the partition; start it, or reassign its replica"
    )]
    AbsentReplica(NodeId),
    #[error(
        "tiering stays on, because the leader's log lacks the offsets {} to {}; if no replica can repair it, enable tiering \
         with local.retention.ms=1 until they have left the disk, so that they are downloaded",
        .0.start,
        .0.end - 1
    )]
    DamagedLog(Range<Offset>),
    #[error(
        "the bucket has lost objects of {partition} between the offsets {} and {}; recover them, or give the \
         records up with `kcli topic trim`",
        offsets.start,
        offsets.end - 1
    )]
    LostObjects {
        partition: TopicPartition,
        offsets: Range<Offset>,
    },
    #[error("a worker thread has panicked")]
    Panicked,
    #[error(transparent)]
    Bucket(#[from] bucket::Error),
    #[error(transparent)]
    Storage(#[from] storage::Error),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Repair(#[from] FollowPartitionError),
}

/// Everything from which one step is decided.
struct Snapshot {
    pointer: Option<TieredState>,
    generation: RemoteGeneration,
    source: ArchiveSource,
    policy: TieringPolicy,
    switch_off_delay: Option<SwitchOffDelay>,
    now_ms: TimestampMs,
}

impl Snapshot {
    fn input(&self) -> ArchiverInput<'_> {
        ArchiverInput {
            state: self.pointer.as_ref(),
            log: &self.source.view,
            policy: &self.policy,
            owns_ancestors: self.generation.owns_ancestors,
            now_ms: self.now_ms,
        }
    }
}

/// The work on one partition, until nothing is due.
#[derive(Clone, Copy)]
pub(super) struct ArchiveTurn<'a> {
    pub(super) state: &'a RemoteDeps,
    pub(super) remote: &'a RemoteLogManager,
    pub(super) led: &'a ArchivedPartition,
    pub(super) on_repaired: &'a RepairHandler,
}

impl<'a> ArchiveTurn<'a> {
    pub(super) async fn run(self) {
        let result = tokio::select! {
            result = self.run_steps() => result,
            never = self.measure_lag() => match never {},
        };
        self.report("archive the log", result);
    }

    /// Keeps the lag current while a request hangs.
    async fn measure_lag(self) -> Infallible {
        loop {
            sleep(self.remote.config.task_interval).await;
            drop(self.snapshot().await);
        }
    }

    async fn run_steps(self) -> Result<(), ArchiveError> {
        let epoch = self.led.epoch;
        if self
            .on_disk(move |partition| partition.awaits_repair(epoch))
            .await?
        {
            Box::pin(self.repair()).await?;
        }
        let permits = &self.remote.scheduler.permits;
        let (mut permit, mut queued, mut overtaken_count) = (None, None, 0);
        loop {
            let snapshot = self.snapshot().await?;
            let action = self.led.archiver.lock().next_action(&snapshot.input());
            let Some(action) = action else {
                (permit, queued) = (None, None);
                let backoff = self.led.archiver.lock().backoff_left_ms(snapshot.now_ms);
                match backoff {
                    Some(ms) => sleep(Duration::from_millis(ms.unsigned_abs())).await,
                    None => return self.on_idle(&snapshot),
                }
                continue;
            };
            if action.needs_bucket() && permit.is_none() {
                // The step is decided again after the wait, and at intervals during it, so that retention continues
                // while other partitions hold all permits.
                let waiting = queued.get_or_insert_with(|| Box::pin(permits.acquire()));
                tokio::select! {
                    granted = waiting => (permit, queued) = (granted.ok(), None),
                    () = sleep(self.remote.config.task_interval) => {}
                }
                continue;
            }
            let is_deletion = matches!(action, ArchiverAction::Delete(_));
            if is_deletion && let Some(hold) = self.remote.deletion_hold(self.state) {
                let hold_ms = i64::try_from(hold.as_millis()).unwrap_or(0);
                let until_ms = snapshot.now_ms.saturating_add(hold_ms + 1);
                self.led.archiver.lock().postpone_deletions(until_ms);
                continue;
            }
            let mut result = match self.may_run(&action).await {
                Ok(true) => Box::pin(self.execute(&action, &snapshot)).await,
                // The broker reports the lockout, and queues all partitions when it ends.
                Ok(false) => return Ok(()),
                Err(error) => Err(error.into()),
            };
            if matches!(result, Err(ArchiveError::Read(ReadError::Changed))) {
                overtaken_count += 1;
                if overtaken_count > OVERTAKEN_COUNT_MAX {
                    result = Err(ArchiveError::Overtaken);
                }
            }
            // The next step follows without another wait, so the queued partitions hold no manifests.
            permit.take_if(|_| {
                !matches!(
                    action,
                    ArchiverAction::Upload(_) | ArchiverAction::LoadManifest(_)
                )
            });
            match &result {
                Err(_) if !action.needs_bucket() => return result,
                Err(_) => {
                    let now_ms = self.state.core.cluster_clock.now_ms();
                    self.led
                        .archiver
                        .lock()
                        .on_failed(&action, &snapshot.policy, now_ms);
                }
                Ok(()) => {}
            }
            self.report(describe(&action), result);
        }
    }

    /// Makes the records due that were in the log when `kcli remote flush` ran, and a new manifest.
    fn hasten_for_flush(
        self,
        pointer: Option<&TieredState>,
        log: &LocalLogView,
        policy: &mut TieringPolicy,
    ) {
        let (requested_ms, active) = (*self.remote.flush_ms.lock(), log.segments.last());
        let mut flush = self.led.flush.lock();
        let restorable_at = self.led.status.lock().restorable_at;
        let Some(active) =
            active.filter(|_| requested_ms > 0 && restorable_at < Some(requested_ms))
        else {
            return;
        };
        if flush.0 < requested_ms && restorable_at.is_some() && pointer.is_some() {
            self.led.archiver.lock().rewrite_manifest();
        }
        // The first observation after the request may have read the log before it, so the end is taken again if that is uploaded.
        if flush.0 < requested_ms || pointer.is_some_and(|pointer| pointer.end_offset >= flush.1) {
            *flush = (requested_ms, active.end_offset);
        }
        policy.copy_lag = RetentionLimits::ZERO;
        if active.base_offset < flush.1 {
            policy.roll_ms = 0;
        }
    }

    async fn may_run(self, action: &ArchiverAction) -> Result<bool, bucket::Error> {
        match action {
            ArchiverAction::Upload(_)
            | ArchiverAction::WriteManifest(_)
            | ArchiverAction::Delete(_) => self.remote.owns_bucket(self.state).await,
            _ => Ok(true),
        }
    }

    fn on_idle(self, snapshot: &Snapshot) -> Result<(), ArchiveError> {
        // The archiver has only now seen the last commit.
        self.publish_progress(&snapshot.input());
        match &snapshot.switch_off_delay {
            Some(SwitchOffDelay::StartsDiffer(starts)) => {
                return Err(ArchiveError::StartsDiffer(starts.clone()));
            }
            Some(SwitchOffDelay::AbsentReplica(id)) => {
                return Err(ArchiveError::AbsentReplica(*id));
            }
            Some(SwitchOffDelay::Damage(offsets)) => {
                return Err(ArchiveError::DamagedLog(offsets.clone()));
            }
            Some(SwitchOffDelay::Download) | None => {}
        }
        if snapshot.source.lacks_records && snapshot.policy.uploads {
            return Err(ArchiveError::MissingSegments);
        }
        if let Some(offsets) = self.lost_offsets() {
            let partition = self.led.partition.topic_partition().clone();
            return Err(ArchiveError::LostObjects { partition, offsets });
        }
        if !snapshot
            .pointer
            .is_some_and(|pointer| pointer.needs_cleanup)
        {
            self.led.status.lock().error = None;
        }
        Ok(())
    }

    /// From the first to the last segment that the bucket has lost.
    fn lost_offsets(self) -> Option<Range<Offset>> {
        let archiver = self.led.archiver.lock();
        let lost = archiver.lost_segments();
        Some(lost.first()?.base_offset..lost.last()?.end_offset)
    }

    /// Shows a failure in the status until the same kind of step succeeds. It is logged when it begins.
    pub(super) fn report(self, step: &'static str, result: Result<(), ArchiveError>) {
        let mut failed_step = self.led.failed_step.lock();
        let mut status = self.led.status.lock();
        match result {
            Ok(()) if *failed_step == step => status.error = None,
            // Elections, retention and the cleaner may overtake any step.
            Ok(()) | Err(ArchiveError::NotLeader | ArchiveError::Read(ReadError::Changed)) => {}
            Err(error) => {
                *failed_step = step;
                if status
                    .error
                    .replace(format!("cannot {step}: {error}"))
                    .is_none()
                {
                    let partition = self.led.partition.topic_partition();
                    warn!(%partition, step, %error, "a step of tiered storage failed and will be retried");
                }
            }
        }
    }

    /// The pointer and the generation, from an image in which this broker leads.
    pub(super) fn committed(self) -> Result<(Option<TieredState>, RemoteGeneration), ArchiveError> {
        let (image, (topic_id, index)) = (self.state.core.image(), self.led.partition.key());
        let leads = image
            .partition(topic_id, index)
            .is_some_and(|registration| registration.leader_epoch == self.led.epoch);
        let generation = image
            .remote_generation()
            .filter(|_| leads)
            .ok_or(ArchiveError::NotLeader)?;
        let pointer = image.tiered_state(topic_id, index);
        Ok((pointer.map(|pointer| **pointer), generation.clone()))
    }

    async fn snapshot(self) -> Result<Snapshot, ArchiveError> {
        let may_expire = self.state.core.cluster_clock.is_trusted();
        let (epoch, now_ms) = (self.led.epoch, self.state.core.cluster_clock.now_ms());
        let source = self.on_disk(move |partition| partition.archive_source(epoch, now_ms));
        let source = source.await??.ok_or(ArchiveError::NotLeader)?;
        let (pointer, generation) = self.committed()?;
        let mut policy = self.policy(&generation, may_expire);
        let mut switch_off_delay = None;
        if policy.mode == Some(TieringMode::Disabled) {
            let own = source.view.start_offset;
            switch_off_delay = self.switch_off_delay(pointer.as_ref(), own).await?;
        }
        if switch_off_delay.is_some() {
            (policy.mode, policy.uploads) = (None, false);
        }
        self.hasten_for_flush(pointer.as_ref(), &source.view, &mut policy);
        let snapshot = Snapshot {
            pointer,
            generation,
            source,
            policy,
            switch_off_delay,
            now_ms,
        };
        self.publish_progress(&snapshot.input());
        Ok(snapshot)
    }

    /// The configured policy, without the retention that is suspended.
    fn policy(self, generation: &RemoteGeneration, may_expire: bool) -> TieringPolicy {
        let retention_check = self.state.core.config.logs.log_retention_check_interval;
        let mut policy =
            policy::of_partition(&self.led.partition, &self.remote.config, retention_check);
        // A restored retention may be outdated, and the operator needs time to correct it.
        let is_just_restored = !generation.ancestors.is_empty()
            && !generation.owns_ancestors
            && self.state.core.clock.monotonic() < self.led.elected_at + retention_check;
        if !may_expire || is_just_restored {
            policy.retention = RetentionLimits::default();
        }
        if self.remote.lockout(&self.state.core.image()).is_some() {
            policy.local_retention = RetentionLimits::default();
        }
        policy
    }

    /// Updates the lag and the restore point in the partition's status.
    fn publish_progress(self, input: &ArchiverInput<'_>) {
        let (pointer, log) = (input.state, input.log);
        let mut restorable_at = (self.led.restore_point.lock()).observe(pointer, log, input.now_ms);
        let mut waiting = log.closed_from(pointer.map_or(0, |pointer| pointer.end_offset));
        if !input.policy.uploads || input.policy.mode == Some(TieringMode::Disabled) {
            (restorable_at, waiting) = (Some(TimestampMs::MAX), &[]);
        }
        let lacks_manifest = *self.led.failed_step.lock() == READ_MANIFEST;
        let is_rewriting = self.led.archiver.lock().is_rewriting();
        let mut status = self.led.status.lock();
        if is_rewriting {
            restorable_at = restorable_at.min(status.restorable_at);
        }
        status.restorable_at = restorable_at.filter(|_| !lacks_manifest || status.error.is_none());
        status.lag_bytes = waiting.iter().map(|segment| segment.bytes).sum();
        status.lag_segments = waiting.len() as u64;
    }

    async fn execute(
        self,
        action: &ArchiverAction,
        snapshot: &Snapshot,
    ) -> Result<(), ArchiveError> {
        let (bucket, archiver, epoch) = (&self.remote.bucket, &self.led.archiver, self.led.epoch);
        // Only the first proposal has no pointer, and it needs no folder.
        let folder = self.folder(&snapshot.pointer.unwrap_or_default());
        if matches!(
            action,
            ArchiverAction::Upload(_) | ArchiverAction::WriteManifest(_)
        ) {
            self.remote.require_mounted(folder.cluster_id).await?;
        }
        match action {
            ArchiverAction::Propose(next) => self.propose(*next).await?,
            ArchiverAction::Roll => {
                self.on_disk(move |partition| {
                    partition.with_led_log(epoch, |log, _| log.roll_active())
                })
                .await??;
            }
            &ArchiverAction::TrimLocal(offset) => {
                self.on_disk(move |partition| {
                    let trimmed =
                        partition.with_led_log(epoch, |log, _| log.increment_log_start(offset));
                    trimmed.map(|_| partition.on_log_start())
                })
                .await??;
            }
            ArchiverAction::LoadManifest(id) => match bucket.manifest(&folder, *id).await {
                Err(error @ bucket::Error::NotFound(_))
                    if self.replace_manifest(&folder, snapshot).await? =>
                {
                    let partition = self.led.partition.topic_partition();
                    warn!(%partition, %error, "the manifest is lost; replacing it");
                }
                loaded => archiver.lock().on_manifest_loaded(loaded?),
            },
            ArchiverAction::Upload(uploads) => {
                let uploaded = self
                    .upload(&folder, &snapshot.source.reader, uploads)
                    .await?;
                if snapshot.policy.mode == Some(TieringMode::Tiered)
                    && uploaded.iter().any(|segment| segment.has_gaps)
                {
                    let partition = self.led.partition.topic_partition();
                    let offsets = &uploads[0].offsets;
                    warn!(%partition, ?offsets, "some uploaded offsets have no records; they were compacted, deleted or lost before the upload");
                }
                archiver.lock().on_uploaded(&uploaded, &snapshot.input());
            }
            ArchiverAction::WriteManifest(objects) => {
                for (object, bytes) in objects {
                    bucket.put(&folder.name(*object), bytes.clone()).await?;
                }
                archiver.lock().on_manifest_written();
            }
            ArchiverAction::List => {
                let objects = self.list(&folder, &snapshot.generation).await?;
                archiver.lock().on_listed(&objects, &snapshot.input());
                if let Some(offsets) = self.lost_offsets() {
                    let partition = self.led.partition.topic_partition();
                    warn!(%partition, ?offsets, "the bucket has lost objects; uploading those that the log still has");
                }
            }
            ArchiverAction::Delete(objects) => {
                let names: Vec<_> = objects.iter().map(|object| folder.name(*object)).collect();
                bucket.delete(&names).await?;
                archiver.lock().on_deleted(objects);
            }
        }
        Ok(())
    }

    /// Whether the log, or a later manifest, can replace the committed manifest, which does not exist.
    async fn replace_manifest(
        self,
        folder: &PartitionFolder<'_>,
        snapshot: &Snapshot,
    ) -> Result<bool, ArchiveError> {
        let (archiver, input) = (&self.led.archiver, snapshot.input());
        if !self.remote.owns_bucket(self.state).await? {
            return Ok(false);
        }
        if !snapshot.source.lacks_records && archiver.lock().on_manifest_lost(&input) {
            return Ok(true);
        }
        let objects = self.list(folder, &snapshot.generation).await?.into_iter();
        let Some(newest) = objects
            .filter(|object| matches!(object, RemoteObject::Manifest(_)))
            .max()
        else {
            return Ok(false);
        };
        let later = self.remote.bucket.manifest(folder, newest.id()).await?;
        Ok(archiver.lock().on_later_manifest(later, &input))
    }

    /// Returns once the pointer has moved on, through this proposal or through another one.
    pub(super) async fn propose(self, next: TieredState) -> Result<(), ArchiveError> {
        let (key, epoch) = (self.led.partition.key(), self.led.epoch);
        let Err(code) = self.state.propose_tiered_state(key, epoch, next).await else {
            return Ok(());
        };
        // The image may not show the election or the `DeleteRecords` request that came first yet.
        sleep(self.remote.config.retry_backoff).await;
        match self.committed()? {
            (Some(pointer), _) if pointer.sequence >= next.sequence => Ok(()),
            _ => Err(ArchiveError::Controller(code)),
        }
    }

    async fn list(
        self,
        folder: &PartitionFolder<'_>,
        generation: &RemoteGeneration,
    ) -> Result<Vec<RemoteObject>, ArchiveError> {
        let ancestors = if generation.owns_ancestors {
            &generation.ancestors[..]
        } else {
            &[]
        };
        let mut objects = Vec::new();
        for owned in [ancestors, &[generation.current]].concat() {
            let listed = self.remote.bucket.list(&folder.prefix(owned)).await?;
            objects.extend(
                listed
                    .iter()
                    .filter_map(|object| folder.parse(owned, &object.name)),
            );
        }
        Ok(objects)
    }

    pub(super) fn folder(self, pointer: &TieredState) -> PartitionFolder<'a> {
        self.state
            .remote_folder(pointer, self.led.partition.topic_partition().partition)
    }

    pub(super) async fn on_disk<T: Send + 'static>(
        self,
        job: impl FnOnce(&Partition) -> T + Send + 'static,
    ) -> Result<T, ArchiveError> {
        let partition = &self.led.partition;
        self.remote.on_disk(self.state, partition, job).await
    }
}

fn describe(action: &ArchiverAction) -> &'static str {
    match action {
        ArchiverAction::Propose(_) | ArchiverAction::Roll | ArchiverAction::TrimLocal(_) => {
            "archive the log"
        }
        ArchiverAction::LoadManifest(_) => READ_MANIFEST,
        ArchiverAction::Upload(_) => "upload a segment",
        ArchiverAction::WriteManifest(_) => "write the manifest",
        ArchiverAction::List => "list objects",
        ArchiverAction::Delete(_) => "delete objects",
    }
}
