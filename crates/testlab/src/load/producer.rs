//! A producer that writes at a constant rate, whatever happens.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use client::producer::{Delivery, Receipt, Record};
use client::{Address, Producer, ProducerConfig};
use lab::load::PendingSends;
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use super::spec::LoadSpec;
use super::value::to_bytes;
use crate::clients::connect;
use crate::history::{
    HistoryEventKind, HistoryPartition, HistoryRecorder, HistoryValue, OperationPhase,
};

/// The largest number of records without an outcome. Beyond it the producer pauses, as a real program would.
const UNANSWERED_MAX: usize = 2000;
/// The number of records that are sent together, so that batches have more than one.
const BURST: u32 = 5;
const LINGER: Duration = Duration::from_millis(2);

/// Writes until `stop`, then waits for the last outcomes.
pub(super) async fn run(
    spec: Arc<LoadSpec>,
    bootstrap: Vec<Address>,
    recorder: HistoryRecorder,
    stop: CancellationToken,
) -> Result<()> {
    let id = recorder.new_client();
    let client = connect(bootstrap, &format!("producer-{id}")).await?;
    let config = ProducerConfig {
        linger: LINGER,
        delivery_timeout: spec.delivery_timeout,
        may_create_topics: false,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(client, config)?;
    let mut writer = Writer {
        spec,
        recorder,
        producer,
        id,
        count: 0,
    };
    writer.run(stop).await;
    writer.producer.close().await;
    Ok(())
}

/// A record's partition and value.
type Sent = (HistoryPartition, HistoryValue);

struct Writer {
    spec: Arc<LoadSpec>,
    recorder: HistoryRecorder,
    producer: Producer,
    id: u32,
    count: u32,
}

impl Writer {
    async fn run(&mut self, stop: CancellationToken) {
        let mut turns = interval(Duration::from_secs(1) * BURST / self.spec.rate.max(1));
        turns.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let mut answers = PendingSends::default();
        loop {
            tokio::select! {
                () = stop.cancelled() => break,
                (sent, answer) = answers.next() => self.on_answer(&sent, answer),
                _turn = turns.tick(), if answers.open_count() < UNANSWERED_MAX => {
                    let (partition, sent) = self.burst().await;
                    for (mark, delivery) in sent {
                        answers.add(Some(partition), mark, delivery);
                    }
                }
            }
        }
        while answers.open_count() > 0 {
            let (sent, answer) = answers.next().await;
            self.on_answer(&sent, answer);
        }
    }

    /// Sends several records to one partition. The next burst goes to the next partition.
    async fn burst(&mut self) -> (i32, Vec<(Sent, Delivery)>) {
        let index = i32::try_from((self.count / BURST + self.id) % partitions(&self.spec));
        let index = index.unwrap_or(0);
        let mut sent = Vec::new();
        for _ in 0..BURST {
            self.count += 1;
            let value = u64::from(self.id) << 32 | u64::from(self.count);
            let tp = self.spec.tp(index);
            self.record(OperationPhase::Invoke, &tp, value, None);
            let record = Record {
                topic: self.spec.topic.as_str().into(),
                partition: Some(index),
                value: Some(to_bytes(value, self.spec.value_bytes)),
                ..Record::default()
            };
            match self.producer.send(&record).await {
                Ok(delivery) => sent.push(((tp, value), delivery)),
                // The record was not queued, so it was certainly not sent.
                Err(_error) => self.record(OperationPhase::Fail, &tp, value, None),
            }
        }
        (index, sent)
    }

    /// Other errors prove nothing: before the last error there may have been an attempt whose response was lost.
    fn on_answer(&self, (tp, value): &Sent, answer: client::Result<Receipt>) {
        match answer {
            Ok(receipt) => {
                let offset = (receipt.offset >= 0).then_some(receipt.offset);
                self.record(OperationPhase::Ok, tp, *value, offset);
            }
            Err(error) => {
                self.record(OperationPhase::Info, tp, *value, None);
                let text = error.to_string().into();
                self.recorder
                    .record(self.id, HistoryEventKind::Error { text });
            }
        }
    }

    fn record(
        &self,
        phase: OperationPhase,
        tp: &HistoryPartition,
        value: HistoryValue,
        offset: Option<i64>,
    ) {
        let tp = HistoryPartition::clone(tp);
        let what = HistoryEventKind::Send {
            phase,
            tp,
            value,
            offset,
        };
        self.recorder.record(self.id, what);
    }
}

fn partitions(spec: &LoadSpec) -> u32 {
    u32::try_from(spec.partition_count).unwrap_or(1).max(1)
}
