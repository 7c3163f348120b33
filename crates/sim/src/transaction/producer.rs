//! A transactional producer, and the operator who replaces it.
//!
//! ```text
//!  New ─ InitProducerId ─► Idle ─► Open: writes, several partitions at once ─ EndTxn ─► Idle
//!   ▲                               │
//!   └── an error, or in the first ──┘          fenced, dead, or the run is over ─► Over
//!       protocol a write given up
//! ```
//!
//! It commits only when all its writes are acknowledged. Each call is repeated until it is answered, on a new connection:
//! the earlier copies may still arrive. A chain consumes one partition that never ends, writes a record for each input, and
//! commits its position in the same transaction.

mod answers;
mod open;

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator::transaction::{TransactionRequest, TransactionVersion};
use metadata::feature::TRANSACTION_VERSION;

use super::call::SimTxnRequest;
use super::state::{PendingTxnRequest, SimProducerStage, SimTxnProducer};
use super::{FIRST_PRODUCER, TRANSACTIONS, key_in};
use crate::client::{LAST_RECORD, node_of};
use crate::event::SimEvent;
use crate::group::OFFSETS;
use crate::message::SimPartitionKey;
use crate::plan::{FAULTS_END, IdPlan};
use crate::random::ms;
use crate::say;
use crate::world::SimWorld;

impl SimTxnProducer {
    fn push(&mut self, key: SimPartitionKey, call: SimTxnRequest) {
        self.pending.push(PendingTxnRequest {
            key,
            call,
            number: None,
            again_at: Duration::ZERO,
        });
    }
}

impl SimWorld {
    pub(super) fn start_producers(&mut self) {
        for (id, plan) in (0..).zip(self.transaction_plan().ids.clone()) {
            self.start_producer(id, plan, ms(1700));
        }
    }

    fn start_producer(&mut self, id: u8, plan: IdPlan, delay: Duration) {
        let producers = &mut self.transactions.producers;
        let last = producers.last_key_value();
        let number = last.map_or(FIRST_PRODUCER, |(number, _)| number + 1);
        let producer = SimTxnProducer {
            id,
            plan,
            protocol: None,
            current: None,
            sequences: BTreeMap::new(),
            position: None,
            stage: SimProducerStage::New,
            pending: Vec::new(),
            hangs_until: Duration::ZERO,
            is_replaced: false,
        };
        producers.insert(number, producer);
        self.queue.push(self.now + delay, SimEvent::Client(number));
    }

    fn producer(&mut self, number: u32) -> &mut SimTxnProducer {
        let producer = self.transactions.producers.get_mut(&number);
        producer.expect("a producer that was started")
    }

    /// A producer acts, and again a little later.
    pub(super) fn on_producer(&mut self, number: u32) {
        if matches!(self.producer(number).stage, SimProducerStage::Over) {
            return;
        }
        self.advance(number);
        let pause = self.random.duration(ms(10), ms(70));
        self.queue.push(self.now + pause, SimEvent::Client(number));
    }

    /// Takes the next step if all calls are answered, and sends those that are due.
    fn advance(&mut self, number: u32) {
        let now = self.now;
        if now < self.producer(number).hangs_until {
            return;
        }
        if self.producer(number).pending.is_empty() {
            self.take_step(number);
        }
        let mut pending = std::mem::take(&mut self.producer(number).pending);
        let mut gives_up = false;
        for it in pending.iter_mut().filter(|it| it.again_at <= now) {
            let is_gone = self.truth.newest.partition(it.key.0, it.key.1).is_none();
            let is_tired = it.number.is_some() && self.now < FAULTS_END && self.random.one_in(6);
            gives_up |= is_gone || is_tired;
            self.send_pending(number, it);
        }
        self.producer(number).pending = pending;
        if gives_up || self.has_trouble() {
            self.give_up(number);
        }
        if self.has_trouble() {
            self.hang_or_die(number);
        }
    }

