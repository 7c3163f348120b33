//! Configs, consumer groups and ACLs in version 3 of the REST proxy.

use std::time::Duration;

use client::group::Selection;
use client::{Admin, ConsumerConfig, GroupConfig, GroupConsumer};
use serde_json::{Value, json};
use testkit::{eventually_async, ok_if};
use types::TopicPartition;

use super::data::column;
use super::logins::{basic, furnish};
use super::records::client;
use super::support::{Http, SERVICES, lone};
use crate::locked::FILE;

/// Sends requests to the routes below `/v3/clusters/ID`.
struct ClusterRoutes {
    http: Http,
    prefix: String,
}

impl ClusterRoutes {
    async fn new(http: Http) -> Self {
        let clusters = http.get("/v3/clusters").await.json();
        let id = clusters["data"][0]["cluster_id"].as_str().expect("an id");
        let prefix = format!("/v3/clusters/{id}");
        Self { http, prefix }
    }

    /// The JSON of a response with this status; null if it has no body.
    async fn expect(&self, status: u16, request: &str, body: Value) -> Value {
        let (method, path) = request.split_once(' ').expect("a method and a path");
        let (path, body) = (
            format!("{}{path}", self.prefix),
            (!body.is_null()).then_some(body),
        );
        let response = self.http.send(method, &path, body).await;
        assert_eq!(response.status, status, "{request}: {}", response.text());
        serde_json::from_slice(&response.body).unwrap_or_default()
    }

    /// Waits until the broker has replayed a change.
    async fn until(&self, path: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
        let path = format!("{}{path}", self.prefix);
        let response = self
            .http
            .until(&path, |response| is_wanted(&response.json()));
        response.await.json()
    }

    /// Gets an address from a response.
    async fn follow(&self, link: &Value) -> Value {
        let (_origin, path) = link
            .as_str()
            .and_then(|link| link.split_once(&self.prefix))
            .expect("a link");
        self.expect(200, &format!("GET {path}"), Value::Null).await
    }
}

#[tokio::test]
async fn configs_of_topics_and_brokers_are_altered_all_or_none() {
    let (_dir, server, _console) = lone(&format!("{SERVICES}\nnode.id=1"));
    let v3 = ClusterRoutes::new(Http::named(&server, "rest_proxy")).await;
    let topic = json!({ "topic_name": "t", "replicas_assignments": { "0": [1], "1": ["1"] } });
    assert_eq!(
        v3.expect(201, "POST /topics", topic).await["partitions_count"],
        2
    );
    for (configs, name, source) in [
        (
            "/topics/t/configs",
            "max.message.bytes",
            "DYNAMIC_TOPIC_CONFIG",
        ),
        (
            "/brokers/1/configs",
            "message.max.bytes",
            "DYNAMIC_BROKER_CONFIG",
        ),
        (
            "/broker-configs",
            "message.max.bytes",
            "DYNAMIC_DEFAULT_BROKER_CONFIG",
        ),
    ] {
        let (alter, one) = (format!("POST {configs}:alter"), format!("{configs}/{name}"));
        let set = |value: i32| json!({ "name": name, "value": value });
        v3.expect(204, &alter, json!({ "data": [set(5000)] })).await;
        let invalid = json!({ "name": "compression.type", "value": "none" });
        v3.expect(400, &alter, json!({ "data": [set(1), invalid] }))
            .await;
        v3.expect(
            204,
            &alter,
            json!({ "data": [set(2)], "validate_only": true }),
        )
        .await;
        let misspelled = json!({ "data": [set(3), { "name": "a", "operaton": "DELETE" }] });
        let error = v3.expect(422, &alter, misspelled).await;
        assert!(error.to_string().contains("operaton"), "{error}");
        let config = v3.until(&one, |config| config["value"] == "5000").await;
        assert_eq!(config["source"], source);
        assert_eq!(v3.follow(&config["metadata"]["self"]).await, config);
        let list = v3.expect(200, &format!("GET {configs}"), Value::Null).await;
        assert!(list["data"].as_array().unwrap().contains(&config));

        v3.expect(204, &format!("PUT {one}"), json!({ "value": "6000" }))
            .await;
        v3.until(&one, |config| config["value"] == "6000").await;
        v3.expect(204, &format!("DELETE {one}"), Value::Null).await;
        v3.until(&one, |config| config["source"] != source).await;
    }
    let all = v3.expect(200, "GET /brokers/-/configs", Value::Null).await;
    assert_eq!(all["data"][0]["broker_id"], 1);
    v3.expect(404, "GET /brokers/2/configs", Value::Null).await;
}

