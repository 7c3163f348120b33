//! The leaders and ISRs of topics, as the overview shows them.

use std::sync::Arc;

use client::metadata::{Cluster, Topic};
use inspect::reassignments::without_adding;
use inspect::survey::ClusterSurvey;
use inspect::topics::under_replicated;

use crate::user_session::SnapshotFreshness;
use crate::{RequestUser, Result};

/// Corrects the metadata of a degraded cluster with the session's snapshot. Without a quorum, the metadata still has dead
/// brokers as leaders, and it always has the replicas that a reassignment is adding.
#[derive(Debug, Default)]
pub(super) struct ReplicaStates {
    current: Arc<Cluster>,
    regular: Cluster,
}

impl ReplicaStates {
    /// Call it after the survey has queried the leaders. It takes no snapshot if all have responded and all ISRs are complete.
    pub(super) async fn of(user: &RequestUser, survey: &ClusterSurvey) -> Result<Self> {
        let mut topics = survey.cluster().topics.values();
        if survey.unreached().is_empty() && topics.all(|topic| under_replicated(topic) == 0) {
            return Ok(Self::default());
        }
        let snapshot = user.cluster_snapshot(SnapshotFreshness::Recent).await?;
        Ok(Self {
            current: Arc::clone(&snapshot.topics),
            regular: without_adding(&snapshot.topics, &snapshot.adding),
        })
    }

    /// The topic with all its replicas.
    pub(super) fn current<'a>(&'a self, topic: &'a Topic) -> &'a Topic {
        counterpart(&self.current, topic)
    }

    /// The topic without the replicas that a reassignment is adding, which are not expected to be in sync.
    pub(super) fn regular<'a>(&'a self, topic: &'a Topic) -> &'a Topic {
        counterpart(&self.regular, topic)
    }
}

/// The snapshot may be from before the topic was created or got more partitions.
fn counterpart<'a>(snapshot: &'a Cluster, topic: &'a Topic) -> &'a Topic {
    match snapshot.topics.get(&topic.name) {
        Some(found) if found.id == topic.id && found.partitions.len() == topic.partitions.len() => {
            found
        }
        _ => topic,
    }
}
