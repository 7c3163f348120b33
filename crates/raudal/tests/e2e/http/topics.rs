//! Topics are listed, described and changed, by those who may, also while a broker hangs.

use lab::cluster::ServerInstallation;
use security::acl::Operation;
use serde_json::{Value, json};
use testlab::cluster::{ClusterLayout, LabCluster};

use super::data::column;
use super::logins::{basic, furnish, grant};
use super::support::{Http, lone};
use crate::locked::{FILE, allow};

fn config(topic: &Value, name: &str) -> Value {
    let mut all = topic["configs"].as_array().expect("configs").iter();
    all.find(|it| it["name"] == name).expect("a config").clone()
}

#[tokio::test]
async fn a_topic_is_created_changed_purged_and_deleted() {
    let (_dir, _server, http) = lone("");
    let new = |dry_run| json!({ "name": "t", "partitions": 2, "configs": { "retention.ms": "60000" }, "dryRun": dry_run });
    let planned = http.expect(200, "POST /topics", new(true)).await;
    assert_eq!(
        planned,
        json!({ "name": "t", "partitions": 2, "replicationFactor": 1 })
    );
    http.expect(404, "GET /topics/t", Value::Null).await;
    http.expect(201, "POST /topics", new(false)).await;
    http.expect(409, "POST /topics", new(false)).await;
    http.expect(400, "POST /topics", json!({ "name": "a/b" }))
        .await;
    http.produce("t", json!({ "value": "v", "partition": 1, "repeat": 10 }))
        .await;

    let list = http
        .told("/topics", |it| it["topics"][0]["records"] == 10)
        .await;
    let listed = &list["topics"][0];
    assert_eq!(
        (&listed["state"], &listed["cleanupPolicy"]),
        (&json!("ok"), &json!("delete"))
    );
    assert!(listed["sizeBytes"].as_i64() > Some(10) && list["unreachable"] == json!([]));
    assert_eq!(listed.get("tiering"), Some(&Value::Null));
    let cluster = http.expect(200, "GET /cluster", Value::Null).await;
    assert_eq!(cluster.get("tieredStorage"), Some(&Value::Null));
    let topic = http.told("/topics/t", |it| it["records"] == 10).await;
    assert_eq!(column(&topic["partitions"], "latest"), json!([0, 10]));
    let retention = config(&topic, "retention.ms");
    assert_eq!(
        (&retention["value"], &retention["defaultValue"]),
        (&json!("60000"), &json!("604800000"))
    );
    assert!(retention["documentation"].is_string());

    let purge = |before, dry_run| json!({ "before": before, "dryRun": dry_run });
    let planned = http
        .expect(200, "POST /topics/t/purge", purge("end", true))
        .await;
    assert_eq!(column(&planned["partitions"], "after"), json!([0, 10]));
    http.expect(400, "POST /topics/t/purge", purge("11", false))
        .await;
    http.expect(422, "POST /topics/t/purge", json!({ "befor": "1" }))
        .await;
    let done = http
        .expect(200, "POST /topics/t/purge", purge("4", false))
        .await;
    assert_eq!(
        done["partitions"][1],
        json!({ "partition": 1, "before": 0, "after": 4, "error": null })
    );
    assert_eq!(http.search("t", "").await.records.len(), 6);

    let changes = json!({ "set": { "cleanup.policy": "compact" }, "unset": ["retention.ms"] });
    http.expect(204, "PATCH /topics/t/configs", changes).await;
    http.expect(
        400,
        "PATCH /topics/t/configs",
        json!({ "set": { "retention.ms": "soon" } }),
    )
    .await;
    http.expect(
        204,
        "POST /topics/t/partitions",
        json!({ "to": 9, "dryRun": true }),
    )
    .await;
    http.expect(204, "POST /topics/t/partitions", json!({ "to": 3 }))
        .await;
    http.expect(400, "POST /topics/t/partitions", json!({ "to": 1 }))
        .await;
    let topic = http
        .told("/topics/t", |it| it["cleanupPolicy"] == "compact")
        .await;
    assert_eq!(column(&topic["partitions"], "partition"), json!([0, 1, 2]));
    assert_eq!(config(&topic, "retention.ms")["isDefault"], true);
    http.expect(400, "POST /topics/t/purge", json!({})).await;

    http.expect(204, "DELETE /topics/t", Value::Null).await;
    http.expect(404, "DELETE /topics/t", Value::Null).await;
    http.told("/topics", |it| it["topics"] == json!([])).await;
}

