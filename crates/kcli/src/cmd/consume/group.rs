//! Reading as a member of a group: commits the offsets of printed events, and leaves the group at the end.

use std::collections::BTreeMap;
use std::io::IsTerminal as _;
use std::sync::Arc;
use std::time::Duration;

use client::consumer::ConsumerRecord;
use client::group::{Change, Selection};
use client::{Client, GroupConsumer, IsolationLevel, Settings};
use inspect::groups::GroupOffsetKind;
use tokio::time::Instant;
use types::ErrorCode;
use types::TopicPartition;

use super::args::{ConsumeArgs, RecordPrintStyle};
use super::printer::RecordPrinter;
use super::selector::RecordSelector;
use super::termination::{
    ConsumeEndReason, ReadWatchdog, conclude, leave_group, unless_interrupted,
};
use super::unstable_partitions::{PartitionEndOffsets, UnstablePartitions};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::check_reader;
use crate::topics;

/// How long a member without partitions waits for an assignment. The coordinator assigns in the background and
/// answers with the next heartbeat.
const EMPTY_WITHIN: Duration = Duration::from_secs(10);

/// Reads and prints events.
pub(super) async fn run(
    consume: &ConsumeArgs,
    settings: Settings,
    style: RecordPrintStyle,
    mut selector: RecordSelector,
    context: &CommandContext,
) -> Result {
    selector.is_committing = settings.group.is_auto_commit;
    let connecting = Box::pin(async {
        let client = context.client_with(settings.client).await?;
        Ok((selection(consume, &client).await?, client))
    });
    let (selection, client) = unless_interrupted(connecting, &context.interrupt).await?;
    let isolation_level = settings.consumer.isolation_level;
    selector.look_up_outcomes(&client, &style, isolation_level);
    let (admin, group) = (
        client::Admin::new(client.clone()),
        settings.group.group_id.clone(),
    );
    let consumer = GroupConsumer::new(client, settings.consumer, settings.group, selection)?;
    let mut member = Member {
        consume,
        context,
        consumer,
        selector,
        printer: RecordPrinter::new(style, context.output.has_header)
            .decoding(consume.decodes_offsets()),
        isolation_level,
        held_back: UnstablePartitions::new(isolation_level),
        settled_at: None,
        watchdog: ReadWatchdog::new(consume, consume.exit_at_end, context),
    };
    let mut outcome = member.read().await;
    if let Err(failure) = &mut outcome
        && matches!(
            failure.code(),
            Some(ErrorCode::InconsistentGroupProtocol | ErrorCode::GroupIdNotFound)
        )
        && let Ok(GroupOffsetKind::ShareStart) =
            Box::pin(GroupOffsetKind::of_group(&admin, &group)).await
    {
        failure.hints = vec![format!(
            "{group} is a share group: use --share-group {group}"
        )];
    }
    let outcome = match (
        outcome,
        leave_group(Box::pin(member.consumer.close()), &member.printer, context).await,
    ) {
        (Ok(ConsumeEndReason::Done), Some(Err(error))) => Err(error.into()),
        (Ok(_), None) => Ok(ConsumeEndReason::Interrupted),
        (outcome, _) => outcome,
    };
    conclude(outcome, &mut member.printer, context)?;
    member.selector.conclude()
}

/// Prints events up to `max` in all, and flushes them. Returns the number of events whose offsets may be committed,
/// and whether `max` was reached.
async fn print(
    printer: &mut RecordPrinter,
    records: &[ConsumerRecord],
    selector: &mut RecordSelector,
    max: Option<u64>,
) -> (usize, Result<bool>) {
    let (mut done_count, mut outcome) = (records.len(), Ok(false));
    for (index, record) in records.iter().enumerate() {
        let annotations = match selector.select(record).await {
            Ok(Some(annotations)) => annotations,
            Ok(None) => continue,
            Err(failure) => {
                (done_count, outcome) = (index, Err(failure));
                break;
            }
        };
        if let Err(failure) = printer.print(record, &annotations) {
            return (0, Err(failure));
        }
        if max == Some(printer.printed_count()) {
            (done_count, outcome) = (index + 1, Ok(true));
            break;
        }
    }
    match printer.flush() {
        Ok(()) => (done_count, outcome),
        Err(failure) => (0, Err(failure)),
    }
}

