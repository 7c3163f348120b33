use std::net::TcpListener;

use config::server::{ServerConfig, StartupContext};

use super::*;

const BROKER: &str =
    "broker.id=0\nlisteners=PLAINTEXT://:9092\nlog.dirs=/d\nzookeeper.connect=vm1:2181\n";

fn parse(text: &str) -> Properties {
    Properties::parse(text).expect("a properties file")
}

/// The configuration that the server gets.
fn configure(mut properties: Properties, translation: &ZooKeeperTranslation) -> ServerConfig {
    for text in &translation.overrides {
        properties.set_override(text).expect("key=value");
    }
    let context = StartupContext {
        host_name: "vm1".to_owned(),
        has_file: true,
    };
    ServerConfig::new(properties, &context).unwrap_or_else(|problems| panic!("{problems}"))
}

fn translate_broker(more: &str) -> Result<ZooKeeperTranslation> {
    let file = parse(&format!("{BROKER}{more}"));
    let connect = value(&file, CONNECT).expect("it is set");
    broker(&file, connect).map(|(_, translation)| translation)
}

fn text_of(failure: &CommandFailure) -> String {
    format!("{failure} {}", failure.hints.join(" "))
}

#[test]
fn both_files_describe_the_same_quorum() {
    let file = parse("dataDir=/z\nclientPort=2181\nmaxClientCnxns=0\nnum.partitions=3\n");
    let translation = controller(&file, "vm1").expect("translated");
    assert_eq!(
        translation.notes[1],
        "these keys have no effect: maxClientCnxns"
    );
    let controller = configure(Properties::new(), &translation);
    assert!(controller.is_sole_voter() && !controller.roles.broker);
    assert_eq!(controller.topics.num_partitions, 3);
    for more in [
        "",
        "zookeeper.connect= vm1 ",
        "zookeeper.connect=vm1:2181/",
        "zookeeper.set.acl=false\nzookeeper.connection.timeout.ms=18000\ndelete.topic.enable=true",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL",
    ] {
        let translation = translate_broker(more).expect(more);
        let broker = configure(parse(&format!("{BROKER}{more}")), &translation);
        assert_eq!(broker.quorum, controller.quorum, "{more}");
        assert!(broker.roles.broker && !broker.roles.controller, "{more}");
    }
}

#[test]
fn a_file_whose_meaning_would_change_is_refused_by_key() {
    let lines = "controller.quorum.voters=ID1@HOST1:9093";
    for (more, key, remedy) in [
        ("zookeeper.connect=a:2181,b:2181", CONNECT, lines),
        ("zookeeper.connect=a:2181/kafka", CONNECT, lines),
        (
            "zookeeper.connect=<VM1>:2181",
            CONNECT,
            "expected host:port",
        ),
        ("zookeeper.connect=a:2181 # VM1", CONNECT, "separate line"),
        (
            "zookeeper.ssl.client.enable=TRUE",
            "zookeeper.ssl.client.enable",
            lines,
        ),
        ("authorizer.class.name=a.B", "authorizer.class.name", lines),
        ("listeners=SSL://:9092", "listeners", lines),
        (
            "listeners=out://:1\nlistener.security.protocol.map=OUT:SASL_PLAINTEXT",
            "listeners",
            lines,
        ),
        (
            "process.roles=broker",
            "zookeeper.connect and process.roles",
            "remove",
        ),
        ("broker.id=", "broker.id", "a unique id"),
        ("broker.id=-1", "broker.id", "a unique id"),
        ("broker.id=2181", "broker.id", "a unique id"),
        (
            "min.insync.replicas=2",
            "min.insync.replicas",
            "kafka-configs.sh",
        ),
        (
            "delete.topic.enable=false",
            "delete.topic.enable",
            "zookeeper.properties",
        ),
    ] {
        let text = text_of(&translate_broker(more).expect_err(more));
        assert!(text.starts_with(key) && text.contains(remedy), "{text}");
    }
    let used = tempfile::tempdir().expect("a folder");
    std::fs::create_dir(used.path().join("version-2")).expect("made");
    let of_zookeeper = format!("dataDir={}", used.path().display());
    for (text, key) in [
        (&*of_zookeeper, "dataDir"),
        ("dataDir=/z\nserver.1=a:2888:3888", "server.1"),
        ("dataDir=/z\nsecureClientPort=2182", "secureClientPort"),
        ("dataDir=/z\nclientPort=many", "clientPort"),
        (BROKER, "dataDir"),
    ] {
        let failure = controller(&parse(text), "vm1").expect_err(text);
        assert!(failure.message.starts_with(key), "{failure}");
    }
}

#[test]
fn a_default_that_applies_only_in_part_gets_a_warning() {
    let notes = |more| translate_broker(more).expect("translated").notes.join("\n");
    assert!(notes("num.partitions=3").contains("warning: num.partitions"));
    assert!(!notes("num.partitions=1").contains("warning"));
}

#[test]
fn another_server_and_a_closed_port_are_refused_with_the_lines_to_write() {
    let error = |port: u16| {
        let more = format!("zookeeper.connect=127.0.0.1:{port}\nzookeeper.connection.timeout.ms=0");
        let text =
            text_of(&connect_broker(&parse(&format!("{BROKER}{more}"))).expect_err("refused"));
        assert!(text.contains("\n    controller.quorum.voters="), "{text}");
        text
    };
    let closed = lab::ports::ReservedPort::reserve();
    assert!(error(closed.number()).contains("no controller responded"));

    // Like ZooKeeper, this server closes a connection that begins with the HTTP/2 preface.
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = listener.local_addr().expect("an address").port();
    std::thread::spawn(move || listener.incoming().for_each(drop));
    assert!(error(port).contains("cannot use a real ZooKeeper"));
}
