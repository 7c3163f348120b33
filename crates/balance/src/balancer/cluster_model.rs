//! Builds the planner's model from the metadata and the load reports.
//!
//! A report may be older than the moves that the metadata shows as finished. Disk usage is corrected for those moves,
//! because a plan that overlooked them would overshoot, and the next one would move replicas back.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::{ConfigResourceType, PartitionRegistration, TopicImage};
use types::{DirectoryId, NodeId, SCHEMAS_TOPIC, is_internal_topic};

use super::brokers::BrokerAssessment;
use super::{Balancer, BalancerInput};
use crate::load::{LoadKey, ReplicaLoad};
use crate::model::{
    BrokerModel, ClusterModel, DirectoryModel, PartitionMobility, PartitionModel, PlacementRole,
    ReplicaModel, TopicModel,
};
use crate::settings::{LEADER_RACKS_KEY, TOPIC_ENABLE_KEY};

struct ModelBuilder<'a> {
    balancer: &'a Balancer,
    input: &'a BalancerInput<'a>,
    brokers: BTreeMap<NodeId, BrokerModel>,
}

impl Balancer {
    pub(super) fn model_of(
        &self,
        input: &BalancerInput<'_>,
        assessment: &BrokerAssessment,
    ) -> ClusterModel {
        let brokers = assessment
            .roles
            .iter()
            .map(|(id, role)| (*id, broker_model(input, *id, *role)));
        let mut builder = ModelBuilder {
            balancer: self,
            input,
            brokers: brokers.collect(),
        };
        let topics = input
            .image
            .topics()
            .map(|topic| builder.topic(topic))
            .collect();
        ClusterModel {
            brokers: builder.brokers.into_values().collect(),
            topics,
        }
    }
}

impl ModelBuilder<'_> {
    fn topic(&mut self, topic: &TopicImage) -> TopicModel {
        let (image, name) = (self.input.image, topic.name());
        let config = |key| {
            image
                .config(ConfigResourceType::Topic, name, key)
                .unwrap_or_default()
        };
        let is_disabled = config(TOPIC_ENABLE_KEY)
            .trim()
            .eq_ignore_ascii_case("false");
        let racks = config(LEADER_RACKS_KEY).split(',').map(str::trim);
        TopicModel {
            name: Arc::clone(name),
            is_internal: is_internal_topic(name) || &**name == SCHEMAS_TOPIC,
            leader_racks: racks
                .filter(|rack| !rack.is_empty())
                .map(Arc::from)
                .collect(),
            partitions: topic
                .partitions()
                .map(|(index, partition)| {
                    let min_isr = image.min_insync_replicas(name, partition.replication_factor());
                    self.partition((topic.id(), index), partition, min_isr, is_disabled)
                })
                .collect(),
        }
    }

    fn partition(
        &mut self,
        key: LoadKey,
        partition: &PartitionRegistration,
        min_isr: usize,
        is_disabled: bool,
    ) -> PartitionModel {
        let reported = |id| {
            self.input
                .loads
                .brokers
                .get(id)?
                .replicas
                .get(&key)
                .copied()
        };
        let loads: Vec<_> = partition
            .replicas
            .iter()
            .map(|id| (*id, reported(id).unwrap_or_default()))
            .collect();
        let in_sync = loads
            .iter()
            .filter(|(id, load)| load.is_in_sync && partition.isr.contains(id));
        let in_sync = in_sync.map(|(_, load)| load);
        let recent = self.balancer.recent.get(&key);
        let estimates = loads
            .iter()
            .map(|(_, load)| load.bytes)
            .chain(recent.map(|change| change.replica_bytes));
        let bytes = in_sync
            .clone()
            .map(|load| load.bytes)
            .max()
            .or_else(|| estimates.max())
            .unwrap_or(0);
        PartitionModel {
            index: key.1,
            replicas: loads
                .iter()
                .map(|(id, load)| self.replica(key, partition, *id, load, bytes))
                .collect(),
            leader: partition.leader,
            bytes,
            regrowth_bytes: self.balancer.peak_sizes.get(key).saturating_sub(bytes),
            min_isr,
            bytes_in: in_sync.clone().map(|load| load.bytes_in).max().unwrap_or(0),
            // After a leader change, the rate decays on the former leader as it rises on the new one.
            bytes_out: in_sync
                .map(|load| load.bytes_out)
                .fold(0, u64::saturating_add),
            mobility: if is_disabled || partition.is_pinned {
                PartitionMobility::Pinned
            } else if recent.is_some() {
                PartitionMobility::CoolingDown
            } else {
                PartitionMobility::Free
            },
            is_moved_by_balancer: partition.is_moved_by_balancer,
        }
    }

    fn replica(
        &mut self,
        key: LoadKey,
        partition: &PartitionRegistration,
        id: NodeId,
        load: &ReplicaLoad,
        partition_bytes: u64,
    ) -> ReplicaModel {
        let input = self.input;
        let broker = self
            .brokers
            .entry(id)
            .or_insert_with(|| broker_model(input, id, PlacementRole::Away));
        let directory = if load.directory == DirectoryId::ZERO {
            partition.directory_of(id)
        } else {
            load.directory
        };
        let is_adding = partition.adding_replicas.contains(&id);
        let mut bytes = load.bytes;
        // The replica has caught up since the report, or is catching up outside a move.
        if !load.is_in_sync && !is_adding && bytes < partition_bytes {
            for shared in on_file_system(broker, directory) {
                shared.used_bytes = shared.used_bytes.saturating_add(partition_bytes - bytes);
            }
            bytes = partition_bytes;
        }
        let ordered = || Some(input.loads.brokers.get(&id)?.orders.get(&key)?.0.directory);
        let future = load.future.map(|(target, _)| target).or_else(ordered);
        ReplicaModel {
            broker: id,
            directory: position(broker, directory),
            future_directory: future.and_then(|target| position(broker, target)),
            bytes,
            is_in_sync: partition.isr.contains(&id),
            is_eligible: partition.elr.contains(&id),
            is_lost: self
                .balancer
                .failed_disks
                .is_lost(input, id, partition.directory_of(id)),
            is_adding,
            is_removing: partition.removing_replicas.contains(&id),
        }
    }
}

