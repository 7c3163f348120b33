//! Checks whether a producer's batch, or a marker, may be appended to the leader's log.

use protocol::records::{BatchHeader, TxnMarkerEntry, next_sequence};
use types::{Offset, ProducerEpoch, ProducerIdAndEpoch, TimestampMs};

use super::ProducerStateManager;
use super::entry::{BatchMeta, NO_COORDINATOR_EPOCH, NO_SEQUENCE};
use crate::AppendError;

/// A producer's transaction status in one log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProducerStatus {
    /// A transaction of this id and epoch is open.
    Open,
    /// No transaction of this epoch is open.
    Outside {
        /// The coordinator epoch of the producer's last marker, -1 if it has none.
        coordinator_epoch: i32,
    },
    /// The log has seen a higher epoch of this id.
    Fenced,
}

/// The result of transaction verification (KIP-890), which decides whether a batch may open a
/// transaction in a log. A batch of an open transaction needs no verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TxnVerification {
    /// The coordinator was not asked.
    Unasked,
    /// Verification is off.
    Unchecked,
    /// The coordinator confirmed that the partition is in the producer's transaction. This is valid
    /// only in the leader epoch of the request.
    Verified {
        /// The log end offset before the request. A marker at or after it may have ended the
        /// transaction.
        asked_at: Offset,
        /// Whether each transaction has an epoch of its own, as in `transaction.version` 2.
        bumps_epoch: bool,
    },
}

/// The origin of a batch that is appended to the leader's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendOrigin {
    /// A client.
    Producer(TxnVerification),
    /// The group coordinator, writing a transaction's offset commits. Its batches have no sequence
    /// numbers, so none is out of order or a duplicate.
    Groups(TxnVerification),
    /// The transaction coordinator.
    Marker {
        /// See [`TxnMarkerEntry::bumps_epoch`](protocol::records::TxnMarkerEntry::bumps_epoch).
        bumps_epoch: bool,
    },
}

impl Default for AppendOrigin {
    fn default() -> Self {
        Self::Producer(TxnVerification::Unasked)
    }
}

impl AppendOrigin {
    fn admission(self) -> TxnVerification {
        match self {
            Self::Producer(admission) | Self::Groups(admission) => admission,
            Self::Marker { .. } => TxnVerification::Unasked,
        }
    }
}

/// What to do with a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendDecision {
    /// The batch is new and in sequence, or its producer is not idempotent.
    Append,
    /// The batch is in the log already.
    Duplicate(BatchMeta),
}

impl ProducerStateManager {
    /// Checks a batch of records, whose header has the offsets that it would get.
    ///
    /// # Errors
    /// If its epoch is old, it is out of sequence, or it is on the wrong side of a transaction's bounds.
    pub fn check(
        &self,
        header: &BatchHeader,
        origin: AppendOrigin,
    ) -> Result<AppendDecision, AppendError> {
        self.check_after(None, header, origin)
    }

    /// The same for a batch that follows `earlier`, of the same producer, in one append.
    pub(crate) fn check_after(
        &self,
        earlier: Option<&BatchHeader>,
        header: &BatchHeader,
        origin: AppendOrigin,
    ) -> Result<AppendDecision, AppendError> {
        if !header.has_producer() {
            return Ok(AppendDecision::Append);
        }
        let producer = producer_of(header);
        let known = self.get(producer.id);
        let (epoch, last_sequence) = match (earlier, known) {
            (Some(earlier), _) => (earlier.producer_epoch, earlier.last_sequence()),
            (None, Some(known)) => (known.epoch, known.last_sequence()),
            (None, None) => (ProducerEpoch::NONE, NO_SEQUENCE),
        };
        if producer.epoch < epoch {
            return Err(fenced(producer, epoch));
        }
        let is_numbered = matches!(origin, AppendOrigin::Producer(_));
        if is_numbered && let Some(batch) = known.and_then(|known| known.find_duplicate(header)) {
            return Ok(AppendDecision::Duplicate(batch));
        }
        let is_open = known.is_some_and(|known| known.transaction_start.is_some());
        if header.is_transactional() && !(is_open && epoch == producer.epoch) {
            self.check_admission(producer, origin.admission())?;
        }
        let is_in_sequence = match epoch.is_known() {
            true => may_follow(header, epoch, last_sequence),
            false => self.may_begin(header, origin.admission()),
        };
        if is_numbered && !is_in_sequence {
            return Err(AppendError::OutOfOrderSequence {
                producer_id: producer.id,
                sequence: header.base_sequence,
                last_sequence,
                offset: header.base_offset,
            });
        }
        let is_open = is_open || earlier.is_some_and(BatchHeader::is_transactional);
        if is_open && !header.is_transactional() {
            return Err(AppendError::InsideTransaction { producer });
        }
        Ok(AppendDecision::Append)
    }

