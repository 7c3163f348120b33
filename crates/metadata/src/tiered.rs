//! What the metadata know of the bucket: one pointer for each partition, the cluster's generation, and the deleted topics
//! that still have objects (`docs/adr/0028-tiered-storage.md`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::{LeaderEpoch, Offset, PartitionIndex, TimestampMs, TopicId, is_internal_topic};

use crate::ResourceConfigs;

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

/// Separates the objects of a restored cluster from those of the clusters that it descends from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemoteGeneration {
    /// The generation under which this cluster writes: the time of its creation, in milliseconds since 1970.
    pub current: i64,
    /// The earlier generations, whose objects this cluster may still read.
    pub ancestors: Vec<i64>,
    /// Whether this cluster may delete the objects of its ancestors (`kcli remote take-over`).
    pub owns_ancestors: bool,
    /// Whether a restore with `--accept-data-loss` began this generation, so that a repair may skip the ancestors' damaged segments.
    pub accepts_data_loss: bool,
}

/// How far the purge of a deleted topic has advanced. It never goes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PurgeStage {
    /// No object has been deleted.
    Retained,
    /// Objects are being deleted, so the topic cannot be restored any more.
    Purging,
    /// The remaining objects belong to ancestors, which this cluster did not own at the time.
    AwaitingTakeOver,
}

/// A deleted topic that still has objects in the bucket. It is either restored or purged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeletedRemoteTopic {
    /// The name, which other topics may have as well.
    pub name: Arc<str>,
    /// The ID that the topic had.
    pub id: TopicId,
    /// The time of the deletion, by the controller's clock.
    pub deleted_ms: TimestampMs,
    /// The configs that were set on the topic.
    pub configs: ResourceConfigs,
    /// The number of replicas of the first partition, without those that a reassignment was removing.
    pub replication_factor: i32,
    /// The number of partitions, including those without a pointer.
    pub partition_count: i32,
    /// The greatest leader epoch of all partitions.
    pub leader_epoch: LeaderEpoch,
    /// The last pointer of each partition that had one.
    pub pointers: BTreeMap<PartitionIndex, Arc<TieredState>>,
    /// How far the purge has advanced.
    pub stage: PurgeStage,
}

impl DeletedRemoteTopic {
    /// Whether the topic can be restored. Internal topics cannot, because their coordinators recreate them.
    #[must_use]
    pub fn is_restorable(&self) -> bool {
        let mut pointers = self.pointers.values();
        self.stage == PurgeStage::Retained
            && !is_internal_topic(&self.name)
            && pointers.any(|state| state.mode != TieringMode::Disabled)
    }

    /// The folders with the topic's objects. A topic that was restored before can have several.
    #[must_use]
    pub fn folders(&self) -> BTreeSet<TopicId> {
        self.pointers.values().map(|state| state.folder).collect()
    }
}

/// Where a partition's records ended after a restore that may have lost later ones. New records reuse the offsets from
/// there on, so positions that were stored before the restore are valid only up to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RestoredEnd {
    /// The time of the restore, which is the generation that it began.
    pub restored_ms: TimestampMs,
    /// Greater than the epoch of every leader before the restore, and less than that of every later one.
    pub leader_epoch: LeaderEpoch,
    /// The exclusive end of the restored records.
    pub end_offset: Offset,
}
