//! `kcli group reset`: sets the committed offsets, or the start offsets, of a group without members.

mod file;
mod plan;
pub(super) mod rewind;
pub(super) mod scope;
mod target;

use std::collections::BTreeMap;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::{GroupDescription, GroupType};
use client::{Admin, Error};
use inspect::groups::{
    GroupOffsetKind, OffsetChange, OffsetLookup, PartitionResetError, ResetTarget, describe_one,
    is_due_to_members, plan_reset,
};
use serde_json::Value;
use types::{ErrorCode, Offset, TopicPartition};

pub(crate) use self::target::ResetTargetArgs;
use super::names;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::output::{CommandReport, OutputFormat, note, note_hints, write_stdout};
use crate::{complete, time_spec};

const EXAMPLES: &str = "\
Examples:
  kcli group reset teams --to start                     consume all records again
  kcli group reset teams --to -10 --topics cities:0     rewind one partition by ten offsets
  kcli group reset teams --to @-1h --dry-run            preview a reset to one hour ago
  kcli group reset copy --to group:teams --yes          copy the offsets of another group
  kcli group reset teams --to current --export > F      save the offsets; restore with --to file:F
  kcli group reset workers --share --topics jobs --to start    create a share group that starts at the beginning

For a share group, the command sets the start offsets and discards the delivery state: all records from the new \
start offset on are delivered, including those that were already accepted.

The group must have no members, so stop its consumers first. The options of kafka-consumer-groups are \
also accepted: --to-earliest, --to-latest, --to-current, --to-datetime, --by-duration, --shift-by, \
--to-offset, --from-file, --all-topics, --topic, --export and --execute.";

/// Reset a group's offsets, after a preview and a confirmation.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct GroupResetArgs {
    /// The group ID
    #[arg(value_name = "GROUP", add = ArgValueCompleter::new(complete::groups))]
    group: Option<String>,
    /// Kafka's option for the group
    #[arg(long = "group", value_name = "GROUP", hide = true)]
    kafkas: Option<String>,
    #[command(flatten)]
    place: ResetTargetArgs,
    /// Reset only these topics or partitions; may be repeated [default: all with committed offsets]
    #[arg(
        long,
        visible_alias = "topic",
        value_name = "TOPIC[:N,N]",
        value_parser = PartitionSelector::parse,
        conflicts_with = "all_topics",
        add = ArgValueCompleter::new(complete::topics)
    )]
    topics: Vec<PartitionSelector>,
    /// Reset all topics with committed offsets (the default)
    #[arg(long, hide = true)]
    all_topics: bool,
    /// If the group does not exist, create it as a share group
    #[arg(long)]
    share: bool,
    /// Print the new offsets in Kafka's CSV format (topic,partition,offset) without applying them
    #[arg(long)]
    export: bool,
    /// Kafka's --yes
    #[arg(long, hide = true)]
    execute: bool,
}

type Offsets = BTreeMap<TopicPartition, Offset>;

/// Plans the new offsets, shows them, asks, and commits them.
pub(crate) async fn run(reset: GroupResetArgs, context: &CommandContext) -> Result {
    let group = names::one(reset.group.as_ref(), reset.kafkas.as_ref())?;
    let target = reset.place.target(context.now_ms())?.ok_or_else(|| {
        CommandFailure::usage(
            "no target offset specified: add --to start, end, @TIME, +N, -N, N, group:OTHER or file:FILE",
        )
    })?;
    let admin = context.admin().await?;
    let may_be_new =
        !reset.topics.is_empty() || matches!(target, ResetTarget::File(..) | ResetTarget::Group(_));
    let group_type = type_if_without_members(&admin, &group, may_be_new).await?;
    let is_new = group_type.is_none();
    let kind = match &group_type {
        None if reset.share => GroupOffsetKind::ShareStart,
        None => GroupOffsetKind::Committed,
        Some(other) if reset.share && *other != GroupType::Share => {
            return Err(names::not_a_share_group(&group, other));
        }
        Some(group_type) => GroupOffsetKind::of_type(group_type),
    };
    let (changes, mut failures) =
        plan_group(&admin, kind, &group, target.clone(), &reset.topics).await?;
    let is_asked_for = context.is_confirmed || reset.execute;
    if reset.export {
        write_stdout(file::export(&changes).as_bytes())?;
    }
    let moved: Vec<OffsetChange> = changes.iter().filter(|c| c.is_change()).cloned().collect();
    if moved.is_empty() || context.is_dry_run || (reset.export && !is_asked_for) {
        if !reset.export {
            print(&changes, "would change", context)?;
        }
        return finish(&failures);
    }
    if !is_asked_for {
        show(&changes, context)?;
        warn_of(&failures);
        let new = if is_new { ", which is new" } else { "" };
        let plural = if moved.len() == 1 {
            "partition"
        } else {
            "partitions"
        };
        let time = match target {
            ResetTarget::Time(ms) => format!(" to {}", time_spec::display(ms)),
            _ => String::new(),
        };
        context
            .confirm(&format!(
                "reset {} {plural} of group {group}{new}{time}",
                moved.len()
            ))
            .await?;
        refuse_if_moved(&offsets_of(&admin, kind, &group).await?, &moved, &group)?;
    }
    let done = carry_out(&admin, kind, &group, &changes, &mut failures).await?;
    if !reset.export {
        print(&done, "changed", context)?;
    }
    finish(&failures)
}

