//! The loop of `kcli consume`: poll, filter, print, until an end condition is met.

use std::collections::BTreeMap;
use std::io::IsTerminal as _;

use client::consumer::{OffsetLookups, ResolvedOffsets};
use client::{Consumer, IsolationLevel, Reset};
use tokio::time::Instant;
use types::TopicPartition;

use super::args::{ConsumeArgs, RecordPrintStyle};
use super::bounds::ConsumeBounds;
use super::export_summary;
use super::group;
use super::printer::RecordPrinter;
use super::selector::RecordSelector;
use super::share;
use super::start::{self, PartitionReadRange, RangeQueries};
use super::termination::{ConsumeEndReason, ReadWatchdog, conclude, unless_interrupted};
use super::unstable_partitions::UnstablePartitions;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::offset_spec::LogPoint;
use crate::output::check_reader;

/// Reads and prints records.
pub(crate) async fn run(consume: ConsumeArgs, context: &CommandContext) -> Result {
    consume.check()?;
    let style = consume.style(context.output.format)?;
    let settings = consume.settings(context)?;
    let selector = RecordSelector::new(&consume, &style, context);
    let mut selector = unless_interrupted(selector, &context.interrupt).await?;
    if let Some(name) = &consume.share_group {
        return Box::pin(share::run(
            &consume, name, settings, style, selector, context,
        ))
        .await;
    }
    if !settings.group.group_id.is_empty() {
        return Box::pin(group::run(&consume, settings, style, selector, context)).await;
    }
    let (range, is_start_given) = consume.range(context)?;
    let mut config = settings.consumer;
    config.reset = Some(Reset::Earliest);
    let connecting = Box::pin(async {
        let client = context.client_with(settings.client).await?;
        Ok((start::partitions(&consume, &client).await?, client))
    });
    let (partitions, client) = unless_interrupted(connecting, &context.interrupt).await?;
    let isolation_level = config.isolation_level;
    selector.look_up_outcomes(&client, &style, isolation_level);
    let is_to_end = range.to == Some(LogPoint::End);
    let is_export =
        is_to_end && matches!(style, RecordPrintStyle::JsonLines) && consume.max_messages.is_none();
    let checks_transactions =
        is_export || (is_to_end && isolation_level == IsolationLevel::ReadCommitted);
    let queries = RangeQueries::new(range, isolation_level, checks_transactions);
    let mut lookups = OffsetLookups::new(client.clone());
    for partition in partitions {
        lookups.insert(partition, queries.all().to_vec());
    }
    let mut reader = PartitionReader {
        context,
        max_messages: consume.max_messages,
        queries,
        lookups,
        unannounced: BTreeMap::new(),
        is_start_unexplained: !is_start_given,
        consumer: Consumer::new(client, config),
        bounds: ConsumeBounds::default(),
        selector,
        printer: RecordPrinter::new(style, context.output.has_header)
            .decoding(consume.decodes_offsets()),
        held_back: UnstablePartitions::new(isolation_level),
        unstable_count: 0,
        watchdog: ReadWatchdog::new(&consume, range.to.is_some(), context),
    };
    let outcome = Box::pin(reader.read()).await;
    let skipped = reader.consumer.skipped_aborts();
    if is_export
        && matches!(outcome, Ok(ConsumeEndReason::Done))
        && let Some(remark) =
            export_summary::remark(isolation_level, skipped, reader.unstable_count)
    {
        context.remark(&remark);
    }
    conclude(outcome, &mut reader.printer, context)?;
    reader.selector.conclude()
}

/// Reads partitions without a group, each as soon as its range is known.
struct PartitionReader<'a> {
    context: &'a CommandContext,
    max_messages: Option<u64>,
    queries: RangeQueries,
    /// The partitions whose range is not known yet.
    lookups: OffsetLookups,
    /// The ranges that the user has not been told about yet.
    unannounced: BTreeMap<TopicPartition, PartitionReadRange>,
    /// Whether the user is still to be told that only new records are read.
    is_start_unexplained: bool,
    consumer: Consumer,
    bounds: ConsumeBounds,
    selector: RecordSelector,
    printer: RecordPrinter,
    held_back: UnstablePartitions,
    /// The number of offsets between the last stable offsets and the high watermarks.
    unstable_count: i64,
    watchdog: ReadWatchdog<'a>,
}

