//! `kcli apply`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use client::Admin;
use inspect::topic_config_sources::TopicConfigSources;
use tokio::time::Instant;

use super::change::{self, ChangeStatus, ResourceChange, ValueChange};
use super::file::ClusterManifest;
use super::plan::{ManifestPlan, PruneScope};
use super::state::ClusterResources;
use super::{topic_policy, warnings};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    ColorTone, OutputFormat, OutputOptions, RowFields, TableCell, fact, note, note_hints,
};
use crate::progress::ProgressLine;
use crate::quantity;

/// How long brokers may take to show the changes that the controller has made.
const VISIBLE_WITHIN: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const PROGRESS_FROM: usize = 100;

const EXAMPLES: &str = "\
Examples:
  kcli apply -f cluster.yaml                      show the plan, prompt, and apply it
  kcli apply -f cluster.yaml --dry-run            show the plan, and have the cluster validate it
  kcli apply -f cluster.yaml --check              exit with 13 if the cluster differs from the file
  kcli apply -f cluster.yaml --prune acls,quotas  also delete the ACLs and quotas that the file lacks

`kcli export` prints a file to start from. No resource is deleted without --prune, and \
a warning names the records that new configs would delete. If any change is \
refused, such as a lower partition count, nothing is changed.";

/// Create and change topics, configs, ACLs and quotas to match a YAML file.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ManifestApplyArgs {
    /// The YAML file, or - for standard input
    #[arg(short = 'f', long, value_name = "FILE")]
    file: PathBuf,
    /// Also delete the resources of these comma-separated kinds that are not in the file
    #[arg(long, value_enum, value_name = "KINDS", value_delimiter = ',')]
    prune: Vec<PruneScope>,
    /// Change nothing, and exit with 13 if the cluster differs from the file. Requires only permissions to describe
    #[arg(long)]
    check: bool,
}

/// Plans, validates, asks for confirmation, and makes the changes.
pub(crate) async fn apply(args: ManifestApplyArgs, context: &CommandContext) -> Result {
    // Standard input can block, and Ctrl-C must still end the command.
    let file = args.file.clone();
    let manifest = tokio::task::spawn_blocking(move || ClusterManifest::read(&file)).await;
    let manifest = manifest.map_err(|error| CommandFailure::failed(error.to_string()))??;
    PruneScope::require_sections(&args.prune, &manifest)?;
    if let Some(reason) = &manifest.incomplete
        && !args.prune.is_empty()
        && !args.check
    {
        return Err(CommandFailure::usage(format!("--prune: the file is marked as incomplete: {reason}"))
            .hint("export it with Describe on the cluster and on all topics, or review the file and remove the key `incomplete`"));
    }
    let admin = context.admin().await?;
    // Managing topics must not require a permission on the cluster.
    let defaults = TopicConfigSources::of_broker(&admin, None)
        .await
        .unwrap_or_default();
    let mut plan = plan(&admin, &manifest, &args.prune, defaults).await?;
    Box::pin(warnings::add(&mut plan, &manifest, &admin, context)).await;
    let ManifestPlan {
        mut changes,
        remarks,
        ..
    } = plan;
    for remark in &remarks {
        // `--quiet` must not hide that records will be deleted.
        if remark.starts_with("warning:") {
            note(remark);
        } else {
            context.remark(remark);
        }
    }
    if !args.check {
        let progress = progress("validated", changes.len(), context);
        let affects_policy = topic_policy::is_affected_by(&changes);
        let is_outdated =
            |error: &client::Error| affects_policy && topic_policy::is_violation(error);
        change::validate(&admin, &mut changes, is_outdated, progress).await?;
        if affects_policy {
            Box::pin(topic_policy::refuse_violations(&admin, &mut changes)).await?;
        }
    }
    let is_refused = changes.iter().any(|change| change.failure().is_some());
    if args.check || context.is_dry_run || is_refused || changes.is_empty() {
        // The exit code of drift or of a refusal also holds if the reader has closed the pipe.
        let printed = print(&changes, context);
        return conclude_without_changes(&changes, args.check, context).and(printed);
    }
    // A table is the plan. Other formats are one value, which is printed when the results are known.
    let is_table = matches!(
        context.output.format,
        OutputFormat::Table | OutputFormat::Wide
    );
    if is_table {
        // A closed pipe would otherwise end the command with exit code 0, although nothing was applied.
        print(&changes, context).map_err(|failure| match failure.exit {
            ExitReason::Ok => {
                CommandFailure::failed("standard output is closed; nothing was changed")
            }
            _ => failure,
        })?;
    } else if !(context.is_quiet && context.is_confirmed) {
        let output = OutputOptions {
            is_colored: false,
            ..context.output.clone()
        };
        let rows = rows(&changes);
        let table = fields().table(&rows);
        note(table.text(&output)?.trim_end());
    }
    context.confirm(&question(&changes)).await?;
    let progress = progress("applied", changes.len(), context);
    change::execute(&admin, &mut changes, progress).await;
    let printed = if is_table {
        Ok(())
    } else {
        print(&changes, context)
    };
    if let Some(exit) = note_failures(&changes) {
        let is_applied = |change: &&ResourceChange| matches!(change.status, ChangeStatus::Applied);
        let applied = changes.iter().filter(is_applied).count();
        note(&format!(
            "stopped after {applied} of {}; run the command again to apply the rest",
            counted(changes.len(), "change")
        ));
        return Err(CommandFailure::reported(exit));
    }
    wait_until_visible(&admin, &manifest, &args.prune).await;
    context.remark(&format!("applied {}", counted(changes.len(), "change")));
    printed
}

