//! Asks each broker which records it has lost or discarded, which logs it cannot use, and why partitions cannot be recovered.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use client::Admin;
use client::admin::ClusterDescription;
use client::metadata::Cluster;
use futures_util::future::join_all;
use futures_util::{StreamExt as _, stream};
use rpc::audit::{MissingRecords, PartitionId};
use tokio::time::{sleep, timeout};
use types::{LeaderEpoch, Offset, TopicPartition};

use crate::{RAUDAL_VERSION, UncheckedReport, loss_reports};

/// From this level of `raudal.version`, an unclean election accepts a loss in a partition that has a leader.
const ACCEPTS_LOSS_LEVEL: i16 = 15;
/// How many notes about discarded records are compared with their leaders at once.
const CHECKS_AT_ONCE: usize = 64;

/// Records that a replica should have and has lost.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReplicaDataLoss {
    /// The replica's partition.
    pub partition: TopicPartition,
    /// The replica's broker.
    pub broker: i32,
    /// The first missing offset.
    pub from_offset: Offset,
    /// The end of the missing range (exclusive).
    pub end_offset: Offset,
}

/// What the live brokers know about lost records.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClusterDataLoss {
    /// Records whose segment files are missing or damaged, in order of partition.
    pub missing: Vec<ReplicaDataLoss>,
    /// Records that a broker has truncated or set aside, and that the partition's leader does not have, in order of
    /// partition.
    pub discarded: Vec<ReplicaDataLoss>,
    /// How many further ranges of discarded records could not be compared with their leaders' logs.
    pub unchecked_count: usize,
    /// Why the controller leaves partitions without a complete replica offline.
    pub recovery_blockers: Vec<String>,
    /// By broker, the replicas whose logs cannot be opened or written, although their log directories are online.
    pub offline: BTreeMap<i32, Vec<TopicPartition>>,
    /// The live brokers whose reports are not included.
    pub unchecked_brokers: Vec<UncheckedReport>,
    /// Whether a loss is reported that can be accepted only after `kcli cluster upgrade`.
    pub needs_upgrade: bool,
}

/// Asks all live brokers, which needs `Describe` on the cluster.
///
/// # Cancel safety
/// Cancel-safe.
pub async fn data_loss(
    admin: &Admin,
    cluster: &ClusterDescription,
    topics: &Cluster,
    within: Duration,
) -> ClusterDataLoss {
    let up = cluster.brokers.iter().filter(|b| b.is_fenced != Some(true));
    let requests = up.map(|described| async move {
        let broker = &described.broker;
        (
            broker.id,
            loss_reports::of_broker(admin, broker, within).await,
        )
    });
    let names: HashMap<_, _> = (topics.topics.values())
        .map(|topic| (topic.id, &*topic.name))
        .collect();
    // The records of a deleted topic are left out.
    let name_of = |id: PartitionId| {
        Some(TopicPartition::new(
            *names.get(&id.topic_id.0)?,
            id.partition,
        ))
    };
    let named = |broker, records: MissingRecords| {
        Some(ReplicaDataLoss {
            partition: name_of(records.partition)?,
            broker,
            from_offset: records.from_offset,
            end_offset: records.end_offset,
        })
    };
    let mut loss = ClusterDataLoss::default();
    let mut discarded = Vec::new();
    for (broker, report) in join_all(requests).await {
        let report = match report {
            Ok(report) => report,
            Err(unchecked) => {
                loss.unchecked_brokers.push(unchecked);
                continue;
            }
        };
        let missing = report.missing.into_iter();
        (loss.missing).extend(missing.filter_map(|records| named(broker, records)));
        for partition in report.offline.into_iter().filter_map(name_of) {
            loss.offline.entry(broker).or_default().push(partition);
        }
        let notes = report.discarded.into_iter();
        discarded
            .extend(notes.filter_map(|(records, epoch)| Some((named(broker, records)?, epoch))));
        // All brokers have them from the controller, but not from the same moment.
        if loss.recovery_blockers.is_empty() {
            loss.recovery_blockers = report.recovery_blockers;
        }
    }
    loss.unchecked_count = discarded.len();
    let checks = stream::iter(discarded).map(|(records, last_epoch)| async move {
        let is_lacking = leader_lacks(admin, topics, &records, last_epoch).await;
        (records, is_lacking)
    });
    let checks = checks.buffer_unordered(CHECKS_AT_ONCE);
    let mut checks = std::pin::pin!(checks.take_until(sleep(within)));
    while let Some((records, is_lacking)) = checks.next().await {
        loss.unchecked_count -= usize::from(is_lacking.is_some());
        loss.discarded
            .extend((is_lacking == Some(true)).then_some(records));
    }
    loss.discarded.sort();
    loss.missing.sort();
    let has_loss =
        !loss.missing.is_empty() || !loss.discarded.is_empty() || loss.unchecked_count > 0;
    loss.needs_upgrade = has_loss && is_level_too_low(admin, within).await;
    loss
}

/// This affects only advice, so it is `false` without a response.
async fn is_level_too_low(admin: &Admin, within: Duration) -> bool {
    let Ok(Ok(versions)) = timeout(within, admin.api_versions(None)).await else {
        return false;
    };
    let level = versions.finalized_features.get(RAUDAL_VERSION);
    level.is_some_and(|level| *level < ACCEPTS_LOSS_LEVEL)
}

/// Whether the records that end in `last_epoch` are absent from the leader's log; `None` if the request has failed. A
/// partition without a leader is reported by other checks.
async fn leader_lacks(
    admin: &Admin,
    topics: &Cluster,
    records: &ReplicaDataLoss,
    last_epoch: LeaderEpoch,
) -> Option<bool> {
    let name = &records.partition;
    let topic = topics.topics.get(&name.topic);
    let partition = topic.and_then(|topic| topic.partition(name.partition));
    let Some(partition) = partition.filter(|_| last_epoch.is_known()) else {
        return Some(true);
    };
    if !partition.has_leader() {
        return Some(false);
    }
    let end = admin
        .client()
        .epoch_and_end(name, partition, last_epoch.0)
        .await;
    Some(!reaches(end.ok()?, last_epoch, records.end_offset))
}

/// Whether a leader's epoch and its end offset include a record of `last_epoch` just below `end_offset`. A leader that
/// never had `last_epoch` responds with an earlier one, whose records at these offsets are different ones.
const fn reaches((epoch, end): (i32, Offset), last_epoch: LeaderEpoch, end_offset: Offset) -> bool {
    epoch == last_epoch.0 && end >= end_offset
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_longer_log_of_an_earlier_epoch_does_not_have_the_discarded_records() {
        assert!(reaches((4, 2), LeaderEpoch(4), 2));
        assert!(!reaches((4, 1), LeaderEpoch(4), 2));
        assert!(!reaches((3, 9), LeaderEpoch(4), 2));
    }
}
