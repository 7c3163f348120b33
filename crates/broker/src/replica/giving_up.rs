//! Asks for another leader where this broker is to lead and cannot, although its disk works: see
//! [`crate::partition::failed_partitions`] and [`crate::partition::disk_space`].

use std::sync::Arc;

use metadata::{DemotionCause, MetadataImage};
use replication::PartitionKey;
use rpc::alter_partitions::{AlterPartitionOutcome, IsrMember, PartitionUpdate};
use rpc::{AlterPartitionError, Error};
use storage::ReplicaDuty;
use tracing::{info, warn};
use types::{BrokerEpoch, NodeId};

use super::ReplicationState;
use crate::partition::Partition;

/// Takes the replicas in full log directories out of the ISRs that can spare them. They refuse to follow until there is
/// space, so no preferred election brings them back. Call it about once a second while a directory is full.
pub(crate) fn relieve_full_directories(state: &ReplicationState) {
    // A leader serves no reads while it waits for the controller, which is probably unreachable without a lease.
    if !state
        .core
        .lease
        .is_valid(&*state.core.clock, &state.core.metadata_cache)
    {
        return;
    }
    let (image, local) = (state.core.image(), state.core.node_id());
    for (topic, index, known) in image.partitions_of(local) {
        let key = (topic.id(), index);
        if let Some(partition) = state.core.partitions.get(topic.id(), index)
            && partition.is_in_full_directory()
            && is_writable_without(&image, key, &[local])
        {
            if known.leader == Some(local) {
                state.isr.give_up(key);
            } else {
                partition.reject_leader_session();
            }
        }
    }
}

impl ReplicationState {
    /// Whether others should do this broker's work: it cannot write, and the cluster does without it.
    ///
    /// One full directory is enough while it has a leader that cannot give up. Fencing moves that leadership and keeps the
    /// replica in the ELR. It does not repeat, because the directory's replicas rejoin no ISR.
    pub(crate) fn wants_fencing(&self) -> bool {
        if !self.core.log_dirs.is_any_full() {
            return false;
        }
        let (image, local) = (self.core.image(), self.core.node_id());
        let has_stuck_leader = || {
            image.partitions_of(local).any(|(topic, index, known)| {
                let partition = self.core.partitions.get(topic.id(), index);
                known.leader == Some(local)
                    && partition.is_some_and(|it| it.is_in_full_directory())
                    && !is_writable_without(&image, (topic.id(), index), &[local])
            })
        };
        image.can_spare(local) && (self.core.log_dirs.are_all_full() || has_stuck_leader())
    }
}

/// Whether the partition has an in-sync leader and `min.insync.replicas` without these replicas. Otherwise giving up
/// would not let writes resume. A broker that is demoted or in maintenance counts, because it rejoins an ISR that needs it.
fn is_writable_without(
    image: &MetadataImage,
    (topic_id, index): PartitionKey,
    leaving: &[NodeId],
) -> bool {
    let topic = image.topic_by_id(topic_id);
    let Some((topic, known)) = topic.zip(image.partition(topic_id, index)) else {
        return false;
    };
    let remains = |node: NodeId| !leaving.contains(&node) && image.is_replica_live(known, node);
    let in_sync = known.isr.iter().filter(|node| remains(**node)).count();
    let is_standby = |node| {
        (image.demotion_of(node)).map_or_else(
            || image.is_in_maintenance(node),
            |cause| cause != DemotionCause::FullDisk,
        )
    };
    let can_join = known
        .replicas
        .iter()
        .filter(|node| !known.isr.contains(node) && remains(**node) && is_standby(**node));
    let min_isr = image.min_insync_replicas(topic.name(), known.replication_factor());
    in_sync > 0 && in_sync + can_join.count() >= min_isr
}

