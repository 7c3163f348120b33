//! `kcli produce --transaction`: the records are committed only if the whole input succeeds.
//!
//! An invalid line, a refused record, Ctrl-C and the timeout all abort the open transaction. So
//! unlike a plain `produce`, this one can say exactly where to resume, unless the response to a
//! commit is lost.

use std::sync::Arc;
use std::time::Duration;

use client::{TransactionConfig, TransactionError, TransactionalProducer};
use lab::load::SendPacer;
use serde_json::json;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until, timeout};

use super::deliveries::PendingDeliveries;
use super::input::InputChunk;
use super::record_builder::{LineRecordBuilder, too_large};
use super::source_lines::SourceLine;
use super::transaction_args::CommitInterval;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::note;
use crate::quantity;

/// Ctrl-C also ends the program that writes into a pipe, and the end of the input may be noticed before the signal. Half
/// an input must not be committed, so the signal is waited for.
const INTERRUPT_WITHIN: Duration = Duration::from_millis(50);

/// Writes records in transactions.
pub(super) struct TransactionalWriter<'a> {
    producer: TransactionalProducer,
    config: TransactionConfig,
    events: &'a LineRecordBuilder,
    context: &'a CommandContext,
    pace: SendPacer,
    deliveries: PendingDeliveries,
    open: Option<Open>,
    /// The number of transactions that ended as requested, and of their records.
    ended_count: u64,
    event_count: u64,
    /// The line after the last commit.
    resume: Option<SourceLine>,
}

struct Open {
    began: Instant,
    event_count: u64,
    last: SourceLine,
}

impl<'a> TransactionalWriter<'a> {
    pub(super) fn new(
        producer: TransactionalProducer,
        config: TransactionConfig,
        events: &'a LineRecordBuilder,
        context: &'a CommandContext,
    ) -> Self {
        Self {
            producer,
            config,
            events,
            context,
            pace: SendPacer::new(events.produce.rate),
            deliveries: PendingDeliveries::new(events.produce.print_offsets, context)
                .without_errors(),
            open: None,
            ended_count: 0,
            event_count: 0,
            resume: None,
        }
    }

    /// Sends all events, and says what has become of them.
    pub(super) async fn run(mut self, chunks: mpsc::Receiver<InputChunk>) -> Result {
        if let Err(failure) = self.write(chunks).await {
            return Err(self.give_up(failure).await);
        }
        self.deliveries.settle_all().await?;
        let (topic, events) = (&self.events.topic, counted(self.event_count));
        let (result, line) = match (self.events.produce.transaction.abort, self.ended_count) {
            (true, _) => (
                "aborted",
                format!(
                    "{events} written to {topic} and aborted, hidden from read_committed consumers"
                ),
            ),
            (false, 0 | 1) => ("committed", format!("{events} committed to {topic}")),
            (false, count) => (
                "committed",
                format!("{events} committed to {topic} in {count} transactions"),
            ),
        };
        self.context.remark(&line);
        self.events.remark_on_aborted(self.context);
        let more = [
            ("result", json!(result)),
            ("transactionalId", json!(self.config.transactional_id)),
            ("transactions", json!(self.ended_count)),
        ];
        self.deliveries.report(topic, more, &self.context.output)
    }

    async fn write(&mut self, mut chunks: mpsc::Receiver<InputChunk>) -> Result {
        let interrupt = &self.context.interrupt;
        loop {
            let due_at = self.due_at();
            tokio::select! {
                biased;
                () = interrupt.cancelled() => break,
                () = sleep_until(due_at.unwrap_or_else(Instant::now)), if due_at.is_some() => {
                    self.maybe_end().await?;
                }
                chunk = chunks.recv() => match chunk {
                    Some(chunk) => self.send_all(chunk).await?,
                    None => break,
                },
            }
        }
        // Also for named files, which may be pipes.
        drop(timeout(INTERRUPT_WITHIN, interrupt.cancelled()).await);
        self.end().await
    }

    async fn send_all(&mut self, chunk: InputChunk) -> Result {
        for (line, number) in chunk.lines?.into_iter().zip(chunk.first_line..) {
            let source_line = SourceLine::new(Arc::clone(&chunk.source), number);
            let record = self.events.record(line);
            let Some(record) = record.map_err(|failure| failure.at(&source_line))? else {
                continue;
            };
            self.pace.wait().await;
            self.check_interrupt()?;
            if self.open.is_none() {
                self.producer.begin().map_err(failure_of)?;
            }
            let open = self.open.get_or_insert_with(|| Open {
                began: Instant::now(),
                event_count: 0,
                last: source_line.clone(),
            });
            let delivery = match self.producer.send(&record).await {
                Ok(delivery) => delivery,
                Err(TransactionError::MustAbort(error @ client::Error::RecordTooLarge { .. })) => {
                    return Err(too_large(error).at(&source_line));
                }
                Err(error) => return Err(failure_of(error)),
            };
            open.event_count += 1;
            open.last = source_line.clone();
            self.deliveries.push(delivery, &record, source_line).await?;
            self.maybe_end().await?;
        }
        self.deliveries.settle_ready().await
    }

