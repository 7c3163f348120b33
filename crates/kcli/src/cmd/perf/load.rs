//! Produces records at a rate and reports each acknowledgement, for `kcli perf produce` and `kafka-producer-perf-test`.

use std::time::Duration;

use client::producer::{Delivery, Receipt, Record};
use client::{Producer, TransactionError, TransactionalProducer};
use lab::load::{PendingSends, SendPacer};
use tokio::time::Instant;

use crate::failure::{CommandFailure, Result};
use crate::output::note;

/// The largest number of unacknowledged records.
const UNACKNOWLEDGED_MAX: usize = 200_000;

/// The producer that is measured.
#[derive(Debug)]
pub(crate) enum LoadProducer {
    /// Produces without transactions.
    Plain(Producer),
    /// Commits whenever a transaction has been open for `duration`.
    Transactional {
        producer: Box<TransactionalProducer>,
        duration: Duration,
        begun: Option<Instant>,
    },
}

/// A record that was handed to the producer.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SentRecord {
    /// The record's number, from 0.
    pub(crate) index: u64,
    /// The size of its value.
    pub(crate) size_bytes: u64,
    /// When the producer accepted it.
    pub(crate) at: Instant,
}

/// Sends the records, at most `rate` a second, and calls `on_acknowledged` for each one that is written. Returns the
/// number of records that failed; the first error is printed.
///
/// # Errors
/// The producer rejects a record, or a transaction fails.
pub(crate) async fn send_all(
    producer: &mut LoadProducer,
    records: impl Iterator<Item = Record>,
    rate: Option<f64>,
    mut on_acknowledged: impl FnMut(SentRecord),
) -> Result<u64> {
    let mut failed = 0;
    let mut settle = |sent, outcome: client::Result<Receipt>| match outcome {
        Ok(_) => on_acknowledged(sent),
        Err(error) => {
            failed += 1;
            if failed == 1 {
                note(&format!("error: {error}"));
            }
        }
    };
    let (mut open, mut pace) = (PendingSends::default(), SendPacer::new(rate));
    for (index, record) in (0..).zip(records) {
        let send = async {
            pace.wait().await;
            producer.send(&record).await
        };
        let delivery = settling(send, &mut open, &mut settle).await?;
        let sent = SentRecord {
            index,
            size_bytes: record.value.as_ref().map_or(0, |value| value.len() as u64),
            at: Instant::now(),
        };
        open.add(None, sent, delivery);
        open.take_ready(&mut settle);
        if open.open_count() > UNACKNOWLEDGED_MAX {
            let (sent, outcome) = open.next().await;
            settle(sent, outcome);
        }
    }
    settling(producer.finish(), &mut open, &mut settle).await?;
    while open.open_count() > 0 {
        let (sent, outcome) = open.next().await;
        settle(sent, outcome);
    }
    Ok(failed)
}

/// Settles records while `work` waits. Otherwise the pause between two records would count as latency.
async fn settling<T>(
    work: impl Future<Output = T>,
    open: &mut PendingSends<SentRecord>,
    settle: &mut impl FnMut(SentRecord, client::Result<Receipt>),
) -> T {
    tokio::pin!(work);
    loop {
        tokio::select! {
            biased;
            done = &mut work => return done,
            (sent, outcome) = open.next() => settle(sent, outcome),
        }
    }
}

impl LoadProducer {
    async fn send(&mut self, record: &Record) -> Result<Delivery> {
        match self {
            Self::Plain(producer) => Ok(producer.send(record).await?),
            Self::Transactional {
                producer,
                duration,
                begun,
            } => {
                if begun
                    .take_if(|begun| begun.elapsed() >= *duration)
                    .is_some()
                {
                    Box::pin(producer.commit()).await.map_err(failure_of)?;
                }
                if begun.is_none() {
                    producer.begin().map_err(failure_of)?;
                    *begun = Some(Instant::now());
                }
                Box::pin(producer.send(record)).await.map_err(failure_of)
            }
        }
    }

    async fn finish(&mut self) -> Result {
        match self {
            Self::Plain(producer) => producer.flush().await,
            Self::Transactional { begun: None, .. } => {}
            Self::Transactional { producer, .. } => {
                Box::pin(producer.commit()).await.map_err(failure_of)?;
            }
        }
        Ok(())
    }

    /// Closes the producer's connections.
    pub(crate) async fn close(self) {
        if let Self::Plain(producer) = self {
            producer.close().await;
        }
    }
}

fn failure_of(error: TransactionError) -> CommandFailure {
    CommandFailure::failed(error.to_string())
}
