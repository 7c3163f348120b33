//! `AlterPartition`: the leader of a partition proposes its ISR.
//!
//! A proposal is accepted only if the partition epoch is the current one, the sender is the leader in this leader
//! epoch, and the members have the broker epochs that the leader has seen (KIP-903). A replica that has lost its data
//! and come back has another broker epoch, so it cannot be mistaken for the one that was in sync.
//!
//! A leader that names itself as incomplete gives the partition up, because its log cannot be opened or written. Another
//! member of the ISR or ELR becomes the leader. That member may already be dead, so a leader whose log end is known stays
//! eligible. If there is none, or none that is less damaged, nothing changes, unless the partition has a fallback replica for log recovery.

use metadata::{MetadataImage, MetadataRecord, PartitionRegistration, derive, v1};
use rpc::{AlterPartitionError, IsrMember, PartitionUpdate};
use types::{BrokerEpoch, NodeId};

use super::fields::id_bytes;
use super::liveness::{BrokerHeartbeatError, registered_as};
use super::partition_change::{change_by, ends_leader_epoch};
use super::reassignments::completed;
use super::{ControllerResult, DamagedReplicas};

/// The broker that sent a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProposingBroker {
    /// The broker.
    pub broker: NodeId,
    /// The broker's epoch.
    pub epoch: BrokerEpoch,
}

/// The result for one partition: its state once the records are committed, with its new epochs.
pub(super) type IsrChangeResult = Result<PartitionRegistration, AlterPartitionError>;

/// Decides the proposals of one leader, with a result for each, in their order. A partition must not be named twice.
/// `may_still_lead` says whether a broker may act as the leader of that partition under its lease.
///
/// # Errors
/// The sender is not registered with that epoch.
pub fn alter_partition(
    image: &MetadataImage,
    sender: ProposingBroker,
    updates: &[PartitionUpdate],
    may_still_lead: &dyn Fn(NodeId, &PartitionUpdate) -> bool,
    damaged: &DamagedReplicas<'_>,
) -> Result<ControllerResult<Vec<IsrChangeResult>>, BrokerHeartbeatError> {
    registered_as(image, sender.broker, sender.epoch)?;
    let mut decision = ControllerResult::only(Vec::with_capacity(updates.len()));
    for update in updates {
        let answer =
            alter(image, sender.broker, update, may_still_lead, damaged).map(|(next, record)| {
                decision.records.extend(record);
                next
            });
        if matches!(answer, Err(AlterPartitionError::Ineligible(_))) {
            decision.records.extend(void_expansion(image, update));
        }
        decision.response.push(answer);
    }
    Ok(decision)
}

/// If a rejected proposal would expand the ISR, a record that only raises the partition epoch.
///
/// The leader forgets such a proposal, and commits records without the new member. A delayed copy of it must then fail,
/// also at a later controller.
fn void_expansion(image: &MetadataImage, update: &PartitionUpdate) -> Option<MetadataRecord> {
    let partition = image.partition(update.topic_id, update.index)?;
    let is_new = |member: &IsrMember| !partition.isr.contains(&member.node);
    let change = || v1::PartitionChange {
        topic_id: id_bytes(update.topic_id.0),
        index: update.index,
        partition_epoch: partition.partition_epoch.next().0,
        ..v1::PartitionChange::default()
    };
    update.isr.iter().any(is_new).then(|| change().into())
}

