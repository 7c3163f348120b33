//! Reads every replica of every partition from start to end, through the broker that has it. Followers serve readers,
//! too (KIP-392).

use anyhow::{Context as _, Result, ensure};
use client::{Admin, IsolationLevel, OffsetSpec};
use types::TopicPartition;

use super::replica::ReplicaReader;
use super::spec::LoadSpec;
use crate::history::{HistoryEventKind, HistoryRecorder};

/// Reads all replicas and records their contents.
///
/// # Errors
/// A replica cannot be read, or does not reach its leader's end offset.
pub async fn scan(admin: &Admin, spec: &LoadSpec, recorder: &HistoryRecorder) -> Result<()> {
    let topic = admin.client().all_topics().await?;
    let topic = topic
        .topics
        .get(spec.topic.as_str())
        .context("the topic is gone")?;
    let id = recorder.new_client();
    for partition in &topic.partitions {
        let key = TopicPartition::new(spec.topic.as_str(), partition.index);
        let (from, to) = bounds(admin, &key).await?;
        for replica in &partition.replicas {
            let reader = ReplicaReader {
                admin,
                topic_id: topic.id,
                key: &key,
                replica: *replica,
                is_read_committed: false,
            };
            let (records, reached) = reader.read(from, to).await?;
            ensure!(
                reached >= to,
                "reading {key} from broker {replica} is stuck at offset {reached}; the end offset \
                 is {to}"
            );
            let what = HistoryEventKind::Scan {
                tp: spec.tp(partition.index),
                replica: *replica,
                from,
                to,
                records,
            };
            recorder.record(id, what);
        }
    }
    Ok(())
}

/// Log start and end offset of a partition, according to its leader.
pub(super) async fn bounds(admin: &Admin, key: &TopicPartition) -> Result<(i64, i64)> {
    let mut found = [0, 0];
    for (at, spec) in [OffsetSpec::Earliest, OffsetSpec::Latest]
        .into_iter()
        .enumerate()
    {
        let asked = [(key.clone(), spec)];
        let mut answer = admin
            .list_offsets(&asked, IsolationLevel::ReadUncommitted)
            .await?;
        found[at] = answer.remove(key).context("no response")??.offset;
    }
    Ok((found[0], found[1]))
}

/// The end offset of a partition, according to its leader.
///
/// # Errors
/// The leader does not answer.
pub async fn end_offset(admin: &Admin, key: &TopicPartition) -> Result<i64> {
    bounds(admin, key).await.map(|(_, end)| end)
}
