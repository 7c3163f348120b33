//! Several nodes form a cluster, lose nodes and replace them.

mod admin;
mod lost_disks;
mod split;

use std::process::Stdio;

use lab::ports::ReservedPort;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, ReplicaState, RequestPartitionData, RequestTopicData,
    ResponsePartitionData,
};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use protocol::{ApiKey, Str};
use tempfile::TempDir;
use testkit::{eventually, ok_if};
use types::Uuid;

use crate::support::{Client, Server, TIMEOUT, raudal, run, write};

/// The nodes of one cluster, each with a folder and two ports of its own.
struct Nodes(Vec<Node>);

struct Node {
    id: i32,
    dir: TempDir,
    /// The ports for clients and for controllers.
    ports: (ReservedPort, ReservedPort),
}

impl Nodes {
    fn new(count: i32) -> Self {
        let node = |id| Node {
            id,
            dir: TempDir::new().expect("a folder"),
            ports: (ReservedPort::reserve(), ReservedPort::reserve()),
        };
        Self((1..=count).map(node).collect())
    }

    fn controllers(&self, with: impl Fn(&Node) -> String) -> String {
        self.0.iter().map(with).collect::<Vec<_>>().join(",")
    }

    /// Configures combined nodes that name each other.
    fn configure_static(&self) {
        let voters = self.controllers(|n| format!("{}@127.0.0.1:{}", n.id, n.ports.1));
        for node in &self.0 {
            let (client, controller) = &node.ports;
            let text = format!(
                "process.roles=broker,controller\nnode.id={}\nlog.dirs=data\n\
                 controller.quorum.voters={voters}\ncontroller.listener.names=CONTROLLER\n\
                 listeners=PLAINTEXT://127.0.0.1:{client},CONTROLLER://127.0.0.1:{controller}\n",
                node.id
            );
            write(node.dir.path(), &text);
        }
    }

    /// Starts all nodes at once, because a node is ready only with a majority.
    fn start(&self) -> Vec<Server> {
        self.start_as(Node::start)
    }

    fn start_as(&self, start: impl Fn(&Node) -> Server + Sync) -> Vec<Server> {
        let start = &start;
        std::thread::scope(|scope| {
            let starts: Vec<_> = self.0.iter().map(|n| scope.spawn(|| start(n))).collect();
            let started = starts.into_iter().map(|it| it.join());
            started.map(|it| it.expect("started")).collect()
        })
    }
}

impl Node {
    fn start(&self) -> Server {
        Server::start(self.dir.path(), &["server.properties"])
    }

    /// Starts it with `CLUSTER_ID` in its environment.
    fn start_with_cluster_id(&self, id: &str) -> Server {
        let mut command = raudal(
            self.dir.path(),
            &["server.properties", "--log-format", "json"],
        );
        command.env("CLUSTER_ID", id).stderr(Stdio::piped());
        Server::spawn(command)
    }

    fn directory_id(&self) -> Uuid {
        let path = self.dir.path().join("data/meta.properties");
        let text = std::fs::read_to_string(path).expect("formatted");
        let mut lines = text
            .lines()
            .filter_map(|it| it.strip_prefix("directory.id="));
        let id = lines.next().expect("has one");
        id.parse().expect("an id")
    }
}

fn describe(client: &Client) -> ResponsePartitionData {
    let request = DescribeQuorumRequest {
        topics: vec![RequestTopicData {
            topic_name: Str::from_static("__cluster_metadata"),
            partitions: vec![RequestPartitionData { partition_index: 0 }],
        }],
    };
    let response = client.ask(&request, 2);
    assert_eq!(response.error_code, 0, "{:?}", response.error_message);
    let topic = response.topics.into_iter().next().expect("one topic");
    topic.partitions.into_iter().next().expect("one partition")
}

fn ids(replicas: &[ReplicaState]) -> Vec<i32> {
    let mut ids: Vec<i32> = replicas.iter().map(|it| it.replica_id).collect();
    ids.sort_unstable();
    ids
}

/// Describes the quorum until it is as wanted.
fn until(client: &Client, is_so: impl Fn(&ResponsePartitionData) -> bool) -> ResponsePartitionData {
    eventually(TIMEOUT, || {
        let quorum = describe(client);
        ok_if(is_so(&quorum), quorum)
    })
}

