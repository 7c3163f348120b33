//! Parses whole files into typed configurations, or reports what is wrong.

mod kafka_files;
mod kafka_oracle;
mod node_logins;

use security::Principal;
use types::NodeId;

use super::*;

fn surroundings() -> StartupContext {
    StartupContext {
        host_name: "box.example".to_owned(),
        has_file: true,
    }
}

fn build(text: &str) -> Result<ServerConfig, StartupProblems> {
    let properties = Properties::parse(text).expect("a properties file");
    ServerConfig::new(properties, &surroundings())
}

fn config(text: &str) -> ServerConfig {
    build(text).unwrap_or_else(|problems| panic!("{problems}"))
}

fn complaint(text: &str) -> String {
    build(text).expect_err(text).to_string()
}

fn advertised(config: &ServerConfig) -> Vec<String> {
    let text = |it: &AdvertisedListener| format!("{}://{}", it.name, it.endpoint);
    config.listeners.advertised.iter().map(text).collect()
}

fn warned_keys(config: &ServerConfig) -> Vec<&str> {
    config.warnings.iter().map(|it| it.key.as_str()).collect()
}

#[test]
fn a_custom_assignor_is_reported() {
    let with = |names: &str| config(&format!("log.dirs=/d\ngroup.consumer.assignors={names}\n"));
    let key = "group.consumer.assignors";
    assert!(!warned_keys(&with("range,uniform")).contains(&key));
    assert!(warned_keys(&with("range,com.example.Assignor")).contains(&key));
}

const BOTH: ProcessRoles = ProcessRoles {
    broker: true,
    controller: true,
};

#[test]
fn without_a_file_a_single_node_serves_only_this_machine() {
    let context = StartupContext {
        has_file: false,
        ..surroundings()
    };
    let config = ServerConfig::new(Properties::new(), &context).expect("starts");
    assert_eq!(config.roles, BOTH);
    assert_eq!(config.node_id, NodeId(1));
    assert_eq!(config.quorum, QuorumVoters::Embedded);
    assert_eq!(advertised(&config), ["PLAINTEXT://localhost:9092"]);
    assert_eq!(config.listeners.controller, []);
    assert_eq!(config.log_dirs, [PathBuf::from("./data")]);
    assert_eq!(config.metadata_log_dir, PathBuf::from("./data"));
    assert_eq!(config.warnings, []);
}

#[test]
fn an_old_file_without_quorum_keys_starts_a_single_node() {
    let config = config(
        "broker.id=1\n\
         listeners=PLAINTEXT://:9092\n\
         advertised.listeners=PLAINTEXT://192.168.0.10:9092\n\
         log.dirs=/var/lib/kafka\n",
    );
    assert_eq!(config.roles, BOTH);
    assert_eq!(config.node_id, NodeId(1));
    assert_eq!(config.quorum, QuorumVoters::Embedded);
    assert_eq!(advertised(&config), ["PLAINTEXT://192.168.0.10:9092"]);
    assert_eq!(config.listeners.inter_broker_name, "PLAINTEXT");
    assert_eq!(config.log_dirs, [PathBuf::from("/var/lib/kafka")]);
    assert_eq!(warned_keys(&config), ["listeners"]);
}

/// Kafka 4.3's `config/server.properties`, without its comments.
const STOCK: &str = "\
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/tmp/kraft-combined-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
";

#[test]
fn the_stock_file_starts() {
    let config = config(STOCK);
    assert_eq!(config.roles, BOTH);
    let QuorumVoters::Bootstrap(servers) = &config.quorum else {
        panic!("{:?}", config.quorum);
    };
    assert_eq!(servers[0].to_string(), "localhost:9093");
    assert_eq!(advertised(&config), ["PLAINTEXT://localhost:9092"]);
    assert_eq!(config.listeners.controller[0].bind.to_string(), ":9093");
    let advertised = &config.listeners.advertised_controller;
    assert_eq!(advertised[0].endpoint.to_string(), "localhost:9093");
    assert_eq!(config.logs.num_recovery_threads_per_data_dir, 1);
    assert_eq!(
        warned_keys(&config),
        ["listeners", "listeners", "advertised.listeners", "log.dirs"]
    );
}

