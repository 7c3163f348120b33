//! `MirrorAppend`, and the topics that only it may write.

use std::time::Duration;

use config::MIRROR_SOURCE_CONFIG;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::messages::share_fetch::{self, ShareFetchRequest};
use protocol::mirror_append::MirrorAppendOutcome::{
    Appended, NotMirrored, OpenTransaction, OtherEnd,
};
use protocol::mirror_append::{
    MirrorAppendOutcome, MirrorAppendPartition, MirrorAppendRequest, MirrorAppendResponse,
};
use protocol::records::{
    Batch, BatchHeader, EndTxnMarker, HEADER_LEN, Outcome, TimestampType, TxnMarkerEntry, crc32c,
};
use types::{LeaderEpoch, Offset, ProducerIdAndEpoch};

use super::access::{AUTHORIZER, acl};
use super::pair::{Pair, change};
use super::replicas::elect;
use super::*;
use crate::background::BackgroundDeps;
use crate::background::cleaner::clean_once;
use crate::partition::{Partition, PartitionAppendError, VerificationGuard};

const SOURCE: &str = "cluster/topic";
pub(super) const FAR: Offset = 5_000_000_000;
pub(super) const SOURCE_EPOCH: i32 = 7;

type AppendResult = Result<MirrorAppendOutcome, ErrorCode>;

fn config(key: &str, value: Option<&str>) -> MetadataRecord {
    v1::Config {
        resource_type: v1::ResourceType::Topic.into(),
        resource_name: "t".to_owned(),
        key: key.to_owned(),
        value: value.map(str::to_owned),
    }
    .into()
}

fn source(value: Option<&str>) -> MetadataRecord {
    config(MIRROR_SOURCE_CONFIG, value)
}

/// The batch with a changed header and a valid checksum.
fn edited(batch: &Bytes, edit: impl FnOnce(&mut BatchHeader)) -> Bytes {
    let mut header = BatchHeader::parse(batch).expect("a header");
    edit(&mut header);
    let records = &batch[HEADER_LEN..header.size_in_bytes()];
    header.crc = crc32c(&[&header.encode()[21..], records].concat());
    [&header.encode()[..], records].concat().into()
}

pub(super) fn at(base_offset: Offset, batch: &Bytes) -> Bytes {
    edited(batch, |header| {
        header.base_offset = base_offset;
        header.base_sequence = SOURCE_EPOCH;
    })
}

pub(super) fn gap(base_offset: Offset, last_offset_delta: i32) -> Bytes {
    edited(&at(base_offset, &batch(&["a"])), |header| {
        (header.record_count, header.batch_length) = (0, 49);
        header.last_offset_delta = last_offset_delta;
    })
}

pub(super) fn append(expected_end: Offset, batches: &[Bytes]) -> MirrorAppendPartition {
    MirrorAppendPartition {
        topic_id: topic_id("t").0,
        partition: 0,
        source: SOURCE.into(),
        expected_end,
        log_start_offset: None,
        batches: Bytes::from(batches.concat()).into(),
    }
}

fn trimming(start: Offset, append: MirrorAppendPartition) -> MirrorAppendPartition {
    MirrorAppendPartition {
        log_start_offset: Some(start),
        ..append
    }
}

async fn send_all(
    state: &Arc<BrokerState>,
    timeout_ms: i32,
    partitions: Vec<MirrorAppendPartition>,
) -> Vec<AppendResult> {
    let request = MirrorAppendRequest {
        correlation_id: 1,
        client_id: None,
        timeout_ms,
        partitions,
    };
    let address = SocketAddr::from(([127, 0, 0, 1], 1));
    let connection = ConnectionContext {
        id: 1,
        peer: address,
        local: address,
        listener: "PLAINTEXT".into(),
        opened: None,
        principal: None,
        has_delegation_token: false,
        entry: None,
    };
    let frame = request.encode().expect("encoded").to_bytes().slice(4..);
    let reply = KafkaService::new(Arc::clone(state)).dispatch(&connection, frame);
    let ServiceReply::Waiting { response_frame, .. } = reply else {
        panic!("{reply:?}");
    };
    let frame = response_frame.await.expect("a response").frame.to_bytes();
    let response = MirrorAppendResponse::decode(frame.slice(4..)).expect("decoded");
    let results = response.results.into_iter();
    results
        .map(|result| result.map_err(|e| ErrorCode::from_wire(e.error_code).expect("known")))
        .collect()
}