fn alter(
    image: &MetadataImage,
    sender: NodeId,
    update: &PartitionUpdate,
    may_still_lead: &dyn Fn(NodeId, &PartitionUpdate) -> bool,
    damaged: &DamagedReplicas<'_>,
) -> Result<(PartitionRegistration, Option<MetadataRecord>), AlterPartitionError> {
    let topic = image.topic_by_id(update.topic_id);
    let topic = topic.ok_or(AlterPartitionError::UnknownTopicId)?;
    let partition = topic.partition(update.index);
    let partition = partition.ok_or(AlterPartitionError::UnknownPartition)?;
    check_epochs(partition, sender, update)?;
    check_members(image, partition, sender, update)?;
    if let Some(former) = update
        .silent
        .iter()
        .find(|node| may_still_lead(**node, update))
    {
        return Err(AlterPartitionError::Ineligible(*former));
    }
    let has_elr = image.feature_level(metadata::feature::ELIGIBLE_LEADER_REPLICAS) > 0;
    let mut accepted = with_isr(partition, update, has_elr);
    if gives_up(sender, update) {
        let key = (update.topic_id, update.index);
        if update.stays_eligible && damaged.keeps_leader(image, key, &accepted, sender) {
            return Ok(((**partition).clone(), None));
        }
        let context = derive::DerivationContext::of(image);
        let Some(given_up) = derive::after_giving_up(
            context,
            topic.name(),
            &accepted,
            has_elr && update.stays_eligible,
        ) else {
            return Ok(((**partition).clone(), None));
        };
        accepted = given_up;
    }
    let mut next = completed(image, (topic, update.index), accepted.clone(), damaged);
    let record = change_by(update.topic_id, update.index, partition, &accepted, &next);
    if record.is_some() {
        next.partition_epoch = partition.partition_epoch.next();
    }
    if ends_leader_epoch(partition, &next) {
        next.leader_epoch = partition.leader_epoch.next();
    }
    Ok((next, record))
}

fn gives_up(sender: NodeId, update: &PartitionUpdate) -> bool {
    update.incomplete.contains(&sender)
}

fn check_epochs(
    partition: &PartitionRegistration,
    sender: NodeId,
    update: &PartitionUpdate,
) -> Result<(), AlterPartitionError> {
    if update.leader_epoch < partition.leader_epoch {
        return Err(AlterPartitionError::FencedLeaderEpoch);
    }
    if update.leader_epoch > partition.leader_epoch
        || update.partition_epoch > partition.partition_epoch
    {
        return Err(AlterPartitionError::Ahead);
    }
    if partition.leader != Some(sender) {
        return Err(AlterPartitionError::NotLeader);
    }
    if update.partition_epoch < partition.partition_epoch {
        return Err(AlterPartitionError::StalePartitionEpoch);
    }
    Ok(())
}

fn check_members(
    image: &MetadataImage,
    partition: &PartitionRegistration,
    sender: NodeId,
    update: &PartitionUpdate,
) -> Result<(), AlterPartitionError> {
    let mut nodes: Vec<NodeId> = update.isr.iter().map(|member| member.node).collect();
    let gives_up = gives_up(sender, update);
    let may_be_named = |node: &NodeId| match gives_up {
        // A leader that cannot read its log cannot know that another replica has caught up.
        true => partition.isr.contains(node),
        false => partition.replicas.contains(node),
    };
    if nodes.contains(&sender) == gives_up || !nodes.iter().all(may_be_named) {
        return Err(AlterPartitionError::Invalid);
    }
    nodes.sort_unstable();
    nodes.dedup();
    if nodes.len() != update.isr.len() {
        return Err(AlterPartitionError::Invalid);
    }
    let is_eligible = |member: &IsrMember| {
        image.broker(member.node).is_some_and(|broker| {
            let epoch = member.broker_epoch;
            // A leader that is about to stop may still shrink its ISR.
            let may_be_in_sync =
                image.is_replica_live(partition, member.node) || member.node == sender;
            let is_same_process = !epoch.is_known() || epoch == broker.epoch;
            may_be_in_sync && is_same_process
        })
    };
    match update.isr.iter().find(|member| !is_eligible(member)) {
        Some(member) => Err(AlterPartitionError::Ineligible(member.node)),
        None => Ok(()),
    }
}

/// The partition with the proposed ISR, in the order of its replicas. A replica that leaves becomes eligible
/// (KIP-966), unless the leader has seen that it lacks committed records. The caller ends eligibility if the ISR is
/// large enough.
fn with_isr(
    partition: &PartitionRegistration,
    update: &PartitionUpdate,
    has_elr: bool,
) -> PartitionRegistration {
    let is_member = |node: &NodeId| update.isr.iter().any(|member| member.node == *node);
    let is_complete = |node: &NodeId| partition.isr.contains(node) || partition.elr.contains(node);
    let replicas = || partition.replicas.iter().copied();
    let may_lead = |node: &NodeId| is_complete(node) && !update.incomplete.contains(node);
    let elr = replicas().filter(|node| has_elr && may_lead(node) && !is_member(node));
    PartitionRegistration {
        isr: replicas().filter(is_member).collect(),
        elr: elr.collect(),
        ..partition.clone()
    }
}
