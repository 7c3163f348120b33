//! Transactions from the first request to the last marker, on a broker that is their coordinator and their leader.

use std::time::Duration;

use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::list_transactions::ListTransactionsRequest;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use tokio::time::{sleep, timeout};
use types::LeaderEpoch;

use super::replicas::elect;
use super::*;
use crate::coordinators::group::OFFSETS_TOPIC;
use coordinator::transaction::TRANSACTIONS_TOPIC;

const TIMEOUT: Duration = testkit::TIMEOUT;
const ID: &str = "id";
/// Versions of `Produce` and `EndTxn` in the first protocol, and in the second.
const FIRST: (i16, i16) = (11, 4);
const SECOND: (i16, i16) = (13, 5);

async fn until(mut holds: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !holds().await {
            sleep(Duration::from_millis(2)).await;
        }
    };
    timeout(TIMEOUT, waiting).await.expect("in time");
}

/// One record in a transaction of producer 7.
fn record(epoch: i16, sequence: i32) -> Bytes {
    let mut builder = BatchBuilder::new(Compression::None);
    builder
        .set_producer(ProducerId(7), ProducerEpoch(epoch), sequence)
        .set_transactional(true);
    built(builder, &["a"])
}

impl TestBroker {
    /// With a topic "t" of one partition. Broker 2 follows the coordinator's log if `is_followed`.
    async fn with_transactions(is_followed: bool) -> (Self, Client) {
        let broker = Self::start().await;
        broker.is_heard(Duration::from_hours(1));
        broker.state.coordinators.producer_ids.give(7..100);
        let level = |name: &str, level| {
            v1::FeatureLevel {
                name: name.to_owned(),
                level,
            }
            .into()
        };
        broker.apply(vec![level("transaction.version", 2)]).await;
        broker.create_topic("t", 1).await;
        broker.create_topic(OFFSETS_TOPIC, 1).await;
        match is_followed {
            true => broker.create_replicated(TRANSACTIONS_TOPIC, &[1, 2]).await,
            false => broker.create_topic(TRANSACTIONS_TOPIC, 1).await,
        };
        let client = broker.client().await;
        until(async || client.states().await.is_some() && client.offset().await.is_some()).await;
        (broker, client)
    }

    fn end_of(&self, topic: &str) -> i64 {
        let partition = self
            .state
            .core
            .partitions
            .get_by_name(topic, 0)
            .expect("there");
        partition.log().lock().log_end_offset()
    }

    fn stable_end(&self) -> i64 {
        let partition = self
            .state
            .core
            .partitions
            .get_by_name("t", 0)
            .expect("there");
        let high_watermark = partition.high_watermark();
        partition.log().lock().last_stable_offset(high_watermark)
    }

    /// Broker 2 gets the coordinator's log once that ends there.
    async fn follow_to(&self, end: i64) {
        until(async || self.end_of(TRANSACTIONS_TOPIC) >= end).await;
        let partition = self
            .state
            .core
            .partitions
            .get_by_name(TRANSACTIONS_TOPIC, 0)
            .expect("there");
        partition
            .on_follower_ack(NodeId(2), LeaderEpoch(0), end)
            .expect("counts");
    }
}

impl Client {
    async fn states(&self) -> Option<Vec<String>> {
        let listed = self.call(&ListTransactionsRequest::default(), 1).await;
        let states = listed.transaction_states.iter();
        (listed.error_code == 0)
            .then(|| states.map(|it| it.transaction_state.to_string()).collect())
    }

    async fn has_state(&self, state: &str) {
        until(async || self.states().await == Some(vec![state.to_owned()])).await;
    }

    /// The code and the epoch.
    async fn init(&self) -> (i16, i16) {
        let request = InitProducerIdRequest {
            transactional_id: Some(ID.into()),
            transaction_timeout_ms: 60_000,
            ..InitProducerIdRequest::default()
        };
        let response = self.call(&request, 5).await;
        (response.error_code, response.producer_epoch)
    }

