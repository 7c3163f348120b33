//! `kcli group redrive`: produces the dead letters of a share group to their source partitions again.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use inspect::groups::redrive::{
    DEAD_LETTER_TOPIC, ForeignRecords, Redrive, RedriveCaller, RedriveCounts, RedriveError,
    RedriveLimits, RedriveOptions, RedriveReport, dead_letter_topic,
};
use types::{ErrorCode, TopicPartition};

use super::names;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::nearest::did_you_mean;
use crate::output::{RowFields, fact, note, note_hints};
use crate::{complete, topics};

const EXAMPLES: &str = "\
Examples:
  kcli group redrive workers --dry-run         count the dead letters that would be produced again
  kcli group redrive workers                   produce them, after a confirmation
  kcli group redrive workers --from dlq.old    read a topic that the group no longer writes to

Each record is appended to its source partition with its key, value and original headers, and a new timestamp. \
All groups that read the topic receive it again, not only this one.

A dead letter that was written twice is produced once. If it has no copy of the record, the record is read from the \
source topic; if it is no longer there, it is reported as missing and the exit code is 1.

Dead letters of other groups, and records without the headers of a share group's dead letters, are counted and \
skipped.

A record of an aborted transaction is not produced. A record that fails is kept for the next run: the others are \
still produced, and the exit code is not 0.

The progress is stored as the committed offsets of the group GROUP.redrive. If they are deleted, the next run \
produces all dead letters again. Apache Kafka deletes them after offsets.retention.minutes without \
a run. The next run continues after one that was killed, without repeating records. A new run stops one that is \
still active, if you may write to the transactional ID GROUP.redrive.";

/// Produce the dead letters of a share group to their source topics again.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct GroupRedriveArgs {
    /// The ID of the share group
    #[arg(value_name = "GROUP", add = ArgValueCompleter::new(complete::groups))]
    group: String,
    /// The dead-letter topic [default: the group's errors.deadletterqueue.topic.name]
    #[arg(long, value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    from: Option<String>,
    #[command(flatten)]
    checks: RedriveCheckArgs,
}

#[derive(Debug, Args)]
struct RedriveCheckArgs {
    /// Give up the records that are rejected or whose partition does not exist, instead of keeping them for the next run
    #[arg(long)]
    skip_rejected: bool,
    /// Produce a record to a compacted topic even if its key has since been changed or deleted
    #[arg(long)]
    overwrite_keys: bool,
    /// Produce a transactional record even if its topic no longer shows whether it was committed
    #[arg(long)]
    assume_committed: bool,
    /// Trust the offset in a Kafka dead letter without a copy, even if it was mirrored or migrated
    #[arg(long)]
    assume_same_offsets: bool,
    /// Trust the dead letters even if a user who is denied their source topic may have written them
    #[arg(long)]
    assume_genuine: bool,
}

impl RedriveCaller for CommandContext {
    fn warn(&self, warning: String) {
        note(&format!("warning: {warning}"));
    }

    fn is_interrupted(&self) -> bool {
        self.interrupt.is_cancelled()
    }
}

impl From<RedriveError> for CommandFailure {
    fn from(error: RedriveError) -> Self {
        let hint = error.hint().map(str::to_owned);
        let failure = match error {
            RedriveError::Request(error) => error.into(),
            RedriveError::PendingBatch(cause) => (*cause).into(),
            RedriveError::Interrupted => Self::reported(ExitReason::Interrupted),
            other => Self::failed(other.to_string()),
        };
        failure.hint_if(hint)
    }
}

/// Counts the dead letters, asks, and produces them.
pub(crate) async fn run(command: GroupRedriveArgs, context: &CommandContext) -> Result {
    let GroupRedriveArgs {
        group,
        from,
        checks,
    } = command;
    let admin = context.admin().await?;
    // With `--from`, the group may have been deleted, or may exist only in the source cluster of a mirror.
    let mut unknown_group = names::require_share_group(&admin, &group).await.err();
    let topic = match from {
        Some(topic) => topic,
        None => match unknown_group.take() {
            Some(failure) => return Err(failure),
            None => configured_topic(&admin, &group).await?,
        },
    };
    topics::find(admin.client(), &topic).await?;
    let options = RedriveOptions {
        consumer: context.settings.consumer.clone(),
        producer: context.producer_config(),
        limits: RedriveLimits::default(),
        skip_rejected: checks.skip_rejected,
        overwrite_keys: checks.overwrite_keys,
        assume_committed: checks.assume_committed,
        assume_same_offsets: checks.assume_same_offsets,
        assume_genuine: checks.assume_genuine,
    };
    let redrive = Box::pin(Redrive::open(&admin, context, &group, &topic, options)).await?;
    // A redrive from a given topic does not require Describe on the group.
    unknown_group.take_if(|failure| {
        redrive.has_progress() || failure.code() == Some(ErrorCode::GroupAuthorizationFailed)
    });
    if context.is_dry_run || !context.is_confirmed || unknown_group.is_some() {
        let preview = redrive.preview().await;
        if let Some(mut failure) = unknown_group
            && preview.sources.is_empty()
            && preview.error.is_none()
        {
            note_foreign(&preview.foreign, context);
            let found = preview.foreign.groups.iter().map(String::as_str);
            if let Some(hint) = did_you_mean(&group, found) {
                failure.hints.retain(|other| *other != hint);
                failure.hints.insert(0, hint);
            }
            return Err(failure.at(&format_args!(
                "{topic} has no dead letters of group {group}"
            )));
        }
        if context.is_dry_run || preview.error.is_some() {
            return conclude(preview, "would be redriven", context);
        }
        let count: usize = preview.sources.values().map(|counts| counts.redriven).sum();
        if count > 0 {
            let question = format!(
                "produce {} of group {group} to the source topics, where other groups receive them too",
                counted(count, "dead letter")
            );
            context.confirm(&question).await?;
        }
    }
    context.defer_interrupts()?;
    conclude(Box::pin(redrive.run()).await?, "redriven", context)
}