pub(super) async fn send(state: &Arc<BrokerState>, append: MirrorAppendPartition) -> AppendResult {
    send_all(state, PATIENT_MS, vec![append]).await[0]
}

pub(super) fn replica(broker: &TestBroker) -> Arc<Partition> {
    broker
        .state
        .core
        .partitions
        .get_by_name("t", 0)
        .expect("there")
}

fn end_of(broker: &TestBroker) -> Offset {
    replica(broker).log().lock().log_end_offset()
}

/// The client gets the stored batches, as a mirror does.
pub(super) async fn mirror_topic(configs: &[(&str, &str)]) -> (TestBroker, Client) {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    broker.apply(vec![source(Some(SOURCE))]).await;
    for (key, value) in configs {
        broker.set_topic_config("t", key, value).await;
    }
    let client = broker.client().await;
    let handshake = ApiVersionsRequest {
        client_software_name: "raudal-client".into(),
        client_software_version: "0.5.0".into(),
        ..ApiVersionsRequest::default()
    };
    client.call(&handshake, 3).await;
    (broker, client)
}

async fn batch_at(client: &Client, offset: Offset) -> Batch {
    let records = client.fetch("t", offset).await.records.expect("records");
    Batch::parse(&records.to_bytes()).expect("a batch")
}

async fn offsets(client: &Client) -> Vec<Offset> {
    let records = client.read_all("t").await;
    records.into_iter().map(|(offset, _)| offset).collect()
}

#[tokio::test]
async fn batches_keep_their_offsets_and_bytes_whatever_the_topic_allows_producers() {
    let (broker, client) = mirror_topic(&[
        ("cleanup.policy", "compact"),
        ("compression.type", "gzip"),
        ("max.message.bytes", "1"),
        ("message.timestamp.type", "LogAppendTime"),
    ])
    .await;
    broker.apply(vec![elect(topic_id("t"), 1, 1)]).await;
    // The second record's offset delta, a zigzag varint, becomes 4.
    let mut sparse = batch(&["a", "b"]).to_vec();
    sparse[HEADER_LEN + 11] = 8;
    let compacted = edited(&at(FAR, &sparse.into()), |header| {
        header.last_offset_delta = 9;
        header.set_timestamp_type(TimestampType::LogAppendTime);
        header.set_delete_horizon(START_MS);
    });
    let zstd = at(FAR + 20, &compressed(Compression::Zstd, &["c"]));
    let sent = [compacted, zstd, gap(FAR + 30, i32::MAX - 1)];
    assert_eq!(send(&broker.state, append(0, &sent)).await, Ok(Appended));
    assert_eq!(offsets(&client).await, [FAR, FAR + 4, FAR + 20]);
    let end = FAR + 30 + Offset::from(i32::MAX);
    for (offset, sent) in [FAR - 9, FAR + 20, end - 1].into_iter().zip(sent) {
        let stored = batch_at(&client, offset).await;
        assert_eq!(stored.bytes[16..], sent[16..]);
        assert_eq!(stored.header.partition_leader_epoch, LeaderEpoch(1));
    }
    broker.apply(vec![source(None)]).await;
    assert_eq!(end_of(&broker), end);
}

#[tokio::test]
async fn nothing_is_appended_unless_the_conditions_hold() {
    let (broker, client) = mirror_topic(&[]).await;
    let first = || append(0, &[at(5, &batch(&["a"]))]);
    let other_source = MirrorAppendPartition {
        source: "other".into(),
        ..first()
    };
    let other_topic = MirrorAppendPartition {
        topic_id: topic_id("u").0,
        ..first()
    };
    let all = vec![other_source, other_topic, first(), first(), append(6, &[])];
    let expected = [
        Ok(NotMirrored),
        Err(ErrorCode::UnknownTopicId),
        Ok(Appended),
        Ok(OtherEnd(6)),
        Ok(Appended),
    ];
    assert_eq!(send_all(&broker.state, PATIENT_MS, all).await, expected);
    assert_eq!(send_all(&broker.state, PATIENT_MS, Vec::new()).await, []);
    broker.apply(vec![source(None)]).await;
    assert_eq!(send(&broker.state, append(6, &[])).await, Ok(NotMirrored));
    assert_eq!(client.produce("t", batch(&["b"])).await.base_offset, 6);
}

