//! What the metadata know of the bucket: one pointer for each partition (`docs/adr/0028-tiered-storage.md`).

use types::{LeaderEpoch, Offset, TimestampMs, TopicId};

/// Identifies one write of a partition's leader to the bucket. Later writes have greater IDs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RemoteObjectId {
    /// The generation of the cluster that wrote the object.
    pub generation: i64,
    /// The epoch of the leader that wrote it.
    pub leader_epoch: LeaderEpoch,
    /// Counts that leader's attempts.
    pub number: u64,
}

/// The role of the bucket for one partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum TieringMode {
    /// Tiering was switched off. The bucket has no records that count, and its objects are deleted.
    #[default]
    Disabled,
    /// The replicas keep the whole log, and the bucket has a copy for a restore.
    Copied,
    /// Old records are only in the bucket, and [`TieredState::start_offset`] is the log start offset.
    Tiered,
}

/// A partition's pointer into the bucket. Only the current leader can replace it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct TieredState {
    /// 1 for a partition's first state, and one more for each later one.
    pub sequence: u64,
    /// The role of the bucket.
    pub mode: TieringMode,
    /// The topic ID in the names of the objects. It is the topic's own, unless the topic was restored after a deletion.
    pub folder: TopicId,
    /// The committed manifest. Its segments count only as far as they lie between the two offsets below.
    pub manifest: Option<RemoteObjectId>,
    /// Records below this offset are deleted.
    pub start_offset: Offset,
    /// The exclusive end of the records in the bucket; `start_offset` if there are none.
    pub end_offset: Offset,
    /// The leader epoch at `start_offset`, or `NONE` if it is unknown.
    pub start_epoch: LeaderEpoch,
    /// The leader epoch of the batch that ends at `end_offset`, or `NONE` if the bucket has no such batch.
    pub last_epoch: LeaderEpoch,
    /// The size of all segments.
    pub bytes: u64,
    /// The number of segments.
    pub segment_count: u64,
    /// The size of the first segment. With `oldest_ms` it shows whether retention is due, without a request.
    pub oldest_bytes: u64,
    /// The time from which the age of the first segment is counted.
    pub oldest_ms: TimestampMs,
    /// The greatest such time of all segments.
    pub newest_ms: TimestampMs,
    /// Whether the manifest may be outdated or objects wait for deletion, so that a new leader has to continue.
    pub needs_cleanup: bool,
}

impl TieredState {
    /// The successor of `current` that has no records in the bucket, and starts at `offset`.
    #[must_use]
    pub fn empty_after(
        current: Option<&Self>,
        topic_id: TopicId,
        mode: TieringMode,
        offset: Offset,
    ) -> Self {
        Self {
            sequence: current.map_or(0, |current| current.sequence) + 1,
            mode,
            folder: current.map_or(topic_id, |current| current.folder),
            manifest: current.and_then(|current| current.manifest),
            start_offset: offset,
            end_offset: offset,
            start_epoch: LeaderEpoch::NONE,
            last_epoch: LeaderEpoch::NONE,
            needs_cleanup: current.is_some(),
            ..Self::default()
        }
    }

    /// The successor in which the records below `offset` are deleted. The next manifest corrects the sizes.
    #[must_use]
    pub fn starting_at(&self, offset: Offset) -> Self {
        if offset >= self.end_offset {
            return Self::empty_after(Some(self), self.folder, self.mode, offset);
        }
        Self {
            sequence: self.sequence + 1,
            start_offset: offset.max(self.start_offset),
            start_epoch: LeaderEpoch::NONE,
            needs_cleanup: true,
            ..*self
        }
    }

    /// Whether the bucket has no records that count.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.start_offset >= self.end_offset
    }
}