/// Shows how many of `total` changes are done, unless they are too few to take long.
fn progress(verb: &'static str, total: usize, context: &CommandContext) -> impl Fn(usize) + use<> {
    let line = (total >= PROGRESS_FROM).then(|| ProgressLine::new(context));
    move |done| {
        if let Some(line) = &line {
            line.show(&format!("{verb} {done} of {total} changes"));
        }
    }
}

async fn plan(
    admin: &Admin,
    manifest: &ClusterManifest,
    prune: &[PruneScope],
    defaults: TopicConfigSources,
) -> Result<ManifestPlan> {
    let is_listed = |name: &str| {
        manifest
            .topics
            .as_ref()
            .is_some_and(|topics| topics.contains_key(name))
    };
    let cluster = ClusterResources::read(
        admin,
        &manifest.sections(),
        &manifest.scope,
        defaults,
        is_listed,
        true,
    )
    .await?;
    Ok(ManifestPlan::new(manifest, &cluster, prune))
}

fn conclude_without_changes(
    changes: &[ResourceChange],
    is_check: bool,
    context: &CommandContext,
) -> Result {
    let refusal = note_failures(changes);
    let count = counted(changes.len(), "change");
    if changes.is_empty() {
        context.remark("no changes: the cluster matches the file");
        Ok(())
    } else if is_check {
        context.remark(&format!("the cluster differs from the file by {count}"));
        Err(CommandFailure::reported(ExitReason::Drift))
    } else if let Some(exit) = refusal {
        note("nothing was changed");
        Err(CommandFailure::reported(exit))
    } else {
        context.remark(&format!("{count} would be applied"));
        Ok(())
    }
}

/// Prints each failure. Returns their exit code if they have the same one, and otherwise that of a general failure.
fn note_failures(changes: &[ResourceChange]) -> Option<ExitReason> {
    let mut exit = None;
    for change in changes {
        let Some(failure) = change.failure() else {
            continue;
        };
        note(&format!(
            "error: {} {}: {failure}",
            change.kind, change.name
        ));
        note_hints(failure);
        let is_same = exit.is_none_or(|exit| exit == failure.exit);
        exit = Some(if is_same {
            failure.exit
        } else {
            ExitReason::Failed
        });
    }
    exit
}

