//! A partition's side of tiered storage: its pointer into the bucket, the log as the archiver sees it, and the repair of
//! a log that lacks what the bucket has. Until that repair is done, the elected replica is a follower without a leader.

use std::sync::Arc;

use metadata::TieredState;
use protocol::records::BatchHeader;
use replication::ReplicaRole;
use storage::{Log, LogReader, ReadError, SegmentTimes};
use tiering::{ElectedLog, LocalLogView, LocalSegment, LogRepair, RetentionLimits, log_repair};
use types::{LeaderEpoch, NodeId, Offset, TimestampMs};

use super::{FollowPartitionError, FollowerConnection, Partition};

/// A replica that has caught up wrote its records late. Their timestamps stay in the bucket's manifest, because a restore reports
/// by them up to when a partition is complete.
const LATE_WRITE_MS_MAX: TimestampMs = 3_600_000;

/// A leader's log at one moment.
#[derive(Debug)]
pub(crate) struct ArchiveSource {
    pub(crate) view: LocalLogView,
    pub(crate) reader: LogReader,
    /// Whether missing segment files prevent uploads.
    pub(crate) lacks_records: bool,
}

fn local_view(
    log: &mut Log,
    high_watermark: Offset,
    now_ms: TimestampMs,
) -> Result<LocalLogView, storage::Error> {
    let summaries = log.segment_summaries()?;
    let ages_from_write = log.config().ages_from_write;
    let newest_ms = |times: SegmentTimes| {
        let (by_records, by_write) = (times.newest(now_ms), times.aged_from_write().newest(now_ms));
        let is_backdated = by_write.saturating_sub(by_records) > LATE_WRITE_MS_MAX;
        if ages_from_write && is_backdated {
            by_write
        } else {
            by_records
        }
    };
    let segments = summaries.iter().map(|summary| LocalSegment {
        base_offset: summary.base_offset,
        end_offset: summary.end_offset,
        bytes: summary.bytes,
        newest_ms: newest_ms(summary.times),
    });
    Ok(LocalLogView {
        start_offset: log.log_start_offset(),
        stable_offset: log
            .last_stable_offset(high_watermark)
            .min(log.first_open_transaction().unwrap_or(Offset::MAX)),
        high_watermark,
        segments: segments.collect(),
        modified_ms: summaries
            .last()
            .map_or(now_ms, |active| active.times.modified),
        // A damaged first batch must not stop the uploads of the segments before it.
        first_ms: log.first_timestamp().ok().flatten(),
    })
}

impl Partition {
    /// The committed pointer into the bucket. It takes no lock.
    pub(crate) fn tiered_state(&self) -> Option<Arc<TieredState>> {
        self.tiered_state.load_full()
    }

    /// The end of the records that may be only in the bucket; 0 if the partition is not tiered.
    pub(super) fn tiered_end(&self) -> Offset {
        self.tiered_pointer()
            .map_or(0, |pointer| pointer.end_offset)
    }

    /// Takes the pointer of a new image, before the partition takes its role from that image.
    pub(crate) fn set_tiered_state(&self, pointer: &Arc<TieredState>) {
        let former = self.tiered_state.swap(Some(Arc::clone(pointer)));
        if former.as_ref().map(|former| former.mode) != Some(pointer.mode) {
            self.configure_log();
        }
        if former.is_some_and(|former| former.start_offset < pointer.start_offset) {
            self.adopt_start();
        }
    }

    /// Trims a tiered follower after its pointer or its configs have changed. An idle leader does not repeat its start offset.
    pub(super) fn adopt_start(&self) {
        if let Err(error) = self.trim_as_follower(|_, _| Ok(0)) {
            tracing::warn!(partition = %self.topic_partition, %error, "cannot remove deleted records");
        }
    }

    /// The highest start offset that this follower takes from its leader. A new leader may have skipped the uploaded
    /// records, which is no reason to remove them here if the disks are meant to keep everything.
    pub(super) fn adopted_start_max(&self) -> Offset {
        let Some(pointer) = self.tiered_pointer() else {
            return Offset::MAX;
        };
        let settings = self.settings();
        let (topic, remote) = (&settings.config, &settings.config.remote);
        let keeps_all = (remote.local_retention_ms, remote.local_retention_bytes)
            == (topic.retention_ms, topic.retention_bytes);
        if keeps_all || settings.downloads_before_disabling() {
            pointer.start_offset
        } else {
            Offset::MAX
        }
    }

