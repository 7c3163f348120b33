//! Apache Kafka writes a directory and is killed. Raudal adopts it, and Kafka's clients, which have run on, see the same.
//!
//! Needs a JDK and Kafka's jars in the folder `KAFKA_LIBS`.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

use client::{Address, Client, Config, Consumer, ConsumerConfig};
use lab::cluster::{ServerInstallation, ServerSoftware};
use lab::ports::ReservedPort;
use testkit::eventually;
use testlab::cluster::{find_server, java_libs};
use types::TopicPartition;

use super::{CLUSTER_ID, adopt, assert_says, files};
use crate::job_queue::JobQueue;
use crate::support::{Server, TIMEOUT, run, write};

const WITNESS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/e2e/adopt/Witness.java");
/// 800 in old formats and 100 in v2.
const ANCIENT_COUNT: usize = 900;

/// Small and quick, with snapshots of the metadata. Without its checkpoint, Kafka forgets `DeleteRecords` when it is killed.
const SETTINGS: &str = "
process.roles=broker,controller
node.id=1
log.dirs=data
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
offsets.topic.replication.factor=1
offsets.topic.num.partitions=3
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=2
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
group.share.assignment.interval.ms=0
group.share.heartbeat.interval.ms=500
group.share.min.heartbeat.interval.ms=500
log.cleaner.backoff.ms=100
log.cleaner.dedupe.buffer.size=4194304
log.initial.task.delay.ms=0
log.flush.start.offset.checkpoint.interval.ms=100
metadata.log.max.record.bytes.between.snapshots=4096
";

/// Killed when dropped.
struct Java(Child);

impl Java {
    fn kafka(target: &ServerInstallation, dir: &Path) -> Self {
        let mut command = target.start(Path::new("server.properties"));
        let started = command.current_dir(dir).stdout(Stdio::null()).spawn();
        Self(started.expect("java starts"))
    }

    /// Waits for the process to end by itself, and returns its exit code.
    fn exit_code(mut self) -> Option<i32> {
        let status = eventually(testkit::TIMEOUT, || {
            self.0.try_wait().expect("a child").ok_or("still running")
        });
        status.code()
    }

    fn stop(mut self) {
        let pid = rustix::process::Pid::from_child(&self.0);
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("it runs");
        self.0.wait().expect("it ends");
    }
}

impl Drop for Java {
    fn drop(&mut self) {
        let _ended = self.0.kill();
        let _reaped = self.0.wait();
    }
}

/// See `Witness.java`.
struct Witness(Java, BufReader<ChildStdout>);

impl Witness {
    fn start(libs: &Path, plain: &ReservedPort, with_scram: &ReservedPort) -> Self {
        let mut command = Command::new("java");
        command.args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp"]);
        command.arg(libs.join("*")).arg(WITNESS);
        command.args([plain, with_scram].map(|port| port.address().to_string()));
        let child = command
            .arg("1")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut child = child.spawn().expect("java starts");
        let output = BufReader::new(child.stdout.take().expect("piped"));
        Self(Java(child), output)
    }

    fn ask(&mut self, command: &str) -> Vec<String> {
        let input = self.0.0.stdin.as_mut().expect("piped");
        writeln!(input, "{command}").expect("it runs");
        let mut lines = Vec::new();
        for line in (&mut self.1).lines().map_while(Result::ok) {
            if line == "done" {
                return lines;
            }
            lines.push(line);
        }
        panic!("{command} has failed");
    }
}