    async fn add(&self, topics: &[&str]) -> Vec<i16> {
        let topic = |name: &&str| AddPartitionsToTxnTopic {
            name: (*name).into(),
            partitions: vec![0],
        };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: ID.into(),
            v3_and_below_producer_id: 7,
            v3_and_below_topics: topics.iter().map(topic).collect(),
            ..AddPartitionsToTxnRequest::default()
        };
        let topics = self.call(&request, 3).await.results_by_topic_v3_and_below;
        topics
            .iter()
            .map(|it| it.results_by_partition[0].partition_error_code)
            .collect()
    }

    /// Sends one record at once. The future has the code.
    fn write(
        &self,
        (version, _): (i16, i16),
        epoch: i16,
        sequence: i32,
    ) -> impl Future<Output = i16> + use<> {
        let mut request = self.produce_request("t", 0, -1, Some(record(epoch, sequence)));
        request.transactional_id = Some(ID.into());
        let response = self.connection.send(&request, version).expect("sent");
        async { response.await.expect("answered").responses[0].partition_responses[0].error_code }
    }

    async fn end(&self, (_, version): (i16, i16), epoch: i16, committed: bool) -> i16 {
        let request = EndTxnRequest {
            transactional_id: ID.into(),
            producer_id: 7,
            producer_epoch: epoch,
            committed,
        };
        self.call(&request, version).await.error_code
    }

    async fn stage(&self, version: i16, epoch: i16, committed_offset: i64) -> i16 {
        let partition = TxnOffsetCommitRequestPartition {
            committed_offset,
            ..TxnOffsetCommitRequestPartition::default()
        };
        let request = TxnOffsetCommitRequest {
            transactional_id: ID.into(),
            group_id: "g".into(),
            producer_id: 7,
            producer_epoch: epoch,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: "t".into(),
                topic_id: self.id_of("t"),
                partitions: vec![partition],
            }],
            ..TxnOffsetCommitRequest::default()
        };
        self.call(&request, version).await.topics[0].partitions[0].error_code
    }

    /// The group's stable offset and its code; `None` while groups are loaded.
    async fn offset(&self) -> Option<(i64, i16)> {
        let topic = OffsetFetchRequestTopics {
            name: "t".into(),
            partition_indexes: vec![0],
            ..OffsetFetchRequestTopics::default()
        };
        let group = OffsetFetchRequestGroup {
            group_id: "g".into(),
            topics: Some(vec![topic]),
            ..OffsetFetchRequestGroup::default()
        };
        let request = OffsetFetchRequest {
            groups: vec![group],
            require_stable: true,
            ..OffsetFetchRequest::default()
        };
        let group = self.call(&request, 9).await.groups.remove(0);
        let partition = group
            .topics
            .first()
            .filter(|_| group.error_code == 0)?
            .partitions
            .first()?;
        Some((partition.committed_offset, partition.error_code))
    }
}

#[tokio::test]
async fn records_and_offsets_count_together_once_their_transaction_is_committed() {
    let (broker, client) = TestBroker::with_transactions(false).await;
    assert_eq!(client.init().await, (0, 0));
    for (epoch, commits, offset) in [(0, false, -1), (1, true, 5)] {
        let stable = broker.stable_end();
        assert_eq!(client.write(SECOND, epoch, 0).await, 0);
        assert_eq!(client.stage(6, epoch, 5).await, 0);
        assert_eq!(
            (broker.stable_end(), client.offset().await),
            (stable, Some((-1, 88)))
        );
        assert_eq!(client.end(SECOND, epoch, commits).await, 0);
        client
            .has_state(if commits {
                "CompleteCommit"
            } else {
                "CompleteAbort"
            })
            .await;
        assert_eq!(
            (broker.stable_end(), client.offset().await),
            (stable + 2, Some((offset, 0)))
        );
        assert_code(
            client.write(SECOND, epoch, 1).await,
            ErrorCode::InvalidProducerEpoch,
        );
        assert_code(
            client.stage(6, epoch, 6).await,
            ErrorCode::InvalidProducerEpoch,
        );
    }
}