#[test]
fn three_nodes_need_no_formatting_survive_losses_and_replace_a_wiped_disk() {
    let nodes = Nodes::new(3);
    nodes.configure_static();
    let mut servers: Vec<Option<Server>> = nodes.start().into_iter().map(Some).collect();
    let cluster_id = |server: &Server| server.started["cluster_id"].clone();
    let first_id = servers[0].as_ref().map(cluster_id);
    assert!(
        servers
            .iter()
            .flatten()
            .all(|s| Some(cluster_id(s)) == first_id)
    );

    let client = Client::connect(nodes.0[0].ports.0.number());
    let is_recorded = |it: &ReplicaState| it.replica_directory_id != Uuid::ZERO;
    let quorum = until(&client, |q| q.current_voters.iter().all(is_recorded));
    assert_eq!(ids(&quorum.current_voters), [1, 2, 3]);
    drop(client);

    // The active controller is killed, and the others elect a new one.
    let dead = usize::try_from(quorum.leader_id - 1).expect("an id");
    let alive = (dead + 1) % 3;
    servers[dead].take().expect("running").kill();
    let client = Client::connect(nodes.0[alive].ports.0.number());
    let quorum = until(&client, |q| q.leader_id != quorum.leader_id);
    assert_eq!(client.create_topic("kept", 1), 0);

    // A node with an empty disk must not vote under its former directory id.
    let wiped = &nodes.0[dead];
    let former = wiped.directory_id();
    std::fs::remove_dir_all(wiped.dir.path().join("data")).expect("its disk");
    let refused = run(wiped.dir.path(), &["server.properties"]);
    assert_eq!(refused.status.code(), Some(7), "{refused:?}");
    let said = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(
        said.contains("remove-voter") && said.contains(&former.to_string()),
        "{said}"
    );

    // Removed and added again, it is a voter with its new disk.
    let remove = RemoveRaftVoterRequest {
        cluster_id: None,
        voter_id: wiped.id,
        voter_directory_id: former,
    };
    assert_eq!(client.ask(&remove, 0).error_code, 0);
    assert_eq!(client.ask(&remove, 0).error_code, 127);
    servers[dead] = Some(wiped.start());
    until(&client, |q| ids(&q.observers).contains(&wiped.id));
    let add = AddRaftVoterRequest {
        cluster_id: None,
        timeout_ms: 30_000,
        voter_id: wiped.id,
        voter_directory_id: wiped.directory_id(),
        listeners: vec![Listener {
            name: Str::from_static("CONTROLLER"),
            host: Str::from_static("127.0.0.1"),
            port: wiped.ports.1.number(),
        }],
        ack_when_committed: true,
    };
    let other_cluster = AddRaftVoterRequest {
        cluster_id: Some(Str::from_static("another")),
        ..add.clone()
    };
    assert_eq!(client.ask(&other_cluster, 1).error_code, 104);
    let no_endpoint = AddRaftVoterRequest {
        listeners: Vec::new(),
        ..add.clone()
    };
    assert_eq!(client.ask(&no_endpoint, 1).error_code, 42);
    assert_eq!(client.ask(&add, 1).error_code, 0);
    assert_eq!(client.ask(&add, 1).error_code, 126);
    assert_eq!(ids(&describe(&client).current_voters), [1, 2, 3]);
    assert!(quorum.leader_id > 0);
    drop(client);

    // All nodes are killed at once. Topics and ids are still there after a restart.
    servers.drain(..).flatten().for_each(Server::kill);
    let servers = nodes.start();
    assert!(servers.iter().all(|s| Some(cluster_id(s)) == first_id));
    let client = Client::connect(nodes.0[0].ports.0.number());
    assert_eq!(client.metadata("kept", false).topics[0].error_code, 0);
    drop(client);
    assert!(servers.into_iter().all(|server| server.stop() == 0));
}

#[test]
fn the_environment_names_a_cluster_that_is_founded_and_none_that_is_joined() {
    let nodes = Nodes::new(3);
    let (founders, joining) = nodes.0.split_at(2);
    let voters = founders.iter();
    let voters = voters.map(|n| format!("{}@127.0.0.1:{}", n.id, n.ports.1));
    let voters = voters.collect::<Vec<_>>().join(",");
    for node in &nodes.0 {
        let (client, controller) = &node.ports;
        let roles = match node.id == joining[0].id {
            true => format!("process.roles=broker\nlisteners=PLAINTEXT://127.0.0.1:{client}\n"),
            false => {
                format!("process.roles=controller\nlisteners=CONTROLLER://127.0.0.1:{controller}\n")
            }
        };
        let text = format!(
            "{roles}node.id={}\nlog.dirs=data\ncontroller.quorum.voters={voters}\n\
             controller.listener.names=CONTROLLER\n",
            node.id
        );
        write(node.dir.path(), &text);
    }
    let id = |node: &Node| match node.id == joining[0].id {
        true => "another",
        false => "first",
    };
    let servers = nodes.start_as(|node| node.start_with_cluster_id(id(node)));
    for server in servers.into_iter().rev() {
        assert_eq!(server.started["cluster_id"], "first");
        assert_eq!(server.stop(), 0);
    }
}

