//! Writes records: collects them in batches by partition, and sends these to the leaders.
//!
//! ```text
//! send ─▶ accumulator (batches by partition) ─▶ sender task ─▶ Produce requests, 5 in flight each
//!   └──── Delivery ◀──────────────────────────────── answers ◀──┘
//! ```
//!
//! By default the producer is idempotent: despite retries each record is in the log once, and the records of a
//! partition are in the order of their `send`. `buffer.memory` bounds the memory: `send` waits when the buffer is
//! full.

mod accumulator;
mod batch;
mod once;
mod partition;
mod pass;
mod record;
mod routes;
mod sender;
mod silent_leaders;
mod transactional;
mod wire;

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use protocol::records::BatchBuilder;
use tokio::sync::{Notify, Semaphore};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use types::{Clock as _, SystemClock, TopicPartition};

pub use once::{Appender, SealedBatch};
pub use protocol::records::{Compression, RecordHeader};
pub use record::{Delivery, Receipt, Record, Trouble};

use crate::{Acks, Client, Error, ProducerConfig, Result};
use accumulator::RecordAccumulator;
use sender::ProducerSender;

/// A producer. Shared by reference. A task of its own sends the batches.
///
/// If it is dropped without [`Producer::close`], records that have not been sent are lost.
#[derive(Debug)]
pub struct Producer {
    shared: Arc<SharedProducerState>,
    task: Option<JoinHandle<()>>,
}

impl Producer {
    /// Starts a producer on a connected client. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// Settings that contradict each other.
    pub fn new(client: Client, mut config: ProducerConfig) -> Result<Self> {
        // The broker can only recognise duplicates if all replicas have the sequence numbers.
        config.is_idempotent &= config.acks == Acks::All;
        let most = if config.is_idempotent { 5 } else { usize::MAX };
        config.in_flight_max = config.in_flight_max.clamp(1, most);
        let invalid = |reason: &str| Error::InvalidRecord {
            reason: reason.to_owned(),
        };
        if config.buffer_bytes < config.request_bytes_max {
            return Err(invalid("buffer.memory is smaller than max.request.size"));
        }
        if config.buffer_bytes > Semaphore::MAX_PERMITS.min(u32::MAX as usize) {
            return Err(invalid("buffer.memory is larger than 4 GiB"));
        }
        let shared = Arc::new(SharedProducerState {
            client,
            buffer: Semaphore::new(config.buffer_bytes),
            config,
            accumulator: Mutex::default(),
            wake: Notify::new(),
            ended: Notify::new(),
            stop: CancellationToken::new(),
            clock: SystemClock::new(),
            troubles: Mutex::default(),
        });
        let task = tokio::spawn(ProducerSender::new(Arc::clone(&shared)).run());
        Ok(Self {
            shared,
            task: Some(task),
        })
    }

    /// Queues a record. Waits for the topic's metadata and for buffer space, but not for the broker: the [`Delivery`]
    /// waits for that.
    ///
    /// # Errors
    /// The topic or partition does not exist, the record is larger than `max.request.size`, or
    /// `max.block.ms` passed.
    ///
    /// # Cancel safety
    /// If the future is dropped before it is ready, the record is not sent.
    pub async fn send(&self, record: &Record) -> Result<Delivery> {
        let shared = &self.shared;
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        let size = BatchBuilder::record_size_max(key, value, &record.headers);
        if size > shared.config.request_bytes_max {
            return Err(Error::RecordTooLarge {
                size_bytes: size,
                limit_bytes: shared.config.request_bytes_max,
            });
        }
        self.reserve(size).await?;
        let appended = self.append(record).await;
        if appended.is_err() {
            shared.buffer.add_permits(size);
        }
        appended
    }

    async fn append(&self, record: &Record) -> Result<Delivery> {
        let shared = &self.shared;
        if !shared.accumulator.lock().knows(&record.topic) {
            self.learn(&record.topic).await?;
        }
        let timestamp_ms = record
            .timestamp_ms
            .unwrap_or_else(|| shared.clock.wall_ms());
        let now = Instant::now();
        let appended =
            shared
                .accumulator
                .lock()
                .append(record, timestamp_ms, now, &shared.config)?;
        if appended.wakes_sender {
            shared.wake.notify_one();
        }
        Ok(appended.delivery)
    }

