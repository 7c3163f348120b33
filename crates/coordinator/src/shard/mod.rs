//! The group coordinator's shard: all groups whose ids hash to one partition of `__consumer_offsets`, and their offsets.
//!
//! Every event takes the same path:
//!
//! ```text
//!  decide: the group's rules produce records and responses ─► write: append one batch, replay it, respond
//! ```

mod dispatch;
mod shard_record;
#[cfg(test)]
mod tests;
mod validation;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use metadata::feature::RaudalVersion;
use metadata::{MetadataDelta, MetadataImage, TopicImage};
use protocol::messages::list_groups::{ListGroupsRequest, ListedGroup};
use protocol::records::TxnMarkerEntry;
use types::{ErrorCode, Offset, PartitionIndex, ProducerIdAndEpoch};

use self::dispatch::{GroupState, with_group};
use self::shard_record::ShardRecord;
use crate::env::{
    CoordinatorResult, GroupCall, GroupCaller, GroupEnvironment, GroupShardAction,
    ShareStateOperation,
};
use crate::group::CoordinatedGroup;
use crate::handover::HandoverCompleteRecord;
use crate::offsets::{self, LogStartOffsets, OffsetMetadataManager};
use crate::partitioner::{GroupPartitioner, OFFSETS_TOPIC};
use crate::record::{GroupId, GroupRecord, ReplayMode};
use crate::records::CoordinatorRecordError;
use crate::request::{GroupRequest, GroupResponse};
use crate::runtime::{
    AppendFailed, CoordinatorShard, PartitionWriter, ReplayEntry, RequestId, ShardContext,
    ShardStep,
};
use crate::settings::GroupCoordinatorConfig;
use crate::share::ShareStateCounters;
use crate::summary::GroupSummary;
use crate::timers::{GroupTimerKind, GroupTimers};
use crate::{classic, consumer, share, streams};

/// The most timers that one step runs. The rest are left for the next step, which is due at once.
const TIMERS_PER_STEP: usize = 64;

/// The groups of one partition.
#[derive(Debug)]
pub struct GroupShard {
    partition: PartitionIndex,
    groups: BTreeMap<GroupId, CoordinatedGroup>,
    offsets: OffsetMetadataManager,
    timers: GroupTimers,
    pause: Option<TimerPause>,
    /// Topic changes that arrived while the partition was not writable.
    postponed: Option<MetadataDelta>,
    /// The partitioner at the time of the load, if it has moved groups between partitions: see [`crate::handover`].
    moved_by: Option<GroupPartitioner>,
    /// The partition whose moved groups have not been copied here completely.
    pub(crate) awaited: Option<PartitionIndex>,
    /// Copied records during a load. They take effect only if [`HandoverCompleteRecord`] follows.
    copied: Vec<GroupRecord>,
    /// Whether the topic was created before share and streams groups were served, as of the load.
    is_old_topic: bool,
    /// Whether share and streams records are skipped until [`ShardRecord::ShareAndStreamsMarker`].
    lacks_marker: bool,
    counters: ShareStateCounters,
    /// The latest state epoch in the log.
    written_state_epoch: i32,
    /// The end offset (exclusive) of the last batch that a decision has appended.
    written_to: Offset,
    /// Operations that wait for the high watermark to reach an offset, in its order.
    operations: VecDeque<(Offset, ShareStateOperation)>,
}

/// Timers are paused while the partition is not writable, because members cannot be served then. Times are monotonic.
#[derive(Clone, Copy, Debug)]
struct TimerPause {
    /// When the timers resume if the partition stays writable.
    until: Duration,
    /// When to check the partition again.
    poll_at: Duration,
}

impl CoordinatorShard for GroupShard {
    const TOPIC: &'static str = OFFSETS_TOPIC;

    type Request<'a> = (&'a GroupCaller, &'a GroupRequest);
    type Response = GroupResponse;
    type Action<'a> = GroupShardAction;
    type Settings = GroupCoordinatorConfig;

