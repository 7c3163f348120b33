//! Replication through the bucket, and `kcli cluster cost`.

#![expect(
    clippy::disallowed_methods,
    reason = "the test makes the bucket unavailable"
)]

use std::fs;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use testkit::{eventually, ok_if};

use super::remote::fails;
use crate::cluster::Cluster;

const PRODUCE: &str = "perf produce events -n 10";

fn item(estimate: &Value, kind: &str) -> Value {
    let mut items = estimate["items"].as_array().into_iter().flatten();
    items
        .find(|item| item["kind"] == kind)
        .expect("listed")
        .clone()
}

pub(crate) fn bucket_replication_shows_in_the_bill_and_its_failure_in_health(binary: &Path) {
    let cluster = Cluster::new(2);
    let (line, bucket) = (cluster.start_line(binary), cluster.path("bucket"));
    let settings = format!(
        "--racks 2 -c raudal.remote.url=file://{} -c raudal.remote.replication.min.bytes.per.second=0",
        bucket.display()
    );
    cluster.kcli(&format!("{line} {settings}")).ok();
    cluster.kcli("topic create events -p 1 -r 2").ok();
    cluster.kcli(PRODUCE).ok();
    let estimate = cluster
        .kcli("cluster cost --zone-price 1000000 -o json")
        .ok()
        .json();
    let replication = item(&estimate, "replication");
    assert!(
        replication["price"] == 1e6 && replication["cost"].as_f64() > Some(0.0),
        "{estimate}"
    );
    assert!(
        estimate["savings"]
            .to_string()
            .contains("raudal.remote.replication.enable=true"),
        "{estimate}"
    );
    fails(
        &cluster,
        "cluster cost --disk-price=-1",
        2,
        "the disk price must be",
    );

    cluster
        .kcli("config set topic/events raudal.remote.replication.enable=true")
        .ok();
    let produce_until = |command: &str, holds: &dyn Fn(&Value) -> bool| {
        eventually(Duration::from_mins(1), || {
            cluster.kcli(PRODUCE).ok();
            let outcome = cluster.kcli(&format!("{command} -o json"));
            ok_if(holds(&outcome.json()), outcome)
        })
    };
    let reads = item(&estimate, "bucketReads")["quantity"].as_f64();
    produce_until("cluster cost", &|estimate| {
        item(estimate, "bucketReads")["quantity"].as_f64() > reads
    });

    fs::rename(&bucket, cluster.path("away")).expect("renamed");
    fs::write(&bucket, "").expect("written");
    produce_until("cluster health", &|health| {
        health.to_string().contains("bucketReplicationFailing")
    });
    cluster.kcli("audit events").ok();
}
