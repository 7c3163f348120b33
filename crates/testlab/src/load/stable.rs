//! After the recovery: waits until the transactions in a topic have ended, and reads what they have left.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result};
use client::{Admin, IsolationLevel, OffsetSpec};
use tokio::time::{Instant, sleep};
use types::TopicPartition;

use super::replica::ReplicaReader;
use super::scan::bounds;
use super::spec::LoadSpec;
use crate::history::{HistoryEventKind, HistoryPartition, HistoryRecorder, TransactionEvent};

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// Waits until the transactions that are open in a topic now have ended, or until the deadline. Records how far each
/// leader has come, and returns the last stable offsets.
///
/// # Errors
/// A leader does not answer. A transaction that stays open is no error but a finding.
pub async fn settle(
    admin: &Admin,
    topic: &str,
    deadline: Instant,
    recorder: &HistoryRecorder,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let cluster = admin.client().all_topics().await?;
    let found = cluster.topics.get(topic);
    let partitions = &found
        .with_context(|| format!("{topic} is gone"))?
        .partitions;
    let key = |index| TopicPartition::new(topic, index);
    let asked = partitions
        .iter()
        .map(|it| (key(it.index), OffsetSpec::Latest));
    let asked: Vec<_> = asked.collect();
    let ends = latest(admin, &asked, IsolationLevel::ReadUncommitted).await?;
    let stable = loop {
        let stable = latest(admin, &asked, IsolationLevel::ReadCommitted).await?;
        let is_settled = ends.iter().all(|(key, end)| stable.get(key) >= Some(end));
        if is_settled || Instant::now() >= deadline {
            break stable;
        }
        sleep(LOOK_EVERY).await;
    };
    for partition in partitions {
        let key = key(partition.index);
        let settled = TransactionEvent::Settled {
            tp: key.to_string().into(),
            replica: partition.leader,
            last_stable_offset: *stable.get(&key).context("no response")?,
            high_watermark: *ends.get(&key).context("no response")?,
        };
        recorder.record(0, HistoryEventKind::Txn(settled));
    }
    Ok(stable)
}

/// Lets the topic [`settle`], reads all replicas with `read_committed` and records their contents. Returns the offset
/// behind the last record of each partition that shows one.
///
/// # Errors
/// A replica cannot be read.
pub async fn scan(
    admin: &Admin,
    spec: &LoadSpec,
    deadline: Instant,
    recorder: &HistoryRecorder,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let stable = settle(admin, &spec.topic, deadline, recorder).await?;
    let cluster = admin.client().all_topics().await?;
    let topic = cluster.topics.get(spec.topic.as_str());
    let topic = topic.context("the topic is gone")?;
    let mut ends = BTreeMap::new();
    for (key, to) in stable {
        let tp = spec.tp(key.partition);
        let (from, _) = bounds(admin, &key).await?;
        let partition = topic.partition(key.partition).context("it is gone")?;
        for replica in partition.replicas.iter().copied() {
            let reader = ReplicaReader {
                admin,
                topic_id: topic.id,
                key: &key,
                replica,
                is_read_committed: true,
            };
            let (records, reached) = reader.read(from, to).await?;
            ends.extend(records.last().map(|last| (key.clone(), last.offset + 1)));
            let settled = TransactionEvent::Settled {
                tp: HistoryPartition::clone(&tp),
                replica,
                last_stable_offset: reached,
                high_watermark: to,
            };
            recorder.record(0, HistoryEventKind::Txn(settled));
            let scan = TransactionEvent::Scan {
                tp: HistoryPartition::clone(&tp),
                replica,
                from,
                to: reached,
                records,
            };
            recorder.record(0, HistoryEventKind::Txn(scan));
        }
    }
    Ok(ends)
}

async fn latest(
    admin: &Admin,
    asked: &[(TopicPartition, OffsetSpec)],
    isolation_level: IsolationLevel,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let answers = admin.list_offsets(asked, isolation_level).await?;
    let offsets = answers.into_iter();
    offsets
        .map(|(key, found)| Ok((key, found?.offset)))
        .collect()
}
