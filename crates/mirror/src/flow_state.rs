//! What the tasks of a running flow share: the progress of each partition, and the errors of failing tasks.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use client::metadata::Topic;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use types::{Clock as _, Offset, SystemClock, TopicPartition};

use crate::anchors::{OffsetAnchor, OffsetAnchors, OffsetRun};
use crate::failover_watch::FailoverWatch;
use crate::formats::{CopyPosition, INCIDENT_DURATION, OffsetSync};
use crate::pair::is_same_topic;
use crate::schema_hold::SchemaHold;
use crate::tombstone_window::TombstoneWindow;
use crate::{Error, Result};

/// Elections take less than this. A partition or a task that fails for longer appears in the status and the metrics.
const FAILURE_GRACE: Duration = Duration::from_secs(10);
/// A trouble that lasts is told again after this time, if its words have changed.
const WARNING_INTERVAL: Duration = Duration::from_mins(1);
/// The subject of whatever keeps a whole flow from running.
pub(crate) const FLOW_SUBJECT: &str = "flow";
/// The subject of the warning about stalled partitions, which are reported one by one and not as a failing task.
const COPYING: &str = "copying";
/// The subject under which the journal reports the outcome of writing offset syncs.
const WRITING_SYNCS: &str = "writing offset syncs";

/// A message for the operator of a mirror.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FlowNotice {
    /// Reports an action that was taken.
    News(String),
    /// Reports that something is not being copied, temporarily or permanently.
    Warning(String),
}

/// Receives the notices of a flow. It must not block.
pub type FlowNoticeListener = Arc<dyn Fn(FlowNotice) + Send + Sync>;

/// The state of one flow. The locks are held for map operations only.
pub(crate) struct FlowState {
    pub(crate) failover: FailoverWatch,
    pub(crate) schema_hold: watch::Sender<SchemaHold>,
    listener: FlowNoticeListener,
    copy_states: Mutex<BTreeMap<TopicPartition, PartitionCopyState>>,
    /// The tasks whose last attempt failed, by subject.
    failures: Mutex<HashMap<String, TaskFailure>>,
    /// The time and the text of each incident, by subject.
    incidents: Mutex<BTreeMap<String, (Instant, String)>>,
    /// The offset syncs that were last handed to the journal.
    last_syncs: Mutex<Vec<OffsetSync>>,
}

struct TaskFailure {
    since: Instant,
    last_error: String,
    /// The time and the text of the last warning.
    warning: (Instant, String),
}

/// The copy progress of one source partition.
#[derive(Clone, Debug, Default)]
pub(crate) struct PartitionCopyState {
    /// `None` before the first start.
    pub(crate) position: Option<CopyPosition>,
    pub(crate) anchors: OffsetAnchors,
    pub(crate) tombstones: TombstoneWindow,
    /// Whether this process has compared the logs, so that the position is about the topics that exist.
    pub(crate) is_resumed: bool,
    /// The source's leader epoch under which the running partition copy fetches.
    fetch_epoch: Option<i32>,
    /// Why the copy cannot be continued, if the last start has found that.
    divergence: Option<String>,
    /// The last offsets of the copy, all of which this process has written.
    own_offsets: Range<Offset>,
    /// When the position last moved back, or to a recreated source topic.
    rewound_at: Option<Instant>,
    /// Whether the position has yet to be written to the journal.
    is_changed: bool,
    /// The first record that was copied since the journal was written, and the last one.
    unsynced: Option<(OffsetAnchor, OffsetAnchor)>,
    /// Whether the first of them follows a start: its sync replaces those that it contradicts.
    is_first_run: bool,
    /// Since when the partition is not copied, and why.
    trouble: Option<(Instant, String)>,
    /// Records that this process has sent, and that the target has acknowledged or a comparison has found there.
    record_count: u64,
    /// Records after the position that were in flight when a partition copy ended. The target may have stored them.
    in_doubt_count: u64,
}

/// What the journal has to write.
#[derive(Debug, Default)]
pub(crate) struct JournalChanges {
    pub(crate) positions: Vec<(TopicPartition, CopyPosition)>,
    pub(crate) syncs: Vec<OffsetSync>,
}

