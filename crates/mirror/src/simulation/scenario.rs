//! One run: producers, a group and an operator act at random while mirrors copy, and the invariants are checked.

use std::sync::Arc;
use std::time::Duration;

use client::IsolationLevel::ReadCommitted;
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};
use types::{Offset, TopicPartition};

use super::cluster::{DELAY_MAX, SimulatedCluster};
use super::events::{SOURCE, ScenarioEvent as Event, TARGET, choose_events};
use super::invariants::{InvariantResult, RecordHistory, check_complete, check_exact, serials};
use super::log::{BatchVisibility, FOREIGN, RecordSerial, SimulatedLog, batch_of};
use super::process::MirrorProcess;
use crate::failover::{FailoverRequest, fail_over, resume};
use crate::formats::CopyPosition;
use crate::settings::FlowConfig;
use crate::verify::verify;
use crate::{ClusterPair, FlowNotice};

const TOPICS: [&str; 2] = ["t", "A.t"];
const POSITIONS: &str = "mm2-offsets.A.internal";
const OFFSET_SYNCS: &str = "mm2-offset-syncs.B.internal";
/// After this time, the requests of a killed mirror have all arrived.
const DRAIN: Duration = DELAY_MAX.saturating_mul(2);
/// Longer than the two minutes after which a mirror gives up a sequence that the target keeps rejecting.
const CATCH_UP_WITHIN: Duration = Duration::from_mins(5);

/// The state of one run.
pub(super) struct MirrorScenario<'f> {
    random: StdRng,
    flows: &'f [FlowConfig; 2],
    clusters: [Arc<SimulatedCluster>; 2],
    mirrors: [Option<MirrorProcess>; 2],
    /// The events of this run. Frequent ones are listed several times.
    events: Vec<Event>,
    is_compacted: bool,
    /// Whether the mirror cannot tell records apart, because the copy replaces their timestamps and the values repeat.
    has_equal_records: bool,
    history: RecordHistory,
    /// The fate of the open transaction.
    transaction: Option<BatchVisibility>,
    /// The cluster in which the group reads.
    home: usize,
    /// Whether the stored position is at the end of both logs.
    is_caught_up: bool,
    /// Whether an unclean election or a recreated topic has made the logs differ by more than their starts.
    has_diverged: bool,
    begun: Instant,
    trace: Arc<Mutex<Vec<String>>>,
}

impl<'f> MirrorScenario<'f> {
    pub(super) fn new(seed: u64, flows: &'f [[FlowConfig; 2]; 2]) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let requested = Arc::new(Notify::new());
        let clusters =
            ["a", "b"].map(|host| SimulatedCluster::register(host, random.random(), &requested));
        let (is_compacted, has_equal_records) =
            (random.random_ratio(1, 4), random.random_ratio(1, 4));
        let has_topic_ids = random.random_ratio(2, 3);
        let events = choose_events(&mut random, is_compacted, has_equal_records, has_topic_ids);
        // A synced offset for a copy that has lost records stays too late, because offsets never move back.
        let syncs_offsets = random.random() && !events.contains(&Event::Recreate(TARGET));
        let trouble_percent = *[0, 2, 10].choose(&mut random).expect("there are three");
        for cluster in &clusters {
            cluster.state.lock().trouble_percent = trouble_percent;
        }
        clusters[TARGET].state.lock().stamps_records = has_equal_records;
        let mut source = clusters[SOURCE].state.lock();
        source.has_topic_ids = has_topic_ids;
        source
            .create_topic(TOPICS[SOURCE], is_compacted)
            .expect("the cluster is empty");
        drop(source);
        let setup = format!(
            "compacted {is_compacted}, equal records {has_equal_records}, topic IDs {has_topic_ids}, synced offsets {syncs_offsets}"
        );
        Self {
            random,
            flows: &flows[usize::from(syncs_offsets)],
            clusters,
            mirrors: [None, None],
            events,
            is_compacted,
            has_equal_records,
            history: RecordHistory::default(),
            transaction: None,
            home: SOURCE,
            is_caught_up: false,
            has_diverged: false,
            begun: Instant::now(),
            trace: Arc::new(Mutex::new(vec![setup])),
        }
    }

