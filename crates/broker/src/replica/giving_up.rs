//! Asks for another leader where this broker is to lead and cannot, although its disk works: see
//! [`crate::partition::failed_partitions`].

use std::sync::Arc;

use metadata::MetadataImage;
use replication::PartitionKey;
use rpc::alter_partitions::{AlterPartitionOutcome, IsrMember, PartitionUpdate};
use rpc::{AlterPartitionError, Error};
use tracing::{info, warn};
use types::{BrokerEpoch, NodeId};

use crate::partition::Partition;
use crate::state::BrokerState;

/// What the controller is asked for: that one of the others leads, and that this broker neither counts as in sync nor
/// as eligible. `None` if it does not lead, or if no other replica could: then the partition stays where it is.
///
/// `incomplete` names replicas that have less than is committed.
fn request(
    image: &MetadataImage,
    local: NodeId,
    (topic_id, index): PartitionKey,
    mut incomplete: Vec<NodeId>,
) -> Option<PartitionUpdate> {
    let known = image.partition(topic_id, index)?;
    if known.leader != Some(local) {
        return None;
    }
    incomplete.push(local);
    let may_lead =
        |node: &&NodeId| !incomplete.contains(node) && image.is_replica_live(known, **node);
    let isr: Vec<_> = known.isr.iter().filter(may_lead).copied().collect();
    if isr.is_empty() && !known.elr.iter().any(|node| may_lead(&node)) {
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
    })
}

/// Asks once for other leaders of these partitions; `send` takes the request to a controller. Where that changes
/// nothing, this broker goes on as before.
pub(crate) async fn give_up<F: Future<Output = Result<Vec<AlterPartitionOutcome>, Error>>>(
    state: &BrokerState,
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
            warn!(%error, count = asked.len(), "no other leader yet for partitions whose logs cannot be opened, or lack records");
            if !matches!(error, Error::Rejected { .. }) {
                // It may have been done: what is told from here on rests on newer metadata.
                state.lease.end();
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
        "new leaders elected for partitions whose logs cannot be opened, or lack records"
    );
}

/// From here on nothing of the partition is served. It is missing if its log could never be opened.
fn prepare(
    state: &BrokerState,
    key: PartitionKey,
) -> Option<(PartitionUpdate, Option<Arc<Partition>>)> {
    let partition = state.partitions.get(key.0, key.1);
    let incomplete = partition.as_ref().map(|it| it.incomplete_replicas());
    let update = request(
        &state.image(),
        state.node_id(),
        key,
        incomplete.unwrap_or_default(),
    )?;
    let serves_again = partition.as_ref().is_some_and(|it| !it.stand_aside());
    (!serves_again).then_some((update, partition))
}

/// Whether another replica leads by now, which the metadata are about to tell.
fn is_replaced(state: &BrokerState, answer: &AlterPartitionOutcome) -> bool {
    match answer {
        Ok(changed) => changed.leader != Some(state.node_id()),
        Err(error) => matches!(
            error,
            AlterPartitionError::NotLeader | AlterPartitionError::FencedLeaderEpoch
        ),
    }
}
