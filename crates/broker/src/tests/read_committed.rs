//! Reading with `read_committed`: how far, what is named as aborted, and when a waiting fetch goes on.

use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::records::{EndTxnMarker, Outcome, patched_prefix};
use replication::{LeaderOffsets, SessionId};
use testkit::{eventually_async, ok_if};
use tokio::time::timeout;
use types::{LeaderEpoch, Offset};

use super::*;
use crate::fetch_session::FetchWait;
use crate::partition::{AckRoute, Partition};

/// One record of this producer's transaction.
pub(super) fn record(producer: i64, sequence: i32, timestamp: i64) -> Bytes {
    let mut builder = BatchBuilder::new(Compression::None);
    builder
        .set_producer(ProducerId(producer), ProducerEpoch(0), sequence)
        .set_transactional(true);
    let appended = builder.append(timestamp, None, Some(b"v"), &[]);
    appended.expect("appended");
    builder.build().expect("built").bytes
}

pub(super) fn marker(producer: i64, outcome: Outcome) -> Bytes {
    let marker = EndTxnMarker {
        outcome,
        coordinator_epoch: 4,
    };
    let batch = marker.to_batch(ProducerId(producer), ProducerEpoch(0), START_MS);
    batch.expect("built").bytes
}

fn partition_of(broker: &TestBroker) -> Arc<Partition> {
    broker
        .state
        .core
        .partitions
        .get_by_name("t", 0)
        .expect("there")
}

async fn led_alone() -> (TestBroker, Arc<Partition>, Client) {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    let (partition, client) = (partition_of(&broker), broker.client().await);
    (broker, partition, client)
}

fn committed_request(client: &Client, offset: Offset) -> FetchRequest {
    FetchRequest {
        isolation_level: 1,
        ..client.fetch_request("t", 0, offset)
    }
}

/// The last stable offset, the number of batches, and producer and first offset of each aborted transaction.
type Summary = (Offset, usize, Vec<(i64, Offset)>);

fn summary(answer: &PartitionData) -> Summary {
    assert_code(answer.error_code, ErrorCode::None);
    let records = answer.records.clone().unwrap_or_default().to_bytes();
    let aborted = answer.aborted_transactions.as_ref().expect("a list").iter();
    let aborted = aborted.map(|it| (it.producer_id, it.first_offset));
    let count = split_batches(records).count();
    (answer.last_stable_offset, count, aborted.collect())
}

async fn committed(client: &Client, offset: Offset) -> Summary {
    let response = client.call(&committed_request(client, offset), 17).await;
    summary(&response.responses[0].partitions[0])
}

async fn until_watched(partition: &Partition) {
    eventually_async(testkit::TIMEOUT, async || {
        ok_if(partition.watcher_count() > 0, "no watcher")
    })
    .await;
}

#[tokio::test]
async fn a_fetch_ends_at_the_oldest_open_transaction_and_names_the_aborted_ones() {
    let (_broker, partition, client) = led_alone().await;
    partition.append_unchecked(&record(1, 0, START_MS));
    partition.append_unchecked(&record(1, 1, START_MS));
    partition.append_unchecked(&record(2, 0, START_MS));
    assert_eq!(committed(&client, 0).await, (0, 0, vec![]));
    partition.append_unchecked(&marker(1, Outcome::Abort));
    assert_eq!(committed(&client, 0).await, (2, 2, vec![(1, 0)]));
    assert_eq!(committed(&client, 1).await, (2, 1, vec![(1, 0)]));
    assert_eq!(committed(&client, 3).await, (2, 0, vec![]));
    let figures = partition.log_stats().expect("not locked");
    assert_eq!(figures.last_stable_offset, 2);
    assert_eq!(figures.oldest_transaction_ms, Some(START_MS));

    let uncommitted = client.fetch("t", 0).await;
    assert_eq!(uncommitted.last_stable_offset, 2);
    assert_eq!(uncommitted.aborted_transactions, None);
    assert_eq!(client.read_all("t").await.len(), 4);
    assert_eq!(client.fetch("t", 9).await.aborted_transactions, None);

    partition.append_unchecked(&marker(2, Outcome::Commit));
    assert_eq!(committed(&client, 4).await, (5, 1, vec![]));
}

#[tokio::test]
async fn aborts_that_have_left_the_memory_are_read_from_their_file() {
    let (_broker, partition, client) = led_alone().await;
    for sequence in 0..800 {
        partition.append_unchecked(&record(1, sequence, START_MS));
        partition.append_unchecked(&marker(1, Outcome::Abort));
    }
    let (_, count, aborted) = committed(&client, 0).await;
    assert_eq!((count, aborted.len()), (1600, 800));
}

