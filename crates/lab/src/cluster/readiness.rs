//! Checks whether a cluster is ready.

use client::{Admin, Result};

/// What is still missing until all these brokers are in the cluster and unfenced, and every partition has a leader;
/// `None` if nothing is.
///
/// # Errors
/// No broker answers.
pub async fn missing(admin: &Admin, brokers: &[i32]) -> Result<Option<String>> {
    let described = admin.describe_cluster().await?;
    for id in brokers {
        let found = described.brokers.iter().find(|it| it.broker.id == *id);
        match found {
            None => return Ok(Some(format!("broker {id} has not registered"))),
            Some(it) if it.is_fenced == Some(true) => {
                return Ok(Some(format!("broker {id} is fenced")));
            }
            Some(_) => {}
        }
    }
    let all = admin.client().all_topics().await?;
    let mut partitions = all.topics.values().flat_map(|topic| {
        let partitions = topic.partitions.iter();
        partitions.map(|partition| (&topic.name, partition))
    });
    let leaderless = partitions.find(|(_, partition)| !partition.has_leader());
    Ok(leaderless.map(|(topic, it)| format!("partition {topic}-{} has no leader", it.index)))
}
