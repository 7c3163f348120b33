//! The cluster as the clients of one listener see it: the live brokers that have an address on it,
//! and partitions with their error codes. The APIs that list topics share it.

use std::sync::Arc;

use metadata::{BrokerRegistration, MetadataImage, PartitionRegistration};
use protocol::Str;
use security::acl::{Authorizer, Operation, ResourceKind};
use types::{ErrorCode, NodeId};

/// An image as clients of one listener see it.
#[derive(Clone, Copy, Debug)]
pub(super) struct ListenerMetadataView<'a> {
    pub(super) image: &'a MetadataImage,
    /// The listener's name.
    pub(super) listener: &'a str,
    /// What the client may see.
    pub(super) authorizer: Authorizer<'a>,
}

/// Where clients of the listener reach a broker.
#[derive(Clone, Debug)]
pub(super) struct AdvertisedAddress {
    pub(super) host: Str,
    pub(super) port: i32,
    pub(super) rack: Option<Str>,
}

impl<'a> ListenerMetadataView<'a> {
    /// Brokers in service that have an address on the listener.
    pub(super) fn brokers(
        self,
    ) -> impl Iterator<Item = (&'a BrokerRegistration, AdvertisedAddress)> {
        self.brokers_and(&|_| false)
    }

    /// Brokers in service, and some that are not, that have an address on the listener.
    pub(super) fn brokers_and(
        self,
        also: &dyn Fn(NodeId) -> bool,
    ) -> impl Iterator<Item = (&'a BrokerRegistration, AdvertisedAddress)> {
        let brokers = self.image.brokers();
        let listed = brokers.filter(move |broker| !broker.fenced || also(broker.id));
        listed.filter_map(move |broker| Some((&**broker, self.address(broker)?)))
    }

    /// Where clients of the listener reach that broker, in service or not.
    pub(super) fn address(self, broker: &BrokerRegistration) -> Option<AdvertisedAddress> {
        let listener = broker.listener(self.listener)?;
        Some(AdvertisedAddress {
            host: listener.host.as_ref().into(),
            port: i32::from(listener.port),
            rack: broker.rack.as_deref().map(Str::from),
        })
    }

    /// A broker in service, for "who is the controller": the real one speaks no Kafka to clients, and
    /// every broker forwards to it. `turn` spreads the load.
    pub(super) fn some_broker(self, turn: usize) -> NodeId {
        let ids: Vec<NodeId> = self.brokers().map(|(broker, _)| broker.id).collect();
        let chosen = turn.checked_rem(ids.len()).and_then(|i| ids.get(i));
        chosen.copied().unwrap_or(NodeId::NONE)
    }

    /// Whether the client may know that the topic exists.
    pub(super) fn can_describe(self, topic: &str) -> bool {
        self.authorizer
            .authorize(Operation::Describe, ResourceKind::Topic, topic)
    }

    /// Whether a broker is in service.
    pub(super) fn is_in_service(self, id: NodeId) -> bool {
        self.image.broker(id).is_some_and(|broker| !broker.fenced)
    }

    /// What stands in the way of using the partition, and the leader to name.
    pub(super) fn leadership(
        self,
        partition: &PartitionRegistration,
        knows_listener_not_found: bool,
    ) -> (ErrorCode, NodeId) {
        let Some(leader) = partition.leader else {
            return (ErrorCode::LeaderNotAvailable, NodeId::NONE);
        };
        let Some(broker) = self.image.broker(leader).filter(|broker| !broker.fenced) else {
            return (ErrorCode::LeaderNotAvailable, NodeId::NONE);
        };
        match (broker.listener(self.listener), knows_listener_not_found) {
            (Some(_), _) => (ErrorCode::None, leader),
            (None, true) => (ErrorCode::ListenerNotFound, leader),
            (None, false) => (ErrorCode::LeaderNotAvailable, leader),
        }
    }

