//! The transaction coordinator: [`TransactionShard`] on the [`CoordinatorRuntime`], for `__transaction_state`. Also the
//! requests that partition leaders and coordinators send each other.
//!
//! ```text
//!  producer ── first records ──► leader ── admit: AddPartitionsToTxn ──► coordinator ─► __transaction_state
//!  producer ── EndTxn ─────────────────────────────────────────────────► coordinator ─► __transaction_state
//!                                leader ◄── markers: WriteTxnMarkers ─── coordinator
//! ```
//!
//! The two requests travel on the streams of [`rpc::requests`], or are calls within this broker.

mod add;
mod deliver;
mod marker_request;
mod markers;
mod verification;

pub(crate) use add::{AddPartitionsParams, add_batched, find_by_id, find_by_name};
pub(crate) use marker_request::InterBrokerMarkersRequest;
pub(crate) use markers::{response as markers_response, write_requested};
pub(crate) use verification::{PendingVerification, VerificationError};

use std::sync::Arc;
use std::sync::atomic::Ordering;

use config::server::ServerConfig;
use coordinator::transaction::{
    TransactionMetadata, TransactionRequest, TransactionResponse, TransactionSettings,
    TransactionShard,
};
use security::acl::ResourceKind;
use types::ErrorCode;

use self::deliver::TransactionOutbox;
use super::producer_ids::ProducerIdManager;
use super::runtime::{CoordinatorHooks, CoordinatorRuntime, CoordinatorTopic};
use crate::broker_core::BrokerCore;
use crate::partition::VerificationGuard;

/// The key type of transactional ids in `FindCoordinator`.
pub(crate) const KEY_TYPE: i8 = 1;

pub(crate) const fn topic(config: &ServerConfig) -> CoordinatorTopic {
    let keys = &config.transactions;
    CoordinatorTopic {
        partition_count: keys.transaction_state_log_num_partitions,
        replication_factor_key: "transaction.state.log.replication.factor",
        segment_bytes: keys.transaction_state_log_segment_bytes,
        load_buffer_bytes: keys.transaction_state_log_load_buffer_size,
        ..CoordinatorTopic::of::<TransactionShard>(config, KEY_TYPE, ResourceKind::TransactionalId)
    }
}

/// The transactional ids whose partitions this broker leads.
#[derive(Debug)]
pub(crate) struct TransactionCoordinator {
    pub(crate) runtime: Arc<CoordinatorRuntime<TransactionShard>>,
    outbox: Arc<TransactionOutbox>,
}

impl TransactionCoordinator {
    pub(crate) fn new(core: &Arc<BrokerCore>, producer_ids: Arc<ProducerIdManager>) -> Self {
        let config = &core.config;
        let settings = TransactionSettings {
            timeout_max: config.transactions.transaction_max_timeout,
            id_expiration: config.transactions.transactional_id_expiration,
            commit_timeout: config.offsets.offsets_commit_timeout,
        };
        let outbox = Arc::<TransactionOutbox>::default();
        let shared = Arc::clone(&outbox);
        let hooks = CoordinatorHooks::<TransactionShard> {
            perform: Some(Box::new(move |shard, action| {
                shared.perform(&producer_ids, shard, action);
            })),
            // A shard may be active before the image of its election is published. The previous image may lack a new
            // topic, whose partitions would count as deleted and get no marker.
            sees_coming_image: true,
            tasks: &[
                |state| Box::pin(deliver::deliver_markers(state)),
                |state| Box::pin(deliver::reserve_producer_ids(state)),
            ],
            ..CoordinatorHooks::default()
        };
        let runtime = CoordinatorRuntime::new(core, topic(config), settings, hooks);
        Self { runtime, outbox }
    }

    /// Passes the request to the id's shard, which has decided or parked it when this returns.
    ///
    /// # Cancel safety
    /// Dropping the future drops a parked request, but does not undo a decided one.
    pub(crate) fn handle(
        &self,
        id: &str,
        request: TransactionRequest,
    ) -> impl Future<Output = TransactionResponse> + Send + use<> {
        let handled = if id.is_empty() {
            Err(ErrorCode::InvalidRequest)
        } else {
            (self.runtime).handle(id, (id, request), VerificationGuard::UNASKED)
        };
        async move {
            let not_coordinator = TransactionResponse::Refused(ErrorCode::NotCoordinator);
            match handled {
                Ok(response) => response.await.unwrap_or(not_coordinator),
                Err(code) => TransactionResponse::Refused(code),
            }
        }
    }

    /// Calls `show` with every id, under the lock of its shard.
    ///
    /// # Errors
    /// A shard is loading, or another broker may have become its coordinator. `show` has seen all other ids.
    pub(crate) fn for_each(
        &self,
        mut show: impl FnMut(&str, &TransactionMetadata),
    ) -> Result<(), ErrorCode> {
        let mut error = (self.runtime.is_closed()).then_some(ErrorCode::CoordinatorNotAvailable);
        for handle in self.runtime.shards() {
            if !self.runtime.core.has_leader_lease(&handle.partition) {
                error = Some(ErrorCode::CoordinatorNotAvailable);
            }
            handle.inspect(&self.runtime, |runtime| match runtime.active_shard() {
                Ok(shard) => shard.table().iter().for_each(|(id, known)| show(id, known)),
                Err(code) => error = Some(code),
            });
        }
        error.map_or(Ok(()), Err)
    }

    /// How many transactions have timed out since the broker started.
    pub(crate) fn timed_out_count(&self) -> u64 {
        self.outbox.timed_out_count.load(Ordering::Relaxed)
    }
}
