//! `kcli group redrive`: produces the dead letters of a share group to their source partitions again.

mod dead_letter;
mod pass;
mod reader;

use std::collections::BTreeMap;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::{Resource, ResourceKind};
use client::{Acks, Admin, Producer, ProducerConfig};
use inspect::RAUDAL_VERSION;
use inspect::groups::GroupOffsetKind;
use types::TopicPartition;

use self::pass::{DeadLetterPartition, RedriveCounts, RedrivePass, RedriveScope};
use self::reader::log_range;
use super::names;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{RowFields, fact, note};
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

The progress is stored as the committed offsets of the group GROUP.redrive, so the next run handles only new dead \
letters. These offsets expire after offsets.retention.minutes without a run. A run that fails or is interrupted \
may leave some records to be produced again by the next one. Do not run it twice at the same time.";

const TOPIC_KEY: &str = "errors.deadletterqueue.topic.name";
/// How many offsets of missing records an error message names.
const MISSING_SHOWN_MAX: usize = 20;

type CountsBySource = BTreeMap<TopicPartition, RedriveCounts>;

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
}

/// Counts the dead letters, asks, and produces them.
pub(crate) async fn run(command: GroupRedriveArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let topic = match command.from {
        Some(topic) => topic,
        None => dead_letter_topic(&admin, &command.group).await?,
    };
    let scope = scope(&admin, command.group, &topic).await?;
    let consumer_config = &context.settings.consumer;
    if context.is_dry_run || !context.is_confirmed {
        let mut preview = RedrivePass::new(&admin, consumer_config, &scope, None);
        Box::pin(preview.run()).await?;
        if context.is_dry_run {
            return report(&preview.counts, "would be redriven", context);
        }
        let count: usize = preview.counts.values().map(|counts| counts.redriven).sum();
        if count > 0 {
            let plural = if count == 1 { "letter" } else { "letters" };
            let question = format!(
                "produce {count} dead {plural} of group {} to the source topics, where other groups \
                 receive them too",
                scope.group
            );
            context.confirm(&question).await?;
        }
    }
    let producer_config = ProducerConfig {
        acks: Acks::All,
        may_create_topics: false,
        ..context.settings.producer.clone()
    };
    let producer = Producer::new(admin.client().clone(), producer_config)?;
    let mut pass = RedrivePass::new(&admin, consumer_config, &scope, Some(&producer));
    let result = Box::pin(pass.run()).await;
    if result.is_err() && pass.counts.is_empty() {
        return result;
    }
    let reported = report(&pass.counts, "redriven", context);
    result.and(reported)
}

async fn dead_letter_topic(admin: &Admin, group: &str) -> Result<String> {
    names::require_share_group(admin, group).await?;
    let resource = Resource {
        kind: ResourceKind::Group,
        name: group.to_owned(),
    };
    let mut configs = admin.describe_configs(&resource, false).await?.into_iter();
    let topic = configs.find(|config| config.name == TOPIC_KEY);
    let topic = topic.and_then(|config| config.value);
    topic.filter(|topic| !topic.is_empty()).ok_or_else(|| {
        CommandFailure::failed(format!("group {group} has no dead-letter topic")).hint(format!(
            "its config {TOPIC_KEY} is not set; to read a former dead-letter topic, add --from TOPIC"
        ))
    })
}

async fn scope(admin: &Admin, group: String, topic: &str) -> Result<RedriveScope> {
    let topic = topics::find(admin.client(), topic).await?;
    let progress_group = format!("{group}.redrive");
    let progress = GroupOffsetKind::Committed.read(admin, &progress_group);
    let progress = progress.await?;
    let mut partitions = Vec::new();
    for index in topics::partitions(&topic, None)? {
        let partition = TopicPartition::new(&*topic.name, index);
        let log = log_range(admin, &partition).await?.unwrap_or_default();
        let committed = progress.get(&partition).copied().unwrap_or(log.start);
        partitions.push(DeadLetterPartition {
            resume_at: committed.min(log.end).max(log.start),
            partition,
            log,
        });
    }
    let features = admin.api_versions(None).await?.finalized_features;
    Ok(RedriveScope {
        group,
        progress_group,
        partitions,
        copies_have_headers: features.contains_key(RAUDAL_VERSION),
    })
}

/// Prints a row for each source partition. Fails if a record is missing.
fn report(counts: &CountsBySource, result: &str, context: &CommandContext) -> Result {
    let sources: Vec<_> = counts.iter().collect();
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
        .text("RESULT", "result", |(_, counts)| {
            fact(if counts.redriven > 0 {
                result
            } else {
                "skipped"
            })
        });
    context.output.print(&rows.report(&sources))?;
    if counts.is_empty() {
        context.remark("there are no new dead letters");
    } else if counts.values().any(|counts| counts.redriven > 0) {
        context.remark("note: all groups that read these topics receive redriven records");
    }
    let mut outcome = Ok(());
    for (key, counts) in counts.iter().filter(|(_, of)| !of.missing.is_empty()) {
        let shown = counts.missing.iter().take(MISSING_SHOWN_MAX);
        let mut offsets: Vec<_> = shown.map(ToString::to_string).collect();
        offsets.extend((counts.missing.len() > MISSING_SHOWN_MAX).then(|| "…".to_owned()));
        note(&format!(
            "error: records of {key} cannot be redriven, because the partition does not exist, or no longer \
             has them and their dead letters have no copy: offsets {}",
            offsets.join(", ")
        ));
        outcome = Err(CommandFailure::reported(ExitReason::Failed));
    }
    outcome
}
