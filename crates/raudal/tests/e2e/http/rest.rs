//! The REST proxy of a real node.

use serde_json::{Value, json};

use super::support::{Http, SERVICES, lone};

const JSON: &str = "application/vnd.kafka.json.v2+json";
const INSTANCE: &str = "/consumers/g/instances/c";

async fn post(http: &Http, path: &str, body: Value) -> Value {
    let answer = http.send("POST", path, Some(body)).await;
    serde_json::from_slice(&answer.body).unwrap_or_else(|_| answer.status.into())
}

/// The values of the next answer that has any.
async fn values(http: &Http, query: &str) -> Vec<Value> {
    let answer = http
        .until(&format!("{INSTANCE}/records{query}"), |it| {
            it.text() != "[]"
        })
        .await
        .json();
    answer
        .as_array()
        .unwrap_or_else(|| panic!("{answer}"))
        .iter()
        .map(|it| it["value"].clone())
        .collect()
}

#[tokio::test]
async fn a_consumer_commits_only_what_it_has_handed_out() {
    let (_dir, server, _console) = lone(&format!(
        "{SERVICES}\ngroup.initial.rebalance.delay.ms=0\noffsets.topic.num.partitions=1"
    ));
    let http = Http::named(&server, "rest_proxy");
    let records: Value = (0..4).map(|it| json!({ "value": it })).collect();
    let written = post(
        &http.with("content-type", JSON),
        "/topics/t",
        json!({ "records": records }),
    )
    .await;
    assert_eq!(
        written["offsets"][3],
        json!({ "partition": 0, "offset": 3, "error_code": null, "error": null })
    );
    let (settings, first) = (
        json!({ "name": "c", "format": "json", "auto.offset.reset": "earliest" }),
        json!({ "topic": "t", "partition": 0 }),
    );
    for (expected, route, body) in [
        (0, "subscription", json!({ "topics": ["t"] })),
        (1, "assignments", json!({ "partitions": [first] })),
        (2, "subscription", json!({ "topic_pattern": "t.*" })),
    ] {
        let created = post(&http, "/consumers/g", settings.clone()).await;
        assert_eq!(
            created["base_uri"],
            format!("http://{}{INSTANCE}", http.address)
        );
        assert_eq!(post(&http, &format!("{INSTANCE}/{route}"), body).await, 204);
        assert_eq!(values(&http, "?max_bytes=1").await, [expected]);
        assert_eq!(http.send("DELETE", INSTANCE, None).await.status, 204);
    }
    assert_eq!(
        http.get(&format!("{INSTANCE}/records")).await.json()["error_code"],
        40403
    );

    post(&http, "/consumers/g", settings.clone()).await;
    assert_eq!(
        post(&http, "/consumers/g", settings).await["error_code"],
        40902
    );
    let partitions = json!({ "partitions": [first] });
    post(
        &http,
        &format!("{INSTANCE}/assignments"),
        partitions.clone(),
    )
    .await;
    post(
        &http,
        &format!("{INSTANCE}/positions/beginning"),
        partitions.clone(),
    )
    .await;
    assert_eq!(values(&http, "").await, [0, 1, 2, 3]);
    post(
        &http,
        &format!("{INSTANCE}/offsets"),
        json!({ "offsets": [{ "topic": "t", "partition": 0, "offset": 1 }] }),
    )
    .await;
    let committed = http
        .send("GET", &format!("{INSTANCE}/offsets"), Some(partitions))
        .await;
    assert_eq!(committed.json()["offsets"][0]["offset"], 2);
    let binary = http.with("accept", "application/vnd.kafka.binary.v2+json");
    assert_eq!(
        binary.get(&format!("{INSTANCE}/records")).await.json()["error_code"],
        40601
    );
}

#[tokio::test]
async fn version_3_creates_a_topic_and_writes_by_a_schema() {
    let (_dir, server, _console) = lone(SERVICES);
    let http = Http::named(&server, "rest_proxy");
    let id = http.get("/v3/clusters").await.json()["data"][0]["cluster_id"].clone();
    let topics = format!("/v3/clusters/{}/topics", id.as_str().unwrap());
    let new = json!({ "topic_name": "t", "configs": [{ "name": "confluent.value.schema.validation", "value": "true" }] });
    assert_eq!(
        post(&http, &topics, new.clone()).await["partitions_count"],
        1
    );
    assert_eq!(post(&http, &topics, new).await["error_code"], 40002);
    let schema = "<xs:schema xmlns:xs='http://www.w3.org/2001/XMLSchema'><xs:element name='n' type='xs:int'/></xs:schema>";
    for (value, code) in [
        (
            json!({ "type": "XML", "schema": schema, "data": "<n>1</n>" }),
            200,
        ),
        (json!({ "data": "<n>2</n>" }), 200),
        (json!({ "schema_id": 1, "data": "<n>x</n>" }), 400),
        (json!({ "type": "STRING", "data": "<n>3</n>" }), 400),
    ] {
        let answer = post(
            &http,
            &format!("{topics}/t/records"),
            json!({ "value": value }),
        )
        .await;
        assert_eq!(answer["error_code"], code, "{answer}");
    }
    let xml = http.with("accept", "application/vnd.kafka.xml.v2+json");
    assert_eq!(
        xml.get("/topics/t/partitions/0/records?offset=1&timeout=30000")
            .await
            .json()[0]["value"],
        "<n>2</n>"
    );
    assert_eq!(
        http.get("/topics/t/partitions/0/offsets").await.json()["end_offset"],
        2
    );
    assert_eq!(
        http.get("/topics/t/partitions/1").await.json()["error_code"],
        40402
    );
    assert_eq!(
        http.send("DELETE", &format!("{topics}/t"), None)
            .await
            .status,
        204
    );
    http.until("/topics/t", |it| it.json()["error_code"] == 40401)
        .await;
    assert!(
        http.get("/api")
            .await
            .text()
            .contains("<b>POST</b> /consumers/{group}")
    );
}
