//! Writes an image as the shortest list of records that replays into it.

use bytes::Bytes;
use types::{DirectoryId, NodeId, TopicId, Uuid};

use crate::{
    BrokerRegistration, ConfigResourceType, MetadataImage, MetadataRecord, PartitionRegistration,
    TopicImage, v1,
};

/// Resources whose configs are replayed before the topics.
const BEFORE_TOPICS: [ConfigResourceType; 3] = [
    ConfigResourceType::Broker,
    ConfigResourceType::ClientMetrics,
    ConfigResourceType::Group,
];

/// The records that rebuild the image from an empty one, replayed at the image's own offset. Their
/// order is fixed, so equal images give equal lists.
#[must_use]
pub fn snapshot(image: &MetadataImage) -> Vec<MetadataRecord> {
    snapshot_records(image).collect()
}

/// The same one by one. All at once, those of a million partitions take half a gigabyte.
pub fn snapshot_records(image: &MetadataImage) -> impl Iterator<Item = MetadataRecord> {
    let topics = image.topics().flat_map(topic_records);
    before_topics(image)
        .into_iter()
        .chain(topics)
        .chain(after_topics(image))
        .chain(image.logouts.records().map(MetadataRecord::from))
        .chain((image.manifest_counts.iter()).filter_map(|(id, counts)| counts.record(*id, None)))
        .chain(remote_records(image))
}

fn remote_records(image: &MetadataImage) -> impl Iterator<Item = MetadataRecord> {
    let generation = image
        .remote_generation()
        .map(|generation| v1::RemoteGeneration::from(generation).into());
    let pointers = image
        .tiered_states()
        .map(|(topic_id, index, state)| v1::TieredPartition::new(topic_id, index, state).into());
    let deleted = image
        .deleted_remote_topics()
        .map(|topic| v1::DeletedRemoteTopic::from(&**topic).into());
    let ownership = image.bucket_ownership.as_deref();
    let ownership = ownership.map(|ownership| v1::BucketOwnership::from(ownership).into());
    generation
        .into_iter()
        .chain(ownership)
        .chain(pointers)
        .chain(deleted)
}

fn before_topics(image: &MetadataImage) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    push_cluster(image, &mut records);
    for broker in image.brokers() {
        records.push(register_broker(broker).into());
        if !broker.cordoned_log_dirs.is_empty() || broker.demotion.is_some() {
            let directories = directories(&broker.cordoned_log_dirs);
            let change = v1::BrokerChange {
                broker_id: broker.id.0,
                broker_epoch: broker.epoch.0,
                cordoned_log_dirs: Some(v1::DirectoryList { directories }),
                demotion: broker.demotion.map(|cause| cause.to_record().into()),
                ..v1::BrokerChange::default()
            };
            records.push(change.into());
        }
    }
    // Starting to drain a broker moves its leaderships, and a config of all brokers may change every partition. In
    // the image that has happened already, so these records come before the topics.
    for kind in BEFORE_TOPICS {
        push_configs(image, kind, &mut records);
    }
    records
}

fn after_topics(image: &MetadataImage) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    push_configs(image, ConfigResourceType::Topic, &mut records);
    records.extend(image.acls().iter().map(|acl| v1::Acl::from(acl).into()));
    for (user, hash, credential) in image.scram_credentials() {
        records.push(v1::ScramCredential::new(user, hash, credential).into());
    }
    for (clients, kind, limit) in image.quotas().iter() {
        records.push(v1::Quota::new(clients, kind, Some(limit)).into());
    }
    records.extend(
        image
            .tokens()
            .map(|it| v1::DelegationToken::from(&**it).into()),
    );
    records
}