    pub(super) fn into_trace(self) -> Vec<String> {
        std::mem::take(&mut self.trace.lock())
    }

    pub(super) async fn run(&mut self) -> InvariantResult {
        self.start_mirror(0);
        for _ in 0..self.random.random_range(10..80) {
            let event = *self
                .events
                .choose(&mut self.random)
                .expect("there are events");
            self.step(event).await?;
            self.pause().await;
            self.check()?;
        }
        self.end_transaction();
        self.step(Event::CatchUp).await?;
        self.mirrors = [None, None];
        sleep(DRAIN).await;
        self.check()?;
        self.check_verify().await
    }

    async fn step(&mut self, event: Event) -> InvariantResult {
        let keeps_position = matches!(
            event,
            Event::Consume
                | Event::FailOver
                | Event::Trim(_)
                | Event::StopMirror
                | Event::ToggleMirror
                | Event::RestartMirror
        );
        self.is_caught_up &= keeps_position;
        self.history.has_lost_originals |= matches!(
            event,
            Event::Trim(SOURCE) | Event::Recreate(SOURCE) | Event::UncleanElection
        );
        let outcome = Box::pin(self.apply(event)).await;
        self.record(event);
        for cluster in &self.clusters {
            cluster.changed.notify_waiters();
        }
        outcome.and_then(|()| self.check())
    }

    async fn apply(&mut self, event: Event) -> InvariantResult {
        match event {
            Event::Produce => self.produce(),
            Event::Transaction if self.transaction.is_some() => self.end_transaction(),
            Event::Transaction => self.begin_transaction(),
            Event::Consume => self.consume(),
            Event::FailOver => return self.fail_over().await,
            Event::CatchUp => return self.catch_up().await,
            Event::ToggleMirror => self.toggle_mirror(0),
            Event::ToggleSecondMirror => self.toggle_mirror(1),
            Event::RestartMirror => self.start_mirror(0),
            Event::StopMirror => {
                if let Some(mirror) = self.mirrors[0].take() {
                    mirror.stop().await;
                }
            }
            Event::ToggleOutage(side) => self.clusters[side].state.lock().is_down ^= true,
            Event::Election(side) => self.elect(side, true),
            Event::UncleanElection => self.elect(SOURCE, false),
            Event::Trim(side) => return self.trim(side).await,
            Event::Compact(side) => self.log(side).into_iter().for_each(|mut log| log.compact()),
            Event::Recreate(side) => self.recreate(side).await,
            Event::ForeignRecord => self.write_foreign_record(),
            Event::LosePositions => self.lose_journal(TARGET, POSITIONS),
            Event::LoseOffsetSyncs => self.lose_journal(SOURCE, OFFSET_SYNCS),
            Event::StripPosition => self.strip_position(),
        }
        Ok(())
    }

    /// Waits for a time or for a number of requests, so that the next event can strike between any two requests.
    async fn pause(&mut self) {
        if self.random.random_ratio(1, 5) {
            return sleep(self.random.random_range(Duration::ZERO..DELAY_MAX)).await;
        }
        for _ in 0..self.random.random_range(0..20) {
            let requested = self.clusters[SOURCE].requested.notified();
            if timeout(Duration::from_millis(50), requested).await.is_err() {
                break;
            }
        }
    }