async fn selection(consume: &ConsumeArgs, client: &Client) -> Result<Selection> {
    if let Some(regex) = &consume.regex {
        let matches = regex.clone();
        return Ok(Selection::Pattern {
            // The coordinator's pattern must match the whole name.
            text: format!(".*(?:{regex}).*"),
            matches: Arc::new(move |name| matches.is_match(name)),
        });
    }
    for name in &consume.topics {
        topics::find(client, name).await?;
    }
    let names = consume.topics.iter().map(String::as_str);
    Ok(Selection::topics(names))
}

fn ends(consumer: &GroupConsumer) -> impl Iterator<Item = PartitionEndOffsets<'_>> {
    let assigned = consumer.assignment().iter();
    assigned.map(|it| {
        (
            it,
            consumer.last_stable_offset(it),
            consumer.high_watermark(it),
        )
    })
}

struct Member<'a> {
    consume: &'a ConsumeArgs,
    context: &'a CommandContext,
    consumer: GroupConsumer,
    selector: RecordSelector,
    printer: RecordPrinter,
    isolation_level: IsolationLevel,
    held_back: UnstablePartitions,
    /// When the group finished its last rebalance.
    settled_at: Option<Instant>,
    watchdog: ReadWatchdog<'a>,
}

impl Member<'_> {
    async fn read(&mut self) -> Result<ConsumeEndReason> {
        if self.consume.max_messages == Some(0) {
            return Ok(ConsumeEndReason::Done);
        }
        loop {
            let polled_at = Instant::now();
            let records = tokio::select! {
                records = self.consumer.poll(self.watchdog.poll_wait()) => records,
                () = self.context.interrupt.cancelled() => return Ok(ConsumeEndReason::Interrupted),
            };
            self.warn_about_changes();
            let records = records?;
            let consumer = &self.consumer;
            let is_assigned =
                |partition: &TopicPartition| consumer.assignment().contains(partition);
            self.watchdog
                .on_poll(polled_at, consumer.unavailable_partitions(), is_assigned);
            if self.print(&records).await? {
                return Ok(ConsumeEndReason::Done);
            }
            check_reader()?;
            if (self.is_settled() && !self.watchdog.is_started()) || !records.is_empty() {
                self.watchdog.restart();
            }
            let trouble = self.consumer.coordinator_trouble();
            self.watchdog
                .on_coordinator(trouble.map(|(_, error)| error));
            self.held_back.watch(ends(&self.consumer), self.context);
            if self.consume.exit_at_end && self.is_settled() && self.unfinished().next().is_none() {
                self.held_back.stops(ends(&self.consumer), self.context);
                return Ok(ConsumeEndReason::Done);
            }
            let consumer = &self.consumer;
            let unanswered = consumer.assignment().iter().filter(|partition| {
                (consumer.is_settled() || consumer.position(partition).is_some())
                    && consumer.high_watermark(partition).is_none()
            });
            if records.is_empty() && self.watchdog.is_expired(unanswered) {
                return self.stopped();
            }
        }
    }

    /// Prints events. `true` if the maximum was reached. Events that were not printed are not committed.
    async fn print(&mut self, records: &[ConsumerRecord]) -> Result<bool> {
        let max = self.consume.max_messages;
        let (done_count, printed) =
            print(&mut self.printer, records, &mut self.selector, max).await;
        self.give_back(records.get(done_count..).unwrap_or_default());
        printed
    }

    /// Seeks back to events that were not printed, so that the group reads them again.
    fn give_back(&mut self, records: &[ConsumerRecord]) {
        let mut firsts = BTreeMap::new();
        for record in records {
            let partition = TopicPartition::new(Arc::clone(&record.topic), record.partition);
            firsts.entry(partition).or_insert(record.offset);
        }
        for (partition, offset) in firsts {
            self.consumer.seek(&partition, offset);
        }
    }

    /// The assigned partitions that have not been read to their high watermark, or to an open transaction.
    fn unfinished(&self) -> impl Iterator<Item = &TopicPartition> {
        self.consumer.assignment().iter().filter(|partition| {
            let position = self.consumer.position(partition);
            let end = match self.isolation_level {
                IsolationLevel::ReadUncommitted => self.consumer.high_watermark(partition),
                IsolationLevel::ReadCommitted => self.consumer.last_stable_offset(partition),
            };
            !matches!((position, end), (Some(position), Some(end)) if position >= end)
        })
    }

    /// Whether the assignment is complete, as far as a member can know.
    fn is_settled(&mut self) -> bool {
        if !self.consumer.is_settled() {
            self.settled_at = None;
            return false;
        }
        let since = self.settled_at.get_or_insert_with(Instant::now);
        !self.consumer.assignment().is_empty() || since.elapsed() >= EMPTY_WITHIN
    }

    /// Ends reading after the time without records is up. That is a success if the brokers respond.
    fn stopped(&self) -> Result<ConsumeEndReason> {
        if let Some(failure) = self.watchdog.outages.failure() {
            return Err(failure);
        }
        if let Some((_, error)) = self.consumer.coordinator_trouble() {
            let message = format!("stopped while the group's coordinator was unavailable: {error}");
            return Err(CommandFailure::new(ExitReason::Unreachable, message)
                .hint("to read the topic without the coordinator, omit --group"));
        }
        if !self.watchdog.is_started() {
            let message = "stopped before the group had assigned its partitions";
            return Err(CommandFailure::new(ExitReason::Unreachable, message).hint(
                "another member may be holding up the rebalance: see `kcli group describe`",
            ));
        }
        let unfinished: Vec<_> = self.unfinished().map(ToString::to_string).collect();
        if self.consume.exit_at_end && !unfinished.is_empty() {
            let message = format!("stopped before the end of {}", unfinished.join(", "));
            return Err(CommandFailure::new(ExitReason::Unreachable, message)
                .hint("allow more time with --timeout"));
        }
        Ok(ConsumeEndReason::Done)
    }

    fn warn_about_changes(&mut self) {
        let is_told = std::io::stderr().is_terminal();
        for change in self.consumer.take_changes() {
            let (what, partitions) = match &change {
                Change::Assigned(partitions) => ("assigned", partitions),
                Change::Revoked(partitions) => ("revoked", partitions),
                Change::Lost(partitions) => ("lost", partitions),
            };
            if is_told && !partitions.is_empty() {
                let names: Vec<_> = partitions.iter().map(ToString::to_string).collect();
                self.context.remark(&format!("{what}: {}", names.join(" ")));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cmd::consume::formatter::ConsoleFormatter;
    use crate::cmd::registry::SchemaReader;

    fn records(count: i64) -> Vec<ConsumerRecord> {
        let record = |offset: i64| ConsumerRecord {
            topic: "t".into(),
            partition: 0,
            offset,
            leader_epoch: 0,
            timestamp_ms: 0,
            is_log_append_time: false,
            is_transactional: false,
            key: None,
            value: Some((offset % 2).to_string().into()),
            headers: vec![],
            producer_id: -1,
            producer_epoch: -1,
        };
        (0..count).map(record).collect()
    }

    fn printer() -> RecordPrinter {
        RecordPrinter::new(RecordPrintStyle::Layout(ConsoleFormatter::default()), true)
    }

    #[tokio::test]
    async fn what_could_not_be_written_is_not_done_with() {
        for max in [None, Some(5)] {
            let mut full = printer().writing(|_bytes| Err(CommandFailure::failed("no space left")));
            let mut all = RecordSelector::default();
            let (done_count, printed) = print(&mut full, &records(10), &mut all, max).await;
            assert_eq!(done_count, 0, "{max:?}");
            assert!(printed.is_err());
        }
    }

    #[tokio::test]
    async fn a_filter_does_not_commit_a_record_that_cannot_be_decoded() {
        let mut records = records(5);
        records[3].value = Some("\0\0\0\0\x09a".into());
        for (is_committing, expected) in [(true, (3, None)), (false, (5, Some(false)))] {
            let unknown = serde_json::json!({ "error_code": 40403 });
            let reader = SchemaReader::responding(404, unknown).await;
            let mut even = RecordSelector::with_condition("value = 0").decoding(reader);
            even.is_committing = is_committing;
            let mut printer = printer().writing(|_bytes| Ok(()));
            let (done_count, printed) = print(&mut printer, &records, &mut even, None).await;
            assert_eq!((done_count, printed.ok()), expected);
        }
    }

    #[tokio::test]
    async fn what_is_beyond_the_number_asked_for_is_not_done_with() {
        let mut printer = printer().writing(|_bytes| Ok(()));
        let mut even = RecordSelector::with_condition("value = 0");
        let (done_count, printed) = print(&mut printer, &records(10), &mut even, Some(2)).await;
        assert_eq!((done_count, printed.ok()), (3, Some(true)));
        let (done_count, printed) = print(&mut printer, &records(10), &mut even, Some(50)).await;
        assert_eq!((done_count, printed.ok()), (10, Some(false)));
    }
}
