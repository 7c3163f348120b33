//! Unpins partitions. Every `AlterPartitionReassignments` pins, even if a planner and no operator chose the brokers.

use std::collections::{BTreeMap, BTreeSet};

use balance::queries::UnpinRequest;
use client::admin::AskError;
use client::{Admin, Result};
use types::TopicPartition;

use super::plan::PlannedReassignment;
use crate::balancer;

/// Keeps a request well below the broker's limit on its size.
const PARTITIONS_PER_REQUEST: usize = 1000;

/// Unpins the partitions, unless `validate_only` is set, and returns those that were pinned.
///
/// # Errors
/// As [`balancer::unpin`]. The partitions of earlier requests stay unpinned.
pub async fn unpin(
    admin: &Admin,
    partitions: &BTreeSet<TopicPartition>,
    validate_only: bool,
) -> Result<BTreeSet<TopicPartition>, AskError> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for name in partitions {
        topics.entry(&name.topic).or_default().push(name.partition);
    }
    let mut pinned = BTreeSet::new();
    for (topic, indexes) in topics {
        for chunk in indexes.chunks(PARTITIONS_PER_REQUEST) {
            let request = UnpinRequest {
                topic: topic.to_owned(),
                partitions: Some(chunk.to_vec()),
                validate_only,
            };
            let indexes = balancer::unpin(admin, &request).await?;
            pinned.extend(
                indexes
                    .into_iter()
                    .map(|index| TopicPartition::new(topic, index)),
            );
        }
    }
    Ok(pinned)
}

/// As [`start`](super::start), for the changes of a planner: only partitions that were pinned before are pinned
/// afterwards. A failure to unpin is logged, because the reassignments have started by then.
///
/// # Errors
/// As [`start`](super::start).
pub async fn start_planned(
    admin: &Admin,
    changes: &[&PlannedReassignment],
) -> Result<Vec<(TopicPartition, Result<()>)>> {
    if !balancer::is_supported(admin).await? {
        return super::start(admin, changes).await;
    }
    let names = changes
        .iter()
        .map(|change| change.partition.clone())
        .collect();
    let pinned = Box::pin(unpin(admin, &names, true)).await;
    let results = super::start(admin, changes).await?;
    let started = results
        .iter()
        .filter(|(_, result)| result.is_ok())
        .map(|(name, _)| name.clone())
        .collect::<BTreeSet<_>>();
    let restore = async { unpin(admin, &(&started - &pinned?), false).await };
    if let Err(error) = Box::pin(restore).await {
        tracing::warn!(%error, "reassigned partitions stay pinned; run `kcli partition unpin` to return them to the balancer");
    }
    Ok(results)
}