fn question(changes: &[ResourceChange]) -> String {
    let is_loss = |change: &&ResourceChange| (change.action, change.kind) == ("delete", "topic");
    let mut all = counted(changes.len(), "change");
    if changes
        .iter()
        .flat_map(|change| &change.values)
        .any(|value| value.deletes_records)
    {
        all.push_str(", including configs that delete records");
    }
    match changes.iter().filter(is_loss).count() {
        0 => format!("apply {all}"),
        count => format!(
            "apply {all}, deleting {} with all records",
            counted(count, "topic")
        ),
    }
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Waits until a broker shows the changes, so that a second run finds nothing to do.
async fn wait_until_visible(admin: &Admin, manifest: &ClusterManifest, prune: &[PruneScope]) {
    let deadline = Instant::now() + VISIBLE_WITHIN;
    loop {
        let reason = match plan(admin, manifest, prune, TopicConfigSources::default()).await {
            Ok(plan) => match plan.changes.first() {
                Some(change) => format!("{} {} still differs", change.kind, change.name),
                None => return,
            },
            Err(failure) => failure.message,
        };
        if Instant::now() >= deadline {
            note(&format!(
                "warning: the changes were accepted, but could not be verified: {reason}"
            ));
            return;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// A row of the output: a change with one of its values.
struct PlanRow<'a> {
    change: &'a ResourceChange,
    value: Option<&'a ValueChange>,
}

/// The sides of a change.
const BEFORE: usize = 0;
const AFTER: usize = 1;

impl PlanRow<'_> {
    fn own(&self, side: usize) -> Option<&str> {
        let value = self.value?;
        [&value.before, &value.after][side].as_deref()
    }

    fn effective(&self, side: usize) -> Option<&str> {
        self.own(side).or(self.value?.effective[side].as_deref())
    }

    fn deletes_records(&self) -> bool {
        (self.change.action, self.change.kind) == ("delete", "topic")
            || self.value.is_some_and(|value| value.deletes_records)
    }
}

fn rows(changes: &[ResourceChange]) -> Vec<PlanRow<'_>> {
    let mut rows = Vec::new();
    for change in changes {
        if change.values.is_empty() {
            rows.push(PlanRow {
                change,
                value: None,
            });
        }
        rows.extend(change.values.iter().map(|value| PlanRow {
            change,
            value: Some(value),
        }));
    }
    rows
}

fn fields<'a>() -> RowFields<'a, PlanRow<'a>> {
    let value = |row: &PlanRow<'_>, side: usize| {
        let key = row.value.map_or("", |value| value.key.as_str());
        let cell = match (row.own(side), row.effective(side)) {
            (None, Some(text)) => {
                let text = quantity::exact(key, text).unwrap_or_else(|| text.to_owned());
                TableCell::from(format!("inherited:{text}"))
            }
            (own, _) => TableCell::config(key, own),
        };
        fact(row.own(side)).shown(cell)
    };
    RowFields::new(|row: &PlanRow<'_>| row.change.name.clone())
        .text("ACTION", "action", |row| {
            let action = fact(row.change.action);
            match (&row.change.status, row.change.action) {
                (ChangeStatus::Refused(_), _) => action.shown("refused").toned(ColorTone::Bad),
                (_, "delete") => action.toned(ColorTone::Warn),
                _ if row.deletes_records() => action.toned(ColorTone::Warn),
                _ => action,
            }
        })
        .text("KIND", "kind", |row| fact(row.change.kind))
        .text("NAME", "name", |row| fact(&row.change.name))
        .text("KEY", "key", |row| fact(row.value.map(|value| &value.key)))
        .text("BEFORE", "before", move |row| value(row, BEFORE))
        .text("AFTER", "after", move |row| value(row, AFTER))
        .json_only("effectiveBefore", |row| fact(row.effective(BEFORE)))
        .json_only("effectiveAfter", |row| fact(row.effective(AFTER)))
        .json_only("deletesRecords", |row| fact(row.deletes_records()))
        .json_only("result", |row| {
            fact(match row.change.status {
                ChangeStatus::Planned(_) => "planned",
                ChangeStatus::Refused(_) => "refused",
                ChangeStatus::Applied => "applied",
                ChangeStatus::Failed(_) => "failed",
            })
        })
        .json_only("error", |row| {
            fact(row.change.failure().map(CommandFailure::to_json))
        })
}

fn print(changes: &[ResourceChange], context: &CommandContext) -> Result {
    let is_table = matches!(
        context.output.format,
        OutputFormat::Table | OutputFormat::Wide
    );
    if changes.is_empty() && is_table {
        return Ok(());
    }
    let rows = rows(changes);
    let report = fields().report(&rows);
    context.output.print(&report)
}
