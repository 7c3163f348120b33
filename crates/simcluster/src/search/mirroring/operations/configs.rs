//! Changes the configs of topics, and the brokers' configs that affect their copies.

use anyhow::{Context as _, Result, ensure};
use client::admin::{AlterOp, Resource, ResourceKind};
use rand::{random_bool, random_range};
use tracing::info;

use super::OperationsRun;
use super::plan::DAY_MS;
use crate::search::choose;

pub(super) const CLEANUP_POLICY: &str = "cleanup.policy";
pub(super) const RETENTION: &str = "retention.ms";
// These two keys come with their defaults.
pub(super) const SIZE_LIMIT: (&str, i64) = ("max.message.bytes", 1_048_588);
pub(super) const TOMBSTONE_RETENTION: (&str, i64) = ("delete.retention.ms", DAY_MS);
const RETENTION_POLICY: &str = "raudal.topic.policy.max.retention.ms";

impl OperationsRun<'_> {
    /// Sets or removes a config. No change lets the topic delete a record.
    pub(super) async fn change_config(&mut self, topic: usize) -> Result<()> {
        let expected = &self.topics[topic];
        let inherited_ms = self.plan.inherited_retention_ms(expected.home);
        let (config, value) = if random_bool(0.3) {
            (SIZE_LIMIT, random_range(100_000..2_000_000))
        } else {
            let longer_ms = expected.record_age_ms + random_range(1..40) * DAY_MS;
            (
                (RETENTION, inherited_ms),
                choose(&[longer_ms, longer_ms, -1]),
            )
        };
        let is_removed = inherited_ms > expected.record_age_ms && random_bool(0.3);
        self.set_config(topic, config, (!is_removed).then_some(value))
            .await
    }

    /// Without a value, the topic inherits the one that comes with the key.
    pub(super) async fn set_config(
        &mut self,
        topic: usize,
        (key, inherited): (&'static str, i64),
        value: Option<i64>,
    ) -> Result<()> {
        let expected = &mut self.topics[topic];
        let effective = value.unwrap_or(inherited).to_string();
        expected.configs.insert(key, effective);
        let (side, resource) = (expected.home, Resource::topic(expected.name));
        self.alter_config(side, &resource, key, value).await
    }

    pub(super) async fn set_broker_config(
        &self,
        side: usize,
        key: &str,
        value: Option<i64>,
    ) -> Result<()> {
        let all_brokers = Resource {
            kind: ResourceKind::Broker,
            name: String::new(),
        };
        self.alter_config(side, &all_brokers, key, value).await
    }

    /// Gives the topic a retention that the policy of the other cluster rejects, until [`Self::lift_policy`].
    pub(super) async fn exceed_policy(&mut self, topic: usize) -> Result<()> {
        let standby = self.topics[topic].standby();
        self.set_broker_config(standby, RETENTION_POLICY, Some(50 * DAY_MS))
            .await?;
        let retention_ms = random_range(60..1000) * DAY_MS;
        self.set_config(topic, (RETENTION, 0), Some(retention_ms))
            .await
    }

    pub(super) async fn lift_policy(&self, side: usize) -> Result<()> {
        self.set_broker_config(side, RETENTION_POLICY, None).await
    }

    /// Gives the former original the retention of the promoted topic, if that has become shorter.
    pub(super) async fn shorten_former_retention(&self, topic: usize) -> Result<()> {
        let expected = &self.topics[topic];
        let own_ms: i64 = expected.configs[RETENTION].parse()?;
        let former_ms: i64 = expected.former_retention.parse()?;
        if own_ms < 0 || (0..=own_ms).contains(&former_ms) {
            return Ok(());
        }
        let resource = Resource::topic(expected.name);
        self.alter_config(expected.standby(), &resource, RETENTION, Some(own_ms))
            .await
    }

    async fn alter_config(
        &self,
        side: usize,
        resource: &Resource,
        key: &str,
        value: Option<i64>,
    ) -> Result<()> {
        info!("setting {key} of {resource:?} to {value:?} on side {side}");
        let operation = value.map_or(AlterOp::Delete, |value| AlterOp::Set(value.to_string()));
        let (admin, changes) = (
            &self.testbed.clusters[side].admin,
            [(key.to_owned(), operation)],
        );
        let altered = admin.alter_configs(resource, &changes, false).await;
        altered.context("changing a config")
    }

    /// Fails unless the topic has the expected partitions and configs on this side.
    pub(super) async fn compare_configs(&self, side: usize, topic: usize) -> Result<()> {
        let (expected, name) = (&self.topics[topic], self.name_in(side, topic));
        let count = self.partition_count(side, topic).await?;
        ensure!(
            count == Some(expected.partition_count),
            "{name} has {count:?} partitions on side {side}, not {}",
            expected.partition_count
        );
        let admin = &self.testbed.clusters[side].admin;
        let entries = admin
            .describe_configs(&Resource::topic(&name), false)
            .await?;
        // A translated copy may inherit a longer retention than its original inherits.
        let [in_a, in_b] = [0, 1].map(|side| self.plan.inherited_retention_ms(side));
        let may_inherit = !self.plan.preserves_offsets && side == 1 && in_a < in_b;
        for (&key, value) in &expected.configs {
            let entry = entries.iter().find(|entry| entry.name == key);
            let found = entry.and_then(|entry| entry.value.clone());
            let is_inherited = may_inherit
                && key == RETENTION
                && (value, &found) == (&in_a.to_string(), &Some(in_b.to_string()));
            ensure!(
                is_inherited || found.as_ref() == Some(value),
                "{name} has {key}={found:?} on side {side}, not {value}"
            );
        }
        Ok(())
    }
}
