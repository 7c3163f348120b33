//! The task that copies all partitions of a flow: one fetch at a time from each leader of the source, several requests
//! at a time to each leader of the target.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use client::ConsumerConfig;
use client::consumer::{BoundedSlice, SliceRequest};
use client::producer::Appender;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use protocol::ApiKey;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};
use tokio_util::sync::CancellationToken;
use types::{
    Clock as _, ErrorCode, ExponentialBackoff, Offset, SystemClock, TimestampMs, TopicPartition,
};

use super::bounds_check;
use super::delivery::{BatchDelivery, deliver, deliver_with_offsets};
use super::fetch_window::FetchWindow;
use super::start::{CopyFailureHints, CopyStartAttempt, StartedCopy};
use crate::flow_state::FlowState;
use crate::topics::{TopicRoute, TopicRoutes};
use crate::{AliasedCluster, ClusterPair, Error, Result, mirror_topic, schema_sync};

/// No fetch is sent while this much is unacknowledged.
const HELD_BYTES_MAX: usize = 64 * 1024 * 1024;
const REQUEST_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Requests in flight to one broker.
const IN_FLIGHT_MAX: usize = 16;
/// Partitions that are compared at the same time.
const STARTS_MAX: usize = 16;
const FETCH_WAIT: Duration = Duration::from_millis(500);
/// The wait of a fetch that leaves out a partition which will soon have room again, or that follows one with records.
const SHORT_FETCH_WAIT: Duration = Duration::from_millis(10);
/// What the latter waits for. Else a mirror that keeps up would spend two requests on every batch of every producer.
const FLOWING_BYTES: i32 = 512 * 1024;
/// The backoff after a partition's copy has failed.
const BACKOFF: ExponentialBackoff = ExponentialBackoff::from_millis(50, 2000);
/// Two minutes of refused sequences. Batches that wait for a slow follower are committed or lost long before.
const REFUSALS_MAX: u32 = 64;
/// After a longer pause between two fetches by name, the source's topic may be a recreated one that has reached the position.
const BY_NAME_PAUSE_MAX: Duration = Duration::from_secs(5);
/// The first version of `Fetch` with topic IDs, that of Kafka 3.1.
const FETCH_BY_ID_SINCE: i16 = 13;
/// After a longer pause of the process, another mirror may have copied its batches, and the target may have forgotten their producer.
const PROCESS_PAUSE_MAX: Duration = Duration::from_secs(6);
const PAUSE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Kafka's default `producer.id.expiration.ms`, less an hour for clock skew.
const PRODUCER_EXPIRY_MS: i64 = 23 * 3_600_000;
/// How long a stop waits for acknowledgements.
const STOP_WITHIN: Duration = Duration::from_secs(5);

/// Identifies a partition copy, so that responses for one that has ended are ignored.
type Ticket = u64;
type FetchedSlices = Vec<(TopicPartition, client::Result<BoundedSlice>)>;

/// Copies the partitions of the routes.
pub(crate) struct FlowCopier {
    pair: ClusterPair,
    /// Separate connections to the source and the target, because requests on them may block.
    reading: AliasedCluster,
    writing: AliasedCluster,
    flow_state: Arc<FlowState>,
    slots: HashMap<TopicPartition, Slot>,
    partition_copies: HashMap<Ticket, Running>,
    readers: HashMap<i32, Reader>,
    writers: HashMap<i32, Writer>,
    starts: JoinSet<(TopicPartition, Ticket, Result<StartedCopy>)>,
    start_permits: Arc<Semaphore>,
    requests: FuturesUnordered<BoxFuture<'static, Answer>>,
    last_ticket: Ticket,
    held_bytes: usize,
    begun: Instant,
    /// Whether the copies have the same offsets, and the source cannot check topic IDs.
    needs_steady_fetches: bool,
    /// Kafka expires a producer by the timestamps of its last batch, and Raudal by the time of the append.
    expires_by_timestamp: bool,
    clock: SystemClock,
}

/// A partition that is to be copied.
struct Slot {
    route: TopicRoute,
    ticket: Ticket,
    /// Since the last progress.
    failure_count: u32,
    refusal_count: u32,
}

struct Running {
    partition: TopicPartition,
    started: StartedCopy,
    route: TopicRoute,
    fetched_at: Instant,
    sent_batch_count: usize,
}

/// A leader of the source.
#[derive(Default)]
struct Reader {
    tickets: BTreeSet<Ticket>,
    /// When the fetch in flight was sent.
    busy_since: Option<Instant>,
    window: FetchWindow,
    /// Whether its last answer had records.
    is_flowing: bool,
    /// Moves the first partition of each fetch: only that one gets a batch above its limit.
    turn: usize,
}