#[tokio::test]
async fn an_invalid_batch_fails_the_whole_append() {
    let (broker, _client) = mirror_topic(&[]).await;
    let good = at(10, &batch(&["a", "b"]));
    let changed = |index: usize, byte| {
        let mut bytes = good.to_vec();
        bytes[index] = byte;
        Bytes::from(bytes)
    };
    let corrupt = [changed(good.len() - 2, 0), changed(16, 1), good.slice(..70)];
    let invalid = [
        edited(&good, |header| header.set_control(true)),
        edited(&good, |header| header.set_transactional(true)),
        edited(&good, |header| header.producer_id = ProducerId(0)),
        edited(&good, |header| header.record_count = 1),
        edited(&good, |header| header.last_offset_delta = 0),
        edited(&good, |header| header.set_compression(Compression::Gzip)),
        edited(&good, |header| header.attributes = 7),
        // The second record's offset delta repeats the first, or exceeds the batch.
        at(10, &changed(HEADER_LEN + 11, 0)),
        at(10, &changed(HEADER_LEN + 11, 4)),
        at(0, &good),
        at(Offset::MAX - 1, &good),
        gap(10, -1),
        gap(10, i32::MAX),
    ];
    let corrupt = corrupt.map(|bad| (bad, ErrorCode::CorruptMessage));
    let invalid = invalid.map(|bad| (bad, ErrorCode::InvalidRecord));
    for (index, (bad, code)) in corrupt.into_iter().chain(invalid).enumerate() {
        let result = send(&broker.state, append(0, &[gap(0, 0), bad])).await;
        assert_eq!((result, end_of(&broker)), (Err(code), 0), "{index}");
    }
    let scattered = Vec::from_iter((0..300).map(|index| gap(index << 31, 0)));
    let result = send(&broker.state, append(0, &scattered)).await;
    assert_eq!(result, Err(ErrorCode::InvalidRecord));
    let below_the_end = send(&broker.state, append(11, &[good])).await;
    assert_eq!(below_the_end, Err(ErrorCode::InvalidRecord));
}

#[tokio::test]
async fn write_and_alter_are_checked_before_the_batches() {
    const WRITE: i32 = 4;
    const ALTER: i32 = 7;
    for (granted, missing) in [(WRITE, ALTER), (ALTER, WRITE)] {
        let broker = TestBroker::start_with(&[AUTHORIZER]).await;
        broker.create_topic("t", 1).await;
        let records = vec![source(Some(SOURCE)), acl("ANONYMOUS", "t", granted)];
        broker.apply(records).await;
        let garbage = || append(0, &[Bytes::from_static(&[1; 80])]);
        let denied = send(&broker.state, garbage()).await;
        assert_eq!(denied, Err(ErrorCode::TopicAuthorizationFailed));
        broker.apply(vec![acl("ANONYMOUS", "t", missing)]).await;
        let allowed = send(&broker.state, garbage()).await;
        assert_eq!(allowed, Err(ErrorCode::CorruptMessage));
    }
}

#[tokio::test]
async fn appends_and_probes_wait_for_the_high_watermark_and_trim_only_then() {
    let broker = TestBroker::start().await;
    broker.create_replicated("t", &[1, 2]).await;
    broker.apply(vec![source(Some(SOURCE))]).await;
    let appends = vec![trimming(5, append(0, &[gap(0, 9)])), append(10, &[])];
    let results = send_all(&broker.state, 10, appends).await;
    assert_eq!(results, [Err(ErrorCode::RequestTimedOut); 2]);
    let partition = replica(&broker);
    assert_eq!((partition.log_start_offset(), end_of(&broker)), (0, 10));
    let acked = partition.on_follower_ack(NodeId(2), LeaderEpoch(0), 10);
    acked.expect("counts");
    assert_eq!(send(&broker.state, append(10, &[])).await, Ok(Appended));
    for (record, code) in [
        (
            change(1, &[1, 2, 3], &[1], None),
            ErrorCode::NotEnoughReplicas,
        ),
        (
            change(2, &[1, 2, 3], &[1, 2], Some(2)),
            ErrorCode::NotLeaderOrFollower,
        ),
    ] {
        broker.apply(vec![record]).await;
        let result = send(&broker.state, append(10, &[gap(10, 0)])).await;
        assert_eq!((result, end_of(&broker)), (Err(code), 10));
    }
}

