//! The share consumer: decides which leader gets which request, and when.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use protocol::messages::share_fetch::ShareFetchRequest;
use tokio::time::{Instant, sleep_until};
use types::{ErrorCode, TopicPartition};

use super::PartitionId;
use super::acknowledgements::{AcknowledgeType, AcknowledgementResult, PartitionAcknowledgements};
use super::acquired::ShareRecord;
use super::config::{ShareAcquireMode, ShareConfig};
use super::membership::Membership;
use super::session::{FetchSet, SessionOutput, SessionResponse, ShareSession};
use crate::broker_choice::BrokerSuspicion;
use crate::client::ConnectionPurpose;
use crate::connection::BrokerConnection;
use crate::consumer::{SILENT_AFTER, SILENT_LOOK_EVERY, UnavailablePartitions, UnavailableReason};
use crate::{Client, ConsumerConfig, Error, Result};

/// What one call of [`ShareConsumer::poll`] returns.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct SharePoll {
    /// The records that were acquired. Each must be acknowledged.
    pub records: Vec<ShareRecord>,
    /// The results of earlier acknowledgements that have arrived since the last `poll` or `commit`.
    pub acknowledgements: Vec<AcknowledgementResult>,
}

enum LeaderEvent {
    Connected(Result<Arc<BrokerConnection>>),
    Response {
        session_number: u64,
        response: Result<SessionResponse>,
    },
}

/// What the requests of one round are sent for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RequestGoal {
    Fetch,
    Acknowledge,
    Close,
}

/// A member of a share group. Owned by one task. Heartbeats are sent in the background; fetches and acknowledgements
/// are sent only in `poll`, `commit` and `close`.
///
/// Dropping it closes its connections, which releases its records. It stays a member until its session times out.
pub struct ShareConsumer {
    client: Client,
    config: ConsumerConfig,
    acquire_mode: ShareAcquireMode,
    membership: Membership,
    sessions: BTreeMap<i32, ShareSession>,
    session_count: u64,
    /// The leaders to which a connection is being opened, and since when.
    connecting: BTreeMap<i32, Instant>,
    /// Leaders that get no fetch until that time, because one has failed.
    backing_off: BTreeMap<i32, Instant>,
    events: FuturesUnordered<BoxFuture<'static, (i32, LeaderEvent)>>,
    output: SessionOutput,
    /// The leader that got the last fetch, for taking turns.
    last_fetched: i32,
    /// The number of fetches in a row that have returned no records.
    empty_fetch_count: usize,
    /// The partitions whose last fetch failed.
    fetch_errors: BTreeMap<PartitionId, Error>,
    /// An error that `poll` has yet to return.
    failure: Option<Error>,
    /// The last error, if no fetch has succeeded since, and when the errors began.
    trouble: Option<(Instant, Error)>,
}

impl std::fmt::Debug for ShareConsumer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ShareConsumer")
            .field("identity", &self.membership.identity)
            .finish_non_exhaustive()
    }
}

impl ShareConsumer {
    /// Connects with the settings of `client`, and starts to join the group. The consumer has connections of its own,
    /// because a leader ties a share session to its connection.
    ///
    /// Of `config`, `isolation_level`, `reset` and `partition_fetch_bytes_max` are not used.
    ///
    /// # Errors
    /// [`Error::InvalidConfig`] without a group or a topic, and those of [`Client::connect`].
    pub async fn connect(
        client: &Client,
        config: ConsumerConfig,
        share: &ShareConfig,
    ) -> Result<Self> {
        if share.group_id.is_empty() || share.topics.is_empty() {
            return Err(Error::InvalidConfig {
                reason: "a share consumer needs a group.id and at least one topic".to_owned(),
            });
        }
        let client = client.connect_again().await?;
        Ok(Self {
            membership: Membership::start(&client, share, &config.rack),
            client,
            config,
            acquire_mode: share.acquire_mode,
            sessions: BTreeMap::new(),
            session_count: 0,
            connecting: BTreeMap::new(),
            backing_off: BTreeMap::new(),
            events: FuturesUnordered::new(),
            output: SessionOutput::default(),
            last_fetched: -1,
            empty_fetch_count: 0,
            fetch_errors: BTreeMap::new(),
            failure: None,
            trouble: None,
        })
    }

