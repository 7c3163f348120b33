//! No second cluster appears unnoticed: not from nodes that ran alone before, and not from lost disks.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use protocol::Str;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};

use super::lost_disks::configure;
use super::{Node, Nodes, ids, until};
use crate::support::{Client, Server, raudal, run, write};

const FORBID: &str = "raudal.auto.create.cluster.enable=false";
const ALLOW_MAJORITY: &str = "raudal.auto.create.cluster.enable=true";

/// A node that is not expected to become ready. Killed when dropped.
pub(super) struct WaitingNode(Child);

impl WaitingNode {
    /// Starts the node, and returns once it has logged a line with this text.
    fn start(node: &Node, args: &[&str], text: &str) -> Self {
        let mut command = raudal(node.dir.path(), &["server.properties"]);
        command.args(args);
        Self::spawn(command, text)
    }

    pub(super) fn spawn(mut command: Command, text: &str) -> Self {
        let child = command.stderr(Stdio::piped()).spawn();
        let mut waiting = Self(child.expect("the binary starts"));
        let log = BufReader::new(waiting.0.stderr.as_mut().expect("piped"));
        for line in log.lines().map_while(Result::ok) {
            assert!(!line.contains("log_dirs="), "the node has started: {line}");
            if line.contains(text) {
                return waiting;
            }
        }
        panic!("the node ended without logging {text:?}");
    }
}

impl Drop for WaitingNode {
    fn drop(&mut self) {
        let _ended = self.0.kill();
        let _reaped = self.0.wait();
    }
}

impl Node {
    /// Runs once without any quorum keys, creates the topic `own`, and returns the cluster id.
    fn run_alone(&self) -> serde_json::Value {
        let (id, port) = (self.id, &self.ports.0);
        let text = format!("node.id={id}\nlog.dirs=data\nlisteners=PLAINTEXT://127.0.0.1:{port}\n");
        write(self.dir.path(), &text);
        let server = self.start();
        assert_eq!(Client::connect(server.port()).create_topic("own", 1), 0);
        let cluster_id = server.started["cluster_id"].clone();
        assert_eq!(server.stop(), 0);
        cluster_id
    }

    fn wipe(&self) {
        std::fs::remove_dir_all(self.dir.path().join("data")).expect("it has run");
    }

    /// The exit code and the output of a start that fails.
    fn error(&self, args: &[&str]) -> (Option<i32>, String) {
        let output = run(self.dir.path(), &[&["server.properties"], args].concat());
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        (output.status.code(), text)
    }
}

#[test]
fn nodes_that_ran_alone_warn_or_refuse_and_become_one_cluster_as_the_message_says() {
    let nodes = Nodes::new(3);
    let [first, second, third] = &nodes.0[..] else {
        unreachable!("there are three")
    };
    let cluster_id = first.run_alone();
    second.run_alone();
    nodes.configure_static();

    let kept = first.start();
    let log = kept.log.join("\n");
    let expected = [
        "lists 1,2,3, but the only voter of this cluster is 1",
        "add-voter",
        "empty",
    ];
    assert!(expected.iter().all(|part| log.contains(part)), "{log}");

    let (code, said) = second.error(&[]);
    assert_eq!(code, Some(6), "{said}");
    assert!(
        said.contains("controller 1 belongs to another cluster"),
        "{said}"
    );

    second.wipe();
    let client = Client::connect(kept.port());
    let mut joined = Vec::new();
    for node in [second, third] {
        let server = node.start();
        assert_eq!(server.started["cluster_id"], cluster_id);
        let add = AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: 30_000,
            voter_id: node.id,
            voter_directory_id: node.directory_id(),
            listeners: vec![Listener {
                name: Str::from_static("CONTROLLER"),
                host: Str::from_static("127.0.0.1"),
                port: node.ports.1.number(),
            }],
            ack_when_committed: true,
        };
        assert_eq!(client.ask(&add, 1).error_code, 0);
        joined.push(server);
    }
    until(&client, |quorum| ids(&quorum.current_voters) == [1, 2, 3]);

    // The others can reach the first node at its new address, so it rejoins after they have elected a leader.
    kept.kill();
    let client = Client::connect(joined[0].port());
    until(&client, |quorum| quorum.leader_id > 1);
    let log = first.start().log.join("\n");
    assert!(!log.contains("configured voters differ"), "{log}");
    assert_eq!(client.metadata("own", false).topics[0].error_code, 0);
}

