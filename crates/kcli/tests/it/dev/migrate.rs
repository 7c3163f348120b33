//! What `kcli migrate` finds before it closes the source, and what it repairs. `mirror.rs` has an ordinary migration.

use std::fs;
use std::path::Path;

use serde_json::Value;
use testkit::eventually;

use super::background::BackgroundKcli;
use crate::cluster::{Cluster, Outcome};

/// Without ACLs on a resource, everything is allowed. So a test restricts itself by creating one for another principal.
const SERVER: &str = "-c group.initial.rebalance.delay.ms=0 -c transaction.state.log.num.partitions=1 \
                      -c allow.everyone.if.no.acl.found=true -c log.cleaner.backoff.ms=100 \
                      -c authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

const TRANSLATION_REMARK: &str = "offsets change";

/// The two clusters of a migration.
struct MigrationClusters {
    source: Cluster,
    target: Cluster,
}

impl MigrationClusters {
    fn start(binary: &Path, source_brokers: u16, source_options: &str) -> Self {
        let (source, target) = (Cluster::new(source_brokers), Cluster::new(1));
        for (cluster, options) in [
            (&source, source_options),
            (&target, "-c offsets.topic.num.partitions=1"),
        ] {
            let line = format!("{} {SERVER} {options}", cluster.start_line(binary));
            cluster.kcli(&line).ok();
        }
        Self { source, target }
    }

    /// A migration that lacks `Alter` on the target's topics translates offsets.
    fn start_translating(binary: &Path) -> Self {
        let clusters = Self::start(binary, 1, "-c offsets.topic.num.partitions=1");
        let acls = [
            "acl create ANONYMOUS all topic *",
            "acl create ANONYMOUS alter topic * --deny",
        ];
        run_all(&clusters.target, &acls);
        clusters
    }

    fn line(&self, verb: &str, options: &str) -> String {
        let port = self.source.base_port();
        format!("migrate {verb} --from 127.0.0.1:{port} --yes {options}")
    }

    fn plan(&self, options: &str) -> Outcome {
        self.target.kcli(&self.line("plan", options))
    }

    fn cut_over_line(&self, options: &str) -> String {
        self.line("run", &format!("--cut-over --quiet-for 0s {options}"))
    }

    fn cut_over(&self, options: &str) -> Outcome {
        self.target.kcli(&self.cut_over_line(options))
    }

    /// Waits until the plan fails with each of these texts, because brokers learn of a change a moment after it is made.
    #[track_caller]
    fn await_obstacles(&self, options: &str, texts: &[&str]) {
        eventually(testkit::TIMEOUT, || {
            let plan = self.plan(options);
            let has_all = texts.iter().all(|text| plan.stderr.contains(text));
            (plan.status == 1 && has_all)
                .then_some(())
                .ok_or(plan.stderr)
        });
    }

    fn is_open(&self, topic: &str) -> bool {
        !["1", "78"].contains(&&*self.source.topic_config(topic, "max.message.bytes"))
    }
}

fn run_all(cluster: &Cluster, lines: &[&str]) {
    for line in lines {
        cluster.kcli(&format!("{line} --yes")).ok();
    }
}

/// Writes one record for each word.
pub(super) fn write(cluster: &Cluster, topic_and_options: &str, words: &str) {
    fs::write(cluster.path("input"), words.replace(' ', "\n") + "\n").expect("an input file");
    cluster
        .kcli(&format!("produce {topic_and_options} input"))
        .ok();
}

/// The values of a topic, with blanks between them.
fn values(cluster: &Cluster, topic: &str) -> String {
    let read = cluster.kcli(&format!("consume {topic} --from-beginning -e"));
    Vec::from_iter(read.stdout.split_whitespace()).join(" ")
}

#[track_caller]
pub(super) fn await_values(cluster: &Cluster, topic: &str, expected: &str) {
    eventually(testkit::TIMEOUT, || {
        let found = values(cluster, topic);
        (found == expected).then_some(()).ok_or(found)
    });
}