impl PartitionCopyState {
    /// Every partition copy sends from the position on, so its records in flight overlap those of earlier copies.
    pub(crate) fn on_copy_ended(&mut self, in_flight_count: u64) {
        self.in_doubt_count = self.in_doubt_count.max(in_flight_count);
        self.fetch_epoch = None;
    }

    pub(crate) fn on_copy_started(&mut self, source_epoch: i32) {
        (self.fetch_epoch, self.divergence) = (Some(source_epoch), None);
    }

    pub(crate) fn count_copied(&mut self, count: u64) {
        self.record_count += count;
        self.in_doubt_count = self.in_doubt_count.saturating_sub(count);
    }

    /// The comparison has found `found_count` records in the target. Those that other processes sent are not counted.
    pub(crate) fn on_resumed(&mut self, mut position: CopyPosition, found_count: u64) {
        self.count_copied(found_count.min(self.in_doubt_count));
        if let Some(old) = &self.position
            && (position.offset < old.offset || position.source_id != old.source_id)
        {
            self.rewound_at = Some(Instant::now());
        }
        let end = position.target_end.unwrap_or(0);
        let old = self
            .position
            .as_ref()
            .filter(|old| old.target_id == position.target_id);
        if end != self.own_offsets.end || old.is_none() {
            self.own_offsets = end..end;
        }
        self.tombstones.on_restart(end == 0);
        position.loss = position.loss.or_else(|| old?.loss);
        if let Some(old) = old
            && let Some(old_end) = old.target_end
        {
            (position.takeover_end, position.first_foreign) = (old.takeover_end, old.first_foreign);
            if end - old_end > found_count.cast_signed() {
                position.note_foreign(old_end..end);
            }
        }
        let trouble = self.position.take().and_then(|it| it.trouble);
        self.position = Some(CopyPosition {
            trouble,
            ..position
        });
        (self.is_resumed, self.is_changed, self.is_first_run) = (true, true, true);
    }

    pub(crate) fn on_copied(&mut self, run: OffsetRun) {
        self.anchors.push(run);
        let end = run.end();
        if run.start.downstream != self.own_offsets.end {
            if let Some(position) = &mut self.position {
                position.note_foreign(self.own_offsets.end..run.start.downstream);
            }
            self.own_offsets.start = run.start.downstream;
        }
        self.own_offsets.end = end.downstream;
        let last = OffsetAnchor::new(end.upstream - 1, end.downstream - 1);
        self.unsynced = Some((self.unsynced.map_or(run.start, |it| it.0), last));
    }

    /// The partition is copied up to here, and nothing stands in the way.
    pub(crate) fn on_progress(&mut self, anchor: OffsetAnchor, leader_epoch: i32) {
        self.trouble = None;
        self.tombstones.on_copied(anchor.upstream);
        if let Some(position) = &mut self.position {
            let had_trouble = position.trouble.take().is_some();
            self.is_changed |= had_trouble || position.anchor() != Some(anchor);
            position.move_to(anchor, leader_epoch);
        }
    }

    pub(crate) fn on_source_start(&mut self, start: Offset) {
        if let Some(position) = &mut self.position
            && !position.preserves_offsets
            && position.source_start.unwrap_or(0) < start
        {
            (position.source_start, self.is_changed) = (Some(start), true);
        }
    }

    /// Compaction has removed records before they were copied, perhaps tombstones. The source ends at `end`.
    pub(crate) fn on_source_gap(&mut self, end: Offset, delete_retention: Duration) {
        if let Some(position) = &mut self.position
            && !self.tombstones.is_open(delete_retention)
        {
            (position.compare_keys_at, self.is_changed) = (Some(end), true);
        }
    }

    pub(crate) fn on_source_end(&mut self, end: Offset, requested_at: Instant) {
        self.tombstones.on_source_end(end, requested_at);
        if let Some(position) = &mut self.position {
            self.is_changed |= position.source_end.replace(end) != Some(end);
        }
    }

