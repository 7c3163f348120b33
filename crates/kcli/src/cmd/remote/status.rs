//! `kcli remote status`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use futures_util::future::join_all;
use inspect::remote::ClusterRemoteStatus;
use inspect::remote_partitions::{RemotePartitionReports, TieringSummary, partitions_led_by};
use inspect::topics::is_internal;
use tiering::queries::RemotePartitionStatus;

use super::brokers;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    ColorTone, CommandReport, FieldValue, ObjectFields, ReportPage, RowFields, TableCell, fact,
    note,
};
use crate::partial;
use crate::{complete, time_spec, topics};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli remote status                one row for each topic
  kcli remote status cities         one row for each partition of a topic
  kcli remote status --partitions   one row for each partition of all topics

MODE is `tiered` if old records are only in the bucket, `copied` if the bucket has a copy of the whole \
log, and `local` if the topic is not in the bucket. LOCAL is the size on the leader's disk. LAG is the size \
of the closed segments that are not uploaded yet. The command requires Describe on the cluster, and exits \
with 10 if a broker or a partition has an error.";

/// The notes after the table name this many topics.
const NAMED_TOPICS_MAX: usize = 5;

/// Show the local and remote size, the offsets and the upload lag of topics.
#[derive(Debug, Args)]
pub(crate) struct RemoteStatusArgs {
    /// Show the partitions of this topic
    #[arg(value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    topic: Option<String>,
    /// Show the partitions of all topics
    #[arg(long)]
    partitions: bool,
}

/// The partitions of one topic, or a single partition.
type Row<'a> = &'a [RemotePartitionStatus];

/// Prints the cluster's summary and a table.
pub(super) async fn run(args: &RemoteStatusArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let (remote, _) = brokers::with_bucket(&admin).await?;
    let mut problems: Vec<_> = remote
        .failing()
        .into_iter()
        .map(|reason| reason.message)
        .collect();
    let reports = reports(&admin, &remote, args.topic.as_deref(), &mut problems).await?;
    let partitions = reports.all();
    let by_topic: Vec<Row<'_>> = partitions.chunk_by(|a, b| a.topic == b.topic).collect();
    let (key, fields, rows) = if args.partitions || args.topic.is_some() {
        (
            "partitions",
            partition_fields(),
            partitions.chunks(1).collect(),
        )
    } else {
        ("topics", topic_fields(), by_topic.clone())
    };
    let (json, facts) = summary(&remote, partitions)
        .json_only("problems", fact(&problems))
        .json_only(key, fact(fields.objects(&rows)))
        .into_parts();
    let page = ReportPage::default()
        .facts(facts)
        .table(fields.table(&rows));
    context.output.print(&CommandReport::new(&json, page))?;
    remark_on_local_topics(&by_topic, context);
    if let Some(mismatch) = remote.mismatch() {
        note(&format!("warning: {}", mismatch.message));
    }
    let errors = by_topic.iter().filter_map(|row| {
        row.iter().find_map(|one| {
            Some(format!(
                "{}-{}: {}",
                one.topic,
                one.partition,
                one.error.as_ref()?
            ))
        })
    });
    problems.extend(errors.take(NAMED_TOPICS_MAX));
    for problem in &problems {
        note(&format!("error: {problem}"));
    }
    if problems.is_empty() {
        Ok(())
    } else {
        Err(CommandFailure::reported(ExitReason::Unhealthy))
    }
}

/// Queries all brokers, and adds their failures to `problems`.
async fn reports(
    admin: &Admin,
    remote: &ClusterRemoteStatus,
    topic: Option<&str>,
    problems: &mut Vec<String>,
) -> Result<RemotePartitionReports> {
    let topics = match topic {
        Some(name) => vec![topics::find(admin.client(), name).await?],
        None => admin
            .client()
            .all_topics()
            .await?
            .topics
            .values()
            .cloned()
            .collect(),
    };
    let responses = remote.brokers.iter().map(|(&id, status)| async move {
        match status {
            Ok(_) => (id, partitions_led_by(admin, id, topic).await),
            Err(error) => (id, Err(error.clone())),
        }
    });
    let mut reported = Vec::new();
    for (id, response) in join_all(responses).await {
        match response {
            Ok(led) => reported.extend(led),
            Err(error) => problems.push(format!("broker {id}: {}", CommandFailure::from(error))),
        }
    }
    let topics = topics.iter().map(AsRef::as_ref);
    Ok(RemotePartitionReports::new(topics, reported))
}

