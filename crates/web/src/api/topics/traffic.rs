//! The rates at which topics are written to, measured as `kcli topic list --sort traffic` does.

use std::time::Duration;

use axum::Json;
use client::metadata::Topic;
use inspect::survey::ClusterSurvey;
use inspect::topics::TopicGrowth;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::UnreachedBroker;
use crate::{RequestUser, Result};

const INTERVAL: Duration = Duration::from_secs(3);

/// The write rates of all topics that the user is authorized to describe.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Traffic)]
pub(super) struct ClusterTrafficView {
    /// Sorted by name.
    topics: Vec<TopicTrafficView>,
    unreachable: Vec<UnreachedBroker>,
}

/// The write rate of a topic, without replication.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = TopicTraffic)]
struct TopicTrafficView {
    name: String,
    /// Null if a leader did not report its offsets.
    #[schema(required)]
    records_per_second: Option<f64>,
    /// After compression. Null if a size is unknown, for example without the Describe permission on the cluster.
    #[schema(required)]
    bytes_per_second: Option<f64>,
}

/// Measures for three seconds how fast the log of each topic grows.
#[utoipa::path(get, path = "/cluster/traffic", responses((status = OK, body = ClusterTrafficView)))]
pub(super) async fn traffic(user: RequestUser) -> Result<Json<ClusterTrafficView>> {
    let survey = ClusterSurvey::of_cluster(user.admin()).await?;
    let all = survey.cluster().topics.values().map(AsRef::as_ref);
    let mut all: Vec<&Topic> = all.collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    let growth = TopicGrowth::measure(&survey, &all, INTERVAL).await;
    let seconds = growth.elapsed.as_secs_f64();
    let rate = |count: i64| count as f64 / seconds;
    let topics = all.iter().map(|topic| {
        let appended = growth.appended(topic);
        TopicTrafficView {
            name: topic.name.to_string(),
            records_per_second: appended.records.map(rate),
            bytes_per_second: appended.bytes.map(rate),
        }
    });
    Ok(Json(ClusterTrafficView {
        topics: topics.collect(),
        unreachable: UnreachedBroker::all(survey.unreached()),
    }))
}
