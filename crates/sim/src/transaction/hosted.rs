//! Coordinators of transactions on a broker: it hosts the real [`HostedShard`] of each partition of their log that it
//! leads, and carries out what that asks for.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use coordinator::Now;
use coordinator::host::Refusal;
use coordinator::transaction::{
    self, Answer, Context, HostedShard, Markers, Phase, Protocol, Record, Request, Table,
    Transaction,
};
use metadata::{Delta, MetadataImage};
use types::{ErrorCode, LeaderEpoch, NodeId, Offset, ProducerId, ProducerIdAndEpoch};

use super::call::{Call, Caller, Reply};
use super::state::Hosted;
use super::{TRANSACTIONS, id_name};
use crate::draw::ms;
use crate::event::Timer;
use crate::log::Part;
use crate::message::Key;
use crate::plan::{FAULTS_END, TransactionPlan};
use crate::say;
use crate::world::World;

/// How long the answer to markers is waited for.
const MARKERS_WAIT: Duration = ms(700);
/// Producer ids below this are those of transactional ids that were in use before the run.
const FIRST_PRODUCER_ID: i64 = 10;

/// A broker, as one of its shards sees it.
struct Broker<'w> {
    world: &'w mut World,
    id: NodeId,
    key: Key,
    led_since: LeaderEpoch,
}

impl transaction::Host for Broker<'_> {
    type Client = Caller;

    fn may_write(&mut self) -> Result<(), Refusal> {
        self.world.may_write(self.id, self.key, self.led_since)
    }

    fn surely_leads(&mut self) -> bool {
        self.world.has_lease(self.id)
    }

    fn leader_epoch(&mut self) -> LeaderEpoch {
        match self.world.replica(self.id, self.key) {
            Some((replica, _)) if replica.led_since() == Some(self.led_since) => {
                replica.state.leader_epoch()
            }
            _ => self.led_since,
        }
    }

    fn append(&mut self, records: Vec<(Bytes, Option<Bytes>)>, _now: Now) -> Option<Offset> {
        let (world, id, key) = (&mut *self.world, self.id, self.key);
        let batch = (world.clients.fresh_value(), records.as_slice().into());
        let offset = world.append_entries(id, key, self.led_since, batch, Part::Plain)?;
        say!(
            world,
            id,
            "{} {offset}: {}",
            world.name(key),
            show(&records)
        );
        Some(offset + 1)
    }

    fn load(&mut self) {
        self.world
            .load_transactions(self.id, self.key, self.led_since);
    }

    fn new_producer_id(&mut self) -> Option<ProducerId> {
        if self.world.now < FAULTS_END && self.world.draw.one_in(4) {
            return None;
        }
        let last = &mut self.world.transactions.last_producer_id;
        *last = FIRST_PRODUCER_ID.max(*last + 1);
        Some(ProducerId(*last))
    }

    fn send_markers(&mut self, markers: Markers) {
        let (world, id) = (&mut *self.world, self.id);
        say!(world, id, "sends {markers:?}");
        world.check_decided(id, self.key, &markers);
        let number = world.broker(id).number();
        let call = Call::Markers(markers.marker, markers.partitions.clone());
        world.call_in_order(id, markers.leader, number, call);
        world.set_timer(id, MARKERS_WAIT, Timer::Unanswered(number));
        let sent = &mut world.broker(id).transactions.sent;
        sent.insert(number, (self.key, markers));
    }

    fn on_timed_out(&mut self, name: &str, _aborted: &Transaction) {
        say!(self.world, self.id, "aborts {name}, which has timed out");
    }

    fn answer(&mut self, client: Caller, answer: Answer) {
        self.world
            .reply(self.id, client, Reply::Coordinated(answer));
    }

    /// Requests go on after their clients have given up.
    fn is_gone(_client: &Caller) -> bool {
        false
    }
}

impl World {
    pub(super) const fn transaction_plan(&self) -> &TransactionPlan {
        let plan = self.plan.transactions.as_ref();
        plan.expect("only a run with transactions has their clients and their log")
    }

