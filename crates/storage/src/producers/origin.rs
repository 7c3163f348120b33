//! Who writes a batch, and what the transaction coordinator has said about it (KIP-890).

use types::Offset;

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
    pub(super) fn admission(self) -> TxnVerification {
        match self {
            Self::Producer(admission) | Self::Groups(admission) => admission,
            Self::Marker { .. } => TxnVerification::Unasked,
        }
    }
}