    /// The id of this member.
    #[must_use]
    pub fn member_id(&self) -> &str {
        &self.membership.identity.member_id
    }

    /// Whether the coordinator has accepted the member's last heartbeat.
    #[must_use]
    pub fn is_joined(&self) -> bool {
        self.membership.view.borrow().is_joined
    }

    /// Whether the member has partitions to fetch from.
    #[must_use]
    pub fn has_assignment(&self) -> bool {
        !self.membership.view.borrow().assignment.is_empty()
    }

    /// Whether the member fetches from this partition.
    #[must_use]
    pub fn is_assigned(&self, partition: &TopicPartition) -> bool {
        let cluster = self.client.cluster();
        let assignment = &self.membership.view.borrow().assignment;
        let topic = cluster.topics.get(&partition.topic);
        topic.is_some_and(|topic| assignment.contains(&(topic.id, partition.partition)))
    }

    /// The assigned partitions that cannot be read, as of the last `poll`.
    #[must_use]
    pub fn unavailable_partitions(&self) -> UnavailablePartitions {
        let cluster = self.client.cluster();
        let assignment = &self.membership.view.borrow().assignment;
        let unavailable = assignment.iter().filter_map(|id| {
            let topic = cluster.topic_by_id(&id.0)?;
            let partition = TopicPartition::new(Arc::clone(&topic.name), id.1);
            let is_silent = |leader| self.is_silent(leader);
            let reason =
                UnavailableReason::of(&cluster, &partition, self.fetch_errors.get(id), is_silent)?;
            Some((partition, reason))
        });
        unavailable.collect()
    }

    /// Whether a broker's response, or the connection to it, is overdue.
    fn is_silent(&self, node_id: i32) -> bool {
        let session = self.sessions.get(&node_id);
        let since = session.and_then(ShareSession::busy_since);
        let since = since.or_else(|| self.connecting.get(&node_id).copied());
        since.is_some_and(|since| since.elapsed() > self.config.fetch_wait_max + SILENT_AFTER)
    }

    /// The last error and for how long errors have occurred, if no fetch has succeeded since. The consumer keeps
    /// retrying.
    #[must_use]
    pub fn trouble(&self) -> Option<(Duration, &Error)> {
        let (since, error) = self.trouble.as_ref()?;
        Some((since.elapsed(), error))
    }

    /// Changes `max.poll.records` for the following fetches.
    pub fn set_poll_records_max(&mut self, count: usize) {
        self.config.poll_records_max = count;
    }

    /// Sends the queued acknowledgements, on fetches where possible, and waits for records, for `wait` at most. An
    /// empty result is no error.
    ///
    /// # Errors
    /// The coordinator has refused the member, which is final; or a partition cannot be read, because access is denied
    /// or a batch is damaged. The acquired records from a damaged batch on are released. Errors that may pass are
    /// retried inside.
    ///
    /// # Cancel safety
    /// Cancel-safe: no record is lost, and the next call continues with the requests in flight.
    pub async fn poll(&mut self, wait: Duration) -> Result<SharePoll> {
        let deadline = Instant::now() + wait;
        loop {
            self.end_broken_sessions();
            if !self.output.records.is_empty() {
                self.send_requests(RequestGoal::Acknowledge);
                break;
            }
            let refusal = || self.membership.view.borrow().failure.clone();
            if let Some(error) = self.failure.take().or_else(refusal) {
                return Err(error);
            }
            self.send_requests(RequestGoal::Fetch);
            if Instant::now() >= deadline {
                break;
            }
            self.wait_for_event(Some(deadline)).await;
        }
        Ok(SharePoll {
            records: std::mem::take(&mut self.output.records),
            acknowledgements: std::mem::take(&mut self.output.results),
        })
    }

