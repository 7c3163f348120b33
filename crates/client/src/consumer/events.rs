//! Handles responses and other events of a consumer. Nothing here waits.

use std::collections::HashSet;
use std::sync::Arc;

use protocol::Message as _;
use protocol::messages::fetch::FetchResponse;
use tokio::time::Instant;
use types::{ErrorCode, Offset, TopicPartition};

use super::position::{FetchPosition, PartitionFetchState};
use super::wire::{self, PartitionFetchResult};
use super::{Consumer, DAMAGED_WITHIN, SILENT_AFTER, is_gone, suspect_broker};
use crate::{Error, Result};

/// The result of a future that the consumer has started.
pub(super) enum ConsumerEvent {
    Fetched {
        node_id: i32,
        request_id: u64,
        asked: Vec<TopicPartition>,
        answer: Result<FetchResponse>,
    },
    Refreshed(Result<()>),
    /// The end offset of the last fetched record's epoch, according to a new leader.
    Validated {
        partition: TopicPartition,
        node_id: i32,
        request_id: u64,
        leader_epoch: i32,
        end: Result<Offset>,
    },
}

impl Consumer {
    /// Handles an event. Returns only errors that a retry cannot resolve.
    pub(super) fn on_event(&mut self, event: ConsumerEvent, now: Instant) -> Result<()> {
        let retry_at = now + self.client.config().retry_backoff;
        match event {
            ConsumerEvent::Fetched {
                node_id,
                request_id,
                mut asked,
                answer,
            } => {
                self.in_flight.remove(&node_id);
                asked.retain(|partition| self.reading.answered(partition, request_id).is_some());
                match answer {
                    Ok(response) => {
                        self.trouble = None;
                        if !response.pause().is_zero() {
                            // The broker would not read another request before.
                            self.backing_off.insert(node_id, now + response.pause());
                        }
                        return self.on_response(response, node_id, &asked, now);
                    }
                    Err(error) if self.client.is_retriable_for_consumer(&error) => {
                        tracing::debug!(node_id, %error, "fetch failed");
                        suspect_broker(&self.client, node_id);
                        self.backing_off.insert(node_id, retry_at);
                        self.wants_refresh = true;
                        for partition in &asked {
                            if let Some(position) = self.reading.positions.get_mut(partition) {
                                position.preferred_replica = None;
                                position.failure = Some(error.clone());
                            }
                        }
                        let since = self.trouble.take().map_or(now, |(since, _)| since);
                        self.trouble = Some((since, error));
                    }
                    Err(error) => return Err(error),
                }
            }
            ConsumerEvent::Refreshed(result) => {
                self.is_refreshing = false;
                self.refresh_after = retry_at;
                match result {
                    Err(error) if !error.is_retriable() || is_gone(&error) => return Err(error),
                    Err(error) => {
                        tracing::debug!(%error, "metadata could not be refreshed");
                        self.wants_refresh = true;
                    }
                    Ok(()) => self.abandon_silent(now),
                }
            }
            ConsumerEvent::Validated {
                partition,
                node_id,
                request_id,
                leader_epoch,
                end,
            } => {
                if end.is_err() {
                    self.backing_off.insert(node_id, retry_at);
                }
                return self.on_validated(partition, (request_id, leader_epoch), end);
            }
        }
        Ok(())
    }

    fn on_response(
        &mut self,
        response: FetchResponse,
        node_id: i32,
        asked: &[TopicPartition],
        now: Instant,
    ) -> Result<()> {
        Error::check(response.error_code, None, || {
            format!("fetch from broker {node_id}")
        })?;
        let ids = response.responses.iter().map(|topic| topic.topic_id);
        let asked_topics = asked.iter().map(|partition| &partition.topic);
        let names = self.client.cluster().names_by_id(ids, asked_topics);
        let hints = wire::hints(&response, &names);
        let news = self.client.learn_leaders(&hints).into_iter();
        let moved: HashSet<TopicPartition> = news
            .map(|hint| TopicPartition::new(Arc::clone(&hint.topic), hint.partition))
            .collect();
        let asked: HashSet<&TopicPartition> = asked.iter().collect();
        let mut outcome = Ok(());
        for (partition, answer) in wire::answers(response, &names) {
            if asked.contains(&partition) {
                if answer.error_code != 0 && moved.contains(&partition) {
                    if let Some(position) = self.reading.positions.get_mut(&partition) {
                        position.preferred_replica = None;
                    }
                    continue;
                }
                // An error of one partition must not keep the others from being handled.
                outcome = outcome.and(self.on_partition(partition, answer, node_id, now));
            }
        }
        outcome
    }