/// The offset of a group that has one partition.
pub(super) fn offset(cluster: &Cluster, group: &str) -> Option<i64> {
    let lag = cluster.kcli(&format!("group lag {group} -o json"));
    let lag: Value = serde_json::from_str(&lag.stdout).ok()?;
    lag[0]["partitions"][0]["committed"].as_i64()
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is not in: {text}");
    }
}

pub(crate) fn a_cut_over_leaves_no_group_behind_and_moves_none_back(binary: &Path) {
    let options = "--controllers 1 -c offsets.topic.num.partitions=1";
    let clusters = MigrationClusters::start(binary, 2, options);
    let (source, target) = (&clusters.source, &clusters.target);
    run_all(
        source,
        &[
            "topic create online --replica-assignment 1",
            "topic create t --replica-assignment 2",
        ],
    );
    write(source, "online", "a");
    write(source, "t", "a b c d");
    // The first commit creates `__consumer_offsets`, here with broker 2 as its only in-sync replica.
    run_all(
        source,
        &[
            "dev stop 1",
            "group reset g1 --to 1 --topics t",
            "group reset g2 --to 2 --topics t",
            "group reset g3 --to 3 --topics t",
            "dev stop 2",
            "dev restart 1",
        ],
    );
    let offline = "__consumer_offsets-0 (replicas";
    clusters.await_obstacles("", &[offline, "t-0 (replicas [2]) has no leader"]);
    assert_has(
        &clusters.cut_over("--topics online").exits(1).stderr,
        &[offline],
    );
    assert!(clusters.is_open("online"));

    // Copying needs no coordinator in the source.
    let copying = BackgroundKcli::start(target, &clusters.line("run", ""));
    await_values(target, "online", "a");
    run_all(source, &["dev restart 2"]);
    await_values(target, "t", "a b c d");
    copying.interrupt();
    let member = BackgroundKcli::start(target, "consume t -g g1 --from-beginning");
    eventually(testkit::TIMEOUT, || {
        (offset(target, "g1") == Some(4))
            .then_some(())
            .ok_or_else(|| member.log())
    });
    eventually(testkit::TIMEOUT, || {
        let plan = clusters.plan("");
        let is_named = plan.stderr.contains("group g1 has members in the target");
        (plan.status == 0 && is_named)
            .then_some(())
            .ok_or(plan.stderr)
    });
    let cut_over = BackgroundKcli::start(target, &clusters.cut_over_line(""));
    cut_over.await_line("the members of group g1 in the target to stop");
    assert!(clusters.is_open("t"));
    member.interrupt();
    assert_has(
        &cut_over.exits(1),
        &[
            "group g1 has committed offset 4",
            "delete its offsets in the source",
        ],
    );
    assert!(clusters.is_open("t"));
    run_all(source, &["group delete g1"]);
    clusters.cut_over("").ok();
    assert_eq!(
        [offset(target, "g1"), offset(target, "g2")],
        [Some(4), Some(2)]
    );

    // An offset that a cut-over has committed is not the group's own, so it follows a reset or a deletion in the source.
    target.kcli(&clusters.line("reopen", "")).ok();
    assert_eq!(offset(target, "g3"), Some(3));
    run_all(
        source,
        &["group reset g2 --to 0 --topics t", "group delete g3"],
    );
    // Once they are copied, these ACLs lock the migration out of its own topics.
    run_all(
        source,
        &[
            "acl create ANONYMOUS all topic t",
            "acl create ana read topic mm2 --prefixed",
        ],
    );
    clusters.cut_over("--leave-open").ok();
    assert_eq!(
        ["g1", "g2", "g3"].map(|group| offset(target, group)),
        [Some(4), Some(0), None]
    );
}

