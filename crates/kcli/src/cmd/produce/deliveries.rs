//! Collects the results of sent records, in the order of sending. The number of pending records is
//! limited, so results are collected while later records are sent.

use std::collections::VecDeque;

use client::Error;
use client::producer::{Delivery, Record};
use serde_json::{Value, json};
use tokio::time::Instant;
use types::ErrorCode;

use super::delivery_counts::DeliveryCounts;
use super::source_lines::SourceLine;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    CommandReport, OutputFormat, OutputOptions, ReportPage, note, note_hints, write_stdout,
};

/// The largest number of events without an answer.
const OPEN_MAX: usize = 50_000;
/// The largest number of failures that are printed. Further ones are counted.
const PRINTED_FAILURES_MAX: usize = 10;

/// An event without an answer.
#[derive(Debug)]
struct Open {
    delivery: Delivery,
    source_line: SourceLine,
}

/// The records that await their results, and the counts so far.
#[derive(Debug)]
pub(super) struct PendingDeliveries {
    open: VecDeque<Open>,
    started: Instant,
    tally: DeliveryCounts,
    written_bytes: u64,
    failed_count: u64,
    first_failure: Option<ExitReason>,
    prints_offsets: bool,
    format: OutputFormat,
    is_quiet: bool,
    is_dry_run: bool,
    is_first: bool,
    tells_errors: bool,
}

/// Whether the broker refused the event itself, so that it was certainly not written.
fn is_unwritten(error: &Error) -> bool {
    use ErrorCode as E;
    let Error::Refused(refusal) = error else {
        return false;
    };
    matches!(
        refusal.error_code(),
        Some(
            E::InvalidRecord
                | E::InvalidTimestamp
                | E::InvalidTopicException
                | E::MessageTooLarge
                | E::TopicAuthorizationFailed
        )
    )
}

impl PendingDeliveries {
    pub(super) fn new(prints_offsets: bool, context: &CommandContext) -> Self {
        Self {
            open: VecDeque::new(),
            started: Instant::now(),
            tally: DeliveryCounts::default(),
            written_bytes: 0,
            failed_count: 0,
            first_failure: None,
            prints_offsets,
            format: context.output.format,
            is_quiet: context.is_quiet,
            is_dry_run: context.is_dry_run,
            is_first: true,
            tells_errors: true,
        }
    }

    /// Failed events are not printed. A transaction fails as a whole, with one error.
    pub(super) fn without_errors(self) -> Self {
        Self {
            tells_errors: false,
            ..self
        }
    }

    pub(super) async fn push(
        &mut self,
        delivery: Delivery,
        record: &Record,
        source_line: SourceLine,
    ) -> Result {
        self.written_bytes += size_of(record);
        self.open.push_back(Open {
            delivery,
            source_line,
        });
        if self.open.len() >= OPEN_MAX {
            self.settle_one().await?;
        }
        Ok(())
    }

    /// Counts an event of a dry run.
    pub(super) fn count_only(&mut self, record: &Record) {
        self.tally.written_count += 1;
        self.written_bytes += size_of(record);
    }

    /// Collects the answers that have arrived.
    pub(super) async fn settle_ready(&mut self) -> Result {
        while self
            .open
            .front()
            .is_some_and(|open| open.delivery.is_done())
        {
            self.settle_one().await?;
        }
        Ok(())
    }

    /// Waits for all answers.
    pub(super) async fn settle_all(&mut self) -> Result {
        while !self.open.is_empty() {
            self.settle_one().await?;
        }
        if self.prints_offsets && self.format == OutputFormat::Json {
            write_stdout(if self.is_first { b"[]\n" } else { b"\n]\n" })?;
        }
        Ok(())
    }

    async fn settle_one(&mut self) -> Result {
        let Some(open) = self.open.pop_front() else {
            return Ok(());
        };
        match open.delivery.wait().await {
            Ok(receipt) => {
                self.tally.written_count += 1;
                if self.prints_offsets {
                    self.print(receipt.partition, receipt.offset)?;
                }
                Ok(())
            }
            Err(error) => {
                match is_unwritten(&error) {
                    true => self.tally.refused.add(&open.source_line),
                    false => self.tally.unconfirmed.add(&open.source_line),
                }
                self.tell(&open.source_line, &error.into());
                Ok(())
            }
        }
    }

