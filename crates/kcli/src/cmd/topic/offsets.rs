//! `kcli topic offsets`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::FoundOffset;
use client::{Admin, IsolationLevel, OffsetSpec};
use serde_json::{Value, json};
use types::TopicPartition;

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::output::{CommandReport, OutputOptions, RowFields, TableCell, fact};
use crate::partial;
use crate::{complete, time_spec, topics};

/// Show the start and end offsets of each partition.
#[derive(Debug, Args)]
#[command(
    after_help = "COUNT is a number of offsets. It includes transaction markers, aborted records and records removed by compaction."
)]
pub(crate) struct TopicOffsetsArgs {
    /// The topics, or partitions as TOPIC/N
    #[arg(required = true, value_name = "TOPIC", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::topics))]
    topics: Vec<PartitionSelector>,
    /// Show only the offset at this position: earliest, latest, max-timestamp or @TIME
    #[arg(long, value_name = "PLACE")]
    at: Option<String>,
    /// Show only these partitions, comma-separated
    #[arg(short = 'p', long, value_name = "N", value_delimiter = ',')]
    partitions: Option<Vec<i32>>,
}

type Found = Vec<(TopicPartition, Result<FoundOffset>)>;

/// Shows them.
pub(crate) async fn run(offsets: TopicOffsetsArgs, context: &CommandContext) -> Result {
    let at = offsets
        .at
        .as_deref()
        .map(|text| parse_offset_spec(text, context))
        .transpose()?;
    let admin = partial::admin(context).await?;
    let mut partitions = Vec::new();
    for name in &offsets.topics {
        let selector = name.resolved(admin.client()).await;
        partitions.extend(
            topics::select(admin.client(), &selector, offsets.partitions.as_deref()).await?,
        );
    }
    match at {
        Some(spec) => {
            let found = look_up(&admin, &partitions, spec).await?;
            print_one(&found, &context.output)
        }
        None => {
            let starts = look_up(&admin, &partitions, OffsetSpec::Earliest).await?;
            let ends = look_up(&admin, &partitions, OffsetSpec::Latest).await?;
            print_both(&starts, &ends, &context.output)
        }
    }
}

fn parse_offset_spec(text: &str, context: &CommandContext) -> Result<OffsetSpec> {
    match text {
        "earliest" | "start" => Ok(OffsetSpec::Earliest),
        "latest" | "end" => Ok(OffsetSpec::Latest),
        "max-timestamp" => Ok(OffsetSpec::MaxTimestamp),
        _ => match text.strip_prefix('@') {
            Some(time) => {
                let moment =
                    time_spec::parse(time, context.now_ms()).map_err(CommandFailure::usage)?;
                Ok(OffsetSpec::Timestamp(moment))
            }
            None => Err(CommandFailure::usage(format!(
                "--at {text}: expected earliest, latest, max-timestamp or @TIME"
            ))),
        },
    }
}

async fn look_up(admin: &Admin, partitions: &[TopicPartition], spec: OffsetSpec) -> Result<Found> {
    let asked: Vec<_> = partitions.iter().map(|p| (p.clone(), spec)).collect();
    let found = admin
        .list_offsets(&asked, IsolationLevel::ReadUncommitted)
        .await?;
    let found = found.into_iter().map(|(partition, result)| {
        let result = result.map_err(|error| CommandFailure::of_item(&partition, error));
        (partition, result)
    });
    Ok(found.collect())
}

fn print_both(starts: &Found, ends: &Found, output: &OutputOptions) -> Result {
    let both = starts.iter().zip(ends);
    let both = both.map(|((partition, start), (_, end))| {
        let range = match (start, end) {
            (Ok(start), Ok(end)) => Ok((start.offset, end.offset)),
            (Err(failure), _) | (_, Err(failure)) => Err(failure),
        };
        (partition, range)
    });
    let rows = rows()
        .number("START", "start", |(_, (start, _))| fact(start))
        .number("END", "end", |(_, (_, end))| fact(end))
        .number("COUNT", "count", |(_, (start, end))| fact(*end - *start));
    print(&rows, both.collect(), output)
}

fn print_one(found: &Found, output: &OutputOptions) -> Result {
    let found = found.iter();
    let found = found.map(|(partition, result)| (partition, result.as_ref()));
    let rows = rows()
        .number("OFFSET", "offset", |(_, found): &(_, &FoundOffset)| {
            fact(found.offset).shown(TableCell::optional(
                (found.offset >= 0).then_some(found.offset),
            ))
        })
        .text("TIMESTAMP", "timestamp", |(_, found)| {
            fact(found.timestamp_ms).shown(time_spec::display(found.timestamp_ms))
        })
        .wide("EPOCH", "leaderEpoch", |(_, found)| {
            fact(found.leader_epoch)
        });
    print(&rows, found.collect(), output)
}

/// The first fields of a row: topic and partition.
fn rows<'a, T>() -> RowFields<'a, (&'a TopicPartition, T)> {
    RowFields::new(|(partition, _): &(&TopicPartition, T)| partition.to_string())
        .text("TOPIC", "topic", |(partition, _)| fact(&*partition.topic))
        .number("PARTITION", "partition", |(partition, _)| {
            fact(partition.partition)
        })
}

/// Prints a table of the offsets. JSON contains the partitions that failed, too.
fn print<'a, T>(
    rows: &RowFields<'a, (&'a TopicPartition, T)>,
    all: Vec<(&'a TopicPartition, Result<T, &CommandFailure>)>,
    output: &OutputOptions,
) -> Result {
    let (mut json, mut found, mut failed) = (Vec::new(), Vec::new(), Vec::new());
    for (partition, result) in all {
        match result {
            Ok(it) => {
                let row = (partition, it);
                json.push(rows.object(&row));
                found.push(row);
            }
            Err(failure) => {
                json.push(failed_json(partition, failure));
                failed.push(failure.clone());
            }
        }
    }
    output.print(&CommandReport::new(&json, rows.table(&found)))?;
    partial::finish(failed)
}

fn failed_json(partition: &TopicPartition, failure: &CommandFailure) -> Value {
    json!({
        "topic": &*partition.topic, "partition": partition.partition, "error": failure.to_json(),
    })
}
