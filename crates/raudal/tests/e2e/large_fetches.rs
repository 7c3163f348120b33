//! Fetches that are large enough to be sent from the page cache.

use std::io::{IoSlice, Write as _};
use std::net::TcpStream;
use std::path::Path;

use bytes::Bytes;
use protocol::frame::{RequestHeader, encode_request};
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::records::{BatchBuilder, Compression, split_batches};
use protocol::{ApiKey, Str};
use storage::disk::{Disk as _, RealDisk, write_all_at};
use testkit::{eventually, ok_if};
use types::{Clock as _, ProducerEpoch, ProducerId, SystemClock};

use crate::http::support::lone;
use crate::support::{Client, TIMEOUT};

const TOPIC: &str = "t";
const TRANSACTIONAL_ID: &str = "x";
const READ_UNCOMMITTED: i8 = 0;
const READ_COMMITTED: i8 = 1;

fn fetch_request(fetch_offset: i64, max_bytes: i32, isolation_level: i8) -> FetchRequest {
    FetchRequest {
        max_bytes,
        isolation_level,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic: Str::from_static(TOPIC),
            partitions: vec![FetchPartition {
                fetch_offset,
                partition_max_bytes: max_bytes,
                ..FetchPartition::default()
            }],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}

fn fetch(client: &Client, offset: i64, isolation_level: i8) -> PartitionData {
    let mut response = client.ask(&fetch_request(offset, 1 << 20, isolation_level), 12);
    let partition = response.responses.remove(0).partitions.remove(0);
    assert_eq!(partition.error_code, 0);
    partition
}

/// Writes one batch for each value in a transaction, aborts it, and waits for the marker.
fn produce_aborted(client: &Client, values: &[String]) {
    let find = FindCoordinatorRequest {
        key_type: 1,
        coordinator_keys: vec![TRANSACTIONAL_ID.into()],
        ..FindCoordinatorRequest::default()
    };
    let init = InitProducerIdRequest {
        transactional_id: Some(TRANSACTIONAL_ID.into()),
        transaction_timeout_ms: 600_000,
        ..InitProducerIdRequest::default()
    };
    let producer = eventually(TIMEOUT, || {
        client.ask(&find, 4);
        let response = client.ask(&init, 4);
        ok_if(response.error_code == 0, response)
    });
    let (producer_id, producer_epoch) = (producer.producer_id, producer.producer_epoch);
    let add = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: TRANSACTIONAL_ID.into(),
        v3_and_below_producer_id: producer_id,
        v3_and_below_producer_epoch: producer_epoch,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic {
            name: Str::from_static(TOPIC),
            partitions: vec![0],
        }],
        ..AddPartitionsToTxnRequest::default()
    };
    let added = client.ask(&add, 3).results_by_topic_v3_and_below;
    assert_eq!(added[0].results_by_partition[0].partition_error_code, 0);
    for (sequence, value) in (0..).zip(values) {
        let mut builder = BatchBuilder::new(Compression::None);
        builder
            .set_producer(
                ProducerId(producer_id),
                ProducerEpoch(producer_epoch),
                sequence,
            )
            .set_transactional(true)
            .append(
                SystemClock::new().wall_ms(),
                None,
                Some(value.as_bytes()),
                &[],
            )
            .expect("appended");
        let request = ProduceRequest {
            transactional_id: Some(TRANSACTIONAL_ID.into()),
            acks: -1,
            timeout_ms: 30_000,
            topic_data: vec![TopicProduceData {
                name: Str::from_static(TOPIC),
                partition_data: vec![PartitionProduceData {
                    index: 0,
                    records: Some(builder.build().expect("built").bytes.into()),
                }],
                ..TopicProduceData::default()
            }],
        };
        let response = client.ask(&request, 9);
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    }
    let abort = EndTxnRequest {
        transactional_id: TRANSACTIONAL_ID.into(),
        producer_id,
        producer_epoch,
        committed: false,
    };
    assert_eq!(client.ask(&abort, 3).error_code, 0);
    eventually(TIMEOUT, || {
        let partition = fetch(client, 0, READ_COMMITTED);
        let (stable, end) = (partition.last_stable_offset, partition.high_watermark);
        ok_if(stable == end, (stable, end))
    });
}

