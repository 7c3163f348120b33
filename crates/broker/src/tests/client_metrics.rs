//! KIP-714 on the wire. The rules are tested in crate `telemetry`, and real clients in `tests/monitoring`.

use metadata::v1::ResourceType;
use metrics::SampleSubject;
use protocol::ApiKey;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest;
use protocol::messages::push_telemetry::PushTelemetryRequest;
use types::ErrorCode;

use super::{Client, TestBroker, assert_code};
use crate::api::testing::config;

async fn is_advertised(client: &Client) -> bool {
    let request = ApiVersionsRequest {
        client_software_name: "librdkafka".into(),
        client_software_version: "2.16.1".into(),
        ..ApiVersionsRequest::default()
    };
    let keys = client.call(&request, 3).await.api_keys;
    keys.iter()
        .any(|it| it.api_key == ApiKey::PushTelemetry.to_wire())
}

#[tokio::test]
async fn clients_are_asked_for_metrics_once_there_is_a_subscription() {
    let broker = TestBroker::start().await;
    let client = broker.client().await;
    assert!(!is_advertised(&client).await);
    let set = |name, key, value| config(ResourceType::ClientMetrics, name, key, value);
    let records = vec![
        set("c", "metrics", "org.apache.kafka.producer."),
        set("c", "match", "client_software_name=librdkafka"),
        // As an earlier version may have recorded it.
        set("invalid", "metrics", "*"),
        set("invalid", "match", "("),
    ];
    broker.apply(records).await;
    assert!(is_advertised(&client).await);

    let terms = client
        .call(&GetTelemetrySubscriptionsRequest::default(), 0)
        .await;
    assert_eq!(terms.requested_metrics, ["org.apache.kafka.producer."]);
    assert_eq!(terms.accepted_compression_types, [4, 3, 1, 2]);
    assert_eq!(
        (terms.push_interval_ms, terms.telemetry_max_bytes),
        (300_000, 1 << 20)
    );
    let push = |terminating| PushTelemetryRequest {
        client_instance_id: terms.client_instance_id,
        subscription_id: terms.subscription_id,
        terminating,
        compression_type: 1,
        metrics: "no gzip".into(),
    };
    for (terminating, expected) in [
        (false, ErrorCode::InvalidRecord),
        (false, ErrorCode::ThrottlingQuotaExceeded),
        (true, ErrorCode::None),
        (true, ErrorCode::InvalidRequest),
    ] {
        assert_code(
            client.call(&push(terminating), 0).await.error_code,
            expected,
        );
    }
}

/// A broker that asks all clients for all metrics.
async fn subscribed() -> TestBroker {
    let broker = TestBroker::start().await;
    let all = config(ResourceType::ClientMetrics, "all", "metrics", "*");
    broker.apply(vec![all]).await;
    broker
}

/// A new client pushes one gauge about that topic. Returns the error code.
async fn push_about(client: &Client, topic: &str) -> i16 {
    let field = |number: u8, bytes: &[u8]| {
        let length = u8::try_from(bytes.len()).expect("short");
        [&[number << 3 | 2, length], bytes].concat()
    };
    let attribute = [field(1, b"topic"), field(2, &field(1, topic.as_bytes()))].concat();
    let as_double = [&[4 << 3 | 1][..], &1_f64.to_le_bytes()].concat();
    let point = [field(7, &attribute), as_double].concat();
    let metric = [field(1, b"lag"), field(5, &field(1, &point))].concat();
    let terms = client
        .call(&GetTelemetrySubscriptionsRequest::default(), 0)
        .await;
    let push = PushTelemetryRequest {
        client_instance_id: terms.client_instance_id,
        subscription_id: terms.subscription_id,
        metrics: field(1, &field(2, &field(2, &metric))).into(),
        ..PushTelemetryRequest::default()
    };
    client.call(&push, 0).await.error_code
}

#[tokio::test]
async fn pushes_do_not_use_the_workers_of_fetches() {
    let broker = subscribed().await;
    let client = broker.client().await;
    drop(broker.state.core.workers.stop());
    assert_code(push_about(&client, "t").await, ErrorCode::None);
}

#[tokio::test]
async fn a_topic_stays_hidden_when_a_client_writes_its_dots_as_underscores() {
    let broker = subscribed().await;
    for topic in ["pay.secret", "pay.open", "pay_plain"] {
        broker.create_topic(topic, 1).await;
    }
    let client = broker.client().await;
    let labels = ["pay_secret", "pay_deleted", "pay_open", "pay_plain"];
    for label in labels {
        assert_code(push_about(&client, label).await, ErrorCode::None);
    }
    let denied = ["pay.secret", "pay.deleted"].map(SampleSubject::Topic);
    let page = broker.scrape_as(|it| !denied.contains(&it)).await;
    let counts = labels.map(|it| page.count(&format!("topic=\"{it}\",attributes")));
    assert_eq!(counts, [0, 0, 1, 1]);
}

#[tokio::test]
async fn of_too_many_subscriptions_of_an_earlier_version_the_first_ones_count() {
    let broker = TestBroker::start().await;
    let names = (100..165).map(|it| it.to_string());
    let records = names.map(|it| config(ResourceType::ClientMetrics, &it, "metrics", &it));
    broker.apply(records.collect()).await;
    let client = broker.client().await;
    let terms = client
        .call(&GetTelemetrySubscriptionsRequest::default(), 0)
        .await;
    assert_eq!(terms.requested_metrics.len(), 64);
}