    /// Shows something to a shard, if it is here; then answers and markers leave, and its next deadline is noted.
    fn visit_shard(
        &mut self,
        id: NodeId,
        key: Key,
        act: impl FnOnce(&mut HostedShard<Caller>, &mut Broker<'_>, &Context<'_>),
    ) {
        // Out of the map meanwhile: what follows from an append waits until the shard knows of it.
        let Some(mut hosted) = self.broker(id).transactions.hosted.remove(&key) else {
            return;
        };
        let (image, settings) = (
            self.broker(id).image.clone(),
            self.transaction_plan().settings,
        );
        let at = Context {
            now: self.now_at(id),
            image: &image,
            settings: &settings,
        };
        let mut broker = Broker {
            world: self,
            id,
            key,
            led_since: hosted.led_since,
        };
        act(&mut hosted.shard, &mut broker, &at);
        // Showing the high watermark may append, which moves it at once where the broker is the only replica.
        let (mut shown, mut due) = (None, None);
        while shown != Some(broker.world.high_watermark(id, key)) {
            let high_watermark = *shown.insert(broker.world.high_watermark(id, key));
            due = hosted
                .shard
                .on_high_watermark(&mut broker, &at, high_watermark);
        }
        if let Some(due) = due.filter(|_| due != hosted.due) {
            self.set_timer(id, due.saturating_sub(self.now), Timer::Transactions(key));
        }
        hosted.due = due;
        self.broker(id).transactions.hosted.insert(key, hosted);
    }

    /// A broker begins to lead: if it is the coordinators' log, it reads it.
    pub fn host_transactions(&mut self, id: NodeId, key: Key, led_since: LeaderEpoch) {
        let broker = self.broker(id);
        let topic = broker.replicas.get(&key).map(|replica| replica.place.0);
        if topic != Some(TRANSACTIONS) || broker.stops_since.is_some() {
            return;
        }
        let hosted = Hosted {
            led_since,
            shard: HostedShard::loading(led_since),
            due: None,
        };
        broker.transactions.hosted.insert(key, hosted);
        self.load_transactions(id, key, led_since);
    }

    /// It takes a while to read the log, up to where it ends now.
    fn load_transactions(&mut self, id: NodeId, key: Key, led_since: LeaderEpoch) {
        let Some(end) = self.replica(id, key).map(|(_, log)| log.end()) else {
            return;
        };
        let load_max = self.transaction_plan().load_max;
        let delay = self.draw.duration(ms(0), load_max);
        self.set_timer(id, delay, Timer::LoadTransactions(key, led_since, end));
    }

    /// The log is read, up to where it ended when that began.
    pub fn on_transactions_read(&mut self, id: NodeId, key: Key, since: LeaderEpoch, end: Offset) {
        let hosted = self.broker(id).transactions.hosted.get(&key);
        if hosted.is_none_or(|hosted| hosted.led_since != since) {
            return;
        }
        let mut entries = self.old_ids(key);
        for record in self.records_below(id, key, end) {
            let left = record.entries(&self.groups.batches);
            entries.extend(left.map(|(_, entry)| entry.clone()));
        }
        let mut table = Table::default();
        for (key, value) in entries {
            let replayed = table.replay(&key, value.as_ref());
            replayed.expect("the real code wrote it");
        }
        say!(self, id, "has loaded {} up to {end}", self.name(key));
        self.visit_shard(id, key, |shard, _, _| shard.on_loaded(table, end));
    }

    /// What the partition had before the run began: ids that have few epochs left.
    fn old_ids(&self, key: Key) -> Vec<(Bytes, Option<Bytes>)> {
        let ids = (0..).zip(&self.transaction_plan().ids);
        let here = ids.filter(|(id, _)| i32::from(*id % 2) == key.1);
        let records = here.filter_map(|(id, plan)| {
            let transaction = Transaction {
                producer: ProducerIdAndEpoch::new(i64::from(id), plan.old_epoch?),
                former: None,
                next_id: None,
                timeout_ms: plan.timeout_ms,
                phase: Phase::Empty,
                partitions: BTreeSet::new(),
                started_ms: -1,
                updated_ms: self.true_ms(),
                protocol: Protocol::First,
            };
            let record = Record {
                id: id_name(id).into(),
                transaction: Some(transaction),
            };
            Some(record.encode(0).expect("names here are short"))
        });
        records.collect()
    }

    /// The broker is about to stop: others will have its transactional ids.
    pub fn resign_all_transactions(&mut self, id: NodeId) {
        for key in self.hosted_keys(id) {
            self.end_shard(id, key);
        }
    }

