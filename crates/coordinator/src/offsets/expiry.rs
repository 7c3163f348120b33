//! Decides when an offset expires. The first row that applies counts:
//!
//! ```text
//!  the topic is gone                 now
//!  the partition is gone (restore)   now
//!  members read the topic            never
//!  it is the progress of a redrive   never
//!  members are joining               never, as long as they do
//!  the consumer said until when      then
//!  the group is empty                offsets.retention.minutes after it became empty
//!  otherwise                         offsets.retention.minutes after the commit
//! ```
//!
//! Unless `offsets.retention.minutes` is set, the last two rows also require that the offset is known to be below the log
//! start offset. An offset beyond the end of the log stays, because the log may still be catching up.

use std::collections::BTreeMap;

use metadata::MetadataImage;
use types::{Offset, PartitionIndex, TimestampMs, TopicId};

use super::{OffsetAndMetadata, Topic};
use crate::env::GroupEnvironment;
use crate::group::{CoordinatedGroup, GroupEmptiness};
use crate::settings::GroupCoordinatorConfig;

/// `kcli group redrive` stores its progress in a group with this suffix, which no member joins. If those offsets expired,
/// the next run would produce all dead letters again.
const REDRIVE_GROUP_SUFFIX: &str = ".redrive";

/// The log start offsets that the leaders have reported. In a tiered topic, the log includes the bucket.
pub type LogStartOffsets = BTreeMap<(TopicId, PartitionIndex), Offset>;

/// Whether an offset has expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OffsetExpiry {
    NotDue,
    Expired,
    /// Its retention time has passed, but it is not known to be below the log start offset.
    Deferred {
        topic_id: TopicId,
        is_log_start_known: bool,
    },
}

/// The rules for the offsets of one group.
pub(super) struct OffsetExpiryRules<'a> {
    group: &'a CoordinatedGroup,
    emptiness: GroupEmptiness,
    is_redrive: bool,
    log_starts: &'a LogStartOffsets,
    now_ms: TimestampMs,
    image: &'a MetadataImage,
    settings: &'a GroupCoordinatorConfig,
}

impl<'a> OffsetExpiryRules<'a> {
    pub(super) fn new<'env: 'a>(
        id: &str,
        group: &'a CoordinatedGroup,
        log_starts: &'a LogStartOffsets,
        env: &GroupEnvironment<'env>,
    ) -> Self {
        let emptiness = group.empty_since();
        Self {
            group,
            emptiness,
            is_redrive: emptiness == GroupEmptiness::NoGroup && id.ends_with(REDRIVE_GROUP_SUFFIX),
            log_starts,
            now_ms: env.now.wall_ms,
            image: env.image,
            settings: env.settings,
        }
    }

    /// The expiry of each of a topic's offsets.
    pub(super) fn of_topic(
        &self,
        topic: &str,
        partitions: &BTreeMap<PartitionIndex, OffsetAndMetadata>,
    ) -> impl Iterator<Item = (PartitionIndex, OffsetExpiry)> {
        let is_read = self.is_redrive || self.group.is_subscribed(topic);
        let known = self.image.topic(topic);
        partitions.iter().map(move |(&partition, committed)| {
            let same = known.filter(|_| Topic::of(committed, topic, self.image) == Topic::Same);
            let expiry = match same {
                None => OffsetExpiry::Expired,
                Some(_) if is_read || !self.is_due(committed) => OffsetExpiry::NotDue,
                Some(topic) => self.of_due(topic.id(), partition, committed),
            };
            (partition, expiry)
        })
    }

    /// Since when the group has had neither members nor commits, if that is at least the retention time ago.
    pub(super) fn idle_since(&self, last_commit_ms: TimestampMs) -> Option<TimestampMs> {
        let since = match self.emptiness {
            GroupEmptiness::Joining | GroupEmptiness::Occupied => return None,
            GroupEmptiness::Since(since) => since.max(last_commit_ms),
            GroupEmptiness::NoGroup => last_commit_ms,
        };
        self.has_retention_passed(since).then_some(since)
    }

    fn is_due(&self, committed: &OffsetAndMetadata) -> bool {
        let since = match self.emptiness {
            GroupEmptiness::Joining => return false,
            // A commit from outside an empty group does not make it younger, as in Kafka.
            GroupEmptiness::Since(since) => since,
            GroupEmptiness::Occupied | GroupEmptiness::NoGroup => committed.commit_timestamp,
        };
        match committed.expire_timestamp {
            Some(expire_timestamp) => self.now_ms >= expire_timestamp,
            None => self.has_retention_passed(since),
        }
    }

    fn of_due(
        &self,
        topic_id: TopicId,
        partition: PartitionIndex,
        committed: &OffsetAndMetadata,
    ) -> OffsetExpiry {
        let is_explicit =
            self.settings.idle_groups_max.is_none() || committed.expire_timestamp.is_some();
        let log_start = self.log_starts.get(&(topic_id, partition)).copied();
        // No log starts below 0.
        if is_explicit || committed.offset < log_start.unwrap_or(0) {
            return OffsetExpiry::Expired;
        }
        OffsetExpiry::Deferred {
            topic_id,
            is_log_start_known: log_start.is_some(),
        }
    }

    fn has_retention_passed(&self, since: TimestampMs) -> bool {
        let age = u128::try_from(self.now_ms.saturating_sub(since)).unwrap_or(0);
        age >= self.settings.offsets_retention.as_millis()
    }
}
