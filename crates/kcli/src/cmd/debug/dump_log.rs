//! `kcli debug dump-log`: prints the batches and records in segment files.

use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use inspect::group_records;
use protocol::records::{Batch, BatchHeader, ControlRecord, EndTxnMarker, Record, TimestampType};
use serde_json::{Value, json};

use super::dump_segment::{PositionedBatch, SegmentDumpReader, read_records};
use super::{dump_aborts, events};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    CommandReport, FieldValue, OutputFormat, RowFields, TableCell, TableColumn, TextTable, fact,
    note,
};
use crate::{bytes_text, time_spec};

/// Print the record batches of log segment files, without a broker.
#[derive(Debug, Args)]
pub(crate) struct DumpLogArgs {
    /// Segment files, such as 00000000000000000000.log, or .txnindex files to list their aborted transactions
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Also print the records of each batch
    #[arg(long, visible_alias = "print-data-log")]
    records: bool,
    /// Decode the records of an internal topic: offsets for `__consumer_offsets`, transactions for `__transaction_state`.
    /// Implies --records
    #[arg(long, value_enum, value_name = "WHAT")]
    decode: Option<Decode>,
    /// Kafka's spelling of --decode offsets
    #[arg(long, hide = true)]
    offsets_decoder: bool,
    /// Kafka's spelling of --decode transactions
    #[arg(long, hide = true)]
    transaction_log_decoder: bool,
    /// Export the committed records for `kcli produce --json-lines`. Aborted, uncommitted and deleted records are skipped and
    /// counted. Nothing is printed if a file is corrupt
    #[arg(long, conflicts_with_all = ["records", "decode", "offsets_decoder", "transaction_log_decoder"])]
    events: bool,
    /// Verify checksums, and parse every record even if it is not printed
    #[arg(long)]
    verify: bool,
    /// Print at most this many batches of each file
    #[arg(short = 'n', long, value_name = "N")]
    max_batches: Option<usize>,
}

/// The values of `--decode`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Decode {
    /// Committed offsets and group metadata.
    #[value(alias = "groups")]
    Offsets,
    /// Transaction states.
    Transactions,
}

/// Shows them.
pub(crate) fn run(dump: &DumpLogArgs, context: &CommandContext) -> Result {
    if dump.events {
        let batches_max = dump.max_batches.unwrap_or(usize::MAX);
        return events::print(&dump.files, batches_max, context);
    }
    if dump.files.iter().any(|path| dump_aborts::is_index(path)) {
        if !dump.files.iter().all(|path| dump_aborts::is_index(path)) {
            return Err(CommandFailure::usage(
                "specify either segment files or .txnindex files, not both",
            ));
        }
        let count_max = dump.max_batches.unwrap_or(usize::MAX);
        return report(&dump_aborts::print(&dump.files, count_max, context)?);
    }
    // With JSON lines, batches are printed in pieces instead of collecting a large log in memory.
    let piece_max = match context.output.format {
        OutputFormat::Jsonl => 1000,
        _ => usize::MAX,
    };
    let mut printed = Printed::new(dump.has_records());
    let mut troubles = Vec::new();
    for path in &dump.files {
        let mut segment = SegmentDumpReader::open(path)
            .map_err(|error| CommandFailure::failed(format!("{}: {error}", path.display())))?;
        let file = Arc::from(path.display().to_string());
        let mut shown = 0;
        while let Some(next) = segment.next_batch() {
            if dump.max_batches.is_some_and(|max| shown >= max) {
                break;
            }
            shown += 1;
            match next {
                Ok(placed) => {
                    let dumped = dump.read(placed, &file);
                    troubles.extend(dumped.trouble.clone());
                    printed.add(&dumped);
                }
                Err(trouble) => troubles.push(trouble),
            }
            if printed.json.len() >= piece_max {
                printed.print(context)?;
            }
        }
    }
    printed.print(context)?;
    report(&troubles)
}

fn report(troubles: &[String]) -> Result {
    for trouble in troubles {
        note(&format!("error: {trouble}"));
    }
    match troubles.is_empty() {
        true => Ok(()),
        false => Err(CommandFailure::reported(ExitReason::Failed)),
    }
}

impl DumpLogArgs {
    fn decoding(&self) -> Option<Decode> {
        let transactions = self.transaction_log_decoder.then_some(Decode::Transactions);
        let offsets = self.offsets_decoder.then_some(Decode::Offsets);
        self.decode.or(offsets).or(transactions)
    }

    fn has_records(&self) -> bool {
        self.records || self.decoding().is_some()
    }

