//! What `/metrics` and the charts tell of one broker.

use std::time::Duration;

use futures_util::future::join_all;
use metrics::SampleSubject;
use testkit::{eventually_async, ok_if};
use tokio::sync::watch;
use types::LeaderEpoch;

use super::*;
use crate::broker_metrics::charts::FIGURES;
use crate::broker_metrics::{BrokerMetricsExporter, ChartSampler};
use crate::stage::BrokerStage;

/// The samples of one scrape, by name and labels.
#[derive(Debug)]
pub(super) struct Scraped(BTreeMap<String, f64>);

impl Scraped {
    /// The sample whose name and labels end so, if there is one.
    #[track_caller]
    pub(super) fn get(&self, end: &str) -> Option<f64> {
        let mut found = self.0.iter().filter(|(name, _)| name.ends_with(end));
        let (first, second) = (found.next(), found.next());
        assert_eq!(second, None, "{end} is also {first:?}");
        first.map(|(_, value)| *value)
    }

    #[track_caller]
    pub(super) fn has(&self, expected: &[(&str, i32)]) {
        for (end, value) in expected {
            assert_eq!(self.get(end), Some(f64::from(*value)), "{end}");
        }
    }

    /// How many samples have that in their name or labels.
    pub(super) fn count(&self, part: &str) -> usize {
        self.0.keys().filter(|name| name.contains(part)).count()
    }
}

impl TestBroker {
    pub(super) async fn scrape(&self) -> Scraped {
        self.scrape_as(|_| true).await
    }

    pub(super) async fn scrape_as(&self, may_see: impl Fn(SampleSubject<'_>) -> bool) -> Scraped {
        let _told = BrokerMetricsExporter::register(
            Arc::clone(&self.state),
            watch::channel(BrokerStage::Serving).1,
        );
        let registry = &self.state.metrics.registry;
        join_all(registry.prepare()).await;
        let mut text = String::new();
        registry.write(&mut text, &may_see);
        let mut samples = BTreeMap::new();
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let (name, value) = line.rsplit_once(' ').expect("a sample");
            let former = samples.insert(name.to_owned(), value.parse().expect("a number"));
            assert_eq!(former, None, "{name} twice");
        }
        Scraped(samples)
    }

    pub(super) async fn remove_topic(&self, name: &str) {
        let topic_id = topic_id(name).0.as_bytes().to_vec().into();
        self.apply(vec![v1::RemoveTopic { topic_id }.into()]).await;
    }

    async fn change(&self, partition_epoch: i32, isr: &[i32], leader: Option<i32>) {
        let nodes = isr.to_vec();
        let change = v1::PartitionChange {
            topic_id: topic_id("t").0.as_bytes().to_vec().into(),
            partition_epoch,
            isr: Some(v1::NodeList { nodes }),
            leader,
            ..v1::PartitionChange::default()
        };
        self.apply(vec![change.into()]).await;
    }
}

fn len(bytes: &Bytes) -> i32 {
    i32::try_from(bytes.len()).expect("small")
}

