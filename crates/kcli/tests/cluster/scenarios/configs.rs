//! Settings.

use std::time::Duration;

use crate::kcli::{Kcli, Outcome, create, produce, run, timed, until, until_json};
use crate::target::{Cluster, ServerSoftware};

/// Waits until the broker has applied the value.
#[track_caller]
fn until_value(cluster: &Cluster, resource: &str, key: &str, expected: &str) {
    let line = format!("config get {resource} {key} -o json");
    until_json(cluster, &line, |configs| configs[0]["value"] == expected);
}

/// Runs `config set`. kcli waits one second for the broker to apply the change, and then prints the old value as the
/// new one. A call that took that long is therefore repeated, after `undo`.
#[track_caller]
pub(super) fn set_in_time(cluster: &Cluster, line: &str, undo: impl Fn()) -> Outcome {
    let mut last = None;
    until("a config is applied within a second", || {
        if last.is_some() {
            undo();
        }
        let (took, outcome) = timed(|| run(cluster, line));
        last = Some(outcome);
        took < Duration::from_secs(1)
    });
    last.expect("it ran at least once")
}

pub(crate) fn an_unset_that_deletes_records_needs_confirmation(cluster: &Cluster) {
    for (key, value) in [("retention.ms", "-1"), ("cleanup.policy", "compact")] {
        let topic = format!("config-unset-{value}");
        run(
            cluster,
            &format!("topic create {topic} -r 1 -c {key}={value}"),
        )
        .ok();
        let resource = format!("topic/{topic}");
        let line = format!("config unset {resource} {key}");
        let said = run(cluster, &line).fails(5);
        assert!(said.contains("deletes records older than 7d"), "{said}");
        until_value(cluster, &resource, key, value);
        let changed = run(cluster, &format!("{line} --yes -o json")).json();
        assert_eq!(changed[0]["result"], "changed");
    }
}

fn apply(cluster: &Cluster, options: &str, manifest: &str) -> Outcome {
    let words = ["apply", "-f", "-"].into_iter().chain(options.split(' '));
    Kcli::new(cluster).args(words).input(manifest).run()
}

pub(crate) fn a_longer_retention_warns_only_if_it_deletes_imported_records(cluster: &Cluster) {
    for (name, timestamps, begins_old) in [
        ("empty", &[][..], false),
        ("new", &["now"], false),
        ("old", &["2023-01-31"], true),
        ("mixed", &["2023-01-31", "now"], true),
    ] {
        let topic = format!("config-longer-{name}");
        create(cluster, &topic, 1);
        for timestamp in timestamps {
            let line = format!("{topic} --allow-expired --timestamp {timestamp}");
            produce(cluster, &line, "a\n");
        }
        let set = |value: &str| {
            let line = format!("config set topic/{topic} retention.ms={value} --dry-run");
            run(cluster, &line)
        };
        let manifest = format!("topics: [{{name: {topic}, configs: {{retention.ms: 30d}}}}]");
        let deletes = begins_old && cluster.kind == ServerSoftware::Raudal;
        for (outcome, warns) in [
            (set("30d"), deletes),
            (apply(cluster, "--dry-run", &manifest), deletes),
            (set("-1"), false),
        ] {
            let found = outcome.stderr.contains("deletes records older than");
            assert_eq!((outcome.status, found), (0, warns), "{topic}: {outcome:?}");
        }
    }
}

pub(crate) fn cleanup_resumes_only_after_a_preview_and_a_confirmation(cluster: Cluster) {
    const KEY: &str = "raudal.restore.cleanup.suspended";
    let cluster = &cluster;
    if cluster.kind == ServerSoftware::ApacheKafka {
        return;
    }
    for topic in [
        "short -c retention.ms=1h",
        "keyed -c cleanup.policy=compact",
        "endless -c retention.ms=-1",
    ] {
        run(cluster, &format!("topic create {topic} -r 1")).ok();
    }
    run(cluster, &format!("config set broker/default {KEY}=true")).ok();
    assert!(!run(cluster, "export").ok().contains(&format!("{KEY}:")));
    apply(cluster, "--prune configs --yes", "brokerConfigs: {}").ok();

    let unset = format!("config unset broker/default {KEY}");
    for (line, status) in [
        (unset.clone(), 5),
        (format!("{unset} --dry-run"), 0),
        (format!("config set broker/default {KEY}=false"), 0),
    ] {
        let outcome = run(cluster, &line);
        assert_eq!(outcome.status, status, "{outcome:?}");
        for warning in [
            "records older than 1h from topic short\n",
            "all records but the latest of each key from topic keyed\n",
            "tombstones older than 1d from topic keyed\n",
        ] {
            assert!(outcome.stderr.contains(warning), "{outcome:?}");
        }
        assert!(!outcome.stderr.contains("endless"), "{outcome:?}");
    }
    run(cluster, &unset).ok();
}

