//! Administration of a cluster for scenarios.

use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use client::Admin;
use client::admin::NewTopic;
use protocol::Str;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use tokio::time::{Instant, sleep};
use types::{TopicPartition, Uuid};

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// Creates a topic with three replicas of each partition and returns its id.
///
/// # Errors
/// The request is refused.
pub async fn create_topic(admin: &Admin, name: &str, partition_count: i32) -> Result<Uuid> {
    let topic = NewTopic {
        name: name.to_owned(),
        partition_count: Some(partition_count),
        replication_factor: Some(3),
        configs: [("min.insync.replicas".to_owned(), "2".to_owned())].into(),
        ..NewTopic::default()
    };
    let created = admin.create_topics(&[topic], false).await?;
    let (_, result) = created.into_iter().next().context("no answer")?;
    Ok(result?.id)
}

/// Deletes a topic.
///
/// # Errors
/// The request is refused.
pub async fn delete_topic(admin: &Admin, name: &str) -> Result<()> {
    let deleted = admin.delete_topics(&[name.to_owned()]).await?;
    let (_, result) = deleted.into_iter().next().context("no answer")?;
    Ok(result?)
}

/// The current leader of a partition, as any broker knows it.
///
/// # Errors
/// No broker names a leader within ten seconds.
pub async fn leader(admin: &Admin, topic: &str, partition: usize) -> Result<i32> {
    let deadline = Instant::now() + Duration::from_secs(10);
    while Instant::now() < deadline {
        let cluster = admin.client().all_topics().await?;
        let topic = cluster.topics.get(topic);
        let partition = topic.and_then(|topic| topic.partitions.get(partition));
        if let Some(partition) = partition.filter(|p| p.has_leader()) {
            return Ok(partition.leader);
        }
        sleep(LOOK_EVERY).await;
    }
    bail!("{topic}-{partition} has no leader")
}

/// Node id of the active controller.
///
/// # Errors
/// No broker names one within ten seconds.
pub async fn active_controller(admin: &Admin) -> Result<i32> {
    let deadline = Instant::now() + Duration::from_secs(10);
    loop {
        match admin.describe_quorum().await {
            Ok(quorum) if quorum.leader_id >= 0 => return Ok(quorum.leader_id),
            Ok(_) if Instant::now() < deadline => sleep(LOOK_EVERY).await,
            Ok(_) => bail!("the quorum has no leader"),
            Err(_) if Instant::now() < deadline => sleep(LOOK_EVERY).await,
            Err(error) => return Err(error.into()),
        }
    }
}

/// Node id of the broker that coordinates a group.
///
/// # Errors
/// No broker coordinates the group within ten seconds.
pub async fn coordinator(admin: &Admin, group: &str) -> Result<i32> {
    let deadline = Instant::now() + Duration::from_secs(10);
    loop {
        let described = admin.describe_groups(&[group]).await;
        let found = described.ok().and_then(|mut all| all.remove(group)?.ok());
        match found.and_then(|group| group.coordinator) {
            Some(id) => return Ok(id),
            None if Instant::now() < deadline => sleep(LOOK_EVERY).await,
            None => bail!("group {group} has no coordinator"),
        }
    }
}

/// Node id of the broker that coordinates a transactional id.
///
/// # Errors
/// No coordinator knows the id.
pub async fn transaction_coordinator(admin: &Admin, transactional_id: &str) -> Result<i32> {
    let mut described = admin.describe_transactions(&[transactional_id]).await?;
    let described = described.remove(transactional_id).context("no answer")?;
    Ok(described?.coordinator)
}

/// Starts to move a partition to these replicas.
///
/// # Errors
/// The request is refused.
pub async fn reassign(admin: &Admin, topic: &str, partition: i32, replicas: &[i32]) -> Result<()> {
    let request = AlterPartitionReassignmentsRequest {
        timeout_ms: 10_000,
        allow_replication_factor_change: true,
        topics: vec![ReassignableTopic {
            name: Str::from(topic),
            partitions: vec![ReassignablePartition {
                partition_index: partition,
                replicas: Some(replicas.to_vec()),
            }],
        }],
    };
    let response = admin.raw(None, &request).await?;
    ensure!(
        response.error_code == 0,
        "reassign: error {}",
        response.error_code
    );
    for answer in response
        .responses
        .iter()
        .flat_map(|topic| &topic.partitions)
    {
        let (index, code) = (answer.partition_index, answer.error_code);
        ensure!(code == 0, "reassign {topic}-{index}: error {code}");
    }
    Ok(())
}

/// Elects a partition's preferred leader. It is no error if that is the leader already.
///
/// # Errors
/// The request gets no response.
pub async fn elect_preferred(admin: &Admin, topic: &str, partition: i32) -> Result<()> {
    let request = ElectLeadersRequest {
        election_type: 0,
        topic_partitions: Some(vec![TopicPartitions {
            topic: Str::from(topic),
            partitions: vec![partition],
        }]),
        timeout_ms: 10_000,
    };
    admin.raw(None, &request).await?;
    Ok(())
}

/// Raises the level of a feature in the whole cluster.
///
/// # Errors
/// It is refused.
pub async fn finalize(admin: &Admin, feature: &str, level: i16) -> Result<()> {
    let request = UpdateFeaturesRequest {
        timeout_ms: 10_000,
        feature_updates: vec![FeatureUpdateKey {
            feature: Str::from(feature),
            max_version_level: level,
            upgrade_type: 1,
            ..FeatureUpdateKey::default()
        }],
        validate_only: false,
    };
    let response = admin.raw(None, &request).await?;
    let message = response.error_message.as_deref().unwrap_or_default();
    let code = response.error_code;
    ensure!(code == 0, "{feature} {level}: error {code}, {message}");
    Ok(())
}

/// Commits an offset of `t-0` in the name of a group without members.
///
/// # Errors
/// It is refused.
pub async fn commit(admin: &Admin, group: &str, offset: i64) -> Result<()> {
    let offsets = [(TopicPartition::new("t", 0), offset.into())];
    for (_, result) in admin.alter_offsets(group, &offsets).await? {
        result?;
    }
    Ok(())
}

/// What [`commit`] committed; `None` if the group has no offset there.
///
/// # Errors
/// No coordinator answers.
pub async fn committed(admin: &Admin, group: &str) -> Result<Option<i64>> {
    let mut answers = admin.committed_offsets(&[(group, None)]).await?;
    let offsets = answers.remove(group).context("no answer")??;
    let of_t = offsets.get(&TopicPartition::new("t", 0));
    Ok(match of_t {
        Some(Ok(committed)) => Some(committed.offset),
        Some(Err(error)) => bail!("{error}"),
        None => None,
    })
}
