//! Settings that change while the broker runs.

use net::server::ConnectionCounts;
use protocol::records::crc32c;
use tokio::sync::watch;

use super::*;
use crate::lifecycle::connections;

impl TestBroker {
    async fn set_on_all_brokers(&self, key: &str, value: &str) {
        let config = v1::Config {
            resource_type: v1::ResourceType::Broker.into(),
            resource_name: String::new(),
            key: key.to_owned(),
            value: Some(value.to_owned()),
        };
        self.apply(vec![config.into()]).await;
    }
}

#[tokio::test]
async fn a_listener_follows_how_many_connections_it_may_take() {
    let broker = TestBroker::start_with(&[("max.connections", "9")]).await;
    let (sender, mut counts) = watch::channel(ConnectionCounts::default());
    let state = Arc::clone(&broker.state);
    let following = connections::follow(state, "PLAINTEXT".into(), sender, broker.stop.clone());
    tokio::spawn(following);
    let read = counts.wait_for(|counts| counts.max == 9).await;
    assert_eq!(read.expect("followed").max_per_ip, i32::MAX as usize);
    broker
        .set_on_all_brokers("max.connections.per.ip", "5")
        .await;
    let key = "max.connections.per.ip.overrides";
    broker.set_on_all_brokers(key, "127.0.0.1:7").await;
    let is_set = |counts: &ConnectionCounts| {
        counts.max_per_ip == 5 && counts.max_per_ip_overrides.values().eq([&7])
    };
    counts.wait_for(is_set).await.expect("followed");
}

#[tokio::test]
async fn producers_are_forgotten_when_it_is_set_at_run_time() {
    let broker = TestBroker::start_with(&[("producer.id.expiration.ms", "7")]).await;
    broker.create_topic("t", 1).await;
    let expiration = || {
        let partition = broker.state.core.partitions.get_by_name("t", 0);
        let settings = Arc::clone(&partition.expect("led here").settings());
        settings.log.producer_id_expiration_ms
    };
    assert_eq!(expiration(), 7);
    broker
        .set_on_all_brokers("producer.id.expiration.ms", "8")
        .await;
    assert_eq!(expiration(), 8);
}

#[tokio::test]
async fn compressed_records_are_taken_on_trust_where_the_check_is_off() {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    let client = broker.client().await;
    // It says that it has two records.
    let mut lie = compressed(Compression::Lz4, &["a"]).to_vec();
    lie[26] = 1;
    lie[60] = 2;
    let crc = crc32c(&lie[21..]).to_be_bytes();
    lie[17..21].copy_from_slice(&crc);
    let refused = client.produce("t", lie.clone().into()).await;
    assert_code(refused.error_code, ErrorCode::InvalidRecord);
    let key = "raudal.check.compressed.records";
    broker.set_on_all_brokers(key, "false").await;
    let taken = client.produce("t", lie.into()).await;
    assert_code(taken.error_code, ErrorCode::None);
}
