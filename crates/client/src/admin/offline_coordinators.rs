//! Finds the coordinators whose partition has no leader. No broker lists their groups or transactional ids, or reports
//! that they are missing.

use std::sync::Arc;

use types::{ErrorCode, OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use super::Admin;
use crate::Error;
use crate::coordinator::CoordinatorKeyType;
use crate::metadata::{Partition, Topic};

/// The internal topic in which one type of coordinator stores its state.
pub(super) struct CoordinatorTopic(Arc<Topic>);

impl Admin {
    /// The topic of these coordinators. `None` unless the client accepts partial results, and the user may describe it.
    pub(super) async fn coordinator_topic(
        &self,
        key_type: CoordinatorKeyType,
    ) -> Option<CoordinatorTopic> {
        if !self.client.accepts_partial_results() {
            return None;
        }
        let name = match key_type {
            CoordinatorKeyType::Group => OFFSETS_TOPIC,
            CoordinatorKeyType::Transaction => TRANSACTIONS_TOPIC,
        };
        // A request that names the topic would be logged as denied for most users.
        let cluster = Box::pin(self.client.all_topics()).await.ok()?;
        cluster.topics.get(name).cloned().map(CoordinatorTopic)
    }
}

impl CoordinatorTopic {
    /// The first replica and an error for each partition without a leader.
    pub(super) fn offline(&self) -> impl Iterator<Item = (i32, Error)> {
        self.0.partitions.iter().filter_map(|partition| {
            let error = self.error(partition, "find a coordinator")?;
            Some((*partition.replicas.first()?, error))
        })
    }

    /// An error if the partition of this group or transactional id has no leader.
    pub(super) fn error_of(&self, key_type: CoordinatorKeyType, key: &str) -> Option<Error> {
        let index = key_hash(key).checked_rem(self.0.partitions.len())?;
        let what = format!("find the coordinator of {} {key}", key_type.noun());
        self.error(&self.0.partitions[index], &what)
    }

    fn error(&self, partition: &Partition, what: &str) -> Option<Error> {
        if partition.has_leader() {
            return None;
        }
        let message = format!("{}-{} {}", self.0.name, partition.index, outage(partition));
        let code = ErrorCode::CoordinatorNotAvailable.to_wire();
        Some(Error::refused(code, Some(&message), what.to_owned()))
    }
}

/// Describes a partition without a leader, after its name.
pub(super) fn outage(partition: &Partition) -> String {
    let replicas: Vec<_> = partition.replicas.iter().map(i32::to_string).collect();
    let noun = if replicas.len() == 1 {
        "replica on broker"
    } else {
        "replicas on brokers"
    };
    format!("has no leader ({noun} {})", replicas.join(", "))
}

/// Kafka's `Utils.abs(key.hashCode())`.
fn key_hash(key: &str) -> usize {
    let step = |hash: i32, unit: u16| hash.wrapping_mul(31).wrapping_add(i32::from(unit));
    let hash = key.encode_utf16().fold(0, step);
    usize::try_from(hash.wrapping_abs()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_hashed_as_in_java() {
        assert_eq!(key_hash("hello"), 99_162_322);
        assert_eq!(key_hash("Hello World"), 862_545_276);
        // The hash of this word is `i32::MIN`.
        assert_eq!(key_hash("polygenelubricants"), 0);
    }
}
