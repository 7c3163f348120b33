//! Recognizes a configuration that describes one of several brokers but no quorum, as files written for ZooKeeper do.
//! Each such broker would become a cluster of its own.

use super::listen::CONTROLLER_NAMES;
use super::quorum::{BOOTSTRAP, VOTERS};
use super::roles::ROLES;
use crate::properties::Properties;

/// Any of these shows that the configuration was written for KRaft.
pub(crate) const KRAFT_KEYS: [&str; 4] = [ROLES, VOTERS, BOOTSTRAP, CONTROLLER_NAMES];

/// A value above 1 is possible only with several brokers.
const REPLICATION_KEYS: [&str; 5] = [
    "default.replication.factor",
    "min.insync.replicas",
    "offsets.topic.replication.factor",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
];

/// The ids that single brokers have: the first of a count from 0 or 1, and the first that ZooKeeper generates.
const FIRST_IDS: [i64; 4] = [-1, 0, 1, 1001];

/// The key and value that suggest several brokers, if there is one. `value_of` looks a key up.
pub(crate) fn sign_of_several_brokers<'v>(
    value_of: impl Fn(&str) -> Option<&'v str>,
) -> Option<(&'static str, i64)> {
    let number = |key: &'static str| Some((key, value_of(key)?.trim().parse::<i64>().ok()?));
    let is_set = |key: &&str| value_of(key).is_some_and(|value| !value.trim().is_empty());
    let mut factors = REPLICATION_KEYS.into_iter().filter_map(number);
    // A KRaft node needs an id even when it is alone, and any id is common there.
    let mut ids = ["broker.id", "node.id"]
        .into_iter()
        .filter(|_| !KRAFT_KEYS.iter().any(is_set))
        .filter_map(number);
    factors
        .find(|(_, factor)| *factor > 1)
        .or_else(|| ids.find(|(_, id)| !FIRST_IDS.contains(id)))
}

/// The lines that make this broker one of three KRaft nodes, each on a new, indented line.
#[must_use]
pub fn quorum_lines(properties: &Properties) -> String {
    let value_of = |key: &str| properties.get(key).map(str::trim).filter(|v| !v.is_empty());
    let id = value_of("node.id").or_else(|| value_of("broker.id"));
    let id = id.and_then(|id| id.parse::<u32>().ok()).unwrap_or(1);
    let listeners = value_of("listeners").unwrap_or("PLAINTEXT://:9092");
    let port = if listeners.contains(":9093") {
        19093
    } else {
        9093
    };
    let voters = [1, 2, 3].map(|n| format!("ID{n}@HOST{n}:{port}"));
    let mut lines = vec![
        format!("{ROLES}=broker,controller"),
        format!("node.id={id}"),
        format!("{CONTROLLER_NAMES}=CONTROLLER"),
        "# CONTROLLER has no authentication. `kcli security init` writes the files of a secured cluster.".to_owned(),
        format!("listeners={listeners},CONTROLLER://:{port}"),
        "# The same on all nodes: the node.id and the address of each of the three.".to_owned(),
        format!("{VOTERS}={}", voters.join(",")),
    ];
    let protocols = "listener.security.protocol.map";
    lines.extend(value_of(protocols).map(|map| format!("{protocols}={map},CONTROLLER:PLAINTEXT")));
    lines.iter().flat_map(|line| ["\n    ", line]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::{QuorumVoters, ServerConfig, StartupContext};

    fn build(text: &str) -> ServerConfig {
        let context = StartupContext {
            host_name: "box.example".to_owned(),
            has_file: true,
        };
        let properties = Properties::parse(text).expect("a properties file");
        ServerConfig::new(properties, &context).unwrap_or_else(|problems| panic!("{problems}"))
    }

    #[test]
    fn a_broker_of_several_without_a_quorum_gets_a_warning() {
        for (text, key) in [
            ("broker.id=2", Some("broker.id")),
            ("min.insync.replicas=2", Some("min.insync.replicas")),
            (
                "process.roles=broker,controller\nnode.id=1\ndefault.replication.factor=3",
                Some("default.replication.factor"),
            ),
            ("broker.id=0\noffsets.topic.replication.factor=1", None),
            ("process.roles=broker,controller\nnode.id=7", None),
        ] {
            let config = build(text);
            assert_eq!(config.sign_of_several_brokers, key, "{text}");
            let mut warnings = config.warnings.iter();
            let is_warned = warnings.any(|warning| warning.message.contains(VOTERS));
            assert_eq!(is_warned, key.is_some(), "{text}");
        }
    }

    #[test]
    fn the_suggested_lines_make_a_valid_voter() {
        for text in [
            "",
            "broker.id=0",
            "broker.id=1003\ndefault.replication.factor=3",
            "broker.id=2\nlisteners=IN://:9092,OUT://:9093\ninter.broker.listener.name=IN\n\
             listener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT",
        ] {
            let lines = quorum_lines(&Properties::parse(text).expect("a properties file"));
            let (_, own) = lines.split_once("node.id=").expect("an id");
            let own = own.lines().next().expect("a value");
            let lines = lines
                .replace("ID1", own)
                .replace("ID2", "8")
                .replace("ID3", "9");
            let config = build(&format!("{text}{lines}"));
            assert!(matches!(config.quorum, QuorumVoters::Voters(voters) if voters.len() == 3));
            assert_eq!(config.sign_of_several_brokers, None);
        }
    }
}
