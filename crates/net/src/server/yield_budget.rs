//! Limits the work that a connection's task does before it yields to other tasks.

use super::bulk::{BULK_BYTES_MIN, BulkPermit};

/// After this many frames, or bytes of frames, in one turn the task yields to others.
const TURN_FRAMES: usize = 32;
const TURN_BYTES: usize = 256 * 1024;

/// What a connection has done since its task last yielded.
#[derive(Default)]
pub(super) struct YieldBudget {
    frames_count: usize,
    frames_bytes: usize,
    /// The bytes that were read and written.
    pub(super) moved_bytes: usize,
    /// Whether the connection has waited in the bulk queue.
    pub(super) has_waited: bool,
    pub(super) has_read: bool,
    /// Whether responses are left for a later turn, although the socket has not refused them.
    pub(super) is_cut_short: bool,
}

impl YieldBudget {
    pub(super) fn after(permit: &BulkPermit) -> Self {
        Self {
            has_waited: permit.has_waited,
            ..Self::default()
        }
    }

    /// Whether the next turn is likely to be large. One that only answers a large request says nothing about that.
    pub(super) const fn is_next_large(&self) -> bool {
        self.is_cut_short
            || self.moved_bytes >= BULK_BYTES_MIN
            || (self.has_waited && !self.has_read)
    }

    pub(super) fn is_over(&mut self, frame_bytes: usize) -> bool {
        self.frames_count += 1;
        self.frames_bytes += frame_bytes;
        self.frames_count >= TURN_FRAMES || self.frames_bytes >= TURN_BYTES
    }
}
