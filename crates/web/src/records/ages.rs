//! The timestamps of the records at given offsets, for lag in seconds.
//!
//! Kafka's protocol tells a timestamp only with the whole batch, so this reads little and gives up early.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use client::IsolationLevel;
use client::admin::TieredOffsetSpec;
use client::consumer::SliceRequest;
use futures_util::future::join_all;
use inspect::survey::ClusterSurvey;
use tokio::time::timeout;
use types::{Offset, TimestampMs, TopicPartition};

use super::one::first_from;

/// The slice of each partition in each round. Partitions whose batch did not fit are in the next round.
const ROUND_BYTES: [i32; 4] = [2 << 10, 32 << 10, 1 << 20, 1 << 20];
/// For one broker in one round.
const RESPONSE_BYTES_MAX: i32 = 2 << 20;
/// A page of a group waits no longer for its lag in seconds.
const WITHIN: Duration = Duration::from_secs(1);

/// The timestamp of the first record at or after each offset. Partitions that come first are preferred; those that
/// may not be read, or are not read in time, are left out.
pub(crate) async fn timestamps(
    survey: &ClusterSurvey,
    wanted: &[(TopicPartition, Offset)],
) -> HashMap<TopicPartition, TimestampMs> {
    let mut by_leader = BTreeMap::<_, Vec<_>>::new();
    for (key, offset) in wanted {
        let Some(topic) = survey.cluster().topics.get(&key.topic) else {
            continue;
        };
        if let Some(partition) = topic.partition(key.partition).filter(|it| it.has_leader()) {
            by_leader
                .entry(partition.leader)
                .or_default()
                .push(SliceRequest {
                    topic: Arc::clone(topic),
                    partition: key.partition,
                    offset: *offset,
                    bytes_max: 0,
                });
        }
    }
    let asked = by_leader.into_iter().map(|(leader, open)| async move {
        let mut found = Vec::new();
        // What was found until the time was over counts.
        drop(timeout(WITHIN, of_leader(survey, leader, open, &mut found)).await);
        found
    });
    join_all(asked).await.into_iter().flatten().collect()
}

async fn of_leader(
    survey: &ClusterSurvey,
    leader: i32,
    mut open: Vec<SliceRequest>,
    found: &mut Vec<(TopicPartition, TimestampMs)>,
) -> client::Result<()> {
    let key = |it: &SliceRequest| TopicPartition::new(it.topic.name.clone(), it.partition);
    let (client, level) = (survey.admin().client(), IsolationLevel::ReadUncommitted);
    // Each timestamp from tiered storage would cost the download of a whole chunk, at every refresh.
    let keys = Vec::from_iter(open.iter().map(key));
    let local = survey
        .admin()
        .list_tiered_offsets(&keys, TieredOffsetSpec::EarliestLocal);
    let local = local.await?.unwrap_or_default();
    open.retain(|request| !matches!(local.get(&key(request)), Some(Ok(start)) if request.offset < start.offset));
    for bytes_max in ROUND_BYTES {
        if open.is_empty() {
            break;
        }
        open.iter_mut().for_each(|it| it.bytes_max = bytes_max);
        let outcome = client.fetch_once(leader, &open, level, RESPONSE_BYTES_MAX);
        let mut slices: HashMap<_, _> = outcome.await?.slices.into_iter().collect();
        for request in std::mem::take(&mut open) {
            let Some(Ok(slice)) = slices.remove(&key(&request)) else {
                continue;
            };
            match first_from(&slice.batches, request.offset).await? {
                Some(record) => found.push((key(&request), record.timestamp_ms)),
                // Markers have no record: the next round reads behind them.
                None => open.push(SliceRequest {
                    offset: slice.span.map_or(request.offset, |span| span.end),
                    ..request
                }),
            }
        }
    }
    Ok(())
}
