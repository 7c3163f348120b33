//! Partitions as messages and records name them: each topic once, with its indexes.

use protocol::Str;
use types::{PartitionIndex, TopicPartition};

/// Gathers the partitions of a topic that follow each other. Their order stays.
pub fn by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> Vec<(Str, Vec<PartitionIndex>)> {
    let mut topics: Vec<(Str, Vec<PartitionIndex>)> = Vec::new();
    for TopicPartition { topic, partition } in partitions {
        match topics.last_mut() {
            Some((name, indexes)) if **name == **topic => indexes.push(*partition),
            _ => topics.push(((**topic).into(), vec![*partition])),
        }
    }
    topics
}
