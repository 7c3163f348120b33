use crate::properties::Properties;
use crate::server::{ServerConfig, StartupContext};

/// The keys that the variables set in a node without a file, and the warnings.
fn set(variables: &[(&str, &str)]) -> (Vec<String>, Vec<String>) {
    let mut properties = Properties::new();
    let warnings = properties.set_environment(variables.iter().copied());
    let keys = properties
        .iter()
        .map(|(key, value)| format!("{key}={value}"));
    (
        keys.collect(),
        warnings.iter().map(ToString::to_string).collect(),
    )
}

/// Starts a container's node with these variables: its configuration, or why it does not start.
fn start(variables: &[(&str, &str)]) -> Result<ServerConfig, String> {
    let mut properties = Properties::new();
    properties.set_environment(variables.iter().copied());
    let context = StartupContext {
        host_name: "4f5e6d".to_owned(),
        has_file: false,
    };
    ServerConfig::new(properties, &context).map_err(|problems| problems.to_string())
}

#[test]
fn variables_of_the_official_image_become_keys() {
    let (keys, warnings) = set(&[
        ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://h:1"),
        ("KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL", "PLAIN"),
        ("KAFKA_A__B___C", "x"),
        ("KAFKA_HEAP_OPTS", "-Xmx1g"),
        ("KAFKA_CREATE_TOPICS", "a:1:1"),
        ("PATH", "/bin"),
        ("KAFKA_", ""),
        ("KAFKA_CFG_", ""),
    ]);
    let expected = [
        "a_b-c=x",
        "advertised.listeners=PLAINTEXT://h:1",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
    ];
    assert_eq!(keys, expected);
    assert_eq!(warnings, [""; 0]);
}

#[test]
fn kubernetes_service_variables_are_no_configuration() {
    let (keys, warnings) = set(&[
        ("KAFKA_PORT", "tcp://127.0.0.1:9092"),
        ("KAFKA_SERVICE_HOST", "127.0.0.1"),
        ("KAFKA_SERVICE_PORT", "9092"),
        ("KAFKA_SERVICE_PORT_CLIENTS", "9092"),
        ("KAFKA_PORT_9092_TCP", "tcp://127.0.0.1:9092"),
        ("KAFKA_PORT_9092_TCP_PROTO", "tcp"),
        ("KAFKA_PORT_9092_TCP_ADDR", "127.0.0.1"),
        ("KAFKA_UI_PORT_8080_TCP_PORT", "8080"),
        ("KAFKA_NUM_PARTITIONS", "3"),
    ]);
    assert_eq!(keys, ["num.partitions=3"]);
    assert_eq!(warnings, [""; 0]);
}

#[test]
fn other_images_put_cfg_before_the_key() {
    let (keys, warnings) = set(&[
        ("KAFKA_CFG_NODE_ID", "0"),
        ("KAFKA_CFG_PROCESS_ROLES", "controller,broker"),
        ("KAFKA_CFG_SOME_THING", "5"),
        ("KAFKA_KRAFT_CLUSTER_ID", "abc"),
        ("ALLOW_PLAINTEXT_LISTENER", "yes"),
    ]);
    assert_eq!(
        keys,
        [
            "node.id=0",
            "process.roles=controller,broker",
            "some.thing=5"
        ]
    );
    assert_eq!(warnings, [""; 0]);
}

#[test]
fn of_two_variables_for_a_key_the_one_named_as_here_counts() {
    let (keys, warnings) = set(&[
        ("kafka_num_partitions", "1"),
        ("KAFKA_CFG_NUM_PARTITIONS", "2"),
        ("KAFKA_NUM_PARTITIONS", "3"),
        ("KAFKA_CFG_LOG_DIRS", "/d"),
        ("KAFKA_LOG_DIRS", "/d"),
    ]);
    assert_eq!(keys, ["log.dirs=/d", "num.partitions=3"]);
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    let expected = "KAFKA_CFG_NUM_PARTITIONS: is ignored: KAFKA_NUM_PARTITIONS sets the same key to a different value";
    assert!(warnings.iter().any(|it| it == expected), "{warnings:?}");
}

#[test]
fn lower_case_is_read_where_it_names_a_key() {
    let (keys, _) = set(&[("kafka_num_partitions", "3"), ("kafka_home", "/opt")]);
    assert_eq!(keys, ["num.partitions=3"]);
}

#[test]
fn the_prefix_of_another_image_is_one_warning() {
    let (keys, warnings) = set(&[
        ("KAFKA_CONF_NUM_PARTITIONS", "5"),
        ("KAFKA_CONF_LOG_DIRS", "/d"),
        ("KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR", "1"),
        ("KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE", "false"),
    ]);
    assert_eq!(keys, [""; 0]);
    let [conf, confluent] = &warnings[..] else {
        panic!("{warnings:?}");
    };
    assert!(conf.starts_with("KAFKA_CONF_LOG_DIRS,KAFKA_CONF_NUM_PARTITIONS: "));
    assert!(conf.ends_with("as in KAFKA_LOG_DIRS"), "{conf}");
    assert!(confluent.contains("Confluent's own server"), "{confluent}");
}

#[test]
fn what_encloses_a_value_is_not_a_part_of_it() {
    let (keys, warnings) = set(&[
        ("KAFKA_ADVERTISED_LISTENERS", "\"PLAINTEXT://h:1\"\r"),
        ("KAFKA_BROKER_RACK", " 'a' "),
        ("KAFKA_LISTENERS", "PLAINTEXT://:1 \r\n"),
        ("KAFKA_LOG_DIRS", "\"/a\",\"/b\""),
        ("KAFKA_SSL_KEY_PASSWORD", "\"x\" \r"),
    ]);
    let expected = [
        "advertised.listeners=PLAINTEXT://h:1",
        "broker.rack=a",
        "listeners=PLAINTEXT://:1",
        "log.dirs=\"/a\",\"/b\"",
        "ssl.key.password=\"x\" ",
    ];
    assert_eq!(keys, expected);
    assert_eq!(warnings.len(), 2, "{warnings:?}");
}