    /// Removes the uploaded segments of a follower that exceed `limits`. May wait for the disk.
    pub(crate) fn apply_local_retention(
        &self,
        limits: RetentionLimits,
        now_ms: TimestampMs,
    ) -> Result<(), storage::Error> {
        self.trim_as_follower(|log, limit| {
            let (mut view, log_end) = (local_view(log, limit, now_ms)?, log.log_end_offset());
            // A follower does not roll with its leader, so its active segment has to count as closed.
            view.segments.push(LocalSegment {
                base_offset: log_end,
                end_offset: log_end,
                bytes: 0,
                newest_ms: now_ms,
            });
            // The last high watermark came with the records that did not fit. It is not needed to empty a log below the
            // tiered end, which starts again before it follows or leads.
            if log_end < self.tiered_end() && view.expired_end(limits, log_end, now_ms) == log_end {
                return Ok(log_end);
            }
            Ok(view.expired_end(limits, limit, now_ms))
        })
    }

    /// Raises a tiered follower's start offset to the pointer's, to the adopted one, or to `expired_end`, which gets the
    /// end of the records that are known to be both committed and uploaded.
    fn trim_as_follower(
        &self,
        expired_end: impl FnOnce(&mut Log, Offset) -> Result<Offset, storage::Error>,
    ) -> Result<(), storage::Error> {
        let mut state = self.state.lock();
        let follows = matches!(state.replica.role(), ReplicaRole::Follower(_)) && !state.is_cutting;
        let Some(pointer) = self.tiered_pointer().filter(|_| follows) else {
            return Ok(());
        };
        let mut log = self.log.lock();
        let limit = pointer
            .end_offset
            .min(state.replica.high_watermark())
            .min(log.log_end_offset());
        let adopted = state.leader_start.min(self.adopted_start_max());
        let offset =
            expired_end(&mut log, limit)?.max(pointer.start_offset.max(adopted).min(limit));
        log.increment_log_start(offset)?;
        state.replica.on_log_start(log.log_start_offset());
        self.keep_start(&mut state, &log);
        Ok(())
    }

    /// The pointer, if this replica is to download the records that are only in the bucket.
    pub(crate) fn backfill_pointer(&self) -> Option<TieredState> {
        let pointer = *self.tiered_pointer()?;
        (self.settings().downloads_before_disabling() && !pointer.is_empty()).then_some(pointer)
    }

    /// Whether the start offset of a backfilled log is lower than the one that a restart is known to keep.
    pub(crate) fn has_unrecorded_start(&self, log_start_offset: Offset) -> bool {
        log_start_offset < self.state.lock().kept_start.offset()
    }

    /// A restart keeps the log from this offset on. A follower reports that to its leader, also if it has not changed.
    /// May wait for the disk.
    pub(crate) fn on_start_lowered(&self, checkpointed: Offset) {
        let mut state = self.state_after_cut();
        // The log may have started again at a later offset while the checkpoint was written.
        let log_start_offset = checkpointed.max(self.log.lock().log_start_offset());
        state.kept_start.lower_to(log_start_offset);
        // A leader has not noted its own trimming.
        state.kept_start.on_tiered_start(log_start_offset);
        state.report_start();
    }

    /// See [`replication::PartitionLeadership::close_sessions_starting_after`].
    pub(crate) fn close_sessions_starting_after(&self, offset: Offset) -> Vec<FollowerConnection> {
        let mut state = self.state.lock();
        let leading = state.replica.leading_mut();
        leading.map_or_else(Vec::new, |leading| {
            leading.close_sessions_starting_after(offset)
        })
    }

    /// The followers whose logs are not known to start at `offset`, each with its start offset. During a download, the
    /// leader accepts lower ones from then on.
    pub(crate) fn followers_not_starting_at(
        &self,
        offset: Offset,
    ) -> Vec<(NodeId, Option<Offset>)> {
        let mut state = self.state.lock();
        let Some(leading) = state.replica.leading_mut() else {
            return Vec::new();
        };
        let starts = leading.leader.follower_log_starts();
        let others: Vec<_> = starts.filter(|(_, start)| *start != Some(offset)).collect();
        let may_fall = !others.is_empty() && self.settings().downloads_before_disabling();
        leading.leader.wake().set_log_starts_may_fall(may_fall);
        others
    }

