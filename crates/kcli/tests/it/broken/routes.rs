//! The reading routes of broker 1 in an outage: the console's API, the probes, the REST proxy and the schema registry.
//!
//! All requests share the anonymous session and run concurrently, so a route that blocks the session fails the others.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::{Value, json};

use super::{
    BrokenCluster, CLASSIC_GROUP, LOST_GROUP, Outage, RECORDS, REPLICATED, SHARE_GROUP, SPREAD,
    SUBJECT, concurrently,
};

/// Where `kcli dev` puts the listeners of broker 1, above its base port.
const CONSOLE: u16 = 300;
const REGISTRY: u16 = 350;
const REST_PROXY: u16 = 351;

/// The number of requests in flight, as from two browsers.
const LANES: usize = 12;
/// The server's own limit is a minute, after which it responds with 504.
const READ_TIMEOUT: Duration = Duration::from_secs(70);

/// Two consumer instances, because an instance serves one request at a time.
const READER: &str = "reader";
const IDLE: &str = "idle";

/// Before the outage, opens the session's connections to all brokers, and creates the consumer instances.
pub(super) fn prepare(broken: &BrokenCluster) {
    let post = |path: &str, body: Value| rest(path).with_body("POST", &body);
    let create = |name| {
        let body = json!({ "name": name, "auto.commit.enable": "false" });
        post(&format!("/consumers/{CLASSIC_GROUP}"), body)
    };
    let assignments = format!("{}/assignments", instance(READER));
    for route in [
        api("/groups"),
        create(READER),
        create(IDLE),
        post(&assignments, first_partition()),
    ] {
        let (status, body) = route.send(broken.cluster.base_port()).expect("a response");
        assert!(status < 300, "{}: {status} {body}", route.path);
    }
}

pub(super) fn check(broken: &BrokenCluster) {
    let base_port = broken.cluster.base_port();
    let routes = [
        consumer_routes(broken),
        cluster_routes(broken),
        topic_routes(broken),
        group_routes(broken),
        rest_routes(broken),
        registry_routes(),
    ]
    .concat();
    assert_covered(base_port, CONSOLE, "/api/v1", &routes);
    assert_covered(base_port, REST_PROXY, "", &routes);
    let lanes: Vec<_> = (0..LANES).collect();
    concurrently(&lanes, |lane| {
        let own = routes.iter().skip(*lane).step_by(LANES);
        let failures: Vec<_> = own.filter_map(|route| route.failure(base_port)).collect();
        failures
            .is_empty()
            .then_some(())
            .ok_or_else(|| failures.join("\n"))
    });
}

/// Fails if the listener's `OpenAPI` description has a GET route that is not tested.
fn assert_covered(base_port: u16, listener: u16, prefix: &str, routes: &[Route]) {
    let description = Route::new(listener, &format!("{prefix}/openapi.json")).json(base_port);
    let paths = description["paths"].as_object().expect("paths");
    for (template, _) in paths.iter().filter(|(_, item)| item["get"].is_object()) {
        let template = format!("{prefix}{template}");
        let is_instance = |route: &Route| route.listener == listener && route.matches(&template);
        assert!(routes.iter().any(is_instance), "{template} is not tested");
    }
}

/// The broker that every partial response must name. Without a quorum, some also name broker 2.
fn down_broker(broken: &BrokenCluster) -> i32 {
    if broken.outage == Outage::NoQuorum {
        3
    } else {
        2
    }
}

