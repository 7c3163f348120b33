//! A single fetch, for callers that jump around in logs and keep their own positions.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use protocol::Message as _;
use protocol::records::{Batch, BatchError, split_batches};
use types::{Offset, PartitionIndex, TopicPartition};

use super::fetched::{AbortedFilter, damaged, malformed};
use super::record::ConsumerRecord;
use super::wire::{self, PartitionFetchResult};
use crate::client::ConnectionPurpose;
use crate::metadata::Topic;
use crate::{Client, ConsumerConfig, Error, IsolationLevel, Result};

/// What to fetch of one partition.
#[derive(Debug, Clone)]
pub struct SliceRequest {
    /// The topic.
    pub topic: Arc<Topic>,
    /// The partition.
    pub partition: PartitionIndex,
    /// The slice begins with the batch that holds this offset, or with the next one.
    pub offset: Offset,
    /// The size of the slice. Only the first batch of a response may be larger.
    pub bytes_max: i32,
}

/// The response to a single fetch.
#[derive(Debug)]
pub struct FetchOutcome {
    /// A result for each partition; none at all if a quota is used up.
    pub slices: Vec<(TopicPartition, Result<Slice>)>,
    /// How long the broker takes no further request, because of a quota.
    pub pause: Duration,
}

/// Consecutive batches of one partition.
#[derive(Debug, Default)]
pub struct Slice {
    /// The offsets that the whole batches span, hidden ones included. `None` without a whole batch: the log ends
    /// there, or the next batch did not fit.
    pub span: Option<Range<Offset>>,
    /// The batches with records for applications: without markers, and without aborted transactions for
    /// `read_committed`.
    pub batches: Vec<FetchedBatch>,
    /// The records of the whole batches, hidden ones included.
    pub record_count: i64,
}

impl Slice {
    /// Whether an offset between the fetch offset and the end of the slice may have lost its record, as by compaction.
    #[must_use]
    pub fn has_gap(&self, fetch_offset: Offset) -> bool {
        let span = self.span.as_ref();
        span.is_some_and(|span| self.record_count < span.end - span.start.min(fetch_offset))
    }
}

/// A slice, with the state of its log at the time of the fetch.
#[derive(Debug)]
#[non_exhaustive]
pub struct BoundedSlice {
    /// The batches.
    pub slice: Slice,
    /// The leader epoch of the last whole batch, hidden or not; -1 if there is none.
    pub leader_epoch: i32,
    /// From the log start offset, which is -1 if the broker does not report it, to the high watermark.
    pub log: Range<Offset>,
}

/// A batch that is not decompressed yet.
#[derive(Debug)]
pub struct FetchedBatch {
    partition: TopicPartition,
    batch: Batch,
}