    fn partition_for(image: &MetadataImage, group_id: &str) -> Option<PartitionIndex> {
        Some(GroupPartitioner::of(image)?.partition_of(group_id))
    }

    fn commit_timeout(settings: &GroupCoordinatorConfig) -> Duration {
        settings.commit_timeout
    }

    fn fail_response(response: GroupResponse, code: ErrorCode) -> GroupResponse {
        if matches!(response, GroupResponse::OffsetFetch(_)) {
            return response.into_failed(offset_fetch_error(code));
        }
        response.into_failed(code)
    }

    fn new(partition: PartitionIndex, image: &MetadataImage) -> Self {
        let moved_by = moving_partitioner(image);
        Self {
            partition,
            groups: BTreeMap::new(),
            offsets: OffsetMetadataManager::default(),
            timers: GroupTimers::default(),
            pause: None,
            postponed: None,
            moved_by,
            awaited: moved_by.and_then(|partitioner| partitioner.former(partition)),
            copied: Vec::new(),
            is_old_topic: is_old_topic(image),
            lacks_marker: is_old_topic(image),
            counters: ShareStateCounters::default(),
            written_state_epoch: 0,
            written_to: 0,
            operations: VecDeque::new(),
        }
    }

    fn replay(&mut self, entry: ReplayEntry<'_>) -> Result<(), CoordinatorRecordError> {
        match entry {
            ReplayEntry::Record(key, _) if HandoverCompleteRecord::is_key(key) => {
                self.awaited = None;
                for record in std::mem::take(&mut self.copied) {
                    self.apply(&record, ReplayMode::Loading);
                }
            }
            ReplayEntry::Record(key, value) => match GroupRecord::decode(key, value)? {
                Some(record) if !self.owns(record.group()) => {}
                Some(record) if self.lacks_marker && record.is_share_or_streams() => {}
                Some(record) if self.awaits(record.group()) => self.copied.push(record),
                Some(record) => self.apply(&record, ReplayMode::Loading),
                None => match ShardRecord::decode(key, value) {
                    Some(ShardRecord::ShareAndStreamsMarker) => self.lacks_marker = false,
                    Some(ShardRecord::ShareStateEpoch(epoch)) => {
                        self.counters.state_epoch = epoch;
                        self.written_state_epoch = epoch;
                    }
                    None => {}
                },
            },
            ReplayEntry::Pending(producer, key, value) => {
                let record = GroupRecord::decode(key, value)?;
                if let Some(record) = record.filter(|record| self.owns(record.group())) {
                    self.offsets.replay_pending(producer, &record);
                }
            }
            ReplayEntry::Marker(producer, outcome) => {
                self.offsets.replay_marker(producer, outcome);
            }
        }
        Ok(())
    }

    /// Also marks the offsets of partitions that their topic does not have, which a restore of older metadata leaves
    /// behind. They are deleted as soon as the shard is active, because a partition that is added again starts at 0.
    fn finish_replay(&mut self, image: &MetadataImage) {
        self.copied = Vec::new();
        self.offsets.find_orphans(image);
    }

    fn needs_reload(&self, image: &MetadataImage) -> bool {
        self.moved_by.is_some() != moving_partitioner(image).is_some()
            || self.is_old_topic != is_old_topic(image)
    }

    fn on_active(&mut self, step: &mut ShardStep<'_, Self>) {
        self.counters.reload_count = step.reload_count;
        let out = self.decide(step, |state, env| {
            for (id, group) in state.groups.iter_mut() {
                group.on_loaded(id, env);
            }
            let mut deadline = env.now.monotonic + env.settings.offsets_retention_check_interval;
            state.offsets.periodic_sweep_at = deadline;
            if state.offsets.has_orphans() {
                deadline = env.now.monotonic;
            }
            env.timers.arm(offsets::sweep_timer(), deadline);
        });
        assert!(out.records.is_empty() && out.answers.is_empty());
    }

