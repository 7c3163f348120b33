//! Topics as the metadata shows them.

mod load;

use std::collections::BTreeSet;
use std::time::Duration;

use client::metadata::Topic;
use client::{Client, Error, Result};
use tokio::time::Instant;
use types::{InternalTopic, TopicPartition};

pub use load::{TopicGrowth, TopicLogReports, TopicVolume};

/// How long a broker may take to show a change that the controller has made.
const KNOWN_WITHIN: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Whether the cluster keeps the topic for itself. This includes the schema registry's topic, which Kafka's protocol does
/// not mark as internal.
pub fn is_internal(name: &str) -> bool {
    InternalTopic::named(name).is_some()
}

/// Waits until a broker shows the topic in the wanted state, so that the next command sees it. `None` means that the
/// topic does not exist. `false` if no broker does in time.
pub async fn wait_until(
    client: &Client,
    name: &str,
    is_so: impl Fn(Option<&Topic>) -> bool,
) -> bool {
    let until = Instant::now() + KNOWN_WITHIN;
    while Instant::now() < until {
        if let Ok(cluster) = client.all_topics().await
            && is_so(cluster.topics.get(name).map(AsRef::as_ref))
        {
            return true;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    false
}

/// The partitions of a topic in order, without duplicates: those that are wanted, or all.
///
/// # Errors
/// A wanted partition does not exist.
pub fn chosen(topic: &Topic, wanted: Option<&[i32]>) -> Result<Vec<i32>> {
    let Some(wanted) = wanted else {
        return Ok(topic.partitions.iter().map(|it| it.index).collect());
    };
    match wanted.iter().find(|it| topic.partition(**it).is_none()) {
        None => Ok(BTreeSet::from_iter(wanted).into_iter().copied().collect()),
        Some(index) => Err(Error::NoSuchPartition {
            topic: topic.name.to_string(),
            partition: *index,
            count: topic.partitions.len(),
        }),
    }
}

/// These partitions of a topic.
pub fn keys(topic: &Topic, partitions: &[i32]) -> BTreeSet<TopicPartition> {
    let key = |index: &i32| TopicPartition::new(topic.name.clone(), *index);
    partitions.iter().map(key).collect()
}

/// The largest number of replicas of a partition.
pub fn replication_factor(topic: &Topic) -> usize {
    topic
        .partitions
        .iter()
        .map(|p| p.replicas.len())
        .max()
        .unwrap_or(0)
}

/// The number of partitions without a leader.
pub fn leaderless(topic: &Topic) -> usize {
    topic.partitions.iter().filter(|p| !p.has_leader()).count()
}

/// The number of partitions with a replica that is out of sync.
pub fn under_replicated(topic: &Topic) -> usize {
    topic
        .partitions
        .iter()
        .filter(|p| p.isr.len() < p.replicas.len())
        .count()
}