#[tokio::test]
async fn a_marker_counts_once_it_is_replicated_and_only_then_wakes_a_fetch() {
    let broker = TestBroker::start().await;
    broker.create_replicated("t", &[1, 2]).await;
    let (partition, epoch) = (partition_of(&broker), LeaderEpoch(0));
    let ack = |end| partition.on_follower_ack(NodeId(2), epoch, end);
    // It wants more bytes than there will be: those that a transaction has held back are not counted.
    let (wait, mut woken) = FetchWait::new(1 << 20);
    let (eager, mut eagerly_woken) = FetchWait::new(1);
    assert!(partition.watch_stable(&wait, epoch, 0));
    assert!(partition.watch_stable(&eager, epoch, 0));
    for sequence in 0..3 {
        partition.append_unchecked(&record(1, sequence, START_MS));
        ack(i64::from(sequence) + 1).expect("counts");
    }
    partition.append_unchecked(&marker(1, Outcome::Commit));
    assert_eq!(partition.last_stable_offset(), Some(0));
    assert!(woken.try_recv().is_err() && eagerly_woken.try_recv().is_err());
    ack(4).expect("counts");
    assert_eq!(partition.last_stable_offset(), Some(4));
    assert!(woken.try_recv().is_ok() && eagerly_woken.try_recv().is_ok());
    assert!(!partition.watch_stable(&wait, epoch, 0));
}

#[tokio::test]
async fn a_follower_serves_and_wakes_by_its_own_last_stable_offset() {
    const SESSION: SessionId = SessionId(71);
    let carried = |high_watermark| LeaderOffsets {
        high_watermark,
        log_start_offset: 0,
        producer_expiry_offset: 0,
    };
    let broker = TestBroker::start().await;
    let id = topic_id("t");
    let records = vec![topic("t", id), partition(id, 0, &[2, 1], &[2, 1], 2)];
    broker.apply(records).await;
    let (partition, client) = (partition_of(&broker), broker.client().await);
    let route = AckRoute::new(&Arc::default(), 0);
    let opened = partition.open_as_follower(SESSION, NodeId(2), LeaderEpoch(0), route);
    opened.expect("open");
    partition
        .follow(SESSION, 0, carried(0), None)
        .expect("follows");
    for (offset, bytes) in (0..).zip([record(1, 0, START_MS), marker(1, Outcome::Abort)]) {
        let header = protocol::records::BatchHeader::parse(&bytes).expect("a batch");
        let prefix = patched_prefix(&header, offset, LeaderEpoch(0));
        let pieces = [Bytes::copy_from_slice(&prefix), bytes.slice(prefix.len()..)];
        let appended = partition.append_as_follower(SESSION, offset, &pieces, carried(offset));
        appended.expect("continues");
    }
    assert_eq!(committed(&client, 0).await, (0, 0, vec![]));

    let mut request = committed_request(&client, 0);
    request.max_wait_ms = 3_600_000;
    let sent = client.connection.send(&request, 17).expect("sent");
    until_watched(&partition).await;
    let told = partition.on_leader_offsets(SESSION, carried(2));
    told.expect("open");
    let answer = timeout(testkit::TIMEOUT, sent).await.expect("woken");
    let answer = &answer.expect("answered").responses[0].partitions[0];
    assert_eq!(summary(answer), (2, 2, vec![(1, 0)]));
}

#[tokio::test]
async fn offsets_are_listed_up_to_the_open_transaction_and_its_producer_is_described() {
    let (_broker, partition, client) = led_alone().await;
    client.produce("t", batch(&["a"])).await;
    partition.append_unchecked(&record(1, 0, START_MS + 50));
    let list = async |isolation_level, timestamp| {
        let wanted = ListOffsetsPartition {
            partition_index: 0,
            current_leader_epoch: -1,
            timestamp,
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level,
            topics: vec![ListOffsetsTopic {
                name: "t".into(),
                partitions: vec![wanted],
            }],
            ..ListOffsetsRequest::default()
        };
        client.call(&request, 11).await.topics[0].partitions[0].offset
    };
    let describe = async || {
        let topics = vec![TopicRequest {
            name: "t".into(),
            partition_indexes: vec![0],
        }];
        let response = client.call(&DescribeProducersRequest { topics }, 0).await;
        let producer = &response.topics[0].partitions[0].active_producers[0];
        (
            producer.current_txn_start_offset,
            producer.coordinator_epoch,
        )
    };
    // The latest offset, the largest timestamp, and the first record at a time.
    for (timestamp, uncommitted, committed) in [(-1, 2, 1), (-3, 1, -1), (START_MS + 1, 1, -1)] {
        assert_eq!(list(0, timestamp).await, uncommitted);
        assert_eq!(list(1, timestamp).await, committed);
    }
    assert_eq!(describe().await, (1, -1));
    partition.append_unchecked(&marker(1, Outcome::Commit));
    assert_eq!((list(1, -1).await, list(1, -3).await), (3, 1));
    assert_eq!(describe().await, (-1, 4));
}
