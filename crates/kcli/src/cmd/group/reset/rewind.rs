//! `kcli group rewind`: moves groups back to where they were at an earlier time, and never forward.
//!
//! A reset to a time goes by the timestamps of records, so a group that was behind would skip what it has read since.

use std::time::Duration;

use clap::Args;
use client::{Admin, Consumer, ConsumerConfig, IsolationLevel, OffsetSpec};
use inspect::groups::{
    CommitHistory, GroupOffsetKind, OffsetChange, OffsetLookup, ResetTarget, plan_reset,
};
use inspect::offsets::offsets_at;
use tokio::time::Instant;
use types::{OFFSETS_TOPIC, TimestampMs};

use super::scope;
use super::{carry_out, finish, offsets_of, refuse_if_moved, type_if_without_members, warn_of};
use crate::cmd::group::names::GroupIdArgs;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::output::{CommandReport, OutputFormat, RowFields, fact, note};
use crate::time_spec;

const POLL_TIMEOUT: Duration = Duration::from_millis(20);
/// How long a partition of `__consumer_offsets` may make no progress.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

const EXAMPLES: &str = "\
Examples:
  kcli group rewind --all --to @2026-01-31T12:00:00Z    after a restore, with the time in its report
  kcli group rewind teams --to @-1h --dry-run           preview where the group was one hour ago

The command reads the commits in __consumer_offsets. It rewinds a partition to its log start offset if it finds no \
commit from before that time, for example because of compaction, and always for a share group. No offset is moved \
forward. The groups must have no members.";

/// Rewind groups to the offsets that they had committed at an earlier time.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct GroupRewindArgs {
    #[command(flatten)]
    groups: GroupIdArgs,
    /// The time, for example @2026-01-31T12:00:00Z or @-1h
    #[arg(long, value_name = "@TIME")]
    to: String,
    /// Without a commit from before that time, rewind only to the first record at or after it. This is too little for a
    /// group that was behind
    #[arg(long)]
    by_record_time: bool,
}

