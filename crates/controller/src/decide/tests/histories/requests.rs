//! Random requests, and how each is decided.

use metadata::{MetadataImage, replay_more};
use proptest::prelude::*;
use protocol::Str;
use protocol::messages::alter_partition_reassignments::{ReassignablePartition, ReassignableTopic};
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use rpc::{DirectoryAssignment, HeartbeatState, IsrMember, PartitionUpdate};
use types::{BrokerEpoch, DirectoryId, NodeId, TopicId};

use crate::decide::testing::{CONTROLLER, Cluster, registration};
use crate::decide::{
    ConfigEdit, ConfigEditKind, ConfigResourceEdits, DamagedReplicas, LeaderElectionType,
    LogReports, ProposingBroker, TopicToDelete, activate, allocate_producer_ids, alter_configs,
    alter_partition, alter_partition_reassignments, assign_directories, balance_leaders,
    create_partitions, create_topics, delete_topics, elect_leaders, elect_unclean, fence,
    grow_internal_topics, heartbeat, incremental_alter_configs, register_broker, relieve_draining,
    unregister_broker,
};

#[derive(Clone, Debug)]
pub(super) enum AnyRequest {
    Create {
        name: u8,
        partitions: i32,
        factor: i16,
        min_isr: Option<u8>,
    },
    Delete {
        name: u8,
        by_id: bool,
    },
    Grow {
        name: u8,
        by: i32,
    },
    Configure {
        name: u8,
        min_isr: u8,
        legacy: bool,
    },
    Register {
        broker: u8,
        incarnation: u8,
        restart: i32,
        known: bool,
    },
    Heartbeat {
        broker: u8,
        fence: bool,
        shutdown: bool,
    },
    Fence {
        broker: u8,
    },
    Unregister {
        broker: u8,
    },
    ProducerIds {
        broker: u8,
    },
    Isr {
        name: u8,
        index: i32,
        members: u8,
    },
    Elect {
        unclean: bool,
    },
    Reassign {
        name: u8,
        index: i32,
        targets: Option<Vec<i32>>,
    },
    /// One of the broker's two disks fails.
    Disk {
        broker: u8,
    },
    Assign {
        name: u8,
        index: i32,
        broker: u8,
        disk: u8,
    },
    Drain {
        broker: u8,
        on: bool,
    },
    Upkeep,
    Activate,
}

pub(super) fn any_request() -> impl Strategy<Value = AnyRequest> {
    let broker = || 1..6u8;
    let name = || 0..5u8;
    let targets = proptest::option::of(proptest::collection::vec(1..6i32, 0..4));
    prop_oneof![
        5 => (name(), -1..5i32, -1..4i16, proptest::option::of(1..4u8)).prop_map(
            |(name, partitions, factor, min_isr)| AnyRequest::Create { name, partitions, factor, min_isr }),
        2 => (name(), any::<bool>()).prop_map(|(name, by_id)| AnyRequest::Delete { name, by_id }),
        2 => (name(), -1..4i32).prop_map(|(name, by)| AnyRequest::Grow { name, by }),
        3 => (name(), 0..5u8, any::<bool>())
            .prop_map(|(name, min_isr, legacy)| AnyRequest::Configure { name, min_isr, legacy }),
        4 => (broker(), any::<u8>(), 0..3i32, any::<bool>()).prop_map(
            |(broker, incarnation, restart, known)| AnyRequest::Register { broker, incarnation, restart, known }),
        8 => (broker(), proptest::bool::weighted(0.1), proptest::bool::weighted(0.1))
            .prop_map(|(broker, fence, shutdown)| AnyRequest::Heartbeat { broker, fence, shutdown }),
        3 => broker().prop_map(|broker| AnyRequest::Fence { broker }),
        1 => broker().prop_map(|broker| AnyRequest::Unregister { broker }),
        1 => broker().prop_map(|broker| AnyRequest::ProducerIds { broker }),
        8 => (name(), 0..3i32, any::<u8>())
            .prop_map(|(name, index, members)| AnyRequest::Isr { name, index, members }),
        1 => any::<bool>().prop_map(|unclean| AnyRequest::Elect { unclean }),
        3 => (name(), 0..3i32, targets)
            .prop_map(|(name, index, targets)| AnyRequest::Reassign { name, index, targets }),
        1 => broker().prop_map(|broker| AnyRequest::Disk { broker }),
        3 => (name(), 0..3i32, broker(), 0..2u8)
            .prop_map(|(name, index, broker, disk)| AnyRequest::Assign { name, index, broker, disk }),
        1 => (broker(), any::<bool>()).prop_map(|(broker, on)| AnyRequest::Drain { broker, on }),
        2 => Just(AnyRequest::Upkeep),
        1 => Just(AnyRequest::Activate),
    ]
}

/// Some of these names collide with each other.
fn topic_name(n: u8) -> Str {
    Str::from(["a.b", "a_b", "c", "d", "__consumer_offsets"][usize::from(n)])
}

