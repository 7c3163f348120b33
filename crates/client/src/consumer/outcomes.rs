//! Finds out whether the transaction of a record was committed.
//!
//! Brokers list aborted transactions only to `read_committed` fetches, so the batches are fetched again with that level.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use protocol::records::{BatchError, split_batches};
use tokio::time::{Instant, sleep};
use types::{ErrorCode, Offset, TopicPartition};

use super::fetched::{AbortedFilter, malformed};
use super::once::SliceRequest;
use super::record::ConsumerRecord;
use super::wire::PartitionFetchResult;
use crate::{Client, ConsumerConfig, Error, IsolationLevel, Result};

/// What has become of a record's transaction.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub enum RecordOutcome {
    /// The transaction was committed, or the record is not transactional.
    #[default]
    Committed,
    /// The transaction was aborted.
    Aborted,
    /// The record is in or after an open transaction, or has been deleted since it was read.
    Unknown,
}

/// Looks up the outcomes of records that were read with `read_uncommitted`. One fetch serves neighbouring offsets.
#[derive(Debug)]
pub struct RecordOutcomeLookup {
    client: Client,
    latest: HashMap<TopicPartition, FetchedOutcomes>,
}

impl RecordOutcomeLookup {
    /// Sends no request yet.
    #[must_use]
    pub fn new(client: Client) -> Self {
        Self {
            client,
            latest: HashMap::new(),
        }
    }

    /// The outcome of the record's transaction. It does not wait for an open transaction to end.
    ///
    /// # Errors
    /// The partition's leader rejected the fetch, or did not serve it within the client's timeout.
    pub async fn outcome(&mut self, record: &ConsumerRecord) -> Result<RecordOutcome> {
        if !record.is_transactional {
            return Ok(RecordOutcome::Committed);
        }
        let partition = TopicPartition::new(Arc::clone(&record.topic), record.partition);
        let find = |fetched: &FetchedOutcomes| fetched.find(record.offset, record.producer_id);
        if let Some(outcome) = self.latest.get(&partition).and_then(find) {
            return Ok(outcome);
        }
        let fetched = Box::pin(self.fetch_with_retries(&partition, record.offset)).await?;
        let outcome = find(&fetched).unwrap_or(RecordOutcome::Unknown);
        self.latest.insert(partition, fetched);
        Ok(outcome)
    }

    async fn fetch_with_retries(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<FetchedOutcomes> {
        let config = self.client.config();
        let started = Instant::now();
        loop {
            let last = match self.fetch(partition, offset).await {
                Ok(Some(fetched)) => return Ok(fetched),
                Ok(None) => None,
                Err(error) if self.client.is_retriable_for_consumer(&error) => Some(error),
                Err(error) => return Err(error),
            };
            if started.elapsed() >= config.api_timeout {
                return Err(Error::TimedOut {
                    what: format!("outcome of the transaction at offset {offset} of {partition}"),
                    after: config.api_timeout,
                    last: last.map(Arc::new),
                });
            }
            sleep(config.retry_backoff).await;
            self.client.fresh_topic(&partition.topic).await?;
        }
    }

    /// `None` if the fetch has to be repeated.
    async fn fetch(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<Option<FetchedOutcomes>> {
        let topic = self.client.topic(&partition.topic).await?;
        let led = topic.partition(partition.partition);
        let Some(leader) = led.filter(|led| led.has_leader()).map(|led| led.leader) else {
            return Ok(None);
        };
        let config = ConsumerConfig {
            isolation_level: IsolationLevel::ReadCommitted,
            fetch_wait_max: Duration::ZERO,
            ..ConsumerConfig::default()
        };
        let request = [SliceRequest {
            topic,
            partition: partition.partition,
            offset,
            bytes_max: config.partition_fetch_bytes_max,
        }];
        let (answers, pause) = self.client.fetch_answers(leader, &request, &config).await?;
        sleep(pause).await;
        match answers.into_iter().next() {
            Some((_, answer)) => FetchedOutcomes::of(partition, offset, answer),
            None => Ok(None),
        }
    }
}

/// What one `read_committed` fetch has shown.
#[derive(Debug, Default)]
pub(super) struct FetchedOutcomes {
    /// The offsets, the producer ID and the outcome of each batch of records, in the order of the log.
    batches: Vec<(Range<Offset>, i64, RecordOutcome)>,
    /// From the last stable offset to the high watermark, if the fetch began there.
    unstable: Range<Offset>,
}

impl FetchedOutcomes {
    /// `None` if the response lacks the batch at a stable `offset`, as it can while a broker reads from tiered storage.
    pub(super) fn of(
        partition: &TopicPartition,
        offset: Offset,
        answer: PartitionFetchResult,
    ) -> Result<Option<Self>> {
        let mut fetched = Self::default();
        if answer.error_code == ErrorCode::OffsetOutOfRange.to_wire() {
            return Ok(Some(fetched));
        }
        Error::check(answer.error_code, None, || format!("fetch {partition}"))?;
        let mut is_complete = offset >= answer.last_stable_offset;
        if is_complete {
            fetched.unstable = answer.last_stable_offset..answer.high_watermark;
        }
        let mut aborted = AbortedFilter::new(answer.aborted);
        for batch in split_batches(answer.records) {
            let batch = match batch {
                Ok(batch) => batch,
                // Brokers may cut off the last batch.
                Err(BatchError::Incomplete { .. }) => break,
                Err(error) => return Err(malformed(partition, offset, &error)),
            };
            is_complete = true;
            let outcome = if aborted.hides(&batch) {
                RecordOutcome::Aborted
            } else {
                RecordOutcome::Committed
            };
            let header = batch.header;
            if !header.is_control() {
                let offsets = header.base_offset..header.next_offset();
                fetched
                    .batches
                    .push((offsets, header.producer_id.0, outcome));
            }
        }
        Ok(is_complete.then_some(fetched))
    }

    /// The producer ID tells a record from one that had its offset before a truncation.
    pub(super) fn find(&self, offset: Offset, producer_id: i64) -> Option<RecordOutcome> {
        if self.unstable.contains(&offset) {
            return Some(RecordOutcome::Unknown);
        }
        let index = self.batches.partition_point(|batch| batch.0.end <= offset);
        let (offsets, producer, outcome) = self.batches.get(index)?;
        (offsets.contains(&offset) && *producer == producer_id).then_some(*outcome)
    }
}
