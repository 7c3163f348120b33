//! Validates offset commits against a classic group.

use types::ErrorCode;

use super::state::{ClassicGroup, ClassicGroupState};
use crate::env::CommitterIdentity;

impl ClassicGroup {
    /// Whether the committer may write offsets now.
    ///
    /// While members join, those of the last generation still commit what they read in it. Once the next
    /// generation has begun, they come too late, and those of the next one too early.
    ///
    /// # Errors
    /// The code for the wire.
    pub(crate) fn validate_offset_commit(
        &self,
        committer: &CommitterIdentity<'_>,
    ) -> Result<(), ErrorCode> {
        let generation = committer.generation_or_epoch;
        if generation < 0 && self.state == ClassicGroupState::Empty {
            // A consumer that assigns itself, or an operator.
            return Ok(());
        }
        if committer.is_outside() {
            return match committer.is_transactional {
                true => Ok(()),
                false => Err(ErrorCode::UnknownMemberId),
            };
        }
        self.identify(committer.member_id, committer.instance_id)?;
        if generation != self.generation {
            return Err(ErrorCode::IllegalGeneration);
        }
        // A producer could not retry that; the next owner waits for its transaction instead.
        if self.state == ClassicGroupState::Completing && !committer.is_transactional {
            return Err(ErrorCode::RebalanceInProgress);
        }
        Ok(())
    }
}
