//! Produces batches that can be sent again, even by another process, without being written twice.
//!
//! Each batch has a producer epoch of its own and begins at sequence 0. It is not transactional, because share groups read
//! uncommitted records by default, and would receive an aborted batch.

use client::producer::{Compression, Record, SealedBatch};
use client::{Client, Error, ProducerConfig, Result};
use protocol::RecordSet;
use protocol::records::{BatchBuilder, BuildError};
use tokio::time::{Instant, sleep};
use types::{Clock as _, ErrorCode, ProducerIdAndEpoch, SystemClock, TopicPartition};

use super::REDRIVE_PRODUCER_IDS;

/// Why a batch was not acknowledged.
#[derive(Debug)]
pub(super) enum BatchFailure {
    /// It was not written, because of what one of its records contains.
    Rejected(Error),
    /// It was not written, for another reason.
    Unwritten(Error),
    /// It may have been written.
    InDoubt(Error),
}

/// The producer ID and epoch for the batch after the one that had `previous`.
pub(super) fn next_producer(previous: Option<ProducerIdAndEpoch>) -> ProducerIdAndEpoch {
    match previous {
        Some(last) if last.epoch.0 < i16::MAX - 1 => {
            ProducerIdAndEpoch::new(last.id.0, last.epoch.0 + 1)
        }
        _ => ProducerIdAndEpoch::new(rand::random_range(REDRIVE_PRODUCER_IDS), 0),
    }
}

/// Records for one partition, of which all or none are written.
#[derive(Debug)]
pub(super) struct RedriveBatch<'a> {
    pub(super) partition: &'a TopicPartition,
    pub(super) producer: ProducerIdAndEpoch,
    pub(super) records: Vec<&'a Record>,
}

impl RedriveBatch<'_> {
    /// Waits for all in-sync replicas. A batch that is too large is compressed, as its first producer may have done.
    pub(super) async fn send(
        &self,
        client: &Client,
        config: &ProducerConfig,
    ) -> Result<(), BatchFailure> {
        let mut result = self.send_as(config.compression, client, config).await;
        for compression in [Compression::Gzip, Compression::Zstd] {
            if matches!(&result, Err(BatchFailure::Rejected(error)) if is_too_large(error)) {
                result = self.send_as(compression, client, config).await;
            }
        }
        result
    }

    async fn send_as(
        &self,
        compression: Compression,
        client: &Client,
        config: &ProducerConfig,
    ) -> Result<(), BatchFailure> {
        let records = self.build(compression).map_err(|error| {
            let reason = error.to_string();
            BatchFailure::Rejected(Error::InvalidRecord { reason })
        })?;
        let timeout = config.delivery_timeout;
        let (started, mut is_in_doubt) = (Instant::now(), false);
        loop {
            let Err(mut error) = self.append(client, records.clone(), &mut is_in_doubt).await
            else {
                return Ok(());
            };
            if error.is_retriable() {
                if started.elapsed() < timeout {
                    sleep(client.config().retry_backoff).await;
                    continue;
                }
                error = Error::TimedOut {
                    what: format!("produce to {}", self.partition),
                    after: timeout,
                    last: Some(error.into()),
                };
            }
            return Err(if is_in_doubt {
                BatchFailure::InDoubt(error)
            } else if is_due_to_record(&error) {
                BatchFailure::Rejected(error)
            } else {
                BatchFailure::Unwritten(error)
            });
        }
    }

    fn build(&self, compression: Compression) -> Result<RecordSet, BuildError> {
        let now_ms = SystemClock::new().wall_ms();
        let mut builder = BatchBuilder::new(compression);
        builder.set_producer(self.producer.id, self.producer.epoch, 0);
        for record in &self.records {
            let (key, value) = (record.key.as_deref(), record.value.as_deref());
            builder.append(now_ms, key, value, &record.headers)?;
        }
        Ok(builder.build()?.bytes.into())
    }

    /// Sends one request, and sets `is_in_doubt` if it fails in a way that may have written the batch.
    async fn append(
        &self,
        client: &Client,
        records: RecordSet,
        is_in_doubt: &mut bool,
    ) -> Result<()> {
        let topic = client.fresh_topic(&self.partition.topic).await?;
        let partition = self.partition.partition;
        let leader = topic.partition(partition).map_or(-1, |found| found.leader);
        let appender = client.appender(leader).await?;
        let batch = SealedBatch {
            topic,
            partition,
            records,
        };
        for result in appender.append(vec![batch]).await {
            result.inspect_err(|error| *is_in_doubt |= !precedes_append(error))?;
        }
        Ok(())
    }
}

fn precedes_append(error: &Error) -> bool {
    is_due_to_record(error)
        || matches!(
            error.code(),
            Some(
                ErrorCode::TopicAuthorizationFailed
                    | ErrorCode::NotEnoughReplicas
                    | ErrorCode::InvalidTimestamp
            )
        )
}

/// An internal topic rejects every record.
fn is_due_to_record(error: &Error) -> bool {
    is_too_large(error)
        || matches!(
            error.code(),
            Some(ErrorCode::InvalidRecord | ErrorCode::InvalidTopicException)
        )
}

fn is_too_large(error: &Error) -> bool {
    matches!(
        error.code(),
        Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge)
    )
}
