//! The schema registry of real nodes, and the validation of records against it.

use std::time::Duration;

use client::producer::{Compression, Record};
use client::{Producer, ProducerConfig};
use lab::cluster::ServerInstallation;
use security::acl::Operation;
use serde_json::{Value, json};
use testlab::cluster::{ClusterLayout, LabCluster};
use types::ErrorCode;

use super::logins::{basic, furnish, grant};
use super::support::{Http, SERVICES, lone};
use crate::locked::{FILE, allow};
use crate::support::TIMEOUT;

fn fixed(size: usize) -> Value {
    json!({ "schema": json!({ "type": "fixed", "name": "F", "size": size }).to_string() })
}

async fn register(http: &Http, subject: &str, body: Value) -> Value {
    http.send("POST", &format!("/subjects/{subject}/versions"), Some(body))
        .await
        .json()
}

async fn three() -> (LabCluster, Vec<Http>) {
    let layout = ClusterLayout {
        has_registry: true,
        ..ClusterLayout::default()
    };
    let cluster = LabCluster::start(
        &ServerInstallation::raudal(env!("CARGO_BIN_EXE_raudal").into()),
        layout,
    )
    .await
    .expect("it starts");
    let nodes = (1..=3)
        .map(|id| Http::at(cluster.registry_address(id).expect("a registry")))
        .collect();
    (cluster, nodes)
}

#[tokio::test]
async fn no_schema_is_lost_and_no_id_given_twice_while_leaders_die() {
    let (mut cluster, nodes) = three().await;
    let admin = cluster.admin().await.unwrap();
    let mut given = vec![(register(&nodes[0], "s1", fixed(1)).await["id"].clone(), 1)];
    for round in 1..=2 {
        cluster.wait_for(&["_schemas"], TIMEOUT).await.unwrap();
        let leader = admin
            .client()
            .fresh_topic("_schemas")
            .await
            .unwrap()
            .partitions[0]
            .leader;
        let others = (1..).zip(&nodes).filter(|(id, _)| *id != leader);
        let writers = others.map(async |(id, node)| {
            let mut own = Vec::new();
            for size in (0..30).map(|at| 1000 * round + 100 * usize::try_from(id).unwrap() + at) {
                own.push((
                    register(node, &format!("s{size}"), fixed(size)).await["id"].clone(),
                    size,
                ));
            }
            own
        });
        let killing = async {
            let some = nodes[0].until("/subjects", |it| {
                it.json().as_array().unwrap().len() > given.len() + 5
            });
            some.await;
            cluster.kill(leader).await.unwrap();
        };
        let (written, ()) = tokio::join!(futures_util::future::join_all(writers), killing);
        given.extend(written.concat());
        cluster.start_node(leader).unwrap();
    }
    cluster.kill_all().await.unwrap();
    (1..=3).for_each(|id| cluster.start_node(id).unwrap());
    cluster.wait_for(&["_schemas"], TIMEOUT).await.unwrap();
    for (at, (id, size)) in given.iter().enumerate() {
        let found = nodes[at % 3]
            .until(&format!("/schemas/ids/{id}"), |it| it.status < 500)
            .await;
        assert_eq!(found.json()["schema"], fixed(*size)["schema"], "{id}");
    }
}

