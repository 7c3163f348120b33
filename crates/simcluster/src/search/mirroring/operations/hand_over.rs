//! Promotes some of the topics, and reverses their flow.

use std::time::Duration;

use anyhow::{Result, ensure};
use client::admin::{ConfigSource, Resource};
use config::MIRROR_SOURCE_CONFIG;
use mirror::same_offsets::{self, DEFAULT_GAP, PromoteOptions, PromotionOutcome};
use rand::{random, random_bool, random_range};
use tokio::time::{sleep, timeout};
use tracing::info;

use super::OperationsRun;
use super::configs::RETENTION;
use super::groups::{GROUPS, GroupPartition, OFFSET_SYNC_TIME};
use super::topics::TopicPhase;
use crate::violation::{check, within};

const TIMEOUT: Duration = Duration::from_secs(30);
/// A promotion may wait this long for an obstacle to disappear.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(1);

/// A real reason for which a promotion may refuse. If it does not, its outcome has to be right all the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PromotionObstacle {
    RejectedRetention,
    /// The copy of this topic has this many partitions.
    SurplusPartitions(usize, i32),
    Members(&'static str),
    /// The group has committed different offsets for a partition in both clusters.
    ConflictingOffsets(&'static str),
}

impl PromotionObstacle {
    const fn word(self) -> &'static str {
        match self {
            Self::RejectedRetention => RETENTION,
            Self::SurplusPartitions(..) => "partitions",
            Self::Members(group) | Self::ConflictingOffsets(group) => group,
        }
    }
}

