//! Reads records of partitions that the caller assigns. No group is needed.
//!
//! ```text
//! assign ─▶ positions ─▶ one Fetch per leader in flight, answered by long poll
//! poll   ◀─ records   ◀─ fetched batches: checksum, decompression, aborted transactions left out
//! ```
//!
//! The next fetch is in flight while records are returned. Two responses per partition at most are in memory.
//! An unavailable partition delays no other, and is read from its position when it returns.

mod events;
mod fetched;
mod offset_lookups;
mod once;
mod outcomes;
mod position;
mod reading;
mod record;
mod unavailable;
mod validate;
mod wire;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use protocol::ApiKey;
use protocol::messages::fetch::FetchResponse;
use tokio::time::{Instant, timeout};
use types::{ErrorCode, Offset, TopicPartition, Uuid};

use crate::broker_choice::BrokerSuspicion;
use crate::client::ConnectionPurpose;
use crate::{Client, ConsumerConfig, Error, OffsetSpec, Reset, Result};
use events::ConsumerEvent;
pub use fetched::SkippedAborts;
pub(crate) use fetched::{damaged, malformed};
pub use offset_lookups::{OffsetLookups, OffsetQuery, ResolvedOffsets};
pub use once::{BoundedSlice, FetchOutcome, FetchedBatch, Slice, SliceRequest};
pub use outcomes::{RecordOutcome, RecordOutcomeLookup};
pub(crate) use position::FetchPosition;
use position::PartitionFetchState;
use reading::SubscriptionState;
pub use record::ConsumerRecord;
pub use unavailable::{UnavailablePartitions, UnavailableReason};

/// If a broker's response is overdue by this much after `fetch.max.wait.ms`, the broker may be gone: the consumer
/// asks others for the current leaders.
pub(crate) const SILENT_AFTER: Duration = Duration::from_secs(1);
/// How often it asks them.
pub(crate) const SILENT_LOOK_EVERY: Duration = Duration::from_millis(250);
/// How long the consumer retries when a leader reports a damaged batch. Another replica may become the leader in that
/// time.
const DAMAGED_WITHIN: Duration = Duration::from_secs(2);

/// A consumer with manual assignment. Owned by one task. It makes progress only in `poll`, except for requests in
/// flight.
pub struct Consumer {
    client: Client,
    config: ConsumerConfig,
    reading: SubscriptionState,
    /// The partitions that have no position yet, or one that is out of range.
    resets: OffsetLookups,
    /// Partitions whose topic was deleted and created again, for a group's member, which looks up the new position.
    /// `None` for a consumer without a group.
    recreated: Option<Vec<TopicPartition>>,
    events: FuturesUnordered<BoxFuture<'static, ConsumerEvent>>,
    /// Leaders with a fetch in flight, and since when.
    in_flight: HashMap<i32, Instant>,
    /// Leaders that get no request until that time, because one has failed.
    backing_off: HashMap<i32, Instant>,
    is_refreshing: bool,
    refresh_after: Instant,
    wants_refresh: bool,
    /// When to refresh metadata next because a broker is silent.
    silent_look_at: Instant,
    /// The last error, if no fetch has succeeded since, and when the errors began.
    trouble: Option<(Instant, Error)>,
}

impl std::fmt::Debug for Consumer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Consumer")
            .field("positions", &self.reading.positions)
            .finish_non_exhaustive()
    }
}

impl Consumer {
    /// A consumer without partitions.
    #[must_use]
    pub fn new(client: Client, config: ConsumerConfig) -> Self {
        Self {
            resets: OffsetLookups::new(client.clone()),
            client,
            config,
            reading: SubscriptionState::default(),
            recreated: None,
            events: FuturesUnordered::new(),
            in_flight: HashMap::new(),
            backing_off: HashMap::new(),
            is_refreshing: false,
            refresh_after: Instant::now(),
            wants_refresh: false,
            silent_look_at: Instant::now(),
            trouble: None,
        }
    }

    /// The consumer of a group's member. The group provides the position after a topic was created again.
    pub(crate) fn of_member(client: Client, config: ConsumerConfig) -> Self {
        Self {
            recreated: Some(Vec::new()),
            ..Self::new(client, config)
        }
    }

    /// Reads this partition from this offset on. Replaces an earlier position.
    pub fn assign(&mut self, partition: TopicPartition, offset: Offset) {
        self.assign_at(partition, FetchPosition::from(offset));
    }