/// Offsets, timestamps, keys and values as our own client reads them, in fetches that end within messages.
fn read_ancient(port: &ReservedPort) -> Vec<String> {
    let reading = async {
        let address = Address::new("127.0.0.1", port.number());
        let client = Client::connect(Config::new(vec![address])).await;
        let config = ConsumerConfig {
            fetch_bytes_max: 1000,
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(client.expect("it serves"), config);
        consumer.assign(TopicPartition::new("ancient", 0), 0);
        let mut lines = Vec::new();
        while lines.len() < ANCIENT_COUNT {
            let records = consumer.poll(Duration::from_secs(1)).await.expect("read");
            lines.extend(records.into_iter().map(|it| {
                format!(
                    "{} {} {:?} {:?}",
                    it.offset, it.timestamp_ms, it.key, it.value
                )
            }));
        }
        lines
    };
    let runtime = tokio::runtime::Runtime::new().expect("threads");
    let read = runtime.block_on(async { tokio::time::timeout(TIMEOUT, reading).await });
    read.expect("in time")
}

/// What Raudal has to say where Kafka has said this.
fn after_adoption(kafkas: &str) -> String {
    // Batches have no way to say that there is no clock: the timestamp stays -1.
    let line = kafkas.replace("NoTimestampType -1", "CreateTime -1");
    // Kafka takes the time of a file without timestamps for its latest one, looks only there, and finds nothing.
    line.replace("TimestampSpec ancient-0 -1", "TimestampSpec ancient-0 513")
}

#[test]
#[ignore = "needs KAFKA_LIBS"]
fn all_that_kafka_has_served_is_served_and_its_clients_go_on() {
    let libs = java_libs().expect("needs KAFKA_LIBS");
    let target = find_server(ServerSoftware::ApacheKafka).expect("the jars");
    let dir = tempfile::tempdir().expect("a folder");
    let dir = dir.path();
    let ports = [(); 3].map(|()| ReservedPort::reserve());
    let [plain, with_scram, controller] = ports.each_ref().map(ReservedPort::address);
    let listeners = format!(
        "listeners=PLAINTEXT://{plain},SASL_PLAINTEXT://{with_scram},CONTROLLER://{controller}\n\
         controller.quorum.voters=1@{controller}"
    );
    let config = write(dir, &(listeners + SETTINGS));
    let mut witness = Witness::start(&libs, &ports[0], &ports[1]);
    let mut format = target.format(Path::new(config), CLUSTER_ID);
    assert_says(&format.current_dir(dir).output().expect("java"), 0, &[]);
    let kafka = Java::kafka(&target, dir);
    witness.ask("create");
    let queue = || JobQueue::at(ports[0].number());
    queue().create().begin();
    assert_says(&adopt(dir, &[]), 5, &["is using it; stop Kafka first"]);
    kafka.stop();
    assert_says(&adopt(dir, &["--check"]), 0, &["closed by Kafka"]);
    let ancient = dir.join("data/ancient-0");
    witness.ask(&format!("old-segments {}", ancient.display()));
    let kafka = Java::kafka(&target, dir);
    queue().proceed();
    witness.ask("write");
    let kafkas = witness.ask("tell");
    let kafkas_ancient = read_ancient(&ports[0]);
    drop(kafka);

    let before = files(dir);
    assert_says(&run(dir, &[config]), 5, &["raudal adopt"]);
    let report = [
        CLUSTER_ID,
        "Kafka was killed",
        "3: classic, consumer, exactly-once",
        "open transactions  2: abandoned, open",
        "share groups       3: reset, share, workers",
    ];
    assert_says(&adopt(dir, &["--check", "--killed"]), 0, &report);
    assert_eq!(files(dir), before);
    let has_snapshot = |path: &PathBuf| {
        let name = path.to_string_lossy();
        name.ends_with(".checkpoint") && !name.ends_with("-0000000000.checkpoint")
    };
    assert!(before.keys().any(has_snapshot));
    assert_says(&adopt(dir, &["--killed"]), 0, &["Node 1 is adopted"]);
    let adopted = files(&dir.join("data"));
    assert_eq!(Java::kafka(&target, dir).exit_code(), Some(1));
    assert_eq!(files(&dir.join("data")), adopted, "Kafka has changed files");

    let server = Server::start(dir, &[config]);
    let mut expected: Vec<String> = kafkas.iter().map(|it| after_adoption(it)).collect();
    expected.sort();
    let told = witness.ask("tell");
    for (raudals, kafkas) in told.iter().zip(&expected) {
        assert_eq!(raudals, kafkas);
    }
    assert_eq!(told.len(), expected.len());
    let count = |start: &str| told.iter().filter(|it| it.starts_with(start)).count();
    assert_eq!(count("read_committed ancient-0"), ANCIENT_COUNT);
    assert_eq!(count("read_committed profiles-0"), 11, "of 101");
    assert_eq!(count("read_committed payments-0"), 1);
    assert_eq!(count("read_uncommitted payments-0"), 4);
    assert_eq!(count("member "), 2);
    assert_eq!(read_ancient(&ports[0]), kafkas_ancient);
    let went_on = [
        "[committed, open, continued, successor]",
        "classic [8]",
        "consumer [8]",
        "abandoned []",
        "open [40]",
        "share [released again]",
    ];
    assert_eq!(witness.ask("go-on"), went_on);
    assert_eq!(server.stop(), 0);

    // The queue's groups have been idle since the adoption.
    let server = Server::start(dir, &[config]);
    queue().assert_delivers("queue", &[4, 7], &[7]);
    assert_eq!(server.stop(), 0);
}
