//! Sums up the load of each broker in a changed model.

use std::collections::{BTreeMap, BTreeSet};

use types::NodeId;

use super::ForecastInput;
use super::failover::quorum_without;
use super::query::joined;
use super::response::{BrokerForecast, ForecastLoad, ScenarioForecast};
use crate::model::{BrokerModel, ClusterModel, PartitionModel, ReplicaModel};

/// A scenario with the load of the brokers, in which nothing fails. Both models have the topics of the input.
pub(super) fn scenario(
    input: &ForecastInput<'_>,
    after: &ClusterModel,
    settled: &ClusterModel,
) -> ScenarioForecast {
    let stages = [input.model, after, settled].map(|model| loads(input.model, model));
    let brokers = after.brokers.iter().map(|broker| {
        let [before, after, settled] = stages
            .each_ref()
            .map(|loads| loads.get(&broker.id).copied().unwrap_or_default());
        BrokerForecast {
            id: broker.id.0,
            rack: broker.rack.as_deref().map(str::to_owned),
            is_down: broker.is_down,
            before,
            after,
            settled,
        }
    });
    let unreported = input
        .model
        .brokers
        .iter()
        .filter(|broker| !broker.is_down && broker.directories.is_empty());
    let unreported = joined(unreported.map(|broker| broker.id), ", ");
    let note = (!unreported.is_empty()).then(|| {
        format!("sizes and traffic are unknown for brokers without a load report: {unreported}")
    });
    ScenarioForecast {
        quorum: quorum_without(input, &BTreeSet::new()),
        brokers: brokers.collect(),
        notes: note.into_iter().collect(),
        ..ScenarioForecast::default()
    }
}

fn loads(current: &ClusterModel, model: &ClusterModel) -> BTreeMap<NodeId, ForecastLoad> {
    let mut loads = BTreeMap::new();
    for broker in &model.brokers {
        let zero = (!broker.directories.is_empty()).then_some(0);
        let follower_bytes_out = if broker.is_down {
            0
        } else {
            broker.follower_bytes_out
        };
        let load = ForecastLoad {
            bytes_in: zero,
            bytes_out: zero.and(Some(follower_bytes_out)),
            bytes: zero,
            disk_percent: disk_percent(broker),
            ..ForecastLoad::default()
        };
        loads.insert(broker.id, load);
    }
    let [measured, projected] =
        [current, model].map(|model| model.topics.iter().flat_map(|topic| &topic.partitions));
    for (measured, partition) in measured.zip(projected) {
        let is_known = is_measured(current, measured);
        for replica in &partition.replicas {
            let load = loads.entry(replica.broker).or_default();
            load.replicas += 1;
            let is_copy = measured
                .replicas
                .iter()
                .all(|old| old.broker != replica.broker);
            add(
                &mut load.bytes,
                (is_known || !is_copy).then_some(replica.bytes),
            );
            if is_copy && !is_known {
                load.disk_percent = None;
            }
            if partition.leader == Some(replica.broker) {
                load.leaders += 1;
                add(&mut load.bytes_in, is_known.then_some(partition.bytes_in));
                add(&mut load.bytes_out, is_known.then_some(partition.bytes_out));
            }
        }
    }
    loads
}

/// Adds to a sum, which is unknown once any term is.
pub(super) fn add(sum: &mut Option<u64>, term: Option<u64>) {
    *sum = sum.zip(term).map(|(sum, term)| sum.saturating_add(term));
}

/// Whether the partition's leader has reported its size and traffic.
pub(super) fn is_measured(model: &ClusterModel, partition: &PartitionModel) -> bool {
    let leader = partition
        .leader
        .and_then(|id| model.brokers.get(position(&model.brokers, id)?));
    leader.is_some_and(|broker| !broker.directories.is_empty())
}

/// The usage of the broker's fullest disk, if the capacity of all of them is known.
pub(super) fn disk_percent(broker: &BrokerModel) -> Option<u64> {
    let mut fullest = None;
    for directory in &broker.directories {
        let percent = directory
            .used_bytes
            .saturating_mul(100)
            .checked_div(directory.capacity_bytes)?;
        fullest = fullest.max(Some(percent));
    }
    fullest
}

/// Changes the size of a replica, and the usage of every directory on its file system.
pub(super) fn resize_replica(brokers: &mut [BrokerModel], replica: &mut ReplicaModel, bytes: u64) {
    let former = std::mem::replace(&mut replica.bytes, bytes);
    let broker = position(brokers, replica.broker).and_then(|position| brokers.get_mut(position));
    let (Some(broker), Some(own)) = (broker, replica.directory.map(usize::from)) else {
        return;
    };
    let file_system = broker
        .directories
        .get(own)
        .and_then(|directory| directory.file_system);
    for (position, directory) in broker.directories.iter_mut().enumerate() {
        if position == own || (file_system.is_some() && directory.file_system == file_system) {
            directory.used_bytes = directory
                .used_bytes
                .saturating_add(bytes)
                .saturating_sub(former);
        }
    }
}

fn position(brokers: &[BrokerModel], id: NodeId) -> Option<usize> {
    brokers.binary_search_by_key(&id, |broker| broker.id).ok()
}