    /// Reads this partition from where `auto.offset.reset` with this value would. It has no position until `poll` or
    /// [`Consumer::resolve_positions`] has looked the offset up.
    pub fn assign_by_reset(&mut self, partition: TopicPartition, reset: Reset) {
        self.reading.unassign(&partition);
        self.look_up_position(partition, reset);
    }

    fn look_up_position(&mut self, partition: TopicPartition, reset: Reset) {
        let spec = match reset {
            Reset::Earliest => OffsetSpec::Earliest,
            Reset::Latest => OffsetSpec::Latest,
        };
        self.resets
            .insert(partition, vec![(spec, self.config.isolation_level)]);
    }

    /// Waits until all available partitions have a position. `poll` looks up the others when they return.
    ///
    /// # Errors
    /// As [`OffsetLookups::resolved`].
    pub async fn resolve_positions(&mut self) -> Result<()> {
        while !self.resets.is_settled() {
            if let Ok(resolved) = timeout(SILENT_LOOK_EVERY, self.resets.resolved()).await {
                self.on_resolved(resolved?);
            }
        }
        Ok(())
    }

    fn on_resolved(&mut self, resolved: Vec<(TopicPartition, ResolvedOffsets)>) {
        for (partition, offsets) in resolved {
            let former = self.fetch_position(&partition);
            let former = former.unwrap_or_else(|| FetchPosition::from(0));
            self.assign_at(partition, former.moved_to(offsets.start(0)));
        }
    }

    /// As [`Consumer::assign`], with the epoch of the leader that appended the previous record, -1 if unknown. With
    /// the epoch the consumer notices if that record has been truncated, and does not fetch from an older leader.
    pub fn assign_after(&mut self, partition: TopicPartition, offset: Offset, leader_epoch: i32) {
        let position = FetchPosition {
            leader_epoch,
            ..FetchPosition::from(offset)
        };
        self.assign_at(partition, position);
    }

    /// As [`Consumer::assign_after`], with the topic's id.
    pub(crate) fn assign_at(&mut self, partition: TopicPartition, position: FetchPosition) {
        self.resets.remove(&partition);
        self.reading.assign(partition, position);
    }

    /// The position of the next record that `poll` will return.
    pub(crate) fn fetch_position(&self, partition: &TopicPartition) -> Option<FetchPosition> {
        self.reading
            .positions
            .get(partition)
            .map(PartitionFetchState::fetch_position)
    }

    /// Takes the partitions whose topic was deleted and created again. They are not read until the group's member
    /// assigns them again.
    pub(crate) fn take_recreated(&mut self) -> Vec<TopicPartition> {
        self.recreated
            .as_mut()
            .map(std::mem::take)
            .unwrap_or_default()
    }

    /// Stops reading this partition.
    pub fn unassign(&mut self, partition: &TopicPartition) {
        self.resets.remove(partition);
        self.reading.unassign(partition);
    }

    /// The partitions that are read.
    pub fn assignment(&self) -> impl Iterator<Item = &TopicPartition> {
        let positions = &self.reading.positions;
        let new = self.resets.partitions();
        let new = new.filter(|partition| !positions.contains_key(partition));
        positions.keys().chain(new)
    }

    /// The assigned partitions that cannot be read, as of the last `poll`.
    #[must_use]
    pub fn unavailable_partitions(&self) -> UnavailablePartitions {
        let cluster = self.client.cluster();
        let overdue_after = self.config.fetch_wait_max + SILENT_AFTER;
        let mut unavailable = self.resets.unavailable_partitions();
        for (partition, position) in &self.reading.positions {
            let is_silent = |leader| {
                let validating = position.validation.map(|(_, since)| since);
                let since = validating.or_else(|| self.in_flight.get(&leader).copied());
                since.is_some_and(|since| since.elapsed() >= overdue_after)
            };
            let failure = position.failure.as_ref();
            let reason = UnavailableReason::of(&cluster, partition, failure, is_silent);
            unavailable.extend(reason.map(|reason| (partition.clone(), reason)));
        }
        unavailable
    }

    /// Offset of the next record that `poll` will return: one more than that of the last record returned, or past the
    /// markers and aborted records that follow it.
    #[must_use]
    pub fn position(&self, partition: &TopicPartition) -> Option<Offset> {
        self.fetch_position(partition).map(|place| place.offset)
    }

