//! `kcli debug dump-log --events`: exports the committed records of segment files for `kcli produce --json-lines`. This
//! recovers the records of a partition that the cluster no longer knows.
//!
//! The output often goes straight into a producer, so a first pass verifies all files before the second prints anything.

use std::io::{BufWriter, Write};
use std::path::PathBuf;
use std::sync::Arc;

use client::consumer::ConsumerRecord;
use protocol::records::{Batch, Outcome, Record, TimestampType};
use storage::adoption::UnopenedLog;
use types::TopicPartition;

use super::dump_segment::read_records;
use super::export_check::{CheckedSegment, check, is_in_transaction};
use super::export_files::logs_of;
use super::transaction_outcomes::TransactionOutcomes;
use crate::cmd::consume::json_record;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{OutputDevice, closed_pipe};

/// How many records were exported, and how many were left out for each reason.
#[derive(Debug, Default)]
struct ExportCounts {
    exported: u64,
    aborted: u64,
    open: u64,
    deleted: u64,
}

/// Prints the committed records in the first `batches_max` batches of each file, each partition in offset order.
pub(super) fn print(files: &[PathBuf], batches_max: usize, context: &CommandContext) -> Result {
    let logs = logs_of(files)?;
    let mut outcomes = TransactionOutcomes::default();
    let checked = logs
        .iter()
        .map(|log| check(log, batches_max, &mut outcomes));
    let checked: Vec<Vec<CheckedSegment>> = checked
        .collect::<Result<_>>()
        .map_err(|failure| failure.hint("nothing was exported"))?;
    let mut lines = BufWriter::new(std::io::stdout().lock());
    let mut counts = ExportCounts::default();
    for (log, segments) in logs.iter().zip(checked) {
        for segment in &segments {
            print_segment(&log.folder, segment, &mut outcomes, &mut counts, &mut lines)?;
        }
    }
    lines.flush().map_err(|error| closed_pipe(&error))?;
    context.remark(&format!(
        "records exported: {}; left out: {} of aborted transactions, {} of open transactions, {} below the log start offset",
        counts.exported, counts.aborted, counts.open, counts.deleted
    ));
    Ok(())
}

fn print_segment(
    folder: &UnopenedLog,
    checked: &CheckedSegment,
    outcomes: &mut TransactionOutcomes,
    counts: &mut ExportCounts,
    lines: &mut impl Write,
) -> Result {
    let partition = folder.partition.clone();
    let partition = partition.unwrap_or_else(|| TopicPartition::new("", 0));
    let device = OutputDevice::of_stdout();
    let mut segment = checked.reopen()?;
    for _ in 0..checked.batch_count {
        let placed = segment.next_batch().and_then(Result::ok);
        let batch = placed.map(|placed| placed.batch);
        let batch = batch.filter(|batch| batch.check_crc().is_ok());
        let batch = batch.ok_or_else(|| checked.changed())?;
        if batch.header.is_control() {
            continue;
        }
        let outcome = if is_in_transaction(&batch) {
            outcomes.next_outcome()?
        } else {
            Some(Outcome::Commit)
        };
        let log_start_offset = folder.log_start_offset(batch.header.partition_leader_epoch);
        for record in read_records(&batch).map_err(|_reason| checked.changed())? {
            let record = event(&partition, &batch, record);
            match outcome {
                _ if record.offset < log_start_offset => counts.deleted += 1,
                None => counts.open += 1,
                Some(Outcome::Abort) => counts.aborted += 1,
                Some(Outcome::Commit) => {
                    counts.exported += 1;
                    let line = format!("{}\n", json_record::json(&record));
                    let written = lines.write_all(&device.text(line.as_bytes()));
                    written.map_err(|error| closed_pipe(&error))?;
                }
            }
        }
    }
    Ok(())
}

fn event(partition: &TopicPartition, batch: &Batch, record: Record) -> ConsumerRecord {
    let header = &batch.header;
    ConsumerRecord {
        topic: Arc::clone(&partition.topic),
        partition: partition.partition,
        offset: header.offset_at(record.offset_delta),
        leader_epoch: header.partition_leader_epoch.0,
        timestamp_ms: header.timestamp_at(record.timestamp_delta),
        is_log_append_time: header.timestamp_type() == TimestampType::LogAppendTime,
        is_transactional: header.is_transactional(),
        key: record.key,
        value: record.value,
        headers: record.headers,
        producer_id: header.producer_id.0,
        producer_epoch: header.producer_epoch.0,
    }
}