    pub(crate) fn on_failure(&mut self, error: &Error) {
        let since = self.trouble.take().map_or_else(Instant::now, |it| it.0);
        if let Error::Diverged(why) = error {
            self.divergence = Some(why.clone());
        }
        // A divergence matters more than a later error, such as the loss of the source.
        let diverged = self.divergence.clone().map(Error::Diverged);
        self.trouble = Some((since, diverged.as_ref().unwrap_or(error).to_string()));
    }

    fn lasting_trouble(&self) -> Option<&String> {
        let trouble = self.trouble.as_ref();
        let lasting = trouble
            .filter(|(since, _)| since.elapsed() >= FAILURE_GRACE || self.divergence.is_some());
        lasting.map(|(_, why)| why)
    }
}

impl FlowState {
    pub(crate) fn new(listener: FlowNoticeListener) -> Self {
        Self {
            failover: FailoverWatch::default(),
            schema_hold: watch::Sender::default(),
            listener,
            copy_states: Mutex::default(),
            incidents: Mutex::default(),
            failures: Mutex::default(),
            last_syncs: Mutex::default(),
        }
    }

    /// Looks at a partition's track, or changes it. It is made if there is none.
    pub(crate) fn track<T>(
        &self,
        partition: &TopicPartition,
        with: impl FnOnce(&mut PartitionCopyState) -> T,
    ) -> T {
        with(
            self.copy_states
                .lock()
                .entry(partition.clone())
                .or_default(),
        )
    }

    /// Looks at the track of a partition that is being copied.
    pub(crate) fn resumed<T>(
        &self,
        partition: &TopicPartition,
        look: impl FnOnce(&CopyPosition, &OffsetAnchors) -> T,
    ) -> Option<T> {
        let copy_states = self.copy_states.lock();
        let copy_state = copy_states
            .get(partition)
            .filter(|copy_state| copy_state.is_resumed)?;
        Some(look(copy_state.position.as_ref()?, &copy_state.anchors))
    }

    /// Whether this process has written all these offsets of a partition's copy.
    pub(crate) fn has_written(&self, partition: &TopicPartition, offsets: &Range<Offset>) -> bool {
        let copy_states = self.copy_states.lock();
        let own = copy_states
            .get(partition)
            .map(|copy_state| &copy_state.own_offsets);
        own.is_some_and(|own| own.start <= offsets.start && offsets.end <= own.end)
    }

    /// Whether an offset that was fetched at `time` may refer to records that the source has replaced since.
    pub(crate) fn is_rewound_since(&self, partition: &TopicPartition, time: Instant) -> bool {
        let copy_states = self.copy_states.lock();
        copy_states
            .get(partition)
            .and_then(|copy_state| copy_state.rewound_at)
            >= Some(time)
    }

    /// Whether the partition is being copied from this very topic and leader epoch, so that the source cannot have
    /// replaced any copied record.
    pub(crate) fn is_fetching_from(&self, partition: &TopicPartition, source: &Topic) -> bool {
        let epoch = source.partition(partition.partition);
        let copy_states = self.copy_states.lock();
        copy_states.get(partition).is_some_and(|copy_state| {
            let position = copy_state.position.as_ref();
            let source_id = position.and_then(|position| position.source_id.as_ref());
            epoch.is_some_and(|found| copy_state.fetch_epoch == Some(found.leader_epoch))
                && is_same_topic(source, source_id) != Some(false)
        })
    }

    /// The topics whose copies cannot be continued, each with the reason.
    pub(crate) fn diverged_topics(&self) -> BTreeMap<String, String> {
        let copy_states = self.copy_states.lock();
        let diverged = copy_states.iter().filter_map(|(partition, copy_state)| {
            Some((partition.topic.to_string(), copy_state.divergence.clone()?))
        });
        diverged.collect()
    }

    /// The offset of the source from which on a partition is not copied yet.
    pub(crate) fn copied_end(&self, partition: &TopicPartition) -> Option<Offset> {
        self.resumed(partition, |position, _anchors| position.copied_end())
    }

    /// As [`FlowState::copied_end`], but falls back to the stored position while the partition is not being copied.
    pub(crate) fn known_end(&self, partition: &TopicPartition) -> Option<Offset> {
        let copy_states = self.copy_states.lock();
        Some(copy_states.get(partition)?.position.as_ref()?.copied_end())
    }