#[tokio::test]
async fn a_user_reads_and_changes_no_more_than_the_rules_allow() {
    let (_dir, server, http) = lone(FILE);
    let admin = furnish(&server).await;
    let (boss, ana) = (
        basic(&http, "admin", "admin's"),
        basic(&http, "ana", "ana's"),
    );
    for topic in ["pagos", "secretos"] {
        boss.produce(topic, json!({ "value": "10 €" })).await;
    }
    let committed = [(types::TopicPartition::new("pagos", 0), 0.into())];
    admin
        .alter_offsets("cajas", &committed)
        .await
        .expect("committed");

    let list = ana
        .told("/topics?internal=true", |it| {
            it["topics"][0]["records"] == 1
        })
        .await;
    assert_eq!(column(&list["topics"], "name"), json!(["pagos"]));
    assert_eq!(
        (&list["topics"][0]["sizeBytes"], &list["unreachable"]),
        (&Value::Null, &json!([]))
    );
    let topic = ana.expect(200, "GET /topics/pagos", Value::Null).await;
    assert_eq!(
        (&topic["configs"], &topic["groups"]),
        (&json!([]), &json!([]))
    );
    for (request, body) in [
        ("GET /topics/secretos", Value::Null),
        ("GET /topics/pagos/records", Value::Null),
        ("GET /topics/pagos/records/0/0", Value::Null),
        ("GET /topics/pagos/records/0/0/raw", Value::Null),
        ("POST /topics/pagos/records", json!({ "value": "v" })),
        ("POST /topics/pagos/purge", json!({})),
        ("POST /topics/pagos/partitions", json!({ "to": 2 })),
        (
            "PATCH /topics/pagos/configs",
            json!({ "set": { "retention.ms": "1" } }),
        ),
        ("DELETE /topics/pagos", Value::Null),
        ("POST /topics", json!({ "name": "mio" })),
    ] {
        ana.expect(403, request, body).await;
    }
    ana.expect(404, "GET /groups/cajas", Value::Null).await;
    ana.expect(404, "DELETE /groups/cajas", Value::Null).await;
    let mut live = ana.stream("pagos", "from=live").await;
    boss.produce("pagos", json!({ "value": "20 €" })).await;
    assert_eq!(
        live.next_of("failure").await["kafkaError"],
        "TOPIC_AUTHORIZATION_FAILED"
    );

    grant(&admin, allow("ana", Operation::Read, "pagos")).await;
    assert_eq!(ana.search("pagos", "").await.values(), ["20 €", "10 €"]);
}

