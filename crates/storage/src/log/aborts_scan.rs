//! Makes the index of aborted transactions anew from the log's batches, while the log is in use.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use types::Offset;

use super::Log;
use super::replay::replay;
use crate::producers::ProducerStateManager;
use crate::segment::LogSegment;
use crate::{AbortedTransaction, Error, ReadError};

/// Passes without the log's lock. The second one reads what was appended during the first, so that little is left for
/// the last one, under the lock.
const UNLOCKED_PASS_COUNT: usize = 2;

/// A scan that has met damage is not repeated sooner. Consumers ask again at once, and each try reads up to the damage.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_mins(1);

/// Scans the headers of all batches, unless the index is complete by now. Blocks for the disk. One log of a directory is
/// scanned at a time, so that the other threads that read for clients stay free.
///
/// # Errors
/// [`ReadError::Changed`] if another thread is scanning, or the log was truncated or compacted meanwhile.
pub(super) fn scan_for_aborts(log: &Mutex<Log>) -> Result<(), ReadError> {
    let (dir_state, clock) = {
        let log = log.lock();
        let is_damaged = log.segments.iter().any(|it| it.has_damaged_aborts());
        if log.aborts.doubted_below == 0 && !is_damaged {
            return Ok(());
        }
        if let Some((error, until)) = log.aborts.failed_scan.as_deref()
            && log.deps.clock.monotonic() < *until
        {
            return Err(error.clone().into());
        }
        (log.dir_state.clone(), Arc::clone(&log.deps.clock))
    };
    let _turn = dir_state.try_scan().ok_or(ReadError::Changed)?;
    let scanned = scan(log);
    if let Err(ReadError::Storage(error @ Error::Corrupt { .. })) = &scanned {
        let until = clock.monotonic() + PAUSE_AFTER_FAILURE;
        log.lock().aborts.failed_scan = Some(Box::new((error.clone(), until)));
    }
    scanned
}

fn scan(log: &Mutex<Log>) -> Result<(), ReadError> {
    let truncation_count = {
        let log = log.lock();
        tracing::info!(
            partition = %log.topic_partition,
            "scanning the log for aborted transactions"
        );
        log.truncation_count
    };
    let mut scanned = Scanned::default();
    for _ in 0..UNLOCKED_PASS_COUNT {
        let reader = log.lock().reader();
        scanned.go_on(reader.segments(), reader.log_end_offset())?;
    }
    let mut log = log.lock();
    // Retention may have taken the oldest segments. That changes no entry of the others.
    let first = log.first_base_offset();
    let is_replaced = |it: &Arc<LogSegment>| it.base_offset() >= first && it.is_changed();
    if log.truncation_count != truncation_count
        || log.is_offline()
        || scanned.segments.iter().any(is_replaced)
    {
        return Err(ReadError::Changed);
    }
    scanned.go_on(&log.segments, log.log_end_offset)?;
    log.replace_aborts(&scanned.entries);
    Ok(())
}

/// The result of a scan so far.
#[derive(Default)]
struct Scanned {
    /// Exclusive.
    end_offset: Offset,
    segments: Vec<Arc<LogSegment>>,
    producers: ProducerStateManager,
    entries: Vec<AbortedTransaction>,
}

impl Scanned {
    fn go_on(&mut self, segments: &[Arc<LogSegment>], end_offset: Offset) -> Result<(), Error> {
        let first = segments.partition_point(|it| it.base_offset() <= self.end_offset);
        for segment in segments.iter().skip(first.saturating_sub(1)) {
            let replayed = replay(
                std::slice::from_ref(segment),
                self.end_offset..end_offset,
                &mut self.producers,
                |_, entry| self.entries.push(entry),
            );
            if !segment.is_changed() {
                replayed?;
            }
            // There may be thousands of segments, and each open file takes a descriptor.
            if segments
                .last()
                .is_some_and(|last| !Arc::ptr_eq(last, segment))
            {
                segment.close();
            }
            self.segments.push(Arc::clone(segment));
            // Only open transactions matter here, and a log may have seen millions of producers.
            self.producers.on_high_watermark(Offset::MAX);
            self.producers.expire(i64::MAX, 0);
        }
        self.end_offset = end_offset;
        Ok(())
    }
}

impl Log {
    fn replace_aborts(&mut self, entries: &[AbortedTransaction]) {
        let below = |offset| entries.partition_point(|entry| entry.last_offset < offset);
        for (i, segment) in self.segments.iter().enumerate() {
            let own = entries.get(below(segment.base_offset())..below(self.end_of(i)));
            segment.replace_aborts(own.unwrap_or_default());
        }
        self.aborts.doubted_below = 0;
        self.on_aborts_changed();
        self.try_to_vouch_for_aborts(self.log_end_offset);
    }
}