    /// The partitions that have reached the offset at which their keys are to be compared.
    pub(crate) fn due_key_comparisons(&self) -> Vec<(TopicPartition, CopyPosition)> {
        self.of_resumed(|position| {
            (position.compare_keys_at? <= position.copied_end()).then(|| position.clone())
        })
    }

    /// Stores the result of a comparison, unless the copy was replaced or has passed another gap since it was at `compared`.
    pub(crate) fn on_keys_compared(
        &self,
        partition: &TopicPartition,
        compared: &CopyPosition,
        wrong_count: u64,
    ) {
        let damage = self.track(partition, |copy_state| {
            let position = copy_state.position.as_mut().filter(|position| {
                position.compare_keys_at == compared.compare_keys_at
                    && position.target_id == compared.target_id
            })?;
            copy_state.is_changed = true;
            position.compare_keys_at.take_if(|_| wrong_count == 0);
            position.wrong_key_count = Some(wrong_count).filter(|count| *count > 0);
            position.wrong_key_count?;
            position.damage(SystemClock::new().wall_ms())
        });
        if let Some(damage) = damage {
            self.warn(format!("{partition}: {damage}"));
        }
    }

    fn of_resumed<T>(&self, pick: impl Fn(&CopyPosition) -> Option<T>) -> Vec<(TopicPartition, T)> {
        let copy_states = self.copy_states.lock();
        let picked = copy_states.iter().filter_map(|(partition, copy_state)| {
            let position = copy_state
                .position
                .as_ref()
                .filter(|_| copy_state.is_resumed);
            let picked = pick(position?)?;
            Some((partition.clone(), picked))
        });
        picked.collect()
    }

    /// Whether any partition has a position.
    pub(crate) fn has_positions(&self) -> bool {
        let copy_states = self.copy_states.lock();
        copy_states
            .values()
            .any(|copy_state| copy_state.position.is_some())
    }

    pub(crate) fn record_count(&self) -> u64 {
        let copy_states = self.copy_states.lock();
        copy_states
            .values()
            .map(|copy_state| copy_state.record_count)
            .sum()
    }

    pub(crate) fn stalled_count(&self) -> usize {
        let copy_states = self.copy_states.lock();
        copy_states
            .values()
            .filter_map(PartitionCopyState::lasting_trouble)
            .count()
    }

    /// The last error of each task that has been failing for [`FAILURE_GRACE`], the recent incidents and the wrong copies, by subject.
    pub(crate) fn lasting_problems(&self) -> BTreeMap<String, String> {
        let now_ms = SystemClock::new().wall_ms();
        let damaged = self
            .of_resumed(|position| position.damage(now_ms))
            .into_iter();
        let damaged = damaged.map(|(partition, text)| (partition.to_string(), text));
        let failures = self.failures.lock();
        let lasting = failures.iter().filter(|(subject, failure)| {
            *subject != COPYING && failure.since.elapsed() >= FAILURE_GRACE
        });
        let lasting =
            lasting.map(|(subject, failure)| (subject.clone(), failure.last_error.clone()));
        let mut incidents = self.incidents.lock();
        incidents.retain(|_, (at, _)| at.elapsed() < INCIDENT_DURATION);
        let recent = incidents
            .iter()
            .map(|(subject, (_, text))| (subject.clone(), text.clone()));
        lasting.chain(recent).chain(damaged).collect()
    }

    /// Warns of an event that cannot be undone, and reports it as a problem for [`INCIDENT_DURATION`].
    pub(crate) fn report_incident(&self, subject: String, text: &str) {
        self.warn(format!("{subject}: {text}"));
        self.incidents
            .lock()
            .insert(subject, (Instant::now(), text.to_owned()));
    }

    /// The operator has removed the consequences of an incident.
    pub(crate) fn end_incident(&self, subject: &str) {
        self.incidents.lock().remove(subject);
    }

    /// Forgets the failure of a task that will not run again.
    pub(crate) fn forget_failure(&self, subject: &str) {
        self.failures.lock().remove(subject);
    }

