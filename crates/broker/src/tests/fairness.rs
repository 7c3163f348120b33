//! What clients that wait, or do not read, leave to the others.

use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use testkit::eventually_async;

use super::*;
use crate::coordinators::group::OFFSETS_TOPIC;

/// Responses that no client reads, as large as the whole budget.
fn unread(broker: &TestBroker) -> RecordSet {
    let budget = &broker.state.response_budget;
    let (_used, limit) = budget.used_and_limit_bytes();
    budget.charge(Bytes::from(vec![0; limit]))
}

#[tokio::test]
async fn records_that_wait_for_followers_keep_nothing_of_their_request() {
    let broker = TestBroker::start().await;
    broker.create_replicated("t", &[1, 2, 3]).await;
    let records = Some(batch(&[&"x".repeat(100_000)]));
    let request = broker.client().await.produce_request("t", 0, -1, records);
    for version in [9, 13] {
        let frame = frame_of(&request, version);
        let reply = broker.dispatch(frame.clone(), None);
        assert!(matches!(
            reply,
            ServiceReply::Waiting {
                held_bytes: ..1000,
                ..
            }
        ));
        assert!(frame.is_unique(), "version {version}");
    }
}

#[tokio::test]
async fn a_member_that_waits_for_its_group_keeps_nothing_of_its_request() {
    let broker = TestBroker::start().await;
    broker.create_topic(OFFSETS_TOPIC, 1).await;
    let request = JoinGroupRequest {
        group_id: "g".into(),
        session_timeout_ms: 30_000,
        rebalance_timeout_ms: 30_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: "range".into(),
            metadata: vec![0; 100_000].into(),
        }],
        ..JoinGroupRequest::default()
    };
    let frame = frame_of(&request, 3);
    // It is refused at once while the coordinator loads.
    let reply = eventually_async(testkit::TIMEOUT, async || {
        match broker.dispatch(frame.clone(), None) {
            ServiceReply::Now(_) => Err("rejected"),
            reply => Ok(reply),
        }
    })
    .await;
    assert!(matches!(reply, ServiceReply::Waiting { .. }));
    assert!(frame.is_unique());
}

#[tokio::test]
async fn a_fetch_that_has_waited_takes_only_what_is_left_when_it_reads() {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    let client = broker.client().await;
    let request = FetchRequest {
        min_bytes: 500_000,
        max_wait_ms: 600_000,
        ..client.fetch_request("t", 0, 0)
    };
    let ServiceReply::Later(response_frame) = broker.dispatch(frame_of(&request, 17), None) else {
        panic!("there are no records yet");
    };
    let _unread = unread(&broker);
    for _ in 0..2 {
        client.produce("t", batch(&[&"x".repeat(300_000)])).await;
    }
    let size = response_frame.await.expect("answered").frame.len();
    assert!((300_000..600_000).contains(&size), "one batch: {size}");
    assert_eq!(broker.state.response_budget.cut_short_count(), 1);
}

#[tokio::test]
async fn a_consumer_gets_more_than_a_batch_while_others_do_not_read() {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    let client = broker.client().await;
    let one = batch(&["a"]);
    for _ in 0..3 {
        client.produce("t", one.clone()).await;
    }
    let _unread = unread(&broker);
    let records = client.fetch("t", 0).await.records.expect("records");
    assert_eq!(records.len(), 3 * one.len());
    assert_eq!(broker.state.response_budget.cut_short_count(), 0);
}
