//! Tells the operator what the bucket restores, what it does not, and what to do next.

use std::collections::BTreeSet;
use std::time::Duration;

use metadata::{MetadataImage, RemoteGeneration, TieredState, TieringMode};
use types::{NodeId, SCHEMAS_TOPIC, TimestampMs, is_internal_topic};

use super::partitions::RestoredPartition;
use super::pointer::enabling_config;
use crate::backup::time;

pub(super) fn describe(
    backup: &MetadataImage,
    partitions: &[RestoredPartition<'_>],
    generation: &RemoteGeneration,
    brokers: &BTreeSet<NodeId>,
    transaction_timeout: Duration,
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
    let safe_times = safe_times(backup, partitions, transaction_timeout);
    let safe_lines = safe_times
        .iter()
        .map(|(ms, found)| match found.complete_until {
            Some(_) => format!("{}  {}", time(*ms), found.topic.name()),
            None => format!(
                "{}  {} (the bucket proves nothing for {})",
                time(*ms),
                found.topic.name(),
                found.name()
            ),
        });
    let rewind_ms = safe_times.first().map(|(ms, _)| *ms);
    let sections = [
        (
            "Records in the bucket (disks that have survived may add later ones)",
            table(partitions),
        ),
        (
            "Topics are certain to be complete up to these times (an idle partition counts as one whose uploads were behind)",
            safe_lines.collect(),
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
        ("Next steps", next_steps(generation, brokers, rewind_ms)),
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

/// For each of the users' topics in the bucket, the time before which no offset commit depends on its lost records, and the
/// partition that limits it. The earliest is first.
///
/// A transaction can commit offsets before it appends its last record, so the longest transaction is subtracted.
fn safe_times<'a, 'b>(
    backup: &MetadataImage,
    partitions: &'a [RestoredPartition<'b>],
    transaction_timeout: Duration,
) -> Vec<(TimestampMs, &'a RestoredPartition<'b>)> {
    let margin_ms = i64::try_from(transaction_timeout.as_millis()).unwrap_or(i64::MAX);
    let topics = partitions.chunk_by(|a, b| a.topic.id() == b.topic.id());
    let in_bucket = topics.filter(|all| {
        let name: &str = all[0].topic.name();
        let is_enabled = enabling_config(backup, name).is_none()
            || all.iter().any(|found| found.records().is_some());
        is_enabled && !is_internal_topic(name) && name != SCHEMAS_TOPIC
    });
    let limiting = in_bucket.filter_map(|all| all.iter().min_by_key(|found| found.complete_until));
    let mut times = Vec::from_iter(limiting.map(|found| {
        let ms = found.complete_until.unwrap_or(0).saturating_sub(margin_ms);
        (ms.max(0), found)
    }));
    times.sort_by_key(|(ms, _)| *ms);
    times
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
    rewind_ms: Option<TimestampMs>,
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
    steps.extend(rewind_ms.map(|ms| format!(
        "Unless all disks have survived, rewind the groups before clients start, so that lost output is produced again:\n       \
         kcli group rewind --all --to @{}\n     \
         This is the earliest of the times above. You may leave out the topics that no consumer writes to.",
        time(ms)
    )));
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
