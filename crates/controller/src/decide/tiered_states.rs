//! Commits the pointers into the bucket. This decision is what fences a deposed leader's writes to the bucket.

use std::collections::BTreeMap;

use metadata::{MetadataImage, TieredState, TieringMode, v1};
use rpc::{TieredStateError, TieredStateProposal};
use types::NodeId;

use super::liveness::{BrokerHeartbeatError, registered_as};
use super::{ControllerResult, ProposingBroker};

/// Decides the proposals of one leader in their order, with a result for each. Proposing the committed state again
/// succeeds without a record.
///
/// # Errors
/// The sender is not registered with that epoch.
pub fn alter_tiered_states(
    image: &MetadataImage,
    sender: ProposingBroker,
    proposals: &[TieredStateProposal],
) -> Result<ControllerResult<Vec<Result<(), TieredStateError>>>, BrokerHeartbeatError> {
    registered_as(image, sender.broker, sender.epoch)?;
    let mut decision = ControllerResult::only(Vec::with_capacity(proposals.len()));
    // An upload and a `DeleteRecords` request for the same partition can share a request.
    let mut accepted = BTreeMap::new();
    for proposal in proposals {
        let (topic_id, index) = (proposal.topic_id, proposal.partition);
        let committed = image.tiered_state(topic_id, index).map(|state| &**state);
        let current = accepted.get(&(topic_id, index)).copied().or(committed);
        let result = check(image, sender.broker, current, proposal);
        if result.is_ok() && current != Some(&proposal.state) {
            accepted.insert((topic_id, index), &proposal.state);
            let record = v1::TieredPartition::new(topic_id, index, &proposal.state);
            decision.records.push(record.into());
        }
        decision.response.push(result);
    }
    Ok(decision)
}

fn check(
    image: &MetadataImage,
    sender: NodeId,
    current: Option<&TieredState>,
    proposal: &TieredStateProposal,
) -> Result<(), TieredStateError> {
    let generation = image.remote_generation();
    let generation = generation.ok_or(TieredStateError::NoGeneration)?;
    let partition = image.partition(proposal.topic_id, proposal.partition);
    let partition = partition.ok_or(TieredStateError::UnknownPartition)?;
    if partition.leader != Some(sender) || partition.leader_epoch != proposal.leader_epoch {
        return Err(TieredStateError::NotLeader);
    }
    if current == Some(&proposal.state) {
        return Ok(());
    }
    let initial = TieredState {
        folder: proposal.topic_id,
        ..TieredState::default()
    };
    let current = current.unwrap_or(&initial);
    if current.sequence.checked_add(1) != Some(proposal.state.sequence) {
        return Err(TieredStateError::StaleSequence);
    }
    check_successor(current, proposal, generation.current).map_err(TieredStateError::Invalid)
}

fn check_successor(
    current: &TieredState,
    proposal: &TieredStateProposal,
    generation: i64,
) -> Result<(), &'static str> {
    let next = &proposal.state;
    if next.folder != current.folder {
        return Err("the folder has changed");
    }
    if !(0..=next.end_offset).contains(&next.start_offset) {
        return Err("the start offset is negative or above the end offset");
    }
    let goes_back =
        next.start_offset < current.start_offset || next.end_offset < current.end_offset;
    if goes_back && next.mode == current.mode {
        return Err("an offset goes back");
    }
    if (current.mode, next.mode) == (TieringMode::Tiered, TieringMode::Copied) {
        return Err("a tiered partition cannot become a copy");
    }
    if next.manifest.is_none() && !next.is_empty() {
        return Err("it has records but no manifest");
    }
    // The deletion of objects relies on this order, also across a change of mode.
    if next.manifest < current.manifest {
        return Err("the manifest is older than the committed one");
    }
    let new_manifest = next.manifest.filter(|id| Some(*id) != current.manifest);
    if new_manifest
        .is_some_and(|id| (id.generation, id.leader_epoch) != (generation, proposal.leader_epoch))
    {
        return Err("the manifest belongs to another generation or leader epoch");
    }
    Ok(())
}
