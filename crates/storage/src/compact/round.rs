//! One round of compaction of one log: collects the keys, then rewrites the segments group by group.

use std::ops::ControlFlow;
use std::sync::Arc;

use parking_lot::Mutex;
use protocol::records::{Batch, RecordFilter};
use types::{Offset, TimestampMs};

use super::batches::SegmentBatches;
use super::group::group;
use super::offset_map::OffsetMap;
use super::outcomes::TxnOutcomeReader;
use super::rules::CleaningRound;
use super::{CleanOptions, CleanReport};
use crate::cleaner_throttler::{CleanerThrottler, CleaningAborted};
use crate::log::CleaningView;
use crate::segment::LogSegment;
use crate::{Error, Log};

/// The smallest buffer for reading and writing.
const IO_BUFFER_BYTES_MIN: usize = 4096;

pub(super) fn run(
    log: &Mutex<Log>,
    view: &CleaningView,
    now_ms: TimestampMs,
    options: &CleanOptions,
    throttler: &mut CleanerThrottler<'_>,
) -> Result<Option<CleanReport>, CleaningAborted> {
    let bound = view.upper_bound(now_ms).map_err(|e| stopped(view, e))?;
    if bound <= view.first_dirty_offset {
        return Ok(None);
    }
    let mut worker = CleanerWorker {
        log,
        view,
        io_buffer_bytes: options.io_buffer_bytes.max(IO_BUFFER_BYTES_MIN),
        filter: RecordFilter::new(options.decompressed_bytes_max)
            .with_levels(view.config.compression_levels),
        outcomes: TxnOutcomeReader::new(log),
        report: CleanReport {
            first_dirty_offset: view.first_dirty_offset,
            ..CleanReport::default()
        },
    };
    let round = worker.collect_keys(bound, now_ms, options, throttler)?;
    worker.report.clean_offset = round.end_offset;
    worker.outcomes = TxnOutcomeReader::new(log);
    let sealed = view.sealed();
    let cleaned = sealed.take_while(|(segment, _)| segment.base_offset() < round.end_offset);
    for group in group(cleaned, view) {
        worker.clean_group(&group, &round, throttler)?;
    }
    Ok(Some(worker.report))
}

/// Errors from segments that were deleted meanwhile are no damage.
fn stopped(view: &CleaningView, error: Error) -> CleaningAborted {
    if view.segments.iter().any(|segment| segment.is_changed()) {
        return CleaningAborted::Changed;
    }
    error.into()
}

/// The state of one compaction round.
pub(super) struct CleanerWorker<'a> {
    pub(super) log: &'a Mutex<Log>,
    pub(super) view: &'a CleaningView,
    pub(super) io_buffer_bytes: usize,
    pub(super) filter: RecordFilter,
    /// The transaction outcomes for the current pass.
    pub(super) outcomes: TxnOutcomeReader<'a>,
    pub(super) report: CleanReport,
}

impl CleanerWorker<'_> {
    /// Collects the last offset of each key of the dirty segments below `bound`, as far as memory allows.
    fn collect_keys(
        &mut self,
        bound: Offset,
        now_ms: TimestampMs,
        options: &CleanOptions,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<CleaningRound, CleaningAborted> {
        let first = self.view.first_dirty_offset;
        let dirty = self.view.sealed();
        let dirty: Vec<_> = dirty
            .filter(|(_, end)| *end > first && *end <= bound)
            .map(|(segment, _)| Arc::clone(segment))
            .collect();
        let count = self.count_records(&dirty, options)?;
        let mut round = CleaningRound {
            keys: OffsetMap::new(count, options.dedupe_buffer_bytes, options.load_factor),
            end_offset: bound,
            now_ms,
            common_clean_offset: options.common_clean_offset,
            delete_retention_ms: self.view.config.delete_retention_ms,
        };
        for segment in &dirty {
            if let Some(end) = self.collect_segment(segment, &mut round.keys, throttler)? {
                round.end_offset = end;
                break;
            }
        }
        self.report.key_count = round.keys.len() as u64;
        Ok(round)
    }

    /// An upper limit for the number of keys, from the record counts in batch headers. Stops once more would not fit
    /// anyway.
    fn count_records(
        &self,
        dirty: &[Arc<LogSegment>],
        options: &CleanOptions,
    ) -> Result<u64, CleaningAborted> {
        let enough = options.dedupe_buffer_bytes / super::offset_map::ENTRY_BYTES as u64;
        let mut count = 0u64;
        for segment in dirty {
            let failed = |stop| stopped(self.view, segment.corrupt(stop));
            let scan = segment.scan(0, segment.base_offset());
            let mut scan = scan.map_err(|e| failed(e.into()))?;
            while let Some(scanned) = scan.next().map_err(failed)? {
                if !scanned.header.is_control() {
                    count += u64::try_from(scanned.header.record_count).unwrap_or(0);
                }
                if count >= enough {
                    return Ok(count);
                }
            }
        }
        Ok(count)
    }

    /// If the map is full, returns the first offset that did not fit.
    fn collect_segment(
        &mut self,
        segment: &Arc<LogSegment>,
        keys: &mut OffsetMap,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<Option<Offset>, CleaningAborted> {
        let first = self.view.first_dirty_offset;
        let base = segment.base_offset();
        let mut batches = SegmentBatches::new(segment, 0, base, self.io_buffer_bytes)?;
        while let Some(batch) = batches.next(throttler)? {
            self.report.read_bytes += batch.bytes.len() as u64;
            let header = &batch.header;
            if header.is_control()
                || header.last_offset() < first
                || self.outcomes.is_aborted(header)?
            {
                continue;
            }
            let mut full_at = None;
            let read = self.filter.for_each(&batch, |record| {
                let Some(key) = record.key.filter(|_| record.offset >= first) else {
                    return ControlFlow::Continue(());
                };
                if keys.put(key, record.offset).is_ok() {
                    return ControlFlow::Continue(());
                }
                full_at = Some(record.offset);
                ControlFlow::Break(())
            });
            read.map_err(|e| bad(&batches, &batch, &e.to_string()))?;
            if full_at.is_some() {
                return Ok(full_at);
            }
        }
        Ok(None)
    }
}

/// The error for a damaged batch that was just read.
pub(super) fn bad(batches: &SegmentBatches, batch: &Batch, reason: &str) -> CleaningAborted {
    let position = batches.position() - batch.bytes.len() as u64;
    batches.bad_at(position, batch.header.base_offset, reason)
}