    /// The partition's copy has to restart.
    pub(crate) fn on_route_changed(&self, partition: &TopicPartition) {
        self.track(partition, |copy_state| {
            copy_state.is_resumed = false;
            (copy_state.trouble, copy_state.divergence) = (None, None);
        });
    }

    /// Marks the positions of the topics that are no longer copied. They stay, in case a topic comes back.
    pub(crate) fn on_listed(&self, is_listed: impl Fn(&Arc<str>) -> bool) {
        for (partition, copy_state) in self.copy_states.lock().iter_mut() {
            if let Some(position) = &mut copy_state.position {
                let is_dropped = !is_listed(&partition.topic);
                copy_state.is_changed |= position.is_dropped != is_dropped;
                position.is_dropped = is_dropped;
            }
        }
    }

    /// What has changed since the last call.
    pub(crate) fn take_changes(&self) -> JournalChanges {
        let mut changes = JournalChanges::default();
        for (partition, copy_state) in self.copy_states.lock().iter_mut() {
            if let Some(why) = copy_state.lasting_trouble().cloned() {
                let nowhere = || CopyPosition {
                    offset: -1,
                    ..CopyPosition::default()
                };
                let position = copy_state.position.get_or_insert_with(nowhere);
                copy_state.is_changed |= position.trouble.as_ref() != Some(&why);
                position.trouble = Some(why);
            }
            if std::mem::take(&mut copy_state.is_changed) {
                let position = copy_state.position.clone();
                let position = position.map(|it| (partition.clone(), it));
                changes.positions.extend(position);
            }
            if let Some((first, last)) = copy_state.unsynced.take() {
                let is_first_needed = std::mem::take(&mut copy_state.is_first_run) && first != last;
                let records = is_first_needed.then_some(first).into_iter().chain([last]);
                changes.syncs.extend(records.map(|record| OffsetSync {
                    partition: partition.clone(),
                    record,
                }));
            }
        }
        // Without a retry, one failed write would remain a problem for as long as the flow is idle.
        let has_failed = self.failures.lock().contains_key(WRITING_SYNCS);
        let mut last_syncs = self.last_syncs.lock();
        if has_failed && changes.syncs.is_empty() {
            changes.syncs.clone_from(&last_syncs);
        }
        last_syncs.clone_from(&changes.syncs);
        changes
    }

