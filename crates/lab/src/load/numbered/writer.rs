//! Sends numbered records to all partitions in turn, at a constant rate, and keeps their outcomes
//! in a ledger.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::producer::{Record, Trouble};
use client::{Acks, Client, Error, Producer, Result, Settings};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;
use types::{Offset, PartitionIndex};

use super::payload::NumberedPayload;
use crate::ledger::{PartitionSendLedger, RECORDS_MAX, SendLedger, SendLedgerEntry, SendOutcome};
use crate::load::pace::SendPacer;
use crate::load::pending_sends::PendingSends;

const COLLECT_EVERY: Duration = Duration::from_millis(5);
/// The producer's pause between retries. It is short, since the cluster is measured and not the producer.
const RETRY_BACKOFF: Duration = Duration::from_millis(20);
/// How long the producer retries a record.
const DELIVERY_MAX: Duration = Duration::from_secs(120);
/// The largest number of errors that are recorded.
const TROUBLES_MAX: usize = 10_000;

/// A producer of numbered records, with its settings.
#[derive(Debug, Clone)]
pub struct NumberedWriter {
    /// The client whose credentials the producer's connection uses.
    pub client: Client,
    /// The topic.
    pub topic: Arc<str>,
    /// Partitions, with the end offsets of their logs before the first record.
    pub starts: BTreeMap<PartitionIndex, Offset>,
    /// The run id that the records carry.
    pub run: u64,
    /// Records per second.
    pub rate: f64,
    /// The size of each record.
    pub size: usize,
    /// Which replicas must have a record.
    pub acks: Acks,
    /// The start of the clock.
    pub zero: Instant,
    /// Cancelled to stop sending. Pending sends are still awaited.
    pub stop: CancellationToken,
    /// How long to wait for pending sends after the last record.
    pub flush_timeout: Duration,
}

/// What a [`NumberedWriter`] recorded.
#[derive(Debug, Default)]
pub struct NumberedWriteResult {
    /// All records with their outcomes.
    pub ledger: SendLedger,
    /// Errors that the producer retried, with their times.
    pub troubles: Vec<(Duration, String)>,
    /// Brokers whose connection broke or could not be made, with the times.
    pub broken: Vec<(Duration, i32)>,
    /// When the last record was sent.
    pub ended: Duration,
}

impl NumberedWriter {
    /// Sends records until stopped, then waits for their answers.
    ///
    /// # Errors
    /// No broker answers, or the topic cannot be written to.
    pub async fn run(self, settings: Settings) -> Result<NumberedWriteResult> {
        let mut config = settings.producer.clone();
        config.acks = self.acks;
        config.is_idempotent = true;
        config.linger = Duration::ZERO;
        config.delivery_timeout = DELIVERY_MAX;
        let mut connection = settings.client.clone();
        connection.retry_backoff = RETRY_BACKOFF;
        connection.retry_backoff_max = RETRY_BACKOFF * 5;
        let client = self.client.connect_again_with(connection).await?;
        let producer = Producer::new(client, config)?;
        producer.learn(&self.topic).await?;
        let mut books = Books::new(&self);
        send_until_stopped(&self, &producer, &mut books).await?;
        books.written.ended = self.zero.elapsed();
        let flushed = timeout(self.flush_timeout, producer.flush());
        tokio::pin!(flushed);
        loop {
            let is_over = timeout(COLLECT_EVERY, &mut flushed).await.is_ok();
            books.collect(&producer);
            if is_over {
                return Ok(books.written);
            }
        }
    }
}