/// A leader of the target.
#[derive(Default)]
struct Writer {
    /// `None` if the records are sent with `MirrorAppend`.
    appender: Option<Appender>,
    /// The partition copies with batches to send.
    waiting: BTreeSet<Ticket>,
    in_flight_count: usize,
}

enum Answer {
    Fetched(i32, Vec<Ticket>, client::Result<FetchedSlices>),
    /// The ticket, the sequence and the base offset of each batch.
    Written(i32, Vec<(Ticket, i32, Result<Offset>)>),
    /// The partition copies whose logs have lost an append or a trim.
    Truncated(Vec<Ticket>),
}

fn has_batches(outcome: &client::Result<FetchedSlices>) -> bool {
    let mut slices = outcome.iter().flatten();
    slices.any(|(_, slice)| slice.as_ref().is_ok_and(|it| it.slice.span.is_some()))
}

impl FlowCopier {
    pub(crate) async fn connect(pair: &ClusterPair, flow_state: &Arc<FlowState>) -> Result<Self> {
        let versions = pair.source.admin.api_versions(None).await;
        let ranges = versions.map_err(pair.source.blame())?.ranges;
        let fetch_versions = ranges.get(&ApiKey::Fetch.to_wire());
        Ok(Self {
            needs_steady_fetches: pair.rules.preserves_offsets
                && fetch_versions.is_none_or(|(_, newest)| *newest < FETCH_BY_ID_SINCE),
            expires_by_timestamp: !mirror_topic::has_level(&pair.target, 1).await?,
            clock: SystemClock::new(),
            pair: pair.clone(),
            reading: pair.source.again().await?,
            writing: pair.target.again().await?,
            flow_state: Arc::clone(flow_state),
            slots: HashMap::new(),
            partition_copies: HashMap::new(),
            readers: HashMap::new(),
            writers: HashMap::new(),
            starts: JoinSet::new(),
            start_permits: Arc::new(Semaphore::new(STARTS_MAX)),
            requests: FuturesUnordered::new(),
            last_ticket: 0,
            held_bytes: 0,
            begun: Instant::now(),
        })
    }

