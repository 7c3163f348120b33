//! `kcli produce`: a line is an event.
//!
//! ```text
//! input thread: files are checked whole ─▶ lines ─▶ records ─▶ producer
//!                                                    deliveries, in order ─▶ receipts, errors
//! ```

mod args;
mod deliveries;
mod delivery_counts;
mod expiry;
mod foreign;
mod input;
mod json_line;
mod line;
mod lines;
mod reader;
mod record_builder;
mod schema_args;
mod source_lines;
mod transaction;
mod transaction_args;

use std::io::IsTerminal as _;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use client::producer::Record;
use client::{Admin, Client, Producer, TransactionalProducer};
use lab::load::SendPacer;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use types::ErrorCode;

pub(crate) use args::{ProduceArgs, acks, codec, rate};
#[cfg(test)]
pub(crate) use json_line::parse as parse_json_line;
pub(crate) use reader::KEYS as READER_KEYS;

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::note;
use crate::topics;
use deliveries::PendingDeliveries;
use expiry::TimestampExpiry;
use input::{InputChunk, InputOptions};
use record_builder::{LineRecordBuilder, too_large};
use source_lines::SourceLine;
use transaction::TransactionalWriter;

/// Sends all events, then prints a summary.
pub(crate) async fn run(mut produce: ProduceArgs, context: &CommandContext) -> Result {
    produce.split_partition()?;
    let format = produce.line_format()?;
    produce.transaction.check()?;
    let input = input::ProduceInput::open_all(&produce.files)?;
    let config = produce.producer_config(context)?;
    let is_prompting = produce.reads_stdin() && std::io::stdin().is_terminal();
    let reading = InputOptions {
        delimiter: produce.delimiter_bytes()?,
        is_prompting,
        is_quiet: context.is_quiet,
    };
    let request_bytes_max = config.request_bytes_max;
    let encoders = Box::pin(produce.schemas.encoders(context)).await?;
    let client = context.client().await?;
    let producer = Producer::new(client.clone(), config.clone())?;
    learn(&producer, &client, &produce.topic).await?;
    let expiry = if produce.checks_expiry() {
        let admin = Admin::new(client.clone());
        Box::pin(TimestampExpiry::of_topic(&admin, &produce.topic)).await
    } else {
        TimestampExpiry::Never
    };
    let events = Arc::new(LineRecordBuilder {
        topic: Arc::from(produce.topic.as_str()),
        format,
        encoders,
        partition_count: client.topic(&produce.topic).await?.partitions.len(),
        request_bytes_max,
        expiry,
        aborted_count: AtomicU64::new(0),
        produce,
    });
    // A dry run must not take the transactional id, which fences its producer.
    let transaction = events.produce.transaction.config();
    if let Some(transaction) = transaction.filter(|_| !context.is_dry_run) {
        let producer = TransactionalProducer::init(client, config, transaction.clone()).await?;
        context.defer_interrupts()?;
        if is_prompting {
            let verb = if events.produce.transaction.abort {
                "aborts, as does Ctrl-C"
            } else {
                "commits, Ctrl-C aborts"
            };
            let id = &transaction.transactional_id;
            context.remark(&format!(
                "each line is a record in transaction {id}; Ctrl-D {verb}"
            ));
        }
        let chunks = input::start(input, reading, Arc::clone(&events));
        return TransactionalWriter::new(producer, transaction, &events, context)
            .run(chunks)
            .await;
    }
    if is_prompting {
        context.remark("each line is a record; press Ctrl-D to finish");
    }
    let mut deliveries = PendingDeliveries::new(events.produce.print_offsets, context);
    let sending = Sending {
        producer: &producer,
        events: &events,
        pace: SendPacer::new(events.produce.rate),
        interrupt: &context.interrupt,
        is_dry_run: context.is_dry_run,
        next: None,
    };
    // Accepted records are delivered, or reported as failed.
    context.defer_interrupts()?;
    let chunks = input::start(input, reading, Arc::clone(&events));
    let (sent, next) = sending.run(chunks, &mut deliveries).await;
    producer.flush().await;
    deliveries.settle_all().await?;
    producer.close().await;
    deliveries.summarize(&events.topic);
    events.remark_on_aborted(context);
    let remedy = deliveries.remedy(next.as_ref());
    // Users who typed the events know which ones they typed.
    let remedy = remedy.filter(|_| !is_prompting);
    sent.map_err(|failure| failure.hint_if(remedy.clone()))?;
    deliveries.report(&events.topic, [], &context.output)?;
    if let Some(remedy) = remedy {
        note(&format!("  hint: {remedy}"));
    }
    match (context.interrupt.is_cancelled(), deliveries.failed_exit()) {
        (true, _) => Err(CommandFailure::reported(ExitReason::Interrupted)),
        (false, Some(exit)) => Err(CommandFailure::reported(exit)),
        (false, None) => Ok(()),
    }
}

