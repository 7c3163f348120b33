//! The transaction coordinator on a simulated broker.

use std::collections::BTreeSet;
use std::time::Duration;

use coordinator::runtime::KeyAndValue;
use coordinator::transaction::{
    Markers, Phase, Record, Request, Table, Transaction, TransactionAction, TransactionResponse,
    TransactionSettings, TransactionShard, TransactionVersion,
};
use metadata::MetadataImage;
use types::{ErrorCode, NodeId, ProducerId, ProducerIdAndEpoch};

use super::call::{Call, Caller, Reply};
use super::{TRANSACTIONS, id_name};
use crate::broker::Broker;
use crate::coordinators::{ShardSlots, SimulatedShard};
use crate::draw::ms;
use crate::event::Timer;
use crate::log::Batch;
use crate::message::Key;
use crate::plan::{FAULTS_END, TransactionPlan};
use crate::say;
use crate::world::World;

/// How long the answer to markers is waited for.
const MARKERS_WAIT: Duration = ms(700);
/// Producer ids below this are those of transactional ids that were in use before the run.
const FIRST_PRODUCER_ID: i64 = 10;

impl SimulatedShard for TransactionShard {
    type Client = Caller;
    const TOPIC_NUMBER: u8 = TRANSACTIONS;

    fn shards(broker: &mut Broker) -> &mut ShardSlots<Self> {
        &mut broker.transactions.shards
    }

    fn settings(world: &World) -> Option<TransactionSettings> {
        Some(world.plan.transactions.as_ref()?.settings)
    }

    fn load_max(world: &World) -> Duration {
        world.transaction_plan().load_max
    }

    /// Ids that have few epochs left.
    fn initial_records(world: &World, key: Key) -> Vec<KeyAndValue> {
        let ids = (0..).zip(&world.transaction_plan().ids);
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
                updated_ms: world.true_ms(),
                protocol: TransactionVersion::V1,
            };
            let record = Record {
                id: id_name(id).into(),
                transaction: Some(transaction),
            };
            Some(record.encode(0).expect("names here are short"))
        });
        records.collect()
    }

    fn show(batch: &Batch) -> String {
        show(batch)
    }

    fn perform(world: &mut World, id: NodeId, key: Key, action: TransactionAction<'_>) {
        match action {
            TransactionAction::AllocateProducerId(allocated) => {
                if world.now >= FAULTS_END || !world.draw.one_in(4) {
                    let last = &mut world.transactions.last_producer_id;
                    *last = FIRST_PRODUCER_ID.max(*last + 1);
                    *allocated = Some(ProducerId(*last));
                }
            }
            TransactionAction::SendMarkers(markers) => {
                say!(world, id, "sends {markers:?}");
                world.check_decided(id, key, &markers);
                let number = world.broker(id).number();
                let call = Call::Markers(markers.marker, markers.partitions.clone());
                world.call_in_order(id, markers.leader, number, call);
                world.set_timer(id, MARKERS_WAIT, Timer::Unanswered(number));
                let sent = &mut world.broker(id).transactions.sent;
                sent.insert(number, (key, markers));
            }
            TransactionAction::ReportTimeout(name, _) => {
                say!(world, id, "aborts {name}, which has timed out");
            }
        }
    }

    fn respond(
        world: &mut World,
        id: NodeId,
        _key: Key,
        client: Caller,
        response: Option<TransactionResponse>,
    ) {
        let response = response.unwrap_or(TransactionResponse::Refused(ErrorCode::NotCoordinator));
        world.reply(id, client, Reply::Coordinated(response));
    }
}

impl World {
    pub(super) const fn transaction_plan(&self) -> &TransactionPlan {
        let plan = self.plan.transactions.as_ref();
        plan.expect("only a run with transactions has their clients and their log")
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
        if broker.epoch.is_none() || !broker.transactions.shards.contains_key(&key) {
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
        self.with_shard::<TransactionShard>(id, key, |runtime, writer, cx| {
            if let Err(code) = runtime.handle(writer, cx, (&id_name(name), request), caller) {
                let response = TransactionResponse::Refused(code);
                writer.world.reply(id, caller, Reply::Coordinated(response));
            }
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
        self.with_shard::<TransactionShard>(id, key, |runtime, writer, cx| {
            runtime.execute(writer, cx, |shard, step| {
                shard.on_markers_written(step, markers, codes)
            });
        });
    }

    /// An id whose coordinator has not completed its transaction.
    #[must_use]
    pub fn unfinished_id(&self) -> Option<String> {
        let brokers = self.brokers.values();
        let shards = brokers.flat_map(|broker| broker.transactions.shards.values());
        let tables = shards.filter_map(|slot| Some(slot.runtime.active_shard().ok()?.table()));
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

fn show(entries: &[KeyAndValue]) -> String {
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
