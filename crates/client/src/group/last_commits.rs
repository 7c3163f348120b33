//! The committed offsets of a member's partitions, as far as the member knows. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use types::TopicPartition;

use super::commit::{ConsumedPosition, OffsetsToCommit};

/// An unchanged offset is committed again after this time. A coordinator may delete offsets some time after the last
/// commit, and a consumer of a quiet partition would lose its position.
const RENEWED_AFTER: Duration = Duration::from_secs(600);

/// The last known commit of each partition.
#[derive(Debug, Default)]
pub(super) struct LastCommits {
    partitions: BTreeMap<TopicPartition, Commit>,
}

#[derive(Debug)]
struct Commit {
    progress: ConsumedPosition,
    /// `None`: committed by another member, at an unknown time.
    at: Option<Instant>,
}

impl LastCommits {
    /// The offset was fetched from the coordinator.
    pub(super) fn on_found(&mut self, partition: TopicPartition, progress: ConsumedPosition) {
        let commit = Commit { progress, at: None };
        self.partitions.insert(partition, commit);
    }

    /// This member has committed the offset.
    pub(super) fn on_committed(
        &mut self,
        partition: TopicPartition,
        progress: ConsumedPosition,
        now: Instant,
    ) {
        let at = Some(now);
        self.partitions.insert(partition, Commit { progress, at });
    }

    pub(super) fn forget(&mut self, partition: &TopicPartition) {
        self.partitions.remove(partition);
    }

    pub(super) fn contains(&self, partition: &TopicPartition) -> bool {
        self.partitions.contains_key(partition)
    }

    /// The offsets that differ from the committed ones.
    pub(super) fn changed(&self, mut offsets: OffsetsToCommit) -> OffsetsToCommit {
        offsets.retain(|partition, progress| {
            let commit = self.partitions.get(partition);
            commit.is_none_or(|commit| commit.progress != *progress)
        });
        offsets
    }

    /// The offsets that differ, and those whose last commit is older than [`RENEWED_AFTER`].
    pub(super) fn due(&self, mut offsets: OffsetsToCommit, now: Instant) -> OffsetsToCommit {
        offsets.retain(|partition, progress| {
            let commit = self.partitions.get(partition);
            let is_young = |at: Instant| now.duration_since(at) < RENEWED_AFTER;
            commit.is_none_or(|it| it.progress != *progress || !it.at.is_some_and(is_young))
        });
        offsets
    }
}

#[cfg(test)]
mod tests {
    use types::Uuid;

    use super::*;
    use crate::admin::NewOffset;

    fn offsets(offset: i64) -> OffsetsToCommit {
        let progress = ConsumedPosition {
            new: NewOffset::from(offset),
            topic_id: Uuid::ZERO,
        };
        OffsetsToCommit::from([(TopicPartition::new("t", 0), progress)])
    }

    #[test]
    fn an_offset_that_stays_the_same_is_committed_again_before_it_is_forgotten() {
        let (mut committed, now) = (LastCommits::default(), Instant::now());
        for (partition, progress) in offsets(7) {
            committed.on_committed(partition, progress, now);
        }
        assert_eq!(committed.changed(offsets(8)).len(), 1);
        assert_eq!(committed.changed(offsets(7)).len(), 0);
        assert_eq!(committed.due(offsets(8), now).len(), 1);
        assert_eq!(committed.due(offsets(7), now).len(), 0);
        assert_eq!(committed.due(offsets(7), now + RENEWED_AFTER).len(), 1);
    }

    #[test]
    fn an_offset_that_another_member_committed_may_be_old() {
        let (mut committed, now) = (LastCommits::default(), Instant::now());
        for (partition, progress) in offsets(7) {
            committed.on_found(partition, progress);
        }
        assert_eq!(committed.changed(offsets(7)).len(), 0);
        assert_eq!(committed.due(offsets(7), now).len(), 1);
    }
}
