//! A share consumer that fetches from its leaders in turn, one of which hangs.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::share::ShareAcquireMode;
use client::{Address, Client, Config, ConsumerConfig, ShareConfig, ShareConsumer};
use protocol::messages::find_coordinator::{Coordinator, FindCoordinatorResponse};
use protocol::messages::metadata::MetadataResponsePartition;
use protocol::messages::share_acknowledge::ShareAcknowledgeResponse;
use protocol::messages::share_fetch::{
    AcquiredRecords, PartitionData, ShareFetchResponse, ShareFetchableTopicResponse,
};
use protocol::messages::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatResponse, TopicPartitions,
};
use protocol::records::{BatchBuilder, Compression};
use protocol::{ApiKey, Segments, Str};
use types::TopicPartition;

use crate::fake::{self, TOPIC_ID, listener, metadata, reply, serve, versions};

/// Shorter than the client's request timeout.
const LONG: Duration = Duration::from_secs(20);

/// Broker 2 leads partition 1, and hangs at its first fetch. Only then does partition 0 get a record.
fn broker(
    id: i32,
    brokers: [(i32, SocketAddr); 2],
    has_hung: Arc<AtomicBool>,
) -> impl fake::Answer {
    move |header, _body| match header.api_key {
        ApiKey::ApiVersions => {
            let keys = [
                ApiKey::ApiVersions,
                ApiKey::Metadata,
                ApiKey::FindCoordinator,
                ApiKey::ShareGroupHeartbeat,
                ApiKey::ShareFetch,
                ApiKey::ShareAcknowledge,
            ];
            let ranges = keys.map(|key| (key, *key.versions().start(), *key.versions().end()));
            reply(header, &versions(&ranges))
        }
        ApiKey::Metadata => {
            let mut response = metadata(&brokers, 1, 0);
            let second = MetadataResponsePartition {
                partition_index: 1,
                leader_id: 2,
                ..MetadataResponsePartition::default()
            };
            response.topics[0].partitions.push(second);
            reply(header, &response)
        }
        ApiKey::FindCoordinator => reply(header, &coordinator()),
        ApiKey::ShareGroupHeartbeat => reply(header, &assignment()),
        ApiKey::ShareFetch if id == 2 => {
            has_hung.store(true, Ordering::SeqCst);
            Some(Segments::default())
        }
        ApiKey::ShareFetch if has_hung.load(Ordering::SeqCst) => reply(header, &record()),
        ApiKey::ShareFetch => reply(header, &ShareFetchResponse::default()),
        ApiKey::ShareAcknowledge => reply(header, &ShareAcknowledgeResponse::default()),
        _ => None,
    }
}

fn coordinator() -> FindCoordinatorResponse {
    FindCoordinatorResponse {
        coordinators: vec![Coordinator {
            key: Str::from_static("g"),
            node_id: 1,
            ..Coordinator::default()
        }],
        ..FindCoordinatorResponse::default()
    }
}

fn assignment() -> ShareGroupHeartbeatResponse {
    ShareGroupHeartbeatResponse {
        member_epoch: 1,
        heartbeat_interval_ms: 5_000,
        assignment: Some(Assignment {
            topic_partitions: vec![TopicPartitions {
                topic_id: TOPIC_ID,
                partitions: vec![0, 1],
            }],
        }),
        ..ShareGroupHeartbeatResponse::default()
    }
}

fn record() -> ShareFetchResponse {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(0, None, Some(b"v"), &[]).expect("appends");
    let partition = PartitionData {
        records: builder.build().expect("builds").bytes.into(),
        acquired_records: vec![AcquiredRecords::default()],
        ..PartitionData::default()
    };
    ShareFetchResponse {
        responses: vec![ShareFetchableTopicResponse {
            topic_id: TOPIC_ID,
            partitions: vec![partition],
        }],
        ..ShareFetchResponse::default()
    }
}

#[tokio::test]
async fn a_share_consumer_with_a_record_limit_reads_and_closes_while_a_leader_hangs() {
    let ((listener_1, address_1), (listener_2, address_2)) = (listener().await, listener().await);
    let (brokers, has_hung) = ([(1, address_1), (2, address_2)], Arc::default());
    serve(listener_1, broker(1, brokers, Arc::clone(&has_hung)));
    serve(listener_2, broker(2, brokers, has_hung));
    let bootstrap = Address::new(address_1.ip().to_string(), address_1.port());
    let client = Client::connect(Config::new(vec![bootstrap])).await;
    let config = ConsumerConfig {
        fetch_wait_max: Duration::ZERO,
        ..ConsumerConfig::default()
    };
    let share = ShareConfig::new("g", ["t"]).acquiring(ShareAcquireMode::RecordLimit);
    let connected = ShareConsumer::connect(&client.expect("connects"), config, &share).await;
    let mut consumer = connected.expect("connects");
    assert_eq!(consumer.poll(LONG).await.expect("polls").records.len(), 1);
    let unavailable: Vec<_> = consumer.unavailable_partitions().into_keys().collect();
    assert_eq!(unavailable, [TopicPartition::new("t", 1)]);
    let closed = tokio::time::timeout(LONG, consumer.close()).await;
    closed.expect("the hanging leader has nothing to confirm");
}