    /// The high watermark as of the last fetch: records below it can be read.
    #[must_use]
    pub fn high_watermark(&self, partition: &TopicPartition) -> Option<Offset> {
        self.reading.positions.get(partition)?.high_watermark
    }

    /// The last stable offset as of the last fetch: the first offset of the oldest open transaction, or else the high
    /// watermark. `read_committed` reads below it only.
    #[must_use]
    pub fn last_stable_offset(&self, partition: &TopicPartition) -> Option<Offset> {
        self.reading.positions.get(partition)?.last_stable_offset
    }

    /// The aborted records and abort markers that `poll` has skipped so far, in all partitions.
    #[must_use]
    pub const fn skipped_aborts(&self) -> SkippedAborts {
        self.reading.skipped
    }

    /// The last error and for how long errors have occurred, if no fetch has succeeded since. The consumer keeps
    /// retrying.
    #[must_use]
    pub fn trouble(&self) -> Option<(Duration, &Error)> {
        let (since, error) = self.trouble.as_ref()?;
        Some((since.elapsed(), error))
    }

    /// Waits for records, for `wait` at most. An empty result is no error.
    ///
    /// # Errors
    /// A partition cannot be read: it is unknown, damaged, out of range without `auto.offset.reset`, or access is
    /// denied. Errors that may pass are retried inside. Records before the failure are returned first. The position
    /// stays before the failure, and each call returns the error until the partition is assigned elsewhere.
    ///
    /// # Cancel safety
    /// Cancel-safe: no record is lost, and the next call continues with the fetches in flight.
    pub async fn poll(&mut self, wait: Duration) -> Result<Vec<ConsumerRecord>> {
        let deadline = Instant::now() + wait;
        loop {
            let records = self.reading.take(&self.config)?;
            let wake_at = self.send_fetches(Instant::now());
            let is_group_needed = self.recreated.as_ref().is_some_and(|it| !it.is_empty());
            if !records.is_empty() || is_group_needed {
                return Ok(records);
            }
            let now = Instant::now();
            if now >= deadline {
                return Ok(records);
            }
            tokio::select! {
                Some(event) = self.events.next() => self.on_event(event, Instant::now())?,
                resolved = self.resets.resolved() => self.on_resolved(resolved?),
                () = tokio::time::sleep_until(wake_at.min(deadline)) => {}
            }
        }
    }

    /// Sends a fetch to every leader without a fetch in flight, for the partitions that have room. Returns the time
    /// at which to call this again.
    fn send_fetches(&mut self, now: Instant) -> Instant {
        let mut wake_at = now + Duration::from_secs(1);
        let mut by_node: HashMap<i32, Vec<TopicPartition>> = HashMap::new();
        let mut doubtful = Vec::new();
        let mut validating_since = None;
        for (partition, position) in &mut self.reading.positions {
            if !position.has_capacity() {
                continue;
            }
            let topic = self.client.cached_topic(&partition.topic);
            let topic_id = topic.as_ref().map_or(Uuid::ZERO, |topic| topic.id);
            let leader = topic
                .as_ref()
                .and_then(|t| t.partition(partition.partition));
            let Some(leader) = leader.filter(|leader| leader.has_leader()) else {
                self.wants_refresh = true;
                continue;
            };
            // Epochs of the old and of the new topic cannot be compared.
            let is_elsewhere = position.is_in_other_topic(topic_id);
            if !is_elsewhere && position.is_past(leader.leader_epoch, now) {
                self.wants_refresh = true;
                continue;
            }
            // A request to an earlier leader is not waited for, because that broker may hang.
            position
                .validation
                .take_if(|(epoch, _)| *epoch != leader.leader_epoch);
            if let Some((_, since)) = position.validation {
                validating_since = Some(since.min(validating_since.unwrap_or(since)));
                continue;
            }
            let is_doubtful = !is_elsewhere && position.must_be_validated(leader.leader_epoch);
            let node_id = match position.preferred_replica {
                Some(replica) if !is_doubtful && !is_elsewhere => replica,
                _ => leader.leader,
            };
            match self.backing_off.get(&node_id) {
                Some(until) if *until > now => wake_at = wake_at.min(*until),
                _ if is_doubtful => {
                    doubtful.push((partition.clone(), node_id, leader.leader_epoch));
                }
                _ if self.in_flight.contains_key(&node_id) => {}
                _ => by_node.entry(node_id).or_default().push(partition.clone()),
            }
        }
        for (partition, node_id, leader_epoch) in doubtful {
            self.validate(partition, node_id, leader_epoch);
        }
        for (node_id, partitions) in by_node {
            self.fetch(node_id, partitions);
        }
        let timeout = self.config.fetch_wait_max + SILENT_AFTER;
        if let Some(since) = self.in_flight.values().chain(&validating_since).min() {
            let look_at = (*since + timeout).max(self.silent_look_at);
            if look_at <= now {
                self.silent_look_at = now + SILENT_LOOK_EVERY;
                self.wants_refresh = true;
            } else {
                wake_at = wake_at.min(look_at);
            }
        }
        if self.wants_refresh && !self.is_refreshing {
            match self.refresh_after <= now {
                true => self.refresh(),
                false => wake_at = wake_at.min(self.refresh_after),
            }
        }
        wake_at
    }