/// The type of the group; `None` if it does not exist.
///
/// # Errors
/// The group has members.
async fn type_if_without_members(
    admin: &Admin,
    group: &str,
    may_be_new: bool,
) -> Result<Option<GroupType>> {
    match describe_one(admin, group).await {
        Ok(found) if !found.members.is_empty() => Err(active(&found)),
        Ok(found) => Ok((found.state != "Dead").then_some(found.group_type)),
        Err(error) if may_be_new && error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(None),
        Err(error) => Err(names::explain(admin, group, error).await),
    }
}

fn active(group: &GroupDescription) -> CommandFailure {
    let (name, state) = (&group.group_id, &group.state);
    let members = match group.members.len() {
        1 => "an active member".to_owned(),
        n => format!("{n} active members"),
    };
    CommandFailure::failed(format!(
        "group {name} has {members} (state {state}): nothing was changed"
    ))
    .hint(
        "a running consumer would overwrite the new offsets: stop all consumers of the group first",
    )
    .hint(format!(
        "to list them: kcli group describe {name} --section members"
    ))
}

/// The changes for a group, and a failure for each selected partition that cannot be reset.
///
/// # Errors
/// A selected topic does not exist, the group's offsets cannot be read, or there is nothing to reset.
pub(crate) async fn plan_group(
    admin: &Admin,
    kind: GroupOffsetKind,
    group: &str,
    mut target: ResetTarget,
    topics: &[PartitionSelector],
) -> Result<(Vec<OffsetChange>, Vec<CommandFailure>)> {
    if let ResetTarget::File(path, offsets) = &mut target {
        *offsets = file::read(path, group)?;
    }
    let partitions = scope::partitions(admin, topics).await?;
    let partitions = (!topics.is_empty()).then_some(partitions);
    let plan = plan_reset(
        OffsetLookup::Retrying(admin),
        group,
        kind,
        &target,
        partitions,
    )
    .await?;
    let errors = plan.errors.into_values();
    let (unlisted, errors): (Vec<_>, Vec<_>) =
        errors.partition(|error| matches!(error, PartitionResetError::NothingToCopy(_)));
    if plan.changes.is_empty() && errors.is_empty() {
        return Err(nothing_to_reset(group, &target));
    }
    for error in unlisted {
        note(&format!("note: {error}, so it is skipped"));
    }
    let failures = errors
        .iter()
        .map(|error| CommandFailure::failed(error.to_string()));
    Ok((plan.changes, failures.collect()))
}

async fn offsets_of(admin: &Admin, kind: GroupOffsetKind, group: &str) -> Result<Offsets> {
    match kind.read(admin, group).await {
        Ok(offsets) => Ok(offsets),
        Err(error) => Err(names::explain(admin, group, error).await),
    }
}