#[test]
fn three_voters_of_a_fixed_quorum_are_read() {
    let voters = "controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093\n\
                  controller.listener.names=CONTROLLER\nlog.dirs=/d\n";
    let both = config(&format!(
        "process.roles=broker,controller\nnode.id=2\n{voters}\
         listeners=PLAINTEXT://b:9092,CONTROLLER://b:9093\n"
    ));
    let QuorumVoters::Voters(read) = &both.quorum else {
        panic!("{:?}", both.quorum);
    };
    assert_eq!(read[2].endpoint.to_string(), "c:9093");
    let broker = config(&format!(
        "process.roles=broker\nnode.id=4\n{voters}listeners=PLAINTEXT://d:9092\n"
    ));
    assert!(!broker.roles.controller);
    let controller = config(&format!(
        "process.roles=controller\nnode.id=1\n{voters}listeners=CONTROLLER://a:9093\n"
    ));
    assert!(controller.listeners.broker.is_empty());
}

#[test]
fn a_node_knows_whether_it_is_the_only_voter() {
    assert!(config("log.dirs=/d\n").is_sole_voter());
    assert!(config(STOCK).is_sole_voter());
    let another = STOCK.replace("servers=localhost:9093", "servers=other.example:9093");
    assert!(!config(&another).is_sole_voter());
    let own_name = STOCK.replace("servers=localhost:9093", "servers=box.example:9093");
    assert!(!config(&own_name).is_sole_voter());
    let own_name = own_name.replace(",CONTROLLER://localhost:9093", "");
    assert!(config(&own_name).is_sole_voter());
    let more = STOCK.replace("servers=localhost:9093", "servers=localhost:9093,b:9093");
    assert!(!config(&more).is_sole_voter());
}

#[test]
fn a_listener_without_a_host_is_advertised_as_this_machine() {
    let config = config("listeners=PLAINTEXT://:9092\nlog.dirs=/d\n");
    assert_eq!(advertised(&config), ["PLAINTEXT://box.example:9092"]);
    let config = build("log.dirs=/d\n").expect("starts");
    assert_eq!(advertised(&config), ["PLAINTEXT://box.example:9092"]);
}

#[test]
fn listeners_of_one_protocol_are_distinguished_by_name() {
    let config = config(
        "listeners=INTERNAL://10.0.0.1:9092,EXTERNAL://:9094\n\
         advertised.listeners=internal://10.0.0.1:9092,EXTERNAL://kafka.example:19094\n\
         listener.security.protocol.map=INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT\n\
         inter.broker.listener.name=INTERNAL\nlog.dirs=/d\n",
    );
    assert_eq!(
        advertised(&config),
        ["INTERNAL://10.0.0.1:9092", "EXTERNAL://kafka.example:19094"]
    );
    assert_eq!(config.listeners.inter_broker_name, "INTERNAL");
}

#[test]
fn settings_are_read_with_their_units() {
    let config = config(
        "log.dirs=/a, /b\nbroker.rack=z1\nconnections.max.idle.ms=5000\n\
         auto.create.topics.enable=FALSE\nnum.partitions= 12 \nmetadata.log.dir=/m\n",
    );
    assert_eq!(config.log_dirs.len(), 2);
    assert_eq!(config.metadata_log_dir, PathBuf::from("/m"));
    assert_eq!(config.rack.as_deref(), Some("z1"));
    assert_eq!(config.sockets.connections_max_idle.as_secs(), 5);
    assert!(!config.topics.auto_create_topics_enable);
    assert_eq!(config.topics.num_partitions, 12);
    assert_eq!(config.sessions.broker_session_timeout.as_secs(), 3);
}

#[test]
fn a_negative_number_means_never_where_it_does_in_kafka() {
    let config = config("log.dirs=/d\nconnections.max.idle.ms=-1\n");
    assert!(config.sockets.connections_max_idle.as_secs() > 1 << 40);
}