#[tokio::test]
async fn a_leader_without_a_lease_confirms_no_probe() {
    let (broker, _client) = mirror_topic(&[]).await;
    broker.is_heard(Duration::from_secs(10));
    assert_eq!(send(&broker.state, append(0, &[])).await, Ok(Appended));
    broker.clock.advance(Duration::from_secs(11));
    let result = send(&broker.state, append(0, &[])).await;
    assert_eq!(result, Err(ErrorCode::NotLeaderOrFollower));
}

#[tokio::test]
async fn a_follower_copies_gaps_and_trims_with_its_leader() {
    let mut pair = Pair::new().await;
    pair.apply(&[source(Some(SOURCE))]).await;
    pair.follower.receive();
    let mut end = 0;
    for base in [0, FAR, FAR + 100, 3 * FAR] {
        let batches = [at(base, &batch(&["a", "b"])), gap(base + 5, 4)];
        let result = send(&pair.leader.state, append(end, &batches)).await;
        end = base + 10;
        assert_eq!((result, pair.follower.position().0), (Ok(Appended), end));
        pair.agrees_at(end).await;
    }
    let trim = trimming(2 * FAR, append(end, &[]));
    assert_eq!(send(&pair.leader.state, trim).await, Ok(Appended));
    assert_eq!(pair.follower.partition().log_start_offset(), 2 * FAR);
    pair.agrees_at(end).await;
}

#[tokio::test]
async fn only_the_mirror_trims_also_a_compacted_topic() {
    let (broker, client) = mirror_topic(&[]).await;
    let request = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: "t".into(),
            partitions: vec![DeleteRecordsPartition::default()],
        }],
        timeout_ms: PATIENT_MS,
    };
    let code = client.call(&request, 2).await.topics[0].partitions[0].error_code;
    assert_code(code, ErrorCode::InvalidTopicException);
    broker
        .set_topic_config("t", "cleanup.policy", "compact")
        .await;
    let records = || append(0, &[at(10, &batch(&["a", "b"]))]);
    for (append, result, start) in [
        (trimming(13, records()), Err(ErrorCode::OffsetOutOfRange), 0),
        (trimming(11, records()), Ok(Appended), 11),
        (trimming(12, records()), Ok(OtherEnd(12)), 11),
        (trimming(12, append(12, &[])), Ok(Appended), 12),
    ] {
        assert_eq!(send(&broker.state, append).await, result);
        assert_eq!(replica(&broker).log_start_offset(), start);
    }
}

#[tokio::test]
async fn producers_and_share_consumers_are_rejected() {
    let (broker, client) = mirror_topic(&[]).await;
    let response = client.produce("t", batch(&["a"])).await;
    assert_code(response.error_code, ErrorCode::InvalidTopicException);
    let message = response.error_message.expect("a message");
    assert!(message.contains(MIRROR_SOURCE_CONFIG) && message.contains("kcli mirror promote"));
    let own = Batch::parse(&batch(&["a"])).expect("a batch");
    let appended = replica(&broker).append_own(own, LeaderEpoch::NONE);
    assert!(matches!(appended, Err(PartitionAppendError::Mirrored)));

    let level = |name: &str, level| {
        let name = name.to_owned();
        v1::FeatureLevel { name, level }.into()
    };
    let levels = vec![level("raudal.version", 14), level("share.version", 1)];
    broker.apply(levels).await;
    let request = ShareFetchRequest {
        group_id: Some("g".into()),
        member_id: Some("m".into()),
        max_bytes: 1000,
        max_records: 10,
        topics: vec![share_fetch::FetchTopic {
            topic_id: topic_id("t").0,
            partitions: vec![share_fetch::FetchPartition::default()],
        }],
        ..ShareFetchRequest::default()
    };
    let response = client.call(&request, 1).await;
    assert_code(response.error_code, ErrorCode::None);
    let code = response.responses[0].partitions[0].error_code;
    assert_code(code, ErrorCode::InvalidTopicException);
}

