//! A broker whose list of controllers has one of another cluster.

use std::time::Duration;

use rpc::proto::control::v1::DescribeQuorumRequest;
use rpc::proto::control::v1::control_client::ControlClient;
use rpc::transport::TransportConfig;
use rpc::{Error, TailEvent, status};
use tokio::time::timeout;
use tonic::Request;
use types::{ErrorCode, NodeId};

use super::harness::{
    CLUSTER_ID, Node, Single, TIMEOUT, client, create_topic, create_topic_request, join, join_as,
    registration, state,
};

const OTHER_CLUSTER: &str = "Q1-9e8PPTKOO47PxzI39VA";

/// A cluster with a longer history than that of the broker's own cluster, most of it in a snapshot.
pub(super) async fn other_cluster() -> Single {
    let other = Single::start_on(Node::of(OTHER_CLUSTER, 1)).await;
    let mut broker = registration(1, 1);
    broker.cluster_id = None;
    let _session = join_as(&other.client, &broker).await;
    for i in 0..20 {
        create_topic(&other.client, &format!("other-{i}")).await;
    }
    other.controller.make_snapshot().await;
    other
}

#[tokio::test(start_paused = true)]
async fn a_broker_gets_no_metadata_from_a_controller_of_another_cluster() {
    let (ours, theirs) = (Single::start().await, other_cluster().await);
    let client = client(&[(1, ours.connector.clone()), (2, theirs.connector.clone())]);
    client.name_cluster(CLUSTER_ID);
    let mut session = join(&client, 1).await;
    let last = ours.controller.image().offset();
    let mut tail = client.tail(last + 1, NodeId(1));
    let event = tail.next().await.expect("sound");
    assert_eq!(event, TailEvent::HighWatermark(last));

    ours.controller.shutdown().await;
    let offset = theirs.controller.image().offset();
    let alive = state(last);
    let (event, answer, created) = tokio::join!(
        timeout(TIMEOUT, tail.next()),
        session.heartbeat(&alive, TIMEOUT),
        client.forward(create_topic_request("t"), TIMEOUT),
    );
    assert!(event.is_err(), "{event:?}");
    assert!(
        matches!(answer, Err(Error::NoController { .. })),
        "{answer:?}"
    );
    assert!(
        matches!(created, Err(Error::NoController { .. })),
        "{created:?}"
    );
    assert_eq!(theirs.controller.image().offset(), offset);
    theirs.controller.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_whose_controllers_all_belong_to_another_cluster_gets_an_error_at_once() {
    let theirs = other_cluster().await;
    let client = client(&[(1, theirs.connector.clone())]);
    client.name_cluster(CLUSTER_ID);
    let asked = tokio::time::Instant::now();
    let refused = client.register(&registration(1, 1), TIMEOUT).await;
    let refused = refused.expect_err("another cluster");
    assert_eq!(refused.code(), Some(ErrorCode::InconsistentClusterId));
    assert!(asked.elapsed() < Duration::from_secs(1));
    theirs.controller.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn a_controller_refuses_a_call_that_names_another_cluster() {
    let single = Single::start().await;
    let channel = single.connector.channel(&TransportConfig::default());
    let mut stub = ControlClient::new(channel);
    let mut ask = async |cluster_id: &'static str| {
        let mut request = Request::new(DescribeQuorumRequest {});
        let headers = request.metadata_mut();
        headers.insert("raudal-cluster-id", cluster_id.parse().expect("a word"));
        stub.describe_quorum(request).await
    };
    assert!(ask(CLUSTER_ID).await.is_ok());
    let refused = ask(OTHER_CLUSTER).await.expect_err("another cluster");
    assert_eq!(
        status::error_code(&refused),
        Some(ErrorCode::InconsistentClusterId)
    );
    single.controller.shutdown().await;
}
