//! Reads a partition from one offset to another.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use client::IsolationLevel;
use client::consumer::{Slice, SliceRequest};
use protocol::records::Batch;
use tokio::time::{Instant, sleep};
use types::{ErrorCode, Offset, TopicPartition};

use crate::records::{BatchSource, RecordCursor};
use crate::{AliasedCluster, ClusterPair, Error, Result};

/// The first fetch is small, because most stretches are. Each further one is twice as large.
const FIRST_BYTES: i32 = 32 * 1024;
const FETCH_BYTES_MAX: i32 = 2 * 1024 * 1024;
const PAUSE: Duration = Duration::from_millis(100);

/// Reads the data batches of a partition between two offsets, skipping those that retention deletes
/// meanwhile.
#[derive(Debug)]
pub(crate) struct LogRangeReader {
    side: AliasedCluster,
    partition: TopicPartition,
    /// What is not fetched yet.
    offsets: Range<Offset>,
    isolation_level: IsolationLevel,
    skips_deleted: bool,
    has_seen_gap: bool,
    fetch_bytes: i32,
    fetched: VecDeque<Batch>,
}

impl LogRangeReader {
    pub(crate) fn new(
        side: &AliasedCluster,
        partition: &TopicPartition,
        offsets: Range<Offset>,
        isolation_level: IsolationLevel,
    ) -> Self {
        Self {
            side: side.clone(),
            partition: partition.clone(),
            offsets,
            isolation_level,
            skips_deleted: true,
            has_seen_gap: false,
            fetch_bytes: FIRST_BYTES,
            fetched: VecDeque::new(),
        }
    }

    /// Reads a range without aborted records.
    pub(crate) fn committed(
        side: &AliasedCluster,
        partition: &TopicPartition,
        offsets: Range<Offset>,
    ) -> Self {
        Self::new(side, partition, offsets, IsolationLevel::ReadCommitted)
    }

    /// Reads a range of a partition of the source, as the flow reads it.
    pub(crate) fn of_source(
        pair: &ClusterPair,
        partition: &TopicPartition,
        offsets: Range<Offset>,
    ) -> Self {
        Self::new(&pair.source, partition, offsets, pair.rules.isolation_level)
    }

    /// Reads a range of that partition's copy.
    pub(crate) fn of_copy(
        pair: &ClusterPair,
        partition: &TopicPartition,
        offsets: Range<Offset>,
    ) -> Self {
        Self::committed(&pair.target, &pair.remote(partition), offsets)
    }

    /// Makes reading fail if retention overtakes it.
    pub(crate) const fn without_skipping(mut self) -> Self {
        self.skips_deleted = false;
        self
    }

    pub(crate) fn records(self) -> RecordCursor<Self> {
        let offsets = self.offsets.clone();
        RecordCursor::new(self, offsets)
    }

    /// Whether compaction may have removed a record of the range.
    pub(crate) async fn has_gap(mut self) -> Result<bool> {
        while !self.has_seen_gap && !self.offsets.is_empty() {
            self.advance().await?;
        }
        Ok(self.has_seen_gap)
    }

    /// Gets further, within `default.api.timeout.ms`.
    async fn advance(&mut self) -> Result<()> {
        let deadline = Instant::now() + self.side.client().config().api_timeout;
        loop {
            let (fetched, offset) = (self.fetch().await, self.offsets.start);
            self.has_seen_gap |= fetched.as_ref().is_ok_and(|slice| slice.has_gap(offset));
            let failure = match fetched {
                Ok(Slice {
                    span: Some(span),
                    batches,
                    ..
                }) => {
                    let batches = batches.into_iter().map(|batch| batch.into_batch());
                    let end = self.offsets.end;
                    self.fetched = batches.filter(|it| it.header.base_offset < end).collect();
                    self.offsets.start = span.end.max(self.offsets.start + 1);
                    self.fetch_bytes = FETCH_BYTES_MAX.min(self.fetch_bytes * 2);
                    return Ok(());
                }
                Ok(_nothing) => Error::State(format!(
                    "{}: {} cannot be read beyond offset {}; a transaction may be open there",
                    self.side.alias, self.partition, self.offsets.start
                )),
                Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                    let bounds = self.side.bounds(&self.partition, self.isolation_level);
                    let start = bounds.await?.start;
                    if start <= self.offsets.start {
                        return Err(self.side.blame()(error));
                    }
                    if !self.skips_deleted {
                        return Err(Error::State(format!(
                            "{}: retention deletes records of {} before they are read; if this lasts, raise it",
                            self.side.alias, self.partition
                        )));
                    }
                    self.offsets.start = start;
                    return Ok(());
                }
                Err(error) if error.is_retriable() => {
                    self.side.topic(&self.partition.topic).await?;
                    self.side.blame()(error)
                }
                Err(error) => return Err(self.side.blame()(error)),
            };
            if Instant::now() >= deadline {
                return Err(failure);
            }
            sleep(PAUSE).await;
        }
    }

    async fn fetch(&self) -> client::Result<Slice> {
        let client = self.side.client();
        let topic = client.topic(&self.partition.topic).await?;
        let partition = self.partition.partition;
        let leader = topic.partition(partition).map_or(-1, |it| it.leader);
        let asked = [SliceRequest {
            topic,
            partition,
            offset: self.offsets.start,
            bytes_max: self.fetch_bytes,
        }];
        let fetching = client.fetch_once(leader, &asked, self.isolation_level, self.fetch_bytes);
        let mut outcome = fetching.await?;
        if !outcome.pause.is_zero() {
            sleep(outcome.pause).await;
        }
        let slice = outcome.slices.pop();
        slice.map_or_else(|| Ok(Slice::default()), |(_partition, slice)| slice)
    }
}

impl BatchSource for LogRangeReader {
    async fn next_batch(&mut self) -> Result<Option<Batch>> {
        while self.fetched.is_empty() && !self.offsets.is_empty() {
            self.advance().await?;
        }
        Ok(self.fetched.pop_front())
    }
}
