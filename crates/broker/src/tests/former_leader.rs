//! A leader's former process, back from a long pause: it has the id and reads the leader epoch, and its log
//! is old.

use rpc::replication::{
    AckReceiver, DialError, FollowerRejection, FrameSender, IncarnationToken, LeaderFrame,
    MessageToLeader, ReplicationLane, StreamHello, WireMessageToFollower, dial,
};
use rpc::transport::{PeerConnector, TransportConfig};
use types::{BrokerEpoch, LeaderEpoch};

use super::pair::Pair;
use super::*;

type Stream = (FrameSender, AckReceiver);

/// Speaks to the follower as a process of broker 1.
async fn speak_as(pair: &Pair, process: BrokerEpoch) -> Result<Stream, DialError> {
    let hello = StreamHello {
        cluster_id: "cluster".to_owned(),
        leader: NodeId(1),
        leader_broker_epoch: process,
        follower: NodeId(2),
        follower_broker_epoch: pair.follower.state.core.broker_epoch(),
        lane: ReplicationLane::Live,
        token: Some(IncarnationToken::of(Uuid::from_bytes([2; 16]))),
    };
    let connector = PeerConnector::tcp(pair.follower.address.to_string());
    dial(&connector, &TransportConfig::bulk(), hello).await
}

/// Opens the partition in that leader epoch and returns the answer.
async fn open((frames, answers): &mut Stream, leader_epoch: i32) -> MessageToLeader {
    let open = WireMessageToFollower::Open {
        handle: 1,
        topic_id: topic_id("t"),
        partition: 0,
        leader_epoch: LeaderEpoch(leader_epoch),
        lost_end: 0,
    };
    let frame = LeaderFrame {
        reference: None,
        items: vec![open],
    };
    frames.send(frame).await.expect("sent");
    answers.next().await.expect("answered").items[0]
}

/// Another process registers as broker 1, and leads again in leader epoch 2.
fn replacement(pair: &Pair) -> [Vec<MetadataRecord>; 2] {
    let leads_again = v1::PartitionChange {
        topic_id: topic_id("t").0.as_bytes().to_vec().into(),
        index: 0,
        partition_epoch: 2,
        isr: Some(v1::NodeList { nodes: vec![1, 2] }),
        leader: Some(1),
        ..v1::PartitionChange::default()
    };
    [vec![pair.registration(1, 3)], vec![leads_again.into()]]
}

#[tokio::test]
async fn a_follower_turns_away_a_process_that_is_not_registered_any_more() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["a"]));
    pair.agrees_at(1).await;
    let former = pair.leader.state.core.broker_epoch();
    let mut stream = speak_as(&pair, former).await.expect("registered still");
    for records in replacement(&pair) {
        pair.follower.apply(&records).await;
    }
    let answer = open(&mut stream, 2).await;
    let reason = FollowerRejection::StaleEpoch {
        current: LeaderEpoch(2),
    };
    assert_eq!(answer, MessageToLeader::Refused { handle: 1, reason });
    let refused = speak_as(&pair, former).await.map(|_| ());
    assert!(matches!(refused, Err(DialError::Refused(_))), "{refused:?}");
    assert_eq!(pair.follower.position(), (1, 1));
}

#[tokio::test]
async fn a_follower_lets_a_process_wait_whose_registration_it_has_not_heard_of() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    let next = BrokerEpoch(pair.follower.state.core.image().offset() + 1);
    let mut stream = speak_as(&pair, next).await.expect("it may be registered");
    let replacement = replacement(&pair);
    let (answer, ()) = tokio::join!(open(&mut stream, 2), async {
        for records in &replacement {
            pair.follower.apply(records).await;
        }
    });
    assert!(
        matches!(answer, MessageToLeader::Position { .. }),
        "{answer:?}"
    );
}
