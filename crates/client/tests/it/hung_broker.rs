//! A producer while one broker hangs and the other waits for it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::producer::Record;
use client::{Address, Client, Config, Producer, ProducerConfig};
use protocol::frame::{self, RequestHeader};
use protocol::messages::init_producer_id::InitProducerIdResponse;
use protocol::messages::metadata::{MetadataResponse, MetadataResponsePartition};
use protocol::messages::produce::{
    PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceResponse,
};
use protocol::wire::Reader;
use protocol::{ApiKey, Segments};
use tokio::sync::watch;

use crate::fake::{self, Reply, all_versions, listener, metadata, reply, serve, serve_late};

/// Broker 1 leads partition 0 and hangs at its first batch. Broker 2 leads partition 1, which broker 1 follows, so
/// nothing there is acknowledged until broker 1 is fenced.
struct Story {
    brokers: [(i32, SocketAddr); 2],
    has_hung: AtomicBool,
    is_fenced: watch::Sender<bool>,
}

impl Story {
    fn metadata(&self) -> MetadataResponse {
        let (leader, epoch) = match *self.is_fenced.borrow() {
            true => (2, 1),
            false => (1, 0),
        };
        let mut answer = metadata(&self.brokers, leader, epoch);
        answer.topics[0].partitions.push(MetadataResponsePartition {
            partition_index: 1,
            leader_id: 2,
            replica_nodes: vec![2, 1],
            isr_nodes: vec![2, 1],
            ..MetadataResponsePartition::default()
        });
        answer
    }

    fn as_broker_1(&self, header: &RequestHeader) -> Option<Segments> {
        let hangs = header.api_key == ApiKey::Produce || self.has_hung.load(Ordering::SeqCst);
        if hangs {
            self.has_hung.store(true, Ordering::SeqCst);
            return Some(Segments::default());
        }
        self.as_any(header)
    }

    async fn as_broker_2(
        self: Arc<Self>,
        header: RequestHeader,
        mut body: Reader,
    ) -> Option<Segments> {
        if header.api_key == ApiKey::Produce {
            let mut is_fenced = self.is_fenced.subscribe();
            is_fenced.wait_for(|it| *it).await.expect("the story lives");
            let request = frame::decode_request(&mut body, header.api_version).expect("decodes");
            return reply(&header, &written(&request));
        }
        if header.api_key == ApiKey::Metadata && self.has_hung.load(Ordering::SeqCst) {
            self.is_fenced.send_replace(true);
        }
        self.as_any(&header)
    }

    fn as_any(&self, header: &RequestHeader) -> Option<Segments> {
        match header.api_key {
            ApiKey::ApiVersions => reply(header, &all_versions()),
            ApiKey::Metadata => reply(header, &self.metadata()),
            ApiKey::InitProducerId => reply(header, &InitProducerIdResponse::default()),
            _ => None,
        }
    }
}

fn written(request: &ProduceRequest) -> ProduceResponse {
    let partitions = request.topic_data[0].partition_data.iter();
    let partitions = partitions.map(|partition| PartitionProduceResponse {
        index: partition.index,
        ..PartitionProduceResponse::default()
    });
    ProduceResponse {
        responses: vec![TopicProduceResponse {
            topic_id: fake::TOPIC_ID,
            partition_responses: partitions.collect(),
            ..TopicProduceResponse::default()
        }],
        ..ProduceResponse::default()
    }
}

#[tokio::test]
async fn metadata_is_not_requested_behind_a_batch_that_waits_for_a_hung_broker() {
    let ((listener_1, address_1), (listener_2, address_2)) = (listener().await, listener().await);
    let story = Arc::new(Story {
        brokers: [(1, address_1), (2, address_2)],
        has_hung: AtomicBool::new(false),
        is_fenced: watch::Sender::new(false),
    });
    let first = Arc::clone(&story);
    serve(listener_1, move |header, _body| first.as_broker_1(header));
    let second =
        move |header, body| -> Reply { Box::pin(Arc::clone(&story).as_broker_2(header, body)) };
    serve_late(listener_2, Arc::new(second));
    let bootstrap = Address::new(address_2.ip().to_string(), address_2.port());
    let client = Client::connect(Config::new(vec![bootstrap])).await;
    let client = client.expect("connects");
    let producer = Producer::new(client, ProducerConfig::default()).expect("starts");
    let mut deliveries = Vec::new();
    for partition in [1, 0] {
        let record = Record {
            topic: "t".into(),
            partition: Some(partition),
            ..Record::default()
        };
        deliveries.push(producer.send(&record).await.expect("taken"));
    }
    for delivery in deliveries {
        let receipt = tokio::time::timeout(Duration::from_secs(20), delivery.wait()).await;
        receipt.expect("in time").expect("written");
    }
    producer.close().await;
}