#[tokio::test]
async fn the_first_protocol_writes_only_where_its_open_transaction_was_announced() {
    let (broker, client) = TestBroker::with_transactions(false).await;
    client.init().await;
    assert_eq!(
        client.add(&["t", "missing", OFFSETS_TOPIC]).await,
        [55, 3, 29]
    );
    assert_code(
        client.write(FIRST, 0, 0).await,
        ErrorCode::TransactionAbortable,
    );
    assert_code(
        client.write((10, 4), 0, 0).await,
        ErrorCode::InvalidTxnState,
    );
    assert_code(client.stage(4, 0, 5).await, ErrorCode::TransactionAbortable);
    assert_eq!(client.add(&["t"]).await, [0]);
    let overtaking = client.write(FIRST, 0, 1).await;
    assert_code(overtaking, ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!(client.write(FIRST, 0, 0).await, 0);
    assert_eq!(client.end(FIRST, 0, false).await, 0);
    client.has_state("CompleteAbort").await;
    assert_code(
        client.write(FIRST, 0, 1).await,
        ErrorCode::TransactionAbortable,
    );
    assert_eq!((broker.stable_end(), broker.end_of("t")), (2, 2));
}

#[tokio::test]
async fn a_verified_batch_that_the_log_refuses_is_not_overtaken() {
    let (broker, client) = TestBroker::with_transactions(false).await;
    client.init().await;
    assert_eq!(client.add(&["t"]).await, [0]);
    broker
        .set_topic_config("t", "max.message.bytes", "20")
        .await;
    assert_code(client.write(FIRST, 0, 0).await, ErrorCode::MessageTooLarge);
    broker
        .set_topic_config("t", "max.message.bytes", "999")
        .await;
    let overtaking = client.write(FIRST, 0, 1).await;
    assert_code(overtaking, ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!(client.write(FIRST, 0, 0).await, 0);
}

#[tokio::test]
async fn a_coordinator_that_may_be_deposed_lists_nothing() {
    let (broker, client) = TestBroker::with_transactions(false).await;
    broker.state.core.lease.end();
    assert_eq!(client.states().await, None);
}

#[tokio::test]
async fn records_wait_in_their_order_until_it_is_committed_that_their_partition_was_added() {
    let (broker, client) = TestBroker::with_transactions(true).await;
    tokio::join!(client.init(), broker.follow_to(1));
    let written = [0, 1, 2].map(|sequence| client.write(SECOND, 0, sequence));
    until(async || broker.end_of(TRANSACTIONS_TOPIC) == 2).await;
    assert_eq!(broker.end_of("t"), 0);
    broker.follow_to(2).await;
    for code in written {
        assert_eq!(code.await, 0);
    }
    assert_eq!(
        (broker.end_of("t"), broker.end_of(TRANSACTIONS_TOPIC)),
        (3, 2)
    );
}

#[tokio::test]
async fn records_whose_transaction_ends_while_they_are_verified_do_not_begin_another() {
    let (broker, client) = TestBroker::with_transactions(true).await;
    tokio::join!(client.init(), broker.follow_to(1));
    tokio::join!(client.add(&["t"]), broker.follow_to(2));
    let partition = broker
        .state
        .core
        .partitions
        .get_by_name("t", 0)
        .expect("there");
    let producer = types::ProducerIdAndEpoch::new(7, 0);
    let unverified = partition.start_verification(producer).expect("not open");
    tokio::join!(client.end(FIRST, 0, false), broker.follow_to(3));
    client.has_state("CompleteAbort").await;
    // Also where the client sends its records in the second protocol, and its `EndTxn` in the first.
    for bumps_epoch in [false, true] {
        let guard = Some(unverified.confirmed(bumps_epoch));
        let appended = partition.append(guard, &record(0, 0), true, true, START_MS);
        assert!(appended.is_err(), "{appended:?}");
    }
    assert_eq!((broker.stable_end(), broker.end_of("t")), (1, 1));
}

#[tokio::test]
async fn a_partition_that_is_taken_over_while_its_request_waits_is_tried_again() {
    let (broker, _) = TestBroker::with_transactions(true).await;
    let other = topic_id("u");
    broker
        .apply(vec![
            topic("u", other),
            partition(other, 0, &[1, 2], &[1, 2], 2),
        ])
        .await;
    let client = broker.client().await;
    tokio::join!(client.init(), broker.follow_to(1));
    let mut request = client.produce_request("t", 0, 1, Some(record(0, 0)));
    request.topic_data.extend(
        client
            .produce_request("u", 0, 1, Some(record(0, 0)))
            .topic_data,
    );
    request.transactional_id = Some(ID.into());
    let response = client.connection.send(&request, SECOND.0).expect("sent");
    until(async || broker.end_of(TRANSACTIONS_TOPIC) == 2).await;
    broker.apply(vec![elect(other, 1, 1)]).await;
    broker.follow_to(2).await;
    let topics = response.await.expect("answered").responses;
    assert_code(topics[0].partition_responses[0].error_code, ErrorCode::None);
    assert_code(
        topics[1].partition_responses[0].error_code,
        ErrorCode::NotLeaderOrFollower,
    );
}

#[tokio::test]
async fn ids_are_listed_by_an_expression_for_their_whole_name() {
    let (_broker, client) = TestBroker::with_transactions(false).await;
    client.init().await;
    for (pattern, expected) in [("i.", (0, 1)), ("i", (0, 0)), ("", (0, 1)), ("(", (128, 0))] {
        let request = ListTransactionsRequest {
            transactional_id_pattern: Some(pattern.into()),
            ..ListTransactionsRequest::default()
        };
        let listed = client.call(&request, 2).await;
        assert_eq!(
            (listed.error_code, listed.transaction_states.len()),
            expected,
            "{pattern}"
        );
    }
}

#[tokio::test]
async fn a_transaction_that_passes_its_timeout_is_aborted_and_its_producer_fenced() {
    let (broker, client) = TestBroker::with_transactions(false).await;
    client.init().await;
    client.add(&["t"]).await;
    assert_eq!(client.write(FIRST, 0, 0).await, 0);
    broker.clock.advance(Duration::from_mins(1));
    broker.state.coordinators.transactions.runtime.wake_timers();
    client.has_state("CompleteAbort").await;
    assert_eq!(broker.stable_end(), 2);
    assert_code(client.end(FIRST, 0, true).await, ErrorCode::ProducerFenced);
    assert_code(
        client.end((0, 1), 0, true).await,
        ErrorCode::InvalidProducerEpoch,
    );
}

#[tokio::test]
async fn a_producer_that_waits_for_a_former_coordinator_is_sent_on() {
    let (broker, client) = TestBroker::with_transactions(true).await;
    let resigning = async {
        until(async || broker.end_of(TRANSACTIONS_TOPIC) == 1).await;
        broker
            .apply(vec![elect(topic_id(TRANSACTIONS_TOPIC), 2, 1)])
            .await;
    };
    let ((code, _), ()) = tokio::join!(client.init(), resigning);
    assert_code(code, ErrorCode::NotCoordinator);
}

#[tokio::test]
async fn an_operator_aborts_a_transaction_unless_a_newer_coordinator_has_spoken() {
    let (broker, client) = TestBroker::with_transactions(false).await;
    client.init().await;
    assert_eq!(client.write(SECOND, 0, 0).await, 0);
    let abort = async |topic: &str, coordinator_epoch| {
        let topics = vec![WritableTxnMarkerTopic {
            name: topic.into(),
            partition_indexes: vec![0],
        }];
        let marker = WritableTxnMarker {
            producer_id: 7,
            topics,
            coordinator_epoch,
            ..WritableTxnMarker::default()
        };
        let response = client
            .call(
                &WriteTxnMarkersRequest {
                    markers: vec![marker],
                },
                1,
            )
            .await;
        response.markers[0].topics[0].partitions[0].error_code
    };
    assert_eq!((abort("t", 3).await, broker.stable_end()), (0, 2));
    assert_code(abort("t", 2).await, ErrorCode::TransactionCoordinatorFenced);
    assert_code(
        abort(TRANSACTIONS_TOPIC, 3).await,
        ErrorCode::InvalidTopicException,
    );
    assert_code(
        abort("missing", 3).await,
        ErrorCode::UnknownTopicOrPartition,
    );
}
