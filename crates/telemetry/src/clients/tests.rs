use metrics::{MetricsRegistry, MetricsSource, SampleSubject};
use prost::Message as _;
use protocol::records::compression::compress;
use types::ManualClock;

use super::instance_cache::INSTANCES_MAX;
use super::series::SERIES_MAX;
use super::*;
use crate::otlp::messages::{
    DELTA, KeyValue, MetricsData, NumberDataPoint, OtlpMetric, OtlpNumbers,
};

const SECOND: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct NoTopics;

impl TelemetryTopics for NoTopics {
    fn behind(&self, _label: &str) -> Option<Arc<str>> {
        None
    }
}

struct Broker {
    clients: Arc<ClientMetricsManager>,
    clock: Arc<ManualClock>,
}

impl Broker {
    /// Asks all clients for `p.` once a second.
    fn new(series_count: usize) -> Self {
        let clock = Arc::new(ManualClock::at(0));
        let limits = TelemetryLimits {
            push_bytes: 100_000,
            series_count,
        };
        let clients = Arc::new(ClientMetricsManager::new(
            limits,
            clock.clone(),
            Arc::new(NoTopics),
        ));
        clients.set_subscriptions(vec![subscription("p.", "1000", "")]);
        Self { clients, clock }
    }

    fn subscription_id(&self, caller: &TelemetryCaller<'_>) -> i32 {
        self.clients
            .subscribe(caller)
            .expect("in time")
            .subscription_id
    }

    fn send(
        &self,
        caller: &TelemetryCaller<'_>,
        push: TelemetryPush,
    ) -> Result<(), TelemetryError> {
        let admitted = self.clients.admit(caller, push)?;
        admitted.map_or(Ok(()), |it| self.clients.keep(&it))
    }

    /// Subscribes and pushes.
    fn join(&self, caller: &TelemetryCaller<'_>, metrics: Vec<OtlpMetric>) -> i32 {
        let id = self.subscription_id(caller);
        self.send(caller, push(id, metrics)).expect("accepted");
        id
    }

    fn page_for(&self, may_see: impl Fn(SampleSubject<'_>) -> bool) -> String {
        let (registry, mut page) = (MetricsRegistry::default(), String::new());
        let source: Arc<dyn MetricsSource> = self.clients.clone();
        registry.add(Arc::downgrade(&source));
        registry.write(&mut page, &may_see);
        page
    }

    fn page(&self) -> String {
        self.page_for(|_| true)
    }

    fn series_count(&self) -> usize {
        self.page().matches("{metric=").count()
    }
}

fn subscription(
    metrics: &'static str,
    interval_ms: &'static str,
    pattern: &'static str,
) -> MetricsSubscription {
    let configs = |key: &str| match key {
        "metrics" => Some(metrics),
        "interval.ms" => Some(interval_ms),
        _ => Some(pattern),
    };
    MetricsSubscription::read(&configs).expect("valid")
}

fn caller(number: usize) -> TelemetryCaller<'static> {
    TelemetryCaller {
        connection: number as u64,
        peer: SocketAddr::from(([127, 0, 0, 1], 40_000)),
        user: "User:ana",
        client_id: "shop",
        id: Uuid::from_bytes((number as u128 + 2).to_be_bytes()),
    }
}

fn numbers(value: f64, attributes: &[(&str, &str)]) -> OtlpNumbers {
    let attributes = attributes.iter().map(|(key, it)| KeyValue::text(key, *it));
    let point = NumberDataPoint {
        as_double: Some(value),
        attributes: attributes.collect(),
        ..NumberDataPoint::default()
    };
    OtlpNumbers {
        data_points: vec![point],
        ..OtlpNumbers::default()
    }
}

fn gauge(name: &str, value: f64, attributes: &[(&str, &str)]) -> OtlpMetric {
    OtlpMetric {
        name: name.to_owned(),
        gauge: Some(numbers(value, attributes)),
        ..OtlpMetric::default()
    }
}

