//! The offsets of groups that have paused for longer than Kafka's retention time.

use super::*;
use crate::tests::offsets::delete_records;

/// Lets "g0", "g1" and "g2" commit the offset in their name, in a log that starts at 1. After eight days, runs checks for
/// expired offsets until exactly the `expected` groups remain.
async fn assert_remaining(properties: &[(&str, &str)], expected: &[&str]) {
    let broker = TestBroker::start_with(properties).await;
    broker.create_topic(OFFSETS_TOPIC, 1).await;
    broker.create_topic("t", 1).await;
    broker.set_topic_config("t", "retention.ms", "-1").await;
    broker.are_served().await;
    let client = broker.client().await;
    client.produce("t", sequenced(7, 0, 0, &["a", "b"])).await;
    assert_eq!(delete_records(&client, "t", 1).await, (0, 1));
    for offset in 0..3 {
        let mut request = commit_request(offset);
        request.group_id = format!("g{offset}").as_str().into();
        assert_code(code_of(&client.call(&request, 9).await), ErrorCode::None);
    }
    broker.pass(8 * 24 * 3600);
    let remaining = || {
        let mut ids = Vec::new();
        let groups = &broker.state.coordinators.groups;
        groups.for_each(|group| ids.push(group.id.to_string()));
        ids
    };
    let checks = async {
        while remaining().len() > expected.len() {
            broker.pass(600);
            sleep(Duration::from_millis(2)).await;
        }
    };
    timeout(TIMEOUT, checks).await.expect("offsets expire");
    assert_eq!(remaining(), expected);
}

#[tokio::test]
async fn by_default_only_offsets_below_the_log_start_offset_expire() {
    assert_remaining(&[], &["g1", "g2"]).await;
}

#[tokio::test]
async fn an_explicit_retention_time_expires_offsets_within_the_log() {
    assert_remaining(&[("offsets.retention.minutes", "10080")], &[]).await;
}

#[tokio::test]
async fn idle_groups_beyond_the_limit_are_evicted() {
    assert_remaining(&[("raudal.offsets.idle.groups.max", "1")], &["g2"]).await;
}
