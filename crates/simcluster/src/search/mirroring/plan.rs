//! What a seed of the mirror's search draws before its clusters start.

use std::time::Duration;

use rand::{random, random_bool, random_range};
use types::TopicPartition;

use crate::bucket::SimulatedBucket;
use crate::mirrored_clusters::MirroredClusterLayout::{self, SingleNode, ThreeNodes, TwoBrokers};
use crate::search::choose;
use crate::search::faults::FaultKind;
use crate::search::plan::draw_some;

/// The topic without transactions, cleanup and tiering. The search can tell what an unclean election takes from it.
pub(super) const PLAIN_TOPIC: &str = "plain";
pub(super) const TIERED: &str = "remote.storage.enable=true local.retention.ms=1000";
/// The `retention.ms` of [`TopicCleanup::Retention`].
pub(super) const RETENTION: Duration = Duration::from_secs(6);

/// With `flush.messages=1`, no loss of power takes an acknowledged record.
const SERVER_SETTINGS: &str = "
    log.flush.interval.messages=1
    log.retention.check.interval.ms=1000
    log.cleaner.backoff.ms=1000
    offsets.topic.num.partitions=1
    transaction.state.log.num.partitions=1
    share.coordinator.state.topic.num.partitions=1
    transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
    group.share.assignment.interval.ms=0
    group.share.delivery.count.limit=10
    group.share.session.timeout.ms=6000 group.share.min.session.timeout.ms=6000
    group.share.heartbeat.interval.ms=1000 group.share.min.heartbeat.interval.ms=1000";

const NODE_FAULTS: &[FaultKind] = &[
    FaultKind::None,
    FaultKind::Kill,
    FaultKind::Pause,
    FaultKind::PowerLoss,
    FaultKind::TotalPowerLoss,
    FaultKind::LostResponses,
    FaultKind::Reset,
    FaultKind::SlowDisk,
    FaultKind::FullDisk,
];
/// These need a second node.
const REPLICATION_FAULTS: &[FaultKind] = &[FaultKind::Cut, FaultKind::OneWayCut, FaultKind::Delay];

#[derive(Debug)]
pub(super) struct MirrorSearchPlan {
    pub(super) clusters: [ClusterPlan; 2],
    pub(super) topics: Vec<TopicPlan>,
    pub(super) has_share_group: bool,
    /// Whether the first promotion is followed by a reversal and a promotion back.
    pub(super) has_failback: bool,
}

#[derive(Debug)]
pub(super) struct ClusterPlan {
    pub(super) layout: MirroredClusterLayout,
    pub(super) is_tiered: bool,
    pub(super) faults: Vec<FaultKind>,
    /// Further `key=value` pairs for its nodes.
    pub(super) more_settings: String,
}

#[derive(Debug)]
pub(super) struct TopicPlan {
    pub(super) name: &'static str,
    pub(super) partition_count: i32,
    pub(super) has_transactions: bool,
    pub(super) cleanup: TopicCleanup,
    /// Whether it uses the bucket in the clusters that have one.
    pub(super) is_tiered: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TopicCleanup {
    None,
    Compaction,
    DeleteRecords,
    Retention,
}

impl MirrorSearchPlan {
    pub(super) fn draw() -> Self {
        let plain = TopicPlan {
            name: PLAIN_TOPIC,
            partition_count: 1,
            has_transactions: false,
            cleanup: TopicCleanup::None,
            is_tiered: false,
        };
        let varied = TopicPlan {
            name: "varied",
            partition_count: random_range(1..=2),
            has_transactions: random_bool(0.6),
            cleanup: choose(&[
                TopicCleanup::None,
                TopicCleanup::Compaction,
                TopicCleanup::DeleteRecords,
                TopicCleanup::Retention,
            ]),
            is_tiered: true,
        };
        let layouts = [SingleNode, SingleNode, TwoBrokers, TwoBrokers, ThreeNodes];
        Self {
            clusters: [(); 2].map(|()| ClusterPlan::draw(choose(&layouts))),
            topics: vec![plain, varied],
            has_share_group: random(),
            has_failback: random_bool(0.3),
        }
    }

    pub(super) fn mirror_settings(&self) -> String {
        format!(
            "preserve.offsets=true replication.factor=-1 B->A.enabled={}",
            self.has_failback
        )
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = (&TopicPlan, TopicPartition)> {
        let topics = self.topics.iter();
        topics.flat_map(|topic| topic.partitions().map(move |partition| (topic, partition)))
    }
}

impl ClusterPlan {
    pub(super) fn draw(layout: MirroredClusterLayout) -> Self {
        let mut faults = NODE_FAULTS.to_vec();
        if layout != SingleNode {
            faults.extend(REPLICATION_FAULTS);
        }
        Self {
            layout,
            is_tiered: random_bool(0.2),
            faults: draw_some(&faults),
            more_settings: String::new(),
        }
    }

    pub(super) fn settings(&self) -> String {
        let bucket = self.is_tiered.then(SimulatedBucket::server_settings);
        let bucket = bucket.unwrap_or_default();
        format!("{SERVER_SETTINGS} {bucket} {}", self.more_settings)
    }
}

impl TopicPlan {
    pub(super) const fn configs(&self) -> &'static str {
        match self.cleanup {
            TopicCleanup::None | TopicCleanup::DeleteRecords => "",
            TopicCleanup::Compaction => {
                "cleanup.policy=compact segment.ms=2000 min.cleanable.dirty.ratio=0"
            }
            TopicCleanup::Retention => "retention.ms=6000 segment.ms=2000",
        }
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = TopicPartition> {
        (0..self.partition_count).map(|index| TopicPartition::new(self.name, index))
    }
}
