//! `--reset-offsets`: `kcli group reset` plans it.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use client::Admin;
use inspect::groups::{GroupOffsetKind, OffsetChange, ResetTarget, describe_one};
use types::{Clock as _, ErrorCode, SystemClock};

use crate::cmd::group::{ResetTargetArgs, plan_group};
use crate::compat::columns::{self, row};
use crate::compat::message::{self, refused_with_class as refused};
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::output::{note, print_text};

/// The options of `--reset-offsets`.
#[derive(Debug, Args)]
pub(in crate::compat) struct CompatResetOffsetsArgs {
    /// Apply the reset
    #[arg(long, requires = "reset_offsets")]
    execute: bool,
    /// Show the new offsets without applying them (the default)
    #[arg(long, requires = "reset_offsets", conflicts_with = "execute")]
    dry_run: bool,
    /// Print the new offsets as CSV (topic,partition,offset) for --from-file
    #[arg(long, requires = "reset_offsets")]
    export: bool,
    /// All topics for which the group has offsets
    #[arg(long, conflicts_with = "topic", requires = "reset_offsets")]
    all_topics: bool,
    #[command(flatten)]
    place: CompatResetTargetArgs,
}

#[derive(Debug, Args)]
#[group(multiple = false, requires = "reset_offsets")]
struct CompatResetTargetArgs {
    /// Reset to the earliest offset
    #[arg(long)]
    to_earliest: bool,
    /// Reset to the latest offset
    #[arg(long)]
    to_latest: bool,
    /// Reset to the current offset
    #[arg(long)]
    to_current: bool,
    /// Reset to the offset at a time: 2026-01-31T12:00:00.000
    #[arg(long, value_name = "DATETIME")]
    to_datetime: Option<String>,
    /// Reset to the offset at this duration before now: PT1H30M
    #[arg(long, value_name = "DURATION")]
    by_duration: Option<String>,
    /// Shift the current offset by N, which may be negative
    #[arg(long, value_name = "N")]
    shift_by: Option<i64>,
    /// Reset to this offset
    #[arg(long, value_name = "OFFSET")]
    to_offset: Option<i64>,
    /// Reset to the offsets in a CSV file
    #[arg(long, value_name = "FILE")]
    from_file: Option<PathBuf>,
}

impl CompatResetOffsetsArgs {
    /// Plans it for each group, does it if asked to, and prints the plans.
    pub(in crate::compat) async fn run(
        &self,
        kind: GroupOffsetKind,
        groups: &[String],
        topics: &[String],
        is_for_one: bool,
        admin: &Admin,
    ) -> Result {
        let target = self.place.target()?;
        if topics.is_empty() && !self.all_topics && self.place.from_file.is_none() {
            return Err(CommandFailure::usage(
                "no topic specified: add --topic NAME or --all-topics",
            ));
        }
        let topics = topics.iter().map(|topic| PartitionSelector::parse(topic));
        let topics = topics
            .collect::<Result<Vec<_>, _>>()
            .map_err(CommandFailure::usage)?;
        let mut done = Vec::new();
        let result = Box::pin(self.reset(kind, groups, &topics, &target, admin, &mut done)).await;
        // Offsets that were changed before a failure are printed too.
        if result.is_ok() || (self.execute && !done.is_empty()) {
            if !self.execute && !self.dry_run {
                note("note: nothing is changed without --execute");
            }
            self.print(&done, is_for_one)?;
        }
        result
    }

