//! Finds the intact records in a broker's segment files, without the product's storage code.

use std::collections::BTreeMap;
use std::path::PathBuf;

use bytes::{Buf as _, Bytes};
use protocol::records::{Batch, ControlRecord, Outcome};
use storage::disk::{Disk as _, FaultDisk};
use types::Offset;

/// Each value that the search writes has its number between this prefix and a full stop.
const NUMBER_PREFIX: &str = "record number ";
const BATCH_BYTES_MAX: usize = 1 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RecordContent {
    /// A record or an offset commit of the search.
    Numbered(u32),
    Marker {
        producer_id: i64,
        is_commit: bool,
    },
    /// A coordinator's own record.
    Other,
}

/// A copy of a record is intact if its batch has the right checksum, and these fields are right too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StoredRecord {
    pub(super) offset: Offset,
    pub(super) content: RecordContent,
    pub(super) topic: &'static str,
    pub(super) leader_epoch: i32,
}

/// Ordered by how readily the broker can serve the copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CopyLocation {
    /// A file that is about to replace a segment.
    Replacement,
    Stray,
    Log,
}

pub(super) type StoredCopies = BTreeMap<StoredRecord, CopyLocation>;

/// Remembers the records of each file, because most files are read many times.
#[derive(Debug, Default)]
pub(super) struct SegmentScanner {
    parsed: BTreeMap<(&'static str, Vec<u8>), Vec<StoredRecord>>,
}

impl SegmentScanner {
    /// Files and folders that are marked for deletion count as deleted.
    pub(super) fn scan(
        &mut self,
        files: &FaultDisk,
        log_dirs: &[PathBuf],
        topics: &[&'static str],
    ) -> StoredCopies {
        let mut copies = StoredCopies::new();
        for log_dir in log_dirs {
            for folder in files.list(log_dir).unwrap_or_default() {
                let Some((topic, location)) = parse_folder_name(&folder.name, topics) else {
                    continue;
                };
                let folder = log_dir.join(folder.name);
                for file in files.list(&folder).unwrap_or_default() {
                    let location = match file.name.split_once(".log") {
                        Some((_, "")) => location,
                        Some((_, suffix)) if suffix != ".deleted" => CopyLocation::Replacement,
                        _ => continue,
                    };
                    let contents = files.contents(&folder.join(file.name)).unwrap_or_default();
                    let records = self.parsed.entry((topic, contents));
                    for &record in &*records.or_insert_with_key(|(_, it)| intact_records(topic, it))
                    {
                        let best = copies.entry(record).or_insert(location);
                        *best = location.max(*best);
                    }
                }
            }
        }
        copies
    }
}

pub(super) fn numbered_value(number: u32) -> String {
    format!("{NUMBER_PREFIX}{number}.")
}

/// The records of a batch whose checksum is right.
pub(super) fn records_of(topic: &'static str, batch: &Batch) -> Vec<StoredRecord> {
    let marker = match batch.control_record() {
        Ok(Some(ControlRecord::EndTxn(marker))) => Some(RecordContent::Marker {
            producer_id: batch.header.producer_id.0,
            is_commit: marker.outcome == Outcome::Commit,
        }),
        _ => None,
    };
    let records = batch
        .records(BATCH_BYTES_MAX)
        .into_iter()
        .flatten()
        .flatten();
    let stored = records.map(|record| StoredRecord {
        offset: (batch.header.base_offset).saturating_add(record.offset_delta.into()),
        content: marker
            .or_else(|| number_in(record.value.as_deref()?).map(RecordContent::Numbered))
            .unwrap_or(RecordContent::Other),
        topic,
        leader_epoch: batch.header.partition_leader_epoch.0,
    });
    stored.collect()
}

fn number_in(value: &[u8]) -> Option<u32> {
    let text = String::from_utf8_lossy(value);
    text.split_once(NUMBER_PREFIX)?
        .1
        .split_once('.')?
        .0
        .parse()
        .ok()
}

/// Behind a corrupt batch, the search for the next one continues byte by byte.
fn intact_records(topic: &'static str, contents: &[u8]) -> Vec<StoredRecord> {
    let (mut rest, mut records) = (Bytes::copy_from_slice(contents), Vec::new());
    while !rest.is_empty() {
        match Batch::parse(&rest) {
            Ok(batch) if batch.check_crc().is_ok() => {
                records.extend(records_of(topic, &batch));
                rest.advance(batch.bytes.len());
            }
            _ => rest.advance(1),
        }
    }
    records
}

fn parse_folder_name(name: &str, topics: &[&'static str]) -> Option<(&'static str, CopyLocation)> {
    let (topic, suffix) = name.split_once("-0")?;
    let location = match suffix {
        "" => CopyLocation::Log,
        _ if suffix.ends_with("-stray") => CopyLocation::Stray,
        _ if suffix.ends_with("-future") => CopyLocation::Replacement,
        _ => return None,
    };
    Some((topics.iter().find(|&&known| known == topic)?, location))
}
