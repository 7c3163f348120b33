//! The transaction coordinator on a simulated broker.

use std::collections::BTreeSet;
use std::time::Duration;

use coordinator::runtime::EncodedKeyValue;
use coordinator::transaction::{
    TransactionAction, TransactionMetadata, TransactionPhase, TransactionRecord,
    TransactionRequest, TransactionResponse, TransactionSettings, TransactionShard,
    TransactionTable, TransactionVersion, TxnMarkerBatch,
};
use metadata::MetadataImage;
use types::{ErrorCode, NodeId, ProducerId, ProducerIdAndEpoch};

use super::call::{SimTxnCaller, SimTxnRequest, SimTxnResponse};
use super::{TRANSACTIONS, id_name};
use crate::broker::SimBroker;
use crate::coordinators::{ShardSlots, SimulatedShard};
use crate::event::SimTimer;
use crate::log::SimBatch;
use crate::message::SimPartitionKey;
use crate::plan::{FAULTS_END, TransactionPlan};
use crate::random::ms;
use crate::say;
use crate::world::SimWorld;

/// How long the answer to markers is waited for.
const MARKERS_WAIT: Duration = ms(700);
/// Producer ids below this are those of transactional ids that were in use before the run.
const FIRST_PRODUCER_ID: i64 = 10;

impl SimulatedShard for TransactionShard {
    type Client = SimTxnCaller;
    const TOPIC_NUMBER: u8 = TRANSACTIONS;

    fn shards(broker: &mut SimBroker) -> &mut ShardSlots<Self> {
        &mut broker.transactions.shards
    }

    fn settings(world: &SimWorld) -> Option<TransactionSettings> {
        Some(world.plan.transactions.as_ref()?.settings)
    }

    fn load_max(world: &SimWorld) -> Duration {
        world.transaction_plan().load_max
    }

    /// Ids that have few epochs left.
    fn initial_records(world: &SimWorld, key: SimPartitionKey) -> Vec<EncodedKeyValue> {
        let ids = (0..).zip(&world.transaction_plan().ids);
        let here = ids.filter(|(id, _)| i32::from(*id % 2) == key.1);
        let records = here.filter_map(|(id, plan)| {
            let transaction = TransactionMetadata {
                producer: ProducerIdAndEpoch::new(i64::from(id), plan.old_epoch?),
                former: None,
                next_id: None,
                timeout_ms: plan.timeout_ms,
                phase: TransactionPhase::Empty,
                partitions: BTreeSet::new(),
                started_ms: -1,
                updated_ms: world.true_ms(),
                protocol: TransactionVersion::V1,
            };
            let record = TransactionRecord {
                id: id_name(id).into(),
                transaction: Some(transaction),
            };
            Some(record.encode(0).expect("names here are short"))
        });
        records.collect()
    }

    fn show(batch: &SimBatch) -> String {
        show(batch)
    }

    fn perform(
        world: &mut SimWorld,
        id: NodeId,
        key: SimPartitionKey,
        action: TransactionAction<'_>,
    ) {
        match action {
            TransactionAction::AllocateProducerId(allocated) => {
                if world.now >= FAULTS_END || !world.random.one_in(4) {
                    let last = &mut world.transactions.last_producer_id;
                    *last = FIRST_PRODUCER_ID.max(*last + 1);
                    *allocated = Some(ProducerId(*last));
                }
            }
            TransactionAction::SendMarkers(markers) => {
                say!(world, id, "sends {markers:?}");
                world.check_decided(id, key, &markers);
                let number = world.broker(id).number();
                let call = SimTxnRequest::Markers(markers.clone());
                world.call_in_order(id, markers.leader, number, call);
                world.set_timer(id, MARKERS_WAIT, SimTimer::Unanswered(number));
                let sent = &mut world.broker(id).transactions.sent;
                sent.insert(number, (key, markers));
            }
            TransactionAction::ReportTimeout(name, _) => {
                say!(world, id, "aborts {name}, which has timed out");
            }
        }
    }

    fn respond(
        world: &mut SimWorld,
        id: NodeId,
        _key: SimPartitionKey,
        client: SimTxnCaller,
        response: Option<TransactionResponse>,
    ) {
        let not_coordinator = TransactionResponse::Refused(ErrorCode::NotCoordinator);
        let response = response.map_or(not_coordinator, TransactionResponse::for_client);
        world.reply(id, client, SimTxnResponse::Coordinated(response));
    }
}

impl SimWorld {
    pub(super) const fn transaction_plan(&self) -> &TransactionPlan {
        let plan = self.plan.transactions.as_ref();
        plan.expect("only a run with transactions has their clients and their log")
    }

    /// A producer or a leader asks about an id in that partition.
    pub(super) fn on_coordinate(
        &mut self,
        id: NodeId,
        caller: SimTxnCaller,
        (key, name): (SimPartitionKey, u8),
        request: TransactionRequest,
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
                writer
                    .world
                    .reply(id, caller, SimTxnResponse::Coordinated(response));
            }
        });
    }

    pub(super) fn on_markers_written(
        &mut self,
        id: NodeId,
        key: SimPartitionKey,
        markers: &TxnMarkerBatch,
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
        let unfinished = tables.flat_map(TransactionTable::iter).filter(|(_, it)| {
            matches!(
                it.phase,
                TransactionPhase::Ongoing | TransactionPhase::Prepare(_)
            )
        });
        unfinished.map(|(id, it)| format!("{id} is {it:?}")).min()
    }
}

/// Whether the partitions exist that the request adds.
fn has_partitions(image: &MetadataImage, request: &TransactionRequest) -> bool {
    let TransactionRequest::Add { partitions, .. } = request else {
        return true;
    };
    partitions.iter().all(|it| {
        let topic = image.topic(&it.topic);
        topic.is_some_and(|topic| topic.partition(it.partition).is_some())
    })
}

fn show(entries: &[EncodedKeyValue]) -> String {
    let records = entries.iter().filter_map(|(key, value)| {
        let TransactionRecord { id, transaction } =
            TransactionRecord::decode(key, value.as_ref()).ok()??;
        let Some(it) = transaction else {
            return Some(format!("{id} expires"));
        };
        let partitions: Vec<String> = it.partitions.iter().map(ToString::to_string).collect();
        let (producer, phase) = (it.producer, it.phase.name());
        Some(format!("{id} {producer} {phase} {partitions:?}"))
    });
    records.collect::<Vec<_>>().join("; ")
}
