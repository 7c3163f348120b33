//! Which replication streams a follower accepts on the port where clients connect.

use rpc::replication::{
    AckReceiver, DialError, FollowerAck, FrameSender, IncarnationToken, LeaderFrame, LeaderOffsets,
    MessageToLeader, ReconcileAction, ReplicationLane, StreamHello, WireMessageToFollower, dial,
};
use rpc::requests::{CallOrigin, InterBrokerHandler as _};
use rpc::transport::{PeerConnector, TransportConfig};
use types::{BrokerEpoch, LeaderEpoch};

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

/// A leader of an older version, in a cluster that has not finalized the level that needs tokens.
#[tokio::test]
async fn a_leader_that_knows_of_no_tokens_replicates_until_every_broker_does() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    let wrong = speak(&pair, Some(IncarnationToken::of(Uuid::ONE)), |_| ()).await;
    error(wrong);
    let (frames, mut answers) = speak(&pair, None, |_| ()).await.expect("welcome");
    let open = WireMessageToFollower::Open {
        handle: 1,
        topic_id: topic_id("t"),
        partition: 0,
        leader_epoch: LeaderEpoch(0),
        leader_ranges: None,
    };
    let items = vec![open];
    frames.send(LeaderFrame::new(items)).await.expect("open");
    let position = answers.next().await.expect("a position");
    assert!(matches!(
        position.items[..],
        [MessageToLeader::Position { .. }]
    ));
    // The level is raised while the stream is open: it goes on.
    let offsets = LeaderOffsets::default();
    let reconcile = ReconcileAction::Follow { offset: 0, offsets };
    let follow = WireMessageToFollower::Reconcile {
        handle: 1,
        reconcile,
    };
    let append = WireMessageToFollower::Append {
        handle: 1,
        base_offset: 0,
        offsets,
        batches: vec![batch(&["a"])],
    };
    let items = vec![follow, append];
    frames.send(LeaderFrame::new(items)).await.expect("open");
    let written = MessageToLeader::Ack {
        handle: 1,
        acked: FollowerAck {
            log_end_offset: 1,
            log_start_offset: 0,
        },
    };
    while !answers.next().await.expect("open").items.contains(&written) {}
    error(speak(&pair, None, |_| ()).await);
}
