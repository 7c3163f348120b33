//! The steps of a [`ClusterSurvey`] that are about groups.

use std::collections::BTreeMap;

use client::admin::{GroupFilter, ListedGroup};
use client::{IsolationLevel, OffsetSpec, Result};
use futures_util::future::{join_all, try_join};
use types::{OFFSETS_TOPIC, TopicPartition};

use super::describe::{ByGroup, describe};
use super::lag::{GroupLag, StoredProgress, committed_in, share_groups_and_others};
use super::topic::{self, TopicScope};
use crate::survey::{ANSWER_WITHIN, ClusterSurvey, within};

/// The groups in one request. Each request has its own deadline, so that a coordinator of many groups does not time out.
const GROUPS_PER_REQUEST: usize = 500;

impl ClusterSurvey {
    /// The groups of all brokers that answer, by id.
    pub async fn groups(&self) -> Vec<ListedGroup> {
        self.list_groups(&GroupFilter::default()).await
    }

    /// At least those of [`ClusterSurvey::groups`] that have offsets or assigned partitions in a topic.
    pub async fn groups_of_topic(&self, topic: &str) -> Vec<ListedGroup> {
        self.list_groups(&topic::filter(topic)).await
    }

    async fn list_groups(&self, filter: &GroupFilter) -> Vec<ListedGroup> {
        // The groups of a partition without a leader are in no broker's list.
        let stored = self.cluster().topics.get(OFFSETS_TOPIC);
        for partition in stored.into_iter().flat_map(|topic| &topic.partitions) {
            if !partition.has_leader() {
                self.note_replicas_down(&TopicPartition::new(OFFSETS_TOPIC, partition.index));
            }
        }
        let brokers = self.cluster().brokers.keys();
        let asked = brokers
            .map(|id| self.ask(*id, ANSWER_WITHIN, self.admin().list_groups_of(*id, filter)));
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
        self.group_lags_in(groups, None).await
    }

    /// As [`ClusterSurvey::group_lags`]. With a scope, the groups have only the partitions of that topic.
    pub async fn group_lags_in(
        &self,
        groups: &[ListedGroup],
        scope: Option<&TopicScope>,
    ) -> ByGroup<GroupLag> {
        let mut by_coordinator = BTreeMap::<_, Vec<_>>::new();
        for group in groups {
            let names = by_coordinator.entry(group.coordinator).or_default();
            names.push(group.group_id.as_str());
        }
        let requested = scope.and_then(|scope| scope.requested(groups.len()));
        let asked = by_coordinator.iter().map(|(node_id, names)| async move {
            let (mut stored, mut failure) = (ByGroup::new(), None);
            for names in names.chunks(GROUPS_PER_REQUEST) {
                let answer = match failure {
                    Some(error) => Err(error),
                    None => self.of_coordinator(*node_id, names, scope, requested).await,
                };
                failure = answer.as_ref().err().cloned();
                stored.extend(for_each(names, answer));
            }
            stored
        });
        let stored: ByGroup<_> = join_all(asked).await.into_iter().flatten().collect();
        let (read, unpositioned) = StoredProgress::partitions_of_all(&stored);
        let any = IsolationLevel::ReadUncommitted;
        let ends = self.offsets(&read, OffsetSpec::Latest, any).await;
        let starts = self.offsets(&unpositioned, OffsetSpec::Earliest, any).await;
        let mut lags = ByGroup::new();
        for (name, stored) in stored {
            lags.insert(name, stored.map(|stored| stored.into_lag(&ends, &starts)));
            tokio::task::coop::consume_budget().await;
        }
        lags
    }

    /// A timeout does not make the broker unreachable, because it has just listed the groups. Without a quorum, a coordinator
    /// cannot confirm its offsets, and those of share groups also depend on share coordinators and leaders.
    async fn of_coordinator(
        &self,
        node_id: i32,
        names: &[&str],
        scope: Option<&TopicScope>,
        requested: Option<&[TopicPartition]>,
    ) -> Result<ByGroup<StoredProgress>> {
        let admin = self.admin();
        let what =
            format!("fetch members and offsets from the group coordinator on broker {node_id}");
        let asked = try_join(
            Box::pin(describe(admin, names)),
            Box::pin(committed_in(admin, names, requested)),
        );
        let (described, committed) = within(ANSWER_WITHIN, &what, asked).await?;
        let (share_groups, _) = share_groups_and_others(&described);
        let mut shared = ByGroup::new();
        if !share_groups.is_empty() {
            let asked = Box::pin(admin.share_offsets(&share_groups));
            let asked = within(ANSWER_WITHIN, "fetch offsets of share groups", asked);
            shared = for_each(&share_groups, asked.await);
        }
        Ok(StoredProgress::of_all(described, committed, shared, scope))
    }
}

/// Gives each group the error of a request that has failed as a whole.
fn for_each<T>(names: &[&str], answer: Result<ByGroup<T>>) -> ByGroup<T> {
    answer.unwrap_or_else(|error| {
        let failed = |name: &&str| ((*name).to_owned(), Err(error.clone()));
        names.iter().map(failed).collect()
    })
}
