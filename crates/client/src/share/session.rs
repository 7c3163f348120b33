//! The share session with one leader: builds its requests, and reads their responses.
//!
//! A session lives on one connection and has at most one request in flight, because each request carries the next
//! epoch. When the session or its connection ends, the leader releases the records that it has locked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use protocol::messages::share_acknowledge::{
    self, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
};
use protocol::messages::share_fetch::{self, ShareFetchRequest, ShareFetchResponse};
use protocol::{Request, Str};
use tokio::time::Instant;
use types::{TopicPartition, Uuid};

use super::PartitionId;
use super::acknowledgements::{AcknowledgementResult, PartitionAcknowledgements};
use super::acquired::{self, RecordOrigin, ShareRecord};
use super::membership::MemberIdentity;
use crate::connection::BrokerConnection;
use crate::{ConsumerConfig, Error, Result};

const OPEN_EPOCH: i32 = 0;
const CLOSE_EPOCH: i32 = -1;

/// Partitions to fetch, with their names.
pub(super) type FetchSet = BTreeMap<PartitionId, TopicPartition>;
type Acknowledgements = BTreeMap<PartitionId, PartitionAcknowledgements>;

/// The response to a request of a session.
#[derive(Debug)]
pub(super) enum SessionResponse {
    Fetch(ShareFetchResponse),
    Acknowledge(ShareAcknowledgeResponse),
}

pub(super) type PendingResponse = BoxFuture<'static, Result<SessionResponse>>;

/// What the responses have brought and the application has not received yet.
#[derive(Debug, Default)]
pub(super) struct SessionOutput {
    pub(super) records: Vec<ShareRecord>,
    pub(super) results: Vec<AcknowledgementResult>,
}

#[derive(Debug)]
struct RequestInFlight {
    sent_at: Instant,
    is_fetch: bool,
    acknowledgements: Acknowledgements,
}

/// The client's side of a share session.
#[derive(Debug)]
pub(super) struct ShareSession {
    node_id: i32,
    /// Distinguishes the session from earlier ones with the same leader.
    pub(super) number: u64,
    pub(super) connection: Arc<BrokerConnection>,
    request_timeout: Duration,
    /// The epoch of the next request.
    epoch: i32,
    /// The partitions that the leader has in the session.
    partitions: FetchSet,
    queued: Acknowledgements,
    in_flight: Option<RequestInFlight>,
}

impl ShareSession {
    pub(super) fn new(
        node_id: i32,
        number: u64,
        connection: Arc<BrokerConnection>,
        request_timeout: Duration,
    ) -> Self {
        Self {
            node_id,
            number,
            connection,
            request_timeout,
            epoch: OPEN_EPOCH,
            partitions: FetchSet::new(),
            queued: Acknowledgements::new(),
            in_flight: None,
        }
    }

    /// When the request in flight was sent, if there is one.
    pub(super) fn busy_since(&self) -> Option<Instant> {
        self.in_flight.as_ref().map(|request| request.sent_at)
    }

    pub(super) fn is_fetching(&self) -> bool {
        self.in_flight
            .as_ref()
            .is_some_and(|request| request.is_fetch)
    }

    /// Whether the leader has not been asked to open the session yet.
    pub(super) fn is_unopened(&self) -> bool {
        self.epoch == OPEN_EPOCH
    }

    /// Whether the last request of the session has been sent.
    pub(super) fn is_closing(&self) -> bool {
        self.epoch == CLOSE_EPOCH
    }

    /// Whether acknowledgements are queued or in flight.
    pub(super) fn has_acknowledgements(&self) -> bool {
        let sent = self.in_flight.as_ref();
        !self.queued.is_empty() || sent.is_some_and(|request| !request.acknowledgements.is_empty())
    }

    /// Whether a renewal is queued. A request that carries one must not fetch.
    pub(super) fn has_renewal(&self) -> bool {
        self.queued
            .values()
            .any(PartitionAcknowledgements::has_renewal)
    }

    /// The acknowledgements of a partition for the next request.
    pub(super) fn queue(
        &mut self,
        id: PartitionId,
        name: impl FnOnce() -> TopicPartition,
    ) -> &mut PartitionAcknowledgements {
        let entry = self.queued.entry(id);
        entry.or_insert_with(|| PartitionAcknowledgements::new(name()))
    }

