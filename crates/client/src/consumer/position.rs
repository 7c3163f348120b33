//! The position of one partition.
//!
//! ```text
//! next_offset ≤ fetch_offset
//!   handed out    fetched, waiting      to be fetched
//! ```

use std::time::Duration;

use tokio::time::Instant;
use types::{LeaderEpoch, Offset, Uuid};

use crate::Error;

/// How many fetched responses of one partition may wait until `poll` returns them.
const WAITING_MAX: usize = 2;

/// How long the consumer distrusts metadata with an older leader epoch than that of the last record. After that time
/// it assumes that the topic was created again, which starts with the first epoch.
const OUTDATED_WITHIN: Duration = Duration::from_secs(5);

/// A position in a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FetchPosition {
    /// Offset of the next record.
    pub(crate) offset: Offset,
    /// Epoch of the leader that appended the previous record, -1 if unknown.
    pub(crate) leader_epoch: i32,
    /// The topic's id, zeros if unknown. A topic that is created again has the same name and another id.
    pub(crate) topic_id: Uuid,
}

impl FetchPosition {
    /// The position at another offset of the same topic. The epoch of the previous record is unknown there.
    pub(crate) fn moved_to(self, offset: Offset) -> Self {
        Self {
            topic_id: self.topic_id,
            ..Self::from(offset)
        }
    }
}

impl From<Offset> for FetchPosition {
    fn from(offset: Offset) -> Self {
        Self {
            offset,
            leader_epoch: -1,
            topic_id: Uuid::ZERO,
        }
    }
}

/// How far one partition has been fetched and returned.
#[derive(Debug, Clone)]
pub(super) struct PartitionFetchState {
    topic_id: Uuid,
    /// Offset of the next record to return.
    pub(super) next_offset: Offset,
    /// Offset of the next record to fetch.
    pub(super) fetch_offset: Offset,
    /// Epoch of the leader that appended the last record returned or skipped, -1 if unknown.
    pub(super) leader_epoch: i32,
    /// Epoch of the leader that appended the last record fetched, -1 if unknown.
    pub(super) fetched_epoch: i32,
    /// Epoch of the leader that has confirmed the last record fetched, -1 if that was not needed.
    pub(super) validated_epoch: i32,
    pub(super) high_watermark: Option<Offset>,
    pub(super) last_stable_offset: Option<Offset>,
    /// A follower that the leader told the consumer to read from.
    pub(super) preferred_replica: Option<i32>,
    /// Fetched responses that `poll` has not returned yet.
    pub(super) waiting_count: usize,
    /// The offset may be wrong and is being looked up. Nothing is fetched meanwhile.
    pub(super) is_resetting: bool,
    /// The epoch of the leader that has been asked to confirm the position, and since when. Nothing is fetched meanwhile.
    pub(super) validation: Option<(i32, Instant)>,
    /// The error of the last request for this partition, if that failed.
    pub(super) failure: Option<Error>,
    /// Since when the broker has reported the next batch as damaged.
    pub(super) damaged_since: Option<Instant>,
    /// Since when metadata has named a leader epoch older than that of the last record.
    outdated_since: Option<Instant>,
    /// The id of the last request about this partition, while its response is awaited.
    asked: Option<u64>,
}

impl PartitionFetchState {
    pub(super) fn new(position: FetchPosition) -> Self {
        Self {
            topic_id: position.topic_id,
            next_offset: position.offset,
            fetch_offset: position.offset,
            leader_epoch: position.leader_epoch,
            fetched_epoch: position.leader_epoch,
            validated_epoch: -1,
            high_watermark: None,
            last_stable_offset: None,
            preferred_replica: None,
            waiting_count: 0,
            is_resetting: false,
            validation: None,
            failure: None,
            damaged_since: None,
            outdated_since: None,
            asked: None,
        }
    }

    /// The position of the next record to return.
    pub(super) fn fetch_position(&self) -> FetchPosition {
        FetchPosition {
            offset: self.next_offset,
            leader_epoch: self.leader_epoch,
            topic_id: self.topic_id,
        }
    }

    /// Moves past records of this leader epoch, whether they were returned or skipped. A position with the epoch of an
    /// earlier record would lie after the end of that epoch, which looks like a truncated log.
    pub(super) fn advance(&mut self, next_offset: Offset, leader_epoch: LeaderEpoch) {
        if next_offset > self.next_offset {
            (self.next_offset, self.leader_epoch) = (next_offset, leader_epoch.0);
        }
    }

    /// Whether that topic has the same name but is another one.
    pub(super) fn is_in_other_topic(&self, topic_id: Uuid) -> bool {
        !self.topic_id.is_zero() && !topic_id.is_zero() && self.topic_id != topic_id
    }

    /// Stores the topic's id after a successful fetch.
    pub(super) fn learn_topic(&mut self, topic_id: Uuid) {
        if !topic_id.is_zero() {
            self.topic_id = topic_id;
        }
    }

    /// Whether more records may be fetched.
    pub(super) fn has_capacity(&self) -> bool {
        self.waiting_count < WAITING_MAX && !self.is_resetting
    }

    /// Whether a leader of this epoch has been replaced, because the last record is from a later epoch (KIP-320).
    /// Such a leader may not know that yet, and might call the position out of range.
    pub(super) fn is_past(&mut self, leader_epoch: i32, now: Instant) -> bool {
        if leader_epoch < 0 || leader_epoch >= self.fetched_epoch {
            self.outdated_since = None;
            return false;
        }
        let since = *self.outdated_since.get_or_insert(now);
        now.duration_since(since) < OUTDATED_WITHIN
    }

    /// Whether a response is awaited.
    pub(super) fn is_asked(&self) -> bool {
        self.asked.is_some()
    }

    /// A request about the partition is sent. Responses to earlier ones will be ignored.
    pub(super) fn on_asked(&mut self, request_id: u64) {
        self.asked = Some(request_id);
    }

    /// A response has arrived. Returns whether it is the one to the last request.
    pub(super) fn on_answered(&mut self, request_id: u64) -> bool {
        self.asked.take_if(|asked| *asked == request_id).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_that_stays_older_than_the_last_record_is_of_a_topic_created_again() {
        let mut position = PartitionFetchState::new(FetchPosition::from(7));
        let start = Instant::now();
        assert!(!position.is_past(0, start), "nothing was read");
        position.fetched_epoch = 3;
        assert!(position.is_past(2, start));
        assert!(!position.is_past(3, start) && !position.is_past(4, start));
        assert!(!position.is_past(-1, start), "the broker does not tell");
        assert!(position.is_past(2, start));
        assert!(!position.is_past(2, start + OUTDATED_WITHIN));
    }
}