#[tokio::test]
async fn records_bytes_requests_and_errors_are_counted_exactly() {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 2).await;
    broker.create_topic("u", 1).await;
    broker
        .set_topic_config("t", "max.message.bytes", "200")
        .await;
    let client = broker.client().await;
    let (three, large) = (
        sequenced(7, 0, 0, &["a", "b", "c"]),
        batch(&[&"x".repeat(300)]),
    );
    for records in [&three, &three, &large] {
        client.produce("t", records.clone()).await;
    }
    client.produce_at(9, "u", 1, large.clone()).await;
    client.fetch("t", 0).await;
    client.fetch("t", 99).await;
    broker.scrape().await.has(&[
        (r#"messagesin_total{topic="t"}"#, 3),
        ("messagesin_total", 4),
        (r#"bytesin_total{topic="t"}"#, len(&three)),
        ("_bytesin_total", len(&three) + len(&large)),
        (r#"bytesout_total{topic="t"}"#, len(&three)),
        (r#"bytesout_total{topic="u"}"#, 0),
        (r#"bytesrejected_total{topic="t"}"#, len(&large)),
        (r#"totalproducerequests_total{topic="t"}"#, 3),
        (r#"failedproducerequests_total{topic="t"}"#, 1),
        (r#"requests_total{request="Produce",version="13"}"#, 3),
        (r#"requests_total{request="Produce",version="9"}"#, 1),
        (r#"requests_total{request="FetchConsumer",version="17"}"#, 2),
        (r#"errors_total{request="Produce",error="NONE"}"#, 3),
        (
            r#"errors_total{request="Produce",error="MESSAGE_TOO_LARGE"}"#,
            1,
        ),
        (
            r#"errors_total{request="Fetch",error="OFFSET_OUT_OF_RANGE"}"#,
            1,
        ),
        (r#"duration_seconds_bucket{api="Produce",le="+Inf"}"#, 4),
        (r#"duration_seconds_count{api="Fetch"}"#, 2),
        (r#"log_size{topic="t",partition="0"}"#, len(&three)),
        (r#"current_offset{topic="t",partition="0"}"#, 3),
        (r#"current_offset{topic="t",partition="1"}"#, 0),
        ("raudal_log_bytes", len(&three) + len(&large)),
        ("leadercount", 3),
        ("kafka_brokers", 3),
    ]);

    broker.remove_topic("t").await;
    let after = broker.scrape().await;
    assert_eq!(after.count(r#"topic="t""#), 0);
    after.has(&[("messagesin_total", 4), ("leadercount", 1)]);
}

#[tokio::test]
async fn the_errors_of_a_failover_are_exported_before_the_first_request() {
    let broker = TestBroker::start().await;
    broker.scrape().await.has(&[
        (r#"{request="Produce",error="NOT_LEADER_OR_FOLLOWER"}"#, 0),
        (r#"{request="Produce",error="NOT_ENOUGH_REPLICAS"}"#, 0),
        (r#"{request="Fetch",error="NOT_LEADER_OR_FOLLOWER"}"#, 0),
        (r#"{request="Fetch",error="FENCED_LEADER_EPOCH"}"#, 0),
    ]);
}

#[tokio::test]
async fn a_fetch_that_waits_for_records_does_not_count_as_slow() {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    let client = broker.client().await;
    let mut request = client.fetch_request("t", 0, 0);
    request.max_wait_ms = 60_000;
    let response = client.connection.send(&request, 17).expect("sent");
    eventually_async(testkit::TIMEOUT, async || {
        let count = broker.scrape().await.count(r#"request="FetchConsumer""#);
        ok_if(count != 0, count)
    })
    .await;
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(11)).await;
    tokio::time::resume();
    broker.client().await.produce("t", batch(&["a"])).await;
    response.await.expect("answered");
    let scraped = broker.scrape().await;
    scraped.has(&[(r#"duration_seconds_bucket{api="Fetch",le="10"}"#, 1)]);
    assert!(scraped.get(r#"totaltimems{request="Fetch",quantile="0.50"}"#) > Some(10_000.0));
}

#[tokio::test]
async fn replicas_that_fall_behind_leave_and_come_back_show() {
    let broker = TestBroker::start().await;
    broker.create_replicated("t", &[1, 2, 3]).await;
    broker
        .client()
        .await
        .produce_at(13, "t", 1, batch(&["a", "b", "c"]))
        .await;
    let partition = broker
        .state
        .core
        .partitions
        .get_by_name("t", 0)
        .expect("there");
    for (follower, end) in [(2, 3), (3, 1)] {
        let acked = partition.on_follower_ack(NodeId(follower), LeaderEpoch(0), end);
        acked.expect("counts");
    }
    let limits = replication::IsrLimits::new(Duration::MAX, Duration::MAX);
    partition.propose_isr(types::Clock::monotonic(&*broker.clock), limits, &|_, _| {
        true
    });
    broker.clock.advance(Duration::from_secs(7));
    broker.scrape().await.has(&[
        (r#"lag_records{follower="2"}"#, 0),
        (r#"lag_records{follower="3"}"#, 2),
        (r#"lag_seconds{follower="2"}"#, 0),
        (r#"lag_seconds{follower="3"}"#, 7),
        ("underreplicatedpartitions", 0),
    ]);

    broker.change(1, &[1, 2], None).await;
    broker.scrape().await.has(&[
        ("underreplicatedpartitions", 1),
        ("atminisrpartitioncount", 1),
        ("underminisrpartitioncount", 0),
        (r#"in_sync_replica{topic="t",partition="0"}"#, 2),
    ]);
    broker.change(2, &[1], None).await;
    broker
        .scrape()
        .await
        .has(&[(r#"underminisr{topic="t",partition="0"}"#, 1)]);
    broker.change(3, &[1, 2, 3], None).await;
    broker.change(4, &[1, 2], Some(2)).await;
    // Its leader tells of it now.
    let following = broker.scrape().await;
    assert_eq!(
        following.count("partition=\"0\""),
        following.count("kafka_log_log_")
    );
    following.has(&[("underreplicatedpartitions", 0), ("_partitioncount", 1)]);
    broker.change(5, &[1, 2], Some(-1)).await;
    broker
        .scrape()
        .await
        .has(&[(r#"partition_leader{topic="t",partition="0"}"#, -1)]);
    broker.change(6, &[1, 2], Some(1)).await;
    broker.scrape().await.has(&[
        ("isrshrinks_total", 2),
        ("isrexpands_total", 1),
        ("leaderships_taken_total", 1),
    ]);
}

#[tokio::test]
async fn series_are_limited_and_hidden_while_sums_count_everything() {
    let keys = [
        ("raudal.metrics.topics.max", "2"),
        ("raudal.metrics.partitions.max", "3"),
    ];
    let broker = TestBroker::start_with(&keys).await;
    for name in ["c", "b", "a"] {
        broker.create_topic(name, 2).await;
    }
    let all = broker.scrape().await;
    all.has(&[
        (r#"left_out{limit="raudal.metrics.topics.max"}"#, 1),
        (r#"left_out{limit="raudal.metrics.partitions.max"}"#, 3),
        ("leadercount", 6),
    ]);
    assert_eq!(
        (all.count("partition=\""), all.count(r#"topic="c""#)),
        (3 * 16, 0)
    );
    let some = broker
        .scrape_as(|subject| subject != SampleSubject::Topic("a"))
        .await;
    assert_eq!(
        (some.count(r#"topic="a""#), some.count(r#"topic="b""#)),
        (0, 9 + 16)
    );
}

#[tokio::test]
async fn charts_have_rates_and_gaps_and_forget_after_an_hour() {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    let mut sampler = ChartSampler::default();
    let mut pass = |seconds| {
        broker.clock.advance(Duration::from_secs(seconds));
        sampler.on_second(&broker.state);
    };
    let figure = |name| {
        let i = FIGURES.iter().position(|it| it.0 == name).expect("known");
        let samples = broker.state.metrics.charts.since(0).into_iter();
        let values = samples.map(|(_, values)| Some(values[i]).filter(|it| !it.is_nan()));
        values.collect::<Vec<_>>()
    };
    pass(0);
    let records = batch(&["a"; 10]);
    broker.client().await.produce("t", records.clone()).await;
    for seconds in [1, 4, 10] {
        pass(seconds);
    }
    assert_eq!(figure("recordsIn"), [Some(2.0), None, Some(0.0)]);
    assert!(matches!(figure("produceP99")[..], [Some(_), None, None]));
    // Logs are added up twice a minute at most.
    pass(15);
    assert_eq!(figure("diskUsed")[2], Some(0.0));
    assert_eq!(figure("diskUsed")[5], Some(len(&records).into()));
    for _ in 0..800 {
        pass(5);
    }
    assert_eq!(figure("memory").len(), 720);
}