    /// Replicas on brokers out of service, or on directories that their broker has lost.
    pub(super) fn offline_replicas(self, partition: &PartitionRegistration) -> Vec<i32> {
        let is_offline = |id: &NodeId| match self.image.broker(*id) {
            Some(broker) => broker.fenced || has_lost(broker, partition),
            None => true,
        };
        let offline = partition.replicas.iter().filter(|id| is_offline(id));
        offline.map(|id| id.0).collect()
    }
}

/// Whether the broker has no longer the directory that its replica is assigned to.
fn has_lost(broker: &Arc<BrokerRegistration>, partition: &PartitionRegistration) -> bool {
    /// Kafka's reserved ids: unassigned, lost, migrating. Only the second one means offline.
    const RESERVED: u128 = 100;
    let assigned = partition.directory_of(broker.id);
    let number = u128::from_be_bytes(*assigned.0.as_bytes());
    number > RESERVED && !broker.log_dirs.contains(&assigned)
}

/// Node ids as they stand on the wire.
pub(super) fn numbers(nodes: &[NodeId]) -> Vec<i32> {
    nodes.iter().map(|node| node.0).collect()
}

/// The code for a topic that does not exist: its name may be one that cannot.
pub(super) fn missing(name: &str) -> ErrorCode {
    if name_problem(name).is_some() {
        ErrorCode::InvalidTopicException
    } else {
        ErrorCode::UnknownTopicOrPartition
    }
}

/// What is wrong with a topic's name, in Kafka's words.
pub(super) fn name_problem(name: &str) -> Option<String> {
    const LEN_MAX: usize = 249;
    let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    if name.is_empty() {
        return Some("Topic name is invalid: the empty string is not allowed".to_owned());
    }
    if matches!(name, "." | "..") {
        return Some(format!("Topic name is invalid: '{name}' is not allowed"));
    }
    if name.len() > LEN_MAX {
        return Some(format!(
            "Topic name is invalid: the length of '{name}' is longer than the max allowed length \
             {LEN_MAX}"
        ));
    }
    (!name.chars().all(is_legal)).then(|| {
        format!(
            "Topic name is invalid: '{name}' contains one or more characters other than ASCII \
             alphanumerics, '.', '_' and '-'"
        )
    })
}

/// What can be done, as Kafka's bit fields.
pub(super) mod operations {
    use security::acl::{Authorizer, CLUSTER as CLUSTER_NAME, ResourceKind};

    /// "Not asked for."
    pub(crate) const OMITTED: i32 = i32::MIN;
    /// Read, write, create, delete, alter, describe, and configs both ways.
    const TOPIC: i32 = 0b1101_1111_1000;
    /// Read, delete, describe, configs both ways.
    const GROUP: i32 = 0b1101_0100_1000;
    /// Create, alter, describe, cluster action, configs both ways, idempotent write.
    const CLUSTER: i32 = 0b1_1111_1010_0000;

    /// What the client may do with the topic, if it asked for that.
    pub(crate) fn with_topic(asked: bool, authorizer: Authorizer<'_>, name: &str) -> i32 {
        allowed(asked, authorizer, TOPIC, (ResourceKind::Topic, name))
    }

    /// What the client may do with the group, if it asked for that.
    pub(crate) fn with_group(asked: bool, authorizer: Authorizer<'_>, name: &str) -> i32 {
        allowed(asked, authorizer, GROUP, (ResourceKind::Group, name))
    }

    /// What the client may do with the cluster, if it asked for that.
    pub(crate) fn with_cluster(asked: bool, authorizer: Authorizer<'_>) -> i32 {
        allowed(
            asked,
            authorizer,
            CLUSTER,
            (ResourceKind::Cluster, CLUSTER_NAME),
        )
    }

    fn allowed(
        asked: bool,
        authorizer: Authorizer<'_>,
        field: i32,
        named: (ResourceKind, &str),
    ) -> i32 {
        match asked {
            true => authorizer.authorized_operations(field, named.0, named.1),
            false => OMITTED,
        }
    }
}
