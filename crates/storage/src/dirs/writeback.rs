//! Sends the new records of several logs to the disk before their syncs, which then share one commit of the file system.
//!
//! The periodic sync does so in small steps. A sync of many logs or bytes queues all its writes at once, and on a disk
//! with 3,000 operations or 140 MB a second, the quorum and durable topics would wait behind them for seconds.

use std::ops::Range;
use std::sync::Arc;

use crate::Error;
use crate::dir_state::DirState;
use crate::disk::{WritebackPhase, is_failed_sync};
use crate::log::FlushJob;
use crate::segment::LogSegment;

/// On such a disk, this many bytes take about as long as one small write.
const WRITE_BYTES: u64 = 64 << 10;
/// The writes of one step, which take such a disk 10 to 15 ms.
pub(super) const STEP_WRITE_COUNT: u64 = 32;

const PHASES: [WritebackPhase; 2] = [WritebackPhase::Start, WritebackPhase::Await];

/// What a sync of a log has to write.
#[derive(Clone, Copy, Default)]
pub(super) struct DirtyData {
    pub(super) write_count: u64,
    pub(super) bytes: u64,
}

impl DirtyData {
    pub(super) fn of(job: &FlushJob) -> Self {
        let ranges = job.segments().map(|segment| segment.dirty_range());
        ranges.fold(Self::default(), |sum, range| Self {
            write_count: sum.write_count + write_count_of(&range),
            bytes: sum.bytes + range.end - range.start,
        })
    }
}

fn write_count_of(range: &Range<u64>) -> u64 {
    (range.end - range.start).div_ceil(WRITE_BYTES)
}

/// What a step has written.
pub(super) struct WritebackStep {
    pub(super) write_count: u64,
    /// How many of the first jobs have nothing left to write.
    pub(super) completed_count: usize,
}

/// Writes the next records of the first jobs, including those that were appended after the jobs began, and waits for them.
pub(super) fn step<'a>(dir: &DirState, jobs: impl Iterator<Item = &'a FlushJob>) -> WritebackStep {
    let mut pieces: Vec<(&Arc<LogSegment>, Range<u64>)> = Vec::new();
    let (mut room, mut completed_count) = (STEP_WRITE_COUNT, 0);
    'jobs: for job in jobs {
        for segment in job.segments() {
            let dirty = segment.dirty_range();
            let piece = dirty.start..dirty.end.min(dirty.start + room * WRITE_BYTES);
            let is_partial = piece.end < dirty.end;
            if !piece.is_empty() {
                room -= write_count_of(&piece);
                pieces.push((segment, piece));
            }
            if is_partial {
                break 'jobs;
            }
        }
        completed_count += 1;
    }
    for phase in PHASES {
        for (segment, piece) in &pieces {
            write_back(dir, segment, piece, phase);
        }
    }
    WritebackStep {
        write_count: STEP_WRITE_COUNT - room,
        completed_count,
    }
}

fn write_back(dir: &DirState, segment: &LogSegment, piece: &Range<u64>, phase: WritebackPhase) {
    // Other errors, such as that of a missing file, recur in the log's sync.
    if let Err(Error::Io { path, source }) = segment.write_back(piece, phase)
        && is_failed_sync(&source)
    {
        dir.fail(format!("writeback of {} failed: {source}", path.display()));
    }
}
