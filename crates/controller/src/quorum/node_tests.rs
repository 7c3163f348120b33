//! Nodes of a quorum: alone, coming back, and three of them.

use std::sync::Arc;
use std::time::Duration;

use ::types::{NodeId, TopicId, Uuid};
use metadata::{MetadataRecord, v1};
use rpc::transport::{IncomingConnections, PeerConnector, TransportConfig, in_process, serve};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::durable::MemoryStore;
use super::testing::{directory_id, quorum_config};
use super::*;
use crate::quorum::leadership::QuorumLeadership;

const TIMEOUT: Duration = testkit::TIMEOUT;

pub(super) fn voter(id: i32, connector: PeerConnector) -> VoterConfig {
    VoterConfig {
        node_id: NodeId(id),
        node: VoterNode {
            address: format!("c{id}:9093"),
            directory_id: directory_id(u64::try_from(id).expect("small")),
        },
        connector,
    }
}

pub(super) fn alone() -> QuorumConfig {
    quorum_config(1, vec![voter(1, PeerConnector::tcp("c1:9093"))])
}

pub(super) async fn start(store: &Arc<MemoryStore>, config: QuorumConfig) -> QuorumNode {
    let recovered = store.recover();
    let started = QuorumNode::start_on(Arc::<MemoryStore>::clone(store), recovered, config);
    started.await.expect("an intact store")
}

async fn leader_term(quorum: &QuorumNode) -> u64 {
    let mut watch = quorum.watch_leadership();
    let leads = async {
        loop {
            let QuorumLeadership { term, is_self, .. } = watch.current();
            if is_self {
                return term;
            }
            watch.changed().await;
        }
    };
    timeout(TIMEOUT, leads).await.expect("an election in time")
}

fn topic(n: u8) -> MetadataRecord {
    let topic = v1::Topic {
        name: format!("topic-{n}"),
        topic_id: topic_id(n).0.as_bytes().to_vec().into(),
        ..v1::Topic::default()
    };
    topic.into()
}

fn topic_id(n: u8) -> TopicId {
    TopicId(Uuid::from_bytes([n; 16]))
}

async fn propose(quorum: &QuorumNode, record: MetadataRecord) -> Result<(), ProposeError> {
    let term = quorum.leadership().term;
    let records = rpc::batch::encode(vec![record]);
    quorum.propose(term, quorum.next_offset(), records).await
}

#[tokio::test]
async fn a_lone_voter_leads_at_once_and_again_after_a_restart() {
    let store = Arc::new(MemoryStore::default());
    let quorum = start(&store, alone()).await;
    leader_term(&quorum).await;
    quorum.catch_up().await.expect("nobody else to ask");
    propose(&quorum, topic(1)).await.expect("committed");
    let before = quorum.published().image();
    assert!(before.topic("topic-1").is_some());
    quorum.shutdown().await;

    let quorum = start(&store, alone()).await;
    leader_term(&quorum).await;
    quorum.catch_up().await.expect("nobody else to ask");
    assert!(quorum.published().image().topic("topic-1").is_some());
    propose(&quorum, topic(2)).await.expect("committed");
    quorum.shutdown().await;
}

#[tokio::test]
async fn a_decision_made_on_an_old_log_has_no_effect() {
    let store = Arc::new(MemoryStore::default());
    let quorum = start(&store, alone()).await;
    let term = leader_term(&quorum).await;
    quorum.catch_up().await.expect("nobody else to ask");
    let stale = quorum.next_offset();
    propose(&quorum, topic(1)).await.expect("committed");

    let records = rpc::batch::encode(vec![topic(2)]);
    let late = quorum.propose(term, stale, records.clone()).await;
    assert_eq!(late, Err(ProposeError::Void));
    let deposed = quorum
        .propose(term + 1, quorum.next_offset(), records)
        .await;
    assert_eq!(deposed, Err(ProposeError::Void));
    let image = quorum.published().image();
    assert!(image.topic("topic-2").is_none());
    // Void entries count all the same: offsets never have gaps.
    assert_eq!(image.offset() + 1, quorum.next_offset());
    quorum.shutdown().await;
}

#[tokio::test]
async fn the_tail_goes_on_from_one_snapshot_for_all_readers_when_the_log_is_purged() {
    let store = Arc::new(MemoryStore::default());
    let quorum = start(&store, alone()).await;
    leader_term(&quorum).await;
    quorum.catch_up().await.expect("nobody else to ask");
    for n in 1..=5 {
        propose(&quorum, topic(n)).await.expect("committed");
    }
    let TailPiece::Entries(all) = quorum.published().tail(0, usize::MAX) else {
        panic!("the log is whole");
    };
    let next = quorum.next_offset();
    assert_eq!(i64::try_from(all.len()), Ok(next));

    timeout(TIMEOUT, quorum.make_snapshot())
        .await
        .expect("a snapshot in time");
    let [first, second] = [0, 1].map(|from| match quorum.published().tail(from, usize::MAX) {
        TailPiece::Snapshot(offset, data) => (offset, data.as_ptr().addr()),
        other => panic!("the log is purged: {other:?}"),
    });
    assert_eq!((first.0 + 1, first), (next, second));
    assert!(matches!(
        quorum.published().tail(next, usize::MAX),
        TailPiece::Nothing
    ));
    quorum.shutdown().await;

    // The snapshot is all that is left, and all that is needed.
    let quorum = start(&store, alone()).await;
    leader_term(&quorum).await;
    quorum.catch_up().await.expect("nobody else to ask");
    assert_eq!(quorum.published().image().topic_count(), 5);
    quorum.shutdown().await;
}

