//! The lag of groups whose partitions their coordinator leads.

use metrics::SampleSubject;
use rpc::lag::{LagPosition, PartitionEndSource as _};
use rpc::replication::IncarnationToken;
use storage::disk::fault::DiskOperation;
use testkit::{eventually_async, ok_if};

use super::*;
use crate::broker_metrics::lag::THREADS_MAX;
use crate::broker_metrics::lag::{LeaderLagService, measure};

async fn commit(client: &Client, group: &str, offset: i64) {
    let request = OffsetCommitRequest {
        group_id: group.into(),
        ..commit_request(offset)
    };
    assert_eq!(code_of(&client.call(&request, 9).await), 0);
}

/// Two records that are stamped so many seconds after the start.
fn stamped(seconds: i64) -> Bytes {
    let mut builder = BatchBuilder::new(Compression::None);
    for _ in 0..2 {
        let appended = builder.append(START_MS + seconds * 1000, None, Some(b"a"), &[]);
        appended.expect("appended");
    }
    builder.build().expect("built").bytes
}

#[tokio::test]
async fn lag_is_told_in_records_and_as_the_age_of_the_first_one() {
    let broker = TestBroker::with_groups().await;
    let client = broker.client().await;
    for seconds in [0, 10, 20] {
        client.produce("t", stamped(seconds)).await;
    }
    broker.clock.advance(Duration::from_secs(29));
    for (offset, lag, seconds) in [
        (0, 6, 30),
        (3, 3, 21),
        (4, 2, 12),
        (6, 0, 0),
        (i64::MAX, 0, 0),
    ] {
        commit(&client, "g", offset).await;
        broker.pass(1);
        broker.scrape().await.has(&[
            (r#"_lag{consumergroup="g",topic="t",partition="0"}"#, lag),
            (r#"_lag_sum{consumergroup="g",topic="t"}"#, lag),
            (
                r#"_lag_seconds{consumergroup="g",topic="t",partition="0"}"#,
                seconds,
            ),
            (r#"_members{consumergroup="g"}"#, 0),
            (r#"raudal_consumergroups{state="Empty"}"#, 1),
        ]);
    }
    let no_group = broker.scrape_as(|it| it != SampleSubject::Group("g")).await;
    assert_eq!(no_group.count("consumergroup=\""), 0);
    let no_topic = broker.scrape_as(|it| it != SampleSubject::Topic("t")).await;
    assert_eq!(no_topic.count("topic=\"t\""), 0);
    broker.remove_topic("t").await;
    broker.pass(1);
    assert_eq!(broker.scrape().await.count("topic=\"t\""), 0);
}

#[tokio::test]
async fn groups_and_offsets_beyond_the_limits_are_counted_and_have_no_series() {
    let keys = [
        ("raudal.metrics.groups.max", "2"),
        ("raudal.metrics.offsets.max", "1"),
    ];
    let broker = TestBroker::start_with(&keys).await;
    broker.create_topic(OFFSETS_TOPIC, 1).await;
    broker.create_topic("t", 1).await;
    broker.are_served().await;
    let client = broker.client().await;
    for group in ["d", "c", "b\"\n", &"a".repeat(256)] {
        commit(&client, group, 5).await;
    }
    let scraped = broker.scrape().await;
    scraped.has(&[
        (r#"left_out{limit="raudal.metrics.groups.max"}"#, 2),
        (r#"left_out{limit="raudal.metrics.offsets.max"}"#, 1),
        (
            r#"current_offset{consumergroup="b\"\n",topic="t",partition="0"}"#,
            5,
        ),
        (r#"_members{consumergroup="c"}"#, 0),
        (r#"_lag_unknown_partitions{consumergroup="c"}"#, 1),
        (r#"raudal_consumergroups{state="Empty"}"#, 4),
    ]);
    assert_eq!(scraped.count("kafka_consumergroup_lag{"), 1);
}

#[tokio::test]
async fn the_limits_of_lag_metrics_prefer_groups_with_members_and_then_recent_commits() {
    let keys = [
        ("raudal.metrics.groups.max", "3"),
        ("raudal.metrics.offsets.max", "2"),
        ("group.initial.rebalance.delay.ms", "0"),
    ];
    let broker = TestBroker::start_with(&keys).await;
    broker.create_topic(OFFSETS_TOPIC, 1).await;
    broker.create_topic("t", 1).await;
    broker.are_served().await;
    let client = broker.client().await;
    for group in ["running", "a", "b", "c"] {
        commit(&client, group, 0).await;
        broker.pass(1);
    }
    let mut join = join_request("running");
    join.member_id = client.member_id("running").await.into();
    assert_eq!(client.call(&join, 9).await.error_code, 0);
    let scraped = broker.scrape().await;
    scraped.has(&[
        (r#"_lag_sum{consumergroup="running",topic="t"}"#, 0),
        (r#"_lag_sum{consumergroup="c",topic="t"}"#, 0),
        (r#"_lag_unknown_partitions{consumergroup="c"}"#, 0),
        (r#"_lag_unknown_partitions{consumergroup="b"}"#, 1),
    ]);
    assert_eq!(scraped.count("consumergroup=\"a\""), 0);
    let no_topic = broker.scrape_as(|it| it != SampleSubject::Topic("t")).await;
    no_topic.has(&[(r#"_lag_unknown_partitions{consumergroup="b"}"#, 0)]);
}

#[tokio::test]
async fn lag_is_measured_only_while_it_may_change_or_is_looked_at() {
    let broker = TestBroker::with_groups().await;
    let (state, client) = (&broker.state, broker.client().await);
    // How often it is measured within two minutes.
    let measurements = async || {
        let mut count = 0;
        for _ in 0..120 {
            broker.clock.advance(Duration::from_secs(1));
            let appended_bytes = state.core.partitions.traffic().appended_bytes();
            if state
                .metrics
                .lags
                .maybe_wake(state.core.clock.monotonic(), appended_bytes)
            {
                measure(state).await;
                count += 1;
            }
        }
        count
    };
    assert_eq!(measurements().await, 0);
    commit(&client, "g", 0).await;
    assert_eq!(measurements().await, 2, "the change, and that it is over");
    assert_eq!(measurements().await, 0);
    let look = || {
        state
            .metrics
            .lags
            .look_at("g", 0, state.core.clock.monotonic())
    };
    assert_eq!(look().len(), 2);
    assert_eq!(measurements().await, 6);
    client.produce("t", stamped(0)).await;
    assert_eq!(measurements().await, 2);
    assert_eq!(look().last().map(|it| it.lag), Some(2));
}

#[tokio::test]
async fn however_often_lag_is_asked_for_it_is_measured_once_a_second() {
    let broker = TestBroker::with_groups().await;
    let measured = async || measure(&broker.state).await.expect("measured");
    let first = measured().await;
    assert!(Arc::ptr_eq(&first, &measured().await));
    broker.pass(1);
    assert!(!Arc::ptr_eq(&first, &measured().await));
}

#[tokio::test]
async fn a_disk_that_hangs_keeps_few_threads_and_costs_the_lag_in_seconds_alone() {
    let broker = TestBroker::with_groups().await;
    let client = broker.client().await;
    client.produce("t", stamped(0)).await;
    let leader = LeaderLagService(Arc::clone(&broker.state));
    let position = LagPosition {
        topic_id: topic_id("t"),
        partition: 0,
        offset: 0,
        wants_timestamp: true,
    };
    let ask = |token| {
        leader.ends(
            IncarnationToken::of(Uuid::from_bytes([token; 16])),
            vec![position],
        )
    };
    assert!(ask(2).is_none(), "the token of another broker");
    let (mut releases, hanging) = (Vec::new(), Arc::new(metrics::Counter::default()));
    let threads_max = THREADS_MAX as u64;
    for asked in 1..=threads_max + 1 {
        let (release, held) = std::sync::mpsc::channel::<()>();
        releases.push(release);
        let count = Arc::clone(&hanging);
        broker.disk.meanwhile(DiskOperation::Read, move || {
            count.increment();
            held.recv().expect_err("dropped");
        });
        let end = ask(1).expect("its own token").await[0];
        assert_eq!((end.high_watermark, end.timestamp_ms), (Some(2), None));
        eventually_async(testkit::TIMEOUT, async || {
            let count = hanging.get();
            ok_if(count >= asked.min(threads_max), count)
        })
        .await;
    }
    assert_eq!(hanging.get(), threads_max);
}
