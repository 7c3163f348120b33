//! `kcli broker drain`, `maintenance` and `resume` for a broker that does not respond.

use std::path::Path;

use crate::cluster::Cluster;

pub(crate) fn broker_drain_needs_only_the_other_brokers(binary: &Path) {
    let cluster = Cluster::new(2);
    // With these configs, only the drain can move a leadership from a paused broker.
    let configs = "-c broker.session.timeout.ms=600000 -c raudal.demotion.enable=false";
    let start = cluster.start_line(binary);
    cluster
        .kcli(&format!("{start} --controllers 1 {configs}"))
        .ok();
    cluster.kcli("topic create t --replica-assignment 2:1").ok();
    let run = |verb: &str| {
        cluster
            .kcli(&format!("broker {verb} 2 -o json"))
            .ok()
            .json()[0]
            .take()
    };
    assert_eq!(
        run("maintenance")["isrs"],
        1,
        "the leader needs a successor"
    );
    let health = cluster.kcli("cluster health -o json").json();
    assert_eq!(health["reasons"][0]["code"], "brokerInMaintenance");
    assert_eq!(run("resume")["result"], "resumed");
    cluster.kcli("cluster health --wait 60s").ok();
    cluster.kcli("partition transfer t/0 --to 2").ok();
    for (fault, moved) in [("pause", 1), ("kill", 0)] {
        cluster.kcli(&format!("dev {fault} 2")).ok();
        let drained = run("drain");
        assert_eq!(drained["result"], "drained");
        assert_eq!(drained["moved"], moved);
        assert_eq!(run("resume")["result"], "resumed");
    }
    assert_eq!(run("maintenance")["isrs"], 0);
}
