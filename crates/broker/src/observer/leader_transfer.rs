//! Lets a new leader catch up before a planned leader change takes effect, so that no record with `acks=1` is lost.
//!
//! ```text
//!  former leader:  hold producers ─► the new leader has their records ─► release ─► apply the entry
//!  new leader:     hold producers ─► LeaderTransferRequest ◄─────────── response ─► apply the entry
//! ```
//!
//! Both only delay an entry of the metadata log, as a slow network could. So no guarantee depends on this wait, and it covers
//! every way in which the controller changes a leader.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use metadata::feature::RaudalVersion;
use metadata::{MetadataDelta, MetadataImage, MetadataOffset};
use replication::PartitionKey;
use rpc::proto::requests::v1::LeaderTransferRequest;
use tokio::time::{Instant, sleep, timeout_at};
use tracing::warn;
use types::{InternalTopic, LeaderEpoch, NodeId, Offset};

use crate::broker_core::BrokerCore;

use crate::partition::Partition;

/// Later entries wait too, so a wait ends after this long without progress.
const IDLE_MAX: Duration = Duration::from_millis(1500);
/// After that has happened, this limit applies for a while. Many entries may concern a broker that hangs, and precede its fencing.
const HURRIED_IDLE_MAX: Duration = Duration::from_millis(100);
const HURRY_TIME: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// The leaderships that one metadata entry moves between this broker and another one, while both work.
#[derive(Debug, Default)]
pub(super) struct PlannedTransfers {
    partitions: HashSet<PartitionKey>,
    outgoing: Vec<OutgoingTransfer>,
    former_leaders: BTreeSet<NodeId>,
}

#[derive(Debug)]
struct OutgoingTransfer {
    partition: Arc<Partition>,
    successor: NodeId,
    next_epoch: LeaderEpoch,
    /// The number of offsets that the successor lacks.
    lag: Offset,
}

/// How long one wait may take.
#[derive(Clone, Copy)]
struct WaitLimits {
    idle: Duration,
    end: Instant,
}

impl WaitLimits {
    fn after_progress(self) -> Instant {
        self.end.min(Instant::now() + self.idle)
    }
}

impl PlannedTransfers {
    pub(super) fn between(
        core: &BrokerCore,
        (before, after): (&MetadataImage, &MetadataImage),
        delta: &MetadataDelta,
    ) -> Self {
        let (local, mut transfers) = (core.node_id(), Self::default());
        // A failover must not wait for the broker that has failed.
        let works = |id: NodeId| {
            let broker = after.broker(id);
            broker.is_some_and(|broker| {
                !broker.fenced && RaudalVersion::awaits_former_leaders(broker)
            }) && !after.is_sick(id)
        };
        let topics = delta.topics.iter();
        // The coordinators always wait for the high watermark.
        for (&topic_id, topic) in
            topics.filter(|(_, topic)| InternalTopic::named(&topic.name).is_none())
        {
            for &index in &topic.partitions {
                if let Some(old) = before.partition(topic_id, index)
                    && let Some(new) = after.partition(topic_id, index)
                    && let (Some(former), Some(successor)) = (old.leader, new.leader)
                    && (former == local) != (successor == local)
                    && works(former)
                    && works(successor)
                    && let Some(partition) = core.partitions.get(topic_id, index)
                    // There, `acks=1` waits for the high watermark.
                    && !partition.settings().config.remote.replication_enable
                {
                    transfers.partitions.insert((topic_id, index));
                    if former == local {
                        transfers.outgoing.push(OutgoingTransfer {
                            partition,
                            successor,
                            next_epoch: new.leader_epoch,
                            lag: Offset::MAX,
                        });
                    } else {
                        transfers.former_leaders.insert(former);
                    }
                }
            }
        }
        transfers
    }

    /// Returns once the entry at `offset` may be applied. `failed_at` is when a wait has last ended without success.
    pub(super) async fn prepare(
        self,
        core: &BrokerCore,
        offset: MetadataOffset,
        failed_at: &mut Option<Instant>,
    ) {
        if self.partitions.is_empty() {
            return core.leader_transfers.release(offset);
        }
        core.leader_transfers.begin(offset, self.partitions);
        let is_hurried = failed_at.is_some_and(|time| time.elapsed() < HURRY_TIME);
        let limits = WaitLimits {
            idle: if is_hurried {
                HURRIED_IDLE_MAX
            } else {
                IDLE_MAX
            },
            // No in-sync replica is further behind.
            end: Instant::now() + core.config.replication.replica_lag_time_max,
        };
        let outgoing = async {
            let is_complete = await_successors(self.outgoing, limits).await;
            core.leader_transfers.release(offset);
            is_complete
        };
        let former_leaders = self.former_leaders.iter();
        let incoming =
            join_all(former_leaders.map(|node| await_release(core, *node, offset, limits)));
        let (is_complete, released) = tokio::join!(outgoing, incoming);
        if !is_complete || released.contains(&false) {
            *failed_at = Some(Instant::now());
        }
    }
}

/// Returns whether all have caught up.
async fn await_successors(mut outgoing: Vec<OutgoingTransfer>, limits: WaitLimits) -> bool {
    let mut deadline = limits.after_progress();
    loop {
        outgoing.retain_mut(|transfer| {
            let lag = transfer
                .partition
                .prepare_transfer(transfer.successor, transfer.next_epoch);
            if let Some(lag) = lag.filter(|lag| *lag < transfer.lag) {
                (transfer.lag, deadline) = (lag, limits.after_progress());
            }
            transfer.lag > 0
        });
        let Some(first) = outgoing.first() else {
            return true;
        };
        if Instant::now() >= deadline {
            warn!(
                partition = %first.partition.topic_partition(), successor = %first.successor, partition_count = outgoing.len(),
                "the new leader does not catch up; the last records with acks=1 may be lost"
            );
            return false;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns whether the former leader has released its partitions.
async fn await_release(
    core: &BrokerCore,
    former: NodeId,
    metadata_offset: MetadataOffset,
    limits: WaitLimits,
) -> bool {
    let request = LeaderTransferRequest { metadata_offset };
    let mut deadline = limits.after_progress();
    while let Ok(Some(response)) = timeout_at(
        deadline,
        core.peers
            .call_private(core.broker_epoch(), former, &request),
    )
    .await
    {
        if response.is_released {
            return true;
        }
        if response.is_waiting {
            deadline = limits.after_progress();
        }
    }
    warn!(broker = %former, "the former leader does not respond; its last records with acks=1 may be lost");
    false
}