impl Cluster {
    pub(super) fn decide(&mut self, request: &AnyRequest) -> Vec<metadata::MetadataRecord> {
        let (image, settings) = (&self.image, &self.settings);
        let random = &mut self.random;
        let epoch = |broker: u8| {
            let broker = NodeId(i32::from(broker));
            let epoch = image.broker(broker).map(|broker| broker.epoch);
            (broker, epoch.unwrap_or(BrokerEpoch::NONE))
        };
        match request {
            AnyRequest::Create {
                name,
                partitions,
                factor,
                min_isr,
            } => {
                let request = create(*name, *partitions, *factor, *min_isr);
                create_topics(image, settings, random, &request).records
            }
            AnyRequest::Delete { name, by_id } => {
                let name = topic_name(*name);
                let id = image
                    .topic(&name)
                    .map_or(TopicId::ZERO, metadata::TopicImage::id);
                let target = match by_id {
                    true => TopicToDelete { name: None, id },
                    false => TopicToDelete {
                        name: Some(name),
                        id: TopicId::ZERO,
                    },
                };
                delete_topics(image, settings, &[target], 0).records
            }
            AnyRequest::Grow { name, by } => {
                let request = grow(image, *name, *by);
                create_partitions(image, settings, random, &request, 0).records
            }
            AnyRequest::Configure {
                name,
                min_isr,
                legacy,
            } => {
                let resources = [configure(*name, *min_isr)];
                let alter = if *legacy {
                    alter_configs
                } else {
                    incremental_alter_configs
                };
                alter(image, settings, None, &resources, false).records
            }
            AnyRequest::Register {
                broker,
                incarnation,
                restart,
                known,
            } => {
                let (_, former) = epoch(*broker);
                let mut start = registration(i32::from(*broker));
                start.incarnation_id = types::Uuid::from_bytes([incarnation | 1; 16]);
                start.restart = (*restart).try_into().unwrap_or_default();
                start
                    .log_dirs
                    .push(disk(*broker, u8::from(*incarnation < 200)));
                start.previous_broker_epoch = if *known { former } else { BrokerEpoch::NONE };
                register_broker(image, &start, false).map_or(vec![], |decision| decision.records)
            }
            AnyRequest::Heartbeat {
                broker,
                fence,
                shutdown,
            } => {
                let (broker, epoch) = epoch(*broker);
                let state = HeartbeatState {
                    metadata_offset: image.offset(),
                    want_fence: *fence,
                    want_shutdown: *shutdown,
                    offline_log_dirs: vec![],
                    cordoned_log_dirs: Vec::new(),
                    image_hash: None,
                    health: None,
                };
                heartbeat(image, broker, epoch, &state).map_or(vec![], |decision| decision.records)
            }
            AnyRequest::Fence { broker } => {
                let (broker, epoch) = epoch(*broker);
                fence(image, broker, epoch).map_or(vec![], |decision| decision.records)
            }
            AnyRequest::Unregister { broker } => {
                let (broker, _) = epoch(*broker);
                unregister_broker(image, broker).map_or(vec![], |decision| decision.records)
            }
            AnyRequest::ProducerIds { broker } => {
                let (broker, epoch) = epoch(*broker);
                allocate_producer_ids(image, random, broker, epoch).map_or(vec![], |d| d.records)
            }
            AnyRequest::Isr {
                name,
                index,
                members,
            } => propose(image, *name, *index, *members),
            AnyRequest::Elect { unclean } => {
                let election = if *unclean {
                    LeaderElectionType::Unclean
                } else {
                    LeaderElectionType::Preferred
                };
                elect_leaders(
                    image,
                    (&LogReports::default(), &DamagedReplicas::default()),
                    election,
                    None,
                )
                .records
            }
            AnyRequest::Reassign {
                name,
                index,
                targets,
            } => {
                let topic = ReassignableTopic {
                    name: topic_name(*name),
                    partitions: vec![ReassignablePartition {
                        partition_index: *index,
                        replicas: targets.clone(),
                    }],
                };
                alter_partition_reassignments(image, &[topic], true, &DamagedReplicas::default())
                    .records
            }
            AnyRequest::Disk { broker } => {
                let (id, epoch) = epoch(*broker);
                let state = HeartbeatState {
                    metadata_offset: image.offset(),
                    want_fence: false,
                    want_shutdown: false,
                    offline_log_dirs: vec![disk(*broker, 1)],
                    cordoned_log_dirs: Vec::new(),
                    image_hash: None,
                    health: None,
                };
                heartbeat(image, id, epoch, &state).map_or(vec![], |decision| decision.records)
            }
            AnyRequest::Assign {
                name,
                index,
                broker,
                disk,
            } => assign(image, *name, *index, *broker, *disk),
            AnyRequest::Drain { broker, on } => {
                let resource = drain(*broker, *on);
                incremental_alter_configs(image, settings, None, &[resource], false).records
            }
            // Each step is decided on the result of the one before it.
            AnyRequest::Upkeep => {
                let mut next = image.clone();
                let mut records = Vec::new();
                for step in 0..4 {
                    let more = match step {
                        0 => relieve_draining(&next),
                        1 => grow_internal_topics(&next, random),
                        2 => elect_unclean(&next, settings, &LogReports::default()),
                        _ => balance_leaders(&next).0,
                    };
                    next = replay_more(&next, &more).expect("it fits").0;
                    records.extend(more);
                }
                records
            }
            AnyRequest::Activate => activate(image, settings, random, CONTROLLER, None)
                .map_or(vec![], |decision| decision.records),
        }
    }
}