#[test]
fn invisible_characters_are_named_without_the_value() {
    let config = config(
        "log.dirs=/d\u{200c}\nlisteners=PLAINTEXT://localhost:1\nbroker.rack=Halle \u{0096} S\u{00fc}d\n\
         ssl.keystore.password=hunter2\u{200b}\nnode\u{200b}.id=7\nnum.partitions\u{00a0}=7\n\
         group.max.size=1\\ \nunclean.leader.election.enable=\\u0066alse\n",
    );
    assert_eq!(config.log_dirs, [PathBuf::from("/d\u{200c}")]);
    assert_eq!(config.rack.as_deref(), Some("Halle \u{96} Süd"));
    assert_eq!(
        (config.node_id, config.topics.num_partitions),
        (NodeId(1), 1)
    );
    let messages: Vec<String> = config.warnings.iter().map(ToString::to_string).collect();
    for (key, what) in [
        (
            "log.dirs",
            "the value contains the invisible character U+200C",
        ),
        (
            "broker.rack",
            "the value contains the invisible character U+0096",
        ),
        (
            "ssl.keystore.password",
            "the value contains the invisible character U+200B",
        ),
        ("node.id", "the key contains the invisible character U+200B"),
        (
            "num.partitions",
            "the key contains the invisible character U+00A0",
        ),
        (
            "group.max.size",
            "line 7: the final backslash is followed by a space",
        ),
    ] {
        let start = format!("{key}: {what}");
        assert!(
            messages.iter().any(|it| it.starts_with(&start)),
            "{start}\n{messages:?}"
        );
    }
    assert!(!messages.concat().contains("hunter2"), "{messages:?}");
}

#[test]
fn every_error_names_the_key_and_the_remedy() {
    let quorum = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n\
                  listener.security.protocol.map=C:PLAINTEXT,PLAINTEXT:PLAINTEXT\n\
                  listeners=PLAINTEXT://:1,C://:2\n";
    let cases: &[(String, &str, &str)] = &[
        ("num.partitions=0".into(), "num.partitions=0: Value must be at least 1", "default, 1"),
        ("num.partitions=x".into(), "Not a number of type INT", "correct it"),
        ("zookeeper.connect=z:2181".into(), "zookeeper.connect=z:2181: there is no ZooKeeper", "remove the zookeeper.* keys"),
        ("authorizer.class.name=a.B".into(), "authorizer.class.name=a.B", "write org.apache.kafka.metadata.authorizer.StandardAuthorizer, or remove the key"),
        ("authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=alice".into(), "\"alice\" has no principal type", "write User:alice"),
        ("listeners=PLAINTEX://:9092".into(), "no security protocol is known for listener PLAINTEX", "add PLAINTEX:PLAINTEXT"),
        ("listeners=:9092".into(), "\":9092\" is not a valid listener", "NAME://host:port"),
        ("listeners=SASL_SSL://:9092".into(), "Kafka's default mechanism, GSSAPI", "set it to SCRAM-SHA-512"),
        (quorum.replace("C:PLAINTEXT", "C:SASL_SSL"), "Kafka's default mechanism, GSSAPI", "set it to SCRAM-SHA-512"),
        ("process.roles=broker\nnode.id=2\ncontroller.listener.names=C\ncontroller.quorum.voters=1@h:1\nlisteners=SASL_SSL://:1\nsasl.enabled.mechanisms=SCRAM-SHA-512".into(), "sasl.mechanism.inter.broker.protocol is not set: nodes authenticate to each other on listener SASL_SSL", "use SCRAM-SHA-512 or PLAIN"),
        ("listeners=PLAINTEXT://:1,PLAINTEXT://:2".into(), "is listed twice", "a unique name"),
        ("listeners=PLAINTEXT://:1,A://:1\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,A:PLAINTEXT".into(), "share port 1", "a different port"),
        ("listeners=PLAINTEXT://0.0.0.0:9092".into(), "clients cannot connect to 0.0.0.0", "set advertised.listeners"),
        ("advertised.listeners=PLAINTEXT://0.0.0.0:9092".into(), "clients cannot connect to 0.0.0.0", "PLAINTEXT://box.example:9092"),
        ("advertised.listeners=OTHER://h:1".into(), "OTHER is not one of the listeners", "add OTHER to listeners"),
        ("listener.security.protocol.map=A".into(), "\"A\" is not a listener name", "NAME:PLAINTEXT"),
        ("inter.broker.listener.name=X".into(), "X, which is not advertised", "set it to one of PLAINTEXT"),
        ("inter.broker.listener.name=X\nsecurity.inter.broker.protocol=SSL".into(), "security.inter.broker.protocol is set as well", "set only one"),
        ("node.id=1\nbroker.id=2".into(), "broker.id is 2", "the same value"),
        ("node.id=-1".into(), "node.id=-1: Value must be at least 0", "correct it"),
        ("controller.quorum.voters=1@h:9093".into(), "process.roles is not set", "set it to broker"),
        ("process.roles=broker\nnode.id=1".into(), "cannot find the controllers", "host:port"),
        ("process.roles=broker,controller\ncontroller.listener.names=C".into(), "node.id is not set", "a unique ID"),
        ("process.roles=proxy".into(), "String must be one of: broker, controller", "correct it"),
        (format!("{}controller.quorum.voters=1@h:2\n", quorum.replace("=C\n", "=T,C\n").replace("C:PLAINTEXT", "T:SSL,C:PLAINTEXT").replace("C://:2", "C://:2,T://:3")), "port 2 belongs to listener C, but the first listener in controller.listener.names is T", "the ports of T"),
        (format!("{quorum}controller.quorum.voters=2@h:2"), "does not contain node 1", "add 1@host:port"),
        (format!("{quorum}controller.quorum.voters=1@h"), "is not id@host:port", "write it as"),
        (format!("{quorum}controller.quorum.voters=1@h:1,1@i:1"), "repeats a node id", "write it as"),
        (format!("{quorum}controller.quorum.bootstrap.servers=h"), "is not host:port", "write it as"),
        ("process.roles=broker\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=1@h:1".into(), "contains node 1", "remove node 1"),
        ("process.roles=controller\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=1@h:1".into(), "listener PLAINTEXT is not a controller listener", "controller.listener.names"),
        ("process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=1@h:1".into(), "no listener is in controller.listener.names", "C://:9093"),
        ("process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@h:1".into(), "controller.listener.names is not set", "CONTROLLER"),
        ("log.dirs=/a,/a/".into(), "is listed twice", "once"),
        ("log.dirs=".into(), "log.dirs=: it is empty, so there is nowhere to keep data", "set it to a directory"),
        ("log.dirs=\nlog.dir=/d".into(), "log.dirs=: it is empty", "remove it"),
        ("log.dir=".into(), "log.dir=: it is empty", "set it to a directory"),
        ("zookeeper.ssl.keystore.password=hunter2".into(), "zookeeper.ssl.keystore.password=[hidden]: there is no", "remove the zookeeper.* keys"),
    ];
    for (text, reason, remedy) in cases {
        let complaint = complaint(text);
        assert!(complaint.contains(reason), "{text}\n{complaint}");
        assert!(complaint.contains(remedy), "{text}\n{complaint}");
    }
}

