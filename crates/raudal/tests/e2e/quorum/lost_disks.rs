//! Controllers with empty disks become voters again without an operator.

use types::Uuid;

use super::split::WaitingNode;
use super::{Node, Nodes, until};
use crate::support::{Client, Server, raudal, run, write};

const WAITING: &str = "this controller has a new disk and is waiting to become a voter";
const REPLACED: &str = "this controller is a voter with its new disk";

pub(super) fn configure(nodes: &Nodes, line: &str) {
    for node in &nodes.0 {
        let text = std::fs::read_to_string(node.dir.path().join("server.properties"));
        write(
            node.dir.path(),
            &format!("{}{line}\n", text.expect("written")),
        );
    }
}

/// Three voters with the topic `kept`, which must not create a cluster when they restart.
fn start_cluster() -> (Nodes, Vec<Server>) {
    let nodes = Nodes::new(3);
    nodes.configure_static();
    configure(&nodes, "raudal.quorum.auto.replace.enable=true");
    configure(&nodes, "raudal.quorum.auto.replace.delay.ms=1000");
    let servers = nodes.start();
    configure(&nodes, "raudal.auto.create.cluster.enable=false");
    assert_eq!(
        Client::connect(servers[0].port()).create_topic("kept", 1),
        0
    );
    until_all_disks_vote(&nodes);
    (nodes, servers)
}

fn until_all_disks_vote(nodes: &Nodes) {
    let disks: Vec<Uuid> = nodes.0.iter().map(Node::directory_id).collect();
    until(&Client::connect(nodes.0[0].ports.0.number()), |quorum| {
        let voters = quorum.current_voters.iter();
        let in_sync = voters.filter(|voter| voter.log_end_offset >= quorum.high_watermark);
        in_sync
            .map(|voter| voter.replica_directory_id)
            .eq(disks.iter().copied())
    });
}

#[test]
fn an_empty_disk_replaces_its_voter_and_the_former_disk_is_refused() {
    let (nodes, mut servers) = start_cluster();
    let (node, dir) = (&nodes.0[2], nodes.0[2].dir.path());
    servers.remove(2).kill();
    #[expect(clippy::disallowed_methods, reason = "nothing has to be durable")]
    std::fs::rename(dir.join("data"), dir.join("former")).expect("moved");

    let mut server = node.start();
    for message in [WAITING, REPLACED] {
        if !server.log.iter().any(|line| line.contains(message)) {
            server.wait_for(message);
        }
    }
    until_all_disks_vote(&nodes);
    assert!(
        !dir.join("data/quorum/replacing")
            .try_exists()
            .expect("readable")
    );

    // The new disk is part of the only majority that is left.
    servers.remove(0).kill();
    let client = Client::connect(server.port());
    until(&client, |quorum| quorum.leader_id > 1);
    assert_eq!(client.create_topic("later", 1), 0);
    servers.push(nodes.0[0].start());

    server.kill();
    let refused = run(dir, &["server.properties", "--override", "log.dirs=former"]);
    assert_eq!(refused.status.code(), Some(7), "{refused:?}");
}

#[test]
fn two_empty_disks_wait_despite_a_cluster_id_and_join_when_the_third_is_restored() {
    let (nodes, servers) = start_cluster();
    let cluster_id = servers[0].started["cluster_id"].clone();
    let cluster_id = cluster_id.as_str().expect("a text");
    let mut servers = servers.into_iter();
    assert_eq!(servers.next().expect("three").stop(), 0);
    servers.for_each(Server::kill);
    let _waiting = [1, 2].map(|index| {
        let dir = nodes.0[index].dir.path();
        std::fs::remove_dir_all(dir.join("data")).expect("it has run");
        let mut command = raudal(dir, &["server.properties"]);
        command.env("CLUSTER_ID", cluster_id);
        WaitingNode::spawn(command, "raudal format --restore")
    });

    let dir = nodes.0[0].dir.path();
    let backup = run(
        dir,
        &["backup", "-c", "server.properties", "--from-disk", "newest"],
    );
    assert!(backup.status.success(), "{backup:?}");
    #[expect(clippy::disallowed_methods, reason = "nothing has to be durable")]
    std::fs::rename(dir.join("data/quorum"), dir.join("former")).expect("moved");
    let restore = run(
        dir,
        &[
            "format",
            "-c",
            "server.properties",
            "--restore",
            "newest",
            "--standalone",
        ],
    );
    assert!(restore.status.success(), "{restore:?}");
    let survivor = nodes.0[0].start();
    let client = Client::connect(survivor.port());
    until(&client, |quorum| quorum.current_voters.len() == 3);
    assert_eq!(survivor.started["cluster_id"], cluster_id);
    assert_eq!(client.metadata("kept", false).topics[0].error_code, 0);
}
