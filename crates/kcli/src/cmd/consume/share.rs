//! Reading as a member of a share group: acknowledges each record after it has been printed.

use client::share::{AcknowledgeType, AcknowledgementResult, ShareAcquireMode, ShareRecord};
use client::{Admin, IsolationLevel, Settings, ShareConfig, ShareConsumer};
use tokio::time::Instant;
use types::TopicPartition;

use super::args::{ConsumeArgs, RecordPrintStyle};
use super::printer::RecordPrinter;
use super::selector::RecordSelector;
use super::termination::{
    ConsumeEndReason, ReadWatchdog, conclude, leave_group, unless_interrupted,
};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{check_reader, note};
use crate::topics;

/// Fails unless the cluster serves share groups, and says how to enable them.
pub(crate) async fn require_share_groups(admin: &Admin) -> Result {
    let features = admin.api_versions(None).await?.finalized_features;
    if features.get("share.version") < Some(&1) {
        let message =
            "share groups are not enabled: the feature share.version is 0 in this cluster";
        return Err(CommandFailure::failed(message)
            .hint("enable them with `kafka-features.sh upgrade --feature share.version=1`"));
    }
    Ok(())
}

/// Reads, prints and acknowledges records.
pub(super) async fn run(
    consume: &ConsumeArgs,
    group: &str,
    settings: Settings,
    style: RecordPrintStyle,
    mut selector: RecordSelector,
    context: &CommandContext,
) -> Result {
    // A record that is acquired and not printed would use up one of its deliveries.
    let default_mode = if consume.max_messages.is_some() {
        ShareAcquireMode::RecordLimit
    } else {
        ShareAcquireMode::BatchOptimized
    };
    let config = ShareConfig::new(group, &consume.topics)
        .acquiring(consume.acquire_mode.unwrap_or(default_mode));
    let poll_records_max = settings.consumer.poll_records_max;
    let connecting = Box::pin(async {
        let client = context.client_with(settings.client).await?;
        require_share_groups(&Admin::new(client.clone())).await?;
        for name in &consume.topics {
            topics::find(&client, name).await?;
        }
        // The isolation level is a config of the group, which a member may not be authorized to describe.
        selector.look_up_outcomes(&client, &style, IsolationLevel::ReadUncommitted);
        Ok(ShareConsumer::connect(&client, settings.consumer, &config).await?)
    });
    let consumer = unless_interrupted(connecting, &context.interrupt).await?;
    let decision = consume.acknowledge.unwrap_or(AcknowledgeType::Accept);
    if decision == AcknowledgeType::Release {
        context.remark(
            "note: released records are delivered again, also to this command, until they reach the group's \
             delivery count limit and are archived",
        );
    }
    let mut member = ShareMember {
        consume,
        context,
        poll_records_max,
        consumer,
        watchdog: ReadWatchdog::new(consume, false, context),
        decision,
        is_confirmed: true,
        selector,
        printer: RecordPrinter::new(style, context.output.has_header)
            .decoding(consume.decodes_offsets()),
    };
    let outcome = member.read().await;
    let closed = leave_group(Box::pin(member.consumer.close()), &member.printer, context).await;
    let (outcome, is_last_confirmed) = match closed {
        Some(results) => (outcome, warn_about_unconfirmed(&results)),
        None => (outcome.and(Ok(ConsumeEndReason::Interrupted)), false),
    };
    conclude(outcome, &mut member.printer, context)?;
    if !(member.is_confirmed && is_last_confirmed) {
        return Err(CommandFailure::reported(ExitReason::Failed));
    }
    member.selector.conclude()
}

struct ShareMember<'a> {
    consume: &'a ConsumeArgs,
    context: &'a CommandContext,
    consumer: ShareConsumer,
    watchdog: ReadWatchdog<'a>,
    poll_records_max: usize,
    decision: AcknowledgeType,
    /// Whether all acknowledgements so far have succeeded.
    is_confirmed: bool,
    selector: RecordSelector,
    printer: RecordPrinter,
}

impl ShareMember<'_> {
    async fn read(&mut self) -> Result<ConsumeEndReason> {
        loop {
            let wanted = self.wanted_count();
            if wanted == 0 {
                return Ok(ConsumeEndReason::Done);
            }
            self.consumer
                .set_poll_records_max(wanted.min(self.poll_records_max));
            let polled_at = Instant::now();
            let polled = tokio::select! {
                polled = self.consumer.poll(self.watchdog.poll_wait()) => polled?,
                () = self.context.interrupt.cancelled() => return Ok(ConsumeEndReason::Interrupted),
            };
            let consumer = &self.consumer;
            let is_assigned = |partition: &TopicPartition| consumer.is_assigned(partition);
            self.watchdog
                .on_poll(polled_at, consumer.unavailable_partitions(), is_assigned);
            self.is_confirmed &= warn_about_unconfirmed(&polled.acknowledgements);
            self.print(&polled.records[..wanted.min(polled.records.len())])
                .await?;
            if !polled.records.is_empty()
                || (!self.watchdog.is_started() && self.consumer.has_assignment())
            {
                self.watchdog.restart();
            }
            check_reader()?;
            let trouble = "the coordinator of the share group does not respond";
            self.watchdog
                .on_coordinator((!self.consumer.is_joined()).then_some(trouble));
            if polled.records.is_empty() && self.watchdog.is_expired(std::iter::empty()) {
                return self.stopped();
            }
        }
    }

    /// How many more records are to be printed.
    fn wanted_count(&self) -> usize {
        let max = self.consume.max_messages.unwrap_or(u64::MAX);
        usize::try_from(max.saturating_sub(self.printer.printed_count())).unwrap_or(usize::MAX)
    }

    /// Acknowledges the records once all of them have been written. After an error they are released by `close`.
    async fn print(&mut self, records: &[ShareRecord]) -> Result {
        for acquired in records {
            // Filters are refused with a share group, so every record is selected.
            let annotations = self
                .selector
                .select(&acquired.record)
                .await?
                .unwrap_or_default();
            self.printer.print_delivery(
                &acquired.record,
                &annotations,
                Some(acquired.delivery_count),
            )?;
        }
        self.printer.flush()?;
        for acquired in records {
            self.consumer.acknowledge(acquired, self.decision);
        }
        Ok(())
    }

    /// Ends reading after the time without records is up. That is a success if the brokers respond.
    fn stopped(&self) -> Result<ConsumeEndReason> {
        if let Some(failure) = self.watchdog.outages.failure() {
            return Err(failure);
        }
        if self.watchdog.is_started() {
            return Ok(ConsumeEndReason::Done);
        }
        let message = if self.consumer.is_joined() {
            "stopped before the share group had assigned partitions"
        } else {
            "stopped before the coordinator of the share group had responded"
        };
        Err(CommandFailure::new(ExitReason::Unreachable, message))
    }
}

/// Warns about each acknowledgement that has failed. Returns whether all have succeeded.
fn warn_about_unconfirmed(results: &[AcknowledgementResult]) -> bool {
    let errors = results
        .iter()
        .filter_map(|sent| Some((sent.offsets.len(), sent.result.as_ref().err()?)));
    let Some((count, error)) = errors.reduce(|(sum, first), (count, _)| (sum + count, first))
    else {
        return true;
    };
    note(&format!(
        "warning: the acknowledgement of {count} printed record(s) failed, so they may be delivered again: {error}"
    ));
    false
}