#[test]
fn an_authorizer_has_super_users_and_a_default() {
    let authorizer = "log.dirs=/d\nlisteners=PLAINTEXT://localhost:1\n\
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
    let rest = "super.users= User:alice; User:CN=b,O=c;\nallow.everyone.if.no.acl.found=TRUE\n";
    let with = |text: &str| config(&format!("{authorizer}{text}"));
    assert_eq!(with("").access, Some(AuthorizerConfig::default()));
    let full = with(rest);
    let policy = full.access.as_ref().expect("a policy");
    let users: Vec<&str> = policy.super_users.iter().map(Principal::name).collect();
    assert_eq!(
        (users, policy.allows_without_acl),
        (vec!["CN=b,O=c", "alice"], true)
    );
    assert_eq!(
        (warned_keys(&full), full.why_ignored("super.users")),
        (Vec::<&str>::new(), None)
    );
    assert_eq!(
        warned_keys(&with("super.users=User:a,User:b\n")),
        ["super.users"]
    );
    let refused = complaint(&format!("{authorizer}allow.everyone.if.no.acl.found=yes\n"));
    assert!(refused.contains("either true or false"), "{refused}");
    let none = config(&format!("log.dirs=/d\nauthorizer.class.name=\n{rest}"));
    assert_eq!(none.access, None);
    assert!(none.why_ignored("super.users").is_some());
}

#[test]
fn clients_may_have_listeners_with_tls_beside_that_of_the_brokers() {
    let config = config(
        "log.dirs=/d\nlisteners=PLAINTEXT://localhost:1,TLS_OUT://:2\nssl.client.auth=none\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,TLS_OUT:SSL\n",
    );
    let protocols: Vec<_> = config
        .listeners
        .broker
        .iter()
        .map(|it| it.protocol)
        .collect();
    assert_eq!(
        protocols,
        [ListenerProtocol::Plaintext, ListenerProtocol::Ssl]
    );
    assert_eq!(config.listeners.inter_broker_name, "PLAINTEXT");
    assert_eq!(config.warnings, []);
    let why = |name: &str| config.why_ignored(name);
    assert_eq!(why("ssl.keystore.location"), None);
    assert_eq!(why("listener.name.tls_out.ssl.keystore.location"), None);
    assert!(why("listener.name.plaintext.ssl.client.auth").is_some());
    let alone = self::config("log.dirs=/d\nlisteners=SSL://localhost:1\n");
    assert_eq!(alone.listeners.inter_broker_name, "SSL");
}

