//! Cluster metadata as the client knows it: brokers, and the topics that were requested.
//!
//! The metadata is immutable; a refresh combines the old one and a response into a new one. A partition's leader
//! epoch never decreases, however outdated the broker that answered (KIP-320), except in a topic with another id:
//! that topic was deleted and created again.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use types::{PartitionIndex, Uuid};

use crate::Address;

/// A broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broker {
    /// `node.id`.
    pub id: i32,
    /// The address that the broker advertises to clients.
    pub address: Address,
    /// `broker.rack`, if set.
    pub rack: Option<String>,
}

/// One topic with all its partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Topic {
    /// Name.
    pub name: Arc<str>,
    /// Id; zeros from brokers before 2.8.
    pub id: Uuid,
    /// Whether the topic is one of the cluster's own, such as `__consumer_offsets`.
    pub is_internal: bool,
    /// Partitions by index, 0 upward.
    pub partitions: Vec<Partition>,
}

/// One partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Partition {
    /// Index within the topic.
    pub index: PartitionIndex,
    /// The leader's node id, -1 if there is none.
    pub leader: i32,
    /// The leader's epoch, -1 if the broker does not tell.
    pub leader_epoch: i32,
    /// Assigned replicas, preferred leader first.
    pub replicas: Vec<i32>,
    /// In-sync replicas.
    pub isr: Vec<i32>,
    /// Replicas on dead brokers or failed disks.
    pub offline_replicas: Vec<i32>,
}

impl Partition {
    /// Whether the partition has a leader.
    #[must_use]
    pub fn has_leader(&self) -> bool {
        self.leader >= 0
    }
}

impl Topic {
    /// The partition with this index.
    #[must_use]
    pub fn partition(&self, index: PartitionIndex) -> Option<&Partition> {
        let position = usize::try_from(index).ok()?;
        self.partitions.get(position).filter(|p| p.index == index)
    }
}

/// A new leader, named by a broker that does not lead the partition (KIP-951).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NewLeaderHint {
    pub(crate) topic: Arc<str>,
    pub(crate) partition: PartitionIndex,
    pub(crate) leader: i32,
    pub(crate) leader_epoch: i32,
    /// The leader's address, if the response has it.
    pub(crate) broker: Option<Broker>,
}

/// The metadata of a cluster.
#[derive(Debug, Clone, Default)]
pub struct Cluster {
    /// The cluster's id, if the broker tells.
    pub cluster_id: Option<String>,
    /// The broker that takes requests for the controller; -1 if unknown.
    pub controller_id: i32,
    /// Live brokers by id.
    pub brokers: BTreeMap<i32, Broker>,
    /// The topics that were requested.
    pub topics: HashMap<Arc<str>, Arc<Topic>>,
}

impl Cluster {
    /// The topic with this id, for responses that name topics by id only.
    #[must_use]
    pub fn topic_by_id(&self, id: &Uuid) -> Option<&Arc<Topic>> {
        self.topics.values().find(|topic| topic.id == *id)
    }

    /// The names of the topics with these ids. `names` says where to look first; for the others all topics are walked
    /// once.
    pub(crate) fn names_by_id<'n>(
        &self,
        ids: impl IntoIterator<Item = Uuid>,
        names: impl IntoIterator<Item = &'n Arc<str>>,
    ) -> HashMap<Uuid, Arc<str>> {
        let mut missing: HashSet<Uuid> = ids.into_iter().filter(|id| !id.is_zero()).collect();
        let mut found = HashMap::new();
        let likely = names.into_iter().filter_map(|name| self.topics.get(name));
        for topic in likely.chain(self.topics.values()) {
            if missing.is_empty() {
                break;
            }
            if missing.remove(&topic.id) {
                found.insert(topic.id, Arc::clone(&topic.name));
            }
        }
        found
    }

    /// Whether the hint is newer than the metadata, and the address of its leader is known.
    pub(crate) fn is_news(&self, hint: &NewLeaderHint) -> bool {
        let topic = self.topics.get(&hint.topic);
        let known = topic.and_then(|topic| topic.partition(hint.partition));
        let is_reachable = hint.broker.is_some() || self.brokers.contains_key(&hint.leader);
        hint.leader >= 0
            && is_reachable
            && known.is_some_and(|known| hint.leader_epoch > known.leader_epoch)
    }

    /// Takes over the leader of a hint that [is news](Self::is_news).
    pub(crate) fn learn(&mut self, hint: &NewLeaderHint) {
        let topic = self.topics.get_mut(&hint.topic).map(Arc::make_mut);
        let place = topic.zip(usize::try_from(hint.partition).ok());
        if let Some(partition) = place.and_then(|(topic, index)| topic.partitions.get_mut(index)) {
            (partition.leader, partition.leader_epoch) = (hint.leader, hint.leader_epoch);
        }
        if let Some(broker) = &hint.broker {
            self.brokers.insert(broker.id, broker.clone());
        }
    }

    /// The metadata after a response: its brokers replace the old ones, its topics are added or replaced, and the
    /// topics in `gone` are removed.
    #[must_use]
    pub(crate) fn updated(&self, answer: Self, gone: &[String]) -> Self {
        let mut topics = self.topics.clone();
        for name in gone {
            topics.remove(name.as_str());
        }
        for (name, topic) in answer.topics {
            let merged = match topics.get(&name) {
                Some(old) if old.id == topic.id => Arc::new(keep_newer_epochs(old, &topic)),
                _ => topic,
            };
            topics.insert(name, merged);
        }
        Self {
            cluster_id: answer.cluster_id.or_else(|| self.cluster_id.clone()),
            controller_id: answer.controller_id,
            brokers: answer.brokers,
            topics,
        }
    }
}

