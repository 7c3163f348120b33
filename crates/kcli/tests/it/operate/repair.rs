//! What is expected of `kcli cluster replace` and `grow`.

use std::fs;
use std::path::Path;

use serde_json::Value;

use super::load::Traffic;
use super::running::Running;
use crate::cluster::Cluster;

/// The node is a broker and a controller, and kcli is killed before it is back.
pub(super) fn a_node_that_is_gone_with_its_disk_is_replaced_by_one_command(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    let traffic = Traffic::start(&cluster);
    cluster
        .kcli("topic create alone --replica-assignment 2")
        .ok();
    cluster.kcli("perf produce alone -n 10 --size 10").ok();
    let refused = cluster.kcli("cluster replace node 2 --yes").exits(1);
    assert!(
        refused.stderr.contains("nothing to replace"),
        "{}",
        refused.stderr
    );
    let former = directory(&cluster, 2);
    // One that hangs keeps its vote, until it is given up.
    cluster.kcli("dev pause 2").ok();
    cluster.kcli("cluster replace node 2").exits(5);
    cluster.kcli("dev resume 2").ok();
    assert_eq!(directory(&cluster, 2), former);
    cluster.kcli("dev kill 2").ok();
    fs::remove_dir_all(cluster.path("dev/node-2/data")).expect("deleted");
    cluster.kcli("cluster replace node 2").exits(5);
    let mut replacing = Running::start(&cluster, "cluster replace node 2 --yes");
    replacing.says("started");
    replacing.kill();
    let replaced = cluster.kcli("cluster replace node 2 --yes -o json").ok();
    assert_eq!(replaced.json()[0]["result"], "replaced");
    assert_ne!(directory(&cluster, 2), former);
    // Nothing else had this one.
    let begins_anew = "kcli partition elect-unclean alone/0";
    assert!(replaced.stderr.contains(begins_anew), "{}", replaced.stderr);
    cluster.kcli("partition elect-unclean alone/0 --yes").ok();
    cluster.kcli("cluster health --wait 60s").ok();
    traffic.ends_with_all_there();
}

/// The disk with which a node votes.
pub(crate) fn directory(cluster: &Cluster, id: i64) -> Value {
    let voters = cluster.kcli("quorum voters -o json").json();
    let mut voters = voters.as_array().expect("voters").iter();
    let voter = voters.find(|voter| voter["nodeId"] == id);
    voter.expect("it votes")["directoryId"].clone()
}