fn nothing_to_reset(group: &str, target: &ResetTarget) -> CommandFailure {
    match target {
        ResetTarget::Group(other) => {
            CommandFailure::failed(format!("group {other} has no offsets"))
                .hint("see `kcli group list`")
        }
        ResetTarget::File(path, _) => {
            CommandFailure::failed(format!("{}: no offsets of group {group}", path.display()))
        }
        _ => CommandFailure::failed(format!("group {group} has no offsets yet"))
            .hint("specify the topics with --topics TOPIC"),
    }
}

/// Applies the changes. Returns those that succeeded, and adds to `failures` for the others.
async fn carry_out(
    admin: &Admin,
    kind: GroupOffsetKind,
    group: &str,
    changes: &[OffsetChange],
    failures: &mut Vec<CommandFailure>,
) -> Result<Vec<OffsetChange>> {
    let moved = changes.iter().filter(|change| change.is_change());
    let orders: Vec<_> = moved
        .map(|change| (change.partition.clone(), change.after))
        .collect();
    let results = kind.write(admin, group, &orders).await;
    let mut results = results.map_err(|error| refused(group, error))?;
    let mut done = Vec::new();
    for change in changes {
        match results.remove(&change.partition) {
            None | Some(Ok(())) => done.push(change.clone()),
            Some(Err(error)) => failures.push(refused(group, error)),
        }
    }
    Ok(done)
}

/// Refuses the reset if the committed offsets have changed since the plan was shown: a consumer may have joined, read
/// and left.
fn refuse_if_moved(now: &Offsets, shown: &[OffsetChange], group: &str) -> Result {
    let now_at = |change: &OffsetChange| now.get(&change.partition).copied();
    let Some(change) = shown.iter().find(|change| now_at(change) != change.before) else {
        return Ok(());
    };
    let at = |offset: Option<Offset>| offset.map_or("nothing".to_owned(), |at| at.to_string());
    Err(CommandFailure::failed(format!(
        "group {group} has committed offset {} of {} in the meantime, instead of {}: nothing was \
         changed",
        at(now_at(change)),
        change.partition,
        at(change.before)
    ))
    .hint("run the command again to see the group's current offsets"))
}

fn refused(group: &str, error: Error) -> CommandFailure {
    let has_members = is_due_to_members(&error);
    let failure = CommandFailure::from(error);
    match has_members {
        true => failure.hint(format!(
            "a member joined {group} in the meantime: stop it and try again"
        )),
        false => failure,
    }
}

/// Prints the plan to standard error, before the question.
fn show(changes: &[OffsetChange], context: &CommandContext) -> Result {
    let mut output = context.output.clone();
    output.format = OutputFormat::Table;
    note(plan::table(changes).text(&output)?.trim_end());
    Ok(())
}

/// Names what the plan leaves out, before the question.
fn warn_of(failures: &[CommandFailure]) {
    for failure in failures {
        note(&format!("warning: {failure}"));
    }
}

fn print(changes: &[OffsetChange], result: &str, context: &CommandContext) -> Result {
    let one = |change: &OffsetChange| match change.is_change() {
        true => plan::json(change, result),
        false => plan::json(change, "no change"),
    };
    let json: Vec<Value> = changes.iter().map(one).collect();
    context
        .output
        .print(&CommandReport::new(&json, plan::table(changes)))
}

fn finish(failures: &[CommandFailure]) -> Result {
    for failure in failures {
        note(&format!("error: {failure}"));
        note_hints(failure);
    }
    match failures.is_empty() {
        true => Ok(()),
        false => Err(CommandFailure::reported(ExitReason::Failed)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_that_has_read_on_since_it_was_shown_is_left_alone() {
        let partition = TopicPartition::new("t", 0);
        let shown = |before| OffsetChange {
            partition: partition.clone(),
            before,
            after: 0,
            wanted: None,
            log: (0, 100),
            clears_delivery_state: false,
        };
        let now = |offset| Offsets::from([(partition.clone(), offset)]);
        assert!(refuse_if_moved(&now(50), &[shown(Some(50))], "g").is_ok());
        assert!(refuse_if_moved(&Offsets::new(), &[shown(None)], "g").is_ok());
        let refused = refuse_if_moved(&now(80), &[shown(Some(50))], "g").expect_err("it read on");
        assert!(
            refused
                .message
                .contains("80 of t-0 in the meantime, instead of 50"),
            "{refused}"
        );
    }
}