pub(crate) fn a_config_is_set_and_unset(cluster: &Cluster) {
    create(cluster, "config-set", 1);
    let changed = set_in_time(
        cluster,
        "config set topic/config-set retention.ms=60000 -o json",
        || (),
    )
    .json();
    assert_eq!(changed[0]["after"], "60000");
    until_value(cluster, "topic/config-set", "retention.ms", "60000");
    let described = run(cluster, "config describe topic/config-set -o json").json();
    let set = described.as_array().expect("a list").iter();
    let sources: Vec<_> = set
        .filter(|c| c["name"] == "retention.ms")
        .map(|c| c["source"].clone())
        .collect();
    assert_eq!(sources, ["DYNAMIC_TOPIC_CONFIG"]);
    let changed = run(
        cluster,
        "config unset topic/config-set retention.ms -o json",
    )
    .json();
    assert_eq!(changed[0]["before"], "60000");
    until_value(cluster, "topic/config-set", "retention.ms", "604800000");
    let again = run(
        cluster,
        "config unset topic/config-set retention.ms -o json",
    );
    assert_eq!(again.json()[0]["result"], "was not set");
    let all = run(
        cluster,
        "config describe topic/config-set --all --docs -o name",
    )
    .ok();
    assert!(all.lines().count() > 20, "{all}");
}

pub(crate) fn sizes_and_times_are_written_as_people_do(cluster: &Cluster) {
    run(
        cluster,
        "topic create config-units -p 1 -r 1 -c retention.ms=7d",
    )
    .ok();
    let resource = "topic/config-units";
    until_value(cluster, resource, "retention.ms", "604800000");
    let undo = || {
        until_value(cluster, resource, "retention.ms", "129600000");
        run(cluster, "config set topic/config-units retention.ms=7d").ok();
        until_value(cluster, resource, "retention.ms", "604800000");
    };
    let changed = set_in_time(
        cluster,
        "config set topic/config-units retention.ms=36h segment.bytes=512MiB",
        undo,
    );
    let table = changed.ok();
    // Only a terminal shows `604800000 (7d)`: scripts read the number.
    assert!(table.contains("604800000"), "{table}");
    assert!(table.contains("129600000"), "{table}");
    assert!(!table.contains('('), "{table}");
    until_value(cluster, resource, "segment.bytes", "536870912");
}

pub(crate) fn a_list_is_appended_to_and_removed_from(cluster: &Cluster) {
    create(cluster, "config-list", 1);
    run(
        cluster,
        "config append topic/config-list cleanup.policy=compact",
    )
    .ok();
    until_value(
        cluster,
        "topic/config-list",
        "cleanup.policy",
        "delete,compact",
    );
    run(
        cluster,
        "config remove topic/config-list cleanup.policy=delete",
    )
    .ok();
    until_value(cluster, "topic/config-list", "cleanup.policy", "compact");
    let stderr = run(cluster, "config append topic/config-list retention.ms=1").fails(1);
    assert!(stderr.contains("INVALID_CONFIG (40)"), "{stderr}");
}

pub(crate) fn a_broker_config_is_set_for_all_brokers(cluster: &Cluster) {
    run(
        cluster,
        "config set broker/default log.cleaner.backoff.ms=16000",
    )
    .ok();
    until_value(cluster, "broker/1", "log.cleaner.backoff.ms", "16000");
    run(
        cluster,
        "config unset broker/default log.cleaner.backoff.ms",
    )
    .ok();
    until_value(cluster, "broker/1", "log.cleaner.backoff.ms", "15000");
}

pub(crate) fn a_broker_that_is_not_there_is_told_at_once(cluster: &Cluster) {
    let (took, refused) = timed(|| run(cluster, "config describe broker/99").fails(1));
    assert!(
        refused.contains("broker 99 is not among the live brokers"),
        "{refused}"
    );
    assert!(refused.contains("kcli broker list"), "{refused}");
    assert!(took.as_secs() < 10, "{took:?}");
    run(cluster, "config set broker/99 log.cleaner.threads=2").fails(1);
}
