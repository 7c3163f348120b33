//! Which transactions `kcli` takes for hanging. It aborts those in one partition, whatever becomes of them in others.

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::{Child, Stdio};

use testkit::eventually;

use crate::cluster::Cluster;

const ADMIN: &str = "--command-config dev/admin.properties";
const ANA: &str = "--command-config ana.properties";

/// Starts kcli, and types a line.
fn typing(cluster: &Cluster, line: &str, typed: &str) -> Child {
    let mut command = cluster.command(&format!("{ADMIN} {line}"));
    let mut child = command.stdin(Stdio::piped()).spawn().expect("starts");
    writeln!(child.stdin.as_mut().expect("piped"), "{typed}").expect("it reads");
    child
}

/// What this user is told of the transaction in the topic, once there is an answer.
fn verdict(cluster: &Cluster, user: &str) -> String {
    eventually(testkit::TIMEOUT, || {
        let said = cluster.kcli(&format!("{user} txn producers t --open -o json"));
        if said.status == 0
            && let Some(verdict) = said.json()[0]["transaction"].as_str()
        {
            return Ok(verdict.to_owned());
        }
        Err(said)
    })
}

/// Waits until this user is told why the transaction's state is unknown, and checks that no command takes it for hanging.
#[track_caller]
fn assert_unknown(cluster: &Cluster, user: &str, reason: &str) {
    let search = eventually(testkit::TIMEOUT, || {
        let search = cluster.kcli(&format!("{user} txn producers t --hanging -o name"));
        if search.stderr.contains(reason) {
            Ok(search)
        } else {
            Err(search)
        }
    });
    assert_eq!(search.exits(1).stdout, "");
    assert_eq!(verdict(cluster, user), "unclaimed");
    let abort = cluster.kcli(&format!("{user} txn abort --hanging -p t --dry-run"));
    assert!(!abort.exits(1).stdout.contains("would be aborted"));
}

pub(crate) fn a_transaction_whose_coordinator_is_down_or_hidden_does_not_count_as_hanging(
    binary: &Path,
) {
    let cluster = Cluster::new(2);
    let start = cluster.start_line(binary);
    cluster
        .kcli(&format!("{start} --controllers 1 --secure"))
        .ok();
    let admin = |line: &str| cluster.kcli(&format!("{ADMIN} {line}")).ok();
    admin("topic create t --replica-assignment 2");
    let created = typing(&cluster, "user create ana --password-stdin", "her password");
    assert!(created.wait_with_output().expect("ends").status.success());
    admin("acl create ana read topic *");
    let own = "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=ScramLoginModule required \
               username=\"ana\" password=\"her password\";";
    let admins = fs::read_to_string(cluster.path("dev/admin.properties")).expect("there");
    let others = admins.lines().filter(|line| !line.starts_with("sasl."));
    let hers: Vec<&str> = others.chain([own]).collect();
    fs::write(cluster.path("ana.properties"), hers.join("\n")).expect("written");

    // By its event's time it is older than any transaction may be.
    let mut producer = typing(
        &cluster,
        "produce t --transactional-id pay-1 --transaction-timeout 15m --timestamp 2026-01-31",
        "a",
    );
    assert_eq!(verdict(&cluster, ADMIN), "open");
    producer.kill().expect("killed");
    producer.wait().expect("ended");
    admin("acl create ana describe transactional-id *");
    admin("acl create ana describe transactional-id pay- --prefixed --deny");
    assert_unknown(&cluster, ANA, "listing the ACLs needs Describe");
    admin("acl create ana describe cluster");
    let reason = "may not describe all transactional IDs";
    assert_unknown(&cluster, ANA, reason);
    let port = cluster.base_port();
    for line in [
        format!("{ANA} cluster doctor"),
        format!(
            "compat run kafka-transactions --bootstrap-server localhost:{port} {ANA} find-hanging --topic t"
        ),
    ] {
        eventually(testkit::TIMEOUT, || {
            let outcome = cluster.kcli(&line);
            let text = format!("{}{}", outcome.stdout, outcome.stderr);
            text.contains(reason).then_some(()).ok_or(text)
        });
    }

    // Only broker 1 has all that the coordinators have written.
    for step in ["stop 2", "stop 1", "restart 2"] {
        cluster.kcli(&format!("dev {step} --timeout 60s")).ok();
    }
    assert_unknown(&cluster, ADMIN, "a coordinator is down");
}
