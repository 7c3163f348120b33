//! Voters that come and go.

use std::sync::Arc;
use std::time::Duration;

use rpc::transport::{PeerConnector, TransportConfig, serve};
use tokio::net::TcpListener;
use tokio::time::{Instant, sleep, timeout};
use types::{DirectoryId, NodeId};

use super::durable::MemoryStore;
use super::testing::{directory_id, quorum_config};
use super::*;

const PATIENCE: Duration = Duration::from_secs(60);

/// One controller on a port of its own. The first one founds the quorum alone, the others observe it.
struct Node {
    quorum: QuorumNode,
    address: String,
    server: tokio::task::JoinHandle<()>,
}

impl Node {
    async fn start(id: i32, observed: &[&Self], joins_by_itself: bool) -> Self {
        Self::start_with(id, observed, joins_by_itself, |_| ()).await
    }

    /// With an empty disk, and `controller.quorum.voters` that names this node and the other one.
    async fn start_beside(id: i32, other: &Self, other_id: i32) -> Self {
        let other = VoterConfig {
            node_id: NodeId(other_id),
            node: VoterNode {
                address: other.address.clone(),
                directory_id: DirectoryId::ZERO,
            },
            connector: PeerConnector::tcp(other.address.clone()),
        };
        Self::start_with(id, &[], false, |config| config.voters.push(other)).await
    }

    async fn start_with(
        id: i32,
        observed: &[&Self],
        joins_by_itself: bool,
        adjust: impl FnOnce(&mut QuorumConfig),
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound").to_string();
        let directory_id = directory_id(u64::try_from(id).expect("small"));
        let voter = VoterConfig {
            node_id: NodeId(id),
            node: VoterNode {
                address: address.clone(),
                directory_id,
            },
            connector: PeerConnector::tcp(address.clone()),
        };
        let connectors = observed.iter().map(|node| node.address.clone());
        let voters = if observed.is_empty() {
            vec![voter]
        } else {
            Vec::new()
        };
        let mut config = QuorumConfig {
            own_address: address.clone(),
            joining: match joins_by_itself {
                true => AutoJoinPolicy::Always,
                false => AutoJoinPolicy::Never,
            },
            observed: connectors.map(PeerConnector::tcp).collect(),
            ..quorum_config(id, voters)
        };
        adjust(&mut config);
        let store = Arc::new(MemoryStore::default());
        let quorum = QuorumNode::start_on(store, durable::RecoveredStore::default(), config).await;
        let quorum = quorum.expect("an empty store");
        let mut routes = tonic::service::Routes::builder();
        routes.add_service(quorum.service());
        let routes = routes.routes();
        let server = tokio::spawn(async move {
            let incoming = rpc::transport::IncomingConnections::tcp(listener);
            let transport = TransportConfig::default();
            let served = serve(routes, incoming, &transport, std::future::pending()).await;
            served.expect("a port");
        });
        Self {
            quorum,
            address,
            server,
        }
    }

    async fn leads(&self) {
        until(|| self.quorum.leadership().is_self).await;
        self.quorum.catch_up().await.expect("it leads");
    }

    fn voters(&self) -> Vec<i32> {
        let members = self.quorum.members();
        let voters = members.iter().filter(|m| m.is_voter);
        voters.map(|m| m.node_id.0).collect()
    }

    fn observers(&self) -> Vec<i32> {
        let members = self.quorum.members();
        let observers = members.iter().filter(|m| !m.is_voter);
        observers.map(|m| m.node_id.0).collect()
    }

    async fn add(&self, node: &Self, id: i32) -> Result<(), MembershipChangeError> {
        let voter = VoterNode {
            address: node.address.clone(),
            directory_id: directory_id(u64::try_from(id).expect("small")),
        };
        let deadline = Instant::now() + PATIENCE;
        self.quorum.add_voter(NodeId(id), voter, deadline).await
    }

    async fn remove(
        &self,
        id: i32,
        directory_id: DirectoryId,
    ) -> Result<(), MembershipChangeError> {
        let deadline = Instant::now() + PATIENCE;
        self.quorum
            .remove_voter(NodeId(id), directory_id, deadline)
            .await
    }

    async fn stop(self) {
        self.server.abort();
        self.quorum.shutdown().await;
    }
}

