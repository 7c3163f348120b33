//! Looks up offsets, and deletes records below an offset.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecordsTopic,
};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};
use protocol::{ApiKey, Request, Str};
use tokio::time::{Instant, timeout_at};
use types::{ErrorCode, Offset, TimestampMs, TopicPartition};

use super::Admin;
use super::offline_coordinators::outage;
use crate::request::{RequestRetry, error_of_item};
use crate::{Error, IsolationLevel, Result};

/// How much earlier a leader gives up waiting for other replicas than this client for its response, so that the response
/// arrives.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// The offset to look up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The log start offset.
    Earliest,
    /// The offset of the next record: the high watermark, or the last stable offset with `read_committed`.
    Latest,
    /// The record with the largest timestamp.
    MaxTimestamp,
    /// The first record at or after this time.
    Timestamp(TimestampMs),
}

impl OffsetSpec {
    fn to_wire(self) -> i64 {
        match self {
            Self::Latest => -1,
            Self::Earliest => -2,
            Self::MaxTimestamp => -3,
            Self::Timestamp(ms) => ms.max(0),
        }
    }
}

/// An offset at the border between a broker's disk and tiered storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum TieredOffsetSpec {
    /// The first offset on the leader's disk (KIP-405).
    EarliestLocal,
    /// The last offset in tiered storage (KIP-1005).
    LatestTiered,
    /// The first offset that is not in tiered storage yet (KIP-1023).
    EarliestPendingUpload,
}

/// An offset that was looked up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FoundOffset {
    /// The offset, -1 if there is no such record.
    pub offset: Offset,
    /// The record's timestamp, -1 if the lookup was not by time.
    pub timestamp_ms: TimestampMs,
    /// Epoch of the leader that appended the record, -1 if unknown.
    pub leader_epoch: i32,
}

type ByLeader<I> = BTreeMap<i32, Vec<(TopicPartition, I)>>;
type ByPartition<T> = BTreeMap<TopicPartition, Result<T>>;

impl Admin {
    /// Looks up offsets, with a result for each partition. An offline partition does not fail the others.
    ///
    /// # Errors
    /// A topic is unknown, or no answer came within `default.api.timeout.ms`.
    pub async fn list_offsets(
        &self,
        asked: &[(TopicPartition, OffsetSpec)],
        isolation_level: IsolationLevel,
    ) -> Result<ByPartition<FoundOffset>> {
        let make = |items: &[_], _| {
            list_request(
                items,
                OffsetSpec::to_wire,
                isolation_level,
                self.timeout_ms(),
            )
        };
        let may_mend = |error: &Error, _| error.is_retriable();
        self.by_leader(asked, "list offsets", make, found_offsets, may_mend)
            .await
    }

    /// Looks up offsets of tiered storage. Returns `None` if the brokers are too old for this kind of lookup.
    ///
    /// # Errors
    /// As [`Admin::list_offsets`].
    pub async fn list_tiered_offsets(
        &self,
        partitions: &[TopicPartition],
        spec: TieredOffsetSpec,
    ) -> Result<Option<ByPartition<FoundOffset>>> {
        let (timestamp, version) = match spec {
            TieredOffsetSpec::EarliestLocal => (-4, 8),
            TieredOffsetSpec::LatestTiered => (-5, 9),
            TieredOffsetSpec::EarliestPendingUpload => (-6, 11),
        };
        let versions = self.api_versions(None).await?;
        let range = versions.ranges.get(&(ListOffsetsRequest::KEY as i16));
        if range.is_none_or(|(_, newest)| *newest < version) {
            return Ok(None);
        }
        let asked: Vec<_> = partitions.iter().map(|key| (key.clone(), ())).collect();
        let level = IsolationLevel::ReadUncommitted;
        let make = |items: &[_], _| list_request(items, |()| timestamp, level, self.timeout_ms());
        let may_mend = |error: &Error, _| error.is_retriable();
        let found = self.by_leader(&asked, "list offsets", make, found_offsets, may_mend);
        found.await.map(Some)
    }

    /// As [`Admin::list_offsets`], with one request to this leader, which is not repeated.
    ///
    /// # Errors
    /// The leader cannot be reached.
    pub async fn list_offsets_once(
        &self,
        leader: i32,
        asked: &[(TopicPartition, OffsetSpec)],
        isolation_level: IsolationLevel,
    ) -> Result<ByPartition<FoundOffset>> {
        let request = list_request(
            asked,
            OffsetSpec::to_wire,
            isolation_level,
            self.timeout_ms(),
        );
        let response = self.client.broker(leader).await?.request(&request).await?;
        Ok(found_offsets(&response).into_iter().collect())
    }

