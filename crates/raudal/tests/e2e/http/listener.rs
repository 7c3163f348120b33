//! Ports, probes, the console's files, and what keeps other sites out.

use std::process::Stdio;

use lab::cluster::ServerInstallation;
use lab::ports::ReservedPort;
use serde_json::json;
use tempfile::TempDir;
use testkit::eventually_async;
use testlab::cluster::{ClusterLayout, LabCluster};
use tokio::io::AsyncReadExt as _;

use super::support::{Http, lone};
use crate::support::{Server, TIMEOUT, raudal, run, write};

#[tokio::test]
async fn a_node_is_alive_ready_and_healthy_and_serves_its_pages() {
    let (_dir, _server, http) = lone("");
    assert_eq!(
        http.get("/healthz/live").await.json(),
        json!({ "isAlive": true })
    );
    assert_eq!(
        http.get("/healthz/ready").await.json(),
        json!({ "isReady": true })
    );
    let health = http.get("/healthz/cluster").await;
    assert_eq!(
        (health.status, &health.json()["brokersUp"]),
        (200, &json!([1])),
        "{health:?}"
    );
    assert!(
        http.get("/metrics")
            .await
            .text()
            .contains("\nraudal_build_info{version=")
    );

    let frame = http.get("/topics/a.b").await;
    assert!(
        frame
            .header("content-security-policy")
            .starts_with("default-src 'self'")
    );
    let text = frame.text();
    let script = text
        .split('"')
        .find(|it| it.starts_with("/assets/") && it.ends_with(".js"));
    let script = script.expect("a script");
    let (plain, small) = (
        http.get(script).await,
        http.with("accept-encoding", "br, gzip").get(script).await,
    );
    assert_eq!(small.header("content-encoding"), "gzip");
    assert!(small.body.len() < plain.body.len() / 2);
    assert!(plain.header("cache-control").contains("immutable"));
    for missing in [
        "/assets/none.js",
        "/api/v1/none",
        "/healthz/none",
        "/assets/../../Cargo.toml",
    ] {
        assert_eq!(http.get(missing).await.status, 404, "{missing}");
    }
    assert!(
        http.get("/api")
            .await
            .text()
            .contains("<b>GET</b> /api/v1/brokers/{id}")
    );
    assert!(http.get("/api/v1/openapi.json").await.json()["paths"]["/quorum"].is_object());
    let refused = http.get("/api/v1/partitions?limit=many").await;
    assert_eq!(refused.status, 400);
    assert!(
        refused.json()["error"]["message"]
            .to_string()
            .contains("limit")
    );
}

#[tokio::test]
async fn pages_of_other_sites_get_nothing() {
    let (_dir, _server, http) = lone("http.allowed.hosts=Kafka.Example.org");
    for (host, status) in [
        ("rebound.example.com:9644", 403),
        ("kafka.example.org", 200),
        ("kafka:1", 200),
        ("[::1]:1", 200),
    ] {
        for path in ["/api/v1/cluster", "/metrics"] {
            assert_eq!(
                http.with("host", host).get(path).await.status,
                status,
                "{host} {path}"
            );
        }
    }
    let foreign = http.with("sec-fetch-site", "cross-site");
    assert_eq!(foreign.get("/api/v1/cluster").await.status, 403);
    let form = http.with("content-type", "text/plain");
    assert_eq!(
        form.send("POST", "/api/v1/session", Some(json!({})))
            .await
            .status,
        415
    );
}

#[tokio::test]
async fn one_address_gets_half_of_the_connections_and_only_records_a_large_body() {
    let (_dir, _server, http) = lone("");
    let large = json!({ "name": "a".repeat(256 << 10) });
    assert_eq!(
        http.send("POST", "/api/v1/topics", Some(large))
            .await
            .status,
        413
    );
    let mut held = Vec::new();
    for _ in 0..=256 {
        held.push(
            tokio::net::TcpStream::connect(http.address)
                .await
                .expect("connected"),
        );
    }
    // Long before the 20 s after which the others are closed for their silence.
    let last = held.pop().expect("one").read(&mut [0]).await;
    assert!(matches!(last, Ok(0)));
    let is_open = |it: &&tokio::net::TcpStream| it.try_read(&mut [0]).is_err();
    assert!(held.iter().filter(is_open).count() >= 255);
}

