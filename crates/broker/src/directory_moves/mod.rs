//! Moves replicas between this broker's log directories, and keeps new ones out of cordoned directories.
//! Kafka: `ReplicaAlterLogDirsManager`. [`storage::FutureLog`] makes a move safe against crashes.
//!
//! ```text
//!  AlterReplicaLogDirs ─┐
//!  the balancer ────────┴─► queue ─► the target's mover thread: copy, exchange ─► AssignDirectories
//! ```

pub(crate) mod cordon;
pub(crate) mod mover;
mod queue;
mod requests;
mod usage;

pub(crate) use queue::DirectoryMoveQueue;
pub(crate) use requests::{ongoing, resume_for_operator, start_for_balancer, start_for_operator};
pub(crate) use usage::directory_models;
