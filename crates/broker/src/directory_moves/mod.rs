//! Moves replicas between this broker's log directories, and keeps new ones out of cordoned directories.
//! Kafka: `ReplicaAlterLogDirsManager`. [`storage::FutureLog`] makes a move safe against crashes.
//!
//! ```text
//!  AlterReplicaLogDirs ─┐
//!  the balancer ────────┴─► queue ─► the target's mover thread: copy, exchange ─► AssignDirectories
//! ```

mod assignments;
pub(crate) mod cordon;
pub(crate) mod mover;
mod queue;
mod requests;
mod usage;

use std::sync::Arc;

use self::assignments::DirectoryQueue;
use self::queue::DirectoryMoveQueue;
use crate::broker_core::BrokerCore;

pub(crate) use assignments::assign_directories;
pub(crate) use requests::{ongoing, resume_for_operator, start_for_balancer, start_for_operator};
pub(crate) use usage::directory_models;

/// The moves of one broker, and the directories that it has yet to report to the controller.
#[derive(Debug)]
pub(crate) struct DirectoryMoveManager {
    pub(crate) core: Arc<BrokerCore>,
    pub(crate) queue: DirectoryMoveQueue,
    pub(crate) assignments: DirectoryQueue,
}

impl DirectoryMoveManager {
    pub(crate) fn new(core: &Arc<BrokerCore>) -> Self {
        Self {
            core: Arc::clone(core),
            queue: DirectoryMoveQueue::default(),
            assignments: DirectoryQueue::default(),
        }
    }
}
