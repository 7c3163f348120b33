//! What clients do, and what becomes of it.

use std::time::Duration;

use types::{LeaderEpoch, NodeId, Offset};

use super::{Consumer, LAST_RECORD, Outstanding, SimProducer, client_of, node_of};
use crate::broker::former::is_former;
use crate::event::{SimEnvelope, SimEvent};
use crate::group::FIRST_MEMBER;
use crate::invariants::forecast::PROBE_CLIENT;
use crate::log::SimRecord;
use crate::message::{SimMessage, SimPartitionKey, SimProduceError};
use crate::plan::{FAULTS_END, topic_number};
use crate::random::ms;
use crate::say;
use crate::transaction::{FIRST_READER, is_internal};
use crate::world::SimWorld;

/// Producers are clients 0 and up, consumers these and up.
const FIRST_CONSUMER: u32 = 500;
/// How many consumers there are.
const CONSUMERS: u32 = 3;
/// How long an answer is waited for.
const ANSWER_MAX: Duration = ms(700);
impl SimWorld {
    /// All clients begin.
    pub fn start_clients(&mut self) {
        for number in 0..self.plan.producer_count {
            let needs_all = number % 16 >= u32::from(self.plan.acks_one) || number == 0;
            let producer = SimProducer {
                needs_all,
                key: None,
                leader_epoch: LeaderEpoch::NONE,
                id: 0,
                sequence: 0,
                outstanding: None,
                has_acked_after: false,
                acked_at: Duration::ZERO,
            };
            self.clients.producers.insert(number, producer);
            self.queue.push(ms(1600), SimEvent::Client(number));
        }
        for number in FIRST_CONSUMER..FIRST_CONSUMER + CONSUMERS {
            self.clients.consumers.insert(number, Consumer::default());
            self.queue.push(ms(1600), SimEvent::Client(number));
        }
    }

    /// A client acts, and again a little later.
    pub fn on_client(&mut self, number: u32) {
        if number >= FIRST_READER {
            return self.on_transactional_client(number);
        }
        if number >= FIRST_MEMBER {
            return self.on_member(number);
        }
        if number >= FIRST_CONSUMER {
            self.consume(number);
            let pause = self.random.duration(ms(5), ms(60));
            return self.queue.push(self.now + pause, SimEvent::Client(number));
        }
        self.produce(number);
        let pause_max = self.plan.produce_pause_max;
        let pause = self.random.duration(ms(1), pause_max);
        self.queue.push(self.now + pause, SimEvent::Client(number));
    }

    fn produce(&mut self, number: u32) {
        let now = self.now;
        let Some((key, leader)) = self.choose(number) else {
            return;
        };
        let floor = self.truth.newest_acked(key);
        let timestamp = self.true_ms();
        let clients = &mut self.clients;
        let Some(producer) = clients.producers.get_mut(&number) else {
            return;
        };
        if let Some(outstanding) = &mut producer.outstanding {
            if now.saturating_sub(outstanding.sent_at) < ANSWER_MAX {
                return;
            }
            clients.next_attempt += 1;
            outstanding.attempt = clients.next_attempt;
            outstanding.sent_at = now;
        } else if now < LAST_RECORD || !producer.has_acked_after || self.plan.broken_links.is_some()
        {
            clients.next_attempt += 1;
            clients.next_value += 1;
            let record = SimRecord {
                producer: producer.id,
                sequence: producer.sequence,
                ..SimRecord::plain(clients.next_value, timestamp)
            };
            let attempt = clients.next_attempt;
            producer.outstanding = Some(Outstanding {
                record,
                attempt,
                sent_at: now,
                floor,
            });
        }
        let Some(Outstanding {
            record, attempt, ..
        }) = producer.outstanding
        else {
            return;
        };
        let needs_all = producer.needs_all;
        let leader = self.reached_by_clients(leader);
        let message = SimMessage::Produce {
            attempt,
            key,
            record,
            needs_all,
        };
        self.send(node_of(number), leader, None, message);
    }

    /// The producer's partition and its leader, as some broker says. A producer whose topic is gone
    /// begins anew with another.
    fn choose(&mut self, number: u32) -> Option<(SimPartitionKey, NodeId)> {
        let serving: Vec<NodeId> = self.serving_brokers();
        let broker = *self.random.maybe_of(&serving)?;
        let image = self.broker(broker).image.clone();
        let producer = self.clients.producers.get(&number)?;
        // The topic may be gone, or not known there yet; in doubt the newest metadata decide.
        let is_gone = producer
            .key
            .is_some_and(|key| self.truth.newest.partition(key.0, key.1).is_none());
        if producer.key.is_none() || is_gone {
            let keys: Vec<SimPartitionKey> = image
                .topics()
                .flat_map(|topic| topic.partitions().map(|(index, _)| (topic.id(), index)))
                .filter(|key| self.truth.newest.partition(key.0, key.1).is_some())
                .filter(|key| !self.is_internal(*key))
                .collect();
            let key = self.random.maybe_of(&keys).copied();
            self.clients.next_producer += 1;
            let id = self.clients.next_producer;
            let producer = self.clients.producers.get_mut(&number)?;
            producer.key = key;
            producer.leader_epoch = LeaderEpoch::NONE;
            producer.id = if producer.needs_all { id } else { 0 };
            producer.sequence = 0;
            producer.outstanding = None;
        }
        let key = self.clients.producers.get(&number)?.key?;
        let partition = image.partition(key.0, key.1)?;
        let producer = self.clients.producers.get_mut(&number)?;
        if partition.leader_epoch < producer.leader_epoch {
            return None;
        }
        producer.leader_epoch = partition.leader_epoch;
        Some((key, partition.leader?))
    }