fn gauges(count: usize) -> Vec<OtlpMetric> {
    (0..count)
        .map(|i| gauge(&format!("p.{i}"), 1.0, &[]))
        .collect()
}

fn push(subscription_id: i32, metrics: Vec<OtlpMetric>) -> TelemetryPush {
    let data = MetricsData::new(vec![KeyValue::text("group_id", "g")], metrics);
    TelemetryPush {
        subscription_id,
        is_last: false,
        compression: Some(Compression::None),
        metrics: data.encode_to_vec().into(),
    }
}

fn compressed(push: TelemetryPush, compression: Compression) -> TelemetryPush {
    TelemetryPush {
        compression: Some(compression),
        metrics: compress(compression, &push.metrics)
            .expect("compressed")
            .into(),
        ..push
    }
}

#[test]
fn what_was_asked_for_is_on_the_page_with_every_codec() {
    for compression in Compression::ALL {
        let (broker, ana) = (Broker::new(100), caller(1));
        broker.clients.on_software(1, "librdkafka", "2.16.1");
        let metrics = vec![
            gauge("p.rate", 1.5, &[("topic", "t\"\n"), ("b", "2"), ("a", "1")]),
            gauge("p.mean", f64::NAN, &[]),
            gauge("other", 1.0, &[]),
        ];
        let push = compressed(push(broker.subscription_id(&ana), metrics), compression);
        assert_eq!(broker.send(&ana, push), Ok(()));
        let line = "raudal_client_value{metric=\"p.rate\",user=\"User:ana\",client_id=\"shop\",\
            client_instance_id=\"AAAAAAAAAAAAAAAAAAAAAw\",software=\"librdkafka\",consumergroup=\"g\",\
            topic=\"t\\\"\\n\",attributes=\"a=1,b=2\"} 1.5\n";
        assert!(broker.page().ends_with(line), "{}", broker.page());
        assert_eq!(broker.series_count(), 1);
    }
}

#[test]
fn subscriptions_that_match_are_joined() {
    let broker = Broker::new(100);
    broker.clients.set_subscriptions(vec![
        subscription("b,a", "2000", "client_source_address=127.0.0.1"),
        subscription("c", "1000", "client_id=shop"),
        subscription("*", "3000", "client_software_name=sarama"),
    ]);
    let terms = broker.clients.subscribe(&caller(1)).expect("first");
    assert_eq!(
        (terms.metrics().join(","), terms.interval),
        ("a,b,c".to_owned(), SECOND)
    );
    broker.clients.on_software(2, "sarama", "1");
    assert_eq!(
        broker
            .clients
            .subscribe(&caller(2))
            .expect("first")
            .metrics(),
        ["*"]
    );
    broker.clients.set_subscriptions(Vec::new());
    let terms = broker
        .clients
        .subscribe(&caller(1))
        .expect("other terms at once");
    assert_eq!((terms.metrics().len(), terms.interval), (0, 300 * SECOND));
}

#[test]
fn only_the_first_and_the_last_push_may_come_early() {
    let (broker, ana) = (Broker::new(100), caller(1));
    let id = broker.join(&ana, gauges(1));
    assert_eq!(
        broker.send(&ana, push(id, gauges(1))),
        Err(TelemetryError::TooEarly)
    );
    assert_eq!(
        broker.clients.subscribe(&ana),
        Err(TelemetryError::TooEarly)
    );
    broker.clock.advance(SECOND);
    assert_eq!(broker.send(&ana, push(id, gauges(2))), Ok(()));
    assert_eq!(broker.series_count(), 2);
    let last = TelemetryPush {
        is_last: true,
        ..push(id, gauges(2))
    };
    assert_eq!(broker.send(&ana, last.clone()), Ok(()));
    assert_eq!(broker.series_count(), 0);
    assert_eq!(broker.send(&ana, last), Err(TelemetryError::Terminated));
}