#[test]
fn controllers_formatted_together_serve_a_broker_that_was_not_formatted() {
    let nodes = Nodes::new(3);
    let (controllers, broker) = nodes.0.split_at(2);
    let servers = nodes.controllers(|n| format!("127.0.0.1:{}", n.ports.1));
    let voters: Vec<String> = controllers
        .iter()
        .map(|n| {
            let disk = Uuid::from_bytes([u8::try_from(n.id).expect("small"); 16]);
            format!("{}@127.0.0.1:{}:{disk}", n.id, n.ports.1)
        })
        .collect();
    let common = |n: &Node| {
        format!(
            "node.id={}\nlog.dirs=data\ncontroller.quorum.bootstrap.servers={servers}\n\
             controller.listener.names=CONTROLLER\n",
            n.id
        )
    };
    for node in controllers {
        let text = format!(
            "{}process.roles=controller\nlisteners=CONTROLLER://127.0.0.1:{}\n",
            common(node),
            node.ports.1
        );
        let file = write(node.dir.path(), &text);
        let dir = node.dir.path();
        assert_eq!(
            run(dir, &[file]).status.code(),
            Some(5),
            "the configuration names no voters"
        );
        assert_eq!(run(dir, &["format", "-c", file]).status.code(), Some(3));
        let format = [
            "format",
            "-c",
            file,
            "-t",
            "together",
            "-I",
            &voters.join(","),
        ];
        let formatted = run(dir, &format);
        assert!(formatted.status.success(), "{formatted:?}");
    }
    let text = format!(
        "{}process.roles=broker\nlisteners=PLAINTEXT://127.0.0.1:{}\n",
        common(&broker[0]),
        broker[0].ports.0
    );
    write(broker[0].dir.path(), &text);

    let servers = nodes.start();
    let broker_server = servers.last().expect("the broker");
    assert_eq!(broker_server.started["cluster_id"], "together");
    assert_eq!(broker_server.started["roles"], "broker");
    assert_eq!(servers[0].started["roles"], "controller");
    let client = Client::connect(broker[0].ports.0.number());
    let quorum = describe(&client);
    assert_eq!(ids(&quorum.current_voters), [1, 2]);
    let disks = quorum
        .current_voters
        .iter()
        .map(|it| it.replica_directory_id);
    assert!(disks.into_iter().all(|id| id != Uuid::ZERO));
    assert!(ids(&quorum.observers).contains(&3));
    drop(client);
    for server in servers.into_iter().rev() {
        assert_eq!(server.stop(), 0);
    }
}

#[test]
fn a_lone_controller_formatted_to_stand_alone_begins_a_cluster() {
    let nodes = Nodes::new(1);
    let node = &nodes.0[0];
    let (client, controller) = &node.ports;
    let text = format!(
        "process.roles=broker,controller\nnode.id=1\nlog.dirs=data\n\
         controller.quorum.bootstrap.servers=elsewhere:1,127.0.0.1:{controller}\n\
         controller.listener.names=CONTROLLER\n\
         listeners=PLAINTEXT://127.0.0.1:{client},CONTROLLER://127.0.0.1:{controller}\n"
    );
    let file = write(node.dir.path(), &text);
    let format = ["format", "-c", file, "--standalone"];
    assert!(run(node.dir.path(), &format).status.success());
    let both = ["format", "-c", file, "-g", "--standalone", "-N"];
    assert_eq!(run(node.dir.path(), &both).status.code(), Some(2));
    assert_eq!(node.start().stop(), 0);
    // At the second start, the voters are read from the metadata log.
    let mut command = raudal(node.dir.path(), &[file, "--log-format", "json"]);
    command.stderr(Stdio::piped());
    let server = Server::spawn(command);
    let client = Client::connect(client.number());
    assert_eq!(ids(&describe(&client).current_voters), [1]);
    assert!(ApiKey::AddRaftVoter.versions().contains(&1));
    drop(client);
    assert_eq!(server.stop(), 0);
}

#[test]
fn a_controller_formatted_to_join_a_cluster_begins_none_though_it_is_told_of_nobody_else() {
    let nodes = Nodes::new(1);
    let node = &nodes.0[0];
    let (client, controller) = &node.ports;
    let text = format!(
        "process.roles=broker,controller\nnode.id=1\nlog.dirs=data\n\
         controller.quorum.bootstrap.servers=127.0.0.1:{controller}\n\
         controller.listener.names=CONTROLLER\ninitial.broker.registration.timeout.ms=500\n\
         listeners=PLAINTEXT://127.0.0.1:{client},CONTROLLER://127.0.0.1:{controller}\n"
    );
    let file = write(node.dir.path(), &text);
    let format = ["format", "-c", file, "-t", "exists", "-N"];
    assert!(run(node.dir.path(), &format).status.success());
    for _ in 0..2 {
        let output = run(node.dir.path(), &[file]);
        assert_eq!(output.status.code(), Some(6), "{output:?}");
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(said.contains("names no other controller"), "{said}");
    }
}