/// The values that a consumer delivers. Like a real one, it relies on each response's aborted transactions.
fn consume(client: &Client, isolation_level: i8) -> Vec<Bytes> {
    let (mut values, mut offset) = (Vec::new(), 0);
    loop {
        let partition = fetch(client, offset, isolation_level);
        if offset == partition.high_watermark {
            return values;
        }
        let aborted = partition.aborted_transactions.unwrap_or_default();
        let records = partition.records.expect("records").to_bytes();
        assert!(!records.is_empty(), "no progress at offset {offset}");
        for batch in split_batches(records) {
            let batch = batch.expect("a whole batch");
            batch.check_crc().expect("an intact batch");
            let header = &batch.header;
            assert_eq!(header.base_offset, offset);
            let is_aborted = aborted.iter().any(|transaction| {
                transaction.producer_id == header.producer_id.0
                    && transaction.first_offset <= offset
            });
            if !is_aborted && !header.is_control() {
                for record in batch.records(1 << 20).expect("records") {
                    values.extend(record.expect("a record").value);
                }
            }
            offset = header.next_offset();
        }
    }
}

/// A client that fetches the whole partition, and reads nothing of the response once it has begun.
fn stalled_reader(port: u16, isolation_level: i8) -> TcpStream {
    let header = RequestHeader {
        api_key: ApiKey::Fetch,
        api_version: 12,
        correlation_id: 1,
        client_id: None,
    };
    let request = encode_request(&header, &fetch_request(0, 50 << 20, isolation_level));
    let mut socket = TcpStream::connect(("localhost", port)).expect("connected");
    socket.set_read_timeout(Some(TIMEOUT)).expect("set");
    socket
        .write_all(&request.expect("encoded").to_bytes())
        .expect("sent");
    assert_eq!(socket.peek(&mut [0]).expect("a response"), 1);
    socket
}

/// Regions need `cachestat` (Linux 6.5), and a file system with reads that never wait.
fn has_regions(dir: &Path) -> bool {
    let probe = RealDisk.create(&dir.join("probe")).expect("created");
    write_all_at(&*probe, &mut [IoSlice::new(b"x")], 0).expect("written");
    probe.is_cached(&(0..1)) && probe.read_cached_at(&mut [0], 0).is_ok()
}

#[test]
fn large_batches_arrive_intact_and_stalled_readers_use_no_response_memory() {
    let (dir, server, http) = lone("transaction.state.log.num.partitions=1");
    let client = Client::connect(server.port());
    assert_eq!(client.create_topic(TOPIC, 1), 0);
    let values: Vec<_> = (0..24)
        .map(|index| format!("value {index:04},").repeat(20_000))
        .collect();
    let produce = |values: &[String]| {
        for value in values {
            client.produce(TOPIC, &[value.as_str()]).expect("appended");
        }
    };
    produce(&values[..7]);
    produce_aborted(&client, &values[7..17]);
    produce(&values[17..]);
    assert!(consume(&client, READ_UNCOMMITTED) == values);
    assert!(consume(&client, READ_COMMITTED) == [&values[..7], &values[17..]].concat());

    let levels = [READ_UNCOMMITTED, READ_COMMITTED].repeat(16);
    let stall = |level| stalled_reader(server.port(), level);
    let _readers: Vec<_> = levels.into_iter().map(stall).collect();
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let page = runtime.block_on(http.get("/metrics")).text();
    let is_sample = |line: &&str| {
        line.starts_with("raudal_memory_budget_used_bytes{") && line.contains("\"responses\"")
    };
    let sample = page.lines().find(is_sample).expect("a sample");
    // Without regions, the records are copied and must count.
    assert_eq!(sample.ends_with(" 0"), has_regions(dir.path()), "{sample}");
}

#[test]
fn a_batch_larger_than_every_memory_budget_is_produced_and_fetched() {
    let (_dir, server, http) = lone("raudal.memory.bytes=268435456\nmessage.max.bytes=30000000");
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let page = runtime.block_on(http.get("/metrics")).text();
    let limits: Vec<usize> = page
        .lines()
        .filter(|line| line.starts_with("raudal_memory_budget_limit_bytes{"))
        .filter_map(|line| line.rsplit(' ').next()?.parse().ok())
        .collect();
    assert!(
        limits.len() >= 3 && limits.iter().all(|bytes| *bytes <= 16 << 20),
        "{limits:?}"
    );

    let client = Client::connect(server.port());
    assert_eq!(client.create_topic(TOPIC, 1), 0);
    let value = "x".repeat(20 << 20);
    for offset in 0..2 {
        client.produce(TOPIC, &[value.as_str()]).expect("appended");
        let records = fetch(&client, offset, READ_UNCOMMITTED).records;
        assert!(records.expect("records").to_bytes().len() > value.len());
    }
}
