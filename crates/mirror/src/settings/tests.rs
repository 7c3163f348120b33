use std::time::Duration;

use config::Properties;

use super::{MirrorKeyError, MirrorSettings};

const TWO: &str = "clusters = A, B\nA.bootstrap.servers = a:1\nB.bootstrap.servers = b:2, c:3\n";

fn read(more: &str) -> Result<MirrorSettings, MirrorKeyError> {
    MirrorSettings::read(&Properties::parse(&format!("{TWO}{more}")).unwrap())
}

#[test]
fn a_flow_that_preserves_offsets_excludes_the_position_topic_in_its_source() {
    for (lines, expected) in [
        (
            "preserve.offsets=true\nB.offset.storage.topic=p",
            [true, false],
        ),
        (
            "preserve.offsets=true\noffset.storage.topic=p",
            [false, false],
        ),
        ("offset.storage.topic=p", [true, true]),
    ] {
        let settings = read(&format!("A->B.enabled=true\nB->A.enabled=true\n{lines}")).unwrap();
        let selected = settings.flows.iter().map(|flow| flow.rules.topics.has("p"));
        assert_eq!(Vec::from_iter(selected), expected, "{lines}");
    }
}

#[test]
fn a_flow_that_preserves_offsets_excludes_only_what_the_file_names() {
    for (lines, is_selected) in [
        ("", false),
        ("preserve.offsets=true", true),
        (
            "preserve.offsets=true\ntopics.exclude=db.*\ngroups.exclude=connect-.*",
            false,
        ),
    ] {
        let settings = read(&format!("A->B.enabled=true\n{lines}")).unwrap();
        let rules = &settings.flows[0].rules;
        let selected = [
            rules.topics.has("db.replica"),
            rules.groups.has("connect-s3"),
        ];
        assert_eq!(selected, [is_selected; 2], "{lines}");
    }
}

#[test]
fn the_keys_of_a_flow_count_before_those_of_all() {
    let text = "A->B.enabled = TRUE \ntopics = x\nA->B.topics = orders, pay-.*\nreplication.factor=1\n\
                B.security.protocol=SSL\nemit.checkpoints.interval.seconds=-1\ntasks.max=4\nA->B.topic=t";
    let settings = read(text).unwrap();
    let [there, back] = &settings.flows[..] else {
        panic!("{settings:?}")
    };
    assert!(
        there.is_enabled && !back.is_enabled,
        "only heartbeats go back"
    );
    let chosen = ["orders", "pay-1", "x", "orders2"].map(|it| there.rules.topics.has(it));
    assert_eq!(chosen, [true, true, false, false]);
    assert_eq!(there.rules.replication_factor, Some(1));
    assert_eq!(there.rules.emit_checkpoints, None);
    assert_eq!(back.rules.emit_heartbeats, Some(Duration::from_secs(1)));
    assert!(there.target.security.is_encrypted() && !there.source.security.is_encrypted());
    let notes = [
        "A->B.topic has no effect; did you mean A->B.topics?",
        "tasks.max has no effect",
    ];
    assert_eq!(settings.notes, notes);
}

#[test]
fn a_wrong_file_is_refused_with_the_key_and_the_cause() {
    let identity =
        "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
    let both = format!("{identity}\nA->B.enabled=true\nB->A.enabled=true");
    for (text, expected) in [
        ("", "A->B.enabled: no flow is enabled"),
        (
            "A->B.enabled=yes",
            "A->B.enabled: `yes` is neither false nor true",
        ),
        ("a->b.enabled=true", "a->b.enabled: does not name a flow"),
        ("A -> B.enabled=true", "A: does not name a flow"),
        ("A->B.topics=t # only this", "A->B.topics: "),
        ("A->B.topics=*", "A->B.topics: invalid regular expression"),
        (
            "replication.policy.class=com.example.Own",
            "replication.policy.class: Java classes",
        ),
        ("clusters=A, B, C", "C.bootstrap.servers: is missing"),
        ("clusters=A", "clusters: a mirror needs two"),
        (
            "replication.policy.separator=A",
            "clusters: `A` contains the separator",
        ),
        (&both, "A->B.enabled: the same topics keep their names"),
    ] {
        let message = read(text).unwrap_err().to_string();
        assert!(message.starts_with(expected), "{text}: {message}");
    }
    assert!(read(&format!("{both}\nA->B.topics=a.*\nB->A.topics=b.*")).is_ok());
}