    /// Queues an acknowledgement for the next `poll`, `commit` or `close`, one of which returns its result. It replaces
    /// one for the same record that has not been sent yet.
    pub fn acknowledge(&mut self, acquired: &ShareRecord, decision: AcknowledgeType) {
        let (record, origin) = (&acquired.record, &acquired.origin);
        let name = || TopicPartition::new(Arc::clone(&record.topic), record.partition);
        let session = self.sessions.get_mut(&origin.node_id);
        let session =
            session.filter(|open| open.number == origin.session_number && !open.is_closing());
        if let Some(session) = session {
            let queued = session.queue((origin.topic_id, record.partition), name);
            queued.decisions.insert(record.offset, decision);
            return;
        }
        let mut lost = PartitionAcknowledgements::new(name());
        lost.decisions.insert(record.offset, decision);
        let error = session_ended(origin.node_id);
        self.output.results.extend(lost.conclude(Err(error)));
    }

    /// Sends the queued acknowledgements, and waits until all acknowledgements have a result. Returns the results that
    /// `poll` has not returned. A leader that is still serving a fetch gets them after that fetch.
    ///
    /// # Cancel safety
    /// Cancel-safe: the next `poll`, `commit` or `close` returns the results.
    pub async fn commit(&mut self) -> Vec<AcknowledgementResult> {
        loop {
            self.end_broken_sessions();
            self.send_requests(RequestGoal::Acknowledge);
            if !self
                .sessions
                .values()
                .any(ShareSession::has_acknowledgements)
            {
                return std::mem::take(&mut self.output.results);
            }
            self.wait_for_event(None).await;
        }
    }

    /// Sends the queued acknowledgements, releases all other records, and leaves the group. Returns the results that
    /// `poll` and `commit` have not returned.
    ///
    /// # Cancel safety
    /// Dropping the future is the same as dropping the consumer.
    pub async fn close(mut self) -> Vec<AcknowledgementResult> {
        loop {
            self.end_broken_sessions();
            self.send_requests(RequestGoal::Close);
            // Closing the connection releases the records too, so a silent broker is waited for only with acknowledgements.
            let is_dispensable = |(node_id, session): (&i32, &ShareSession)| {
                self.is_silent(*node_id) && !session.has_acknowledgements() && !session.is_closing()
            };
            if self.sessions.iter().all(is_dispensable) {
                break;
            }
            self.wait_for_event(None).await;
        }
        while let Some((_, session)) = self.sessions.pop_first() {
            session.end(&Error::Closed, &mut self.output);
        }
        self.membership.leave(&self.client).await;
        self.output.results
    }

    /// Waits until a response has been handled, the assignment or the metadata has changed, or a timer is due.
    async fn wait_for_event(&mut self, deadline: Option<Instant>) {
        let now = Instant::now();
        self.backing_off.retain(|_, until| *until > now);
        let timers = self.backing_off.values().copied().chain(deadline);
        let wake_at = timers.fold(now + SILENT_LOOK_EVERY, Instant::min);
        tokio::select! {
            Some((node_id, event)) = self.events.next() => self.on_event(node_id, event),
            Ok(()) = self.membership.view.changed() => {}
            () = sleep_until(wake_at) => {}
        }
    }

    /// The assigned partitions by leader. Requests a refresh of the metadata if a leader is unknown.
    fn partitions_by_leader(&self) -> BTreeMap<i32, FetchSet> {
        let cluster = self.client.cluster();
        let mut leaders: BTreeMap<i32, FetchSet> = BTreeMap::new();
        for &(topic_id, index) in &self.membership.view.borrow().assignment {
            let topic = cluster.topic_by_id(&topic_id);
            match topic.and_then(|topic| Some((topic, topic.partition(index)?))) {
                Some((topic, partition)) if partition.has_leader() => {
                    let name = TopicPartition::new(Arc::clone(&topic.name), index);
                    leaders
                        .entry(partition.leader)
                        .or_default()
                        .insert((topic_id, index), name);
                }
                _ => self.membership.request_refresh(),
            }
        }
        leaders
    }

