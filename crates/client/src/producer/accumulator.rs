//! The records that are not acknowledged yet, by topic and partition.

use std::collections::HashMap;
use std::sync::Arc;

use protocol::records::BatchBuilder;
use tokio::time::Instant;
use types::{PartitionIndex, TimestampMs};

use super::batch::ProducerBatch;
use super::partition::{BatchSettlement, PartitionQueue};
use super::record::{Delivery, Record};
use crate::metadata::Topic;
use crate::partitioner::{self, StickyPartitioner};
use crate::transaction::state::TransactionManager;
use crate::{Error, ProducerConfig, Result};

/// The queues of all topics. Protected by the producer's lock, which is held for one call at a time.
#[derive(Debug, Default)]
pub(super) struct RecordAccumulator {
    topics: HashMap<Arc<str>, TopicQueues>,
    batches_made: u64,
    unfinished_count: usize,
    flushing_count: usize,
    is_closed: bool,
    /// `None` for a producer without a transactional id.
    pub(super) transaction: Option<TransactionManager>,
}

/// One topic's queues, by partition.
#[derive(Debug)]
pub(super) struct TopicQueues {
    pub(super) topic: Arc<Topic>,
    pub(super) partitions: Vec<PartitionQueue>,
    usable: Vec<PartitionIndex>,
    sticky: StickyPartitioner,
}

/// The result of appending a record.
#[derive(Debug)]
pub(super) struct RecordAppendResult {
    pub(super) delivery: Delivery,
    /// Whether the sender must be woken.
    pub(super) wakes_sender: bool,
}

impl TopicQueues {
    fn new(topic: Arc<Topic>) -> Self {
        let mut queues = Self {
            topic: Arc::clone(&topic),
            partitions: Vec::new(),
            usable: Vec::new(),
            sticky: StickyPartitioner::default(),
        };
        queues.update(topic);
        queues
    }

    /// Applies newer metadata. The number of partitions never decreases, because records may wait for them.
    pub(super) fn update(&mut self, topic: Arc<Topic>) {
        while self.partitions.len() < topic.partitions.len() {
            self.partitions.push(PartitionQueue::default());
        }
        let with_leader = topic.partitions.iter().filter(|p| p.has_leader());
        self.usable = with_leader.map(|p| p.index).collect();
        if self.usable.is_empty() {
            self.usable = topic.partitions.iter().map(|p| p.index).collect();
        }
        let pairs = self.topic.partitions.iter().zip(&topic.partitions);
        for ((old, new), queue) in pairs.zip(&mut self.partitions) {
            if new.has_leader() && new.leader != old.leader {
                queue.on_new_leader();
            }
        }
        self.topic = topic;
    }

    fn choose(&mut self, record: &Record) -> Result<PartitionIndex> {
        let count = self.topic.partitions.len();
        match (record.partition, &record.key) {
            (Some(partition), _) => match self.topic.partition(partition) {
                Some(_) => Ok(partition),
                None => Err(Error::NoSuchPartition {
                    topic: self.topic.name.to_string(),
                    partition,
                    count,
                }),
            },
            (None, Some(key)) => Ok(partitioner::for_key(key, count)),
            (None, None) => Ok(self.sticky.partition(&self.usable)),
        }
    }
}

impl RecordAccumulator {
    /// Whether the topic's partitions are known.
    pub(super) fn knows(&self, topic: &str) -> bool {
        self.topics.contains_key(topic)
    }

    /// Stores a topic's metadata.
    pub(super) fn learn(&mut self, topic: &Arc<Topic>) {
        match self.topics.get_mut(&topic.name) {
            Some(queues) => queues.update(Arc::clone(topic)),
            None => {
                let name = Arc::clone(&topic.name);
                self.topics
                    .insert(name, TopicQueues::new(Arc::clone(topic)));
            }
        }
    }

