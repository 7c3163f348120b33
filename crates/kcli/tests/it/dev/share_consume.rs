//! `kcli consume --share-group`, its replacement for Kafka's tool, and the drill with a share group.

use std::fs;
use std::path::Path;

use serde_json::json;
use testkit::{eventually, ok_if};

use crate::cluster::Cluster;

pub(crate) fn a_share_consumer_acknowledges_what_it_prints(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    cluster.kcli("topic create jobs -p 1").ok();
    cluster
        .kcli("config set group/g share.auto.offset.reset=earliest")
        .ok();
    fs::write(cluster.path("jobs.txt"), "a\nb\nc\nd\ne\n").expect("written");
    #[expect(clippy::disallowed_methods, reason = "it is the input of a program")]
    let input = fs::File::open(cluster.path("jobs.txt")).expect("there");
    assert!(
        cluster
            .command("produce jobs")
            .stdin(input)
            .status()
            .expect("runs")
            .success()
    );
    let consume = |options: &str| cluster.kcli(&format!("consume jobs --share-group g {options}"));

    assert_eq!(
        consume("-n 1 --print-delivery").ok().stdout,
        "Delivery:1\ta\n"
    );
    assert_eq!(consume("-n 1 --acknowledge reject").ok().stdout, "b\n");
    assert_eq!(consume("-n 1 --acknowledge release").ok().stdout, "c\n");

    // A record that could not be written is not accepted.
    let full = fs::File::create("/dev/full").expect("the device");
    let mut unprinted = cluster.command("consume jobs --share-group g -n 1");
    assert_eq!(
        unprinted.stdout(full).output().expect("runs").status.code(),
        Some(1)
    );
    let third = consume("-n 1 -o json").ok().json();
    assert_eq!(
        (&third[0]["value"], &third[0]["deliveryCount"]),
        (&"c".into(), &3.into())
    );

    let tool = format!(
        "compat run kafka-console-share-consumer --bootstrap-server 127.0.0.1:{} --topic jobs --group g \
         --max-messages 2 --property print.delivery=true",
        cluster.base_port()
    );
    assert_eq!(
        cluster.kcli(&tool).ok().stdout,
        "Delivery:1\td\nDelivery:1\te\n"
    );
    assert_eq!(consume("--timeout-ms 700").ok().stdout, "");

    for option in [
        "--from-beginning",
        "--exit-at-end",
        "--grep x",
        "--group h",
        "--partition 0",
    ] {
        let name = option.split(' ').next().expect("a name");
        let refusal = consume(option).exits(2).stderr;
        assert!(
            refusal.contains(&format!("{name} cannot be used with --share-group")),
            "{refusal}"
        );
    }
}

pub(crate) fn a_share_group_survives_a_killed_leader(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    let line =
        "drill kill --share-group --duration 6s --before 2s --rate 200 --restore --yes -o json";
    let report = cluster.kcli(line).ok().json();
    let share = &report["shareGroup"]["verification"];
    let count = |name: &str| share[name].as_u64().expect(name);
    assert_eq!(
        (count("lost"), count("deliveredAfterAccept")),
        (0, 0),
        "{share}"
    );
    let acknowledged = report["verification"]["acknowledged"]
        .as_u64()
        .expect("a count");
    assert!(
        count("accepted") + count("unconfirmed") >= acknowledged,
        "{share}"
    );
    assert!(count("accepted") > 500 && count("released") > 0, "{share}");
    let groups = cluster.kcli("group list -o name").ok().stdout;
    assert_eq!(groups, "");
}

pub(crate) fn a_blocked_share_group_is_reported_without_members(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    fs::write(cluster.path("jobs.txt"), "a\n").expect("written");
    for line in [
        "topic create jobs -p 1",
        "produce jobs jobs.txt",
        "config set group/g share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.g",
        "consume jobs --share-group g -n 1 --acknowledge reject",
    ] {
        cluster.kcli(line).ok();
    }
    let await_cause = |cause: &str| {
        eventually(testkit::TIMEOUT, || {
            let described = cluster.kcli("group describe g").ok().stdout;
            ok_if(described.contains(cause), described)
        });
    };
    let is_warned = || {
        let health = cluster.kcli("cluster health -o json").ok().json();
        health["warnings"].to_string().contains("shareGroupBlocked")
    };
    await_cause("dlq.g: the topic does not exist");
    assert!(is_warned());
    let doctor = cluster.kcli("cluster doctor").stdout;
    assert!(doctor.contains("share group g is blocked"), "{doctor}");

    // The broker would create the topic with the default retention of seven days.
    cluster
        .kcli("config set broker/default raudal.topic.policy.max.retention.ms=1d")
        .ok();
    cluster
        .kcli("config set broker/default errors.deadletterqueue.auto.create.topics.enable=true")
        .ok();
    await_cause("violates the topic policy");

    cluster
        .kcli("topic create dlq.g -p 1 -c retention.ms=1d")
        .ok();
    await_cause("errors.deadletterqueue.group.enable");
    cluster
        .kcli("config set topic/dlq.g errors.deadletterqueue.group.enable=true")
        .ok();
    eventually(testkit::TIMEOUT, || {
        ok_if(!is_warned(), "the group is blocked")
    });
    let described = cluster.kcli("group describe g -o json").ok().json();
    assert_eq!(described[0]["blockedBy"], json!([]));
}
