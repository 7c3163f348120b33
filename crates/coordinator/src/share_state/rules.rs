//! How requests and records change the state of one share partition. The state is held as the value of its next snapshot.

use metadata::MetadataImage;
use protocol::data::share_snapshot::{ShareSnapshotValue, StateBatch};
use protocol::data::share_update::{self, ShareUpdateValue};
use protocol::messages::write_share_group_state::PartitionData;
use types::{ErrorCode, LeaderEpoch, Offset};

use super::{LeaderEpochHistory, ShareStateRequest, ShareStateTruncation, UNSET, ranges};

/// A snapshot with this many batches still fits the smallest segment. A leader has at most 20,000 unfinished
/// records, and so at most 40,000 batches.
pub(super) const BATCHES_MAX: usize = 50_000;

/// In an adopted cluster, the first truncation sets this bit in the state epoch. Kafka's state epochs are far lower.
const TAKEN_OVER: i32 = 1 << 30;

/// Copies the fields that Kafka's schemas repeat in several types of state batches.
macro_rules! convert_batch {
    ($batch:expr => $target:path) => {{
        $target {
            first_offset: $batch.first_offset,
            last_offset: $batch.last_offset,
            delivery_state: $batch.delivery_state,
            delivery_count: $batch.delivery_count,
        }
    }};
}

/// The record that a request needs. The state has been changed already, except for a tombstone.
#[derive(Debug)]
pub(super) enum StateChange {
    None,
    Update(ShareUpdateValue),
    Snapshot,
    Tombstone,
}

/// Whether Kafka may have stored the state's leader epoch. The state can then cover records of later epochs: Kafka keeps
/// the epoch in which it loaded the share partition, and stores 0 at a reset.
#[must_use]
pub const fn may_be_kafkas(image: &MetadataImage, state: &ShareSnapshotValue) -> bool {
    image.is_adopted() && state.state_epoch < TAKEN_OVER
}

/// The state of a share partition that has not been initialized.
pub(super) fn uninitialized() -> ShareSnapshotValue {
    ShareSnapshotValue {
        start_offset: UNSET.into(),
        ..ShareSnapshotValue::default()
    }
}

/// The state that [`ShareStateRequest::Initialize`] creates.
pub(super) fn initial(state_epoch: i32, start_offset: Offset) -> ShareSnapshotValue {
    let mut state = ShareSnapshotValue {
        state_epoch,
        leader_epoch: UNSET,
        start_offset,
        ..ShareSnapshotValue::default()
    };
    recount(&mut state);
    state
}

/// Applies the request to an existing state. An error leaves the state unchanged.
pub(super) fn decide(
    state: &mut ShareSnapshotValue,
    history: &mut LeaderEpochHistory,
    request: &ShareStateRequest,
    image: &MetadataImage,
) -> Result<StateChange, ErrorCode> {
    match *request {
        ShareStateRequest::Initialize {
            state_epoch,
            start_offset,
        } => initialize(state, state_epoch, start_offset),
        ShareStateRequest::Read { leader_epoch } => {
            check_leader_epoch(state, leader_epoch)?;
            if leader_epoch <= state.leader_epoch {
                return Ok(StateChange::None);
            }
            Ok(update(state, leader_epoch, UNSET.into(), Vec::new()))
        }
        ShareStateRequest::ReadSummary => Ok(StateChange::None),
        ShareStateRequest::Truncate(ref truncation) => truncate(state, history, truncation, image),
        ShareStateRequest::Write(ref data) => write(state, data),
        ShareStateRequest::Delete => Ok(StateChange::Tombstone),
    }
}

fn initialize(
    state: &mut ShareSnapshotValue,
    state_epoch: i32,
    start_offset: Offset,
) -> Result<StateChange, ErrorCode> {
    if state_epoch != UNSET && state_epoch < state.state_epoch {
        return Err(ErrorCode::FencedStateEpoch);
    }
    if state_epoch != UNSET && state_epoch == state.state_epoch {
        return Ok(StateChange::None);
    }
    *state = ShareSnapshotValue {
        snapshot_epoch: state.snapshot_epoch,
        ..initial(state_epoch.max(state.state_epoch), start_offset)
    };
    Ok(StateChange::Snapshot)
}

