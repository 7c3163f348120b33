//! Tells whether a mirror can have missed a tombstone.
//!
//! A tombstone stays for `delete.retention.ms` after it was written. So none is missed for that long after the copy had all
//! records of its source, or no record at all.

use std::time::Duration;

use tokio::time::Instant;
use types::Offset;

/// The time in which the source's compaction removes no tombstone that the copy of a partition needs.
#[derive(Clone, Debug, Default)]
pub(crate) struct TombstoneWindow {
    /// `None` until this process has seen the copy empty or complete.
    opened_at: Option<Instant>,
    /// An end of the source that the copy has yet to reach, and a time at which the source ended no later.
    next: Option<(Offset, Instant)>,
}

impl TombstoneWindow {
    pub(crate) fn is_open(&self, delete_retention: Duration) -> bool {
        self.opened_at
            .is_some_and(|at| at.elapsed() < delete_retention)
    }

    /// The source may have been truncated since it reported its end.
    pub(crate) fn on_restart(&mut self, is_copy_empty: bool) {
        self.next = None;
        if is_copy_empty {
            self.opened_at = Some(Instant::now());
        }
    }

    /// `requested_at` precedes the request, because the process may have been paused before it read the response.
    pub(crate) fn on_source_end(&mut self, end: Offset, requested_at: Instant) {
        self.next.get_or_insert((end, requested_at));
    }

    pub(crate) fn on_copied(&mut self, copied_end: Offset) {
        if let Some((_, at)) = self.next.take_if(|(end, _)| *end <= copied_end) {
            self.opened_at = Some(at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_window_stays_open_only_while_the_copy_reaches_the_sources_end_in_time() {
        let (retention, step) = (Duration::from_secs(10), Duration::from_secs(6));
        let mut window = TombstoneWindow::default();
        assert!(!window.is_open(retention));
        window.on_restart(true);
        for (end, copied_end, is_open) in
            [(5, 5, true), (9, 8, false), (20, 9, false), (20, 20, true)]
        {
            window.on_source_end(end, Instant::now());
            window.on_copied(copied_end);
            tokio::time::advance(step).await;
            assert_eq!(window.is_open(retention), is_open, "at {copied_end}");
        }
    }
}
