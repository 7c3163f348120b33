//! The loop of `kcli consume`: poll, filter, print, until an end condition is met.

use std::collections::BTreeMap;
use std::io::IsTerminal as _;

use client::{Admin, Consumer, IsolationLevel, OffsetSpec, Reset};
use tokio::time::Instant;
use types::TopicPartition;

use super::args::{ConsumeArgs, RecordPrintStyle};
use super::bounds::ConsumeBounds;
use super::export_summary;
use super::group;
use super::printer::RecordPrinter;
use super::selector::RecordSelector;
use super::share;
use super::start::{self, PartitionReadRange};
use super::termination::{ConsumeEndReason, POLL_WAIT, conclude, warn_about_trouble};
use super::unstable_partitions::UnstablePartitions;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::offset_spec::LogPoint;
use crate::output::check_reader;

/// Reads and prints events.
pub(crate) async fn run(consume: ConsumeArgs, context: &CommandContext) -> Result {
    consume.check()?;
    let style = consume.style(context.output.format)?;
    let settings = consume.settings(context)?;
    let mut selector = RecordSelector::new(&consume, context).await?;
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
    let client = context.client_with(settings.client).await?;
    let admin = Admin::new(client.clone());
    let partitions = start::partitions(&consume, &admin).await?;
    let parts = start::parts(&admin, &partitions, range, config.isolation_level).await?;
    if !is_start_given {
        warn_about_earlier(&parts, context);
    }
    if let Some(why) = start::not_written_yet(&parts) {
        context.remark(&why);
    }
    let isolation_level = config.isolation_level;
    let mut held_back = UnstablePartitions::new(isolation_level);
    let is_to_end = range.to == Some(LogPoint::End);
    let is_export =
        is_to_end && matches!(style, RecordPrintStyle::JsonLines) && consume.max_messages.is_none();
    let mut unstable_count = 0;
    if is_export || (is_to_end && isolation_level == IsolationLevel::ReadCommitted) {
        let latest = |level| start::offsets(&admin, &partitions, OffsetSpec::Latest, level);
        // In this order, so that events which arrive in between do not look held back.
        let ends = latest(IsolationLevel::ReadUncommitted).await?;
        let stables = latest(IsolationLevel::ReadCommitted).await?;
        let all = stables
            .iter()
            .map(|(key, stable)| (key, Some(*stable), ends.get(key).copied()));
        let unstable = all
            .clone()
            .filter_map(|(_, stable, end)| Some(end? - stable?));
        unstable_count = unstable.filter(|count| *count > 0).sum();
        held_back.stops(all, context);
    }
    let mut consumer = Consumer::new(client, config);
    for (partition, part) in &parts {
        consumer.assign(partition.clone(), part.from);
    }
    let mut printer =
        RecordPrinter::new(style, context.output.has_header).decoding(consume.decodes_offsets());
    let bounds = ConsumeBounds::new(&parts);
    let reading = read(
        &consume,
        context,
        &mut consumer,
        &bounds,
        &mut selector,
        &mut printer,
        &mut held_back,
    );
    let outcome = reading.await;
    let finished = printer.finish();
    if is_export
        && matches!(outcome, Ok(ConsumeEndReason::Done))
        && let Some(remark) =
            export_summary::remark(isolation_level, consumer.skipped_aborts(), unstable_count)
    {
        context.remark(&remark);
    }
    conclude(outcome, finished, &printer, context)?;
    selector.conclude()
}

async fn read(
    consume: &ConsumeArgs,
    context: &CommandContext,
    consumer: &mut Consumer,
    bounds: &ConsumeBounds,
    selector: &mut RecordSelector,
    printer: &mut RecordPrinter,
    held_back: &mut UnstablePartitions,
) -> Result<ConsumeEndReason> {
    let idle_max = consume.idle_max(context);
    let mut last_event = Instant::now();
    let mut is_told = false;
    if bounds.stop_finished(consumer) || consume.max_messages == Some(0) {
        return Ok(ConsumeEndReason::Done);
    }
    loop {
        let idle_left = idle_max.map(|max| max.saturating_sub(last_event.elapsed()));
        let wait = idle_left.map_or(POLL_WAIT, |left| left.min(POLL_WAIT));
        let records = tokio::select! {
            records = consumer.poll(wait) => records?,
            () = context.interrupt.cancelled() => return Ok(ConsumeEndReason::Interrupted),
        };
        if !records.is_empty() {
            last_event = Instant::now();
        }
        for record in &records {
            if bounds.contains(record)
                && let Some(decoded) = selector.select(record).await?
            {
                printer.print(record, &decoded)?;
                if consume.max_messages == Some(printer.printed_count()) {
                    return Ok(ConsumeEndReason::Done);
                }
            }
        }
        printer.flush()?;
        check_reader()?;
        warn_about_trouble(consumer.trouble(), &mut is_told, context);
        let ends = |key| {
            (
                key,
                consumer.last_stable_offset(key),
                consumer.high_watermark(key),
            )
        };
        held_back.watch(consumer.assignment().map(ends), context);
        if bounds.stop_finished(consumer) {
            return Ok(ConsumeEndReason::Done);
        }
        if idle_max.is_some_and(|max| last_event.elapsed() >= max) {
            return stopped(consumer, bounds);
        }
    }
}

/// Ends reading after the time without events is up. That is a success if no end offset was asked for and the brokers
/// answer. Otherwise it is a failure: an incomplete topic must not pass for a complete one.
fn stopped(consumer: &Consumer, bounds: &ConsumeBounds) -> Result<ConsumeEndReason> {
    let trouble = consumer.trouble().map(|(_, error)| error.to_string());
    let unfinished = bounds.unfinished(consumer);
    let Some((partition, position, end)) = unfinished.first() else {
        return match trouble {
            None => Ok(ConsumeEndReason::Done),
            Some(trouble) => {
                let message = format!("stopped while the brokers were not responding: {trouble}");
                Err(CommandFailure::new(ExitReason::Unreachable, message))
            }
        };
    };
    let others = match unfinished.len() - 1 {
        0 => String::new(),
        n => format!(", and {n} other partitions"),
    };
    let message =
        format!("stopped before the end: {partition} was read to {position} of {end}{others}");
    let failure = CommandFailure::new(ExitReason::Unreachable, message);
    Err(match trouble {
        Some(trouble) => failure.hint(format!("last error: {trouble}")),
        None => failure.hint("allow more time with --timeout"),
    })
}

/// Users who forget `--from-beginning` would wait for ever, so a remark on the terminal says how many older events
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
