//! The topics that brokers and their providers use themselves, although the metadata does not mark them as internal.

use crate::settings::NameFilter;

/// `__` alone does not tell: Debezium's heartbeats and MSK Connect's offsets have such names, and belong to applications.
const PREFIXES: [&str; 10] = [
    "__amazon_msk_canary",
    "__consumer_offsets",
    "__internal_confluent",
    "__redpanda",
    "__remote_log_metadata",
    "__strimzi_canary",
    "__transaction_state",
    "_confluent",
    "_redpanda",
    "confluent-audit-log-events",
];
/// The state of ksqlDB's queries.
const OF_APPLICATIONS: &str = "_confluent-ksql";

/// Whether the topic stays with its cluster, which keeps writing to it and may fail if it is closed. A pattern that ends
/// with a wildcard does not select such a topic, but its name does.
pub(super) fn stays(name: &str, choice: &NameFilter) -> bool {
    PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        && !name.starts_with(OF_APPLICATIONS)
        && choice.included.matches(&format!("{name} "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_system_topic_stays_unless_it_is_named() {
        let all = NameFilter::all();
        for name in [
            "__amazon_msk_canary_state",
            "_confluent-metrics",
            "_redpanda.audit_log",
        ] {
            assert!(stays(name, &all), "{name}");
            assert!(!stays(
                name,
                &NameFilter::of_names(&[name.to_owned()]).unwrap()
            ));
        }
        for name in [
            "_schemas",
            "__debezium-heartbeat.db",
            "_confluent-ksql-q_command_topic",
        ] {
            assert!(!stays(name, &all), "{name}");
        }
    }
}