#[test]
fn a_client_may_push_to_a_broker_that_it_has_not_asked() {
    let (first, second, ana) = (Broker::new(100), Broker::new(100), caller(1));
    let push = push(first.subscription_id(&ana), gauges(1));
    assert_eq!(second.send(&ana, push), Ok(()));
    assert_eq!(second.series_count(), 1);
}

#[test]
fn a_changed_subscription_ends_the_series_and_the_client_asks_again() {
    let (broker, ana) = (Broker::new(100), caller(1));
    let id = broker.join(&ana, gauges(1));
    let for_others = subscription("*", "100", "client_id=till");
    broker
        .clients
        .set_subscriptions(vec![subscription("p.", "1000", ""), for_others.clone()]);
    assert_eq!(broker.series_count(), 1);
    broker.clients.set_subscriptions(vec![for_others]);
    assert_eq!(broker.series_count(), 0);
    assert_eq!(
        broker.send(&ana, push(id, gauges(1))),
        Err(TelemetryError::UnknownSubscription)
    );
    assert_ne!(broker.subscription_id(&ana), id);
}

#[test]
fn a_silent_client_is_forgotten_after_a_minute() {
    let broker = Broker::new(3);
    broker.join(&caller(1), gauges(3));
    broker.clock.advance(59 * SECOND);
    assert_eq!(broker.series_count(), 3);
    broker.clock.advance(SECOND);
    assert!(broker.page().contains("instance_count 0\n"));
    broker.join(&caller(2), gauges(3));
    assert_eq!(broker.series_count(), 3);
}

#[test]
fn pushes_that_cannot_be_used_are_refused_and_the_former_one_stays() {
    let (broker, ana) = (Broker::new(100), caller(1));
    let id = broker.join(&ana, gauges(1));
    let with = |compression, metrics: Vec<u8>| TelemetryPush {
        compression,
        metrics: metrics.into(),
        ..push(id, Vec::new())
    };
    let large = with(Some(Compression::None), vec![0; 100_001]);
    for (push, error) in [
        (
            compressed(large.clone(), Compression::Zstd),
            TelemetryError::TooLarge,
        ),
        (large, TelemetryError::TooLarge),
        (with(None, vec![]), TelemetryError::UnknownCompression),
        (
            with(Some(Compression::Gzip), vec![1]),
            TelemetryError::Malformed,
        ),
        (
            with(Some(Compression::None), vec![10, 9]),
            TelemetryError::Malformed,
        ),
    ] {
        broker.clock.advance(SECOND);
        assert_eq!(broker.send(&ana, push), Err(error));
    }
    let nameless = TelemetryCaller {
        id: Uuid::ZERO,
        ..ana
    };
    assert_eq!(
        broker.send(&nameless, push(id, gauges(1))),
        Err(TelemetryError::ReservedId)
    );
    assert_eq!(broker.series_count(), 1);
    assert!(broker.page().contains("refused_total 6\n"));
}

#[test]
fn series_beyond_the_limits_are_dropped_and_counted() {
    let broker = Broker::new(SERIES_MAX + 2);
    broker.join(&caller(1), gauges(SERIES_MAX + 5));
    assert_eq!(broker.series_count(), SERIES_MAX);
    broker.join(
        &caller(2),
        vec![gauge("p.long", 1.0, &[("a", &"x".repeat(800))])],
    );
    broker.join(&caller(3), gauges(3));
    assert_eq!(broker.series_count(), SERIES_MAX + 2);
    assert!(broker.page().contains("dropped_total 7\n"));
}

#[test]
fn clients_that_only_subscribe_make_room_for_others() {
    let broker = Broker::new(100);
    broker.join(&caller(0), gauges(1));
    for number in 1..INSTANCES_MAX {
        broker.subscription_id(&caller(number));
    }
    let late = caller(INSTANCES_MAX);
    assert_eq!(
        broker.clients.subscribe(&late),
        Err(TelemetryError::Crowded)
    );
    broker.clock.advance(SWEEP_INTERVAL);
    broker.join(&late, gauges(1));
    assert_eq!(broker.series_count(), 2);
}