fn broker_model(input: &BalancerInput<'_>, id: NodeId, role: PlacementRole) -> BrokerModel {
    let registration = input.image.broker(id);
    let mut broker = BrokerModel {
        id,
        rack: registration.and_then(|broker| broker.rack.clone()),
        role,
        is_down: !input.image.is_live(id),
        ..BrokerModel::default()
    };
    let (Some(registration), Some(load)) = (registration, input.loads.brokers.get(&id)) else {
        return broker;
    };
    broker.follower_bytes_out = load.follower_bytes_out;
    broker.directories.clone_from(&load.header.directories);
    broker
        .directories
        .retain(|directory| registration.has_online(directory.id));
    for ((topic, index), replica) in &load.replicas {
        if input
            .image
            .partition(*topic, *index)
            .is_none_or(|partition| !partition.replicas.contains(&id))
        {
            for shared in on_file_system(&mut broker, replica.directory) {
                shared.used_bytes = shared.used_bytes.saturating_sub(replica.bytes);
                shared.deleted_bytes = shared.deleted_bytes.saturating_add(replica.bytes);
            }
        } else if let Some((target, copied)) = replica.future {
            for shared in on_file_system(&mut broker, target) {
                shared.used_bytes = shared.used_bytes.saturating_sub(copied);
            }
        }
    }
    broker
}

fn position(broker: &BrokerModel, id: DirectoryId) -> Option<u16> {
    broker
        .directories
        .iter()
        .position(|directory| directory.id == id)?
        .try_into()
        .ok()
}

/// The directory and those that share its file system.
fn on_file_system(
    broker: &mut BrokerModel,
    id: DirectoryId,
) -> impl Iterator<Item = &mut DirectoryModel> {
    let own = broker
        .directories
        .iter()
        .find(|directory| directory.id == id);
    let file_system = own.and_then(|directory| directory.file_system);
    broker.directories.iter_mut().filter(move |directory| {
        directory.id == id || (file_system.is_some() && directory.file_system == file_system)
    })
}
