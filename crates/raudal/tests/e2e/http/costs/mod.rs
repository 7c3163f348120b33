//! Sends the largest and the costliest requests to every HTTP route that takes a body, and to every Kafka API that takes
//! a pattern. `--nocapture` shows the peak memory and the longest stall of each.

mod meter;

use std::time::Duration;

use protocol::Str;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::list_transactions::ListTransactionsRequest;
use serde_json::{Value, json};
use tokio::time::timeout;

use self::meter::{CostMeter, GROWTH_FACTOR, MeteredPort};
use super::support::Http;

const MIB: usize = 1 << 20;
const INSTANCE: &str = "/consumers/{group}/instances/{instance}";
const CLUSTER: &str = "/v3/clusters/{cluster}";

/// `count` items with commas between them. A `#` in the item stands for its index.
fn items(item: &str, count: usize) -> String {
    if !item.contains('#') {
        return format!("{}{item}", format!("{item},").repeat(count - 1));
    }
    let all = (0..count).map(|index| item.replace('#', &index.to_string()));
    all.collect::<Vec<_>>().join(",")
}

/// Replaces the `*` in a body with [`items`].
fn filled(body: &str, item: &str, count: usize) -> String {
    body.replacen('*', &items(item, count), 1)
}

/// Replaces the `*` in a body with as much text as fits into `size_bytes`.
fn stuffed(body: &str, size_bytes: usize) -> String {
    body.replacen('*', &"a".repeat(size_bytes - body.len()), 1)
}

/// Patterns of growing cost, so that some lie on either side of any limit: many large classes, repetitions that multiply,
/// and an automaton with exponentially many states. The first must be accepted.
fn patterns() -> Vec<(String, String)> {
    let mut patterns = vec![("an ordinary pattern".to_owned(), "t.*".to_owned())];
    for count in [16, 250, 16_000] {
        patterns.push((format!("{count} classes"), r"\w".repeat(count)));
    }
    for count in [8, 30, 1000] {
        let repeated = format!("(.{{1,{count}}}){{1,{count}}}b");
        let exponential = format!(".*a.{{{count}}}b");
        patterns.extend([repeated, exponential].map(|text| (text.clone(), text)));
    }
    patterns
}