    fn validate(
        active: Option<&Self>,
        writer: &mut dyn PartitionWriter<Self>,
        cx: &ShardContext<'_, GroupCoordinatorConfig>,
        (_, request): &Self::Request<'_>,
    ) -> Result<(), ErrorCode> {
        if request.needs_group_id() && request.group_id().is_empty() {
            return Err(ErrorCode::InvalidGroupId);
        }
        let Some(shard) = active else {
            return Ok(());
        };
        shard.check_ownership(cx.image, request.group_id())?;
        if request.may_append() {
            writer.check_writable()?;
        }
        Ok(())
    }

    fn handle(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        token: RequestId,
        (caller, request): Self::Request<'_>,
    ) -> Result<(), AppendFailed> {
        if request.written_bytes() > step.settings.batch_bytes_max {
            step.respond_now(token, request.refused(ErrorCode::InvalidRequest));
            return Ok(());
        }
        if let GroupRequest::OffsetFetch {
            is_metadata_current,
            ..
        } = request
            && !is_metadata_current
        {
            if let Err(code) = step.writer.check_writable() {
                step.respond_now(token, request.refused(offset_fetch_error(code)));
                return Ok(());
            }
            self.prove_leadership(step, request.group_id())?;
        }
        let out = self.decide(step, |state, env| {
            let id = &state.group_id(request.group_id());
            state.dispatch(&GroupCall { id, caller, token }, env, request);
        });
        match request {
            GroupRequest::TxnOffsetCommit { producer, .. } if !out.records.is_empty() => {
                self.write_in_transaction(step, *producer, out);
                Ok(())
            }
            _ => self.write(step, out),
        }
    }

    fn on_metadata(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        delta: &MetadataDelta,
    ) -> Result<(), AppendFailed> {
        if self.postponed.is_none() && step.writer.check_writable().is_ok() {
            return self.on_topics(step, delta);
        }
        self.postponed.get_or_insert_default().merge(delta.clone());
        let (until, poll_at) = (step.now.monotonic, step.now.monotonic);
        self.pause.get_or_insert(TimerPause { until, poll_at });
        Ok(())
    }

    fn on_committed(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        high_watermark: Offset,
    ) -> Result<(), AppendFailed> {
        let is_committed = |(offset, _): &mut (Offset, _)| *offset <= high_watermark;
        while let Some((_, operation)) = self.operations.pop_front_if(is_committed) {
            step.writer.perform(GroupShardAction::ShareState(operation));
        }
        Ok(())
    }

    fn on_timer(&mut self, step: &mut ShardStep<'_, Self>) -> Result<(), AppendFailed> {
        let now = step.now.monotonic;
        let until = match step.writer.check_writable() {
            Ok(()) => self
                .pause
                .map(|pause| pause.until)
                .filter(|until| now < *until),
            Err(_) => Some(now + step.settings.pause_grace),
        };
        let poll_at = now + step.settings.pause_poll_interval;
        self.pause = until.map(|until| TimerPause { until, poll_at });
        if self.is_paused() {
            return Ok(());
        }
        if let Some(delta) = self.postponed.take() {
            self.on_topics(step, &delta)?;
        }
        let (time, expiry_time) = (step.now, step.expiry_time());
        let out = self.decide(step, |state, env| {
            for _ in 0..TIMERS_PER_STEP {
                let Some(key) = env.timers.pop_due(now) else {
                    break;
                };
                let is_sweep = key.kind == GroupTimerKind::Expiration;
                env.now = if is_sweep { expiry_time } else { time };
                state.on_timer(&key, env);
                // Matching one group's regular expressions may use up the time of a step.
                if key.kind == GroupTimerKind::Regex {
                    break;
                }
            }
        });
        self.write(step, out)
    }

    fn next_deadline(&self) -> Option<Duration> {
        let poll_at = self.pause.map(|pause| pause.poll_at);
        poll_at.or_else(|| self.timers.next_deadline())
    }

    fn is_paused(&self) -> bool {
        self.pause.is_some()
    }
}

