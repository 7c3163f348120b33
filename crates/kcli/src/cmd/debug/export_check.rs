//! The first pass of `dump-log --events`: verifies all that will be exported, and finds the outcome of each transaction.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use protocol::records::{Batch, ControlRecord};
use types::{LeaderEpoch, Offset};

use super::dump_segment::{SegmentDumpReader, UNUSED, read_records};
use super::export_files::{ExportedLog, SegmentFile, failed};
use super::transaction_outcomes::TransactionOutcomes;
use crate::failure::{CommandFailure, Result};

/// The part of a file that was verified. A running broker may append more before the second pass.
#[derive(Debug)]
pub(super) struct CheckedSegment {
    pub(super) path: PathBuf,
    pub(super) batch_count: usize,
    inode: u64,
}

impl CheckedSegment {
    /// Opens the file again, unless compaction has replaced it.
    pub(super) fn reopen(&self) -> Result<SegmentDumpReader> {
        let (segment, inode) = open(&self.path)?;
        if inode == self.inode {
            Ok(segment)
        } else {
            Err(self.changed())
        }
    }

    pub(super) fn changed(&self) -> CommandFailure {
        failed(&self.path, "the file changed during the export")
            .hint("the output is incomplete; stop the broker, or export a copy of the directory")
    }
}

/// Where the batches of a segment end.
#[derive(Clone, Copy, Debug)]
struct SegmentEnd {
    base_offset: Offset,
    next_offset: Offset,
    has_unused_space: bool,
}

/// Verifies the first `batches_max` batches of each selected file, and reads on as far as their markers.
pub(super) fn check(
    log: &ExportedLog,
    batches_max: usize,
    outcomes: &mut TransactionOutcomes,
) -> Result<Vec<CheckedSegment>> {
    let (mut checked, mut previous) = (Vec::new(), None);
    for (base_offset, file) in &log.segments {
        if !file.is_selected && !outcomes.has_undecided() {
            previous = None;
            continue;
        }
        if let Some(previous) = previous {
            check_sequence(log, previous, *base_offset, outcomes.has_undecided())
                .map_err(|failure| failure.at(&file.path.display()))?;
        }
        let (segment, end) = check_file(file, *base_offset, batches_max, outcomes)?;
        checked.extend(file.is_selected.then_some(segment));
        previous = end;
    }
    check_whole(log)?;
    outcomes.end_log();
    Ok(checked)
}

/// Refuses the export of all segments of a log that is known to lack records.
fn check_whole(log: &ExportedLog) -> Result {
    let ends = log
        .segments
        .first_key_value()
        .zip(log.segments.last_key_value());
    let is_whole = log.segments.values().all(|file| file.is_selected);
    if let Some(((first, file), (last, _))) = ends.filter(|_| is_whole)
        && let Some(offset) = log.folder.first_missing(*first, *last)
    {
        let reason =
            format!("the broker has noted that records from offset {offset} on are missing");
        return Err(
            failed(file.path.parent().unwrap_or(&file.path), reason).hint(
                "use another replica, or copy only the segment files to another directory and export those",
            ),
        );
    }
    Ok(())
}

/// Refuses a segment that does not continue the previous one. Compaction leaves gaps too, but it keeps the marker of every
/// transaction that still has records.
fn check_sequence(
    log: &ExportedLog,
    previous: SegmentEnd,
    base_offset: Offset,
    has_undecided: bool,
) -> Result {
    let end = previous.next_offset;
    if base_offset < end {
        let message = format!(
            "the previous segment ends at offset {end}, so the two do not belong to the same log"
        );
        return Err(CommandFailure::failed(message)
            .hint("put each partition's files in a separate directory"));
    }
    if base_offset == end || base_offset <= log.folder.log_start_offset(LeaderEpoch(0)) {
        return Ok(());
    }
    let was_removed = log
        .folder
        .had_segment_between(previous.base_offset, base_offset);
    let may_lack_marker = has_undecided && !log.folder.has_topic_id;
    if was_removed || may_lack_marker || previous.has_unused_space {
        let last = base_offset - 1;
        let message = format!("the offsets {end} to {last} before this segment are missing");
        return Err(CommandFailure::failed(message).hint(
            "use the whole directory of another replica, or export the segments before and after \
             the gap from separate directories",
        ));
    }
    Ok(())
}

/// Returns no end if the rest of the file was not needed.
fn check_file(
    file: &SegmentFile,
    base_offset: Offset,
    batches_max: usize,
    outcomes: &mut TransactionOutcomes,
) -> Result<(CheckedSegment, Option<SegmentEnd>)> {
    let (mut segment, inode) = open(&file.path)?;
    let mut checked = CheckedSegment {
        path: file.path.clone(),
        batch_count: 0,
        inode,
    };
    let mut end = SegmentEnd {
        base_offset,
        next_offset: base_offset,
        has_unused_space: false,
    };
    let mut position = 0;
    loop {
        let is_exported = file.is_selected && checked.batch_count < batches_max;
        if !is_exported && !outcomes.has_undecided() {
            return Ok((checked, None));
        }
        let damaged = |reason: String| {
            CommandFailure::failed(reason).hint(format!(
                "use another replica. If a crash left an incomplete write at the end of the log, \
                 copy the directory and truncate the copy of this file with `truncate -s \
                 {position}`"
            ))
        };
        let damaged_here = |reason| {
            damaged(format!(
                "{}: at byte {position}: {reason}",
                file.path.display()
            ))
        };
        let batch = match segment.next_batch() {
            None => break,
            Some(Ok(placed)) => placed.batch,
            Some(Err(trouble)) if trouble.ends_with(UNUSED) => {
                if !segment.is_unused_from(position).map_err(damaged_here)? {
                    return Err(damaged_here("zeros, followed by more data".to_owned()));
                }
                end.has_unused_space = true;
                break;
            }
            Some(Err(trouble)) => return Err(damaged(trouble)),
        };
        let producer = batch.header.producer_id;
        match verify(&batch, is_exported).map_err(damaged_here)? {
            Some(ControlRecord::EndTxn(marker)) => outcomes.add_marker(producer, marker.outcome)?,
            _ if is_exported && is_in_transaction(&batch) => outcomes.add_batch(producer)?,
            _ => {}
        }
        checked.batch_count += usize::from(is_exported);
        end.next_offset = batch.header.next_offset();
        position += batch.bytes.len() as u64;
    }
    Ok((checked, Some(end)))
}

/// Whether the batch has records whose visibility a marker decides.
pub(super) fn is_in_transaction(batch: &Batch) -> bool {
    batch.header.is_transactional() && !batch.header.is_control()
}

/// Returns the record of a control batch.
fn verify(batch: &Batch, is_exported: bool) -> Result<Option<ControlRecord>, String> {
    batch.check_crc().map_err(|error| error.to_string())?;
    if is_exported {
        read_records(batch)?;
    }
    batch.control_record().map_err(|error| error.to_string())
}

fn open(path: &Path) -> Result<(SegmentDumpReader, u64)> {
    let segment = SegmentDumpReader::open(path).map_err(|error| failed(path, error))?;
    let metadata = path.metadata().map_err(|error| failed(path, error))?;
    Ok((segment, metadata.ino()))
}
