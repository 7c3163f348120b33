//! Gives generated files to Kafka's `KafkaConfig` and to `ServerConfig`, and compares what only Raudal rejects with the
//! table in `docs/kafka.md`.

use std::collections::BTreeSet;
use std::io::Write;
use std::process::{Command, Stdio};

use super::build;
use super::kafka_files::{BROKER, COMBINED, CONTROLLER};

const HOSTS: [&str; 5] = ["", "0.0.0.0", "[::]", "[::1]", "a"];
const QUORUMS: [&str; 4] = [
    "",
    "controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093",
    "controller.quorum.bootstrap.servers=a:9093",
    "controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=a:9093,b:9093",
];
const ADVERTISED: [&str; 5] = [
    "",
    "advertised.listeners=PLAINTEXT://a:9092",
    "advertised.listeners=CONTROLLER://a:9093",
    "advertised.listeners=PLAINTEXT://:0,CONTROLLER://[::]:9093",
    "advertised.listeners=PLAINTEXT://[::]:9092,CONTROLLER://0.0.0.0:9093",
];

/// Each is tried with each role. The last line of each is also tried in all its [`spellings`].
const CHANGES: &[&str] = &[
    "process.roles=broker,controller",
    "broker.id=1",
    "listeners=PLAINTEXT://:9092",
    "listeners=CONTROLLER://:9093",
    "listeners=PLAINTEXT://:0,CONTROLLER://0.0.0.0:0",
    "listeners=PLAINTEXT://127.0.0.1:9093,CONTROLLER://[::1]:9093",
    "listeners=PLAINTEXT://:70000",
    "listeners=PLAINTEXT://[::1:9092",
    "advertised.listeners=PLAINTEXT://a:9092,CONTROLLER://a:9092",
    "advertised.listeners=PLAINTEXT://[::]:9092",
    "advertised.listeners=SSL://a_b:9094",
    "advertised.listeners=PLAINTEXT://a:-1",
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL",
    "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL,A:B:SSL,PLAINTEXT:PLAINTEXT",
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "controller.listener.names=CONTROLLER,OTHER",
    "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n\
     listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
     controller.listener.names=CONTROLLER",
    "listeners=CONTROLLER://0.0.0.0:9093,TLS://0.0.0.0:9094\n\
     listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SSL\n\
     controller.listener.names=CONTROLLER,TLS",
    "inter.broker.listener.name=PLAINTEXT",
    "security.inter.broker.protocol=SSL",
    "early.start.listeners=CONTROLLER",
    "control.plane.listener.name=CONTROLLER",
    "controller.quorum.voters=1@:9093",
    "controller.quorum.voters=1@CONTROLLER://a:0,2@[::1]:9093",
    "controller.quorum.voters=1@a:9093,1@b:9093",
    "controller.quorum.voters=1@a:9093,-2@b:9093",
    "controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=CONTROLLER://a:9093,:9094",
    "controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=:9093",
    "log.dirs=/a,/b",
    "log.dirs=/a,/a/",
    "log.cleanup.policy=compact,delete",
    "group.coordinator.rebalance.protocols=classic,consumer",
    "zookeeper.connect=z:2181",
    "zookeeper.metadata.migration.enable=true",
];

fn spellings(list: &str) -> [String; 8] {
    [
        list.to_owned(),
        String::new(),
        list.to_lowercase(),
        format!("{list},"),
        format!("{list},{list}"),
        format!("{} ", list.replace(',', " , ")),
        list.replace(':', " : "),
        list.rsplit(',').collect::<Vec<_>>().join(","),
    ]
}

fn generated_files() -> Vec<String> {
    let mut files = BTreeSet::new();
    for role in ["", BROKER, CONTROLLER] {
        let base = format!("{COMBINED}{role}");
        for host in HOSTS {
            let base = base.replace("://localhost", &format!("://{host}"));
            for quorum in QUORUMS {
                files.extend(ADVERTISED.map(|line| format!("{base}{quorum}\n{line}\n")));
            }
        }
        for change in CHANGES {
            let (start, value) = change.rsplit_once('=').expect("key=value");
            files.extend(spellings(value).map(|value| format!("{base}{start}={value}\n")));
        }
    }
    files.into_iter().collect()
}

fn accepted_by_kafka(files: &[String]) -> Vec<&String> {
    let libs = std::env::var("KAFKA_LIBS").expect("KAFKA_LIBS names the folder of Kafka's jars");
    let mut java = Command::new("java")
        .args(["-XX:TieredStopAtLevel=1", "-cp", &format!("{libs}/*")])
        .arg("src/server/tests/KafkaVerdicts.java")
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("java starts");
    let input = java.stdin.as_mut().expect("a pipe");
    let written = input.write_all(files.join("\0").as_bytes());
    let output = java.wait_with_output().expect("java ends");
    assert!(output.status.success() && written.is_ok(), "{output:?}");
    let verdicts = String::from_utf8_lossy(&output.stdout);
    assert_eq!(verdicts.lines().count(), files.len(), "{verdicts}");
    let judged = files.iter().zip(verdicts.lines());
    judged
        .filter_map(|(file, verdict)| (verdict == "accepted").then_some(file))
        .collect()
}

/// The rows of the table in `docs/kafka.md`: a part of the error, and the examples of what causes it.
fn documented_rejections() -> Vec<(&'static str, Vec<&'static str>)> {
    let page = include_str!("../../../../../docs/kafka.md");
    let heading = "### Files that only Raudal rejects";
    let section = page.lines().skip_while(|line| *line != heading);
    let table = section.skip_while(|line| !line.starts_with("|---")).skip(1);
    table
        .take_while(|line| line.starts_with('|'))
        .map(|row| {
            let mut quoted = row.split('`').skip(1).step_by(2);
            (quoted.next().expect("an error"), quoted.collect())
        })
        .collect()
}

#[test]
#[ignore = "needs KAFKA_LIBS"]
fn server_config_accepts_what_kafka_config_accepts_except_as_documented() {
    let files = generated_files();
    let accepted = accepted_by_kafka(&files);
    println!("Kafka accepts {} of {} files", accepted.len(), files.len());
    assert!((300..files.len()).contains(&accepted.len()));
    let documented = documented_rejections();
    let mut unused: BTreeSet<_> = documented.iter().collect();
    let mut undocumented = BTreeSet::new();
    for file in accepted {
        match build(file) {
            Ok(config) => {
                let listeners = config.listeners;
                let all = [listeners.advertised, listeners.advertised_controller].concat();
                assert!(
                    all.iter().all(|listener| !listener.endpoint.is_wildcard()),
                    "{file}"
                );
            }
            Err(problems) => {
                // The error alone would also excuse any valid address that the parser rejects.
                let (error, file) = (problems.to_string(), file.replace(' ', "").to_lowercase());
                let is_in_file = |example: &&str| file.contains(&example.to_lowercase());
                let row = documented.iter().find(|(message, examples)| {
                    error.contains(message) && examples.iter().any(is_in_file)
                });
                match row {
                    Some(row) => unused.remove(row),
                    None => undocumented.insert(error),
                };
            }
        }
    }
    assert!(undocumented.is_empty(), "not documented: {undocumented:#?}");
    assert!(unused.is_empty(), "no longer true: {unused:#?}");
}
