//! `kafka-dump-log`: the readers of `kcli debug dump-log` with Kafka's options and output.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use bytes::{Buf as _, Bytes};
use clap::Parser;
use inspect::group_records;
use protocol::records::{Batch, ControlRecord, Record};

use super::options;
use crate::cmd::debug::dump_segment::{PositionedBatch, SegmentDumpReader, read_records};
use crate::failure::{CommandFailure, Result};
use crate::output::{note, print_text, write_stdout};

/// The size of an entry of `.index` and of `.timeindex`.
const OFFSET_ENTRY_BYTES: usize = 8;
const TIME_ENTRY_BYTES: usize = 12;

/// Print the contents of log segments and their indexes, without a broker.
#[derive(Debug, Parser)]
#[command(name = "kafka-dump-log")]
struct Options {
    /// The .log, .index, .timeindex and .txnindex files, separated by commas
    #[arg(long, required = true, value_delimiter = ',')]
    files: Vec<PathBuf>,
    /// Print a line for each record
    #[arg(long)]
    deep_iteration: bool,
    /// Print the key and value of each record
    #[arg(long)]
    print_data_log: bool,
    /// Omit the offset, timestamp and sizes of records
    #[arg(long)]
    skip_record_metadata: bool,
    /// Print only the batches within this many bytes from the start of each segment
    #[arg(long, value_name = "BYTES")]
    max_bytes: Option<u64>,
    /// Decode the records of `__consumer_offsets`
    #[arg(long, conflicts_with = "transaction_log_decoder")]
    offsets_decoder: bool,
    /// Decode the records of `__transaction_state`
    #[arg(long)]
    transaction_log_decoder: bool,
    /// Check the size and order of indexes instead of printing them
    #[arg(long)]
    index_sanity_check: bool,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    for path in &options.files {
        print_text(&format!("Dumping {}\n", path.display()))?;
        let dumped = match path.extension().and_then(|extension| extension.to_str()) {
            Some("log") => options.dump_segment(path),
            Some("index") => options.dump_index(path, OFFSET_ENTRY_BYTES),
            Some("timeindex") => options.dump_index(path, TIME_ENTRY_BYTES),
            Some("txnindex") => dump_aborts(path),
            Some(kind @ ("snapshot" | "checkpoint")) => Err(CommandFailure::failed(format!(
                ".{kind} files are not supported"
            ))),
            _ => {
                note(&format!("Ignoring unknown file {}", path.display()));
                Ok(())
            }
        };
        dumped.map_err(|failure| failure.at(&path.display()))?;
    }
    Ok(())
}

impl Options {
    fn prints_data(&self) -> bool {
        self.print_data_log || self.offsets_decoder || self.transaction_log_decoder
    }

    fn dump_segment(&self, path: &Path) -> Result {
        print_text(&format!("Log starting offset: {}\n", base_offset(path)?))?;
        let mut segment = SegmentDumpReader::open(path)?;
        let mut valid_bytes = 0;
        while let Some(next) = segment.next_batch() {
            let placed = match next {
                Ok(placed) => placed,
                Err(reason) => {
                    note(&reason);
                    break;
                }
            };
            valid_bytes += placed.batch.bytes.len() as u64;
            if self.max_bytes.is_some_and(|max| valid_bytes > max) {
                break;
            }
            print_text(&batch_line(&placed))?;
            if self.deep_iteration || self.prints_data() {
                let records = read_records(&placed.batch).map_err(CommandFailure::failed)?;
                let lines = records
                    .iter()
                    .map(|record| self.record_line(&placed.batch, record));
                // A pipe gets keys and values unchanged, as from the console consumer.
                write_stdout(&lines.collect::<Vec<_>>().concat())?;
            }
        }
        let rest = segment.size_bytes() - valid_bytes;
        if rest > 0 && self.max_bytes.is_none() {
            let name = path.file_name().unwrap_or_default().display();
            print_text(&format!(
                "Found {rest} invalid bytes at the end of {name}\n"
            ))?;
        }
        Ok(())
    }

    fn record_line(&self, batch: &Batch, record: &Record) -> Vec<u8> {
        let mut line = b"|".to_vec();
        if !self.skip_record_metadata {
            line.extend(record_metadata(batch, record).into_bytes());
        }
        if self.prints_data() && !batch.header.is_control() {
            let (key, value) = self.key_and_value(record);
            for (label, bytes) in [(" key: ", key), (" payload: ", value)] {
                if let Some(bytes) = bytes {
                    line.extend_from_slice(label.as_bytes());
                    line.extend_from_slice(&bytes);
                }
            }
        }
        if line == b"|" {
            line.clear();
        }
        line.push(b'\n');
        line
    }

    /// The bytes of a record, or its JSON if a decoder is chosen and knows its type.
    fn key_and_value(&self, record: &Record) -> (Option<Bytes>, Option<Bytes>) {
        let decoded = match &record.key {
            Some(key) if self.offsets_decoder => group_records::decode(key, record.value.as_ref()),
            Some(key) if self.transaction_log_decoder => {
                group_records::decode_transaction(key, record.value.as_ref())
            }
            _ => Ok(None),
        };
        match decoded {
            Ok(None) => (record.key.clone(), record.value.clone()),
            Ok(Some(decoded)) => {
                let value = record
                    .value
                    .as_ref()
                    .map_or_else(|| "<DELETE>".to_owned(), |_| decoded.value.to_string());
                (Some(decoded.key.to_string().into()), Some(value.into()))
            }
            Err(reason) => (Some(format!("Error, skipping. {reason}").into()), None),
        }
    }