#[test]
fn nodes_may_call_each_other_by_listeners_with_tls() {
    let config = config(
        "process.roles=broker,controller\nnode.id=1\nlog.dirs=/d\ncontroller.listener.names=LOCKED,PLAIN\n\
         listeners=SSL://h:1,PLAIN://h:2,LOCKED://h:3\nsecurity.inter.broker.protocol=SSL\n\
         listener.security.protocol.map=SSL:SSL,PLAIN:PLAINTEXT,LOCKED:SSL\n\
         controller.quorum.voters=1@h:3\nlistener.name.locked.ssl.client.auth=required\n",
    );
    let listeners = &config.listeners;
    assert_eq!(listeners.inter_broker_name, "SSL");
    assert_eq!(
        listeners.controller[0].name, "LOCKED",
        "the order of the names counts"
    );
    assert_eq!(listeners.advertised_controller[0].name, "LOCKED");
    assert_eq!(listeners.called_controller, ListenerProtocol::Ssl);
    let secured = [("LOCKED".to_owned(), ListenerProtocol::Ssl)];
    assert_eq!(listeners.secured_controllers, secured);
    let why = |name: &str| config.why_ignored(name);
    assert_eq!(why("listener.name.locked.ssl.client.auth"), None);
    assert!(why("listener.name.locked.max.connections").is_some());
    assert!(why("listener.name.plain.ssl.client.auth").is_some());
}

#[test]
fn nodes_show_a_certificate_where_there_is_an_authorizer() {
    let text = "process.roles=broker,controller\nnode.id=1\nlog.dirs=/d\ncontroller.listener.names=LOCKED\n\
                listeners=NODES://h:1,LOCKED://h:3\ninter.broker.listener.name=NODES\n\
                listener.security.protocol.map=NODES:SSL,LOCKED:SSL\ncontroller.quorum.voters=1@h:3,2@i:3,3@j:3\n\
                authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
    let refused = |more: &str| {
        let refused = build(&format!("{text}{more}\n"));
        refused.map_or_else(|problems| problems.to_string(), |_| String::new())
    };
    let of_brokers = refused("listener.name.locked.ssl.client.auth=required");
    assert!(of_brokers.contains("listener.name.nodes.ssl.client.auth=required"));
    let of_controllers = refused("listener.name.nodes.ssl.client.auth=requested");
    assert!(of_controllers.contains("listener.name.locked.ssl.client.auth=required"));
    assert_eq!(refused("ssl.client.auth=required"), "");
    assert_eq!(refused("super.users=User:ANONYMOUS"), "");
}

#[test]
fn a_reachable_plaintext_controller_listener_does_not_bypass_the_authorizer() {
    let node = "process.roles=broker,controller\nnode.id=1\nlog.dirs=/d\ncontroller.listener.names=C\n\
                listeners=PLAINTEXT://h:1,C://:3\nsuper.users=User:admin\n\
                authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
    for quorum in [
        "",
        "controller.quorum.voters=1@h:3",
        "controller.quorum.voters=1@h:3,2@i:3,3@j:3",
        "controller.quorum.bootstrap.servers=h:3",
    ] {
        for change in [
            "",
            "listeners=PLAINTEXT://h:1,C://10.0.0.1:3",
            "controller.listener.names=TLS,C\nlisteners=PLAINTEXT://h:1,TLS://h:3,C://h:4\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,TLS:SSL,C:PLAINTEXT\nssl.client.auth=required",
        ] {
            let error = complaint(&format!("{node}{quorum}\n{change}"));
            assert!(error.contains("listener C uses PLAINTEXT"), "{error}");
        }
        for change in [
            "listeners=PLAINTEXT://h:1,C://localhost:3",
            "super.users=User:admin;User:ANONYMOUS",
            "allow.everyone.if.no.acl.found=true",
            "authorizer.class.name=",
        ] {
            config(&format!("{node}{quorum}\n{change}"));
        }
    }
    let cluster = format!("{node}controller.quorum.voters=1@h:3\n");
    complaint(&format!(
        "{cluster}process.roles=controller\nlisteners=C://:3"
    ));
    config(&format!(
        "{cluster}process.roles=broker\nnode.id=2\nlisteners=PLAINTEXT://h:1"
    ));
    config("authorizer.class.name=kafka.security.authorizer.AclAuthorizer");
}