    /// Has the journal write these positions again.
    pub(crate) fn on_unwritten<'p>(&self, partitions: impl Iterator<Item = &'p TopicPartition>) {
        partitions.for_each(|partition| self.track(partition, |it| it.is_changed = true));
    }

    /// Has the journal write the positions again that differ from the stored ones.
    pub(crate) fn on_stored(&self, stored: &BTreeMap<TopicPartition, CopyPosition>) {
        for (partition, copy_state) in self.copy_states.lock().iter_mut() {
            let both = copy_state.position.as_ref().zip(stored.get(partition));
            copy_state.is_changed |= both.is_some_and(|(own, stored)| own != stored);
        }
    }

    /// One line about all partitions that stand still, or that they are copied again.
    pub(crate) fn report_stalled_partitions(&self) {
        let trouble = {
            let copy_states = self.copy_states.lock();
            let stuck = copy_states.iter();
            let mut stuck = stuck.filter_map(|(key, it)| Some((key, it.lasting_trouble()?)));
            stuck.next().map(|(first, why)| match stuck.count() {
                0 => format!("{first} is stalled: {why}"),
                more => format!("{first} and {more} more partitions are stalled: {why}"),
            })
        };
        self.report_problem(COPYING, trouble);
    }

    /// Tells that work which is repeated has failed, and when it succeeds again.
    pub(crate) fn on_outcome<T>(&self, subject: &str, outcome: Result<T>) -> Option<T> {
        self.report_problem(subject, outcome.as_ref().err().map(ToString::to_string));
        outcome.ok()
    }

    fn report_problem(&self, subject: &str, trouble: Option<String>) {
        let Some(error) = trouble else {
            let has_recovered = self.failures.lock().remove(subject).is_some();
            if has_recovered {
                self.notify(format!("{subject}: recovered"));
            }
            return;
        };
        let now = Instant::now();
        {
            let mut failures = self.failures.lock();
            if let Some(failure) = failures.get_mut(subject) {
                failure.last_error.clone_from(&error);
                let (warned_at, warning) = &failure.warning;
                if *warning == error || warned_at.elapsed() < WARNING_INTERVAL {
                    return;
                }
                failure.warning = (now, error.clone());
            } else {
                let failure = TaskFailure {
                    since: now,
                    last_error: error.clone(),
                    warning: (now, error.clone()),
                };
                failures.insert(subject.to_owned(), failure);
            }
        }
        self.warn(format!("{subject}: {error}"));
    }

    pub(crate) fn notify(&self, news: String) {
        (self.listener)(FlowNotice::News(news));
    }

    pub(crate) fn warn(&self, warning: String) {
        (self.listener)(FlowNotice::Warning(warning));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fail(flow_state: &FlowState, subject: &str, reason: &str) {
        flow_state.on_outcome::<()>(subject, Err(Error::State(reason.to_owned())));
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_is_a_problem_from_ten_seconds_of_failure_until_it_succeeds() {
        let flow_state = FlowState::new(Arc::new(drop::<FlowNotice>));
        fail(&flow_state, "checkpoints", "first");
        assert_eq!(flow_state.lasting_problems().len(), 0);
        tokio::time::advance(FAILURE_GRACE).await;
        fail(&flow_state, "checkpoints", "second");
        assert_eq!(flow_state.lasting_problems()["checkpoints"], "second");
        flow_state.on_outcome("checkpoints", Ok(()));
        assert_eq!(flow_state.lasting_problems().len(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_recreated_or_truncated_source_outdates_fetched_offsets() {
        let flow_state = FlowState::new(Arc::new(drop::<FlowNotice>));
        let partition = TopicPartition::new("t", 0);
        for (id, offset, is_rewound) in [
            ("a", 5, false),
            ("b", 7, true),
            ("b", 7, false),
            ("b", 6, true),
        ] {
            tokio::time::advance(FAILURE_GRACE).await;
            let fetched_at = Instant::now();
            let position = CopyPosition {
                offset,
                source_id: Some(id.to_owned()),
                ..CopyPosition::default()
            };
            flow_state.track(&partition, |copy_state| copy_state.on_resumed(position, 0));
            assert_eq!(
                flow_state.is_rewound_since(&partition, fetched_at),
                is_rewound
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_stalled_partition_stores_each_new_reason_once() {
        let flow_state = FlowState::new(Arc::new(drop::<FlowNotice>));
        let mut stored = Vec::new();
        for reason in ["no leader", "no leader", "diverged"] {
            flow_state.track(&TopicPartition::new("t", 0), |copy_state| {
                copy_state.on_failure(&Error::State(reason.to_owned()));
            });
            tokio::time::advance(FAILURE_GRACE).await;
            let positions = flow_state.take_changes().positions.into_iter();
            stored.extend(positions.filter_map(|(_, position)| position.trouble));
        }
        assert_eq!(stored, ["no leader", "diverged"]);
    }

    #[tokio::test]
    async fn a_later_error_does_not_hide_a_divergence() {
        let mut copy_state = PartitionCopyState::default();
        copy_state.on_failure(&Error::Diverged("truncated".to_owned()));
        copy_state.on_failure(&Error::State("no leader".to_owned()));
        assert!(
            copy_state
                .lasting_trouble()
                .unwrap()
                .starts_with("truncated")
        );
    }

    #[test]
    fn an_idle_flow_retries_the_offset_syncs_that_it_failed_to_write() {
        let flow_state = FlowState::new(Arc::new(drop::<FlowNotice>));
        let run = OffsetRun::of_record(OffsetAnchor::new(7, 5));
        flow_state.track(&TopicPartition::new("t", 0), |copy_state| {
            copy_state.on_copied(run);
        });
        let syncs = flow_state.take_changes().syncs;
        assert_eq!(syncs.len(), 1);
        fail(&flow_state, WRITING_SYNCS, "timeout");
        assert_eq!(flow_state.take_changes().syncs, syncs);
        flow_state.on_outcome(WRITING_SYNCS, Ok(()));
        assert_eq!(flow_state.take_changes().syncs, []);
    }
}
