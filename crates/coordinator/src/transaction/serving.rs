//! A shard whose log is read: it decides, writes, answers and has markers written.
//!
//! ```text
//!  request ─► rules ─► table, batch ─► append ─► high watermark ─┬─► answer
//!               ▲                                                └─► Prepare: markers ─► Complete
//!               └──────────────────────── requests that waited ◄─────────────────────────────┘
//! ```
//!
//! The table is ahead of the log by what is not committed yet, and no answer or marker that depends on that leaves. If
//! an append fails, all of it is dropped.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use types::{ErrorCode, Offset};

use super::host::{Context, Host};
use super::markers::{Deliveries, Markers};
use super::record::Record;
use super::request::{Answer, Request};
use super::rules::{Decision, Rules};
use super::state::{Phase, Protocol, Transaction, TransactionalId};
use super::table::Table;
use super::waiting::{Asked, LOOK_EVERY, Waiting};
use crate::gate::Gate;
use crate::handover::KeyAndValue;

/// How long `Complete` waits for a record to share its batch. If it is lost, the markers are only written once more.
const COMPLETE_WAITS: Duration = Duration::from_millis(100);
/// How soon it is looked again whether a partition that took no writes takes them.
const RETRY_AFTER: Duration = Duration::from_millis(200);
/// Timeouts and expirations in one step. More are left for the next, which is due at once.
const DEADLINES_PER_STEP: usize = 64;
/// Half of the smallest segment. A larger record has a batch of its own.
const BATCH_BYTES_MAX: usize = 512 * 1024;

/// The records could not be appended, so the table knows more than the log.
#[derive(Debug)]
pub(super) struct Unwritten;

#[derive(Debug)]
pub(super) struct Serving<C> {
    pub(super) table: Table,
    /// Where the log ended when it was read, until the high watermark has got there.
    uncommitted_to: Option<Offset>,
    /// Decided, and not appended yet.
    batch: Vec<Record>,
    /// When the batch is appended at the latest. Monotonic.
    batch_due: Option<Duration>,
    /// The answers of this step.
    answers: Vec<(TransactionalId, C, Answer)>,
    /// The ids that this step has prepared.
    newly_prepared: Vec<TransactionalId>,
    /// Prepared ids, by the high watermark that commits them.
    prepared: VecDeque<(Offset, TransactionalId)>,
    gate: Gate<(C, Answer)>,
    waiting: Waiting<C>,
    pub(super) deliveries: Deliveries,
    /// Nothing could be written: deadlines wait until then. Monotonic.
    paused_until: Duration,
}

impl<C> Serving<C> {
    pub(super) fn new(table: Table, end_offset: Offset, deliveries: Deliveries) -> Self {
        Self {
            table,
            uncommitted_to: Some(end_offset),
            batch: Vec::new(),
            batch_due: None,
            answers: Vec::new(),
            newly_prepared: Vec::new(),
            prepared: VecDeque::new(),
            gate: Gate::default(),
            waiting: Waiting::new(),
            deliveries,
            paused_until: Duration::ZERO,
        }
    }

    /// Whether all that was read is committed, so that it decides and answers.
    pub(super) const fn is_active(&self) -> bool {
        self.uncommitted_to.is_none()
    }

    /// Decides a request. [`Serving::write`] follows this and every other event.
    pub(super) fn decide(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        asked: Asked<C>,
    ) {
        let known = self.table.get(&asked.id);
        let is_look = asked.request == Request::Describe;
        // A prepared transaction has its outcome for good, so it is answered for as the complete one that it will be.
        let completed = known
            .filter(|_| !is_look)
            .and_then(|it| it.completed(at.now.wall_ms));
        let decision = with_rules(host, at, |rules| {
            rules.decide(completed.as_ref().or(known), &asked.request)
        });
        let answer = match decision {
            Decision::Answer(answer) if host.surely_leads() => answer,
            Decision::Answer(_) if is_look => Answer::Refused(ErrorCode::CoordinatorNotAvailable),
            Decision::Answer(answer) => self.prove_leadership(host, at, &asked.id, answer),
            _ if completed.is_some() => return self.wait_for_markers(at, asked),
            Decision::NeedsProducerId => {
                return self.wait(
                    at,
                    asked,
                    Duration::ZERO,
                    ErrorCode::CoordinatorLoadInProgress,
                );
            }
            _ if let Err(refusal) = host.may_write() => Answer::Refused(refusal.code()),
            Decision::Change(next, answer) => {
                self.change(at, &asked.id, Some(next));
                answer
            }
            Decision::AbortFirst(aborted) => {
                self.change(at, &asked.id, Some(aborted));
                return self.wait_for_markers(at, asked);
            }
        };
        self.answers.push((asked.id, asked.client, answer));
    }