#[test]
fn a_controller_listens_as_nodes_call_it() {
    let refused = build(
        "process.roles=controller\nnode.id=1\nlog.dirs=/d\ncontroller.listener.names=LOCKED,PLAIN\n\
         listeners=PLAIN://h:3\nlistener.security.protocol.map=PLAIN:PLAINTEXT,LOCKED:SSL\n\
         controller.quorum.voters=1@h:3\n",
    );
    let refused = refused.expect_err("others call it with TLS").to_string();
    assert!(refused.contains("put PLAIN first"), "{refused}");
}

#[test]
fn values_that_contradict_each_other_prevent_the_start() {
    for (text, reason) in [
        (
            "group.consumer.session.timeout.ms=10000",
            "10000: it must be greater than or equal to group.consumer.min.session.timeout.ms, which is 45000",
        ),
        (
            "group.max.session.timeout.ms=1",
            "1: it is less than group.min.session.timeout.ms",
        ),
        (
            "queued.max.request.bytes=1000",
            "1000: it is too small for a request of socket.request.max.bytes, which is 104857600",
        ),
        ("max.connections.per.ip=0", "0: no client could connect"),
    ] {
        let refused = complaint(&format!("{text}\nlog.dirs=/d\n"));
        assert!(refused.contains(reason), "{refused}");
    }
}

#[test]
fn an_empty_log_dirs_is_refused_without_a_file_too() {
    let context = StartupContext {
        has_file: false,
        ..surroundings()
    };
    for text in ["log.dirs=", "log.dir= "] {
        let properties = Properties::parse(text).expect("a properties file");
        let problems = ServerConfig::new(properties, &context).expect_err(text);
        assert!(problems.to_string().contains("it is empty"), "{problems}");
    }
}

#[test]
fn all_bad_values_are_named_at_once() {
    let StartupProblems(problems) = build("num.partitions=x\nlog.roll.ms=0\n").expect_err("two");
    let keys: Vec<&str> = problems.iter().map(|it| it.key.as_str()).collect();
    assert_eq!(keys, ["log.roll.ms", "num.partitions"]);
}

#[test]
fn a_secret_is_not_repeated() {
    let config = config("ssl.keystore.password=hunter2\nlog.dirs=/d\n");
    assert!(
        config
            .warnings
            .iter()
            .all(|it| !it.message.contains("hunter2"))
    );
}

#[test]
fn unknown_keys_are_warned_about_with_the_nearest_known_one() {
    let config = config(
        "log.dirs=/d\nlisteners=PLAINTEXT://localhost:1\nnum.partition=3\nwhat.is.this=1\n\
         listener.name.plaintext.x=1\nsuper.users=User:a\nlog.message.format.version=2.0\nport=9093\n",
    );
    let messages: Vec<String> = config.warnings.iter().map(ToString::to_string).collect();
    assert_eq!(
        messages,
        [
            "log.message.format.version: is obsolete and is ignored; remove it",
            "num.partition: is not a known key and is ignored; did you mean num.partitions?",
            "port: is ignored: it was replaced by listeners",
            "what.is.this: is not a known key and is ignored",
        ]
    );
}