async fn console(meter: &mut CostMeter, port: &MeteredPort) {
    let route = "POST /api/v1/topics/{topic}/records";
    let value = stuffed(r#"{"value":"*"}"#, 16 * MIB);
    meter.http(port, route, "one value", 200, value).await;
    let repeated = stuffed(r#"{"repeat":10000,"value":"*"}"#, 1600);
    meter
        .http(port, route, "10,000 repetitions", 200, repeated)
        .await;
    let headers = filled(r#"{"repeat":100,"headers":[*]}"#, r#"{"name":""}"#, 1000);
    meter.http(port, route, "1,000 headers", 200, headers).await;

    let login = stuffed(r#"{"user":"ana","password":"*"}"#, 16 << 10);
    meter
        .http(port, "POST /api/v1/session", "no logins", 400, login)
        .await;
    let route = "POST /api/v1/topics";
    meter
        .largest(port, route, 200, &json!({ "name": "u", "dryRun": true }))
        .await;
    let configs = filled(r#"{"name":"u","configs":{*}}"#, r##""#":"""##, 1000);
    meter.http(port, route, "1,000 configs", 400, configs).await;
    let route = "PATCH /api/v1/topics/{topic}/configs";
    meter
        .largest(port, route, 204, &json!({ "unset": ["retention.ms"] }))
        .await;
    let configs = filled(r#"{"set":{*}}"#, r##""#":"""##, 1000);
    meter.http(port, route, "1,000 configs", 400, configs).await;
    let route = "POST /api/v1/topics/{topic}/partitions";
    meter.largest(port, route, 204, &json!({ "to": 2 })).await;
    let purge = filled(r#"{"partitions":[*]}"#, "0", 131_000);
    meter
        .http(
            port,
            "POST /api/v1/topics/{topic}/purge",
            "131,000 partitions",
            200,
            purge,
        )
        .await;
    let reset = filled(
        r#"{"to":"end","dryRun":true,"topics":[*]}"#,
        r#"{"topic":"t"}"#,
        18_700,
    );
    meter
        .http(
            port,
            "POST /api/v1/groups/{group}/reset",
            "18,700 topics",
            200,
            reset,
        )
        .await;
    // The route parses the body before it finds that the group is not a share group.
    let route = "POST /api/v1/groups/{group}/redrive";
    meter.largest(port, route, 409, &json!({})).await;
}

async fn console_administration(meter: &mut CostMeter, port: &MeteredPort) {
    let user = json!({ "name": "ana", "password": "secret", "mechanism": "SCRAM-SHA-256" });
    let resource = json!({ "resourceType": "CLUSTER", "operations": ["ALTER"] });
    let acls = json!({ "principal": "ana", "permission": "ALLOW", "patternType": "LITERAL", "resources": [resource] });
    let quota =
        json!({ "entity": { "user": { "name": "ana" } }, "set": { "producer_byte_rate": "1MiB" } });
    let level = json!({ "compatibility": "NONE" });
    let unset = json!({ "unset": ["log.retention.ms"] });
    let goal = json!({ "replicationFactor": 1 });
    let outdated = json!({ "partitions": [{ "partition": 0, "from": [], "to": [] }] });
    for (method, path, limit_kib, status, body) in [
        ("POST", "users", 16, 201, &user),
        ("POST", "acls", 16, 200, &acls),
        ("POST", "quotas", 16, 200, &quota),
        ("PUT", "subject/compatibility?name=other", 1, 204, &level),
        ("PATCH", "brokers/{id}/configs", 256, 204, &unset),
        ("PATCH", "cluster/configs", 256, 204, &unset),
        ("POST", "topics/{topic}/reassignments/plan", 256, 200, &goal),
        ("POST", "topics/{topic}/reassignments", 256, 409, &outdated),
        (
            "DELETE",
            "topics/{topic}/reassignments",
            256,
            404,
            &outdated,
        ),
        ("PUT", "users/password", 16, 204, &user),
    ] {
        let limited = MeteredPort {
            http: port.http.clone(),
            bytes_max: limit_kib << 10,
            ..*port
        };
        let route = format!("{method} /api/v1/{path}");
        meter.largest(&limited, &route, status, body).await;
    }
    let acl = json!({
        "resourceType": "TOPIC", "resourceName": "#", "patternType": "LITERAL", "principal": "User:ana", "host": "*",
        "operation": "ALL", "permission": "DENY",
    });
    let acls = filled(r#"{"acls":[*]}"#, &acl.to_string(), 1000);
    let route = "DELETE /api/v1/acls";
    meter.http(port, route, "1,000 ACLs", 204, acls).await;

    // A dry run also shows the lines of an invalid schema, and this one would grow a hundredfold if it were indented.
    let nested = format!("{}*{}", "[".repeat(100), "]".repeat(100));
    let schema = filled(&nested, "0", MIB - 1024);
    let body = json!({ "schemaType": "AVRO", "schema": schema, "dryRun": true }).to_string();
    let route = "POST /api/v1/subject/versions?name=first";
    meter.growth_factor = 50;
    meter.http(port, route, "nested arrays", 200, body).await;
    meter.growth_factor = GROWTH_FACTOR;
}

async fn registry(meter: &mut CostMeter, port: &MeteredPort) {
    let small = json!({ "schema": "\"int\"" });
    meter
        .largest(port, "POST /subjects/small/versions", 200, &small)
        .await;
    let avro = filled(
        r#"{"type":"record","name":"R","fields":[*]}"#,
        r#"{"name":"f#","type":"int"}"#,
        24_000,
    );
    let json_schema = filled(r#"{"examples":[*]}"#, "1234567", 120_000);
    let xml = "<xs:schema xmlns:xs='http://www.w3.org/2001/XMLSchema'>*</xs:schema>";
    let xml = xml.replace(
        '*',
        &items("<xs:element name='e#'/>", 30_000).replace(',', ""),
    );
    let protobuf = format!(
        "syntax = \"proto3\";{}",
        items("message M#{}", 39_000).replace(',', "")
    );
    // Schemas and rules are parsed into trees. Their factors are those under "Limits" in docs/schemas.md.
    for (format, schema, growth_factor) in [
        ("AVRO", avro, 50),
        ("JSON", json_schema, 50),
        ("PROTOBUF", protobuf, 150),
        ("XML", xml, 50),
    ] {
        meter.growth_factor = growth_factor;
        let body = json!({ "schemaType": format, "schema": schema }).to_string();
        let mut routes = vec![format!("POST /subjects/{format}/versions")];
        if format == "AVRO" {
            routes.push(format!("POST /subjects/{format}"));
            routes.push(format!(
                "POST /compatibility/subjects/{format}/versions/latest"
            ));
        }
        for route in routes {
            meter
                .http(port, &route, "a large schema", 200, body.clone())
                .await;
        }
    }
    let rules = r#"{"defaultRuleSet":{"domainRules":[*]}}"#;
    let most = filled(rules, r##"{"name":"rule#","type":"CEL"}"##, 3300);
    meter.growth_factor = 200;
    meter
        .http(port, "PUT /config/small", "3,300 rules", 200, most)
        .await;
    meter.growth_factor = GROWTH_FACTOR;
    let too_many = filled(rules, "{}", 690_000);
    meter
        .http(port, "PUT /config/small", "690,000 rules", 422, too_many)
        .await;
    meter
        .largest(
            port,
            "PUT /config",
            200,
            &json!({ "compatibility": "FULL" }),
        )
        .await;
    meter
        .largest(port, "PUT /mode", 200, &json!({ "mode": "READWRITE" }))
        .await;
    let parts =
        r#"{"resourceName":"t","resourceNamespace":"n","resourceId":"1","associations":[*]}"#;
    for route in ["POST /associations", "PUT /associations/resources/1"] {
        meter
            .http(
                port,
                route,
                "690,000 associations",
                422,
                filled(parts, "{}", 690_000),
            )
            .await;
    }
}

async fn proxy_records(meter: &mut CostMeter, port: &MeteredPort) {
    let typed = |format: &str| MeteredPort {
        http: port.http.with(
            "content-type",
            &format!("application/vnd.kafka.{format}.v2+json"),
        ),
        ..*port
    };
    let route = "POST /topics/{topic}";
    let records = filled(r#"{"records":[*]}"#, r#"{"value":0}"#, 100_000);
    meter
        .http(&typed("json"), route, "100,000 records", 200, records)
        .await;
    let numbers = filled(r#"{"records":[{"value":[*]}]}"#, "0", MIB);
    meter
        .http(&typed("json"), route, "an array of numbers", 200, numbers)
        .await;
    let numbers = filled(
        r#"{"value_schema":"{\"type\":\"array\",\"items\":\"int\"}","records":[{"value":[*]}]}"#,
        "0",
        MIB / 4,
    );
    meter
        .http(&typed("avro"), route, "an Avro array", 200, numbers)
        .await;
    let route = "POST /topics/{topic}/partitions/{partition}";
    let value = stuffed(r#"{"records":[{"value":"*"}]}"#, 8 * MIB - 1024);
    meter
        .http(&typed("string"), route, "one value", 200, value)
        .await;

    let route = format!("POST {CLUSTER}/topics/{{topic}}/records");
    let value = stuffed(r#"{"value":{"type":"STRING","data":"*"}}"#, 2 * MIB);
    meter.http(port, &route, "one value", 200, value).await;
    meter
        .http(port, &route, "5,000 records", 200, "{}".repeat(5000))
        .await;
    let headers = filled(r#"{"headers":[*]}"#, r#"{"name":""}"#, 10_000);
    meter
        .http(port, &route, "10,000 headers", 200, headers)
        .await;
    let route = format!("{route}:batch");
    let entry = stuffed(r##"{"id":"#","value":{"type":"STRING","data":"*"}}"##, 8300);
    meter
        .http(
            port,
            &route,
            "1,000 entries",
            207,
            filled(r#"{"entries":[*]}"#, &entry, 1000),
        )
        .await;
}

async fn proxy_consumers(meter: &mut CostMeter, port: &MeteredPort) {
    meter
        .largest(
            port,
            "POST /consumers/{group}",
            200,
            &json!({ "name": "c" }),
        )
        .await;
    let partitions = (r#"{"partitions":[*]}"#, r#"{"topic":"t","partition":0}"#);
    let offsets = (
        r#"{"offsets":[*]}"#,
        r#"{"topic":"t","partition":0,"offset":0}"#,
    );
    for (method, path, status, (body, item)) in [
        ("POST", "assignments", 204, partitions),
        ("POST", "positions", 204, offsets),
        ("POST", "positions/{end}", 204, partitions),
        ("POST", "offsets", 200, offsets),
        ("GET", "offsets", 200, partitions),
    ] {
        let route = format!("{method} {INSTANCE}/{path}");
        meter
            .http(
                port,
                &route,
                "10,000 items",
                status,
                filled(body, item, 10_000),
            )
            .await;
        let small = serde_json::from_str(&filled(body, item, 1)).expect("JSON");
        meter.largest(port, &route, status, &small).await;
    }
    let route = format!("POST {INSTANCE}/subscription");
    let unsubscribe = async || {
        let path = "/consumers/g/instances/c/subscription";
        assert_eq!(port.http.send("DELETE", path, None).await.status, 204);
    };
    unsubscribe().await;
    let largest = ("the largest pattern".to_owned(), r"\w".repeat(2 * MIB));
    for (index, (name, pattern)) in patterns().into_iter().chain([largest]).enumerate() {
        let body = json!({ "topic_pattern": pattern }).to_string();
        let label = format!("proxy {route}, {name}");
        let (status, text) = meter.http_status(port, &route, &label, body).await;
        assert!(
            status == 204 || (status == 422 && index > 0),
            "{label}: {text}"
        );
    }
    unsubscribe().await;
    let topics = filled(r#"{"topics":[*]}"#, r#""t""#, 10_000);
    meter.http(port, &route, "10,000 topics", 204, topics).await;
    port.http
        .send("DELETE", "/consumers/g/instances/c", None)
        .await;
}

async fn proxy_administration(meter: &mut CostMeter, port: &MeteredPort) {
    let config = r##"{"name":"#","value":""}"##;
    let route = format!("POST {CLUSTER}/topics");
    meter
        .largest(port, &route, 201, &json!({ "topic_name": "v" }))
        .await;
    let configs = filled(r#"{"topic_name":"w","configs":[*]}"#, config, 1000);
    meter
        .http(port, &route, "1,000 configs", 400, configs)
        .await;
    let route = format!("PATCH {CLUSTER}/topics/{{topic}}");
    meter
        .largest(port, &route, 200, &json!({ "partitions_count": 3 }))
        .await;
    // As in Kafka, a broker takes configs of any name.
    for (configs, status) in [
        ("topics/{topic}/configs", 400),
        ("brokers/{broker}/configs", 204),
        ("broker-configs", 204),
    ] {
        let route = format!("PUT {CLUSTER}/{configs}/{{name}}");
        meter
            .largest(port, &route, 204, &json!({ "value": "producer" }))
            .await;
        let route = format!("POST {CLUSTER}/{configs}:alter");
        meter
            .largest(port, &route, 204, &json!({ "data": [] }))
            .await;
        meter
            .http(
                port,
                &route,
                "1,000 configs",
                status,
                filled(r#"{"data":[*]}"#, config, 1000),
            )
            .await;
    }
    let acl = json!({
        "resource_type": "TOPIC", "resource_name": "#", "pattern_type": "LITERAL", "principal": "User:a", "host": "*",
        "operation": "ALL", "permission": "DENY",
    });
    meter
        .largest(port, &format!("POST {CLUSTER}/acls"), 201, &acl)
        .await;
    let acls = filled(r#"{"data":[*]}"#, &acl.to_string(), 1000);
    meter
        .http(
            port,
            &format!("POST {CLUSTER}/acls:batch"),
            "1,000 ACLs",
            204,
            acls,
        )
        .await;
}

async fn kafka_patterns(meter: &mut CostMeter) {
    const CLIENT_METRICS: i8 = 16;
    for (index, (name, pattern)) in patterns().into_iter().enumerate() {
        let (size, text) = (pattern.len(), Some(Str::from(pattern.as_str())));
        let heartbeat = ConsumerGroupHeartbeatRequest {
            group_id: Str::from(format!("patterns-{index}").as_str()),
            member_id: Str::from_static("member"),
            rebalance_timeout_ms: 60_000,
            subscribed_topic_regex: text.clone(),
            topic_partitions: Some(Vec::new()),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        let label = format!("ConsumerGroupHeartbeat, {name}");
        let joined = meter.kafka(&label, size, &heartbeat, 1).await;
        let list = ListTransactionsRequest {
            transactional_id_pattern: text,
            ..ListTransactionsRequest::default()
        };
        let label = format!("ListTransactions, {name}");
        let listed = meter.kafka(&label, size, &list, 2).await;
        let subscription = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: CLIENT_METRICS,
                resource_name: Str::from_static("subscription"),
                configs: vec![AlterableConfig {
                    name: Str::from_static("match"),
                    config_operation: 0,
                    // A comma would end the pattern.
                    value: Some(Str::from(
                        format!("client_id={}", pattern.replace("1,", "")).as_str(),
                    )),
                }],
            }],
            validate_only: false,
        };
        let label = format!("IncrementalAlterConfigs of client metrics, {name}");
        let altered = meter.kafka(&label, size, &subscription, 1).await;
        let errors = [
            joined.error_code,
            listed.error_code,
            altered.responses[0].error_code,
        ];
        assert!(index > 0 || errors == [0; 3], "{name}: {errors:?}");
    }
}

/// The routes with a body in an `OpenAPI` description, in the form of [`CostMeter::measured_routes`].
async fn routes_with_body(port: &MeteredPort, prefix: &str) -> Vec<String> {
    let description = port
        .http
        .get(&format!("{prefix}/openapi.json"))
        .await
        .json();
    let mut routes = Vec::new();
    for (path, methods) in description["paths"].as_object().expect("paths") {
        for (method, operation) in methods.as_object().expect("methods") {
            if operation["requestBody"] != Value::Null {
                routes.push(format!(
                    "{} {} {prefix}{path}",
                    port.name,
                    method.to_uppercase()
                ));
            }
        }
    }
    routes
}

async fn measure_all() {
    let mut meter = CostMeter::start();
    let [console_port, registry_port, proxy_port] = [
        ("console", "http", "/healthz/live", 256 << 10),
        (
            "registry",
            "schema_registry",
            "/v1/metadata/version",
            2 * MIB,
        ),
        ("proxy", "rest_proxy", "/", 8 * MIB),
    ]
    .map(|(name, field, probe, bytes_max)| MeteredPort {
        name,
        http: Http::named(&meter.server, field),
        probe,
        bytes_max,
    });
    // What a server sets up once, at the first request of a kind, is not the cost of a request.
    let cluster = proxy_port.http.get("/v3/clusters").await.json();
    let brokers = proxy_port.http.get("/brokers").await.json();
    for topic in ["t", &"a".repeat(249)] {
        console_port.http.topic(topic, 1, json!({})).await;
    }
    console_port.http.produce("t", json!({})).await;
    let schema = json!({ "schema": "\"int\"" });
    registry_port
        .http
        .send("POST", "/subjects/first/versions", Some(schema))
        .await;
    let id = cluster["data"][0]["cluster_id"].as_str().expect("an id");
    let broker = brokers["brokers"][0].to_string();
    let parameters = [
        ("{cluster}", id),
        ("{broker}", &broker),
        ("{id}", &broker),
        ("{topic}", "t"),
        ("{partition}", "0"),
        ("{group}", "g"),
        ("{instance}", "c"),
        ("{end}", "end"),
        ("{name}", "compression.type"),
    ];
    meter.parameters = parameters
        .map(|(name, value)| (name, value.to_owned()))
        .into();

    Box::pin(proxy_consumers(&mut meter, &proxy_port)).await;
    Box::pin(proxy_records(&mut meter, &proxy_port)).await;
    Box::pin(console(&mut meter, &console_port)).await;
    Box::pin(registry(&mut meter, &registry_port)).await;
    Box::pin(console_administration(&mut meter, &console_port)).await;
    Box::pin(kafka_patterns(&mut meter)).await;
    Box::pin(proxy_administration(&mut meter, &proxy_port)).await;

    let mut unmeasured = routes_with_body(&console_port, "/api/v1").await;
    unmeasured.extend(routes_with_body(&proxy_port, "").await);
    unmeasured.retain(|route| !meter.measured_routes.contains(route));
    assert!(unmeasured.is_empty(), "no request for {unmeasured:#?}");
    assert!(meter.failures.is_empty(), "{:#?}", meter.failures);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn no_request_takes_more_than_sixteen_times_its_size_or_keeps_others_out() {
    let all = timeout(Duration::from_mins(8), Box::pin(measure_all()));
    all.await.expect("all requests are answered");
}