async fn send_until_stopped(
    load: &NumberedWriter,
    producer: &Producer,
    books: &mut Books,
) -> Result<()> {
    let mut pace = SendPacer::new(Some(load.rate));
    let mut ticks = interval(COLLECT_EVERY);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let partitions: Vec<PartitionIndex> = load.starts.keys().copied().collect();
    for partition in partitions.iter().cycle().take(RECORDS_MAX) {
        loop {
            tokio::select! {
                biased;
                () = load.stop.cancelled() => return Ok(()),
                _ = ticks.tick() => books.collect(producer),
                () = pace.wait() => break,
            }
        }
        let sent = load.zero.elapsed();
        let sequence = books.next_sequence(*partition);
        let payload = NumberedPayload {
            run: load.run,
            sequence,
            sent_us: u64::try_from(sent.as_micros()).unwrap_or(u64::MAX),
        };
        let record = Record {
            topic: Arc::clone(&load.topic),
            partition: Some(*partition),
            value: Some(payload.to_bytes(load.size)),
            ..Record::default()
        };
        // Sending waits while the producer's buffer is full, which must not keep the load from ending.
        let delivery = tokio::select! {
            delivery = producer.send(&record) => delivery?,
            () = load.stop.cancelled() => return Ok(()),
        };
        books.on_sent(*partition, sent);
        let place = (*partition, sequence);
        books.answers.add(record.partition, place, delivery);
    }
    Ok(())
}

/// The ledger, and the deliveries that have no answer yet.
struct Books {
    zero: Instant,
    /// Each record's partition and number.
    answers: PendingSends<(PartitionIndex, u64)>,
    written: NumberedWriteResult,
}

impl Books {
    fn new(load: &NumberedWriter) -> Self {
        let ledger = load.starts.iter().map(|(partition, start_offset)| {
            let ledger = PartitionSendLedger {
                start_offset: *start_offset,
                ..PartitionSendLedger::default()
            };
            (*partition, ledger)
        });
        Self {
            zero: load.zero,
            answers: PendingSends::default(),
            written: NumberedWriteResult {
                ledger: ledger.collect(),
                ..NumberedWriteResult::default()
            },
        }
    }

    fn next_sequence(&self, partition: PartitionIndex) -> u64 {
        let ledger = self.written.ledger.get(&partition);
        ledger.map_or(0, PartitionSendLedger::next_sequence)
    }

    fn on_sent(&mut self, partition: PartitionIndex, sent: Duration) {
        let ledger = self.written.ledger.entry(partition).or_default();
        ledger.entries.push(SendLedgerEntry {
            sent,
            send_outcome: SendOutcome::None,
        });
    }

    /// Moves available answers and errors to the ledger.
    fn collect(&mut self, producer: &Producer) {
        let Self {
            zero,
            answers,
            written,
        } = self;
        answers.take_ready(|(partition, sequence), answer| {
            let send_outcome = match answer {
                Ok(receipt) => SendOutcome::Acked {
                    offset: receipt.offset,
                    at: receipt.acked_at.saturating_duration_since(*zero),
                },
                Err(error) => {
                    let at = zero.elapsed();
                    push_bounded(&mut written.troubles, (at, error.to_string()));
                    SendOutcome::Failed { at }
                }
            };
            let ledger = written.ledger.get_mut(&partition);
            let index = usize::try_from(sequence).unwrap_or(usize::MAX);
            if let Some(entry) = ledger.and_then(|ledger| ledger.entries.get_mut(index)) {
                entry.send_outcome = send_outcome;
            }
        });
        for trouble in producer.take_troubles() {
            let Trouble {
                at, node_id, error, ..
            } = trouble;
            let at = at.saturating_duration_since(self.zero);
            if matches!(
                error,
                Error::Disconnected { .. } | Error::BrokerUnreachable { .. }
            ) {
                push_bounded(&mut self.written.broken, (at, node_id));
            }
            let text = match &error {
                // Its text names the broker already.
                Error::BrokerUnreachable { .. } => error.to_string(),
                _ => format!("broker {node_id}: {error}"),
            };
            push_bounded(&mut self.written.troubles, (at, text));
        }
    }
}

fn push_bounded<T>(items: &mut Vec<T>, item: T) {
    if items.len() < TROUBLES_MAX {
        items.push(item);
    }
}
