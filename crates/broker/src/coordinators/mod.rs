//! The group, transaction and share coordinators, and the runtime that they run on.
//!
//! To add a coordinator:
//!
//! 1. Implement [`coordinator::runtime::CoordinatorShard`] in the pure crate.
//! 2. Add its [`runtime::CoordinatorRuntime`] to the list `coordinators` in [`crate::state::BrokerState::new`]. The broker then
//!    loads and unloads its shards, runs its timers, finds it in `FindCoordinator` and creates its topic.
//! 3. Call [`runtime::CoordinatorRuntime::handle`] from the handlers of its APIs.
//!
//! `tests/coordinators.rs` does this for a toy coordinator.

pub(crate) mod group;
pub(crate) mod producer_ids;
pub(crate) mod runtime;
pub(crate) mod share_state;
pub(crate) mod transaction;
