//! What holds for a log that is online. Debug builds assert it after each change.

use super::Log;

impl Log {
    pub(super) fn check_invariants(&self) {
        if !cfg!(debug_assertions) || self.offline.is_some() || self.is_in_memory {
            return;
        }
        let name = &self.topic_partition;
        let (start, end) = (self.log_start_offset, self.log_end_offset);
        assert!(start <= end, "{name} starts at {start} and ends at {end}");
        let active = self.active_segment().entry();
        assert_eq!(
            active.end_offset, end,
            "{name} ends with its active segment"
        );
        assert_eq!(
            active.size_bytes,
            self.active_segment().size_bytes(),
            "the active segment of {name} is complete"
        );
        assert_eq!(
            self.synced.end_offset, self.recovery_point,
            "{name} is synced up to its recovery point"
        );
        assert!(
            self.recovery_point <= end && self.synced.base_offset <= active.base_offset,
            "{name} has what it has synced"
        );
        let lost_end = self
            .damage
            .lost
            .as_slice()
            .last()
            .map_or(0, |range| range.end);
        assert!(
            lost_end <= end,
            "{name} ends at {end}, and has lost {:?}",
            self.damage.lost
        );
        let epoch_start = self.epochs.entries().last().map_or(0, |(_, start)| *start);
        assert!(
            epoch_start <= end,
            "{name} ends at {end}, and has the epochs {:?}",
            self.epochs
        );
        // A change concerns the newest segments or replaces the list, and an append must not visit all of them.
        for pair in self.segments.windows(2).rev().take(16) {
            let (closed, next_base) = (pair[0].entry(), pair[1].base_offset());
            assert!(
                closed.base_offset < next_base && closed.end_offset <= next_base,
                "{closed:?} of {name} reaches beyond {next_base}"
            );
        }
    }
}