    /// Another broker may coordinate the id by now, and know better. So the id's record is written once more: only
    /// the followers of the real leader take it.
    fn prove_leadership(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        id: &TransactionalId,
        answer: Answer,
    ) -> Answer {
        if let Err(refusal) = host.may_write() {
            return Answer::Refused(refusal.code());
        }
        let record = Record {
            id: Arc::clone(id),
            transaction: self.table.get(id).cloned(),
        };
        self.push(record, at.now.monotonic);
        answer
    }

    fn wait_for_markers(&mut self, at: &Context<'_>, asked: Asked<C>) {
        let until = asked.until;
        self.wait(at, asked, until, ErrorCode::ConcurrentTransactions);
    }

    fn wait(&mut self, at: &Context<'_>, asked: Asked<C>, look_at: Duration, refusal: ErrorCode) {
        let now = at.now.monotonic;
        if now < asked.until && self.waiting.has_room(&asked.id) {
            return self.waiting.push(asked, look_at.max(now + LOOK_EVERY));
        }
        // The refusal tells nothing, so it does not wait for the log.
        self.gate
            .answer_now((asked.client, Answer::Refused(refusal)));
    }

    fn decide_again<H: Host<Client = C>>(
        &mut self,
        host: &mut H,
        at: &Context<'_>,
        waited: impl IntoIterator<Item = Asked<C>>,
    ) {
        for asked in waited {
            if !H::is_gone(&asked.client) {
                self.decide(host, at, asked);
            }
        }
    }

    fn change(&mut self, at: &Context<'_>, id: &TransactionalId, transaction: Option<Transaction>) {
        let delay = match transaction.as_ref().map(|it| it.phase) {
            Some(Phase::Prepare(_)) => {
                self.newly_prepared.push(Arc::clone(id));
                Duration::ZERO
            }
            Some(Phase::Complete(_)) => COMPLETE_WAITS,
            _ => Duration::ZERO,
        };
        let id = Arc::clone(id);
        let record = Record { id, transaction };
        self.table
            .apply(record.clone(), at.now, at.settings.id_expiration);
        self.push(record, at.now.monotonic + delay);
    }

    fn push(&mut self, record: Record, due: Duration) {
        let phase = |it: &Record| it.transaction.as_ref().map(|it| it.phase);
        // Leaders that waited for the same transaction add their partitions with one record.
        self.batch
            .pop_if(|last| last.id == record.id && phase(last) == phase(&record));
        self.batch.push(record);
        self.batch_due = Some(self.batch_due.map_or(due, |known| known.min(due)));
    }

    /// Appends the batch if it is due, and holds the step's answers until what they depend on is committed.
    pub(super) fn write(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
    ) -> Result<(), Unwritten> {
        if self.batch_due.is_some_and(|due| due <= at.now.monotonic) {
            let end_offset = self.append(host, at)?;
            for record in self.batch.drain(..) {
                self.gate.on_written(&record.id, end_offset);
            }
            self.batch_due = None;
            let prepared = self.newly_prepared.drain(..);
            self.prepared.extend(prepared.map(|id| (end_offset, id)));
        }
        let deadline = at.now.monotonic + at.settings.commit_timeout;
        for (id, client, answer) in self.answers.drain(..) {
            self.gate.hold(&id, (client, answer), deadline);
        }
        Ok(())
    }

    /// A batch of nothing but `Complete` waits while the partition takes no records. Called before each event, which makes
    /// the batch due again if it decides more.
    pub(super) fn postpone_if_refused(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
    ) {
        let now = at.now.monotonic;
        if self.batch_due.is_some_and(|due| due <= now) && host.may_write().is_err() {
            self.batch_due = Some(now + RETRY_AFTER);
        }
    }

    fn append(
        &self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
    ) -> Result<Offset, Unwritten> {
        let level = at.level();
        let mut encoded: Vec<KeyAndValue> = Vec::with_capacity(self.batch.len());
        let mut bytes = 0;
        for record in &self.batch {
            let (key, value) = record.encode(level).map_err(|_too_long| Unwritten)?;
            let record_bytes = key.len() + value.as_ref().map_or(0, bytes::Bytes::len);
            if bytes > 0 && bytes + record_bytes > BATCH_BYTES_MAX {
                host.append(std::mem::take(&mut encoded), at.now)
                    .ok_or(Unwritten)?;
                bytes = 0;
            }
            bytes += record_bytes;
            encoded.push((key, value));
        }
        host.append(encoded, at.now).ok_or(Unwritten)
    }

