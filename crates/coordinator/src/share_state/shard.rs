//! The share coordinator's shard: the share partitions of one partition of `__share_group_state`.
//!
//! The shard changes its state before it appends. It prunes its log in rounds: one round writes snapshots of the cold
//! share partitions, and the next moves the log start offset to the oldest snapshot. The interval between them lets the
//! snapshots reach the disk before the records that they replace are deleted. A shard without new records has no timer.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::{ChangeKind, MetadataDelta, MetadataImage};
use protocol::data::share_snapshot::ShareSnapshotValue;
use types::{ErrorCode, Offset, PartitionIndex, SHARE_STATE_TOPIC, SharePartitionKey};

use super::record::{self, ShareStateRecord};
use super::rules::{self, StateChange};
use super::{
    LeaderEpochHistory, ShareStateAction, ShareStateRequest, ShareStateResponse, ShareStateSettings,
};
use crate::records::{CoordinatorRecordError, NAME_BYTES_MAX};
use crate::runtime::{
    AppendFailed, CoordinatorShard, EncodedKeyValue, PartitionWriter, ReplayEntry, RequestId,
    ShardContext, ShardStep,
};

/// The most cold snapshots in one step. The rest are left for the next step, which is due at once.
const COLD_SNAPSHOTS_PER_STEP: usize = 256;

type ShareStateStep<'a> = ShardStep<'a, ShareStateShard>;

/// The share partitions of one partition of `__share_group_state`.
#[derive(Debug)]
pub struct ShareStateShard {
    partitions: BTreeMap<SharePartitionKey, StoredPartition>,
    log: StateLog,
    /// The next log start offset, with the high watermark that commits the snapshots that allow it.
    next_start: Option<(Offset, Offset)>,
    /// The monotonic time at which the current round began, if it has cold snapshots left to write.
    round_began: Option<Duration>,
}

#[derive(Debug)]
struct StoredPartition {
    /// The key as the runtime knows it.
    name: Arc<str>,
    state: ShareSnapshotValue,
    /// The epochs of the log that the state refers to, as of its last truncation.
    history: LeaderEpochHistory,
    updates_since_snapshot: u32,
    /// The offset and the monotonic time of the last snapshot. `None` if it was replayed, since a replay has no offsets.
    snapshot: Option<(Offset, Duration)>,
}

/// What the shard knows about its log.
#[derive(Debug, Default)]
struct StateLog {
    /// The records that remain after the planned pruning.
    record_count: u64,
    end_offset: Offset,
    high_watermark: Offset,
    /// The monotonic time of the next round of pruning.
    round_due: Option<Duration>,
}

impl StateLog {
    fn append(
        &mut self,
        step: &mut ShareStateStep<'_>,
        name: &Arc<str>,
        record: Result<EncodedKeyValue, CoordinatorRecordError>,
    ) -> Result<(), AppendFailed> {
        self.append_all(step, name, std::iter::once(record))
    }

    /// Appends the records as one batch.
    fn append_all(
        &mut self,
        step: &mut ShareStateStep<'_>,
        name: &Arc<str>,
        records: impl ExactSizeIterator<Item = Result<EncodedKeyValue, CoordinatorRecordError>>,
    ) -> Result<(), AppendFailed> {
        self.record_count += records.len() as u64;
        self.end_offset = step.append([name], records)?;
        self.schedule_round(step);
        Ok(())
    }

    fn schedule_round(&mut self, step: &ShareStateStep<'_>) {
        (self.round_due).get_or_insert(step.now.monotonic + step.settings.prune_interval);
    }
}

impl StoredPartition {
    fn new(key: &SharePartitionKey, state: ShareSnapshotValue) -> Self {
        Self {
            name: key.to_string().into(),
            state,
            history: LeaderEpochHistory::default(),
            updates_since_snapshot: 0,
            snapshot: None,
        }
    }

    /// As in Kafka, a snapshot that only repeats the state keeps the creation time of the previous one.
    fn write_snapshot(
        &mut self,
        step: &mut ShareStateStep<'_>,
        log: &mut StateLog,
        key: &SharePartitionKey,
    ) -> Result<(), AppendFailed> {
        self.state.snapshot_epoch = self.state.snapshot_epoch.wrapping_add(1);
        self.state.write_timestamp = step.now.wall_ms;
        let mut records = vec![record::encode_snapshot(key, Some(&self.state))];
        let has_history = !self.history.epochs().is_empty();
        records.extend(has_history.then(|| record::encode_history(key, &self.history)));
        log.append_all(step, &self.name, records.into_iter())?;
        self.updates_since_snapshot = 0;
        let offset = log.end_offset - 1 - i64::from(has_history);
        self.snapshot = Some((offset, step.now.monotonic));
        Ok(())
    }

    fn view(&self, with_batches: bool) -> ShareSnapshotValue {
        let batches = with_batches.then(|| self.state.state_batches.clone());
        ShareSnapshotValue {
            state_batches: batches.unwrap_or_default(),
            ..self.state
        }
    }
}

impl CoordinatorShard for ShareStateShard {
    const TOPIC: &'static str = SHARE_STATE_TOPIC;