/// A file with a provider that always finds `value`.
fn found_elsewhere(lines: &str, value: &'static str) -> Properties {
    struct Vault(&'static str);
    impl crate::providers::ProviderEnvironment for Vault {
        fn variable(&self, _name: &str) -> Option<String> {
            Some(self.0.to_owned())
        }
        fn file(&self, _path: &std::path::Path) -> Result<Vec<u8>, String> {
            Err("there are no files".to_owned())
        }
        fn real_path(&self, _path: &std::path::Path) -> Option<PathBuf> {
            None
        }
    }
    let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
    let text = format!("config.providers=env\nconfig.providers.env.class={class}\n{lines}\n");
    let mut properties = Properties::parse(&text).expect("a properties file");
    crate::providers::resolve(&mut properties, &Vault(value)).expect("found");
    properties
}

#[test]
fn values_from_a_provider_are_used_and_never_repeated() {
    let properties = found_elsewhere("log.dirs=/${env:X}", "hunter2");
    let config = ServerConfig::new(properties, &surroundings()).expect("starts");
    assert_eq!(config.log_dirs, [PathBuf::from("/hunter2")]);
    for key in [
        "num.partitions",
        "listeners",
        "process.roles",
        "compression.type",
        "controller.quorum.voters",
    ] {
        let properties = found_elsewhere(&format!("{key}=${{env:X}}"), "hunter2");
        let said = ServerConfig::new(properties, &surroundings())
            .expect_err(key)
            .to_string();
        assert!(!said.contains("hunter2"), "{said}");
    }
}

#[test]
fn with_only_advertised_listeners_a_container_listens_on_their_ports() {
    let mut properties = Properties::new();
    let variables = [
        (
            "KAFKA_ADVERTISED_LISTENERS",
            "PLAINTEXT://kafka:9092,OUT://localhost:19092",
        ),
        (
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
            "PLAINTEXT:PLAINTEXT,OUT:PLAINTEXT",
        ),
        ("KAFKA_NO_SUCH_KEY", "1"),
    ];
    assert_eq!(properties.set_environment(variables), []);
    let context = StartupContext {
        has_file: false,
        ..surroundings()
    };
    let config = ServerConfig::new(properties, &context).expect("starts");
    let bound: Vec<String> = config
        .listeners
        .broker
        .iter()
        .map(|it| it.bind.to_string())
        .collect();
    assert_eq!(bound, [":9092", ":19092"]);
    let unknown = config
        .warnings
        .iter()
        .find(|it| it.key == "KAFKA_NO_SUCH_KEY");
    assert!(unknown.expect("warned").message.contains("no.such.key"));
    let said = config.warnings.iter().find(|it| it.key == "listeners");
    assert_eq!(
        said.expect("said").message,
        "not set; using PLAINTEXT://:9092,OUT://:19092, derived from KAFKA_ADVERTISED_LISTENERS"
    );
}

#[test]
fn with_a_file_advertised_listeners_do_not_change_the_bound_ones() {
    let mut properties = Properties::parse("log.dirs=/d").expect("a properties file");
    let variable = ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:19092");
    assert_eq!(properties.set_environment([variable]), []);
    let config = ServerConfig::new(properties, &surroundings()).expect("starts");
    assert_eq!(config.listeners.broker[0].bind.to_string(), ":9092");
    assert_eq!(advertised(&config), ["PLAINTEXT://kafka:19092"]);
}

#[test]
fn an_even_number_of_voters_is_warned_about() {
    let config = config(
        "process.roles=broker\nnode.id=3\ncontroller.listener.names=C\nlog.dirs=/d\n\
         listeners=PLAINTEXT://localhost:1\ncontroller.quorum.voters=1@a:1,2@b:1\n",
    );
    assert_eq!(warned_keys(&config), ["controller.quorum.voters"]);
}

#[test]
fn an_invalid_value_of_any_known_key_prevents_the_start() {
    let typed = table::keys(ConfigKeyScope::Broker)
        .iter()
        .filter(|key| key.validate("1,x").is_err());
    let lines = typed.map(|key| format!("{}=1,x", key.name()));
    let others = [
        "max.decompressed.message.bytes=1MB",
        "raudal.balance.mode=automatic",
        "http.allowed.hosts=https://kafka.example",
        "group.consumer.assignors=range,unifrom",
        "max.connections.per.ip.overrides=a:x,b:1",
        "listener.name.plaintext.max.connections=x",
    ];
    for line in lines.chain(others.map(str::to_owned)) {
        let refused = complaint(&format!("log.dirs=/d\n{line}\n"));
        let (key, _) = line.split_once('=').expect("a key");
        assert!(refused.contains(key), "{line}: {refused}");
    }
}

proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(256))]

    #[test]
    fn no_text_makes_reading_panic(
        lines in proptest::collection::vec(
            ("(listeners|advertised.listeners|controller.quorum.voters|log.dirs|node.id|x)?", "\\PC*"),
            0..6,
        ),
    ) {
        let text: Vec<String> = lines.iter().map(|(key, value)| format!("{key}={value}")).collect();
        if let Ok(properties) = Properties::parse(&text.join("\n")) {
            let read = ServerConfig::new(properties, &surroundings());
            proptest::prop_assert!(read.is_ok_and(|it| !it.log_dirs.is_empty()) || !text.is_empty());
        }
    }
}
