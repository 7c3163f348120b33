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
use types::{InternalTopic, LeaderEpoch, NodeId};

use crate::broker_core::BrokerCore;
use crate::metadata_cache::leader_transfers::WAIT_MAX;
use crate::partition::Partition;

/// Later entries wait too, so the wait ends this long before the broker's lease would.
const LEASE_MARGIN: Duration = Duration::from_secs(1);
const WAIT_MIN: Duration = Duration::from_millis(100);
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// The leaderships that one metadata entry moves between this broker and another one, while both work.
#[derive(Debug, Default)]
pub(super) struct PlannedTransfers {
    partitions: HashSet<PartitionKey>,
    /// Each with its successor, and the successor's epoch.
    outgoing: Vec<(Arc<Partition>, NodeId, LeaderEpoch)>,
    former_leaders: BTreeSet<NodeId>,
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
                        transfers
                            .outgoing
                            .push((partition, successor, new.leader_epoch));
                    } else {
                        transfers.former_leaders.insert(former);
                    }
                }
            }
        }
        transfers
    }

    /// Returns once the entry at `offset` may be applied.
    pub(super) async fn prepare(mut self, core: &BrokerCore, offset: MetadataOffset) {
        if self.partitions.is_empty() {
            return core.leader_transfers.release(offset);
        }
        core.leader_transfers.begin(offset, self.partitions);
        let wait = core
            .lease
            .remaining(&*core.clock)
            .saturating_sub(LEASE_MARGIN);
        let deadline = Instant::now() + wait.clamp(WAIT_MIN, WAIT_MAX);
        let request = LeaderTransferRequest {
            metadata_offset: offset,
        };
        let call = |node: &NodeId| {
            core.peers
                .call_private(core.broker_epoch(), *node, &request)
        };
        let responses = timeout_at(deadline, join_all(self.former_leaders.iter().map(call)));
        let give_up = async {
            loop {
                (self.outgoing).retain(|(partition, successor, epoch)| {
                    !partition.prepare_transfer(*successor, *epoch)
                });
                if self.outgoing.is_empty() || Instant::now() >= deadline {
                    break;
                }
                sleep(POLL_INTERVAL).await;
            }
            core.leader_transfers.release(offset);
        };
        let (responses, ()) = tokio::join!(responses, give_up);
        if let Some((partition, successor, _)) = self.outgoing.first() {
            warn!(
                partition = %partition.topic_partition(), %successor, partition_count = self.outgoing.len(),
                "the new leader has not caught up in time; the last records with acks=1 may be lost"
            );
        }
        if responses.is_err() {
            warn!(
                brokers = ?self.former_leaders,
                "a former leader has not responded in time; its last records with acks=1 may be lost"
            );
        }
    }
}