#[test]
fn a_lone_voter_keeps_its_log_beside_another_cluster_with_the_same_id() {
    let nodes = Nodes::new(3);
    let lone = &nodes.0[0];
    let cluster_id = lone.run_alone();
    let own_file =
        std::fs::read_to_string(lone.dir.path().join("server.properties")).expect("written");
    nodes.configure_static();
    configure(&nodes, ALLOW_MAJORITY);
    let others: Vec<Server> = std::thread::scope(|scope| {
        let cluster_id = cluster_id.as_str().expect("a text");
        let starts = [1, 2]
            .map(|n| &nodes.0[n])
            .map(|node| scope.spawn(|| node.start_with_cluster_id(cluster_id)));
        starts.map(|start| start.join().expect("started")).into()
    });
    let (code, said) = lone.error(&[]);
    assert_eq!(code, Some(6), "{said}");

    // With a file that does not list them, the node serves, and the other leader's entries do not reach its log.
    let listener = format!(
        "process.roles=broker,controller\ncontroller.listener.names=CONTROLLER\n\
         listeners=PLAINTEXT://127.0.0.1:{},CONTROLLER://127.0.0.1:{}\n",
        lone.ports.0, lone.ports.1
    );
    write(lone.dir.path(), &format!("{own_file}{listener}"));
    let server = lone.start();
    assert_eq!(
        Client::connect(others[0].port()).create_topic("theirs", 1),
        0
    );
    let client = Client::connect(server.port());
    assert_eq!(client.create_topic("later", 1), 0);
    assert_eq!(client.metadata("own", false).topics[0].error_code, 0);
    assert_eq!(server.stop(), 0);

    // Its disk was not put on the other cluster's record, so it can still join with an empty one.
    lone.wipe();
    nodes.configure_static();
    lone.start();
}

#[test]
fn a_node_that_waits_for_a_voter_of_another_cluster_says_so() {
    let nodes = Nodes::new(3);
    nodes.0[0].run_alone();
    nodes.configure_static();
    let _other_cluster = nodes.0[0].start();
    let args = [
        "format",
        "-c",
        "server.properties",
        "--cluster-id",
        "another",
    ];
    assert!(run(nodes.0[1].dir.path(), &args).status.success());
    WaitingNode::start(&nodes.0[1], &[], "a controller belongs to another cluster");
}

#[test]
fn empty_controllers_name_the_absent_voter_and_create_the_cluster_when_it_arrives_empty() {
    let nodes = Nodes::new(3);
    nodes.configure_static();
    let absent = format!(
        "waiting for voter 3 at 127.0.0.1:{}: this controller has no metadata log, and an absent voter may hold an \
         existing cluster. To create a new cluster with only a majority of the controllers, set {ALLOW_MAJORITY}",
        nodes.0[2].ports.1
    );
    let _first = WaitingNode::start(&nodes.0[0], &[], "waiting for voter 2");
    let _second = WaitingNode::start(&nodes.0[1], &[], &absent);
    let third = nodes.0[2].start();
    until(&Client::connect(third.port()), |quorum| {
        ids(&quorum.current_voters) == [1, 2, 3]
    });
}

#[test]
fn a_majority_with_empty_disks_creates_no_cluster_when_that_is_forbidden() {
    let nodes = Nodes::new(3);
    nodes.configure_static();
    nodes.start().into_iter().for_each(Server::kill);
    nodes.0[..2].iter().for_each(Node::wipe);

    let forbidden = WaitingNode::start(
        &nodes.0[0],
        &["--override", FORBID],
        "raudal format --restore",
    );
    // A node without the key does not count the first one as a founder.
    let allowed = WaitingNode::start(&nodes.0[1], &[], "reports an existing quorum");
    drop((forbidden, allowed));
    for node in &nodes.0[..2] {
        let identity = node.dir.path().join("data/meta.properties");
        assert!(!identity.try_exists().expect("a folder"));
    }
}

#[test]
fn the_key_keeps_a_lone_node_off_an_empty_disk_and_not_off_its_own() {
    let nodes = Nodes::new(1);
    let node = &nodes.0[0];
    let cluster_id = node.run_alone();
    let server = Server::start(
        node.dir.path(),
        &["server.properties", "--override", FORBID],
    );
    assert_eq!(server.started["cluster_id"], cluster_id);
    assert_eq!(server.stop(), 0);
    node.wipe();
    for is_formatted in [false, true] {
        if is_formatted {
            assert!(
                run(node.dir.path(), &["format", "-c", "server.properties"])
                    .status
                    .success()
            );
        }
        let (code, said) = node.error(&["--override", FORBID]);
        assert_eq!(code, Some(5), "{said}");
        assert!(said.contains("raudal format --restore"), "{said}");
    }
}

#[test]
fn check_config_does_not_call_one_of_several_brokers_without_a_quorum_fine() {
    let nodes = Nodes::new(1);
    let dir = nodes.0[0].dir.path();
    for (text, code) in [
        ("broker.id=2", 0),
        ("broker.id=1\nzookeeper.connect=", 3),
        ("broker.id=1\ndefault.replication.factor=3", 3),
        ("broker.id=1\nzookeeper.connect=localhost:2181", 3),
    ] {
        let output = run(dir, &["check-config", write(dir, text)]);
        let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.code(), Some(code), "{said}");
        assert!(
            said.contains("controller.quorum.voters=ID1@") && !said.contains("fine"),
            "{said}"
        );
    }
}