fn truncate(
    state: &mut ShareSnapshotValue,
    history: &mut LeaderEpochHistory,
    truncation: &ShareStateTruncation,
    image: &MetadataImage,
) -> Result<StateChange, ErrorCode> {
    let (leader_epoch, end_offset) = (truncation.leader_epoch, truncation.end_offset);
    if leader_epoch < 0 || end_offset < 0 {
        return Err(ErrorCode::InvalidRequest);
    }
    check_leader_epoch(state, leader_epoch)?;
    if leader_epoch == state.leader_epoch {
        return Ok(StateChange::None);
    }
    // The end offset is valid only for the state that the leader has seen.
    if truncation.state_epoch != state.state_epoch
        || truncation.previous_leader_epoch != state.leader_epoch
    {
        return Err(ErrorCode::FencedStateEpoch);
    }
    if may_be_kafkas(image, state) {
        state.state_epoch = state.state_epoch.max(0) | TAKEN_OVER;
    }
    let former = std::mem::replace(history, truncation.history.clone());
    // After a reset, the state refers to no earlier log.
    let divergence = (former.divergence(LeaderEpoch(state.leader_epoch), history))
        .filter(|_| state.leader_epoch != UNSET);
    let end_offset = divergence.map_or(end_offset, |offset| offset.clamp(0, end_offset));
    state.leader_epoch = leader_epoch;
    state.start_offset = state.start_offset.min(end_offset);
    ranges::remove_from(&mut state.state_batches, end_offset);
    recount(state);
    Ok(StateChange::Snapshot)
}

/// A write that changes nothing gets a record too. Its commit proves that neither the leader nor this coordinator was
/// replaced.
fn write(state: &mut ShareSnapshotValue, data: &PartitionData) -> Result<StateChange, ErrorCode> {
    check_leader_epoch(state, data.leader_epoch)?;
    // A group that is deleted and created again repeats its state epochs. A leader that has not read this state, or that
    // has a higher state epoch, belongs to the deleted group.
    let is_unread = data.leader_epoch != UNSET && state.leader_epoch == UNSET;
    if is_unread || ![UNSET, state.state_epoch].contains(&data.state_epoch) {
        return Err(ErrorCode::FencedStateEpoch);
    }
    let batches = data.state_batches.iter();
    let is_valid = |batch: StateBatch| ranges::is_valid(&batch);
    if batches.len() > BATCHES_MAX
        || !(batches.clone()).all(|batch| is_valid(convert_batch!(batch => StateBatch)))
    {
        return Err(ErrorCode::InvalidRequest);
    }
    let batches = batches.map(|batch| convert_batch!(batch => share_update::StateBatch));
    let (leader_epoch, start_offset) = (data.leader_epoch, data.start_offset);
    let length = state.state_batches.len();
    // Each batch can split a stored one. A write that does not lengthen the list is accepted however long that is.
    let before = (length + 2 * batches.len() > BATCHES_MAX).then(|| state.clone());
    let change = update(state, leader_epoch, start_offset, batches.collect());
    if let Some(before) = before.filter(|_| state.state_batches.len() > BATCHES_MAX.max(length)) {
        *state = before;
        return Err(ErrorCode::InvalidRequest);
    }
    Ok(change)
}

const fn check_leader_epoch(
    state: &ShareSnapshotValue,
    leader_epoch: i32,
) -> Result<(), ErrorCode> {
    if leader_epoch != UNSET && leader_epoch < state.leader_epoch {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    Ok(())
}

fn update(
    state: &mut ShareSnapshotValue,
    leader_epoch: i32,
    start_offset: Offset,
    state_batches: Vec<share_update::StateBatch>,
) -> StateChange {
    let mut value = ShareUpdateValue {
        snapshot_epoch: state.snapshot_epoch,
        leader_epoch: leader_epoch.max(state.leader_epoch),
        start_offset: start_offset.max(state.start_offset),
        delivery_complete_count: UNSET,
        state_batches,
    };
    apply_update(state, &value);
    value.delivery_complete_count = state.delivery_complete_count;
    StateChange::Update(value)
}

/// Merges an update into the state.
pub(super) fn apply_update(state: &mut ShareSnapshotValue, update: &ShareUpdateValue) {
    state.leader_epoch = state.leader_epoch.max(update.leader_epoch);
    state.start_offset = state.start_offset.max(update.start_offset);
    ranges::remove_below(&mut state.state_batches, state.start_offset);
    let batches = update.state_batches.iter();
    let batches = batches.map(|batch| convert_batch!(batch => StateBatch));
    merge_all(state, batches);
}

/// The state in a snapshot from the log, whose batches may be in any order.
pub(super) fn from_snapshot(mut state: ShareSnapshotValue) -> ShareSnapshotValue {
    let batches = std::mem::take(&mut state.state_batches);
    merge_all(&mut state, batches.into_iter());
    state
}

fn merge_all(state: &mut ShareSnapshotValue, batches: impl Iterator<Item = StateBatch>) {
    for mut batch in batches {
        batch.first_offset = batch.first_offset.max(state.start_offset);
        if ranges::is_valid(&batch) {
            ranges::merge(&mut state.state_batches, &batch);
        }
    }
    recount(state);
}

/// The count follows from the batches. Taking it from the leader would let a late duplicate restore an older count.
fn recount(state: &mut ShareSnapshotValue) {
    state.delivery_complete_count = if state.start_offset < 0 {
        UNSET
    } else {
        ranges::finished_count(&state.state_batches)
    };
}