    /// Counts an event that could not be sent.
    pub(super) fn refuse(&mut self, source_line: &SourceLine, failure: &CommandFailure) {
        self.tally.refused.add(source_line);
        self.tell(source_line, failure);
    }

    /// Prints a failed event, up to the limit.
    fn tell(&mut self, place: &SourceLine, failure: &CommandFailure) {
        self.failed_count += 1;
        self.first_failure.get_or_insert(failure.exit);
        if !self.tells_errors {
            return;
        }
        if self.failed_count <= PRINTED_FAILURES_MAX as u64 {
            note(&format!("error: {place}: {}", failure.message));
            if self.failed_count == 1 {
                note_hints(failure);
            }
        } else if self.failed_count == PRINTED_FAILURES_MAX as u64 + 1 {
            note("error: more records failed; they are counted but not listed");
        }
    }

    fn print(&mut self, partition: i32, offset: i64) -> Result {
        let json: Value = json!({ "partition": partition, "offset": offset });
        let line = match self.format {
            OutputFormat::Jsonl => format!("{json}\n"),
            OutputFormat::Json if self.is_first => format!("[\n  {json}"),
            OutputFormat::Json => format!(",\n  {json}"),
            OutputFormat::Csv => format!("{partition},{offset}\n"),
            _ => format!("{partition}\t{offset}\n"),
        };
        self.is_first = false;
        write_stdout(line.as_bytes())
    }

    /// How to continue without writing events twice. `next` is the first event that was not sent, if there is one.
    pub(super) fn remedy(&self, next: Option<&SourceLine>) -> Option<String> {
        match self.is_dry_run {
            true => None,
            false => self.tally.remedy(next),
        }
    }

    /// The exit code of the first failure.
    pub(super) fn failed_exit(&self) -> Option<ExitReason> {
        self.first_failure
    }

    /// Prints a summary as one JSON object with `more` fields, unless the offset of each event was printed.
    pub(super) fn report(
        &self,
        topic: &str,
        more: impl IntoIterator<Item = (&'static str, Value)>,
        output: &OutputOptions,
    ) -> Result {
        let is_for_programs = matches!(
            self.format,
            OutputFormat::Json | OutputFormat::Jsonl | OutputFormat::Yaml
        );
        if self.prints_offsets || !is_for_programs {
            return Ok(());
        }
        let mut json = json!({
            "topic": topic,
            "result": self.result(),
            "events": self.tally.written_count,
            "failed": self.failed_count,
            "bytes": self.written_bytes,
            "seconds": self.started.elapsed().as_secs_f64(),
        });
        for (key, value) in more {
            json[key] = value;
        }
        output.print(&CommandReport::new(&json, ReportPage::default()))
    }

    fn result(&self) -> &'static str {
        match self.is_dry_run {
            true => "would be written",
            false => "written",
        }
    }

    /// Prints a summary in one line, for people.
    pub(super) fn summarize(&self, topic: &str) {
        if self.is_quiet {
            return;
        }
        let seconds = self.started.elapsed().as_secs_f64();
        let records = if self.tally.written_count == 1 {
            "record"
        } else {
            "records"
        };
        let (count, result) = (self.tally.written_count, self.result());
        let mut line = format!("{count} {records} {result} to {topic}");
        if !self.is_dry_run && count >= 1000 && seconds > 0.0 {
            #[expect(clippy::cast_precision_loss, reason = "a rate for people")]
            let (rate, mb) = (
                count as f64 / seconds,
                self.written_bytes as f64 / 1e6 / seconds,
            );
            line.push_str(&format!(
                " in {seconds:.1} s ({rate:.0} records/s, {mb:.1} MB/s)"
            ));
        }
        if self.failed_count > 0 {
            line.push_str(&format!(", {} failed", self.failed_count));
        }
        note(&line);
    }
}

fn size_of(record: &Record) -> u64 {
    let parts = [&record.key, &record.value].into_iter().flatten();
    parts.map(|bytes| bytes.len() as u64).sum()
}
