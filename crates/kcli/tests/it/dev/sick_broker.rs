//! `kcli drill isolate` and `kcli drill corrupt`, and drills of a rack.

use std::path::Path;

use crate::cluster::Cluster;

pub(crate) fn drill_isolate_fails_over_and_heals(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    drill(&cluster, "isolate", &["leader", "restored", "isrFull"]);
}

pub(crate) fn drill_power_loses_records_only_in_a_topic_that_opts_out(binary: &Path) {
    let line = "drill power --duration 3s --before 2s --rate 200 -y -o json";
    let cluster = Cluster::start(binary, 3);
    let report = cluster.kcli(line).ok().json();
    assert_eq!(report["verification"]["lost"], 0);
    assert_eq!(report["strikes"].as_array().map(Vec::len), Some(3));
    let refused = cluster
        .kcli("drill power --method manual --dry-run")
        .exits(2)
        .stderr;
    assert!(refused.contains("needs --method gcloud"), "{refused}");

    // The periodic sync may come just before the cut, but not before each of them.
    cluster
        .kcli("topic create cached -p 1 -r 1 -c flush.messages=1000000")
        .ok();
    assert!(
        cluster
            .kcli("cluster doctor")
            .stdout
            .contains("above 1 for cached")
    );
    let plan = cluster.kcli("drill power --dry-run").ok().stdout;
    assert!(plan.contains("above 1 for cached"), "{plan}");
    let loses_records = |_| {
        let report = cluster
            .kcli(&format!("{line} --topic cached --target leader"))
            .json();
        assert_eq!(report["expected"]["weight"], "mayLose");
        report["verification"]["lost"] != 0
    };
    assert!((0..5).any(loses_records));
}

pub(crate) fn drill_corrupt_is_found_and_rebuilt(binary: &Path) {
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

pub(crate) fn drill_corrupt_removes_a_replica_which_is_rebuilt(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    for damage in ["files", "folder"] {
        let command = format!("corrupt --damage {damage}");
        drill(
            &cluster,
            &command,
            &["restored", "damageFound", "replicaRebuilt"],
        );
        cluster.kcli("cluster health --wait 60s").ok();
    }
}

pub(crate) fn drill_corrupt_damages_indexes_without_harm(binary: &Path) {
    let cluster = Cluster::new(3);
    let retention = "-c log.initial.task.delay.ms=0 -c log.retention.check.interval.ms=10";
    cluster
        .kcli(&format!("{} {retention}", cluster.start_line(binary)))
        .ok();
    drill(&cluster, "corrupt --damage index", &["restored", "isrFull"]);
}

pub(crate) fn drill_isolates_and_kills_a_rack(binary: &Path) {
    let cluster = Cluster::new(4);
    let start = cluster.start_line(binary);
    cluster
        .kcli(&format!("{start} --racks 3 --controllers 3"))
        .ok();
    for (line, why) in [
        ("dev start -c broker.rack=x", "--racks sets this key"),
        ("drill kill --target rack:x", "available racks: a, b, c"),
        ("drill corrupt --target rack:a", "damages one replica"),
        (
            "drill kill --target rack:a --method signal --pid 2147483647 --dry-run",
            "selects nodes 1, 4, 103",
        ),
    ] {
        let refused = cluster.kcli(line).exits(2).stderr;
        assert!(refused.contains(why), "{refused}");
    }
    for command in ["kill --restore", "isolate"] {
        let line = format!("drill {command} --target rack:a --duration 2s --rate 50 -y -o json");
        let report = cluster.kcli(&line).ok().json();
        let faults = report["strikes"].as_array().expect("a list").iter();
        let restored = faults.filter(|fault| fault["restoredAtMs"].is_number());
        let nodes: Vec<_> = restored.map(|fault| &fault["node"]).collect();
        assert_eq!(nodes, [1, 4, 103]);
        assert_ne!(report["expected"]["weight"], "stops", "{report:#}");
    }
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