    /// While records are only in the bucket, the log neither deletes nor compacts by itself, whatever the topic's
    /// configuration says.
    pub(super) fn configure_log(&self) {
        let mut config = self.settings().log.clone();
        if self.tiered_pointer().is_some() {
            config.is_tiered = true;
            config.compact = false;
        }
        self.log.lock().set_config(config);
    }

    /// The log for the archiver; `None` unless this broker leads in that epoch. May wait for the disk.
    pub(crate) fn archive_source(
        &self,
        epoch: LeaderEpoch,
        now_ms: TimestampMs,
    ) -> Result<Option<ArchiveSource>, storage::Error> {
        let needed_from = self.tiered_end();
        self.with_led_log(epoch, |log, high_watermark| {
            let mut view = local_view(log, high_watermark, now_ms)?;
            // A missing segment may also have had the markers of earlier records.
            let lacks_records = log
                .integrity()
                .missing
                .overlaps(&(needed_from..Offset::MAX));
            if lacks_records {
                view.stable_offset = 0;
            }
            Ok(ArchiveSource {
                view,
                reader: log.reader(),
                lacks_records,
            })
        })
    }

    /// Calls `act` with the log and the high watermark, if this broker leads in that epoch.
    pub(crate) fn with_led_log<T>(
        &self,
        epoch: LeaderEpoch,
        act: impl FnOnce(&mut Log, Offset) -> Result<T, storage::Error>,
    ) -> Result<Option<T>, storage::Error> {
        let state = self.state.lock();
        if !state
            .leader()
            .is_ok_and(|leader| leader.leader_epoch() == epoch)
        {
            return Ok(None);
        }
        act(&mut self.log.lock(), state.replica.high_watermark()).map(Some)
    }

    /// What the log needs before this replica may lead. May wait for the disk.
    pub(crate) fn needed_repair(&self) -> Result<Option<LogRepair>, ReadError> {
        let Some(pointer) = self.tiered_state() else {
            return Ok(None);
        };
        let log = self.log.lock();
        let offsets = log.log_start_offset()..log.log_end_offset();
        // Such a log is restored like an empty one, with the producers that the bucket has.
        let is_lost =
            !offsets.is_empty() && offsets.end <= pointer.end_offset && log.lost().covers(&offsets);
        let elected = ElectedLog {
            end_offset: if is_lost { offsets.start } else { offsets.end },
            border_batch: border_batch(&log, &pointer)?,
            open_transaction: log.first_open_transaction(),
        };
        Ok(log_repair(&pointer, &elected))
    }

    /// Whether this replica was elected in that epoch, and does not lead yet because its log needs a repair.
    pub(crate) fn awaits_repair(&self, epoch: LeaderEpoch) -> bool {
        let state = self.state.lock();
        state.health.awaits_repair && state.replica.leader_epoch() == epoch
    }

    /// One step of that repair, after which the log is committed up to `tiered_end`. Waits for the disk.
    pub(crate) fn repair(
        &self,
        epoch: LeaderEpoch,
        tiered_end: Offset,
        step: impl FnOnce(&mut Log) -> Result<(), storage::Error>,
    ) -> Result<(), FollowPartitionError> {
        let state = self.state_after_cut();
        let current = state.replica.leader_epoch();
        if !state.health.awaits_repair || current != epoch {
            return Err(FollowPartitionError::Stale { current });
        }
        let former = state.replica.high_watermark();
        self.cut(state, self.log.lock(), (former, tiered_end), step)
            .map(drop)
    }
}

/// See [`ElectedLog::border_batch`]. The log is read only if its epochs disagree with the pointer.
fn border_batch(
    log: &Log,
    pointer: &TieredState,
) -> Result<Option<(Offset, LeaderEpoch)>, ReadError> {
    let (last, log_end) = (pointer.end_offset - 1, log.log_end_offset());
    if !pointer.last_epoch.is_known() || !(log.log_start_offset()..log_end).contains(&last) {
        return Ok(None);
    }
    if log.epoch_at(last) == pointer.last_epoch {
        return Ok(Some((last, pointer.last_epoch)));
    }
    let read = log.reader().read(last, 0, log_end, true)?;
    let header = BatchHeader::parse(&read.bytes).ok();
    Ok(header.map(|header| (header.base_offset, header.partition_leader_epoch)))
}
