//! This version opens the data directories and buckets that the released versions wrote, and serves everything in them.
//!
//! The script `record` beside this file makes the archives, and so defines what is expected here.

mod bucket_ownership;
mod mirroring;
mod standby;

use std::collections::BTreeSet;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use client::admin::{AclFilter, NewTopic, TieredOffsetSpec};
use client::{
    Address, Admin, Config, Consumer, ConsumerConfig, IsolationLevel, OffsetSpec, ShareConfig,
    ShareConsumer,
};
use metadata::DemotionCause;
use metadata::feature::{FEATURES, RAUDAL_VERSION};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::timeout;
use types::{ErrorCode, Offset, TopicPartition};

use crate::support::{Server, TIMEOUT, run, write};

/// The topics that each version's archive adds to those of the previous one.
const TOPICS_SINCE_0_2_0: &[&str] = &["__transaction_state", "_schemas", "balances", "payments"];
const TOPICS_SINCE_0_3_0: &[&str] = &["__share_group_state", "archive", "jobs"];
const TOPICS_SINCE_0_4_0: &[&str] = &[
    "A.checkpoints.internal",
    "A.orders",
    "mm2-offsets.A.internal",
];

fn unpack(version: &str) -> TempDir {
    let dir = TempDir::new().expect("a folder");
    let archive = format!("tests/e2e/released/{version}.tar.gz");
    let mut tar = Command::new("tar");
    tar.args(["--no-same-owner", "-xzf"]);
    tar.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join(archive));
    let status = tar.current_dir(dir.path()).status().expect("tar runs");
    assert!(status.success());
    dir
}

/// Adds the URL of the unpacked bucket to `server.properties`, and returns it.
fn configure_bucket(dir: &TempDir) -> String {
    let url = format!("file://{}/bucket", dir.path().display());
    let stored = std::fs::read_to_string(dir.path().join("server.properties")).expect("a file");
    write(dir.path(), &format!("{stored}raudal.remote.url={url}\n"));
    url
}

/// Unpacks an archive, and replaces its data directory with one that is restored from its bucket.
fn restore(version: &str) -> TempDir {
    let dir = unpack(version);
    let url = configure_bucket(&dir);
    std::fs::remove_dir_all(dir.path().join("data")).expect("is removed");
    let output = run(
        dir.path(),
        &["format", "-c", "server.properties", "--restore", &url],
    );
    assert!(output.status.success(), "{output:?}");
    dir
}

async fn start(dir: &Path) -> (Server, Admin) {
    start_with(dir, &[]).await
}

/// Starts a node, and checks that the migration has raised its feature levels.
async fn start_with(dir: &Path, overrides: &[&str]) -> (Server, Admin) {
    let overrides = overrides.iter().flat_map(|text| ["--override", text]);
    let arguments = Vec::from_iter(["server.properties"].into_iter().chain(overrides));
    let server = Server::start(dir, &arguments);
    let config = Config::new(vec![Address::new("127.0.0.1", server.port())]);
    let client = client::Client::connect(config).await.expect("connects");
    let admin = Admin::new(client);
    let versions = admin.api_versions(None).await.expect("a response");
    let expected = FEATURES.iter().map(|feature| match feature.name {
        RAUDAL_VERSION => (feature.name.to_owned(), feature.min_level),
        name => (name.to_owned(), feature.default_level),
    });
    assert_eq!(versions.finalized_features, expected.collect());
    (server, admin)
}

async fn offset_of(admin: &Admin, partition: &TopicPartition, spec: OffsetSpec) -> Offset {
    let request = [(partition.clone(), spec)];
    let listed = admin.list_offsets(&request, IsolationLevel::ReadUncommitted);
    let found = listed.await.expect("a response").remove(partition);
    found.expect("the partition").expect("an offset").offset
}