impl GroupShard {
    /// Runs a decision, and returns the records and responses that it has produced.
    fn decide(
        &mut self,
        step: &ShardStep<'_, Self>,
        decide: impl FnOnce(&mut GroupState<'_>, &mut GroupEnvironment<'_>),
    ) -> CoordinatorResult {
        let mut out = CoordinatorResult::default();
        let mut env = GroupEnvironment {
            now: step.now,
            image: step.image,
            settings: step.settings,
            timers: &mut self.timers,
            out: &mut out,
        };
        let mut state = GroupState {
            groups: &mut self.groups,
            offsets: &mut self.offsets,
            counters: &mut self.counters,
        };
        decide(&mut state, &mut env);
        out
    }

    /// Unless the metadata is current, another broker may have become the coordinator and accepted newer offsets. The
    /// group's responses therefore wait for a new record, which only the real leader can commit. The record changes no
    /// state, and compaction keeps one for the whole partition.
    fn prove_leadership(
        &self,
        step: &mut ShardStep<'_, Self>,
        group_id: &str,
    ) -> Result<(), AppendFailed> {
        let group = GroupId::from(group_id);
        let record = ShardRecord::ShareStateEpoch(self.written_state_epoch);
        step.append([&group], std::iter::once(Ok(record.encode())))?;
        Ok(())
    }

    /// Appends a decision's records as one batch, applies them, and responds once they are committed.
    fn write(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        out: CoordinatorResult,
    ) -> Result<(), AppendFailed> {
        let records = out.records.iter();
        let needs_marker =
            self.lacks_marker && records.clone().any(GroupRecord::is_share_or_streams);
        let state_epoch = self.counters.state_epoch;
        let has_new_epoch = state_epoch != self.written_state_epoch;
        if !out.records.is_empty() || has_new_epoch {
            let own = (needs_marker
                .then_some(ShardRecord::ShareAndStreamsMarker)
                .into_iter())
            .chain(has_new_epoch.then_some(ShardRecord::ShareStateEpoch(state_epoch)));
            let own = own.map(|record| Ok(record.encode()));
            self.written_to = step.append(
                records.clone().map(GroupRecord::group),
                own.chain(records.clone().map(GroupRecord::encode)),
            )?;
            self.lacks_marker &= !needs_marker;
            self.written_state_epoch = state_epoch;
        }
        for operation in out.operations {
            self.operations.push_back((self.written_to, operation));
        }
        for action in out.actions {
            step.writer.perform(action);
        }
        records.for_each(|record| self.apply(record, ReplayMode::Live));
        for (group, id, response) in out.answers {
            step.respond(&group, id, response);
        }
        Ok(())
    }

    /// Appends offsets inside the producer's transaction. Deciding them has changed no state, so a failure needs no reload.
    fn write_in_transaction(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        producer: ProducerIdAndEpoch,
        out: CoordinatorResult,
    ) {
        let mut records = out.records.iter().map(GroupRecord::encode);
        let appended =
            (step.writer).append_in_transaction(&mut records, producer, step.now.wall_ms);
        if let Ok(end_offset) = appended {
            for record in &out.records {
                self.offsets.replay_pending(producer.id, record);
                step.on_written(record.group(), end_offset);
            }
        }
        for (group, id, response) in out.answers {
            match appended {
                Ok(_) => step.respond(&group, id, response),
                Err(code) => step.respond_now(id, response.into_failed(code)),
            }
        }
    }

    /// Commits or aborts a transaction's offsets. Its marker was appended under the shard's lock and ends at
    /// `end_offset` (exclusive).
    pub fn on_marker(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        marker: TxnMarkerEntry,
        end_offset: Offset,
    ) {
        for group in self
            .offsets
            .replay_marker(marker.producer.id, marker.end.outcome)
        {
            step.on_written(&group, end_offset);
        }
    }

    /// The result of [`GroupShardAction::FetchLogStartOffsets`].
    pub fn on_log_start_offsets(&mut self, log_starts: LogStartOffsets) {
        self.offsets.log_starts = log_starts;
    }