#[tokio::test]
async fn a_group_links_to_its_consumers_assignments_and_lag() {
    let settings = "offsets.topic.num.partitions=1\ngroup.initial.rebalance.delay.ms=0";
    let (_dir, server, console) = lone(&format!("{SERVICES}\n{settings}"));
    let v3 = ClusterRoutes::new(Http::named(&server, "rest_proxy")).await;
    console.topic("t", 2, json!({})).await;
    for partition in 0..2 {
        console
            .produce("t", json!({ "partition": partition, "repeat": 10 }))
            .await;
    }
    let offsets =
        [(0, 7), (1, 2)].map(|(index, offset)| (TopicPartition::new("t", index), offset.into()));
    let admin = Admin::new(client(&server).await);
    admin
        .alter_offsets("a/b", &offsets)
        .await
        .expect("committed");
    let groups = v3.expect(200, "GET /consumer-groups", Value::Null).await;
    let group = &groups["data"][0];
    assert_eq!(
        (&group["state"], &group["is_simple"]),
        (&json!("EMPTY"), &json!(true))
    );
    let summary = v3.follow(&group["lag_summary"]["related"]).await;
    let figures = ["total_lag", "max_lag", "max_lag_partition_id"].map(|field| &summary[field]);
    assert_eq!(json!(figures), json!([11, 8, 1]));
    let lags = v3
        .expect(200, "GET /consumer-groups/a%2Fb/lags", Value::Null)
        .await;
    assert_eq!(column(&lags["data"], "current_offset"), json!([2, 7]));

    let settings = GroupConfig {
        group_id: "a/b".to_owned(),
        ..GroupConfig::default()
    };
    let member = GroupConsumer::new(
        client(&server).await,
        ConsumerConfig::default(),
        settings,
        Selection::topics(["t"]),
    );
    let mut member = member.expect("valid");
    eventually_async(testkit::TIMEOUT, async || {
        member
            .poll(Duration::from_millis(50))
            .await
            .expect("polled");
        let assigned = member.assignment().len();
        ok_if(assigned >= 2, assigned)
    })
    .await;
    v3.until("/consumer-groups/a%2Fb", |group| group["state"] == "STABLE")
        .await;
    let consumer = &v3.follow(&group["consumers"]["related"]).await["data"][0];
    assert_eq!(v3.follow(&consumer["metadata"]["self"]).await, *consumer);
    let assignment = &v3.follow(&consumer["assignments"]["related"]).await["data"][1];
    assert_eq!(
        v3.follow(&assignment["metadata"]["self"]).await,
        *assignment
    );
    let lag = v3.follow(&assignment["lag"]["related"]).await;
    assert_eq!(
        (&lag["consumer_id"], &lag["log_end_offset"]),
        (&consumer["consumer_id"], &json!(10))
    );
    for path in [
        "other",
        "a%2Fb/consumers/other",
        "a%2Fb/lags/t/partitions/2",
    ] {
        v3.expect(404, &format!("GET /consumer-groups/{path}"), Value::Null)
            .await;
    }
}

#[tokio::test]
async fn acls_are_created_found_and_deleted_with_the_rights_of_the_user() {
    let (_dir, server, _console) = lone(&format!("{FILE}{SERVICES}"));
    furnish(&server).await;
    let proxy = Http::named(&server, "rest_proxy");
    let v3 = ClusterRoutes::new(basic(&proxy, "admin", "admin's")).await;
    let acl = |name: &str, pattern: &str| {
        json!({
            "resource_type": "TOPIC", "resource_name": name, "pattern_type": pattern, "principal": "User:luis",
            "host": "*", "operation": "READ", "permission": "ALLOW",
        })
    };
    v3.expect(201, "POST /acls", acl("pagos", "LITERAL")).await;
    let batch = json!({ "data": [acl("other", "LITERAL"), acl("pa", "MATCH")] });
    v3.expect(400, "POST /acls:batch", batch).await;
    let batch = json!({ "data": [acl("*", "LITERAL"), acl("pa", "PREFIXED")] });
    v3.expect(204, "POST /acls:batch", batch).await;
    let all = v3
        .until("/acls?principal=User:luis", |list| {
            list["data"][2].is_object()
        })
        .await;
    assert_eq!(
        column(&all["data"], "resource_name"),
        json!(["*", "pagos", "pa"])
    );
    let found = v3.follow(&all["data"][0]["metadata"]["self"]).await;
    assert_eq!(found["data"], json!([all["data"][0]]));
    let matching = "GET /acls?resource_name=pagos&pattern_type=MATCH&operation=READ";
    assert_eq!(
        v3.expect(200, matching, Value::Null).await["data"],
        all["data"]
    );

    let delete = "DELETE /acls?resource_type=ANY&pattern_type=ANY&operation=READ&permission=ANY";
    let ana = ClusterRoutes::new(basic(&proxy, "ana", "ana's")).await;
    for request in [delete, "GET /acls", "GET /broker-configs"] {
        ana.expect(403, request, Value::Null).await;
    }
    for request in [
        "POST /acls",
        "POST /acls:batch",
        "POST /topics",
        "POST /topics/pagos/configs:alter",
    ] {
        ana.expect(403, request, json!("not parsed")).await;
    }
    v3.expect(400, "DELETE /acls?resource_name=pagos", Value::Null)
        .await;
    v3.expect(400, &format!("{delete}&resource=pagos"), Value::Null)
        .await;
    let deleted = v3
        .expect(200, &format!("{delete}&resource_name=pagos"), Value::Null)
        .await;
    assert_eq!(deleted["data"], json!([all["data"][1]]));
    v3.until("/acls?principal=User:luis", |list| {
        column(&list["data"], "resource_name") == json!(["*", "pa"])
    })
    .await;
}
