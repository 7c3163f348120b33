//! Scans all replicas of this broker once, and aggregates their metrics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::{MetadataImage, PartitionRegistration, TopicImage};
use metrics::MetricsPage;
use metrics::names::replicas as names;
use types::{NodeId, Offset, PartitionIndex};

use crate::partition::PartitionLogStats;
use crate::partition::traffic::BrokerTopicMetrics;
use crate::state::BrokerState;

/// A partition for which this broker exports metrics.
#[derive(Debug)]
pub(super) struct ScannedReplica<'a> {
    pub(super) topic: &'a TopicImage,
    pub(super) index: PartitionIndex,
    pub(super) registration: &'a PartitionRegistration,
    pub(super) min_isr: usize,
    /// Whether this broker exports the metrics of the whole partition, and not only those of its own log.
    pub(super) is_fully_exported: bool,
    pub(super) log: Option<PartitionLogStats>,
    /// Known only where this broker leads.
    pub(super) high_watermark: Option<Offset>,
}

impl ScannedReplica<'_> {
    pub(super) fn is_under_min_isr(&self) -> bool {
        self.registration.isr.len() < self.min_isr
    }

    pub(super) fn is_at_min_isr(&self) -> bool {
        self.registration.isr.len() == self.min_isr
    }
}

/// Replicas that a reassignment is adding do not count, as in Kafka.
pub(super) fn is_under_replicated(registration: &PartitionRegistration) -> bool {
    registration.isr.len() < registration.replication_factor()
}

/// The result of a scan, ordered by topic name.
#[derive(Debug, Default)]
pub(super) struct ReplicaMetricsScan<'a> {
    pub(super) partitions: Vec<ScannedReplica<'a>>,
    /// The topics with a replica here.
    pub(super) topics: Vec<(&'a TopicImage, Arc<BrokerTopicMetrics>)>,
    replica_count: usize,
    offline_count: usize,
    /// For each follower, its lag in records and its longest lag in time.
    lags: BTreeMap<NodeId, (i64, Duration)>,
}

impl<'a> ReplicaMetricsScan<'a> {
    /// Takes each replica's locks briefly. With `tells_of_cluster`, offline partitions are included.
    pub(super) fn take(
        state: &BrokerState,
        image: &'a MetadataImage,
        tells_of_cluster: bool,
    ) -> Self {
        let (local, now) = (state.core.node_id(), state.core.clock.monotonic());
        let has_failed_disk = state
            .core
            .log_dirs
            .status()
            .iter()
            .any(|dir| dir.offline.is_some());
        let mut census = Self::default();
        for topic in image.topics() {
            // Caches the min ISR for a replication factor. It is nearly always the same for all partitions, and costs
            // two lookups.
            let mut min_isr = (usize::MAX, 0);
            for (index, registration) in topic.partitions() {
                let is_here = registration.replicas.contains(&local);
                let is_fully_exported = registration
                    .leader
                    .map_or(tells_of_cluster, |it| it == local);
                if !is_here && !is_fully_exported {
                    continue;
                }
                let replica_count = registration.replication_factor();
                if min_isr.0 != replica_count {
                    min_isr = (
                        replica_count,
                        image.min_insync_replicas(topic.name(), replica_count),
                    );
                }
                let mut scanned_replica = ScannedReplica {
                    topic,
                    index,
                    registration,
                    min_isr: min_isr.1,
                    is_fully_exported,
                    log: None,
                    high_watermark: None,
                };
                if is_here {
                    census.look_at_replica(state, &mut scanned_replica, has_failed_disk, now);
                }
                census.partitions.push(scanned_replica);
            }
        }
        census
    }

    fn look_at_replica(
        &mut self,
        state: &BrokerState,
        scanned_replica: &mut ScannedReplica<'a>,
        has_failed_disk: bool,
        now: Duration,
    ) {
        self.replica_count += 1;
        let partition = state
            .core
            .partitions
            .get(scanned_replica.topic.id(), scanned_replica.index);
        let Some(partition) =
            partition.filter(|it| !has_failed_disk || !state.core.is_on_failed_disk(it))
        else {
            self.offline_count += 1;
            return;
        };
        if self
            .topics
            .last()
            .is_none_or(|(last, _)| last.id() != scanned_replica.topic.id())
        {
            self.topics
                .push((scanned_replica.topic, Arc::clone(partition.traffic())));
        }
        let replica = partition.replica_stats(|follower, progress, leader_end| {
            let (records, time) = self.lags.entry(follower).or_default();
            *records += progress
                .log_end_offset()
                .map_or(0, |end| (leader_end - end).max(0));
            *time = now
                .saturating_sub(progress.behind_since().unwrap_or(now))
                .max(*time);
        });
        let Some(replica) = replica else {
            return;
        };
        self.offline_count += usize::from(replica.is_offline);
        let leads = scanned_replica.registration.leader == Some(state.core.node_id());
        scanned_replica.high_watermark = leads.then_some(replica.high_watermark);
        scanned_replica.log = partition.log_stats();
    }

    pub(super) fn logs(&self) -> impl Iterator<Item = PartitionLogStats> {
        let partitions = self.partitions.iter();
        partitions.filter_map(|scanned_replica| scanned_replica.log)
    }

    /// Counts the partitions that this broker leads and that satisfy the predicate.
    fn count_led(&self, local: NodeId, is_so: impl Fn(&ScannedReplica<'_>) -> bool) -> usize {
        let all = self.partitions.iter();
        all.filter(|it| it.registration.leader == Some(local) && is_so(it))
            .count()
    }

    pub(super) fn write(&self, state: &BrokerState, page: &mut MetricsPage<'_>) {
        let local = state.core.node_id();
        let led = |is_so: fn(&ScannedReplica<'_>) -> bool| self.count_led(local, is_so);
        page.one(&names::PARTITIONS, self.replica_count);
        page.one(&names::OFFLINE, self.offline_count);
        page.one(&names::LEADERS, led(|_| true));
        page.one(
            &names::UNDER_REPLICATED,
            led(|it| is_under_replicated(it.registration)),
        );
        page.one(&names::UNDER_MIN_ISR, led(|it| it.is_under_min_isr()));
        page.one(&names::AT_MIN_ISR, led(|it| it.is_at_min_isr()));
        page.one(
            &names::REASSIGNING,
            led(|it| it.registration.is_reassigning()),
        );
        let leaderships = &state.metrics.leaderships;
        page.one(&names::ISR_SHRINKS, leaderships.isr_shrinks.get());
        page.one(&names::ISR_EXPANDS, leaderships.isr_expands.get());
        page.one(&names::ELECTED, leaderships.elected.get());
        let producers = state.core.log_dirs.producer_limit();
        page.one(&names::PRODUCER_IDS, producers.count());
        page.one(&names::PRODUCER_IDS_MAX, producers.count_max().unwrap_or(0));
        page.one(&names::PRODUCER_IDS_REJECTED, producers.rejected_count());
        let mut samples = page.family(&names::LAG_RECORDS);
        for (follower, (records, _)) in &self.lags {
            samples.add(&[follower.0.into()], *records);
        }
        let mut samples = page.family(&names::LAG_SECONDS);
        for (follower, (_, time)) in &self.lags {
            samples.add(&[follower.0.into()], time.as_secs_f64());
        }
    }
}
