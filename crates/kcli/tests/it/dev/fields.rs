//! Columns of tables and fields of JSON: what scripts pick out of kcli's output.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Stdio};

use serde_json::Value;
use testkit::{eventually, ok_if};

use crate::cluster::Cluster;
use crate::promises::{self, Promises};

/// The log of the topic's first partition.
const LOG_OF_FIRST: &str = "debug dump-log dev/node-1/data/t-0/00000000000000000000.log";

/// Commands that print something, on a cluster with a topic `t` and a group `g` that reads it.
const LINES: &[&str] = &[
    "audit t",
    "broker config 1",
    "broker connections --interval 100ms",
    "broker describe 1",
    "broker drain 2 --dry-run",
    "broker maintenance 2 --dry-run",
    "broker list",
    "broker logdirs",
    "broker logdirs --replicas",
    "broker resume 2 --dry-run",
    "cluster doctor --all",
    "cluster features",
    "cluster health",
    "cluster info",
    "config describe topic/t",
    "config describe topic/t --all --docs",
    "config get topic/t retention.ms",
    "config set topic/t retention.ms=3600000 --dry-run",
    "config unset topic/t segment.bytes --dry-run",
    "consume t -e --from-beginning -n 1",
    "debug api-versions",
    LOG_OF_FIRST,
    "debug dump-log --records dev/node-1/data/t-0/00000000000000000000.log",
    "debug error 1",
    "debug listeners",
    "dev status",
    "drill kill --topic t --dry-run",
    "events --about topic/t --kind topicCreated",
    "group delete idle --dry-run",
    "group delete-offsets idle --topic t --dry-run",
    "group describe g",
    "group describe g --members",
    "group lag g",
    "group list",
    "group list --sort lag",
    "group reset idle --to start --dry-run",
    "group rewind idle --to @0 --dry-run",
    "history topic/t",
    "partition list",
    "partition move t/0 3,2,1 --dry-run",
    "partition status",
    "partition transfer t/0 --to 2 --dry-run",
    "perf consume t -n 10",
    "perf produce t -n 10",
    "quorum remove-voter 3 --dry-run --yes",
    "quorum replication",
    "quorum status",
    "quorum voters",
    "registry config t-value",
    "registry mode",
    "registry schema check t-value enum-2.avsc",
    "registry schema diff t-value",
    "registry schema get --id 1",
    "registry schema get t-value",
    "registry schema register t-value enum-2.avsc",
    "registry subject delete t-value --dry-run --yes",
    "registry subject describe t-value",
    "registry subject list",
    "topic add-partitions t --to 9 --dry-run",
    "topic create u -p 1 --dry-run",
    "topic delete t --dry-run --yes",
    "topic describe t",
    "topic describe t --at @now",
    "topic describe t --section groups",
    "topic list",
    "topic list --sort size",
    "topic list --sort traffic --interval 100ms",
    "topic offsets t",
    "topic offsets t --at end",
    "topic trim t --before end --dry-run --yes",
    "txn abort x --dry-run",
    "txn describe x",
    "txn list",
    "txn producers t",
    "version",
];

/// Prints everything once for people and once for programs.
pub(crate) fn columns_and_json_fields_stay(binary: &Path) {
    let cluster = Cluster::new(3);
    // kcli asks the registry through the brokers' ports, so its own may be any.
    let registry = "-c schema.registry.listeners=HTTP://127.0.0.1:0";
    cluster
        .kcli(&format!("{} {registry}", cluster.start_line(binary)))
        .ok();
    let line = "topic create t --replica-assignment 1:2:3,2:3:1,3:1:2 -c segment.bytes=1048576";
    cluster.kcli(line).ok();
    // A producer gives all that it sends at once to one partition, and a partition without events has no log to dump.
    eventually(testkit::TIMEOUT, || {
        let dump = cluster.kcli(LOG_OF_FIRST);
        if dump.status != 0 {
            cluster.kcli("perf produce t -n 300 --size 100").ok();
        }
        ok_if(dump.status == 0, dump)
    });
    cluster
        .kcli("consume t -g idle --from-beginning -n 300")
        .ok();
    std::fs::write(cluster.path("line"), "a\n").expect("written");
    cluster.kcli("produce t line --transactional-id x").ok();
    for (file, symbols) in [("enum-1.avsc", &["A"][..]), ("enum-2.avsc", &["A", "B"])] {
        let schema = serde_json::json!({ "type": "enum", "name": "E", "symbols": symbols });
        std::fs::write(cluster.path(file), schema.to_string()).expect("written");
        cluster
            .kcli(&format!("registry schema register t-value {file}"))
            .ok();
    }
    let mut member = member(&cluster);
    let promises = of_lines(&cluster, LINES);
    member.kill().expect("it reads");
    member.wait().expect("it ends");
    promises::check("output.txt", &promises);
}

/// The same for commands that need more than one cluster.
pub(crate) fn of_lines_stay(cluster: &Cluster, file: &str, lines: &[&str]) {
    promises::check(file, &of_lines(cluster, lines));
}

fn of_lines(cluster: &Cluster, lines: &[&str]) -> Promises {
    let mut promises = Promises::new();
    for line in lines {
        let wide = cluster.kcli(&format!("{line} -o wide")).stdout;
        promises.insert(format!("{line} -o wide"), columns(&wide));
        let json = cluster.kcli(&format!("{line} -o json"));
        let mut fields = BTreeSet::new();
        paths(&json.json(), "", &mut fields);
        promises.insert(format!("{line} -o json"), fields);
    }
    promises
}

/// The report of a drill, which takes too long for [`stay`].
pub(crate) fn of_drill_stay(report: &Value) {
    let mut fields = BTreeSet::new();
    paths(report, "", &mut fields);
    let promises = Promises::from([("drill kill -o json".to_owned(), fields)]);
    promises::check("drill_json.txt", &promises);
}

/// The tables of a drill.
pub(crate) fn columns_of_drill_stay(printed: &str) {
    let promises = Promises::from([("drill kill".to_owned(), columns(printed))]);
    promises::check("drill_table.txt", &promises);
}

/// A member of group `g`, once it has partitions.
fn member(cluster: &Cluster) -> Child {
    let line = "consume t -g g --from-beginning --timeout 600s";
    let member = cluster.command(line).stdout(Stdio::null()).spawn();
    let member = member.expect("kcli runs");
    eventually(testkit::TIMEOUT, || {
        let lag = cluster.kcli("group lag g -o json");
        let is_reading = lag.status == 0 && lag.json()[0]["partitions"][0]["memberId"].is_string();
        ok_if(is_reading, lag)
    });
    member
}

/// Headers stand in capitals, with two blanks between them.
fn columns(text: &str) -> BTreeSet<String> {
    let is_header = |line: &&str| {
        line.starts_with(|c: char| c.is_ascii_uppercase() || c == ' ')
            && !line.contains(|c: char| c.is_lowercase() || "-:_".contains(c))
    };
    let headers = text.lines().filter(is_header);
    let columns = headers.flat_map(|line| line.split("  ").map(str::trim));
    let columns = columns.filter(|column| column.starts_with(|c: char| c.is_ascii_uppercase()));
    columns.map(str::to_owned).collect()
}

/// Every field by its path: `partitions`, `partitions.leader`.
fn paths(value: &Value, above: &str, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                let path = format!("{above}{name}");
                paths(value, &format!("{path}."), found);
                found.insert(path);
            }
        }
        Value::Array(items) => items.iter().for_each(|item| paths(item, above, found)),
        _ => {}
    }
}
