//! Consumer groups that commit and are reset in either cluster.
//!
//! A group's position is a serial number: it has passed the partition's records with lower ones. That holds at any offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context as _, Result};
use client::admin::NewOffset;
use client::group::Selection;
use client::{ConsumerConfig, GroupConfig, GroupConsumer, GroupProtocol, Reset};
use rand::seq::IteratorRandom as _;
use rand::{random_bool, random_range};
use tokio::time::sleep;
use tracing::info;
use types::Offset;

use super::OperationsRun;
use crate::cluster::RECOVERY_SECONDS_MAX;
use crate::mirrored_clusters::LogContents;
use crate::search::choose;
use crate::search::mirroring::history::{RecordSerial, serial_of};
use crate::topic::only_result;
use crate::violation::{check, within};
use crate::workloads::client_process::sleep_ms;

/// Kafka Connect names the group of a sink connector like this.
pub(super) const SINK_GROUP: &str = "connect-archive";
pub(super) const GROUPS: [&str; 3] = ["billing", "indexer", SINK_GROUP];
/// After this time, an undisturbed mirror has stored and synced every offset.
pub(super) const OFFSET_SYNC_TIME: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct GroupPartition {
    pub(super) group: &'static str,
    pub(super) topic: usize,
    pub(super) index: i32,
}

#[derive(Default)]
pub(super) struct GroupHistory {
    /// The positions on each side that only the groups themselves, or a failover, may change.
    pub(super) positions: [BTreeMap<GroupPartition, RecordSerial>; 2],
    /// The groups that a failover with translated offsets has moved to B.
    pub(super) in_b: BTreeSet<&'static str>,
    /// All positions that the groups have had on either side.
    committed: BTreeMap<GroupPartition, BTreeSet<RecordSerial>>,
    /// The member of a group on a side, with the topic that it reads.
    members: BTreeMap<(&'static str, usize), (usize, GroupConsumer)>,
}

impl GroupHistory {
    /// Whether the group has a member, and reads one of these topics or has offsets in it.
    pub(super) fn is_active_in(&self, group: &str, topics: &[usize]) -> bool {
        let members = self.members.iter().filter(|((name, _), _)| *name == group);
        let subscribed = Vec::from_iter(members.map(|(_, (topic, _))| *topic));
        let read = self.committed.keys().filter(|key| key.group == group);
        let mut used = read.map(|key| key.topic).chain(subscribed.iter().copied());
        !subscribed.is_empty() && used.any(|topic| topics.contains(&topic))
    }

    /// A deleted topic takes its offsets with it.
    pub(super) fn forget(&mut self, side: usize, topic: usize) {
        self.positions[side].retain(|key, _| key.topic != topic);
    }

    pub(super) async fn stop_member(&mut self, group: &'static str, side: usize) {
        if let Some((_, member)) = self.members.remove(&(group, side)) {
            let closed = Box::pin(member.close()).await;
            info!("the member of {group} on side {side} has left: {closed:?}");
        }
    }

    pub(super) async fn stop_members(&mut self, group: &'static str) {
        for side in [0, 1] {
            self.stop_member(group, side).await;
        }
    }
}

impl OperationsRun<'_> {
    /// A group commits or is reset in the cluster where it belongs.
    pub(super) async fn use_group(&mut self, topic: usize) -> Result<()> {
        let group = choose(&GROUPS);
        let has_moved = self.groups.in_b.contains(group);
        let side = self.topics[topic].home.max(has_moved.into());
        self.commit(group, side, topic, random_bool(0.25)).await
    }

    /// A group commits or is reset in the copy, and the group of the same name may continue in the original.
    pub(super) async fn use_group_in_copy(&mut self, topic: usize) -> Result<()> {
        let (group, is_reset) = (choose(&GROUPS), random_bool(0.3));
        let expected = &self.topics[topic];
        let (home, standby) = (expected.home, expected.standby());
        // No request commits conditionally, so a sync that is under way overwrites the offset of a group without members.
        self.catch_up().await;
        if is_reset {
            sleep(OFFSET_SYNC_TIME).await;
        }
        self.commit(group, standby, topic, is_reset).await?;
        if random_bool(0.7) {
            self.commit(group, home, topic, false).await?;
            sleep_ms(0..3000).await;
        }
        Ok(())
    }

