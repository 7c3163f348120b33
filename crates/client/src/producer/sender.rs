//! The producer's task: sends ready batches to their leaders and handles the responses.
//!
//! The task waits for an [`Event`] of one set of futures, for a wake-up by `send`, or for a point in time.
//! Synchronous methods handle each of them. Batches are sealed and compressed here.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _, TryFutureExt as _};
use protocol::ApiKey;
use protocol::Message as _;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::ProduceResponse;
use tokio::time::Instant;
use types::{ErrorCode, ProducerEpoch, ProducerId, TopicPartition};

use super::SharedProducerState;
use super::batch::IdempotentIdentity;
use super::pass::DrainPass;
use super::routes::BrokerRoutes;
use super::wire::{self, DrainedBatch};
use crate::connection::BrokerConnection;
use crate::request::MARKERS_PAUSE;
use crate::transaction::state::AddedPartitions;
use crate::{Acks, Client, Error, Result};

/// How often the task checks all queues if nothing wakes it.
pub(super) const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// The time limit for a producer id. A broker answers at once unless it cannot reach the controller.
const IDENTITY_WITHIN: Duration = Duration::from_secs(5);

type EventFuture = Pin<Box<dyn Future<Output = Event> + Send>>;
pub(super) type BatchesByBroker = HashMap<i32, Vec<DrainedBatch>>;

enum Event {
    Connected(i32, Result<Arc<BrokerConnection>>),
    Answered(i32, Vec<DrainedBatch>, Result<ProduceResponse>),
    Identified(Result<IdempotentIdentity>),
    Refreshed(Result<()>),
    Added(AddedPartitions),
}

/// The background task that drains the accumulator and sends the batches.
pub(super) struct ProducerSender {
    pub(super) shared: Arc<SharedProducerState>,
    events: FuturesUnordered<EventFuture>,
    pub(super) routes: BrokerRoutes,
    pub(super) identity: Option<IdempotentIdentity>,
    is_identifying: bool,
    identify_after: Instant,
    is_refreshing: bool,
    refresh_after: Instant,
    /// When to refresh metadata next because a broker is silent.
    pub(super) silent_look_at: Instant,
}

impl ProducerSender {
    pub(super) fn new(shared: Arc<SharedProducerState>) -> Self {
        let now = Instant::now();
        Self {
            shared,
            events: FuturesUnordered::new(),
            routes: BrokerRoutes::default(),
            identity: None,
            is_identifying: false,
            identify_after: now,
            is_refreshing: false,
            refresh_after: now,
            silent_look_at: now,
        }
    }

    /// Runs until the producer is closed or dropped.
    pub(super) async fn run(mut self) {
        let shared = Arc::clone(&self.shared);
        loop {
            let wake_at = self.on_pass(Instant::now());
            tokio::select! {
                () = shared.stop.cancelled() => break,
                () = shared.wake.notified() => {}
                () = tokio::time::sleep_until(wake_at) => {}
                Some(event) = self.events.next() => self.on_event(event, Instant::now()),
            }
        }
        shared.accumulator.lock().abandon();
        shared.buffer.close();
        shared.ended.notify_waiters();
    }

    /// Sends the batches that are ready, and returns when to check again.
    fn on_pass(&mut self, now: Instant) -> Instant {
        let mut pass = DrainPass::new(now);
        self.visit_queues(&mut pass);
        self.check_silent(&mut pass);
        for (node_id, drained_batches) in std::mem::take(&mut pass.drained_batches) {
            self.dispatch(node_id, drained_batches, &mut pass);
        }
        for node_id in std::mem::take(&mut pass.to_connect) {
            self.connect(node_id);
        }
        if pass.wants_identity && !self.is_identifying {
            self.identify(&mut pass);
        }
        if pass.wants_adding
            && let Some(adding) = self.shared.add_to_transaction()
        {
            self.events
                .push(Box::pin(async move { Event::Added(adding.await) }));
        }
        if pass.wants_refresh && !self.is_refreshing {
            self.refresh(&mut pass);
        }
        if pass.has_ended {
            self.shared.ended.notify_waiters();
        }
        pass.wake_at
    }

