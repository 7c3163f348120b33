//! A consumer whose leader advertises a host name that does not resolve.

use std::time::Duration;

use client::consumer::UnavailableReason;
use client::{Address, Client, Config, Consumer, ConsumerConfig, Error};
use protocol::Str;
use tokio::time::timeout;
use types::TopicPartition;

use crate::fake::{listener, metadata, reply, serve_all_versions};

/// Its empty label makes a resolver reject it without a query.
const UNRESOLVABLE: &str = "broker..invalid";
const TIMEOUT: Duration = Duration::from_secs(60);

/// Reads a partition that broker 2 leads, while the names of these brokers do not resolve. Returns why the partition is
/// unavailable, or the error that ends reading.
async fn read(unresolvable: &'static [i32]) -> Result<Error, Error> {
    let (socket, address) = listener().await;
    serve_all_versions(socket, move |header, _body| {
        let mut response = metadata(&[(1, address), (2, address)], 2, 0);
        for broker in &mut response.brokers {
            if unresolvable.contains(&broker.node_id) {
                broker.host = Str::from_static(UNRESOLVABLE);
            }
        }
        reply(header, &response)
    });
    let bootstrap = Address::new(address.ip().to_string(), address.port());
    let client = Client::connect(Config::new(vec![bootstrap])).await;
    let mut consumer = Consumer::new(client.expect("connects"), ConsumerConfig::default());
    let partition = TopicPartition::new("t", 0);
    consumer.assign(partition.clone(), 0);
    loop {
        consumer.poll(Duration::from_millis(10)).await?;
        let reason = consumer.unavailable_partitions().remove(&partition);
        if let Some(UnavailableReason::Failed(error)) = reason {
            return Ok(error);
        }
    }
}

#[tokio::test]
async fn one_unresolvable_leader_makes_its_partition_unavailable() {
    let outcome = timeout(TIMEOUT, Box::pin(read(&[2]))).await.expect("ends");
    assert!(
        matches!(outcome, Ok(Error::BrokerUnreachable { node_id: 2, .. })),
        "{outcome:?}"
    );
}

#[tokio::test]
async fn reading_fails_if_no_advertised_name_resolves() {
    let outcome = timeout(TIMEOUT, Box::pin(read(&[1, 2])))
        .await
        .expect("ends");
    assert!(
        matches!(outcome, Err(Error::BrokerUnreachable { node_id: 2, .. })),
        "{outcome:?}"
    );
}