pub(crate) fn a_cut_over_names_missing_permissions_before_it_closes_a_topic(binary: &Path) {
    let clusters = MigrationClusters::start(binary, 1, "-c offsets.topic.num.partitions=1");
    let (source, target) = (&clusters.source, &clusters.target);
    run_all(source, &["topic create t fixed secret kept payroll -p 1"]);
    write(source, "t", "a b c");
    run_all(
        source,
        &[
            "group reset g --to 1 --topics t",
            "group reset hidden --to 2 --topics t",
            "group reset locked --to 2 --topics t",
            "quota create user ana produce=1MiB",
            "acl create ANONYMOUS read,describe-configs topic fixed",
            "acl create ANONYMOUS describe,alter-configs topic secret",
            "acl create ana read topic pay --prefixed",
            "acl create ana read group hidden",
        ],
    );
    run_all(
        target,
        &[
            "acl create ANONYMOUS create,read,write,alter-configs topic kept",
            "acl create ANONYMOUS describe group locked",
            "acl create ANONYMOUS create,describe,describe-configs cluster",
        ],
    );
    let obstacles = [
        "change configs of topic fixed: TOPIC_AUTHORIZATION_FAILED",
        "needs READ on topic secret",
        "group hidden cannot be read",
        "needs DELETE on topic kept",
        "needs READ on group locked",
        "needs ALTER on the cluster",
        "the quotas cannot be copied",
    ];
    clusters.await_obstacles("", &obstacles);
    assert_has(&clusters.cut_over("").exits(1).stderr, &obstacles);
    assert!(clusters.is_open("t"));
    assert_has(&clusters.plan("").stderr, &["if they exist: pay*\n"]);
    let excluded = clusters.plan("--exclude-topics pay.*").stderr;
    assert!(!excluded.contains("if they exist"), "{excluded}");

    // A mirror reports the group that it may not describe, and syncs the others, also after the target has lost them.
    let (from, to) = (source.base_port(), target.base_port());
    let flow = format!(
        "clusters=A,B\nA.bootstrap.servers=127.0.0.1:{from}\nB.bootstrap.servers=127.0.0.1:{to}\nA->B.enabled=true\n\
         topics=t,payroll\ngroups=g,hidden\nemit.heartbeats.enabled=false\nsync.topic.acls.enabled=false\n\
         emit.checkpoints.interval.seconds=1\nsync.group.offsets.enabled=true\nsync.group.offsets.interval.seconds=1\n"
    );
    fs::write(target.path("flow"), flow).expect("written");
    let mirror = BackgroundKcli::start(target, "mirror run flow");
    let await_sync = || {
        eventually(testkit::TIMEOUT, || {
            (offset(target, "g") == Some(1))
                .then_some(())
                .ok_or_else(|| mirror.log())
        });
    };
    await_sync();
    mirror.await_line("group hidden");
    let skipped = "skipped if they exist: payroll";
    mirror.await_line(skipped);
    for verb in ["status", "verify", "failover --group g --dry-run"] {
        let outcome = target.kcli(&format!("mirror {verb} flow"));
        assert_has(&outcome.stderr, &[skipped]);
    }
    run_all(target, &["group delete g"]);
    await_sync();
    drop(mirror);
    run_all(target, &["group delete g"]);

    // A tenant has no permission on the source cluster, and here none to close one of its topics.
    run_all(source, &["acl create admin all cluster"]);
    let tenant = "--topics t,fixed,payroll --groups g";
    clusters.await_obstacles(tenant, &["add --without-acls"]);
    let tenant = format!("{tenant} --without-acls --leave-open");
    let skipped = [
        "so they are skipped if they exist: payroll",
        "groups that the principal may not describe are skipped",
    ];
    let plan = clusters.plan(&tenant).ok().stderr;
    assert_has(&plan, &skipped);
    assert_has(&plan, &["quotas are not migrated"]);
    let unnamed = clusters.plan("").stderr;
    assert_has(&unnamed, &["topics that the principal may not describe"]);
    let cut_over = clusters.cut_over(&format!("{tenant} -o json")).ok();
    assert_has(&cut_over.stderr, &skipped);
    assert_has(&cut_over.json()["warnings"].to_string(), &skipped);
    assert_eq!(
        (&*values(target, "t"), offset(target, "g")),
        ("a b c", Some(1))
    );
}

