//! A flow with `preserve.offsets`: its read-only copies, their promotion, and the way back.

use std::path::Path;

use super::background::BackgroundKcli;
use super::mirror::{produce, start, wait_for, write_file};
use crate::cluster::Cluster;

const SETTINGS: &str = "preserve.offsets = true\nB->A.enabled = true\nemit.heartbeats.enabled = false\n\
                        refresh.topics.interval.seconds = 1\nsync.topic.acls.interval.seconds = 1\n";

/// The offset and the value of each record.
fn records(cluster: &Cluster, topic: &str) -> Vec<(i64, String)> {
    let consumed = cluster.kcli(&format!("consume {topic} --from-beginning -e -f %o/%v\\n"));
    let records = consumed.stdout.lines().filter_map(|line| {
        let (offset, value) = line.split_once('/')?;
        Some((offset.parse().ok()?, value.to_owned()))
    });
    records.collect()
}

fn offsets(cluster: &Cluster, topic: &str) -> Vec<i64> {
    let records = records(cluster, topic).into_iter();
    records.map(|(offset, _)| offset).collect()
}

fn assert_is_read_only(cluster: &Cluster, topic: &str) {
    let refusal = produce(cluster, topic, 0..1).stderr;
    assert!(refusal.contains("raudal.mirror.source"), "{refusal}");
}

pub(crate) fn a_promotion_keeps_all_offsets_and_a_reversal_reports_what_was_left(binary: &Path) {
    let (a, b) = (Cluster::new(1), Cluster::new(1));
    start(&a, binary, "");
    start(&b, binary, "");
    write_file(&a, &b, SETTINGS);
    a.kcli("topic create orders logs -p 1").ok();
    produce(&a, "orders", 0..10).ok();
    produce(&a, "logs", 0..3).ok();
    a.kcli("topic trim orders -p 0 --before 4 --yes").ok();
    a.kcli("group reset g --topics orders --to 6 --yes").ok();
    a.kcli("acl create ana write topic orders").ok();
    let mirror = BackgroundKcli::start(&b, "mirror run mm2");
    wait_for("the copy", || offsets(&b, "orders") == [4, 5, 6, 7, 8, 9]);
    wait_for("the ACL", || b.kcli("acl list").stdout.contains("ana"));
    assert_is_read_only(&b, "orders");
    b.kcli("mirror verify mm2").ok();
    let refusal = b.kcli("mirror failover mm2 --from A -g g").exits(1).stderr;
    assert!(refusal.contains("kcli mirror promote"), "{refusal}");
    assert_a_recreated_source_needs_a_resync(&a, &b);

    let promote = "mirror promote mm2 --from A -t orders";
    b.kcli(promote).exits(5);
    b.kcli(&format!("{promote},order --yes")).exits(1);
    b.kcli(&format!("{promote} --dry-run")).ok();
    produce(&a, "orders", 10..11).ok();
    let promoted = b.kcli(&format!("{promote} --yes -o json")).ok().json();
    assert_eq!(promoted["groups"][0], "g");
    let repeated = b.kcli(&format!("{promote} --yes -o json")).ok().json();
    assert_eq!(repeated["promotedBefore"][0], "orders");
    assert_is_read_only(&a, "orders");
    assert_is_read_only(&b, "logs");
    produce(&b, "orders", 11..12).ok();
    assert_eq!(
        b.kcli("consume orders -g g -e").ok().stdout,
        "6\n7\n8\n9\n10\n11\n"
    );
    b.kcli("mirror resync mm2 --from A -t orders --yes")
        .exits(1);

    b.kcli("mirror reverse mm2 --from A -t orders --yes").ok();
    wait_for("the reversed flow", || {
        records(&a, "orders") == records(&b, "orders")
    });
    b.kcli("mirror status mm2").ok();
    drop(mirror);
    assert_a_forced_promotion_reuses_no_offset(&a, &b);
}

fn assert_a_recreated_source_needs_a_resync(a: &Cluster, b: &Cluster) {
    wait_for("the copy", || offsets(b, "logs") == [0, 1, 2]);
    let former = records(b, "logs");
    a.kcli("topic delete logs --yes").ok();
    a.kcli("topic create logs -p 1").ok();
    produce(a, "logs", 20..25).ok();
    wait_for("the problem", || {
        let status = b.kcli("mirror status mm2 --from A").stdout;
        status.contains("logs was recreated in A")
    });
    assert_eq!(records(b, "logs"), former);
    b.kcli("mirror resync mm2 --from A -t logs --yes").ok();
    wait_for("the new copy", || records(b, "logs") == records(a, "logs"));
}

/// B has the original of `orders`, up to offset 11, and no mirror runs.
fn assert_a_forced_promotion_reuses_no_offset(a: &Cluster, b: &Cluster) {
    produce(b, "orders", 12..15).ok();
    b.kcli("topic trim orders -p 0 --before 8 --yes").ok();
    b.kcli("dev kill 1").ok();
    b.kcli("mirror promote mm2 --from B --all-topics --force --gap 100 --yes")
        .ok();
    produce(a, "orders", 30..31).ok();
    assert_eq!(offsets(a, "orders")[7..], [11, 112]);

    b.kcli("dev restart 1").ok();
    let _mirror = BackgroundKcli::start(b, "mirror run mm2");
    let reversed = b
        .kcli("mirror reverse mm2 --from B -t orders --yes -o json")
        .ok()
        .json();
    assert_eq!(reversed[0]["uncopied"], 3);
    assert_eq!(reversed[0]["result"], "continued");
    wait_for("the record behind the gap", || {
        offsets(b, "orders").ends_with(&[11, 12, 13, 14, 112])
    });
    assert_eq!(offsets(a, "orders")[7..], [11, 112]);

    // B has deleted the offsets 4 to 7, which A still has.
    b.kcli("mirror verify mm2 --from A -t orders").exits(11);
    let status = b.kcli("mirror status mm2 --from A").exits(10).stdout;
    assert!(status.contains("the copy of offset 4"), "{status}");
    a.kcli("group reset late --topics orders --to 5 --yes").ok();
    let promote = "mirror promote mm2 --from A -t orders --wait 1s --yes";
    wait_for("the refusal", || {
        let refusal = b.kcli(promote).exits(1).stderr;
        refusal.contains("group late skips 3 unread records")
    });
    a.kcli("group delete late --yes").ok();
    let refusal = b.kcli(promote).exits(1).stderr;
    assert!(
        refusal.contains("B has deleted offset 4 of orders-0"),
        "{refusal}"
    );
}