    /// Ends idle sessions whose connection has closed, and those with a silent broker that has lost its partitions.
    fn end_broken_sessions(&mut self) {
        // Responses that arrived meanwhile are read first, so that their sessions do not look overdue.
        while let Some(Some((node_id, event))) = self.events.next().now_or_never() {
            self.on_event(node_id, event);
        }
        if self
            .connecting
            .keys()
            .any(|node_id| self.is_silent(*node_id))
        {
            self.membership.request_refresh();
        }
        let is_broken = |node_id: &i32, session: &ShareSession| match session.busy_since() {
            None => session.connection.is_closed(),
            Some(_) if self.is_silent(*node_id) => {
                let address = &session.connection.address;
                self.client.doubt(address, BrokerSuspicion::OwesAnswer);
                self.membership.request_refresh();
                !self.partitions_by_leader().contains_key(node_id)
            }
            Some(_) => false,
        };
        let sessions = self.sessions.iter();
        let broken = sessions.filter(|(node_id, session)| is_broken(node_id, session));
        for node_id in broken.map(|(node_id, _)| *node_id).collect::<Vec<_>>() {
            self.end_session(node_id, &session_ended(node_id));
        }
    }

    fn end_session(&mut self, node_id: i32, error: &Error) {
        if let Some(session) = self.sessions.remove(&node_id) {
            session.end(error, &mut self.output);
        }
    }

    /// Sends a request on each idle session that has something to send.
    fn send_requests(&mut self, goal: RequestGoal) {
        let (mut fetches, wait) = match goal {
            RequestGoal::Fetch => self.plan_fetches(),
            RequestGoal::Acknowledge | RequestGoal::Close => (BTreeMap::new(), Duration::ZERO),
        };
        let limits = self.fetch_limits(wait);
        let identity = &self.membership.identity;
        let mut unused = Vec::new();
        for (&node_id, session) in &mut self.sessions {
            if session.busy_since().is_some() {
                continue;
            }
            // A connection whose login is about to expire is replaced, and so is its session.
            let is_expiring = goal == RequestGoal::Fetch && !session.connection.is_open();
            let is_last = goal == RequestGoal::Close || is_expiring;
            let response = match fetches.remove(&node_id) {
                _ if is_last && session.is_unopened() => {
                    unused.push(node_id);
                    continue;
                }
                Some(partitions) if !is_last && !session.has_renewal() => {
                    self.last_fetched = node_id;
                    session.fetch(partitions, limits.clone())
                }
                _ if is_last || session.has_acknowledgements() => {
                    session.acknowledge(identity, is_last)
                }
                _ => continue,
            };
            let session_number = session.number;
            let event = move |response| {
                (
                    node_id,
                    LeaderEvent::Response {
                        session_number,
                        response,
                    },
                )
            };
            self.events.push(response.map(event).boxed());
        }
        for node_id in unused {
            self.end_session(node_id, &Error::Closed);
        }
    }

    /// The leaders to fetch from now, and how long they may wait for records. Connects to leaders without a session.
    fn plan_fetches(&mut self) -> (BTreeMap<i32, FetchSet>, Duration) {
        let now = Instant::now();
        let mut leaders = self.partitions_by_leader();
        leaders.retain(|node_id, _| {
            self.backing_off
                .get(node_id)
                .is_none_or(|until| *until <= now)
        });
        for &node_id in leaders.keys() {
            if !self.sessions.contains_key(&node_id) && !self.connecting.contains_key(&node_id) {
                self.connecting.insert(node_id, now);
                let client = self.client.clone();
                self.events.push(Box::pin(async move {
                    let connection = client.broker_on(ConnectionPurpose::Share, node_id).await;
                    (node_id, LeaderEvent::Connected(connection))
                }));
            }
        }
        leaders.retain(|node_id, _| self.sessions.contains_key(node_id));
        let wait = self.config.fetch_wait_max;
        if self.acquire_mode == ShareAcquireMode::BatchOptimized {
            return (leaders, wait);
        }
        // A leader that hangs loses its turn.
        leaders.retain(|node_id, _| !self.is_silent(*node_id));
        // An idle leader must not delay the others: none waits until all have been found idle.
        let count = leaders.len();
        let wait = if count > 1 && self.empty_fetch_count < count {
            Duration::ZERO
        } else {
            wait / u32::try_from(count).unwrap_or(u32::MAX).max(1)
        };
        let later = leaders.keys().find(|node_id| **node_id > self.last_fetched);
        let next = later.or_else(|| leaders.keys().next()).copied();
        let is_fetching = self
            .sessions
            .iter()
            .any(|(node_id, session)| session.is_fetching() && !self.is_silent(*node_id));
        leaders.retain(|node_id, _| !is_fetching && Some(*node_id) == next);
        (leaders, wait)
    }

