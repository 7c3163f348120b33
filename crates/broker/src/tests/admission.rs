//! Which replication streams a follower accepts on the port where clients connect.

use rpc::replication::{
    AckReceiver, DialError, FrameSender, IncarnationToken, ReplicationLane, StreamHello, dial,
};
use rpc::requests::{CallOrigin, InterBrokerHandler as _};
use rpc::transport::{PeerConnector, TransportConfig};
use types::BrokerEpoch;

use super::pair::Pair;
use super::*;
use crate::lifecycle::rpc_handler::BrokerRpcHandler;

/// Opens a stream to the follower as its leader does.
async fn speak(
    pair: &Pair,
    token: Option<IncarnationToken>,
    edit: impl FnOnce(&mut StreamHello),
) -> Result<(FrameSender, AckReceiver), DialError> {
    let mut hello = StreamHello {
        cluster_id: "cluster".to_owned(),
        leader: NodeId(1),
        leader_broker_epoch: pair.leader.state.core.broker_epoch(),
        follower: NodeId(2),
        follower_broker_epoch: pair.follower.state.core.broker_epoch(),
        lane: ReplicationLane::Live,
        token,
    };
    edit(&mut hello);
    let connector = PeerConnector::tcp(pair.follower.address.to_string());
    dial(&connector, &TransportConfig::bulk(), hello).await
}

/// What the caller is told.
fn error<T>(spoken: Result<T, DialError>) -> String {
    match spoken.map(|_| ()) {
        Err(DialError::Refused(reason)) => reason,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_caller_without_the_token_is_refused_and_the_log_is_untouched() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["a"]));
    pair.agrees_at(1).await;
    let incarnation = Uuid::from_bytes([2; 16]);
    for token in [None, Some(IncarnationToken::of(Uuid::ONE))] {
        error(speak(&pair, token, |_| ()).await);
    }
    pair.leader.produce(&batch(&["b"]));
    pair.agrees_at(2).await;
    let known = speak(&pair, Some(IncarnationToken::of(incarnation)), |_| ()).await;
    assert!(known.is_ok(), "{known:?}");
}

#[tokio::test]
async fn a_broker_of_a_copied_cluster_has_the_token_but_may_send_no_request() {
    let pair = Pair::new().await;
    let handler = BrokerRpcHandler(Arc::clone(&pair.follower.state));
    let token = IncarnationToken::of(Uuid::from_bytes([2; 16]));
    let registered = pair.leader.state.core.broker_epoch();
    for (broker_epoch, expected) in [(registered, true), (BrokerEpoch(registered.0 + 100), false)] {
        let origin = CallOrigin {
            node: NodeId(1),
            broker_epoch,
        };
        assert_eq!(handler.admits(origin, token), expected);
    }
}

#[tokio::test]
async fn every_refusal_reads_the_same() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    let token = Some(IncarnationToken::of(Uuid::from_bytes([2; 16])));
    let reasons = [
        error(speak(&pair, None, |_| ()).await),
        error(speak(&pair, None, |hello| hello.cluster_id.push('x')).await),
        error(speak(&pair, None, |hello| hello.follower = NodeId(3)).await),
        error(
            speak(&pair, None, |hello| {
                hello.follower_broker_epoch = BrokerEpoch(7);
            })
            .await,
        ),
        error(
            speak(&pair, token, |hello| {
                hello.leader_broker_epoch = BrokerEpoch(1);
            })
            .await,
        ),
        error(speak(&pair, token, |hello| hello.leader = NodeId(9)).await),
    ];
    assert!(reasons.iter().all(|reason| *reason == reasons[0]));
    assert!(!reasons[0].contains(char::is_numeric), "{}", reasons[0]);
}
