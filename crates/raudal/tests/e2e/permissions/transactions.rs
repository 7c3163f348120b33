//! Requests about transactions. They name a producer that no transactional id has, so a user who is let through hears that.

use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
    AddPartitionsToTxnTransaction,
};
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::list_transactions::ListTransactionsRequest;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use protocol::records::{BatchBuilder, Compression};
use protocol::{RecordSet, Str};
use types::{ProducerEpoch, ProducerId};

use super::visitor::{Codes, Visitor, each, one};
use super::{GROUPS, TOPICS};

const IDS: [&str; 3] = ["x-describe", "x-write", "x-none"];
/// Has a transaction open on all topics that exist.
const OPEN: &str = "x-open";
const PRODUCER: i64 = 987_654_321;
/// The last versions of these requests in which topics have names.
const PRODUCE: i16 = 12;
const OFFSETS: i16 = 5;
/// The last version of `AddPartitionsToTxn` that is for clients. Later ones are for brokers.
const ADD: i16 = 3;

/// Gives every transactional id a producer, and opens a transaction.
pub(super) async fn prepare(admin: &mut Visitor) {
    find(admin).await;
    for id in IDS {
        init(admin, id).await;
    }
    let request = init_request(OPEN);
    let given = admin.ask(request, |it| one(it.error_code)).await;
    let request = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: Str::from_static(OPEN),
        v3_and_below_producer_id: given.producer_id,
        v3_and_below_producer_epoch: given.producer_epoch,
        v3_and_below_topics: first_partitions(&TOPICS[..4]),
        ..AddPartitionsToTxnRequest::default()
    };
    admin
        .ask_in(ADD, request, |it| added(&it.results_by_topic_v3_and_below))
        .await;
}

pub(super) async fn ask(visitor: &mut Visitor) {
    find(visitor).await;
    for id in IDS {
        init(visitor, id).await;
        write(visitor, id).await;
        for group in GROUPS {
            offsets(visitor, id, group).await;
        }
    }
    act_as_broker(visitor).await;
    look(visitor).await;
}

/// Says of each code what else it is about.
fn under(name: &str, codes: Codes) -> Codes {
    let named = codes.into_iter();
    named
        .map(|(of, code)| (format!("{name} {of}"), code))
        .collect()
}

async fn find(visitor: &mut Visitor) {
    let request = FindCoordinatorRequest {
        key_type: 1,
        coordinator_keys: IDS.map(Str::from_static).to_vec(),
        ..FindCoordinatorRequest::default()
    };
    visitor.ask(request, |it| each!(it.coordinators, key)).await;
}

fn init_request(id: &'static str) -> InitProducerIdRequest {
    InitProducerIdRequest {
        transactional_id: Some(Str::from_static(id)),
        transaction_timeout_ms: 600_000,
        ..InitProducerIdRequest::default()
    }
}

async fn init(visitor: &mut Visitor, id: &'static str) {
    visitor
        .ask(init_request(id), |it| under(id, one(it.error_code)))
        .await;
}

fn first_partitions(topics: &[&'static str]) -> Vec<AddPartitionsToTxnTopic> {
    let topic = |name: &&'static str| AddPartitionsToTxnTopic {
        name: Str::from_static(name),
        partitions: vec![0],
    };
    topics.iter().map(topic).collect()
}

fn added(topics: &[AddPartitionsToTxnTopicResult]) -> Codes {
    let code = |it: &AddPartitionsToTxnTopicResult| it.results_by_partition[0].partition_error_code;
    let codes = topics.iter();
    codes
        .map(|it| (it.name.to_string(), code(it).into()))
        .collect()
}

async fn write(visitor: &mut Visitor, id: &'static str) {
    // One refused topic keeps the others out, so the one that users may write is also tried alone.
    for (which, topics) in [("all", &TOPICS[..]), ("only", &["t-write"])] {
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: Str::from_static(id),
            v3_and_below_producer_id: PRODUCER,
            v3_and_below_topics: first_partitions(topics),
            ..AddPartitionsToTxnRequest::default()
        };
        let name = format!("{id} {which}");
        visitor
            .ask_in(ADD, request, |it| {
                under(&name, added(&it.results_by_topic_v3_and_below))
            })
            .await;
    }
    let topic = |name| TopicProduceData {
        name: Str::from_static(name),
        partition_data: vec![PartitionProduceData {
            index: 0,
            records: Some(transactional_batch()),
        }],
        ..TopicProduceData::default()
    };
    let request = ProduceRequest {
        transactional_id: Some(Str::from_static(id)),
        acks: -1,
        timeout_ms: 10_000,
        topic_data: TOPICS.map(topic).to_vec(),
    };
    visitor
        .ask_in(PRODUCE, request, |it| {
            let codes = each!(it.responses, name, partition_responses);
            under(id, codes)
        })
        .await;
    let request = EndTxnRequest {
        transactional_id: Str::from_static(id),
        producer_id: PRODUCER,
        ..EndTxnRequest::default()
    };
    visitor
        .ask(request, |it| under(id, one(it.error_code)))
        .await;
}