    fn read(&self, placed: PositionedBatch, file: &Arc<str>) -> Dumped {
        let batch = &placed.batch;
        let base_offset = batch.header.base_offset;
        let crc = batch.check_crc();
        let mut trouble = None;
        if self.verify
            && let Err(error) = &crc
        {
            trouble = Some(format!("batch at offset {base_offset}: {error}"));
        }
        let mut records = Vec::new();
        if self.has_records() || self.verify {
            match read_records(batch) {
                Ok(read) => records = read,
                Err(error) => {
                    trouble.get_or_insert(format!("batch at offset {base_offset}: {error}"));
                }
            }
        }
        let records = self.has_records().then(|| {
            let decoding = self.decoding().filter(|_| !batch.header.is_control());
            let dumped = records.iter().map(|record| {
                let mut dumped = DumpedRecord::new(batch, record, file);
                if let Some(what) = decoding
                    && let Err(error) = dumped.decode(what, record)
                {
                    let offset = dumped.offset;
                    trouble.get_or_insert(format!("record at offset {offset}: {error}"));
                }
                dumped
            });
            dumped.collect()
        });
        Dumped {
            is_crc_valid: crc.is_ok(),
            placed,
            file: Arc::clone(file),
            records,
            trouble,
        }
    }
}

/// A batch that is printed.
struct Dumped {
    placed: PositionedBatch,
    file: Arc<str>,
    is_crc_valid: bool,
    /// `None` if records are not printed.
    records: Option<Vec<DumpedRecord>>,
    trouble: Option<String>,
}

/// A record that is printed.
struct DumpedRecord {
    file: Arc<str>,
    offset: i64,
    timestamp: i64,
    key: Value,
    value: Value,
    headers: Vec<Value>,
    /// What tables show instead of the bytes of a transaction's marker.
    marker: Option<String>,
}

/// The fields of a batch.
fn batches() -> RowFields<'static, Dumped> {
    fn header(it: &Dumped) -> &BatchHeader {
        &it.placed.batch.header
    }
    RowFields::new(|it: &Dumped| header(it).base_offset.to_string())
        .number("POSITION", "position", |it| fact(it.placed.position))
        .number("BYTES", "sizeBytes", |it| fact(it.placed.batch.bytes.len()))
        .number("OFFSET", "baseOffset", |it| fact(header(it).base_offset))
        .number("LAST", "lastOffset", |it| fact(header(it).last_offset()))
        .number("COUNT", "recordCount", |it| fact(header(it).record_count))
        .number("EPOCH", "leaderEpoch", |it| {
            fact(header(it).partition_leader_epoch.0)
        })
        .text("MAX TIMESTAMP", "maxTimestamp", |it| {
            timestamp(header(it).max_timestamp)
        })
        .json_only("timestampType", |it| fact(timestamp_type(&it.placed.batch)))
        .text("CODEC", "compression", |it| {
            fact(
                header(it)
                    .compression()
                    .map_or("unknown", |codec| codec.name()),
            )
        })
        .number("PRODUCER", "producerId", |it| {
            fact(header(it).producer_id.0)
        })
        .json_only("producerEpoch", |it| fact(header(it).producer_epoch.0))
        .number("SEQUENCE", "baseSequence", |it| {
            fact(header(it).base_sequence)
        })
        .json_only("lastSequence", |it| fact(header(it).last_sequence()))
        .json_only("isTransactional", |it| fact(header(it).is_transactional()))
        .json_only("isControl", |it| fact(header(it).is_control()))
        .text("CONTROL", "control", |it| fact(control(&it.placed.batch)))
        .json_only("coordinatorEpoch", |it| {
            fact(marker(&it.placed.batch).map(|marker| marker.coordinator_epoch))
        })
        .json_only("crc", |it| fact(header(it).crc))
        .text("CRC", "isCrcValid", |it| {
            fact(it.is_crc_valid).shown(if it.is_crc_valid { "ok" } else { "WRONG" })
        })
        .wide("FILE", "file", |it| fact(&*it.file))
}

/// The fields of a record. In JSON the file is a field of the batch.
fn records() -> RowFields<'static, DumpedRecord> {
    RowFields::new(|it: &DumpedRecord| it.offset.to_string())
        .number("OFFSET", "offset", |it| fact(it.offset))
        .text("TIMESTAMP", "timestamp", |it| timestamp(it.timestamp))
        .text("KEY", "key", |it| match it.marker {
            Some(_) => fact(&it.key).shown("Marker"),
            None => fact(&it.key).shown(group_records::key_text(&it.key)),
        })
        .text("VALUE", "value", |it| {
            let text = it.marker.clone();
            fact(&it.value).shown(text.unwrap_or_else(|| group_records::value_text(&it.value)))
        })
        .wide("HEADERS", "headers", |it| {
            let headers = Value::from(it.headers.clone());
            fact(&headers).shown(headers.to_string())
        })
        .column_only(TableColumn::wide("FILE"), |it| TableCell::from(&*it.file))
}

