//! Nodes whose links are cut: no node raises its term in vain or leads alone.

mod lost_disks;
mod other_quorums;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use metadata::v1;
use rpc::transport::{IncomingConnections, TransportConfig, in_process, serve};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{sleep, timeout};
use types::{DirectoryId, NodeId, TopicId, Uuid};

use super::durable::{DurableStore as _, MemoryStore, StoreOperation, VoterIdentity};
use super::link::InProcessLink;
use super::raft_types::{Entry, EntryPayload, Membership};
use super::testing::{directory_id, log_id, quorum_config};
use super::*;

const PATIENCE: Duration = Duration::from_secs(60);
/// Many times the longest election timeout.
const LONG: Duration = Duration::from_secs(10);

struct Node {
    quorum: QuorumNode,
    server: tokio::task::JoinHandle<()>,
}

impl Node {
    async fn start(
        store: &Arc<MemoryStore>,
        config: QuorumConfig,
        incoming: IncomingConnections,
    ) -> Self {
        let recovered = store.recover();
        let store = Arc::<MemoryStore>::clone(store);
        let quorum = QuorumNode::start_on(store, recovered, config).await;
        let quorum = quorum.expect("an intact store");
        let mut routes = tonic::service::Routes::builder();
        routes.add_service(quorum.service());
        let routes = routes.routes();
        let server = tokio::spawn(async move {
            let transport = TransportConfig::default();
            let served = serve(routes, incoming, &transport, std::future::pending()).await;
            served.expect("a pipe");
        });
        Self { quorum, server }
    }

    /// As `kill -9`: nothing is handed over.
    async fn kill(self) {
        self.server.abort();
        self.quorum.shutdown().await;
    }

    fn term(&self) -> u64 {
        self.quorum.leadership().term
    }

    fn leads(&self) -> bool {
        self.quorum.leadership().is_self
    }
}

/// Founders that are known by their ids alone, as `controller.quorum.voters` names them.
struct Cluster {
    stores: Vec<Arc<MemoryStore>>,
    nodes: Vec<Option<Node>>,
    /// `links[from][to]`.
    links: Vec<Vec<InProcessLink>>,
}

impl Cluster {
    async fn start(count: usize) -> Self {
        Self::start_on((0..count).map(|_| Arc::default()).collect()).await
    }

    async fn start_on(stores: Vec<Arc<MemoryStore>>) -> Self {
        Self::start_with(stores, |index| directory_id(id(index))).await
    }

    async fn start_with(
        stores: Vec<Arc<MemoryStore>>,
        disk: impl Fn(usize) -> DirectoryId,
    ) -> Self {
        let count = stores.len();
        let (mut connectors, mut incomings) = (Vec::new(), Vec::new());
        for _ in 0..count {
            let (connector, incoming) = in_process();
            connectors.push(connector);
            incomings.push(incoming);
        }
        let links = |_| {
            connectors
                .iter()
                .cloned()
                .map(Some)
                .map(InProcessLink::new)
                .collect()
        };
        let mut cluster = Self {
            stores,
            nodes: Vec::new(),
            links: (0..count).map(links).collect(),
        };
        for (index, incoming) in incomings.into_iter().enumerate() {
            let config = cluster.config(index, disk(index));
            let node = Node::start(&cluster.stores[index], config, incoming).await;
            cluster.nodes.push(Some(node));
        }
        cluster
    }

    fn config(&self, own: usize, directory_id: DirectoryId) -> QuorumConfig {
        let voter = |index: usize| VoterConfig {
            node_id: node_id(index),
            node: VoterNode {
                address: address(index),
                directory_id: DirectoryId::ZERO,
            },
            connector: self.links[own][index].connector(),
        };
        QuorumConfig {
            identity: VoterIdentity {
                node_id: node_id(own),
                directory_id,
            },
            own_address: address(own),
            ..quorum_config(node_id(own).0, (0..self.links.len()).map(voter).collect())
        }
    }

    /// Ends a node as `kill -9` does, and starts it on another disk.
    async fn restart(&mut self, index: usize, store: Arc<MemoryStore>) {
        self.nodes[index].take().expect("running").kill().await;
        let config = self.config(index, directory_id(id(index)));
        self.start_node(index, store, config).await;
    }

    async fn start_node(&mut self, index: usize, store: Arc<MemoryStore>, config: QuorumConfig) {
        let (connector, incoming) = in_process();
        for from in 0..self.links.len() {
            self.links[from][index].lead_to(Some(connector.clone()));
        }
        self.stores[index] = store;
        let node = Node::start(&self.stores[index], config, incoming).await;
        self.nodes[index] = Some(node);
    }

