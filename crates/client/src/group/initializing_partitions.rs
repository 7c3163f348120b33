//! Newly assigned partitions whose position is still to be looked up. Pure.
//!
//! ```text
//! add ─▶ due ─▶ requested ─▶ found: read from there
//!         ▲         │
//!         └─ pause ─┘ failed
//! ```

use std::collections::BTreeMap;

use tokio::time::Instant;
use types::TopicPartition;

/// The assigned partitions without a position.
#[derive(Debug, Default)]
pub(super) struct InitializingPartitions {
    partitions: BTreeMap<TopicPartition, State>,
    request_count: u64,
}

#[derive(Debug, PartialEq, Eq)]
enum State {
    /// The position will be looked up, not before this time.
    Open(Instant),
    /// The id of the lookup. If the partition is given up and assigned again, an earlier result does not count,
    /// because another member may have read on.
    Asked(u64),
}

impl InitializingPartitions {
    pub(super) fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    /// The position must be looked up now.
    pub(super) fn add(&mut self, partition: TopicPartition, now: Instant) {
        self.partitions.insert(partition, State::Open(now));
    }

    pub(super) fn remove(&mut self, partition: &TopicPartition) {
        self.partitions.remove(partition);
    }

    /// The partitions whose lookup is due, and the id of that lookup.
    pub(super) fn ask(&mut self, now: Instant) -> Option<(u64, Vec<TopicPartition>)> {
        let request_id = self.request_count + 1;
        let mut due = Vec::new();
        for (partition, state) in &mut self.partitions {
            if matches!(*state, State::Open(at) if at <= now) {
                *state = State::Asked(request_id);
                due.push(partition.clone());
            }
        }
        if due.is_empty() {
            return None;
        }
        self.request_count = request_id;
        Some((request_id, due))
    }

    /// When the next lookup is due.
    pub(super) fn ask_at(&self) -> Option<Instant> {
        let open = self.partitions.values().filter_map(|state| match state {
            State::Open(at) => Some(*at),
            State::Asked(_) => None,
        });
        open.min()
    }

    /// A position was found. Returns whether the partition still waits for this lookup; it is removed then.
    pub(super) fn on_found(&mut self, partition: &TopicPartition, request_id: u64) -> bool {
        let counts = self.waits_for(partition, request_id);
        if counts {
            self.partitions.remove(partition);
        }
        counts
    }

    /// A lookup failed, and there will be another one. Returns whether the partition still waited for it.
    pub(super) fn on_failed(
        &mut self,
        partition: &TopicPartition,
        request_id: u64,
        again_at: Instant,
    ) -> bool {
        let counts = self.waits_for(partition, request_id);
        if counts {
            self.add(partition.clone(), again_at);
        }
        counts
    }

    fn waits_for(&self, partition: &TopicPartition, request_id: u64) -> bool {
        self.partitions.get(partition) == Some(&State::Asked(request_id))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn asked(index: i32) -> TopicPartition {
        TopicPartition::new("t", index)
    }

    #[test]
    fn positions_that_were_not_found_are_looked_up_again() {
        let (mut starting, now) = (InitializingPartitions::default(), Instant::now());
        starting.add(asked(0), now);
        starting.add(asked(1), now);
        let (request_id, due) = starting.ask(now).expect("due");
        assert_eq!(due, [asked(0), asked(1)]);
        assert_eq!((starting.ask(now), starting.ask_at()), (None, None));
        let later = now + Duration::from_secs(1);
        assert!(starting.on_found(&due[0], request_id));
        assert!(starting.on_failed(&due[1], request_id, later));
        assert_eq!((starting.ask(now), starting.ask_at()), (None, Some(later)));
        assert_eq!(starting.ask(later).expect("due").1, [asked(1)]);
    }

    #[test]
    fn an_answer_from_before_a_partition_was_given_up_does_not_count() {
        let (mut starting, now) = (InitializingPartitions::default(), Instant::now());
        starting.add(asked(0), now);
        let (request_id, due) = starting.ask(now).expect("due");
        let partition = &due[0];
        starting.remove(partition);
        assert!(!starting.on_found(partition, request_id));
        starting.add(asked(0), now);
        starting.ask(now).expect("due");
        assert!(!starting.on_found(partition, request_id));
        assert!(!starting.on_failed(partition, request_id, now));
        assert!(!starting.is_empty());
    }
}