    type Request<'a> = (&'a SharePartitionKey, &'a ShareStateRequest);
    type Response = ShareStateResponse;
    type Action<'a> = ShareStateAction;
    type Settings = ShareStateSettings;

    fn commit_timeout(settings: &ShareStateSettings) -> Duration {
        settings.commit_timeout
    }

    fn fail_response(_response: ShareStateResponse, code: ErrorCode) -> ShareStateResponse {
        Err(code)
    }

    fn new(_partition: PartitionIndex, _image: &MetadataImage) -> Self {
        Self {
            partitions: BTreeMap::new(),
            log: StateLog::default(),
            next_start: None,
            round_began: None,
        }
    }

    fn replay(&mut self, entry: ReplayEntry<'_>) -> Result<(), CoordinatorRecordError> {
        let ReplayEntry::Record(key, value) = entry else {
            return Ok(());
        };
        self.log.record_count += 1;
        match record::decode(key, value)? {
            Some((key, ShareStateRecord::Snapshot(value))) => {
                let stored = StoredPartition::new(&key, rules::from_snapshot(value));
                self.partitions.insert(key, stored);
            }
            // If the snapshot before this update has been pruned, a later snapshot or tombstone replaces the result.
            Some((key, ShareStateRecord::Update(value))) => {
                let stored = (self.partitions.entry(key))
                    .or_insert_with_key(|key| StoredPartition::new(key, rules::uninitialized()));
                rules::apply_update(&mut stored.state, &value);
                stored.updates_since_snapshot = stored.updates_since_snapshot.saturating_add(1);
            }
            Some((key, ShareStateRecord::History(history))) => {
                (self.partitions.entry(key)).and_modify(|stored| stored.history = history);
            }
            Some((key, ShareStateRecord::Tombstone)) => drop(self.partitions.remove(&key)),
            None => {}
        }
        Ok(())
    }

    fn on_active(&mut self, step: &mut ShareStateStep<'_>) {
        if self.log.record_count > 0 {
            self.log.schedule_round(step);
        }
    }

    fn validate(
        _active: Option<&Self>,
        writer: &mut dyn PartitionWriter<Self>,
        cx: &ShardContext<'_, ShareStateSettings>,
        (key, request): &Self::Request<'_>,
    ) -> Result<(), ErrorCode> {
        if key.group.is_empty() || key.group.len() > NAME_BYTES_MAX || key.partition < 0 {
            return Err(ErrorCode::InvalidRequest);
        }
        let exists = cx.image.partition(key.topic_id, key.partition).is_some();
        match request {
            ShareStateRequest::Delete => writer.check_writable(),
            _ if !exists => Err(ErrorCode::UnknownTopicOrPartition),
            ShareStateRequest::ReadSummary => Ok(()),
            _ => writer.check_writable(),
        }
    }

    fn handle(
        &mut self,
        step: &mut ShareStateStep<'_>,
        id: RequestId,
        (key, request): Self::Request<'_>,
    ) -> Result<(), AppendFailed> {
        let Some(stored) = self.partitions.get_mut(key) else {
            return self.handle_unknown(step, id, key, request);
        };
        let (change, result) =
            match rules::decide(&mut stored.state, &mut stored.history, request, step.image) {
                Ok(change) => (change, Ok(())),
                Err(code) => (StateChange::None, Err(code)),
            };
        let is_deleted = matches!(change, StateChange::Tombstone);
        let log = &mut self.log;
        match change {
            StateChange::None if needs_proof(step, request) => {
                stored.write_snapshot(step, log, key)?;
            }
            StateChange::None => {}
            StateChange::Update(value)
                if stored.updates_since_snapshot < step.settings.updates_per_snapshot =>
            {
                log.append(step, &stored.name, record::encode_update(key, &value))?;
                stored.updates_since_snapshot += 1;
            }
            StateChange::Update(_) | StateChange::Snapshot => {
                stored.state.create_timestamp = step.now.wall_ms;
                stored.write_snapshot(step, log, key)?;
            }
            StateChange::Tombstone => {
                log.append(step, &stored.name, record::encode_snapshot(key, None))?;
            }
        }
        let is_read = matches!(request, ShareStateRequest::Read { .. });
        step.respond(&stored.name, id, result.map(|()| stored.view(is_read)));
        if is_deleted {
            self.partitions.remove(key);
        }
        Ok(())
    }

    /// What cannot be deleted here, or was deleted while no shard was active, is left to the next round of pruning.
    fn on_metadata(
        &mut self,
        step: &mut ShareStateStep<'_>,
        delta: &MetadataDelta,
    ) -> Result<(), AppendFailed> {
        let mut topics = delta.topics.values();
        if self.partitions.is_empty() || !topics.any(|topic| topic.change == ChangeKind::Removed) {
            return Ok(());
        }
        if !step.is_active || step.writer.check_writable().is_err() {
            self.log.schedule_round(step);
            return Ok(());
        }
        self.delete_where(step, |key| {
            let topic = delta.topics.get(&key.topic_id);
            topic.is_some_and(|topic| topic.change == ChangeKind::Removed)
        })
    }