#[test]
fn a_port_in_use_is_a_warning_unless_the_operator_chose_it() {
    let dir = TempDir::new().expect("a folder");
    let own = ReservedPort::reserve();
    let _taken = std::net::TcpListener::bind(own.address()).expect("reserved");
    let file = format!(
        "listeners=PLAINTEXT://localhost:0\nlog.dirs=data\nhttp.listeners=HTTP://{}",
        own.address()
    );
    let refused = run(dir.path(), &[write(dir.path(), &file)]);
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(
        !refused.status.success() && said.contains("http.listeners: cannot listen"),
        "{said}"
    );

    // Of two nodes with the default, one at most has the port.
    let dirs = [(); 2].map(|()| TempDir::new().expect("a folder"));
    let _held = std::net::TcpListener::bind("127.0.0.1:9644");
    let args = ["--override", "listeners=PLAINTEXT://localhost:0"];
    let servers = dirs.each_ref().map(|dir| Server::start(dir.path(), &args));
    let without = servers
        .iter()
        .find(|it| it.started["http"] == "")
        .expect("one without");
    assert!(
        without
            .log
            .iter()
            .any(|line| line.contains("serves no metrics and no console"))
    );
}

#[tokio::test]
async fn a_node_that_waits_for_the_others_is_alive_and_says_why_it_is_not_ready() {
    let dir = TempDir::new().expect("a folder");
    let [http, controller] = [(); 2].map(|()| ReservedPort::reserve());
    let file = format!(
        "process.roles=broker\nnode.id=2\nlog.dirs=data\nlisteners=PLAINTEXT://localhost:0\n\
         controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@{}\nhttp.listeners=HTTP://{}",
        controller.address(),
        http.address()
    );
    let mut command = raudal(dir.path(), &[write(dir.path(), &file)]);
    command.stderr(Stdio::null());
    let _node = tokio::process::Command::from(command)
        .kill_on_drop(true)
        .spawn()
        .expect("started");
    eventually_async(TIMEOUT, async || {
        tokio::net::TcpStream::connect(http.address()).await
    })
    .await;
    let http = Http::at(http.address());
    let ready = http
        .until("/healthz/ready", |it| {
            it.text().contains("majority of the controllers")
        })
        .await;
    assert_eq!(
        (ready.status, &ready.json()["stage"]),
        (503, &json!("starting"))
    );
    assert_eq!(http.get("/healthz/live").await.status, 200);
    assert_eq!(http.get("/metrics").await.status, 200);
    assert_eq!(http.get("/healthz/cluster").await.status, 503);
}

#[tokio::test]
async fn any_broker_answers_while_another_is_dead_and_names_it() {
    let target = ServerInstallation::raudal(env!("CARGO_BIN_EXE_raudal").into());
    let layout = ClusterLayout::default().with_http();
    let mut cluster = LabCluster::start(&target, layout).await.expect("a cluster");
    let http = Http::at(cluster.http_address(1));
    http.until("/healthz/cluster", |it| it.status == 200).await;
    let quorum = http.get("/api/v1/quorum").await.json();
    assert_eq!(
        (&quorum["voters"], &quorum["mayFail"]),
        (&json!([1, 2, 3]), &json!(1))
    );
    let broker = http.get("/api/v1/brokers/2").await.json();
    assert_eq!(
        broker["consoleUrl"],
        format!("http://{}", cluster.http_address(2))
    );
    assert!(
        broker["configs"].as_array().expect("configs").len() > 100,
        "{broker}"
    );

    cluster.kill(2).await.expect("killed");
    let is_fenced =
        |it: &super::support::Answer| it.json()["health"]["brokersFenced"] == json!([2]);
    let told = http.until("/api/v1/cluster", is_fenced).await.json();
    assert_eq!(
        told["unreachable"],
        json!([{ "node": 2, "why": "it is fenced" }])
    );
    assert_eq!(http.get("/healthz/cluster").await.status, 503);
    assert_eq!(http.get("/healthz/ready").await.status, 200);
    assert_eq!(http.get("/api/v1/brokers/2").await.json()["isFenced"], true);
}
