//! Limits for users, clients and addresses.

use serde_json::{Value, json};

use crate::kcli::{run, until_json};
use crate::target::Cluster;

/// The value that holds for a limit, and whose quota it is: user and client id.
fn held(explained: &Value, limit: &str) -> Value {
    let mut limits = explained.as_array().into_iter().flatten();
    let found = limits.find(|held| held["limit"] == limit);
    let found = found.expect("every limit is there");
    json!([found["value"], found["user"], found["clientId"]])
}

pub(crate) fn a_limit_is_set_changed_and_lifted(cluster: &Cluster) {
    let create = |more: &str| {
        let line = format!("quota create user quentin -o json {more}");
        run(cluster, &line).json()[0].clone()
    };
    let wanted = "produce=1MB/s consume=2MB/s";
    let would = create(&format!("{wanted} --dry-run"));
    assert_eq!(would["result"], "would be created");
    assert_eq!(create(wanted)["result"], "created");
    let list = "quota list user quentin -o json";
    let has = |limits: Value| {
        until_json(cluster, list, |quotas| quotas[0]["limits"] == limits);
    };
    has(json!({"consumer_byte_rate": 2_097_152, "producer_byte_rate": 1_048_576}));
    assert_eq!(create(wanted)["result"], "exists");
    let changed = create("request=12.5%");
    assert_eq!(changed["result"], "changed");
    assert_eq!(changed["limits"]["producer_byte_rate"], 1_048_576);
    until_json(cluster, list, |it| {
        it[0]["limits"]["request_percentage"] == 12.5
    });
    run(cluster, "quota delete user quentin").fails(5);
    run(cluster, "quota delete user quentin consume request -y").ok();
    has(json!({"producer_byte_rate": 1_048_576}));
    run(cluster, "quota delete user quentin -y").ok();
    until_json(cluster, list, |quotas| quotas == &json!([]));
    let gone = run(cluster, "quota delete user quentin -y").fails(1);
    assert!(gone.contains("no such quota for user quentin"), "{gone}");
    run(cluster, "quota delete user quentin -y --if-exists").ok();
}

pub(crate) fn the_quota_that_holds_is_named(cluster: &Cluster) {
    for line in [
        "user rita produce=3MB/s consume=3MB/s",
        "user rita --client quotas-1 produce=1MB/s",
        "client quotas-1 consume=9MB/s mutations=5/s",
        "ip 10.9.8.7 connections=7/s",
    ] {
        run(cluster, &format!("quota create {line}")).ok();
    }
    let explain = "quota explain rita --client quotas-1 --ip 10.9.8.7 -o json";
    let ip = |explained: &Value| held(explained, "connection_creation_rate")[0] == 7;
    until_json(cluster, explain, ip);
    let explained = run(cluster, explain).json();
    for (limit, expected) in [
        ("producer_byte_rate", json!([1 << 20, "rita", "quotas-1"])),
        ("consumer_byte_rate", json!([3 << 20, "rita", null])),
        ("controller_mutation_rate", json!([5, null, "quotas-1"])),
        ("request_percentage", json!([null, null, null])),
    ] {
        assert_eq!(held(&explained, limit), expected, "{limit}");
    }
    let others = run(cluster, "quota explain rita --client quotas-2").ok();
    assert!(others.contains("all clients of rita"), "{others}");
}

pub(crate) fn a_limit_that_would_have_no_effect_is_refused(cluster: &Cluster) {
    for (line, part) in [
        ("ip 10.9.8.7 produce=1MB/s", "connections=10/s"),
        ("ip 10.0.0.0/8 connections=1", "not an IP address"),
        ("user rita connections=1", "ip ADDRESS"),
        ("client a --client b produce=1", "user NAME --client b"),
        ("user rita produce", "produce=VALUE"),
    ] {
        let refused = run(cluster, &format!("quota create {line}")).fails(2);
        assert!(refused.contains(part), "{line}: {refused}");
    }
}
