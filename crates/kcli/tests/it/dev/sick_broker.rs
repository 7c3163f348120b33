//! `kcli drill isolate` and `kcli drill corrupt`.

use std::path::Path;

use crate::cluster::Cluster;

pub(crate) fn isolate(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    drill(&cluster, "isolate", &["leader", "restored", "isrFull"]);
}

pub(crate) fn corrupt(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create mine -p 1 -r 3").ok();
    let refused = cluster
        .kcli("drill corrupt --topic mine --yes")
        .exits(2)
        .stderr;
    assert!(refused.contains("omit --topic"), "{refused}");
    drill(
        &cluster,
        "corrupt",
        &["damageFound", "leader", "replicaRebuilt"],
    );
}

/// Checks that the drill needs a dev cluster, and passes on one with these kinds of events.
fn drill(cluster: &Cluster, command: &str, kinds: &[&str]) {
    let line = format!("drill {command} --duration 2s --rate 50 --yes");
    let refused = cluster
        .kcli(&format!("{line} --dir elsewhere"))
        .exits(2)
        .stderr;
    assert!(
        refused.contains("works only on a cluster that"),
        "{refused}"
    );
    let report = cluster.kcli(&format!("{line} -o json")).ok().json();
    assert_eq!(report["verification"]["lost"], 0);
    let timeline = report["timeline"].as_array().expect("a list");
    for kind in kinds {
        let is_there = timeline.iter().any(|event| event["kind"] == *kind);
        assert!(is_there, "no {kind} in {timeline:?}");
    }
}