    /// A fetch request without a session and partitions.
    fn fetch_limits(&self, wait: Duration) -> ShareFetchRequest {
        let identity = &self.membership.identity;
        let max_records = i32::try_from(self.config.poll_records_max)
            .unwrap_or(i32::MAX)
            .max(1);
        ShareFetchRequest {
            group_id: Some(identity.group_id.clone()),
            member_id: Some(identity.member_id.clone()),
            max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
            min_bytes: self.config.fetch_min_bytes,
            max_bytes: self.config.fetch_bytes_max,
            max_records,
            batch_size: max_records,
            share_acquire_mode: self.acquire_mode.to_wire(),
            ..ShareFetchRequest::default()
        }
    }

    fn on_event(&mut self, node_id: i32, event: LeaderEvent) {
        match event {
            LeaderEvent::Connected(connection) => {
                self.connecting.remove(&node_id);
                match connection {
                    Ok(connection) => {
                        self.session_count += 1;
                        let timeout = self.client.config().request_timeout;
                        let session =
                            ShareSession::new(node_id, self.session_count, connection, timeout);
                        self.sessions.insert(node_id, session);
                    }
                    Err(error) => self.on_leader_error(node_id, error),
                }
            }
            LeaderEvent::Response {
                session_number,
                response,
            } => {
                self.on_response(node_id, session_number, response);
            }
        }
    }

    fn on_response(
        &mut self,
        node_id: i32,
        session_number: u64,
        response: Result<SessionResponse>,
    ) {
        let session = self.sessions.get_mut(&node_id);
        let Some(session) = session.filter(|session| session.number == session_number) else {
            return;
        };
        let (is_fetch, is_last) = (session.is_fetching(), session.is_closing());
        let count_before = self.output.records.len();
        let read = response
            .and_then(|response| session.on_response(response, &self.config, &mut self.output));
        match read {
            Err(error) => {
                self.end_session(node_id, &error);
                self.on_leader_error(node_id, error);
            }
            Ok(_) if is_last => self.end_session(node_id, &Error::Closed),
            Ok(errors) if is_fetch => {
                let has_records = self.output.records.len() > count_before;
                self.empty_fetch_count = if has_records {
                    0
                } else {
                    self.empty_fetch_count.saturating_add(1)
                };
                if errors.is_empty() {
                    self.trouble = None;
                }
                if !self.fetch_errors.is_empty() {
                    for id in self.partitions_of(node_id) {
                        self.fetch_errors.remove(&id);
                    }
                }
                for (id, error) in errors {
                    self.fetch_errors.insert(id, error.clone());
                    self.on_error(node_id, error);
                }
                // One failing partition must not slow down the others of its leader.
                if has_records {
                    self.backing_off.remove(&node_id);
                }
            }
            Ok(_) => {}
        }
    }

    fn partitions_of(&self, leader: i32) -> Vec<PartitionId> {
        let partitions = self.partitions_by_leader().remove(&leader);
        partitions.unwrap_or_default().into_keys().collect()
    }

    /// Handles an error that concerns all partitions of a leader.
    fn on_leader_error(&mut self, node_id: i32, error: Error) {
        for id in self.partitions_of(node_id) {
            self.fetch_errors.insert(id, error.clone());
        }
        self.on_error(node_id, error);
    }

    fn on_error(&mut self, node_id: i32, error: Error) {
        tracing::debug!(node_id, %error, "a request of a share consumer failed");
        let pause = self.client.config().retry_backoff;
        self.backing_off.insert(node_id, Instant::now() + pause);
        self.membership.request_refresh();
        if self.client.is_retriable_for_consumer(&error)
            || error.code() == Some(ErrorCode::FencedStateEpoch)
        {
            let since = self
                .trouble
                .take()
                .map_or_else(Instant::now, |(since, _)| since);
            self.trouble = Some((since, error));
        } else {
            self.failure.get_or_insert(error);
        }
    }
}

/// The result of an acknowledgement whose record was acquired in a session that no longer exists.
fn session_ended(node_id: i32) -> Error {
    Error::refused(
        ErrorCode::ShareSessionNotFound.to_wire(),
        Some("the session that acquired the records has ended"),
        format!("share session with broker {node_id}"),
    )
}
