//! Copies groups between partitions of `__consumer_offsets`, on the receiving and on the sending broker.
//!
//! This happens once, when the cluster reaches the level that assigns groups to partitions as Kafka does.
//! [`coordinator::handover`] explains why it is safe.

use std::sync::Arc;
use std::time::Duration;

use coordinator::handover::{MovedGroupsCollector, batches};
use coordinator::runtime::EncodedKeyValue;
use coordinator::{GroupPartitioner, GroupShard, OFFSETS_TOPIC};
use rpc::groups::{GroupMove, GroupMoveError, MovedGroupsSource, MovedRecordsFuture, ask};
use rpc::replication::IncarnationToken;
use tokio::task::yield_now;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};
use types::{ExponentialBackoff, Offset, PartitionIndex};

use super::GroupCoordinator;
use crate::coordinators::runtime::{BatchWriteError, ShardHandle};
use crate::partition::AppendPrecheckError;
use crate::peers::address_of;

/// The largest batch.
const BATCH_BYTES: usize = 1 << 20;
/// The most records above the high watermark. More would delay the commits of the partition's other groups.
const UNREPLICATED_MAX: Offset = 50_000;
/// How often the copy checks whether the followers have caught up.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The backoff between attempts. They fail while the former partition has no leader, or its leader is at the old level.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// How long the copy of one partition may take before it restarts.
const COPY_MAX: Duration = Duration::from_mins(10);

