//! What clients see while the pointer and the local log disagree. These brokers have no bucket.

use metadata::{TieredState, TieringMode};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use types::Offset;

use super::pair::{Node, Pair};
use super::*;
use crate::remote::read::estimate_timestamp;

fn pointer(mode: TieringMode, start_offset: Offset, end_offset: Offset) -> MetadataRecord {
    let state = TieredState {
        end_offset,
        ..TieredState::empty_after(None, topic_id("t"), mode, start_offset)
    };
    v1::TieredPartition::new(topic_id("t"), 0, &state).into()
}

async fn fetch_from(node: &Node, offset: Offset) -> i16 {
    let client = Client {
        connection: connect(node.address).await,
        names: BTreeMap::from([("t".to_owned(), topic_id("t"))]),
    };
    client.fetch("t", offset).await.error_code
}

#[tokio::test]
async fn records_below_a_tiered_start_offset_are_deleted_while_still_on_the_disk() {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    let client = broker.client().await;
    client.produce("t", batch(&["a", "b", "c"])).await;
    for (mode, start, code) in [
        (TieringMode::Copied, 0, ErrorCode::None),
        (TieringMode::Tiered, 2, ErrorCode::OffsetOutOfRange),
    ] {
        broker.apply(vec![pointer(mode, 2, 3)]).await;
        assert_code(client.fetch("t", 1).await.error_code, code);
        assert_eq!(client.fetch("t", 2).await.log_start_offset, start);
        assert_eq!(
            client.produce("t", batch(&["d"])).await.log_start_offset,
            start
        );
        for timestamp in [0, -2, -4] {
            let request = ListOffsetsRequest {
                topics: vec![ListOffsetsTopic {
                    name: "t".into(),
                    partitions: vec![ListOffsetsPartition {
                        timestamp,
                        ..ListOffsetsPartition::default()
                    }],
                }],
                ..ListOffsetsRequest::default()
            };
            assert_eq!(
                client.call(&request, 9).await.topics[0].partitions[0].offset,
                start
            );
        }
    }
}

#[tokio::test]
async fn fetch_never_reports_a_high_watermark_below_the_tiered_start_offset() {
    let broker = TestBroker::start().await;
    broker.create_replicated("t", &[1, 2]).await;
    let client = broker.client().await;
    client.produce_at(13, "t", 1, batch(&["a", "b", "c"])).await;
    broker.apply(vec![pointer(TieringMode::Tiered, 2, 2)]).await;
    let fetched = client.fetch("t", 2).await;
    assert_eq!(
        (
            fetched.error_code,
            fetched.high_watermark,
            fetched.last_stable_offset
        ),
        (0, 2, 2)
    );
}

#[tokio::test]
async fn a_follower_whose_pointer_is_behind_sends_consumers_to_the_leader() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["a", "b", "c"]));
    pair.agrees_at(3).await;
    let follower = &pair.follower;
    let trimmed = follower.partition().log().lock().increment_log_start(3);
    assert!(trimmed.expect("trimmed"));
    assert_code(fetch_from(follower, 2).await, ErrorCode::OffsetOutOfRange);
    let enable = v1::Config {
        resource_type: v1::ResourceType::Topic.into(),
        resource_name: "t".to_owned(),
        key: "remote.storage.enable".to_owned(),
        value: Some("true".to_owned()),
    };
    follower.apply(&[enable.into()]).await;
    assert_code(
        fetch_from(follower, 2).await,
        ErrorCode::NotLeaderOrFollower,
    );
    follower.apply(&[pointer(TieringMode::Tiered, 1, 2)]).await;
    let codes = [
        ErrorCode::OffsetOutOfRange,
        ErrorCode::KafkaStorageError,
        ErrorCode::NotLeaderOrFollower,
        ErrorCode::None,
    ];
    for (offset, code) in (0..).zip(codes) {
        assert_code(fetch_from(follower, offset).await, code);
    }
}

#[tokio::test]
async fn lag_by_time_is_estimated_from_the_pointer() {
    let broker = TestBroker::start().await;
    let pointer = TieredState {
        start_offset: 100,
        end_offset: 200,
        oldest_ms: 1000,
        newest_ms: 5000,
        ..TieredState::default()
    };
    let estimates =
        [0, 125, 200].map(|offset| estimate_timestamp(&broker.state.remote, &pointer, 0, offset));
    assert_eq!(estimates, [Some(1000), Some(2000), None]);
}