    fn fetch(&mut self, node_id: i32, asked: Vec<TopicPartition>) {
        self.in_flight.insert(node_id, Instant::now());
        let request_id = self.reading.next_request_id();
        let to_fetch: Vec<_> = asked
            .iter()
            .filter_map(|partition| {
                let topic = self.client.cached_topic(&partition.topic)?;
                let leader_epoch = topic.partition(partition.partition)?.leader_epoch;
                let position = self.reading.positions.get_mut(partition)?;
                position.on_asked(request_id);
                Some(wire::PartitionToFetch {
                    topic,
                    partition: partition.partition,
                    offset: position.fetch_offset,
                    leader_epoch,
                    bytes_max: self.config.partition_fetch_bytes_max,
                })
            })
            .collect();
        let (client, config) = (self.client.clone(), self.config.clone());
        self.events.push(Box::pin(async move {
            let answer = fetch(
                &client,
                &config,
                (ConnectionPurpose::Data, node_id),
                &to_fetch,
            )
            .await;
            ConsumerEvent::Fetched {
                node_id,
                request_id,
                asked,
                answer,
            }
        }));
    }

    fn refresh(&mut self) {
        self.is_refreshing = true;
        self.wants_refresh = false;
        let refresh = refresh_topics(&self.client, self.reading.positions.keys());
        let refreshed = async move { ConsumerEvent::Refreshed(refresh.await) };
        self.events.push(Box::pin(refreshed));
    }
}

/// Refreshes the metadata of these partitions' topics. The known leaders stay in use meanwhile.
fn refresh_topics<'p>(
    client: &Client,
    partitions: impl Iterator<Item = &'p TopicPartition>,
) -> BoxFuture<'static, Result<()>> {
    client.rotate_metadata_source();
    let client = client.clone();
    let topics: BTreeSet<Arc<str>> = partitions.map(|p| Arc::clone(&p.topic)).collect();
    Box::pin(async move {
        let names: Vec<&str> = topics.iter().map(|name| &**name).collect();
        let mut refreshed = Ok(());
        // A new topic is unknown for a moment, so only this retry decides.
        for (name, _code) in client.refresh(&names, false).await? {
            refreshed = refreshed.and(client.fresh_topic(&name).await.map(drop));
        }
        refreshed
    })
}

/// Prefers other brokers for metadata, because one that is cut off keeps naming itself as the leader.
fn suspect_broker(client: &Client, node_id: i32) {
    if let Some(broker) = client.cluster().brokers.get(&node_id) {
        client.doubt(&broker.address, BrokerSuspicion::OwesAnswer);
    }
}

/// Whether the error says that the topic does not exist.
pub(crate) fn is_gone(error: &Error) -> bool {
    matches!(
        error.code(),
        Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId)
    )
}

async fn fetch(
    client: &Client,
    config: &ConsumerConfig,
    (purpose, node_id): (ConnectionPurpose, i32),
    to_fetch: &[wire::PartitionToFetch],
) -> Result<FetchResponse> {
    let connection = client.broker_on(purpose, node_id).await?;
    let (address, cap) = (&connection.address, wire::version_cap(to_fetch));
    let version = connection
        .versions
        .choose_up_to(ApiKey::Fetch, cap, address)?;
    let request = wire::request(to_fetch, config, version);
    let timeout = client.config().request_timeout + config.fetch_wait_max;
    let answer = connection.send_within(&request, version, timeout)?.await;
    answer.map_err(|error| connection.error(ApiKey::Fetch, &error))
}
