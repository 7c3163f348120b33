//! Decides when reading ends, and with which exit code. Used with and without a group.

use std::fmt::Display;
use std::time::Duration;

use client::consumer::UnavailablePartitions;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use types::TopicPartition;

use super::args::ConsumeArgs;
use super::outages::PartitionOutages;
use super::printer::RecordPrinter;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{OutputFormat, note, note_hints};

const POLL_WAIT: Duration = Duration::from_millis(250);
/// How long joining a group may take, whatever `--timeout` says about records.
const JOIN_WITHIN: Duration = Duration::from_secs(60);
/// The shortest wait for a coordinator. A cluster creates `__consumer_offsets` for its first group.
const COORDINATOR_WITHIN: Duration = Duration::from_secs(5);
/// How long a member may take to commit and leave after Ctrl-C.
const LEAVE_WITHIN: Duration = Duration::from_secs(3);
/// A coordinator that cannot be reached is reported after this time.
const NOTICE_DELAY: Duration = Duration::from_secs(3);

/// Why the loop ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConsumeEndReason {
    Done,
    Interrupted,
}

/// Tracks what a read is waiting for, reports it, and decides when the read has waited for long enough.
#[derive(Debug)]
pub(super) struct ReadWatchdog<'a> {
    context: &'a CommandContext,
    /// `--timeout-ms`, or a `--timeout` that was given.
    idle_max: Option<Duration>,
    /// Whether the read is meant to end, so that it must not wait for a partition or a coordinator for ever.
    is_bounded: bool,
    begun: Instant,
    /// When the last record was printed or a partition became readable. `None` while a member is joining.
    idle_since: Option<Instant>,
    pub(super) outages: PartitionOutages,
    /// Since when the group's coordinator has been unavailable, and whether that has been reported.
    coordinator_outage: Option<(Instant, bool)>,
}

impl<'a> ReadWatchdog<'a> {
    pub(super) fn new(consume: &ConsumeArgs, has_end: bool, context: &'a CommandContext) -> Self {
        Self {
            context,
            idle_max: consume.idle_max(context),
            is_bounded: has_end,
            begun: Instant::now(),
            idle_since: None,
            outages: PartitionOutages::new(context.settings.client.api_timeout),
            coordinator_outage: None,
        }
    }

    /// Whether the wait for records has begun.
    pub(super) fn is_started(&self) -> bool {
        self.idle_since.is_some()
    }

    /// Begins the wait for the next record.
    pub(super) fn restart(&mut self) {
        self.idle_since = Some(Instant::now());
    }

    /// How long the next poll may wait.
    pub(super) fn poll_wait(&self) -> Duration {
        let idle = self.idle_max.zip(self.idle_since);
        let left = idle.and_then(|(max, since)| max.checked_sub(since.elapsed()));
        left.map_or(POLL_WAIT, |left| left.min(POLL_WAIT))
    }

    /// Takes the unavailable partitions after a poll that began at `polled_at`.
    pub(super) fn on_poll(
        &mut self,
        polled_at: Instant,
        unavailable: UnavailablePartitions,
        is_assigned: impl Fn(&TopicPartition) -> bool,
    ) {
        let waited = polled_at.elapsed();
        if self.outages.update(unavailable, waited, is_assigned) {
            self.restart();
        }
    }

    /// Reports a lasting problem with the group's coordinator, and its end.
    pub(super) fn on_coordinator(&mut self, trouble: Option<impl Display>) {
        let Some(trouble) = trouble else {
            if let Some((_, true)) = self.coordinator_outage.take() {
                self.context.remark("connected again");
            }
            return;
        };
        let outage = &mut self.coordinator_outage;
        let (since, is_reported) = outage.get_or_insert((Instant::now(), false));
        if since.elapsed() >= NOTICE_DELAY && !std::mem::replace(is_reported, true) {
            self.context.remark(&format!("still trying: {trouble}"));
        }
    }

    /// Whether the read has waited for long enough. `unanswered` are the partitions without a first response: the read
    /// ends only when each is known to be available or not.
    pub(super) fn is_expired<'p>(
        &self,
        mut unanswered: impl Iterator<Item = &'p TopicPartition>,
    ) -> bool {
        let timeout = self.context.settings.client.api_timeout;
        let Some(idle) = self.idle_since.map(|since| since.elapsed()) else {
            let lasting = self
                .coordinator_outage
                .filter(|(_, is_reported)| *is_reported);
            let limit = match (lasting, self.idle_max) {
                (Some(_), None) if self.is_bounded => timeout.max(COORDINATOR_WITHIN),
                (Some(_), Some(max)) => max.max(timeout).max(COORDINATOR_WITHIN),
                (None, Some(max)) => max.max(JOIN_WITHIN),
                (_, None) => return false,
            };
            return lasting.map_or(self.begun, |(since, _)| since).elapsed() >= limit;
        };
        let is_over = match self.idle_max {
            Some(max) => idle >= max,
            None => self.is_bounded && idle >= timeout && self.outages.has_lasted(timeout),
        };
        is_over
            && self.outages.are_all_reported()
            && unanswered.all(|partition| self.outages.is_reported(partition))
    }
}

/// Runs a step that needs no cleanup, until Ctrl-C.
pub(super) async fn unless_interrupted<T>(
    step: impl Future<Output = Result<T>>,
    interrupt: &CancellationToken,
) -> Result<T> {
    tokio::select! {
        // A password prompt restores the terminal when it sees the interrupt.
        biased;
        outcome = step => outcome,
        () = interrupt.cancelled() => Err(CommandFailure::reported(ExitReason::Interrupted)),
    }
}

/// Closes a member. Returns `None` if that was abandoned after Ctrl-C.
pub(super) async fn leave_group<T>(
    closing: impl Future<Output = T>,
    printer: &RecordPrinter,
    context: &CommandContext,
) -> Option<T> {
    let overdue = async {
        context.interrupt.cancelled().await;
        sleep(LEAVE_WITHIN).await;
    };
    tokio::select! {
        closed = closing => Some(closed),
        () = overdue => {
            if printer.printed_count() > 0 {
                note("warning: the brokers did not respond, so the group may receive the last printed records again");
            }
            None
        }
    }
}

/// Ends the output, prints the number of records, and turns the outcome into an exit code.
pub(super) fn conclude(
    outcome: Result<ConsumeEndReason>,
    printer: &mut RecordPrinter,
    context: &CommandContext,
) -> Result {
    let count = printer.printed_count();
    // With `-o json`, standard output is one value: the records, or the failure if there are none.
    let is_failure_printed = count == 0 && outcome.as_ref().is_err_and(|it| !it.is_reported);
    let finished = if is_failure_printed {
        Ok(())
    } else {
        printer.finish()
    };
    context.remark(&format!("Processed a total of {count} messages"));
    match outcome.and_then(|end| finished.map(|()| end)) {
        Ok(ConsumeEndReason::Done) => Ok(()),
        Ok(ConsumeEndReason::Interrupted) => Err(CommandFailure::reported(ExitReason::Interrupted)),
        Err(failure)
            if context.output.format == OutputFormat::Json && count > 0 && !failure.is_reported =>
        {
            note(&format!("error: {}", failure.message));
            note_hints(&failure);
            Err(CommandFailure::reported(failure.exit))
        }
        Err(failure) => Err(failure),
    }
}
