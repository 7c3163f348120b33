//! What a seed of the damage search draws before its cluster starts.

use rand::seq::SliceRandom as _;
use rand::{random, random_bool, random_range};

use crate::cluster::SimCluster;
use crate::node::LOG_DIR;
use crate::search::choose;
use crate::search::file_damage::FAST_SCRUBBER;

pub(super) const OFFSETS_TOPIC: &str = "__consumer_offsets";
pub(super) const TRANSACTIONS_TOPIC: &str = "__transaction_state";
const DEDICATED_CONTROLLER: u8 = 9;

/// Short intervals, because simulated time costs CPU time even while the cluster is idle.
const SERVER_SETTINGS: &str = "
    log.retention.check.interval.ms=1000
    log.retention.ms=3600000
    log.cleaner.backoff.ms=500
    log.cleaner.min.cleanable.ratio=0.01
    log.cleaner.dedupe.buffer.size=65536
    offsets.topic.num.partitions=1
    transaction.state.log.num.partitions=1
    transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
    raudal.balance.mode=off
    raudal.quorum.auto.replace.enable=true
    raudal.quorum.auto.replace.delay.ms=1000";

const OPTIONAL_SETTINGS: &[&str] = &[
    "log.flush.offset.checkpoint.interval.ms=1000",
    "replica.high.watermark.checkpoint.interval.ms=1000",
    "log.index.interval.bytes=1",
];

#[derive(Debug)]
pub(super) struct DamageSearchPlan {
    pub(super) brokers: Vec<u8>,
    pub(super) controllers: Vec<u8>,
    with_two_directories: Vec<u8>,
    /// Without the scrubber, a broker has to remember the damage that it has found.
    pub(super) has_scrubber: bool,
    settings: Vec<&'static str>,
    pub(super) topics: Vec<DamageTopicPlan>,
}

/// Each topic has one partition.
#[derive(Clone, Debug)]
pub(super) struct DamageTopicPlan {
    pub(super) name: &'static str,
    pub(super) usage: TopicUsage,
    /// The controller places the internal topics, so only their number of replicas is known.
    pub(super) replicas: Vec<i32>,
    pub(super) min_isr: usize,
    pub(super) is_durable: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TopicUsage {
    Plain,
    Compacted,
    /// Compacted, and trimmed with `DeleteRecords`.
    Trimmed,
    Transactional,
    CommittedOffsets,
}

impl DamageSearchPlan {
    pub(super) fn draw() -> Self {
        let broker_count: u8 = choose(&[1, 1, 2, 2, 3, 3, 3, 3, 3, 3, 3, 3, 4]);
        let controllers: &[u8] = match broker_count {
            1 if random() => &[1],
            3.. if random_bool(0.15) => &[1, 2, 3],
            _ => &[DEDICATED_CONTROLLER],
        };
        let brokers: Vec<_> = (1..=broker_count).collect();
        let mut usages = [
            ("plain", TopicUsage::Plain),
            ("other", TopicUsage::Plain),
            ("compacted", TopicUsage::Compacted),
            ("trimmed", TopicUsage::Trimmed),
            ("transactional", TopicUsage::Transactional),
            (OFFSETS_TOPIC, TopicUsage::CommittedOffsets),
        ];
        usages.shuffle(&mut rand::rng());
        let mut topics: Vec<_> = usages[..choose(&[2, 2, 3])]
            .iter()
            .map(|&(name, usage)| DamageTopicPlan::draw(name, usage, &brokers))
            .collect();
        // Offsets are committed for the first topic.
        topics.sort_by_key(|topic| topic.name == OFFSETS_TOPIC);
        let mut settings = OPTIONAL_SETTINGS.to_vec();
        settings.retain(|_| random());
        Self {
            with_two_directories: (1..=broker_count).filter(|_| random_bool(0.2)).collect(),
            brokers,
            controllers: controllers.to_vec(),
            has_scrubber: random_bool(0.7),
            settings,
            topics,
        }
    }

    pub(super) fn cluster(&self) -> SimCluster {
        let offsets = self.topics.iter().find(|it| it.name == OFFSETS_TOPIC);
        let settings = format!(
            "{SERVER_SETTINGS} {} {} offsets.topic.replication.factor={} \
             transaction.state.log.replication.factor={} transaction.state.log.min.isr={}",
            self.settings.join(" "),
            if self.has_scrubber { FAST_SCRUBBER } else { "" },
            offsets.map_or(1, |topic| topic.replicas.len()),
            self.brokers.len().min(3),
            self.brokers.len().div_ceil(2),
        );
        let cluster = SimCluster::new(&self.brokers, &self.controllers, 0, &settings);
        for &id in &self.with_two_directories {
            let mut properties = cluster.node(id.into()).properties.borrow_mut();
            properties.set("log.dirs", format!("{LOG_DIR},{LOG_DIR}2"));
        }
        cluster
    }
}

impl DamageTopicPlan {
    fn draw(name: &'static str, usage: TopicUsage, brokers: &[u8]) -> Self {
        let mut replicas: Vec<i32> = brokers.iter().map(|&id| id.into()).collect();
        replicas.shuffle(&mut rand::rng());
        replicas.truncate(choose(&[1, 2, 2, 3, 3, 3, 3]));
        Self {
            name,
            usage,
            min_isr: replicas.len().min(choose(&[1, 2, 2])),
            replicas,
            is_durable: random_bool(0.4),
        }
    }

    /// A segment has room for two to five batches.
    pub(super) fn configs(&self) -> String {
        let policy = match self.usage {
            TopicUsage::Compacted | TopicUsage::CommittedOffsets => "compact",
            TopicUsage::Trimmed => "compact,delete",
            TopicUsage::Plain | TopicUsage::Transactional => "delete",
        };
        let flush = if self.is_durable {
            "flush.messages=1"
        } else {
            "flush.messages=1000000"
        };
        format!(
            "min.insync.replicas={} cleanup.policy={policy} internal.segment.bytes={} {flush}",
            self.min_isr,
            random_range(220..480)
        )
    }
}
