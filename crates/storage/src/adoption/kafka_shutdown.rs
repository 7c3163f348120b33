//! The ways in which Kafka ends, and the damage that each can leave.

use protocol::records::BatchError;

/// How Kafka's last run ended, which determines the damage that its logs may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KafkaShutdown {
    /// Kafka closed its logs.
    Clean {
        /// The broker epoch of that run. Kafka before 3.7 does not record it.
        broker_epoch: Option<i64>,
    },
    /// Only the process died, so everything that it wrote is intact.
    Killed,
    /// The machine went down, so unsynced writes may be lost.
    MachineDown,
}

impl KafkaShutdown {
    /// Whether it can leave this behind the last whole batch of a log.
    pub(super) const fn explains(self, damage: &BatchError) -> bool {
        match self {
            Self::Clean { .. } => false,
            // Half a write, or the zeros of `log.preallocate`.
            Self::Killed => matches!(
                damage,
                BatchError::Incomplete { .. } | BatchError::Length { batch_length: 0 }
            ),
            Self::MachineDown => !matches!(damage, BatchError::DecompressedTooLarge { .. }),
        }
    }
}
