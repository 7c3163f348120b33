//! `kafka-run-class`: which tool a Java class stands for.

use std::ffi::OsString;

use crate::failure::{CommandFailure, Result};

/// The tool's name.
pub(super) const NAME: &str = "kafka-run-class";

/// The classes of the tools, without their packages, which differ between Kafka's versions.
const CLASSES: &[(&str, &str)] = &[
    ("AclCommand", "kafka-acls"),
    ("BrokerApiVersionsCommand", "kafka-broker-api-versions"),
    ("ClusterTool", "kafka-cluster"),
    ("ConfigCommand", "kafka-configs"),
    ("ConsoleConsumer", "kafka-console-consumer"),
    ("ConsoleProducer", "kafka-console-producer"),
    ("ConsoleShareConsumer", "kafka-console-share-consumer"),
    ("ConsumerGroupCommand", "kafka-consumer-groups"),
    ("DeleteRecordsCommand", "kafka-delete-records"),
    ("DumpLogSegments", "kafka-dump-log"),
    ("FeatureCommand", "kafka-features"),
    ("GetOffsetShell", "kafka-get-offsets"),
    ("LeaderElectionCommand", "kafka-leader-election"),
    ("LogDirsCommand", "kafka-log-dirs"),
    ("MetadataQuorumCommand", "kafka-metadata-quorum"),
    ("ProducerPerformance", "kafka-producer-perf-test"),
    ("ReassignPartitionsCommand", "kafka-reassign-partitions"),
    ("ShareGroupCommand", "kafka-share-groups"),
    ("StorageTool", "kafka-storage"),
    ("TopicCommand", "kafka-topics"),
    ("TransactionsCommand", "kafka-transactions"),
];

/// The tool for the class in the first word, and the remaining words.
///
/// # Errors
/// The class is missing, or is none of Kafka's tools that kcli has.
pub(super) fn tool(words: &[OsString]) -> Result<(&'static str, &[OsString])> {
    let (class, words) = words
        .split_first()
        .ok_or_else(|| CommandFailure::usage(format!("usage: {NAME} CLASS [OPTIONS]")))?;
    let class = class.to_string_lossy();
    let of_kafka = class
        .strip_prefix("org.apache.")
        .unwrap_or(&class)
        .strip_prefix("kafka.");
    let name = of_kafka.and_then(|path| path.rsplit('.').next());
    let found = CLASSES.iter().find(|(known, _)| Some(*known) == name);
    found.map(|(_, tool)| (*tool, words)).ok_or_else(|| {
        let known: Vec<_> = CLASSES.iter().map(|(known, _)| *known).collect();
        CommandFailure::usage(format!("{class}: kcli cannot run Java classes")).hint(format!(
            "kcli has replacements for Kafka's {}",
            known.join(", ")
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_class_of_any_kafka_version_names_its_tool() {
        let found = |class: &str| tool(&[class.into()]).ok().map(|(name, _)| name);
        assert_eq!(
            found("kafka.tools.GetOffsetShell"),
            Some("kafka-get-offsets")
        );
        assert_eq!(
            found("org.apache.kafka.tools.GetOffsetShell"),
            Some("kafka-get-offsets")
        );
        assert_eq!(found("com.example.ConsoleProducer"), None);
        assert_eq!(found("kafka.tools.JmxTool"), None);
    }
}
