//! Who writes a batch, and what the transaction coordinator has said about it (KIP-890).

use types::Offset;

/// Where a producer stands in one log.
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

/// Why a transactional batch may open a transaction in a log. A batch of an open transaction needs no reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TxnVerification {
    /// The coordinator was not asked.
    Unasked,
    /// Verification is off.
    Unchecked,
    /// The coordinator has said that the partition is in the producer's transaction. That holds only in the leader
    /// epoch in which it was asked.
    Verified {
        /// The log's end before the coordinator was asked. A marker from here on may have ended that transaction.
        asked_at: Offset,
        /// Whether each transaction has an epoch of its own, as in `transaction.version` 2.
        bumps_epoch: bool,
    },
}

/// Who writes a batch to the leader's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendOrigin {
    /// A client.
    Producer(TxnVerification),
    /// The group coordinator, with the offsets of a transaction. Its batches are not numbered, so none is out of order
    /// or a retry.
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
    pub(super) fn admission(self) -> TxnVerification {
        match self {
            Self::Producer(admission) | Self::Groups(admission) => admission,
            Self::Marker { .. } => TxnVerification::Unasked,
        }
    }
}
