//! Four clusters in an outage, on which everything that reads must give a partial answer and say what is missing.
//!
//! Broker 1 always stays up. Replicas are assigned by hand, so that each outage takes away the same data in every run.

mod commands;
mod resets;
mod routes;

use std::fs;
use std::path::Path;
use std::thread;

use client::{Admin, Client};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, Subtopology, Topology,
};
use protocol::{Request, Str};
use testkit::{eventually, ok_if};
use tokio::runtime::Runtime;

use crate::Scenario;
use crate::cluster::Cluster;

/// A topic without replication. Its partition N is on broker N + 1.
const SPREAD: &str = "clicks";
/// A topic with one partition, which broker 1 leads and all brokers replicate.
const REPLICATED: &str = "orders";
/// The number of records in each partition of both topics.
const RECORDS: usize = 10;
/// The offset of the classic groups and the share group in each partition of both topics.
const COMMITTED: usize = 4;

// The coordinators' topics have two partitions. Broker 1 coordinates the names with an even hash, and broker 2 the others.
const CLASSIC_GROUP: &str = "shipping";
const CONSUMER_GROUP: &str = "search";
const SHARE_GROUP: &str = "mailer";
const STREAMS_GROUP: &str = "counter";
const TRANSACTION: &str = "checkout";
const LOST_GROUP: &str = "billing";
const LOST_TRANSACTION: &str = "payments";

const SUBJECT: &str = "orders-value";

pub(crate) const ALL: &[(&str, Scenario)] = &[
    ("offline_partition", |binary| {
        check(binary, Outage::OfflinePartition);
    }),
    ("no_quorum", |binary| check(binary, Outage::NoQuorum)),
    ("hanging_broker", |binary| {
        check(binary, Outage::HangingBroker);
    }),
    ("coordinator_down", |binary| {
        check(binary, Outage::CoordinatorDown);
    }),
];

