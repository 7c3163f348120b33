//! Tells the operator what the bucket restores, what it does not, and what to do next.

use std::collections::BTreeSet;

use metadata::{MetadataImage, RemoteGeneration, TieredState, TieringMode};
use types::NodeId;

use super::partitions::RestoredPartition;
use super::pointer::enabling_config;
use crate::backup::time;

pub(super) fn describe(
    backup: &MetadataImage,
    partitions: &[RestoredPartition<'_>],
    generation: &RemoteGeneration,
    brokers: &BTreeSet<NodeId>,
) -> String {
    let (mut empty, mut enabled) = (Vec::new(), Vec::new());
    for all in partitions.chunk_by(|a, b| a.topic.id() == b.topic.id()) {
        let name = all[0].topic.name();
        let count = all.iter().filter(|found| found.records().is_none()).count();
        if count == all.len() {
            empty.push(name.to_string());
        } else if count > 0 {
            empty.push(format!("{name}: {count} of {} partitions", all.len()));
        }
        let mut states = all.iter().filter_map(|found| found.state);
        if states.any(|state| state.mode != TieringMode::Disabled) {
            enabled.extend(enabling_config(backup, name).map(|_| name.to_string()));
        }
    }
    let (mut cut, mut problems) = (Vec::new(), Vec::new());
    for found in partitions {
        cut.extend(found.cut_transactions.iter().map(|(producer, offset)| {
            format!(
                "{}: producer {producer}, from offset {offset}",
                found.name()
            )
        }));
        problems
            .extend((found.problems.iter()).map(|problem| format!("{}: {problem}", found.name())));
    }
    let sections = [
        (
            "Records in the bucket (disks that have survived may add later ones)",
            table(partitions),
        ),
        (
            "Without records in the bucket, and so empty unless their disks have survived",
            empty,
        ),
        (
            "Committed transactions that may lack their last records",
            cut,
        ),
        (
            "Tiering was enabled after the backup and stays enabled; check retention and cleanup.policy of",
            enabled,
        ),
        (
            "WARNING: objects are missing or damaged, so these partitions may lack records or stay offline",
            problems,
        ),
        ("Next steps", next_steps(generation, brokers)),
    ];
    let sections = sections.iter().filter(|(_, lines)| !lines.is_empty());
    let sections = sections.map(|(title, lines)| format!("\n{title}:\n  {}", lines.join("\n  ")));
    sections.collect::<Vec<_>>().join("\n")
}

fn table(partitions: &[RestoredPartition<'_>]) -> Vec<String> {
    let with_records = || (partitions.iter()).filter_map(|found| Some((found, found.records()?)));
    let Some(width) = with_records().map(|(found, _)| found.name().len()).max() else {
        return Vec::new();
    };
    let header = [
        "PARTITION",
        "MODE",
        "START",
        "END",
        "BYTES",
        "LAST TIMESTAMP",
    ]
    .map(str::to_owned);
    let width = width.max(header[0].len());
    let rows = with_records().map(|(found, state)| {
        let is_copied = state.mode == TieringMode::Copied;
        [
            found.name(),
            if is_copied { "copied" } else { "tiered" }.to_owned(),
            state.start_offset.to_string(),
            state.end_offset.to_string(),
            state.bytes.to_string(),
            found.last_timestamp.map_or_else(|| "-".to_owned(), time),
        ]
    });
    let line = |[name, mode, start, end, bytes, last]: [String; 6]| {
        format!("{name:width$}  {mode:6} {start:>12} {end:>12} {bytes:>14}  {last}")
    };
    std::iter::once(header).chain(rows).map(line).collect()
}

fn next_steps(generation: &RemoteGeneration, brokers: &BTreeSet<NodeId>) -> Vec<String> {
    let brokers: Vec<_> = brokers.iter().map(ToString::to_string).collect();
    vec![
        "1. Run this command on the other controllers, if there are any, and start all nodes.".to_owned(),
        format!("2. Check `kcli cluster health`. The partitions wait for these brokers: {}.", brokers.join(", ")),
        "3. If the original cluster is gone for good, run `kcli remote take-over`. Never run it in a rehearsal.".to_owned(),
        format!(
            "   Until then this cluster (generation {}) deletes no earlier objects and starts no embedded mirror.",
            generation.current
        ),
    ]
}

impl RestoredPartition<'_> {
    fn name(&self) -> String {
        format!("{}-{}", self.topic.name(), self.index)
    }

    /// The pointer, if it has any records.
    fn records(&self) -> Option<&TieredState> {
        self.state.as_ref().filter(|state| !state.is_empty())
    }
}
