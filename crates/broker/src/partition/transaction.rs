//! Transactions at the leader: verification guards and markers.
//!
//! ```text
//!  first records ─► UnverifiedPartition (log end offset) ─► coordinator confirms ─► VerificationGuard ─► append
//! ```
//!
//! The log rejects the guard if a marker has ended the transaction meanwhile. Records behind that marker would begin a
//! hanging transaction, which no coordinator knows and which holds back the last stable offset for ever (KIP-890).

use protocol::records::{Batch, TxnMarkerEntry};
use storage::{AppendError, AppendOrigin, ProducerStatus, TxnVerification};
use types::{ErrorCode, LeaderEpoch, Offset, ProducerIdAndEpoch, TimestampMs};

use super::Partition;
use super::produce::{PartitionAppendError, PartitionAppendInfo};

/// The state of a partition when its verification began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct UnverifiedPartition {
    elected_epoch: LeaderEpoch,
    log_end_offset: Offset,
    /// The epoch in the producer's last marker here. An older coordinator may think that this transaction is still open.
    pub(crate) coordinator_epoch: LeaderEpoch,
}

impl UnverifiedPartition {
    /// The guard, once the coordinator has confirmed that the partition is in the producer's transaction.
    pub(crate) const fn confirmed(self, bumps_epoch: bool) -> VerificationGuard {
        let asked_at = self.log_end_offset;
        VerificationGuard {
            admission: TxnVerification::Verified {
                asked_at,
                bumps_epoch,
            },
            elected_epoch: self.elected_epoch,
        }
    }
}

/// Permits a transactional batch to be appended to a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct VerificationGuard {
    pub(super) admission: TxnVerification,
    /// The guard is valid only if this broker has led without a break since this epoch. `NONE` sets no condition.
    pub(super) elected_epoch: LeaderEpoch,
}

impl VerificationGuard {
    /// Valid only for a transaction that is already open in the partition.
    pub(crate) const UNASKED: Self = Self {
        admission: TxnVerification::Unasked,
        elected_epoch: LeaderEpoch::NONE,
    };
    /// This broker did not lead the partition when verification began. If it does by now, the producer still gets a
    /// retriable error, because the log would reject the unverified batch with a fatal one.
    pub(crate) const NOT_LED: Self = Self {
        admission: TxnVerification::Unasked,
        elected_epoch: LeaderEpoch(i32::MAX),
    };
    /// `transaction.partition.verification.enable` is off.
    pub(crate) const UNCHECKED: Self = Self {
        admission: TxnVerification::Unchecked,
        elected_epoch: LeaderEpoch::NONE,
    };
}

impl Partition {
    /// Notes the state that the coordinator's confirmation will apply to.
    ///
    /// # Errors
    /// The guard, if no verification is needed: the transaction is open here, the producer is fenced, this broker
    /// does not lead, or the topic is a mirror.
    pub(crate) fn start_verification(
        &self,
        producer: ProducerIdAndEpoch,
    ) -> Result<UnverifiedPartition, VerificationGuard> {
        let state = self.state.lock();
        // A mirror topic drops markers, so nothing would revoke a guard that outlasts its promotion.
        let elected_epoch = state
            .replica
            .leading()
            .filter(|_| !self.is_mirrored())
            .ok_or(VerificationGuard::NOT_LED)?
            .since();
        let log = self.log.lock();
        let ProducerStatus::Outside { coordinator_epoch } = log.producer_status(producer) else {
            return Err(VerificationGuard {
                elected_epoch,
                ..VerificationGuard::UNASKED
            });
        };
        Ok(UnverifiedPartition {
            elected_epoch,
            log_end_offset: log.log_end_offset(),
            coordinator_epoch: LeaderEpoch(coordinator_epoch),
        })
    }

    /// The current leader epoch, if this broker has led without a break since `elected_epoch`.
    pub(crate) fn coordinator_epoch(&self, elected_epoch: LeaderEpoch) -> Option<LeaderEpoch> {
        let state = self.state.lock();
        (state.replica.leading()?.since() == elected_epoch).then(|| state.replica.leader_epoch())
    }

    /// The batch with that first sequence is not in the log yet: later ones must not overtake it.
    pub(crate) fn on_unverified(&self, producer: ProducerIdAndEpoch, base_sequence: i32) {
        let state = self.state.lock();
        // A follower's log may be locked for as long as it is being cut.
        if state.replica.leading().is_some() {
            self.log.lock().on_unverified(producer, base_sequence);
        }
    }

    /// As [`Partition::append_own`], for offsets in a transaction.
    pub(crate) fn append_offsets(
        &self,
        batch: Batch,
        elected_epoch: LeaderEpoch,
        guard: VerificationGuard,
    ) -> Result<PartitionAppendInfo, PartitionAppendError> {
        if guard.elected_epoch.is_known() && guard.elected_epoch != elected_epoch {
            return Err(PartitionAppendError::NotLeader);
        }
        self.append_from(AppendOrigin::Groups(guard.admission), batch, elected_epoch)
    }

    /// As [`Partition::append_own`], for the marker that ends a transaction. `elected_epoch` may be `NONE`.
    ///
    /// # Errors
    /// The code for the coordinator; nothing was appended.
    pub(crate) fn append_marker(
        &self,
        marker: TxnMarkerEntry,
        elected_epoch: LeaderEpoch,
        now_ms: TimestampMs,
    ) -> Result<PartitionAppendInfo, ErrorCode> {
        let batch = marker
            .to_batch(now_ms)
            .map_err(|_never| ErrorCode::UnknownServerError)?;
        let origin = AppendOrigin::Marker {
            bumps_epoch: marker.bumps_epoch,
        };
        self.append_from(origin, batch, elected_epoch)
            .map_err(|failure| match failure {
                PartitionAppendError::TooFewInSync => ErrorCode::NotEnoughReplicas,
                PartitionAppendError::Log { error, .. } => match error {
                    AppendError::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
                    AppendError::CoordinatorFenced { .. } => {
                        ErrorCode::TransactionCoordinatorFenced
                    }
                    _ => ErrorCode::KafkaStorageError,
                },
                _ => ErrorCode::NotLeaderOrFollower,
            })
    }
}