    /// Sends a fetch for these partitions with the queued acknowledgements. `limits` has the member and the limits.
    pub(super) fn fetch(&mut self, wanted: FetchSet, limits: ShareFetchRequest) -> PendingResponse {
        // Naming a partition adds it to the session, even if it is only named for its acknowledgements.
        let named: BTreeSet<_> = wanted.keys().chain(self.queued.keys()).collect();
        let known = self.partitions.keys().chain(self.queued.keys());
        let forgotten: BTreeSet<_> = known.filter(|id| !wanted.contains_key(id)).collect();
        let partition = |id: &PartitionId| {
            let ranges = self.queued.get(id).map(PartitionAcknowledgements::ranges);
            let batches =
                ranges
                    .into_iter()
                    .flatten()
                    .map(|range| share_fetch::AcknowledgementBatch {
                        first_offset: range.first,
                        last_offset: range.last,
                        acknowledge_types: vec![range.wire_type],
                    });
            share_fetch::FetchPartition {
                partition_index: id.1,
                acknowledgement_batches: batches.collect(),
            }
        };
        let request = ShareFetchRequest {
            share_session_epoch: self.epoch,
            topics: by_topic_id(named.into_iter().map(|id| (id.0, partition(id))))
                .map(|(topic_id, partitions)| share_fetch::FetchTopic {
                    topic_id,
                    partitions,
                })
                .collect(),
            forgotten_topics_data: by_topic_id(forgotten.into_iter().copied())
                .map(|(topic_id, partitions)| share_fetch::ForgottenTopic {
                    topic_id,
                    partitions,
                })
                .collect(),
            ..limits
        };
        self.partitions = wanted;
        let wait = Duration::from_millis(request.max_wait_ms.unsigned_abs().into());
        self.send(&request, Some(wait), SessionResponse::Fetch)
    }

    /// Sends the queued acknowledgements, and closes the session with them if `is_last`.
    pub(super) fn acknowledge(
        &mut self,
        identity: &MemberIdentity,
        is_last: bool,
    ) -> PendingResponse {
        if is_last {
            self.epoch = CLOSE_EPOCH;
        }
        let partitions =
            self.queued.iter().map(|((topic_id, index), queued)| {
                let batches = queued.ranges().into_iter().map(|range| {
                    share_acknowledge::AcknowledgementBatch {
                        first_offset: range.first,
                        last_offset: range.last,
                        acknowledge_types: vec![range.wire_type],
                    }
                });
                let partition = share_acknowledge::AcknowledgePartition {
                    partition_index: *index,
                    acknowledgement_batches: batches.collect(),
                };
                (*topic_id, partition)
            });
        let request = ShareAcknowledgeRequest {
            group_id: Some(identity.group_id.clone()),
            member_id: Some(identity.member_id.clone()),
            share_session_epoch: self.epoch,
            is_renew_ack: self.has_renewal(),
            topics: by_topic_id(partitions)
                .map(
                    |(topic_id, partitions)| share_acknowledge::AcknowledgeTopic {
                        topic_id,
                        partitions,
                    },
                )
                .collect(),
        };
        self.send(&request, None, SessionResponse::Acknowledge)
    }

