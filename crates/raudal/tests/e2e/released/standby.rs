//! The cluster `standby` of version 0.5.0: a mirror topic, a gap, a maintenance, and replication through the bucket.

use client::admin::Resource;
use client::producer::Record;
use client::{Admin, OffsetSpec, Producer, ProducerConfig};
use serde_json::{Value, json};
use tempfile::TempDir;
use testkit::{eventually, ok_if};
use types::{Offset, TopicPartition};

use super::{offset_of, read, start_with, unpack};
use crate::support::{Server, TIMEOUT};

async fn start_both(dir: &TempDir) -> ([Server; 2], Admin) {
    let standby = dir.path().join("standby");
    let bucket = format!("raudal.remote.url=file://{}/bucket", standby.display());
    let (first, admin) = start_with(&standby.join("1"), &[&bucket]).await;
    let voters = format!("controller.quorum.voters=1@{}", first.address("CONTROLLER"));
    let (second, _) = start_with(&standby.join("2"), &[&bucket, &voters]).await;
    ([second, first], admin)
}

async fn produce(admin: &Admin, topic: &str) -> client::Result<Offset> {
    let producer = Producer::new(admin.client().clone(), ProducerConfig::default())?;
    let record = Record {
        topic: topic.into(),
        ..Record::default()
    };
    Ok(producer.send(&record).await?.wait().await?.offset)
}

async fn topic_config(admin: &Admin, topic: &str, key: &str) -> Option<String> {
    let configs = admin.describe_configs(&Resource::topic(topic), false).await;
    let mut configs = configs.expect("configs").into_iter();
    configs.find(|config| config.name == key)?.value
}

#[tokio::test]
async fn the_mirror_topic_gap_and_maintenance_of_version_0_5_0_are_kept() {
    let dir = unpack("0.5.0");
    let (_servers, admin) = start_both(&dir).await;

    let payments = read(&admin, "payments", 0).await;
    assert_eq!(payments, ["0 =committed-1", "4 =committed-2"]);
    let refusal = produce(&admin, "payments").await.expect_err("is read-only");
    assert!(refusal.to_string().contains("mirror"), "{refusal}");

    let promoted = read(&admin, "trimmed", 0).await;
    assert_eq!(
        promoted,
        ["7 =old-7", "8 =old-8", "9 =old-9", "1010 =promoted"]
    );
    assert_eq!(produce(&admin, "trimmed").await.expect("is writable"), 1011);

    let about: Value = admin.ask(1, "about", &()).await.expect("a response");
    let expected = json!([{ "broker": 2, "untilMs": 4_102_444_800_000_i64 }]);
    assert_eq!(about["condition"]["inMaintenance"], expected);
}

#[tokio::test]
async fn a_topic_that_version_0_5_0_replicated_through_the_bucket_is_served_and_its_objects_are_deleted()
 {
    let dir = unpack("0.5.0");
    let only_entry = |folder: std::path::PathBuf| {
        let mut entries = folder.read_dir().expect("a folder");
        entries
            .next()
            .expect("an entry")
            .expect("is readable")
            .path()
    };
    let generation = only_entry(only_entry(dir.path().join("standby/bucket")));
    let object = only_entry(generation.join("replication/1"));
    let (_servers, admin) = start_both(&dir).await;

    let is_enabled = topic_config(&admin, "bulk", "raudal.remote.replication.enable").await;
    assert_eq!(is_enabled.as_deref(), Some("true"));
    let end = offset_of(&admin, &TopicPartition::new("bulk", 0), OffsetSpec::Latest).await;
    let expected = (0..60).map(|offset| format!("{offset} ={}", "x".repeat(100_000)));
    assert!(
        read(&admin, "bulk", 0).await == Vec::from_iter(expected),
        "{end} records differ"
    );
    assert_eq!(produce(&admin, "bulk").await.expect("is acknowledged"), end);
    eventually(TIMEOUT, || {
        ok_if(!object.try_exists().expect("is readable"), &object)
    });
}
