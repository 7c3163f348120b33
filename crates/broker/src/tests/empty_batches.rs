//! What consumers get where a log has batches without records.

use protocol::mirror_batch::{self, NO_EPOCH};
use protocol::records::{ControlRecord, Outcome};
use testkit::{eventually_async, ok_if};
use types::Offset;

use super::mirror_append::{FAR, SOURCE_EPOCH, append, at, gap, mirror_topic, replica, send};
use super::*;

const CURRENT: i16 = 17;
const KAFKA_GO: i16 = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Served {
    Records(Offset),
    Marker(Offset),
}
use Served::{Marker, Records};

/// A consumer of a log with these batches, and the leader's fillers between them.
async fn log_of(batches: &[Bytes]) -> (TestBroker, Client) {
    let (broker, _mirror) = mirror_topic(&[]).await;
    let appended = send(&broker.state, append(0, batches)).await;
    appended.expect("appended");
    let client = broker.client().await;
    (broker, client)
}

fn record(offset: Offset) -> Bytes {
    at(offset, &batch(&["a"]))
}

/// The batches and the high watermark of the response.
async fn call(client: &Client, request: &FetchRequest, version: i16) -> (Vec<Served>, Offset) {
    let mut request = request.clone();
    if version == KAFKA_GO {
        request.topics[0].topic_id = Uuid::ZERO;
    }
    let mut response = client.call(&request, version).await;
    let data = response.responses.remove(0).partitions.remove(0);
    assert_code(data.error_code, ErrorCode::None);
    assert_eq!(data.last_stable_offset, data.high_watermark);
    let served = split_batches(data.records.expect("records").to_bytes()).map(|batch| {
        let batch = batch.expect("a batch");
        batch.check_crc().expect("intact");
        let base_offset = batch.header.base_offset;
        assert_eq!(batch.header.record_count, 1);
        match batch.control_record().expect("valid") {
            Some(ControlRecord::EndTxn(end)) if end.outcome == Outcome::Commit => {
                Marker(base_offset)
            }
            control => {
                assert_eq!(control, None);
                Records(base_offset)
            }
        }
    });
    (served.collect(), data.high_watermark)
}

async fn fetch(client: &Client, version: i16, offset: Offset) -> (Vec<Served>, Offset) {
    call(client, &client.fetch_request("t", 0, offset), version).await
}

#[tokio::test]
async fn empty_batches_before_records_are_left_out() {
    let (_broker, client) = log_of(&[record(3), gap(5, 1), record(9), record(FAR)]).await;
    for version in [CURRENT, KAFKA_GO] {
        let first = vec![Records(3), Records(9)];
        assert_eq!(fetch(&client, version, 0).await, (first, FAR + 1));
        assert_eq!(fetch(&client, version, 4).await.0, [Records(9)]);
        assert_eq!(fetch(&client, version, 10).await.0, [Records(FAR)]);
    }
}

#[tokio::test]
async fn a_small_fetch_passes_any_number_of_empty_batches() {
    let gaps = (0..100).map(|offset| gap(offset, 0));
    let (_broker, client) = log_of(&Vec::from_iter(gaps.chain([record(100)]))).await;
    let mut request = client.fetch_request("t", 0, 0);
    request.topics[0].partitions[0].partition_max_bytes = 1;
    assert_eq!(call(&client, &request, CURRENT).await.0, [Records(100)]);
}

#[tokio::test]
async fn every_consumer_gets_the_marker_with_which_the_source_of_a_mirror_ends() {
    let (_broker, client) = log_of(&[record(0), mirror_batch::gap(9, SOURCE_EPOCH)]).await;
    for version in [CURRENT, KAFKA_GO] {
        let all = vec![Records(0), Marker(8)];
        assert_eq!(fetch(&client, version, 0).await, (all, 9));
        for offset in [1, 5, 8] {
            assert_eq!(fetch(&client, version, offset).await.0, [Marker(8)]);
        }
        assert_eq!(fetch(&client, version, 9).await.0, []);
    }
}

#[tokio::test]
async fn any_other_gap_ends_in_a_marker_except_for_kafka_go() {
    for last in [mirror_batch::gap(9, NO_EPOCH), gap(6, 2)] {
        let (broker, client) = log_of(&[record(0), last]).await;
        let all = (vec![Records(0), Marker(8)], 9);
        assert_eq!(fetch(&client, CURRENT, 0).await, all);
        let with_session = FetchRequest {
            session_epoch: 0,
            ..client.fetch_request("t", 0, 0)
        };
        assert_eq!(call(&client, &with_session, KAFKA_GO).await, all);
        assert_eq!(fetch(&client, KAFKA_GO, 0).await, (vec![Records(0)], 1));
        assert_eq!(fetch(&client, KAFKA_GO, 1).await, (vec![], 1));

        let waiting = FetchRequest {
            max_wait_ms: PATIENT_MS,
            ..client.fetch_request("t", 0, 1)
        };
        let appending = async {
            eventually_async(testkit::TIMEOUT, async || {
                ok_if(replica(&broker).watcher_count() > 0, "no watcher")
            })
            .await;
            send(&broker.state, append(9, &[record(9)])).await
        };
        let (woken, appended) = tokio::join!(call(&client, &waiting, KAFKA_GO), appending);
        appended.expect("appended");
        assert_eq!(woken, (vec![Records(9)], 10));
    }
}
