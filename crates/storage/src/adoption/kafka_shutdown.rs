//! The ways in which Kafka ends, and the damage that each can leave.

use protocol::records::BatchError;

/// How Kafka's last run has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KafkaShutdown {
    /// It has closed its logs.
    Clean {
        /// Of its registration. Kafka before 3.7 does not say.
        broker_epoch: Option<i64>,
    },
    /// Only the process died: all that it has written is there.
    Killed,
    /// What was not durable may be lost.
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
