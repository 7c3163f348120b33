//! Events of real nodes: through a failover, a restart and the loss of a store.

use std::fs;

use client::admin::NewTopic;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use lab::cluster::ServerInstallation;
use serde_json::{Value, json};
use testlab::cluster::{ClusterLayout, LabCluster};
use tokio::time::timeout;

use super::support::{Answer, Http};
use crate::support::TIMEOUT;

/// A stream of `/events/live`.
struct Live {
    body: Incoming,
    unread: String,
    /// What a browser would send as `Last-Event-ID`.
    last_id: String,
    events: Vec<Value>,
}

impl Live {
    async fn open(http: &Http) -> Self {
        let answer = http.open("GET", "/api/v1/events/live", None).await;
        assert_eq!(answer.headers()["content-type"], "text/event-stream");
        Self {
            body: answer.into_body(),
            unread: String::new(),
            last_id: String::new(),
            events: Vec::new(),
        }
    }

    /// The first event of the stream with this code about this subject.
    async fn find(&mut self, code: &str, about: &str) -> Value {
        let reading = async {
            loop {
                let mut events = self.events.iter();
                if let Some(event) = events.find(|it| it["code"] == code && it["about"] == about) {
                    return event.clone();
                }
                self.read().await;
            }
        };
        let found = timeout(TIMEOUT, reading).await;
        found.unwrap_or_else(|_| panic!("no {code} of {about} in {:#?}", self.events))
    }

    async fn read(&mut self) {
        let frame = self.body.frame().await.expect("no end").expect("a frame");
        self.unread += &String::from_utf8_lossy(frame.data_ref().expect("data"));
        while let Some(end) = self.unread.find("\n\n") {
            let message: String = self.unread.drain(..end + 2).collect();
            let field = |name: &str| message.lines().find_map(|line| line.strip_prefix(name));
            if let Some(id) = field("id: ") {
                id.clone_into(&mut self.last_id);
            }
            if field("event: ") == Some("event") {
                self.events
                    .push(serde_json::from_str(field("data: ").expect("data")).expect("JSON"));
            }
        }
    }
}

/// The ids of the events about the topic that one broker has, from itself.
async fn ids_at(cluster: &LabCluster, broker: i32) -> Vec<Value> {
    let admin = cluster.admin().await.expect("connected");
    let codes = ["topicCreated", "leaderElected", "isrShrunk"];
    let question = json!({ "about": "topic/t", "codes": codes, "limit": 100 });
    let found: Value = admin
        .ask(broker, "events", &question)
        .await
        .expect("answered");
    let events = found["events"].as_array().expect("a list").iter();
    events.map(|it| it["id"].clone()).collect()
}

#[tokio::test]
async fn a_killed_leader_is_a_failover_that_every_broker_tells_once() {
    let target = ServerInstallation::raudal(env!("CARGO_BIN_EXE_raudal").into());
    let layout = ClusterLayout::default()
        .with_http()
        .with("auto.leader.rebalance.enable", "false");
    let mut cluster = LabCluster::start(&target, layout).await.expect("a cluster");
    let http = Http::at(cluster.http_address(1));
    http.until("/healthz/cluster", |it| it.status == 200).await;
    let mut live = Live::open(&http).await;
    let topic = NewTopic {
        name: "t".to_owned(),
        assignment: vec![vec![2, 3, 1]],
        ..NewTopic::default()
    };
    let admin = cluster.admin().await.expect("connected");
    admin
        .create_topics(&[topic], false)
        .await
        .expect("answered");
    let created = live.find("topicCreated", "topic/t").await;
    assert_eq!(created["by"]["principal"], "User:ANONYMOUS");

    cluster.kill(2).await.expect("killed");
    let lost = live.find("brokerLost", "broker/2").await;
    let elected = live.find("leaderElected", "partition/t-0").await;
    assert!(lost["at"].as_i64() <= elected["at"].as_i64());
    assert_eq!(
        (
            &elected["details"]["formerLeader"],
            &elected["details"]["leader"]
        ),
        (&json!(2), &json!(3))
    );
    let names_it =
        |it: &Answer| it.json()["unreachable"] == json!([{ "node": 2, "why": "it is fenced" }]);
    let told = http
        .until(
            "/api/v1/events?about=topic/t&kind=leaderElected,isrShrunk",
            names_it,
        )
        .await
        .json();
    assert_eq!(
        (
            &told["events"][0]["id"],
            told["events"].as_array().map(Vec::len)
        ),
        (&elected["id"], Some(2))
    );

    // The page is away while the broker comes back.
    let resuming = http.with("last-event-id", &live.last_id);
    drop(live);
    cluster.start_node(2).expect("started");
    cluster.wait_for(&["t"], TIMEOUT).await.expect("in sync");
    let mut live = Live::open(&resuming).await;
    live.find("brokerInSync", "broker/2").await;
    assert_eq!(live.find("logsRecovered", "broker/2").await["node"], 2);
    let ids = ids_at(&cluster, 1).await;
    assert_eq!(ids_at(&cluster, 2).await[..3], ids[..3]);

    cluster.stop(2).await.expect("stopped");
    live.find("brokerStopped", "broker/2").await;
    fs::write(cluster.data_dir(2).join("events/1/db"), vec![0x5a; 300_000])
        .expect("it has a store");
    cluster.start_node(2).expect("started");
    cluster.wait_for(&["t"], TIMEOUT).await.expect("in sync");
    assert_eq!(
        live.find("historyBegun", "broker/2").await["severity"],
        "warning"
    );
    assert_eq!(ids_at(&cluster, 2).await[..3], ids[..3]);
    let mut ids: Vec<_> = live.events.iter().map(|it| it["id"].to_string()).collect();
    ids.sort();
    assert!(ids.windows(2).all(|pair| pair[0] != pair[1]), "{ids:?}");
}