/// Finds the topic, or has it created.
async fn learn(producer: &Producer, client: &Client, topic: &str) -> Result {
    let Err(error) = producer.learn(topic).await else {
        return Ok(());
    };
    let is_unknown = error.code() == Some(ErrorCode::UnknownTopicOrPartition);
    let create = format!("create it: kcli topic create {topic}");
    let failure = topics::explain(client, topic, error).await;
    Err(failure.hint_if(is_unknown.then_some(create)))
}

struct Sending<'a> {
    producer: &'a Producer,
    events: &'a LineRecordBuilder,
    pace: SendPacer,
    interrupt: &'a CancellationToken,
    is_dry_run: bool,
    /// The first event that was not sent, if reading has come to one.
    next: Option<SourceLine>,
}

impl Sending<'_> {
    /// Sends all events. If it fails before the end, `next` is the first event that was not sent.
    async fn run(
        mut self,
        mut chunks: mpsc::Receiver<InputChunk>,
        deliveries: &mut PendingDeliveries,
    ) -> (Result, Option<SourceLine>) {
        loop {
            let chunk = tokio::select! {
                chunk = chunks.recv() => chunk,
                () = self.interrupt.cancelled() => return (Ok(()), self.next),
            };
            let Some(chunk) = chunk else {
                return (Ok(()), None);
            };
            match self.send_all(chunk, deliveries).await {
                Ok(()) if self.interrupt.is_cancelled() => return (Ok(()), self.next),
                Ok(()) => {}
                Err(failure) => return (Err(failure), self.next),
            }
        }
    }

    async fn send_all(&mut self, chunk: InputChunk, deliveries: &mut PendingDeliveries) -> Result {
        for (line, number) in chunk.lines?.into_iter().zip(chunk.first_line..) {
            let source_line = SourceLine {
                source: Arc::clone(&chunk.source),
                line: number,
            };
            self.next = Some(source_line.clone());
            if self.interrupt.is_cancelled() {
                return Ok(());
            }
            if self.is_dry_run {
                let checked = self.events.check(line.clone());
                checked.map_err(|failure| failure.at(&source_line))?;
            }
            let record = self.events.record(line);
            if let Some(record) = record.map_err(|failure| failure.at(&source_line))? {
                self.send(&record, source_line, deliveries).await?;
            }
            self.next = Some(SourceLine::new(Arc::clone(&chunk.source), number + 1));
        }
        deliveries.settle_ready().await
    }

    async fn send(
        &mut self,
        record: &Record,
        source_line: SourceLine,
        deliveries: &mut PendingDeliveries,
    ) -> Result {
        if self.is_dry_run {
            deliveries.count_only(record);
            return Ok(());
        }
        self.pace.wait().await;
        match self.producer.send(record).await {
            Ok(delivery) => deliveries.push(delivery, record, source_line).await,
            Err(error @ client::Error::RecordTooLarge { .. }) => {
                deliveries.refuse(&source_line, &too_large(error));
                Ok(())
            }
            Err(error) => Err(CommandFailure::from(error).at(&source_line)),
        }
    }
}