#[test]
fn an_empty_value_is_the_default_unless_it_means_something() {
    let (keys, warnings) = set(&[
        ("KAFKA_NUM_PARTITIONS", ""),
        ("KAFKA_NODE_ID", "\"\""),
        ("KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM", ""),
        ("KAFKA_LOG_DIRS", ""),
    ]);
    assert_eq!(
        keys,
        ["log.dirs=", "ssl.endpoint.identification.algorithm="]
    );
    let said = |variable| warnings.iter().any(|it| it.starts_with(variable));
    assert!(said("KAFKA_NUM_PARTITIONS: is empty"), "{warnings:?}");
    assert!(said("KAFKA_NODE_ID: is empty"), "{warnings:?}");
}

#[test]
fn a_single_broker_needs_no_zookeeper() {
    for others in [
        &[][..],
        &[
            ("KAFKA_BROKER_ID", "1"),
            ("KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR", "1"),
        ],
        &[
            ("KAFKA_CFG_BROKER_ID", "0"),
            ("KAFKA_CFG_ZOOKEEPER_CONNECTION_TIMEOUT_MS", "6000"),
        ],
        &[
            ("KAFKA_NODE_ID", "7"),
            ("KAFKA_PROCESS_ROLES", "broker,controller"),
            ("KAFKA_LISTENERS", "PLAINTEXT://:9092,CONTROLLER://:9093"),
            ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
            ("KAFKA_CONTROLLER_QUORUM_VOTERS", "7@kafka:9093"),
        ],
    ] {
        let connect = ("KAFKA_ZOOKEEPER_CONNECT", "zookeeper:2181");
        let variables: Vec<_> = others.iter().copied().chain([connect]).collect();
        let (_, warnings) = set(&variables);
        assert_eq!(warnings.len(), 1, "{warnings:?}");
        assert!(warnings[0].starts_with("KAFKA_ZOOKEEPER_CONNECT: is ignored"));
        let config = start(&variables).expect("starts");
        assert!(config.is_sole_voter());
    }
    let (keys, warnings) = set(&[("KAFKA_CFG_ZOOKEEPER_CONNECT", "")]);
    assert!(keys.is_empty() && warnings.is_empty());
}

#[test]
fn one_of_several_brokers_says_how_they_find_each_other_without_zookeeper() {
    for other in [
        ("KAFKA_BROKER_ID", "2"),
        ("KAFKA_DEFAULT_REPLICATION_FACTOR", "3"),
        ("KAFKA_CFG_OFFSETS_TOPIC_REPLICATION_FACTOR", "2"),
    ] {
        let refusal = start(&[("KAFKA_ZOOKEEPER_CONNECT", "zookeeper:2181"), other]);
        let refusal = refusal.expect_err("no cluster");
        assert!(
            refusal.contains("KAFKA_CONTROLLER_QUORUM_VOTERS="),
            "{refusal}"
        );
    }
}

#[test]
fn hosts_and_ports_of_older_versions_are_listeners() {
    let addresses = |variables: &[(&str, &str)]| {
        let config = start(variables).expect("starts");
        (
            config.listeners.broker[0].bind.to_string(),
            config.listeners.advertised[0].endpoint.to_string(),
        )
    };
    let expected = |bound: &str, advertised: &str| (bound.to_owned(), advertised.to_owned());
    assert_eq!(
        addresses(&[
            ("KAFKA_ADVERTISED_HOST_NAME", "10.0.0.7"),
            ("KAFKA_ADVERTISED_PORT", "19092"),
        ]),
        expected(":9092", "10.0.0.7:19092")
    );
    assert_eq!(
        addresses(&[
            ("KAFKA_ADVERTISED_HOST_NAME", "kafka"),
            ("KAFKA_PORT", "9094")
        ]),
        expected(":9094", "kafka:9094")
    );
    assert_eq!(
        addresses(&[("KAFKA_PORT", "9094"), ("KAFKA_HOST_NAME", "")]),
        expected(":9094", "4f5e6d:9094")
    );
    // Clients have such variables, too.
    assert_eq!(
        addresses(&[("KAFKA_PORT", "9094")]),
        expected("localhost:9092", "localhost:9092")
    );
    // The newer keys count.
    assert_eq!(
        addresses(&[
            ("KAFKA_ADVERTISED_HOST_NAME", "kafka"),
            ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://localhost:9095"),
        ]),
        expected(":9095", "localhost:9095")
    );
}

#[test]
fn a_value_has_the_escapes_of_a_properties_file() {
    let read = |variable, value, key| {
        let mut properties = Properties::new();
        properties.set_environment([(variable, value)]);
        properties.get(key).map(str::to_owned)
    };
    let line = |value| {
        let variable = "KAFKA_CFG_LISTENER_NAME_SASL_SSL_PLAIN_SASL_JAAS_CONFIG";
        read(
            variable,
            value,
            "listener.name.sasl_ssl.plain.sasl.jaas.config",
        )
        .expect("set")
    };
    assert_eq!(
        line("M required \\\r\n  a=\"1\" \\ b=\"2\";"),
        "M required a=\"1\"  b=\"2\";"
    );
    assert_eq!(line(r#"M required a="x\" y";"#), r#"M required a="x\" y";"#);
    let rack = |value| read("KAFKA_BROKER_RACK", value, "broker.rack").expect("set");
    assert_eq!([r"a\u00f1o\\b", r"c\"].map(rack), [r"año\b", r"c\"]);
}
