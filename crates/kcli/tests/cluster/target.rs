//! Clusters to test against: each is started when it is first needed.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{LazyLock, OnceLock};
use std::time::Duration;

pub(crate) use lab::cluster::ServerSoftware;
use lab::cluster::{HOST, ServerInstallation};
use lab::ports::ReservedPort;
use parking_lot::Mutex;
use serde_json::Value;
use testkit::{eventually, ok_if};
use testlab::clients::admin;
use testlab::cluster::ClusterLayout;
use testlab::cluster::find_server;

/// Looks until a cluster must be well: a minute and a half.
const WELL_LOOKS: u32 = 900;
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// How long it may take until every broker is in the cluster.
const READY_WITHIN: Duration = Duration::from_secs(90);

const SESSION_KEY: &str = "broker.session.timeout.ms";
/// The session timeout where scenarios kill brokers. It is short, so that they do not wait long.
const SHORT_SESSION: Duration = Duration::from_secs(3);
/// The session timeout of a single broker. On a busy machine its heartbeats can be seconds late, and topics
/// cannot be created while it is fenced.
const LONG_SESSION: Duration = Duration::from_secs(60);

/// Failure detection is quicker than by default, so that tests are. There are rules, and the tests may do everything.
const PROPERTIES: [(&str, &str); 13] = [
    (
        "authorizer.class.name",
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    ),
    ("super.users", "User:ANONYMOUS"),
    ("auto.create.topics.enable", "false"),
    ("auto.leader.rebalance.enable", "false"),
    ("offsets.topic.replication.factor", "1"),
    ("transaction.state.log.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
    ("transaction.state.log.num.partitions", "3"),
    // So that a test can make a transaction hang.
    ("transaction.partition.verification.enable", "false"),
    ("broker.heartbeat.interval.ms", "500"),
    ("group.initial.rebalance.delay.ms", "100"),
    ("group.consumer.min.session.timeout.ms", "6000"),
    ("group.consumer.min.heartbeat.interval.ms", "500"),
];

/// Runs what the laboratory does, for tests that are not asynchronous.
pub(crate) static RUNTIME: LazyLock<tokio::runtime::Runtime> = LazyLock::new(|| {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime = builder.worker_threads(1).enable_all().build();
    runtime.expect("a runtime")
});

/// A cluster that may be started.
#[derive(Debug)]
pub(crate) struct Target {
    kind: ServerSoftware,
    software: Result<ServerInstallation, &'static str>,
    cluster: OnceLock<Result<Cluster, String>>,
    /// Three nodes, for one test at a time.
    three: Mutex<Option<Result<Cluster, String>>>,
}

impl Target {
    /// Looks for what it needs; starts nothing.
    pub(crate) fn new(kind: ServerSoftware) -> Self {
        Self {
            kind,
            software: find_server(kind),
            cluster: OnceLock::new(),
            three: Mutex::new(None),
        }
    }

    pub(crate) fn kind(&self) -> ServerSoftware {
        self.kind
    }

    /// Why it cannot be tested, if so.
    pub(crate) fn missing(&self) -> Option<&'static str> {
        self.software.as_ref().err().copied()
    }

    fn software(&self) -> Result<&ServerInstallation, String> {
        let software = self.software.as_ref();
        software.map_err(|missing| (*missing).to_owned())
    }

    /// A cluster for one test alone, which may ill-treat it.
    pub(crate) fn own_cluster(&self) -> Result<Cluster, String> {
        Cluster::start(self.software()?, 1, LONG_SESSION)
    }

    /// The running cluster; the first caller starts it.
    pub(crate) fn cluster(&self) -> Result<&Cluster, String> {
        self.cluster
            .get_or_init(|| Cluster::start(self.software()?, 1, LONG_SESSION))
            .as_ref()
            .map_err(Clone::clone)
    }

    /// Runs a test with three nodes, alone among those that want three. It may ill-treat them, and
    /// leaves them all running and well.
    pub(crate) fn with_three(&self, test: fn(&mut Cluster)) -> Result<(), String> {
        // A test that failed has told what was wrong; the next one begins with what is left.
        let mut three = self.three.lock();
        let software = self.software()?;
        let cluster = three.get_or_insert_with(|| Cluster::start(software, 3, SHORT_SESSION));
        let cluster = cluster.as_mut().map_err(|error| error.clone())?;
        cluster.make_well()?;
        test(cluster);
        Ok(())
    }
}

/// A running cluster.
#[derive(Debug)]
pub(crate) struct Cluster {
    /// Whose it is.
    pub(crate) kind: ServerSoftware,
    /// Where it listens.
    pub(crate) bootstrap: String,
    /// Where the logs of its first node are.
    pub(crate) data_dir: PathBuf,
    nodes: testlab::cluster::LabCluster,
    /// The nodes that a test has killed.
    killed: BTreeSet<i32>,
    /// The port where users log in, if there is one.
    logins: Option<ReservedPort>,
}

impl Cluster {
    /// Kills its only node without warning and starts it again on the same data.
    pub(crate) fn kill_and_restart(&mut self) {
        // Kafka rejects the new process until the session of the killed one has expired.
        let session_ms = SHORT_SESSION.as_millis().to_string();
        let written = self.nodes.reconfigure(SESSION_KEY, &session_ms);
        written.expect("its files can be written");
        self.kill(1);
        self.restart(1);
    }