    /// Deletes the records below an offset, -1 for all up to the high watermark. The result for each partition is its
    /// new log start offset, once no live replica has the records any more. With `REQUEST_TIMED_OUT` the leader has
    /// deleted them, but another leader may still have them: repeat the request.
    ///
    /// # Errors
    /// A topic is unknown, or no answer came within `default.api.timeout.ms`.
    pub async fn delete_records(
        &self,
        below: &[(TopicPartition, Offset)],
    ) -> Result<ByPartition<Offset>> {
        let request_timeout = self.client.config().request_timeout;
        let time_left = |deadline: Instant| deadline.saturating_duration_since(Instant::now());
        let make = |items: &[_], deadline| {
            let timeout = time_left(deadline).min(request_timeout);
            delete_request(items, timeout - (timeout / 4).min(ANSWER_WITHIN))
        };
        // In a repeated request, -1 would include the records written since the first one.
        let is_fixed = below.iter().all(|(_, offset)| *offset >= 0);
        let may_mend = |error: &Error, deadline| {
            let is_late = error.code() == Some(ErrorCode::RequestTimedOut);
            let has_time = is_fixed && time_left(deadline) > request_timeout;
            error.is_retriable() && (!is_late || has_time)
        };
        self.by_leader(below, "delete records", make, new_starts, may_mend)
            .await
    }

    /// Sends requests to each partition's leader, and repeats them for partitions with an error for which `may_mend`,
    /// given the deadline, returns `true`.
    pub(super) async fn by_leader<I: Copy, T, R: Request>(
        &self,
        asked: &[(TopicPartition, I)],
        what: &str,
        make: impl Fn(&[(TopicPartition, I)], Instant) -> R,
        read: impl Fn(&R::Response) -> Vec<(TopicPartition, Result<T>)>,
        may_mend: impl Fn(&Error, Instant) -> bool,
    ) -> Result<ByPartition<T>> {
        let mut done: ByPartition<T> = BTreeMap::new();
        let mut open: Vec<(TopicPartition, I)> = asked.to_vec();
        let mut retry = RequestRetry::new(&self.client, what);
        let is_partial = self.client.accepts_partial_results();
        loop {
            let (mut errors, mut failed) = (BTreeMap::new(), None);
            let (mut groups, leaderless) =
                self.group_by_leader(&open).await.unwrap_or_else(|error| {
                    failed = Some(error);
                    Default::default()
                });
            // A deletion begins only when all its partitions have a leader.
            if R::KEY == ApiKey::DeleteRecords && !leaderless.is_empty() {
                groups.clear();
            }
            for (partition, error) in leaderless {
                if is_partial {
                    done.insert(partition, Err(error));
                } else {
                    errors.insert(partition, error);
                }
            }
            // All leaders at once, because one that waits for a replica must not use up the time of the others.
            let mut requests = Vec::new();
            for (leader, items) in &groups {
                let request = make(items, retry.deadline);
                requests.push(self.request_from_leader(*leader, request, retry.deadline));
            }
            let responses = join_all(requests).await;
            for (items, response) in groups.into_values().zip(responses) {
                let partitions = items.into_iter().map(|(partition, _)| partition);
                match response {
                    Ok(response) => {
                        for (partition, result) in read(&response) {
                            match result {
                                Err(error) if may_mend(&error, retry.deadline) => {
                                    errors.insert(partition, error);
                                }
                                result => drop(done.insert(partition, result)),
                            }
                        }
                    }
                    Err(error) if self.client.has_given_up(&error) => {
                        done.extend(partitions.map(|partition| (partition, Err(error.clone()))));
                    }
                    Err(error) => {
                        errors.extend(partitions.map(|partition| (partition, error.clone())));
                    }
                }
            }
            let Some(error) = failed.or_else(|| errors.values().next().cloned()) else {
                return Ok(done);
            };
            open.retain(|(partition, _)| !done.contains_key(partition));
            open.iter()
                .for_each(|(p, _)| self.client.forget_topic(&p.topic));
            match retry.on_error(error).await {
                Ok(()) => {}
                Err(end) if done.is_empty() => return Err(end),
                Err(end) => {
                    for (partition, _) in open {
                        let error = error_of_item(&end, errors.remove(&partition));
                        done.insert(partition, Err(error));
                    }
                    return Ok(done);
                }
            }
        }
    }

