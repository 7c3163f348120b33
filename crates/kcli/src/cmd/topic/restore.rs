//! `kcli topic restore`.

use std::collections::BTreeSet;

use clap::Args;
use client::admin::AskError;
use client::{Admin, IsolationLevel, OffsetSpec};
use tiering::restore_queries::{
    RestorableTopic, RestorableTopicsQuery, RestoredOffsetRange, TopicRestoreQuery,
};
use types::{ErrorCode, PartitionIndex, TopicPartition};

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, FieldValue, RowFields, TableCell, fact, note};
use crate::{time_spec, topics};

const EXAMPLES: &str = "\
Examples:
  kcli topic restore --list                    the deleted topics that can be restored
  kcli topic restore cities                    undo the latest deletion of a topic
  kcli topic restore cities --as cities-old    restore it under another name

A topic with remote.storage.enable=true can be restored for raudal.remote.purge.delay.ms (one day) after \
its deletion, with its configs and its uploaded records. Later records and the committed offsets of groups \
are lost. The command requires Delete on the deleted topic and Create on the restored one. With --as, it \
also requires Read and DescribeConfigs on the deleted topic.";

/// Restore a deleted topic from tiered storage.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TopicRestoreArgs {
    /// The name of the deleted topic
    #[arg(value_name = "TOPIC", required_unless_present = "list")]
    topic: Option<String>,
    /// List the deleted topics that can be restored
    #[arg(long, conflicts_with_all = ["id", "new_name"])]
    list: bool,
    /// Restore the deletion with this topic ID instead of the latest one
    #[arg(long, value_name = "ID")]
    id: Option<String>,
    /// Restore the topic under this name
    #[arg(long = "as", value_name = "NAME")]
    new_name: Option<String>,
}

/// Lists the deleted topics, or restores one.
pub(crate) async fn run(args: TopicRestoreArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let (broker, listed) = restorable(&admin, args.topic.clone()).await?;
    let Some(topic) = args.topic.filter(|_| !args.list) else {
        return print_list(&listed, context);
    };
    let query = TopicRestoreQuery {
        new_name: args.new_name.unwrap_or_else(|| topic.clone()),
        topic,
        topic_id: args.id,
        validate_only: context.is_dry_run,
    };
    let response = admin.ask(broker, TopicRestoreQuery::SUBJECT, &query).await;
    let ranges: Vec<RestoredOffsetRange> = response.map_err(explain)?;
    report(&admin, &query.new_name, &ranges, context).await
}

/// The first broker that responds, and its list. Unlike `kcli remote`, this needs no permission on the cluster.
async fn restorable(admin: &Admin, topic: Option<String>) -> Result<(i32, Vec<RestorableTopic>)> {
    let query = RestorableTopicsQuery { topic };
    let mut failure = CommandFailure::failed("the cluster has no live broker");
    for id in admin.client().brokers_by_preference() {
        match admin.ask(id, RestorableTopicsQuery::SUBJECT, &query).await {
            Ok(topics) => return Ok((id, topics)),
            // A rejection says more than a broken connection.
            Err(_) if failure.kafka.is_some() => {}
            Err(error) => failure = error.into(),
        }
    }
    Err(failure)
}

fn explain(error: AskError) -> CommandFailure {
    let failure = CommandFailure::from(error);
    match failure.code() {
        Some(ErrorCode::TopicAlreadyExists) => {
            failure.hint("restore it under another name with --as NAME")
        }
        Some(ErrorCode::UnknownTopicOrPartition) => failure.hint("kcli topic restore --list"),
        _ => failure,
    }
}

fn print_list(listed: &[RestorableTopic], context: &CommandContext) -> Result {
    let time = |at| fact(at).shown(time_spec::display(at));
    let fields = RowFields::new(|row: &RestorableTopic| row.topic.clone())
        .text("TOPIC", "topic", |row| fact(&row.topic))
        .text("ID", "topicId", |row| fact(&row.topic_id))
        .number("PARTITIONS", "partitions", |row| fact(row.partition_count))
        .number("SIZE", "bytes", |row| size(row.bytes))
        .text("DELETED", "deletedAt", |row| time(row.deleted_at))
        .text("RESTORABLE UNTIL", "purgeAt", |row| time(row.purge_at));
    context.output.print(&fields.report(listed))
}

async fn report(
    admin: &Admin,
    name: &str,
    ranges: &[RestoredOffsetRange],
    context: &CommandContext,
) -> Result {
    let online = if context.is_dry_run {
        None
    } else {
        Some(online_partitions(admin, name, ranges).await)
    };
    let fields = RowFields::new(|row: &RestoredOffsetRange| format!("{name}-{}", row.partition))
        .text("TOPIC", "topic", |_| fact(name))
        .number("PARTITION", "partition", |row| fact(row.partition))
        .number("START", "start", |row| fact(row.start_offset))
        .number("END", "end", |row| fact(row.end_offset))
        .number("SIZE", "bytes", |row| size(row.bytes))
        .text("RESULT", "result", |row| match &online {
            None => fact("would be restored"),
            Some(online) if online.contains(&row.partition) => {
                fact("restored").toned(ColorTone::Good)
            }
            Some(_) => fact("unconfirmed").toned(ColorTone::Warn),
        });
    context.output.print(&fields.report(ranges))?;
    context.remark(
        "note: any records at or after END were never uploaded, and their offsets will be reused",
    );
    if online
        .as_ref()
        .is_some_and(|online| online.len() < ranges.len())
    {
        note(
            "error: the topic was created, but not all partitions have confirmed their offsets; their leaders may still be reading from the bucket",
        );
        note(&format!("  hint: kcli remote status {name}"));
        return Err(CommandFailure::reported(ExitReason::Failed));
    }
    Ok(())
}

/// The partitions whose leaders serve the restored offsets within the client's timeout.
async fn online_partitions(
    admin: &Admin,
    name: &str,
    ranges: &[RestoredOffsetRange],
) -> BTreeSet<PartitionIndex> {
    topics::wait_until(admin.client(), name, |topic| topic.is_some()).await;
    let key = |range: &RestoredOffsetRange| TopicPartition::new(name, range.partition);
    let asked: Vec<_> = ranges
        .iter()
        .map(|range| (key(range), OffsetSpec::Latest))
        .collect();
    let ends = admin
        .list_offsets(&asked, IsolationLevel::ReadUncommitted)
        .await;
    let ends = ends
        .inspect_err(|error| note(&format!("error: {error}")))
        .unwrap_or_default();
    let online = ranges.iter().filter(
        |range| matches!(ends.get(&key(range)), Some(Ok(end)) if end.offset >= range.end_offset),
    );
    online.map(|range| range.partition).collect()
}

fn size(bytes: u64) -> FieldValue {
    fact(bytes).shown(TableCell::bytes(bytes.try_into().ok()))
}
