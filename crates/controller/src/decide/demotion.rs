//! Demotes a sick broker, and moves its work to other replicas (ADR 32).

use metadata::feature::RaudalVersion;
use metadata::{
    ConfigResourceType, DemotionCause, MetadataImage, MetadataRecord, PartitionRegistration, v1,
};
use types::{NodeId, PartitionIndex, TopicId};

use super::ControllerSettings;
use super::partition_change::change;
use super::reassignments::settle_elr;
use super::upkeep::{self, ROUND_MAX};

const ENABLE_KEY: &str = "raudal.demotion.enable";

pub(crate) fn is_enabled(image: &MetadataImage, settings: &ControllerSettings) -> bool {
    let value = image.config(ConfigResourceType::Broker, "", ENABLE_KEY);
    let value = value.or_else(|| settings.file.get(ENABLE_KEY));
    RaudalVersion::of(image).has_demotions()
        && value.is_none_or(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// The records after which exactly this broker is demoted, or none.
pub(crate) fn set_demoted(
    image: &MetadataImage,
    demoted: Option<(NodeId, DemotionCause)>,
) -> Vec<MetadataRecord> {
    let changes = image.brokers().filter_map(|broker| {
        let cause = demoted.and_then(|(id, cause)| (id == broker.id).then_some(cause));
        let demotion = cause.map_or(v1::Demotion::None, DemotionCause::to_record);
        (cause != broker.demotion).then(|| v1::BrokerChange {
            broker_id: broker.id.0,
            broker_epoch: broker.epoch.0,
            demotion: Some(demotion.into()),
            ..v1::BrokerChange::default()
        })
    });
    changes.map(Into::into).collect()
}

/// Moves the broker's leaderships to replicas that have all acknowledged records. The broker stays in the ISRs.
///
/// A member of the ELR lacks records with `acks=1`, so it is elected only if it is `unreachable` and cannot catch up.
pub(crate) fn move_leaderships(
    image: &MetadataImage,
    broker: NodeId,
    unreachable: &[NodeId],
) -> Vec<MetadataRecord> {
    let led = image
        .partitions_of(broker)
        .filter(|(_, _, partition)| partition.leader == Some(broker));
    let changes = led.filter_map(|(topic, index, partition)| {
        let eligible = partition
            .elr
            .iter()
            .filter(|node| unreachable.contains(node));
        let complete = partition.isr.iter().chain(eligible).copied();
        let successor = complete
            .filter(|node| *node != broker && image.is_replica_live(partition, *node))
            .min_by_key(|node| (partition.elr.contains(node), image.is_draining(*node)))?;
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

/// Removes the demoted broker from the ISRs that can spare it, unless it may still believe that it leads the partition.
pub(crate) fn leave_isrs(
    image: &MetadataImage,
    broker: NodeId,
    may_still_lead: impl Fn(TopicId, PartitionIndex) -> bool,
) -> Vec<MetadataRecord> {
    let spared = image
        .partitions_of(broker)
        .filter(|(topic, index, partition)| {
            partition.leader.is_some_and(|leader| leader != broker)
                && partition.isr.contains(&broker)
                && image.keeps_out_of_isr(topic.id(), partition, broker)
                && !may_still_lead(topic.id(), *index)
        });
    upkeep::changes(spared, |partition| {
        let mut next = partition.clone();
        next.isr.retain(|node| *node != broker);
        Some(next)
    })
}
