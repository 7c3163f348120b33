//! Names that resolve to another controller for a while, as when DNS has cached the former address of a pod.

use std::time::Duration;

use futures_util::StreamExt as _;
use rpc::proto::control::v1::TailRequest;
use rpc::proto::control::v1::control_client::ControlClient;
use rpc::proto::quorum::v1::quorum_client::QuorumClient;
use rpc::proto::quorum::v1::{Envelope, PreVoteRequest};
use rpc::transport::{
    IncomingConnections, PeerChannel, PeerConnector, TransportConfig, in_process,
};
use tokio::io::copy_bidirectional;
use tokio::time::{Instant, sleep};
use types::{ErrorCode, NodeId};

use super::harness::{CLUSTER_ID, Node, Single, TIMEOUT, client, join, registration, state, voter};
use super::other_cluster::other_cluster;
use crate::Controller;

const DNS_CACHE: Duration = Duration::from_secs(10);

/// Connects to `wrong` until the cache expires, and then to `right`. Open connections stay as they are.
fn stale_name(wrong: &PeerConnector, right: &PeerConnector) -> PeerConnector {
    let (wrong, right) = (wrong.clone(), right.clone());
    let expiry = Instant::now() + DNS_CACHE;
    let (connector, mut incoming) = in_process();
    tokio::spawn(async move {
        while let Some(Ok(mut near)) = incoming.next().await {
            let is_stale = Instant::now() < expiry;
            let target = if is_stale { &wrong } else { &right };
            if let Ok(mut far) = target.connect().await {
                tokio::spawn(async move { copy_bidirectional(&mut near, &mut far).await });
            }
        }
    });
    connector
}

type Addresses = [(i32, PeerConnector); 3];

fn listeners() -> (Addresses, [IncomingConnections; 3]) {
    let [one, two, three] = std::array::from_fn(|_| in_process());
    (
        [(1, one.0), (2, two.0), (3, three.0)],
        [one.1, two.1, three.1],
    )
}

async fn start(
    nodes: &[Node],
    addresses: &Addresses,
    listeners: impl IntoIterator<Item = IncomingConnections>,
) -> Vec<Controller> {
    let mut controllers = Vec::new();
    for (node, incoming) in nodes.iter().zip(listeners) {
        let voters = addresses.iter().map(|(id, to)| voter(*id, to)).collect();
        controllers.push(node.start(voters, incoming).await);
    }
    controllers
}

async fn leader(addresses: &Addresses) -> i32 {
    let quorum = client(addresses).describe_quorum(TIMEOUT).await;
    quorum.expect("an active controller").leader_id.0
}

async fn stop(controllers: impl IntoIterator<Item = Controller>) {
    for controller in controllers {
        controller.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_leader_replicates_to_a_voter_whose_name_led_to_another_voter() {
    let nodes = [1, 2, 3].map(Node::new);
    let (addresses, incoming) = listeners();
    let controllers = start(&nodes, &addresses, incoming).await;
    sleep(TIMEOUT).await;
    stop(controllers).await;

    let (mut addresses, [one, two, three]) = listeners();
    addresses[2].1 = stale_name(&addresses[0].1, &addresses[2].1);
    let mut controllers = start(&nodes[..2], &addresses, [one, two]).await;
    let _session = join(&client(&addresses), 1).await;
    controllers.extend(start(&nodes[2..], &addresses, [three]).await);
    assert!(controllers[2].image().broker(NodeId(1)).is_none());
    sleep(TIMEOUT).await;
    assert!(controllers[2].image().broker(NodeId(1)).is_some());
    stop(controllers).await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_finds_the_active_controller_whose_name_led_to_a_standby() {
    let (mut addresses, incoming) = listeners();
    let controllers = start(&[1, 2, 3].map(Node::new), &addresses, incoming).await;
    let active = leader(&addresses).await;
    addresses.sort_by_key(|(id, _)| *id != active);
    let direct = client(&addresses);
    let registered = direct.register(&registration(1, 1), TIMEOUT).await;
    let epoch = registered.expect("the broker is new").broker_epoch;

    addresses[0].1 = stale_name(&addresses[1].1, &addresses[0].1);
    let (mut session, alive) = (client(&addresses).session(NodeId(1), epoch), state(0));
    let (found, heartbeat) = tokio::join!(leader(&addresses), session.heartbeat(&alive, TIMEOUT));
    assert_eq!(found, active);
    heartbeat.expect("the session reaches the active controller");
    stop(controllers).await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_finds_the_controller_whose_name_led_to_another_cluster() {
    let (ours, theirs) = (Single::start().await, other_cluster().await);
    let client = client(&[(1, stale_name(&theirs.connector, &ours.connector))]);
    client.name_cluster(CLUSTER_ID);
    let started = Instant::now();
    while let Err(error) = client.describe_quorum(TIMEOUT).await {
        assert!(started.elapsed() < TIMEOUT, "{error}");
        sleep(Duration::from_millis(500)).await;
    }
    assert!(started.elapsed() >= DNS_CACHE);
    stop([ours.controller, theirs.controller]).await;
}

#[tokio::test(start_paused = true)]
async fn a_stream_continues_after_a_rejection_has_replaced_its_connection() {
    let single = Single::start().await;
    let channel = PeerChannel::new(&single.connector, &TransportConfig::default());
    let mut stub = ControlClient::new(channel.clone());
    let stream = stub.tail(TailRequest::default()).await;
    let mut stream = stream.expect("the stream opens").into_inner();
    sleep(DNS_CACHE).await;
    let for_another_voter = PreVoteRequest {
        envelope: Some(Envelope::default()),
        ..PreVoteRequest::default()
    };
    let response = QuorumClient::new(channel).pre_vote(for_another_voter).await;
    let code = rpc::status::error_code(&response.expect_err("the receiver is not voter 0"));
    assert_eq!(code, Some(ErrorCode::InvalidVoterKey));
    let replaced = Instant::now();
    while replaced.elapsed() < TIMEOUT {
        let message = stream.message().await.expect("the stream is open");
        assert!(message.is_some());
    }
    single.controller.shutdown().await;
}
