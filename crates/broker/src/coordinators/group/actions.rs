//! Performs the actions of group shards, outside their locks.

use std::sync::Arc;

use coordinator::{GroupShard, GroupShardAction};
use events::EventCode;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tracing::warn;

use super::{end_offsets, share_operations};
use crate::coordinators::BrokerCoordinators;
use crate::coordinators::runtime::ShardHandle;
use crate::local_events;

pub(super) type GroupShardHandle = ShardHandle<GroupShard>;

/// The actions that shards have left to the coordinator's task. A share group has one operation at a time, besides a
/// verification, and a shard adds the others once for each check of its offsets.
#[derive(Debug, Default)]
pub(super) struct GroupActionQueue {
    /// No other lock is taken under this one.
    queued: Mutex<Vec<(Arc<GroupShardHandle>, GroupShardAction)>>,
    is_filled: Notify,
}

impl GroupActionQueue {
    pub(super) fn push(&self, shard: &GroupShardHandle, action: GroupShardAction) {
        let entry = shard.shared().map(|shard| (shard, action));
        self.queued.lock().extend(entry);
        self.is_filled.notify_one();
    }
}

/// Never returns. The next coordinator repeats the calls that are running when the future is dropped.
pub(super) async fn run(state: &Arc<BrokerCoordinators>) {
    let queue = &state.groups.actions;
    let mut running = FuturesUnordered::new();
    loop {
        tokio::select! {
            () = queue.is_filled.notified() => {
                let queued = std::mem::take(&mut *queue.queued.lock());
                for (shard, action) in queued {
                    running.push(perform(state, shard, action));
                }
            }
            Some(()) = running.next() => {}
        }
    }
}

async fn perform(
    state: &Arc<BrokerCoordinators>,
    shard: Arc<GroupShardHandle>,
    action: GroupShardAction,
) {
    match action {
        GroupShardAction::ShareState(operation) => {
            Box::pin(share_operations::perform(state, shard, operation)).await;
        }
        GroupShardAction::FetchLogStartOffsets(partitions) => {
            let fetched = Box::pin(end_offsets::fetch_starts(state, partitions.into_iter())).await;
            let log_starts = fetched.into_iter().collect();
            shard.with_runtime(&state.groups.runtime, |runtime, writer, cx| {
                runtime.execute(writer, cx, |shard, _| {
                    shard.on_log_start_offsets(log_starts);
                    Ok(())
                });
            });
        }
        GroupShardAction::ReportEviction(eviction) => {
            let event = local_events::offsets_evicted(&eviction);
            warn!(
                group = ?eviction.group,
                offsets = eviction.offset_count,
                event = %EventCode::OffsetsEvicted,
                "deleted the offsets of an idle group because of raudal.offsets.idle.groups.max"
            );
            state.core.events.record(event);
        }
    }
}
