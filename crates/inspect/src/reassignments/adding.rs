//! Separates the replicas that reassignments are adding from a partition's regular ones. `Metadata` lists both, but only
//! the regular ones make up the replication factor and are expected to be in sync.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::Admin;
use client::metadata::Cluster;
use types::TopicPartition;

use crate::survey::ANSWER_WITHIN;

/// The metadata without added replicas in its replica lists. It is unchanged if the reassignments cannot be listed.
pub async fn regular_replicas(admin: &Admin, cluster: &Cluster) -> Cluster {
    let mut partitions = cluster.topics.values().flat_map(|topic| &topic.partitions);
    // An ongoing reassignment always waits for some replica.
    if partitions.all(|partition| partition.isr.len() >= partition.replicas.len()) {
        return cluster.clone();
    }
    let moving = tokio::time::timeout(ANSWER_WITHIN, admin.list_reassignments(None)).await;
    let moving = moving.ok().and_then(Result::ok).unwrap_or_default();
    let adding = moving
        .into_iter()
        .map(|moving| (moving.partition, moving.adding));
    without_adding(cluster, &adding.collect())
}

/// As [`regular_replicas`], for reassignments that have been listed.
#[must_use]
pub fn without_adding(cluster: &Cluster, adding: &BTreeMap<TopicPartition, Vec<i32>>) -> Cluster {
    let mut cluster = cluster.clone();
    for (name, added) in adding {
        if let Some(topic) = cluster.topics.get_mut(&name.topic)
            && let Ok(index) = usize::try_from(name.partition)
            && let Some(partition) = Arc::make_mut(topic).partitions.get_mut(index)
        {
            partition.replicas.retain(|id| !added.contains(id));
        }
    }
    cluster
}
