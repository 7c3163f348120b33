//! All topics, with their sizes and states.

use std::collections::HashMap;

use axum::Json;
use axum::extract::{Query, State};
use client::admin::ConfigEntry;
use client::metadata::{Partition, Topic};
use futures_util::future::join3;
use inspect::remote_partitions::{RemotePartitionReports, TieringSummary};
use inspect::survey::{ANSWER_WITHIN, ClusterSurvey, within};
use inspect::topics::{TopicLogReports, leaderless, replication_factor, under_replicated};
use inspect::{PartitionHealth, min_isr};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::replica_states::ReplicaStates;
use crate::api::UnreachedBroker;
use crate::{AppState, RequestUser, Result};

/// The config that says whether old records are deleted or compacted.
pub(super) const CLEANUP_POLICY: &str = "cleanup.policy";

/// Which topics are wanted.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct TopicListParams {
    /// Includes internal topics.
    internal: Option<bool>,
}

/// Topics, sorted by name.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Topics)]
pub(super) struct TopicListView {
    topics: Vec<TopicSummary>,
    unreachable: Vec<UnreachedBroker>,
}

/// A topic in the list.
#[derive(Debug, Serialize, ToSchema)]
struct TopicSummary {
    #[serde(flatten)]
    facts: TopicFactsView,
    /// The number of partitions.
    partitions: usize,
}

/// The fields that a topic's summary and its details have in common.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = TopicFacts)]
pub(super) struct TopicFactsView {
    name: String,
    id: String,
    replication_factor: usize,
    /// The number of offline partitions, which have no leader.
    leaderless: usize,
    /// The number of under-replicated partitions.
    under_replicated: usize,
    is_internal: bool,
    /// The state of the topic's worst partition.
    state: PartitionHealth,
    /// The number of offsets between the start and the end of all partitions; a compacted topic has fewer records. Null
    /// if a leader did not report its offsets.
    #[schema(required)]
    records: Option<i64>,
    /// The size on disk without replication: the sum of the largest replica of each partition. Null if a size is unknown,
    /// for example without the Describe permission on the cluster.
    #[schema(required)]
    size_bytes: Option<i64>,
    /// Null if the user is not authorized to describe the topic's configs.
    #[schema(required)]
    cleanup_policy: Option<String>,
    /// Null if the node that responds has no bucket.
    #[schema(required)]
    tiering: Option<TieringSummary>,
}

/// Lists topics with their sizes and states.
#[utoipa::path(get, path = "/topics", params(TopicListParams), responses((status = OK, body = TopicListView)))]
pub(super) async fn topics(
    State(app): State<AppState>,
    user: RequestUser,
    Query(params): Query<TopicListParams>,
) -> Result<Json<TopicListView>> {
    let survey = ClusterSurvey::of_cluster(user.admin()).await?;
    let all = survey.cluster().topics.values().map(AsRef::as_ref);
    let mut all: Vec<&Topic> = all.collect();
    all.retain(|topic| params.internal == Some(true) || !topic.is_internal);
    all.sort_by(|a, b| a.name.cmp(&b.name));
    let names: Vec<_> = all.iter().map(|topic| topic.name.to_string()).collect();
    let configs = user
        .admin()
        .topic_configs(&names, &[CLEANUP_POLICY, min_isr::KEY]);
    let configs = within(ANSWER_WITHIN, "describe configs", configs);
    let logs = TopicLogReports::of(&survey, &all);
    let remote = remote_reports(&app, &survey, &all);
    let (logs, remote, configs) = Box::pin(join3(logs, remote, configs)).await;
    let configs: HashMap<_, _> = configs.unwrap_or_default().into_iter().collect();
    let states = Box::pin(ReplicaStates::of(&user, &survey)).await?;
    let topics = all.iter().map(|topic| {
        let topic = states.regular(topic);
        let configs = configs.get(&*topic.name).and_then(|it| it.as_deref().ok());
        TopicSummary {
            facts: TopicFactsView::new(topic, &logs, remote.as_ref(), configs.unwrap_or_default()),
            partitions: topic.partitions.len(),
        }
    });
    Ok(Json(TopicListView {
        topics: topics.collect(),
        unreachable: UnreachedBroker::all(survey.unreached()),
    }))
}

impl TopicFactsView {
    pub(super) fn new(
        topic: &Topic,
        logs: &TopicLogReports,
        remote: Option<&RemotePartitionReports>,
        configs: &[ConfigEntry],
    ) -> Self {
        let min_isr = min_isr_of(configs);
        let stored = logs.stored(topic);
        let states = topic.partitions.iter().map(|it| state(it, min_isr));
        Self {
            name: topic.name.to_string(),
            id: topic.id.to_string(),
            replication_factor: replication_factor(topic),
            leaderless: leaderless(topic),
            under_replicated: under_replicated(topic),
            is_internal: topic.is_internal,
            state: states.min().unwrap_or(PartitionHealth::Ok),
            records: stored.records,
            size_bytes: stored.bytes,
            cleanup_policy: value(configs, CLEANUP_POLICY).map(str::to_owned),
            tiering: remote.map(|remote| remote.topic(&topic.name)),
        }
    }
}

/// Sends no request if the node has no bucket.
pub(super) async fn remote_reports(
    app: &AppState,
    survey: &ClusterSurvey,
    topics: &[&Topic],
) -> Option<RemotePartitionReports> {
    if !app.has_bucket() {
        return None;
    }
    Some(RemotePartitionReports::of(survey, topics).await)
}

pub(super) fn state(partition: &Partition, min_isr: Option<usize>) -> PartitionHealth {
    PartitionHealth::of(
        partition.leader,
        &partition.replicas,
        &partition.isr,
        min_isr,
    )
}

pub(super) fn min_isr_of(configs: &[ConfigEntry]) -> Option<usize> {
    value(configs, min_isr::KEY)?.parse().ok()
}

pub(super) fn value<'a>(configs: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    configs.iter().find(|it| it.name == key)?.value.as_deref()
}