    fn send_pending(&mut self, number: u32, pending: &mut PendingTxnRequest) {
        let Some(mut leader) = self.look_up_leader(pending.key) else {
            return;
        };
        if matches!(pending.call, SimTxnRequest::Write(_)) {
            leader = self.reached_by_clients(leader);
        }
        let copy = *pending.number.insert(self.groups.question());
        let timeout = match self.now < FAULTS_END {
            true => *self.random.of(&[ms(100), ms(400), ms(1200)]),
            false => ms(1200),
        };
        pending.again_at = self.now + timeout + self.plan.latency_max * 4;
        self.call(node_of(number), leader, copy, pending.call.clone());
    }

    fn has_trouble(&mut self) -> bool {
        let once_in = self.transaction_plan().trouble * 3;
        self.now < FAULTS_END && self.random.one_in(once_in)
    }

    /// One that hangs may be taken for dead. It does not know that, and goes on later.
    fn hang_or_die(&mut self, number: u32) {
        if self.random.one_in(3) {
            say!(self, node_of(number), "dies");
            return self.end_producer(number);
        }
        let lasts = *self.random.of(&[ms(50), ms(300), ms(1000), ms(2000)]);
        say!(self, node_of(number), "hangs for {lasts:?}");
        self.producer(number).hangs_until = self.now + lasts;
        if self.random.one_in(2) {
            self.replace_producer(number);
        }
    }

    fn end_producer(&mut self, number: u32) {
        self.retire(number);
        self.replace_producer(number);
    }

    fn retire(&mut self, number: u32) {
        let producer = self.producer(number);
        producer.stage = SimProducerStage::Over;
        producer.pending.clear();
    }

    fn replace_producer(&mut self, number: u32) {
        let delay = *self.random.of(&[ms(1), ms(1), ms(100), ms(1800)]);
        let producer = self.producer(number);
        if !std::mem::replace(&mut producer.is_replaced, true) {
            let (id, plan) = (producer.id, producer.plan);
            self.start_producer(id, plan, delay);
        }
    }

    /// Whether the id has nothing more to show.
    fn is_done(&self, id: u8) -> bool {
        self.now > LAST_RECORD && self.truth.ledger.has_committed_after_faults(id)
    }

    fn take_step(&mut self, number: u32) -> Option<()> {
        let image = self.truth.newest.clone();
        let id = self.producer(number).id;
        let is_done = self.is_done(id);
        let producer = self.producer(number);
        match producer.stage {
            SimProducerStage::Over => {}
            SimProducerStage::New | SimProducerStage::Idle if is_done => self.retire(number),
            SimProducerStage::New => {
                let key = key_in(&image, TRANSACTIONS, id)?;
                let level = image.feature_level(TRANSACTION_VERSION);
                let protocol =
                    TransactionVersion::of_level(level.min(producer.plan.protocol.level().into()));
                producer.protocol.get_or_insert(protocol);
                let request = TransactionRequest::Init {
                    timeout_ms: producer.plan.timeout_ms,
                    current: producer.current,
                };
                producer.push(key, coordinate(key, id, request, None));
            }
            SimProducerStage::Idle if producer.plan.is_chain && producer.position.is_none() => {
                let key = key_in(&image, OFFSETS, id)?;
                let call = SimTxnRequest::Position {
                    key,
                    id,
                    require_stable: true,
                };
                producer.push(key, call);
            }
            SimProducerStage::Idle => {
                self.begin(number)?;
                self.go_on(number)?;
            }
            SimProducerStage::Open(_) => self.go_on(number)?,
        }
        Some(())
    }

    /// A producer that is still at work.
    #[must_use]
    pub fn busy_producer(&self) -> Option<String> {
        let mut producers = self.transactions.producers.iter();
        let busy = producers.find(|(_, it)| !matches!(it.stage, SimProducerStage::Over));
        busy.map(|(number, it)| format!("producer {number} is not done: {it:?}"))
    }
}

const fn coordinate(
    key: SimPartitionKey,
    id: u8,
    request: TransactionRequest,
    ends: Option<usize>,
) -> SimTxnRequest {
    SimTxnRequest::Coordinate {
        key,
        id,
        request,
        ends,
        topic: None,
    }
}