    fn dump_index(&self, path: &Path, entry_bytes: usize) -> Result {
        let (base_offset, bytes) = (base_offset(path)?, std::fs::read(path)?);
        let entries = index_entries(&bytes, entry_bytes);
        if entries.is_empty() && entry_bytes == OFFSET_ENTRY_BYTES {
            return print_text(&format!("{} is empty.\n", path.display()));
        }
        if self.index_sanity_check {
            let is_sorted = entries.is_sorted_by(|a, b| a.0 <= b.0 && a.1 <= b.1);
            if !bytes.len().is_multiple_of(entry_bytes) || !is_sorted {
                return Err(CommandFailure::failed(
                    "the index is corrupt: an entry is incomplete or out of order",
                ));
            }
            return print_text(&format!("{} passed sanity check.\n", path.display()));
        }
        let lines = entries.into_iter().map(|(relative_offset, value)| {
            let offset = base_offset.saturating_add(relative_offset.into());
            if entry_bytes == OFFSET_ENTRY_BYTES {
                format!("offset: {offset} position: {value}\n")
            } else {
                format!("timestamp: {value} offset: {offset}\n")
            }
        });
        print_text(&lines.collect::<String>())
    }
}

/// The relative offset and the position or timestamp of each entry, up to the zeros that Kafka preallocates.
fn index_entries(bytes: &[u8], entry_bytes: usize) -> Vec<(i32, i64)> {
    let entries = bytes.chunks_exact(entry_bytes).map(|mut entry| {
        if entry_bytes == OFFSET_ENTRY_BYTES {
            (entry.get_i32(), entry.get_i32().into())
        } else {
            let timestamp = entry.get_i64();
            (entry.get_i32(), timestamp)
        }
    });
    let used = entries
        .enumerate()
        .take_while(|(index, entry)| *index == 0 || *entry != (0, 0));
    used.map(|(_, entry)| entry).collect()
}

fn base_offset(path: &Path) -> Result<i64> {
    let digits = path
        .file_name()
        .and_then(|name| name.to_str()?.split('.').next());
    digits
        .and_then(|digits| digits.parse().ok())
        .ok_or_else(|| {
            CommandFailure::failed("the file's name is not a base offset")
                .hint("`kcli debug dump-log` reads segments of any name")
        })
}

fn dump_aborts(path: &Path) -> Result {
    let (entries, rest_bytes) = storage::decode_aborts(&std::fs::read(path)?);
    let lines = entries.iter().map(|aborted| {
        format!(
            "version: 0 producerId: {} firstOffset: {} lastOffset: {} lastStableOffset: {}\n",
            aborted.producer_id.0,
            aborted.first_offset,
            aborted.last_offset,
            aborted.last_stable_offset
        )
    });
    print_text(&lines.collect::<String>())?;
    if rest_bytes > 0 {
        return Err(CommandFailure::failed(format!(
            "the last {rest_bytes} bytes are not valid entries"
        )));
    }
    Ok(())
}

fn batch_line(PositionedBatch { position, batch }: &PositionedBatch) -> String {
    let header = &batch.header;
    let horizon = header.delete_horizon_ms();
    format!(
        "baseOffset: {} lastOffset: {} count: {} baseSequence: {} lastSequence: {} producerId: {} producerEpoch: {} \
         partitionLeaderEpoch: {} isTransactional: {} isControl: {} deleteHorizonMs: OptionalLong{} \
         position: {position} {:?}: {} size: {} magic: {} compresscodec: {} crc: {} isvalid: {}\n",
        header.base_offset,
        header.last_offset(),
        header.record_count,
        header.base_sequence,
        header.last_sequence(),
        header.producer_id.0,
        header.producer_epoch.0,
        header.partition_leader_epoch.0,
        header.is_transactional(),
        header.is_control(),
        horizon.map_or_else(|| ".empty".to_owned(), |ms| format!("[{ms}]")),
        header.timestamp_type(),
        header.max_timestamp,
        batch.bytes.len(),
        header.magic,
        header.compression().map_or("unknown", |codec| codec.name()),
        header.crc,
        batch.check_crc().is_ok(),
    )
}

fn record_metadata(batch: &Batch, record: &Record) -> String {
    let header = &batch.header;
    let size = |bytes: &Option<Bytes>| {
        bytes
            .as_ref()
            .map_or_else(|| "-1".to_owned(), |bytes| bytes.len().to_string())
    };
    let sequence = if header.base_sequence < 0 {
        -1
    } else {
        // Sequence numbers wrap around to 0.
        header.base_sequence.wrapping_add(record.offset_delta) & i32::MAX
    };
    let keys: Vec<&str> = record.headers.iter().map(|header| &*header.key).collect();
    let control = match batch.control_record() {
        Ok(Some(ControlRecord::EndTxn(marker))) => {
            let outcome = format!("{:?}", marker.outcome).to_uppercase();
            format!(
                " endTxnMarker: {outcome} coordinatorEpoch: {}",
                marker.coordinator_epoch
            )
        }
        Ok(Some(ControlRecord::Other { control_type })) => {
            format!(" controlType: UNKNOWN({control_type})")
        }
        Ok(None) | Err(_) => String::new(),
    };
    format!(
        " offset: {} {:?}: {} keySize: {} valueSize: {} sequence: {sequence} headerKeys: [{}]{control}",
        header.offset_at(record.offset_delta),
        header.timestamp_type(),
        header.timestamp_at(record.timestamp_delta),
        size(&record.key),
        size(&record.value),
        keys.join(","),
    )
}