    fn log(&self, side: usize) -> Option<MappedMutexGuard<'_, SimulatedLog>> {
        self.named_log(side, TOPICS[side])
    }

    fn named_log(&self, side: usize, name: &str) -> Option<MappedMutexGuard<'_, SimulatedLog>> {
        let state = self.clusters[side].state.lock();
        MutexGuard::try_map(state, |state| state.logs.get_mut(name)).ok()
    }

    fn source(&self) -> MappedMutexGuard<'_, SimulatedLog> {
        self.log(SOURCE)
            .expect("the source is missing only while it is recreated")
    }

    fn group_offset(&self, side: usize) -> Option<Offset> {
        let state = self.clusters[side].state.lock();
        state.group_offsets.get(&partition(side)).copied()
    }

    fn commit(&self, side: usize, offset: Offset) {
        let mut state = self.clusters[side].state.lock();
        state.group_offsets.insert(partition(side), offset);
    }

    fn stored_position(&self) -> Option<CopyPosition> {
        let log = self.named_log(TARGET, POSITIONS)?;
        let is_position = |key: &[u8]| CopyPosition::partition_of(key, "A").is_some();
        let mut newest_first = log.records().rev().map(|item| &item.record);
        let newest = newest_first.find(|record| record.key.as_deref().is_some_and(is_position))?;
        CopyPosition::decode(newest.value.as_deref()?)
    }

    fn record(&self, event: Event) {
        let [source, target] = [SOURCE, TARGET].map(|side| {
            let bounds = self.log(side).map(|log| log.bounds(ReadCommitted));
            let requests = self.clusters[side].state.lock().request_count;
            format!(
                "{bounds:?}, group {:?}, {requests} requests",
                self.group_offset(side)
            )
        });
        let position = self
            .stored_position()
            .map(|at| (at.copied_end(), at.target_end));
        let (at_ms, running) = (
            self.begun.elapsed().as_millis(),
            self.mirrors.iter().flatten().count(),
        );
        self.trace.lock().push(format!(
            "{at_ms} ms {event:?}: A {source}; B {target}; position {position:?}; {running} mirrors"
        ));
    }

    fn check(&mut self) -> InvariantResult {
        if let Some(copy) = self.log(TARGET) {
            self.history.check_copy(&copy)?;
        }
        // A compacted copy is right only once it has caught up, and a later record may stand in for an equal one.
        if self.is_compacted && (self.has_equal_records || !self.is_caught_up) {
            return Ok(());
        }
        for side in [SOURCE, TARGET] {
            let state = self.clusters[side].state.lock();
            let offset = state.group_offsets.get(&partition(side));
            if let Some((offset, log)) = offset.zip(state.logs.get(TOPICS[side])) {
                // Retention has overtaken a group that is moved to the start of a log.
                if *offset <= log.bounds(ReadCommitted).start {
                    self.history.forfeited.extend(&log.deleted);
                }
                self.history.check_offset(log, *offset)?;
            }
        }
        Ok(())
    }

    fn start_mirror(&mut self, index: usize) {
        let trace = Arc::clone(&self.trace);
        let listener = Arc::new(move |note| {
            if let FlowNotice::Warning(warning) = note {
                trace.lock().push(format!("    mirror {index}: {warning}"));
            }
        });
        self.mirrors[index] = Some(MirrorProcess::start(&self.flows[SOURCE], listener));
    }

    fn toggle_mirror(&mut self, index: usize) {
        if self.mirrors[index].take().is_none() {
            self.start_mirror(index);
        }
    }

    fn produce(&mut self) {
        for _ in 0..self.random.random_range(1..4) {
            let visibility = self.transaction.filter(|_| self.random.random());
            let visibility = visibility.unwrap_or(BatchVisibility::Committed);
            let mut records = Vec::new();
            for _ in 0..self.random.random_range(1..4) {
                self.history.last_serial += 1;
                let serial = self.history.last_serial;
                self.history
                    .aborted
                    .extend((visibility == BatchVisibility::Aborted).then_some(serial));
                let (key, value) = (
                    self.random.random_range(b'a'..b'e'),
                    self.random.random_range(b'0'..b'2'),
                );
                records.push((serial, vec![key], vec![value]));
            }
            append(&mut self.source(), &records, visibility);
        }
    }

    fn begin_transaction(&mut self) {
        let fates = [BatchVisibility::Committed, BatchVisibility::Aborted];
        self.transaction = fates.choose(&mut self.random).copied();
        let end = self.source().end();
        self.source().unstable_from = Some(end);
        self.produce();
    }

    fn end_transaction(&mut self) {
        if self.transaction.take().is_some() {
            let mut source = self.source();
            append(
                &mut source,
                &[(FOREIGN, Vec::new(), Vec::new())],
                BatchVisibility::Marker,
            );
            source.unstable_from = None;
        }
    }

    /// The group reads a few records, and commits the offset after the last one or that of the next one.
    fn consume(&mut self) {
        let (count, skips_gap) = (
            self.random.random_range(1..12),
            self.random.random::<bool>(),
        );
        let from = self.group_offset(self.home).unwrap_or(0);
        let Some(log) = self.log(self.home) else {
            return;
        };
        let mut unread = serials(&log).filter(|(offset, _serial)| *offset >= from);
        let read: Vec<(Offset, RecordSerial)> = unread.by_ref().take(count).collect();
        let next = unread
            .next()
            .map_or(log.bounds(ReadCommitted).end, |(offset, _serial)| offset);
        drop(unread);
        drop(log);
        if let Some((last, _serial)) = read.last() {
            self.commit(self.home, if skips_gap { next } else { last + 1 });
            let read = read.iter().map(|(_offset, serial)| *serial);
            self.history.newest_read = read.fold(self.history.newest_read, RecordSerial::max);
        }
    }

    async fn fail_over(&mut self) -> InvariantResult {
        let (from, to) = (self.home, 1 - self.home);
        let order = FailoverRequest {
            flow: &self.flows[from],
            back: (from == TARGET).then_some(&self.flows[SOURCE]),
            groups: None,
            is_dry_run: false,
        };
        // A record that is copied only during the failover proves nothing.
        let last_read = self.provable_last_read().filter(|last_read| {
            self.log(to)
                .is_some_and(|log| serials(&log).any(|(_offset, serial)| serial == *last_read))
        });
        let end_before = self.log(to).map_or(0, |log| log.bounds(ReadCommitted).end);
        let Ok(outcome) = fail_over(&order).await else {
            return Ok(());
        };
        if outcome.source_error.is_some() && self.random.random_ratio(3, 4) {
            drop(resume(&self.flows[SOURCE]).await);
        }
        let Some(moved) = outcome.groups.values().flatten().flatten().next() else {
            return Ok(());
        };
        self.home = to;
        if outcome.source_error.is_none() {
            let warnings = outcome
                .warnings
                .iter()
                .filter(|text| text.contains(" skips "));
            let reports = Vec::from_iter(outcome.problems.iter().chain(warnings).cloned());
            self.check_reported(from, moved.from, &reports)?;
        }
        let is_stopped = outcome.warnings.concat().contains("stops at offset");
        let is_exact = outcome.source_error.is_none() && !is_stopped;
        // A group that is ahead of the mirror reads again what is copied later.
        match last_read.zip(self.log(to)) {
            Some((last_read, log)) if is_exact && moved.to < end_before => {
                check_exact(&log, moved.to, last_read)
            }
            _ => Ok(()),
        }
    }

    /// A failover reports a problem if, and only if, the group leaves unread records that the other cluster will not have.
    fn check_reported(&self, from: usize, offset: Offset, problems: &[String]) -> InvariantResult {
        // A position that is not the mirror's own does not tell which records the copy has had.
        let has_position = self
            .stored_position()
            .is_some_and(|stored| stored.target_end.is_some());
        if self.is_compacted || self.has_equal_records || !has_position {
            return Ok(());
        }
        let Some((left, entered)) = self.log(from).zip(self.log(1 - from)) else {
            return Ok(());
        };
        let unread = left.records().filter(|item| item.offset >= offset);
        let lacking = unread.map(|item| item.timestamp_ms).filter(|serial| {
            (from == TARGET || entered.deleted.contains(serial))
                && !serials(&entered).any(|(_offset, other)| other == *serial)
        });
        let lacking = Vec::from_iter(lacking);
        let is_skipped = lacking
            .iter()
            .any(|serial| *serial > self.history.newest_read);
        if problems.is_empty() && is_skipped && self.is_caught_up {
            return Err(format!("reported: the group silently skips {lacking:?}"));
        }
        if !problems.is_empty() && lacking.is_empty() && !self.has_diverged {
            return Err(format!("reported: no record is skipped, but {problems:?}"));
        }
        Ok(())
    }

    /// The last record before the group's offset, if the logs and the journal suffice for an exact translation.
    fn provable_last_read(&self) -> Option<RecordSerial> {
        let offset = self.group_offset(self.home)?;
        let log = self
            .log(self.home)
            .filter(|_| !self.is_compacted && !self.has_diverged)?;
        let retained = serials(&log).rfind(|(at, _serial)| *at < offset);
        // Kafka Streams deletes the records that it has read.
        let is_purged =
            self.is_caught_up && self.home == SOURCE && offset == log.bounds(ReadCommitted).start;
        let is_purged = is_purged && !self.events.contains(&Event::ForeignRecord);
        let purged = log.deleted.last().copied().filter(|_| is_purged);
        retained.map(|(_at, serial)| serial).or(purged)
    }

    async fn catch_up(&mut self) -> InvariantResult {
        let trouble_percents = self.clusters.each_ref().map(|cluster| {
            let mut state = cluster.state.lock();
            state.is_down = false;
            std::mem::take(&mut state.trouble_percent)
        });
        // This fails only without a position topic, in which no failover is recorded either.
        drop(resume(&self.flows[SOURCE]).await);
        if self.mirrors[0].is_none() {
            self.start_mirror(0);
        }
        let begun = Instant::now();
        // A second mirror may overwrite the position with an older one, which then stays until the next record.
        loop {
            match self.check_copied() {
                Ok(is_journaled) if is_journaled || begun.elapsed() > DRAIN => {
                    self.is_caught_up = is_journaled;
                    break;
                }
                Err(violation) if begun.elapsed() > CATCH_UP_WITHIN => return Err(violation),
                _ => sleep(Duration::from_millis(300)).await,
            }
        }
        for (cluster, percent) in self.clusters.iter().zip(trouble_percents) {
            cluster.state.lock().trouble_percent = percent;
        }
        Ok(())
    }

    /// Fails unless the copy is complete. Returns whether the stored position says so, too.
    fn check_copied(&self) -> Result<bool, String> {
        let stored = self.stored_position();
        let (source, copy) = (self.source(), self.log(TARGET));
        let copy = copy.ok_or("progress: the copy does not exist")?;
        check_complete(&source, &copy, self.has_equal_records)?;
        let end = source.bounds(ReadCommitted).end;
        // A position from before a topic was recreated or truncated may have the same source offset.
        let copies_end = serials(&copy).next_back().map_or(0, |(at, _serial)| at + 1);
        let stored = stored.filter(|position| position.target_id == Some(copy.id.to_string()));
        let stored = stored.and_then(|position| position.anchor());
        Ok(stored.is_some_and(|stored| stored.upstream == end && stored.downstream >= copies_end))
    }

    /// `kcli mirror verify` finds no record missing in a complete copy.
    async fn check_verify(&self) -> InvariantResult {
        // It cannot align a trimmed copy that begins with records which the source lacks.
        let has_extras = self.has_diverged || self.events.contains(&Event::ForeignRecord);
        if !self.is_caught_up || (has_extras && self.events.contains(&Event::Trim(TARGET))) {
            return Ok(());
        }
        for cluster in &self.clusters {
            cluster.state.lock().trouble_percent = 0;
        }
        let verified = async {
            verify(
                &ClusterPair::connect(&self.flows[SOURCE]).await?,
                |_| true,
                |_, _| (),
            )
            .await
        };
        let verified = Box::pin(verified)
            .await
            .map_err(|error| format!("verify: {error}"))?;
        match verified.first().map(|partition| &partition.findings) {
            Some(Ok(findings)) if findings.missing.is_none() => Ok(()),
            findings => Err(format!("verify: {findings:?}")),
        }
    }

    fn elect(&mut self, side: usize, is_clean: bool) {
        if !is_clean {
            self.end_transaction();
        }
        let lost_count = self.random.random_range(0..10);
        let Some(mut log) = self.log(side) else {
            return;
        };
        let high_watermark = log.bounds(client::IsolationLevel::ReadUncommitted).end;
        let offset = (log.end() - lost_count).max(if is_clean { high_watermark } else { 0 });
        let before: Vec<(Offset, RecordSerial)> = serials(&log).collect();
        log.elect(offset);
        if is_clean {
            return;
        }
        let end = log.end();
        drop(log);
        // A consumer notices the truncation by its leader epoch.
        if let Some(offset) = self.group_offset(side) {
            self.commit(side, offset.min(end));
        }
        let lost = before.iter().filter(|(offset, _serial)| *offset >= end);
        self.history
            .forfeited
            .extend(lost.map(|(_offset, serial)| *serial));
        self.has_diverged = true;
    }

    /// Retention deletes the oldest records, or the group's consumer deletes those that it has read.
    async fn trim(&mut self, side: usize) -> InvariantResult {
        let Some(bounds) = self.log(side).map(|log| log.bounds(ReadCommitted)) else {
            return Ok(());
        };
        let read = self
            .group_offset(side)
            .filter(|offset| bounds.contains(offset) && self.random.random());
        let start = read.unwrap_or_else(|| self.random.random_range(bounds.start..=bounds.end));
        let keeps_record = self
            .log(side)
            .is_some_and(|log| serials(&log).any(|(offset, _serial)| offset >= start));
        if side == TARGET && !keeps_record {
            // An empty copy shows no producer to continue, so nothing fences a late batch. Retention takes longer than
            // a request, so the mirrors are long gone or at rest by then.
            self.catch_up().await?;
            self.mirrors = [None, None];
            sleep(DRAIN).await;
            let stored = self.check_copied();
            if stored != Ok(true) {
                return Ok(());
            }
            self.history.newest_journaled = self.history.last_serial;
        }
        if let Some(mut log) = self.log(side) {
            let end = log.bounds(ReadCommitted).end;
            log.trim(if keeps_record { start } else { end });
        }
        Ok(())
    }

    async fn recreate(&mut self, side: usize) {
        let has_topic_ids = self.clusters[side].state.lock().has_topic_ids;
        self.clusters[side].state.lock().delete_topic(TOPICS[side]);
        self.clusters[side].changed.notify_waiters();
        self.has_diverged = true;
        if side == TARGET {
            self.history.newest_journaled = FOREIGN;
            return;
        }
        // Without IDs, a running mirror notices a new topic only by the error of a fetch in between.
        if !has_topic_ids {
            sleep(DRAIN).await;
        }
        self.transaction = None;
        self.history.forfeited.extend(1..=self.history.last_serial);
        let created = self.clusters[side]
            .state
            .lock()
            .create_topic(TOPICS[side], self.is_compacted);
        created.expect("the topic was deleted");
        for _ in 0..self.random.random_range(0..12) {
            self.produce();
        }
    }

    /// Not while the mirror's very first batch is in flight: then it would have no producer to continue either.
    fn write_foreign_record(&self) {
        if let Some(mut copy) = self
            .log(TARGET)
            .filter(|copy| serials(copy).next().is_some())
        {
            append(
                &mut copy,
                &[(FOREIGN, b"other".to_vec(), Vec::new())],
                BatchVisibility::Committed,
            );
        }
    }

    fn lose_journal(&mut self, side: usize, topic: &str) {
        self.mirrors = [None, None];
        self.history.newest_journaled = FOREIGN;
        self.clusters[side].state.lock().delete_topic(topic);
    }

    fn strip_position(&mut self) {
        self.mirrors = [None, None];
        let Some(CopyPosition { offset, .. }) = self.stored_position() else {
            return;
        };
        let stripped = CopyPosition {
            offset,
            ..CopyPosition::default()
        };
        let (key, value) = stripped.encode("A", &partition(SOURCE));
        if let Some(mut log) = self.named_log(TARGET, POSITIONS) {
            append(
                &mut log,
                &[(1, key.to_vec(), value.to_vec())],
                BatchVisibility::Committed,
            );
        }
    }
}

fn partition(side: usize) -> TopicPartition {
    TopicPartition::new(TOPICS[side], 0)
}

fn append(
    log: &mut SimulatedLog,
    records: &[(RecordSerial, Vec<u8>, Vec<u8>)],
    visibility: BatchVisibility,
) {
    let appended = log.append(batch_of(records), visibility, Instant::now());
    appended.expect("a batch without a producer is accepted");
}
