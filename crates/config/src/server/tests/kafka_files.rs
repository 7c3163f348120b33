//! Untidy files that Kafka starts with, and what they mean.

use super::*;

pub(super) const COMBINED: &str = "\
process.roles=broker,controller
node.id=1
log.dirs=/d
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
";
pub(super) const CONTROLLER: &str =
    "process.roles=controller\nlisteners=CONTROLLER://localhost:9093\n";
pub(super) const BROKER: &str =
    "process.roles=broker\nnode.id=4\nlisteners=PLAINTEXT://localhost:9092\n";

/// Builds [`COMBINED`] with these lines as overrides, which cause no warning about repeated keys.
fn changed(lines: &str) -> ServerConfig {
    let mut properties = Properties::parse(COMBINED).expect("a properties file");
    for (key, value) in lines.lines().filter_map(|line| line.split_once('=')) {
        properties.set(key, value);
    }
    ServerConfig::new(properties, &surroundings()).expect(lines)
}

#[test]
fn a_controller_listener_on_a_wildcard_address_is_advertised_with_the_host_name() {
    for host in ["", "0.0.0.0", "[::]"] {
        for lines in [
            format!("listeners=PLAINTEXT://a:9092,CONTROLLER://{host}:9093"),
            format!("{CONTROLLER}listeners=CONTROLLER://{host}:9093"),
        ] {
            let listeners = changed(&lines).listeners;
            let bound = listeners.controller[0].bind.to_string();
            assert_eq!(bound, format!("{host}:9093"));
            let endpoint = listeners.advertised_controller[0].endpoint.to_string();
            assert_eq!(endpoint, "box.example:9093");
            let dynamic = "controller.quorum.voters=\ncontroller.quorum.bootstrap.servers";
            for (server, is_own) in [("localhost", true), ("box.example", true), ("b", false)] {
                let config = changed(&format!("{lines}\n{dynamic}={server}:9093"));
                assert_eq!(config.is_sole_voter(), is_own, "{lines} {server}");
            }
        }
    }
}

#[test]
fn a_wildcard_address_is_never_advertised() {
    for key in ["listeners", "advertised.listeners"] {
        let config = config(&format!("{key}=PLAINTEXT://[::]:9092"));
        assert_eq!(advertised(&config), ["PLAINTEXT://box.example:9092"]);
    }
    let line = "advertised.listeners=PLAINTEXT://a:1,CONTROLLER://0.0.0.0:2";
    let error = complaint(&format!("{COMBINED}{line}"));
    assert!(error.contains("listener CONTROLLER"), "{error}");
    assert!(error.contains("CONTROLLER://box.example:2"), "{error}");
}

#[test]
fn a_setting_without_effect_gets_a_warning_and_changes_nothing() {
    let map = "listener.security.protocol.map";
    for (role, key, value) in [
        (CONTROLLER, "advertised.listeners", "PLAINTEXT://a:9092"),
        (
            BROKER,
            "advertised.listeners",
            "PLAINTEXT://localhost:9092,CONTROLLER://a:1",
        ),
        (
            BROKER,
            "listeners",
            "PLAINTEXT://localhost:9092,PLAINTEXT://localhost:9092",
        ),
        ("", map, "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT, ,"),
        (
            "",
            "controller.quorum.voters",
            "1@localhost:9093, 1@localhost:9093,",
        ),
        ("", "controller.quorum.bootstrap.servers", "a:1"),
        ("", "process.roles", "broker,controller,"),
        ("", "log.dirs", "/d,/d"),
        ("", "zookeeper.connect", ""),
        ("", "zookeeper.connect", "z:2181"),
        ("", "zookeeper.ssl.keystore.password", "hunter2"),
    ] {
        let (plain, config) = (changed(role), changed(&format!("{role}{key}={value}")));
        assert_eq!(warned_keys(&config), [key], "{value}");
        assert_eq!(config.listeners, plain.listeners, "{value}");
        assert_eq!(config.quorum, plain.quorum, "{value}");
        assert_eq!(config.log_dirs, plain.log_dirs, "{value}");
        assert!(config.properties.iter().all(|(_, text)| text != "hunter2"));
    }
}

#[test]
fn a_voter_may_have_a_listener_name_or_no_host() {
    for voter in ["1@:9093", "1@CONTROLLER://localhost:9093"] {
        let config = changed(&format!("controller.quorum.voters={voter}"));
        assert_eq!(config.quorum, changed("").quorum);
    }
}

#[test]
fn an_untidy_quorum_list_does_not_make_a_node_the_only_voter() {
    assert!(build(&format!("{COMBINED}controller.quorum.voters=,")).is_err());
    let servers = "controller.quorum.bootstrap.servers=localhost:9093,localhost:9093";
    assert!(!changed(&format!("controller.quorum.voters=\n{servers}")).is_sole_voter());
    // These are what a template gives when a variable is unset.
    for servers in [":9093", "CONTROLLER://:9093", "localhost:9093,"] {
        let lines =
            format!("controller.quorum.voters=\ncontroller.quorum.bootstrap.servers={servers}");
        let error = complaint(&format!("{COMBINED}{lines}"));
        assert!(
            error.contains("controller.quorum.bootstrap.servers"),
            "{error}"
        );
    }
}

#[test]
fn a_listener_that_is_mapped_twice_keeps_its_protection() {
    let key = "listener.security.protocol.map";
    for map in ["OUT:SSL,OUT:PLAINTEXT", "OUT : PLAINTEXT,out:ssl"] {
        let config = config(&format!("listeners=OUT://a:1\n{key}={map}"));
        assert_eq!(config.listeners.broker[0].protocol, ListenerProtocol::Ssl);
        assert!(tls::is_used(&config.properties));
        assert!(warned_keys(&config).contains(&key));
    }
}

#[test]
fn spaces_in_the_protocol_map_do_not_hide_a_tls_listener() {
    let config = config("listeners=OUT://a:1\nlistener.security.protocol.map=OUT : ssl");
    assert_eq!(config.listeners.broker[0].protocol, ListenerProtocol::Ssl);
    assert!(tls::is_used(&config.properties));
}

#[test]
fn a_single_zookeeper_broker_in_a_container_ignores_a_leftover_voter() {
    let start = |id, voters, file| {
        let mut properties = Properties::parse(file).expect("a properties file");
        properties.set_environment([
            ("KAFKA_ZOOKEEPER_CONNECT", "z:2181"),
            ("KAFKA_BROKER_ID", id),
            ("KAFKA_CONTROLLER_QUORUM_VOTERS", voters),
        ]);
        ServerConfig::new(properties, &surroundings())
    };
    let config = start("1", "1@a:9093", "").expect("starts");
    assert_eq!(config.quorum, QuorumVoters::Embedded);
    assert!(warned_keys(&config).contains(&"controller.quorum.voters"));
    let kraft = start("1", "1@a:9093", COMBINED).expect("starts");
    assert_ne!(kraft.quorum, QuorumVoters::Embedded);
    assert!(start("2", "1@a:9093", "").is_err());
    assert!(start("1", "1@a:9093,2@b:9093", "").is_err());
}
