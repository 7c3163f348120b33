//! Orders that cannot be undone, while the cluster changes behind their back.

use std::io::{BufRead as _, BufReader, Read as _};
use std::process::Child;

use serde_json::json;

use crate::kcli::{Kcli, ended, produce, run, until, until_json};
use crate::target::{Cluster, ServerSoftware};

/// Runs kcli on, with these words.
fn start(cluster: &Cluster, line: &str) -> Child {
    let call = Kcli::new(cluster).args(line.split_whitespace());
    call.into_command().spawn().expect("starts")
}

/// What other tests have left behind would not fit on two brokers.
fn delete_topics(cluster: &Cluster) {
    let names = run(cluster, "topic list --internal -o name").ok();
    let names: Vec<&str> = names.lines().collect();
    if !names.is_empty() {
        run(cluster, &format!("topic delete {} -y", names.join(" "))).ok();
    }
}

pub(crate) fn a_broker_that_was_given_a_partition_meanwhile_is_not_forgotten(
    cluster: &mut Cluster,
) {
    delete_topics(cluster);
    run(cluster, "topic create early --replica-assignment 3").ok();
    let mut command = start(cluster, "broker decommission 3 -y --timeout 60s");
    let mut told = BufReader::new(command.stderr.take().expect("piped"));
    let mut lines = String::new();
    while !lines.contains("has no replicas left") {
        let length = told.read_line(&mut lines).expect("text");
        assert!(
            length > 0,
            "it ended early with {:?}:\n{lines}",
            command.wait()
        );
    }
    run(
        cluster,
        "topic create late --replica-assignment 3 --no-wait",
    )
    .ok();
    cluster.kill(3);
    let mut rest = String::new();
    told.read_to_string(&mut rest).expect("text");
    let status = command.wait().expect("ends").code();
    assert_eq!(status, Some(1), "{rest}");
    assert!(
        rest.contains("late/0 came to broker 3 in the meantime, so it was NOT unregistered"),
        "{rest}"
    );
    cluster.restart(3);
    run(cluster, "cluster health --wait 60s").ok();
    if cluster.kind == ServerSoftware::Raudal {
        run(cluster, "broker resume 3").ok();
    }
    // The next scenario that kills broker 3 would find partitions without another replica.
    delete_topics(cluster);
}

pub(crate) fn a_cancelled_move_has_not_arrived(cluster: &mut Cluster) {
    run(cluster, "topic create stays --replica-assignment 1:2").ok();
    produce(
        cluster,
        "stays",
        &format!("{}\n", "x".repeat(1000)).repeat(20_000),
    );
    let own_rate = "leader.replication.throttled.rate=777777";
    run(cluster, &format!("config set broker/1 {own_rate}")).ok();
    await_throttles(cluster, "broker/1");
    let command = start(cluster, "partition move stays/0 1,3 --throttle 100k");
    until_json(cluster, "partition status -o json", |moves| {
        moves != &json!([])
    });
    // Another order of its replicas would make the old and the new ones stay.
    let refused = run(cluster, "partition transfer stays/0 --to 2").fails(1);
    assert!(refused.contains("being reassigned to 1,3"), "{refused}");
    run(cluster, "partition cancel stays/0").ok();
    let (status, told) = ended(command);
    assert_eq!(status, Some(1), "{told}");
    assert!(
        told.contains("stays/0 is on 1,2, not on 1,3: its reassignment was cancelled"),
        "{told}"
    );
    await_throttles(cluster, "broker/1");
    until("the former rate is restored", || {
        let configs = run(cluster, "config describe broker/1 -o json").ok();
        configs.contains("777777")
    });
    run(cluster, "partition unthrottle").ok();
    await_throttles(cluster, "");

    // Without a waiting command, only the cancellation can remove a throttle. Broker 3 is needed by both moves.
    run(cluster, "topic create other --replica-assignment 2").ok();
    let records = format!("{}\n", "x".repeat(1000)).repeat(20_000);
    produce(cluster, "other", &records);
    for line in ["stays/0 1,3", "other 3"] {
        let line = format!("partition move {line} --throttle 1k --no-wait");
        run(cluster, &line).ok();
    }
    let all = "broker/1 broker/2 broker/3 topic/other topic/stays";
    await_throttles(cluster, all);
    run(cluster, "partition cancel stays --dry-run").ok();
    await_throttles(cluster, all);
    run(cluster, "partition cancel stays").ok();
    await_throttles(cluster, "broker/2 broker/3 topic/other");
    let by_hand = "follower.replication.throttled.replicas=0:2";
    run(cluster, &format!("config set topic/stays {by_hand}")).ok();
    await_throttles(cluster, "broker/2 broker/3 topic/other topic/stays");
    run(cluster, "partition cancel other").ok();
    await_throttles(cluster, "broker/2 topic/stays");
    run(cluster, "partition unthrottle").ok();
    run(cluster, "topic delete other -y").ok();
}

/// Waits until exactly these resources have a throttle.
#[track_caller]
fn await_throttles(cluster: &Cluster, expected: &str) {
    until_json(cluster, "partition unthrottle --dry-run -o json", |items| {
        let items = items.as_array().into_iter().flatten();
        let names = items.filter_map(|item| item["name"].as_str());
        names.eq(expected.split_whitespace())
    });
}

pub(crate) fn a_vote_is_not_taken_if_the_majority_goes_with_it(cluster: &mut Cluster) {
    cluster.kill(3);
    let refused = run(cluster, "quorum remove-voter 2 -y").fails(1);
    assert!(refused.contains("no majority"), "{refused}");
    assert!(refused.contains("remove-voter 3"), "{refused}");
    run(cluster, "topic create by-two-voters -p 1 -r 2").ok();
}