    /// It does not lead the partition any more: clients that wait are sent away.
    pub fn resign_transactions(&mut self, id: NodeId, key: Key) {
        self.end_shard(id, key);
        self.settle_writes(id, key, None);
    }

    fn end_shard(&mut self, id: NodeId, key: Key) {
        self.visit_shard(id, key, |shard, broker, _| shard.end(broker));
        self.broker(id).transactions.hosted.remove(&key);
    }

    /// The high watermark of a partition led here moved.
    pub fn settle_transactions(&mut self, id: NodeId, key: Key, high_watermark: Offset) {
        self.settle_writes(id, key, Some(high_watermark));
        self.visit_shard(id, key, |_, _, _| {});
    }

    /// A producer or a leader asks about an id in that partition.
    pub(super) fn on_coordinate(
        &mut self,
        id: NodeId,
        caller: Caller,
        (key, name): (Key, u8),
        request: Request,
    ) {
        let broker = self.broker(id);
        if broker.epoch.is_none() || !broker.transactions.hosted.contains_key(&key) {
            return self.refuse(id, caller, ErrorCode::NotCoordinator);
        }
        if !has_partitions(&broker.image, &request) {
            return self.refuse(id, caller, ErrorCode::UnknownTopicOrPartition);
        }
        say!(
            self,
            id,
            "is asked by {} for x{name}: {request:?}",
            caller.node
        );
        self.visit_shard(id, key, |shard, broker, at| {
            shard.ask(broker, at, &id_name(name), request, caller);
        });
    }

    pub(super) fn on_markers_written(
        &mut self,
        id: NodeId,
        key: Key,
        markers: &Markers,
        codes: &[ErrorCode],
    ) {
        let (name, number) = (&markers.id, markers.number);
        say!(self, id, "hears of markers {number} of {name}: {codes:?}");
        self.visit_shard(id, key, |shard, broker, at| {
            shard.on_markers_written(broker, at, markers, codes);
        });
    }

    /// A deadline of a shard has come, unless it was put off.
    pub fn on_transactions_timer(&mut self, id: NodeId, key: Key) {
        let now = self.now;
        let hosted = self.broker(id).transactions.hosted.get_mut(&key);
        if hosted.is_some_and(|it| it.due.take_if(|due| *due <= now).is_some()) {
            self.visit_shard(id, key, |shard, broker, at| shard.on_time(broker, at));
        }
    }

    /// Partitions may have other leaders, or be gone.
    pub fn show_topics_to_transactions(&mut self, id: NodeId, delta: &Delta) {
        if delta.topics.is_empty() {
            return;
        }
        for key in self.hosted_keys(id) {
            self.visit_shard(id, key, |shard, broker, at| shard.on_topics(broker, at));
        }
    }

    fn hosted_keys(&mut self, id: NodeId) -> Vec<Key> {
        let hosted = &self.broker(id).transactions.hosted;
        hosted.keys().copied().collect()
    }

    /// An id whose coordinator has not completed its transaction.
    #[must_use]
    pub fn unfinished_id(&self) -> Option<String> {
        let brokers = self.brokers.values();
        let shards = brokers.flat_map(|broker| broker.transactions.hosted.values());
        let tables = shards.filter_map(|hosted| hosted.shard.table().ok());
        let unfinished = tables
            .flat_map(Table::iter)
            .filter(|(_, it)| matches!(it.phase, Phase::Ongoing | Phase::Prepare(_)));
        unfinished.map(|(id, it)| format!("{id} is {it:?}")).min()
    }
}

/// Whether the partitions exist that the request adds.
fn has_partitions(image: &MetadataImage, request: &Request) -> bool {
    let Request::Add { partitions, .. } = request else {
        return true;
    };
    partitions.iter().all(|it| {
        let topic = image.topic(&it.topic);
        topic.is_some_and(|topic| topic.partition(it.partition).is_some())
    })
}

fn show(entries: &[(Bytes, Option<Bytes>)]) -> String {
    let records = entries.iter().filter_map(|(key, value)| {
        let Record { id, transaction } = Record::decode(key, value.as_ref()).ok()??;
        let Some(it) = transaction else {
            return Some(format!("{id} expires"));
        };
        let partitions: Vec<String> = it.partitions.iter().map(ToString::to_string).collect();
        let (producer, phase) = (it.producer, it.phase.name());
        Some(format!("{id} {producer} {phase} {partitions:?}"))
    });
    records.collect::<Vec<_>>().join("; ")
}
