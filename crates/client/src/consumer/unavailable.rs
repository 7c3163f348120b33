//! The reasons for which a consumer cannot read a partition at the moment.

use std::collections::BTreeMap;
use std::fmt;

use types::TopicPartition;

use crate::Error;
use crate::metadata::Cluster;

/// The partitions that a consumer cannot read at the moment. It reads the others, and retries these.
pub type UnavailablePartitions = BTreeMap<TopicPartition, UnavailableReason>;

/// Why a partition cannot be read.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum UnavailableReason {
    /// The partition has no leader.
    Offline,
    /// The last request for the partition failed.
    Failed(Error),
    /// The response of the broker with this id is overdue.
    Silent(i32),
}

impl UnavailableReason {
    /// `None` if the partition is available. `failure` is the error of the last request for the partition, and
    /// `is_silent` tells whether a response of its leader is overdue.
    pub(crate) fn of(
        cluster: &Cluster,
        partition: &TopicPartition,
        failure: Option<&Error>,
        is_silent: impl FnOnce(i32) -> bool,
    ) -> Option<Self> {
        let topic = cluster.topics.get(&partition.topic);
        let known = topic.and_then(|topic| topic.partition(partition.partition));
        match (known, failure) {
            (Some(known), _) if !known.has_leader() => Some(Self::Offline),
            (_, Some(error)) => Some(Self::Failed(error.clone())),
            (Some(known), None) => is_silent(known.leader).then_some(Self::Silent(known.leader)),
            (None, None) => None,
        }
    }
}

impl fmt::Display for UnavailableReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Offline => f.write_str("offline, no leader"),
            Self::Failed(error) => error.fmt(f),
            Self::Silent(node_id) => write!(f, "broker {node_id} does not respond"),
        }
    }
}