    /// Everything below is committed: the outcomes that it covers go to their partitions.
    pub(super) fn on_high_watermark(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        high_watermark: Offset,
    ) {
        self.gate.on_high_watermark(high_watermark);
        if self
            .uncommitted_to
            .take_if(|end| *end <= high_watermark)
            .is_some()
        {
            self.begin(at);
        }
        while let Some((_, id)) = self
            .prepared
            .pop_front_if(|(end, _)| *end <= high_watermark)
        {
            let Some(transaction) = self.table.get(&id) else {
                continue;
            };
            if let Phase::Prepare(outcome) = transaction.phase {
                self.deliveries.begin(&id, transaction, outcome);
                self.deliver(host, at, &id);
            }
        }
    }

    /// What the former coordinator had prepared, this one completes.
    fn begin(&mut self, at: &Context<'_>) {
        self.table.begin(at.now, at.settings.id_expiration);
        let all = self.table.iter();
        let prepared = all.filter(|(_, it)| matches!(it.phase, Phase::Prepare(_)));
        let mut prepared: Vec<_> = prepared.map(|(id, _)| (0, Arc::clone(id))).collect();
        // The same log gives the same order, which the simulator needs.
        prepared.sort_unstable();
        self.prepared = prepared.into();
    }

    fn deliver(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        id: &TransactionalId,
    ) {
        for markers in self.deliveries.send(id, at.image, host.leader_epoch()) {
            host.send_markers(markers);
        }
        self.maybe_complete(host, at, id);
    }

    fn maybe_complete(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        id: &TransactionalId,
    ) {
        if !self.deliveries.take_if_done(id) {
            return;
        }
        let completed = self
            .table
            .get(id)
            .and_then(|it| it.completed(at.now.wall_ms));
        assert!(
            completed.is_some(),
            "a transaction stays prepared until its markers are written"
        );
        self.change(at, id, completed);
        let waited = self.waiting.take(id);
        self.decide_again(host, at, waited);
    }

    pub(super) fn on_markers_written(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        markers: &Markers,
        codes: &[ErrorCode],
    ) {
        self.deliveries.on_answer(markers, codes, at.now.monotonic);
        self.maybe_complete(host, at, &markers.id);
    }

    /// Partitions have other leaders, or are gone.
    pub(super) fn on_topics(&mut self, host: &mut impl Host<Client = C>, at: &Context<'_>) {
        for id in self.deliveries.ids() {
            self.deliver(host, at, &id);
        }
    }

    pub(super) fn on_time(&mut self, host: &mut impl Host<Client = C>, at: &Context<'_>) {
        let now = at.now.monotonic;
        let uncertain = Answer::Refused(ErrorCode::CoordinatorNotAvailable);
        self.gate
            .on_time(now, |(client, _)| (client, uncertain.clone()));
        for id in self.deliveries.take_due(now) {
            self.deliver(host, at, &id);
        }
        if self.waiting.next_deadline().is_some_and(|due| due <= now) {
            let waited = self.waiting.take_all();
            self.decide_again(host, at, waited);
        }
        for _ in 0..DEADLINES_PER_STEP {
            let Some((_, id)) = self.table.next_deadline().filter(|(due, _)| *due <= now) else {
                break;
            };
            if host.may_write().is_err() {
                self.paused_until = now + RETRY_AFTER;
                break;
            }
            let id = Arc::clone(id);
            let open = self.table.get(&id).filter(|it| it.phase == Phase::Ongoing);
            // An id without an open transaction has expired.
            let next = open.map(|open| with_rules(host, at, |rules| rules.time_out(open)));
            if let Some(aborted) = &next {
                host.on_timed_out(&id, aborted);
            }
            self.change(at, &id, next);
        }
    }

    /// Sends the answers that may leave.
    pub(super) fn answer(&mut self, host: &mut impl Host<Client = C>) {
        for (client, answer) in self.gate.take_ready() {
            host.answer(client, answer);
        }
    }

    /// When [`Serving::on_time`] has something to do, or earlier. Monotonic.
    pub(super) fn next_deadline(&self) -> Option<Duration> {
        let of_ids = self.table.next_deadline();
        let deadlines = [
            of_ids.map(|(due, _)| self.paused_until.max(*due)),
            self.batch_due,
            self.gate.next_deadline(),
            self.waiting.next_deadline(),
            self.deliveries.next_deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// All clients that have no answer yet.
    pub(super) fn into_clients(mut self) -> impl Iterator<Item = C> {
        let held = self.gate.into_all().map(|(client, _)| client);
        let decided = self.answers.into_iter().map(|(_, client, _)| client);
        held.chain(decided)
            .chain(self.waiting.take_all().map(|it| it.client))
    }
}

fn with_rules<T>(
    host: &mut impl Host,
    at: &Context<'_>,
    decide: impl FnOnce(&mut Rules<'_>) -> T,
) -> T {
    decide(&mut Rules {
        now_ms: at.now.wall_ms,
        protocol: Protocol::of_level(at.level()),
        new_producer_id: &mut || host.new_producer_id(),
    })
}