impl Client {
    /// Sends one fetch to a leader, which answers without waiting for records. It has a connection of its own, so that
    /// other requests do not wait behind large responses.
    ///
    /// # Errors
    /// The request as a whole failed. It is not repeated.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn fetch_once(
        &self,
        node_id: i32,
        asked: &[SliceRequest],
        isolation_level: IsolationLevel,
        bytes_max: i32,
    ) -> Result<FetchOutcome> {
        let config = ConsumerConfig {
            isolation_level,
            fetch_wait_max: Duration::ZERO,
            fetch_bytes_max: bytes_max,
            ..ConsumerConfig::default()
        };
        self.fetch_slices(node_id, asked, &config).await
    }

    /// As [`Client::fetch_once`], with the isolation level, the size and the time to wait for records of `config`. A
    /// fetch that waits holds up the other single fetches of this client from that broker.
    ///
    /// # Errors
    /// The request as a whole failed. It is not repeated.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn fetch_slices(
        &self,
        node_id: i32,
        asked: &[SliceRequest],
        config: &ConsumerConfig,
    ) -> Result<FetchOutcome> {
        let (slices, pause) = self.fetch_bounded_slices(node_id, asked, config).await?;
        let slices = slices
            .into_iter()
            .map(|(partition, bounded)| (partition, bounded.map(|bounded| bounded.slice)));
        let slices = slices.collect();
        Ok(FetchOutcome { slices, pause })
    }

    /// As [`Client::fetch_slices`], with the bounds of each log. Also returns the [pause](FetchOutcome::pause).
    ///
    /// # Errors
    /// The request as a whole failed. It is not repeated.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn fetch_bounded_slices(
        &self,
        node_id: i32,
        asked: &[SliceRequest],
        config: &ConsumerConfig,
    ) -> Result<(Vec<(TopicPartition, Result<BoundedSlice>)>, Duration)> {
        let (answers, pause) = self.fetch_answers(node_id, asked, config).await?;
        let slices = answers.into_iter().map(|(partition, answer)| {
            let slice = BoundedSlice::of(&partition, answer, config.isolation_level);
            (partition, slice)
        });
        Ok((slices.collect(), pause))
    }

    pub(super) async fn fetch_answers(
        &self,
        node_id: i32,
        asked: &[SliceRequest],
        config: &ConsumerConfig,
    ) -> Result<(Vec<(TopicPartition, PartitionFetchResult)>, Duration)> {
        // The response names topics by id. They are looked up among those asked for, however many the client knows.
        let mut known = wire::TopicNamesById::new();
        let mut to_fetch = Vec::with_capacity(asked.len());
        for request in asked {
            let topic = Arc::clone(&request.topic);
            let partition = topic.partition(request.partition);
            to_fetch.push(wire::PartitionToFetch {
                leader_epoch: partition.map_or(-1, |it| it.leader_epoch),
                topic: Arc::clone(&topic),
                partition: request.partition,
                offset: request.offset,
                bytes_max: request.bytes_max,
            });
            known.insert(topic.id, Arc::clone(&topic.name));
        }
        let response = super::fetch(
            self,
            config,
            (ConnectionPurpose::Browse, node_id),
            &to_fetch,
        )
        .await?;
        let what = || format!("fetch from broker {node_id}");
        Error::check(response.error_code, None, what)?;
        let pause = response.pause();
        Ok((wire::answers(response, &known), pause))
    }
}

impl BoundedSlice {
    fn of(
        partition: &TopicPartition,
        answer: PartitionFetchResult,
        isolation_level: IsolationLevel,
    ) -> Result<Self> {
        Error::check(answer.error_code, None, || format!("fetch {partition}"))?;
        let mut aborted = AbortedFilter::new(answer.aborted);
        let (mut slice, mut leader_epoch) = (Slice::default(), -1);
        for batch in split_batches(answer.records) {
            let batch = match batch {
                Ok(batch) => batch,
                // Brokers may cut off the last batch.
                Err(BatchError::Incomplete { .. }) => break,
                Err(error) => {
                    let offset = slice.span.map_or(-1, |span| span.end);
                    return Err(malformed(partition, offset, &error));
                }
            };
            let start = slice.span.map_or(batch.header.base_offset, |it| it.start);
            slice.span = Some(start..batch.header.next_offset());
            slice.record_count += i64::from(batch.header.record_count);
            leader_epoch = batch.header.partition_leader_epoch.0;
            let is_committed = isolation_level == IsolationLevel::ReadCommitted;
            let is_hidden = is_committed && aborted.hides(&batch);
            if !is_hidden && !batch.header.is_control() {
                let partition = partition.clone();
                slice.batches.push(FetchedBatch { partition, batch });
            }
        }
        Ok(Self {
            slice,
            leader_epoch,
            log: answer.log_start_offset..answer.high_watermark,
        })
    }
}

impl FetchedBatch {
    /// The offsets that it spans. Compaction may have removed any of its records.
    #[must_use]
    pub fn span(&self) -> Range<Offset> {
        self.batch.header.base_offset..self.batch.header.next_offset()
    }

    /// The batch as the broker has sent it. Its checksum is not checked yet.
    #[must_use]
    pub fn into_batch(self) -> Batch {
        self.batch
    }

    /// Checks the checksum, and decompresses the records.
    ///
    /// # Errors
    /// The batch is damaged, or decompresses to more than `bytes_max`.
    pub fn records(
        &self,
        bytes_max: usize,
    ) -> Result<impl Iterator<Item = Result<ConsumerRecord>> + Send + use<'_>> {
        let (partition, header) = (&self.partition, &self.batch.header);
        let damaged = move |error: BatchError| damaged(partition, header, &error);
        self.batch.check_crc().map_err(damaged)?;
        let records = self.batch.records(bytes_max).map_err(damaged)?;
        let whole = move |record| ConsumerRecord::of(partition, header, record);
        Ok(records.map(move |record| record.map(whole).map_err(damaged)))
    }
}