    /// Gives the group new positions in most partitions. A member sometimes stays in the group afterwards.
    pub(super) async fn commit(
        &mut self,
        group: &'static str,
        side: usize,
        topic: usize,
        is_reset: bool,
    ) -> Result<()> {
        self.groups.stop_member(group, side).await;
        let mut offsets = Vec::new();
        let count = self.topics[topic].partition_count;
        let skipped = random_range(1..count + 3);
        for index in (0..count).filter(|index| *index != skipped) {
            let key = GroupPartition {
                group,
                topic,
                index,
            };
            let log = self.log(side, topic, index).await;
            // Only a leader epoch tells a former position from its sync, and only if the group has not left it behind here.
            let must_be_new = is_reset || self.topics[topic].was_ever_promoted;
            let elsewhere = self.groups.positions[1 - side].get(&key);
            let former = self.groups.committed.entry(key).or_default();
            let candidates = log.records.iter().filter(|record| {
                let position = serial_of(record) + 1;
                elsewhere != Some(&position) && !(must_be_new && former.contains(&position))
            });
            let Some(last) = candidates.choose(&mut rand::rng()) else {
                continue;
            };
            former.insert(serial_of(last) + 1);
            self.groups.positions[side].insert(key, serial_of(last) + 1);
            let offset = NewOffset {
                leader_epoch: if is_reset { -1 } else { last.leader_epoch },
                ..(last.offset + 1).into()
            };
            offsets.push((self.partition_in(side, topic, index), offset));
        }
        if offsets.is_empty() {
            return Ok(());
        }
        info!(is_reset, "{group} commits {offsets:?} on side {side}");
        if is_reset {
            // A member that could not leave has to expire.
            within("reset", 60, async || {
                let admin = &self.testbed.clusters[side].admin;
                let results = admin.alter_offsets(group, &offsets).await?;
                Ok(results.into_values().collect::<Result<(), _>>()?)
            })
            .await;
            return Ok(());
        }
        let member = within("commit", 60, async || {
            let mut member = Box::pin(self.join(group, side, topic)).await?;
            member.commit_offsets(&offsets).await?;
            Ok(member)
        })
        .await;
        self.groups.members.insert((group, side), (topic, member));
        if random_bool(0.6) {
            self.groups.stop_member(group, side).await;
        }
        Ok(())
    }

    async fn join(&self, group: &str, side: usize, topic: usize) -> Result<GroupConsumer> {
        let group = GroupConfig {
            group_id: group.to_owned(),
            protocol: choose(&[GroupProtocol::Classic, GroupProtocol::Consumer]),
            session_timeout: Duration::from_secs(10),
            is_auto_commit: false,
            ..GroupConfig::default()
        };
        let config = ConsumerConfig {
            reset: Some(Reset::Earliest),
            ..ConsumerConfig::default()
        };
        let client = self.testbed.clusters[side].cluster.client().await?;
        let selection = Selection::topics([self.name_in(side, topic).as_str()]);
        let mut member = GroupConsumer::new(client, config, group, selection)?;
        while member.assignment().is_empty() {
            member.poll(Duration::from_millis(100)).await?;
        }
        sleep_ms(50..200).await;
        Ok(member)
    }

    /// A group has to read the topic again from its start.
    pub(super) async fn delete_offsets(&mut self, topic: usize) -> Result<()> {
        let (group, home) = (choose(&GROUPS), self.topics[topic].home);
        self.groups.stop_member(group, home).await;
        let keys = self.groups.positions[home].keys().copied();
        for key in Vec::from_iter(keys.filter(|key| (key.group, key.topic) == (group, topic))) {
            self.delete_offset(home, key).await?;
        }
        Ok(())
    }