#[tokio::test]
async fn a_new_leader_knows_the_key_before_the_other_configs_are_applied() {
    let broker = TestBroker::start().await;
    let id = topic_id("t");
    let created = vec![topic("t", id), partition(id, 0, &[1, 2], &[1, 2], 2)];
    broker.apply(created).await;
    let image = broker.image.lock().clone();
    let records = [source(Some(SOURCE)), elect(id, 1, 1)];
    let (image, mut delta) = replay(&image, image.offset() + 1, &records).expect("replays");
    delta.configs.clear();
    broker.apply_image(image, delta).await;
    let appended = replica(&broker).append(None, &batch(&["a"]), false, true, START_MS);
    assert!(matches!(appended, Err(PartitionAppendError::Mirrored)));
}

#[tokio::test]
async fn only_the_marker_of_an_open_transaction_moves_the_end() {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    let partition = replica(&broker);
    let open = edited(&sequenced(7, 0, 0, &["a"]), |header| {
        header.set_transactional(true);
    });
    let guard = Some(VerificationGuard::UNCHECKED);
    let appended = partition.append(guard, &open, true, true, START_MS);
    appended.expect("appended");
    broker.apply(vec![source(Some(SOURCE))]).await;
    let result = send(&broker.state, append(1, &[gap(1, 0)])).await;
    assert_eq!(result, Ok(OpenTransaction));
    // A timeout aborts with a higher epoch.
    for (producer, end) in [(8, 1), (7, 2), (7, 2)] {
        let marker = TxnMarkerEntry {
            producer: ProducerIdAndEpoch::new(producer, 1),
            end: EndTxnMarker {
                outcome: Outcome::Abort,
                coordinator_epoch: 0,
            },
            bumps_epoch: true,
        };
        let appended = partition.append_marker(marker, LeaderEpoch::NONE, START_MS);
        assert_eq!(appended.expect("acknowledged").end_offset, end);
        assert_eq!(end_of(&broker), end);
    }
    assert_eq!(send(&broker.state, append(2, &[])).await, Ok(Appended));
    let unverified = partition.start_verification(ProducerIdAndEpoch::new(8, 1));
    assert_eq!(unverified, Err(VerificationGuard::NOT_LED));
}

#[tokio::test]
async fn retention_waits_for_the_promotion() {
    for limit in [("retention.ms", "1"), ("retention.bytes", "1")] {
        let (broker, _client) = mirror_topic(&[limit, ("internal.segment.bytes", "100")]).await;
        let batches = [0, 1, 2].map(|offset| at(offset, &batch(&["a"])));
        assert_eq!(send(&broker.state, append(0, &batches)).await, Ok(Appended));
        let deleted_count = || {
            let partition = replica(&broker);
            let retired = partition
                .log()
                .lock()
                .delete_old_segments(3, START_MS + 1000);
            retired.expect("online").len()
        };
        assert_eq!(deleted_count(), 0);
        broker.apply(vec![source(None)]).await;
        assert!(deleted_count() > 0);
    }
}

#[tokio::test]
async fn compaction_keeps_the_source_epoch_and_the_last_batch() {
    let (broker, client) = mirror_topic(&[("cleanup.policy", "compact")]).await;
    let mut builder = BatchBuilder::new(Compression::None);
    for key in [b"a", b"a"] {
        let appended = builder.append(START_MS, Some(key), Some(b"value"), &[]);
        appended.expect("appended");
    }
    let keyed = builder.build().expect("built").bytes;
    let batches = [at(10, &keyed), at(FAR, &keyed), gap(FAR + 9, 0)];
    assert_eq!(send(&broker.state, append(0, &batches)).await, Ok(Appended));
    replica(&broker).log().lock().roll_active().expect("rolled");
    replica(&broker).log().lock().flush().expect("flushed");
    let state = Arc::clone(&broker.state);
    let compacted = tokio::task::spawn_blocking(move || {
        state.core.log_dirs.housekeep(START_MS, &|_| None);
        clean_once(&BackgroundDeps::new(&state))
    });
    assert!(compacted.await.expect("no panic"));
    assert_eq!(offsets(&client).await, [FAR + 1]);
    for offset in [FAR + 1, FAR + 9] {
        let header = batch_at(&client, offset).await.header;
        assert_eq!(
            (header.last_offset(), header.base_sequence),
            (offset, SOURCE_EPOCH)
        );
    }
}
