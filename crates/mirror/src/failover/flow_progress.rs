//! Translates offsets in either direction with what a flow has stored.

use std::collections::{BTreeMap, HashMap};

use types::{Offset, TopicPartition};

use super::has_members;
use crate::anchors::{OffsetAnchor, OffsetAnchors, OffsetRun};
use crate::formats::CopyPosition;
use crate::groups::{self, NOT_STARTED};
use crate::logs::PartitionLogs;
use crate::pair::is_same_topic;
use crate::{ClusterPair, Result, failback, journal, skipped_records, topics, translate};

/// A flow with the topics that it has copied, its positions and its offset syncs.
pub(super) struct FlowProgress {
    pub(super) pair: ClusterPair,
    listed: Vec<topics::TopicToCopy>,
    pub(super) positions: BTreeMap<TopicPartition, CopyPosition>,
    anchors: HashMap<TopicPartition, OffsetAnchors>,
}

impl FlowProgress {
    pub(super) async fn open(pair: Option<ClusterPair>) -> Result<Option<Self>> {
        let Some(pair) = pair else { return Ok(None) };
        let mut listed = topics::list(&pair).await?;
        listed.retain(|topic| topic.target.is_some());
        // The syncs first: a position drops those that are newer than itself.
        let anchors = journal::anchors(&pair).await?;
        let positions = journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
        Ok(Some(Self {
            pair,
            listed,
            positions,
            anchors,
        }))
    }

    fn topic(&self, name: &str) -> Option<&topics::TopicToCopy> {
        let found = self
            .listed
            .binary_search_by(|topic| (*topic.source.name).cmp(name));
        self.listed.get(found.ok()?)
    }

    /// Whether both clusters have this partition of the source.
    pub(super) fn copies(&self, partition: &TopicPartition) -> bool {
        let topic = self.topic(&partition.topic);
        topic.is_some_and(|topic| topic.has_partition(partition.partition))
    }

    /// The stored position in both logs, if it is about the topics that exist.
    fn position(&self, logs: &PartitionLogs<'_>) -> Option<OffsetAnchor> {
        let topic = self.topic(&logs.partition.topic)?;
        let position = self
            .positions
            .get(logs.partition)
            .filter(|stored| topic.has(stored));
        position.map(|stored| stored.anchor_or(logs.there.end))
    }

    /// The offset syncs of a partition, and its position if that still holds.
    async fn anchors(&self, logs: &PartitionLogs<'_>) -> Result<OffsetAnchors> {
        let mut anchors = self
            .anchors
            .get(logs.partition)
            .cloned()
            .unwrap_or_default();
        let topic = self.topic(&logs.partition.topic);
        let Some((position, topic)) = self.positions.get(logs.partition).zip(topic) else {
            return Ok(anchors);
        };
        let is_same_source = is_same_topic(&topic.source, position.source_id.as_ref());
        // MirrorMaker 2 stores only the source's offset, so its last offset sync stands in for the position.
        let place = position.anchor().or(anchors.newest());
        let Some(place) =
            place.filter(|place| topic.has(position) && place.downstream <= logs.there.end)
        else {
            return Ok(anchors);
        };
        let holds = match logs.last_original_before(place.upstream).await? {
            // No record of the source lies before it, so none can be skipped.
            None => true,
            Some(last) if place.downstream > logs.there.start => {
                let expected = place.downstream - 1..place.downstream;
                logs.has_copy(&last, expected).await?
            }
            // The copy of that record is deleted. The ID and the epoch show that the source has not replaced it.
            Some(last) => {
                is_same_source.is_some() && position.leader_epoch == Some(last.leader_epoch)
            }
        };
        if holds {
            anchors.push(OffsetRun {
                count: 0,
                ..OffsetRun::of_record(place)
            });
        }
        Ok(anchors)
    }

    /// From an original to its copy.
    pub(super) async fn forward(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(TopicPartition, Offset)> {
        if offset == NOT_STARTED {
            return Ok((self.pair.remote(partition), offset));
        }
        let logs = PartitionLogs::open(&self.pair, partition).await?;
        let anchors = self.anchors(&logs).await?;
        let translated = translate::downstream(&logs, offset, &anchors, None).await?;
        let (offsets, copied) = (OffsetAnchor::new(offset, translated), self.position(&logs));
        let translated = skipped_records::with_deleted_copies(&logs, offsets, copied).await?;
        Ok((self.pair.remote(partition), translated))
    }

    /// From a copy to its original, if it is a copy.
    pub(super) async fn backward(
        &self,
        copy: &TopicPartition,
        offset: Offset,
    ) -> Result<Option<(TopicPartition, Offset)>> {
        let original = self
            .pair
            .rules
            .naming
            .original_partition(&self.pair.source.alias, copy);
        let Some(partition) = original.filter(|partition| self.copies(partition)) else {
            return Ok(None);
        };
        if offset == NOT_STARTED {
            return Ok(Some((partition, offset)));
        }
        let logs = PartitionLogs::open(&self.pair, &partition).await?;
        let anchors = self.anchors(&logs).await?;
        let translated = translate::upstream(&logs, offset, &anchors).await?;
        Ok(Some((partition, translated)))
    }

    /// The records that a consumer group leaves unread in the copy when it fails back with these offsets. MirrorMaker 2's
    /// duplicates would pass for such records, so its copies are not checked.
    pub(super) async fn count_left_in_copy(
        &self,
        original: &TopicPartition,
        offsets: OffsetAnchor,
    ) -> Result<i64> {
        let position = self.positions.get(original);
        let Some(position) = position.filter(|stored| stored.target_end.is_some()) else {
            return Ok(0);
        };
        let takeover_end = position.takeover_end.unwrap_or(0);
        let logs = PartitionLogs::open(&self.pair, original).await?;
        Box::pin(skipped_records::count_lacking_originals(
            &logs,
            offsets,
            takeover_end,
        ))
        .await
    }

    /// Gives the original partitions the records of a share group that only their copies have. `backlogs` has the group's
    /// start offsets. All partitions are checked before any is written to.
    pub(super) async fn carry_back(
        &self,
        group: &str,
        backlogs: &[(TopicPartition, OffsetAnchor)],
        is_dry_run: bool,
        warnings: &mut Vec<String>,
    ) -> Result<()> {
        let home = &self.pair.source;
        let listed = groups::list(home).await?;
        if listed
            .iter()
            .any(|other| other.group_id == group && groups::has_members(other))
        {
            return Err(has_members(home));
        }
        let mut incomplete = Vec::new();
        for (original, start) in backlogs {
            let logs = PartitionLogs::open(&self.pair, original).await?;
            let lacking = failback::lacking_records(&logs, *start).await?;
            if !lacking.is_empty() {
                incomplete.push((logs, *start, lacking));
            }
        }
        for (logs, start, lacking) in incomplete {
            let count = lacking.total();
            if !is_dry_run {
                failback::append(&logs, start, lacking).await?;
            }
            let verb = if is_dry_run { "would be" } else { "were" };
            warnings.push(format!(
                "redriven records of share group {group} that {verb} copied to {}, where all groups receive them: {count}",
                logs.partition
            ));
        }
        Ok(())
    }
}