    /// Kills a node without warning.
    pub(crate) fn kill(&mut self, id: i32) {
        RUNTIME.block_on(self.nodes.kill(id)).expect("it ends");
        self.killed.insert(id);
    }

    /// Waits until a killed broker is fenced in the metadata of all others. `topic describe` cannot show this: while the
    /// quorum has no leader, it already reports the partitions of an unreachable broker as offline.
    pub(crate) fn wait_until_fenced(&mut self, id: i32) {
        for other in self.nodes.running() {
            let metadata = async || {
                let admin = admin(vec![self.nodes.address(other)]).await?;
                admin.client().all_topics_from(other).await
            };
            eventually(testkit::TIMEOUT, || {
                let cluster = RUNTIME.block_on(metadata());
                let brokers = cluster.map_err(|error| error.to_string())?.brokers;
                let listed = format!("broker {other} lists {brokers:?}");
                ok_if(!brokers.contains_key(&id), listed)
            });
        }
    }

    /// Makes a node hang.
    pub(crate) fn pause(&mut self, id: i32) {
        self.nodes.pause(id);
    }

    /// Lets a node go on.
    pub(crate) fn resume(&mut self, id: i32) {
        self.nodes.resume(id);
    }

    /// Starts a node again.
    pub(crate) fn restart(&mut self, id: i32) {
        self.nodes.start_node(id).expect("starts");
        self.killed.remove(&id);
    }

    /// Starts its node again with another listener, where these users log in with the password `secret`. Returns the
    /// listener's port.
    pub(crate) fn ask_for_logins(&mut self, users: &[&str]) -> u16 {
        let port = self.logins.insert(ReservedPort::reserve()).number();
        let (client, controller) = (self.address(1), self.controller_address(1));
        let of_clients = format!("PLAINTEXT://{client},LOGINS://{HOST}:{port}");
        let users = users.iter().map(|user| format!(" user_{user}=\"secret\""));
        let users = users.collect::<String>();
        let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
        for (key, value) in [
            (
                "listeners",
                format!("{of_clients},CONTROLLER://{controller}"),
            ),
            ("advertised.listeners", of_clients),
            (
                "listener.security.protocol.map",
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGINS:SASL_PLAINTEXT".to_owned(),
            ),
            ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512".to_owned()),
            (
                "listener.name.logins.plain.sasl.jaas.config",
                format!("{module} required{users};"),
            ),
            (
                "listener.name.logins.scram-sha-512.sasl.jaas.config",
                "org.apache.kafka.common.security.scram.ScramLoginModule required;".to_owned(),
            ),
            (
                "delegation.token.secret.key",
                "a secret of the nodes".to_owned(),
            ),
        ] {
            let written = self.nodes.reconfigure(key, &value);
            written.expect("its files can be written");
        }
        RUNTIME.block_on(self.nodes.stop(1)).expect("it ends");
        self.restart(1);
        self.make_well().expect("it comes back");
        port
    }

    /// Where one node listens.
    pub(crate) fn address(&self, id: i32) -> String {
        self.nodes.address(id).to_string()
    }

    /// Where one node listens as a controller.
    pub(crate) fn controller_address(&self, id: i32) -> String {
        self.nodes.controller_address(id).to_string()
    }

    fn start(
        software: &ServerInstallation,
        count: i32,
        session_timeout: Duration,
    ) -> Result<Self, String> {
        let session_ms = session_timeout.as_millis().to_string();
        let session = (SESSION_KEY, session_ms.as_str());
        let properties = PROPERTIES.into_iter().chain([session]);
        let properties = properties.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let layout = ClusterLayout {
            broker_count: count,
            has_racks: true,
            properties: properties.collect(),
            ..ClusterLayout::default()
        };
        let started = RUNTIME.block_on(testlab::cluster::LabCluster::start(software, layout));
        let nodes = started.map_err(|error| format!("{}: {error:#}", software.kind.name()))?;
        let addresses = nodes.bootstrap();
        let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();
        let mut cluster = Self {
            kind: software.kind,
            bootstrap: addresses.join(","),
            data_dir: nodes.data_dir(1).to_owned(),
            nodes,
            killed: BTreeSet::new(),
            logins: None,
        };
        cluster.make_well()?;
        Ok(cluster)
    }

    /// Starts nodes that were killed and waits until all is well.
    fn make_well(&mut self) -> Result<(), String> {
        for id in std::mem::take(&mut self.killed) {
            self.restart(id);
        }
        let ready = RUNTIME.block_on(self.nodes.wait_for(&[], READY_WITHIN));
        ready.map_err(|error| format!("{}: {error:#}", self.kind.name()))?;
        for _ in 0..WELL_LOOKS {
            let words = ["cluster", "health", "--timeout", "5s", "-o", "json"];
            let health = crate::kcli::Kcli::new(self).args(words).run();
            let json: Value = serde_json::from_str(&health.stdout).unwrap_or_default();
            let up = json["brokersUp"].as_array().map(Vec::len);
            if health.status == 0 && up == Some(self.nodes.brokers().count()) {
                return Ok(());
            }
            pause();
        }
        let (name, logs) = (self.kind.name(), self.nodes.tails());
        Err(format!("{name} is not well in time\n{logs}"))
    }
}

#[expect(clippy::disallowed_methods, reason = "another process is waited for")]
pub(crate) fn pause() {
    std::thread::sleep(LOOK_EVERY);
}