/// Why groups were not copied this time.
#[derive(Debug, thiserror::Error)]
enum GroupCopyError {
    #[error("their former partition {0} has no leader")]
    NoLeader(PartitionIndex),
    #[error(transparent)]
    Refused(#[from] GroupMoveError),
    #[error(transparent)]
    Rpc(#[from] rpc::groups::Error),
    #[error("their new partition is not writable: {0:?}")]
    NotWritable(AppendPrecheckError),
    #[error(transparent)]
    Write(#[from] BatchWriteError),
    #[error("their new partition is being reloaded or has another leader")]
    Interrupted,
    #[error("the copy took longer than {} minutes", COPY_MAX.as_secs() / 60)]
    TooLong,
}

impl GroupCoordinator {
    /// Copies moved groups to the partitions that this broker leads. Never returns.
    ///
    /// # Cancel safety
    /// Cancel-safe: an unfinished copy restarts, on this broker or another.
    pub(super) async fn copy_moved(self: &Arc<Self>) {
        let mut backoff = BACKOFF_MIN;
        let mut has_warned = false;
        loop {
            let mut failure = None;
            let mut lacking_count = 0;
            for shard in self.runtime.shards() {
                let awaited =
                    shard.inspect(&self.runtime, |runtime| runtime.loaded_shard()?.awaited());
                let Some(former) = awaited.flatten() else {
                    continue;
                };
                lacking_count += 1;
                let partition = shard.partition.topic_partition();
                let copied = timeout(COPY_MAX, copy(self, &shard, former)).await;
                match copied.unwrap_or(Err(GroupCopyError::TooLong)) {
                    Ok(count) => {
                        info!(%partition, former, records = count, "copied groups to the partition that Kafka assigns them to");
                        backoff = BACKOFF_MIN;
                    }
                    Err(error) => failure = Some((partition.clone(), error)),
                }
            }
            if lacking_count == 0 {
                (backoff, has_warned) = (BACKOFF_MIN, false);
                self.runtime.shard_loaded.notified().await;
                continue;
            }
            if let Some((partition, error)) = failure
                && backoff == BACKOFF_MAX
                && !has_warned
            {
                warn!(%partition, %error, "cannot copy groups to their new partition yet; they are unavailable until then");
                has_warned = true;
            }
            sleep(backoff).await;
            backoff = ExponentialBackoff::new(BACKOFF_MIN, BACKOFF_MAX).after(backoff);
        }
    }
}

/// Copies the groups that `former` kept. Returns how many records they had.
async fn copy(
    groups: &Arc<GroupCoordinator>,
    shard: &Arc<ShardHandle<GroupShard>>,
    former: PartitionIndex,
) -> Result<usize, GroupCopyError> {
    check_writable(shard)?;
    let request = GroupMove {
        topic_id: shard.partition.key().0,
        former,
        partition: shard.partition.topic_partition().partition,
    };
    let records = match FormerLeader::of(groups, former).ok_or(GroupCopyError::NoLeader(former))? {
        FormerLeader::Here => read_moved(groups, request).await?,
        FormerLeader::At(address, token) => {
            ask(&groups.runtime.core.dialler.to(address), token, request).await?
        }
    };
    let count = records.len();
    // An operator may have made segments small, and a batch has to fit into one.
    let batch_bytes = groups
        .runtime
        .settings
        .load()
        .batch_bytes_max
        .min(BATCH_BYTES);
    let mut batches = batches(records, former, batch_bytes).into_iter().peekable();
    while let Some(batch) = batches.next() {
        let is_last = batches.peek().is_none();
        let end_offset = append_moved(groups, shard, former, batch, is_last)?;
        while !is_last && end_offset > shard.high_watermark() + UNREPLICATED_MAX {
            check_writable(shard)?;
            sleep(POLL_INTERVAL).await;
        }
        // Connections may share this thread.
        yield_now().await;
    }
    Ok(count)
}

/// The leader of the partition that groups are copied from.
enum FormerLeader {
    Here,
    /// Another broker's inter-broker address and token.
    At(String, IncarnationToken),
}

impl FormerLeader {
    fn of(groups: &GroupCoordinator, partition: PartitionIndex) -> Option<Self> {
        let image = groups.runtime.core.metadata_cache.newest();
        let leader = image.topic(OFFSETS_TOPIC)?.partition(partition)?.leader?;
        if leader == groups.runtime.core.config.node_id {
            return Some(Self::Here);
        }
        let broker = image.broker(leader)?;
        let address = address_of(
            broker,
            &groups.runtime.core.config.listeners.inter_broker_name,
        )?;
        Some(Self::At(address, IncarnationToken::of(broker.incarnation)))
    }
}

/// Appends one batch of the groups from `former`, and returns its end offset (exclusive). The last batch reloads the shard.
fn append_moved(
    groups: &GroupCoordinator,
    shard: &ShardHandle<GroupShard>,
    former: PartitionIndex,
    batch: Vec<EncodedKeyValue>,
    is_last: bool,
) -> Result<Offset, GroupCopyError> {
    let appended = shard.with_runtime(&groups.runtime, |runtime, writer, cx| {
        if runtime.loaded_shard().and_then(GroupShard::awaited) != Some(former) {
            return Err(GroupCopyError::Interrupted);
        }
        check_writable(shard)?;
        let end_offset = writer.try_append(batch.into_iter().map(Ok), cx.now.wall_ms)?;
        if is_last {
            runtime.reload(writer);
        }
        Ok(end_offset)
    });
    appended.unwrap_or(Err(GroupCopyError::Interrupted))
}

fn check_writable(shard: &ShardHandle<GroupShard>) -> Result<(), GroupCopyError> {
    let writable = shard.partition.check_append(shard.elected_epoch);
    writable.map_err(GroupCopyError::NotWritable)
}

/// Serves other brokers the groups that have moved away from partitions that this broker leads.
#[derive(Debug)]
pub(crate) struct MovedGroupsService {
    groups: Arc<GroupCoordinator>,
}

impl MovedGroupsService {
    pub(crate) const fn new(groups: Arc<GroupCoordinator>) -> Self {
        Self { groups }
    }
}

impl MovedGroupsSource for MovedGroupsService {
    fn moved(&self, token: IncarnationToken, request: GroupMove) -> MovedRecordsFuture {
        let groups = Arc::clone(&self.groups);
        Box::pin(async move {
            let own = groups
                .runtime
                .core
                .metadata_cache
                .newest()
                .broker(groups.runtime.core.config.node_id)
                .map(|broker| broker.incarnation);
            if own.is_none_or(|incarnation| token != IncarnationToken::of(incarnation)) {
                return Err(GroupMoveError::NotAllowed);
            }
            read_moved(&groups, request).await
        })
    }
}

async fn read_moved(
    groups: &Arc<GroupCoordinator>,
    request: GroupMove,
) -> Result<Vec<EncodedKeyValue>, GroupMoveError> {
    let not_now = |reason: &str| GroupMoveError::NotNow(reason.to_owned());
    let shard = groups.runtime.shard(request.former);
    let shard = shard.filter(|shard| shard.partition.key().0 == request.topic_id);
    let shard = shard.ok_or_else(|| not_now("the broker does not lead their former partition"))?;
    // One at a time: each takes a thread of few, and as much memory as the groups have.
    let permit = Arc::clone(&groups.handing_over).try_acquire_owned();
    let permit = permit
        .map_err(|_taken| not_now("the broker is sending the groups of another partition"))?;
    let read = {
        let groups = Arc::clone(groups);
        move || {
            let _permit = permit;
            // From then on all records of these groups are below the high watermark, and no more are written.
            let is_released = shard.inspect(&groups.runtime, |runtime| {
                runtime
                    .active_shard()
                    .is_ok_and(GroupShard::has_released_moved_groups)
            });
            if is_released != Some(true) {
                return Err("their former partition is being loaded".to_owned());
            }
            let partitioner = GroupPartitioner::of(&groups.runtime.core.metadata_cache.newest());
            let partitioner = partitioner.ok_or("the topic was deleted")?;
            let mut moved = MovedGroupsCollector::new(partitioner, request.partition);
            let end_offset = shard.high_watermark();
            let scanned = groups
                .runtime
                .scan(&shard, end_offset, |entry| moved.read(entry));
            scanned.map_err(|error| error.to_string())?;
            Ok(moved.into_records())
        }
    };
    let reading = groups.runtime.core.workers.run(read);
    let reading = reading.map_err(|_busy| not_now("the broker's worker threads are overloaded"))?;
    let records = reading
        .await
        .map_err(|_stopped| not_now("the broker is shutting down"))?;
    records.map_err(GroupMoveError::NotNow)
}
