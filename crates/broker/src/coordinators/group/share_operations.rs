//! Performs the operations of share groups on their state, through the share coordinator.

use std::sync::Arc;
use std::time::Duration;

use coordinator::{ShareStateOperation, ShareStateOperationKind};
use futures_util::{StreamExt as _, stream};
use protocol::messages::read_share_group_state_summary::PartitionResult;
use rpc::transport::should_log;
use tokio::time::sleep;
use tracing::warn;
use types::{ErrorCode, Offset, SharePartitionKey, TopicPartition};

use super::actions::GroupShardHandle;
use super::end_offsets;
use crate::coordinators::BrokerCoordinators;
use crate::coordinators::share_state::persister;
use crate::local_events;

/// The most concurrent calls to the share coordinator for one operation or one request.
pub(super) const CALLS_MAX: usize = 256;
/// How often a running operation checks that this broker is still its group's coordinator.
const LEASE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

pub(super) async fn perform(
    state: &Arc<BrokerCoordinators>,
    shard: Arc<GroupShardHandle>,
    operation: ShareStateOperation,
) {
    let task = ShareOperationTask {
        state,
        shard: &shard,
        operation: &operation,
    };
    let calls =
        stream::iter(operation.partitions.clone()).map(|(topic_id, partition, start_offset)| {
            let group = Arc::clone(&operation.group);
            task.call(
                SharePartitionKey {
                    group,
                    topic_id,
                    partition,
                },
                start_offset,
            )
        });
    let results = calls
        .buffered(CALLS_MAX)
        .map(|result| result.err().unwrap_or_default());
    // The persister retries by itself, and must stop when another broker may have taken over.
    let codes: Vec<ErrorCode> = tokio::select! {
        biased;
        code = task.lease_ended() => vec![code; operation.partitions.len()],
        codes = results.collect() => codes,
    };
    let mut results = operation.partitions.iter().zip(&codes);
    if let Some(((topic_id, partition, _), code)) =
        results.find(|(_, code)| ![ErrorCode::None, ErrorCode::NotCoordinator].contains(code))
        && should_log("share group state", &code.to_string())
    {
        let (group, kind) = (&operation.group, operation.kind);
        warn!(?group, ?kind, %topic_id, partition, %code, "an operation on the state of a share group failed and will be retried");
    }
    shard.with_runtime(&state.groups.runtime, |runtime, writer, cx| {
        runtime.execute(writer, cx, |shard, step| {
            shard.on_share_state_completed(step, &operation, &codes)
        });
    });
}

#[derive(Clone, Copy)]
struct ShareOperationTask<'a> {
    state: &'a Arc<BrokerCoordinators>,
    shard: &'a GroupShardHandle,
    operation: &'a ShareStateOperation,
}

impl ShareOperationTask<'_> {
    /// Checks that this broker is certainly the group's coordinator, and that the group still awaits the operation.
    fn check_lease(self) -> Result<(), ErrorCode> {
        let coordinator = &self.state.groups.runtime;
        let is_awaited = self.shard.inspect(coordinator, |runtime| {
            (runtime.active_shard()).is_ok_and(|shard| shard.awaits_share_state(self.operation))
        });
        if is_awaited == Some(true) && coordinator.core.has_leader_lease(&self.shard.partition) {
            Ok(())
        } else {
            Err(ErrorCode::NotCoordinator)
        }
    }

    async fn lease_ended(self) -> ErrorCode {
        loop {
            if let Err(code) = self.check_lease() {
                return code;
            }
            sleep(LEASE_CHECK_INTERVAL).await;
        }
    }

    async fn call(self, key: SharePartitionKey, start_offset: Offset) -> Result<(), ErrorCode> {
        let Self {
            state, operation, ..
        } = self;
        if operation.kind == ShareStateOperationKind::Delete {
            self.check_lease()?;
            return persister::delete(state, &key).await;
        }
        let stored = persister::read_summary(state, &key).await?;
        match (operation.kind, has_state(&stored)) {
            (ShareStateOperationKind::Verify, false) => {
                Box::pin(self.recreate(&key, start_offset)).await
            }
            // An earlier attempt has created it, possibly for a reset whose start offset must stay.
            (ShareStateOperationKind::Verify | ShareStateOperationKind::Initialize, true) => Ok(()),
            _ => {
                self.check_lease()?;
                // The stored epoch is the greater one only if `__consumer_offsets` was restored or recreated.
                let epoch = operation
                    .state_epoch
                    .max(stored.state_epoch.saturating_add(1));
                persister::initialize(state, &key, epoch, start_offset).await
            }
        }
    }

    /// Recreates lost state at the log start offset, or at `fallback` if that is unknown.
    async fn recreate(self, key: &SharePartitionKey, fallback: Offset) -> Result<(), ErrorCode> {
        let state = self.state;
        let partition = std::iter::once((key.topic_id, key.partition));
        let log_starts = end_offsets::fetch_starts(state, partition).await;
        let start_offset = log_starts.into_values().next().unwrap_or(fallback);
        self.check_lease()?;
        // State epoch 0 replaces nothing, so a stale summary or a concurrent reset is harmless.
        persister::initialize(state, key, 0, start_offset).await?;
        if let Some(topic) = state.core.image().topic_by_id(key.topic_id) {
            let partition = TopicPartition::new(&**topic.name(), key.partition);
            warn!(group = ?key.group, %partition, start_offset, "the state of a share partition was lost");
            let event = local_events::share_state_lost(&partition, &key.group, start_offset);
            state.core.events.record(event);
        }
        Ok(())
    }
}

const fn has_state(summary: &PartitionResult) -> bool {
    summary.state_epoch > 0 || summary.start_offset >= 0
}