fn keep_newer_epochs(old: &Topic, new: &Topic) -> Topic {
    let mut merged = new.clone();
    for partition in &mut merged.partitions {
        if let Some(known) = old.partition(partition.index)
            && known.leader_epoch > partition.leader_epoch
            && partition.leader_epoch >= 0
        {
            *partition = known.clone();
        }
    }
    merged
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(id: u8, leader: i32, leader_epoch: i32) -> Cluster {
        let name: Arc<str> = "t".into();
        let topic = Topic {
            name: Arc::clone(&name),
            id: Uuid::from_bytes([id; 16]),
            is_internal: false,
            partitions: vec![Partition {
                index: 0,
                leader,
                leader_epoch,
                replicas: vec![1, 2],
                isr: vec![1, 2],
                offline_replicas: vec![],
            }],
        };
        Cluster {
            topics: HashMap::from([(name, Arc::new(topic))]),
            ..Cluster::default()
        }
    }

    fn leader(cluster: &Cluster) -> i32 {
        cluster.topics["t"].partitions[0].leader
    }

    #[test]
    fn a_stale_answer_does_not_bring_an_old_leader_back() {
        let now = topic(1, 2, 5).updated(topic(1, 1, 4), &[]);
        assert_eq!(leader(&now), 2);
        assert_eq!(leader(&now.updated(topic(1, 3, 6), &[])), 3);
    }

    #[test]
    fn a_hint_moves_the_leader_only_forward_and_only_to_a_known_address() {
        let broker = |id| Broker {
            id,
            address: Address::new("h", 1),
            rack: None,
        };
        let hint = |leader, leader_epoch, broker| NewLeaderHint {
            topic: "t".into(),
            partition: 0,
            leader,
            leader_epoch,
            broker,
        };
        let now = topic(1, 1, 5);
        assert!(!now.is_news(&hint(2, 6, None)));
        assert!(!now.is_news(&hint(2, 5, Some(broker(2)))));
        let (news, mut moved) = (hint(2, 6, Some(broker(2))), now.clone());
        assert!(now.is_news(&news));
        moved.learn(&news);
        assert_eq!((leader(&moved), moved.brokers.len()), (2, 1));
        assert_eq!(leader(&now), 1);
        assert!(!moved.is_news(&hint(-1, 7, None)));
    }

    #[test]
    fn a_topic_is_found_by_its_id_with_or_without_a_guess_of_its_name() {
        let ids = [1, 2].map(|id| Uuid::from_bytes([id; 16]));
        for guess in [None, Some("t".into()), Some("other".into())] {
            let found = topic(1, 1, 5).names_by_id(ids, &guess);
            assert_eq!(found, HashMap::from([(ids[0], "t".into())]));
        }
    }

    #[test]
    fn a_recreated_topic_replaces_the_former_one() {
        let now = topic(1, 2, 5).updated(topic(9, 1, 0), &[]);
        assert_eq!(leader(&now), 1);
    }

    #[test]
    fn a_deleted_topic_is_forgotten() {
        let now = topic(1, 2, 5).updated(Cluster::default(), &["t".to_owned()]);
        assert!(now.topics.is_empty());
    }
}