fn check(binary: &Path, outage: Outage) {
    let broken = BrokenCluster::start(binary, outage);
    resets::check(&broken);
    commands::check(&broken);
    routes::check(&broken);
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outage {
    /// Broker 2 is dead and fenced, and broker 3 has taken over its coordinators.
    OfflinePartition,
    /// After that, broker 3 has died too, and no controller is left to fence it.
    NoQuorum,
    /// Broker 2 is suspended, but not fenced.
    HangingBroker,
    /// Broker 2 is dead and fenced, and its coordinators have no other replica.
    CoordinatorDown,
}

/// Three brokers with topics, groups, transactions and a schema, in an outage. Broker 2 is kcli's first bootstrap server.
struct BrokenCluster {
    cluster: Cluster,
    outage: Outage,
}

impl BrokenCluster {
    fn start(binary: &Path, outage: Outage) -> Self {
        let cluster = Cluster::new(3).with_first_bootstrap_server(2);
        let mut line = cluster.start_line(binary)
            + " --registry --rest-proxy -c offsets.topic.num.partitions=2 \
               -c transaction.state.log.num.partitions=2 \
               -c share.coordinator.state.topic.num.partitions=1";
        if outage == Outage::HangingBroker {
            line += " -c broker.session.timeout.ms=600000 -c replica.lag.time.max.ms=600000";
        }
        cluster.kcli(&line).ok();
        let broken = Self { cluster, outage };
        broken.create_topics();
        broken.write_records();
        broken.create_groups();
        routes::prepare(&broken);
        broken.cause_outage();
        broken
    }

    /// The partitions of [`SPREAD`] that cannot be read.
    fn lost_partitions(&self) -> &'static [i32] {
        if self.outage == Outage::NoQuorum {
            &[1, 2]
        } else {
            &[1]
        }
    }

    /// Whether [`LOST_GROUP`] and [`LOST_TRANSACTION`] are unavailable.
    fn has_lost_coordinator(&self) -> bool {
        self.outage != Outage::OfflinePartition
    }

    fn run(&self, line: &str) {
        self.cluster.kcli(line).ok();
    }

    fn create_topics(&self) {
        let coordinators = "1:2:3,2:3:1";
        let compacted = "-c cleanup.policy=compact -c min.insync.replicas=1";
        for (topics, replicas, configs) in [
            ("__consumer_offsets", coordinators, compacted),
            ("__transaction_state", coordinators, compacted),
            ("__share_group_state", "1:2:3", "-c min.insync.replicas=1"),
            ("_schemas", "1:2:3", compacted),
            (SPREAD, "1,2,3", ""),
            (REPLICATED, "1:2:3", ""),
            ("ledger", "1:2:3", ""),
        ] {
            self.run(&format!(
                "topic create {topics} --replica-assignment {replicas} {configs}"
            ));
        }
    }

    fn write_records(&self) {
        fs::write(self.cluster.path("records"), "1\n".repeat(RECORDS)).expect("written");
        for (topic, partition) in [(SPREAD, 0), (SPREAD, 1), (SPREAD, 2), (REPLICATED, 0)] {
            self.run(&format!("produce {topic} records -p {partition}"));
        }
        for id in [TRANSACTION, LOST_TRANSACTION] {
            self.run(&format!("produce ledger records --transactional-id {id}"));
        }
        fs::write(self.cluster.path("schema.avsc"), "\"string\"").expect("written");
        self.run(&format!("registry schema register {SUBJECT} schema.avsc"));
    }

    fn create_groups(&self) {
        for (group, option) in [
            (CLASSIC_GROUP, ""),
            (LOST_GROUP, ""),
            (SHARE_GROUP, "--share"),
        ] {
            self.run(&format!(
                "group reset {group} {option} --topics {SPREAD} --topics {REPLICATED} --to {COMMITTED} --yes"
            ));
        }
        self.run(&format!(
            "consume {REPLICATED} --group {CONSUMER_GROUP} --group-protocol consumer --from-beginning -n {COMMITTED}"
        ));
        let join = StreamsGroupHeartbeatRequest {
            group_id: Str::from(STREAMS_GROUP),
            member_id: Str::from("thread-1"),
            rebalance_timeout_ms: 60_000,
            process_id: Some(Str::from("process-1")),
            active_tasks: Some(Vec::new()),
            standby_tasks: Some(Vec::new()),
            warmup_tasks: Some(Vec::new()),
            topology: Some(Topology {
                epoch: 0,
                subtopologies: vec![Subtopology {
                    subtopology_id: Str::from("0"),
                    source_topics: vec![Str::from(REPLICATED)],
                    ..Subtopology::default()
                }],
            }),
            ..StreamsGroupHeartbeatRequest::default()
        };
        let response = self.request_from_broker_1(&join);
        assert_eq!(response.error_code, 0, "{:?}", response.error_message);
    }

    fn cause_outage(&self) {
        if self.outage == Outage::CoordinatorDown {
            // The controller would otherwise add replicas to the internal topics again.
            for id in [1, 3] {
                self.run(&format!("config set broker/{id} cordoned.log.dirs=* --yes"));
            }
            self.run("partition move __consumer_offsets/1 2 __transaction_state/1 2 --yes");
        }
        let is_hanging = self.outage == Outage::HangingBroker;
        self.run(if is_hanging {
            "dev pause 2"
        } else {
            "dev kill 2"
        });
        // Node 2 may have been the active controller. Both other brokers must have learned of the outage.
        for port in [self.cluster.base_port(), self.cluster.base_port() + 2] {
            let wait_for = |line: &str, is_expected: &dyn Fn(&serde_json::Value) -> bool| {
                let line = format!("{line} -b 127.0.0.1:{port} --timeout 2s -o json");
                eventually(testkit::TIMEOUT, || {
                    let outcome = self.cluster.kcli(&line);
                    ok_if(outcome.status == 0 && is_expected(&outcome.json()), outcome)
                });
            };
            wait_for("quorum status", &|quorum| {
                quorum["leader"] == 1 || quorum["leader"] == 3
            });
            if !is_hanging {
                wait_for("broker list", &|brokers| brokers[1]["isFenced"] == true);
            }
        }
        if self.outage == Outage::NoQuorum {
            self.run("dev kill 3");
            self.wait_until_survivor_names_coordinators();
        }
    }

    /// When its session ends, broker 1 assumes that it is cut off, and for a while closes the connection of each client that
    /// looks for a coordinator.
    fn wait_until_survivor_names_coordinators(&self) {
        eventually(testkit::TIMEOUT, || {
            let log = fs::read_to_string(self.cluster.path("dev/node-1/server.log"));
            let log = log.expect("a log");
            ok_if(log.contains("closing client connections"), log)
        });
        self.request_from_broker_1(&FindCoordinatorRequest {
            coordinator_keys: vec![Str::from(CLASSIC_GROUP)],
            ..FindCoordinatorRequest::default()
        });
    }

    /// Repeats the request after a disconnect.
    fn request_from_broker_1<R: Request>(&self, request: &R) -> R::Response {
        let address = format!("127.0.0.1:{}", self.cluster.base_port());
        let config = client::Config::new(vec![address.parse().expect("an address")]);
        Runtime::new().expect("a runtime").block_on(async {
            let client = testkit::eventually_async(testkit::TIMEOUT, async || {
                Client::connect(config.clone()).await
            });
            let admin = Admin::new(client.await);
            admin.raw(Some(1), request).await.expect("a response")
        })
    }
}

/// Checks each item on a thread of its own, because most checks only wait. Panics with all failures.
fn concurrently<T: Sync>(items: &[T], check: impl Fn(&T) -> Result<(), String> + Sync) {
    let failures: Vec<String> = thread::scope(|scope| {
        let mut threads = Vec::new();
        for item in items {
            threads.push(scope.spawn(|| check(item)));
        }
        let results = threads.into_iter().map(thread::ScopedJoinHandle::join);
        let results = results.map(|result| result.unwrap_or_else(|_| Err("panicked".to_owned())));
        results.filter_map(Result::err).collect()
    });
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}