    /// Adds each offset that is planned or, with `--execute`, committed to `done`.
    async fn reset<'a>(
        &self,
        kind: GroupOffsetKind,
        groups: &'a [String],
        topics: &[PartitionSelector],
        target: &ResetTarget,
        admin: &Admin,
        done: &mut Vec<(&'a String, OffsetChange)>,
    ) -> Result {
        for group in groups {
            if let Some(state) = busy_state(group, admin).await? {
                if kind == GroupOffsetKind::ShareStart {
                    let message = format!("Share group '{group}' is not empty.");
                    return Err(CommandFailure::failed(message));
                }
                let why = format!("inactive, but the current state is {state}.");
                let told = format!(
                    "\nError: Assignments can only be reset if the group '{group}' is {why}\n"
                );
                print_text(&told)?;
                continue;
            }
            let mut changes = plan(kind, group, topics, target, admin).await?;
            let mut errors = BTreeMap::new();
            if self.execute {
                let orders = changes
                    .iter()
                    .map(|change| (change.partition.clone(), change.after));
                let results = kind.write(admin, group, &orders.collect::<Vec<_>>()).await;
                let results = results.map_err(refused)?.into_iter();
                errors.extend(results.filter_map(|(key, result)| Some((key, result.err()?))));
                changes.retain(|change| !errors.contains_key(&change.partition));
            }
            done.extend(changes.into_iter().map(|change| (group, change)));
            if let Some((_, error)) = errors.pop_first() {
                return Err(refused(error));
            }
        }
        Ok(())
    }

    fn print(&self, plans: &[(&String, OffsetChange)], is_for_one: bool) -> Result {
        let fields = |(group, planned): &(&String, OffsetChange)| {
            let partition = &planned.partition;
            vec![
                (*group).clone(),
                partition.topic.to_string(),
                partition.partition.to_string(),
                planned.after.to_string(),
            ]
        };
        if self.export {
            let lines = plans
                .iter()
                .map(|plan| fields(plan)[usize::from(is_for_one)..].join(",") + "\n");
            return print_text(&format!("{}\n", lines.collect::<String>()));
        }
        let mut rows = vec![row(["GROUP", "TOPIC", "PARTITION", "NEW-OFFSET"])];
        rows.extend(plans.iter().map(fields));
        print_text(&format!(
            "\n{}\n",
            columns::lines(&[15, 15, 10, 0], &rows).join("\n")
        ))
    }
}

/// The new offsets of all selected partitions.
///
/// # Errors
/// One of them cannot be reset. As with Kafka's tool, the group then keeps all its offsets.
async fn plan(
    kind: GroupOffsetKind,
    group: &str,
    topics: &[PartitionSelector],
    target: &ResetTarget,
    admin: &Admin,
) -> Result<Vec<OffsetChange>> {
    let planned = plan_group(admin, kind, group, target.clone(), topics).await;
    let (changes, failures) = planned.map_err(|mut failure| {
        if let Some(words) = failure.code().and_then(message::of_code) {
            words.clone_into(&mut failure.message);
        }
        failure
    })?;
    if !failures.is_empty() {
        for failure in failures {
            note(&format!("error: {failure}"));
        }
        return Err(CommandFailure::failed(format!(
            "no offset of group {group} was changed"
        )));
    }
    let is_time = matches!(target, ResetTarget::Time(_));
    for late in changes
        .iter()
        .filter(|change| is_time && change.after == change.log.1)
    {
        let (topic, index) = (&late.partition.topic, late.partition.partition);
        let why = "is empty. Falling back to latest known offset.";
        print_text(&format!(
            "\nWarn: Partition {index} from topic {topic} {why}\n"
        ))?;
    }
    Ok(changes)
}

/// The state of a group that has members, which is not reset.
async fn busy_state(group: &str, admin: &Admin) -> Result<Option<String>> {
    match describe_one(admin, group).await {
        Ok(group) if matches!(&*group.state, "Empty" | "Dead") => Ok(None),
        Ok(group) => Ok(Some(group.state)),
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(None),
        Err(error) => Err(refused(error)),
    }
}

impl CompatResetTargetArgs {
    fn target(&self) -> Result<ResetTarget> {
        let options = ResetTargetArgs {
            to: None,
            to_earliest: self.to_earliest,
            to_latest: self.to_latest,
            to_current: self.to_current,
            to_datetime: self.to_datetime.clone(),
            by_duration: self.by_duration.clone(),
            shift_by: self.shift_by,
            to_offset: self.to_offset,
            from_file: self.from_file.clone(),
        };
        options
            .target(SystemClock::new().wall_ms())?
            .ok_or_else(|| {
                CommandFailure::usage("no target offset specified").hint(
                "add one of --to-earliest, --to-latest, --to-current, --to-offset, --to-datetime, \
                 --by-duration, --shift-by or --from-file",
            )
            })
    }
}