    /// Queues the request on the connection at once. `fetch_wait` is set for a fetch.
    fn send<R: Request + 'static>(
        &mut self,
        request: &R,
        fetch_wait: Option<Duration>,
        wrap: fn(R::Response) -> SessionResponse,
    ) -> PendingResponse
    where
        net::client::ResponseFuture<R>: Send,
    {
        self.in_flight = Some(RequestInFlight {
            sent_at: Instant::now(),
            is_fetch: fetch_wait.is_some(),
            acknowledgements: std::mem::take(&mut self.queued),
        });
        if !self.is_closing() {
            self.epoch = self.epoch.checked_add(1).unwrap_or(1);
        }
        let connection = Arc::clone(&self.connection);
        let timeout = self.request_timeout + fetch_wait.unwrap_or_default();
        let version = connection.version(R::KEY);
        let sent = version.and_then(|version| connection.send_within(request, version, timeout));
        async move {
            let response = sent?.await;
            response
                .map(wrap)
                .map_err(|error| connection.error(R::KEY, &error))
        }
        .boxed()
    }

    /// Reads the response to the request in flight. Returns the errors of the partitions that could not be fetched.
    ///
    /// # Errors
    /// The request failed as a whole. The session must then be ended.
    pub(super) fn on_response(
        &mut self,
        response: SessionResponse,
        config: &ConsumerConfig,
        output: &mut SessionOutput,
    ) -> Result<BTreeMap<PartitionId, Error>> {
        let (code, message) = match &response {
            SessionResponse::Fetch(fetch) => (fetch.error_code, &fetch.error_message),
            SessionResponse::Acknowledge(other) => (other.error_code, &other.error_message),
        };
        let what = || format!("share session with broker {}", self.node_id);
        Error::check(code, message.as_deref(), what)?;
        let Some(mut request) = self.in_flight.take() else {
            return Ok(BTreeMap::new());
        };
        let mut confirm = |id: PartitionId, code: i16, message: &Option<Str>| {
            if let Some(sent) = request.acknowledgements.remove(&id) {
                let what = || format!("acknowledge records of {}", sent.partition());
                let result = Error::check(code, message.as_deref(), what);
                output.results.extend(sent.conclude(result));
            }
        };
        let mut errors = BTreeMap::new();
        match response {
            SessionResponse::Acknowledge(response) => {
                for topic in &response.responses {
                    for data in &topic.partitions {
                        let id = (topic.topic_id, data.partition_index);
                        confirm(id, data.error_code, &data.error_message);
                    }
                }
            }
            SessionResponse::Fetch(response) => {
                let lock_ms = u64::try_from(response.acquisition_lock_timeout_ms).unwrap_or(0);
                for topic in response.responses {
                    let origin = RecordOrigin {
                        node_id: self.node_id,
                        session_number: self.number,
                        topic_id: topic.topic_id,
                        requested_at: request.sent_at,
                        lock_timeout: Duration::from_millis(lock_ms),
                    };
                    for data in topic.partitions {
                        let id = (topic.topic_id, data.partition_index);
                        confirm(
                            id,
                            data.acknowledge_error_code,
                            &data.acknowledge_error_message,
                        );
                        let read = self.read(origin, data, config, &mut output.records);
                        errors.extend(read.err().map(|error| (id, error)));
                    }
                }
            }
        }
        for unanswered in request.acknowledgements.into_values() {
            let error = Error::Malformed {
                what: format!("acknowledge records of {}", unanswered.partition()),
                reason: "the response does not include the partition".to_owned(),
            };
            output.results.extend(unanswered.conclude(Err(error)));
        }
        Ok(errors)
    }

    /// Moves the acquired records of one partition to `records`, and queues the acknowledgements of its gaps.
    fn read(
        &mut self,
        origin: RecordOrigin,
        data: share_fetch::PartitionData,
        config: &ConsumerConfig,
        records: &mut Vec<ShareRecord>,
    ) -> Result<()> {
        let id = (origin.topic_id, data.partition_index);
        let Some(partition) = self.partitions.get(&id).cloned() else {
            return Ok(());
        };
        let what = || format!("fetch {partition}");
        Error::check(data.error_code, data.error_message.as_deref(), what)?;
        let batches = data.records.to_bytes();
        let mut found =
            acquired::decode(&partition, origin, batches, data.acquired_records, config);
        records.append(&mut found.records);
        if !found.unseen.is_empty() {
            self.queue(id, || partition)
                .unseen
                .append(&mut found.unseen);
        }
        found.failure.map_or(Ok(()), Err)
    }

    /// Closes the connection, which releases the locks, and fails all acknowledgements that have no result yet.
    pub(super) fn end(self, error: &Error, output: &mut SessionOutput) {
        self.connection.close();
        output
            .records
            .retain(|record| record.origin.session_number != self.number);
        let sent = self.in_flight.map(|request| request.acknowledgements);
        let all = sent
            .into_iter()
            .chain([self.queued])
            .flat_map(BTreeMap::into_values);
        output
            .results
            .extend(all.filter_map(|pending| pending.conclude(Err(error.clone()))));
    }
}

fn by_topic_id<T>(items: impl Iterator<Item = (Uuid, T)>) -> impl Iterator<Item = (Uuid, Vec<T>)> {
    let mut topics: BTreeMap<Uuid, Vec<T>> = BTreeMap::new();
    for (topic_id, item) in items {
        topics.entry(topic_id).or_default().push(item);
    }
    topics.into_iter()
}