fn timestamp(timestamp_ms: i64) -> FieldValue {
    fact(timestamp_ms).shown(time_spec::display(timestamp_ms))
}

/// Batches that have been read and not printed yet.
struct Printed {
    batches: RowFields<'static, Dumped>,
    records: RowFields<'static, DumpedRecord>,
    has_records: bool,
    json: Vec<Value>,
    table: TextTable,
}

impl Printed {
    fn new(has_records: bool) -> Self {
        let mut printed = Self {
            batches: batches(),
            records: records(),
            has_records,
            json: Vec::new(),
            table: TextTable::default(),
        };
        printed.table = printed.empty_table();
        printed
    }

    fn empty_table(&self) -> TextTable {
        match self.has_records {
            true => self.records.table([]),
            false => self.batches.table([]),
        }
    }

    fn add(&mut self, dumped: &Dumped) {
        match &dumped.records {
            Some(all) => {
                let mut records = Vec::with_capacity(all.len());
                for record in all {
                    self.records.push(record, &mut self.table, &mut records);
                }
                let mut json = self.batches.object(dumped);
                json["records"] = Value::from(records);
                self.json.push(json);
            }
            None => self.batches.push(dumped, &mut self.table, &mut self.json),
        }
        if let (Some(trouble), Some(json)) = (&dumped.trouble, self.json.last_mut()) {
            json["trouble"] = Value::from(trouble.as_str());
        }
    }

    /// Prints what was added since the last call.
    fn print(&mut self, context: &CommandContext) -> Result {
        let empty = self.empty_table();
        let table = std::mem::replace(&mut self.table, empty);
        let json = std::mem::take(&mut self.json);
        context.output.print(&CommandReport::of_rows(json, table))
    }
}

fn timestamp_type(batch: &Batch) -> &'static str {
    match batch.header.timestamp_type() {
        TimestampType::CreateTime => "CreateTime",
        TimestampType::LogAppendTime => "LogAppendTime",
    }
}

fn control(batch: &Batch) -> Option<String> {
    match batch.control_record().ok()?? {
        ControlRecord::EndTxn(marker) => Some(format!("{:?}", marker.outcome).to_uppercase()),
        ControlRecord::Other { control_type } => Some(format!("type {control_type}")),
    }
}

fn marker(batch: &Batch) -> Option<EndTxnMarker> {
    match batch.control_record().ok()?? {
        ControlRecord::EndTxn(marker) => Some(marker),
        ControlRecord::Other { .. } => None,
    }
}

impl DumpedRecord {
    fn new(batch: &Batch, record: &Record, file: &Arc<str>) -> Self {
        let text =
            |bytes: Option<&bytes::Bytes>| Value::from(bytes.map(|it| bytes_text::shown(it)));
        let headers = record.headers.iter();
        let headers = headers
            .map(|header| json!({ "key": &*header.key, "value": text(header.value.as_ref()) }));
        Self {
            file: Arc::clone(file),
            offset: batch.header.offset_at(record.offset_delta),
            timestamp: batch.header.timestamp_at(record.timestamp_delta),
            key: text(record.key.as_ref()),
            value: text(record.value.as_ref()),
            headers: headers.collect(),
            marker: marker(batch).map(|marker| {
                let (id, epoch) = (batch.header.producer_id, batch.header.producer_epoch);
                let outcome = control(batch).unwrap_or_default();
                let coordinator_epoch = marker.coordinator_epoch;
                format!("{outcome} producerId={id} producerEpoch={epoch} coordinatorEpoch={coordinator_epoch}")
            }),
        }
    }

    /// Replaces key and value by their decoded form. Records of unknown types keep their bytes.
    fn decode(&mut self, what: Decode, record: &Record) -> Result<(), String> {
        let key = record.key.as_ref().ok_or("it has no key")?;
        let decode = match what {
            Decode::Offsets => group_records::decode,
            Decode::Transactions => group_records::decode_transaction,
        };
        if let Some(decoded) = decode(key, record.value.as_ref())? {
            self.key = decoded.key;
            self.value = decoded.value;
        }
        Ok(())
    }
}