async fn configured_topic(admin: &Admin, group: &str) -> Result<String> {
    dead_letter_topic(admin, group).await?.ok_or_else(|| {
        CommandFailure::failed(format!("group {group} has no dead-letter topic")).hint(format!(
            "its config {DEAD_LETTER_TOPIC} is not set; to read a former dead-letter topic, add --from TOPIC"
        ))
    })
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Reports what a run has done, even if it failed.
fn conclude(mut report: RedriveReport, result: &str, context: &CommandContext) -> Result {
    let outcome = report
        .error
        .take()
        .map_or(Ok(()), |error| Err(error.into()));
    note_foreign(&report.foreign, context);
    if outcome.is_err() && report.sources.is_empty() {
        return outcome;
    }
    outcome.and(print(&report, result, context))
}

fn note_foreign(foreign: &ForeignRecords, context: &CommandContext) {
    if foreign.of_other_groups > 0 {
        let groups: Vec<_> = foreign.groups.iter().map(String::as_str).collect();
        context.remark(&format!(
            "note: skipped {} of other groups, including {}",
            counted(foreign.of_other_groups, "dead letter"),
            groups.join(", ")
        ));
    }
    if foreign.without_headers > 0 {
        note(&format!(
            "warning: skipped {} without the __dlq.errors headers of a share group; the dead letters of Spring \
             Kafka or Kafka Connect cannot be redriven",
            counted(foreign.without_headers, "record")
        ));
    }
}

/// The failure that decides the exit code for the kept records of a partition.
fn failure_of(counts: &RedriveCounts) -> Option<CommandFailure> {
    let hint = "to give up the rejected records, add --skip-rejected";
    let failure = CommandFailure::from(counts.error.clone()?);
    Some(failure.hint_if(counts.is_error_a_rejection.then(|| hint.to_owned())))
}

/// Whether a request has failed, as opposed to a check of the redrive itself.
fn is_request_failure(failure: &CommandFailure) -> bool {
    failure.kafka.is_some() || failure.exit != ExitReason::Failed
}

/// Prints a row for each source partition. Fails if a record is missing or kept.
///
/// Scripts rely on the JSON error document of a failed request, which stands alone if no dead letter was handled.
fn print(report: &RedriveReport, result: &str, context: &CommandContext) -> Result {
    let sources: Vec<_> = report.sources.iter().collect();
    let rows = RowFields::new(|(key, _): &(&TopicPartition, &RedriveCounts)| key.to_string())
        .text("TOPIC", "topic", |(key, _)| fact(&*key.topic))
        .number("PARTITION", "partition", |(key, _)| fact(key.partition))
        .number("RECORDS", "records", |(_, counts)| fact(counts.redriven))
        .number("DUPLICATES", "duplicates", |(_, counts)| {
            fact(counts.duplicates)
        })
        .number("MISSING", "missing", |(_, counts)| {
            fact(counts.missing.len())
        })
        .json_only("missingOffsets", |(_, counts)| fact(&counts.missing))
        .json_only("abortedOffsets", |(_, counts)| fact(&counts.aborted))
        .json_only("keptOffsets", |(_, counts)| fact(&counts.kept))
        .json_only("skippedOffsets", |(_, counts)| fact(&counts.skipped))
        .json_only("error", |(_, counts)| {
            fact(failure_of(counts).as_ref().map(CommandFailure::to_json))
        })
        .text("RESULT", "result", |(_, counts)| {
            fact(if counts.redriven > 0 {
                result
            } else {
                "skipped"
            })
        });
    let counts = &report.sources;
    let failures = counts.values().filter_map(failure_of);
    let failure = failures.min_by_key(|failure| !is_request_failure(failure));
    let has_results = counts
        .values()
        .any(|counts| counts.redriven + counts.duplicates + counts.missing.len() > 0);
    if has_results || !failure.as_ref().is_some_and(is_request_failure) {
        context.output.print(&rows.report(&sources))?;
    }
    if counts.is_empty() {
        context.remark("there are no new dead letters of this group");
    } else if counts.values().any(|counts| counts.redriven > 0) {
        context.remark("note: all groups that read these topics receive redriven records");
    }
    for (source, counts) in counts {
        counts
            .explanations(source)
            .iter()
            .for_each(|line| note(line));
    }
    if let Some(failure) = failure {
        let kept: usize = counts.values().map(|counts| counts.kept.len()).sum();
        let plural = if kept == 1 {
            "letter is"
        } else {
            "letters are"
        };
        note(&format!(
            "error: {kept} dead {plural} kept for the next run"
        ));
        if is_request_failure(&failure) {
            return Err(failure);
        }
        note_hints(&failure);
        return Err(CommandFailure::reported(failure.exit));
    }
    if counts.values().any(|counts| !counts.missing.is_empty()) {
        return Err(CommandFailure::reported(ExitReason::Failed));
    }
    Ok(())
}
