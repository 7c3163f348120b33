//! `kcli whatif`, and the forecasts of `kcli drill` and `kcli cluster roll`.

use std::path::Path;

use serde_json::json;

use crate::cluster::Cluster;

pub(crate) fn whatif_forecasts_a_real_failover(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create safe -p 3 -r 3").ok();
    let any = cluster.kcli("whatif any -o json").ok().json();
    assert_eq!(any["singlePointsOfFailure"], json!([]));
    let two = cluster.kcli("whatif lose broker:1 broker:2").exits(10);
    assert!(two.stdout.contains("1 of 3 voters left"), "{}", two.stdout);
    let removal = cluster.kcli("whatif remove 3").exits(10).stdout;
    assert!(
        removal.contains("topic safe has replication factor 3"),
        "{removal}"
    );
    let unknown = cluster.kcli("whatif stop broker:9").exits(2).stderr;
    assert!(unknown.contains("broker:9 does not exist"), "{unknown}");

    cluster.kcli("topic create solo -p 3 -r 1").ok();
    cluster
        .kcli("topic create strict -p 1 -r 3 -c min.insync.replicas=3")
        .ok();
    let roll = cluster.kcli("cluster roll --only 3 --yes").ok().stderr;
    assert!(
        roll.contains("forecast: 1 partition would go offline"),
        "{roll}"
    );

    let line = "drill kill --topic safe --target broker:3 --mode stop --duration 5s --before 500ms --rate 50";
    let drill = cluster.kcli(&format!("{line} --yes -o json")).ok();
    assert!(
        drill.stderr.contains("would reject acks=all: strict-0"),
        "{}",
        drill.stderr
    );
    let comparison = &drill.json()["forecasts"][0];
    assert_eq!(comparison["isMatch"], true, "{comparison}");
    let observed = &comparison["observed"];
    assert_eq!(observed["offline"]["count"], 1);
    assert_eq!(observed["readOnly"]["names"], json!(["strict-0"]));

    let again = cluster.kcli("whatif lose broker:3 -o json").ok().json();
    assert_eq!(again["existing"]["offline"], observed["offline"]);
}
