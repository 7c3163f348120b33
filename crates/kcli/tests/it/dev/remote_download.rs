//! Leaving tiered storage with `raudal.remote.download.on.disable`.

#![expect(
    clippy::disallowed_methods,
    reason = "the test makes the bucket unavailable"
)]

use std::fs;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use testkit::{eventually, ok_if};

use super::remote::{start, until};
use crate::cluster::{Cluster, Outcome};

const CREATE: &str = "topic create kept -p 1 -c remote.storage.enable=true -c local.retention.ms=1";
const DISABLE: &str = "config set topic/kept remote.storage.enable=false \
    remote.log.delete.on.disable=true raudal.remote.download.on.disable=true";

#[track_caller]
fn wait_for(cluster: &Cluster, field: &str, value: impl Into<Value>) -> Outcome {
    let value = value.into();
    until(cluster, "remote status kept", |status| {
        status["partitions"][0][field] == value
    })
}

fn consume(cluster: &Cluster) -> String {
    cluster.kcli("consume kept --from-beginning -e").ok().stdout
}

pub(crate) fn disabling_tiered_storage_can_download_the_history_first(binary: &Path) {
    let cluster = start(binary, 2);
    cluster.kcli(&format!("{CREATE} -r 2")).ok();
    for end in [10, 20, 30] {
        cluster.kcli("perf produce kept -n 10").ok();
        wait_for(&cluster, "localStartOffset", end);
    }
    cluster.kcli("topic trim kept --before 5 --yes").ok();
    let records = consume(&cluster);

    let (bucket, away) = (cluster.path("bucket"), cluster.path("away"));
    fs::rename(&bucket, &away).expect("renamed");
    fs::write(&bucket, "").expect("written");
    cluster.kcli(DISABLE).ok();
    until(&cluster, "cluster health", |health| {
        health.to_string().contains("bucketFailing")
    });
    wait_for(&cluster, "mode", "tiered");
    fs::remove_file(&bucket).expect("removed");
    fs::rename(&away, &bucket).expect("renamed");

    let status = wait_for(&cluster, "mode", "local").json();
    assert_eq!(consume(&cluster), records);
    cluster.kcli("audit kept").ok();
    let leader = &status["partitions"][0]["leader"];
    cluster.kcli(&format!("dev restart {leader}")).ok();
    assert_eq!(consume(&cluster), records);
    cluster.kcli("audit kept").ok();
}

pub(crate) fn a_downloaded_history_survives_a_killed_former_leader(binary: &Path) {
    let cluster = start(binary, 3);
    let transfer_to = |id: u8| {
        eventually(Duration::from_mins(1), || {
            let outcome = cluster.kcli(&format!("partition transfer kept --to {id}"));
            ok_if(outcome.status == 0, outcome)
        })
    };
    cluster.kcli(&format!("{CREATE} -r 3")).ok();
    transfer_to(1);
    cluster.kcli("perf produce kept -n 10").ok();
    wait_for(&cluster, "localStartOffset", 10);
    let records = consume(&cluster);

    cluster.kcli("dev kill 3").ok();
    cluster.kcli(DISABLE).ok();
    wait_for(&cluster, "localStartOffset", 0);
    until(&cluster, "remote status kept", |status| {
        status.to_string().contains("until broker 3 replicates")
    });
    transfer_to(2);
    cluster.kcli("dev restart 3").ok();
    wait_for(&cluster, "mode", "local");
    cluster.kcli("dev kill 1").ok();
    cluster.kcli("dev restart 1").ok();
    transfer_to(1);
    assert_eq!(consume(&cluster), records);
}
