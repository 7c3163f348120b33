//! Answers to options that Kafka's tools had once.

use crate::failure::CommandFailure;

/// The answer to `--broker-list`.
pub(crate) fn broker_list(servers: &str) -> CommandFailure {
    CommandFailure::usage("--broker-list was removed from Kafka's tools in 4.0")
        .hint(format!("use --bootstrap-server {servers}, or -b {servers}"))
}

/// The answer to `--zookeeper`.
pub(crate) fn zookeeper() -> CommandFailure {
    CommandFailure::usage("--zookeeper is not supported: Kafka's tools no longer use ZooKeeper")
        .hint("use --bootstrap-server with the address of a broker, usually port 9092")
}