    /// Whether an unknown producer may begin with this batch. Its state may have expired, or its records were deleted,
    /// so as in Kafka any sequence will do; but a transaction with an epoch of its own begins at 0.
    fn may_begin(&self, header: &BatchHeader, admission: TxnVerification) -> bool {
        match admission {
            TxnVerification::Verified {
                bumps_epoch: true, ..
            } => header.base_sequence == 0,
            _ => !(self.unverified).is_ahead(producer_of(header), header.base_sequence),
        }
    }

    /// Where this producer stands.
    #[must_use]
    pub fn producer_status(&self, producer: ProducerIdAndEpoch) -> ProducerStatus {
        match self.get(producer.id) {
            Some(known) if known.epoch > producer.epoch => ProducerStatus::Fenced,
            Some(known) if known.epoch == producer.epoch && known.transaction_start.is_some() => {
                ProducerStatus::Open
            }
            known => ProducerStatus::Outside {
                coordinator_epoch: known.map_or(NO_COORDINATOR_EPOCH, |it| it.coordinator_epoch),
            },
        }
    }

    /// Checks that this producer may write a transactional batch, apart from its sequence.
    ///
    /// # Errors
    /// If its epoch is old, or if the batch would open a transaction that no coordinator is going to end.
    fn check_admission(
        &self,
        producer: ProducerIdAndEpoch,
        admission: TxnVerification,
    ) -> Result<(), AppendError> {
        let is_admitted = match (self.producer_status(producer), admission) {
            (ProducerStatus::Fenced, _) => return Err(fenced(producer, self.epoch_of(producer))),
            (ProducerStatus::Open, _) | (_, TxnVerification::Unchecked) => true,
            (_, TxnVerification::Unasked) => false,
            (
                _,
                TxnVerification::Verified {
                    asked_at,
                    bumps_epoch,
                },
            ) => !self.may_have_ended(producer, asked_at, bumps_epoch),
        };
        match is_admitted {
            true => Ok(()),
            false => Err(AppendError::OutsideTransaction { producer }),
        }
    }

    /// Whether a marker from `asked_at` on may have ended the transaction about which the coordinator was asked.
    fn may_have_ended(
        &self,
        producer: ProducerIdAndEpoch,
        asked_at: Offset,
        bumps_epoch: bool,
    ) -> bool {
        match self.get(producer.id) {
            // The marker of the transaction before has this one's epoch, and often comes while the coordinator is
            // asked. This one's own marker has a higher epoch, unless its client mixes the protocols.
            Some(known) if bumps_epoch && known.epoch == producer.epoch => {
                known.same_epoch_markers_end > asked_at
            }
            Some(known) => known.markers_end > asked_at,
            None => self.forgotten_markers_end > asked_at,
        }
    }

    /// Checks a marker.
    ///
    /// # Errors
    /// If its producer epoch or its coordinator epoch is old.
    pub fn check_marker(&self, marker: TxnMarkerEntry) -> Result<(), AppendError> {
        let TxnMarkerEntry { producer, end, .. } = marker;
        let Some(known) = self.get(producer.id) else {
            return Ok(());
        };
        // A late repeat, which must not end the next transaction. The highest epoch cannot have been bumped.
        let is_late = marker.bumps_epoch
            && self.producer_status(producer) == ProducerStatus::Open
            && producer.epoch.0 < i16::MAX;
        if is_late || producer.epoch < known.epoch {
            return Err(fenced(producer, known.epoch));
        }
        if end.coordinator_epoch < known.coordinator_epoch {
            return Err(AppendError::CoordinatorFenced {
                producer_id: producer.id,
                epoch: end.coordinator_epoch,
                current: known.coordinator_epoch,
            });
        }
        Ok(())
    }

    /// Notes that the coordinator has not confirmed the batch with this first sequence. Later batches of the
    /// epoch are out of order until that one is appended, a marker comes, or the note expires.
    pub fn on_unverified(
        &mut self,
        producer: ProducerIdAndEpoch,
        base_sequence: i32,
        now_ms: TimestampMs,
    ) {
        // The sequences of a known producer say the same without a note.
        if self.get(producer.id).is_none() {
            self.unverified.note(producer, base_sequence, now_ms);
        }
    }

    fn epoch_of(&self, producer: ProducerIdAndEpoch) -> ProducerEpoch {
        (self.get(producer.id)).map_or(ProducerEpoch::NONE, |known| known.epoch)
    }
}

/// The producer of a batch.
pub(crate) fn producer_of(header: &BatchHeader) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch {
        id: header.producer_id,
        epoch: header.producer_epoch,
    }
}

fn fenced(producer: ProducerIdAndEpoch, current: ProducerEpoch) -> AppendError {
    AppendError::InvalidProducerEpoch {
        producer_id: producer.id,
        epoch: producer.epoch,
        current,
    }
}

fn may_follow(header: &BatchHeader, epoch: ProducerEpoch, last_sequence: i32) -> bool {
    // A new epoch begins with sequence 0, and so does one that has only written transaction markers.
    if header.producer_epoch != epoch || last_sequence == NO_SEQUENCE {
        return header.base_sequence == 0;
    }
    header.base_sequence == next_sequence(last_sequence)
}
