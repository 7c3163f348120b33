//! The start offsets and the lag of a share group.

use std::sync::Arc;

use coordinator::GroupId;
use futures_util::{StreamExt as _, stream};
use types::{ErrorCode, Offset, PartitionIndex, SharePartitionKey, TopicId};

use super::end_offsets;
use super::share_operations::CALLS_MAX;
use crate::coordinators::BrokerCoordinators;
use crate::coordinators::share_state::persister;

/// How far a share group has consumed one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SharePartitionLag {
    /// -1 if the group has not fetched from the partition yet.
    pub(crate) start_offset: Offset,
    pub(crate) leader_epoch: i32,
    /// The offsets from the start offset to the high watermark that are not acknowledged or archived, or -1 if unknown.
    pub(crate) lag: i64,
}

impl SharePartitionLag {
    pub(crate) const UNKNOWN: Self = Self {
        start_offset: -1,
        leader_epoch: 0,
        lag: -1,
    };
}

/// Reads the state of each partition from the share coordinator, and then its end from its leader.
pub(crate) async fn read(
    state: &Arc<BrokerCoordinators>,
    group: &GroupId,
    partitions: &[(TopicId, PartitionIndex)],
) -> Vec<Result<SharePartitionLag, ErrorCode>> {
    let calls = stream::iter(partitions.to_vec()).map(|(topic_id, partition)| async move {
        let group = Arc::clone(group);
        persister::read_summary(
            state,
            &SharePartitionKey {
                group,
                topic_id,
                partition,
            },
        )
        .await
    });
    let summaries: Vec<_> = calls.buffered(CALLS_MAX).collect().await;
    let started: Vec<_> = (partitions.iter().zip(&summaries))
        .filter(|(_, summary)| {
            summary
                .as_ref()
                .is_ok_and(|summary| summary.start_offset >= 0)
        })
        .map(|(partition, _)| *partition)
        .collect();
    let ends = end_offsets::fetch(state, started.into_iter()).await;
    let results = partitions
        .iter()
        .zip(summaries)
        .map(|(partition, summary)| {
            let summary = summary?;
            let complete_count = i64::from(summary.delivery_complete_count);
            let end = ends.get(partition).filter(|_| complete_count >= 0);
            let lag = end.map(|end| {
                end.saturating_sub(summary.start_offset)
                    .saturating_sub(complete_count)
                    .max(0)
            });
            Ok(SharePartitionLag {
                start_offset: summary.start_offset,
                leader_epoch: summary.leader_epoch,
                lag: lag.unwrap_or(-1),
            })
        });
    results.collect()
}