#[test]
fn schemas_are_synced_unless_excluded_and_never_also_copied_into_the_same_topic() {
    let identity = "replication.policy.class=IdentityReplicationPolicy";
    for (text, syncs_schemas, copies_topic) in [
        (String::new(), true, true),
        ("topics=orders".to_owned(), true, false),
        ("topics.exclude=_.*".to_owned(), false, false),
        (
            "topics.exclude=_.*\nsync.schemas.enabled=true".to_owned(),
            true,
            false,
        ),
        (identity.to_owned(), true, false),
        (
            format!("{identity}\nA->B.sync.schemas.enabled=false"),
            false,
            true,
        ),
    ] {
        let settings = read(&format!("A->B.enabled=true\n{text}")).unwrap();
        let flow = &settings.flows[0];
        let chosen = ["_schemas", "orders", "__internal"].map(|name| flow.rules.topics.has(name));
        assert_eq!(flow.syncs_schemas, syncs_schemas, "{text}");
        assert_eq!(chosen, [copies_topic, true, false], "{text}");
    }
}

#[test]
fn an_alias_names_the_copies_but_not_the_positions() {
    for line in [
        "source.cluster.alias=west",
        "A->B.source.cluster.alias=west",
        "A.alias=west",
    ] {
        let settings = read(&format!(
            "A->B.enabled=true\ntarget.cluster.alias=east\n{line}"
        ))
        .unwrap();
        let names: Vec<_> = settings.flows.iter().map(super::FlowConfig::name).collect();
        assert_eq!(names, ["west->east", "east->west"], "{line}");
        let own = &settings.flows[0].rules.own_topics;
        assert_eq!(
            (&*own.positions, &*own.group),
            ("mm2-offsets.A.internal", "A-mm2")
        );
        assert_eq!(settings.notes, [""; 0]);
    }
}

#[test]
fn a_key_that_decides_names_or_contents_is_never_only_a_note() {
    for (lines, expected) in [
        ("source.cluster.alias=", "IdentityReplicationPolicy"),
        ("replication.policy.separator=", "IdentityReplicationPolicy"),
        ("A->B.target.cluster.alias=e.u", "not the separator"),
        ("source.cluster.alias=B", "both have the alias"),
        ("source.cluster.alias=x\nB->A.enabled=true", "one alias"),
        ("B->A.enabled=false # passive", "a line of its own"),
        ("transforms=mask", "byte for byte"),
        ("A->B.transforms=mask", "byte for byte"),
        (
            "B.value.converter=org.apache.kafka.connect.json.JsonConverter",
            "byte for byte",
        ),
        (
            "key.converter=com.example.ByteArrayConverter",
            "byte for byte",
        ),
        (
            "A->B.producer.override.interceptor.classes=a.B",
            "byte for byte",
        ),
        ("A.consumer.auto.offset.reset=latest", "first record"),
        ("source.consumer.auto.offset.reset=latest", "first record"),
        (
            "A->B.source.consumer.auto.offset.reset=none",
            "first record",
        ),
        ("A.sasl.oauthbearer.assertion.file=/a", "never ignored"),
        ("errors.tolerance=all", "no record is skipped"),
        ("A->B.offsets.storage.topic=t", "offset.storage.topic"),
        ("forwarding.admin.class=a.B", "Java classes"),
        ("A->B.connector.class=a.B", "Java classes"),
        (
            "A->B.target.cluster.bootstrap.servers=a:1",
            "write B.bootstrap.servers",
        ),
        (
            "A->B.consumer.security.protocol=SSL",
            "write A.security.protocol",
        ),
        (
            "A->B.producer.ssl.engine.factory.class=a.B",
            "never ignored",
        ),
    ] {
        let message = read(&format!("A->B.enabled=true\n{lines}"))
            .expect_err(lines)
            .to_string();
        assert!(message.contains(expected), "{lines}: {message}");
    }
    for line in [
        "transforms=",
        "transforms.unused.type=a.B",
        "B->A.transforms=mask",
        "value.converter=org.apache.kafka.connect.converters.ByteArrayConverter",
        "A.consumer.auto.offset.reset=EARLIEST",
        "B.consumer.auto.offset.reset=latest",
        "A->B.producer.override.bootstrap.servers=b:2, c:3",
        "A->B.producer.override.linger.ms=5",
        "A->B.consumer.client.dns.lookup=use_all_dns_ips",
    ] {
        let settings = read(&format!("A->B.enabled=true\n{line}")).expect(line);
        assert_eq!(settings.notes.len(), 1, "{line}");
    }
    let settings = read("A->B.enabled=true\nconfig.properties.blacklist=retention.ms").unwrap();
    assert!(
        settings.flows[0]
            .rules
            .configs_excluded
            .matches("retention.ms")
    );
}
