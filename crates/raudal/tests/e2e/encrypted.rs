//! Listeners with TLS beside the one without it, and clients of the crate `client`.

use std::path::Path;
use std::time::Duration;

use client::producer::Record;
use client::{
    Address, Client, Config, Consumer, ConsumerConfig, Producer, ProducerConfig, Security,
};
use tempfile::TempDir;
use testkit::{eventually_async, ok_if};
use types::{Offset, TopicPartition};

use crate::locked::{APPLIED, set_on_broker};
use crate::support::{Issuer, Server, TIMEOUT, run, write};

const LISTENERS: &str = "listeners=PLAINTEXT://localhost:0,SSL://localhost:0\nlog.dirs=data\n\
                         ssl.keystore.type=PEM\nssl.keystore.location=server.pem\n";

/// Writes `server.pem`, for `localhost`, and the certificate of its issuer under this name.
fn certify(dir: &Path, issuer_file: &str) {
    let issuer = Issuer::new();
    let write = |name, text: String| std::fs::write(dir.join(name), text).expect("written");
    write(issuer_file, issuer.pem());
    write("server.pem", issuer.issue("localhost"));
}

async fn connect(server: &Server, issuer: &Path) -> client::Result<Client> {
    let mut security = Security::default();
    for (key, value) in [
        ("security.protocol", "SSL"),
        ("ssl.truststore.location", &*issuer.to_string_lossy()),
    ] {
        security.set(key, value).expect("a known key");
    }
    let port = server.address("SSL").port();
    Client::connect_with(
        Config::new(vec![Address::new("localhost", port)]),
        &security,
    )
    .await
}

async fn produce(client: &Client, value: &'static str) -> Offset {
    let producer = Producer::new(client.clone(), ProducerConfig::default()).expect("valid");
    let record = Record {
        topic: "colores".into(),
        value: Some(value.into()),
        ..Record::default()
    };
    let delivery = producer.send(&record).await.expect("taken");
    delivery.wait().await.expect("acknowledged").offset
}

#[tokio::test]
async fn clients_produce_and_consume_over_tls_while_the_certificate_changes() {
    let dir = TempDir::new().expect("a folder");
    let issuer = |name| dir.path().join(name);
    certify(dir.path(), "first.pem");
    let mut server = Server::start(dir.path(), &[write(dir.path(), LISTENERS)]);
    let former = connect(&server, &issuer("first.pem"))
        .await
        .expect("connected");
    assert_eq!(produce(&former, "verde").await, 0);

    certify(dir.path(), "second.pem");
    server.wait_for("reloaded the certificate for new connections");
    let refused = connect(&server, &issuer("first.pem")).await;
    let refused = refused.expect_err("the issuer is another one").to_string();
    assert!(refused.contains("but a different key"), "{refused}");
    let client = connect(&server, &issuer("second.pem"))
        .await
        .expect("connected");
    assert_eq!(produce(&client, "azul").await, 1);

    // Its connections are from before the change.
    let mut consumer = Consumer::new(former, ConsumerConfig::default());
    consumer.assign(TopicPartition::new("colores", 0), 0);
    let mut read = Vec::new();
    eventually_async(TIMEOUT, async || {
        let records = consumer.poll(Duration::from_secs(1)).await;
        read.extend(records.expect("read").into_iter().filter_map(|it| it.value));
        ok_if(read.len() >= 2, read.len())
    })
    .await;
    assert_eq!(read, ["verde", "azul"]);
}

#[tokio::test]
async fn a_keystore_that_is_set_at_run_time_is_checked_served_and_kept_over_a_restart() {
    let dir = TempDir::new().unwrap();
    let path = |name| dir.path().join(name);
    certify(dir.path(), "second.pem");
    std::fs::write(
        path("renewed.pem"),
        std::fs::read(path("server.pem")).unwrap(),
    )
    .unwrap();
    certify(dir.path(), "first.pem");
    let file = write(dir.path(), LISTENERS);
    let mut server = Server::start(dir.path(), &[file]);
    let admin = client::Admin::new(connect(&server, &path("first.pem")).await.unwrap());
    let key = "listener.name.ssl.ssl.keystore.location";
    for (key, value, reason) in [
        (key, "missing.pem", "missing.pem cannot be read"),
        (key, "first.pem", "no private key"),
        (
            "listener.name.ssl.ssl.client.auth",
            "required",
            "Cannot update",
        ),
    ] {
        let error = set_on_broker(&admin, key, value)
            .await
            .unwrap_err()
            .to_string();
        assert!(error.contains(reason), "{error}");
    }
    set_on_broker(&admin, key, "renewed.pem").await.unwrap();
    server.wait_for(APPLIED);
    connect(&server, &path("second.pem")).await.unwrap();
    server.kill();
    let server = Server::start(dir.path(), &[file]);
    connect(&server, &path("first.pem")).await.unwrap_err();
    connect(&server, &path("second.pem")).await.unwrap();
}

#[test]
fn without_a_usable_certificate_the_start_ends_with_what_to_do() {
    let dir = TempDir::new().expect("a folder");
    let file = write(dir.path(), LISTENERS);
    for args in [&[file][..], &["check-config", file]] {
        let output = run(dir.path(), args);
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(3), "{said}");
        assert!(
            said.contains("listener SSL: ssl.keystore.location: server.pem cannot be read"),
            "{said}"
        );
    }
    assert!(!dir.path().join("data").is_dir());
}