    /// Adds a record whose topic is known.
    pub(super) fn append(
        &mut self,
        record: &Record,
        timestamp_ms: TimestampMs,
        now: Instant,
        config: &ProducerConfig,
    ) -> Result<RecordAppendResult> {
        if self.is_closed || self.transaction.as_ref().is_some_and(|it| !it.is_open()) {
            return Err(Error::Closed);
        }
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        let size = BatchBuilder::record_size_max(key, value, &record.headers);
        let queues = self.topics.get_mut(&record.topic).ok_or(Error::Closed)?;
        let mut partition = queues.choose(record)?;
        let slot = usize::try_from(partition).unwrap_or(0);
        let mut fits = queues.partitions[slot]
            .open_batch()
            .is_some_and(|batch| batch.has_capacity(size, config.batch_bytes));
        let may_switch = record.partition.is_none() && record.key.is_none();
        let has_open_batch = queues.partitions[slot].open_batch().is_some();
        let is_due = queues.sticky.is_due(config.batch_bytes, has_open_batch);
        if may_switch && (is_due || (has_open_batch && !fits)) {
            partition = queues.sticky.switch(&queues.usable);
            let slot = usize::try_from(partition).unwrap_or(0);
            fits = queues.partitions[slot]
                .open_batch()
                .is_some_and(|batch| batch.has_capacity(size, config.batch_bytes));
        }
        let queue = &mut queues.partitions[usize::try_from(partition).unwrap_or(0)];
        if !fits {
            let deadline = now + config.delivery_timeout;
            let batch = queue.push(ProducerBatch::new(
                self.batches_made,
                config.compression,
                now,
                deadline,
            ));
            if let Some(transaction) = &mut self.transaction {
                batch.set_transactional(true);
                transaction.on_queued();
            }
            self.batches_made += 1;
            self.unfinished_count += 1;
        }
        let batch = queue.open_batch().ok_or(Error::Closed)?;
        let former_bytes = if fits { batch.size_bytes() } else { 0 };
        let index = batch.append(timestamp_ms, key, value, &record.headers)?;
        if may_switch {
            queues.sticky.on_appended(batch.size_bytes() - former_bytes);
        }
        batch.charged_bytes += size;
        let delivery = Delivery {
            topic: Arc::clone(&queues.topic.name),
            partition,
            index,
            completion: Arc::clone(batch.completion()),
        };
        let is_full = batch.size_bytes() >= config.batch_bytes;
        Ok(RecordAppendResult {
            delivery,
            wakes_sender: !fits || is_full,
        })
    }

    /// All topics' queues.
    pub(super) fn topics_mut(&mut self) -> impl Iterator<Item = &mut TopicQueues> {
        self.topics.values_mut()
    }

    /// All topics' queues, and the transaction that their batches belong to.
    pub(super) fn topics_and_transaction(
        &mut self,
    ) -> (
        impl Iterator<Item = &mut TopicQueues>,
        Option<&TransactionManager>,
    ) {
        (self.topics.values_mut(), self.transaction.as_ref())
    }

    /// The queue of one partition.
    pub(super) fn queue(
        &mut self,
        topic: &str,
        partition: PartitionIndex,
    ) -> Option<&mut PartitionQueue> {
        let queues = self.topics.get_mut(topic)?;
        queues.partitions.get_mut(usize::try_from(partition).ok()?)
    }

    /// Updates the count of unfinished batches with a queue's result.
    pub(super) fn settle(&mut self, settled: &BatchSettlement) {
        self.unfinished_count += settled.added_count;
        self.unfinished_count -= settled.ended_count.min(self.unfinished_count);
        if let (Some(transaction), Some(error)) = (&mut self.transaction, &settled.failure) {
            transaction.on_failure(error.clone());
        }
    }

    /// Whether all batches have a result, and no request about them is in flight.
    pub(super) fn is_finished(&self) -> bool {
        let is_adding = self
            .transaction
            .as_ref()
            .is_some_and(TransactionManager::is_adding);
        self.unfinished_count == 0 && !is_adding
    }

    /// The number of flushes in progress. Batches do not wait for `linger.ms` while there are any.
    pub(super) fn flushing_count_mut(&mut self) -> &mut usize {
        &mut self.flushing_count
    }

    pub(super) fn is_flushing(&self) -> bool {
        self.flushing_count > 0 || self.is_closed
    }

    /// Refuses further records.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
    }

    /// Drops all batches. Their records fail because the producer is closed.
    pub(super) fn abandon(&mut self) {
        self.is_closed = true;
        self.topics.clear();
        self.unfinished_count = 0;
    }
}

#[cfg(test)]
mod tests {
    use types::Uuid;

    use super::*;
    use crate::metadata::Partition;

    /// The lengths of the runs of 1 kB records without a key that go to the same partition.
    fn run_lengths(is_sent_one_by_one: bool) -> Vec<usize> {
        let partition = |index| Partition {
            index,
            leader: 1,
            leader_epoch: 0,
            replicas: vec![1],
            isr: vec![1],
            offline_replicas: Vec::new(),
        };
        let mut accumulator = RecordAccumulator::default();
        accumulator.learn(&Arc::new(Topic {
            name: "t".into(),
            id: Uuid::ONE,
            is_internal: false,
            partitions: (0..3).map(partition).collect(),
        }));
        let record = Record {
            topic: "t".into(),
            value: Some(vec![0; 1000].into()),
            ..Record::default()
        };
        let config = ProducerConfig::default();
        let mut partitions = Vec::new();
        for _ in 0..48 {
            let appended = accumulator.append(&record, 0, Instant::now(), &config);
            let partition = appended.expect("appended").delivery.partition;
            partitions.push(partition);
            if is_sent_one_by_one {
                *accumulator.queue("t", partition).expect("known") = PartitionQueue::default();
            }
        }
        partitions.chunk_by(|a, b| a == b).map(<[_]>::len).collect()
    }

    #[test]
    fn records_without_a_key_change_the_partition_after_batch_size_bytes() {
        assert_eq!(run_lengths(true), [16, 16, 16]);
        assert_eq!(run_lengths(false)[0], 16, "a batch is filled first");
    }
}