/// The request that another replica leads, and that this one leaves the ISR. `None` if this broker does not lead, or if
/// no other replica could. `replica` is missing if its log could never be opened.
fn request(
    state: &ReplicationState,
    image: &MetadataImage,
    (topic_id, index): PartitionKey,
    replica: Option<&Partition>,
) -> Option<PartitionUpdate> {
    let (local, topic) = (state.core.node_id(), image.topic_by_id(topic_id)?);
    let known = topic.partition(index)?;
    if known.leader != Some(local) {
        return None;
    }
    let mut incomplete = replica
        .map(Partition::incomplete_replicas)
        .unwrap_or_default();
    incomplete.push(local);
    let successor = replica.and_then(Partition::successor);
    let may_lead = |node: &&NodeId| {
        successor.is_none_or(|successor| successor == **node)
            && !incomplete.contains(node)
            && image.is_replica_live(known, **node)
    };
    let isr: Vec<_> = known.isr.iter().filter(may_lead).copied().collect();
    let allows = |duty| replica.is_some_and(|replica| replica.integrity().allows(duty));
    // Log recovery relies on the fallback replica only if that has synced what it acknowledged.
    let can_fall_back = || {
        !allows(ReplicaDuty::CountAsComplete)
            && known.isr.len() + known.elr.len() == 1
            && (known.fallback_replica).is_some_and(|node| image.is_replica_live(known, node))
            && state.core.topic_settings(image, topic.name()).is_durable()
    };
    let has_candidate = !isr.is_empty() || known.elr.iter().any(|node| may_lead(&node));
    if !has_candidate && !can_fall_back() {
        return None;
    }
    let member = |node| IsrMember {
        node,
        broker_epoch: BrokerEpoch::NONE,
    };
    Some(PartitionUpdate {
        topic_id,
        index,
        leader_epoch: known.leader_epoch,
        partition_epoch: known.partition_epoch,
        isr: isr.into_iter().map(member).collect(),
        incomplete,
        stays_eligible: has_candidate && successor.is_none() && allows(ReplicaDuty::StayEligible),
        silent: Vec::new(),
    })
}

/// Asks once for other leaders of these partitions; `send` takes the request to a controller. Where that changes
/// nothing, this broker goes on as before.
pub(crate) async fn give_up<F: Future<Output = Result<Vec<AlterPartitionOutcome>, Error>>>(
    state: &ReplicationState,
    partitions: &[PartitionKey],
    send: impl FnOnce(Vec<PartitionUpdate>) -> F,
) {
    let (updates, asked): (Vec<_>, Vec<_>) = partitions
        .iter()
        .filter_map(|key| prepare(state, *key))
        .unzip();
    if updates.is_empty() {
        return;
    }
    let answers = match send(updates).await {
        Ok(answers) => answers,
        Err(error) => {
            warn!(%error, count = asked.len(), "no other leader yet for partitions whose logs cannot be opened or written, or lack records");
            if !matches!(error, Error::Rejected { .. }) {
                // It may have been done: what is told from here on rests on newer metadata.
                state.core.lease.end();
            }
            asked.iter().flatten().for_each(|it| it.resume());
            return;
        }
    };
    let mut replaced_count = 0;
    for (partition, answer) in asked.iter().zip(answers) {
        if is_replaced(state, &answer) {
            replaced_count += 1;
        } else if let Some(partition) = partition {
            partition.resume();
        }
    }
    info!(
        replaced_count,
        count = asked.len(),
        "new leaders elected for partitions whose logs cannot be opened or written, or lack records"
    );
}

/// From here on nothing of the partition is served. It is missing if its log could never be opened.
fn prepare(
    state: &ReplicationState,
    key: PartitionKey,
) -> Option<(PartitionUpdate, Option<Arc<Partition>>)> {
    let partition = state.core.partitions.get(key.0, key.1);
    let image = state.core.image();
    let update = request(state, &image, key, partition.as_deref())?;
    // The ISR may have shrunk since the partition was queued.
    let is_spare = is_writable_without(&image, key, &update.incomplete);
    let suspend = |leader: &Partition| {
        (is_spare && leader.suspend_leadership_if_full()) || leader.suspend_leadership()
    };
    let is_still_wanted = partition.as_deref().is_none_or(suspend);
    is_still_wanted.then_some((update, partition))
}

/// Whether another replica leads by now, which the metadata are about to tell.
fn is_replaced(state: &ReplicationState, answer: &AlterPartitionOutcome) -> bool {
    match answer {
        Ok(changed) => changed.leader != Some(state.core.node_id()),
        Err(error) => matches!(
            error,
            AlterPartitionError::NotLeader | AlterPartitionError::FencedLeaderEpoch
        ),
    }
}
