//! `kcli topic trim`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::{Admin, IsolationLevel, OffsetSpec};
use types::{ErrorCode, Offset, TopicPartition};

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::notation::PartitionSelector;
use crate::{complete, numbers, time_spec, topics};

/// Delete the records of a topic before an offset or a time.
#[derive(Debug, Args)]
pub(crate) struct TopicTrimArgs {
    /// The topic, or a partition as TOPIC/N
    #[arg(value_name = "TOPIC", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::topics))]
    topic: PartitionSelector,
    /// The first record to keep, as an offset or @TIME; `end` deletes all records
    #[arg(long, value_name = "OFFSET|@TIME|end")]
    before: String,
    /// Trim only these partitions, comma-separated
    #[arg(short = 'p', long, value_name = "N", value_delimiter = ',')]
    partitions: Option<Vec<i32>>,
}

/// What will be cut from one partition.
struct Cut {
    partition: TopicPartition,
    start: Offset,
    before: Offset,
}

/// Shows what will go, asks, and deletes it.
pub(crate) async fn run(trim: TopicTrimArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let partitions =
        topics::select(admin.client(), &trim.topic, trim.partitions.as_deref()).await?;
    let cuts = plan(&admin, &partitions, &trim.before, context).await?;
    let total: i64 = cuts.iter().map(Cut::count).sum();
    if context.is_dry_run {
        let items = cuts.iter().map(planned).collect::<Vec<_>>();
        return items::finish(context, "PARTITION", &items);
    }
    if total > 0 {
        let records = if total == 1 { "record" } else { "records" };
        // As it was understood.
        let before = match trim.before.strip_prefix('@') {
            Some(time) => time_spec::display(
                time_spec::parse(time, context.now_ms()).map_err(CommandFailure::usage)?,
            ),
            None => trim.before.clone(),
        };
        context
            .confirm(&format!(
                "delete {total} {records} of topic {} (before {before})",
                trim.topic.topic
            ))
            .await?;
    }
    // Also where the leader has nothing to delete: an earlier deletion may not have reached all replicas.
    let orders: Vec<_> = cuts
        .iter()
        .filter(|cut| cut.before > 0)
        .map(|cut| (cut.partition.clone(), cut.before))
        .collect();
    let results = match admin.delete_records(&orders).await {
        Err(error) if total > 0 || is_uncertain(&error) => return Err(error.into()),
        answered => answered.unwrap_or_default(),
    };
    let items = cuts.iter().map(|cut| match results.get(&cut.partition) {
        Some(Err(error)) if is_uncertain(error) => {
            ItemResult::failed(cut.partition.to_string(), uncertain(cut, error.clone()))
        }
        _ if cut.count() == 0 => planned(cut),
        Some(Ok(start)) => ItemResult::done(cut.partition.to_string(), "trimmed")
            .with("BEFORE", cut.start)
            .with("LOG START", *start),
        Some(Err(error)) => ItemResult::failed(cut.partition.to_string(), refused(error.clone())),
        None => ItemResult::failed(
            cut.partition.to_string(),
            CommandFailure::failed("no answer"),
        ),
    });
    items::finish(context, "PARTITION", &items.collect::<Vec<_>>())
}

fn refused(error: client::Error) -> CommandFailure {
    let is_policy = error.code() == Some(ErrorCode::PolicyViolation);
    let hint = "only topics whose cleanup.policy contains delete can be trimmed";
    CommandFailure::from(error).hint_if(is_policy.then(|| hint.to_owned()))
}

/// Whether the leader waited in vain for another replica to delete the events, too.
fn is_uncertain(error: &client::Error) -> bool {
    error.code() == Some(ErrorCode::RequestTimedOut)
}

fn uncertain(cut: &Cut, error: client::Error) -> CommandFailure {
    let partition = &cut.partition;
    let failure = CommandFailure {
        message: format!(
            "{partition}: deleted on the leader, but not yet confirmed by all replicas \
             (REQUEST_TIMED_OUT): the records may reappear after a leader change"
        ),
        hints: Vec::new(),
        ..CommandFailure::from(error)
    };
    failure
        .hint(format!(
            "run `kcli topic trim {} -p {} --before {}` until it succeeds",
            partition.topic, partition.partition, cut.before
        ))
        .hint("a replica may be unresponsive: see `kcli broker list` and `kcli cluster health`")
}

impl Cut {
    /// Events that go.
    fn count(&self) -> i64 {
        (self.before - self.start).max(0)
    }
}

fn planned(cut: &Cut) -> ItemResult {
    let result = match cut.count() {
        0 => "nothing to trim",
        _ => "would be trimmed",
    };
    ItemResult::done(cut.partition.to_string(), result)
        .with("BEFORE", cut.start)
        .with("LOG START", cut.before.max(cut.start))
}

async fn plan(
    admin: &Admin,
    partitions: &[TopicPartition],
    before: &str,
    context: &CommandContext,
) -> Result<Vec<Cut>> {
    let spec = match before.strip_prefix('@') {
        Some(time) => {
            let moment = time_spec::parse(time, context.now_ms()).map_err(CommandFailure::usage)?;
            Some(OffsetSpec::Timestamp(moment))
        }
        None if before == "end" => Some(OffsetSpec::Latest),
        None => None,
    };
    let fixed = match spec {
        Some(_) => None,
        None => Some(numbers::natural::<Offset>(before).ok_or_else(|| {
            CommandFailure::usage(format!(
                "--before {before}: expected an offset, @TIME or end"
            ))
        })?),
    };
    let starts = offsets(admin, partitions, OffsetSpec::Earliest).await?;
    let ends = offsets(admin, partitions, OffsetSpec::Latest).await?;
    if let (Some(fixed), Some(last)) = (fixed, ends.iter().max())
        && fixed > *last
    {
        return Err(
            CommandFailure::failed(format!("--before {fixed}: the last offset is {last}"))
                .hint("to delete all records, use --before end"),
        );
    }
    let found = match spec {
        Some(spec) => offsets(admin, partitions, spec).await?,
        None => vec![fixed.unwrap_or(0); partitions.len()],
    };
    let cuts = partitions.iter().zip(starts).zip(ends).zip(found);
    Ok(cuts
        .map(|(((partition, start), end), found)| Cut {
            partition: partition.clone(),
            start,
            // No event at or after that time, or none at that offset: all there is goes.
            before: if found < 0 { end } else { found.min(end) },
        })
        .collect())
}

async fn offsets(
    admin: &Admin,
    partitions: &[TopicPartition],
    spec: OffsetSpec,
) -> Result<Vec<Offset>> {
    let asked: Vec<_> = partitions.iter().map(|p| (p.clone(), spec)).collect();
    let mut found = admin
        .list_offsets(&asked, IsolationLevel::ReadUncommitted)
        .await?;
    let mut offsets = Vec::new();
    for partition in partitions {
        let result = found.remove(partition);
        let result =
            result.ok_or_else(|| CommandFailure::failed(format!("no offsets of {partition}")))?;
        offsets.push(result?.offset);
    }
    Ok(offsets)
}