fn cluster_routes(broken: &BrokenCluster) -> Vec<Route> {
    let (down, has_quorum) = (down_broker(broken), broken.outage != Outage::NoQuorum);
    let of_controller = |path| {
        if has_quorum {
            api(path)
        } else {
            api(path).fails(503).has("controllers are not responding")
        }
    };
    let settled = if has_quorum { 200 } else { 503 };
    vec![
        of_controller("/reassignments"),
        of_controller("/balance"),
        of_controller("/whatif?lose=broker:1"),
        of_controller("/quorum"),
        api("/connections").lacks(down).has("raudal-console"),
        api("/cluster").lacks(down),
        api("/cluster/health").has(r#""isHealthy":false"#),
        api("/brokers").lacks(down),
        api("/brokers/1").has("log.dirs"),
        api("/brokers/2").lacks(2),
        api("/charts").lacks(down),
        api("/cost").lacks(down),
        api("/events").lacks(down).has("topicCreated"),
        api("/events/live").lacks(down),
        api("/mirrors").lacks(down),
        api("/acls"),
        api("/acls/explanation?principal=User:a&operation=read&resourceType=cluster")
            .fails(400)
            .has("no authorizer"),
        api("/permissions?resourceType=cluster"),
        api("/quotas"),
        api("/users"),
        api("/session"),
        api("/session/oidc").fails(404),
        api("/session/oidc/callback").fails(404),
        Route::new(CONSOLE, "/healthz/live"),
        Route::new(CONSOLE, "/healthz/ready"),
        Route::new(CONSOLE, "/healthz/settled").fails(settled),
        Route::new(CONSOLE, "/healthz/cluster")
            .fails(503)
            .has(format!("broker {down}")),
        Route::new(CONSOLE, "/metrics"),
    ]
}

fn topic_routes(broken: &BrokenCluster) -> Vec<Route> {
    let (down, lost) = (down_broker(broken), broken.lost_partitions());
    // A hanging broker remains the leader while the controller could replace it.
    let offline_count = if broken.outage == Outage::HangingBroker {
        0
    } else {
        lost.len()
    };
    let offline = format!(r#""replicationFactor":1,"leaderless":{offline_count},"#);
    let missing = format!(r#""missingPartitions":{}"#, json!(lost));
    let records = format!("/topics/{SPREAD}/records");
    vec![
        api("/cluster/traffic")
            .lacks(down)
            .has(format!(r#""{SPREAD}","recordsPerSecond":null"#)),
        api("/topics")
            .lacks(down)
            .has(&offline)
            .has(r#""records":null"#)
            .has(format!(r#""records":{RECORDS},"#)),
        api(&format!("/topics/{SPREAD}"))
            .lacks(down)
            .has(&offline)
            .has(r#""latest":null"#)
            .has(format!(r#""latest":{RECORDS},"#)),
        api(&format!("/partitions?topic={SPREAD}")).lacks(down),
        api(&records)
            .has(&missing)
            .has("event: record")
            .has("event: end"),
        api(&format!("{records}?from=live")).has(&missing),
        api(&format!("{records}/0/0")),
        api(&format!("{records}/0/0/raw")),
        api(&format!("{records}/1/0")).fails(502),
        api("/subjects").has(SUBJECT),
        api(&format!("/subject?name={SUBJECT}")),
    ]
}

fn group_routes(broken: &BrokenCluster) -> Vec<Route> {
    let (down, has_quorum) = (down_broker(broken), broken.outage != Outage::NoQuorum);
    let mut groups = api("/groups").lacks(down).has(CLASSIC_GROUP);
    let mut group = api(&format!("/groups/{CLASSIC_GROUP}"));
    let mut lost_group = api(&format!("/groups/{LOST_GROUP}"));
    let mut lost_lag = api(&format!("/groups/{LOST_GROUP}/lag"));
    let mut transactions = api("/transactions");
    if has_quorum {
        groups = groups.has(r#""unknownPartitions":1"#);
        group = group.lacks(down).has(r#""lag":null"#).has(r#""lag":6"#);
    } else {
        // The coordinator lists its groups, but cannot confirm their offsets.
        groups = groups.has("coordinator on broker 1");
        group = group.fails(502).has("coordinator on broker 1");
    }
    if broken.has_lost_coordinator() {
        lost_group = lost_group.fails(503).has(format!("broker {down}"));
        lost_lag = lost_lag.lacks(down);
        transactions = transactions.lacks(down);
    }
    vec![
        transactions,
        api("/transactions/partitions")
            .lacks(down)
            .has(format!("{SPREAD}-1")),
        groups,
        group,
        lost_group,
        lost_lag,
        api(&format!("/groups/{CLASSIC_GROUP}/lag")).lacks(2),
        api(&format!("/groups/{SHARE_GROUP}/inflight")).lacks(down),
        api("/share-groups/blocked").lacks(down),
    ]
}

/// Confluent's format has no place for what is missing, so the response is either complete or an error.
fn rest_routes(broken: &BrokenCluster) -> Vec<Route> {
    let (down, has_quorum) = (down_broker(broken), broken.outage != Outage::NoQuorum);
    let clusters = rest("/v3/clusters").json(broken.cluster.base_port());
    let id = clusters["data"][0]["cluster_id"].as_str().expect("an ID");
    let v3 = |path: &str| rest(&format!("/v3/clusters/{id}{path}"));
    let partition = |path: &str| rest(&format!("/topics/{SPREAD}/partitions{path}"));
    let lost_partition = format!("{SPREAD}-1");
    let group = |path: &str, status, text: &str| {
        let route = v3(&format!("/consumer-groups/{CLASSIC_GROUP}{path}"));
        if has_quorum {
            route.fails(status).has(text)
        } else {
            route.fails(502).has("coordinator on broker 1")
        }
    };
    let groups = if broken.has_lost_coordinator() {
        v3("/consumer-groups")
            .fails(500)
            .has(format!("broker {down}"))
    } else {
        v3("/consumer-groups").has(LOST_GROUP)
    };
    let mut all_configs = v3("/brokers/-/configs");
    let mut down_broker = v3(&format!("/brokers/{down}"));
    if matches!(broken.outage, Outage::NoQuorum | Outage::HangingBroker) {
        all_configs = all_configs.fails(500).has(format!("broker {down}"));
    } else {
        down_broker = down_broker.fails(404).has("Broker 2 is fenced");
    }
    let assignment = format!("/consumers/a/assignments/{SPREAD}/partitions/0");
    vec![
        partition("/1/records?offset=0")
            .fails(500)
            .has(&lost_partition),
        partition("/1/offsets").fails(500).has(&lost_partition),
        partition("/0/records?offset=0&timeout=20000").has(r#""offset":0"#),
        partition("/0/offsets").has(format!(r#""end_offset":{RECORDS}"#)),
        all_configs,
        down_broker,
        partition("/1"),
        partition(""),
        rest("/brokers"),
        rest("/topics").has(SPREAD),
        rest(&format!("/topics/{SPREAD}")).has("retention.ms"),
        rest("/v3/clusters"),
        v3(""),
        v3("/acls").fails(400).has("SECURITY_DISABLED"),
        v3("/brokers"),
        v3("/brokers/1"),
        v3("/brokers/1/configs").has("log.dirs"),
        v3("/brokers/1/configs/log.dirs"),
        v3("/broker-configs"),
        v3("/broker-configs/log.dirs").fails(404),
        v3("/topics").has(SPREAD),
        v3(&format!("/topics/{SPREAD}")),
        v3(&format!("/topics/{SPREAD}/configs")).has("retention.ms"),
        v3(&format!("/topics/{SPREAD}/configs/retention.ms")),
        v3(&format!("/topics/{SPREAD}/partitions")),
        v3(&format!("/topics/{SPREAD}/partitions/1")),
        groups,
        group("", 200, "EMPTY"),
        group("/consumers", 200, r#""data":[]"#),
        group("/consumers/a", 404, "no consumer"),
        group("/consumers/a/assignments", 404, "no consumer"),
        group(&assignment, 404, "no consumer"),
        group("/lags", 500, &lost_partition),
        group("/lag-summary", 500, &lost_partition),
        group(
            &format!("/lags/{REPLICATED}/partitions/0"),
            200,
            r#""lag":6"#,
        ),
    ]
}

fn consumer_routes(broken: &BrokenCluster) -> Vec<Route> {
    let (reader, idle) = (instance(READER), instance(IDLE));
    let offsets = rest(&format!("{idle}/offsets")).with_body("GET", &first_partition());
    vec![
        if broken.outage == Outage::NoQuorum {
            offsets.fails(500)
        } else {
            offsets.has(r#""offset":4"#)
        },
        rest(&format!("{reader}/records?timeout=20000")).has(r#""offset":4"#),
        rest(&format!("{reader}/assignments")).has(SPREAD),
        rest(&format!("{reader}/subscription")),
    ]
}

fn instance(name: &str) -> String {
    format!("/consumers/{CLASSIC_GROUP}/instances/{name}")
}

fn first_partition() -> Value {
    json!({ "partitions": [{ "topic": SPREAD, "partition": 0 }] })
}

fn registry_routes() -> Vec<Route> {
    let registry = |path: &str| Route::new(REGISTRY, path);
    vec![
        registry("/subjects").has(SUBJECT),
        registry(&format!("/subjects/{SUBJECT}/versions/latest")).has("string"),
        registry("/schemas/ids/1").has("string"),
        registry("/config").has("BACKWARD"),
    ]
}

fn api(path: &str) -> Route {
    Route::new(CONSOLE, &format!("/api/v1{path}"))
}

fn rest(path: &str) -> Route {
    Route::new(REST_PROXY, path)
}

/// A request, and what its response must contain.
#[derive(Clone)]
struct Route {
    listener: u16,
    method: &'static str,
    path: String,
    body: String,
    status: u16,
    texts: Vec<String>,
}

impl Route {
    fn new(listener: u16, path: &str) -> Self {
        Self {
            listener,
            method: "GET",
            path: path.to_owned(),
            body: String::new(),
            status: 200,
            texts: Vec::new(),
        }
    }

    fn with_body(self, method: &'static str, body: &Value) -> Self {
        Self {
            method,
            body: body.to_string(),
            ..self
        }
    }

    fn fails(self, status: u16) -> Self {
        Self { status, ..self }
    }

    fn has(mut self, text: impl Into<String>) -> Self {
        self.texts.push(text.into());
        self
    }

    /// Expects this broker in `unreachable`.
    fn lacks(self, broker: i32) -> Self {
        self.has(format!(r#""node":{broker},"why""#))
    }

    fn matches(&self, template: &str) -> bool {
        let path = self.path.split('?').next().unwrap_or_default();
        let mut pairs = path.split('/').zip(template.split('/'));
        path.split('/').count() == template.split('/').count()
            && pairs.all(|(segment, pattern)| segment == pattern || pattern.starts_with('{'))
    }

    fn is_in(&self, body: &str) -> bool {
        self.texts.iter().all(|text| body.contains(text))
    }

    fn failure(&self, base_port: u16) -> Option<String> {
        let (status, body) = match self.send(base_port) {
            Ok(response) => response,
            Err(error) => return Some(format!("{}: {error}", self.path)),
        };
        let blames_itself = [r#""node":1,"why""#, "broker 1 does not respond"]
            .iter()
            .any(|text| body.contains(text));
        (status != self.status || !self.is_in(&body) || blames_itself).then(|| {
            let Self { path, texts, .. } = self;
            let expected = self.status;
            format!("{path}: expected {expected} with {texts:?} and broker 1 reachable, got {status}: {body:.3000}")
        })
    }

    fn json(&self, base_port: u16) -> Value {
        let (_status, body) = self.send(base_port).expect("a response");
        serde_json::from_str(&body).expect("JSON")
    }

    /// The status and the body. An event stream is read until it has the expected texts.
    fn send(&self, base_port: u16) -> std::io::Result<(u16, String)> {
        let mut stream = TcpStream::connect(("127.0.0.1", base_port + self.listener))?;
        stream.set_read_timeout(Some(READ_TIMEOUT))?;
        let Self {
            method, path, body, ..
        } = self;
        let length = body.len();
        let request = format!(
            "{method} {path} HTTP/1.0\r\nHost: localhost\r\nContent-Type: application/json\r\n\
             Content-Length: {length}\r\n\r\n{body}"
        );
        stream.write_all(request.as_bytes())?;
        let mut lines = BufReader::new(stream).lines();
        let head = lines
            .by_ref()
            .take_while(|line| !line.as_ref().is_ok_and(String::is_empty));
        let head = head.collect::<Result<String, _>>()?;
        let status = head.split(' ').nth(1).and_then(|code| code.parse().ok());
        let mut body = String::new();
        for line in lines {
            body += &line?;
            // A keep-alive comment follows 15 seconds without an event.
            if head.contains("text/event-stream") && (self.is_in(&body) || body.ends_with(':')) {
                break;
            }
        }
        Ok((status.unwrap_or(0), body))
    }
}