/// The rewind of one group.
struct GroupRewind {
    group: String,
    kind: GroupOffsetKind,
    /// Each change with the source of its offset.
    changes: Vec<(OffsetChange, &'static str)>,
}

/// Plans all groups, shows the plan, asks, and commits it. A group that fails does not stop the others.
pub(crate) async fn run(args: GroupRewindArgs, context: &CommandContext) -> Result {
    args.groups.check()?;
    let time_ms = time_spec::parse(args.to.trim_start_matches('@'), context.now_ms())
        .map_err(CommandFailure::usage)?;
    let admin = context.admin().await?;
    let groups = args.groups.names(&admin).await?;
    let (mut plans, mut failures) = (Vec::new(), Vec::new());
    let mut history = CommitHistory::since(time_ms);
    if !groups.is_empty() {
        read_commits(&admin, &mut history).await?;
    }
    let record_time = args.by_record_time.then_some(time_ms);
    for group in groups {
        match plan(&admin, group, &history, record_time, &mut failures).await {
            Ok(plan) => plans.push(plan),
            Err(failure) => failures.push(failure),
        }
    }
    let moved = plans
        .iter()
        .filter(|plan| plan.changes.iter().any(|(change, _)| change.is_change()))
        .count();
    if moved == 0 || context.is_dry_run {
        print(&plans, "would change", context)?;
        return finish(&failures);
    }
    if !context.is_confirmed {
        let mut output = context.output.clone();
        output.format = OutputFormat::Table;
        note(
            fields("would change")
                .table(&rows(&plans))
                .text(&output)?
                .trim_end(),
        );
        warn_of(&failures);
        let plural = if moved == 1 { "group" } else { "groups" };
        context
            .confirm(&format!(
                "rewind {moved} {plural} to {}",
                time_spec::display(time_ms)
            ))
            .await?;
    }
    for plan in &mut plans {
        let done = apply(&admin, plan, &mut failures).await;
        let done = done.unwrap_or_else(|failure| {
            failures.push(failure);
            Vec::new()
        });
        plan.changes.retain(|(change, _)| done.contains(change));
    }
    print(&plans, "changed", context)?;
    finish(&failures)
}

async fn read_commits(admin: &Admin, history: &mut CommitHistory) -> Result {
    let topic = PartitionSelector {
        topic: OFFSETS_TOPIC.to_owned(),
        partitions: None,
    };
    let partitions = scope::partitions(admin, &[topic]).await?;
    let mut starts = offsets_at(admin, &partitions, OffsetSpec::Earliest).await?;
    let mut ends = offsets_at(admin, &partitions, OffsetSpec::Latest).await?;
    let config = ConsumerConfig {
        isolation_level: IsolationLevel::ReadCommitted,
        fetch_wait_max: POLL_TIMEOUT,
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(admin.client().clone(), config);
    for partition in partitions {
        let (Some(start), Some(end)) = (starts.remove(&partition), ends.remove(&partition)) else {
            return Err(CommandFailure::failed(format!(
                "{partition} does not exist"
            )));
        };
        let (mut position, end, mut advanced_at) = (start?, end?, Instant::now());
        consumer.assign(partition.clone(), position);
        while position < end {
            for record in consumer.poll(POLL_TIMEOUT).await? {
                let Some(key) = record.key else { continue };
                history.replay(key, record.value).map_err(|error| {
                    CommandFailure::failed(format!(
                        "{partition}, offset {}: {error}",
                        record.offset
                    ))
                })?;
            }
            if let Some(next) = consumer
                .position(&partition)
                .filter(|next| *next > position)
            {
                (position, advanced_at) = (next, Instant::now());
            } else if advanced_at.elapsed() > STALL_TIMEOUT {
                return Err(CommandFailure::failed(format!(
                    "cannot read {partition} beyond offset {position}"
                ))
                .hint("check `kcli cluster health`, and stop all transactional producers"));
            }
        }
        consumer.unassign(&partition);
    }
    Ok(())
}

async fn plan(
    admin: &Admin,
    group: String,
    history: &CommitHistory,
    record_time: Option<TimestampMs>,
    failures: &mut Vec<CommandFailure>,
) -> Result<GroupRewind> {
    let group_type = type_if_without_members(admin, &group, false).await;
    let group_type = group_type.map_err(|failure| {
        failure.hint("stop the consumers and repeat the command; after a restore, the former members remain until their session timeout")
    })?;
    let kind = group_type
        .as_ref()
        .map_or(GroupOffsetKind::Committed, GroupOffsetKind::of_type);
    let (target, fallback) = match record_time {
        Some(ms) => (ResetTarget::Time(ms), "record time"),
        None => (ResetTarget::Start, "log start"),
    };
    let plan = plan_reset(OffsetLookup::Retrying(admin), &group, kind, &target, None).await?;
    let errors = plan.errors.values();
    failures.extend(errors.map(|error| CommandFailure::failed(format!("group {group}: {error}"))));
    let mut changes = Vec::new();
    for mut change in plan.changes {
        let committed = history.lowest(&group, &change.partition);
        let committed = committed.filter(|_| kind == GroupOffsetKind::Committed);
        let mut source = fallback;
        if let Some(offset) = committed {
            change.move_to(offset);
            source = "commit";
        }
        change.after = change.after.min(change.before.unwrap_or(change.after));
        if let Some(offset) = committed.filter(|offset| *offset < change.after) {
            note(&format!(
                "warning: group {group} cannot process offsets {offset} to {} of {} again, because they are deleted",
                change.after - 1,
                change.partition
            ));
            source = "log start";
        }
        changes.push((change, source));
    }
    Ok(GroupRewind {
        group,
        kind,
        changes,
    })
}

/// Returns the changes that succeeded.
async fn apply(
    admin: &Admin,
    plan: &GroupRewind,
    failures: &mut Vec<CommandFailure>,
) -> Result<Vec<OffsetChange>> {
    let changes: Vec<_> = plan
        .changes
        .iter()
        .map(|(change, _)| change.clone())
        .collect();
    if !changes.iter().any(OffsetChange::is_change) {
        return Ok(changes);
    }
    refuse_if_moved(
        &offsets_of(admin, plan.kind, &plan.group).await?,
        &changes,
        &plan.group,
    )?;
    carry_out(admin, plan.kind, &plan.group, &changes, failures).await
}

/// One partition of one group, for the output.
struct RewindRow {
    group: String,
    change: OffsetChange,
    source: &'static str,
}

fn rows(plans: &[GroupRewind]) -> Vec<RewindRow> {
    let rows = plans.iter().flat_map(|plan| {
        plan.changes.iter().map(|(change, source)| RewindRow {
            group: plan.group.clone(),
            change: change.clone(),
            source,
        })
    });
    rows.collect()
}

fn fields(result: &str) -> RowFields<'_, RewindRow> {
    RowFields::new(|row: &RewindRow| format!("{}/{}", row.group, row.change.partition))
        .text("GROUP", "group", |row| fact(&*row.group))
        .text("TOPIC", "topic", |row| fact(&*row.change.partition.topic))
        .number("PARTITION", "partition", |row| {
            fact(row.change.partition.partition)
        })
        .number("BEFORE", "before", |row| fact(row.change.before))
        .number("AFTER", "after", |row| fact(row.change.after))
        .text("SOURCE", "source", |row| fact(row.source))
        .json_only("result", move |row| {
            fact(if row.change.is_change() {
                result
            } else {
                "no change"
            })
        })
}

fn print(plans: &[GroupRewind], result: &str, context: &CommandContext) -> Result {
    let (rows, fields) = (rows(plans), fields(result));
    let json: Vec<_> = rows.iter().map(|row| fields.object(row)).collect();
    context
        .output
        .print(&CommandReport::new(&json, fields.table(&rows)))
}
