//! The result of the check, for the operator.

use std::collections::BTreeMap;

use config::server::ServerConfig;
use metadata::{ConfigResourceType, MetadataImage};
use storage::adoption::KafkaShutdown;

use super::findings::{AdoptionFindings, counted};
use super::kraft::KraftMetadataLog;
use super::logs::{KafkaNodeLogs, is_replica};
use super::progress::size;
use crate::settings;

/// What this node has of a topic.
#[derive(Clone, Copy, Default)]
struct Share {
    replica_count: usize,
    record_count: u64,
    size_bytes: u64,
    old_segment_count: usize,
}

pub(super) fn text(
    config: &ServerConfig,
    kafka: &KraftMetadataLog,
    image: &MetadataImage,
    logs: &KafkaNodeLogs,
    findings: &AdoptionFindings,
) -> String {
    let idle = settings::without_effect(config).into_iter();
    let idle = idle.map(|(key, why)| format!("{key}: {why}"));
    let warnings = config.warnings.iter();
    let warnings = warnings.map(|it| format!("{}: {}", it.key, it.message));
    let notes = findings.notes.iter().cloned().chain(idle).chain(warnings);
    let mut parts = vec![node(config, kafka, image, logs)];
    parts.extend((image.topic_count() > 0).then(|| topics(config, image, logs)));
    for (title, lines) in [
        ("Not migrated", &findings.left_behind),
        ("Notes", &notes.collect()),
        ("Blocking problems", &findings.obstacles),
    ] {
        if !lines.is_empty() {
            parts.push(format!("{title}:\n  {}\n", lines.join("\n  ")));
        }
    }
    parts.join("\n")
}

fn node(
    config: &ServerConfig,
    kafka: &KraftMetadataLog,
    image: &MetadataImage,
    logs: &KafkaNodeLogs,
) -> String {
    let roles = match (config.roles.broker, config.roles.controller) {
        (true, true) => "broker and controller",
        (true, false) => "broker",
        (false, _) => "controller",
    };
    let kinds = [
        ConfigResourceType::Topic,
        ConfigResourceType::Broker,
        ConfigResourceType::Group,
        ConfigResourceType::ClientMetrics,
    ];
    let configs = kinds.iter().flat_map(|kind| image.config_resources(*kind));
    let config_count: usize = configs.map(|(_, configs)| configs.len()).sum();
    let mut users: Vec<_> = image.scram_credentials().map(|it| it.0).collect();
    users.dedup();
    let (epoch, offset) = kafka.end;
    let mut rows = vec![
        ("cluster", image.cluster_id().unwrap_or_default().to_owned()),
        ("node", format!("{}, {roles}", config.node_id)),
        ("metadata", format!("up to offset {offset}, epoch {epoch}")),
        ("brokers", counted(image.brokers().map(|it| it.id))),
        ("configs", config_count.to_string()),
        ("ACLs", image.acls().len().to_string()),
        ("users", counted(users.into_iter())),
        ("quotas", image.quotas().iter().count().to_string()),
    ];
    for dir in &logs.dirs {
        let ending = match dir.kafka.ending {
            KafkaShutdown::Clean { .. } => "closed by Kafka",
            KafkaShutdown::Killed => "Kafka was killed",
            KafkaShutdown::MachineDown => "not closed by Kafka",
        };
        let bytes = size(dir.logs.iter().map(|(_, log)| log.size_bytes).sum());
        let (place, count) = (dir.kafka.path.display(), dir.logs.len());
        let text = format!("{place}: {count} logs, {bytes} verified; {ending}");
        rows.push(("directory", text));
    }
    if config.roles.broker {
        let found = &logs.coordinators;
        let others = found.groups.difference(&found.streams_groups);
        rows.extend([
            ("groups", counted(others)),
            ("share groups", counted(found.share_groups.iter())),
            ("streams groups", counted(found.streams_groups.iter())),
            ("committed offsets", found.offset_count.to_string()),
            ("open transactions", counted(found.open_transactions.iter())),
        ]);
    }
    let lines = rows.iter().map(|(name, text)| format!("{name:19}{text}\n"));
    lines.collect()
}

fn topics(config: &ServerConfig, image: &MetadataImage, logs: &KafkaNodeLogs) -> String {
    let mut shares: BTreeMap<&str, Share> = BTreeMap::new();
    let own = logs.all();
    for (name, log) in own.filter(|(name, log)| is_replica(image, config.node_id, name, log)) {
        let share = shares.entry(&name.topic).or_default();
        share.replica_count += 1;
        share.record_count += log.record_count;
        share.size_bytes += log.size_bytes;
        share.old_segment_count += log.old_segments().count();
    }
    let titles = [
        "TOPIC",
        "ID",
        "PARTITIONS",
        "HERE",
        "RECORDS",
        "SIZE",
        "OLD-SEGMENTS",
    ];
    let mut rows = vec![titles.map(str::to_owned)];
    rows.extend(image.topics().map(|topic| {
        let share = shares.get(&**topic.name()).copied().unwrap_or_default();
        [
            topic.name().to_string(),
            topic.id().to_string(),
            topic.partition_count().to_string(),
            share.replica_count.to_string(),
            share.record_count.to_string(),
            size(share.size_bytes),
            share.old_segment_count.to_string(),
        ]
    }));
    let widths: [usize; 7] =
        std::array::from_fn(|i| rows.iter().map(|row| row[i].len()).max().unwrap_or(0));
    let line = |row: &[String; 7]| {
        let cells = row.iter().zip(widths).enumerate();
        let cells = cells.map(|(i, (cell, width))| match i {
            0 | 1 => format!("{cell:width$}"),
            _ => format!("{cell:>width$}"),
        });
        cells.collect::<Vec<_>>().join("  ") + "\n"
    };
    rows.iter().map(line).collect()
}
