//! Creates, grows and deletes topics.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use rand::seq::IteratorRandom as _;
use rand::{random_bool, random_range};
use tracing::info;
use types::TopicPartition;

use super::OperationsRun;
use super::configs::{CLEANUP_POLICY, RETENTION, SIZE_LIMIT, TOMBSTONE_RETENTION};
use super::plan::DAY_MS;
use crate::search::mirroring::history::RecordSerial;
use crate::topic::create_topic;

/// The names of all topics but the compacted one begin with it.
pub(super) const SHARED_PREFIX: &str = "shop.";
const COMPACTION: &str = "cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0";

#[derive(Debug, Default)]
pub(super) struct ExpectedTopic {
    pub(super) name: &'static str,
    pub(super) is_compacted: bool,
    /// How old its records are when they are produced. Its retention is always longer.
    pub(super) record_age_ms: i64,
    /// The side on which it is writable.
    pub(super) home: usize,
    pub(super) phase: TopicPhase,
    pub(super) partition_count: i32,
    /// The effective values of the configs that the run changes.
    pub(super) configs: BTreeMap<&'static str, String>,
    /// Earlier records were produced to a deleted topic of this name.
    pub(super) first_serial: RecordSerial,
    pub(super) was_ever_promoted: bool,
    /// The `retention.ms` that its former original has kept from the last promotion.
    pub(super) former_retention: String,
    /// Whether an unfinished promotion may have closed it to producers.
    pub(super) may_be_closed: bool,
    /// Whether records were deleted before they were copied.
    pub(super) has_uncopied_deletion: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum TopicPhase {
    /// The other side has a copy that follows it.
    #[default]
    Mirrored,
    /// It is promoted, and its flow is not reversed yet.
    Promoted,
    Deleted,
}

impl ExpectedTopic {
    pub(super) fn draw_all() -> Vec<Self> {
        let topic = |name, is_compacted, age_days| Self {
            name,
            is_compacted,
            record_age_ms: age_days * DAY_MS,
            ..Self::default()
        };
        vec![
            topic("shop.orders", false, if random_bool(0.7) { 10 } else { 0 }),
            topic("shop.payments", false, 0),
            topic("balances", true, 0),
        ]
    }

    pub(super) const fn standby(&self) -> usize {
        1 - self.home
    }
}

impl OperationsRun<'_> {
    pub(super) fn choose_topic(&self, is_wanted: impl Fn(&ExpectedTopic) -> bool) -> Option<usize> {
        let wanted = (0..self.topics.len()).filter(|&topic| is_wanted(&self.topics[topic]));
        wanted.choose(&mut rand::rng())
    }

    pub(super) fn name_in(&self, side: usize, topic: usize) -> String {
        let is_renamed = self.plan.renames_topics && side == 1;
        let prefix = if is_renamed { "A." } else { "" };
        format!("{prefix}{}", self.topics[topic].name)
    }

    pub(super) fn partition_in(&self, side: usize, topic: usize, index: i32) -> TopicPartition {
        TopicPartition::new(self.name_in(side, topic), index)
    }

    /// `None` if the topic does not exist.
    pub(super) async fn partition_count(&self, side: usize, topic: usize) -> Result<Option<i32>> {
        let client = self.testbed.clusters[side].admin.client();
        let metadata = client.all_topics().await?;
        let found = metadata.topics.get(self.name_in(side, topic).as_str());
        Ok(found.map(|it| it.partitions.len().try_into()).transpose()?)
    }

    pub(super) async fn create_topic(&mut self, topic: usize) -> Result<()> {
        let expected = &mut self.topics[topic];
        let mut retention_ms = self.plan.inherited_retention_ms(expected.home);
        let (mut own, mut policy) = (String::new(), "delete");
        if expected.is_compacted {
            (own, policy) = (COMPACTION.to_owned(), "compact");
        } else if retention_ms <= expected.record_age_ms {
            retention_ms = 20 * DAY_MS;
            own = format!("{RETENTION}={retention_ms}");
        }
        expected.configs = BTreeMap::from([
            (CLEANUP_POLICY, policy.to_owned()),
            (RETENTION, retention_ms.to_string()),
            (SIZE_LIMIT.0, SIZE_LIMIT.1.to_string()),
            (TOMBSTONE_RETENTION.0, TOMBSTONE_RETENTION.1.to_string()),
        ]);
        expected.partition_count = random_range(1..=2);
        expected.first_serial = self.records.len();
        let admin = &self.testbed.clusters[expected.home].admin;
        create_topic(admin, expected.name, expected.partition_count, &own).await
    }

    pub(super) async fn add_partition(&mut self, topic: usize) -> Result<()> {
        let expected = &mut self.topics[topic];
        expected.partition_count += 1;
        let (name, count) = (expected.name, expected.partition_count);
        info!("{name} gets {count} partitions");
        let admin = &self.testbed.clusters[expected.home].admin;
        let added = admin.create_partitions(name, count, false).await;
        added.context("adding a partition")
    }

    /// Deletes a topic in its home cluster for good, unless only two are left.
    pub(super) async fn delete_topic(&mut self, topic: usize) -> Result<()> {
        if self.topics.iter().any(|it| it.phase == TopicPhase::Deleted) {
            return Ok(());
        }
        self.catch_up().await;
        let expected = &mut self.topics[topic];
        expected.phase = TopicPhase::Deleted;
        let cluster = &self.testbed.clusters[expected.home];
        cluster.delete_topic(expected.name).await?;
        // The flows get the time to bring it back.
        tokio::time::sleep(std::time::Duration::from_secs(3)).await;
        Ok(())
    }
}