    /// Sends a request. It is queued in the connection when this returns, so requests to one broker keep their order.
    fn dispatch(&mut self, node_id: i32, drained_batches: Vec<DrainedBatch>, pass: &mut DrainPass) {
        let config = &self.shared.config;
        let Some(connection) = self.routes.connection(node_id) else {
            return self.on_answer(node_id, drained_batches, Err(Error::Closed), pass.now);
        };
        let timeout = self.shared.client.config().request_timeout;
        let timeout_ms = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        let (transactional_id, protocol) = pass.transaction.clone().unzip();
        let cap = wire::version_cap(&drained_batches, protocol);
        let versions = &connection.versions;
        let version = versions.choose_up_to(ApiKey::Produce, cap, &connection.address);
        let version = match version {
            Ok(version) => version,
            Err(error) => return self.on_answer(node_id, drained_batches, Err(error), pass.now),
        };
        let request = wire::request(
            &drained_batches,
            transactional_id,
            config.acks.to_wire(),
            timeout_ms,
            version,
        );
        // The broker may use all of the request's timeout, and the response needs some more time.
        let within = timeout + IDLE_INTERVAL;
        let partitions = drained_batches.iter().map(|drained_batch| {
            TopicPartition::new(
                Arc::clone(&drained_batch.topic.name),
                drained_batch.partition,
            )
        });
        let partitions = partitions.collect();
        let answer = match config.acks {
            Acks::None => connection
                .send_unanswered(&request, version)
                .map(|()| written(connection, wire::unanswered(&drained_batches), within).boxed()),
            _ => connection
                .send_within(&request, version, within)
                .map(|response| {
                    let failed = move |error| connection.error(ApiKey::Produce, &error);
                    response.map_err(failed).boxed()
                }),
        };
        match answer {
            Ok(answer) => {
                self.routes.on_sent(node_id, pass.now, partitions);
                let answered = move |answer| Event::Answered(node_id, drained_batches, answer);
                self.events.push(answer.map(answered).boxed());
            }
            Err(error) => self.on_answer(node_id, drained_batches, Err(error), pass.now),
        }
    }

    fn on_event(&mut self, event: Event, now: Instant) {
        let rest = self.shared.client.config().retry_backoff;
        match event {
            Event::Connected(node_id, Ok(connection)) => {
                self.routes.on_connected(node_id, connection);
            }
            Event::Connected(node_id, Err(error)) => {
                self.shared.note_trouble(now, node_id, None, &error);
                tracing::debug!(node_id, %error, "no connection to a leader");
                self.routes.on_failed(node_id, now + rest);
                self.forget_topics();
                self.note_error(node_id, &error);
            }
            Event::Answered(node_id, drained_batches, answer) => {
                self.routes.on_answered(node_id);
                match &answer {
                    Err(_) => self.routes.on_failed(node_id, now + rest),
                    Ok(response) if response.pause().is_zero() => {}
                    Ok(response) => self.routes.on_pause(node_id, now + response.pause()),
                }
                self.on_answer(node_id, drained_batches, answer, now);
            }
            Event::Identified(result) => {
                self.is_identifying = false;
                match result {
                    Ok(identity) => self.identity = Some(identity),
                    Err(error) => {
                        tracing::debug!(%error, "no producer id yet");
                        self.identify_after = now + rest;
                        self.shared.client.rotate_metadata_source();
                        self.on_no_identity(&error);
                    }
                }
            }
            Event::Added(added) => self.shared.on_added(added),
            Event::Refreshed(result) => {
                self.is_refreshing = false;
                self.refresh_after = now + rest;
                match result {
                    Ok(()) => self.abandon_silent(now),
                    Err(error) => tracing::debug!(%error, "metadata could not be refreshed"),
                }
            }
        }
    }

    /// Passes each batch's result to its queue, and new leaders to the client.
    fn on_answer(
        &self,
        node_id: i32,
        drained_batches: Vec<DrainedBatch>,
        answer: Result<ProduceResponse>,
        now: Instant,
    ) {
        let client = &self.shared.client;
        let backoff = client.config().retry_backoff;
        let hints = match &answer {
            Ok(response) => wire::hints(&drained_batches, response),
            Err(_) => Vec::new(),
        };
        client.learn_leaders(&hints);
        let cluster = client.cluster();
        let is_led_elsewhere = |topic: &str, partition: i32| {
            let known = cluster.topics.get(topic)?.partition(partition)?;
            Some(known.has_leader() && known.leader != node_id)
        };
        let mut freed_bytes = 0;
        {
            let mut accumulator = self.shared.accumulator.lock();
            for (drained_batch, result) in wire::results(drained_batches, answer, now) {
                let topic = &drained_batch.topic.name;
                let has_moved = is_led_elsewhere(topic, drained_batch.partition) == Some(true);
                if let Err(error) = &result {
                    tracing::debug!(
                        node_id,
                        %topic,
                        partition = drained_batch.partition,
                        %error,
                        "produce failed"
                    );
                    let partition = TopicPartition::new(Arc::clone(topic), drained_batch.partition);
                    self.shared
                        .note_trouble(now, node_id, Some(partition), error);
                    if !has_moved {
                        client.forget_topic(topic);
                    }
                }
                let Some(queue) = accumulator.queue(topic, drained_batch.partition) else {
                    continue;
                };
                let pause = match result.as_ref().err().and_then(Error::code) {
                    _ if has_moved => Duration::ZERO,
                    Some(ErrorCode::ConcurrentTransactions) => MARKERS_PAUSE,
                    _ => backoff,
                };
                let settled = queue.on_result(drained_batch.batch, result, now, pause);
                accumulator.settle(&settled);
                freed_bytes += settled.freed_bytes;
            }
        }
        self.shared.buffer.add_permits(freed_bytes);
        self.shared.ended.notify_waiters();
    }

