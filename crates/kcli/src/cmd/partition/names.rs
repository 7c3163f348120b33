//! Finds the partitions that a command line selects.

use std::sync::Arc;

use client::Admin;
use client::metadata::{Cluster, Topic};
use types::TopicPartition;

use crate::failure::{CommandFailure, Result};
use crate::nearest::did_you_mean;
use crate::notation::PartitionSelector;

/// The partitions that these names select, or all partitions without a name.
pub(crate) async fn resolve(
    admin: &Admin,
    names: &[PartitionSelector],
) -> Result<(Arc<Cluster>, Vec<TopicPartition>)> {
    let cluster = admin.client().all_topics().await?;
    let mut partitions = Vec::new();
    if names.is_empty() {
        let all = cluster.topics.values().flat_map(|topic| all_of(topic));
        partitions.extend(all);
        partitions.sort();
    }
    for name in names {
        let name = name.resolved(admin.client()).await;
        let topic = find(&cluster, &name.topic)?;
        let chosen = crate::topics::partitions(topic, name.partitions.as_deref())?.into_iter();
        partitions.extend(chosen.map(|index| TopicPartition::new(name.topic.as_str(), index)));
    }
    Ok((cluster, partitions))
}

fn all_of(topic: &Topic) -> impl Iterator<Item = TopicPartition> {
    let indexes = topic.partitions.iter();
    indexes.map(|p| TopicPartition::new(Arc::clone(&topic.name), p.index))
}

/// A topic by name.
///
/// # Errors
/// It does not exist; the nearest name is given as a hint.
pub(super) fn find<'a>(cluster: &'a Cluster, name: &str) -> Result<&'a Topic> {
    cluster.topics.get(name).map(AsRef::as_ref).ok_or_else(|| {
        let known: Vec<&str> = cluster.topics.keys().map(AsRef::as_ref).collect();
        CommandFailure::failed(format!("there is no topic {name}"))
            .hint_if(did_you_mean(name, known))
            .hint("see `kcli topic list`")
    })
}
