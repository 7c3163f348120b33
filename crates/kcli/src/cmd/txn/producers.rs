//! `kcli txn producers`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use inspect::transactions::{self, PartitionProducer, TransactionOutlook};
use types::TopicPartition;

use crate::cmd::partition::names;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::output::{ColorTone, CommandReport, ReportPage, RowFields, TableCell, fact, note};
use crate::partial;
use crate::{complete, time_spec};

const EXAMPLES: &str = "\
Examples:
  kcli txn producers cities/0          all producers that the partition has state for
  kcli txn producers cities --open     open transactions that block read_committed consumers
  kcli txn producers --hanging         search all topics; exit with 10 if any are found

TRANSACTION is one of:
  open        the coordinator will end it, at the latest when it times out
  hanging     no coordinator will end it; see `kcli txn abort --hanging`
  unclaimed   no coordinator reports it to this user. It counts as hanging 15 minutes after its last record,
              if all coordinators are up and the user may describe the cluster and all transactional IDs.
              Otherwise its state is unknown, and --hanging exits with 1";

/// Show the producers of partitions and find hanging transactions.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TxnProducersArgs {
    /// The topics or partitions to inspect [default: all]
    #[arg(value_name = "TOPIC[/N]", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::partitions))]
    partitions: Vec<PartitionSelector>,
    /// Show only producers with an open transaction
    #[arg(long)]
    open: bool,
    /// Show only producers with a hanging transaction
    #[arg(long, conflicts_with = "open")]
    hanging: bool,
}

/// Shows them.
pub(crate) async fn run(producers: TxnProducersArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let mut found = search(&admin, &producers.partitions, context).await?;
    let is_unknown = producers.hanging && found.unknown_summary().is_some();
    found.all.retain(|it| !producers.open || it.open.is_some());
    found.all.retain(|it| !producers.hanging || it.is_hanging());
    if found.all.is_empty() && found.failed.is_empty() && !is_unknown {
        context.remark(match (producers.open, producers.hanging) {
            (_, true) => "no hanging transactions found",
            (true, _) => "no transaction is open",
            _ => "no active producers found",
        });
    }
    let rows = rows(context.now_ms());
    let page = ReportPage::unless_empty(rows.table(&found.all), &context.output);
    context
        .output
        .print(&CommandReport::new(&rows.objects(&found.all), page))?;
    // The partitions of a leader that is down all have the same error.
    found.failed.dedup_by_key(|error| error.to_string());
    partial::finish(found.failed)?;
    if producers.hanging && !found.all.is_empty() {
        Err(CommandFailure::reported(ExitReason::Unhealthy))
    } else if is_unknown {
        Err(CommandFailure::reported(ExitReason::Failed))
    } else {
        Ok(())
    }
}

/// The producers of these partitions, or of all. A partition without a leader is reported, not waited for.
/// Warns of the transactions that may or may not hang.
pub(super) async fn search(
    admin: &Admin,
    names: &[PartitionSelector],
    context: &CommandContext,
) -> Result<transactions::PartitionProducers> {
    let (cluster, partitions) = names::resolve(admin, names).await?;
    let found = transactions::search_leaders(admin, &cluster, partitions, context.now_ms()).await?;
    if let Some(summary) = found.unknown_summary() {
        note(&format!("warning: {summary}"));
    }
    Ok(found)
}

/// A partition as the command line takes it.
pub(super) fn name(partition: &TopicPartition) -> String {
    format!("{}/{}", partition.topic, partition.partition)
}

fn rows<'a>(now_ms: i64) -> RowFields<'a, PartitionProducer> {
    RowFields::new(|it: &PartitionProducer| name(&it.partition))
        .text("TOPIC", "topic", |it| fact(&*it.partition.topic))
        .number("PARTITION", "partition", |it| fact(it.partition.partition))
        .number("PRODUCER", "producerId", |it| fact(it.state.producer.id.0))
        .number("EPOCH", "producerEpoch", |it| {
            fact(it.state.producer.epoch.0)
        })
        .number("IDLE FOR", "lastTimestampMs", move |it| {
            let last = Some(it.state.last_timestamp_ms).filter(|ms| *ms >= 0);
            fact(last).shown(TableCell::optional(
                last.map(|ms| time_spec::age(ms, now_ms)),
            ))
        })
        .text("TRANSACTION", "transaction", |it| {
            match it.open.as_ref().map(|it| it.fate) {
                None => fact(()),
                Some(TransactionOutlook::Coordinated) => fact("open"),
                Some(TransactionOutlook::Hanging) => fact("hanging").toned(ColorTone::Bad),
                Some(TransactionOutlook::Unclaimed) => fact("unclaimed").toned(ColorTone::Warn),
            }
        })
        .number("START OFFSET", "startOffset", |it| {
            fact(it.open.as_ref().map(|it| it.start_offset))
        })
        .text("TRANSACTIONAL ID", "transactionalId", |it| {
            fact(it.open.as_ref().and_then(|it| it.transactional_id.as_ref()))
        })
        .wide("LAST SEQUENCE", "lastSequence", |it| {
            fact(it.state.last_sequence)
        })
        .wide("COORDINATOR EPOCH", "coordinatorEpoch", |it| {
            fact(it.state.coordinator_epoch)
        })
}
