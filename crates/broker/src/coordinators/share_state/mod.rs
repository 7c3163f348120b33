//! The share coordinator: [`ShareStateShard`] on the [`CoordinatorRuntime`], for `__share_group_state`.
//!
//! Partition leaders and group coordinators reach it through the [`persister`]. Requests to another broker travel on the
//! streams of [`rpc::requests`], and are served by [`service`].

pub(crate) mod persister;
mod remote;
pub(crate) mod service;

use std::sync::Arc;

use config::server::ServerConfig;
use coordinator::share_state::{
    ShareStateAction, ShareStateRequest, ShareStateResponse, ShareStateSettings, ShareStateShard,
};
use security::acl::ResourceKind;
use tracing::{debug, warn};
use types::{ErrorCode, PartitionIndex, SharePartitionKey, Uuid};

use super::runtime::{CoordinatorHooks, CoordinatorRuntime, CoordinatorTopic, ShardHandle};
use crate::broker_core::BrokerCore;
use crate::executor::workers::WorkerPool;
use crate::partition::{DeleteRecordsError, VerificationGuard};

/// The key type of share partitions in `FindCoordinator`.
pub(crate) const KEY_TYPE: i8 = 2;

pub(crate) const fn topic(config: &ServerConfig) -> CoordinatorTopic {
    let keys = &config.share_coordinator;
    CoordinatorTopic {
        partition_count: keys.share_coordinator_state_topic_num_partitions,
        replication_factor_key: "share.coordinator.state.topic.replication.factor",
        segment_bytes: keys.share_coordinator_state_topic_segment_bytes,
        load_buffer_bytes: keys.share_coordinator_load_buffer_size,
        // Only the coordinator knows which records are obsolete.
        cleanup_configs: &[
            ("cleanup.policy", "delete"),
            ("retention.ms", "-1"),
            ("retention.bytes", "-1"),
        ],
        ..CoordinatorTopic::of::<ShareStateShard>(config, KEY_TYPE, ResourceKind::Cluster)
    }
}

/// Whether a key of `FindCoordinator` has the form `group:topic id:partition`. The group may contain colons.
pub(crate) fn is_valid_key(key: &str) -> bool {
    let mut parts = key.rsplitn(3, ':');
    let (Some(partition), Some(topic_id), Some(group)) = (parts.next(), parts.next(), parts.next())
    else {
        return false;
    };
    partition.parse::<PartitionIndex>().is_ok()
        && topic_id.parse::<Uuid>().is_ok()
        && !group.trim().is_empty()
}

/// The state of the share partitions whose partitions of `__share_group_state` this broker leads.
#[derive(Debug)]
pub(crate) struct ShareCoordinator {
    pub(crate) runtime: Arc<CoordinatorRuntime<ShareStateShard>>,
}

impl ShareCoordinator {
    pub(crate) fn new(core: &Arc<BrokerCore>) -> Self {
        let keys = &core.config.share_coordinator;
        let updates = keys.share_coordinator_snapshot_update_records_per_snapshot;
        let settings = ShareStateSettings {
            updates_per_snapshot: u32::try_from(updates).unwrap_or(0),
            cold_snapshot_interval: keys.share_coordinator_cold_partition_snapshot_interval,
            prune_interval: keys.share_coordinator_state_topic_prune_interval,
            commit_timeout: keys.share_coordinator_write_timeout,
        };
        let workers = Arc::clone(&core.workers);
        let hooks = CoordinatorHooks::<ShareStateShard> {
            perform: Some(Box::new(move |shard, action| {
                perform(&workers, shard, action);
            })),
            ..CoordinatorHooks::default()
        };
        let runtime = CoordinatorRuntime::new(core, topic(&core.config), settings, hooks);
        Self { runtime }
    }

    /// Passes the request to its shard, which has applied it when this returns. `name` is the key as a string.
    ///
    /// # Cancel safety
    /// Dropping the future does not undo the request.
    fn handle(
        &self,
        name: &str,
        key: &SharePartitionKey,
        request: &ShareStateRequest,
    ) -> impl Future<Output = ShareStateResponse> + Send + use<> {
        let handled = (self.runtime).handle(name, (key, request), VerificationGuard::UNASKED);
        async move { handled?.await.unwrap_or(Err(ErrorCode::NotCoordinator)) }
    }
}

/// Moves the log start offset on a worker, because that may write a checkpoint.
fn perform(workers: &WorkerPool, shard: &ShardHandle<ShareStateShard>, action: ShareStateAction) {
    let ShareStateAction::Prune(offset) = action;
    let partition = Arc::clone(&shard.partition);
    let job = move || match partition.delete_before(Some(offset)) {
        Ok(_) | Err(DeleteRecordsError::Denied(_)) => {}
        Err(error) => {
            let partition = partition.topic_partition();
            warn!(%partition, offset, ?error, "failed to prune the share coordinator's log");
        }
    };
    if workers.run(job).is_err() {
        debug!("skipped pruning the share coordinator's log: no worker is available");
    }
}
