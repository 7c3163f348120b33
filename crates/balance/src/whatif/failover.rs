//! Replays the records of a failure into a copy of the image.

use std::collections::BTreeSet;

use metadata::{BrokerRegistration, MetadataImage, MetadataRecord, v1};
use types::{NodeId, TopicPartition};

use super::ForecastInput;
use super::impact::{ImpairedPartitions, conditions};
use super::query::{FailureTarget, WhatIfError};
use super::response::QuorumForecast;
use super::targets::FailureScope;

/// How the nodes of a failure go down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// With a controlled shutdown.
    Stop,
    /// Without warning, but they keep their data.
    Crash,
    /// Without warning, and their data is gone.
    PermanentLoss,
}

/// The cluster after a failure, without limits on the lists.
#[derive(Clone, Debug)]
pub struct FailureOutcome {
    /// The metadata after the failover and before any unclean election. It is unchanged if no quorum commits the failover.
    pub image: MetadataImage,
    /// The metadata quorum.
    pub quorum: QuorumForecast,
    /// The partitions that were not in the same condition before.
    pub caused: ImpairedPartitions,
    /// The partitions that have failed over to another leader.
    pub leader_changes: BTreeSet<TopicPartition>,
    pub(super) scope: FailureScope,
}

impl FailureOutcome {
    /// All impaired partitions, including those that were impaired before.
    #[must_use]
    pub fn impaired(&self) -> ImpairedPartitions {
        ImpairedPartitions::during(&self.image, &self.scope, self.quorum.has_majority)
    }
}

/// Fails the targets in the worst order. Visits only the partitions of the affected brokers.
///
/// # Errors
/// A target does not exist, or a disk is to be stopped.
pub fn simulate_failure(
    input: &ForecastInput<'_>,
    targets: &[FailureTarget],
    kind: FailureKind,
) -> Result<FailureOutcome, WhatIfError> {
    let disk = targets
        .iter()
        .find(|target| matches!(target, FailureTarget::Disk { .. }));
    if let (Some(disk), FailureKind::Stop) = (disk, kind) {
        return Err(WhatIfError::DiskStopped(disk.clone()));
    }
    let mut scope = FailureScope::resolve(input, targets)?;
    if kind == FailureKind::PermanentLoss {
        scope.wiped_nodes.clone_from(&scope.nodes);
    }
    let quorum = quorum_without(input, &scope.nodes);
    let mut image = input.image.clone();
    if quorum.has_majority || (kind == FailureKind::Stop && hands_over(input, &scope, quorum)) {
        let replayed = metadata::replay_more(&image, &records(&image, &scope, kind));
        (image, _) = replayed.map_err(|error| WhatIfError::Replay(error.to_string()))?;
    }

    let mut caused = ImpairedPartitions::default();
    let mut leader_changes = BTreeSet::new();
    let no_failure = FailureScope::default();
    for broker in scope.affected_nodes() {
        let partitions = input.image.partitions_of(broker);
        for (topic, index, before) in
            partitions.filter(|(_, _, before)| scope.stops(before, broker))
        {
            let after = image.partition(topic.id(), index).unwrap_or(before);
            let name = TopicPartition::new(topic.name().clone(), index);
            let former = conditions(input.image, &no_failure, true, topic.name(), before);
            let current = conditions(&image, &scope, quorum.has_majority, topic.name(), after);
            caused.insert(&name, &current, &former);
            if after.is_online() && after.leader != before.leader {
                leader_changes.insert(name);
            }
        }
    }
    Ok(FailureOutcome {
        image,
        quorum,
        caused,
        leader_changes,
        scope,
    })
}

pub(super) fn quorum_without(
    input: &ForecastInput<'_>,
    nodes: &BTreeSet<NodeId>,
) -> QuorumForecast {
    let voters = input.voters.len();
    let alive = input.voters.iter().filter(|(_, is_alive)| *is_alive);
    let alive_after = alive.clone().filter(|(id, _)| !nodes.contains(id)).count();
    QuorumForecast {
        voters,
        alive_before: alive.count(),
        alive_after,
        has_majority: voters == 0 || alive_after > voters / 2,
    }
}

/// Whether every controlled shutdown finds a quorum, in whichever order the nodes stop. A voter still votes during its own.
fn hands_over(input: &ForecastInput<'_>, scope: &FailureScope, quorum: QuorumForecast) -> bool {
    let mut brokers = scope.nodes.iter().filter(|id| input.image.is_live(**id));
    quorum.alive_after == quorum.voters / 2 && brokers.all(|id| input.voters.contains(&(*id, true)))
}

/// The records that the controller would commit.
///
/// Replicas that keep their data fail first. That is the worst order: they may leave the ISR without joining the ELR,
/// so that records are acknowledged only by replicas that are about to be destroyed.
fn records(image: &MetadataImage, scope: &FailureScope, kind: FailureKind) -> Vec<MetadataRecord> {
    let change = |broker: &BrokerRegistration| v1::BrokerChange {
        broker_id: broker.id.0,
        broker_epoch: broker.epoch.0,
        ..v1::BrokerChange::default()
    };
    let keep_directories = |broker: &BrokerRegistration, keeps_failed: bool| {
        let kept = broker
            .log_dirs
            .iter()
            .filter(|id| scope.has_directory(broker.id, **id) == keeps_failed);
        let directories = kept.map(|id| id.0.as_bytes().to_vec().into()).collect();
        v1::BrokerChange {
            log_dirs: Some(v1::DirectoryList { directories }),
            ..change(broker)
        }
    };
    let (mut first, mut last) = (Vec::new(), Vec::new());
    for broker in scope
        .affected_nodes()
        .into_iter()
        .filter_map(|id| image.broker(id))
    {
        let loses_disk = scope.directories.contains_key(&broker.id);
        if scope.nodes.contains(&broker.id) {
            let fence = v1::BrokerChange {
                fenced: Some(true),
                in_controlled_shutdown: (kind == FailureKind::Stop).then_some(true),
                ..change(broker)
            };
            if scope.wiped_nodes.contains(&broker.id) {
                last.push(fence);
            } else if loses_disk {
                // The broker has replicas of both kinds, so those on its intact disks go out of service first.
                first.push(keep_directories(broker, true));
                last.push(fence);
            } else {
                first.push(fence);
            }
        }
        if loses_disk {
            last.push(keep_directories(broker, false));
        }
    }
    first
        .into_iter()
        .chain(last)
        .map(MetadataRecord::from)
        .collect()
}