/// The second disk of a broker, or the disk that replaced it.
fn disk(broker: u8, n: u8) -> DirectoryId {
    DirectoryId(types::Uuid::from_bytes([broker | (n + 1) << 4; 16]))
}

fn assign(
    image: &MetadataImage,
    name: u8,
    index: i32,
    broker: u8,
    disk: u8,
) -> Vec<metadata::MetadataRecord> {
    let broker = NodeId(i32::from(broker));
    let topic = image.topic(&topic_name(name));
    let (Some(topic), Some(registered)) = (topic, image.broker(broker)) else {
        return vec![];
    };
    let Some(directory) = registered.log_dirs.get(usize::from(disk)) else {
        return vec![];
    };
    let assignment = DirectoryAssignment {
        topic_id: topic.id(),
        index,
        directory: *directory,
        pins: false,
    };
    let epoch = registered.epoch;
    let sender = ProposingBroker { broker, epoch };
    assign_directories(image, sender, &[assignment]).map_or(vec![], |decision| decision.records)
}

fn drain(broker: u8, on: bool) -> ConfigResourceEdits {
    ConfigResourceEdits {
        kind: 4,
        name: Str::from(broker.to_string()),
        edits: vec![ConfigEdit {
            key: Str::from(metadata::BROKER_DRAIN),
            kind: if on {
                ConfigEditKind::Set
            } else {
                ConfigEditKind::Delete
            },
            value: on.then(|| Str::from("true")),
        }],
    }
}

fn create(name: u8, partitions: i32, factor: i16, min_isr: Option<u8>) -> CreateTopicsRequest {
    let config = |value: u8| CreatableTopicConfig {
        name: Str::from("min.insync.replicas"),
        value: Some(Str::from(value.to_string())),
    };
    CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: topic_name(name),
            num_partitions: partitions,
            replication_factor: factor,
            configs: min_isr.into_iter().map(config).collect(),
            ..CreatableTopic::default()
        }],
        ..CreateTopicsRequest::default()
    }
}

fn grow(image: &MetadataImage, name: u8, by: i32) -> CreatePartitionsRequest {
    let name = topic_name(name);
    let current = image
        .topic(&name)
        .map_or(0, metadata::TopicImage::partition_count);
    CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name,
            count: i32::try_from(current).expect("few") + by,
            assignments: None,
        }],
        timeout_ms: 1000,
        validate_only: false,
    }
}

fn configure(name: u8, min_isr: u8) -> ConfigResourceEdits {
    let (kind, name) = match name {
        0 => (4, Str::new()),
        name => (2, topic_name(name)),
    };
    ConfigResourceEdits {
        kind,
        name,
        edits: vec![ConfigEdit {
            key: Str::from("min.insync.replicas"),
            kind: ConfigEditKind::Set,
            value: Some(Str::from(min_isr.to_string())),
        }],
    }
}

fn propose(
    image: &MetadataImage,
    name: u8,
    index: i32,
    members: u8,
) -> Vec<metadata::MetadataRecord> {
    let Some(topic) = image.topic(&topic_name(name)) else {
        return vec![];
    };
    let Some((partition, broker)) = topic.partition(index).and_then(|p| Some((p, p.leader?)))
    else {
        return vec![];
    };
    let epoch = |node: NodeId| image.broker(node).map_or(BrokerEpoch::NONE, |b| b.epoch);
    let gives_up = members >> 7 == 1;
    let replicas = partition.replicas.iter().copied().enumerate();
    let isr = replicas.filter(|(i, node)| match *node == broker {
        true => !gives_up,
        false => members >> i & 1 == 1 && (!gives_up || partition.isr.contains(node)),
    });
    let update = PartitionUpdate {
        topic_id: topic.id(),
        index,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        isr: isr
            .map(|(_, node)| IsrMember {
                node,
                broker_epoch: epoch(node),
            })
            .collect(),
        incomplete: gives_up.then_some(broker).into_iter().collect(),
        stays_eligible: gives_up && members >> 6 & 1 == 1,
        silent: Vec::new(),
    };
    let sender = ProposingBroker {
        broker,
        epoch: epoch(broker),
    };
    alter_partition(
        image,
        sender,
        &[update],
        &|_, _| false,
        &DamagedReplicas::default(),
    )
    .map_or(vec![], |decision| decision.records)
}