    async fn reserve(&self, size: usize) -> Result<()> {
        let permits = u32::try_from(size).unwrap_or(u32::MAX);
        if let Ok(permit) = self.shared.buffer.try_acquire_many(permits) {
            permit.forget();
            return Ok(());
        }
        let allowed = self.shared.config.block_max;
        let acquired = tokio::time::timeout(allowed, self.shared.buffer.acquire_many(permits));
        match acquired.await {
            Ok(Ok(permit)) => {
                permit.forget();
                Ok(())
            }
            Ok(Err(_closed)) => Err(Error::Closed),
            Err(_elapsed) => Err(Error::TimedOut {
                what: "wait for space in the producer's buffer (buffer.memory)".to_owned(),
                after: allowed,
                last: None,
            }),
        }
    }

    /// Fetches a topic's metadata.
    ///
    /// # Errors
    /// The topic does not exist, or no broker answered in time.
    pub async fn learn(&self, topic: &str) -> Result<()> {
        let shared = &self.shared;
        let allowed = shared.config.block_max;
        let asked = shared
            .client
            .topic_or_create(topic, shared.config.may_create_topics);
        let topic = tokio::time::timeout(allowed, asked)
            .await
            .map_err(|_elapsed| Error::TimedOut {
                what: format!("metadata of topic {topic}"),
                after: allowed,
                last: None,
            })??;
        shared.accumulator.lock().learn(&topic);
        Ok(())
    }

    /// The errors since the last call, oldest first, also those of requests that succeeded later. At most 1024 are
    /// kept.
    #[must_use]
    pub fn take_troubles(&self) -> Vec<Trouble> {
        self.shared.troubles.lock().drain(..).collect()
    }

    /// Sends all waiting batches, and returns when all records queued so far have a result. It also waits for records
    /// that other tasks queue in the meantime.
    ///
    /// # Cancel safety
    /// Cancel-safe. Batches wait for `linger.ms` again.
    pub async fn flush(&self) {
        if self.shared.accumulator.lock().is_finished() {
            return;
        }
        let flushing = FlushGuard::new(&self.shared);
        loop {
            let ended = self.shared.ended.notified();
            if self.shared.accumulator.lock().is_finished() {
                break;
            }
            ended.await;
        }
        drop(flushing);
    }

    /// Flushes, then stops the sender.
    ///
    /// # Cancel safety
    /// If the future is dropped before it is ready, records that have not been sent are lost.
    pub async fn close(mut self) {
        self.shared.accumulator.lock().close();
        self.flush().await;
        self.shared.stop.cancel();
        if let Some(task) = self.task.take()
            && let Err(error) = task.await
        {
            tracing::error!(%error, "the producer's task failed");
        }
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.shared.stop.cancel();
    }
}

/// The state that the application's calls and the sender task share.
#[derive(Debug)]
struct SharedProducerState {
    client: Client,
    config: ProducerConfig,
    accumulator: Mutex<RecordAccumulator>,
    /// The free bytes of the buffer.
    buffer: Semaphore,
    /// Wakes the sender.
    wake: Notify,
    /// Signals that a batch has a result.
    ended: Notify,
    stop: CancellationToken,
    clock: SystemClock,
    /// Errors that the application has not taken yet, oldest first.
    troubles: Mutex<VecDeque<Trouble>>,
}

/// How many errors are kept until the application takes them. Further ones are dropped.
const TROUBLES_MAX: usize = 1024;

impl SharedProducerState {
    fn note_trouble(
        &self,
        at: Instant,
        node_id: i32,
        partition: Option<TopicPartition>,
        error: &Error,
    ) {
        let mut troubles = self.troubles.lock();
        if troubles.len() < TROUBLES_MAX {
            troubles.push_back(Trouble {
                at,
                node_id,
                partition,
                error: error.clone(),
            });
        }
    }
}

/// Batches do not wait for `linger.ms` while one of these exists.
pub(crate) struct FlushGuard<'a> {
    shared: &'a SharedProducerState,
}

impl<'a> FlushGuard<'a> {
    fn new(shared: &'a SharedProducerState) -> Self {
        *shared.accumulator.lock().flushing_count_mut() += 1;
        shared.wake.notify_one();
        Self { shared }
    }
}

impl Drop for FlushGuard<'_> {
    fn drop(&mut self) {
        *self.shared.accumulator.lock().flushing_count_mut() -= 1;
    }
}