    /// Copies until `stop`. Then the flow state has every batch that is acknowledged within five
    /// seconds.
    pub(crate) async fn run(
        mut self,
        mut routes: watch::Receiver<TopicRoutes>,
        stop: CancellationToken,
    ) {
        self.check_bounds();
        let (mut ticks, mut awake_at) = (interval(PAUSE_CHECK_INTERVAL), Instant::now());
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            // A fixed order keeps the simulation deterministic. Responses come last, because only they never run out.
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                Ok(()) = routes.changed() => self.on_routes(&routes.borrow_and_update()),
                Some(Ok((partition, ticket, started))) = self.starts.join_next() => {
                    self.on_started(partition, ticket, started);
                }
                _ = ticks.tick() => {}
                Some(answer) = self.requests.next() => self.on_answer(answer),
            }
            let pause = std::mem::replace(&mut awake_at, Instant::now()).elapsed();
            if pause > PROCESS_PAUSE_MAX && !self.pair.rules.preserves_offsets {
                let error = Error::State("the logs are compared again after a pause".to_owned());
                for partition in BTreeSet::from_iter(self.slots.keys().cloned()) {
                    self.on_failure(partition, &error);
                }
            }
            self.send();
            self.fetch();
        }
        let answered = async {
            while self
                .writers
                .values()
                .any(|writer| writer.in_flight_count > 0)
                && let Some(answer) = self.requests.next().await
            {
                self.on_answer(answer);
            }
        };
        // What is written later is found by the next start.
        drop(timeout(STOP_WITHIN, answered).await);
    }

    fn on_routes(&mut self, routes: &TopicRoutes) {
        let is_outdated = |partition: &TopicPartition, slot: &mut Slot| {
            routes.get(&partition.topic) != Some(&slot.route)
        };
        let outdated: Vec<_> = self.slots.extract_if(is_outdated).collect();
        for (partition, slot) in outdated {
            self.end_partition_copy(slot.ticket);
            self.flow_state.on_route_changed(&partition);
        }
        for (topic, route) in routes {
            for index in 0..route.partition_count {
                let partition = TopicPartition::new(Arc::clone(topic), index);
                if !self.slots.contains_key(&partition) {
                    let slot = Slot {
                        route: route.clone(),
                        ticket: 0,
                        failure_count: 0,
                        refusal_count: 0,
                    };
                    self.slots.insert(partition.clone(), slot);
                    self.start(partition, Duration::ZERO, CopyFailureHints::default());
                }
            }
        }
    }

    fn start(&mut self, partition: TopicPartition, pause: Duration, doubts: CopyFailureHints) {
        let Some(slot) = self.slots.get_mut(&partition) else {
            return;
        };
        self.last_ticket += 1;
        slot.ticket = self.last_ticket;
        let start = CopyStartAttempt {
            pair: self.pair.clone(),
            writing: self.writing.clone(),
            flow_state: Arc::clone(&self.flow_state),
            partition: partition.clone(),
            route: slot.route.clone(),
            doubts,
        };
        let (ticket, permits, reading) = (
            slot.ticket,
            Arc::clone(&self.start_permits),
            self.reading.clone(),
        );
        self.starts.spawn(async move {
            sleep(pause).await;
            let hold = start
                .flow_state
                .schema_hold
                .borrow()
                .check(&partition.topic);
            if let Err(error) = hold {
                return (partition, ticket, Err(error));
            }
            let _permit = permits.acquire().await;
            (partition, ticket, Box::pin(start.run(&reading)).await)
        });
    }

    fn on_started(
        &mut self,
        partition: TopicPartition,
        ticket: Ticket,
        started: Result<StartedCopy>,
    ) {
        let Some(slot) = self.slots.get(&partition).filter(|it| it.ticket == ticket) else {
            return;
        };
        let started = match started {
            Ok(started) => started,
            Err(error) => return self.on_failure(partition, &error),
        };
        let position = started.position.clone();
        self.flow_state.track(&partition, |it| {
            it.on_resumed(position, started.found_count);
            it.on_copy_started(started.source.partition.leader_epoch);
        });
        let reader = self.readers.entry(started.source.partition.leader);
        reader.or_default().tickets.insert(ticket);
        let writer = self.writers.entry(started.target.partition.leader);
        writer.or_default().appender.clone_from(&started.appender);
        let running = Running {
            partition,
            started,
            route: slot.route.clone(),
            fetched_at: Instant::now(),
            sent_batch_count: 0,
        };
        self.partition_copies.insert(ticket, running);
    }

    /// Ends the partition's copy, and starts another one after a pause.
    fn on_failure(&mut self, partition: TopicPartition, error: &Error) {
        let Some(slot) = self.slots.get_mut(&partition) else {
            return;
        };
        let pause = BACKOFF.delay(slot.failure_count);
        slot.failure_count += 1;
        let code = error.code();
        slot.refusal_count += u32::from(code == Some(ErrorCode::OutOfOrderSequenceNumber));
        let doubts = CopyFailureHints {
            is_out_of_range: code == Some(ErrorCode::OffsetOutOfRange),
            is_sequence_lost: slot.refusal_count > REFUSALS_MAX,
        };
        let ticket = slot.ticket;
        self.end_partition_copy(ticket);
        self.flow_state.track(&partition, |it| it.on_failure(error));
        self.start(partition, pause, doubts);
    }

    fn end_partition_copy(&mut self, ticket: Ticket) {
        if let Some(Running {
            partition, started, ..
        }) = self.partition_copies.remove(&ticket)
        {
            let in_flight_count = started.partition_copy.in_flight_record_count();
            self.flow_state
                .track(&partition, |it| it.on_copy_ended(in_flight_count));
            self.held_bytes -= started.partition_copy.held_bytes();
            if let Some(reader) = self.readers.get_mut(&started.source.partition.leader) {
                reader.tickets.remove(&ticket);
            }
        }
    }

    /// Sends a fetch to each leader that has none.
    fn fetch(&mut self) {
        if self.held_bytes >= HELD_BYTES_MAX {
            return;
        }
        for (&node_id, reader) in &mut self.readers {
            if reader.busy_since.is_some() {
                continue;
            }
            let partition_bytes = reader.window.partition_bytes(self.held_bytes);
            let wanted = reader.tickets.iter().filter_map(|ticket| {
                let Running {
                    partition, started, ..
                } = self.partition_copies.get(ticket)?;
                let request = SliceRequest {
                    offset: started.partition_copy.fetch_offset(partition_bytes)?,
                    topic: Arc::clone(&started.source.topic),
                    partition: partition.partition,
                    bytes_max: partition_bytes.try_into().unwrap_or(i32::MAX),
                };
                Some((*ticket, request))
            });
            let (tickets, mut asked): (Vec<_>, Vec<_>) = wanted.unzip();
            if asked.is_empty() {
                continue;
            }
            reader.turn = (reader.turn + 1) % asked.len();
            asked.rotate_left(reader.turn);
            reader.busy_since = Some(Instant::now());
            let is_whole = tickets.len() == reader.tickets.len();
            let config = ConsumerConfig {
                isolation_level: self.pair.rules.isolation_level,
                fetch_min_bytes: if reader.is_flowing { FLOWING_BYTES } else { 1 },
                fetch_wait_max: match is_whole && !reader.is_flowing {
                    true => FETCH_WAIT,
                    false => SHORT_FETCH_WAIT,
                },
                fetch_bytes_max: reader.window.fetch_bytes().try_into().unwrap_or(i32::MAX),
                ..ConsumerConfig::default()
            };
            let (reading, pair) = (self.reading.clone(), self.pair.clone());
            let flow_state = Arc::clone(&self.flow_state);
            self.requests.push(Box::pin(async move {
                let outcome = reading
                    .client()
                    .fetch_bounded_slices(node_id, &asked, &config)
                    .await;
                if let Ok((_, pause)) = &outcome
                    && !pause.is_zero()
                {
                    sleep(*pause).await;
                }
                let outcome = outcome.map(|(slices, _)| slices);
                if has_batches(&outcome) {
                    schema_sync::wait_for_comparison(&pair, &flow_state).await;
                }
                Answer::Fetched(node_id, tickets, outcome)
            }));
        }
    }

    /// Sends the next batch of each partition copy, as long as leaders take further requests.
    fn send(&mut self) {
        let now = self.begun.elapsed();
        for (&node_id, writer) in &mut self.writers {
            while writer.in_flight_count < IN_FLIGHT_MAX {
                let (mut deliveries, mut bytes) = (Vec::new(), 0);
                writer.waiting.retain(|&ticket| {
                    let Some(running) = self.partition_copies.get_mut(&ticket) else {
                        return false;
                    };
                    let is_read_back = running.reads_back();
                    if bytes < REQUEST_BYTES_MAX
                        && let Some(outbound) =
                            running.started.partition_copy.send(now, is_read_back)
                    {
                        bytes += outbound.size_bytes;
                        deliveries.push(BatchDelivery {
                            ticket,
                            outbound,
                            topic: Arc::clone(&running.started.target.topic),
                            partition: running.partition.partition,
                            is_read_back,
                        });
                        running.sent_batch_count += 1;
                    }
                    running.started.partition_copy.has_waiting()
                });
                if deliveries.is_empty() {
                    break;
                }
                writer.in_flight_count += 1;
                let written: BoxFuture<'static, _> = match &writer.appender {
                    Some(appender) => Box::pin(deliver(&self.pair.target, appender, deliveries)),
                    None => Box::pin(deliver_with_offsets(
                        self.writing.clone(),
                        node_id,
                        deliveries,
                    )),
                };
                let answer = async move { Answer::Written(node_id, written.await) };
                self.requests.push(Box::pin(answer));
            }
        }
    }

    fn check_bounds(&self) {
        let positions = self.partition_copies.iter().map(|(ticket, running)| {
            let bounds = running.started.partition_copy.acknowledged_bounds();
            (running.partition.clone(), (*ticket, bounds))
        });
        let checked = bounds_check::run(
            self.pair.clone(),
            Arc::clone(&self.flow_state),
            positions.collect(),
        );
        self.requests
            .push(Box::pin(async { Answer::Truncated(checked.await) }));
    }

    fn on_answer(&mut self, answer: Answer) {
        match answer {
            Answer::Truncated(tickets) => {
                let error =
                    Error::State("the target has lost records, or their deletion".to_owned());
                for ticket in tickets {
                    self.step(ticket, Step::Fetched(Err(error.clone())));
                }
                self.check_bounds();
            }
            Answer::Fetched(node_id, tickets, outcome) => {
                self.readers.entry(node_id).or_default().is_flowing = has_batches(&outcome);
                self.on_fetched(&tickets, outcome);
                self.end_fetch(node_id, &tickets);
            }
            Answer::Written(node_id, results) => {
                if let Some(writer) = self.writers.get_mut(&node_id) {
                    writer.in_flight_count -= 1;
                }
                for (ticket, sequence, written) in results {
                    self.step(ticket, Step::Written(sequence, written));
                }
            }
        }
    }

    /// `tickets` ascend.
    fn on_fetched(&mut self, tickets: &[Ticket], outcome: client::Result<FetchedSlices>) {
        let source = self.pair.source.clone();
        match outcome.map_err(source.blame()) {
            Ok(slices) => {
                for (partition, slice) in slices {
                    let ticket = self.slots.get(&partition).map(|slot| slot.ticket);
                    if let Some(ticket) = ticket.filter(|it| tickets.binary_search(it).is_ok()) {
                        self.step(ticket, Step::Fetched(slice.map_err(source.blame())));
                    }
                }
            }
            Err(error) => {
                for ticket in tickets {
                    self.step(*ticket, Step::Fetched(Err(error.clone())));
                }
            }
        }
    }

    /// Allows the next fetch from a leader, with limits that follow from what these partition copies have received.
    fn end_fetch(&mut self, node_id: i32, tickets: &[Ticket]) {
        let leader_count = self.readers.len();
        if let Some(reader) = self.readers.get_mut(&node_id)
            && let Some(sent) = reader.busy_since.take()
        {
            let sizes = tickets
                .iter()
                .filter_map(|ticket| self.partition_copies.get(ticket))
                .map(|running| running.started.partition_copy.last_fetch_bytes());
            reader
                .window
                .on_fetched(sizes, sent.elapsed(), leader_count);
        }
    }

    /// Passes a response to a partition copy and records the result in the flow state.
    fn step(&mut self, ticket: Ticket, step: Step) {
        let Some(Running {
            partition,
            started,
            route,
            fetched_at,
            ..
        }) = self.partition_copies.get_mut(&ticket)
        else {
            return;
        };
        let (partition_copy, now) = (&mut started.partition_copy, self.begun.elapsed());
        self.held_bytes -= partition_copy.held_bytes();
        // Whether the partition got on: a batch is acknowledged, or there is nothing to write.
        let has_progress = match step {
            Step::Fetched(fetched) => fetched.and_then(|fetched| {
                (self.flow_state.schema_hold.borrow()).check(&partition.topic)?;
                let previous_at = std::mem::replace(fetched_at, Instant::now());
                if self.needs_steady_fetches && previous_at.elapsed() > BY_NAME_PAUSE_MAX {
                    return Err(Error::State(
                        "the source is checked again after a pause".to_owned(),
                    ));
                }
                self.flow_state.track(partition, |copy_state| {
                    if route.is_compacted && partition_copy.has_gap(&fetched) {
                        copy_state.on_source_gap(fetched.log.end, route.delete_retention);
                    }
                    copy_state.on_source_end(fetched.log.end, previous_at);
                });
                let expiry_ms = if self.expires_by_timestamp {
                    self.clock.wall_ms() - PRODUCER_EXPIRY_MS
                } else {
                    TimestampMs::MIN
                };
                partition_copy.on_fetched(fetched, expiry_ms)?;
                Ok(partition_copy.held_bytes() == 0)
            }),
            Step::Written(sequence, written) => written.and_then(|base_offset| {
                self.flow_state.track(partition, |copy_state| {
                    let count = partition_copy.on_written((sequence, base_offset), now, |run| {
                        copy_state.on_copied(run);
                    })?;
                    copy_state.count_copied(count);
                    Ok(true)
                })
            }),
        };
        self.held_bytes += partition_copy.held_bytes();
        if partition_copy.has_waiting()
            && let Some(writer) = self.writers.get_mut(&started.target.partition.leader)
        {
            writer.waiting.insert(ticket);
        }
        match has_progress {
            Ok(false) => {}
            Ok(true) => {
                let (anchor, leader_epoch) =
                    (partition_copy.position(), partition_copy.leader_epoch());
                self.flow_state
                    .track(partition, |it| it.on_progress(anchor, leader_epoch));
                if let Some(slot) = self.slots.get_mut(partition) {
                    (slot.failure_count, slot.refusal_count) = (0, 0);
                }
            }
            Err(error) => {
                let partition = partition.clone();
                self.on_failure(partition, &error);
            }
        }
    }
}

/// An answer for one partition copy.
enum Step {
    Fetched(Result<BoundedSlice>),
    /// The sequence of a batch, and its base offset.
    Written(i32, Result<Offset>),
}

impl Running {
    /// Whether another mirror, or an earlier partition copy, may have seen other records at the
    /// same offsets. After any start, its last requests may still arrive with records that the source has lost since.
    fn reads_back(&self) -> bool {
        self.route.is_compacted || self.sent_batch_count < IN_FLIGHT_MAX
    }
}