    /// Whether the operation's group still waits for its result.
    #[must_use]
    pub fn awaits_share_state(&self, operation: &ShareStateOperation) -> bool {
        let group = self.groups.get(&operation.group);
        (group.and_then(CoordinatedGroup::as_share)).is_some_and(|group| group.awaits(operation))
    }

    /// The broker has performed an operation. `codes` has the result for each of its partitions.
    ///
    /// # Errors
    /// An append failed.
    pub fn on_share_state_completed(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        operation: &ShareStateOperation,
        codes: &[ErrorCode],
    ) -> Result<(), AppendFailed> {
        let codes = step.writer.check_writable().map(|()| codes);
        let out = self.decide(step, |state, env| {
            with_group(state.groups, &operation.group, |group| {
                share::on_completed(group, env, operation, codes);
            });
        });
        self.write(step, out)
    }

    fn on_topics(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        delta: &MetadataDelta,
    ) -> Result<(), AppendFailed> {
        if !step.is_active || delta.topics.is_empty() {
            return Ok(());
        }
        let out = self.decide(step, |state, env| {
            state.offsets.on_topics(delta, env);
            let changed = consumer::ChangedTopics::of(delta);
            for (id, group) in state.groups.iter_mut() {
                consumer::on_topics(group, id, env, &changed);
                share::on_topics(group, &changed);
                streams::on_topics(group, &changed);
            }
        });
        self.write(step, out)
    }

    fn apply(&mut self, record: &GroupRecord, mode: ReplayMode) {
        match record {
            GroupRecord::OffsetCommit {
                group,
                topic,
                partition,
                value,
            } => self
                .offsets
                .replay(group, topic, *partition, value.as_ref()),
            GroupRecord::ClassicGroup { group, value } => {
                with_group(&mut self.groups, group, |slot| {
                    classic::replay(slot, group, value.as_ref(), mode);
                });
            }
            GroupRecord::ConsumerGroup { group, part } => {
                with_group(&mut self.groups, group, |slot| {
                    consumer::replay(slot, group, part, mode);
                });
            }
            // A share group applies its records as it writes them.
            GroupRecord::ShareGroup { .. } if mode == ReplayMode::Live => {}
            GroupRecord::ShareGroup { group, part } => {
                with_group(&mut self.groups, group, |slot| share::replay(slot, part));
            }
            GroupRecord::StreamsGroup { group, part } => {
                with_group(&mut self.groups, group, |slot| {
                    streams::replay(slot, part, mode);
                });
            }
        }
    }