pub(crate) fn a_cut_over_keeps_deleted_what_the_source_has_deleted(binary: &Path) {
    let clusters = MigrationClusters::start(binary, 1, "-c offsets.topic.num.partitions=1");
    migrate_deletions(&clusters, false);
}

pub(crate) fn a_translating_cut_over_keeps_deleted_what_the_source_has_deleted(binary: &Path) {
    migrate_deletions(&MigrationClusters::start_translating(binary), true);
}

fn migrate_deletions(clusters: &MigrationClusters, translates: bool) {
    let (source, target) = (&clusters.source, &clusters.target);
    let compacted = "topic create keys -p 1 -c cleanup.policy=compact -c delete.retention.ms=1 -c segment.ms=1 \
                     -c min.cleanable.dirty.ratio=0";
    run_all(
        source,
        &[
            "topic create trimmed gone again -p 1",
            "topic create fewer -p 2",
            compacted,
        ],
    );
    run_all(target, &["topic create keys -p 1 -c flush.messages=7"]);
    write(source, "trimmed --commit-every 2", "a b c d e f");
    write(source, "keys -K :", "deleted:x alive:y");
    for topic in ["gone", "again", "fewer -p 1"] {
        write(source, topic, "old");
    }
    let copying = BackgroundKcli::start(target, &clusters.line("run", ""));
    for topic in ["gone", "again", "fewer"] {
        await_values(target, topic, "old");
    }
    await_values(target, "keys", "x y");
    await_values(target, "trimmed", "a b c d e f");
    run_all(source, &["topic delete again", "topic create again -p 1"]);
    write(source, "again", "new");
    await_values(target, "again", if translates { "old new" } else { "old" });
    // The plan cannot refuse a topic that appears in the source later.
    run_all(target, &["topic create shared -p 1"]);
    write(target, "shared", "mine");
    run_all(source, &["topic create shared -p 1"]);
    write(source, "shared", "theirs");
    let (shared, refusal, group_offset) = if translates {
        ("mine theirs", "other producers have written to it", 4)
    } else {
        ("mine", "shared has records in the target", 6)
    };
    await_values(target, "shared", shared);
    copying.interrupt();

    run_all(
        source,
        &[
            "topic trim trimmed --before 4",
            "group reset g --to 6 --topics trimmed",
            "topic delete gone fewer",
            "topic create fewer -p 1",
        ],
    );
    write(source, "fewer", "new");
    write(source, "keys -K : -Z", "deleted:");
    eventually(testkit::TIMEOUT, || {
        write(source, "keys -K :", "alive:y");
        let keys = source
            .kcli("consume keys --from-beginning -e --print-key")
            .ok()
            .stdout;
        (!keys.contains("deleted")).then_some(()).ok_or(keys)
    });
    assert_has(
        &clusters.plan("--exclude-topics shared").ok().stderr,
        &["gone was deleted in the source"],
    );
    let refused = clusters.cut_over("--topics shared").exits(1);
    assert_has(&refused.stderr, &[refusal]);
    assert!(clusters.is_open("shared"));
    run_all(source, &["topic delete shared"]);
    clusters.cut_over("--no-compare --leave-open").ok();
    assert_eq!(values(target, "shared"), shared);
    let found = ["trimmed", "again", "fewer"].map(|topic| values(target, topic));
    assert_eq!(found, ["d e f", "new", "new"]);
    let keys = values(target, "keys");
    assert!(keys.contains('y') && !keys.contains('x'), "{keys}");
    assert_eq!(target.topic_config("keys", "flush.messages"), "7");
    assert_eq!(offset(target, "g"), Some(group_offset));
    assert!(!target.kcli("topic list").ok().stdout.contains("gone"));
    let described = target.kcli("topic offsets fewer --no-header").ok().stdout;
    assert_eq!(described.lines().count(), 1, "{described}");
}

