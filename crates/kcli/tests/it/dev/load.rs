//! Topics by size and traffic, groups by lag, and log levels, which operators use to find the source of a load.

use std::path::Path;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::cluster::Cluster;

/// One field of every row.
fn column(rows: &Value, key: &str) -> Value {
    let rows = rows.as_array().expect("a list");
    rows.iter().map(|row| row[key].clone()).collect()
}

pub(crate) fn topics_and_groups_are_sorted_by_load_and_log_levels_change(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    let json = |line: &str| cluster.kcli(&format!("{line} -o json")).ok().json();
    cluster.kcli("topic create a b c -p 2").ok();
    cluster.kcli("perf produce b -n 50 --size 10").ok();
    cluster.kcli("perf produce c -n 20 --size 5000").ok();
    let topics = json("topic list --sort size");
    assert_eq!(column(&topics, "name"), json!(["c", "b", "a"]));
    assert_eq!(column(&topics, "records"), json!([20, 50, 0]));

    for (group, topics) in [("few", "c"), ("many", "b --topics c"), ("none", "a")] {
        let line = format!("group reset {group} --to start --topics {topics} --yes");
        cluster.kcli(&line).ok();
    }
    let groups = json("group list --sort lag");
    assert_eq!(column(&groups, "group"), json!(["many", "few", "none"]));
    assert_eq!(column(&groups, "totalLag"), json!([70, 20, 0]));

    let mut producer = cluster.command("perf produce b --rate 200 --size 10 --duration 60s");
    let mut producer = producer.stdout(Stdio::null()).spawn().expect("kcli runs");
    let topics = loop {
        let topics = json("topic list --sort traffic --interval 200ms");
        let is_over = producer.try_wait().expect("a process").is_some();
        if is_over || topics[0]["bytesPerSecond"] != 0 {
            break topics;
        }
    };
    producer.kill().expect("it can be killed");
    producer.wait().expect("it ends");
    assert_eq!(column(&topics, "name"), json!(["b", "a", "c"]));
    assert_eq!(topics[2]["recordsPerSecond"], 0.0);
    cluster.kcli("topic list --interval 1s").exits(2);

    let change = |line: &str| {
        let changed = json(&format!("config {line}"));
        json!([changed[0]["before"], changed[0]["after"]])
    };
    let set = change("set broker-logger/1 net=debug");
    assert_eq!(set, json!(["INFO", "DEBUG"]));
    assert_eq!(
        change("unset broker-logger/1 net"),
        json!(["DEBUG", "INFO"])
    );
    cluster.kcli("config set broker-logger/1 h2=debug").exits(1);
}
