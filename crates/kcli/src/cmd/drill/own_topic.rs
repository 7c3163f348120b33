//! The topic that a drill creates if none is named. Every broker leads one of its partitions. It is deleted after its
//! records have been read back.

use std::collections::BTreeMap;
use std::time::Duration;

use client::Admin;
use client::admin::NewTopic;
use inspect::min_isr;
use tokio::time::timeout;
use types::ErrorCode;

use super::cluster_state::DrillClusterState;
use super::outcome::DrillOutcome;
use crate::failure::{CommandFailure, Result};
use crate::output::note;
use crate::topics;

/// A week: longer than any drill, whatever the cluster's default retention is.
const RETENTION_MS: &str = "604800000";
/// How long the deletion may take. It never ends if the quorum has lost its majority.
const DELETED_WITHIN: Duration = Duration::from_secs(10);

/// Creates the topic, unless the drill uses an existing one.
pub(super) async fn make(cluster_state: &DrillClusterState, admin: &Admin) -> Result {
    if !cluster_state.is_own {
        return Ok(());
    }
    let configs = [
        ("cleanup.policy", "delete".to_owned()),
        ("retention.ms", RETENTION_MS.to_owned()),
        ("retention.bytes", "-1".to_owned()),
        ("unclean.leader.election.enable", "false".to_owned()),
        (min_isr::KEY, cluster_state.min_isr.to_string()),
    ];
    let configs = configs.map(|(key, value)| (key.to_owned(), value));
    let topic = NewTopic {
        name: cluster_state.topic.clone(),
        assignment: cluster_state
            .partitions
            .iter()
            .map(|it| it.replicas.clone())
            .collect(),
        configs: BTreeMap::from(configs),
        ..NewTopic::default()
    };
    let created = admin.create_topics(&[topic], false).await;
    let created = created.and_then(|all| all.into_iter().try_for_each(|(_, it)| it.map(drop)));
    match created {
        // The name is random, so an existing topic means that the answer to an earlier try was lost.
        Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => {}
        Err(error) => {
            delete(&cluster_state.topic, admin).await;
            return Err(CommandFailure::from(error).hint("use an existing topic with --topic"));
        }
        Ok(()) => {}
    }
    // The nodes to strike were chosen by the planned leaders, so these must lead.
    let is_as_planned = |topic: Option<&client::metadata::Topic>| {
        let leaders = topic.map(|it| it.partitions.iter().map(|it| it.leader));
        leaders.is_some_and(|it| it.eq(cluster_state.partitions.iter().map(|it| it.leader)))
    };
    if topics::wait_until(admin.client(), &cluster_state.topic, is_as_planned).await {
        return Ok(());
    }
    delete(&cluster_state.topic, admin).await;
    let message = format!(
        "a partition of the drill's topic {} is not led by its planned leader",
        cluster_state.topic
    );
    Err(CommandFailure::failed(message).hint("see `kcli cluster health`"))
}

/// Deletes the topic after the drill, unless its records are still needed. Records the deletion in the outcome.
pub(super) async fn clear_up(
    cluster_state: &DrillClusterState,
    admin: &Admin,
    carried_out: &mut Result<DrillOutcome>,
) {
    if !cluster_state.is_own {
        return;
    }
    let is_needed = matches!(carried_out, Ok(outcome) if !outcome.is_proved());
    if !is_needed && delete(&cluster_state.topic, admin).await {
        if let Ok(outcome) = carried_out {
            outcome.is_topic_deleted = true;
        }
        return;
    }
    let why = if is_needed { " for inspection" } else { "" };
    note(&format!(
        "topic {0} was kept{why}; delete it with `kcli topic delete {0}`",
        cluster_state.topic
    ));
}

/// Deletes a topic. `false` if it may still exist.
async fn delete(topic: &str, admin: &Admin) -> bool {
    let name = [topic.to_owned()];
    let deleted = timeout(DELETED_WITHIN, admin.delete_topics(&name)).await;
    match deleted {
        Ok(Ok(results)) => results.iter().all(|(_, result)| match result {
            Ok(()) => true,
            Err(error) => error.code() == Some(ErrorCode::UnknownTopicOrPartition),
        }),
        Ok(Err(_)) | Err(_) => false,
    }
}