impl OperationsRun<'_> {
    /// Promotes this topic, and perhaps others of the same flow.
    pub(super) async fn promote(&mut self, first: usize) -> Result<()> {
        let source = self.topics[first].home;
        let topics = Vec::from_iter((0..self.topics.len()).filter(|&topic| {
            let expected = &self.topics[topic];
            (expected.home, expected.phase) == (source, TopicPhase::Mirrored)
                && (topic == first || random_bool(0.4))
        }));
        // A drill moves the topics back at once.
        let is_drill = self.plan.has_back_flow && random_bool(0.25);
        Box::pin(self.hand_over(first, &topics, is_drill)).await?;
        if is_drill {
            Box::pin(self.hand_over(first, &topics, false)).await?;
        }
        Ok(())
    }

    async fn hand_over(
        &mut self,
        first: usize,
        topics: &[usize],
        must_reverse: bool,
    ) -> Result<()> {
        let is_forced = self.plan.has_back_flow && random_bool(0.15);
        let names = self.options(topics, TIMEOUT).topics;
        info!(is_forced, "promoting {names:?}");
        let planned = if is_forced {
            Box::pin(self.promote_by_force(topics)).await;
            None
        } else {
            Some(Box::pin(self.promote_as_planned(first, topics)).await?)
        };
        self.testbed.wait_for_recovery().await;
        for &topic in topics {
            Box::pin(self.check_promoted(topic, planned.as_ref())).await?;
        }
        if must_reverse || is_forced || (self.plan.has_back_flow && random()) {
            self.reverse(topics).await;
        }
        Ok(())
    }

    async fn promote_as_planned(
        &mut self,
        first: usize,
        topics: &[usize],
    ) -> Result<PromotionOutcome> {
        let source = self.topics[first].home;
        let flow = &self.testbed.flows[source];
        let promote = async |options: &PromoteOptions| {
            let progress = |text| info!("promotion: {text:?}");
            Box::pin(same_offsets::promote(flow, options, &progress)).await
        };
        let (mut is_opened, options) = (false, self.options(topics, TIMEOUT));
        if random_bool(0.3) {
            // The next changes reach a promotion that is half done.
            let limit = Duration::from_millis(random_range(20..120));
            let outcome = timeout(limit, promote(&options)).await;
            info!("the first attempt has ended with {outcome:?}");
            sleep(Duration::from_millis(300)).await;
            self.topics[first].may_be_closed = true;
            is_opened = self.is_any_opened(topics).await?;
        }
        let mut obstacles = Vec::new();
        if !is_opened {
            obstacles = Box::pin(self.prepare_obstacles(first, topics)).await?;
        }
        while !obstacles.is_empty() {
            let options = self.options(topics, REFUSAL_TIMEOUT);
            let attempt = within("promotion", 90, async || {
                let error = match promote(&options).await {
                    Ok(outcome) => return Ok(Ok(outcome)),
                    Err(error) => error.to_string(),
                };
                info!("the promotion has failed: {error}");
                let named = obstacles.iter().position(|it| error.contains(it.word()));
                self.topics[first].may_be_closed |= named.is_none();
                named.map(Err).ok_or_else(|| anyhow::anyhow!(error))
            })
            .await;
            match attempt {
                Ok(outcome) => {
                    for group in GROUPS {
                        let has_stayed =
                            obstacles.contains(&PromotionObstacle::ConflictingOffsets(group));
                        let is_named = outcome.warnings.iter().any(|it| it.contains(group));
                        check!(
                            "group-offset",
                            is_named || !has_stayed,
                            "{group} has offsets in both clusters, but {outcome:?}"
                        );
                    }
                    self.lift_policy(1 - source).await?;
                    return Ok(outcome);
                }
                Err(named) => {
                    let obstacle = obstacles.remove(named);
                    if !self.topics[first].may_be_closed {
                        let produced = self.produce(first).await;
                        check!(
                            "refusal-before-closing",
                            produced.is_ok(),
                            "after {obstacle:?}: {produced:?}"
                        );
                    }
                    self.remove_obstacle(obstacle, topics).await?;
                }
            }
        }
        let command = async || Ok(promote(&options).await?);
        Ok(Box::pin(self.testbed.repeat_command("promotion", command)).await)
    }

    async fn is_any_opened(&self, topics: &[usize]) -> Result<bool> {
        for expected in topics.iter().map(|&topic| &self.topics[topic]) {
            let admin = &self.testbed.clusters[expected.standby()].admin;
            let resource = Resource::topic(expected.name);
            let entries = admin.describe_configs(&resource, false).await?;
            let mut own = entries.iter().filter(|it| it.source == ConfigSource::Topic);
            if own.all(|entry| entry.name != MIRROR_SOURCE_CONFIG) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Makes the last changes before a promotion, and returns what may hinder it.
    async fn prepare_obstacles(
        &mut self,
        first: usize,
        topics: &[usize],
    ) -> Result<Vec<PromotionObstacle>> {
        let mut obstacles = Vec::new();
        Box::pin(self.change(first, 0..4)).await?;
        if random_bool(0.15) {
            self.exceed_policy(first).await?;
            obstacles.push(PromotionObstacle::RejectedRetention);
        }
        if random_bool(0.1) {
            let expected = &self.topics[first];
            let count = expected.partition_count + 1;
            let admin = &self.testbed.clusters[expected.standby()].admin;
            let added = admin.create_partitions(expected.name, count, false).await;
            info!("the copy gets {count} partitions: {added:?}");
            obstacles.extend(added.map(|()| PromotionObstacle::SurplusPartitions(first, count)));
        }
        for group in GROUPS {
            if self.groups.is_active_in(group, topics) {
                obstacles.push(PromotionObstacle::Members(group));
            }
            if !self.conflicts(group, topics).is_empty() {
                obstacles.push(PromotionObstacle::ConflictingOffsets(group));
            }
        }
        Ok(obstacles)
    }

    fn conflicts(&self, group: &str, topics: &[usize]) -> Vec<GroupPartition> {
        let [in_a, in_b] = &self.groups.positions;
        let in_both = in_a.keys().filter(|key| in_b.contains_key(key));
        let chosen = in_both.filter(|key| key.group == group && topics.contains(&key.topic));
        chosen.copied().collect()
    }

    async fn remove_obstacle(
        &mut self,
        obstacle: PromotionObstacle,
        topics: &[usize],
    ) -> Result<()> {
        info!("removing {obstacle:?}");
        match obstacle {
            PromotionObstacle::RejectedRetention => {
                self.lift_policy(self.topics[topics[0]].standby()).await?;
            }
            PromotionObstacle::SurplusPartitions(topic, count) => {
                while self.topics[topic].partition_count < count {
                    self.add_partition(topic).await?;
                }
            }
            PromotionObstacle::Members(group) => self.groups.stop_members(group).await,
            PromotionObstacle::ConflictingOffsets(group) => {
                let side = random::<bool>().into();
                for key in self.conflicts(group, topics) {
                    self.delete_offset(side, key).await?;
                }
            }
        }
        Ok(())
    }

    /// The mirror has caught up, so this promotion has to lose nothing either.
    async fn promote_by_force(&mut self, topics: &[usize]) {
        for group in GROUPS {
            self.groups.stop_members(group).await;
        }
        self.catch_up().await;
        sleep(OFFSET_SYNC_TIME).await;
        let flow = &self.testbed.flows[self.topics[topics[0]].home];
        let options = self.options(topics, TIMEOUT);
        let is_true = |problem: &String| {
            let mut named = GROUPS.iter().filter(|group| problem.contains(**group));
            named.any(|group| !self.conflicts(group, topics).is_empty())
        };
        let command = async || {
            let forced = same_offsets::promote_by_force(flow, &options, DEFAULT_GAP);
            let outcome = Box::pin(forced).await?;
            ensure!(outcome.problems.iter().all(is_true), "{outcome:?}");
            Ok(())
        };
        Box::pin(self.testbed.repeat_command("forced promotion", command)).await;
    }

    /// The promoted topic has all that its original had, and accepts records. A forced promotion has no `planned` outcome.
    async fn check_promoted(
        &mut self,
        topic: usize,
        planned: Option<&PromotionOutcome>,
    ) -> Result<()> {
        let expected = &mut self.topics[topic];
        let (source, target) = (expected.home, expected.standby());
        (expected.home, expected.phase) = (target, TopicPhase::Promoted);
        expected.former_retention = expected.configs[RETENTION].clone();
        let (name, is_failback) = (expected.name, expected.was_ever_promoted);
        (expected.was_ever_promoted, expected.may_be_closed) = (true, false);
        let left = self.groups.positions[source].extract_if(.., |key, _| key.topic == topic);
        for (key, position) in Vec::from_iter(left) {
            self.groups.positions[target].entry(key).or_insert(position);
        }
        // The brokers learn of a change one by one.
        within("promoted-settings", 5, async || {
            self.compare_settings(target, topic).await
        })
        .await;
        self.check_groups(target, topic).await;
        for key in self.unexpected_offsets(topic).await {
            // Without the source, a group resumes at its last checkpoint. A failback keeps what the group has left behind, and
            // names it, unless the command that did so was interrupted.
            let is_right = planned.is_none_or(|outcome| {
                let is_named = outcome.warnings.iter().any(|it| it.contains(key.group));
                is_failback && (is_named || outcome.topics.get(name) == Some(&true))
            });
            check!(
                "group-offset",
                is_right,
                "{key:?} has a deleted offset after {planned:?}"
            );
            self.delete_offset(target, key).await?;
        }
        self.check_records(target, topic).await;
        self.produce(topic).await
    }

    /// Makes copies of the former originals, which all are on the same side.
    pub(super) async fn reverse(&mut self, topics: &[usize]) {
        let (flows, home) = (self.testbed.flows, self.topics[topics[0]].home);
        let options = self.options(topics, TIMEOUT);
        let command = async || {
            let reversing = same_offsets::reverse(&flows[1 - home], &flows[home], &options, false);
            let outcome = Box::pin(reversing).await;
            if (outcome.as_ref()).is_err_and(|error| error.to_string().contains(RETENTION)) {
                for &topic in topics {
                    self.shorten_former_retention(topic).await?;
                }
            }
            Ok(outcome?)
        };
        Box::pin(self.testbed.repeat_command("reversal", command)).await;
        self.testbed.wait_for_recovery().await;
        for &topic in topics {
            self.topics[topic].phase = TopicPhase::Mirrored;
        }
    }

    fn options(&self, topics: &[usize], timeout: Duration) -> PromoteOptions {
        let names = topics.iter().map(|&it| self.topics[it].name.to_owned());
        // No names stand for all topics.
        let is_partial = topics.len() < self.topics.len();
        PromoteOptions {
            topics: names.filter(|_| is_partial).collect(),
            timeout,
            is_dry_run: false,
            leaves_open: false,
        }
    }
}