#[tokio::test]
async fn a_snapshot_purges_large_entries_although_there_are_few() {
    let mut config = alone();
    config.snapshots = SnapshotPolicy {
        bytes_kept: 1000,
        ..SnapshotPolicy::default()
    };
    let quorum = start(&Arc::new(MemoryStore::default()), config).await;
    leader_term(&quorum).await;
    quorum.catch_up().await.expect("nobody else to ask");
    let first = quorum.next_offset();
    for n in 1..=50 {
        propose(&quorum, topic(n)).await.expect("committed");
    }
    let raft = &quorum.local().raft;
    raft.trigger().snapshot().await.expect("a running node");
    let mut metrics = raft.metrics();
    let purged = metrics.wait_for(|m| m.purged.is_some_and(|id| id.index >= first.cast_unsigned()));
    let purged = timeout(TIMEOUT, purged).await.expect("a purge in time");
    drop(purged.expect("a running node"));
    let newest = quorum
        .published()
        .tail(quorum.next_offset() - 5, usize::MAX);
    assert!(matches!(newest, TailPiece::Entries(_)), "{newest:?}");
    quorum.shutdown().await;
}

#[tokio::test]
async fn a_start_purges_what_the_last_snapshot_covers() {
    let store = Arc::new(MemoryStore::default());
    let mut without_purge = alone();
    without_purge.snapshots = SnapshotPolicy {
        entry_count: 1,
        ..SnapshotPolicy::default()
    };
    let quorum = start(&store, without_purge).await;
    let mut metrics = quorum.local().raft.metrics();
    let snapshot = timeout(TIMEOUT, metrics.wait_for(|m| m.snapshot.is_some())).await;
    drop(snapshot.expect("a snapshot in time"));
    quorum.shutdown().await;

    let quorum = start(&store, alone()).await;
    let mut metrics = quorum.local().raft.metrics();
    let purged = timeout(TIMEOUT, metrics.wait_for(|m| m.purged.is_some())).await;
    drop(purged.expect("a purge in time").expect("a running node"));
    quorum.shutdown().await;
}

struct Trio {
    quorums: Vec<QuorumNode>,
    servers: Vec<JoinHandle<()>>,
}

impl Trio {
    async fn start() -> Self {
        let pipes: Vec<(PeerConnector, IncomingConnections)> =
            (0..3).map(|_| in_process()).collect();
        let (connectors, incomings): (Vec<_>, Vec<_>) = pipes.into_iter().unzip();
        let voters = || {
            let ids = 1..;
            ids.zip(&connectors)
                .map(|(id, c)| voter(id, c.clone()))
                .collect()
        };
        let mut trio = Self {
            quorums: Vec::new(),
            servers: Vec::new(),
        };
        for (id, incoming) in (1..).zip(incomings) {
            let store = Arc::new(MemoryStore::default());
            let quorum = start(&store, quorum_config(id, voters())).await;
            let mut routes = tonic::service::Routes::builder();
            routes.add_service(quorum.service());
            trio.servers.push(tokio::spawn(async move {
                let transport = TransportConfig::default();
                let served = serve(
                    routes.routes(),
                    incoming,
                    &transport,
                    std::future::pending(),
                );
                served.await.expect("an in-process pipe");
            }));
            trio.quorums.push(quorum);
        }
        trio
    }

    /// The leader among those that run.
    async fn leader(&self) -> &QuorumNode {
        let elections = self.quorums.iter().map(|q| Box::pin(leader_term(q)));
        let (_, index, _) = futures_util::future::select_all(elections).await;
        &self.quorums[index]
    }

    /// Commits a topic with the leader. Founders may all stand for election at once, so the first
    /// leader need not be the one that stays.
    async fn commit(&self, n: u8) -> &QuorumNode {
        let commit = async {
            loop {
                let leader = self.leader().await;
                if leader.catch_up().await.is_err() {
                    continue;
                }
                let is_there = leader
                    .published()
                    .image()
                    .topic_by_id(topic_id(n))
                    .is_some();
                if is_there || propose(leader, topic(n)).await.is_ok() {
                    return leader;
                }
            }
        };
        timeout(TIMEOUT, commit)
            .await
            .expect("a stable leader in time")
    }

    async fn stop(self) {
        for quorum in &self.quorums {
            quorum.shutdown().await;
        }
        for server in self.servers {
            server.abort();
        }
    }
}

async fn reaches(quorum: &QuorumNode, offset: i64) {
    let mut applied = quorum.published().offset();
    let reached = applied.wait_for(|o| *o >= offset);
    timeout(TIMEOUT, reached)
        .await
        .expect("replicated in time")
        .expect("a running node");
}

#[tokio::test]
async fn three_voters_elect_replicate_and_agree() {
    let trio = Trio::start().await;
    let leader = trio.commit(1).await;
    let offset = leader.published().image().offset();
    let hash = metadata::content_hash(&leader.published().image());
    for quorum in &trio.quorums {
        reaches(quorum, offset).await;
        let image = quorum.published().image();
        assert_eq!(metadata::content_hash(&image), hash);
        assert!(quorum.leader_hint().is_some());
    }
    trio.stop().await;
}

#[tokio::test]
async fn two_of_three_voters_go_on_without_their_leader() {
    let mut trio = Trio::start().await;
    let first = trio.commit(1).await.node_id();
    let index = usize::try_from(first.0 - 1).expect("small");
    trio.servers.remove(index).abort();
    trio.quorums.remove(index).shutdown().await;

    let second = trio.commit(2).await;
    assert_ne!(second.node_id(), first);
    assert!(second.published().image().topic("topic-1").is_some());
    trio.stop().await;
}
