//! The group, transaction and share coordinators, and the runtime that they run on.
//!
//! To add a coordinator:
//!
//! 1. Implement [`coordinator::runtime::CoordinatorShard`] in the pure crate.
//! 2. Add its [`runtime::CoordinatorRuntime`] to the list in [`BrokerCoordinators::runtimes`]. The broker then loads and
//!    unloads its shards, runs its timers, finds it in `FindCoordinator` and creates its topic.
//! 3. Call [`runtime::CoordinatorRuntime::handle`] from the handlers of its APIs.
//!
//! `tests/coordinators.rs` does this for a toy coordinator.

pub(crate) mod group;
pub(crate) mod producer_ids;
pub(crate) mod runtime;
pub(crate) mod share_state;
pub(crate) mod transaction;

use std::sync::Arc;

use self::group::GroupCoordinator;
use self::producer_ids::ProducerIdManager;
use self::runtime::AnyCoordinator;
use self::share_state::ShareCoordinator;
use self::transaction::TransactionCoordinator;
use crate::auto_create::AutoTopicCreationManager;
use crate::broker_core::BrokerCore;

/// The coordinators of one broker, and what their background tasks use.
pub(crate) struct BrokerCoordinators {
    pub(crate) core: Arc<BrokerCore>,
    pub(crate) auto_create: Arc<AutoTopicCreationManager>,
    pub(crate) producer_ids: Arc<ProducerIdManager>,
    pub(crate) groups: Arc<GroupCoordinator>,
    pub(crate) transactions: TransactionCoordinator,
    pub(crate) share_state: ShareCoordinator,
}

impl BrokerCoordinators {
    pub(crate) fn new(core: &Arc<BrokerCore>, auto_create: &Arc<AutoTopicCreationManager>) -> Self {
        let producer_ids = Arc::new(ProducerIdManager::new());
        Self {
            core: Arc::clone(core),
            auto_create: Arc::clone(auto_create),
            groups: GroupCoordinator::new(core),
            transactions: TransactionCoordinator::new(core, Arc::clone(&producer_ids)),
            share_state: ShareCoordinator::new(core),
            producer_ids,
        }
    }

    /// Every coordinator, for what the broker does with all of them alike.
    pub(crate) fn runtimes(&self) -> Vec<Arc<dyn AnyCoordinator>> {
        vec![
            Arc::clone(&self.groups.runtime) as _,
            Arc::clone(&self.transactions.runtime) as _,
            Arc::clone(&self.share_state.runtime) as _,
        ]
    }

    /// See [`ProducerIdManager::reserve`].
    pub(crate) async fn reserve_producer_ids(&self) -> Result<(), rpc::Error> {
        let broker = (self.core.node_id(), self.core.broker_epoch());
        let timeout = self.core.config.sockets.request_timeout;
        self.producer_ids
            .reserve(&self.core.controllers, broker, timeout)
            .await
    }
}