fn push_cluster(image: &MetadataImage, records: &mut Vec<MetadataRecord>) {
    if let Some(id) = image.cluster_id() {
        records.push(v1::ClusterId { id: id.to_owned() }.into());
    }
    if let Some(controller) = image.controller() {
        let change = v1::ControllerChange {
            node_id: controller.node_id.0,
            epoch: controller.epoch,
        };
        records.push(change.into());
    }
    for (name, level) in image.features() {
        let feature = v1::FeatureLevel {
            name: name.to_owned(),
            level: i32::from(level),
        };
        records.push(feature.into());
    }
    if image.next_producer_id() > 0 {
        let block = v1::ProducerIdBlock {
            broker_id: NodeId::NONE.0,
            broker_epoch: -1,
            next_producer_id: image.next_producer_id(),
        };
        records.push(block.into());
    }
}

fn register_broker(broker: &BrokerRegistration) -> v1::RegisterBroker {
    let listeners = broker.listeners.iter().map(|listener| v1::Listener {
        name: listener.name.to_string(),
        host: listener.host.to_string(),
        port: u32::from(listener.port),
        security_protocol: listener.security_protocol.to_wire(),
    });
    let features = broker
        .features
        .iter()
        .map(|(name, levels)| v1::SupportedFeature {
            name: name.to_string(),
            min_level: i32::from(levels.min),
            max_level: i32::from(levels.max),
        });
    v1::RegisterBroker {
        broker_id: broker.id.0,
        incarnation: id_bytes(broker.incarnation),
        epoch: Some(broker.epoch.0),
        listeners: listeners.collect(),
        rack: broker.rack.as_deref().map(str::to_owned),
        features: features.collect(),
        log_dirs: directories(&broker.log_dirs),
        fenced: broker.fenced,
        in_controlled_shutdown: broker.in_controlled_shutdown,
        restart: v1::Restart::Clean.into(),
        outdated_dirs: Vec::new(),
    }
}

fn topic_records(topic: &TopicImage) -> impl Iterator<Item = MetadataRecord> {
    let header = v1::Topic {
        name: topic.name().to_string(),
        topic_id: id_bytes(topic.id().0),
        created_at_level: topic.created_at_level(),
    };
    let partitions = topic.partitions();
    let partitions = partitions.map(|(index, it)| partition_record(topic.id(), index, it).into());
    std::iter::once(header.into()).chain(partitions)
}

/// The record that creates a partition as it stands.
pub(crate) fn partition_record(
    topic_id: TopicId,
    index: i32,
    partition: &PartitionRegistration,
) -> v1::Partition {
    v1::Partition {
        topic_id: id_bytes(topic_id.0),
        index,
        replicas: node_ids(&partition.replicas),
        isr: node_ids(&partition.isr),
        leader: partition.leader.map(|leader| leader.0),
        leader_epoch: partition.leader_epoch.0,
        partition_epoch: partition.partition_epoch.0,
        directories: directories(&partition.directories),
        adding_replicas: node_ids(&partition.adding_replicas),
        removing_replicas: node_ids(&partition.removing_replicas),
        elr: node_ids(&partition.elr),
        last_known_elr: node_ids(&partition.last_known_elr),
        fallback_replica: partition.fallback_replica.map(|id| id.0),
        accepted_loss_epoch: partition.accepted_loss_epoch.map(|epoch| epoch.0),
        restored_ends: partition.restored_ends.iter().map(Into::into).collect(),
        pinned: partition.is_pinned,
        moved_by_balancer: partition.is_moved_by_balancer,
    }
}

fn push_configs(
    image: &MetadataImage,
    kind: ConfigResourceType,
    records: &mut Vec<MetadataRecord>,
) {
    for (name, configs) in image.config_resources(kind) {
        for (key, value) in configs.iter() {
            let config = v1::Config {
                resource_type: kind.to_record().into(),
                resource_name: name.to_owned(),
                key: key.to_string(),
                value: Some(value.to_string()),
            };
            records.push(config.into());
        }
    }
}

fn node_ids(nodes: &[NodeId]) -> Vec<i32> {
    nodes.iter().map(|node| node.0).collect()
}

fn directories(ids: &[DirectoryId]) -> Vec<Bytes> {
    ids.iter().map(|id| id_bytes(id.0)).collect()
}

/// An id as it stands in a record.
pub(crate) fn id_bytes(id: Uuid) -> Bytes {
    Bytes::copy_from_slice(id.as_bytes())
}