#[tokio::test]
async fn every_leader_takes_only_records_that_match_a_schema_of_the_subject() {
    let (cluster, nodes) = three().await;
    let admin = cluster.admin().await.unwrap();
    let topic = client::admin::NewTopic {
        name: "t".to_owned(),
        partition_count: Some(3),
        configs: [(
            "confluent.value.schema.validation".to_owned(),
            "true".to_owned(),
        )]
        .into(),
        ..Default::default()
    };
    admin
        .create_topics(&[topic], false)
        .await
        .unwrap()
        .remove(0)
        .1
        .unwrap();
    let config = ProducerConfig {
        compression: Compression::Lz4,
        linger: Duration::ZERO,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(admin.client().clone(), config).unwrap();
    let codes = async |id: u8, size: usize| {
        let mut codes = Vec::new();
        for partition in 0..3 {
            let record = Record {
                topic: "t".into(),
                partition: Some(partition),
                value: Some([vec![0, 0, 0, 0, id], vec![7; size]].concat().into()),
                ..Record::default()
            };
            codes.push(
                producer
                    .send(&record)
                    .await
                    .unwrap()
                    .wait()
                    .await
                    .err()
                    .map(|it| it.code().unwrap()),
            );
        }
        codes
    };
    let (taken, refused) = ([None; 3], [Some(ErrorCode::InvalidRecord); 3]);
    assert_eq!(codes(1, 4).await, refused, "there is no registry yet");
    register(&nodes[0], "other-value", fixed(4)).await;
    assert_eq!(codes(1, 4).await, refused, "of another subject");
    register(&nodes[1], "t-value", fixed(4)).await;
    assert_eq!(codes(1, 4).await, taken, "at once");
    assert_eq!(codes(1, 5).await, refused);
    nodes[2]
        .send("PUT", "/config", Some(json!({ "compatibility": "NONE" })))
        .await;
    register(&nodes[2], "t-value", fixed(500_000)).await;
    assert_eq!(codes(2, 500_000).await, taken, "on another thread");
    assert_eq!(codes(2, 500_001).await, refused);
}

/// Ana sees each change of the subjects of `pagos` once, and no requests that were rejected or changed nothing.
async fn check_history(root: &Http, console_of_ana: &Http) {
    for (method, path) in [
        ("PUT", "/config/pagos-key"),
        ("PUT", "/config/pagos-key"),
        ("PUT", "/config"),
        ("DELETE", "/subjects/pagos-key/versions/2"),
        ("DELETE", "/subjects/pagos-key"),
        ("DELETE", "/subjects/pagos-key?permanent=true"),
    ] {
        let level = (method == "PUT").then(|| json!({ "compatibility": "NONE" }));
        assert_eq!(root.send(method, path, level).await.status, 200, "{path}");
    }
    let found = console_of_ana.get("/api/v1/events?about=subject").await;
    let found = found.json();
    let line = |event: &Value| {
        let fields = [
            &event["by"]["principal"],
            &event["about"],
            &event["message"],
        ];
        fields.map(|field| field.as_str().expect("text")).join(" ")
    };
    let events = found["events"].as_array().expect("a list");
    assert_eq!(
        events.iter().map(line).collect::<Vec<_>>(),
        [
            "User:admin subject/pagos-value version 1 was registered with schema ID 3",
            "User:ana subject/pagos-key version 1 was registered with schema ID 4",
            "User:admin subject/pagos-key version 2 was registered with schema ID 5",
            "User:admin subject/pagos-key compatibility level: not set → NONE",
            "User:admin subject/pagos-key version 2 was soft-deleted",
            "User:admin subject/pagos-key version 1 was soft-deleted",
            "User:admin subject/pagos-key 2 versions, up to version 2, were permanently deleted",
            "User:admin subject/pagos-key compatibility level: NONE → not set",
        ]
    );
}

#[tokio::test]
async fn a_subject_has_the_access_rules_of_its_topic() {
    let (_dir, server, console) = lone(&format!("{FILE}\n{SERVICES}"));
    let (admin, http) = (
        furnish(&server).await,
        Http::named(&server, "schema_registry"),
    );
    let (root, ana) = (
        basic(&http, "admin", "admin's"),
        basic(&http, "ana", "ana's"),
    );
    assert_eq!(http.get("/subjects").await.json()["error_code"], 40101);
    register(&root, "secretos-value", fixed(1)).await;
    register(&root, "common", fixed(2)).await;
    let referring = |subject: &str| json!({ "schema": "[\"F\"]", "references": [{ "name": "F", "subject": subject, "version": 1 }] });
    assert_eq!(
        register(&root, "pagos-value", referring("common")).await["id"],
        3
    );
    ana.until("/subjects", |it| it.json() == json!(["pagos-value"]))
        .await;
    for (path, status) in [
        ("/schemas/ids/3", 200),
        ("/subjects/common/versions/1", 200),
        ("/schemas/ids/1", 403),
        ("/v1/bundles/1", 403),
        ("/subjects/secretos-value/versions/1", 403),
        ("/subjects/absent/versions", 403),
    ] {
        assert_eq!(ana.get(path).await.status, status, "{path}");
    }
    assert_eq!(
        register(&ana, "pagos-value", referring("common")).await["id"],
        3,
        "it is there already"
    );
    assert_eq!(
        register(&ana, "pagos-key", fixed(3)).await["error_code"],
        40301
    );
    grant(&admin, allow("ana", Operation::Write, "pagos")).await;
    assert_eq!(
        register(&ana, "pagos-key", referring("secretos-value")).await["error_code"],
        40301
    );
    assert_eq!(register(&ana, "pagos-key", fixed(3)).await["id"], 4);
    let mut encoded = fixed(3);
    encoded["ruleSet"] = json!({ "encodingRules": [{ "name": "x", "type": "ENCRYPT_PAYLOAD" }] });
    let error = register(&ana, "pagos-key", encoded.clone()).await;
    assert_eq!(error["error_code"], 40301, "it would end validation");
    assert_eq!(register(&root, "pagos-key", encoded).await["id"], 5);
    let import = Some(json!({ "mode": "IMPORT" }));
    root.send("PUT", "/mode/pagos-key?force=true", import).await;
    let mut imported = fixed(4);
    imported["id"] = json!(i32::MAX);
    let error = register(&ana, "pagos-key", imported).await;
    assert_eq!(error["error_code"], 40301, "it would use up the ids");
    for (method, path) in [
        ("DELETE", "/subjects/pagos-key"),
        ("PUT", "/config/pagos-key"),
        ("PUT", "/config"),
    ] {
        assert_eq!(
            ana.send(method, path, Some(json!({}))).await.status,
            403,
            "{path}"
        );
    }
    check_history(&root, &basic(&console, "ana", "ana's")).await;
    let proxy = basic(&Http::named(&server, "rest_proxy"), "ana", "ana's");
    assert_eq!(proxy.get("/topics").await.json(), json!(["pagos"]));
    assert_eq!(
        proxy
            .get("/topics/pagos/partitions/0/records?offset=0&timeout=30000")
            .await
            .status,
        403
    );
    let json = proxy.with("content-type", "application/vnd.kafka.json.v2+json");
    for path in ["/topics/secretos", "/consumers/g"] {
        let answer = json.send_text("POST", path, Some("{".to_owned())).await;
        assert_eq!(answer.status, 403, "{path} authorizes before it parses");
    }
    let named = Some(json!({ "name": "c" }));
    assert_eq!(
        proxy
            .send("POST", "/consumers/g", named.clone())
            .await
            .status,
        403
    );
    assert_eq!(
        basic(&proxy, "admin", "admin's")
            .send("POST", "/consumers/g", named)
            .await
            .status,
        200
    );
    let other = proxy.send("DELETE", "/consumers/g/instances/c", None).await;
    assert_eq!(other.json()["error_code"], 40403);
}

#[tokio::test]
async fn names_with_slashes_pass_and_pages_of_other_sites_do_not() {
    let (_dir, server, console) = lone(SERVICES);
    let http = Http::named(&server, "schema_registry");
    assert_eq!(
        register(&http, "%3A.eu%3Aa%2Fb%20%C3%B1", fixed(1)).await["subject"],
        ":.eu:a/b ñ"
    );
    assert_eq!(
        console.get("/api/v1/subjects").await.json()["subjects"][0]["schemaType"],
        "AVRO"
    );
    let form = http.with("content-type", "text/plain");
    assert_eq!(register(&form, "s", fixed(1)).await["error_code"], 415);
    assert_eq!(
        http.with("host", "rebound.example")
            .get("/subjects")
            .await
            .status,
        403
    );
    let missing = http.get("/nowhere").await;
    assert_eq!(
        missing.text(),
        r#"{"error_code":404,"message":"HTTP 404 Not Found"}"#
    );
}