pub(crate) fn a_cut_over_keeps_settings_and_the_records_that_they_would_reject(binary: &Path) {
    let clusters = MigrationClusters::start(binary, 1, "-c offsets.topic.num.partitions=1");
    assert!(!clusters.plan("").ok().stderr.contains(TRANSLATION_REMARK));
    migrate_rejected_records(&clusters);
}

pub(crate) fn a_cut_over_without_alter_translates_offsets(binary: &Path) {
    let clusters = MigrationClusters::start_translating(binary);
    run_all(&clusters.source, &["topic create first -p 1"]);
    assert_has(&clusters.plan("").ok().stderr, &[TRANSLATION_REMARK]);
    migrate_rejected_records(&clusters);
}

fn migrate_rejected_records(clusters: &MigrationClusters) {
    let (source, target) = (&clusters.source, &clusters.target);
    run_all(
        source,
        &[
            "topic create keyless validated -p 1",
            "topic create large -p 1 -c segment.ms=999999",
            "topic create prepared -p 1 -c retention.ms=888888888",
            "topic create huge -p 1 -c max.message.bytes=2000000",
            "topic create _schemas -p 1 -c cleanup.policy=compact",
        ],
    );
    run_all(
        target,
        &["topic create prepared -p 1 -c retention.ms=-1 -c flush.messages=9"],
    );
    let (large, huge) = ("x".repeat(5000), "x".repeat(1_100_000));
    write(source, "huge -X max.request.size=2000000", &huge);
    for (topic, words) in [
        ("keyless", "a b"),
        ("validated", "plain"),
        ("large", &large),
    ] {
        write(source, topic, words);
    }
    run_all(
        source,
        &[
            "config set topic/keyless cleanup.policy=compact",
            "config set topic/validated confluent.value.schema.validation=true",
            "config set topic/large max.message.bytes=1000",
            "config set topic/huge segment.bytes=1048576",
        ],
    );
    let remarks = [
        "replace the target's retention.ms=-1",
        "prepared keeps flush.messages=9",
    ];
    assert_has(&clusters.plan("").ok().stderr, &remarks);
    let copying = BackgroundKcli::start(target, &clusters.line("run", ""));
    await_values(target, "large", &large);
    await_values(target, "keyless", "a b");
    await_values(target, "huge", &huge);
    copying.interrupt();
    assert_eq!(target.topic_config("large", "segment.ms"), "999999");
    run_all(source, &["config unset topic/large segment.ms"]);

    clusters.cut_over("").ok();
    assert_eq!(values(target, "validated"), "plain");
    for (topic, key, expected) in [
        ("keyless", "cleanup.policy", "compact"),
        ("keyless", "retention.ms", "604800000"),
        ("keyless", "max.message.bytes", "1048588"),
        ("validated", "confluent.value.schema.validation", "true"),
        ("huge", "segment.bytes", "1048576"),
        ("large", "max.message.bytes", "1000"),
        ("large", "segment.ms", "604800000"),
        ("prepared", "retention.ms", "888888888"),
        ("prepared", "flush.messages", "9"),
        ("_schemas", "flush.messages", "1"),
    ] {
        assert_eq!(
            target.topic_config(topic, key),
            expected,
            "{key} of {topic}"
        );
    }

    // The source is closed, so only the ledger knows the limit.
    run_all(target, &["topic delete large"]);
    clusters.cut_over("--topics large").ok();
    assert_eq!(values(target, "large"), large);
    assert_eq!(target.topic_config("large", "max.message.bytes"), "1000");
    run_all(target, &["topic delete large"]);
    target.kcli(&clusters.line("reopen", "")).ok();
    assert_eq!(source.topic_config("large", "max.message.bytes"), "1000");
}
