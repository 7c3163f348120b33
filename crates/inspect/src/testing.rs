//! Cluster snapshots for tests.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::Address;
use client::admin::{ClusterDescription, DescribedBroker};
use client::metadata::{Broker, Cluster, Partition, Topic};

use crate::ClusterSnapshot;
use crate::data_loss::ClusterDataLoss;

/// A topic from the replicas and the ISR of each partition. The first replica in the ISR leads.
pub(crate) fn topic(name: &str, partitions: &[(&[i32], &[i32])]) -> Topic {
    let partitions = (0..).zip(partitions);
    let partitions = partitions.map(|(index, (replicas, isr))| Partition {
        index,
        leader: isr.first().copied().unwrap_or(-1),
        leader_epoch: 0,
        replicas: replicas.to_vec(),
        isr: isr.to_vec(),
        offline_replicas: Vec::new(),
    });
    Topic {
        name: name.into(),
        id: types::Uuid::ZERO,
        is_internal: name.starts_with("__"),
        partitions: partitions.collect(),
    }
}

/// Brokers 1 to 3 without a quorum. All topics have `min.insync.replicas=2`.
pub(crate) fn snapshot(fenced: &[i32], topics: Vec<Topic>) -> ClusterSnapshot {
    let broker = |id| DescribedBroker {
        broker: Broker {
            id,
            address: Address::new("localhost", 9092),
            rack: None,
        },
        is_fenced: Some(fenced.contains(&id)),
    };
    let min_isrs = topics.iter().map(|topic| (topic.name.to_string(), 2));
    let min_isrs = min_isrs.collect();
    let topics = topics.into_iter();
    let topics = topics.map(|topic| (Arc::clone(&topic.name), Arc::new(topic)));
    ClusterSnapshot {
        cluster: ClusterDescription {
            cluster_id: String::new(),
            controller_id: 1,
            brokers: (1..=3).map(broker).collect(),
        },
        topics: Arc::new(Cluster {
            topics: topics.collect(),
            ..Cluster::default()
        }),
        min_isrs,
        adding: BTreeMap::new(),
        quorum: None,
        log_dirs: BTreeMap::new(),
        data_loss: ClusterDataLoss::default(),
        quorum_configs: BTreeMap::new(),
        remote: crate::remote::ClusterRemoteStatus::default(),
        conditions: BTreeMap::new(),
        unchecked_conditions: Vec::new(),
        has_unchecked_topics: false,
    }
}
