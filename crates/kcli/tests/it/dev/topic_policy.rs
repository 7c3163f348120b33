//! Topic policies in `kcli apply`, `kcli cluster doctor`, migrations and mirrors.

use std::fs;
use std::path::Path;
use std::process::Child;
use std::time::Duration;

use testkit::{eventually, ok_if};

use super::remote::{fails, until};
use crate::cluster::Cluster;

const APPLY: &str = "apply -f cluster.yaml --yes";

pub(crate) fn a_topic_policy_is_applied_with_its_topics_and_reported(binary: &Path) {
    let cluster = Cluster::new(1);
    let start = cluster.start_line(binary);
    let in_file = cluster.kcli(&format!("{start} -c raudal.topic.policy.max.partitions=2"));
    assert!(
        in_file.status != 0 && in_file.stderr.contains("dynamic config"),
        "{}",
        in_file.stderr
    );
    cluster.kcli(&start).ok();
    let write = |partitions: u32, retention: &str, topics: &str| {
        let text = format!(
            "brokerConfigs:\n  log.retention.ms: {retention}\n  raudal.topic.policy.max.retention.ms: 2d\n  \
             raudal.topic.policy.max.partitions: {partitions}\n  raudal.topic.policy.name.pattern: team-.*\n\
             topics: [{topics}]"
        );
        fs::write(cluster.path("cluster.yaml"), text).expect("written");
    };
    cluster.kcli("topic create old -p 1 -r 1").ok();

    // The cluster has no policy yet, so only kcli can find this violation before the first change.
    write(2, "1d", "{name: team-a, partitions: 3}");
    fails(&cluster, APPLY, 1, "max.partitions=2");
    cluster.kcli("topic create any -p 3 -r 1 --dry-run").ok();
    write(2, "1d", "{name: team-a, partitions: 2}");
    cluster.kcli(APPLY).ok();
    fails(
        &cluster,
        "topic create any -p 1 -r 1",
        1,
        "name.pattern=team-.*",
    );

    // The current policy forbids what the file's policy allows.
    write(
        3,
        "1d",
        "{name: team-a, partitions: 3}, {name: team-b, partitions: 3}",
    );
    cluster.kcli(APPLY).ok();

    // A longer default is valid once no topic inherits it, including those that the file does not list.
    let own = ["team-a", "team-b", "old"]
        .map(|name| format!("{{name: {name}, configs: {{retention.ms: 1d}}}}"));
    write(3, "9d", &own[..2].join(","));
    fails(
        &cluster,
        &format!("{APPLY} --dry-run"),
        1,
        "Topic 'old' violates",
    );
    write(3, "9d", &own.join(","));
    cluster.kcli(APPLY).ok();

    until(&cluster, "cluster doctor", |findings| {
        let findings = findings.as_array().into_iter().flatten();
        findings
            .filter(|finding| finding["check"] == "topic policy")
            .map(|finding| finding["finding"].as_str())
            .eq([Some(
                "old: the name does not match raudal.topic.policy.name.pattern=team-.*",
            )])
    });
}

pub(crate) fn a_topic_policy_on_retention_stops_a_migration_but_not_a_mirror(binary: &Path) {
    let [source, target] = [1, 1].map(|count| Cluster::start(binary, count));
    source
        .kcli("config set broker/default log.retention.ms=-1")
        .ok();
    source.kcli("topic create t -p 1 -r 1").ok();
    target.kcli("config set broker/default raudal.topic.policy.max.retention.ms=30d raudal.topic.policy.name.pattern=t").ok();
    let plan = format!("migrate plan --from 127.0.0.1:{}", source.base_port());
    fails(&target, &plan, 1, "retention.ms is unlimited");
    fails(&target, &plan, 1, "internal' violates the topic policy");
    target.kcli("topic create t -p 1 -r 1").ok();
    fails(&target, &plan, 1, "retention.ms is unlimited");

    source.kcli("perf produce t -n 1").ok();
    let [a, b] = [&source, &target].map(Cluster::base_port);
    let flow = format!(
        "clusters=a,b\na->b.enabled=true\na.bootstrap.servers=127.0.0.1:{a}\nb.bootstrap.servers=127.0.0.1:{b}"
    );
    fs::write(target.path("mirror.properties"), flow).expect("written");
    let planned = target.kcli("mirror plan mirror.properties");
    assert!(
        planned.status == 1
            && planned
                .stdout
                .contains("internal' violates the topic policy"),
        "{planned:?}"
    );
    target
        .kcli("config unset broker/default raudal.topic.policy.name.pattern")
        .ok();
    let mirror = target.command("mirror run mirror.properties").spawn();
    let _mirror = KilledOnDrop(mirror.expect("started"));
    eventually(Duration::from_mins(2), || {
        let copied = target.kcli("consume a.t --from-beginning -e");
        ok_if(!copied.stdout.is_empty(), copied)
    });
}

struct KilledOnDrop(Child);

impl Drop for KilledOnDrop {
    fn drop(&mut self) {
        let _ended = self.0.kill().and_then(|()| self.0.wait());
    }
}