impl PartitionReader<'_> {
    async fn read(&mut self) -> Result<ConsumeEndReason> {
        self.watchdog.restart();
        if self.max_messages == Some(0) {
            return Ok(ConsumeEndReason::Done);
        }
        loop {
            let polled_at = Instant::now();
            let records = tokio::select! {
                records = self.consumer.poll(self.watchdog.poll_wait()) => records?,
                resolved = self.lookups.resolved() => {
                    self.assign(resolved?);
                    Vec::new()
                }
                () = self.context.interrupt.cancelled() => return Ok(ConsumeEndReason::Interrupted),
            };
            self.announce_ranges();
            let consumer = &self.consumer;
            let mut unavailable = consumer.unavailable_partitions();
            unavailable.append(&mut self.lookups.unavailable_partitions());
            self.watchdog.on_poll(polled_at, unavailable, |partition| {
                consumer.assignment().any(|other| other == partition)
                    || self.lookups.partitions().any(|other| other == partition)
            });
            for record in &records {
                if self.bounds.contains(record)
                    && let Some(annotations) = self.selector.select(record).await?
                {
                    self.printer.print(record, &annotations)?;
                    if self.max_messages == Some(self.printer.printed_count()) {
                        return Ok(ConsumeEndReason::Done);
                    }
                }
            }
            self.printer.flush()?;
            check_reader()?;
            let consumer = &self.consumer;
            let ends = |key| {
                let stable = consumer.last_stable_offset(key);
                (key, stable, consumer.high_watermark(key))
            };
            self.held_back
                .watch(consumer.assignment().map(ends), self.context);
            if self.bounds.stop_finished(&mut self.consumer) && self.lookups.is_empty() {
                return Ok(ConsumeEndReason::Done);
            }
            if !records.is_empty() {
                self.watchdog.restart();
            } else if self.watchdog.is_expired(self.lookups.partitions()) {
                return self.stopped();
            }
        }
    }

    fn assign(&mut self, resolved: Vec<(TopicPartition, ResolvedOffsets)>) {
        for (partition, offsets) in resolved {
            let range = self.queries.range(&offsets);
            self.consumer.assign(partition.clone(), range.from);
            self.bounds.insert(&partition, range);
            if let Some((stable, end)) = range.stable_and_end {
                self.unstable_count += (end - stable).max(0);
            }
            self.unannounced.insert(partition, range);
        }
        self.watchdog.restart();
    }

    /// Remarks on the new ranges together, once no further one is about to be known.
    fn announce_ranges(&mut self) {
        if self.unannounced.is_empty() || !self.lookups.is_settled() {
            return;
        }
        let ranges = std::mem::take(&mut self.unannounced);
        if std::mem::take(&mut self.is_start_unexplained) {
            warn_about_earlier(&ranges, self.context);
        }
        if let Some(why) = start::not_written_yet(&ranges) {
            self.context.remark(&why);
        }
        let ends = ranges.iter().map(|(partition, range)| {
            let (stable, end) = range.stable_and_end.unzip();
            (partition, stable, end)
        });
        self.held_back.stops(ends, self.context);
    }

    /// Ends reading after the time without records is up. That is a success if all partitions are available and no end
    /// offset was asked for. Otherwise it is a failure: an incomplete topic must not pass for a complete one.
    fn stopped(&self) -> Result<ConsumeEndReason> {
        if let Some(failure) = self.watchdog.outages.failure() {
            return Err(failure);
        }
        let unfinished = self.bounds.unfinished(&self.consumer);
        let Some((partition, position, end)) = unfinished.first() else {
            return Ok(ConsumeEndReason::Done);
        };
        let others = match unfinished.len() - 1 {
            0 => String::new(),
            n => format!(", and {n} other partitions"),
        };
        let message =
            format!("stopped before the end: {partition} was read to {position} of {end}{others}");
        let failure = CommandFailure::new(ExitReason::Unreachable, message);
        Err(failure.hint("allow more time with --timeout"))
    }
}

/// Users who forget `--from-beginning` would wait for ever, so a remark on the terminal says how many older records
/// there are.
fn warn_about_earlier(
    parts: &BTreeMap<TopicPartition, PartitionReadRange>,
    context: &CommandContext,
) {
    if !std::io::stderr().is_terminal() {
        return;
    }
    let earlier: i64 = parts.values().map(|part| part.from - part.log_start).sum();
    let hint = match earlier {
        0 => String::new(),
        n => format!("; to see the {n} earlier ones, use --from-beginning or --offset -10"),
    };
    context.remark(&format!("waiting for new records{hint}"));
}