async fn until(is_so: impl Fn() -> bool) {
    let waiting = async {
        while !is_so() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(PATIENCE, waiting).await.expect("in time");
}

#[tokio::test]
async fn a_controller_observes_gets_the_log_by_a_snapshot_votes_and_leads() {
    let first = Node::start(1, &[], false).await;
    first.leads().await;
    timeout(PATIENCE, first.quorum.make_snapshot())
        .await
        .expect("a snapshot in time");
    let second = Node::start(2, &[&first], false).await;
    until(|| first.observers() == [2]).await;
    let third = Node::start(3, &[&second], false).await;
    until(|| first.observers() == [2, 3]).await;

    assert_eq!(first.add(&second, 2).await, Ok(()));
    assert_eq!(first.add(&third, 3).await, Ok(()));
    assert_eq!(first.voters(), [1, 2, 3]);
    assert_eq!(
        first.add(&third, 3).await,
        Err(MembershipChangeError::Duplicate(NodeId(3)))
    );
    let wrong = directory_id(9);
    assert_eq!(
        first.remove(3, wrong).await,
        Err(MembershipChangeError::NotFound(NodeId(3), wrong))
    );
    assert_eq!(
        second.add(&third, 3).await,
        Err(MembershipChangeError::NotLeader)
    );

    // The leader takes its own vote, and another one leads.
    assert_eq!(first.remove(1, directory_id(1)).await, Ok(()));
    until(|| second.quorum.leadership().is_self || third.quorum.leadership().is_self).await;
    let leader = match second.quorum.leadership().is_self {
        true => &second,
        false => &third,
    };
    leader.quorum.catch_up().await.expect("it leads");
    assert_eq!(leader.voters(), [2, 3]);
    assert_eq!(leader.observers(), [1], "it goes on reading");
    let goal = leader.quorum.next_offset() - 1;
    until(|| first.quorum.published().image().offset() >= goal).await;
    for node in [first, second, third] {
        node.stop().await;
    }
}

#[tokio::test]
async fn an_empty_controller_finds_a_leader_that_its_settings_do_not_name() {
    let first = Node::start(1, &[], false).await;
    first.leads().await;
    let added = Node::start(5, &[&first], false).await;
    until(|| first.observers() == [5]).await;
    assert_eq!(first.add(&added, 5).await, Ok(()));
    assert_eq!(first.remove(1, directory_id(1)).await, Ok(()));
    added.leads().await;

    let empty = Node::start_beside(2, &first, 1).await;
    until(|| added.observers() == [1, 2]).await;
    for node in [empty, first, added] {
        node.stop().await;
    }
}

#[tokio::test]
async fn the_only_voter_keeps_its_vote_and_one_that_wants_to_join_does() {
    let first = Node::start(1, &[], false).await;
    first.leads().await;
    assert_eq!(
        first.remove(1, directory_id(1)).await,
        Err(MembershipChangeError::LastVoter(NodeId(1)))
    );
    let second = Node::start(2, &[&first], true).await;
    until(|| first.voters() == [1, 2]).await;
    second.stop().await;
    first.stop().await;
}

#[tokio::test]
async fn a_controller_without_a_vote_is_forgotten() {
    let first = Node::start(1, &[], false).await;
    first.leads().await;
    let second = Node::start(2, &[&first], false).await;
    until(|| first.observers() == [2]).await;
    assert_eq!(first.add(&second, 2).await, Ok(()));
    let forget = async |id| {
        let deadline = Instant::now() + PATIENCE;
        first.quorum.forget_observer(NodeId(id), deadline).await
    };
    assert_eq!(
        forget(2).await,
        Err(MembershipChangeError::Votes(NodeId(2)))
    );
    assert_eq!(
        forget(7).await,
        Err(MembershipChangeError::Unknown(NodeId(7)))
    );
    assert_eq!(first.remove(2, directory_id(2)).await, Ok(()));
    second.stop().await;
    assert_eq!(first.observers(), [2]);
    assert_eq!(forget(2).await, Ok(()));
    assert_eq!((first.voters(), first.observers()), (vec![1], vec![]));
    first.stop().await;
}

#[tokio::test]
async fn a_controller_that_is_forgotten_while_it_runs_is_taken_in_again() {
    let first = Node::start(1, &[], false).await;
    first.leads().await;
    let second = Node::start(2, &[&first], false).await;
    until(|| first.observers() == [2]).await;
    let deadline = Instant::now() + PATIENCE;
    let forgotten = first.quorum.forget_observer(NodeId(2), deadline).await;
    assert_eq!(forgotten, Ok(()));
    until(|| first.observers() == [2]).await;
    second.stop().await;
    first.stop().await;
}

#[tokio::test]
async fn a_controller_that_is_away_does_not_become_a_voter() {
    let first = Node::start(1, &[], false).await;
    first.leads().await;
    let nobody = VoterNode {
        address: "127.0.0.1:1".to_owned(),
        directory_id: directory_id(2),
    };
    let deadline = Instant::now() + Duration::from_millis(300);
    let added = first.quorum.add_voter(NodeId(2), nobody, deadline).await;
    assert_eq!(added, Err(MembershipChangeError::Lagging(NodeId(2))));
    assert_eq!((first.voters(), first.observers()), (vec![1], vec![]));
    first.stop().await;
}