    /// Checks that this shard serves the group. The image may be newer than the one that routed the request here.
    fn check_ownership(&self, image: &MetadataImage, group_id: &str) -> Result<(), ErrorCode> {
        let current = moving_partitioner(image);
        if current.is_some() != self.moved_by.is_some() {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        if current.is_some_and(|partitioner| partitioner.partition_of(group_id) != self.partition) {
            return Err(ErrorCode::NotCoordinator);
        }
        if self.awaits(group_id) {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        Ok(())
    }

    /// False for a group whose records are in this log but that has moved to another partition.
    fn owns(&self, group_id: &str) -> bool {
        (self.moved_by)
            .is_none_or(|partitioner| partitioner.partition_of(group_id) == self.partition)
    }

    /// Whether the group has moved here and is not copied yet.
    pub(crate) fn awaits(&self, group_id: &str) -> bool {
        self.awaited.is_some()
            && self
                .moved_by
                .is_some_and(|partitioner| partitioner.has_moved(group_id))
    }

    /// The partition from which groups still have to be copied here.
    #[must_use]
    pub const fn awaited(&self) -> Option<PartitionIndex> {
        self.awaited
    }

    /// Whether the shard was loaded without the groups that have moved away, and so writes no more records for them.
    /// Once it is active, all their records are committed and may be copied.
    #[must_use]
    pub const fn has_released_moved_groups(&self) -> bool {
        self.moved_by.is_some()
    }

    /// Whether [`GroupShard::list`] would miss groups that are still being copied here. Groups of a former partition
    /// without a leader do not count, because those of any offline partition are left out.
    #[must_use]
    pub fn lacks_groups(&self, image: &MetadataImage) -> bool {
        let former = || image.topic(OFFSETS_TOPIC)?.partition(self.awaited?);
        self.needs_reload(image) || former().is_some_and(|partition| partition.is_online())
    }

    /// The groups that pass the filters. An empty filter passes all, and states and types are case-insensitive.
    #[must_use]
    pub fn list(&self, filters: &ListGroupsRequest) -> Vec<ListedGroup> {
        self.list_matching(filters, |_| true)
    }

    /// As [`GroupShard::list`], but only the groups that have offsets or share state in the topic, or whose members may
    /// subscribe to it.
    #[must_use]
    pub fn list_of_topic(
        &self,
        filters: &ListGroupsRequest,
        topic: &TopicImage,
    ) -> Vec<ListedGroup> {
        let reads = |group: &CoordinatedGroup| {
            let shared = group.as_share().into_iter();
            let mut shared = shared.flat_map(share::ShareGroup::initialized_partitions);
            group.is_subscribed(topic.name()) || shared.any(|(id, _)| id == topic.id())
        };
        self.list_matching(filters, |id| {
            self.offsets.has_any_in_topic(id, topic.name())
                || self.groups.get(id).is_some_and(reads)
        })
    }

    fn list_matching(
        &self,
        filters: &ListGroupsRequest,
        is_wanted: impl Fn(&GroupId) -> bool,
    ) -> Vec<ListedGroup> {
        let groups = self.groups.iter().filter(|(id, _)| is_wanted(id));
        let groups = groups.filter_map(|(id, group)| {
            let mut entry = group.list()?;
            entry.group_id = id.as_ref().into();
            Some(entry)
        });
        let ids = self.offsets.group_ids();
        let without_group = ids.filter(|id| !self.groups.contains_key(*id) && is_wanted(id));
        let mut listed: Vec<ListedGroup> = groups
            .chain(without_group.map(offsets::list_without_group))
            .collect();
        listed.retain(|entry| {
            passes(&filters.states_filter, &entry.group_state)
                && passes(&filters.types_filter, &entry.group_type)
        });
        listed
    }

    /// The state and offsets of the groups in [`GroupShard::list`], for metrics.
    pub fn summaries(&self) -> impl Iterator<Item = GroupSummary<'_>> {
        let groups = self.groups.iter();
        let groups =
            groups.filter_map(|(id, group)| Some((id, group.state_and_size()?, group.as_share())));
        let ids = self.offsets.group_ids();
        let without_group = ids.filter(|id| !self.groups.contains_key(*id));
        let all = groups.chain(without_group.map(|id| (id, (offsets::EMPTY, 0), None)));
        all.map(|(id, (state, member_count), share)| GroupSummary {
            id,
            state,
            member_count,
            offsets: &self.offsets,
            share,
        })
    }
}

/// After `COORDINATOR_NOT_AVAILABLE` from `OffsetFetch`, librdkafka keeps its assignment but never reads it, and older Java
/// consumers throw. Both retry `COORDINATOR_LOAD_IN_PROGRESS`.
const fn offset_fetch_error(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::CoordinatorNotAvailable => ErrorCode::CoordinatorLoadInProgress,
        other => other,
    }
}

fn moving_partitioner(image: &MetadataImage) -> Option<GroupPartitioner> {
    GroupPartitioner::of(image).filter(GroupPartitioner::have_moved)
}

/// Whether `__consumer_offsets` may hold share and streams records that Kafka wrote before an adoption, and that were
/// skipped since.
fn is_old_topic(image: &MetadataImage) -> bool {
    let topic = image.topic(OFFSETS_TOPIC);
    topic.is_some_and(|topic| !RaudalVersion::at_creation_of(topic).has_share_and_streams_groups())
}

fn passes(filter: &[protocol::Str], value: &str) -> bool {
    filter.is_empty()
        || filter
            .iter()
            .any(|wanted| wanted.eq_ignore_ascii_case(value))
}
