//! What is expected of `events`, `history` and `describe --at`.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::Stdio;

use serde_json::{Value, json};
use testkit::{TIMEOUT, eventually, ok_if};

use crate::cluster::Cluster;

const ADMIN: &str = "--command-config dev/admin.properties";

/// On a broker with logins and ACLs.
pub(crate) fn the_history_tells_who_changed_a_topic_and_what_it_looked_like(binary: &Path) {
    let cluster = Cluster::new(1);
    cluster
        .kcli(&format!("{} --secure", cluster.start_line(binary)))
        .ok();
    let admin = |line: &str| cluster.kcli(&format!("{ADMIN} {line}"));
    let line = format!("{ADMIN} events --follow --since @-1h --about topic/t -o json");
    let mut following = cluster
        .command(&line)
        .stdout(Stdio::piped())
        .spawn()
        .expect("kcli runs");
    let mut followed = BufReader::new(following.stdout.take().expect("piped")).lines();
    // Each change is decided after the one before it was followed, and so in a later millisecond.
    let mut change = |line: &str| -> Value {
        admin(line).ok();
        serde_json::from_str(&followed.next().expect("a line").expect("text")).expect("JSON")
    };
    let created = change("topic create t -p 2 -r 1");
    let set = change("config set topic/t retention.ms=1000000");
    let changed = change("config set topic/t retention.ms=2000000");
    let grown = change("topic add-partitions t --to 3");
    let deleted = change("topic delete t --yes");
    following.kill().expect("it follows");
    following.wait().expect("it ends");

    let history = admin("history topic/t -o json").ok().json();
    assert_eq!(history, json!([created, set, changed, grown, deleted]));
    assert_eq!(
        changed["details"],
        json!({ "name": "retention.ms", "before": "1000000", "after": "2000000" })
    );
    assert_eq!(changed["by"]["principal"], "User:admin");
    let table = admin("history topic/t").ok().stdout;
    assert!(
        table.contains("User:admin  retention.ms: 1000000 → 2000000"),
        "{table}"
    );

    let at = |event: &Value| format!("topic describe t -o json --at @{}", event["at"]);
    let before = admin(&at(&set)).ok().json();
    assert_eq!(before[0]["configs"][0]["value"], "1000000");
    assert_eq!(before[0]["partitions"].as_array().map(Vec::len), Some(2));
    assert_eq!(
        admin(&at(&grown)).ok().json()[0]["partitions"][2]["leader"],
        1
    );
    assert!(
        admin(&at(&deleted))
            .exits(1)
            .stderr
            .contains("there was no topic t")
    );
    let early = admin("topic describe t --at @-2h").exits(1);
    assert!(early.stderr.contains("begins at"), "{}", early.stderr);

    // A user who may describe the topic and nothing else.
    fs::write(cluster.path("password"), "a-password-of-ana\n").expect("written");
    #[expect(clippy::disallowed_methods, reason = "it is the input of a program")]
    let password = fs::File::open(cluster.path("password")).expect("there");
    let mut creating = cluster.command(&format!("{ADMIN} user create ana --password-stdin"));
    assert!(
        creating
            .stdin(password)
            .output()
            .expect("kcli runs")
            .status
            .success()
    );
    admin("acl create ana describe topic t").ok();
    let settings =
        fs::read_to_string(cluster.path("dev/admin.properties")).expect("written by kcli");
    let login = "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
                 username=\"ana\" password=\"a-password-of-ana\";";
    fs::write(
        cluster.path("ana.properties"),
        format!("{settings}\n{login}\n"),
    )
    .expect("written");
    let ana = |line: &str| cluster.kcli(&format!("--command-config ana.properties {line}"));
    let seen = ana("events -o json").ok().json();
    assert_eq!(
        codes(&seen),
        ["topicCreated", "partitionsAdded", "topicDeleted"]
    );
    assert_eq!(ana(&at(&set)).ok().json()[0]["configs"], json!([]));
    ana("topic describe other --at @now").exits(4);
    assert_eq!(
        codes(&admin("history user/ana -o json").ok().json())[0],
        "userCreated"
    );
    let log = fs::read_to_string(cluster.path("dev/node-1/server.log")).expect("a log");
    assert!(
        log.contains("brokerRegistered") && !log.contains("a-password-of-ana"),
        "{log}"
    );
    records_an_aborted_transaction(&cluster);
}

fn records_an_aborted_transaction(cluster: &Cluster) {
    let admin = |line: &str| cluster.kcli(&format!("{ADMIN} {line}")).ok();
    admin("topic create ledger -p 1 -r 1");
    let mut producer = cluster.command(&format!("{ADMIN} produce ledger --transactional-id pay"));
    let mut producer = producer.stdin(Stdio::piped()).spawn().expect("kcli runs");
    let input = producer.stdin.as_mut().expect("piped");
    input.write_all(b"open\n").expect("it reads");
    eventually(TIMEOUT, || {
        let open = admin("txn list --state ongoing -o name").stdout;
        ok_if(open == "pay\n", open)
    });
    admin("txn abort pay -y");
    assert!(!producer.wait().expect("it ends").success());
    let history = eventually(TIMEOUT, || {
        let history = admin("history transactional-id -o json").json();
        ok_if(history != json!([]), history)
    });
    assert_eq!(codes(&history), ["transactionAborted"]);
    assert_eq!(history[0]["by"]["principal"], "User:admin");
}

/// After a drill that has killed this broker and started it again.
pub(crate) fn show_the_failover(cluster: &Cluster, broker: &Value) {
    let told = cluster
        .kcli(&format!("events --about broker/{broker} -o json"))
        .ok()
        .json();
    let mut later = codes(&told).into_iter();
    for code in [
        "brokerFenced",
        "brokerRegistered",
        "brokerUnfenced",
        "brokerInSync",
    ] {
        assert!(later.any(|it| it == code), "{code}: {told:#}");
    }
    let elected = cluster
        .kcli("events --kind leaderElected -o json")
        .ok()
        .json();
    assert_eq!(&elected[0]["details"]["formerLeader"], broker);
}

fn codes(events: &Value) -> Vec<&str> {
    let events = events.as_array().expect("a list").iter();
    events.filter_map(|event| event["code"].as_str()).collect()
}