#[test]
fn growth_is_added_up() {
    let (broker, ana) = (Broker::new(100), caller(1));
    let growth = OtlpMetric {
        name: "p.sent".to_owned(),
        sum: Some(OtlpNumbers {
            aggregation_temporality: DELTA,
            is_monotonic: true,
            ..numbers(4.0, &[])
        }),
        ..OtlpMetric::default()
    };
    let id = broker.join(&ana, vec![growth.clone()]);
    broker.clock.advance(SECOND);
    broker.send(&ana, push(id, vec![growth])).expect("accepted");
    let page = broker.page();
    assert!(
        page.contains("raudal_client_total{") && page.ends_with("} 8\n"),
        "{page}"
    );
}

#[test]
fn another_user_cannot_end_a_client_by_its_id() {
    let (broker, ana) = (Broker::new(100), caller(1));
    let last = TelemetryPush {
        is_last: true,
        ..push(broker.join(&ana, gauges(1)), Vec::new())
    };
    let other = TelemetryCaller {
        user: "User:bo",
        ..ana
    };
    assert_eq!(broker.send(&other, last), Ok(()));
    assert_eq!(broker.series_count(), 1);
}

#[test]
fn topics_and_groups_that_the_reader_may_not_see_are_left_out() {
    let broker = Broker::new(100);
    let of = |topic| gauge("p.rate", 1.0, &[("topic", topic)]);
    broker.join(&caller(1), vec![of("open"), of("secret")]);
    let page = broker.page_for(|it| it != SampleSubject::Topic("secret"));
    assert!(page.contains("open") && !page.contains("secret"), "{page}");
    assert!(
        !broker
            .page_for(|it| it != SampleSubject::Group("g"))
            .contains("{metric=")
    );
}

#[test]
fn the_push_of_a_client_that_was_asked_for_nothing_is_not_read() {
    let (broker, ana) = (Broker::new(100), caller(1));
    broker.clients.set_subscriptions(Vec::new());
    let push = push(broker.subscription_id(&ana), gauges(1));
    assert!(matches!(broker.clients.admit(&ana, push), Ok(None)));
}

#[test]
fn clients_share_the_names_of_their_subscriptions() {
    let broker = Broker::new(100);
    let subscription = [1, 2].map(|it| broker.clients.subscribe(&caller(it)).expect("first"));
    assert_eq!(
        subscription[0].metrics()[0].as_ptr(),
        subscription[1].metrics()[0].as_ptr()
    );
}

fn of_bo(number: usize) -> TelemetryCaller<'static> {
    TelemetryCaller {
        user: "User:bo",
        ..caller(number)
    }
}

#[test]
fn a_user_that_has_all_series_gives_up_what_is_beyond_its_share() {
    let broker = Broker::new(12);
    let counts = || ["User:ana", "User:bo"].map(|it| broker.page().matches(it).count());
    let ids = [0, 1, 2, 3].map(|it| broker.join(&caller(it), gauges(3)));
    assert_eq!(counts(), [12, 0]);
    broker.join(&of_bo(0), gauges(2));
    assert_eq!(counts(), [9, 2]);
    broker.join(&of_bo(1), gauges(9));
    assert_eq!(counts(), [6, 6]);
    assert!(broker.page().contains("dropped_total 11\n"));
    broker.clock.advance(SECOND);
    for (number, id) in ids.into_iter().enumerate() {
        assert_eq!(broker.send(&caller(number), push(id, gauges(3))), Ok(()));
    }
    assert_eq!(counts(), [6, 6]);
}

#[test]
fn a_user_that_has_all_clients_gives_one_up_for_another_user() {
    let broker = Broker::new(100);
    for number in 0..INSTANCES_MAX {
        broker.subscription_id(&caller(number));
    }
    broker.join(&of_bo(0), gauges(1));
    let late = caller(INSTANCES_MAX);
    assert_eq!(
        broker.clients.subscribe(&late),
        Err(TelemetryError::Crowded)
    );
    let page = broker.page();
    assert!(page.contains("User:bo"), "{page}");
}
