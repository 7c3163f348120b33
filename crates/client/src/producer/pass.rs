//! One pass over all queues: what can be sent now, and what the others wait for.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use protocol::Str;
use tokio::time::Instant;
use types::TopicPartition;

use super::batch::ProducerBatch;
use super::partition::PartitionQueue;
use super::routes::RouteState;
use super::sender::{BatchesByBroker, IDLE_INTERVAL, ProducerSender};
use super::wire::DrainedBatch;
use crate::metadata::Topic;
use crate::transaction::TransactionProtocol;
use crate::transaction::state::TransactionManager;

/// The result of one pass.
pub(super) struct DrainPass {
    pub(super) now: Instant,
    pub(super) wake_at: Instant,
    pub(super) drained_batches: BatchesByBroker,
    pub(super) request_bytes: HashMap<i32, usize>,
    pub(super) to_connect: HashSet<i32>,
    pub(super) wants_identity: bool,
    pub(super) wants_refresh: bool,
    pub(super) has_ended: bool,
    /// The transactional id and the transaction protocol of the drained batches.
    pub(super) transaction: Option<(Str, TransactionProtocol)>,
    /// Whether a batch is ready for a partition that the coordinator has not been told of.
    pub(super) wants_adding: bool,
}

/// What can be done for one partition now.
enum Step {
    Nothing,
    VisitAgain(Instant),
    RefreshMetadata,
    GetIdentity,
    AddToTransaction,
    Connect(i32),
    Send(i32),
}

impl DrainPass {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            now,
            wake_at: now + IDLE_INTERVAL,
            drained_batches: BatchesByBroker::new(),
            request_bytes: HashMap::new(),
            to_connect: HashSet::new(),
            wants_identity: false,
            wants_refresh: false,
            has_ended: false,
            transaction: None,
            wants_adding: false,
        }
    }

    fn add(&mut self, node_id: i32, drained_batch: DrainedBatch) {
        *self.request_bytes.entry(node_id).or_default() += drained_batch.bytes.len();
        self.drained_batches
            .entry(node_id)
            .or_default()
            .push(drained_batch);
    }
}

impl ProducerSender {
    /// Checks every partition with waiting batches.
    pub(super) fn visit_queues(&self, pass: &mut DrainPass) {
        let shared = &self.shared;
        let mut accumulator = shared.accumulator.lock();
        let is_flushing = accumulator.is_flushing();
        let mut all_settled = Vec::new();
        let (topics, transaction) = accumulator.topics_and_transaction();
        pass.transaction = transaction.map(|it| (it.transactional_id().clone(), it.protocol()));
        let identity = match transaction {
            Some(transaction) => Some(transaction.identity().into()),
            None => self.identity.filter(|_| shared.config.is_idempotent),
        };
        let cluster = shared.client.cluster();
        for queues in topics {
            // The metadata changes through refreshes, leader hints and other users of the client.
            if let Some(newest) = cluster.topics.get(&queues.topic.name)
                && !Arc::ptr_eq(newest, &queues.topic)
            {
                queues.update(Arc::clone(newest));
            }
            let topic = Arc::clone(&queues.topic);
            let waiting = queues
                .partitions
                .iter_mut()
                .enumerate()
                .filter(|(_, queue)| !queue.is_idle());
            for (index, queue) in waiting {
                if let Some(error) = transaction.and_then(TransactionManager::reason_to_drop) {
                    all_settled.push(queue.fail_waiting(error));
                    continue;
                }
                if queue.expires_at().is_some_and(|at| at <= pass.now) {
                    let what = format!("produce to {}-{index}", topic.name);
                    let allowed = shared.config.delivery_timeout;
                    all_settled.push(queue.expire(pass.now, &what, allowed));
                }
                match self.step((&topic, index), queue, transaction, is_flushing, pass) {
                    Step::Nothing => {}
                    Step::VisitAgain(at) => pass.wake_at = pass.wake_at.min(at),
                    Step::RefreshMetadata => pass.wants_refresh = true,
                    Step::GetIdentity => pass.wants_identity = true,
                    Step::AddToTransaction => pass.wants_adding = true,
                    Step::Connect(node_id) => drop(pass.to_connect.insert(node_id)),
                    Step::Send(node_id) => {
                        let Some(mut batch) = queue.take(identity, node_id) else {
                            continue;
                        };
                        match batch.seal() {
                            Ok(bytes) => pass.add(node_id, parcel(&topic, index, batch, bytes)),
                            Err(error) => all_settled.push(queue.on_result(
                                batch,
                                Err(error),
                                pass.now,
                                Duration::ZERO,
                            )),
                        }
                    }
                }
            }
            if shared.client.cached_topic(&topic.name).is_none() {
                pass.wants_refresh = true;
            }
        }
        pass.has_ended = !all_settled.is_empty();
        if pass.has_ended && pass.transaction.is_some() {
            // The transaction has failed. The next pass drops its other batches.
            pass.wake_at = pass.now;
        }
        for settled in &all_settled {
            accumulator.settle(settled);
            shared.buffer.add_permits(settled.freed_bytes);
        }
    }

    fn step(
        &self,
        (topic, index): (&Topic, usize),
        queue: &PartitionQueue,
        transaction: Option<&TransactionManager>,
        is_flushing: bool,
        pass: &DrainPass,
    ) -> Step {
        let config = &self.shared.config;
        match queue.ready_at(config, is_flushing) {
            None => return Step::Nothing,
            Some(at) if at > pass.now => return Step::VisitAgain(at),
            Some(_) => {}
        }
        let leader = match topic.partitions.get(index) {
            Some(partition) if partition.has_leader() => partition.leader,
            _ => return Step::RefreshMetadata,
        };
        if !queue.may_go_to(leader) {
            return Step::Nothing;
        }
        match transaction {
            Some(it) if it.must_add(|| key(topic, index)) => return Step::AddToTransaction,
            // A batch has failed in this very pass.
            Some(it) if queue.needs_other_than(Some(it.identity().into())) => return Step::Nothing,
            None if config.is_idempotent && queue.needs_other_than(self.identity) => {
                return Step::GetIdentity;
            }
            _ => {}
        }
        match self.routes.way(leader, config.in_flight_max, pass.now) {
            RouteState::Busy => return Step::Nothing,
            RouteState::Unconnected => return Step::Connect(leader),
            RouteState::Resting(until) => return Step::VisitAgain(until),
            RouteState::Open => {}
        }
        let so_far = pass.request_bytes.get(&leader).copied().unwrap_or(0);
        match so_far > 0 && so_far + queue.next_bytes() > config.request_bytes_max {
            // The request is full. The next pass makes another one.
            true => Step::VisitAgain(pass.now),
            false => Step::Send(leader),
        }
    }
}

pub(super) fn key(topic: &Topic, index: usize) -> TopicPartition {
    let index = i32::try_from(index).unwrap_or(i32::MAX);
    TopicPartition::new(Arc::clone(&topic.name), index)
}

fn parcel(topic: &Arc<Topic>, index: usize, batch: ProducerBatch, bytes: Bytes) -> DrainedBatch {
    DrainedBatch {
        topic: Arc::clone(topic),
        partition: i32::try_from(index).unwrap_or(i32::MAX),
        batch,
        bytes,
    }
}