    fn on_committed(
        &mut self,
        _step: &mut ShareStateStep<'_>,
        high_watermark: Offset,
    ) -> Result<(), AppendFailed> {
        self.log.high_watermark = high_watermark;
        self.log.end_offset = self.log.end_offset.max(high_watermark);
        Ok(())
    }

    fn on_timer(&mut self, step: &mut ShareStateStep<'_>) -> Result<(), AppendFailed> {
        let now = step.now.monotonic;
        if self.log.round_due.take_if(|due| *due <= now).is_none() {
            return Ok(());
        }
        // Without a lease the image may be too old to tell a deleted topic from a new one.
        if !step.is_active
            || step.writer.check_writable().is_err()
            || !step.writer.has_leader_lease()
        {
            self.log.schedule_round(step);
            return Ok(());
        }
        self.prune(step)
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.log.round_due
    }
}

impl ShareStateShard {
    /// The state of a share partition, including changes that are not committed yet.
    #[must_use]
    pub fn state(&self, key: &SharePartitionKey) -> Option<&ShareSnapshotValue> {
        self.partitions.get(key).map(|stored| &stored.state)
    }

    fn handle_unknown(
        &mut self,
        step: &mut ShareStateStep<'_>,
        id: RequestId,
        key: &SharePartitionKey,
        request: &ShareStateRequest,
    ) -> Result<(), AppendFailed> {
        if let ShareStateRequest::Initialize {
            state_epoch,
            start_offset,
        } = *request
        {
            let mut stored = StoredPartition::new(key, rules::initial(state_epoch, start_offset));
            // The first snapshot has epoch 0.
            stored.state.snapshot_epoch = -1;
            stored.state.create_timestamp = step.now.wall_ms;
            stored.write_snapshot(step, &mut self.log, key)?;
            step.respond(&stored.name, id, Ok(stored.view(false)));
            self.partitions.insert(key.clone(), stored);
            return Ok(());
        }
        let name = Arc::from(key.to_string());
        if needs_proof(step, request) {
            (self.log).append(step, &name, record::encode_snapshot(key, None))?;
        }
        let response = match request {
            ShareStateRequest::ReadSummary | ShareStateRequest::Delete => {
                Ok(rules::uninitialized())
            }
            _ => Err(ErrorCode::InvalidRequest),
        };
        step.respond(&name, id, response);
        Ok(())
    }

    fn delete_where(
        &mut self,
        step: &mut ShareStateStep<'_>,
        is_deleted: impl Fn(&SharePartitionKey) -> bool,
    ) -> Result<(), AppendFailed> {
        for (key, stored) in self.partitions.extract_if(.., |key, _| is_deleted(key)) {
            (self.log).append(step, &stored.name, record::encode_snapshot(&key, None))?;
        }
        Ok(())
    }

    /// Runs one round of pruning, or its next step.
    fn prune(&mut self, step: &mut ShareStateStep<'_>) -> Result<(), AppendFailed> {
        let (now, image, high_watermark) =
            (step.now.monotonic, step.image, self.log.high_watermark);
        let committed = self.next_start.take_if(|(_, end)| *end <= high_watermark);
        if let Some((start_offset, _)) = committed {
            step.writer.perform(ShareStateAction::Prune(start_offset));
        }
        self.delete_where(step, |key| image.topic_by_id(key.topic_id).is_none())?;
        // Snapshots are written again only if that frees more records than it adds.
        let histories = self
            .partitions
            .values()
            .filter(|stored| !stored.history.epochs().is_empty());
        let added_count = self.partitions.len() + histories.count();
        let is_worthwhile = self.log.record_count > 2 * added_count as u64;
        if self.next_start.is_some() || is_worthwhile {
            self.log.schedule_round(step);
        }
        if !is_worthwhile {
            return Ok(());
        }
        let began = self.round_began.take().unwrap_or(now);
        let interval = step.settings.cold_snapshot_interval;
        let mut cold = self.partitions.iter_mut().filter(|(_, stored)| {
            (stored.snapshot).is_none_or(|(_, written)| written + interval <= began)
        });
        for (key, stored) in cold.by_ref().take(COLD_SNAPSHOTS_PER_STEP) {
            stored.write_snapshot(step, &mut self.log, key)?;
        }
        if cold.next().is_some() {
            (self.round_began, self.log.round_due) = (Some(began), Some(now));
            return Ok(());
        }
        let snapshots = self.partitions.values();
        let offsets = snapshots.map(|stored| stored.snapshot.map_or(0, |(offset, _)| offset));
        let end_offset = self.log.end_offset;
        let start_offset = offsets.min().unwrap_or(end_offset);
        self.next_start = Some((start_offset, end_offset));
        self.log.record_count = end_offset.abs_diff(start_offset);
        Ok(())
    }
}

/// Without a lease, another broker may have become the coordinator. A response that needs no record then waits for one
/// that repeats the state, because only the real leader can commit it. A summary may be stale, since nothing relies on it.
fn needs_proof(step: &mut ShareStateStep<'_>, request: &ShareStateRequest) -> bool {
    !matches!(request, ShareStateRequest::ReadSummary) && !step.writer.has_leader_lease()
}