/// All committed records of a partition, each as `offset key=value header=value`.
async fn read(admin: &Admin, topic: &str, index: i32) -> Vec<String> {
    let partition = TopicPartition::new(topic, index);
    let start = offset_of(admin, &partition, OffsetSpec::Earliest).await;
    let end = offset_of(admin, &partition, OffsetSpec::Latest).await;
    let config = ConsumerConfig {
        isolation_level: IsolationLevel::ReadCommitted,
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(admin.client().clone(), config);
    consumer.assign(partition.clone(), start);
    let text =
        |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned();
    let mut lines = Vec::new();
    let reading = async {
        while consumer.position(&partition) < Some(end) {
            let polled = consumer.poll(Duration::from_millis(100)).await;
            for record in polled.expect("records") {
                let (key, value) = (text(record.key.as_deref()), text(record.value.as_deref()));
                let mut words = vec![format!("{} {key}={value}", record.offset)];
                for header in &record.headers {
                    words.push(format!("{}={}", header.key, text(header.value.as_deref())));
                }
                lines.push(words.join(" "));
            }
        }
    };
    timeout(TIMEOUT, reading).await.expect("the end is reached");
    lines
}

/// Checks what every archive has, and that it has no other topics than those and `more_topics`.
async fn check_topics_and_group(admin: &Admin, more_topics: &[&str]) {
    let cluster = admin.client().all_topics().await.expect("metadata");
    let topics: BTreeSet<&str> = cluster.topics.keys().map(|name| &**name).collect();
    let expected = [&["__consumer_offsets", "cities", "trimmed"], more_topics].concat();
    assert_eq!(topics, BTreeSet::from_iter(expected));

    let cities = (0..1000).map(|offset| format!("{offset} =city-{offset}"));
    assert_eq!(read(admin, "cities", 0).await, Vec::from_iter(cities));
    let towns = (0..100).map(|offset| format!("{offset} es=town-{offset} source=census"));
    assert_eq!(read(admin, "cities", 1).await, Vec::from_iter(towns));
    let trimmed = read(admin, "trimmed", 0).await;
    assert_eq!(trimmed, ["7 =old-7", "8 =old-8", "9 =old-9"]);

    let names = ["cities".to_owned()];
    let configs = admin.topic_configs(&names, &["max.message.bytes"]).await;
    let (_, entries) = configs.expect("a response").remove(0);
    assert_eq!(
        entries.expect("configs")[0].value.as_deref(),
        Some("500000")
    );

    let groups = admin.committed_offsets(&[("readers", None)]).await;
    let group = groups.expect("a response").remove("readers");
    let offsets = group.expect("the group").expect("offsets");
    let committed = offsets[&TopicPartition::new("cities", 0)].as_ref();
    assert_eq!(committed.expect("an offset").offset, 42);
}

/// The response of the server's schema registry, with its HTTP head.
fn get_from_registry(server: &Server, path: &str) -> String {
    let url = server.started["schema_registry"].as_str().expect("a URL");
    let (_scheme, address) = url.split_once("://").expect("a URL");
    let mut socket = TcpStream::connect(address).expect("connects");
    socket.set_read_timeout(Some(TIMEOUT)).expect("a socket");
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    socket.write_all(request.as_bytes()).expect("is sent");
    let mut response = String::new();
    socket.read_to_string(&mut response).expect("a response");
    response
}

async fn check_transactions(admin: &Admin) {
    let payments = read(admin, "payments", 0).await;
    assert_eq!(payments, ["0 =committed-1", "4 =committed-2"]);
}

async fn check_compaction_access_and_schema(server: &Server, admin: &Admin) {
    let balances = read(admin, "balances", 0).await;
    assert_eq!(balances, ["2 a=2", "3 b=2", "4 c=1"]);

    let users = admin.describe_users(None).await.expect("a response");
    let names: Vec<&str> = users.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(names, ["alice"]);
    let listing = admin.describe_acls(&AclFilter::default()).await;
    let acls = listing.expect("a response").acls;
    let acls = acls
        .iter()
        .map(|acl| (acl.principal.to_string(), acl.operation, &*acl.name));
    let expected = (
        "User:alice".to_owned(),
        security::acl::Operation::Read,
        "cities",
    );
    assert_eq!(Vec::from_iter(acls), [expected]);

    let schema = get_from_registry(server, "/subjects/colours-value/versions/1/schema");
    assert!(schema.contains(r#""symbols":["GREEN"]"#), "{schema}");
}

/// The records of `archive`, which include an aborted transaction, are only in the bucket.
async fn check_tiered_records(admin: &Admin) {
    let mut entries = Vec::from_iter((0..100).map(|offset| format!("{offset} =entry-{offset}")));
    entries.push("102 =committed".to_owned());
    assert_eq!(read(admin, "archive", 0).await, entries);

    let partitions = [TopicPartition::new("archive", 0)];
    let listed = admin.list_tiered_offsets(&partitions, TieredOffsetSpec::EarliestLocal);
    let offsets = listed.await.expect("a response").expect("is supported");
    let local_start = offsets[&partitions[0]].as_ref().expect("an offset");
    assert_eq!(local_start.offset, 104);
}

/// Of the ten records of `jobs`, the group has released offset 3, rejected 6, and accepted the others below 7.
async fn check_share_group(admin: &Admin) {
    let jobs = (0..10).map(|offset| format!("{offset} =job-{offset}"));
    assert_eq!(read(admin, "jobs", 0).await, Vec::from_iter(jobs));

    let share = ShareConfig::new("workers", ["jobs"]);
    let connecting = ShareConsumer::connect(admin.client(), ConsumerConfig::default(), &share);
    let mut consumer = connecting.await.expect("connects");
    let expected = [(3, 2), (7, 1), (8, 1), (9, 1)];
    let mut deliveries: Vec<(Offset, i16)> = Vec::new();
    while deliveries.len() < expected.len() {
        let records = consumer.poll(TIMEOUT).await.expect("records").records;
        assert!(!records.is_empty(), "got only {deliveries:?}");
        for acquired in records {
            deliveries.push((acquired.record.offset, acquired.delivery_count));
        }
    }
    assert_eq!(deliveries, expected);
    assert!(consumer.close().await.is_empty());
}

/// Checks what every bucket has, and so what survives a restore.
async fn check_restorable_data(server: &Server, admin: &Admin) {
    check_tiered_records(admin).await;
    check_share_group(admin).await;
    check_compaction_access_and_schema(server, admin).await;
}

async fn check_topic_policy(admin: &Admin) {
    let topics = [NewTopic {
        name: "wide".to_owned(),
        partition_count: Some(5),
        ..NewTopic::default()
    }];
    let results = admin.create_topics(&topics, false).await;
    let (_, created) = results.expect("a response").remove(0);
    let error = created.expect_err("is rejected");
    assert_eq!(error.code(), Some(ErrorCode::PolicyViolation), "{error}");
    assert!(error.to_string().contains("max.partitions=4"), "{error}");
}

/// The first start converts the controller's store, and the second one opens the result.
#[tokio::test]
async fn the_data_of_version_0_1_0_is_served() {
    let dir = unpack("0.1.0");
    for _start in 0..2 {
        let (server, admin) = start(dir.path()).await;
        check_topics_and_group(&admin, &[]).await;
        assert_eq!(server.stop(), 0);
    }
}

#[tokio::test]
async fn the_data_of_version_0_2_0_is_served() {
    let dir = unpack("0.2.0");
    let (server, admin) = start(dir.path()).await;
    check_topics_and_group(&admin, TOPICS_SINCE_0_2_0).await;
    check_transactions(&admin).await;
    check_compaction_access_and_schema(&server, &admin).await;
    assert_eq!(server.stop(), 0);
}

#[tokio::test]
async fn the_data_of_version_0_3_0_is_served() {
    let dir = unpack("0.3.0");
    configure_bucket(&dir);
    let (server, admin) = start(dir.path()).await;
    let topics = [TOPICS_SINCE_0_2_0, TOPICS_SINCE_0_3_0];
    check_topics_and_group(&admin, &topics.concat()).await;
    check_transactions(&admin).await;
    check_restorable_data(&server, &admin).await;
    assert_eq!(server.stop(), 0);
}

#[tokio::test]
async fn a_node_is_restored_from_the_bucket_of_version_0_3_0() {
    let dir = restore("0.3.0");
    let (server, admin) = start(dir.path()).await;
    check_restorable_data(&server, &admin).await;
    assert_eq!(server.stop(), 0);
}

#[tokio::test]
async fn the_data_of_version_0_4_0_is_served() {
    check_data_since_0_4_0("0.4.0").await;
}

#[tokio::test]
async fn the_data_of_version_0_5_0_is_served() {
    check_data_since_0_4_0("0.5.0").await;
}

async fn check_data_since_0_4_0(version: &str) {
    let dir = unpack(version);
    configure_bucket(&dir);
    let (server, admin) = start(dir.path()).await;
    let topics = [TOPICS_SINCE_0_2_0, TOPICS_SINCE_0_3_0, TOPICS_SINCE_0_4_0];
    check_topics_and_group(&admin, &topics.concat()).await;
    check_transactions(&admin).await;
    check_restorable_data(&server, &admin).await;
    check_topic_policy(&admin).await;
    assert_eq!(server.stop(), 0);
}

#[tokio::test]
async fn a_node_is_restored_from_the_bucket_of_version_0_4_0() {
    check_bucket_since_0_4_0("0.4.0").await;
}

#[tokio::test]
async fn a_node_is_restored_from_the_bucket_of_version_0_5_0() {
    check_bucket_since_0_4_0("0.5.0").await;
}

async fn check_bucket_since_0_4_0(version: &str) {
    let dir = restore(version);
    let (server, admin) = start(dir.path()).await;
    check_restorable_data(&server, &admin).await;
    check_topic_policy(&admin).await;
    assert_eq!(server.stop(), 0);
}

/// Broker 2 stays stopped, so the controller never reinstates it.
#[tokio::test]
async fn a_broker_that_version_0_4_0_demoted_stays_demoted() {
    let dir = unpack("0.4.0");
    let (server, admin) = start(&dir.path().join("source")).await;
    let about: Value = admin.ask(1, "about", &()).await.expect("a response");
    let expected = json!([{ "broker": 2, "reason": DemotionCause::Flapping.to_string() }]);
    assert_eq!(about["condition"]["demotedBrokers"], expected);
    assert_eq!(server.stop(), 0);
}
