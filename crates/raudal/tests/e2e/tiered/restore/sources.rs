//! Which cluster, generation and backup a restore takes, and how it treats the original.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use super::{SETTINGS, assert_has, format_command, new_dir, restore, url};
use crate::share_delivery::member::{configure, eventually};
use crate::tiered::{EARLIEST, TIERED, TieredServer};

const BROKER: i8 = 4;

#[test]
fn a_rehearsal_on_another_broker_leaves_the_running_original_alone() {
    let original = TieredServer::start(&SETTINGS);
    original.create_topic("jobs", &TIERED);
    original.fill("jobs", &["a"]);
    let generation = original.await_bucket(&[]);
    let segments = original.objects("log");

    let (dir, url) = (new_dir(), url(&original.bucket));
    let args = [&url, "--brokers", "7", "--override", "node.id=7"];
    restore(&dir, &original.bucket, &args).expect("restored");
    let rehearsal = TieredServer::start_restored(dir, new_dir(), &args[3..]);
    assert_eq!(rehearsal.restored_values("jobs"), ["a"]);
    rehearsal.fill("jobs", &["rehearsed"]);
    rehearsal.configure("jobs", &[("retention.ms", "1")]);
    let confirmation = [("raudal.restore.cleanup.suspended", "false")];
    configure(&rehearsal.client, BROKER, "", &confirmation);
    rehearsal.await_offset("jobs", EARLIEST, 2);
    eventually(|| (original.objects("log") == segments).then_some(()));
    original.fill("jobs", &["b"]);
    assert_eq!(original.consume("jobs", 0), ["a", "b"]);

    let refusal = restore(&new_dir(), &original.bucket, &[&url]).expect_err("ambiguous");
    assert_has(&refusal, &format!("{generation} created"));
    assert_has(
        &refusal,
        &format!("restored from {generation}, has not taken over"),
    );
    let (restored, _) = original.lose_and_restore(&["--generation", &generation]);
    assert_eq!(restored.restored_values("jobs"), ["a", "b"]);
}

#[test]
fn a_restore_refuses_to_guess_its_bucket_or_cluster() {
    let (dir, bucket) = (new_dir(), new_dir());
    let own = url(&bucket);
    let refusal = |args: &[&str]| restore(&dir, &bucket, args).expect_err("refused");
    assert_has(&refusal(&[&own]), "has no backup of any cluster");
    let other = url(&new_dir());
    assert_has(
        &refusal(&[&other]),
        &format!("set raudal.remote.url={other}"),
    );
    assert_has(
        &refusal(&[&own, "--override", "raudal.remote.url="]),
        "has no bucket",
    );
    for cluster in ["one", "two"] {
        let folder = bucket.path().join(cluster).join("5");
        fs::create_dir_all(&folder).expect("created");
        fs::write(folder.join("object"), "").expect("written");
    }
    assert_has(&refusal(&[&own]), "--cluster-id: one, two");
    assert_has(&refusal(&[&own, "-t", "three"]), "only of one, two");
    assert_has(&refusal(&[&own, "-t", "two"]), "5 has no readable backup");
    assert!(!dir.path().join("data").is_dir());
}

#[test]
fn an_unreadable_folder_beside_the_cluster_does_not_stop_a_restore() {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.await_bucket(&[]);
    node.server.kill();
    let sibling = node.bucket.path().join("lost+found");
    fs::create_dir(&sibling).expect("created");
    fs::set_permissions(&sibling, fs::Permissions::from_mode(0o000)).expect("changed");

    let dir = new_dir();
    let mut command = format_command(&dir, &node.bucket, &[&url(&node.bucket)]);
    if fs::read_dir(&sibling).is_ok() {
        // Root ignores permissions unless it loses these capabilities.
        let mut limited = Command::new("setpriv");
        limited.arg("--bounding-set=-dac_override,-dac_read_search");
        limited.arg(command.get_program()).args(command.get_args());
        limited.current_dir(dir.path());
        command = limited;
    }
    let output = command.output().expect("it runs");
    fs::remove_dir(sibling).expect("empty");
    assert!(output.status.success(), "{output:?}");
    assert_has(
        &String::from_utf8_lossy(&output.stderr),
        "skipping lost+found/",
    );
}

#[test]
fn the_bucket_keeps_five_backups_and_a_restore_reports_damaged_objects() {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    for topic in ["a", "b", "c", "d", "e", "f"] {
        node.create_topic(topic, &[]);
        node.await_bucket(&[]);
    }
    let backups = eventually(|| Some(node.objects("backup")).filter(|all| all.len() == 5));
    node.fill("jobs", &["b"]);
    assert_eq!(node.objects("backup"), backups);

    fs::write(&backups[4], "damaged").expect("written");
    fs::write(&node.objects("aux")[1], "damaged").expect("written");
    let args = [&url(&node.bucket), "--accept-data-loss"];
    let report = restore(&new_dir(), &node.bucket, &args).expect("restored");
    assert_has(&report, "warning: skipping the backup");
    assert_has(&report, "jobs-0 tiered 0 2 ");
    assert_has(&report, "a b c d e WARNING");

    let manifests = node.objects("log")[0].with_file_name("../manifest");
    node.server.kill();
    for manifest in crate::tiered::files_below(&manifests) {
        fs::write(manifest, "damaged").expect("written");
    }
    let refusal = restore(&new_dir(), &node.bucket, &args[..1]).expect_err("no manifest");
    assert_has(&refusal, "without a readable manifest: 1");
    assert_has(
        &restore(&new_dir(), &node.bucket, &args).expect("restored"),
        "WARNING",
    );
}