    /// Stores an error for the batches that wait for this broker, to be reported if they time out.
    fn note_error(&self, node_id: i32, error: &Error) {
        let mut accumulator = self.shared.accumulator.lock();
        for queues in accumulator.topics_mut() {
            let partitions = queues.topic.partitions.iter().zip(&mut queues.partitions);
            for (_, queue) in partitions.filter(|(partition, _)| partition.leader == node_id) {
                queue.note_error(error);
            }
        }
    }

    /// No producer id was available, so nothing can be sent. Stores the error for the waiting batches, or fails them
    /// if a retry would not help.
    fn on_no_identity(&self, error: &Error) {
        let mut accumulator = self.shared.accumulator.lock();
        let mut all_settled = Vec::new();
        for queues in accumulator.topics_mut() {
            for queue in &mut queues.partitions {
                queue.note_error(error);
                if !error.is_retriable() {
                    all_settled.push(queue.fail_waiting(error));
                }
            }
        }
        for settled in &all_settled {
            accumulator.settle(settled);
            self.shared.buffer.add_permits(settled.freed_bytes);
        }
        self.shared.ended.notify_waiters();
    }

    fn forget_topics(&self) {
        let mut accumulator = self.shared.accumulator.lock();
        for queues in accumulator.topics_mut() {
            self.shared.client.forget_topic(&queues.topic.name);
        }
    }

    fn connect(&mut self, node_id: i32) {
        let former = self.routes.connection(node_id);
        // Without responses, a broker that no longer leads can only say so by closing the connection.
        if self.shared.config.acks == Acks::None && former.as_ref().is_some_and(|it| it.is_closed())
        {
            self.forget_topics();
        }
        self.routes.on_connecting(node_id);
        let client = self.shared.client.clone();
        self.events.push(Box::pin(async move {
            if let Some(former) = former.filter(|former| !former.is_closed()) {
                // Its login ends. With `acks=0` there may be requests that are not written yet, and dialling anew closes it.
                drop(tokio::time::timeout(IDLE_INTERVAL, former.flush()).await);
            }
            Event::Connected(node_id, client.broker(node_id).await)
        }));
    }

    fn identify(&mut self, pass: &mut DrainPass) {
        if self.identify_after > pass.now {
            pass.wake_at = pass.wake_at.min(self.identify_after);
            return;
        }
        self.is_identifying = true;
        let client = self.shared.client.clone();
        self.events.push(Box::pin(async move {
            Event::Identified(new_identity(&client).await)
        }));
    }

    fn refresh(&mut self, pass: &mut DrainPass) {
        if self.refresh_after > pass.now {
            pass.wake_at = pass.wake_at.min(self.refresh_after);
            return;
        }
        self.is_refreshing = true;
        self.shared.client.rotate_metadata_source();
        let client = self.shared.client.clone();
        let names: Vec<Arc<str>> = {
            let mut accumulator = self.shared.accumulator.lock();
            let topics = accumulator.topics_mut();
            topics
                .map(|queues| Arc::clone(&queues.topic.name))
                .collect()
        };
        self.events.push(Box::pin(async move {
            let names: Vec<&str> = names.iter().map(|name| &**name).collect();
            Event::Refreshed(client.refresh(&names, false).await.map(drop))
        }));
    }
}

/// With `acks=0` a request counts as answered once the kernel has taken it. So a slow link fills the producer's buffer,
/// which is bounded, and not the connection's queue. It never fails: the broker may have the records, and a second try
/// would double them.
async fn written(
    connection: Arc<BrokerConnection>,
    response: ProduceResponse,
    within: Duration,
) -> Result<ProduceResponse> {
    if tokio::time::timeout(within, connection.flush())
        .await
        .is_err()
    {
        connection.close();
    }
    Ok(response)
}

async fn new_identity(client: &Client) -> Result<IdempotentIdentity> {
    let request = InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: i32::MAX,
        producer_id: -1,
        producer_epoch: -1,
    };
    let asked = async { client.any_broker().await?.request(&request).await };
    let answered = tokio::time::timeout(IDENTITY_WITHIN, asked).await;
    let response = answered.map_err(|_elapsed| Error::TimedOut {
        what: "get a producer id".to_owned(),
        after: IDENTITY_WITHIN,
        last: None,
    })??;
    Error::check(response.error_code, None, || "get a producer id".to_owned())?;
    Ok(IdempotentIdentity {
        producer_id: ProducerId(response.producer_id),
        epoch: ProducerEpoch(response.producer_epoch),
    })
}
