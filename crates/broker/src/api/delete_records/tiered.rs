//! Deletes records of a tiered partition. Its log start offset is in the pointer, so the controller commits the deletion
//! before the local log changes. The archiver deletes the objects later.

use std::time::Duration;

use metadata::{MetadataImage, TieredState, TieringMode};
use types::{ErrorCode, LeaderEpoch, Offset};

use crate::api::lookup;
use crate::partition::Partition;
use crate::state::BrokerState;

/// After a conflict, the local metadata need a moment to show the state that has won.
const CONFLICT_BACKOFF: Duration = Duration::from_millis(20);

/// Whether the pointer decides the partition's log start offset, or is about to.
pub(super) fn needs_commit(image: &MetadataImage, partition: &Partition) -> bool {
    partition.tiered_pointer().is_some()
        || (partition.settings().tiering_mode == Some(TieringMode::Tiered)
            && image.remote_generation().is_some())
}

/// Commits the start offset, and then raises the local one. The caller sets the deadline.
///
/// # Cancel safety
/// The commit may still happen. The archiver then raises the local start offset.
pub(super) async fn delete_before(
    state: &BrokerState,
    partition: &Partition,
    source: Option<&str>,
    before: Offset,
) -> Result<(), ErrorCode> {
    let code_of = |failure| super::code_of(partition, failure);
    while needs_commit(&state.core.image(), partition) {
        let view = partition
            .readable(LeaderEpoch::NONE)
            .map_err(lookup::code_of)?;
        // The log may have been truncated since the last attempt.
        partition
            .check_deletion(source, Some(before))
            .map_err(code_of)?;
        let next = match partition.tiered_state() {
            Some(current) if current.mode == TieringMode::Tiered => {
                if before <= current.start_offset {
                    break;
                }
                current.starting_at(before)
            }
            current => {
                let start = before.max(view.local_start_offset());
                TieredState::empty_after(
                    current.as_deref(),
                    partition.topic_id(),
                    TieringMode::Tiered,
                    start,
                )
            }
        };
        match state
            .remote
            .propose_tiered_state(partition.key(), view.leader_epoch, next)
            .await
        {
            // Clients read the partition's pointer, which may be behind the image.
            Ok(()) if partition.visible_start(-1) >= before => break,
            Ok(()) | Err(ErrorCode::InvalidUpdateVersion) => {
                tokio::time::sleep(CONFLICT_BACKOFF).await;
            }
            Err(
                code @ (ErrorCode::RequestTimedOut
                | ErrorCode::KafkaStorageError
                | ErrorCode::UnknownTopicOrPartition),
            ) => {
                return Err(code);
            }
            // The controller's other codes would make clients give up, or look for the controller.
            Err(_) => return Err(ErrorCode::NotLeaderOrFollower),
        }
    }
    partition
        .delete_for_source(source, Some(before))
        .map(drop)
        .map_err(code_of)
}
