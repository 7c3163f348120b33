//! Reads a log step by step, to find damage in records that no client reads.

use parking_lot::Mutex;
use types::Offset;

use super::Log;
use crate::ReadError;

/// How often a step is tried if segments change during it. A lost file looks like a change every time.
const ATTEMPTS: usize = 4;

/// Verifies some batches from `offset` on, without the log's lock and the page cache. Returns the next offset and the
/// bytes read; `None` at the end of the log, or if it is offline.
///
/// The rest of an unreadable segment is skipped. If that segment is damaged, it then counts as [missing](Log::integrity).
pub fn scrub_step(log: &Mutex<Log>, offset: Offset) -> Option<(Offset, usize)> {
    let mut attempt = 1;
    loop {
        let log = log.lock();
        let offset = offset.max(log.log_start_offset);
        if log.is_offline() || log.is_in_memory || offset >= log.log_end_offset {
            return None;
        }
        let reader = log.reader();
        let segment_end = log.end_of(log.segment_of(offset));
        drop(log);
        match reader.read_verified(offset) {
            Err(ReadError::Changed) if attempt < ATTEMPTS => attempt += 1,
            Err(_) => return Some((segment_end, 0)),
            Ok((next, bytes)) => return Some((next, bytes.len())),
        }
    }
}