fn transactional_batch() -> RecordSet {
    let mut builder = BatchBuilder::new(Compression::None);
    builder
        .set_producer(ProducerId(PRODUCER), ProducerEpoch(0), 0)
        .set_transactional(true)
        .append(1, None, None, &[])
        .expect("a record");
    RecordSet::from_iter([builder.build().expect("a batch").bytes])
}

async fn offsets(visitor: &mut Visitor, id: &'static str, group: &'static str) {
    let name = format!("{id} {group}");
    let request = AddOffsetsToTxnRequest {
        transactional_id: Str::from_static(id),
        producer_id: PRODUCER,
        producer_epoch: 0,
        group_id: Str::from_static(group),
    };
    visitor
        .ask(request, |it| under(&name, one(it.error_code)))
        .await;
    let topic = |name: &&'static str| TxnOffsetCommitRequestTopic {
        name: Str::from_static(name),
        partitions: vec![TxnOffsetCommitRequestPartition::default()],
        ..TxnOffsetCommitRequestTopic::default()
    };
    // Topics matter only where both the id and the group may be used.
    let topics = match (id, group) {
        ("x-write", "g-read" | "g-describe") => &TOPICS[..],
        _ => &["t-read"],
    };
    let request = TxnOffsetCommitRequest {
        transactional_id: Str::from_static(id),
        group_id: Str::from_static(group),
        producer_id: PRODUCER,
        topics: topics.iter().map(topic).collect(),
        ..TxnOffsetCommitRequest::default()
    };
    visitor
        .ask_in(OFFSETS, request, |it| {
            under(&name, each!(it.topics, name, partitions))
        })
        .await;
}

async fn act_as_broker(visitor: &mut Visitor) {
    let request = AddPartitionsToTxnRequest {
        transactions: vec![AddPartitionsToTxnTransaction {
            transactional_id: Str::from_static("x-none"),
            producer_id: PRODUCER,
            producer_epoch: 0,
            verify_only: true,
            topics: first_partitions(&["t-none"]),
        }],
        ..AddPartitionsToTxnRequest::default()
    };
    visitor
        .ask(request, |response| {
            let mut codes = one(response.error_code);
            let results = response.results_by_transaction.iter();
            codes.extend(results.flat_map(|it| added(&it.topic_results)));
            under("of brokers", codes)
        })
        .await;
    let topic = |name| WritableTxnMarkerTopic {
        name: Str::from_static(name),
        partition_indexes: vec![0],
    };
    let request = WriteTxnMarkersRequest {
        markers: vec![WritableTxnMarker {
            producer_id: PRODUCER + 1,
            topics: ["t-none", "missing"].map(topic).to_vec(),
            ..WritableTxnMarker::default()
        }],
    };
    visitor
        .ask(request, |it| each!(it.markers[0].topics, name, partitions))
        .await;
}

async fn look(visitor: &mut Visitor) {
    let topic = |name| TopicRequest {
        name: Str::from_static(name),
        partition_indexes: vec![0],
    };
    let request = DescribeProducersRequest {
        topics: TOPICS.map(topic).to_vec(),
    };
    visitor
        .ask(request, |it| each!(it.topics, name, partitions))
        .await;
    let ids = IDS.into_iter().chain([OPEN]);
    let request = DescribeTransactionsRequest {
        transactional_ids: ids.map(Str::from_static).collect(),
    };
    visitor
        .ask(request, |response| {
            let states = &response.transaction_states;
            let mut codes: Codes = each!(states, transactional_id);
            let shown = states.iter().flat_map(|it| &it.topics);
            codes.extend(shown.map(|it| (format!("shows {}", it.topic), 1)));
            codes
        })
        .await;
    visitor
        .ask(ListTransactionsRequest::default(), |response| {
            let mut codes = one(response.error_code);
            let shown = response.transaction_states.iter();
            codes.extend(shown.map(|it| (format!("shows {}", it.transactional_id), 1)));
            codes
        })
        .await;
}