    fn on_partition(
        &mut self,
        partition: TopicPartition,
        answer: PartitionFetchResult,
        node_id: i32,
        now: Instant,
    ) -> Result<()> {
        let Some(position) = self.reading.positions.get_mut(&partition) else {
            return Ok(());
        };
        position.failure = None;
        let is_there = matches!(
            ErrorCode::from_wire(answer.error_code),
            Some(ErrorCode::None | ErrorCode::OffsetOutOfRange)
        );
        if is_there && position.is_in_other_topic(answer.topic_id) {
            return self.on_recreated(partition);
        }
        let what = || format!("fetch {partition} at offset {}", position.fetch_offset);
        let refused = Error::check(answer.error_code, None, what);
        match refused {
            Ok(()) => {}
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                // A follower may lag behind. Only the leader decides that an offset is out of range.
                if position.preferred_replica.take().is_none() {
                    return self.reset(partition, error);
                }
                return Ok(());
            }
            Err(error) if error.is_retriable() => {
                tracing::debug!(%partition, %error, "fetch failed; retrying");
                if error.code() == Some(ErrorCode::CorruptMessage) {
                    let since = *position.damaged_since.get_or_insert(now);
                    if now.duration_since(since) >= DAMAGED_WITHIN {
                        return Err(error);
                    }
                }
                position.preferred_replica = None;
                if error.code() == Some(ErrorCode::NotLeaderOrFollower) {
                    suspect_broker(&self.client, node_id);
                }
                position.failure = Some(error);
                self.wants_refresh = true;
                let retry_at = now + self.client.config().retry_backoff;
                self.backing_off.insert(node_id, retry_at);
                return Ok(());
            }
            Err(error) => return Err(error),
        }
        if answer.preferred_read_replica >= 0 {
            position.preferred_replica = Some(answer.preferred_read_replica);
        }
        position.damaged_since = None;
        position.learn_topic(answer.topic_id);
        self.reading.add(partition, answer)
    }

    /// The topic was deleted and created again. The old offset means nothing in the new topic, and all its records
    /// are new, so reading starts at 0.
    fn on_recreated(&mut self, partition: TopicPartition) -> Result<()> {
        let Some(recreated) = &mut self.recreated else {
            return self.cut_off(partition, FetchPosition::from(0));
        };
        if let Some(position) = self.reading.positions.get_mut(&partition) {
            position.is_resetting = true;
            recreated.push(partition);
        }
        Ok(())
    }

    /// Closes the connections to silent brokers that no longer lead any partition requested from them.
    fn abandon_silent(&mut self, now: Instant) {
        let timeout = self.config.fetch_wait_max + SILENT_AFTER;
        let silent = self
            .in_flight
            .iter()
            .filter(|(_, since)| **since + timeout <= now);
        let cluster = self.client.cluster();
        for (node_id, _) in silent {
            let is_asked_there =
                |(partition, position): (&TopicPartition, &PartitionFetchState)| {
                    let topic = cluster.topics.get(&partition.topic);
                    let known = topic.and_then(|topic| topic.partition(partition.partition));
                    position.is_asked()
                        && known.is_none_or(|known| !known.has_leader() || known.leader == *node_id)
                };
            if !self.reading.positions.iter().any(is_asked_there) {
                tracing::debug!(
                    node_id,
                    "abandoning the fetch: the broker does not respond and is no longer the leader"
                );
                self.client.abandon(*node_id);
            }
        }
    }

    fn reset(&mut self, partition: TopicPartition, error: Error) -> Result<()> {
        let Some(reset) = self.config.reset else {
            return Err(error);
        };
        tracing::warn!(
            %partition,
            %error,
            ?reset,
            "the position is out of range; resetting the offset"
        );
        if let Some(position) = self.reading.positions.get_mut(&partition) {
            position.is_resetting = true;
        }
        self.look_up_position(partition, reset);
        Ok(())
    }
}
