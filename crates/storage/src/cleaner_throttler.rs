//! Throttles and aborts compaction.

use std::fmt;
use std::ops::ControlFlow;

use crate::Error;

/// Why a round ended early. Nothing is lost, and segments that were already replaced stay replaced.
#[derive(Debug, thiserror::Error)]
pub enum CleaningAborted {
    /// [`CleanerThrottler`] asked to stop.
    #[error("stopped")]
    Asked,
    /// The log was truncated or went offline, or segments were deleted.
    #[error("the log changed in the meantime")]
    Changed,
    /// The disk failed, or data on it is damaged. After [`Error::Corrupt`] and [`Error::Invalid`] the log is not
    /// compacted again until it is opened anew.
    #[error(transparent)]
    Storage(#[from] Error),
}

/// Controls the speed of compaction. It is called with the number of bytes that were just read or written, waits as
/// long as it needs to, and decides whether compaction goes on.
pub struct CleanerThrottler<'a> {
    spend: &'a mut dyn FnMut(usize) -> ControlFlow<()>,
}

impl fmt::Debug for CleanerThrottler<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Pace")
    }
}

impl<'a> CleanerThrottler<'a> {
    /// Calls `spend` after each read and write.
    pub fn new(spend: &'a mut dyn FnMut(usize) -> ControlFlow<()>) -> Self {
        Self { spend }
    }

    pub(crate) fn spend(&mut self, bytes: usize) -> Result<(), CleaningAborted> {
        match (self.spend)(bytes) {
            ControlFlow::Continue(()) => Ok(()),
            ControlFlow::Break(()) => Err(CleaningAborted::Asked),
        }
    }
}
