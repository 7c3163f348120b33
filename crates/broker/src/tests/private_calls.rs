//! The calls between brokers that Kafka does not have, beside a broker of version 0.5.0.

use bytes::Bytes;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use rpc::proto::requests::v1::{CleanOffsetRequest, StrayLogsRequest, stray_logs_request};
use rpc::requests::{InterBrokerError, InterBrokerRequest, PrivateRequest as _};

use super::pair::Pair;
use super::*;
use crate::peers::topic_id_to_wire;

#[tokio::test]
async fn the_reinterpreted_requests_of_the_former_release_get_errors() {
    let mut pair = Pair::new().await;
    pair.leader.receive();
    let core = &pair.follower.state.core;
    let (peers, epoch) = (&core.peers, core.broker_epoch());
    let by_id = topic_id("t").0.to_string();
    for (name, timestamp) in [("t", i64::MIN), (&*by_id, i64::MIN + 1)] {
        let request = ListOffsetsRequest {
            topics: vec![ListOffsetsTopic {
                name: name.into(),
                partitions: vec![ListOffsetsPartition {
                    timestamp,
                    ..ListOffsetsPartition::default()
                }],
            }],
            ..ListOffsetsRequest::default()
        };
        let response = peers.call(epoch, NodeId(1), &request, 6).await;
        let found = &response.expect("a response").topics[0].partitions[0];
        // That release reads an offset from 0 as a clean offset, and UNKNOWN_TOPIC_ID as a deleted topic.
        assert_eq!(
            (found.error_code, found.offset),
            (ErrorCode::InvalidRequest.to_wire(), -1)
        );
    }
    let fetch = peers.call(epoch, NodeId(1), &FetchRequest::default(), 18);
    assert!(fetch.await.is_none());
}

#[tokio::test]
async fn an_unknown_or_invalid_private_request_fails_alone() {
    let mut pair = Pair::new().await;
    pair.leader.receive();
    let core = &pair.follower.state.core;
    let (peers, epoch) = (&core.peers, core.broker_epoch());
    let valid = CleanOffsetRequest {
        topic_id: topic_id_to_wire(topic_id("t")),
        ..CleanOffsetRequest::default()
    };
    let log = stray_logs_request::Log {
        topic_id: valid.topic_id.clone(),
        ..stray_logs_request::Log::default()
    };
    let too_many = StrayLogsRequest {
        logs: vec![log; 501],
    };
    let invalid = [
        InterBrokerRequest {
            api_key: i16::MAX,
            ..valid.to_wire()
        },
        InterBrokerRequest {
            version: 1,
            ..valid.to_wire()
        },
        InterBrokerRequest {
            body: Bytes::from_static(&[0xff]),
            ..valid.to_wire()
        },
        CleanOffsetRequest::default().to_wire(),
        too_many.to_wire(),
    ];
    let failing = invalid.map(|request| peers.call_raw(epoch, NodeId(1), request));
    let behind = peers.call_private(epoch, NodeId(1), &valid);
    for call in failing {
        let result = call.expect("an address").await;
        assert_eq!(result, Err(InterBrokerError::NotServed));
    }
    assert!(behind.await.is_some());
}