fn summary(remote: &ClusterRemoteStatus, partitions: &[RemotePartitionStatus]) -> ObjectFields {
    let statuses = || remote.statuses().map(|(_, status)| status);
    let generation = match statuses().find_map(|status| status.generation) {
        Some(generation) => fact(generation),
        None => fact(()).shown("none yet").toned(ColorTone::Warn),
    };
    let take_over = if statuses().any(|status| status.is_take_over_pending) {
        fact(true)
            .shown("pending; the original cluster's objects are kept until `kcli remote take-over`")
            .toned(ColorTone::Warn)
    } else {
        fact(false).shown("not needed")
    };
    let backup = match statuses().filter_map(|status| status.backup_at).max() {
        Some(at) => fact(at).shown(time_spec::display(at)),
        None => fact(()).shown("none reported").toned(ColorTone::Warn),
    };
    let leaders = partitions.iter().map(|partition| partition.leader);
    let restorable = match remote.recovery_point(leaders) {
        Some(at) => fact(at).shown(time_spec::display(at)),
        None => fact(()).shown("unknown").toned(ColorTone::Warn),
    };
    ObjectFields::default()
        .with("bucket", "bucket", fact(remote.bucket()))
        .with("generation", "generation", generation)
        .with("take-over", "isTakeOverPending", take_over)
        .with("metadata backup", "metadataBackupAt", backup)
        .with("restorable as of", "restorableAt", restorable)
}

fn topic_fields<'a>() -> RowFields<'a, Row<'a>> {
    let fields = RowFields::new(|row: &Row<'a>| row[0].topic.clone())
        .text("TOPIC", "topic", |row| fact(&row[0].topic))
        .number("PARTITIONS", "partitions", |row| fact(row.len()))
        .text("MODE", "mode", |row| fact(mode(row)));
    with_sizes(fields)
}

fn partition_fields<'a>() -> RowFields<'a, Row<'a>> {
    let fields = RowFields::new(|row: &Row<'a>| format!("{}-{}", row[0].topic, row[0].partition))
        .text("TOPIC", "topic", |row| fact(&row[0].topic))
        .number("PARTITION", "partition", |row| fact(row[0].partition))
        .wide("LEADER", "leader", |row| fact(row[0].leader))
        .text("MODE", "mode", |row| fact(mode(row)))
        .number("START", "logStartOffset", |row| {
            fact(row[0].log_start_offset)
        })
        .number("LOCAL START", "localStartOffset", |row| {
            fact(row[0].local_start_offset)
        })
        .number("TIERED END", "tieredEndOffset", |row| {
            fact(row[0].tiered_end_offset)
        })
        .number("END", "logEndOffset", |row| fact(row[0].log_end_offset));
    with_sizes(fields)
}

fn with_sizes<'a>(fields: RowFields<'a, Row<'a>>) -> RowFields<'a, Row<'a>> {
    fields
        .number("LOCAL", "localBytes", |row| {
            size(TieringSummary::of(row).local_bytes)
        })
        .number("REMOTE", "remoteBytes", |row| {
            size(TieringSummary::of(row).remote_bytes)
        })
        .number("LAG", "lagBytes", |row| {
            size(TieringSummary::of(row).lag_bytes)
        })
        .text("STATE", "state", |row| match error(row) {
            Some(_) => fact("error").toned(ColorTone::Bad),
            None => fact("ok").toned(ColorTone::Good),
        })
        .wide("ERROR", "error", |row| fact(error(row)))
}

fn mode(row: Row<'_>) -> Option<String> {
    TieringSummary::of(row).mode
}

fn error(row: Row<'_>) -> Option<&str> {
    row.iter().find_map(|partition| partition.error.as_deref())
}

fn size(total: Option<u64>) -> FieldValue {
    fact(total).shown(TableCell::bytes(
        total.and_then(|total| total.try_into().ok()),
    ))
}

fn remark_on_local_topics(topics: &[Row<'_>], context: &CommandContext) {
    let local = topics.iter().filter(|row| {
        mode(row).as_deref() == Some(RemotePartitionStatus::LOCAL) && !is_internal(&row[0].topic)
    });
    let mut names: Vec<String> = local.map(|row| row[0].topic.clone()).collect();
    if names.len() > NAMED_TOPICS_MAX {
        let others = names.split_off(NAMED_TOPICS_MAX).len();
        names.push(format!("and {others} more"));
    }
    if !names.is_empty() {
        let names = names.join(", ");
        context.remark(&format!(
            "note: not in the bucket, so a restore would leave them empty: {names}"
        ));
        context.remark("  hint: kcli config set topic/NAME remote.storage.enable=true");
    }
}
