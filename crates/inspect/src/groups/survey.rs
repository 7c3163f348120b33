//! The steps of a [`ClusterSurvey`] that are about groups.

use std::collections::BTreeMap;

use client::admin::{GroupDescription, GroupFilter, ListedGroup};
use client::{IsolationLevel, OffsetSpec, Result};
use futures_util::future::{join, join_all};
use types::{OFFSETS_TOPIC, TopicPartition};

use super::lag::{GroupLag, OffsetsByPartition, committed, group_lag, read, uncommitted};
use crate::survey::{ANSWER_WITHIN, ClusterSurvey};

type ByGroup<T> = BTreeMap<String, Result<T>>;

impl ClusterSurvey {
    /// The groups of all brokers that answer, by id.
    pub async fn groups(&self) -> Vec<ListedGroup> {
        // The groups of a partition without a leader are in no broker's list.
        let stored = self.cluster().topics.get(OFFSETS_TOPIC);
        for partition in stored.into_iter().flat_map(|topic| &topic.partitions) {
            if !partition.has_leader() {
                self.note_replicas_down(&TopicPartition::new(OFFSETS_TOPIC, partition.index));
            }
        }
        let all = GroupFilter::default();
        let brokers = self.cluster().brokers.keys();
        let asked =
            brokers.map(|id| self.ask(*id, ANSWER_WITHIN, self.admin().list_groups_of(*id, &all)));
        let mut groups: Vec<_> = join_all(asked)
            .await
            .into_iter()
            .flatten()
            .flatten()
            .collect();
        groups.sort_by(|a, b| a.group_id.cmp(&b.group_id));
        // Two brokers list a group while it moves from one to the other.
        groups.dedup_by(|a, b| a.group_id == b.group_id);
        groups
    }

    /// The progress of groups, or the error for each. Only partitions of the survey's topics have an end offset.
    pub async fn group_lags(&self, groups: &[ListedGroup]) -> ByGroup<GroupLag> {
        let mut by_coordinator = BTreeMap::<_, Vec<_>>::new();
        for group in groups {
            let names = by_coordinator.entry(group.coordinator).or_default();
            names.push(group.group_id.as_str());
        }
        let asked = by_coordinator.iter();
        let asked = asked.map(|(node_id, names)| self.of_coordinator(*node_id, names));
        let (mut described, mut offsets) = (ByGroup::new(), ByGroup::new());
        for (some_described, some_offsets) in join_all(asked).await {
            described.extend(some_described);
            offsets.extend(some_offsets);
        }
        let (read, uncommitted) = (
            read(&described, &offsets),
            uncommitted(&described, &offsets),
        );
        let any = IsolationLevel::ReadUncommitted;
        let ends = self.offsets(&read, OffsetSpec::Latest, any).await;
        let starts = self.offsets(&uncommitted, OffsetSpec::Earliest, any).await;
        let mut standings = ByGroup::new();
        for (name, group) in described {
            let Some(offsets) = offsets.remove(&name) else {
                continue;
            };
            let found = group.and_then(|group| Ok(group_lag(group, offsets?, &ends, &starts)));
            standings.insert(name, found);
            tokio::task::coop::consume_budget().await;
        }
        standings
    }

    async fn of_coordinator(
        &self,
        node_id: i32,
        names: &[&str],
    ) -> (ByGroup<GroupDescription>, ByGroup<OffsetsByPartition>) {
        let admin = self.admin();
        let (described, offsets) = join(
            self.ask(
                node_id,
                ANSWER_WITHIN,
                Box::pin(admin.describe_groups(names)),
            ),
            self.ask(node_id, ANSWER_WITHIN, Box::pin(committed(admin, names))),
        )
        .await;
        (for_each(names, described), for_each(names, offsets))
    }
}

/// Gives each group the error of a request that has failed as a whole.
fn for_each<T>(names: &[&str], answer: Result<ByGroup<T>>) -> ByGroup<T> {
    answer.unwrap_or_else(|error| {
        let failed = |name: &&str| ((*name).to_owned(), Err(error.clone()));
        names.iter().map(failed).collect()
    })
}