#[tokio::test]
async fn tiered_storage_is_reported_to_users_who_may_describe_the_cluster() {
    let bucket = tempfile::TempDir::new().expect("a folder");
    let url = format!("file://{}", bucket.path().display());
    let (_dir, server, http) = lone(&format!(
        "{FILE}http.broker.listener.name=SASL_PLAINTEXT\nraudal.remote.url={url}\nraudal.remote.roll.ms=100\n\
         remote.log.manager.task.interval.ms=50"
    ));
    furnish(&server).await;
    let root = basic(&http, "admin", "admin's");
    root.topic("archive", 2, json!({ "remote.storage.enable": "true" }))
        .await;
    root.produce("archive", json!({ "value": "v", "partition": 1 }))
        .await;

    let is_uploaded = |topic: &Value| topic["tiering"]["remoteBytes"].as_u64() > Some(0);
    let list = root
        .told("/topics", |it| is_uploaded(&it["topics"][0]))
        .await;
    let tiering = column(&list["topics"], "tiering");
    assert_eq!(
        column(&tiering, "mode"),
        json!(["tiered", "local", "local"])
    );
    let topic = root.told("/topics/archive", is_uploaded).await;
    assert_eq!(
        column(&column(&topic["partitions"], "tiering"), "remoteBytes"),
        json!([0, tiering[0]["remoteBytes"]])
    );
    let is_restorable = |cluster: &Value| cluster["tieredStorage"]["restorableAt"].is_i64();
    let cluster = root.told("/cluster", is_restorable).await;
    assert_eq!(cluster["tieredStorage"]["bucket"], url);

    let ana = basic(&http, "ana", "ana's");
    let list = ana.told("/topics", |it| it["topics"][0].is_object()).await;
    let unknown =
        json!({ "mode": null, "localBytes": null, "remoteBytes": null, "lagBytes": null });
    assert_eq!(list["topics"][0]["tiering"], unknown);
    assert_eq!(list["unreachable"], json!([]));
    let cluster = ana.expect(200, "GET /cluster", Value::Null).await;
    assert_eq!(
        cluster["tieredStorage"],
        json!({ "bucket": null, "restorableAt": null })
    );
}

#[tokio::test]
async fn what_is_known_is_told_while_a_broker_hangs_and_after_it_has_died() {
    let target = ServerInstallation::raudal(env!("CARGO_BIN_EXE_raudal").into());
    let layout = ClusterLayout::default()
        .with_http()
        .with("broker.session.timeout.ms", "60000");
    let mut cluster = LabCluster::start(&target, layout).await.expect("a cluster");
    let http = Http::at(cluster.http_address(1));
    http.until("/healthz/cluster", |it| it.status == 200).await;
    let new = json!({ "name": "t", "partitions": 3, "replicationFactor": 1, "configs": { "min.insync.replicas": "1" } });
    http.expect(201, "POST /topics", new).await;
    let topic = http.told("/topics/t", |it| it["records"] == 0).await;
    let leaders = column(&topic["partitions"], "leader");
    // The controllers go on as they are if the node that hangs is not the active one.
    let active = http.expect(200, "GET /quorum", Value::Null).await["leader"].clone();
    let victim = if active == 2 { 3 } else { 2 };
    let lost = (0..3)
        .find(|it| leaders[it] == victim)
        .expect("it leads one");
    for partition in 0..3 {
        http.produce("t", json!({ "value": "v", "partition": partition }))
            .await;
    }

    cluster.pause(victim);
    let names_it = |it: &Value| column(&it["unreachable"], "node") == json!([victim]);
    let produce = json!({ "partition": lost });
    let (list, topic, _groups, page, _refused) = tokio::join!(
        http.told("/topics", names_it),
        http.told("/topics/t", names_it),
        http.told("/groups", names_it),
        http.search("t", ""),
        http.expect(502, "POST /topics/t/records", produce),
    );
    assert_eq!(list["topics"][0]["records"], Value::Null);
    let latest: Value = (0..3).map(|it| (it != lost).then_some(1)).collect();
    assert_eq!(column(&topic["partitions"], "latest"), latest);
    assert!(
        names_it(&page.progress) && page.records.len() == 2,
        "{page:?}"
    );
    assert_eq!(page.progress["missingPartitions"], json!([lost]));

    cluster.kill(victim).await.expect("killed");
    let topic = http
        .told("/topics/t", |it| it["state"] == "offline" && names_it(it))
        .await;
    assert_eq!(column(&topic["partitions"], "latest"), latest);
    assert_ne!(
        http.produce("t", json!({ "value": "v" })).await["partition"],
        lost
    );
}