    async fn request_from_leader<R: Request>(
        &self,
        leader: i32,
        request: R,
        deadline: Instant,
    ) -> Result<R::Response> {
        let asked = async {
            let connection = self.client.broker(leader).await?;
            connection.request(&request).await
        };
        match timeout_at(deadline, asked).await {
            Ok(answered) => answered,
            Err(_elapsed) => Err(Error::TimedOut {
                what: format!("{} to broker {leader}", R::KEY.name()),
                after: self.client.config().api_timeout,
                last: None,
            }),
        }
    }

    /// The items of each leader, and an error for each partition without one.
    async fn group_by_leader<I: Copy>(
        &self,
        asked: &[(TopicPartition, I)],
    ) -> Result<(ByLeader<I>, Vec<(TopicPartition, Error)>)> {
        let (mut groups, mut leaderless) = (ByLeader::new(), Vec::new());
        for (key, item) in asked {
            let topic = self.client.topic(&key.topic).await?;
            let partition = topic.partition(key.partition);
            let partition = partition.ok_or_else(|| Error::NoSuchPartition {
                topic: key.topic.to_string(),
                partition: key.partition,
                count: topic.partitions.len(),
            })?;
            if !partition.has_leader() {
                let code = ErrorCode::LeaderNotAvailable.to_wire();
                let message = format!("it {}", outage(partition));
                let error = Error::refused(code, Some(&message), format!("partition {key}"));
                leaderless.push((key.clone(), error));
                continue;
            }
            groups
                .entry(partition.leader)
                .or_default()
                .push((key.clone(), *item));
        }
        Ok((groups, leaderless))
    }
}

fn found_offsets(response: &ListOffsetsResponse) -> Vec<(TopicPartition, Result<FoundOffset>)> {
    let all = response.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            let key = TopicPartition::new(&*topic.name, partition.partition_index);
            let found = Error::check(partition.error_code, None, || {
                format!("list offsets of {key}")
            });
            let found = found.map(|()| FoundOffset {
                offset: partition.offset,
                timestamp_ms: partition.timestamp,
                leader_epoch: partition.leader_epoch,
            });
            (key, found)
        })
    });
    all.collect()
}

fn new_starts(response: &DeleteRecordsResponse) -> Vec<(TopicPartition, Result<Offset>)> {
    let all = response.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            let key = TopicPartition::new(&*topic.name, partition.partition_index);
            let what = || format!("delete records of {key}");
            let start = Error::check(partition.error_code, None, what);
            (key, start.map(|()| partition.low_watermark))
        })
    });
    all.collect()
}

fn by_topic<I: Copy>(items: &[(TopicPartition, I)]) -> BTreeMap<&str, Vec<(i32, I)>> {
    let mut topics: BTreeMap<&str, Vec<(i32, I)>> = BTreeMap::new();
    for (key, item) in items {
        topics
            .entry(&key.topic)
            .or_default()
            .push((key.partition, *item));
    }
    topics
}

fn list_request<S: Copy>(
    items: &[(TopicPartition, S)],
    to_wire: impl Fn(S) -> i64,
    isolation_level: IsolationLevel,
    timeout_ms: i32,
) -> ListOffsetsRequest {
    let topics = by_topic(items)
        .into_iter()
        .map(|(name, partitions)| ListOffsetsTopic {
            name: Str::from(name),
            partitions: partitions
                .into_iter()
                .map(|(partition_index, spec)| ListOffsetsPartition {
                    partition_index,
                    timestamp: to_wire(spec),
                    ..ListOffsetsPartition::default()
                })
                .collect(),
        });
    ListOffsetsRequest {
        replica_id: -1,
        isolation_level: isolation_level.to_wire(),
        topics: topics.collect(),
        timeout_ms,
    }
}

fn delete_request(items: &[(TopicPartition, Offset)], timeout: Duration) -> DeleteRecordsRequest {
    let topics = by_topic(items)
        .into_iter()
        .map(|(name, partitions)| DeleteRecordsTopic {
            name: Str::from(name),
            partitions: partitions
                .into_iter()
                .map(|(partition_index, offset)| DeleteRecordsPartition {
                    partition_index,
                    offset,
                })
                .collect(),
        });
    DeleteRecordsRequest {
        topics: topics.collect(),
        timeout_ms: i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX),
    }
}
