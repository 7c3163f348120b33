//! Tells the operator what the bucket restores, what it does not, and what to do next.

use std::collections::BTreeSet;

use metadata::{MetadataImage, RemoteGeneration, TieredState, TieringMode};
use types::NodeId;

use super::partitions::RestoredPartition;
use super::pointer::enabling_config;
use super::rewind::RewindAdvice;
use crate::backup::time;

pub(super) fn describe(
    backup: &MetadataImage,
    partitions: &[RestoredPartition<'_>],
    generation: &RemoteGeneration,
    brokers: &BTreeSet<NodeId>,
    rewind: Option<&RewindAdvice<'_>>,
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
    let mut cut = Vec::new();
    for found in partitions {
        cut.extend(found.cut_transactions.iter().map(|(producer, offset)| {
            format!(
                "{}: producer {producer}, from offset {offset}",
                found.name()
            )
        }));
    }
    let sections = [
        (
            "Records in the bucket (disks that have survived may add later ones)",
            table(partitions),
        ),
        (
            "Topics are certain to be complete up to these times",
            rewind.map(complete_times).unwrap_or_default(),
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
            "WARNING: objects are missing or damaged, so these partitions may lack records",
            problems(partitions),
        ),
        (
            "WARNING: these groups may have committed input whose output is lost, and skip it unless they are rewound",
            rewind.map(groups_ahead).unwrap_or_default(),
        ),
        ("Next steps", next_steps(generation, brokers, rewind)),
    ];
    let sections = sections.iter().filter(|(_, lines)| !lines.is_empty());
    let sections = sections.map(|(title, lines)| format!("\n{title}:\n  {}", lines.join("\n  ")));
    sections.collect::<Vec<_>>().join("\n")
}

/// A line for each missing or damaged object.
pub(super) fn problems(partitions: &[RestoredPartition<'_>]) -> Vec<String> {
    let lines = partitions.iter().flat_map(|found| {
        (found.problems.iter()).map(|problem| format!("{}: {problem}", found.name()))
    });
    lines.collect()
}

fn complete_times(rewind: &RewindAdvice<'_>) -> Vec<String> {
    let header = format!("{:20}  {:20}  TOPIC", "COMPLETE UNTIL", "REWIND TO");
    let rows = rewind.limits.iter().map(|found| {
        let (rewind_to, topic) = (time(rewind.rewind_ms(found)), found.topic.name());
        match found.complete_until {
            Some(ms) => format!("{}  {rewind_to}  {topic}", time(ms)),
            None => format!(
                "{:20}  {rewind_to}  {topic} (the bucket proves nothing for {})",
                "-",
                found.name()
            ),
        }
    });
    std::iter::once(header).chain(rows).collect()
}

fn groups_ahead(rewind: &RewindAdvice<'_>) -> Vec<String> {
    let others = "share groups, or groups whose commits cannot be read";
    let others = rewind.has_other_groups.then(|| others.to_owned());
    let names = rewind.groups.iter();
    let names = names.map(|group| group.escape_debug().to_string());
    names.chain(others).collect()
}

fn rewind_step(rewind: &RewindAdvice<'_>) -> Option<String> {
    let earliest = rewind.limits.first()?;
    let complete = earliest.complete_until.map_or_else(
        || "The bucket does not prove up to which time all its topics are complete.".to_owned(),
        |ms| format!("All topics in the bucket are complete up to {}.", time(ms)),
    );
    let advice = if groups_ahead(rewind).is_empty() {
        "No restored offset commit is newer.\n     \
         Rewind the groups before clients start only if some, but not all, disks have survived"
    } else {
        "Later output may be lost although its input counts as processed.\n     \
         Unless all disks have survived, rewind the groups before clients start, or they skip that input for good"
    };
    Some(format!(
        "{complete} {advice}:\n       kcli group rewind --all --to @{}\n       kcli remote flush",
        time(rewind.rewind_ms(earliest))
    ))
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

fn next_steps(
    generation: &RemoteGeneration,
    brokers: &BTreeSet<NodeId>,
    rewind: Option<&RewindAdvice<'_>>,
) -> Vec<String> {
    let brokers: Vec<_> = brokers.iter().map(ToString::to_string).collect();
    let mut steps = vec![
        "Run this command on the other controllers, if there are any, and start all nodes."
            .to_owned(),
        format!(
            "Check `kcli cluster health`. The partitions wait for these brokers: {}.",
            brokers.join(", ")
        ),
    ];
    steps.extend(rewind.and_then(rewind_step));
    steps.push(format!(
        "If the original cluster is gone for good, run `kcli remote take-over`. Never run it in a rehearsal.\n     \
         Until then this cluster (generation {}) deletes no earlier objects and starts no embedded mirror.",
        generation.current
    ));
    (1..)
        .zip(steps)
        .map(|(number, step)| format!("{number}. {step}"))
        .collect()
}

impl RestoredPartition<'_> {
    fn name(&self) -> String {
        format!("{}-{}", self.topic.name(), self.index)
    }

    /// The pointer, if it has any records.
    pub(super) fn records(&self) -> Option<&TieredState> {
        self.state.as_ref().filter(|state| !state.is_empty())
    }
}
