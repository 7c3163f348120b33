//! Metadata requests while a connection or a broker is silent.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::metadata::Broker;
use client::{Address, Admin, Client, Config};
use protocol::frame::RequestHeader;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataResponse};
use protocol::{ApiKey, Segments};

use crate::fake::{
    LateAnswer, Reply, all_versions, converse, listener, metadata, reply, serve, serve_late,
};

/// The timeout of one response is longer than that of the whole call.
fn config(address: std::net::SocketAddr) -> Config {
    let mut config = Config::new(vec![Address::new(address.ip().to_string(), address.port())]);
    config.request_timeout = Duration::from_secs(120);
    config.api_timeout = Duration::from_secs(20);
    config
}

fn answer(header: &RequestHeader, metadata: &MetadataResponse) -> Option<Segments> {
    match header.api_key {
        ApiKey::ApiVersions => reply(header, &all_versions()),
        ApiKey::Metadata => reply(header, metadata),
        _ => None,
    }
}

#[tokio::test]
async fn with_broker_reaches_a_broker_that_the_metadata_omits() {
    let ((listener_1, address_1), (listener_2, address_2)) = (listener().await, listener().await);
    for socket in [listener_1, listener_2] {
        serve(socket, move |header, _body| {
            answer(header, &metadata(&[(1, address_1)], 1, 0))
        });
    }
    let client = Client::connect(config(address_1)).await.expect("connects");
    let admin = Admin::new(client.with_broker(&Broker {
        id: 2,
        address: Address::new(address_2.ip().to_string(), address_2.port()),
        rack: None,
    }));
    admin.api_versions(Some(2)).await.expect("reaches broker 2");
    assert!(!client.cluster().brokers.contains_key(&2));
}

/// As if a firewall had forgotten an idle connection.
#[tokio::test]
async fn a_connection_that_died_unnoticed_does_not_hide_its_broker() {
    let (listener, address) = listener().await;
    let has_died = Arc::new(AtomicBool::new(false));
    let first_has_died = Arc::clone(&has_died);
    tokio::spawn(async move {
        let mut dies = Some(first_has_died);
        while let Ok((socket, _)) = listener.accept().await {
            let dies = dies.take();
            let conversation: LateAnswer = Arc::new(move |header, _body| -> Reply {
                let is_dead = dies.as_ref().is_some_and(|it| it.load(Ordering::SeqCst));
                let reply = match is_dead {
                    true => Some(Segments::default()),
                    false => answer(&header, &metadata(&[(1, address)], 1, 0)),
                };
                Box::pin(std::future::ready(reply))
            });
            tokio::spawn(converse(socket, conversation));
        }
    });
    let client = Client::connect(config(address)).await.expect("connects");
    has_died.store(true, Ordering::SeqCst);
    let cluster = client.all_topics().await.expect("the broker is well");
    assert_eq!(cluster.brokers.len(), 1);
}

#[tokio::test]
async fn a_broker_that_restarts_is_asked_again_while_another_one_hangs() {
    let ((listener_1, address_1), (listener_2, address_2)) = (listener().await, listener().await);
    let brokers = [(1, address_1), (2, address_2)];
    let hangs = Arc::new(AtomicBool::new(false));
    let first_hangs = Arc::clone(&hangs);
    serve(listener_1, move |header, _body| {
        match first_hangs.load(Ordering::SeqCst) {
            true => Some(Segments::default()),
            false => answer(header, &metadata(&brokers, 1, 0)),
        }
    });
    let is_back = AtomicBool::new(false);
    serve(listener_2, move |header, _body| {
        // The connection breaks at the first request for metadata.
        let is_asked = header.api_key == ApiKey::Metadata;
        match is_asked && !is_back.swap(true, Ordering::SeqCst) {
            true => None,
            false => answer(header, &metadata(&brokers, 2, 1)),
        }
    });
    let client = Client::connect(config(address_1)).await.expect("connects");
    hangs.store(true, Ordering::SeqCst);
    let cluster = client.all_topics().await.expect("the second one is back");
    assert_eq!(cluster.topics["t"].partitions[0].leader, 2);
}

/// The fake broker never answers `CreateTopics`, like one that forwards it to a lost quorum.
#[tokio::test]
async fn without_pipelining_no_request_queues_behind_one_that_waits_or_was_abandoned() {
    let (listener, address) = listener().await;
    let (arrived, mut arrivals) = tokio::sync::mpsc::channel(1);
    let conversation: LateAnswer = Arc::new(move |header, _body| -> Reply {
        let arrived = arrived.clone();
        Box::pin(async move {
            if header.api_key == ApiKey::CreateTopics {
                arrived.send(()).await.expect("the test is running");
                std::future::pending::<()>().await;
            }
            answer(&header, &metadata(&[(1, address)], 1, 0))
        })
    });
    serve_late(listener, conversation);
    let client = Client::connect(config(address)).await.expect("connects");
    let admin = Admin::new(client.without_pipelining());
    let (waiting, quick) = (CreateTopicsRequest::default(), MetadataRequest::default());
    for node_id in [None, Some(1)] {
        // More requests are abandoned than the client keeps connections.
        for _ in 0..40 {
            tokio::select! {
                response = admin.raw(node_id, &waiting) => panic!("{response:?}"),
                response = async {
                    arrivals.recv().await;
                    admin.raw(node_id, &quick).await
                } => assert_eq!(response.expect("a response").brokers.len(), 1),
            }
        }
    }
}
