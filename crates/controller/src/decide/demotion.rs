//! Demotes a sick broker, and moves its leaderships to other replicas (ADR 32).

use std::collections::BTreeMap;

use metadata::{
    ConfigResourceType, DemotionCause, MetadataImage, MetadataRecord, PartitionRegistration, v1,
};
use types::NodeId;

use super::ControllerSettings;
use super::partition_change::change;
use super::reassignments::settle_elr;
use super::upkeep::ROUND_MAX;

const ENABLE_KEY: &str = "raudal.demotion.enable";

pub(crate) fn is_enabled(image: &MetadataImage, settings: &ControllerSettings) -> bool {
    let value = image.config(ConfigResourceType::Broker, "", ENABLE_KEY);
    let value = value.or_else(|| settings.file.get(ENABLE_KEY));
    value.is_none_or(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// How much a demoted broker's fault keeps it from leading.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FaultSeverity {
    /// It can serve writes, or its symptoms have ended.
    Mild,
    /// Some writes cannot complete.
    Severe,
    /// It accepts no write.
    Total,
}

/// What decides who takes over from one demoted broker.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SuccessorHealth {
    /// All demoted brokers.
    pub(crate) severities: BTreeMap<NodeId, FaultSeverity>,
    /// The peers that do not respond to this broker.
    pub(crate) unreachable: Vec<NodeId>,
}

/// The record that demotes or reinstates the broker, unless that changes nothing.
pub(crate) fn set_demotion(
    image: &MetadataImage,
    id: NodeId,
    cause: Option<DemotionCause>,
) -> Option<MetadataRecord> {
    let broker = image.broker(id).filter(|broker| broker.demotion != cause)?;
    let demotion = cause.map_or(v1::Demotion::None, DemotionCause::to_record);
    let change = v1::BrokerChange {
        broker_id: id.0,
        broker_epoch: broker.epoch.0,
        demotion: Some(demotion.into()),
        ..v1::BrokerChange::default()
    };
    Some(change.into())
}

/// Moves the broker's leaderships to healthier replicas that have all acknowledged records. It stays in the ISRs.
pub(crate) fn move_leaderships(
    image: &MetadataImage,
    broker: NodeId,
    health: &SuccessorHealth,
) -> Vec<MetadataRecord> {
    let severity = |node: &NodeId| health.severities.get(node);
    let is_unreachable = |node: &NodeId| health.unreachable.contains(node);
    let led = image
        .partitions_of(broker)
        .filter(|(_, _, partition)| partition.leader == Some(broker));
    let changes = led.filter_map(|(topic, index, partition)| {
        // While the broker can commit without an unreachable replica, the fault may be that replica's.
        let min_isr = image.min_insync_replicas(topic.name(), partition.replication_factor());
        let reached = partition.isr.iter().filter(|node| !is_unreachable(node));
        let can_commit = reached.count() >= min_isr.max(2);
        // A member of the ELR lacks records with `acks=1`, so it is elected only if it cannot catch up.
        let eligible = partition.elr.iter().filter(|node| is_unreachable(node));
        let complete = partition.isr.iter().chain(eligible).copied();
        let successor = complete
            .filter(|node| {
                severity(node) < severity(&broker) && image.is_replica_live(partition, *node)
            })
            .filter(|node| !(can_commit && is_unreachable(node)))
            .min_by_key(|node| {
                let is_behind = partition.elr.contains(node);
                (
                    is_behind,
                    severity(node),
                    image.is_draining(*node),
                    is_unreachable(node),
                )
            })?;
        let mut next = PartitionRegistration::clone(partition);
        next.leader = Some(successor);
        next.isr.clone_from(&partition.replicas);
        next.isr
            .retain(|node| *node == successor || partition.isr.contains(node));
        next.elr.retain(|node| *node != successor);
        settle_elr(image, topic.name(), &mut next);
        change(topic.id(), index, partition, &next)
    });
    changes.take(ROUND_MAX).collect()
}
