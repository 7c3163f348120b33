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
use super::termination::{ConsumeEndReason, JOIN_WITHIN, POLL_WAIT, conclude, warn_about_trouble};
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
    let client = context.client_with(settings.client).await?;
    let selection = selection(consume, &client).await?;
    let isolation_level = settings.consumer.isolation_level;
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
        idle_since: None,
        is_reported: false,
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
    let finished = member.printer.finish();
    let closed = member.consumer.close().await;
    let concluded = conclude(outcome, finished, &member.printer, context);
    concluded.and(closed.map_err(CommandFailure::from))?;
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
        let decoded = match selector.select(record).await {
            Ok(Some(decoded)) => decoded,
            Ok(None) => continue,
            Err(failure) => {
                (done_count, outcome) = (index, Err(failure));
                break;
            }
        };
        if let Err(failure) = printer.print(record, &decoded) {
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
    /// When the last event arrived, or when the group became stable if that was later.
    idle_since: Option<Instant>,
    is_reported: bool,
}

impl Member<'_> {
    async fn read(&mut self) -> Result<ConsumeEndReason> {
        let idle_max = self.consume.idle_max(self.context);
        let begun = Instant::now();
        if self.consume.max_messages == Some(0) {
            return Ok(ConsumeEndReason::Done);
        }
        loop {
            let idle_left = self.idle_left(idle_max, begun);
            let records = tokio::select! {
                records = self.consumer.poll(idle_left.min(POLL_WAIT)) => records,
                () = self.context.interrupt.cancelled() => return Ok(ConsumeEndReason::Interrupted),
            };
            self.warn_about_changes();
            let records = records?;
            if self.is_settled() {
                self.idle_since.get_or_insert_with(Instant::now);
            }
            if !records.is_empty() {
                self.idle_since = Some(Instant::now());
            }
            if self.print(&records).await? {
                return Ok(ConsumeEndReason::Done);
            }
            check_reader()?;
            let trouble = self.consumer.trouble();
            let trouble = trouble.as_ref().map(|(age, error)| (*age, error));
            warn_about_trouble(trouble, &mut self.is_reported, self.context);
            self.held_back.watch(ends(&self.consumer), self.context);
            if self.consume.exit_at_end && self.is_settled() && self.is_at_end() {
                self.held_back.stops(ends(&self.consumer), self.context);
                return Ok(ConsumeEndReason::Done);
            }
            if records.is_empty() && self.idle_left(idle_max, begun).is_zero() {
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

    /// How long to wait for the next event. Time spent joining the group does not count, up to a limit.
    fn idle_left(&self, idle_max: Option<Duration>, begun: Instant) -> Duration {
        let Some(idle_max) = idle_max else {
            return POLL_WAIT;
        };
        match self.idle_since {
            Some(since) => idle_max.saturating_sub(since.elapsed()),
            None => idle_max.max(JOIN_WITHIN).saturating_sub(begun.elapsed()),
        }
    }

    /// Whether all assigned partitions have been read to their high watermark, or to an open transaction.
    fn is_at_end(&self) -> bool {
        let is_read = |partition: &TopicPartition| {
            let position = self.consumer.position(partition);
            let end = match self.isolation_level {
                IsolationLevel::ReadUncommitted => self.consumer.high_watermark(partition),
                IsolationLevel::ReadCommitted => self.consumer.last_stable_offset(partition),
            };
            matches!((position, end), (Some(position), Some(end)) if position >= end)
        };
        let mut partitions = self.consumer.assignment().iter();
        partitions.all(is_read)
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

    /// Ends reading after the time without events is up. That is a success if the brokers answer.
    fn stopped(&self) -> Result<ConsumeEndReason> {
        if let Some((_, error)) = self.consumer.trouble() {
            let message = format!("stopped while the brokers were not responding: {error}");
            return Err(CommandFailure::new(ExitReason::Unreachable, message));
        }
        if self.idle_since.is_none() {
            let message = "stopped before the group had assigned its partitions";
            return Err(CommandFailure::new(ExitReason::Unreachable, message).hint(
                "another member may be holding up the rebalance: see `kcli group describe`",
            ));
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