    fn is_internal(&self, key: SimPartitionKey) -> bool {
        let topic = self.truth.newest.topic_by_id(key.0);
        topic.is_some_and(|topic| is_internal(topic_number(topic.name())))
    }

    /// Brokers that clients can reach.
    pub fn serving_brokers(&self) -> Vec<NodeId> {
        let brokers = self.brokers.iter().filter(|(id, broker)| {
            !is_former(**id) && self.is_up(**id) && !self.is_paused(**id) && broker.is_serving
        });
        brokers.map(|(id, _)| *id).collect()
    }

    fn consume(&mut self, number: u32) {
        let serving = self.serving_brokers();
        let Some(broker) = self.random.maybe_of(&serving).copied() else {
            return;
        };
        let image = self.broker(broker).image.clone();
        let keys: Vec<SimPartitionKey> = image
            .topics()
            .flat_map(|topic| topic.partitions().map(|(index, _)| (topic.id(), index)))
            .collect();
        let changes = self.random.one_in(40);
        let Some(consumer) = self.clients.consumers.get_mut(&number) else {
            return;
        };
        let is_lost = consumer.key.is_none_or(|key| !keys.contains(&key));
        if is_lost || changes {
            consumer.key = self.random.maybe_of(&keys).copied();
            consumer.offset = 0;
        }
        let offset = consumer.offset;
        let Some(key) = consumer.key else {
            return;
        };
        let Some(partition) = image.partition(key.0, key.1) else {
            return;
        };
        let from_follower = self.random.one_in(3);
        let reader = if from_follower {
            self.random.maybe_of(&partition.replicas).copied()
        } else {
            partition.leader
        };
        if let Some(reader) = reader {
            let message = SimMessage::Fetch {
                key,
                offset,
                from_follower,
            };
            self.send(node_of(number), reader, None, message);
        }
    }

    /// An answer arrived at a client.
    pub fn on_client_message(&mut self, envelope: SimEnvelope) {
        let number = client_of(envelope.to);
        if number >= FIRST_READER {
            return self.on_client_reply(envelope);
        }
        match envelope.message {
            SimMessage::Produced { key, result, .. } if number == PROBE_CLIENT => {
                self.drill.on_probed(key, result);
            }
            SimMessage::Produced {
                attempt,
                key,
                result,
            } => {
                self.on_produced(number, attempt, key, result);
            }
            SimMessage::Fetched {
                key,
                offset,
                result: Some((records, _)),
            } => {
                let Some(consumer) = self.clients.consumers.get_mut(&number) else {
                    return;
                };
                if consumer.key == Some(key) {
                    let end = offset + i64::try_from(records.len()).unwrap_or(0);
                    consumer.offset = consumer.offset.max(end);
                }
                self.truth.on_read(key, offset, &records, envelope.from);
            }
            SimMessage::GroupAnswer { number, answer } => {
                self.on_group_answer(envelope.to, number, *answer);
            }
            _ => {}
        }
    }

    fn on_produced(
        &mut self,
        number: u32,
        attempt: u64,
        key: SimPartitionKey,
        result: Result<Offset, SimProduceError>,
    ) {
        let now = self.now;
        let Some(producer) = self.clients.producers.get_mut(&number) else {
            return;
        };
        let Some(outstanding) = producer.outstanding.filter(|o| o.attempt == attempt) else {
            return;
        };
        if producer.key != Some(key) {
            return;
        }
        let record = outstanding.record;
        match result {
            Ok(offset) => {
                producer.sequence += 1;
                producer.outstanding = None;
                producer.has_acked_after |= now > FAULTS_END;
                producer.acked_at = now;
                if producer.needs_all {
                    say!(self, node_of(number), "{} acked at {offset}", record.value);
                    self.truth
                        .on_acked(key, offset, record.value, outstanding.floor);
                }
            }
            Err(SimProduceError::OutOfOrder) if producer.needs_all => {
                // Nothing that it has counted so far is of any use.
                producer.key = None;
                let text = format!("{record:?} of client {number} has a gap before it");
                self.truth.on_gap(key, text);
            }
            Err(_) => {
                if let Some(outstanding) = &mut producer.outstanding {
                    // Try again soon: with new metadata, and after a pause.
                    outstanding.sent_at = now.saturating_sub(ANSWER_MAX - ms(30));
                }
            }
        }
    }
}