    /// When the open transaction is committed or times out.
    fn due_at(&self) -> Option<Instant> {
        let after = match self.events.produce.transaction.commit_every {
            Some(CommitInterval::Time(time)) => time.min(self.config.timeout),
            _ => self.config.timeout,
        };
        self.open.as_ref()?.began.checked_add(after)
    }

    async fn maybe_end(&mut self) -> Result {
        let Some(open) = &self.open else {
            return Ok(());
        };
        let age = open.began.elapsed();
        if age >= self.config.timeout {
            let timeout = quantity::duration(self.config.timeout);
            let message = format!("the transaction timed out after {timeout}");
            return Err(CommandFailure::failed(message)
                .hint("raise --transaction-timeout, or commit in parts with --commit-every"));
        }
        match self.events.produce.transaction.commit_every {
            Some(CommitInterval::Events(count)) if open.event_count >= count => self.end().await,
            Some(CommitInterval::Time(time)) if age >= time => self.end().await,
            _ => Ok(()),
        }
    }

    /// Commits, or with `--abort` aborts once all events are in the log.
    async fn end(&mut self) -> Result {
        self.check_interrupt()?;
        if self.open.is_none() {
            return Ok(());
        }
        tokio::select! {
            flushed = self.producer.flush() => flushed.map_err(failure_of)?,
            () = self.context.interrupt.cancelled() => {}
        }
        self.check_interrupt()?;
        let ended = match self.events.produce.transaction.abort {
            true => self.producer.abort().await,
            false => self.producer.commit().await,
        };
        ended.map_err(failure_of)?;
        if let Some(open) = self.open.take() {
            self.ended_count += 1;
            self.event_count += open.event_count;
            self.resume = Some(SourceLine::new(open.last.source, open.last.line + 1));
        }
        Ok(())
    }

    fn check_interrupt(&self) -> Result {
        match self.context.interrupt.is_cancelled() {
            true => Err(CommandFailure::new(ExitReason::Interrupted, "interrupted")),
            false => Ok(()),
        }
    }

    /// Aborts what is open, and adds to the failure what is committed.
    async fn give_up(mut self, mut failure: CommandFailure) -> CommandFailure {
        let id = &self.config.transactional_id;
        let aborted = match self.open {
            Some(_) => Some(self.producer.abort().await),
            None => None,
        };
        let fate = match aborted {
            None => None,
            Some(Ok(()) | Err(TransactionError::Fenced(_))) => {
                Some("the transaction is aborted".to_owned())
            }
            Some(Err(TransactionError::CommitUnknown(_) | TransactionError::OutcomeLost(_))) => {
                let (before, last) = (self.event_count, self.open.map_or(0, |it| it.event_count));
                return failure.hint(format!(
                    "the outcome of the last transaction ({}) is unknown, and {before} were \
                     committed before it: see `kcli txn describe {id}`",
                    counted(last)
                ));
            }
            Some(Err(_)) => Some(format!(
                "the transaction stays open until its timeout or `kcli txn abort {id}`"
            )),
        };
        let committed = match &self.resume {
            None => "nothing is committed".to_owned(),
            Some(next) => format!(
                "{} committed, all before {next}: resume there to avoid duplicates",
                counted(self.event_count)
            ),
        };
        let outcome = fate.map_or(committed.clone(), |fate| format!("{fate}; {committed}"));
        // With these, standard output is closed or has a part of a list.
        if failure.is_reported || self.events.produce.print_offsets {
            drop(self.deliveries.settle_all().await);
        }
        if failure.is_reported {
            note(&format!("error: standard output is closed: {outcome}"));
            return CommandFailure::reported(ExitReason::Failed);
        }
        failure.hints.insert(0, outcome);
        failure
    }
}

fn failure_of(error: TransactionError) -> CommandFailure {
    let Some(cause) = error.cause() else {
        return CommandFailure::failed(error.to_string());
    };
    let failure = CommandFailure::from(cause.clone());
    match error {
        TransactionError::MustAbort(_) | TransactionError::Failed(_) => failure,
        _ => CommandFailure {
            message: error.to_string(),
            ..failure
        },
    }
}

fn counted(count: u64) -> String {
    format!("{count} {}", if count == 1 { "record" } else { "records" })
}