    /// Kills these nodes, and starts them with new, empty disks.
    async fn restart_empty(&mut self, indexes: &[usize], creation: ClusterCreationPolicy) {
        for &index in indexes {
            self.nodes[index].take().expect("running").kill().await;
        }
        for &index in indexes {
            let config = QuorumConfig {
                creation,
                ..self.config(index, directory_id(70 + id(index)))
            };
            self.start_node(index, Arc::default(), config).await;
        }
    }

    fn node(&self, index: usize) -> &Node {
        self.nodes[index].as_ref().expect("running")
    }

    fn cut_off(&self, index: usize, is_cut: bool) {
        for other in 0..self.links.len() {
            self.links[index][other].cut(is_cut);
            self.links[other][index].cut(is_cut);
        }
    }

    /// The index of a leader that decides something, other than those.
    async fn leader(&self, besides: &[usize]) -> usize {
        let find = async {
            loop {
                for (index, node) in self.nodes.iter().enumerate() {
                    let node = node.as_ref().filter(|_| !besides.contains(&index));
                    if let Some(node) = node.filter(|node| node.leads())
                        && node.quorum.catch_up().await.is_ok()
                        && decide(&node.quorum, 1).await.is_ok()
                    {
                        return index;
                    }
                }
                sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(PATIENCE, find).await.expect("a leader in time")
    }

    async fn stop(self) {
        for node in self.nodes.into_iter().flatten() {
            node.kill().await;
        }
    }
}

const fn id(index: usize) -> u64 {
    index as u64 + 1
}

fn node_id(index: usize) -> NodeId {
    NodeId(i32::try_from(index).expect("small") + 1)
}

/// Has no port, so that a node which dials it instead of its link fails without a DNS query.
fn address(index: usize) -> String {
    format!("voter-{}", id(index))
}

/// Commits something: a topic, once.
async fn decide(quorum: &QuorumNode, n: u8) -> Result<(), ProposeError> {
    let topic_id = TopicId(Uuid::from_bytes([n; 16]));
    if quorum.published().image().topic_by_id(topic_id).is_some() {
        return Ok(());
    }
    let topic = v1::Topic {
        name: format!("topic-{n}"),
        topic_id: topic_id.0.as_bytes().to_vec().into(),
        ..v1::Topic::default()
    };
    let term = quorum.leadership().term;
    let records = rpc::batch::encode(vec![topic.into()]);
    quorum.propose(term, quorum.next_offset(), records).await
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_hears_nobody_keeps_its_term_and_disturbs_nobody_when_it_is_back() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader(&[]).await;
    let lonely = (leader + 1) % 3;
    let term = cluster.node(leader).term();
    cluster.cut_off(lonely, true);
    sleep(LONG).await;
    assert_eq!(cluster.node(lonely).term(), term);
    cluster.cut_off(lonely, false);
    sleep(LONG).await;
    assert!(cluster.node(leader).leads());
    assert_eq!(cluster.node(leader).term(), term);
    assert_eq!(cluster.node(lonely).term(), term);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_alone_does_not_hear_the_leader_does_not_depose_it() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader(&[]).await;
    let deaf = (leader + 1) % 3;
    let term = cluster.node(leader).term();
    cluster.links[leader][deaf].cut(true);
    cluster.links[deaf][leader].cut(true);
    sleep(LONG).await;
    assert!(cluster.node(leader).leads());
    assert_eq!(cluster.node(deaf).term(), term);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_without_a_majority_steps_down_and_another_one_decides() {
    let cluster = Cluster::start(3).await;
    let first = cluster.leader(&[]).await;
    cluster.cut_off(first, true);
    let second = cluster.leader(&[first]).await;
    assert_ne!(first, second);
    sleep(LONG).await;
    assert!(!cluster.node(first).leads(), "it has no majority");
    let own_term = cluster.node(first).term();
    assert!(own_term < cluster.node(second).term());
    decide(&cluster.node(second).quorum, 2)
        .await
        .expect("committed");
    cluster.cut_off(first, false);
    let goal = cluster.node(second).quorum.published().image().offset();
    let mut applied = cluster.node(first).quorum.published().offset();
    let caught_up = timeout(PATIENCE, applied.wait_for(|offset| *offset >= goal)).await;
    caught_up.expect("in time").expect("running");
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_is_no_longer_sure_of_itself_before_another_one_can_be_elected() {
    let cluster = Cluster::start(3).await;
    let first = cluster.leader(&[]).await;
    sleep(LONG).await;
    for index in 0..3 {
        let is_sure = cluster.node(index).quorum.has_leader_lease();
        assert_eq!(is_sure, index == first, "node {index}");
    }
    cluster.cut_off(first, true);
    sleep(QuorumTiming::default().election_timeout_min).await;
    assert!(cluster.node(first).leads(), "it has not noticed yet");
    assert!(!cluster.node(first).quorum.has_leader_lease());
    cluster.cut_off(first, false);
    sleep(LONG).await;
    let leader = cluster.leader(&[]).await;
    assert!(cluster.node(leader).quorum.has_leader_lease());
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_voter_whose_disk_was_wiped_is_told_so_and_never_votes() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader(&[]).await;
    // The last voter's disk may be put on record a moment after the first decision.
    let recorded = async {
        while cluster
            .node(leader)
            .quorum
            .members()
            .iter()
            .any(|m| m.directory_id == DirectoryId::ZERO)
        {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(PATIENCE, recorded)
        .await
        .expect("on record in time");
    let wiped = (leader + 1) % 3;
    cluster.nodes[wiped].take().expect("running").kill().await;
    let config = cluster.config(wiped, directory_id(77));
    let (_nobody_dials, incoming) = in_process();
    let node = Node::start(&Arc::default(), config, incoming).await;
    let reason = timeout(PATIENCE, node.quorum.failed()).await;
    let QuorumStopReason::ReplacedDisk { voter, own, .. } = reason.expect("told in time") else {
        panic!("another reason");
    };
    assert_eq!((voter, own), (directory_id(id(wiped)), directory_id(77)));
    assert_eq!(node.term(), 0, "it has not voted");
    node.kill().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn an_empty_store_among_those_that_cannot_tell_waits_and_does_not_vote() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader(&[]).await;
    let (wiped, other) = ((leader + 1) % 3, (leader + 2) % 3);
    for gone in [leader, wiped] {
        cluster.nodes[gone].take().expect("running").kill().await;
    }
    let config = cluster.config(wiped, directory_id(77));
    let (_nobody_dials, incoming) = in_process();
    let node = Node::start(&Arc::default(), config, incoming).await;
    sleep(LONG).await;
    assert_eq!(node.term(), 0);
    assert!(!cluster.node(other).leads(), "there is no majority");
    node.kill().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn two_empty_disks_do_not_outvote_the_one_that_remembers() {
    let cluster = Cluster::start(3).await;
    let survivor = cluster.leader(&[]).await;
    let mut stores: Vec<Arc<MemoryStore>> = (0..3).map(|_| Arc::default()).collect();
    stores[survivor] = Arc::clone(&cluster.stores[survivor]);
    cluster.stop().await;
    let disk = |index| match index == survivor {
        true => directory_id(id(index)),
        false => directory_id(70 + id(index)),
    };
    let cluster = Cluster::start_with(stores, disk).await;
    sleep(LONG).await;
    for index in 0..3 {
        assert!(!cluster.node(index).leads());
        let is_empty = index != survivor;
        assert_eq!(cluster.node(index).term() == 0, is_empty, "{index}");
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn empty_disks_create_no_cluster_while_a_voter_is_absent_unless_the_key_is_true() {
    for count in [3, 5] {
        let mut cluster = Cluster::start(count).await;
        cluster.leader(&[]).await;
        cluster.cut_off(0, true);
        let empty: Vec<_> = (1..count).collect();
        cluster
            .restart_empty(&empty, ClusterCreationPolicy::AllVoters)
            .await;
        for (is_absent, expected) in [
            (true, format!("waiting for voter 1 at {}: ", address(0))),
            (false, "controller 1 reports an existing quorum".to_owned()),
        ] {
            cluster.cut_off(0, is_absent);
            sleep(LONG).await;
            for node in empty.iter().map(|&index| cluster.node(index)) {
                assert_eq!(node.term(), 0);
                let reason = node.quorum.wait_reason().expect("waiting");
                assert!(reason.starts_with(&expected), "{reason}");
            }
        }
        cluster.cut_off(0, true);
        cluster
            .restart_empty(&empty, ClusterCreationPolicy::Majority)
            .await;
        cluster.leader(&[0]).await;
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_hands_over_is_followed_at_once() {
    let cluster = Cluster::start(3).await;
    let first = cluster.leader(&[]).await;
    // No node stands again right after an election.
    sleep(LONG).await;
    let before = tokio::time::Instant::now();
    cluster.node(first).quorum.hand_over().await;
    let second = cluster.leader(&[first]).await;
    assert_ne!(first, second);
    assert!(before.elapsed() < QuorumTiming::default().election_timeout_min);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn slow_disks_depose_nobody() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader(&[]).await;
    sleep(LONG).await;
    let term = cluster.node(leader).term();
    for store in &cluster.stores {
        store.slow_down(Duration::from_millis(1500));
    }
    for n in 2..5 {
        let decided = decide(&cluster.node(leader).quorum, n);
        let decided = timeout(PATIENCE, decided).await.expect("in time");
        decided.expect("committed");
    }
    assert!(cluster.node(leader).leads());
    assert_eq!(cluster.node(leader).term(), term);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_change_of_the_voters_is_finished_by_the_next_leader() {
    let nodes = (0..3).map(|index| {
        let node = VoterNode {
            address: address(index),
            directory_id: directory_id(id(index)),
        };
        (id(index), node)
    });
    let nodes: BTreeMap<u64, VoterNode> = nodes.collect();
    let before = BTreeSet::from([1, 2, 3]);
    let after = BTreeSet::from([1, 2]);
    let entry = |index, configs| Entry {
        log_id: log_id(1, index),
        payload: EntryPayload::Membership(Membership::new(configs, nodes.clone())),
    };
    // The leader that began it is gone; all have its first half.
    let begun = || {
        let store = Arc::new(MemoryStore::default());
        let entries = vec![
            entry(0, vec![before.clone()]),
            entry(1, vec![before.clone(), after.clone()]),
        ];
        store.submit(StoreOperation::Append(entries), Box::new(|_stored| {}));
        store
    };
    let cluster = Cluster::start_on((0..3).map(|_| begun()).collect()).await;
    let leader = cluster.leader(&[]).await;
    let voters = || {
        let members = cluster.node(leader).quorum.members();
        let voters = members.into_iter().filter(|member| member.is_voter);
        voters.map(|member| member.node_id.0).collect::<Vec<_>>()
    };
    let finished = async {
        while voters() != [1, 2] {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(PATIENCE, finished).await.expect("in time");
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_raft_panics_says_so_and_is_replaced_at_once() {
    let cluster = Cluster::start(3).await;
    let first = cluster.leader(&[]).await;
    sleep(LONG).await;
    let before = tokio::time::Instant::now();
    cluster.stores[first].panic_next();
    let decided = decide(&cluster.node(first).quorum, 2).await;
    assert!(
        matches!(decided, Err(ProposeError::Stopped(_))),
        "{decided:?}"
    );
    let failed = timeout(Duration::from_secs(1), cluster.node(first).quorum.failed()).await;
    let reason = failed.expect("known within a second").to_string();
    assert!(reason.contains("panicked"), "{reason}");
    let second = cluster.leader(&[first]).await;
    assert!(first != second && before.elapsed() < QuorumTiming::default().election_timeout_min);
    cluster.stop().await;
}

#[tokio::test]
async fn a_panic_in_a_task_of_the_node_ends_it_with_its_message() {
    let store = Arc::new(MemoryStore::default());
    let quorum = node_tests::start(&store, node_tests::alone()).await;
    quorum.local().tasks.spawn(async { panic!("on purpose") });
    let reason = timeout(PATIENCE, quorum.failed()).await.expect("in time");
    assert!(reason.to_string().contains("on purpose"), "{reason}");
    quorum.shutdown().await;
}

/// Stops a follower, sets its disk back by some decisions, and starts it again. Returns leader and follower.
async fn set_back(
    cluster: &mut Cluster,
    decisions: std::ops::Range<u8>,
    snapshot: bool,
) -> (usize, usize) {
    let leader = cluster.leader(&[]).await;
    let follower = (leader + 1) % 3;
    sleep(LONG).await;
    let copy = cluster.stores[follower].recover();
    for n in decisions {
        decide(&cluster.node(leader).quorum, n)
            .await
            .expect("committed");
    }
    if snapshot {
        let made = cluster.node(leader).quorum.make_snapshot();
        timeout(PATIENCE, made).await.expect("in time");
    }
    sleep(LONG).await;
    cluster
        .restart(follower, Arc::new(MemoryStore::holding(copy)))
        .await;
    (leader, follower)
}

#[tokio::test(start_paused = true)]
async fn a_voter_whose_disk_was_set_back_gets_everything_again_and_the_leader_survives() {
    for with_snapshot in [false, true] {
        let mut cluster = Cluster::start(3).await;
        let (leader, follower) = set_back(&mut cluster, 10..20, with_snapshot).await;
        let goal = cluster.node(leader).quorum.published().image().offset();
        let mut applied = cluster.node(follower).quorum.published().offset();
        let caught_up = timeout(PATIENCE, applied.wait_for(|offset| *offset >= goal)).await;
        caught_up.expect("in time").expect("running");
        assert!(cluster.node(leader).leads());
        // It counts again: the third may go.
        let third = 3 - leader - follower;
        cluster.nodes[third].take().expect("running").kill().await;
        let decided = decide(&cluster.node(leader).quorum, 30);
        timeout(PATIENCE, decided)
            .await
            .expect("in time")
            .expect("committed");
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_disk_was_set_back_is_elected_again_only_with_all_that_was_decided() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader(&[]).await;
    let (follower, late) = ((leader + 1) % 3, (leader + 2) % 3);
    sleep(LONG).await;
    let copy = cluster.stores[leader].recover();
    // Without the third, no node takes over while the leader is away.
    cluster.cut_off(late, true);
    for n in 10..15 {
        let decided = decide(&cluster.node(leader).quorum, n).await;
        decided.expect("committed");
    }
    cluster
        .restart(leader, Arc::new(MemoryStore::holding(copy)))
        .await;
    let next = cluster.leader(&[]).await;
    assert_eq!(next, follower, "only it has everything");
    let goal = cluster.node(next).quorum.published().image();
    assert!((10..15).all(|n| goal.topic(&format!("topic-{n}")).is_some()));
    let mut applied = cluster.node(leader).quorum.published().offset();
    let caught_up = timeout(
        PATIENCE,
        applied.wait_for(|offset| *offset >= goal.offset()),
    )
    .await;
    caught_up.expect("in time").expect("running");
    let image = cluster.node(leader).quorum.published().image();
    assert!((10..15).all(|n| image.topic(&format!("topic-{n}")).is_some()));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_quorum_that_starts_again_has_a_leader_without_waiting_for_the_former_ones_silence() {
    let cluster = Cluster::start(3).await;
    cluster.leader(&[]).await;
    sleep(LONG).await;
    let stores = cluster.stores.clone();
    cluster.stop().await;
    let before = tokio::time::Instant::now();
    let cluster = Cluster::start_on(stores).await;
    cluster.leader(&[]).await;
    assert!(before.elapsed() < QuorumTiming::default().election_timeout_min);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_voter_that_was_set_back_elects_nobody_who_lacks_what_it_had() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader(&[]).await;
    let (follower, late) = ((leader + 1) % 3, (leader + 2) % 3);
    sleep(LONG).await;
    let copy = cluster.stores[follower].recover();
    // Only the leader and the follower have these.
    cluster.cut_off(late, true);
    for n in 10..15 {
        decide(&cluster.node(leader).quorum, n)
            .await
            .expect("committed");
    }
    // The leader tells the follower what it had, and cannot send it.
    cluster
        .node(leader)
        .quorum
        .local()
        .followers
        .begin_refill(id(follower));
    cluster
        .restart(follower, Arc::new(MemoryStore::holding(copy)))
        .await;
    let knows = async {
        while !cluster.node(follower).quorum.local().probation.votes() {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(PATIENCE, knows).await.expect("told in time");
    cluster.nodes[leader].take().expect("running").kill().await;
    cluster.cut_off(late, false);
    cluster.cut_off(leader, true);
    sleep(LONG).await;
    assert!(!cluster.node(late).leads() && !cluster.node(follower).leads());
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_leader_backs_off_from_a_proxy_that_fails_every_request() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader(&[]).await;
    // The former connection closes while it is idle, so that all errors come from the proxy.
    sleep(Duration::from_millis(1)).await;
    let (proxy, mut connections) = in_process();
    cluster.links[leader][(leader + 1) % 3].lead_to(Some(proxy));
    sleep(Duration::from_millis(1)).await;
    decide(&cluster.node(leader).quorum, 2)
        .await
        .expect("committed");
    let started = tokio::time::Instant::now();
    for _ in 0..50 {
        let mut connection = connections.next().await.expect("open").expect("a pipe");
        let response = b"HTTP/1.1 503 Service Unavailable\r\n\r\n";
        connection.write_all(response).await.expect("written");
        let _closed = connection.read_to_end(&mut Vec::new()).await;
    }
    assert!(started.elapsed() >= Duration::from_secs(1));
    cluster.stop().await;
}
