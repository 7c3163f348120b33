//! The share coordinator through the persister, on this broker and on another one, and through its APIs.

use futures_util::FutureExt as _;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::read_share_group_state_summary as summary;
use protocol::messages::write_share_group_state::{self as write, StateBatch};
use types::{SHARE_STATE_TOPIC, SharePartitionKey};

use super::pair::Pair;
use super::replicas::elect;
use super::*;
use crate::coordinators::share_state::{KEY_TYPE, persister};

fn key() -> SharePartitionKey {
    SharePartitionKey {
        group: "a:b".into(),
        topic_id: topic_id("t"),
        partition: 0,
    }
}

/// Sets the start offset, and acknowledges the offset after it.
fn progress(leader_epoch: i32, start_offset: i64) -> write::PartitionData {
    write::PartitionData {
        state_epoch: 1,
        leader_epoch,
        start_offset,
        state_batches: vec![StateBatch {
            first_offset: start_offset + 1,
            last_offset: start_offset + 1,
            delivery_state: 2,
            delivery_count: 1,
        }],
        ..write::PartitionData::default()
    }
}

#[tokio::test]
async fn find_coordinator_creates_the_topic_for_a_valid_key() {
    let broker = TestBroker::start().await;
    let client = broker.client().await;
    let request = FindCoordinatorRequest {
        key_type: KEY_TYPE,
        coordinator_keys: vec![key().to_string().into(), "g:0".into()],
        ..FindCoordinatorRequest::default()
    };
    let codes = async |version| {
        let found = client.call(&request, version).await.coordinators;
        [found[0].error_code, found[1].error_code]
    };
    assert!(!broker.state.auto_create.is_under_way(SHARE_STATE_TOPIC));
    assert_eq!(codes(6).await, [15, 42]);
    assert!(broker.state.auto_create.is_under_way(SHARE_STATE_TOPIC));
    broker.create_topic(SHARE_STATE_TOPIC, 3).await;
    assert_eq!((codes(6).await, codes(5).await), ([0, 42], [42, 42]));
}

#[tokio::test]
async fn a_local_write_completes_at_its_first_poll_and_the_api_reports_it() {
    let broker = TestBroker::start().await;
    broker.create_topic(SHARE_STATE_TOPIC, 3).await;
    broker.create_topic("t", 1).await;
    let (state, key) = (&broker.state, &key());
    assert_eq!(
        persister::initialize(&state.coordinators, key, 1, -1).await,
        Ok(())
    );
    persister::read(&state.coordinators, key, 0)
        .await
        .expect("initialized");
    let written = persister::write(&state.coordinators, key, progress(0, 4)).now_or_never();
    assert_eq!(written, Some(Ok(())));

    let data = summary::PartitionData {
        partition: 0,
        leader_epoch: -1,
    };
    let request = summary::ReadShareGroupStateSummaryRequest {
        group_id: (*key.group).into(),
        topics: vec![summary::ReadStateSummaryData {
            topic_id: key.topic_id.0,
            partitions: vec![data],
        }],
    };
    let response = broker.client().await.call(&request, 1).await;
    let found = &response.results[0].partitions[0];
    assert_eq!(
        (
            found.error_code,
            found.start_offset,
            found.delivery_complete_count
        ),
        (0, 4, 1)
    );
}

#[tokio::test]
async fn a_new_leader_discards_remote_state_beyond_the_end_of_the_previous_epoch() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    let id = topic_id(SHARE_STATE_TOPIC);
    let coordinated_by_2 = partition(id, 0, &[2], &[2], 2);
    pair.apply(&[topic(SHARE_STATE_TOPIC, id), coordinated_by_2])
        .await;
    let (state, key) = (&pair.leader.state, &key());
    assert_eq!(
        persister::initialize(&state.coordinators, key, 1, -1).await,
        Ok(())
    );
    persister::read(&state.coordinators, key, 0)
        .await
        .expect("initialized");
    pair.leader.produce(&batch(&["a", "b", "c"]));
    assert_eq!(
        persister::write(&state.coordinators, key, progress(0, 4)).await,
        Ok(())
    );
    let before = persister::read(&state.coordinators, key, 0)
        .await
        .expect("initialized");
    assert_eq!((before.start_offset, before.state_batches.len()), (4, 1));

    // The log of epoch 2 has other records at the offsets that the state refers to.
    pair.leader.apply(&[elect(key.topic_id, 2, 1)]).await;
    pair.leader.apply(&[elect(key.topic_id, 1, 2)]).await;
    pair.leader.produce(&batch(&["d", "e", "f", "g"]));
    let after = persister::read(&state.coordinators, key, 2)
        .await
        .expect("initialized");
    assert_eq!((after.start_offset, after.state_batches.len()), (3, 0));
    let late = persister::write(&state.coordinators, key, progress(0, 4)).await;
    assert_eq!(late, Err(ErrorCode::FencedLeaderEpoch));

    assert_eq!(persister::delete(&state.coordinators, key).await, Ok(()));
    let summary = persister::read_summary(&state.coordinators, key)
        .await
        .expect("served");
    assert_eq!(summary.start_offset, -1);
}
