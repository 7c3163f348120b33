//! The checkpoints of a running flow.

use std::collections::HashMap;

use client::admin::CommittedOffset;
use types::{Offset, TopicPartition};

use crate::anchors::{AnchorLookup, OffsetAnchor, OffsetAnchors, OffsetRun};
use crate::flow_state::FlowState;
use crate::formats::{CopyPosition, GroupCheckpoint};
use crate::groups::{GroupWithOffsets, NOT_STARTED};
use crate::logs::PartitionLogs;
use crate::settings::FlowPurpose;
use crate::{ClusterPair, Error, Result, skipped_records, translate};

/// Translates the offsets of groups with what a running flow knows.
#[derive(Debug, Default)]
pub(crate) struct OffsetTranslator {
    /// The last result for each group and partition of the source that needed reading, with the ids of both topics.
    earlier: HashMap<(String, TopicPartition), (OffsetAnchor, Ids)>,
    /// Where the leader epoch that a group has committed ends, if it had to be requested.
    epoch_ends: HashMap<(String, TopicPartition), (EpochQuery, Option<Offset>)>,
}

/// The end of a committed leader epoch changes only with the source's topic ID, or with the epoch that is being copied.
#[derive(Debug, PartialEq, Eq)]
struct EpochQuery {
    committed_epoch: i32,
    copied_epoch: i32,
    source_id: Option<String>,
}

type Ids = (Option<String>, Option<String>);

/// What the flow state says about an offset.
enum Known {
    Downstream(Offset),
    /// The logs have to be read, up to the position.
    Between(OffsetAnchors, OffsetAnchor, Ids),
}

impl Known {
    fn of(upstream: Offset, position: &CopyPosition, anchors: &OffsetAnchors) -> Self {
        let end = position.anchor().unwrap_or(OffsetAnchor::ORIGIN);
        match anchors.find(upstream) {
            _ if upstream == NOT_STARTED => Self::Downstream(NOT_STARTED),
            // A group that is ahead of the mirror continues with the next record that is copied.
            _ if upstream >= end.upstream => Self::Downstream(end.downstream),
            _ if position.preserves_offsets => Self::Downstream(upstream),
            AnchorLookup::Exact(downstream) if anchors.end_by(end.downstream) => {
                Self::Downstream(downstream)
            }
            AnchorLookup::After(anchor) if anchor.downstream == end.downstream => {
                Self::Downstream(end.downstream)
            }
            _ => {
                let mut anchors = anchors.clone();
                anchors.push(OffsetRun {
                    count: 0,
                    ..OffsetRun::of_record(end)
                });
                Self::Between(
                    anchors,
                    end,
                    (position.source_id.clone(), position.target_id.clone()),
                )
            }
        }
    }
}

impl OffsetTranslator {
    /// Forgets all but these groups, which are sorted by name.
    pub(crate) fn retain(&mut self, groups: &[GroupWithOffsets]) {
        let exists = |name: &String| {
            groups
                .binary_search_by(|group| group.name.cmp(name))
                .is_ok()
        };
        self.earlier.retain(|(name, _), _| exists(name));
        self.epoch_ends.retain(|(name, _), _| exists(name));
    }

    /// The checkpoints of a group, for the partitions that are being copied.
    pub(crate) async fn checkpoints(
        &mut self,
        pair: &ClusterPair,
        flow_state: &FlowState,
        group: &GroupWithOffsets,
    ) -> Result<Vec<GroupCheckpoint>> {
        let mut checkpoints = Vec::new();
        for (partition, committed) in &group.offsets {
            let position = flow_state.resumed(partition, |position, _anchors| position.clone());
            // The unread records of a partition that is being copied again precede the position, so its checkpoint stays.
            let Some(position) = position.filter(|position| position.recopy_end.is_none()) else {
                continue;
            };
            let readable =
                self.readable_offset(pair, &group.name, (partition, committed), &position);
            let upstream = Box::pin(readable).await?;
            let translated = self.offset(pair, flow_state, &group.name, (partition, upstream));
            let Some(downstream) = translated.await? else {
                continue;
            };
            checkpoints.push(GroupCheckpoint {
                group: group.name.clone(),
                partition: pair.remote(partition),
                offsets: OffsetAnchor::new(upstream, downstream),
                metadata: committed.metadata.clone(),
                is_share: group.is_share,
                target_id: position.target_id,
            });
        }
        Ok(checkpoints)
    }

    /// The committed offset, or where an unclean election has replaced the records before it. A consumer resumes there.
    async fn readable_offset(
        &mut self,
        pair: &ClusterPair,
        group: &str,
        (partition, committed): (&TopicPartition, &CommittedOffset),
        position: &CopyPosition,
    ) -> Result<Offset> {
        let query = EpochQuery {
            committed_epoch: committed.leader_epoch,
            copied_epoch: position.leader_epoch.unwrap_or(-1),
            source_id: position.source_id.clone(),
        };
        if query.committed_epoch < 0 || (0..=query.committed_epoch).contains(&query.copied_epoch) {
            return Ok(committed.offset);
        }
        let (source, key) = (&pair.source, (group.to_owned(), partition.clone()));
        let end = match self.epoch_ends.get(&key) {
            Some((known, end)) if *known == query => *end,
            _ => {
                let topic = source.topic(&partition.topic).await?;
                let leader = topic
                    .as_ref()
                    .and_then(|topic| topic.partition(partition.partition));
                let offline =
                    || Error::State(format!("{}: {partition} has no leader", source.alias));
                let leader = leader
                    .filter(|leader| leader.has_leader())
                    .ok_or_else(offline)?;
                let end = source
                    .epoch_end(partition, leader, query.committed_epoch)
                    .await?;
                self.epoch_ends.insert(key, (query, end));
                end
            }
        };
        Ok(end.map_or(committed.offset, |end| end.min(committed.offset)))
    }

    /// Translates one offset of a group; `None` if the partition is not being copied.
    pub(crate) async fn offset(
        &mut self,
        pair: &ClusterPair,
        flow_state: &FlowState,
        group: &str,
        (partition, upstream): (&TopicPartition, Offset),
    ) -> Result<Option<Offset>> {
        let known = flow_state.resumed(partition, |at, anchors| Known::of(upstream, at, anchors));
        let (anchors, copied, ids) = match known {
            None => return Ok(None),
            Some(Known::Downstream(downstream)) => return Ok(Some(downstream)),
            Some(Known::Between(anchors, copied, ids)) => (anchors, copied, ids),
        };
        let key = (group.to_owned(), partition.clone());
        let earlier = self.earlier.get(&key).filter(|(_, of)| *of == ids);
        let downstream = match earlier.map(|(anchor, _)| *anchor) {
            Some(same) if same.upstream == upstream => same.downstream,
            earlier => {
                let logs = PartitionLogs::open(pair, partition).await?;
                let found =
                    Box::pin(translate::downstream(&logs, upstream, &anchors, earlier)).await?;
                // A cut-over compares the logs itself.
                if pair.rules.purpose == FlowPurpose::Migration {
                    found
                } else {
                    let offsets = OffsetAnchor::new(upstream, found);
                    skipped_records::with_deleted_copies(&logs, offsets, Some(copied)).await?
                }
            }
        };
        self.earlier
            .insert(key, (OffsetAnchor::new(upstream, downstream), ids));
        Ok(Some(downstream))
    }
}