    /// The offsets in the topic's home cluster that no group should have.
    pub(super) async fn unexpected_offsets(&self, topic: usize) -> Vec<GroupPartition> {
        let (home, mut found) = (self.topics[topic].home, Vec::new());
        for &key in self.groups.committed.keys() {
            if key.topic == topic
                && key.index < self.topics[topic].partition_count
                && !self.groups.positions[home].contains_key(&key)
                && self.committed_offset(home, key).await.is_some()
            {
                found.push(key);
            }
        }
        found
    }

    pub(super) async fn delete_offset(&mut self, side: usize, key: GroupPartition) -> Result<()> {
        info!("deleting the offset of {key:?} on side {side}");
        self.groups.positions[side].remove(&key);
        let partitions = [self.partition_in(side, key.topic, key.index)];
        let admin = &self.testbed.clusters[side].admin;
        let results = admin.delete_offsets(key.group, &partitions).await?;
        only_result(Vec::from_iter(results)).context("deleting an offset")
    }

    pub(super) async fn committed_offset(
        &self,
        side: usize,
        key: GroupPartition,
    ) -> Option<Offset> {
        let partition = self.partition_in(side, key.topic, key.index);
        let cluster = &self.testbed.clusters[side];
        within("recovery", RECOVERY_SECONDS_MAX, async || {
            cluster.committed_offset(key.group, &partition).await
        })
        .await
        .map(|committed| committed.offset)
    }

    /// Checks that no group passes a record that it has never reached, and that each has kept its position on this side.
    pub(super) async fn check_groups(&self, side: usize, topic: usize) {
        // As in MirrorMaker 2, the sync of translated offsets advances any group without members.
        let may_advance = !self.plan.preserves_offsets && self.plan.syncs_offsets && side == 1;
        for index in 0..self.topics[topic].partition_count {
            let log = self.log(side, topic, index).await;
            for group in GROUPS {
                let key = GroupPartition {
                    group,
                    topic,
                    index,
                };
                let offset = self.committed_offset(side, key).await;
                let partition = self.partition_in(side, topic, index);
                let place = format!("{group} is at {offset:?} of {partition} on side {side}");
                let furthest = self.groups.committed.get(&key).and_then(BTreeSet::last);
                let skipped = first_skipped(&log, offset, furthest.copied().unwrap_or(0));
                check!(
                    "no-skipped-record",
                    skipped.is_none(),
                    "{place}, but has never reached offset {skipped:?}"
                );
                let Some(&position) = self.groups.positions[side].get(&key) else {
                    continue;
                };
                let skipped = first_skipped(&log, offset, position).filter(|_| !may_advance);
                let repeated = self.first_repeated(&log, topic, offset, position);
                check!(
                    "group-offset",
                    offset.is_some() && skipped.is_none() && repeated.is_none(),
                    "{place}, so it skips offset {skipped:?} and repeats {repeated:?}"
                );
            }
        }
    }

    /// The first record before the position that a consumer reads from this offset on.
    pub(super) fn first_repeated(
        &self,
        log: &LogContents,
        topic: usize,
        offset: Option<Offset>,
        position: RecordSerial,
    ) -> Option<Offset> {
        // The manual promises no exact translation in a compacted topic.
        if self.topics[topic].is_compacted && !self.plan.preserves_offsets {
            return None;
        }
        let mut unread = log.records.iter().filter(|it| Some(it.offset) >= offset);
        Some(unread.find(|record| serial_of(record) < position)?.offset)
    }
}

/// The first record from the position on that a consumer does not read from this offset on.
fn first_skipped(
    log: &LogContents,
    offset: Option<Offset>,
    position: RecordSerial,
) -> Option<Offset> {
    let (passed, unread): (Vec<_>, Vec<_>) =
        (log.records.iter()).partition(|record| Some(record.offset) < offset);
    let next = unread.into_iter().map(serial_of).min();
    let skipped = position..next.unwrap_or(RecordSerial::MAX);
    let mut passed = passed.into_iter();
    Some(passed.find(|it| skipped.contains(&serial_of(it)))?.offset)
}
