//! Where the records of topics are, on the disks or in the bucket, according to the leaders of their partitions.

use std::collections::{BTreeMap, BTreeSet};

use client::Admin;
use client::admin::AskError;
use client::metadata::Topic;
use futures_util::future::join_all;
use serde::Serialize;
use tiering::queries::{RemotePartitionPage, RemotePartitionQuery, RemotePartitionStatus};
use utoipa::ToSchema;

use crate::survey::{ANSWER_WITHIN, ClusterSurvey};
use crate::topics::is_internal;

/// The tiered storage status of every partition of some topics.
#[derive(Debug)]
pub struct RemotePartitionReports {
    /// Sorted by [`topic_order`] and partition.
    statuses: Vec<RemotePartitionStatus>,
}

/// The tiered storage state of a topic or a partition. A size is null unless every leader has reported it, which
/// requires the Describe permission on the cluster.
#[derive(Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Tiering)]
pub struct TieringSummary {
    /// `tiered` if old records are only in the bucket, `copied` if the bucket has a copy of the whole log, and `local` if
    /// nothing is uploaded. Null if no leader has reported it.
    #[schema(required)]
    pub mode: Option<String>,
    /// The size on the disks of the leaders.
    #[schema(required)]
    pub local_bytes: Option<u64>,
    /// The size in the bucket.
    #[schema(required)]
    pub remote_bytes: Option<u64>,
    /// The size of the closed segments that are not uploaded yet.
    #[schema(required)]
    pub lag_bytes: Option<u64>,
}

impl RemotePartitionReports {
    /// Adds the partitions of `topics` that are missing from `reported`. They have only an error.
    pub fn new<'a>(
        topics: impl IntoIterator<Item = &'a Topic>,
        reported: Vec<RemotePartitionStatus>,
    ) -> Self {
        let unreported = topics.into_iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|partition| RemotePartitionStatus {
                topic: topic.name.to_string(),
                partition: partition.index,
                error: Some("no leader has reported this partition".to_owned()),
                ..RemotePartitionStatus::default()
            })
        });
        let mut sorted = BTreeMap::new();
        for status in unreported.chain(reported) {
            let (is_internal, name) = topic_order(&status.topic);
            sorted.insert((is_internal, name.to_owned(), status.partition), status);
        }
        Self {
            statuses: sorted.into_values().collect(),
        }
    }

    /// Queries the leaders of `topics`. The partitions of a leader that fails or rejects the request remain unknown.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn of(survey: &ClusterSurvey, topics: &[&Topic]) -> Self {
        let only_topic = match topics {
            [topic] => Some(&*topic.name),
            _ => None,
        };
        let partitions = topics.iter().flat_map(|topic| &topic.partitions);
        let led = partitions.filter(|partition| partition.has_leader());
        let leaders: BTreeSet<i32> = led.map(|partition| partition.leader).collect();
        let requests = leaders.into_iter().map(|leader| {
            survey.ask(leader, ANSWER_WITHIN, async move {
                match partitions_led_by(survey.admin(), leader, only_topic).await {
                    Err(AskError::Failed(error)) => Err(error),
                    // A broker that is too old for the request is not unreachable.
                    response => Ok(response.unwrap_or_default()),
                }
            })
        });
        let responses = join_all(requests).await.into_iter().flatten();
        Self::new(topics.iter().copied(), responses.flatten().collect())
    }

    /// All partitions in order, with those of internal topics last.
    pub fn all(&self) -> &[RemotePartitionStatus] {
        &self.statuses
    }

    /// The sums over the partitions of a topic.
    pub fn topic(&self, name: &str) -> TieringSummary {
        TieringSummary::of(self.partitions_of(name))
    }

    /// The state of one partition.
    pub fn partition(&self, topic: &str, index: i32) -> TieringSummary {
        let partitions = self.partitions_of(topic);
        let found = partitions.binary_search_by_key(&index, |status| status.partition);
        TieringSummary::of(found.map_or(&[], |at| &partitions[at..=at]))
    }

    fn partitions_of(&self, topic: &str) -> &[RemotePartitionStatus] {
        let (all, wanted) = (self.all(), topic_order(topic));
        let rest = &all[all.partition_point(|status| topic_order(&status.topic) < wanted)..];
        &rest[..rest.partition_point(|status| status.topic == topic)]
    }
}

impl TieringSummary {
    /// Sums up partitions of one topic.
    pub fn of(partitions: &[RemotePartitionStatus]) -> Self {
        let sum = |bytes: fn(&RemotePartitionStatus) -> Option<u64>| {
            let sizes = partitions.iter().map(bytes);
            sizes.reduce(|sum, size| sum?.checked_add(size?)).flatten()
        };
        Self {
            mode: partitions.iter().find_map(|status| status.mode.clone()),
            local_bytes: sum(|status| status.local_bytes),
            remote_bytes: sum(|status| status.remote_bytes),
            lag_bytes: sum(|status| status.lag_bytes),
        }
    }
}

/// The partitions that a broker leads, of one topic or of all.
///
/// # Errors
/// The broker does not respond, has no bucket, or rejects the request.
///
/// # Cancel safety
/// Cancel-safe.
pub async fn partitions_led_by(
    admin: &Admin,
    node_id: i32,
    topic: Option<&str>,
) -> Result<Vec<RemotePartitionStatus>, AskError> {
    let mut query = RemotePartitionQuery {
        topic: topic.map(str::to_owned),
        ..RemotePartitionQuery::default()
    };
    let mut led = Vec::new();
    loop {
        let request = admin.ask(node_id, RemotePartitionQuery::SUBJECT, &query);
        let page: RemotePartitionPage = request.await?;
        led.extend(page.partitions);
        match page.next {
            Some(next) if next > query.from => query.from = next,
            _ => return Ok(led),
        }
    }
}

fn topic_order(name: &str) -> (bool, &str) {
    (is_internal(name), name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    /// Each topic has two partitions, and partition 1 of `b` is not reported.
    fn reports() -> RemotePartitionReports {
        let names = ["_schemas", "b", "a"];
        let topics = names.map(|name| testing::topic(name, &[(&[1], &[1]), (&[2], &[2])]));
        let reported = [
            ("b", 0),
            ("_schemas", 0),
            ("a", 1),
            ("_schemas", 1),
            ("a", 0),
        ];
        let reported = reported.map(|(topic, partition)| RemotePartitionStatus {
            topic: topic.to_owned(),
            partition,
            mode: Some("tiered".to_owned()),
            local_bytes: Some(1),
            remote_bytes: Some(20),
            lag_bytes: Some(300),
            ..RemotePartitionStatus::default()
        });
        RemotePartitionReports::new(&topics, reported.into())
    }

    fn tiered(partition_count: Option<u64>) -> TieringSummary {
        TieringSummary {
            mode: Some("tiered".to_owned()),
            local_bytes: partition_count,
            remote_bytes: partition_count.map(|count| 20 * count),
            lag_bytes: partition_count.map(|count| 300 * count),
        }
    }

    #[test]
    fn a_topic_has_the_sums_of_its_own_partitions() {
        assert_eq!(reports().topic("a"), tiered(Some(2)));
        assert_eq!(reports().topic("_schemas"), tiered(Some(2)));
        assert_eq!(reports().partition("b", 0), tiered(Some(1)));
    }

    #[test]
    fn sizes_are_unknown_and_not_zero_without_a_report() {
        assert_eq!(reports().topic("b"), tiered(None));
        assert_eq!(reports().partition("b", 1), TieringSummary::default());
        assert_eq!(reports().topic("c"), TieringSummary::default());
    }
}
